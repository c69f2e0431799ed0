//! The flags of `minidlt submit`, and what follows from them.

use std::{
    collections::BTreeSet,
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
use minidlt_config::user::UserSettings;
use minidlt_import::Records;
use minidlt_protocol::types::{Hash, Identity, Name, RulesVersion};
use openssl::sha::sha256;

use crate::{
    change::lifetime::lifetime_millis,
    flags::{
        connect::ConnectNode,
        input::InputFlags,
        names,
        values::{lifetime, record_count},
    },
    say,
};

/// Sign and submit the records of a file: a table, a workbook or JSON
///
/// It names the first ten rejected transactions with the reason and their place in the file, and each one that was
/// dumped, which means that it expired before it was committed. If it is interrupted, it names the first ten undecided
/// ones, which may still be committed: give the same command again, and it continues.
///
/// If the type has a key, all rows are first compared with the ledger: equal ones are passed over, different ones are
/// listed, and nothing is submitted unless all can be. So it is safe to repeat, with any file, from any machine. It then
/// always waits. A record keeps the fields for which a table has no column.
///
/// A transaction says when it was signed. A command warns if this machine's clock differs from the node's by more than
/// 30 s, and signs nothing if it is more than 90 s ahead.
#[derive(Debug, clap::Args)]
pub struct Submit {
    #[command(flatten)]
    pub connect: ConnectNode,
    /// Read the records from this file, or - for standard input
    pub file: PathBuf,
    /// Check the file, show its first records as they would be on the ledger, and submit nothing
    #[arg(long, conflicts_with_all = ["wait", "blocks", "receipts", "out", "propose"])]
    pub check: bool,
    /// Amend the records that differ from their rows, if the type has a key
    #[arg(long, requires = "record_type")]
    pub amend: bool,
    /// Take rows with a key also where they bring an earlier revision back, have a suspicious key, or publish a
    /// private record; propose rows again that were declined or committed
    #[arg(long, requires = "record_type")]
    pub insist: bool,
    /// Accept new keys that look damaged, or like other keys
    #[arg(long, requires = "record_type")]
    pub accept_keys: bool,
    /// Wait until all records are committed; exit with 0 only if they were
    #[arg(long)]
    pub wait: bool,
    /// Show each block that is committed meanwhile; this waits like --wait
    #[arg(long)]
    pub blocks: bool,
    /// Fetch and check each transaction's receipt, and write it to this directory as ID.json; this waits like --wait
    #[arg(long, value_name = "DIR")]
    pub receipts: Option<PathBuf>,
    /// Put this many records into each transaction; they share its signature and its result. Without this flag, up to
    /// 1000 records with a key share one [default: 1]
    #[arg(long, value_name = "N", value_parser = record_count)]
    pub records_per_transaction: Option<usize>,
    /// Submit records of this type, which they must match
    #[arg(long = "type", value_name = "NAME")]
    pub record_type: Option<Name>,
    /// Write the records, as one transaction, to FILE, to be endorsed and sent, and submit nothing
    #[arg(long, value_name = "FILE", conflicts_with_all = ["wait", "blocks", "receipts"])]
    pub out: Option<PathBuf>,
    /// Let the records wait at the nodes until all who must sign them have signed: see minidlt proposals
    ///
    /// Records that need the same people share a proposal, and those that need nobody are submitted. One that waits in a
    /// proposal of yours is not proposed again. Before version 3 of the rules, all records must fit one transaction.
    #[arg(long, conflicts_with_all = ["wait", "blocks", "receipts", "out"])]
    pub propose: bool,
    /// Make a proposal for each of these; a private record always has its own [default: parties]
    #[arg(long, value_name = "WHAT", requires = "propose")]
    pub per: Option<Per>,
    /// End this proposal of yours, and propose all records as one in its place; those who are asked see what changed
    #[arg(long, value_name = "ID", requires = "propose", conflicts_with = "per")]
    pub replaces: Option<Hash>,
    /// Replace these fields by salted hashes before they leave this machine
    #[arg(long, value_name = "FIELD,…", value_parser = names::exact)]
    pub hash: Vec<names::Names>,
    /// Keep the salts and values behind the hashes in this file [default: FILE.openings.jsonl]
    #[arg(long, value_name = "FILE", requires = "hash")]
    pub openings: Option<PathBuf>,
    /// Let only these organisations see the records, and your own; the others see that there is one, by whom and for
    /// whom
    #[arg(long, value_name = "ORGANISATION,…", value_delimiter = ',', conflicts_with = "records_per_transaction")]
    pub private_to: Vec<Name>,
    /// Attach this file to the record; the input must hold one. Without --private-to, all members get it, for ever
    #[arg(long, value_name = "FILE,…", conflicts_with = "out")]
    pub attach: Vec<PathBuf>,
    /// Have private records destroyed after this time, such as 90d or 12h
    #[arg(long, value_name = "TIME", requires = "private_to", value_parser = keep_for)]
    pub keep_for: Option<Duration>,
    /// Let a transaction expire (be dumped) if it is not committed within this time, such as 30s or 1h, at most 90d, and
    /// by default 14d with --propose or --out; before version 3 of the rules, at most 24h [default: 1h]
    #[arg(long, value_name = "TIME", value_parser = lifetime)]
    pub lifetime: Option<Duration>,
    #[command(flatten)]
    pub reading: InputFlags,
}

/// What has a proposal of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Per {
    Parties,
    Row,
}

