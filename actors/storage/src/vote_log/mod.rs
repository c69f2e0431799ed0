//! The vote log: what this node signed at a height, and what Consensus needs to continue after a
//! crash.
//!
//! Two files, `signer-0.log` and `signer-1.log`, take turns by height. The log of a height is
//! overwritten only when that of a later height is on disk, so no crash can make the node forget
//! what it signed. The files are filled with zeros in advance, so that a sync need not write
//! metadata. In RocksDB, votes would wait for the ledger's syncs and for compaction.
//!
//! A file is a head and a sequence of *batches*. Records gather in memory. [`VoteLog::sync`] writes
//! them as one batch, and waits for the disk before the next one can be written. Therefore:
//!
//! | found when the log is opened | meaning | action |
//! |---|---|---|
//! | one file or both are missing | nobody knows what was signed | [`VoteLog::open`] returns `None` |
//! | an invalid head, or two different ones | damage: heads are written before the log is used | refuse to start |
//! | no valid batch in either file | the same: the first batch is written with the heads | refuse to start |
//! | a bad batch, and no valid one after it | the last write is torn, its sync never returned | cut it off |
//! | a bad batch, and valid ones of its height after it | damage to synced data | refuse to start |
//! | a batch of an earlier height | the former content of the file | the log ends here |
//!
//! The last batch may have been written and not synced, because the process was killed or the sync
//! failed. The node reads it from memory all the same, and a failed sync is not repeated by the
//! next one: the kernel takes those pages for written. So the file is written again, as a new one,
//! before the node acts on it. Otherwise it could send a vote that a power failure then makes it
//! forget.
//!
//! Only this node can make a batch, and a batch is valid only at its own position. So bytes that
//! others chose cannot lead to any of these cases, whatever they look like: see `head.rs`.
//!
//! A log begins with an empty batch. Its height is the first one at which the node may sign. It is
//! 0 in a log that `minidlt init` made, and higher if the node has lost its log and begins a new
//! one ([`VoteLog::begin_at`]). So a node that does not know any more what it signed is
//! distinguished from a new one.
//!
//! ```text
//! batch  := mark(8) length(4) height(8) checksum(16) record*       numbers are big-endian
//! record := kind(1) length(4) bytes
//! checksum: the first half of SHA-256 over key, mark, length, height, the batch's offset (8), records
//! ```

mod head;
mod scan;

use std::{
    fs::{File, OpenOptions, TryLockError},
    io,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

use minidlt_config::Lock;
use minidlt_protocol::{
    codec,
    limits::MAX_FRAME_BYTES,
    types::Height,
    vote::{SignedProposal, SignedVote},
};
use openssl::error::ErrorStack;
use thiserror::Error;

use crate::atomic_file;
use head::{BadHead, HEAD_BYTES, Secret, VERSION};
use scan::{Scan, scan};

/// Files grow in steps of this size, in bytes.
const GROW_BYTES: u64 = 1 << 20;
/// A file beyond this size shrinks when a new height begins in it. A height of many rounds needs
/// more, and each start reads the files. In bytes.
const KEPT_BYTES: u64 = 16 << 20;
/// Limit: most bytes of the vote log that gather in memory. Beyond this, they are written at once.
const PENDING_BYTES: usize = 1 << 20;
/// The length of a record's head, which has its kind and length, in bytes.
const RECORD_HEAD_BYTES: usize = 5;
/// Only the owner may read the files: they contain data of others, and the secret that protects the
/// log.
const MODE: u32 = 0o600;
/// What to do if nobody knows any more what was signed.
const REMEDY: &str = "Remove signer-0.log and signer-1.log and start again: the node catches up, \
                      and signs again from where it cannot have signed before";

/// Why the log cannot be opened.
#[derive(Debug, Error)]
pub enum VoteLogError {
    #[error("{path}: {reason}")]
    Io { path: PathBuf, reason: io::Error },
    #[error("{path} is in use: another process runs this node")]
    Locked { path: PathBuf },
    #[error(
        "{path} was written by another version of this program: its layout is {found}, this one \
         knows {VERSION}"
    )]
    OtherVersion { path: PathBuf, found: u32 },
    #[error(
        "the votes in signer-0.log and signer-1.log are of another network. Move both files away, \
         and start again. If this node has never run in the network of its genesis file, start it \
         with --vote-from 1"
    )]
    OtherNetwork,
    #[error(
        "{path} is damaged: its header is invalid, or does not match the other log file, so this \
         node no longer knows what it signed. {REMEDY}"
    )]
    DamagedHead { path: PathBuf },
    #[error(
        "{path} is damaged, and so is the file beside it: no batch in either is sound. {REMEDY}"
    )]
    NothingSound { path: PathBuf },
    #[error(
        "{path} is damaged at byte {at}, within what was synced for height {height}: this node no \
         longer knows all it signed there. {REMEDY}"
    )]
    Damaged { path: PathBuf, at: usize, height: Height },
}

