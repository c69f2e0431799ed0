//! JSON values inside other structures: records, schemas, and the arguments of calls.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, ser::Error as _};
use serde_bytes::ByteBuf;

use crate::{
    codec::{self, CodecError, Json},
    limits::MAX_BULK_TRANSACTION_BYTES,
};

/// One record: any JSON value, encoded as CBOR inside a byte string. So nodes can agree on a record without decoding
/// it. In JSON, it is shown as the value itself.
#[derive(Debug, Clone, PartialEq, Eq, JsonSchema)]
#[schemars(inline, with = "serde_json::Value", description = "Any JSON.")]
pub struct Content(ByteBuf);

impl Content {
    pub fn from_json(value: &serde_json::Value) -> Self {
        Self(ByteBuf::from(codec::encode(value)))
    }

    /// A part of another content, encoded as [`Self::from_json`] does it.
    pub fn of(part: &Json<'_>) -> Self {
        Self(ByteBuf::from(codec::encode(part)))
    }

    pub fn to_json(&self) -> Result<serde_json::Value, CodecError> {
        codec::to_json(&self.0, MAX_BULK_TRANSACTION_BYTES)
    }

    /// The same without decoding it, which may take 100 times its size and more.
    pub fn in_place(&self) -> Result<Json<'_>, CodecError> {
        Json::of(&self.0, MAX_BULK_TRANSACTION_BYTES)
    }

    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

impl Serialize for Content {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            self.in_place().map_err(S::Error::custom)?.serialize(serializer)
        } else {
            serializer.serialize_bytes(&self.0)
        }
    }
}

impl<'de> Deserialize<'de> for Content {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            serde_json::Value::deserialize(deserializer).map(|value| Self::from_json(&value))
        } else {
            ByteBuf::deserialize(deserializer).map(Self)
        }
    }
}
