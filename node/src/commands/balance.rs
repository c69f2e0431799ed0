//! `minidlt balance`: balances and account statements.

use std::{collections::VecDeque, io::Write as _};

use minidlt_client::{ClientError, block_on, export::Format, time::rfc3339};
use minidlt_import::exact;
use minidlt_protocol::{
    books::Balance,
    decimal::Decimal,
    registry::MAX_BOOK_DECIMALS,
    types::{Name, Timestamp},
};
use minidlt_wire::{AccountBalance, AccountMovement, BalancesQuery, MovementsQuery, RecordQuery};
use serde_json::{Value, json};

use super::balance_proof::ProofCommand;
use crate::{
    failure::Failure,
    flags::{
        connect::ConnectNode,
        table::TableFlags,
        time::{Given, given_time, moment},
    },
    say,
};

/// List and prove balances and their movements
#[derive(Debug, clap::Args)]
pub struct BalanceCommand {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    List(List),
    History(History),
    Proof(ProofCommand),
}

/// List or export the balances in a book
#[derive(Debug, clap::Args)]
struct List {
    #[command(flatten)]
    report: Report,
    /// List only this account; an organisation includes its sub-accounts, such as Bank/clients
    #[arg(long)]
    account: Option<String>,
    /// List only this asset
    #[arg(long)]
    asset: Option<String>,
    /// Show the balances after this block, or at this time: 2026-12-31 (end of day, UTC) or 2026-12-31T10:00:00Z
    #[arg(long, value_name = "TIME|HEIGHT", value_parser = moment)]
    at: Option<Given<RecordQuery>>,
    /// List the amount outstanding of each asset: what was issued, less what was consumed
    #[arg(long, conflicts_with = "account")]
    outstanding: bool,
    /// Include balances of zero
    #[arg(long)]
    zero: bool,
}

/// Show or export an account statement: opening balance, movements and closing balance
#[derive(Debug, clap::Args)]
struct History {
    #[command(flatten)]
    report: Report,
    /// The account, without its sub-accounts [default: your organisation]
    #[arg(long)]
    account: Option<String>,
    /// The asset, as `balance list` shows it
    #[arg(long)]
    asset: String,
    /// Show what was issued and consumed, instead of an account
    #[arg(long, conflicts_with = "account")]
    outstanding: bool,
    /// Start at this time or UTC date
    #[arg(long, value_name = "TIME", value_parser = given_time)]
    since: Option<Given<Timestamp>>,
    /// End at this time or UTC date, inclusive
    #[arg(long, value_name = "TIME", value_parser = given_time)]
    until: Option<Given<Timestamp>>,
}

#[derive(Debug, clap::Args)]
struct Report {
    #[command(flatten)]
    connect: ConnectNode,
    /// The book's name
    book: Name,
    #[command(flatten)]
    table: TableFlags,
    /// Print each row as one line of JSON, as the API returns it
    #[arg(long, conflicts_with_all = ["format", "out"])]
    json: bool,
}

impl BalanceCommand {
    pub fn run(self) -> Result<(), Failure> {
        match self.action {
            Action::List(list) => block_on(list.run()),
            Action::History(history) => block_on(history.run()),
            Action::Proof(proof) => proof.run(),
        }
    }
}

impl List {
    async fn run(self) -> Result<(), Failure> {
        let Self { report, account, asset, at, outstanding, zero } = self;
        let node = report.connect.session()?.for_book(&report.book).await?.into_node().await?;
        let height = at.as_ref().and_then(|at| at.value.height);
        at.iter().for_each(|at| at.note_end_of_day("--at"));
        let at = at.filter(|_| height.is_none()).map(|at| at.text);
        let query = BalancesQuery { account, asset, at, height, outstanding, zero, ..BalancesQuery::default() };
        let fetch = async |after: Option<String>| -> Result<Page, ClientError> {
            let is_first = after.is_none();
            let is_whole_list = is_first && query.account.is_none();
            let page = node.balances(&report.book, &BalancesQuery { after, ..query.clone() }).await?;
            if is_first && page.balances.is_empty() {
                node.check_spelling(&report.book, query.account.as_deref(), query.asset.as_deref()).await?;
            }
            if let Some(own) = page.accounts_of.as_ref().filter(|_| is_whole_list) {
                say::note(format_args!("book {} is private, so only the accounts of {own} are listed", report.book));
            }
            let amount = |amount| cell(amount, page.decimals, report.table.format());
            let row = |one: &AccountBalance| match [one.balance, one.reserved, one.available].map(amount) {
                _ if report.json => vec![json!(one)],
                [balance, ..] if outstanding => vec![json!(one.asset), balance],
                amounts => [json!(one.account), json!(one.asset)].into_iter().chain(amounts).collect(),
            };
            Ok((page.balances.iter().map(row).collect(), page.next))
        };
        match outstanding {
            true => report.write(&["asset"], &["outstanding"], fetch).await,
            false => report.write(&["account", "asset"], &["balance", "reserved", "available"], fetch).await,
        }
    }
}

