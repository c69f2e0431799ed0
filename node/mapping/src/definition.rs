//! A mapping as it is written. `node/docs/build/mappings.md` describes it.

use std::{collections::BTreeMap, fmt};

use minidlt_parse::yaml;
use serde::{
    Deserialize, Deserializer,
    de::{self, MapAccess, SeqAccess, Visitor, value::MapAccessDeserializer},
};

use crate::{MAX_MAPPING_BYTES, path::Namespaces};

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "a mapping with `documents`")]
pub struct Definition {
    #[serde(default)]
    pub namespaces: Namespaces,
    pub documents: Vec<Document>,
    #[serde(default)]
    pub unread: Vec<UnreadForm>,
}

/// A kind of document that is refused by its name.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UnreadForm {
    pub title: String,
    pub root: String,
    pub advice: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Document {
    pub title: String,
    /// It applies only to a type that has this field.
    pub for_types_with: Option<String>,
    /// A document is of this kind if the path finds something.
    pub root: String,
    /// From the root, which is the only record by default.
    pub records: Option<String>,
    #[serde(default)]
    pub original: Original,
    pub warning: Option<String>,
    /// What to do if a record differs from the ledger, unless that is to amend it.
    pub if_changed: Option<String>,
    #[serde(default)]
    pub refused: Vec<Refusal>,
    pub statement: Option<Statement>,
    pub fields: FieldSources,
}

/// A mark with which a document must not become records.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Refusal {
    /// From the root.
    pub path: String,
    /// The cause, and what to do.
    pub message: String,
}

/// Makes the records bookings of an account. Its paths begin at the root.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Statement {
    /// Finds the entries that are not booked yet.
    pub pending: Option<String>,
    /// Finds something in a report that a later statement repeats, perhaps with other texts.
    pub interim: Option<String>,
    /// Finds something if the statement is only a page of one.
    pub partial: Option<String>,
    /// Finds the number of its page.
    pub page: Option<String>,
    /// Finds its number among the statements of its account.
    pub sequence: Option<String>,
    pub account: Option<Alternatives>,
    /// These are objects with `amount`, `currency` and `day`.
    pub opening: Option<Alternatives>,
    pub closing: Option<Alternatives>,
}

/// Which record gets the file as its attachment.
#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Original {
    /// The only one.
    #[default]
    Single,
    /// The first one, if all name the same parties.
    First,
    Never,
}

pub type FieldSources = BTreeMap<String, Alternatives>;

/// The first one that finds something gives the value.
pub struct Alternatives(pub Vec<Source>);

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Source {
    /// It applies only if the type has this field.
    pub for_types_with: Option<String>,
    pub path: Option<String>,
    pub each: Option<String>,
    pub value: Option<String>,
    /// Values, each with the codes that stand for it.
    pub codes: Option<BTreeMap<String, Vec<String>>>,
    pub join: Option<String>,
    pub concat: Option<String>,
    pub sign: Option<Sign>,
    pub party: bool,
    /// Paths from a party to its identifiers, the most reliable first.
    pub identifiers: Option<Vec<Identifier>>,
    pub latest: bool,
    pub position: bool,
    pub fields: Option<FieldSources>,
    /// Their texts are joined with colons.
    pub parts: Option<Alternatives>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Sign {
    pub path: String,
    pub plus: String,
    pub minus: String,
}

impl Definition {
    /// A text can have several, with `---` between them.
    pub fn parse_all(text: &str) -> Result<Vec<Self>, String> {
        if text.len() > MAX_MAPPING_BYTES {
            return Err(format!("it is larger than {} KiB", MAX_MAPPING_BYTES >> 10));
        }
        let text = text.trim_start_matches('\u{feff}');
        // Only this refuses a field that stands twice.
        yaml::documents::<yaml_serde::Value>(text).map_err(|error| error.to_string())?;
        yaml::documents(text).map_err(|error| error.to_string())
    }
}

/// An untagged enum would lose the line and the cause of a mistake.
impl<'de> Deserialize<'de> for Alternatives {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(AlternativesVisitor).map(Self)
    }
}

struct AlternativesVisitor;

impl<'de> Visitor<'de> for AlternativesVisitor {
    type Value = Vec<Source>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a path, a rule such as {value: 1}, or a list of these")
    }

    fn visit_str<E: de::Error>(self, path: &str) -> Result<Self::Value, E> {
        Ok(vec![Source { path: Some(path.into()), ..Source::default() }])
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Self::Value, A::Error> {
        Ok(vec![Source::deserialize(MapAccessDeserializer::new(map))?])
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Self::Value, A::Error> {
        let mut sources = Vec::new();
        while let Some(Alternatives(more)) = list.next_element()? {
            sources.extend(more);
        }
        Ok(sources)
    }
}

#[derive(Clone, Deserialize)]
#[serde(untagged, expecting = "a path, or {path: …, kind: register or name}")]
pub enum Identifier {
    Path(String),
    OfKind { path: String, kind: IdentifierKind },
}

/// The identifiers that are compared with the column of that name in the table of parties. A member
/// may have accounts and addresses that the table lacks, so those contradict nothing.
#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum IdentifierKind {
    Register,
    Name,
}
