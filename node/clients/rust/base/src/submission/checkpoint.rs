//! Finds out whether a file was submitted before, and what is left to do.
//!
//! The *journal* beside the file keeps its signed transactions, so that an interrupted submission
//! can send the same bytes again. A transaction is identified by its offset in the journal. A
//! *misfit* is an earlier transaction with records that the file no longer has.

use std::{
    fs::File,
    io, iter,
    path::{Path, PathBuf},
};

use minidlt_protocol::{
    crypto::PublicKey,
    genesis::Genesis,
    types::{Hash, Height, Identity},
};

use super::{
    hiding::Openings,
    journal::{Backlog, Fate, Header, Journal, interrupted, open, path_for},
    matching::{Counts, Mismatches, count},
};
use crate::{
    error::ClientError,
    lock::holder,
    notices::{Notices, counted},
    time::{now, rfc3339},
};

/// Most characters of a record that are shown.
const SHOWN: usize = 200;

/// The facts about a submission that show whether it was made before.
pub struct Submission<'a> {
    pub file: &'a Path,
    pub header: Header,
    /// The digest of each record.
    pub records: Vec<Hash>,
    /// The network ids that the chain has had. Records are signed for the last one.
    pub networks: Vec<Hash>,
    pub author: Identity,
    /// The file that opens the hidden fields, if there are any.
    pub openings: Option<PathBuf>,
}

/// The journal of a file, if it can have one.
#[derive(Default)]
pub struct Checkpoint {
    pub journal: Option<Journal>,
    pub left: Backlog,
    of: Option<JournalFile>,
    notices: Notices,
}

struct JournalFile {
    journal: File,
    path: PathBuf,
    file: PathBuf,
    header: Header,
    /// The header of an earlier, completed submission. It stays in the journal until something is
    /// signed.
    finished: Option<Header>,
    networks: Vec<Hash>,
    /// How often the file has each record.
    records: Counts,
    /// Whether the earlier run had the same author, and options that treat each record the same
    /// way.
    is_alike: bool,
    /// How many records a transaction may have now, if an earlier run put more into one.
    fewer: Option<usize>,
}

impl Checkpoint {
    /// Opens the journal beside a file. If none can be created, the submission begins without it,
    /// and cannot be continued after an interruption. If one exists and cannot be used, this is an
    /// error, because it may name transactions that were sent.
    pub fn open(submitted: Submission, notices: Notices) -> Result<Self, ClientError> {
        let Submission { file, header, records, networks, author, openings } = submitted;
        if !header.fits() {
            return Err(ClientError::Usage(
                "--hash and --attach list too many items for one submission".into(),
            ));
        }

        let Some(path) = path_for(file, &networks) else { return Ok(Self::default()) };
        let Some(journal) = lock(file, &path, &notices)? else { return Ok(Self::default()) };
        let unusable = |reason| unusable(file, &path, &reason);

        let mut finished = None;
        let mut is_alike = match Header::read(&journal).map_err(unusable)? {
            Some((earlier, true)) if earlier.finished.is_none() => earlier.is_alike(&header),
            earlier => {
                finished = earlier
                    .map(|(earlier, _)| earlier)
                    .filter(|earlier| earlier.finished.is_some());
                finished
                    .iter()
                    .for_each(|earlier| warn_of(earlier, &header, file, "are", &notices));
                finished.as_ref().unwrap_or(&header).write(&journal).map_err(unusable)?;
                true
            }
        };

        let openings = match openings.filter(|path| path.exists()) {
            Some(path) => {
                Openings::read(&path).map_err(|reason| ClientError::Unreadable { path, reason })?
            }
            None => Openings::default(),
        };
        let taken_up =
            journal.try_clone().and_then(|journal| Journal::take_up(journal, &networks, &openings));
        let (taken_up, left) = taken_up.map_err(unusable)?;
        if !left.transactions.is_empty() {
            let signed: usize =
                left.transactions.values().map(|earlier| earlier.records.len()).sum();
            let of = header.records;
            notices.note(format_args!(
                "resuming an interrupted submission: {signed} of {of} records were signed"
            ));
        }

        is_alike &= left.authors.iter().all(|one| *one == author);
        // The journal's header has only the first run's number of records per transaction, so the
        // transactions themselves are checked.
        let is_exceeded =
            |most: &usize| left.transactions.values().any(|earlier| earlier.records.len() > *most);
        let fewer = header.records_each().filter(is_exceeded);

        let file = file.to_owned();
        let records = count(records);
        let of = JournalFile {
            journal,
            path,
            file,
            header,
            finished,
            networks,
            records,
            is_alike,
            fewer,
        };
        Ok(Self { journal: Some(taken_up), left, of: Some(of), notices })
    }

