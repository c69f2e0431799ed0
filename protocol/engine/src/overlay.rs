//! The keys of a contract as one transaction sees them: the stored state, what earlier transactions
//! of the block wrote, and what this transaction wrote.

use std::{collections::VecDeque, iter::Peekable, ops::Bound, sync::Arc};

use super::records::RecordReader;
use minidlt_core::{
    limits::contracts::{BYTES_PER_FUEL, FUEL_PER_RANGE_KEY, MAX_KEY_BYTES, MAX_RANGE},
    types::Name,
};
use minidlt_rules::{
    books::{Balance, BalanceId, BookTable, Journal, OUTSTANDING, organisation_of},
    keyed::Moment,
    registry::{Book, EntryKey},
};
use minidlt_state::{self as state, StateError, StateRow, Writes};

/// Number of rows that are read at once, at first and at most. So little more is read than the call
/// has paid for.
const FIRST_ROWS: usize = 2;
const ROWS: usize = 64;

/// A reader that a call can keep.
pub type SharedReader = Arc<dyn RecordReader + Send + Sync>;

/// The prefix of a contract's keys in the state.
pub fn prefix(contract: &Name) -> Vec<u8> {
    state_key(contract, "").into_bytes()
}

/// The key in the state that holds a contract's key.
pub fn state_key(contract: &Name, key: &str) -> String {
    format!("state/{contract}/{key}")
}

/// Whether a contract can have this key.
pub fn is_key(key: &[u8]) -> bool {
    (1..=MAX_KEY_BYTES).contains(&key.len()) && key.iter().all(u8::is_ascii_graphic)
}

/// The stored state with two layers of writes on top.
pub struct Overlay {
    pub reader: SharedReader,
    pub version: u64,
    /// What earlier transactions of the block wrote.
    pub block: Writes,
    /// The balances that they changed.
    pub books: Journal,
    /// What this transaction wrote.
    pub own: Writes,
}

/// The result of `range`.
pub struct Page {
    pub count: u32,
    /// Size of the next entry in bytes, or 0 if there is none.
    pub next: u32,
    pub bytes: Vec<u8>,
    /// The fuel for all visited keys, removed ones included, and for their values.
    pub fuel: u64,
}

/// The limits of a page.
pub struct PageLimits {
    pub entries: u32,
    pub bytes: usize,
    pub fuel: u64,
}

impl Overlay {
    /// An overlay over a version of the stored state, without writes.
    pub fn new(reader: SharedReader, version: u64) -> Self {
        Self {
            reader,
            version,
            block: Writes::new(),
            books: Journal::default(),
            own: Writes::new(),
        }
    }

