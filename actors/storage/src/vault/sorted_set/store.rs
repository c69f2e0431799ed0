//! The segments of a set, in a RocksDB.
//!
//! | key | value |
//! |---|---|
//! | `b`, slot of a key | the entries of a segment, encrypted |
//! | `s`, slot | its start, encrypted: its first entry, or nothing for the first segment |
//! | `count` | the number of segments (8 bytes) |
//! | `marker` | the caller's marker |
//!
//! A start is an entry of its own segment, so it is destroyed with that entry.

use std::{
    collections::{BTreeMap, HashMap},
    io, mem,
    ops::Bound::{self, Excluded, Included, Unbounded},
    path::Path,
    sync::{Arc, Mutex, PoisonError, RwLock, RwLockReadGuard},
};

use quick_cache::{Weighter, sync::Cache};
use rocksdb::{
    DB, DBCompressionType, DBPinnableSlice, Direction, ErrorKind, IteratorMode, MergeOperands,
    WriteBatch,
};

use super::{
    key_pool::KeyPool,
    segment::{Entries, Segment, damaged, frame, split},
};
use crate::{
    rocks::{self, StoreError},
    vault::{
        database,
        keys::{Keys, Slot},
    },
};

pub const BODY: u8 = b'b';
pub const START: u8 = b's';
const COUNT: &[u8] = b"count";
const MARKER: &[u8] = b"marker";

/// Limit: open files of the index of private records.
pub const MAX_OPEN_FILES: usize = 48;
/// Limit: memory for its decrypted segments.
const CACHE_BYTES: usize = 16 << 20;
const BLOCK_CACHE_BYTES: usize = 4 << 20;
/// A segment is rewritten when it outgrows this. A lookup that misses the cache decrypts all of it.
const FULL_BYTES: usize = 16 << 10;
const NEW_BYTES: usize = FULL_BYTES / 4 * 3;
/// Most segments that a removal replaces in one write.
const REPLACED_AT_ONCE: usize = 128;

/// By their starts.
type Segments = BTreeMap<Vec<u8>, Segment>;

pub struct Store {
    pub db: DB,
    /// Rows and cache change only under its write lock.
    segments: RwLock<Segments>,
    cache: Cache<Slot, Arc<Entries>, Memory>,
    /// `None` after a failed change, which may have lost track of keys.
    writer: Mutex<Option<Writer>>,
}

/// A segment and the range that it covers.
pub struct Span {
    segment: Segment,
    pub start: Vec<u8>,
    pub end: Option<Vec<u8>>,
}

struct Writer {
    pool: KeyPool,
    /// The stored bytes of segments, as far as they are known.
    sizes: HashMap<Slot, usize>,
    pending: Change,
}

/// What is prepared while readers continue.
#[derive(Default)]
struct Change {
    batch: WriteBatch,
    appended: Vec<(Slot, Vec<u8>)>,
    removed: Vec<Span>,
    added: Vec<(Vec<u8>, Segment)>,
}

#[derive(Clone)]
struct Memory;

impl Weighter<Slot, Arc<Entries>> for Memory {
    fn weight(&self, _: &Slot, entries: &Arc<Entries>) -> u64 {
        entries.memory_bytes() as u64
    }
}

impl Store {
    pub fn open(path: &Path, keys: Keys) -> io::Result<Self> {
        let mut options = database::options(MAX_OPEN_FILES, BLOCK_CACHE_BYTES);
        options.set_compression_type(DBCompressionType::None);
        options.set_merge_operator_associative("append", append);
        let db = rocks::open_derived(path, &options).map_err(|error| match error {
            StoreError::Io(reason) => io::Error::other(reason),
            StoreError::Damaged(reason) => damaged(&reason),
        })?;
        let mut segments = Segments::new();
        let mut owned = Vec::new();
        for row in db.iterator(IteratorMode::From(&[START], Direction::Forward)) {
            let (name, start) = row.map_err(failed)?;
            let slot = Slot::from_be_bytes(
                *name.last_chunk().ok_or_else(|| damaged("a row has no slot"))?,
            );
            let segment =
                Segment { slot, key: keys.get(slot)?.ok_or_else(|| damaged("a key is missing"))? };
            segments.insert(segment.open(START, &start)?, segment);
            owned.push(slot);
        }
        if db.get(COUNT).map_err(failed)?.unwrap_or_else(|| vec![0; 8])
            != (segments.len() as u64).to_be_bytes()
        {
            return Err(damaged("a segment is missing"));
        }
        let writer = Writer {
            pool: KeyPool::new(keys, &owned)?,
            sizes: HashMap::new(),
            pending: Change::default(),
        };
        let cache = Cache::with_weighter(CACHE_BYTES / NEW_BYTES, CACHE_BYTES as u64, Memory);
        let store =
            Self { db, segments: RwLock::new(segments), cache, writer: Mutex::new(Some(writer)) };
        if owned.is_empty() {
            store
                .change(|writer| store.add(writer, &[], &[]).and_then(|()| store.commit(writer)))?;
        }
        Ok(store)
    }

