//! `minidlt balance`: balances and account statements.

mod period;
mod proof;

use std::{collections::VecDeque, io::Write as _};

use minidlt_client::{ClientError, block_on, export::Format, time::rfc3339};
use minidlt_import::exact;
use minidlt_protocol::{
    books::{Balance, Control},
    day::Day,
    decimal::Decimal,
    registry::{Book, MAX_BOOK_DECIMALS},
    types::{Name, Timestamp},
};
use minidlt_wire::{
    AccountBalance, AccountMovement, BalancesQuery, MovementsQuery, PageDates, RecordQuery,
};
use serde::Serialize;
use serde_json::{Value, json};

use self::{
    period::{Through, warn_of_booking_time},
    proof::{ProofCommand, control},
};
use crate::{
    failure::Failure,
    flags::{
        connect::ReadNode,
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
    /// Show the balances after this block, or at this time: 2026-12-31 (end of day, UTC) or
    /// 2026-12-31T10:00:00Z
    #[arg(long, value_name = "TIME|HEIGHT", value_parser = moment)]
    at: Option<Given<RecordQuery>>,
    /// In a dated book, count the movements with a value date up to this day, whenever they were
    /// committed
    #[arg(long, value_name = "DAY")]
    value_date: Option<Day>,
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
    /// The asset, as `balance list` shows it; required except for freezes
    #[arg(long, required_unless_present = "control", required_if_eq("control", "limit"))]
    asset: Option<String>,
    /// Show what was issued and consumed, instead of an account
    #[arg(long, conflicts_with = "account")]
    outstanding: bool,
    /// Start at this time or UTC date
    #[arg(long, value_name = "TIME", value_parser = given_time)]
    since: Option<Given<Timestamp>>,
    #[command(flatten)]
    through: Through,
    /// End with what was booked at this time or UTC date, inclusive
    #[arg(long, value_name = "TIME", value_parser = given_time)]
    until: Option<Given<Timestamp>>,
    /// In a dated book, show the movements with a value date up to this day; --since is then a
    /// value date, too
    #[arg(long, value_name = "DAY")]
    value_date: Option<Day>,
    /// Show the account's credit limit or its freezes, instead of its balance
    #[arg(long, value_parser = control(), conflicts_with_all = ["outstanding", "value_date"])]
    control: Option<Control>,
}

#[derive(Debug, clap::Args)]
struct Report {
    #[command(flatten)]
    connect: ReadNode,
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
        let Self { report, account, asset, at, value_date, outstanding, zero } = self;
        let node = report.connect.session()?.for_book(&report.book).await?.into_node().await?;
        let height = at.as_ref().and_then(|at| at.value.height);
        let at = at.filter(|_| height.is_none()).map(|at| at.text);
        let query = BalancesQuery {
            account,
            asset,
            at,
            height,
            value_date,
            outstanding,
            zero,
            ..BalancesQuery::default()
        };
        let columns = list_columns(&query, node.current_book(&report.book).await?.as_ref());
        let fetch = async |after: Option<String>| -> Result<Page, ClientError> {
            let is_first = after.is_none();
            let is_whole_list = is_first && query.account.is_none();
            let page =
                node.balances(&report.book, &BalancesQuery { after, ..query.clone() }).await?;
            // A frozen account has a row for any asset that is asked for.
            if is_first
                && page.balances.iter().all(|row| row.frozen && row.balance == Decimal::ZERO)
            {
                node.check_spelling(&report.book, query.account.as_deref(), query.asset.as_deref())
                    .await?;
            }
            if let Some(own) = page.accounts_of.as_ref().filter(|_| is_whole_list) {
                say::note(format_args!(
                    "book {} is private, so only the accounts of {own} are listed",
                    report.book
                ));
            }
            if is_first {
                report.note_finality(page.dates);
            }
            let row = |row| report.row(&columns, row, report.balance_cells(row, page.decimals));
            Ok((page.balances.iter().map(row).collect(), page.next))
        };
        report.write(&columns, fetch).await
    }
}

