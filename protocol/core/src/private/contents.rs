//! The contents that travel beside a transaction.

use std::{fmt, ops::Deref};

use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{Error as _, MapAccess, SeqAccess, Visitor, value::MapAccessDeserializer},
};

use super::PrivateContent;
use crate::limits::MAX_BATCH_RECORDS;

/// The contents of a transaction's private records, in their order. One is encoded by itself,
/// several as a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PrivateContents(pub Vec<PrivateContent>);

impl PrivateContents {
    pub fn size(&self) -> usize {
        self.iter().map(PrivateContent::size).sum()
    }
}

impl Deref for PrivateContents {
    type Target = [PrivateContent];

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl From<PrivateContent> for PrivateContents {
    fn from(content: PrivateContent) -> Self {
        Self(vec![content])
    }
}

impl Serialize for PrivateContents {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match &self[..] {
            [only] => only.serialize(serializer),
            all => all.serialize(serializer),
        }
    }
}

// An untagged enum would read the bytes of CBOR as if they were JSON.
impl<'de> Deserialize<'de> for PrivateContents {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(OneOrList)
    }
}

struct OneOrList;

impl<'de> Visitor<'de> for OneOrList {
    type Value = PrivateContents;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a private content, or a list of 1 to {MAX_BATCH_RECORDS}")
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Self::Value, A::Error> {
        PrivateContent::deserialize(MapAccessDeserializer::new(map)).map(Into::into)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Self::Value, A::Error> {
        let items = std::iter::from_fn(|| list.next_element().transpose());
        let all: Vec<_> = items.take(MAX_BATCH_RECORDS + 1).collect::<Result<_, _>>()?;
        match all.len() {
            1..=MAX_BATCH_RECORDS => Ok(PrivateContents(all)),
            count => Err(A::Error::invalid_length(count, &self)),
        }
    }
}