/// A record of the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Record {
    Vote(SignedVote),
    Proposal(SignedProposal),
    /// Data of Consensus, which is opaque here.
    Entry(Vec<u8>),
}

impl Record {
    /// Whether the node could sign conflicting messages if it forgot this record.
    fn is_promise(&self) -> bool {
        !matches!(self, Self::Entry(_))
    }

    fn encode_to(&self, out: &mut Vec<u8>) {
        let (kind, bytes) = match self {
            Self::Vote(vote) => (1, &codec::encode(vote)),
            Self::Proposal(proposal) => (2, &codec::encode(proposal)),
            Self::Entry(entry) => (3, entry),
        };
        out.push(kind);
        out.extend_from_slice(&length(bytes));
        out.extend_from_slice(bytes);
    }

    /// Decodes the records of a batch. `None` if they are not valid.
    fn decode_all(mut bytes: &[u8]) -> Option<Vec<Self>> {
        let mut records = Vec::new();
        while let Some((head, rest)) = bytes.split_first_chunk::<RECORD_HEAD_BYTES>() {
            let [kind, length @ ..] = *head;
            let (record, rest) =
                rest.split_at_checked(usize::try_from(u32::from_be_bytes(length)).ok()?)?;
            records.push(match kind {
                1 => Self::Vote(codec::decode(record, MAX_FRAME_BYTES).ok()?),
                2 => Self::Proposal(codec::decode(record, MAX_FRAME_BYTES).ok()?),
                3 => Self::Entry(record.to_vec()),
                _ => return None,
            });
            bytes = rest;
        }
        bytes.is_empty().then_some(records)
    }
}

/// Encodes a length, which always fits: a batch has at most [`PENDING_BYTES`] and one entry, and an
/// entry came in a frame or contains one block.
fn length(bytes: &[u8]) -> [u8; 4] {
    u32::try_from(bytes.len()).expect("the log's records are far below 4 GiB").to_be_bytes()
}

struct Half {
    file: Lock,
    path: PathBuf,
    /// The number of bytes that are allocated and written.
    allocated: u64,
}

impl Half {
    fn open(path: PathBuf) -> Result<(Self, Vec<u8>), VoteLogError> {
        let failed = |reason| VoteLogError::Io { path: path.clone(), reason };
        let file = OpenOptions::new().read(true).write(true).open(&path).map_err(failed)?;
        let file = lock(file, &path)?;
        let bytes = std::fs::read(&path).map_err(failed)?;
        let allocated = bytes.len() as u64;
        Ok((Self { file, path, allocated }, bytes))
    }

    /// Replaces the file by a new one with the same content, which is on disk when this returns.
    fn write_again(
        &mut self,
        directory: &Path,
        name: &str,
        bytes: &[u8],
    ) -> Result<(), VoteLogError> {
        let failed = |reason| VoteLogError::Io { path: self.path.clone(), reason };
        atomic_file::write(directory, name, MODE, bytes).map_err(failed)?;
        let file = OpenOptions::new().read(true).write(true).open(&self.path).map_err(failed)?;
        // The lock on the other file of the log keeps other processes away meanwhile.
        self.file = lock(file, &self.path)?;
        Ok(())
    }

    fn secret(&self, bytes: &[u8]) -> Result<Secret, VoteLogError> {
        let path = || self.path.clone();
        Secret::of(bytes).map_err(|bad| match bad {
            BadHead::Damaged => VoteLogError::DamagedHead { path: path() },
            BadHead::OtherVersion(found) => VoteLogError::OtherVersion { path: path(), found },
        })
    }

