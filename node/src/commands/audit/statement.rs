//! `minidlt statement`: fetches the proof that no record is left out.

use std::{io::Write as _, path::PathBuf};

use minidlt_client::{Progress as _, block_on, proofs::statements::Question, time::parse_time};
use minidlt_protocol::{
    day::Day,
    statement::Summary,
    types::{Name, Timestamp},
};
use minidlt_wire::{ProblemKind, RecordStatementQuery, StatementQuery};

use crate::{
    commands::records::record,
    failure::Failure,
    flags::{connect::ReadNode, printable::Printable, time::refuse_day},
    progress::Meter,
    say::{self, one_line},
};

/// Prove all records of a period (accounts: `balance proof`)
///
/// A statement contains all records of a type that concern your organisation. The type must have a
/// tally: see `minidlt record-type set --tally`. With --key, it contains all revisions of one
/// record, and no tally is needed. Anyone with the genesis file can verify it with
/// `minidlt verify`.
#[derive(Debug, clap::Args)]
pub struct StatementCommand {
    #[command(flatten)]
    connect: ReadNode,
    /// The record type
    #[arg(long = "type", value_name = "NAME")]
    record_type: Name,
    /// Start of the period: 2027-01-01 (midnight UTC) or 2027-01-01T00:00:00+01:00 [default: the
    /// start of the tally]
    #[arg(long, value_name = "TIME", value_parser = bound)]
    since: Option<Timestamp>,
    /// Last day of the period, in UTC [default: up to the latest block]
    #[arg(long, value_name = "DAY", conflicts_with = "until")]
    through: Option<Day>,
    /// End just before this time, such as 2027-04-01T00:00:00+01:00
    #[arg(long, value_name = "TIME", value_parser = end)]
    until: Option<Timestamp>,
    /// Include the records that concern this organisation [default: your own]
    #[arg(long, value_name = "NAME")]
    organisation: Option<Name>,
    /// Instead of a period, include all revisions of the record with this KEY or KEY@OWNER
    #[arg(
        long,
        value_name = "KEY",
        value_parser = record::key,
        conflicts_with_all = ["since", "through", "until", "organisation"]
    )]
    key: Option<String>,
    /// If --key fits several records, select the private one held by these organisations and yours
    #[arg(long, value_name = "ORGANISATION,…", requires = "key")]
    private_to: Vec<String>,
    /// Show these fields and attachments of private records; the others stay secret
    #[arg(long, value_name = "FIELD,…")]
    disclose: Vec<String>,
    /// Write to this file, which must not exist
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    #[command(flatten)]
    printable: Printable,
}

impl StatementCommand {
    pub fn run(self) -> Result<(), Failure> {
        let Self {
            connect,
            record_type,
            since,
            through,
            until,
            organisation,
            key,
            private_to,
            disclose,
            out,
            printable,
        } = self;
        let [holders, disclose] =
            [private_to, disclose].map(|lists| (!lists.is_empty()).then(|| lists.join(",")));
        let until = until.or(through.map(|day| day.next().start()));
        let question = match key {
            Some(key) => {
                Question::Record(key, RecordStatementQuery { holders, disclose, private: None })
            }
            None => Question::Period(StatementQuery { organisation, since, until, disclose }),
        };
        let mut meter = Meter::new("records");
        let fetched = block_on(async {
            let session = connect.session()?;
            let first = printable
                .fetch_statement(session.clone(), &record_type, &question, &out, &mut meter)
                .await;
            let is_missing = first.as_ref().is_err_and(|error| error.is(ProblemKind::NotFound));
            let Question::Record(key, query) = &question else { return first };
            if !is_missing || query.holders.is_some() {
                return first;
            }
            let private = Question::Record(
                key.clone(),
                RecordStatementQuery { private: Some(true), ..query.clone() },
            );
            match printable.fetch_statement(session, &record_type, &private, &out, &mut meter).await
            {
                Err(error)
                    if !error.is(ProblemKind::AmbiguousKey) && !error.is(ProblemKind::NotFound) =>
                {
                    say::note(format_args!("private records were not searched: {error}"));
                    first
                }
                second => second,
            }
        });
        meter.finish();
        let summary = fetched.inspect_err(|error| {
            if error.is(ProblemKind::NotFound)
                && matches!(&question, Question::Record(_, it) if it.holders.is_none())
            {
                say::note("for a purged private record, name its other holders with --private-to");
            }
        })?;
        writeln!(say::lines(), "{}: {}", one_line(&out.display().to_string()), told(&summary))?;
        Ok(())
    }
}

/// As milliseconds, 20270101 would be in 1970, and "there were none" would be true.
pub fn bound(text: &str) -> Result<Timestamp, String> {
    match text.parse::<u32>() {
        Ok(_) => Err("expected a date with its dashes, such as 2027-01-01".into()),
        Err(_) => parse_time(text),
    }
}

fn end(text: &str) -> Result<Timestamp, String> {
    refuse_day(text)?;
    bound(text)
}

/// What a statement proves in one line, and below it what it does not.
pub fn told(summary: &Summary) -> String {
    let lines = [summary.to_string()].into_iter().chain(summary.caveats());
    lines.map(|line| one_line(&line)).collect::<Vec<_>>().join("\n    ")
}
