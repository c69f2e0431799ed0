//! The flags of `minidlt submit`, and what follows from them.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use minidlt_client::{
    ClientError, HidingError, Session,
    api::attachments::AttachmentFile,
    lineage::networks,
    signer::{Private, Signer},
    submission::{Checkpoint, Header, Hider, Source, Submission, Survey},
    time::parse_duration,
};
use minidlt_client_core::private::holders;
use minidlt_config::user::UserSettings;
use minidlt_import::{Audience, Records};
use minidlt_protocol::types::{Hash, Identity, Name};
use openssl::sha::sha256;

use crate::{
    change::lifetime::lifetime_millis,
    flags::{
        connect::ConnectNode,
        consent::Consent,
        input::InputFlags,
        names,
        values::{lifetime, record_count},
    },
    say,
};

/// Sign and submit records from a spreadsheet, CSV, JSON or XML
///
/// Waits, and exits with 0 only if all records are committed or proposed. Reports the first ten
/// rejected transactions with the reason and their position in the file, and every transaction that
/// expired before it was committed ("dumped"). If interrupted, it reports the first ten undecided
/// transactions, which may still be committed. Run the same command again to resume. Once it is
/// complete, the file's records are refused if they come again.
///
/// If the record type has a key, all rows are first compared with the ledger. Unchanged rows are
/// skipped, changed rows are listed, and nothing is submitted unless every row is acceptable. Such
/// a load is safe to repeat, with any file and from any machine, and always waits. Fields without
/// a column keep their values.
///
/// With --propose, rows that equal a proposal waiting for you sign it. If the type has a `match`
/// step, a row that equals the other party's record matches it. A different row is a break, and is
/// proposed to that party.
///
/// Transactions carry the time of signing. Commands warn if the local clock differs from the node's
/// by more than 30 s, and refuse to sign if it is more than 90 s ahead.
#[derive(Debug, clap::Args)]
pub struct Submit {
    /// The input file, or - for standard input
    pub file: PathBuf,
    /// With a mapping, further documents; a directory stands for its .xml and .json files
    #[arg(value_name = "DOCUMENT")]
    pub documents: Vec<PathBuf>,
    /// Read XML or JSON documents by this mapping: en16931, camt.053, or your own file [default:
    /// for .xml, the built-in one that fits]
    ///
    /// Each private record gets its document attached. See node/docs/use/e-invoices.md.
    #[arg(long, value_name = "NAME|FILE", requires = "record_type", help_heading = "Documents")]
    pub mapping: Option<String>,
    /// CSV file with a column `organisation`, and others with each member's VAT numbers, IBANs or
    /// other identifiers
    #[arg(long, value_name = "FILE", requires = "record_type", help_heading = "Documents")]
    pub parties: Option<PathBuf>,
    /// Validate the file and preview its first records without submitting
    #[arg(
        long,
        conflicts_with_all = ["no_wait", "blocks", "receipts", "out"],
        help_heading = "Submitting"
    )]
    pub check: bool,
    /// Update existing records that differ from their rows
    #[arg(long, requires = "record_type", help_heading = "Keyed records")]
    pub amend: bool,
    /// Submit records again that were submitted before
    ///
    /// These are the records of a finished file, rows that restore an earlier revision, and rows of
    /// a proposal that was declined, corrected or committed.
    #[arg(long, help_heading = "Submitting")]
    pub force: bool,
    /// Confirm that the records are meant for all members, permanently
    ///
    /// Without --type, this or --private-to is needed if the network has a private type, or your
    /// organisation has signed a private record. With --type, it is needed if that record was of the
    /// type. A row with the key of such a record also needs --force.
    #[arg(long, conflicts_with = "private_to", help_heading = "Privacy")]
    pub public_only: bool,
    /// Accept new keys, assets and sub-accounts that look corrupted or resemble others
    #[arg(long, requires = "record_type", help_heading = "Keyed records")]
    pub accept_keys: bool,
    /// Create records under this version of their type; with --amend, also upgrade existing ones to
    /// it
    #[arg(long, value_name = "N", requires = "record_type", help_heading = "Keyed records")]
    pub type_version: Option<u64>,
    /// Exit once a node has the records in memory, where a crash can lose them; only for records
    /// without a key
    #[arg(long, conflicts_with_all = ["wait", "blocks", "receipts"], help_heading = "Submitting")]
    pub no_wait: bool,
    /// States the default.
    #[arg(long, hide = true, help_heading = "Submitting")]
    wait: bool,
    /// Print blocks as they are committed
    #[arg(long, help_heading = "Submitting")]
    pub blocks: bool,
    /// Verify each transaction's receipt and save it as DIR/ID.json
    #[arg(long, value_name = "DIR", help_heading = "Submitting")]
    pub receipts: Option<PathBuf>,
    /// Number of records that share one transaction, and so its signature and result; if omitted,
    /// keyed records are sent in batches of up to 1000 [default: 1]
    #[arg(long, value_name = "N", value_parser = record_count, help_heading = "Submitting")]
    pub records_per_transaction: Option<usize>,
    /// The record type, whose schema the records must match
    #[arg(long = "type", value_name = "NAME", help_heading = "Submitting")]
    pub record_type: Option<Name>,
    /// Write the records to FILE as one transaction for `minidlt endorse` and `minidlt send`,
    /// instead of submitting them
    #[arg(
        long,
        value_name = "FILE",
        conflicts_with_all = ["no_wait", "blocks", "receipts"],
        help_heading = "Signing"
    )]
    pub out: Option<PathBuf>,
    /// Create proposals, which are submitted once everyone required has signed; see
    /// `minidlt proposals`
    ///
    /// Records that need the same signers share a proposal. Records that need no other signature
    /// are submitted directly. Records already in one of your pending proposals are skipped.
    #[arg(
        long,
        conflicts_with_all = ["no_wait", "blocks", "receipts", "out"],
        help_heading = "Signing"
    )]
    pub propose: bool,
    /// Create one proposal per set of parties or per row [default: parties]
    #[arg(long, value_name = "WHAT", requires = "propose", help_heading = "Signing")]
    pub per: Option<Per>,
    /// Replace this earlier proposal of yours with a single new one; signers are shown what changed
    #[arg(
        long,
        value_name = "ID",
        requires = "propose",
        conflicts_with = "per",
        help_heading = "Signing"
    )]
    pub replaces: Option<Hash>,
    #[command(flatten)]
    pub agreement: Consent,
    /// Replace these fields with salted hashes before sending
    #[arg(long, value_name = "FIELD,…", value_parser = names::exact, help_heading = "Privacy")]
    pub hash: Vec<names::Names>,
    /// Save the salts and original values of hashed fields in this file [default:
    /// FILE.openings.jsonl]
    #[arg(long, value_name = "FILE", requires = "hash", help_heading = "Privacy")]
    pub openings: Option<PathBuf>,
    /// Share the content only with these organisations and yours; others see only the author and
    /// holders
    ///
    /// Not needed for a private type. In other types, only this flag keeps rows from other
    /// organisations' nodes, and each record has its own transaction; to batch keyed records, add
    /// --records-per-transaction.
    #[arg(long, value_name = "ORGANISATION,…", value_delimiter = ',', help_heading = "Privacy")]
    pub private_to: Vec<Name>,
    /// Attach files to a single record; unless it is private, all members receive them permanently
    #[arg(long, value_name = "FILE,…", conflicts_with = "out", help_heading = "Submitting")]
    pub attach: Vec<PathBuf>,
    /// Delete the private records after this time, such as 90d or 12h
    #[arg(
        long,
        value_name = "TIME",
        requires = "private_to",
        value_parser = keep_for,
        help_heading = "Privacy"
    )]
    pub keep_for: Option<Duration>,
    /// Time after which an uncommitted transaction expires, such as 30s; 14d if omitted with
    /// --propose or --out [default: 1h]
    ///
    /// The maximum is 90d.
    #[arg(long, value_name = "TIME", value_parser = lifetime, help_heading = "Submitting")]
    pub lifetime: Option<Duration>,
    #[command(flatten)]
    pub reading: InputFlags,
    #[command(flatten)]
    pub connect: ConnectNode,
}

