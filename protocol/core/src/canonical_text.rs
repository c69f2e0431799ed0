//! The text form of proof files: indented JSON. A file is accepted only if writing its content
//! again gives the same bytes. So nobody can edit it or leave something out unnoticed.

use serde::{Serialize, de::DeserializeOwned};
use thiserror::Error;

use crate::codec::clip;

/// Why the text of a file was refused. This does not depend on what the file proves.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum CanonicalTextError {
    #[error("{size} bytes, at most {limit} are accepted")]
    Oversized { size: usize, limit: usize },
    #[error("not {} {what}: {reason}", article(what))]
    Malformed { what: &'static str, reason: String },
    #[error(
        "not spelled as this program spells {what}s: the file was edited or reformatted (line \
         {line})"
    )]
    NotCanonical { what: &'static str, line: usize },
}

fn article(what: &str) -> &'static str {
    if what.starts_with(['a', 'e', 'i', 'o', 'u']) { "an" } else { "a" }
}

/// Writes a proof in its only accepted form: indented JSON and a newline.
pub fn to_text<T: Serialize>(proof: &T) -> String {
    written(proof).expect("proofs always encode")
}

fn written<T: Serialize>(proof: &T) -> serde_json::Result<String> {
    Ok(serde_json::to_string_pretty(proof)? + "\n")
}

/// Reads a file that [`to_text`] wrote, of at most `limit` bytes. `what` names the kind of file in
/// errors.
pub fn from_text<T: Serialize + DeserializeOwned>(
    what: &'static str,
    text: &str,
    limit: usize,
) -> Result<T, CanonicalTextError> {
    if text.len() > limit {
        return Err(CanonicalTextError::Oversized { size: text.len(), limit });
    }
    let malformed = |error: serde_json::Error| CanonicalTextError::Malformed {
        what,
        reason: clip(&error.to_string()),
    };
    let proof: T = serde_json::from_str(text).map_err(malformed)?;
    // What came from others may be too deep or too large to be written.
    let spelled = written(&proof).map_err(malformed)?;
    if spelled != text {
        let ours = spelled.split('\n');
        let theirs = text.split('\n');
        let differ = ours.zip(theirs).take_while(|(ours, theirs)| ours == theirs).count();
        return Err(CanonicalTextError::NotCanonical { what, line: differ + 1 });
    }
    Ok(proof)
}