    /// Whether each earlier transaction can simply be sent again, because the file still has its
    /// records.
    pub fn is_as_it_was(&self) -> bool {
        // The journal of a different submission must be reset, even if it has no transactions left.
        let fits = |of: &JournalFile| {
            self.left.transactions.is_empty()
                || self.left.misfits(&of.records) == Mismatches::default()
        };
        self.of.as_ref().is_none_or(|of| of.is_alike && of.fewer.is_none() && fits(of))
    }

    /// Forgets the earlier transactions whose records have changed in the file, provided that no
    /// node has them. Otherwise it fails, and nothing more may be sent: a record that is merely
    /// read or written differently would be on the ledger twice.
    pub fn forget_misfits(&mut self) -> Result<(), ClientError> {
        let Some(of) = &self.of else { return Ok(()) };
        let refused = |what| Err(ClientError::Content { path: of.file.clone(), what });

        if !of.is_alike {
            let held =
                self.left.transactions.values().filter(|earlier| earlier.fate != Fate::Unknown);
            let count: usize = held.map(|earlier| earlier.records.len()).sum();
            if count > 0 {
                let authors: Vec<String> =
                    self.left.authors.iter().map(ToString::to_string).collect();
                return refused(format!(
                    "{} of it went to the ledger before, by {}, with other options or as another \
                     user; nothing was sent now. Repeat the original command to send the rest",
                    counted(count as u64, "record"),
                    authors.join(", ")
                ));
            }

            self.left.transactions.clear();
            return of
                .header
                .write(&of.journal)
                .map_err(|reason| unusable(&of.file, &of.path, &reason));
        }

        if let Some(most) = of.fewer {
            // Oversized transactions that no node is known to have may have been refused for their
            // size. All others are sent again unchanged.
            self.left.transactions.retain(|_, earlier| {
                earlier.fate != Fate::Unknown || earlier.records.len() <= most
            });
        }

        let Mismatches { gone, loose } = self.left.misfits(&of.records);
        if let Some((at, number)) = gone.first() {
            let record = self.left.record(*at, *number);
            let record = record.map_err(|reason| unusable(&of.file, &of.path, &reason))?;
            let record: String =
                record.to_json().map(|record| record.to_string()).unwrap_or_default();
            return refused(format!(
                "{} of it went to the ledger before, and the file has changed since: {}{}; nothing \
                 was sent now. Undo the change to the file or the options, and repeat the command \
                 to send the rest. Use another file for a new batch or for corrections",
                counted(gone.len() as u64, "record"),
                record.chars().take(SHOWN).collect::<String>(),
                if gone.len() > 1 { ", …" } else { "" },
            ));
        }

        loose.iter().for_each(|at| drop(self.left.transactions.remove(at)));
        Ok(())
    }

    /// Returns the earlier transactions that were not signed with `key`.
    pub fn signed_otherwise(&self, key: &PublicKey) -> Result<Vec<u64>, ClientError> {
        let Some(of) = &self.of else { return Ok(Vec::new()) };
        let mut found = Vec::new();
        for (at, earlier) in &self.left.transactions {
            let is_by_it = self.left.is_signed_by(key, *at, earlier);
            if !is_by_it.map_err(|reason| unusable(&of.file, &of.path, &reason))? {
                found.push(*at);
            }
        }
        Ok(found)
    }

    /// The transactions that were signed before the network's last recovery.
    pub fn signed_before_recovery(&self) -> Vec<u64> {
        let today = self.of.as_ref().and_then(|of| of.networks.last());
        let old =
            self.left.transactions.iter().filter(|(_, earlier)| Some(&earlier.network) != today);
        old.map(|(at, _)| *at).collect()
    }

