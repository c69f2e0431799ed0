//! Finds out whether a file was submitted before, and what is left to do.
//!
//! The *journal* beside the file keeps its signed transactions, so that an interrupted submission
//! can send the same bytes again. A transaction is identified by its offset in the journal. A
//! *misfit* is an earlier transaction with records that the file no longer has. A
//! complete submission removes its journal, and is remembered as [`Finished`].

use std::{
    collections::HashSet,
    fs::{self, File},
    io, iter,
    path::{Path, PathBuf},
};

use minidlt_protocol::{
    crypto::PublicKey,
    genesis::Genesis,
    types::{Hash, Height, Identity, Timestamp},
};

use super::{
    finished::{Finished, Print, print_of},
    hiding::Openings,
    journal::{Backlog, Fate, Header, Journal, interrupted, open, path_for, signed_before},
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
/// Most repeated records that are listed.
const LISTED: usize = 20;

/// The facts about a submission that show whether it was made before.
pub struct Submission<'a> {
    pub file: &'a Path,
    pub header: Header,
    /// The digest of each record, if the file has a journal already.
    pub records: Vec<Hash>,
    /// The print of each record.
    pub prints: Vec<Print>,
    /// The network ids that the chain has had. Records are signed for the last one.
    pub networks: Vec<Hash>,
    pub author: Identity,
    /// The file that opens the hidden fields, if there are any.
    pub openings: Option<PathBuf>,
    /// Whether the user wants the records even if they were submitted before.
    pub force: bool,
}

