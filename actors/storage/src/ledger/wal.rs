//! Checks the end of RocksDB's write-ahead log before RocksDB reads it.
//!
//! If the power fails during a write, only parts of it may be on disk (a torn write). A file grows
//! before all of its blocks are written, and missing blocks read as zeros. RocksDB (11.8) drops a
//! last record that is cut short. But if a record has a hole of zeros, RocksDB reports a wrong
//! checksum, as it does for damage, and does not start. And if a hole begins where a record begins,
//! RocksDB silently skips everything up to the next block of the file.
//!
//! | found in the newest log | meaning | action |
//! |---|---|---|
//! | a bad record, and a later write | damage to synced data | refuse to start |
//! | otherwise, a bad record with a hole of zeros | the last write is torn, its sync never returned | cut it off |
//! | a record longer than the rest of the file, with a wrong checksum | the same, or garbage | let RocksDB drop it |
//! | any other bad record | damage to synced data | refuse to start |
//!
//! Each write is synced before the next one begins. So a later write proves that the earlier one
//! was synced. Only the write mark ([`Mark`]) shows where a write begins: a submitter can choose
//! bytes that look like a record with a valid checksum, and then a torn write would be taken for
//! damage. The height of the vote log does not help either: the ledger may end below it, because it
//! was restored from a backup or is being fetched again.
//!
//! A hole is a whole sector of zeros: the file had grown, but the disk did not write the sector. In
//! the first sector of the bad record, only the bytes of this record count, because the others may
//! belong to the write before. In the last sector, only the bytes up to the end of the file count.
//! As many zeros can also be real data. If such a record has a flipped bit elsewhere, it cannot be
//! distinguished from a torn write, and is cut off. This loses only the last block, which the vote
//! log or another node still has.

use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

use super::mark::{MARK_BYTES, Mark};
use crate::rocks::record::{BLOCK_BYTES, HEAD_BYTES, KINDS, crc32c, head_at, masked, record_at};

/// The smallest unit that a disk writes as a whole, in bytes.
const SECTOR_BYTES: usize = 512;
/// The kinds after which more parts follow.
const PARTS: std::ops::RangeInclusive<u8> = 2..=3;
/// How far a write's own mark can reach from the beginning of the write. Before the mark are the
/// head of the record, the head of the write (a number of 8 bytes and a count of 4), and the kind
/// and length of the mark. If a block ends within this, the head of another record comes on top.
const OWN_MARK_BYTES: usize = HEAD_BYTES + 8 + 4 + 2 + MARK_BYTES + HEAD_BYTES;

/// How a log ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum End {
    Sound,
    /// The last write is torn. It begins at this byte.
    Torn(usize),
    Damaged(usize),
}

/// Why a log cannot be used.
pub enum WalError {
    Io(PathBuf, io::Error),
    /// The damaged file and byte. The damage is in synced data.
    Damaged(PathBuf, usize),
}

/// Finds a torn last write. Returns the newest log in `directory`, and the byte at which the write
/// begins.
pub fn torn_end(
    directory: &Path,
    mark: Option<&Mark>,
) -> Result<Option<(PathBuf, usize)>, WalError> {
    let failed = |path: &Path, error| WalError::Io(path.to_owned(), error);
    let Some(path) = newest(directory).map_err(|error| failed(directory, error))? else {
        return Ok(None);
    };
    let bytes = fs::read(&path).map_err(|error| failed(&path, error))?;
    match end(&bytes, mark.map(Mark::as_ref)) {
        End::Sound => Ok(None),
        End::Torn(at) => Ok(Some((path, at))),
        End::Damaged(at) => Err(WalError::Damaged(path, at)),
    }
}

/// Cuts off a torn write.
pub fn cut(path: &Path, at: usize) -> Result<(), WalError> {
    let cut = || {
        let file = File::options().write(true).open(path)?;
        file.set_len(at as u64)?;
        file.sync_all()
    };
    cut().map_err(|error| WalError::Io(path.to_owned(), error))
}

/// The log with the highest number that is not empty. A start that was interrupted leaves an empty
/// one.
fn newest(directory: &Path) -> io::Result<Option<PathBuf>> {
    let mut newest = None;
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        let number = path.file_stem().and_then(|stem| stem.to_str()?.parse::<u64>().ok());
        let is_log = path.extension().is_some_and(|extension| extension == "log");
        if let Some(number) = number
            && is_log
            && path.metadata()?.len() > 0
            && newest.as_ref().is_none_or(|(highest, _)| number > *highest)
        {
            newest = Some((number, path));
        }
    }
    Ok(newest.map(|(_, path)| path))
}

fn end(log: &[u8], mark: Option<&[u8]>) -> End {
    let mut at = 0;
    let mut write = 0;
    let mut within = false;
    while at < log.len() {
        let left = BLOCK_BYTES - at % BLOCK_BYTES;
        if left < HEAD_BYTES {
            at += left;
            continue;
        }
        if !within {
            write = at;
        }
        match record_at(log, at) {
            Some((kind, next)) => (at, within) = (next, PARTS.contains(&kind)),
            None => return bad_end(log, mark, write, at),
        }
    }
    End::Sound
}

