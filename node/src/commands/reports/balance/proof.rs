//! `minidlt balance proof`: fetches the proof of a balance, or of an account statement.

use std::{io::Write as _, path::PathBuf};

use clap::builder::{PossibleValuesParser, TypedValueParser};
use minidlt_client::{block_on, proofs::statements::Question};
use minidlt_protocol::{
    books::Control,
    calendar::parse_end,
    day::Day,
    registry::Book,
    statement::Subject,
    types::{Name, Timestamp},
};
use minidlt_wire::BalanceProofQuery;

use super::period::{Through, warn_of_booking_time};
use crate::{
    commands::audit::statement::{bound, told},
    failure::Failure,
    flags::{connect::ReadNode, printable::Printable, time::end_of},
    say::{self, one_line},
};

/// Fetch the proof of a balance, or of an account statement
///
/// Anyone with the genesis file can verify it with `minidlt verify`. A time can be proven
/// only once the ledger has a later block.
#[derive(Debug, clap::Args)]
pub struct ProofCommand {
    #[command(flatten)]
    connect: ReadNode,
    /// The book
    book: Name,
    /// The account, without its sub-accounts [default: your organisation]
    #[arg(long)]
    account: Option<String>,
    /// Prove what was issued less what was consumed, instead of an account
    #[arg(long, conflicts_with = "account")]
    outstanding: bool,
    /// The asset, or the whole name of its record; required except for freezes
    #[arg(long, required_unless_present = "control", required_if_eq("control", "limit"))]
    asset: Option<String>,
    /// Prove the balance at this time; 2026-12-31 is the end of that day in UTC [default: the
    /// latest block]
    #[arg(long, value_name = "TIME", value_parser = end, conflicts_with_all = ["until", "through"])]
    at: Option<Timestamp>,
    /// Also prove all movements from this time or date on
    #[arg(long, value_name = "TIME", value_parser = bound)]
    since: Option<Timestamp>,
    #[command(flatten)]
    through: Through,
    /// Also prove all movements that were booked up to and including this time or date
    #[arg(long, value_name = "TIME", value_parser = end)]
    until: Option<Timestamp>,
    /// Prove the balance by this value date, and whether it is final; --since is then a value date,
    /// too
    ///
    /// The file contains all movements of the account that were committed from that day to its
    /// closing.
    #[arg(long, value_name = "DAY", conflicts_with_all = ["at", "until"])]
    value_date: Option<Day>,
    /// Prove the account's credit limit or its freezes, instead of its balance
    #[arg(long, value_parser = control(), conflicts_with_all = ["outstanding", "value_date"])]
    control: Option<Control>,
    /// In a private book, show these fields of the record behind each movement, such as its key
    #[arg(long, value_name = "FIELD,…")]
    disclose: Vec<String>,
    /// Write to this file, which must not exist
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    #[command(flatten)]
    printable: Printable,
}

impl ProofCommand {
    pub fn run(self) -> Result<(), Failure> {
        let summary = block_on(async {
            let session = self.connect.session()?.for_book(&self.book).await?;
            let (node, _) = session.first_alive().await?;
            let book = node.current_book(&self.book).await?;

            let query = self.query(&session.user.identity.organisation, book.as_ref());
            let question = Question::Balance(query);
            self.printable.fetch_statement(session, &self.book, &question, &self.out, &mut ()).await
        })?;

        let file = one_line(&self.out.display().to_string());
        writeln!(say::lines(), "{file}: {}", told(&summary))?;

        if let Subject::Balance(balance) = &summary.subject
            && balance.keeper.is_some()
            && balance.movements > 0
            && self.disclose.is_empty()
        {
            say::note(
                "to name the records, disclose the fields of their key, as in --disclose number",
            );
        }
        Ok(())
    }

    fn query(&self, own: &Name, book: Option<&Book>) -> BalanceProofQuery {
        let last_day = self.through.resolve(book, self.control);
        if self.at.is_some() || self.until.is_some() {
            warn_of_booking_time(book, self.control);
        }

        let until = self.until.or(last_day.by_booking.map(end_of));
        let is_period = until.is_some() || last_day.by_value_date.is_some();
        let account = self.account.clone().or((!self.outstanding).then(|| own.to_string()));

        BalanceProofQuery {
            account,
            asset: self.asset.clone().unwrap_or_default(),
            since: self.since.or(is_period.then_some(Timestamp::from_millis(0))),
            at: self.at.or(until),
            value_date: self.value_date.or(last_day.by_value_date),
            control: self.control,
            disclose: (!self.disclose.is_empty()).then(|| self.disclose.join(",")),
        }
    }
}

fn end(text: &str) -> Result<Timestamp, String> {
    bound(text).and_then(|_| parse_end(text))
}

pub(super) fn control() -> impl TypedValueParser<Value = Control> {
    PossibleValuesParser::new(["limit", "freeze"])
        .try_map(|word| serde_json::from_value::<Control>(word.into()))
}
