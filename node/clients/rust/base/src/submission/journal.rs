//! The journal of a submission: the signed transactions of a file, kept beside it until all are
//! done. An interrupted submission continues with the same bytes, so nothing is committed twice.
//!
//! The journal is a CBOR sequence: a [`Header`], and then for each transaction the number of its
//! first record, from 0, and what was sent for it: the signed transaction, with the content if it
//! holds a private record. The numbers are those of the file as it was then. The file may have been
//! corrected since, so its records are recognised by what they hold. A torn write at the end was
//! never synced, so its transaction was never sent. After a crash, zeros may stand in place of what
//! was not synced.
//!
//! If the author's key was replaced, no block can hold what the former key signed. Such a
//! transaction is withdrawn: the journal then has its offset, and null. It must never be sent
//! again, even if the user gets the former key back, because another transaction has its records.
//!
//! A journal goes on across a recovery, so it may have transactions for each of the `networks` that
//! the chain has been.

use std::{
    collections::{BTreeMap, BTreeSet, HashSet},
    ffi::OsString,
    fs::{File, OpenOptions, TryLockError},
    io::{self, BufWriter, Seek as _, SeekFrom, Write as _},
    os::unix::fs::{FileExt as _, OpenOptionsExt as _},
    path::{Path, PathBuf},
};

use minidlt_config::sync_parent;
use minidlt_protocol::{
    codec::{self, CodecError},
    crypto::PublicKey,
    limits::MAX_BULK_TRANSACTION_BYTES,
    private::WithContent,
    transaction::{self, Content, Operation, Refusal, Transaction},
    types::{Hash, Identity, Timestamp},
};
use openssl::sha::sha256;
use serde::{Deserialize, Serialize};

use super::hiding::Openings;
use crate::signer::Envelope;

/// More than the names of all fields and attachments of the largest record.
const MAX_HEADING_BYTES: usize = 2 * MAX_BULK_TRANSACTION_BYTES;
const CHUNK: usize = 64 << 10;
/// In place of a transaction: the one at the offset before it is withdrawn.
const WITHDRAWN: &[u8] = &[0xf6];

/// Identifies a submission: if it is the same as before, it is continued, or it was done already.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    /// Digest of all records as read, of their author and of the network.
    pub contents: Hash,
    /// The other options that change the transactions: the type, the records in each transaction,
    /// and the rest.
    pub options: String,
    pub records: u64,
    /// When all was done. Only 0.6.0 and earlier releases leave such a journal.
    pub finished: Option<Timestamp>,
}

/// Appends to a journal.
pub struct Journal {
    file: BufWriter<File>,
}

/// A transaction of an earlier run.
#[derive(Debug, Clone)]
pub struct Entry {
    pub id: Hash,
    /// The network that it was signed for.
    pub network: Hash,
    pub expires: Timestamp,
    /// The digest of each of its records, as the file had it.
    pub records: Vec<Hash>,
    pub fate: Fate,
    /// Its length in the journal, in bytes.
    pub length: usize,
}

/// What is known about a transaction of an earlier run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fate {
    Committed,
    /// A node has it, and may yet commit it.
    Pending,
    Unknown,
}

/// The transactions of an earlier run, by their offsets in the journal.
#[derive(Default)]
pub struct Backlog {
    pub transactions: BTreeMap<u64, Entry>,
    /// Who signed them.
    pub authors: BTreeSet<Identity>,
    file: Option<File>,
}

/// The digest by which a record of a file is recognised.
pub fn digest(record: &Content) -> Hash {
    Hash::from_bytes(sha256(record.as_bytes()))
}

/// The journal's path: beside the file, with a hidden name.
pub fn path_of(file: &Path) -> Option<PathBuf> {
    let mut name = OsString::from(".");
    name.push(file.file_name()?);
    name.push(".submission");
    Some(file.with_file_name(name))
}

/// The path if the usual journal holds what was signed for another chain.
pub fn path_for(file: &Path, networks: &[Hash]) -> Option<PathBuf> {
    let usual = path_of(file)?;
    let path =
        |network: &Hash| usual.with_extension(format!("{}.submission", &network.to_string()[..8]));
    let apart =
        networks.iter().map(path).find(|path| path.exists()).or(networks.last().map(path))?;
    let is_taken = || File::open(&usual).is_ok_and(|journal| is_of_another(&journal, networks));
    Some(if apart.exists() || is_taken() { apart } else { usual })
}