/// Decides what the bad record at `at` means. Its write begins at `write`.
fn bad_end(log: &[u8], mark: Option<&[u8]>, write: usize, at: usize) -> End {
    if is_zero(&log[at..]) && at == write {
        // Preallocated space.
        return End::Sound;
    }
    if mark.is_some_and(|mark| begins_after(log, write, mark)) {
        return End::Damaged(at);
    }
    if has_hole(log, at) {
        // The mark is on disk before the first write. So without a mark, no write was under way.
        return if mark.is_some() { End::Torn(write) } else { End::Damaged(at) };
    }
    match head_at(log, at) {
        Some((length, _)) if at + HEAD_BYTES + length <= log.len() || is_whole(log, at) => {
            End::Damaged(at)
        }
        _ => End::Sound,
    }
}

/// Whether another write begins after the one at `write`.
fn begins_after(log: &[u8], write: usize, mark: &[u8]) -> bool {
    let after = write + OWN_MARK_BYTES;
    let has = |bytes: &[u8]| bytes.windows(mark.len()).any(|window| window == mark);
    // If a mark extends over the end of a block, the head of a record is between its parts.
    let across = |at: usize| {
        let rest = log.get(at + HEAD_BYTES..).unwrap_or_default();
        has(&[&log[at - mark.len()..at], &rest[..rest.len().min(mark.len())]].concat())
    };
    log.get(after..).is_some_and(has)
        || (after.next_multiple_of(BLOCK_BYTES)..log.len()).step_by(BLOCK_BYTES).any(across)
}

/// Whether a sector is missing in the record at `at`. If the head of the record is unreadable,
/// looks at the rest of the block.
fn has_hole(log: &[u8], at: usize) -> bool {
    let block = log.len().min((at + 1).next_multiple_of(BLOCK_BYTES));
    let end = match head_at(log, at) {
        Some((length, kind)) if KINDS.contains(&kind) => block.min(at + HEAD_BYTES + length),
        _ => block,
    };
    let sectors = (at / SECTOR_BYTES * SECTOR_BYTES..end).step_by(SECTOR_BYTES);
    sectors.map(|sector| &log[sector.max(at)..log.len().min(sector + SECTOR_BYTES)]).any(is_zero)
}

/// Whether a record that claims to be longer than the file is otherwise valid, up to the end of the
/// file or block. Then only its length is damaged, which the checksum does not cover.
fn is_whole(log: &[u8], at: usize) -> bool {
    let end = log.len().min((at + 1).next_multiple_of(BLOCK_BYTES));
    let sum = log[at..end].split_first_chunk::<4>();
    sum.is_some_and(|(sum, rest)| {
        rest.len() > 2 && masked(crc32c(&rest[2..])) == u32::from_le_bytes(*sum)
    })
}

