//! Statements, which are too large for one question. An instance of the module reads one at a time.

use std::sync::{Mutex, MutexGuard, PoisonError};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_proofs::{genesis::Genesis, statement::Verifier};
use serde_json::{Value, json};

use crate::{refusal::Refusal, text};

const NOT_BEGUN: &str = "no statement is being read";

fn verifier() -> MutexGuard<'static, Option<Verifier>> {
    static VERIFIER: Mutex<Option<Verifier>> = Mutex::new(None);
    VERIFIER.lock().unwrap_or_else(PoisonError::into_inner)
}

pub fn begin(genesis: Genesis) -> Value {
    *verifier() = Some(Verifier::new(genesis));
    Value::Null
}

pub fn read(bytes: &str, wants_entries: bool) -> Result<Value, Refusal> {
    let bytes = STANDARD.decode(bytes).map_err(text)?;
    let mut entries = Vec::new();
    let take = |entry| entries.extend(wants_entries.then_some(entry));
    verifier().as_mut().ok_or_else(|| text(NOT_BEGUN))?.read_lines(&bytes, take)?;
    Ok(serde_json::to_value(entries).map_err(text)?)
}

pub fn end() -> Result<Value, Refusal> {
    let summary = verifier().take().ok_or_else(|| text(NOT_BEGUN))?.finish()?;
    let mut answer = json!(summary);
    answer["kind"] = "statement".into();
    answer["says"] = summary.to_string().into();
    answer["caveats"] = summary.caveats().into();
    // Nobody should take a book for a record type without records.
    _ = answer
        .as_object_mut()
        .filter(|all| all.contains_key("book"))
        .and_then(|all| all.remove("type"));
    Ok(answer)
}