    pub fn marker(&self) -> io::Result<Vec<u8>> {
        Ok(self.db.get(MARKER).map_err(failed)?.unwrap_or_default())
    }

    /// The segment in which an entry belongs.
    pub fn read(&self, entry: &[u8]) -> io::Result<(Span, Arc<Entries>)> {
        let segments = self.segments();
        let span = last_span(&segments, Included(entry))?;
        let entries = self.entries(&span.segment)?;
        Ok((span, entries))
    }

    pub fn insert(&self, entries: Vec<Vec<u8>>, marker: &[u8]) -> io::Result<()> {
        self.change(|writer| {
            self.by_segment(entries, |span, new| {
                let segment = span.segment;
                let plain = frame(new)?;
                let size = match writer.sizes.get(&segment.slot) {
                    Some(size) => *size,
                    None => self.body(&segment)?.len(),
                };
                if size + plain.len() > FULL_BYTES {
                    let all = self.entries(&segment)?.with(&plain)?;
                    return self.replace(writer, span, &all.iter().collect::<Vec<_>>());
                }
                let chunk = segment.seal(BODY, writer.pool.nonce(), &plain)?;
                writer.sizes.insert(segment.slot, size + chunk.len());
                writer.pending.batch.merge(segment.row(BODY), chunk);
                writer.pending.appended.push((segment.slot, plain));
                Ok(())
            })?;
            writer.pending.batch.put(MARKER, marker);
            self.commit(writer)
        })
    }

    pub fn remove(&self, entries: Vec<Vec<u8>>) -> io::Result<()> {
        self.change(|writer| {
            // Even a segment without these entries gets a new key: a lost write may have held them.
            self.by_segment(entries, |span, removed| {
                let all = self.entries(&span.segment)?;
                let kept: Vec<_> = all
                    .iter()
                    .filter(|entry| {
                        removed.binary_search_by(|one| one.as_slice().cmp(entry)).is_err()
                    })
                    .collect();
                self.shrink(writer, span, &kept)
            })?;
            self.commit(writer)?;
            writer.pool.destroy_retired(&self.db)
        })
    }

    pub fn remove_where(
        &self,
        prefix: &[u8],
        mut selects: impl FnMut(&[u8]) -> bool,
    ) -> io::Result<()> {
        self.change(|writer| {
            let mut next = Some(prefix.to_vec());
            while let Some(from) = next {
                let (span, all) = self.read(&from)?;
                next = span.end.clone().filter(|end| end.starts_with(prefix));
                let kept: Vec<_> = all
                    .iter()
                    .filter(|entry| !(entry.starts_with(prefix) && selects(entry)))
                    .collect();
                if kept.len() < all.iter().len() {
                    self.shrink(writer, span, &kept)?;
                }
            }
            self.commit(writer)?;
            writer.pool.destroy_retired(&self.db)
        })
    }

    fn change(&self, action: impl FnOnce(&mut Writer) -> io::Result<()>) -> io::Result<()> {
        let mut guard = self.writer.lock().unwrap_or_else(PoisonError::into_inner);
        let mut writer = guard.take().ok_or_else(|| damaged("an earlier change failed"))?;
        action(&mut writer)?;
        *guard = Some(writer);
        Ok(())
    }

    /// Sorts entries, and visits each segment with those that belong in it.
    fn by_segment(
        &self,
        mut entries: Vec<Vec<u8>>,
        mut visit: impl FnMut(Span, &[Vec<u8>]) -> io::Result<()>,
    ) -> io::Result<()> {
        entries.sort_unstable();
        let mut rest = entries.as_slice();
        while let Some(first) = rest.first() {
            let span = last_span(&self.segments(), Included(first.as_slice()))?;
            let count = rest
                .iter()
                .take_while(|entry| span.end.as_ref().is_none_or(|end| *entry < end))
                .count();
            visit(span, &rest[..count])?;
            rest = &rest[count..];
        }
        Ok(())
    }

