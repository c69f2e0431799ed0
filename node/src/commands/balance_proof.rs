//! `minidlt balance proof`: fetches the proof of a balance, or of an account statement.

use std::{io::Write as _, path::PathBuf};

use minidlt_client::{
    block_on,
    proofs::statements::{Question, fetch},
};
use minidlt_protocol::{
    calendar::parse_end,
    types::{Name, Timestamp},
};
use minidlt_wire::BalanceProofQuery;

use super::statement::{bound, told};
use crate::{
    failure::Failure,
    flags::connect::ConnectNode,
    say::{self, one_line},
};

/// Fetch the proof of a balance, or of an account statement
///
/// Anyone with the genesis file can verify it with `minidlt verify-receipt`. A time can be proven only once the ledger
/// has a later block.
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
    /// The asset, or the whole name of its record
    #[arg(long)]
    asset: String,
    /// Prove the balance at this time; 2026-12-31 is the end of that day in UTC [default: the latest block]
    #[arg(long, value_name = "TIME", value_parser = end, conflicts_with = "until")]
    at: Option<Timestamp>,
    /// Also prove all movements from this time or date on
    #[arg(long, value_name = "TIME", value_parser = bound)]
    since: Option<Timestamp>,
    /// Also prove all movements up to and including this time or date
    #[arg(long, value_name = "TIME", value_parser = end)]
    until: Option<Timestamp>,
    /// Write to this file
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
}

impl ProofCommand {
    pub fn run(self) -> Result<(), Failure> {
        let Self { connect, book, account, outstanding, asset, at, since, until, out } = self;
        let (since, at) = (since.or(until.and(Some(Timestamp::from_millis(0)))), at.or(until));
        let summary = block_on(async {
            let session = connect.session()?.for_book(&book).await?;
            let account = account.or_else(|| (!outstanding).then(|| session.user.identity.organisation.to_string()));
            let question = Question::Balance(BalanceProofQuery { account, asset, since, at });
            fetch(session, &book, &question, &out, &mut ()).await
        })?;
        Ok(writeln!(say::lines(), "{}: {}", one_line(&out.display().to_string()), told(&summary))?)
    }
}

fn end(text: &str) -> Result<Timestamp, String> {
    bound(text).and_then(|_| parse_end(text))
}
