//! Statements, which are too large for one question. Each that is being read has a number.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_proofs::{genesis::Genesis, statement::Verifier};
use serde_json::{Value, json};

use crate::text;

const NOT_BEGUN: &str = "no statement with this number is being read";

fn verifiers() -> MutexGuard<'static, BTreeMap<u32, Verifier>> {
    static ALL: Mutex<BTreeMap<u32, Verifier>> = Mutex::new(BTreeMap::new());
    ALL.lock().unwrap_or_else(PoisonError::into_inner)
}

pub fn begin(genesis: Genesis) -> Value {
    let mut all = verifiers();
    let number = all.last_key_value().map_or(0, |(last, _)| last + 1);
    all.insert(number, Verifier::new(genesis));
    number.into()
}

pub fn read(number: u32, bytes: &str, wants_entries: bool) -> Result<Value, String> {
    let (bytes, mut entries) = (STANDARD.decode(bytes).map_err(text)?, Vec::new());
    let take = |entry| entries.extend(wants_entries.then_some(entry));
    verifiers().get_mut(&number).ok_or(NOT_BEGUN)?.read(&bytes, take).map_err(text)?;
    serde_json::to_value(entries).map_err(text)
}

pub fn end(number: u32) -> Result<Value, String> {
    let summary = verifiers().remove(&number).ok_or(NOT_BEGUN)?.finish().map_err(text)?;
    let mut answer = json!(summary);
    (answer["kind"], answer["says"]) = ("statement".into(), summary.to_string().into());
    answer["caveats"] = summary.caveats().into();
    Ok(answer)
}
