//! Checks proofs for clients in other languages, and does what they must do exactly as the program
//! does: it hides fields, loads sheets, and reads and writes files of transactions. They load this
//! as WebAssembly, so there is one implementation of all rules, also in browsers.
//!
//! ```text
//! client                              this module
//!   question(size) → place            makes room
//!   writes the question there, JSON
//!   answer() → place                  4 bytes: the size, little-endian; then the answer, JSON
//! ```
//!
//! A question is one of [`Question`]. The answer is `{"ok": …}` or
//! `{"error": text, "errors": […]}`. Nothing is kept between questions, except a statement or a
//! task of the client core, from its beginning to its end.

pub mod answers;
mod drafts;
mod hiding;
mod mapping;
mod records;
mod refusal;
mod statements;

use std::sync::{Mutex, MutexGuard, PoisonError};

use answers::Question;
use serde_json::json;

/// The question, and then the answer. The client reads and writes it in the module's memory.
static TEXT: Mutex<Vec<u8>> = Mutex::new(Vec::new());

fn buffer() -> MutexGuard<'static, Vec<u8>> {
    TEXT.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Makes room for a question of this size, in bytes. Returns where it is to be written.
#[unsafe(no_mangle)]
pub extern "C" fn question(size: usize) -> *mut u8 {
    let mut text = buffer();
    *text = vec![0; size];
    text.as_mut_ptr()
}

/// Answers the question. Returns where the answer is.
#[unsafe(no_mangle)]
pub extern "C" fn answer() -> *const u8 {
    let mut text = buffer();
    let question = serde_json::from_slice::<Question>(&text)
        .map_err(|error| format!("not a question: {error}"));
    let answer = match question.map_err(Into::into).and_then(Question::answer) {
        Ok(answer) => json!({ "ok": answer }),
        Err(refusal) => json!(refusal),
    };
    let answer = answer.to_string().into_bytes();
    let size = u32::try_from(answer.len()).unwrap_or_default();
    *text = [&size.to_le_bytes(), answer.as_slice()].concat();
    text.as_ptr()
}

/// An error as an answer has it.
fn text(error: impl ToString) -> String {
    error.to_string()
}