impl History {
    async fn run(self) -> Result<(), Failure> {
        let Self { report, account, asset, outstanding, since, until } = self;
        let session = report.connect.session()?.for_book(&report.book).await?;
        let account = account.or_else(|| (!outstanding).then(|| session.user.identity.organisation.to_string()));
        until.iter().for_each(|until| until.note_end_of_day("--until"));
        // As written, because the node treats a date as a whole day.
        let [since, until] = [since, until].map(|time| time.map(|time| time.text));
        let query = MovementsQuery { account, asset, since, until, ..MovementsQuery::default() };
        let node = session.into_node().await?;
        let fetch = async |after: Option<String>| -> Result<Page, ClientError> {
            let is_first = after.is_none();
            let page = node.movements(&report.book, &MovementsQuery { after, ..query.clone() }).await?;
            if is_first && page.movements.is_empty() && page.closing == Balance::default() {
                node.check_spelling(&report.book, query.account.as_deref(), Some(&query.asset)).await?;
            }
            let amount = |amount| cell(amount, page.decimals, report.table.format());
            let row = |whole: Value, cells: Value, after: Balance| match cells {
                Value::Array(cells) if !report.json => {
                    [cells, vec![amount(after.balance), amount(after.reserved)]].concat()
                }
                _ => vec![whole],
            };
            let total = |name: &str, of: Balance| {
                row(json!({ name: of }), json!([null, null, format!("{name} balance"), null, null, null]), of)
            };
            let mut rows = VecDeque::from_iter(is_first.then(|| total("opening", page.opening)));
            for whole @ AccountMovement { movement: one, height, created, after } in &page.movements {
                let owner = one.owner.as_ref().map(|owner| format!("@{owner}")).unwrap_or_default();
                let record = format!("{} {}{owner}", one.record_type, one.key);
                let cells =
                    json!([rfc3339(*created), height, record, one.revision, one.counterparty, amount(one.amount)]);
                rows.push_back(row(json!(whole), cells, *after));
            }
            rows.extend(page.next.is_none().then(|| total("closing", page.closing)));
            Ok((rows, page.next))
        };
        let labels = ["time", "block", "record", "revision", "counterparty"];
        report.write(&labels, &["amount", "balance", "reserved"], fetch).await
    }
}

/// Rows, and the cursor of the next page. With `--json`, a row has a single cell.
type Page = (VecDeque<Vec<Value>>, Option<String>);

impl Report {
    async fn write(
        &self,
        labels: &[&str],
        amounts: &[&str],
        fetch: impl AsyncFn(Option<String>) -> Result<Page, ClientError>,
    ) -> Result<(), Failure> {
        let (mut rows, mut after) = fetch(None).await?;
        let mut next = async || -> Result<_, Failure> {
            while rows.is_empty() && after.is_some() {
                (rows, after) = fetch(after.take()).await?;
            }
            Ok(rows.pop_front())
        };
        if !self.json {
            let headings = labels.iter().chain(amounts).map(|name| ((*name).to_owned(), amounts.contains(name)));
            return self.table.write(headings.collect(), false, next).await;
        }
        while let Some(row) = next().await? {
            writeln!(say::out(), "{}", row[0])?;
        }
        Ok(())
    }
}

/// Text with the book's decimals. A workbook gets a number, unless that would round it.
fn cell(amount: Decimal, decimals: u32, format: Option<Format>) -> Value {
    let (text, places) = (amount.to_string(), decimals.min(MAX_BOOK_DECIMALS) as usize);
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    let number = exact::number(&text).filter(|_| format == Some(Format::Xlsx));
    number.map_or_else(|| format!("{whole}.{fraction:0<places$}").trim_end_matches('.').into(), Value::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_padded_and_never_rounded() {
        let shown = |text: &str, decimals, format| cell(text.parse().unwrap(), decimals, format);
        assert_eq!([shown("-1250.5", 2, None), shown("600", 0, Some(Format::Csv))], ["-1250.50", "600"]);
        assert_eq!(shown("1250.5", 2, Some(Format::Xlsx)), json!(1250.5));
        assert_eq!(shown("12345678901234567890.1", 2, Some(Format::Xlsx)), "12345678901234567890.10");
    }
}
