//! The contract's own state: keys and values that no other contract can write.
//!
//! A key has 1 to 128 visible ASCII characters; [`key`](crate::prelude::key) makes one from any
//! text. A value has 1 to 65,536 bytes. A call that breaks these rules or exceeds a limit ends with
//! a failure.

use alloc::{
    borrow::ToOwned,
    format,
    string::{String, ToString},
    vec::Vec,
};

use crate::{
    failure::{Failure, Result},
    host,
    json::{self, text_of, FromJson, ToJson},
    ledger::ask,
};

/// The size of the first buffer for a value. It is enough for most; longer ones cost a second read.
const VALUE_ROOM_BYTES: usize = 256;
/// The size of the first buffer for a page of entries.
const PAGE_ROOM_BYTES: usize = 4096;
/// Most entries in one answer of the host interface.
const MAX_PAGE: u32 = 1000;
/// The size of a page's header: the number of entries, and the size of the next one.
const PAGE_HEAD_BYTES: usize = 8;

/// The value under a key.
pub fn get(key: &str) -> Option<Vec<u8>> {
    ask(VALUE_ROOM_BYTES, |room| host::get(key.as_bytes(), room))
}

/// Writes a value. An empty value ends the call: use [`delete`] instead.
pub fn put(key: &str, value: &[u8]) {
    host::put(key.as_bytes(), value);
}

/// Removes a key and its value, if it exists.
pub fn delete(key: &str) {
    host::delete(key.as_bytes());
}

/// Reads a value that [`store`] wrote.
pub fn load<T: FromJson>(key: &str) -> Result<Option<T>> {
    match get(key) {
        Some(bytes) => read(key, &bytes).map(Some),
        None => Ok(None),
    }
}

/// Writes a value as JSON text.
pub fn store(key: &str, value: &impl ToJson) {
    put(key, text_of(value).as_bytes());
}

fn read<T: FromJson>(key: &str, bytes: &[u8]) -> Result<T> {
    let text =
        core::str::from_utf8(bytes).map_err(|_| Failure::from(format!("{} is not text", key)))?;
    json::read(text).map_err(|failure| Failure::from(format!("{}: {}", key, failure)))
}

/// The entries from key `from` up to, but not including, `to`, ordered by their bytes. An empty
/// `to` means the end.
pub fn range(from: &str, to: &str) -> Entries {
    Entries {
        from: from.as_bytes().to_vec(),
        to: to.as_bytes().to_vec(),
        left: u32::MAX,
        page: Vec::new(),
        at: 0,
        in_page: 0,
        more: true,
    }
}

/// The entries whose keys have this prefix.
pub fn under(prefix: &str) -> Entries {
    let mut to = prefix.as_bytes().to_vec();
    // The end is the prefix with its last byte increased by one. This cannot overflow, because keys
    // have no byte above '~'. An empty prefix leaves `to` empty, which means the end.
    if let Some(last) = to.last_mut() {
        *last = last.saturating_add(1);
    }
    Entries { to, ..range(prefix, "") }
}

/// An iterator over entries of the state. It reads them in pages. Each entry costs fuel, so use
/// [`limit`](Self::limit) to say how many you need.
#[derive(Debug)]
pub struct Entries {
    from: Vec<u8>,
    to: Vec<u8>,
    /// The number of entries that may still be returned.
    left: u32,
    page: Vec<u8>,
    at: usize,
    in_page: u32,
    more: bool,
}

impl Entries {
    /// Returns at most this many entries.
    pub fn limit(mut self, limit: u32) -> Self {
        self.left = limit;
        self
    }

    /// Begins after this key. To continue a list, give the last key that was returned.
    pub fn after(mut self, key: &str) -> Self {
        let after = [key.as_bytes(), &[0]].concat();
        if after > self.from {
            self.from = after;
        }
        self
    }

    /// Decodes the values as [`load`] does.
    pub fn load<T: FromJson>(self) -> impl Iterator<Item = Result<(String, T)>> {
        self.map(|(key, value)| read(&key, &value).map(|value| (key, value)))
    }

    fn next_page(&mut self) {
        let mut room = PAGE_ROOM_BYTES;
        while self.in_page == 0 && self.more && self.left > 0 {
            self.page.clear();
            self.page.resize(room, 0);
            let size = host::range(&self.from, &self.to, self.left.min(MAX_PAGE), &mut self.page);
            self.page.truncate(usize::try_from(size).unwrap_or(0));
            self.at = 0;
            self.in_page = self.number().unwrap_or(0);
            let next = self.number().unwrap_or(0);
            self.more = next > 0;
            room = PAGE_HEAD_BYTES + next as usize;
        }
    }

    fn number(&mut self) -> Option<u32> {
        let bytes = self.page.get(self.at..self.at + 4)?;
        self.at += 4;
        Some(u32::from_le_bytes([bytes[0], bytes[1], bytes[2], bytes[3]]))
    }

    fn bytes(&mut self) -> Option<Vec<u8>> {
        let size = self.number()? as usize;
        let bytes = self.page.get(self.at..self.at + size)?.to_owned();
        self.at += size;
        Some(bytes)
    }
}

impl Iterator for Entries {
    type Item = (String, Vec<u8>);

    fn next(&mut self) -> Option<Self::Item> {
        self.next_page();
        if self.in_page == 0 {
            return None;
        }
        let key = self.bytes()?;
        let value = self.bytes()?;
        self.in_page -= 1;
        self.left -= 1;
        self.from = [key.as_slice(), &[0]].concat();
        Some((String::from_utf8_lossy(&key).to_string(), value))
    }
}
