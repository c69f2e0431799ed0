//! `minidlt verify-receipt`: checks receipts, statements and other proofs offline, with only the
//! genesis file.
//!
//! A *statement* proves the records of a period, the history of one record, or the movements of a
//! balance. A *disclosure* is a receipt together with chosen fields of a private record.

mod documents;
mod finding;
mod printable;
mod statements;

use std::{
    fs::File,
    io::{self, Read as _, Write as _},
    path::{Path, PathBuf},
};

use minidlt_client::{
    ClientError, counted,
    files::read_text,
    keyed::Keys,
    proofs::statements::is_statement,
    proposals::{ProposalProof, ProvenProposal},
    time::rfc3339,
};
use minidlt_config::load_genesis;
use minidlt_protocol::{
    codec,
    draft::Draft,
    genesis::Genesis,
    private::{DisclosedField, Disclosure, MAX_DISCLOSURE_BYTES, PrivateEdit, PrivateRecord},
    receipt::Receipt,
    record_proof::{ProvenRecord, RecordProof},
    registry::EntryKey,
    state::ExecutionResult,
    state_proof::{MAX_STATE_PROOF_BYTES, MAX_VALUE_BYTES, StateProof},
    transaction::{Body, Operation, Transaction},
    types::Hash,
};
use openssl::sha::sha256;
use serde_json::{Value, json};
use thiserror::Error;

use self::documents::Documents;
use super::statement::told;
use crate::{
    commands::records::proposals::words::{does, said},
    failure::Failure,
    lines::document,
    say::{self, one_line},
};

/// Verify receipts, statements and other proofs offline
///
/// Also accepts printable files, and proofs of records, states, proposals and findings. Only the
/// genesis file is needed. `minidlt verify` does the same. Exits with 1 if any proof is invalid, otherwise with 2 if any cannot be
/// read.
#[derive(Debug, clap::Args)]
pub struct VerifyReceipt {
    /// The receipts and proofs to verify
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// The genesis file of the network that they must come from
    #[arg(long, value_name = "FILE")]
    genesis: PathBuf,
    #[command(flatten)]
    flags: ProofFlags,
}

#[derive(Debug, clap::Args)]
pub struct ProofFlags {
    /// Also verify that this file is identical to a document in one of the proofs; may be repeated
    #[arg(long, value_name = "FILE")]
    document: Vec<PathBuf>,
    /// Also show the network id, the content and the endorsers; for a statement, show each record
    #[arg(long)]
    show: bool,
}

/// What is wrong with a file.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Flaw {
    #[error("bad: {0}")]
    Bad(String),
    /// The file could not be read, so nothing is known about a proof in it.
    #[error("unreadable: {0}")]
    Unreadable(String),
}

impl From<ClientError> for Flaw {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Unreadable { .. } => Self::Unreadable(error.to_string()),
            _ => Self::Bad(error.to_string()),
        }
    }
}

#[derive(Debug, Default, Error)]
#[error("{bad} of {all} proofs are bad{}", also_unreadable(*unreadable))]
struct Bad {
    bad: usize,
    unreadable: usize,
    all: usize,
}

fn also_unreadable(count: usize) -> String {
    if count == 0 { String::new() } else { format!(", {count} cannot be read") }
}

#[derive(Debug, Error)]
#[error("{unreadable} of {all} proofs cannot be read")]
struct Unreadable {
    unreadable: usize,
    all: usize,
}

#[derive(Debug, Error)]
#[error("the statements do not form one period; to verify them as they are, name one at a time")]
struct PeriodsDoNotFit;

impl VerifyReceipt {
    pub fn run(self) -> Result<(), Failure> {
        self.flags.verify(&self.files, &load_genesis(&self.genesis)?)
    }
}

/// Whether a file is meant as a proof, by its name or its beginning. It may still be damaged.
pub fn is_proof(path: &Path) -> bool {
    let extension = path.extension().unwrap_or_default();
    if path.is_dir() || extension == "yaml" || extension == "yml" {
        return false;
    }
    if !path.is_file() {
        return ["json", "html", "statement"].iter().any(|known| extension == *known);
    }

    // Settings may be written as JSON, too.
    let mut beginning = Vec::new();
    let read = File::open(path).and_then(|file| file.take(256).read_to_end(&mut beginning));
    let has_format = read.is_ok() && String::from_utf8_lossy(&beginning).contains("\"minidlt_");
    has_format || is_statement(path) || printable::is_page(path)
}

