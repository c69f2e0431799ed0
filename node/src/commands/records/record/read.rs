//! Shows one record, its history and its proof.

use std::io::Write as _;

use minidlt_client::{
    ClientError, block_on,
    keyed::{Audience, differences},
    proofs::records,
    time::rfc3339,
};
use minidlt_protocol::{
    day::Day,
    keyed::{Document, terms_of},
};
use minidlt_wire::{
    HistoricRecord, OneRecordQuery, Record, RecordHistory, RecordProofQuery, RecordQuery,
    RevisionsQuery,
};
use serde_json::json;

use super::{Privacy, Target, version, warn_if_superseded, warn_of_other_owners};
use crate::{
    failure::Failure,
    flags::{
        completeness::Completeness,
        connect::{ConnectNode, ReadNode},
        printable::Printable,
        proof::{ProofFlags, Shows},
        time::{end_of, exact_moment},
    },
    lines::document,
    say::{self, one_line},
};

/// Show the current or an earlier revision of a record
#[derive(Debug, clap::Args)]
pub struct Show {
    #[command(flatten)]
    connect: ReadNode,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    privacy: Privacy,
    #[command(flatten)]
    view: View,
}

#[derive(Debug, clap::Args)]
pub struct View {
    /// Show the state after this block, or at this time, such as 2026-12-22T10:00:00Z
    #[arg(long, value_name = "TIME|HEIGHT", value_parser = exact_moment)]
    at: Option<RecordQuery>,
    /// Show the state at the end of this day, in UTC
    #[arg(long, value_name = "DAY", conflicts_with = "at")]
    through: Option<Day>,
    /// Print each record and its metadata as one line of JSON
    #[arg(long)]
    pub json: bool,
}

impl View {
    /// The moment to ask about.
    pub fn moment(&self) -> RecordQuery {
        self.at.unwrap_or(RecordQuery { height: None, time: self.through.map(end_of) })
    }
}

/// Show each revision of a record: when it was made, who signed it, and what it changed
#[derive(Debug, clap::Args)]
pub struct History {
    #[command(flatten)]
    completeness: Completeness,
    #[command(flatten)]
    connect: ConnectNode,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    privacy: Privacy,
    /// Print each revision as one line of JSON
    #[arg(long)]
    json: bool,
}

/// Fetch and verify a proof of a record's current revision, or of its absence
///
/// Use `minidlt verify` to verify the proof offline.
#[derive(Debug, clap::Args)]
pub struct Proof {
    #[command(flatten)]
    proof: ProofFlags,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    privacy: Privacy,
    /// Disclose these fields of a private record, in addition to its key
    #[arg(long, value_name = "FIELD,…")]
    disclose: Vec<String>,
    #[command(flatten)]
    printable: Printable,
}

impl Show {
    /// Fetches the record, and prints it with its documents.
    pub fn run(self) -> Result<(), Failure> {
        let Self { connect, target, privacy, view } = self;
        let RecordQuery { height, time } = view.moment();
        let (record, types) = block_on(async {
            let mut session = connect.session()?;
            let query = OneRecordQuery { height, time, ..privacy.query(&session) };
            let node = privacy.node(&mut session, &[&target.record_type]).await?;
            let record = node.held_record(&target.record_type, &target.key, &query).await?;
            Ok::<_, ClientError>((record, node.type_catalog().await?))
        })?;

        warn_of_other_owners(&record);
        warn_if_superseded(&record);
        if view.json {
            return Ok(writeln!(say::out(), "{}", json!(record))?);
        }

        let Record { record_type, name, revision, author, height, created, content, .. } = &record;
        let how = if record.cancelled { "cancelled " } else { "" };
        let name = one_line(name);
        let time = rfc3339(*created);
        let head = format!(
            "{record_type} {name}, revision {revision}, {how}by {author} in block {height} at \
             {time}"
        );
        writeln!(say::lines(), "{head}{}\n{:#}", version(&record, &types), json!(content))?;

        if let Some(id) = record.private_id {
            let audience = Audience {
                holders: record.holders,
                readers: record.readers,
                ..Audience::default()
            };
            say::note(format_args!("{audience}; private id {id}"));
        }
        for Document { name, bytes, sha256, transaction } in &record.documents {
            writeln!(
                say::out(),
                "{}, of transaction {transaction}",
                document(name, *bytes, sha256)
            )?;
        }
        Ok(())
    }
}