/// What has a proposal of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Per {
    Parties,
    Row,
}

/// What a transaction is signed for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    Commit,
    /// It waits at the nodes until other people have signed it.
    Propose,
}

/// Without a unit, somebody who means days would lose his records after seconds.
fn keep_for(text: &str) -> Result<Duration, String> {
    if text.ends_with(|last: char| last.is_ascii_digit()) {
        return Err(format!("{text} needs a unit: {text}d for days, or {text}h for hours"));
    }
    let time = parse_duration(text)?;
    if time.is_zero() { Err("expected more than 0".into()) } else { Ok(time) }
}

impl Submit {
    /// Whether the input is read by a mapping.
    pub fn is_mapped(&self) -> bool {
        let is_document =
            |path: &PathBuf| has_extension(path, ["xml", "pdf"]) && self.reading.format.is_none();
        self.mapping.is_some()
            || self.parties.is_some()
            || self.documents.iter().chain([&self.file]).any(is_document)
    }

    pub fn waits(&self) -> bool {
        self.wait || !self.no_wait
    }

    /// Who gets the records, unless their type has a key.
    pub fn audience(&self, user: &Identity) -> Audience {
        if self.private_to.is_empty() {
            return if self.force && self.public_only {
                Audience::Unchecked
            } else {
                Audience::Public
            };
        }

        let others = self.private_to.iter().filter(|name| **name != user.organisation);
        Audience::Holders(others.map(ToString::to_string).collect())
    }