impl ProofFlags {
    pub fn are_given(&self) -> bool {
        self.show || !self.document.is_empty()
    }

    /// Verifies each file and prints its verdict. Then checks that the periods of the statements
    /// fit together, and that each `--document` is in a proof.
    pub fn verify(&self, files: &[PathBuf], genesis: &Genesis) -> Result<(), Failure> {
        let mut documents = Documents::read(&self.document)?;

        let mut periods = Vec::new();
        let mut found = Bad { all: files.len() + self.document.len(), ..Bad::default() };
        let mut printed = Ok(());
        let mut tell = |verdict: Result<io::Result<()>, Flaw>| {
            let said = verdict.unwrap_or_else(|flaw| {
                found.count(&flaw);
                writeln!(say::out(), "{flaw}")
            });
            if printed.is_ok() {
                printed = said;
            }
        };
        let ok = |proven: String| writeln!(say::lines(), "ok: {proven}");

        for given in files {
            let contained = match printable::contained_proof(given, genesis) {
                Ok(contained) => contained,
                Err(flaw) => {
                    tell(Err(flaw));
                    continue;
                }
            };

            let file = contained.as_ref().map_or(given.as_path(), |proof| proof.path());
            if !is_statement(file) {
                tell(verify_with(file, genesis, self.show, &mut documents).map(ok));
                continue;
            }

            // A statement names its documents before it is known to be valid, so the matches are
            // collected in a copy until then.
            let mut compared = documents.clone();
            match statements::verify(file, genesis, &mut compared) {
                Err(flaw) => tell(Err(flaw)),
                Ok(summary) => {
                    tell(Ok(ok(told(&summary))));
                    if self.show {
                        tell(statements::show(file, genesis, &summary));
                    }
                    documents = compared;
                    periods.push((given.clone(), summary));
                }
            }
        }

        let mut do_periods_fit = true;
        for seam in statements::seams(periods) {
            do_periods_fit &= seam.is_ok();
            tell(Ok(match seam {
                Ok(fit) => ok(one_line(&fit)),
                Err(misfit) => writeln!(say::out(), "bad: {misfit}"),
            }));
        }

        documents
            .verdicts()
            .for_each(|verdict| tell(verdict.map(|said| ok(one_line(&said))).map_err(Flaw::Bad)));

        // A bad proof is reported even if the lines cannot be printed.
        found.verdict()?;
        if !do_periods_fit {
            return Err(Failure::failed(PeriodsDoNotFit));
        }
        printed.map_err(Failure::from)
    }
}

impl Bad {
    fn count(&mut self, flaw: &Flaw) {
        match flaw {
            Flaw::Bad(_) => self.bad += 1,
            Flaw::Unreadable(_) => self.unreadable += 1,
        }
    }

    fn verdict(self) -> Result<(), Failure> {
        match (self.bad, self.unreadable) {
            (0, 0) => Ok(()),
            (0, unreadable) => Err(Failure::usage(Unreadable { unreadable, all: self.all })),
            _ => Err(Failure::failed(self)),
        }
    }
}

/// The largest file that is read.
const MAX_BYTES: usize = if MAX_DISCLOSURE_BYTES > MAX_STATE_PROOF_BYTES {
    MAX_DISCLOSURE_BYTES
} else {
    MAX_STATE_PROOF_BYTES
};

/// Verifies a proof file, and describes what it proves in one line. With `show`, details follow on
/// further lines.
pub fn verify(file: &Path, genesis: &Genesis, show: bool) -> Result<String, Flaw> {
    verify_with(file, genesis, show, &mut Documents::default())
}