/// The book is `None` if it is unknown, which the node then explains.
fn list_columns(query: &BalancesQuery, book: Option<&Book>) -> Vec<&'static str> {
    if query.outstanding {
        return vec!["asset", "outstanding"];
    }
    let mut columns = vec!["account", "asset", "balance"];
    if query.value_date.is_none() {
        columns.extend(["reserved", "available"]);
        if book.and_then(|it| it.authority.as_ref()).is_some() {
            columns.extend(["limit", "frozen"]);
        }
    }
    columns
}

impl History {
    async fn run(self) -> Result<(), Failure> {
        let Self {
            report,
            account,
            asset,
            outstanding,
            since,
            through,
            until,
            value_date,
            control,
        } = self;
        let asset = asset.unwrap_or_default();
        let session = report.connect.session()?.for_book(&report.book).await?;
        let account = account
            .or_else(|| (!outstanding).then(|| session.user.identity.organisation.to_string()));
        let node = session.into_node().await?;
        let book = node.current_book(&report.book).await?;

        if until.is_some() {
            warn_of_booking_time(book.as_ref(), control);
        }
        let last_day = through.resolve(book.as_ref(), control);

        // As written, because the node treats a date as a whole day.
        let [since, until] = [since, until].map(|time| time.map(|time| time.text));
        let query = MovementsQuery {
            account,
            asset,
            since,
            until: until.or(last_day.by_booking.map(|day| day.to_string())),
            value_date: value_date.or(last_day.by_value_date),
            control,
            ..MovementsQuery::default()
        };
        let columns = history_columns(&query, book.as_ref());
        let fetch = async |after: Option<String>| -> Result<Page, ClientError> {
            let is_first = after.is_none();
            let page =
                node.movements(&report.book, &MovementsQuery { after, ..query.clone() }).await?;
            if is_first && page.movements.is_empty() && page.closing == Balance::default() {
                let asset = Some(query.asset.as_str()).filter(|asset| !asset.is_empty());
                node.check_spelling(&report.book, query.account.as_deref(), asset).await?;
            }
            if is_first {
                report.note_finality(page.dates);
            }
            let figure = figure(control);
            let decimals = if control == Some(Control::Freeze) { 0 } else { page.decimals };
            let row = |whole: Value, mut cells: Value, after: Balance| {
                cells[figure] = report.amount(after.balance, decimals);
                cells["reserved"] = report.amount(after.reserved, decimals);
                report.row(&columns, &whole, cells)
            };
            let total = |name: &str, balance: Balance| {
                let mut whole = json!(page.dates);
                whole[name] = json!(balance);
                row(whole, json!({"record": format!("{name} {figure}")}), balance)
            };
            let mut rows: VecDeque<_> =
                is_first.then(|| total("opening", page.opening)).into_iter().collect();
            for line in &page.movements {
                rows.push_back(row(json!(line), report.movement_cells(line, decimals), line.after));
            }
            rows.extend(page.next.is_none().then(|| total("closing", page.closing)));
            Ok((rows, page.next))
        };
        report.write(&columns, fetch).await
    }
}

/// What the lines of a history add up to.
fn figure(control: Option<Control>) -> &'static str {
    match control {
        None => "balance",
        Some(Control::Limit) => "limit",
        Some(_) => "freezes",
    }
}

fn history_columns(query: &MovementsQuery, book: Option<&Book>) -> Vec<&'static str> {
    let mut columns = vec!["time", "block", "record", "revision"];
    if query.control.is_some() {
        columns.extend(["change", figure(query.control)]);
        return columns;
    }
    columns.extend(["counterparty", "amount", "balance"]);
    columns.extend(query.value_date.is_none().then_some("reserved"));
    columns.extend(book.is_some_and(|it| it.dated).then_some("value_date"));
    columns.extend(book.and_then(|it| it.authority.as_ref()).map(|_| "forced"));
    columns
}