fn is_zero(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte == 0)
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;

    fn record(kind: u8, bytes: &[u8]) -> Vec<u8> {
        let covered = [&[kind], bytes].concat();
        let length = u16::try_from(bytes.len()).unwrap().to_le_bytes();
        [&masked(crc32c(&covered)).to_le_bytes()[..], &length, &covered].concat()
    }

    const MARK: [u8; MARK_BYTES] = *b"this ledger's ow";

    /// A write at `at` with its mark, in as many records as it needs.
    fn write(at: usize, bytes: &[u8]) -> Vec<u8> {
        let write = [&[0; 12][..], &[3, MARK_BYTES as u8], &MARK, bytes].concat();
        let mut rest = &write[..];
        let mut log = Vec::new();
        let mut first = true;
        loop {
            let left = BLOCK_BYTES - (at + log.len()) % BLOCK_BYTES;
            if left < HEAD_BYTES {
                log.resize(log.len() + left, 0);
                continue;
            }
            let (part, after) = rest.split_at(rest.len().min(left - HEAD_BYTES));
            let kind = match (first, after.is_empty()) {
                (true, true) => 1,
                (true, false) => 2,
                (false, false) => 3,
                (false, true) => 4,
            };
            log.extend(record(kind, part));
            rest = after;
            first = false;
            if rest.is_empty() {
                return log;
            }
        }
    }

    fn judge(log: &[u8]) -> End {
        end(log, Some(&MARK))
    }

    /// Two writes. The second one extends over three blocks.
    fn log() -> (Vec<u8>, usize) {
        let first = write(0, &[9; 1_000]);
        let at = first.len();
        ([first, write(at, &[8; 2 * BLOCK_BYTES])].concat(), at)
    }

    /// The part of the last write in each sector.
    fn sectors(log: &[u8], write: usize) -> Vec<Range<usize>> {
        let first = write / SECTOR_BYTES * SECTOR_BYTES;
        let sectors = (first..log.len()).step_by(SECTOR_BYTES);
        sectors.map(|sector| sector.max(write)..log.len().min(sector + SECTOR_BYTES)).collect()
    }

    #[test]
    fn torn_write_is_found_whichever_sectors_are_missing() {
        let (log, second) = log();
        assert_eq!(judge(&log), End::Sound);
        for range in sectors(&log, second) {
            let mut torn = log.clone();
            torn[range.clone()].fill(0);
            assert_eq!(judge(&torn), End::Torn(second), "without {range:?}");
            assert_eq!(judge(&torn[..second]), End::Sound);
            assert!(
                matches!(end(&torn, None), End::Damaged(_)),
                "nothing was written without a mark"
            );
            let mut alone = log.clone();
            alone[second..].fill(0);
            alone[range.clone()].copy_from_slice(&log[range.clone()]);
            assert_eq!(judge(&alone), End::Torn(second), "only {range:?}");
            // RocksDB takes zeros for the end of the log, except within a write.
            let mut begun = log.clone();
            begun[range.start..].fill(0);
            let expected = if range.start == second { End::Sound } else { End::Torn(second) };
            assert_eq!(judge(&begun), expected, "all but the end from {} on", range.start);
        }
    }

    /// The write may begin anywhere in its first sector, even at the last byte.
    #[test]
    fn torn_write_is_found_if_only_its_first_sector_is_missing() {
        for length in 1_000..1_000 + SECTOR_BYTES {
            let first = write(0, &vec![9; length]);
            let second = first.len();
            let mut torn = [first, write(second, &[8; 2_000])].concat();
            let missing = second..(second + 1).next_multiple_of(SECTOR_BYTES);
            torn[missing.clone()].fill(0);
            assert_eq!(judge(&torn), End::Torn(second), "without {missing:?}");
        }
    }

    /// A submitter can choose such bytes.
    #[test]
    #[ignore = "ci"]
    fn torn_write_is_found_despite_fake_records_in_its_data() {
        let others = record(
            1,
            &[&[0; 12][..], &[3, MARK_BYTES as u8], &[0x5a; MARK_BYTES], b"a block"].concat(),
        );
        let first = write(0, &[9; 1_000]);
        let second = first.len();
        for at in [600, 1_024, 5_000, BLOCK_BYTES + 700] {
            let bytes = [vec![8; at], others.clone(), vec![8; 2 * BLOCK_BYTES]].concat();
            let log = [first.clone(), write(second, &bytes)].concat();
            assert_eq!(judge(&log), End::Sound);
            for range in sectors(&log, second) {
                let mut torn = log.clone();
                torn[range.clone()].fill(0);
                assert_eq!(judge(&torn), End::Torn(second), "planted at {at}, without {range:?}");
            }
        }
    }

    #[test]
    #[ignore = "ci"]
    fn damaged_log_is_distinguished_from_a_torn_write() {
        let (log, second) = log();
        let step = if std::env::var_os("TEST_LONG").is_some() { 97 } else { 997 };
        for bit in (0..8 * log.len())
            .filter(|bit| bit % step == 0 || (second..second + 7).contains(&(bit / 8)))
        {
            let mut flipped = log.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert!(matches!(judge(&flipped), End::Damaged(_)), "{bit}: {:?}", judge(&flipped));
        }
        let later = [log.clone(), write(log.len(), &[5; 10])].concat();
        for hole in [0..HEAD_BYTES, second..second + 2_000, second..log.len()] {
            let mut damaged = later.clone();
            let at = if hole.start == 0 { 0 } else { second };
            damaged[hole].fill(0);
            assert_eq!(judge(&damaged), End::Damaged(at));
        }
    }

    /// The block may end within the head or the mark, or before or after them.
    #[test]
    fn damaged_write_before_a_later_one_is_found_at_any_offset() {
        for left in 0..100 {
            let first = write(0, &[9; 10]);
            let holed = first.len();
            let log = [first, write(holed, &vec![8; BLOCK_BYTES - left - holed - HEAD_BYTES - 30])]
                .concat();
            assert_eq!(log.len(), BLOCK_BYTES - left);
            let mut log = [log.clone(), write(log.len(), &[7; 100])].concat();
            assert_eq!(judge(&log), End::Sound, "{left}");
            log[holed + 1_000..holed + 3_000].fill(0);
            assert_eq!(judge(&log), End::Damaged(holed), "{left}");
        }
    }

    #[test]
    fn damaged_write_with_real_zeros_is_not_taken_for_torn() {
        let first = write(0, &[9; 1_000]);
        let second = first.len();
        let bytes = [vec![8; 2 * BLOCK_BYTES], vec![0; 2_000], vec![8; 10]].concat();
        let log = [first, write(second, &bytes)].concat();
        for at in [second + 100, BLOCK_BYTES + 100, 2 * BLOCK_BYTES - 1] {
            let mut flipped = log.clone();
            flipped[at] ^= 0x10;
            assert!(matches!(judge(&flipped), End::Damaged(_)), "{at}");
        }
    }

    #[test]
    fn preallocated_space_and_cut_records_are_left_to_rocksdb() {
        let (log, second) = log();
        assert_eq!(judge(&[&log[..], &[0; 100_000]].concat()), End::Sound);
        assert_eq!(judge(&[]), End::Sound);
        for cut in [second + 3, second + 100, BLOCK_BYTES + 5, log.len() - 1] {
            assert_eq!(judge(&log[..cut]), End::Sound, "{cut}");
        }
    }
}
