//! Verifies statements piece by piece, because they are too large for one question. An instance of
//! the module reads one at a time.

use std::sync::{Mutex, MutexGuard, PoisonError};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_proofs::{
    genesis::Genesis,
    statement::{DisclosedKeys, Line, StatementQuestion, Subject, Verifier},
};
use serde_json::{Value, json};

use crate::{refusal::Refusal, text};

const NOT_BEGUN: &str = "no statement is being read";

struct Reader {
    verifier: Verifier,
    keys: DisclosedKeys,
}

fn current_reader() -> MutexGuard<'static, Option<Reader>> {
    static READER: Mutex<Option<Reader>> = Mutex::new(None);
    READER.lock().unwrap_or_else(PoisonError::into_inner)
}

pub fn begin(genesis: Genesis, key_fields: Vec<String>) -> Value {
    let reader = Reader { verifier: Verifier::new(genesis), keys: DisclosedKeys::new(key_fields) };
    *current_reader() = Some(reader);
    Value::Null
}

pub fn read(bytes: &str, wants_entries: bool) -> Result<Value, Refusal> {
    let bytes = STANDARD.decode(bytes).map_err(text)?;
    let mut reader = current_reader();
    let Reader { verifier, keys } = reader.as_mut().ok_or_else(|| text(NOT_BEGUN))?;

    let mut lines = Vec::new();
    verifier.read_lines(&bytes, |line| {
        if let Line::Entry(entry) = &line {
            keys.add(entry);
        }
        if wants_entries {
            lines.push(line);
        }
    })?;

    Ok(serde_json::to_value(lines).map_err(text)?)
}

pub fn end(question: Option<&StatementQuestion>) -> Result<Value, Refusal> {
    let Reader { verifier, keys } = current_reader().take().ok_or_else(|| text(NOT_BEGUN))?;
    let summary = verifier.finish()?;

    let mut answer = json!(summary);
    answer["kind"] = "statement".into();
    answer["says"] = summary.to_string().into();
    answer["caveats"] = summary.caveats().into();

    // Nobody should take a book for a record type without records.
    if let (Subject::Balance(_), Some(members)) = (&summary.subject, answer.as_object_mut()) {
        members.remove("type");
    }

    if let Some(question) = question {
        answer["is_answer"] = question.is_answered_by(&summary, &keys).into();
    }
    Ok(answer)
}
