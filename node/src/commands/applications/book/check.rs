//! `minidlt book check`: reports what a node has found in checking the keepers of private books.
//!
//! A keeper accepts or refuses transactions in *decisions*. An *extract* lists a decision's
//! movements in one organisation's accounts. The keeper can *restate* accounts whose extracts are
//! lost. A *finding* is a transaction that the keeper accepted without a required signature, or
//! against a rule of its type.

use std::{
    collections::BTreeSet,
    fs,
    io::Write as _,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use minidlt_client::{
    ClientError, NodeClient, Progress as _, counted, files::write_private, time::parse_duration,
};
use minidlt_protocol::{
    bookkeeping::{
        Finding, RestatedAccounts, SkipReason, SkippedChecks, SkippedRoots, UncheckedDecision,
    },
    types::{Hash, Name},
};
use minidlt_wire::{BookFindings, BookGaps, PrivateBook, ProblemKind, RecordsQuery};
use serde_json::json;
use tokio::time::sleep;

use crate::{
    failure::Failure,
    flags::{completeness::Completeness, connect::ConnectNode},
    output::to_device,
    progress::Meter,
    say,
};

const POLL_EVERY: Duration = Duration::from_millis(200);
/// So many transactions with skipped checks are named in a line of text.
const NAMED_TRANSACTIONS: usize = 3;

/// Check the keeper of a private book against your organisation's records
///
/// After each of the keeper's decisions, your node checks the signatures and rules of its records,
/// and recomputes the balances. This waits until it is up to date, and exits with 1 if it found a
/// difference, or lacks a record or an extract with which it could check more. The keeper and a
/// reader of all records check the whole book; a party checks its own accounts.
#[derive(Debug, clap::Args)]
pub struct BookCheck {
    #[command(flatten)]
    connect: ConnectNode,
    /// The book's name [default: all private books]
    book: Option<Name>,
    /// Give up if the node makes no progress for this long
    #[arg(long, default_value = "60s", value_parser = parse_duration)]
    timeout: Duration,
    /// Write a proof of each finding into this directory, for `minidlt verify`. A proof
    /// discloses the whole record, and its previous revision
    #[arg(long, value_name = "DIR")]
    proofs: Option<PathBuf>,
    /// Print each book as one line of JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    completeness: Completeness,
}

impl BookCheck {
    pub async fn run(self) -> Result<(), Failure> {
        let mut session = self.completeness.apply(self.connect.session()?);
        let node = session.own_node().await?;
        let mut meter = Meter::new("decisions");
        let books = self.wait(&node, &mut meter).await;
        meter.finish();
        let books = books?;
        match &self.book {
            _ if !books.is_empty() => {}
            Some(name) => {
                let what = format!("there is no private book {name}; see minidlt book list");
                return Err(Failure::failed(ClientError::Usage(what)));
            }
            None => say::note("there are no private books"),
        }

        let mut lines = Vec::new();
        let mut first_omission = None;
        for book in &books {
            let gaps = node.book_gaps(&book.name).await?;
            let found = self.findings(&node, &book.name).await?;
            if first_omission.is_none() && !self.completeness.partial {
                first_omission = omission(&node, book, &gaps, &found).await?;
            }

            if self.json {
                let mut line = json!(book);
                if gaps != BookGaps::default() {
                    line["gaps"] = json!(gaps);
                }
                if !found.findings.is_empty() {
                    line["findings"] = json!(found.findings);
                }
                if !found.skipped.is_empty() {
                    line["skipped"] = json!(found.skipped);
                }
                lines.push(line.to_string());
            } else {
                lines.push(told(book, &gaps, &session.user.identity.organisation));
                lines.extend(finding_lines(&book.name, &found));
                lines.extend(gap_lines(book, &gaps));
            }
        }

        // A failed check is reported even if the lines cannot be printed.
        let printed = lines.iter().try_for_each(|line| writeln!(say::out(), "{line}"));
        let failed = |what| Err(Failure::failed(ClientError::Usage(what)));
        if let Some(PrivateBook { name, keeper, .. }) =
            books.iter().find(|book| book.difference.is_some())
        {
            return failed(format!(
                "book {name} differs from its records; stop using it, and ask {keeper} to explain"
            ));
        }
        match first_omission {
            Some(omission) => failed(format!("{omission}; to accept that, give --partial")),
            None => Ok(printed?),
        }
    }

    /// Fetches the findings in a book. With `--proofs`, also writes their proofs.
    async fn findings(&self, node: &NodeClient, book: &Name) -> Result<BookFindings, ClientError> {
        let found = match node.book_findings(book).await {
            Err(error) if self.proofs.is_some() => return Err(error),
            Err(error) if error.is(ProblemKind::Forbidden) => {
                say::note(format!(
                    "only a user who may read private records sees the findings in book {book}"
                ));
                BookFindings::default()
            }
            found => found?,
        };

        if let Some(directory) = &self.proofs {
            for finding in &found.findings {
                write_proof(node, book, finding, directory).await?;
            }
        }
        Ok(found)
    }

    /// Returns the books when the node has checked all decisions, or makes no progress.
    async fn wait(
        &self,
        node: &NodeClient,
        meter: &mut Meter,
    ) -> Result<Vec<PrivateBook>, ClientError> {
        let mut most = 0;
        let mut last = None;
        let mut changed = Instant::now();
        loop {
            let mut books = node.status().await?.books;
            books.retain(|book| self.book.as_ref().is_none_or(|name| *name == book.name));
            let left = books.iter().map(|book| book.behind).max().unwrap_or(0);
            if last.replace(left).is_some_and(|last| left < last) {
                changed = Instant::now();
            }
            if left == 0 || changed.elapsed() > self.timeout {
                return Ok(books);
            }

            most = left.max(most);
            meter.update(most - left, most, "checked");
            sleep(POLL_EVERY).await;
        }
    }
}

/// Returns why a book is checked only in part, if more could be checked. What the organisation can
/// never check is no omission, or the command would always fail.
async fn omission(
    node: &NodeClient,
    PrivateBook { name, behind, .. }: &PrivateBook,
    gaps: &BookGaps,
    found: &BookFindings,
) -> Result<Option<String>, ClientError> {
    if *behind > 0 {
        return Ok(Some(format!(
            "the check of book {name} makes no progress; the node may lack records: see minidlt \
             status"
        )));
    }
    if gaps.partial && !gaps.missed.is_empty() {
        return Ok(Some(format!(
            "book {name} is checked only in part, until the holders share the records that this \
             reader lacks"
        )));
    }

    let skips_references = found.skipped.iter().any(|one| one.reason == SkipReason::References);
    if skips_references && lacks_referenced_record(node, name).await? {
        return Ok(Some(format!(
            "book {name} is checked only in part, because this node lacks a record that a check \
             may read; see minidlt private missing"
        )));
    }
    Ok(None)
}

/// Whether the node lacks a record that the organisation holds, of a type that the book's types
/// refer to. An undelivered record does not count, because any member can cause one.
async fn lacks_referenced_record(node: &NodeClient, book: &Name) -> Result<bool, ClientError> {
    let types = node.keyed_types().await?;
    let referenced: BTreeSet<_> = types
        .values()
        .filter(|rules| rules.moves.iter().any(|stated| stated.book == *book))
        .flat_map(|rules| rules.references.values())
        .collect();

    // Each page names the gaps of its whole type.
    let query = RecordsQuery { private: Some(true), limit: Some(1), ..RecordsQuery::default() };
    let node = node.accepting_gaps();
    for name in referenced {
        if node.records_with_gaps(name, &query).await?.gaps.missing > 0 {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn write_proof(
    node: &NodeClient,
    book: &Name,
    finding: &Finding,
    directory: &Path,
) -> Result<(), ClientError> {
    let proof = match node.finding_proof(book, &finding.transaction).await {
        // This is only a warning, because the other findings may have a proof.
        Err(error) if error.is(ProblemKind::NotFound) => {
            say::warn(error.to_string());
            return Ok(());
        }
        proof => proof?,
    };

    let failed =
        |reason| ClientError::File { path: directory.into(), action: "be created", reason };
    fs::create_dir_all(directory).map_err(failed)?;
    let path = directory.join(format!("{}.finding", finding.transaction));
    write_private(&path, proof.to_text(), to_device)?;
    say::note(format!("wrote {}", path.display()));
    Ok(())
}

fn finding_lines(
    book: &Name,
    BookFindings { findings, skipped, .. }: &BookFindings,
) -> impl Iterator<Item = String> {
    let skipped =
        skipped.iter().map(|SkippedChecks { reason, decisions, transactions, .. }| {
            let ids = transactions
                .iter()
                .take(NAMED_TRANSACTIONS)
                .map(ToString::to_string)
                .collect::<Vec<_>>()
                .join(", ");
            let more =
                if transactions.len() > NAMED_TRANSACTIONS { " and more, with --json" } else { "" };
            format!(
                "{} checked only in part: {reason}; see transaction {ids}{more}",
                counted(*decisions, "decision")
            )
        });

    let findings = findings.iter().map(|finding| format!("FINDING: {finding}"));
    findings.chain(skipped).map(move |line| format!("{book}: {line}"))
}

/// Returns lines on the data that the node lacks for a book, the most serious first, and on
/// restated accounts.
pub fn gap_lines(
    PrivateBook { name, keeper, .. }: &PrivateBook,
    BookGaps { blocked, unchecked, restatements, skipped_roots, partial, missed, .. }: &BookGaps,
) -> impl Iterator<Item = String> {
    let blocked = blocked.iter().map(move |gap| format!("{gap}; {}", gap.remedy(name, keeper)));
    let unchecked =
        unchecked.iter().map(|UncheckedDecision { decision, height, records, .. }| {
            let ids = records.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
            let lack = if ids.is_empty() {
                "an extract, or is rebuilding its index".into()
            } else {
                format!("{}: {ids}", counted(records.len(), "record"))
            };
            format!("decision {decision} in block {height} is not checked: this node lacks {lack}")
        });

    let restated = restatements.iter().map(
        |RestatedAccounts { organisation, transaction, height, .. }| {
            format!(
                "the accounts of {organisation} were restated in block {height}, by transaction \
                 {transaction}"
            )
        },
    );
    let skipped = skipped_roots.iter().map(
        |SkippedRoots { organisation, decisions, first, last, .. }| {
            let decisions = counted(*decisions, "decision");
            format!(
                "the keeper's balances of {organisation} cannot be checked in {decisions} of \
                 blocks {first} to {last}, because they were restated later; do not rely on proofs \
                 from those blocks"
            )
        },
    );

    blocked
        .chain(partial.then(|| partial_line(missed)))
        .chain(unchecked)
        .chain(skipped)
        .chain(restated)
        .map(move |line| format!("{name}: {line}"))
}

fn partial_line(missed: &[Hash]) -> String {
    let scope = "this reader checks only its own accounts";
    let Some(first) = missed.first() else {
        return format!("{scope}, because it was not given all extracts");
    };
    format!(
        "{scope}, because it lacks {} of other types, such as {first}; it gets the whole book \
         back once their holders share them (minidlt private share), and minidlt book check \
         --json lists them",
        counted(missed.len(), "record")
    )
}

/// Returns the line that summarises the check of a book.
fn told(
    PrivateBook { name, keeper, whole, behind, checked, from_extracts, difference, .. }: &PrivateBook,
    gaps: &BookGaps,
    own: &Name,
) -> String {
    if !*whole
        && checked + from_extracts + behind == 0
        && difference.is_none()
        && gaps.skipped_roots.is_empty()
    {
        return format!("{name}: nothing to check: no decision of {keeper} concerns {own}");
    }

    let scope =
        if *whole { "the whole book".into() } else { format!("only the accounts of {own}") };
    let mut line = format!(
        "{name}: checked {scope} in {} of {keeper}",
        counted(checked + from_extracts, "decision")
    );
    line.extend(
        (*from_extracts > 0)
            .then(|| format!(", {from_extracts} without their records, which are purged")),
    );
    line.extend((*behind > 0).then(|| format!(", {behind} not yet")));
    difference
        .as_ref()
        .map_or(format!("{line}: no difference"), |it| format!("{line}: DIFFERENCE: {it}"))
}