/// Verifies a proof file and describes what it proves. The documents that a valid proof names are
/// compared with `documents`.
fn verify_with(
    file: &Path,
    genesis: &Genesis,
    show: bool,
    documents: &mut Documents,
) -> Result<String, Flaw> {
    let text = read_text(file, MAX_BYTES).map_err(|error| match Flaw::from(error) {
        Flaw::Bad(what) => {
            Flaw::Bad(format!("{what}; if it is a document, name it with --document"))
        }
        unreadable => unreadable,
    })?;

    // The format is recognised by the name of a field. A string within another proof cannot match,
    // because its quotation marks would be escaped.
    let proven = if ProposalProof::is_one(&text) {
        proposal(&text, genesis, show)
    } else if text.starts_with("{\n  \"minidlt_finding\":") {
        finding::verify(&text, genesis, show)
    } else if text.contains("\"minidlt_disclosure\":") {
        disclosure(&text, genesis, show, documents)
    } else if text.contains("\"minidlt_record_proof\":") {
        record_proof(&text, genesis, show, documents)
    } else if is_state_proof(&text) {
        state_proof(&text, genesis, show)
    } else {
        receipt(&text, genesis, show, documents)
    };
    proven.map_err(|what| Flaw::Bad(format!("{}: {what}", file.display())))
}

/// Whether a text is a state proof, by the field that names the format, whatever else is wrong. In
/// the strings of a receipt, these quotation marks would be escaped.
fn is_state_proof(text: &str) -> bool {
    text.contains("\"minidlt_state_proof\":")
}

fn described(result: &ExecutionResult) -> String {
    match &result.clone().readable() {
        ExecutionResult::Ok => "ok".to_owned(),
        // A contract's text must not look like a line of this output.
        ExecutionResult::Returned(returned) => {
            format!("ok, returned {:.200}", one_line(&returned.result))
        }
        ExecutionResult::Failed { reason } => format!("failed ({})", one_line(reason)),
    }
}

/// Verifies a receipt, and describes its transaction and the attached documents.
fn receipt(
    text: &str,
    genesis: &Genesis,
    show: bool,
    documents: &mut Documents,
) -> Result<String, String> {
    let receipt = Receipt::from_text(text).map_err(|error| error.to_string())?;
    let transaction = receipt.verify(genesis).map_err(|error| error.to_string())?;

    let mut said = says(&receipt, &transaction, genesis);
    for one in transaction.documents().into_iter().flat_map(|content| content.attachments) {
        said.push_str(&format!("; {}", document(&one.name, one.bytes, &one.sha256)));
        if receipt.result.is_ok() {
            documents.compare(&one, transaction.id);
        }
    }

    if let Ok(Draft { body: Body { operation: Operation::Decide(decision), .. }, .. }) =
        Draft::of(transaction.bytes.clone(), &receipt.network)
    {
        let all = counted(decision.transactions.len(), "transaction");
        let refused = decision.refused.len();
        said.push_str(&match decision.restatement() {
            Some(restated) => format!(
                "; it restates accounts of {} in book {}",
                restated.organisation, restated.book
            ),
            None => format!("; it is a keeper's decision on {all}, of which it refuses {refused}"),
        });
    }

    let single = transaction.private_records().first().filter(|_| !transaction.is_batch());
    said.extend(revision_caveat(&receipt, &transaction, single));
    if show { Ok(said + &agreed(&receipt, transaction, genesis)?) } else { Ok(said) }
}

/// Returns a caveat for the receipt of a revision, so that the reader does not take that revision
/// for the latest. `about` is the private record that the proof concerns, if any.
fn revision_caveat(
    receipt: &Receipt,
    transaction: &Transaction,
    about: Option<&PrivateRecord>,
) -> Option<String> {
    let what = match about {
        _ if !receipt.result.is_ok() => return None,
        Some(private) => match private.keyed? {
            PrivateEdit::Secret => return None,
            PrivateEdit::Cancel { .. } => {
                return Some("; this revision cancelled the record".into());
            }
            edit => format!("revision {} is", edit.revision()),
        },
        None if transaction.is_batch() || transaction.effect.edits().is_some() => {
            "its revisions are".into()
        }
        None => return None,
    };
    Some(format!("; this does not show whether {what} still current: minidlt record proof does"))
}