/// The columns that are aligned to the right.
const AMOUNTS: &[&str] =
    &["amount", "available", "balance", "change", "freezes", "limit", "outstanding", "reserved"];

/// Rows, and the cursor of the next page. With `--json`, a row has a single cell.
type Page = (VecDeque<Vec<Value>>, Option<String>);

impl Report {
    fn amount(&self, amount: Decimal, decimals: u32) -> Value {
        cell(amount, decimals, self.table.format())
    }

    /// By the names of all columns that a list can have.
    fn balance_cells(&self, row: &AccountBalance, decimals: u32) -> Value {
        json!({
            "account": row.account,
            "asset": row.asset,
            "balance": self.amount(row.balance, decimals),
            "outstanding": self.amount(row.balance, decimals),
            "reserved": self.amount(row.reserved, decimals),
            "available": self.amount(row.available, decimals),
            "limit": self.amount(row.limit.unwrap_or_default(), decimals),
            "frozen": row.frozen.then_some("yes"),
        })
    }

    /// Returns the cells of a line in a history by their column names, without the balance.
    fn movement_cells(&self, line: &AccountMovement, decimals: u32) -> Value {
        let AccountMovement { movement, height, created, .. } = line;
        let owner = movement.owner.as_ref().map(|owner| format!("@{owner}")).unwrap_or_default();
        json!({
            "time": rfc3339(*created),
            "block": height,
            "record": format!("{} {}{owner}", movement.record_type, movement.key),
            "revision": movement.revision,
            "counterparty": movement.counterparty,
            "amount": self.amount(movement.amount, decimals),
            "change": self.amount(movement.amount, decimals),
            "value_date": (movement.amount != Decimal::ZERO).then(|| movement.value_date(*created)),
            "forced": movement.forced.then_some("yes"),
        })
    }

    fn row(&self, columns: &[&str], whole: &impl Serialize, mut cells: Value) -> Vec<Value> {
        if self.json {
            vec![json!(whole)]
        } else {
            columns.iter().map(|name| cells[*name].take()).collect()
        }
    }

    fn note_finality(&self, dates: PageDates) {
        let Some(day) = dates.value_date else { return };
        let book = &self.book;
        say::note(match dates.closed_through {
            Some(closed) if dates.is_final == Some(true) => {
                format!("the figures for {day} are final: book {book} is closed through {closed}")
            }
            Some(closed) if closed >= day => {
                format!("these figures for {day} are not final: the day was closed later")
            }
            Some(closed) => format!(
                "the figures for {day} are not final: book {book} is closed only through {closed}"
            ),
            None => format!("the figures for {day} are not final: no day of book {book} is closed"),
        });
    }

    async fn write(
        &self,
        columns: &[&str],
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
            let headings = columns.iter().map(|name| ((*name).to_owned(), AMOUNTS.contains(name)));
            return self.table.write(headings.collect(), next).await;
        }
        while let Some(row) = next().await? {
            writeln!(say::out(), "{}", row[0])?;
        }
        Ok(())
    }
}

/// Text with the book's decimals. A workbook gets a number, unless that would round it.
fn cell(amount: Decimal, decimals: u32, format: Option<Format>) -> Value {
    let text = amount.to_string();
    let places = decimals.min(MAX_BOOK_DECIMALS) as usize;
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    let number = exact::number(&text).filter(|_| format == Some(Format::Xlsx));
    number.map_or_else(
        || format!("{whole}.{fraction:0<places$}").trim_end_matches('.').into(),
        Value::from,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_padded_and_never_rounded() {
        let shown = |text: &str, decimals, format| cell(text.parse().unwrap(), decimals, format);
        assert_eq!(
            [shown("-1250.5", 2, None), shown("600", 0, Some(Format::Csv))],
            ["-1250.50", "600"]
        );
        assert_eq!(shown("1250.5", 2, Some(Format::Xlsx)), json!(1250.5));
        assert_eq!(
            shown("12345678901234567890.1", 2, Some(Format::Xlsx)),
            "12345678901234567890.10"
        );
    }
}
