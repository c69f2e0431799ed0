//! The format of a segment. It is written as one chunk, and each insertion appends another.
//!
//! ```text
//! row   := chunk*
//! chunk := length(2) nonce(8) ciphertext      authenticated with the key of its row
//! plain := (length(2) entry)*
//! ```

use std::{io, ops::Range};

use crate::vault::{
    cipher,
    keys::{Key, Slot},
};

const LENGTH_BYTES: usize = 2;

#[derive(Clone, Copy)]
pub struct Segment {
    pub slot: Slot,
    pub key: Key,
}

impl Segment {
    pub fn row(&self, kind: u8) -> [u8; 5] {
        let [a, b, c, d] = self.slot.to_be_bytes();
        [kind, a, b, c, d]
    }

    /// Encrypts one chunk.
    pub fn seal(&self, kind: u8, nonce: u64, plain: &[u8]) -> io::Result<Vec<u8>> {
        let sealed = cipher::encrypt(&self.row(kind), &self.key, nonce, plain)?;
        frame(&[[nonce.to_be_bytes().as_slice(), sealed.as_slice()].concat()])
    }

    /// Decrypts all chunks of a row.
    pub fn open(&self, kind: u8, row: &[u8]) -> io::Result<Vec<u8>> {
        let mut plain = Vec::with_capacity(row.len());
        for chunk in frames(row, 0)? {
            let (nonce, sealed) =
                row[chunk].split_first_chunk().ok_or_else(|| damaged("a chunk has no nonce"))?;
            plain.extend(
                cipher::decrypt(&self.row(kind), &self.key, u64::from_be_bytes(*nonce), sealed)
                    .map_err(damaged)?,
            );
        }
        Ok(plain)
    }
}

/// The decrypted entries of a segment, sorted and distinct.
#[derive(Default)]
pub struct Entries {
    plain: Vec<u8>,
    order: Vec<Range<usize>>,
}

impl Entries {
    /// These entries, and more [framed](frame) ones.
    pub fn with(&self, more: &[u8]) -> io::Result<Self> {
        let plain = [self.plain.as_slice(), more].concat();
        let mut order =
            [self.order.as_slice(), frames(&plain, self.plain.len())?.as_slice()].concat();
        order.sort_by_key(|range| &plain[range.clone()]);
        order.dedup_by_key(|range| &plain[range.clone()]);
        Ok(Self { plain, order })
    }

    pub fn get(&self, position: usize) -> Option<&[u8]> {
        self.order.get(position).map(|range| &self.plain[range.clone()])
    }

    pub fn iter(&self) -> impl ExactSizeIterator<Item = &[u8]> {
        self.order.iter().map(|range| &self.plain[range.clone()])
    }

    pub fn count_below(&self, entry: &[u8]) -> usize {
        self.order.partition_point(|range| self.plain[range.clone()] < *entry)
    }

    pub fn memory_bytes(&self) -> usize {
        size_of::<Self>() + self.plain.len() + size_of_val(self.order.as_slice())
    }
}

/// Cuts entries into parts of similar size, each about `max_bytes` at most.
pub fn split<'a, 'b>(entries: &'a [&'b [u8]], max_bytes: usize) -> Vec<&'a [&'b [u8]]> {
    let total: usize = entries.iter().map(|entry| LENGTH_BYTES + entry.len()).sum();
    let each = total.div_ceil(total.div_ceil(max_bytes).max(1));
    let mut parts = Vec::new();
    let mut first = 0;
    let mut bytes = 0;
    for (last, entry) in entries.iter().enumerate() {
        bytes += LENGTH_BYTES + entry.len();
        if bytes >= each || last + 1 == entries.len() {
            parts.push(&entries[first..=last]);
            first = last + 1;
            bytes = 0;
        }
    }
    parts
}

/// Joins byte strings, each after its length.
pub fn frame(items: &[impl AsRef<[u8]>]) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    for item in items {
        bytes.extend(u16::try_from(item.as_ref().len()).map_err(io::Error::other)?.to_be_bytes());
        bytes.extend_from_slice(item.as_ref());
    }
    Ok(bytes)
}

/// Finds the byte strings that [`frame`] has joined, from an offset on.
fn frames(bytes: &[u8], mut at: usize) -> io::Result<Vec<Range<usize>>> {
    let mut ranges = Vec::new();
    while let Some(length) = bytes.get(at..).and_then(<[u8]>::first_chunk) {
        let start = at + LENGTH_BYTES;
        at = start + usize::from(u16::from_be_bytes(*length));
        ranges.push(start..at);
    }
    if at == bytes.len() { Ok(ranges) } else { Err(damaged("a segment is truncated")) }
}

pub fn damaged(reason: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("damaged: {reason}"))
}