    pub fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        match self.own.get(key).or_else(|| self.block.get(key)) {
            Some(written) => Ok(written.clone()),
            None => state::value(&*self.reader, self.version, key),
        }
    }

    /// `None` if the book did not exist at `head` or is private, or if the account is malformed.
    pub fn balance(&self, id: &BalanceId, head: Moment) -> Result<Option<Balance>, StateError> {
        let is_account = id.account == OUTSTANDING || organisation_of(&id.account).is_some();
        let book = self.get(&EntryKey::Book(id.book.clone()).to_bytes())?;
        let book =
            book.and_then(|bytes| minidlt_core::codec::decode::<Book>(&bytes, bytes.len()).ok());
        if !is_account || book.is_none_or(|book| book.keeper.is_some()) {
            return Ok(None);
        }
        self.books
            .balance(id)
            .map_or_else(|| BookTable::at(&*self.reader, head).balance(id), Ok)
            .map(Some)
    }

    /// The entries of a contract from `from` (included) to `to` (excluded). These bounds have no
    /// prefix. If the fuel is used up, the page ends early, and its `fuel` is more than the limit.
    pub fn range(
        &self,
        prefix: &[u8],
        from: &[u8],
        to: &[u8],
        room: &PageLimits,
    ) -> Result<Page, StateError> {
        let start = [prefix, from].concat();
        let end = if to.is_empty() { after(prefix) } else { [prefix, to].concat() };
        let mut page = Page { count: 0, next: 0, bytes: vec![], fuel: 0 };
        if start >= end {
            return Ok(page);
        }
        for row in self.rows(start, &end) {
            let (key, value) = row?;
            page.fuel += FUEL_PER_RANGE_KEY
                + (key.len() + value.as_ref().map_or(0, Vec::len)) as u64 / BYTES_PER_FUEL;
            if page.fuel > room.fuel {
                break;
            }
            let (Some(value), Some(key)) = (value, key.strip_prefix(prefix)) else { continue };
            let size = 8 + key.len() + value.len();
            if page.count == room.entries.min(MAX_RANGE) || page.bytes.len() + size > room.bytes {
                page.next = size as u32;
                break;
            }
            for part in [key, &value] {
                page.bytes.extend((part.len() as u32).to_le_bytes());
                page.bytes.extend(part);
            }
            page.count += 1;
        }
        Ok(page)
    }

    fn rows<'a>(&'a self, from: Vec<u8>, end: &'a [u8]) -> Rows<'a> {
        let layer = |writes: &'a Writes| {
            let bounds = (Bound::Included(from.as_slice()), Bound::Excluded(end));
            let rows: Box<dyn Iterator<Item = WrittenEntry<'a>>> =
                Box::new(writes.range::<[u8], _>(bounds));
            rows.peekable()
        };
        let own = layer(&self.own);
        let block = layer(&self.block);
        Rows {
            overlay: self,
            own,
            block,
            stored: VecDeque::new(),
            from: Some(from),
            rows: FIRST_ROWS,
            end,
        }
    }
}

/// The smallest key after all keys with this prefix. The last byte of the prefix must not be 255.
fn after(prefix: &[u8]) -> Vec<u8> {
    let mut after = prefix.to_vec();
    if let Some(last) = after.last_mut() {
        *last = last.saturating_add(1);
    }
    after
}

type WrittenEntry<'a> = (&'a Vec<u8>, &'a Option<Vec<u8>>);
type Layer<'a> = Peekable<Box<dyn Iterator<Item = WrittenEntry<'a>> + 'a>>;

/// All keys in order, removed ones included, each with the value of the topmost layer.
struct Rows<'a> {
    overlay: &'a Overlay,
    own: Layer<'a>,
    block: Layer<'a>,
    stored: VecDeque<StateRow>,
    /// Where to continue reading. `None` after the last row.
    from: Option<Vec<u8>>,
    /// How many rows to read next.
    rows: usize,
    end: &'a [u8],
}

impl Rows<'_> {
    fn read_on(&mut self) -> Result<(), StateError> {
        let Some(from) = self.from.take() else { return Ok(()) };
        let Overlay { reader, version, .. } = self.overlay;
        let rows = state::range(&**reader, *version, &from, self.end, self.rows)?;
        if rows.len() == self.rows {
            self.rows = (2 * self.rows).min(ROWS);
            // The smallest key after this one.
            self.from = rows.last().map(|(key, _)| [key.as_slice(), &[0]].concat());
        }
        self.stored.extend(rows);
        Ok(())
    }
}

impl Iterator for Rows<'_> {
    type Item = Result<StateRow, StateError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.stored.is_empty()
            && let Err(error) = self.read_on()
        {
            return Some(Err(error));
        }
        let written = [self.own.peek(), self.block.peek()];
        let written = written.into_iter().flatten().map(|(key, _)| key.as_slice());
        let stored = self.stored.front().map(|(key, _)| key.as_slice());
        let key = written.chain(stored).min()?.to_vec();
        let own = self.own.next_if(|(found, _)| **found == key);
        let block = self.block.next_if(|(found, _)| **found == key);
        let written = own.or(block).map(|(_, value)| value.clone());
        let stored = self.stored.pop_front_if(|(found, _)| *found == key);
        Some(Ok((key, written.or(stored.map(|(_, value)| value)).flatten())))
    }
}