impl Submission<'_> {
    /// Refuses a file with records of its complete submissions, unless the user wants them again.
    /// An equal record may be a new one, so they are not simply skipped.
    pub fn check_repetition(&self) -> Result<(), ClientError> {
        if self.force {
            return Ok(());
        }
        let repeated = self.repeated()?;
        let Some(time) = repeated.iter().map(|(_, time)| *time).max() else { return Ok(()) };

        let time = rfc3339(time);
        let what = if repeated.len() == self.prints.len() {
            format!(
                "its records were submitted at {time}; nothing was sent now. To commit them a \
                 second time, add --force"
            )
        } else {
            let numbers: Vec<_> =
                repeated.iter().take(LISTED).map(|(number, _)| number.to_string()).collect();
            format!(
                "{} of its {} records were submitted at {time} or before: number {}{}; nothing was \
                 sent now. Leave those out, or add --force to commit them a second time",
                repeated.len(),
                self.prints.len(),
                numbers.join(", "),
                if repeated.len() > LISTED { ", …" } else { "" },
            )
        };
        Err(ClientError::Content { path: self.file.into(), what })
    }

    /// Returns the records that were submitted before: the number of each, from 1, and the time.
    fn repeated(&self) -> Result<Vec<(usize, Timestamp)>, ClientError> {
        let journal = path_for(self.file, &self.networks).and_then(|path| File::open(path).ok());
        if let Some((earlier, _)) = journal.and_then(|it| Header::read(&it).ok().flatten())
            && let Some(time) = earlier.finished
            && earlier.contents == self.header.contents
        {
            return Ok((1..=self.prints.len()).map(|number| (number, time)).collect());
        }

        let Some(path) = self.finished_path() else { return Ok(Vec::new()) };
        let finished = Finished::read(&path)?;

        let mut repeated: Vec<(usize, Timestamp)> = Vec::new();
        for (number, print) in (1..).zip(&self.prints) {
            repeated.extend(finished.time_of(print).map(|time| (number, time)));
        }
        if repeated.is_empty() {
            return Ok(repeated);
        }

        // What an interrupted run has signed is only resumed.
        let signed = signed_before(self.file, &self.networks, self.openings.as_deref());
        let signed: HashSet<Print> = signed.iter().flatten().map(print_of).collect();
        repeated.retain(|(number, _)| !signed.contains(&self.prints[number - 1]));
        Ok(repeated)
    }

    fn finished_path(&self) -> Option<PathBuf> {
        let organisation = &self.author.organisation;
        Finished::path(self.file, self.networks.first()?, organisation, self.header.record_type())
    }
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
    /// Where the `prints` are stored once the submission is complete.
    finished_path: Option<PathBuf>,
    prints: Vec<Print>,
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
    /// Opens the journal beside a file, and refuses a repetition. Only by force does a submission
    /// begin without a journal. If one exists and cannot be used, this is always an error, because
    /// it may name transactions that were sent.
    pub fn open(submitted: Submission, notices: Notices) -> Result<Self, ClientError> {
        if !submitted.header.fits() {
            return Err(ClientError::Usage(
                "--hash and --attach list too many items for one submission".into(),
            ));
        }

        let file = submitted.file;
        let Some(path) = path_for(file, &submitted.networks) else { return Ok(Self::default()) };
        let Some(journal) = lock(file, &path, submitted.force)? else { return Ok(Self::default()) };
        let unusable = |reason| unusable(file, &path, &reason);

        // This needs the lock, because another run may be about to finish.
        submitted.check_repetition()?;
        let finished_path = submitted.finished_path();
        let Submission { header, records, prints, networks, author, openings, .. } = submitted;

        let mut is_alike = match Header::read(&journal).map_err(unusable)? {
            Some((earlier, true)) if earlier.finished.is_none() => earlier.is_alike(&header),
            _ => {
                header.write(&journal).map_err(unusable)?;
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
            finished_path,
            prints,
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
            && let Err(reason) = of.header.write(&of.journal)
        {
            self.notices
                .warn(format_args!("the journal of the submission could not be emptied: {reason}"));
        }
    }

    /// Remembers that all was done, and removes the journal. If either fails, the journal stays,
    /// and the next run finds that nothing is left to do.
    pub fn finish(self) {
        let notices = self.notices.clone();
        if let Err(error) = self.remember().and_then(|()| self.remove()) {
            notices.warn(format_args!("cannot record that the submission is complete: {error}"));
        }
    }

    fn remember(&self) -> Result<(), ClientError> {
        let Some(JournalFile { finished_path: Some(path), prints, .. }) = &self.of else {
            return Ok(());
        };

        // Only a forced submission gets here if the file is damaged.
        let mut finished = Finished::read(path).unwrap_or_default();
        finished.add(prints, now());
        finished.write(path)
    }

    /// Removes the journal. It is emptied first, because another run may have opened it.
    pub(super) fn remove(self) -> Result<(), ClientError> {
        let Some(JournalFile { journal, path, .. }) = self.of else { return Ok(()) };
        let removed = journal.set_len(0).and_then(|()| fs::remove_file(&path));
        removed.map_err(|reason| ClientError::File { path, action: "be removed", reason })
    }
}

/// Opens the journal for this run alone. `None` if none can be created, and `force` accepts that.
fn lock(file: &Path, path: &Path, force: bool) -> Result<Option<File>, ClientError> {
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
            let _is_removed = fs::remove_file(path);
            if force {
                return Ok(None);
            }

            let what = format!(
                "its journal {} cannot be created: {reason}; nothing was sent. Copy the file to a \
                 directory that you can write to, or add --force if it was never submitted",
                path.display()
            );
            Err(ClientError::Content { path: file.into(), what })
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

#[cfg(test)]
mod tests {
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
        Checkpoint::open(submission(networks, file, records, options, author), Notices::default())
    }

    fn submission<'a>(
        networks: &[Hash],
        file: &'a Path,
        records: &[Value],
        options: &str,
        author: &str,
    ) -> Submission<'a> {
        let digests: Vec<Hash> =
            records.iter().map(|record| digest(&Content::from_json(record))).collect();
        let prints = digests.iter().map(print_of).collect();
        let records = digests.len() as u64;
        let options = options.to_owned();
        let header = Header { contents: Hash::ZERO, options, records, finished: None };
        let networks = networks.to_vec();
        let author = author.parse().unwrap();
        Submission {
            file,
            header,
            records: digests,
            prints,
            networks,
            author,
            openings: None,
            force: false,
        }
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

    fn priced(prices: &[u8]) -> Vec<Value> {
        prices.iter().map(|price| json!({"price": price})).collect()
    }

    /// Returns why a file with these prices is refused, if it is.
    fn refusal(file: &Path, prices: &[u8], options: &str, author: &str) -> Option<String> {
        open(file, &priced(prices), options, author).err().map(|error| error.to_string())
    }

    #[test]
    fn records_of_a_finished_submission_are_refused() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("trades.csv");
        let trader = "trader@Org01";
        open(&file, &priced(&[1, 2]), "trade 1 ", trader).unwrap().finish();
        assert!(!path_for(&file, &[NETWORK]).unwrap().exists());

        // Runs that sign nothing must not hide it from the next one.
        open(&file, &priced(&[3]), "trade 1 ", trader).unwrap().begin_anew();
        for (options, author) in [("trade 1 ", trader), ("trade 9 price", "admin@Org01")] {
            let said = refusal(&file, &[2, 1], options, author).unwrap();
            assert!(said.ends_with("To commit them a second time, add --force"), "{said}");
        }

        // A later submission adds to the earlier ones.
        open(&file, &priced(&[5]), "trade 1 ", trader).unwrap().finish();
        let said = refusal(&file, &[1, 2, 3, 5], "trade 1 ", trader).unwrap();
        assert!(
            said.contains("3 of its 4 records") && said.contains(": number 1, 2, 4;"),
            "{said}"
        );

        // These are other records.
        assert_eq!(refusal(&file, &[3, 4], "trade 1 ", trader), None);
        assert_eq!(refusal(&file, &[1, 2], "order 1 ", trader), None);
        assert_eq!(refusal(&file, &[1, 2], "trade 1 ", "trader@Org02"), None);
        let other_chain = [Hash::from_bytes([1; 32])];
        open_for(&other_chain, &file, &priced(&[1, 2]), "trade 1 ", trader).unwrap().finish();
        assert!(refusal(&file, &[1, 2], "trade 1 ", trader).is_some());
    }

    #[test]
    fn forced_repetition_is_resumed_like_any_submission() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("trades.csv");
        let records = priced(&[1]);
        let run = |force| {
            let submission = submission(&[NETWORK], &file, &records, "trade 1 ", "trader@Org01");
            Checkpoint::open(Submission { force, ..submission }, Notices::default()).unwrap()
        };
        run(false).finish();

        let mut interrupted = run(true);
        let journal = interrupted.journal.as_mut().unwrap();
        journal.add(0, &signed(0, vec![Content::from_json(&records[0])])).unwrap();
        journal.keep().unwrap();
        drop(interrupted);

        for force in [true, false] {
            assert_eq!(run(force).left.transactions.len(), 1);
        }
    }

    #[test]
    fn file_is_refused_if_a_repetition_cannot_be_ruled_out() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("trades.csv");
        let refused = |file: &Path| refusal(file, &[1], "trade 1 ", "trader@Org01").unwrap();
        let submission = submission(&[NETWORK], &file, &priced(&[1]), "trade 1 ", "trader@Org01");

        // Release 0.6.0 has finished it.
        let journal = File::create(path_for(&file, &[NETWORK]).unwrap()).unwrap();
        Header { finished: Some(now()), ..submission.header.clone() }.write(&journal).unwrap();
        assert!(refused(&file).contains("its records were submitted at "));

        journal.set_len(0).unwrap();
        fs::write(submission.finished_path().unwrap(), [0; 11]).unwrap();
        assert!(refused(&file).contains("it is damaged"));

        let without_journal = directory.path().join("missing/trades.csv");
        assert!(refused(&without_journal).contains("cannot be created"));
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
