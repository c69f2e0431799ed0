//! Fields that a client hides before it submits a record, and opens later.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_core::{
    codec,
    hiding::{Opening, SALT_BYTES, hide, wrong_field},
    limits::MAX_BULK_TRANSACTION_BYTES,
};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::text;

/// Which fields to hide.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Hide {
    /// The record as the ledger would have it, CBOR in base64. In the JSON of other languages,
    /// `27.0` may be `27`.
    record: String,
    /// Which record it is. This stands in the openings.
    place: String,
    fields: Vec<String>,
    /// Random bytes for each field, in base64. There is no randomness here.
    salts: Vec<String>,
}

impl Hide {
    pub fn answer(self) -> Result<Value, String> {
        let record = STANDARD.decode(&self.record).map_err(text)?;
        let mut record = codec::to_json(&record, MAX_BULK_TRANSACTION_BYTES).map_err(text)?;
        if let Some(field) = wrong_field(&self.fields) {
            return Err(format!("{field:?}: each field must have a name, and be named once"));
        }
        if self.salts.len() != self.fields.len() {
            return Err("each field needs a salt".into());
        }
        let mut hashes = Map::new();
        let mut openings = Vec::new();
        for (field, salt) in self.fields.iter().zip(&self.salts) {
            let salt =
                STANDARD.decode(salt).ok().and_then(|salt| <[u8; SALT_BYTES]>::try_from(salt).ok());
            let salt = salt.ok_or_else(|| format!("a salt has {SALT_BYTES} bytes"))?;
            let opening = hide(&mut record, field, salt, &self.place);
            let opening =
                opening.ok_or_else(|| format!("the record has no field {field:?} to hide"))?;
            hashes.insert(field.clone(), opening.hash.clone().into());
            openings.push(serde_json::to_string(&opening).map_err(text)?);
        }
        Ok(json!({ "hashes": hashes, "openings": openings }))
    }
}

/// The opening, if it opens a field of this record of the ledger.
pub fn open_field(opening: &str, record: &Value) -> Result<Value, String> {
    let opening: Opening =
        serde_json::from_str(opening).map_err(|error| format!("not an opening: {error}"))?;
    if !opening.opens(record) {
        return Err(format!(
            "the record does not have the hash of this value in the field {:?}",
            opening.field
        ));
    }
    serde_json::to_value(opening).map_err(text)
}