    /// Writes zeros up to a multiple of [`GROW_BYTES`], and syncs the file with its metadata.
    fn allocate(&mut self, needed: u64) -> io::Result<()> {
        if needed <= self.allocated {
            return Ok(());
        }
        let target = needed.div_ceil(GROW_BYTES) * GROW_BYTES;
        let zeros = vec![0; 64 << 10];
        while self.allocated < target {
            let count = (target - self.allocated).min(zeros.len() as u64);
            self.file.write_all_at(&zeros[..count as usize], self.allocated)?;
            self.allocated += count;
        }
        self.file.sync_all()
    }

    /// Gives the disk back what a height of many rounds took. The content is of a height that is
    /// done.
    fn shrink(&mut self) -> io::Result<()> {
        if self.allocated > KEPT_BYTES {
            self.file.set_len(GROW_BYTES)?;
            self.allocated = GROW_BYTES;
        }
        Ok(())
    }
}

fn lock(file: File, path: &Path) -> Result<Lock, VoteLogError> {
    Lock::alone(file).map_err(|error| match error {
        TryLockError::WouldBlock => VoteLogError::Locked { path: path.to_owned() },
        TryLockError::Error(reason) => VoteLogError::Io { path: path.to_owned(), reason },
    })
}

/// The log, open for appending. Only one process at a time can open it.
pub struct VoteLog {
    halves: [Half; 2],
    secret: Secret,
    active: usize,
    height: Height,
    /// The position of the next batch in the active file. [`HEAD_BYTES`] as long as nothing of this
    /// height is on disk.
    end: u64,
    pending: Vec<u8>,
    pending_promise: bool,
}

/// The names of the two files.
const FILES: [&str; 2] = ["signer-0.log", "signer-1.log"];