fn is_of_another(journal: &File, networks: &[Hash]) -> bool {
    first_transaction(journal)
        .is_some_and(|item| matches!(open_item(item, networks), Err(Refusal::WrongNetwork { .. })))
}

/// The first transaction of a journal.
fn first_transaction(journal: &File) -> Option<Vec<u8>> {
    let mut items = Items::of(journal);
    (0..3).map_while(|_| items.next().ok().flatten()).nth(2).map(|(_, item)| item)
}

/// The journal of this file, if its submission to this network was interrupted.
pub fn interrupted(file: &Path, network: &Hash) -> Option<PathBuf> {
    let networks = &[*network];
    let path = path_for(file, networks)?;
    let journal = File::open(&path).ok()?;
    let is_finished =
        matches!(Header::read(&journal), Ok(Some((header, _))) if header.finished.is_some());
    let has_one =
        || first_transaction(&journal).is_some_and(|item| open_item(item, networks).is_ok());
    (!is_finished && has_one()).then_some(path)
}

/// The records of a file that an earlier run signed, by their digests. `None` if there is no
/// journal.
pub fn signed_before(
    file: &Path,
    networks: &[Hash],
    openings: Option<&Path>,
) -> Option<HashSet<Hash>> {
    let journal = File::open(path_for(file, networks)?).ok()?;
    let openings = openings.and_then(|path| Openings::read(path).ok()).unwrap_or_default();
    // One that cannot be read is an error when it is taken up.
    let (left, _) = read(&journal, networks, &openings).unwrap_or_default();
    Some(left.transactions.into_values().flat_map(|earlier| earlier.records).collect())
}

/// Opens and locks the journal of a file; `None` if another run has locked it.
pub fn open(path: &Path) -> io::Result<Option<File>> {
    let file = OpenOptions::new()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .mode(0o600)
        .open(path)?;
    match file.try_lock() {
        Ok(()) => sync_parent(path).map(|()| Some(file)),
        Err(TryLockError::WouldBlock) => Ok(None),
        Err(TryLockError::Error(error)) => Err(error),
    }
}

impl Header {
    /// Reads the header of a journal, if it has one, and whether signed transactions follow it. A
    /// header that cannot be read is an error, because transactions that were sent may follow it.
    pub fn read(file: &File) -> io::Result<Option<(Self, bool)>> {
        let mut items = Items::of(file);
        let header = match items.next()? {
            // A crash can leave a part of a header, or zeros in its place. It was not synced, so
            // nothing follows it.
            Some((_, item)) if item == [0] => return Ok(None),
            Some((_, item)) => item,
            None => match codec::first_item(&items.buffer) {
                Err(CodecError::Truncated { .. }) => return Ok(None),
                _ => return Err(io::ErrorKind::InvalidData.into()),
            },
        };
        let has_more = file.metadata()?.len() > header.len() as u64;
        let header = codec::decode(&header, MAX_HEADING_BYTES).map_err(io::Error::other)?;
        Ok(Some((header, has_more)))
    }

    /// Whether [`Header::read`] can read it.
    pub fn fits(&self) -> bool {
        codec::encode(self).len() <= MAX_HEADING_BYTES
    }

    /// The name of the records' type. It is empty if they have none.
    pub fn record_type(&self) -> &str {
        self.options.split(' ').next().unwrap_or_default()
    }

    /// Whether both make the same of a record. How many records share a transaction does not
    /// matter.
    pub fn is_alike(&self, other: &Self) -> bool {
        let [ours, theirs] = [self, other].map(|one| {
            let mut words = one.options.splitn(3, ' ');
            (words.next(), words.nth(1))
        });
        ours == theirs
    }

    /// How many records go into each transaction.
    pub fn records_each(&self) -> Option<usize> {
        self.options.split(' ').nth(1)?.parse().ok()
    }

    /// Replaces all that a journal holds.
    pub fn write(&self, file: &File) -> io::Result<()> {
        file.set_len(0)?;
        file.write_all_at(&codec::encode(self), 0)?;
        // A journal that was opened already goes on from here.
        (&*file).seek(SeekFrom::End(0))?;
        file.sync_data()
    }
}