/// Verifies a disclosure, and describes its receipt and the disclosed fields.
fn disclosure(
    text: &str,
    genesis: &Genesis,
    show: bool,
    documents: &mut Documents,
) -> Result<String, String> {
    let disclosure = Disclosure::from_text(text).map_err(|error| error.to_string())?;
    let transaction = disclosure.verify(genesis).map_err(|error| error.to_string())?;

    let mut said = says(&disclosure.receipt, &transaction, genesis);
    let private = disclosure.record(&transaction).map_err(|error| error.to_string())?;
    said.extend(
        disclosure
            .private_id
            .zip(private.record_type.as_ref())
            .map(|(id, of)| format!(", private {of} {id}")),
    );

    for field @ DisclosedField { name, value, attachment, .. } in &disclosure.fields {
        if let Some(one) = field.attached().filter(|_| disclosure.receipt.result.is_ok()) {
            documents.compare(&one, transaction.id);
        }
        let value = value.to_json().map_err(|error| error.to_string())?;
        // Attachments are labelled, because an ordinary field can look like the size and the hash
        // of a file.
        let attachment = if *attachment { "attachment " } else { "" };
        said.push_str(&one_line(&format!(", {attachment}{}: {value}", Value::from(name.as_str()))));
    }

    // The holders check the whole record. A sole holder could show each reader a different value.
    if let [alone] = private.holders.as_slice() {
        said.push_str(&format!("; nobody but {alone} checked this"));
    }
    said.extend(revision_caveat(&disclosure.receipt, &transaction, Some(private)));
    if show { Ok(said + &agreed(&disclosure.receipt, transaction, genesis)?) } else { Ok(said) }
}

/// Verifies the proof of a proposal, and lists its signers and notes. The proof does not cover the
/// proposal's outcome.
fn proposal(text: &str, genesis: &Genesis, show: bool) -> Result<String, String> {
    let ProvenProposal { draft, signers, notes } = ProposalProof::verify(text, genesis)?;

    let signers = signers.iter().map(ToString::to_string);
    let of = network(genesis, &draft.body.network);
    let signers =
        signers.reduce(|all, one| format!("{all}, {one}")).unwrap_or("no key in this file".into());
    let mut lines = vec![format!("proposal {} of {of}, signed by {signers}", draft.id)];
    let body = &draft.body;
    lines.extend(show.then(|| {
        does(&body.operation, draft.contents(), &body.author, &Keys::of_genesis(genesis))
    }));

    for (note, height) in &notes {
        let key = height.map_or("the genesis".into(), |height| format!("block {height}"));
        lines.push(format!(
            "at {}, with the key as of {key}, {}",
            rfc3339(note.created),
            said(note, &Default::default())
        ));
    }

    lines.push(
        "this does not show that a key was not replaced before it signed: minidlt user history does"
            .into(),
    );
    Ok(lines.join("\n    "))
}

/// What a transaction does, and who endorsed it.
fn agreed(
    receipt: &Receipt,
    transaction: Transaction,
    genesis: &Genesis,
) -> Result<String, String> {
    let draft =
        Draft::of(transaction.bytes, &receipt.network).map_err(|refusal| refusal.to_string())?;
    let endorsers: Vec<String> =
        draft.signed.endorsements.iter().map(|one| one.endorser.to_string()).collect();
    let endorsers =
        if endorsers.is_empty() { "nobody else".to_owned() } else { endorsers.join(", ") };

    let network = receipt.network;
    let mut operation = one_line(&draft.operation().to_string());
    let edits = draft.body.operation.edits();
    let keys = Keys::of_genesis(genesis);
    let author = &draft.body.author.organisation;
    operation
        .extend(edits.iter().map(|edit| format!("\n    {}", one_line(&keys.tell(edit, author)))));

    Ok(format!(
        "\n    network {network}\n    {operation}\n    signed by {}, endorsed by {endorsers}",
        draft.body.author
    ))
}

fn says(receipt: &Receipt, transaction: &Transaction, genesis: &Genesis) -> String {
    let result = described(&receipt.result);
    let time = rfc3339(receipt.block.header.created);
    let Receipt { id, height, .. } = receipt;
    format!(
        "transaction {id} of {} in block {height} of {} at {time}, result {result}",
        transaction.author,
        network(genesis, &receipt.network)
    )
}

