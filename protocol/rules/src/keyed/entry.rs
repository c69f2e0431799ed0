//! What the state has under a record's key.
//!
//! A reference, or an edit that comes too late, needs to know only a record's standing, and pays
//! only for that. So a large revision lies under its number from the start, and a stub stands in
//! its place.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

use super::revision::{Moment, Revision};
use minidlt_core::{
    codec::{self, CodecError},
    sha256::sha256,
    types::{Hash, Height, Timestamp},
};

/// Most bytes of a revision that stands under its record's key.
const INLINE_BYTES: usize = 2 << 10;
/// The first byte of an encoded [`Stub`]: a map of six. A revision has more fields.
const STUB: u8 = 0xa6;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Entry {
    Whole(Revision),
    Stub(Stub),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Stub {
    pub revision: u64,
    pub cancelled: bool,
    pub height: Height,
    pub created: Timestamp,
    /// The size of the content.
    pub bytes: u64,
    /// The hash of the encoded revision.
    pub sha256: Hash,
}

impl Entry {
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        match bytes.first() {
            Some(&STUB) => codec::decode(bytes, INLINE_BYTES).map(Self::Stub),
            _ => Revision::decode(bytes).map(Self::Whole),
        }
    }

    pub fn revision(&self) -> u64 {
        match self {
            Self::Whole(Revision { revision, .. }) | Self::Stub(Stub { revision, .. }) => *revision,
        }
    }

    pub fn is_cancelled(&self) -> bool {
        matches!(
            self,
            Self::Whole(Revision { cancelled: true, .. })
                | Self::Stub(Stub { cancelled: true, .. })
        )
    }

    pub fn moment(&self) -> Moment {
        match *self {
            Self::Whole(Revision { created, height, .. })
            | Self::Stub(Stub { created, height, .. }) => Moment { created, height },
        }
    }
}

/// What stands under the record's key while this revision is current: its encoding, borrowed, or a
/// stub.
pub fn entry_of<'a>(revision: &Revision, encoded: &'a [u8]) -> Cow<'a, [u8]> {
    if encoded.len() <= INLINE_BYTES {
        return encoded.into();
    }
    let bytes = revision.content.as_bytes().len() as u64;
    let sha256 = digest(encoded);
    let Revision { revision, cancelled, height, created, .. } = *revision;
    codec::encode(&Stub { revision, cancelled, height, created, bytes, sha256 }).into()
}

/// What the next revision has as `previous`.
pub fn digest(encoded: &[u8]) -> Hash {
    sha256(&[encoded])
}