impl Journal {
    /// Continues after the last complete transaction. The openings are those of the fields that
    /// were hidden.
    pub fn take_up(
        mut file: File,
        networks: &[Hash],
        openings: &Openings,
    ) -> io::Result<(Self, Backlog)> {
        let (left, end) = read(&file, networks, openings)?;
        file.set_len(end)?;
        file.seek(SeekFrom::Start(end))?;
        let left = Backlog { file: Some(file.try_clone()?), ..left };
        Ok((Self { file: BufWriter::new(file) }, left))
    }

    pub fn add(&mut self, first: u64, prepared: &Envelope) -> io::Result<()> {
        self.file.write_all(&codec::encode(&first))?;
        self.file.write_all(prepared.bytes.as_slice())
    }

    /// Notes on disk that these transactions are never sent again. This must happen before their
    /// records are signed anew.
    pub fn withdraw(&mut self, transactions: &[u64]) -> io::Result<()> {
        for at in transactions {
            self.file.write_all(&codec::encode(at))?;
            self.file.write_all(WITHDRAWN)?;
        }
        self.keep()
    }

    /// Syncs all transactions to disk. This must happen before any of them is sent.
    pub fn keep(&mut self) -> io::Result<()> {
        self.file.flush()?;
        self.file.get_ref().sync_data()
    }
}

impl Backlog {
    /// The transactions that are not known to be committed.
    pub fn open(&self) -> Vec<u64> {
        self.transactions
            .iter()
            .filter(|(_, earlier)| earlier.fate != Fate::Committed)
            .map(|(at, _)| *at)
            .collect()
    }

    /// A transaction as the earlier run signed it.
    pub fn prepared(&self, at: u64, earlier: &Entry) -> io::Result<Envelope> {
        let bytes = self.bytes(at, earlier)?.into();
        Ok(Envelope {
            id: earlier.id,
            records: earlier.records.len(),
            expires: earlier.expires,
            bytes,
            place: None,
        })
    }

    /// A record of a transaction, as it was signed.
    pub fn record(&self, at: u64, number: usize) -> io::Result<Content> {
        let earlier = self.transactions.get(&at).ok_or(io::ErrorKind::NotFound)?;
        let (.., records) =
            open_item(self.bytes(at, earlier)?, &[earlier.network]).map_err(io::Error::other)?;
        records.into_iter().nth(number).ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    /// Whether this key signed a transaction.
    pub fn is_signed_by(&self, key: &PublicKey, at: u64, earlier: &Entry) -> io::Result<bool> {
        let (transaction, ..) =
            open_item(self.bytes(at, earlier)?, &[earlier.network]).map_err(io::Error::other)?;
        Ok(key.verify(&transaction.statement(), &transaction.signature).is_ok())
    }

    fn bytes(&self, at: u64, earlier: &Entry) -> io::Result<Vec<u8>> {
        let file = self.file.as_ref().ok_or(io::ErrorKind::NotFound)?;
        let mut bytes = vec![0; earlier.length];
        file.read_exact_at(&mut bytes, at)?;
        Ok(bytes)
    }
}

/// Reads all transactions. Also returns where the last complete one ends.
fn read(file: &File, networks: &[Hash], openings: &Openings) -> io::Result<(Backlog, u64)> {
    let mut items = Items::of(file);
    let mut left = Backlog::default();
    let mut end = items.next()?.map_or(0, |(_, item)| item.len() as u64);
    while let (Some((_, number)), Some((at, item))) = (items.next()?, items.next()?) {
        let length = item.len();
        let end_of_item = at + item.len() as u64;
        if item == WITHDRAWN {
            let withdrawn = codec::decode(&number, number.len()).map_err(io::Error::other)?;
            left.transactions.remove(&withdrawn);
            end = end_of_item;
            continue;
        }
        let opened = open_item(item, networks);
        // The zeros can also begin within the signature, which comes last. No real one ends in so
        // many.
        let may_be_torn =
            opened.as_ref().map_or(true, |(one, ..)| one.signature.as_bytes().ends_with(&[0; 8]));
        if may_be_torn && has_only_zeros(file, end_of_item - 1)? {
            break;
        }
        let (Transaction { id, expires, author, .. }, network, records) =
            opened.map_err(io::Error::other)?;
        end = end_of_item;
        let records = records.into_iter().map(|record| digest(&openings.reveal(record))).collect();
        left.transactions
            .insert(at, Entry { id, network, expires, records, fate: Fate::Unknown, length });
        left.authors.insert(author);
    }
    Ok((left, end))
}

/// Whether a file has nothing but zeros from this offset on.
fn has_only_zeros(file: &File, mut at: u64) -> io::Result<bool> {
    let mut buffer = vec![0; CHUNK];
    loop {
        match file.read_at(&mut buffer, at)? {
            0 => return Ok(true),
            read if buffer[..read].iter().any(|byte| *byte != 0) => return Ok(false),
            read => at += read as u64,
        }
    }
}

/// Reads what was sent for a transaction, the one of these networks that it was signed for, and its
/// records.
fn open_item(
    item: Vec<u8>,
    networks: &[Hash],
) -> Result<(Transaction, Hash, Vec<Content>), Refusal> {
    let (bytes, private) = match WithContent::read(&item) {
        Some(Ok(WithContent { transaction, content })) => (transaction, content.0),
        Some(Err(error)) => return Err(Refusal::Malformed(error.to_string())),
        None => (item.into(), vec![]),
    };
    let (_, body) = transaction::open(bytes.as_slice())?;
    let network = networks
        .iter()
        .find(|one| **one == body.network)
        .or(networks.last())
        .unwrap_or(&Hash::ZERO);
    let records = match body.operation {
        Operation::Record { contents, .. } => contents,
        _ => private.into_iter().map(|content| content.record).collect(),
    };
    Ok((Transaction::parse(bytes, network)?, *network, records))
}

/// The items of a CBOR sequence, each with its offset in the file.
struct Items<'a> {
    file: &'a File,
    /// The bytes that were read last, and their offset in the file.
    buffer: Vec<u8>,
    from: u64,
    /// How many bytes of the buffer were consumed.
    taken: usize,
}

