//! A fast search for characters that need an escape. It compares eight bytes at once, because every
//! instruction costs fuel.

use alloc::string::String;

const EACH: u64 = u64::from_ne_bytes([1; 8]);
const HIGHEST: u64 = 0x80 * EACH;

/// Eight bytes of a text. The first one is in the lowest bits.
#[derive(Clone, Copy)]
pub(crate) struct Eight(u64);

/// The result of a comparison: the highest bit of each byte that matches. Only the first match is
/// reliable; a carry may mark bytes after it.
pub(crate) type Marks = u64;

impl Eight {
    /// Matches bytes below `limit`, which is at most 128.
    pub fn below(self, limit: u8) -> Marks {
        self.0.wrapping_sub(EACH * u64::from(limit)) & !self.0 & HIGHEST
    }

    /// Matches bytes above `limit`, which is below 128.
    pub fn above(self, limit: u8) -> Marks {
        (self.0.wrapping_add(EACH * u64::from(127 - limit)) | self.0) & HIGHEST
    }

    pub fn equal(self, byte: u8) -> Marks {
        Self(self.0 ^ (EACH * u64::from(byte))).below(1)
    }
}

/// The position of the first match. The length if there is none.
pub(crate) fn find(bytes: &[u8], marks: impl Fn(Eight) -> Marks) -> usize {
    let mut eights = bytes.chunks_exact(8);
    let mut at = 0;
    for eight in &mut eights {
        let eight =
            [eight[0], eight[1], eight[2], eight[3], eight[4], eight[5], eight[6], eight[7]];
        let marked = marks(Eight(u64::from_le_bytes(eight)));
        if marked != 0 {
            return at + marked.trailing_zeros() as usize / 8;
        }
        at += 8;
    }
    // The last bytes are padded with zeros. A match in the padding is cut off by `min`.
    let last = eights.remainder().iter().rfold(0, |last, byte| last << 8 | u64::from(*byte));
    bytes.len().min(at + marks(Eight(last)).trailing_zeros() as usize / 8)
}

/// Appends a text. Copies unmarked bytes in pieces as large as possible, and calls `write` for each
/// marked one. Of a character with several bytes, either all must be marked or none.
pub(crate) fn escape(
    text: &str,
    to: &mut String,
    marks: impl Fn(Eight) -> Marks,
    write: impl Fn(u8, &mut String),
) {
    let mut from = 0;
    loop {
        let at = from + find(&text.as_bytes()[from..], &marks);
        if from < at {
            to.push_str(&text[from..at]);
        }
        match text.as_bytes().get(at) {
            Some(byte) => write(*byte, to),
            None => return,
        }
        from = at + 1;
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;

    #[test]
    fn scan_finds_the_first_match_at_any_position() {
        for byte in 0..=255 {
            for (limit, at) in [(1, 0), (32, 3), (33, 7), (127, 8), (128, 12)] {
                // The other bytes are as close to the limit as possible, so that a wrong carry
                // would show.
                for other in [limit, 255] {
                    let mut bytes = vec![other; 13];
                    bytes[at] = byte;
                    let expected = if byte < limit { at } else { 13 };
                    assert_eq!(
                        find(&bytes, |eight| eight.below(limit)),
                        expected,
                        "{} below {}",
                        byte,
                        limit
                    );
                }
                let (limit, mut bytes) = (limit - 1, vec![limit - 1; 13]);
                bytes[at] = byte;
                let expected = if byte > limit { at } else { 13 };
                assert_eq!(
                    find(&bytes, |eight| eight.above(limit)),
                    expected,
                    "{} above {}",
                    byte,
                    limit
                );
                let mut bytes = vec![byte.wrapping_add(1); 13];
                bytes[at] = byte;
                assert_eq!(find(&bytes, |eight| eight.equal(byte)), at, "{}", byte);
                assert_eq!(find(&bytes, |eight| eight.equal(byte.wrapping_add(2))), 13, "{}", byte);
            }
        }
        assert_eq!(find(b"", |eight| eight.below(128)), 0);
    }
}
