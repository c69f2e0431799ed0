//! Recognises UTF-16 and byte order marks, which Windows programs write.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_16BE, UTF_16LE};

/// The encoding according to the first bytes: a byte order mark or, in UTF-16, the zero byte of an
/// ASCII character, because JSON and tables begin with one.
pub fn encoding_of(bytes: &[u8]) -> Option<&'static Encoding> {
    Encoding::for_bom(bytes).map(|(encoding, _)| encoding).or(match bytes {
        [first, 0, ..] if *first != 0 => Some(UTF_16LE),
        [0, second, ..] if *second != 0 => Some(UTF_16BE),
        _ => None,
    })
}

/// Converts UTF-16 to UTF-8, and removes a byte order mark. Returns invalid text unchanged, so that
/// the caller refuses it.
pub fn as_utf_8(bytes: &[u8]) -> Cow<'_, [u8]> {
    let Some(encoding) = encoding_of(bytes) else { return Cow::Borrowed(bytes) };
    match encoding.decode_with_bom_removal(bytes) {
        (Cow::Borrowed(text), false) => Cow::Borrowed(text.as_bytes()),
        (Cow::Owned(text), false) => Cow::Owned(text.into_bytes()),
        (_, true) => Cow::Borrowed(bytes),
    }
}