impl<'a> Items<'a> {
    fn of(file: &'a File) -> Self {
        Self { file, buffer: Vec::new(), from: 0, taken: 0 }
    }

    /// `None` at the end, and if the last item is torn.
    fn next(&mut self) -> io::Result<Option<(u64, Vec<u8>)>> {
        loop {
            let rest = &self.buffer[self.taken..];
            if let Ok(length) = codec::first_item(rest) {
                let item = (self.from + self.taken as u64, rest[..length].to_vec());
                self.taken += length;
                return Ok(Some(item));
            }
            if !self.read_more()? {
                return Ok(None);
            }
        }
    }

    fn read_more(&mut self) -> io::Result<bool> {
        self.from += self.taken as u64;
        self.buffer.drain(..std::mem::take(&mut self.taken));
        let held = self.buffer.len();
        if held > 2 * MAX_BULK_TRANSACTION_BYTES {
            return Err(io::ErrorKind::InvalidData.into());
        }
        self.buffer.resize(held + CHUNK, 0);
        let read = self.file.read_at(&mut self.buffer[held..], self.from + held as u64)?;
        self.buffer.truncate(held + read);
        Ok(read > 0)
    }
}

#[cfg(test)]
pub mod tests {
    use minidlt_protocol::{
        crypto::SecretKey,
        transaction::{Body, SignedTransaction, TransactionBytes},
    };
    use serde_json::json;

    use super::*;

    pub const NETWORK: Hash = Hash::from_bytes([7; 32]);

    fn prepared(nonce: u64, records: usize) -> Envelope {
        signed(nonce, vec![Content::from_json(&json!({"note": "x".repeat(300)})); records])
    }

    /// A transaction of `trader@Org01`.
    pub fn signed(nonce: u64, contents: Vec<Content>) -> Envelope {
        signed_for(NETWORK, nonce, contents)
    }

    pub fn signed_for(network: Hash, nonce: u64, contents: Vec<Content>) -> Envelope {
        let records = contents.len();
        let created = Timestamp::from_millis(1000);
        let expires = Timestamp::from_millis(2000 + nonce);
        let author = "trader@Org01".parse().unwrap();
        let operation = Operation::Record { record_type: None, contents, documents: vec![] };
        let body = Body { network, author, created, expires, nonce, operation };
        let bytes = TransactionBytes::from(&SignedTransaction::sign(
            &body,
            &SecretKey::from_bytes(&[5; 32]).unwrap(),
        ));
        let id = Transaction::parse(bytes.clone(), &network).unwrap().id;
        Envelope { id, records, expires, bytes, place: None }
    }

