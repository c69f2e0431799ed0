//! JSON values inside other structures: records, schemas, and the arguments of calls.

use std::{
    fmt,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
};

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, ser::Error as _};
use serde_bytes::ByteBuf;

use crate::{
    codec::{self, CodecError, Json},
    limits::MAX_BULK_TRANSACTION_BYTES,
};

/// One record: any JSON value, encoded as CBOR inside a byte string. So nodes can agree on a record
/// without decoding it. In JSON, it is shown as the value itself.
#[derive(JsonSchema)]
#[schemars(inline, with = "serde_json::Value", description = "Any JSON.")]
pub struct Content {
    bytes: ByteBuf,
    /// Whether the bytes are known to be JSON, so that they are scanned only once.
    is_scanned: AtomicBool,
}

impl Content {
    fn new(bytes: impl Into<ByteBuf>) -> Self {
        Self { bytes: bytes.into(), is_scanned: false.into() }
    }

    pub fn from_json(value: &serde_json::Value) -> Self {
        Self::new(codec::encode(value))
    }

    /// A part of another content, encoded as [`Self::from_json`] does it.
    pub fn of(part: &Json<'_>) -> Self {
        Self::new(codec::encode(part))
    }

    /// Equals [`Self::from_json`] for a value that writes the members of objects in order, and no
    /// byte strings.
    pub fn from_sorted(value: &impl Serialize) -> Self {
        Self::new(codec::encode(value))
    }

    pub fn to_json(&self) -> Result<serde_json::Value, CodecError> {
        self.in_place()?.decode()
    }

    /// Returns a JSON view of the content without decoding it. Decoding may take 100 times its size
    /// and more.
    pub fn in_place(&self) -> Result<Json<'_>, CodecError> {
        if self.is_scanned.load(Relaxed) {
            return Ok(Json::scanned(&self.bytes));
        }
        Json::of(&self.bytes, MAX_BULK_TRANSACTION_BYTES)
            .inspect(|_| self.is_scanned.store(true, Relaxed))
    }

    /// Only for another copy of bytes that have passed the scan for JSON.
    pub fn assume_scanned(&mut self) {
        self.is_scanned = true.into();
    }

    pub fn as_bytes(&self) -> &[u8] {
        &self.bytes
    }
}

impl Clone for Content {
    fn clone(&self) -> Self {
        Self { bytes: self.bytes.clone(), is_scanned: self.is_scanned.load(Relaxed).into() }
    }
}

impl PartialEq for Content {
    fn eq(&self, other: &Self) -> bool {
        self.bytes == other.bytes
    }
}

impl Eq for Content {}

impl fmt::Debug for Content {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Content").field(&self.bytes).finish()
    }
}

impl Serialize for Content {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            self.in_place().map_err(S::Error::custom)?.serialize(serializer)
        } else {
            serializer.serialize_bytes(&self.bytes)
        }
    }
}

impl<'de> Deserialize<'de> for Content {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            serde_json::Value::deserialize(deserializer).map(|value| Self::from_json(&value))
        } else {
            ByteBuf::deserialize(deserializer).map(Self::new)
        }
    }
}