    fn shrink(&self, writer: &mut Writer, span: Span, kept: &[&[u8]]) -> io::Result<()> {
        self.replace(writer, span, kept)?;
        if writer.pending.removed.len() < REPLACED_AT_ONCE { Ok(()) } else { self.commit(writer) }
    }

    /// Replaces a segment by as many new ones as these entries need.
    fn replace(&self, writer: &mut Writer, old: Span, entries: &[&[u8]]) -> io::Result<()> {
        let mut parts = split(entries, NEW_BYTES).into_iter();
        if old.start.is_empty() {
            self.add(writer, &[], parts.next().unwrap_or_default())?;
        }
        parts.try_for_each(|part| self.add(writer, part[0], part))?;
        writer.pending.batch.delete(old.segment.row(BODY));
        writer.pending.batch.delete(old.segment.row(START));
        writer.pending.removed.push(old);
        Ok(())
    }

    fn add(
        &self,
        Writer { pool, sizes, pending }: &mut Writer,
        start: &[u8],
        entries: &[&[u8]],
    ) -> io::Result<()> {
        let segment = pool.new_segment(&self.db)?;
        let body = segment.seal(BODY, pool.nonce(), &frame(entries)?)?;
        sizes.insert(segment.slot, body.len());
        pending.batch.put(segment.row(BODY), body);
        pending.batch.put(segment.row(START), segment.seal(START, pool.nonce(), start)?);
        pending.added.push((start.to_vec(), segment));
        Ok(())
    }

    fn commit(&self, writer: &mut Writer) -> io::Result<()> {
        let Change { mut batch, appended, removed, added } = mem::take(&mut writer.pending);
        let mut segments = self.segments.write().unwrap_or_else(PoisonError::into_inner);
        batch.put(COUNT, ((segments.len() + added.len() - removed.len()) as u64).to_be_bytes());
        self.db.write(batch).map_err(failed)?;
        for Span { segment, start, .. } in removed {
            segments.remove(&start);
            self.cache.remove(&segment.slot);
            writer.pool.retired.push(segment.slot);
        }
        segments.extend(added);
        for (slot, plain) in appended {
            if let Some(cached) = self.cache.peek(&slot) {
                self.cache.insert(slot, Arc::new(cached.with(&plain)?));
            }
        }
        Ok(())
    }

    fn segments(&self) -> RwLockReadGuard<'_, Segments> {
        self.segments.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// The caller is the writer, or holds the read lock.
    fn entries(&self, segment: &Segment) -> io::Result<Arc<Entries>> {
        self.cache.get_or_insert_with(&segment.slot, || {
            Entries::default().with(&segment.open(BODY, &self.body(segment)?)?).map(Arc::new)
        })
    }

    fn body(&self, segment: &Segment) -> io::Result<DBPinnableSlice<'_>> {
        self.db
            .get_pinned(segment.row(BODY))
            .map_err(failed)?
            .ok_or_else(|| damaged("a segment is missing"))
    }
}

fn last_span(segments: &Segments, bound: Bound<&[u8]>) -> io::Result<Span> {
    let last = segments.range::<[u8], _>((Unbounded, bound)).next_back();
    let (start, segment) = last.ok_or_else(|| damaged("the first segment is missing"))?;
    let next = segments.range::<[u8], _>((Excluded(start.as_slice()), Unbounded)).next();
    Ok(Span { segment: *segment, start: start.clone(), end: next.map(|(end, _)| end.clone()) })
}

fn append(_: &[u8], row: Option<&[u8]>, chunks: &MergeOperands) -> Option<Vec<u8>> {
    let mut row = row.unwrap_or_default().to_vec();
    chunks.iter().for_each(|chunk| row.extend_from_slice(chunk));
    Some(row)
}

fn failed(error: rocksdb::Error) -> io::Error {
    let is_temporary =
        error.kind() == ErrorKind::IOError && !error.to_string().contains("No such file");
    if is_temporary { io::Error::other(error) } else { damaged(&error.into_string()) }
}