/// The name of a network. For an old network that the genesis continues, also its id.
fn network(genesis: &Genesis, id: &Hash) -> String {
    let name = &genesis.network;
    if genesis.predecessor.is_some() && genesis.id() != *id {
        format!("{name} ({id})")
    } else {
        name.to_string()
    }
}

/// Verifies a state proof, and describes the proven entry. The time shown is the next block's,
/// whose header has the root of the state: the state did not change until then.
fn state_proof(text: &str, genesis: &Genesis, show: bool) -> Result<String, String> {
    let proof = StateProof::from_text(text).map_err(|error| error.to_string())?;
    let height = proof.verify(genesis).map_err(|error| error.to_string())?;

    let key = &proof.proven.key;
    let stands = match &proof.proven.value {
        Some(value) => {
            // Entries that are not in the registry, such as recorded evidence, have no form of
            // their own.
            let value = match key.parse::<EntryKey>() {
                Ok(entry) => entry.readable(&value.0),
                // Contracts may store any bytes.
                Err(_) if key.starts_with("state/") || key.starts_with("module/") => {
                    Ok(kept(&value.0))
                }
                Err(_) => codec::to_readable(&value.0, MAX_VALUE_BYTES),
            };
            let value = value.map_err(|error| format!("proven.value: {error}"))?;
            format!("{key} is {}", one_line(&value.to_string()))
        }
        None => format!("there is no {key}"),
    };

    let time = rfc3339(proof.header.header.created);
    let more = if show { format!("\n    network {}", proof.network) } else { String::new() };
    Ok(format!(
        "{stands} as of block {height} of {} at {time}{more}",
        network(genesis, &proof.network)
    ))
}

/// Verifies a record proof, and describes the current revision or the record's absence. The time
/// shown is the next block's: the record did not change until then.
fn record_proof(
    text: &str,
    genesis: &Genesis,
    show: bool,
    documents: &mut Documents,
) -> Result<String, String> {
    let proof = RecordProof::from_text(text).map_err(|error| error.to_string())?;
    let ProvenRecord { height, until, ids, revision, private } =
        proof.verify(genesis).map_err(|error| error.to_string())?;

    let when =
        format!("block {height} of {} at {}", network(genesis, &proof.network), rfc3339(until));
    let mut more = if show { format!("\n    network {}", proof.network) } else { String::new() };
    let said = match (&revision, ids.first()) {
        (Some(revision), Some(id)) => {
            if show {
                let author = &revision.author;
                let time = rfc3339(revision.created);
                more +=
                    &format!("\n    by {author} in transaction {} at {time}", revision.transaction);
            }
            for one in &revision.documents {
                more.extend(
                    show.then(|| format!("\n    {}", document(&one.name, one.bytes, &one.sha256))),
                );
                documents.compare(&one.attachment(), one.transaction);
            }
            let how = if revision.cancelled { ", and cancelled the record" } else { "" };
            format!(
                "revision {} of {id} is the current one at {when}{how}: {}",
                revision.revision,
                json!(revision.content)
            )
        }
        _ => {
            let owners: Vec<&str> =
                ids.iter().filter_map(|id| Some(id.owner.as_ref()?.as_str())).collect();
            let whose = match owners.as_slice() {
                [] => "of any organisation; this says nothing of private records".into(),
                some => {
                    format!(
                        "of {}; this says nothing of other organisations, or of private records",
                        some.join(", ")
                    )
                }
            };
            format!("at {when}, there is no {} {} {whose}", proof.record_type, proof.key)
        }
    };

    more.extend(private.map(|private| format!("\n    {}", private.caveat())));
    Ok(one_line(&said) + &more)
}

/// Most characters of a contract's value that are shown.
const MAX_SHOWN_CHARS: usize = 1_000;

/// A contract's value: short text as it is, everything else as its size and hash.
fn kept(value: &[u8]) -> Value {
    match std::str::from_utf8(value) {
        Ok(text) if text.chars().count() <= MAX_SHOWN_CHARS => text.into(),
        _ => json!({ "bytes": value.len(), "sha256": hex::encode(sha256(value)) }),
    }
}

#[cfg(test)]
mod tests;
