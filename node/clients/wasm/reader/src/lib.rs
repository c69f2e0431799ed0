//! Reads files of records for the console, by the code of `minidlt submit`. The page loads this as
//! WebAssembly.
//!
//! ```text
//! page                                this module
//!   room(size) → place                  makes room
//!   writes a file there; keep()         keeps it, to be opened
//!   writes a question there; answer()   → place: 4 bytes with the size, little-endian; then the answer, JSON
//! ```
//!
//! A question is one of [`Question`]. The answer is `{"ok": …}` or `{"error": …}`. A large file is
//! read in steps, so that the page stays alive: the open file is kept between questions.

mod options;
mod questions;
#[cfg(test)]
mod tests;
mod workbook;

use std::sync::{Mutex, MutexGuard, PoisonError};

pub use questions::{Question, Reader};
use serde_json::json;

static ROOM: Mutex<Vec<u8>> = Mutex::new(Vec::new());
static READER: Mutex<Reader> = Mutex::new(Reader::new());

fn locked<T>(shared: &'static Mutex<T>) -> MutexGuard<'static, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Makes room for so many bytes. Returns where they are to be written.
#[unsafe(no_mangle)]
pub extern "C" fn room(size: usize) -> *mut u8 {
    let mut room = locked(&ROOM);
    *room = vec![0; size];
    room.as_mut_ptr()
}

/// Takes what was written as the file that the next question opens.
#[unsafe(no_mangle)]
pub extern "C" fn keep() {
    locked(&READER).keep(std::mem::take(&mut *locked(&ROOM)));
}

/// Answers the question that was written. Returns where the answer is.
#[unsafe(no_mangle)]
pub extern "C" fn answer() -> *const u8 {
    let mut room = locked(&ROOM);
    let question = serde_json::from_slice::<Question>(&room)
        .map_err(|error| format!("not a question: {error}").into());
    let answer = match question.and_then(|question| locked(&READER).answer(question)) {
        Ok(answer) => json!({ "ok": answer }),
        Err(refused) => json!({ "error": refused }),
    };
    let answer = answer.to_string().into_bytes();
    let size = u32::try_from(answer.len()).unwrap_or_default();
    *room = [&size.to_le_bytes(), answer.as_slice()].concat();
    room.as_ptr()
}

/// Gives the crate `getrandom` random bytes from the page. The hash maps of the engine for schemas
/// begin with them.
#[cfg(target_arch = "wasm32")]
#[unsafe(no_mangle)]
unsafe extern "Rust" fn __getrandom_v03_custom(
    place: *mut u8,
    size: usize,
) -> Result<(), getrandom::Error> {
    #[link(wasm_import_module = "page")]
    unsafe extern "C" {
        fn random(place: *mut u8, size: usize);
    }
    // SAFETY: the caller has room for so many bytes there, and the page writes no others.
    unsafe { random(place, size) };
    Ok(())
}