impl History {
    /// Fetches the history page by page, and prints a line for each revision.
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            let mut session = self.completeness.apply(self.connect.session()?);
            let OneRecordQuery { holders, private, .. } = self.privacy.query(&session);
            let Target { record_type, mut key } = self.target;
            let node = self.privacy.node(&mut session, &[&record_type]).await?;

            let mut query = RevisionsQuery { holders, private, ..RevisionsQuery::default() };
            let mut report = self.completeness.report(self.json);
            let mut last_version = None;
            loop {
                let page = node.record_history_with_gaps(&record_type, &key, &query).await;
                let RecordHistory { revisions, next } = report.take(page)?;
                revisions.iter().take(1).for_each(|first| warn_of_other_owners(&first.record));
                revisions
                    .last()
                    .filter(|_| next.is_none())
                    .iter()
                    .for_each(|last| warn_if_superseded(&last.record));

                for revision in revisions {
                    let line = if self.json {
                        json!(revision).to_string()
                    } else {
                        revision_line(&revision, last_version)
                    };
                    last_version = Some(terms_of(revision.record.consent.as_deref()));
                    writeln!(say::out(), "{line}")?;
                    // Later pages use the record's full name, because the key alone may mean
                    // another record by then.
                    key = revision.record.name;
                }

                if next.is_none() {
                    report.finish();
                    return Ok(());
                }
                query.after = next;
            }
        })
    }
}

/// Describes a revision in one line. `last_version` is the type version of the previous revision,
/// so that an upgrade can be shown.
fn revision_line(
    HistoricRecord { record, endorsers, changes }: &HistoricRecord,
    last_version: Option<u64>,
) -> String {
    let Record { revision, height, created, author, .. } = record;
    let transaction = record.private_id.unwrap_or(record.transaction);
    let endorsers: Vec<String> = endorsers.iter().flatten().map(ToString::to_string).collect();
    let endorsers = if endorsers.is_empty() {
        String::new()
    } else {
        format!(" endorsed by {}", endorsers.join(", "))
    };

    let what = match record {
        Record { cancelled: true, .. } => "cancelled".into(),
        Record { revision: 1, content, .. } => format!("created {}", json!(content)),
        _ => differences(changes),
    };
    let added = record.documents.iter().filter(|one| one.transaction == transaction);
    let added = added.map(|one| format!("attached {}", one_line(&one.name)));
    let version = terms_of(record.consent.as_deref());
    let upgrade = last_version
        .filter(|last| *last != version)
        .map(|_| format!("upgraded to type version {version}"));
    let what = [what]
        .into_iter()
        .filter(|what| !what.is_empty())
        .chain(upgrade)
        .chain(added)
        .collect::<Vec<_>>()
        .join(", ");

    format!(
        "revision {revision}  block {height}  {}  {author}{endorsers}  {what}  {transaction}",
        rfc3339(*created)
    )
}

impl Proof {
    pub fn run(self) -> Result<(), Failure> {
        let Target { record_type, key } = &self.target;
        let text = block_on(async {
            let mut session = self.proof.connect.session()?;
            let node = self.privacy.node(&mut session, &[record_type]).await?;
            let OneRecordQuery { holders, private, .. } = self.privacy.query(&session);
            let genesis = &session.user.genesis;
            let disclose = (!self.disclose.is_empty()).then(|| self.disclose.join(","));
            let query = RecordProofQuery { holders, private, disclose };

            let text = records::fetch(&node, record_type, key, &query, genesis).await?;
            self.printable.record_proof(text, genesis)
        })?;
        self.proof.write(Shows::Private, &text)
    }
}
