//! Reads a document, such as an e-invoice, by a mapping.

use std::collections::BTreeMap;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_mapping::{BookingSet, Evidence, Mapper, Parties, check_statements, shipped};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::text;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MapDocument {
    name: String,
    /// In base64.
    bytes: String,
    /// The schema of the record type.
    schema: Value,
    /// The name of a shipped one, or its text.
    mapping: Option<String>,
    /// Members by their identifiers.
    parties: BTreeMap<String, String>,
}

impl MapDocument {
    /// A refused document is an answer, so that the caller can go on with the next one.
    pub fn answer(self) -> Result<Value, String> {
        let mut parties = Parties::default();
        for (identifier, member) in &self.parties {
            parties.add(identifier, member).map_err(|what| format!("parties: {what}"))?;
        }
        let mapping = self.mapping.as_deref().map(|given| shipped(given).unwrap_or(given));
        let mapper = Mapper::new(mapping, &self.schema, parties)
            .map_err(|what| format!("mapping: {what}"))?;
        Ok(match mapper.read(&self.name, &STANDARD.decode(&self.bytes).map_err(text)?) {
            Ok(document) => json!(document),
            Err(error) => json!({ "refusal": error.message, "unknown_party": error.unknown_party }),
        })
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Statements {
    /// The records of a load, with null for those that are no bookings.
    bookings: Vec<Option<Value>>,
    evidence: Vec<Evidence>,
}

impl Statements {
    pub fn combine(self) -> Value {
        let mut set = BookingSet::default();
        let rows = self.bookings.iter().enumerate();
        let superfluous: Vec<_> =
            rows.filter_map(|(row, record)| set.add(row, record.as_ref()?)).collect();
        json!({ "superfluous": superfluous, "doubts": check_statements(&self.evidence).err() })
    }
}

pub fn read_parties(table: &str) -> Result<Value, String> {
    let mut parties = Parties::default();
    parties.add_table(table).map_err(|what| format!("parties: {what}"))?;
    Ok(json!(parties))
}