    /// Forgets transactions that can no longer be committed, so that their records are signed
    /// again.
    pub fn withdraw(&mut self, transactions: &[u64]) -> Result<(), ClientError> {
        let (Some(of), Some(journal)) = (&self.of, &mut self.journal) else { return Ok(()) };
        journal.withdraw(transactions).map_err(|reason| unusable(&of.file, &of.path, &reason))?;
        transactions.iter().for_each(|at| drop(self.left.transactions.remove(at)));
        Ok(())
    }

    /// Resets the journal if an earlier submission was complete. Call this before signing anything:
    /// transactions after the header of a completed submission are never resumed.
    pub fn begin(&self) -> Result<(), ClientError> {
        let Some(of) = self.of.as_ref().filter(|of| of.finished.is_some()) else { return Ok(()) };
        of.header.write(&of.journal).map_err(|reason| unusable(&of.file, &of.path, &reason))
    }

    /// Tells the user how to continue after an early end.
    pub fn tell(&self) {
        if self.of.is_some() {
            self.notices.note(
                "run the same command to resume; nothing is committed twice, even if you correct \
                 refused records first",
            );
        }
    }

    /// Empties the journal after no node has accepted anything, so that the next run may use other
    /// options.
    pub fn begin_anew(self) {
        if let Some(of) = self.of
            && let Err(reason) = of.finished.as_ref().unwrap_or(&of.header).write(&of.journal)
        {
            self.notices
                .warn(format_args!("the journal of the submission could not be emptied: {reason}"));
        }
    }

    /// Notes in the journal that all was done.
    pub fn finish(self) {
        let Some(of) = self.of else { return };
        let finished = Header { finished: Some(now()), ..of.header };
        if let Err(reason) = finished.write(&of.journal) {
            self.notices
                .warn(format_args!("cannot record that the submission is complete: {reason}"));
        }
    }
}

/// Opens the journal for this run alone. `None` if there is none, and none can be created.
fn lock(file: &Path, path: &Path, notices: &Notices) -> Result<Option<File>, ClientError> {
    let was_there = path.exists();
    match open(path) {
        Ok(Some(journal)) => Ok(Some(journal)),
        Ok(None) => {
            let what =
                format!("it is already being submitted by {}; nothing was sent now", holder(path));
            Err(ClientError::Content { path: file.into(), what })
        }
        Err(reason) if was_there => Err(unusable(file, path, &reason)),
        Err(reason) => {
            // The next run would mistake an empty file for an unusable journal.
            let _is_removed = std::fs::remove_file(path);
            notices.warn(format_args!(
                "{}: {reason}; if this is interrupted, it cannot be resumed",
                path.display()
            ));
            Ok(None)
        }
    }
}

fn unusable(file: &Path, journal: &Path, reason: &io::Error) -> ClientError {
    let what = format!(
        "its earlier progress is recorded in {}, which cannot be used: {reason}; nothing was sent \
         now. Repair that file, or check with minidlt transactions what is on the ledger and \
         submit the rest from another file",
        journal.display()
    );
    ClientError::Content { path: file.into(), what }
}

/// Refuses a file that may be partly on a former chain, from before the network restarted at
/// height 0. Nodes do not know the former chain's transactions, so every record would be submitted
/// again.
pub fn check_old_networks(file: &Path, genesis: &Genesis) -> Result<(), ClientError> {
    let founding = genesis.at(Height::GENESIS);
    let mut old =
        iter::successors(founding.predecessor.as_ref(), |one| one.genesis.predecessor.as_ref());
    let Some(journal) = old.find_map(|one| interrupted(file, &one.genesis.id())) else {
        return Ok(());
    };

    let what = format!(
        "part of it may have been committed by an interrupted run before the network was \
         recovered; nothing was sent now. Check what is missing, and submit that from another \
         file. To submit everything, remove {}",
        journal.display()
    );
    Err(ClientError::Content { path: file.into(), what })
}

/// Warns if a file was submitted completely before. Leaves the journal unchanged.
pub fn warn_if_submitted(
    Submission { file, header, networks, .. }: &Submission,
    notices: &Notices,
) {
    let journal = path_for(file, networks).and_then(|path| File::open(path).ok());
    if let Some((earlier, _)) = journal.and_then(|journal| Header::read(&journal).ok().flatten()) {
        warn_of(&earlier, header, file, "would be", notices);
    }
}

