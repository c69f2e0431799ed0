//! The bytes of a value in a leaf: those of [`Content::of`](crate::content::Content::of). Most
//! values have that form already, and checking it is much cheaper than encoding them again.

use std::borrow::Cow;

use crate::codec::{self, Cursor, Json};

/// The first bytes of floats, whose width is left to the encoder.
const FLOATS: [u8; 3] = [0xf9, 0xfa, 0xfb];

pub fn canonical_bytes(value: Json<'_>) -> Cow<'_, [u8]> {
    if is_canonical(&mut value.cursor()) {
        value.as_bytes().into()
    } else {
        codec::encode(&value).into()
    }
}

/// Moves past a value. A scan has limited its depth, and allowed integers and lengths only in their
/// shortest form.
fn is_canonical(cursor: &mut Cursor<'_>) -> bool {
    if cursor.rest().first().is_some_and(|first| FLOATS.contains(first)) {
        return false;
    }
    let is_map = cursor.is_map();
    let (children, _) = cursor.step();
    let mut last_name = None;
    for position in 0..children {
        if is_map && position % 2 == 0 {
            let (_, name) = cursor.clone().step();
            if last_name.replace(name) >= Some(name) {
                return false;
            }
        }
        if !is_canonical(cursor) {
            return false;
        }
    }
    true
}