/// Without a unit, somebody who means days would lose his records after seconds.
fn keep_for(text: &str) -> Result<Duration, String> {
    if text.ends_with(|last: char| last.is_ascii_digit()) {
        return Err(format!("{text} of what? Say {text}d for days, or {text}h for hours"));
    }
    let time = parse_duration(text)?;
    if time.is_zero() { Err("expected more than nothing".into()) } else { Ok(time) }
}

impl Submit {
    pub fn waits(&self) -> bool {
        self.wait || self.blocks || self.receipts.is_some() || self.propose
    }

    /// Whether the input may be an export of private records.
    pub fn allows_private(&self) -> bool {
        self.insist || !self.private_to.is_empty()
    }

    /// How many records without a key share a transaction.
    pub fn group(&self) -> usize {
        self.records_per_transaction.unwrap_or(1)
    }

    /// Identifies this submission among others of the same file.
    pub fn submitted(&self, seen: Survey, user: &UserSettings, attached: &[AttachmentFile]) -> Submission<'_> {
        let networks = networks(&user.genesis);
        let of =
            |digest: &Hash| Hash::from_bytes(sha256(format!("{} {} {digest}", networks[0], user.identity).as_bytes()));
        let record_type = self.record_type.as_ref().map(ToString::to_string).unwrap_or_default();
        let mut options = format!("{record_type} {} {}", self.group(), self.hash.concat().join(","));
        if !self.private_to.is_empty() {
            let holders = self.holders(&user.identity).iter().map(ToString::to_string).collect::<Vec<_>>();
            options.push_str(&format!(" private to {} for {:?}", holders.join(","), self.keep_for));
        }
        for AttachmentFile { attachment, .. } in attached {
            options.push_str(&format!(" with {} {}", attachment.sha256, attachment.name));
        }
        let header = Header { contents: of(&seen.digest), options, records: seen.count, finished: None };
        Submission {
            file: &self.file,
            header,
            records: seen.digests,
            networks,
            author: user.identity.clone(),
            openings: (!self.hash.is_empty()).then(|| self.openings()),
        }
    }

    /// `proposes`: whether what it signs waits at the nodes.
    pub async fn signer(&self, session: &Session, proposes: bool) -> Result<Signer, ClientError> {
        let travels = self.out.is_some() && session.rules().await.is_ok_and(|rules| rules >= RulesVersion::THIRD);
        let (user, millis) = (&*session.user, lifetime_millis(self.lifetime, proposes || travels, session).await?);
        // A private record that is committed after its term would be of no use.
        let millis =
            self.keep_for.and_then(|time| u64::try_from(time.as_millis()).ok()).map_or(millis, |term| term.min(millis));
        if self.out.is_some() { Signer::to_file(user, millis, &say::notices()) } else { Signer::new(user, millis) }
    }

    pub fn source(
        &self,
        records: Records,
        signer: Signer,
        author: &Identity,
        checkpoint: &mut Checkpoint,
        attached: &[AttachmentFile],
    ) -> Result<Source, ClientError> {
        let (hider, holders) = (self.hider()?, self.holders(author));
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
            documents: if private.holders.is_empty() { private.attachments.clone() } else { vec![] },
            private: (!private.holders.is_empty()).then_some(private),
            file: self.file.display().to_string(),
        })
    }

    /// The organisations that hold private records, in order. Empty if the records are not private.
    pub fn holders(&self, user: &Identity) -> Vec<Name> {
        let own = (!self.private_to.is_empty()).then(|| user.organisation.clone());
        self.private_to.iter().cloned().chain(own).collect::<BTreeSet<_>>().into_iter().collect()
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
        say::note(format_args!("salts and values behind the hashes go to {}; keep it safe and secret", path.display()));
        Hider::new(self.hash.concat(), &path).map(Some)
    }
}

fn default_openings(file: &Path) -> PathBuf {
    let mut name = if file == Path::new("-") { "stdin".into() } else { file.as_os_str().to_owned() };
    name.push(".openings.jsonl");
    name.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn openings_file_is_beside_the_input_file() {
        assert_eq!(default_openings(Path::new("a/trades.csv")), Path::new("a/trades.csv.openings.jsonl"));
        assert_eq!(default_openings(Path::new("-")), Path::new("stdin.openings.jsonl"));
    }
}
