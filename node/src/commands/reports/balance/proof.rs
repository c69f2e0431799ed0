//! `minidlt balance proof`: fetches the proof of a balance, or of an account statement.

use std::{io::Write as _, path::PathBuf};

use clap::builder::{PossibleValuesParser, TypedValueParser};
use minidlt_client::{block_on, proofs::statements::Question};
use minidlt_protocol::{
    books::Control,
    calendar::parse_end,
    day::Day,
    types::{Name, Timestamp},
};
use minidlt_wire::BalanceProofQuery;

use crate::{
    commands::audit::statement::{bound, told},
    failure::Failure,
    flags::{connect::ConnectNode, printable::Printable},
    say::{self, one_line},
};

/// Fetch the proof of a balance, or of an account statement
///
/// Anyone with the genesis file can verify it with `minidlt verify-receipt`. A time can be proven
/// only once the ledger has a later block.
#[derive(Debug, clap::Args)]
pub struct ProofCommand {
    #[command(flatten)]
    connect: ConnectNode,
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
    #[arg(long, value_name = "TIME", value_parser = end, conflicts_with = "until")]
    at: Option<Timestamp>,
    /// Also prove all movements from this time or date on
    #[arg(long, value_name = "TIME", value_parser = bound)]
    since: Option<Timestamp>,
    /// Also prove all movements up to and including this time or date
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
    /// Write to this file
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    #[command(flatten)]
    printable: Printable,
}

impl ProofCommand {
    pub fn run(self) -> Result<(), Failure> {
        let Self {
            connect,
            book,
            account,
            outstanding,
            asset,
            at,
            since,
            until,
            value_date,
            control,
            out,
            printable,
        } = self;
        let asset = asset.unwrap_or_default();
        let since = since.or(until.and(Some(Timestamp::from_millis(0))));
        let at = at.or(until);
        let summary = block_on(async {
            let session = connect.session()?.for_book(&book).await?;
            let account = account
                .or_else(|| (!outstanding).then(|| session.user.identity.organisation.to_string()));
            let question = Question::Balance(BalanceProofQuery {
                account,
                asset,
                since,
                at,
                value_date,
                control,
            });
            printable.fetch_statement(session, &book, &question, &out, &mut ()).await
        })?;
        Ok(writeln!(say::lines(), "{}: {}", one_line(&out.display().to_string()), told(&summary))?)
    }
}

fn end(text: &str) -> Result<Timestamp, String> {
    bound(text).and_then(|_| parse_end(text))
}

pub(super) fn control() -> impl TypedValueParser<Value = Control> {
    PossibleValuesParser::new(["limit", "freeze"])
        .try_map(|word| serde_json::from_value::<Control>(word.into()))
}
