//! A position in scanned JSON. Unlike [`Json`](super::Json), it reads the start of a value without
//! finding its end, and it does not decode what it skips.

use super::{Item, major, reader::Reader};

#[derive(Clone, Copy)]
pub struct Cursor<'a>(&'a [u8]);

impl<'a> Cursor<'a> {
    pub(super) fn new(scanned: &'a [u8]) -> Self {
        Self(scanned)
    }

    /// The bytes from here to the end of the whole JSON.
    pub fn rest(self) -> &'a [u8] {
        self.0
    }

    pub fn is_map(self) -> bool {
        self.0.first().is_some_and(|first| first >> 5 == major::MAP)
    }

    #[inline]
    pub fn item(self) -> Item<'a> {
        Reader::new(self.0).item().unwrap_or(Item::Null)
    }

    /// Moves into a list or an object, or past any other value. Returns how many keys and values
    /// are directly inside it, and the bytes of a text.
    #[inline]
    pub fn step(&mut self) -> (usize, &'a [u8]) {
        let first = self.0.split_off_first().copied().unwrap_or_default();
        let mut take = |length: usize| self.0.split_off(..length).unwrap_or_default();
        let argument = match first & 0x1f {
            small @ 0..24 => usize::from(small),
            width => {
                take(1 << (width - 24)).iter().fold(0, |sum, byte| sum << 8 | usize::from(*byte))
            }
        };
        match first >> 5 {
            major::TEXT => (0, take(argument)),
            major::ARRAY => (argument, &[]),
            major::MAP => (2 * argument, &[]),
            _ => (0, &[]),
        }
    }

    /// Moves past a value, and returns its bytes.
    #[inline]
    pub fn skip(&mut self) -> &'a [u8] {
        let start = self.0;
        let mut left = 1;
        while left > 0 {
            left = left - 1 + self.step().0;
        }
        &start[..start.len() - self.0.len()]
    }

    /// How many values there are from here on. Keys are no values.
    pub fn values(mut self) -> usize {
        let mut values = 1;
        while !self.0.is_empty() {
            values += if self.is_map() { self.step().0 / 2 } else { self.step().0 };
        }
        values
    }
}

impl<'de> Reader<'de> {
    /// The bytes of the next value of JSON, with all that is in it.
    pub(super) fn skip(&mut self) -> &'de [u8] {
        let value = Cursor::new(&self.bytes[self.at..]).skip();
        self.at += value.len();
        value
    }
}