/// Warns if the file was submitted completely before, with its current or earlier contents. `are`
/// is the verb for the warning: "are" if the records are submitted again, and otherwise "would be".
fn warn_of(earlier: &Header, header: &Header, file: &Path, are: &str, notices: &Notices) {
    let Some(then) = earlier.finished.map(rfc3339) else { return };
    let file = file.display();
    if earlier.contents == header.contents {
        notices.warn(format_args!(
            "the same records were submitted at {then}; they {are} submitted once more"
        ));
    } else {
        notices.warn(format_args!(
            "{file} was submitted before, at {then}; its current records {are} all submitted, \
             including those sent earlier"
        ));
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use minidlt_protocol::{
        codec,
        limits::{MAX_ATTACHMENTS, MAX_BULK_TRANSACTION_BYTES},
        transaction::Content,
    };
    use serde_json::{Value, json};

    use super::*;
    use crate::submission::journal::{
        digest,
        tests::{NETWORK, signed, signed_for},
    };

    fn open(
        file: &Path,
        records: &[Value],
        options: &str,
        author: &str,
    ) -> Result<Checkpoint, ClientError> {
        open_for(&[NETWORK], file, records, options, author)
    }

    fn open_for(
        networks: &[Hash],
        file: &Path,
        records: &[Value],
        options: &str,
        author: &str,
    ) -> Result<Checkpoint, ClientError> {
        let digests: Vec<Hash> =
            records.iter().map(|record| digest(&Content::from_json(record))).collect();
        let records = digests.len() as u64;
        let options = options.to_owned();
        let header = Header { contents: Hash::ZERO, options, records, finished: None };
        let networks = networks.to_vec();
        let author = author.parse().unwrap();
        Checkpoint::open(
            Submission { file, header, records: digests, networks, author, openings: None },
            Notices::default(),
        )
    }

    /// Submits three records, of which the second is rejected. Returns what the next run finds.
    fn after_a_rejection(file: &Path, then: &[Value], options: &str, author: &str) -> Checkpoint {
        let records = [1, 2, 3].map(|price| json!({"price": price}));
        let mut first = open(file, &records, "trade 1 ", "trader@Org01").unwrap();
        let journal = first.journal.as_mut().unwrap();
        for (number, record) in (0..).zip(&records) {
            journal.add(number, &signed(number, vec![Content::from_json(record)])).unwrap();
        }
        journal.keep().unwrap();
        drop(first);
        let mut next = open(file, then, options, author).unwrap();
        let fates = [Fate::Committed, Fate::Unknown, Fate::Committed];
        next.left
            .transactions
            .values_mut()
            .zip(fates)
            .for_each(|(earlier, fate)| earlier.fate = fate);
        next
    }

    #[test]
    fn corrected_file_is_taken_up_if_it_has_all_that_is_on_the_ledger() {
        let directory = tempfile::tempdir().unwrap();
        let file = |name: &str| directory.path().join(name);
        let prices =
            |prices: &[u8]| prices.iter().map(|price| json!({"price": price})).collect::<Vec<_>>();
        let author = "trader@Org01";
        let same = after_a_rejection(&file("same"), &prices(&[1, 2, 3]), "trade 1 ", author);
        assert!(same.is_as_it_was() && same.left.transactions.len() == 3);

        let mut corrected =
            after_a_rejection(&file("corrected"), &prices(&[9, 1, 3, 1]), "trade 50 ", author);
        assert!(!corrected.is_as_it_was());
        corrected.forget_misfits().unwrap();
        let left =
            corrected.left.transactions.values().map(|earlier| earlier.fate).collect::<Vec<_>>();
        assert_eq!(left, [Fate::Committed; 2], "what was rejected is signed anew");

        let larger = after_a_rejection(&file("larger"), &prices(&[1, 2, 3]), "trade 50 ", author);
        assert!(larger.is_as_it_was(), "the same bytes are sent again");
        let path = file("fewer");
        let records = prices(&[1, 2, 3]);
        let mut first = open(&path, &records, "trade 3 ", author).unwrap();
        let journal = first.journal.as_mut().unwrap();
        journal.add(0, &signed(0, records.iter().map(Content::from_json).collect())).unwrap();
        journal.keep().unwrap();
        drop(first);
        let mut fewer = open(&path, &records, "trade 2 ", author).unwrap();
        assert!(!fewer.is_as_it_was());
        fewer.forget_misfits().unwrap();
        assert!(
            fewer.left.transactions.is_empty(),
            "it may have been refused because it holds too many records"
        );
        // The first run put one into each, and another one three.
        let path = file("fewer again");
        drop(after_a_rejection(&path, &records, "trade 1 ", author));
        let mut second = open(&path, &records, "trade 3 ", author).unwrap();
        second.left.transactions.clear();
        let journal = second.journal.as_mut().unwrap();
        journal.add(0, &signed(3, records.iter().map(Content::from_json).collect())).unwrap();
        journal.keep().unwrap();
        drop(second);
        assert!(!open(&path, &records, "trade 2 ", author).unwrap().is_as_it_was());

        let refusal = |mut checkpoint: Checkpoint| {
            assert!(!checkpoint.is_as_it_was());
            checkpoint.forget_misfits().unwrap_err().to_string()
        };
        let said =
            refusal(after_a_rejection(&file("changed"), &prices(&[8, 2, 3]), "trade 1 ", author));
        assert!(
            said.contains("1 record of it went to the ledger before, ")
                && said.contains(": {\"price\":1}; "),
            "{said}"
        );
        for (options, author) in
            [("deal 1 ", author), ("trade 1 price", author), ("trade 1 ", "admin@Org01")]
        {
            let said =
                refusal(after_a_rejection(&file(options), &prices(&[1, 2, 3]), options, author));
            assert!(
                said.contains(
                    "2 records of it went to the ledger before, by trader@Org01, with other options"
                ),
                "{said}"
            );
        }
    }

    /// What was signed with other options has expired since. The journal must not keep these
    /// options, or a later run with the new ones would be refused.
    #[test]
    fn submission_of_which_nothing_is_left_is_begun_anew() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("anew");
        let prices = [1, 2, 3].map(|price| json!({"price": price}));
        let mut other = after_a_rejection(&file, &prices, "deal 1 ", "trader@Org01");
        other.left.transactions.clear();
        assert!(!other.is_as_it_was());
        other.forget_misfits().unwrap();
        other
            .journal
            .as_mut()
            .unwrap()
            .add(0, &signed(7, vec![Content::from_json(&prices[0])]))
            .unwrap();
        other.journal.as_mut().unwrap().keep().unwrap();
        drop(other);
        let next = open(&file, &prices, "deal 1 ", "trader@Org01").unwrap();
        assert!(next.is_as_it_was() && next.left.transactions.len() == 1);
    }

    /// The options name each attachment with its digest.
    #[test]
    fn submission_with_many_attachments_is_taken_up() {
        let directory = tempfile::tempdir().unwrap();
        let attachment = |number| format!(" with {} {number:0>255}", Hash::ZERO);
        let options =
            format!("trade 3 {}", (0..MAX_ATTACHMENTS).map(attachment).collect::<String>());
        let records = [1, 2, 3].map(|price| json!({"price": price}));
        let file = directory.path().join("trade.json");
        let mut first = open(&file, &records, &options, "trader@Org01").unwrap();
        let journal = first.journal.as_mut().unwrap();
        journal.add(0, &signed(0, records.iter().map(Content::from_json).collect())).unwrap();
        journal.keep().unwrap();
        drop(first);
        let next = open(&file, &records, &options, "trader@Org01").unwrap();
        assert!(next.is_as_it_was() && next.left.transactions.len() == 1);
        assert_eq!(interrupted(&file, &NETWORK), path_for(&file, &[NETWORK]));
        let endless = "x".repeat(2 * MAX_BULK_TRANSACTION_BYTES);
        assert!(matches!(
            open(&file, &records, &endless, "trader@Org01"),
            Err(ClientError::Usage(_))
        ));
    }

    #[test]
    fn journal_without_a_readable_heading_is_kept() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("trades.csv");
        drop(after_a_rejection(&file, &[], "trade 1 ", "trader@Org01"));
        let journal = path_for(&file, &[NETWORK]).unwrap();
        let sound = fs::read(&journal).unwrap();
        let other = codec::encode(&"heading");
        for damaged in [
            [&[0xff], &sound[1..]].concat(),
            [&other, &sound[codec::first_item(&sound).unwrap()..]].concat(),
        ] {
            fs::write(&journal, &damaged).unwrap();
            let said =
                open(&file, &[], "trade 1 ", "trader@Org01").err().expect("refused").to_string();
            assert!(said.contains("trades.csv.submission, which cannot be used: "), "{said}");
            assert_eq!(fs::read(&journal).unwrap(), damaged);
        }
        assert_eq!(
            interrupted(&file, &NETWORK),
            Some(journal.clone()),
            "its transactions can be read"
        );
        // A crash left these while the header was written.
        for torn in [&sound[..20], &[0; 90]] {
            fs::write(&journal, torn).unwrap();
            assert!(
                open(&file, &[], "trade 1 ", "trader@Org01").unwrap().left.transactions.is_empty()
            );
        }
    }

    /// A run that fails before it signs anything must not hide from the next one that all was
    /// submitted before.
    #[test]
    fn complete_submission_is_remembered_until_something_is_signed() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("trades.csv");
        let records = [json!({"price": 1})];
        let run = || open(&file, &records, "trade 1 ", "trader@Org01").unwrap();
        let is_finished = || {
            let journal = File::open(path_for(&file, &[NETWORK]).unwrap()).unwrap();
            Header::read(&journal).unwrap().unwrap().0.finished.is_some()
        };
        run().finish();
        drop(run());
        assert!(is_finished(), "no node was there");
        let refused = run();
        refused.begin().unwrap();
        assert!(!is_finished());
        refused.begin_anew();
        assert!(is_finished(), "all was refused");

        let mut interrupted = run();
        interrupted.begin().unwrap();
        let journal = interrupted.journal.as_mut().unwrap();
        journal.add(0, &signed(0, vec![Content::from_json(&records[0])])).unwrap();
        journal.keep().unwrap();
        drop(interrupted);
        assert_eq!(run().left.transactions.len(), 1);
    }

    #[test]
    fn journal_goes_on_across_recoveries() {
        let directory = tempfile::tempdir().unwrap();
        let prices = [1, 2, 3].map(|price| json!({"price": price}));
        let networks = [1, 2, 3].map(|number| Hash::from_bytes([number; 32]));
        let alone = directory.path().join("alone");
        let shared = directory.path().join("shared");
        // Another chain has the usual journal of this one.
        drop(after_a_rejection(&shared, &prices, "trade 1 ", "trader@Org01"));
        for file in [alone, shared] {
            let run = |count: usize| {
                open_for(&networks[..count], &file, &prices, "trade 1 ", "trader@Org01").unwrap()
            };
            for (number, price) in prices.iter().enumerate() {
                let mut checkpoint = run(number + 1);
                assert!(
                    checkpoint.is_as_it_was()
                        && checkpoint.signed_before_recovery().len() == number
                );
                let journal = checkpoint.journal.as_mut().unwrap();
                journal
                    .add(0, &signed_for(networks[number], 0, vec![Content::from_json(price)]))
                    .unwrap();
                journal.keep().unwrap();
            }
            let last = run(3);
            assert_eq!((last.left.transactions.len(), last.signed_before_recovery().len()), (3, 2));
        }
    }

    /// A network that begins anew after another has a journal of its own for the same file.
    #[test]
    fn interrupted_submission_is_found_by_its_network() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("trades.csv");
        assert_eq!(interrupted(&file, &NETWORK), None);
        let checkpoint = after_a_rejection(&file, &[], "trade 1 ", "trader@Org01");
        assert_eq!(interrupted(&file, &NETWORK), path_for(&file, &[NETWORK]));
        assert_eq!(interrupted(&file, &Hash::from_bytes([1; 32])), None);
        checkpoint.finish();
        assert_eq!(interrupted(&file, &NETWORK), None);
    }

    #[test]
    fn file_is_submitted_by_one_run_at_a_time() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("trades.csv");
        let records = [json!({"price": 1})];
        let first = open(&file, &records, "", "trader@Org01").unwrap();
        let said = open(&file, &records, "", "trader@Org01").err().expect("refused").to_string();
        assert!(said.contains("trades.csv: it is already being submitted by process "), "{said}");
        assert!(said.contains(&std::process::id().to_string()), "{said}");
        drop(first);
        assert!(open(&file, &records, "", "trader@Org01").is_ok());
    }
}