/// The names and contents of the files for a new node, which has signed nothing yet. The contents
/// are secret.
pub fn of_a_new_node() -> Result<[(&'static str, Vec<u8>); 2], ErrorStack> {
    new_log(Height::GENESIS)
}

/// Two heads, and an empty batch which says that all heights below `height` are done.
fn new_log(height: Height) -> Result<[(&'static str, Vec<u8>); 2], ErrorStack> {
    let secret = Secret::draw()?;
    let mut first = secret.head();
    let second = secret.head();
    first.extend(scan::batch(&secret, height, HEAD_BYTES as u64, &[]));
    Ok([(FILES[0], first), (FILES[1], second)])
}

impl VoteLog {
    /// Opens the log in `directory`. Also returns the records of the latest height, in order.
    /// `None` if there is no log.
    pub fn open(directory: &Path) -> Result<Option<(Self, Vec<Record>)>, VoteLogError> {
        let [first, second] = FILES.map(|file| directory.join(file));
        if !first.exists() || !second.exists() {
            return Ok(None);
        }
        let (zero, zero_bytes) = Half::open(first)?;
        let (one, one_bytes) = Half::open(second)?;
        let secret = zero.secret(&zero_bytes)?;
        if one.secret(&one_bytes)? != secret {
            return Err(VoteLogError::DamagedHead { path: one.path });
        }
        let scans = [scan(&secret, &zero_bytes), scan(&secret, &one_bytes)];
        let mut halves = [zero, one];
        refuse_damage(&halves[0], &scans[0], scans[1].height)?;
        refuse_damage(&halves[1], &scans[1], scans[0].height)?;
        let active = usize::from(scans[1].height > scans[0].height);
        let [zero, one] = scans;
        let (Scan { height, end, records, torn, .. }, bytes) =
            if active == 0 { (zero, zero_bytes) } else { (one, one_bytes) };
        let Some(height) = height else {
            let [Half { path, .. }, _] = halves;
            return Err(VoteLogError::NothingSound { path });
        };
        halves[active].write_again(directory, FILES[active], &bytes)?;
        for half in halves.iter_mut().filter(|half| half.allocated < GROW_BYTES) {
            let path = half.path.clone();
            half.allocate(GROW_BYTES).map_err(|reason| VoteLogError::Io { path, reason })?;
        }
        if torn {
            let path = halves[active].path.display();
            log::warn!(path:%; "{path}: the last write was cut short at byte {end}; nothing of it \
                                had left this node");
        }
        let end = end as u64;
        let pending = Vec::new();
        let pending_promise = false;
        Ok(Some((Self { halves, secret, active, height, end, pending, pending_promise }, records)))
    }

    /// Creates the log of a node that has none. The node may sign from `height` on, so it must be
    /// one at which the node cannot have signed anything. A crash leaves the whole log or none.
    pub fn begin_at(directory: &Path, height: Height) -> Result<Self, VoteLogError> {
        let failed = |reason| VoteLogError::Io { path: directory.join(FILES[0]), reason };
        begin_files(directory, height).map_err(failed)?;
        let opened = Self::open(directory)?;
        let (journal, _) = opened
            .ok_or_else(|| failed(io::Error::other("it was made, and cannot be read back")))?;
        Ok(journal)
    }

    /// Whether a process has the log in `directory` open.
    pub fn is_in_use(directory: &Path) -> bool {
        let is_locked = |file| matches!(Lock::to_read(file), Err(TryLockError::WouldBlock));
        FILES.iter().any(|name| File::open(directory.join(name)).is_ok_and(is_locked))
    }

    /// Removes the log in `directory`, which no process may have open. Returns `false` if there was
    /// none. If a crash leaves one of the files, that is no log.
    pub fn forget(directory: &Path) -> Result<bool, VoteLogError> {
        let found = FILES.map(|file| directory.join(file)).into_iter().filter(|path| path.exists());
        let found: Vec<_> = found.collect();
        for path in &found {
            let failed = |reason| VoteLogError::Io { path: path.clone(), reason };
            // Some network file systems refuse an exclusive lock on a file that is open only for
            // reading.
            let file = File::options().write(true).open(path).map_err(failed)?;
            let _until_removed = lock(file, path)?;
            std::fs::remove_file(path)
                .and_then(|()| File::open(directory)?.sync_all())
                .map_err(failed)?;
        }
        Ok(!found.is_empty())
    }

    /// The height of this log. All lower heights are done.
    pub fn height(&self) -> Height {
        self.height
    }

    /// Appends a record in memory. Writes to disk only if too much has gathered.
    pub fn append(&mut self, record: &Record) -> io::Result<()> {
        record.encode_to(&mut self.pending);
        self.pending_promise |= record.is_promise();
        if self.pending.len() > PENDING_BYTES { self.sync() } else { Ok(()) }
    }

    /// Writes everything that was appended. When this returns, it is on disk.
    pub fn sync(&mut self) -> io::Result<()> {
        if self.pending.is_empty() {
            return Ok(());
        }
        let batch = scan::batch(&self.secret, self.height, self.end, &self.pending);
        let end = self.end + batch.len() as u64;
        let half = &mut self.halves[self.active];
        half.allocate(end)?;
        half.file.write_all_at(&batch, self.end)?;
        half.file.sync_data()?;
        self.end = end;
        self.pending.clear();
        self.pending_promise = false;
        Ok(())
    }

    /// Begins the log of a later height. What was signed at the current height stays on disk until
    /// something of a later height is there. Other records may be lost.
    pub fn begin(&mut self, height: Height) -> io::Result<()> {
        if height <= self.height {
            return Ok(());
        }
        if self.pending_promise {
            self.sync()?;
        }
        self.pending.clear();
        if self.end > HEAD_BYTES as u64 {
            self.active = 1 - self.active;
            self.end = HEAD_BYTES as u64;
            self.halves[self.active].shrink()?;
        }
        self.height = height;
        Ok(())
    }
}

/// Creates the files of a new log. Before that, the old ones are removed and their removal is
/// synced. So no crash can leave files of both logs, and a single file is no log.
fn begin_files(directory: &Path, height: Height) -> io::Result<()> {
    let files = new_log(height)?;
    for old in FILES.map(|file| directory.join(file)).iter().filter(|path| path.exists()) {
        std::fs::remove_file(old)?;
    }
    File::open(directory)?.sync_all()?;
    for (name, bytes) in files {
        atomic_file::write(directory, name, MODE, &bytes)?;
    }
    Ok(())
}

/// Refuses valid batches after the end if they belong to the latest height of the whole log: then
/// the batch between is damaged. Batches of earlier heights are former content of the file, or the
/// next height will overwrite them.
fn refuse_damage(half: &Half, scan: &Scan, other: Option<Height>) -> Result<(), VoteLogError> {
    match scan.latest_after_end {
        Some(height) if Some(height) > other && Some(height) >= scan.height => {
            Err(VoteLogError::Damaged { path: half.path.clone(), at: scan.end, height })
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests;
