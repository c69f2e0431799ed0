//! Fuzz target `json`: the JSON from which a record is prepared. It is either kept exactly or
//! refused.

use minidlt_import::{exact, text::as_utf_8};
use serde_json::Value;

use super::memory::bounded;

pub fn run(bytes: &[u8]) {
    let kept = bounded(bytes.len(), || exact::parse(bytes));
    let plain = serde_json::from_slice::<Value>(&as_utf_8(bytes));
    let Ok(kept) = kept else { return };
    assert_eq!(kept, plain.expect("what is kept is JSON to any parser"));
    let again =
        exact::parse(kept.to_string().as_bytes()).expect("what is kept can be written and read");
    assert_eq!(again, kept);
}