    /// Whether other people may sign the records, too.
    pub fn asks_others(&self) -> bool {
        self.propose || self.out.is_some()
    }

    /// How many records without a key share a transaction.
    pub fn group(&self) -> usize {
        self.records_per_transaction.unwrap_or(1)
    }

    /// Identifies this submission among others of the same file.
    pub fn submitted(
        &self,
        seen: &Survey,
        user: &UserSettings,
        attached: &[AttachmentFile],
    ) -> Submission<'_> {
        let networks = networks(&user.genesis);
        let of = |digest: &Hash| {
            Hash::from_bytes(sha256(
                format!("{} {} {digest}", networks[0], user.identity).as_bytes(),
            ))
        };
        let record_type = self.record_type.as_ref().map(ToString::to_string).unwrap_or_default();
        let mut options =
            format!("{record_type} {} {}", self.group(), self.hash.concat().join(","));
        if !self.private_to.is_empty() {
            let holders =
                self.holders(&user.identity).iter().map(ToString::to_string).collect::<Vec<_>>();
            options.push_str(&format!(" private to {} for {:?}", holders.join(","), self.keep_for));
        }
        for AttachmentFile { attachment, .. } in attached {
            options.push_str(&format!(" with {} {}", attachment.sha256, attachment.name));
        }
        let header =
            Header { contents: of(&seen.digest), options, records: seen.count, finished: None };
        Submission {
            file: &self.file,
            header,
            records: seen.digests.clone(),
            prints: seen.prints.clone(),
            networks,
            author: user.identity.clone(),
            openings: (!self.hash.is_empty()).then(|| self.openings()),
            force: self.force,
        }
    }

    /// Returns a signer whose transactions live long enough for their purpose.
    pub async fn signer(&self, session: &Session, purpose: Purpose) -> Result<Signer, ClientError> {
        let user = &*session.user;
        let is_for_people = purpose == Purpose::Propose || self.out.is_some();
        let millis = lifetime_millis(self.lifetime, is_for_people, session).await?;
        // A private record that is committed after its term would be of no use.
        let millis = self
            .keep_for
            .and_then(|time| u64::try_from(time.as_millis()).ok())
            .map_or(millis, |term| term.min(millis));
        if self.out.is_some() {
            Signer::to_file(user, millis, &say::notices())
        } else {
            Signer::new(user, millis)
        }
    }

    pub fn source(
        &self,
        records: Records,
        signer: Signer,
        author: &Identity,
        checkpoint: &mut Checkpoint,
        attached: &[AttachmentFile],
    ) -> Result<Source, ClientError> {
        let hider = self.hider()?;
        let holders = self.holders(author);
        let attachments = AttachmentFile::named(attached);
        let private = Private { holders, keep_for: self.keep_for, attachments };
        Ok(Source {
            records,
            journal: checkpoint.journal.take(),
            left: std::mem::take(&mut checkpoint.left),
            hider,
            signer,
            records_per_transaction: self.group(),
            record_type: self.record_type.clone(),
            documents: if private.holders.is_empty() {
                private.attachments.clone()
            } else {
                vec![]
            },
            private: (!private.holders.is_empty()).then_some(private),
            file: self.file.display().to_string(),
        })
    }

    /// The organisations that hold private records, in order. Empty if the records are not private.
    pub fn holders(&self, user: &Identity) -> Vec<Name> {
        if self.private_to.is_empty() {
            Vec::new()
        } else {
            holders(&user.organisation, &self.private_to)
        }
    }

    /// The file with what opens hidden fields.
    pub fn openings(&self) -> PathBuf {
        self.openings.clone().unwrap_or_else(|| default_openings(&self.file))
    }

    pub fn hider(&self) -> Result<Option<Hider>, HidingError> {
        if self.hash.is_empty() {
            return Ok(None);
        }
        let path = self.openings();
        say::note(format_args!(
            "the salts and values of hashed fields are saved in {}; keep it safe and secret",
            path.display()
        ));
        Hider::new(self.hash.concat(), &path).map(Some)
    }
}

pub fn has_extension(path: &Path, extensions: [&str; 2]) -> bool {
    path.extension()
        .is_some_and(|found| extensions.iter().any(|known| found.eq_ignore_ascii_case(known)))
}

fn default_openings(file: &Path) -> PathBuf {
    let mut name =
        if file == Path::new("-") { "stdin".into() } else { file.as_os_str().to_owned() };
    name.push(".openings.jsonl");
    name.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn openings_file_is_beside_the_input_file() {
        assert_eq!(
            default_openings(Path::new("a/trades.csv")),
            Path::new("a/trades.csv.openings.jsonl")
        );
        assert_eq!(default_openings(Path::new("-")), Path::new("stdin.openings.jsonl"));
    }
}