    #[test]
    fn zeros_that_a_crash_left_are_no_transactions() {
        let file = tempfile::tempfile().unwrap();
        Header { contents: NETWORK, options: String::new(), records: 9, finished: None }
            .write(&file)
            .unwrap();
        let take_up = |file: &File| {
            Journal::take_up(file.try_clone().unwrap(), &[NETWORK], &Openings::default())
        };
        let (mut journal, _) = take_up(&file).unwrap();
        [0, 1].iter().for_each(|first| journal.add(*first, &prepared(*first, 1)).unwrap());
        journal.keep().unwrap();
        let end = file.metadata().unwrap().len();
        // Of the second transaction, so many bytes were written.
        let begin = take_up(&file).unwrap().1.transactions.keys().nth(1).unwrap() - 1;
        for written in [0, 1, 2, 100, 300, end - begin - 60, end - begin - 9] {
            let kept = read_all(&file);
            file.set_len(begin + written).unwrap();
            file.set_len(end + CHUNK as u64).unwrap();
            assert_eq!(take_up(&file).unwrap().1.transactions.len(), 1, "{written}");
            assert_eq!(file.metadata().unwrap().len(), begin, "{written}");
            file.write_all_at(&kept, 0).unwrap();
        }
        // A damaged one may have been sent.
        let second = *take_up(&file).unwrap().1.transactions.last_key_value().unwrap().0;
        file.write_all_at(&[1], second).unwrap();
        assert!(take_up(&file).is_err());
    }

    fn read_all(file: &File) -> Vec<u8> {
        let mut bytes = vec![0; file.metadata().unwrap().len() as usize];
        file.read_exact_at(&mut bytes, 0).unwrap();
        bytes
    }

    #[test]
    fn journal_survives_a_restart_without_its_torn_end() {
        let directory = tempfile::tempdir().unwrap();
        let path = path_of(&directory.path().join("trades.csv")).unwrap();
        assert!(path.ends_with(".trades.csv.submission"));
        let file = open(&path).unwrap().unwrap();
        assert!(
            Header::read(&file).unwrap().is_none() && open(&path).unwrap().is_none(),
            "it is this run's alone"
        );
        let begun = Header {
            contents: NETWORK,
            options: "--type trade".into(),
            records: 900,
            finished: None,
        };
        begun.write(&file).unwrap();
        let take_up = |file| Journal::take_up(file, &[NETWORK], &Openings::default()).unwrap();
        let (mut journal, left) = take_up(file);
        assert!(left.transactions.is_empty());
        let all: Vec<Envelope> = (0..300).map(|nonce| prepared(nonce, 3)).collect();
        (0..).step_by(3).zip(&all).for_each(|(first, one)| journal.add(first, one).unwrap());
        journal.keep().unwrap();
        drop((journal, left));

        let file = open(&path).unwrap().unwrap();
        assert_eq!(Header::read(&file).unwrap(), Some((begun.clone(), true)));
        file.set_len(file.metadata().unwrap().len() - 5).unwrap();
        let (mut journal, left) = take_up(file);
        assert_eq!((left.transactions.len(), left.authors.len()), (299, 1));
        let (at, tenth) = left.transactions.iter().nth(9).unwrap();
        let again = left.prepared(*at, tenth).unwrap();
        assert_eq!(
            (again.id, again.bytes.as_slice(), again.records),
            (all[9].id, all[9].bytes.as_slice(), 3)
        );
        assert_eq!(tenth.records, [digest(&left.record(*at, 2).unwrap()); 3]);

        // What is signed later comes after it.
        let tenth = *at;
        journal.withdraw(&[tenth]).unwrap();
        journal.add(894, &all[299]).unwrap();
        journal.keep().unwrap();
        drop((journal, left));
        let file = open(&path).unwrap().unwrap();
        let (_, left) = take_up(file.try_clone().unwrap());
        assert_eq!(
            (left.transactions.len(), left.transactions.last_key_value().unwrap().1.id),
            (299, all[299].id)
        );
        assert!(!left.transactions.contains_key(&tenth), "it was withdrawn");
        let trades = directory.path().join("trades.csv");
        assert_eq!(path_for(&trades, &[NETWORK]).unwrap(), path);
        let apart = path_for(&trades, &[Hash::from_bytes([8; 32])]).unwrap();
        assert!(
            apart.ends_with(".trades.csv.08080808.submission"),
            "another network has its own: {apart:?}"
        );
        let finished = Header { finished: Some(Timestamp::from_millis(5)), ..begun };
        finished.write(&file).unwrap();
        assert_eq!(Header::read(&file).unwrap(), Some((finished, false)));
    }
}
