//! Why a document is refused.

use std::{error, fmt};

/// Most characters of a document's text in a message.
const QUOTED_CHARS: usize = 100;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DocumentError {
    /// The file, the place in it, the cause, and what to do.
    pub message: String,
    /// If a party is unknown, an identifier by which the table could name it.
    pub unknown_party: Option<String>,
}

impl DocumentError {
    pub(crate) fn new(what: impl Into<String>) -> Self {
        Self { message: what.into(), unknown_party: None }
    }

    pub(crate) fn in_file(self, file: &str) -> Self {
        Self { message: format!("{file}: {}", self.message), ..self }
    }
}

impl fmt::Display for DocumentError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl error::Error for DocumentError {}

/// A document's text, short and on one line.
pub fn excerpt(text: &str) -> String {
    let mut letters = text.chars().map(|letter| if letter.is_control() { ' ' } else { letter });
    let mut excerpt: String = letters.by_ref().take(QUOTED_CHARS).collect();
    excerpt.extend(letters.next().map(|_| '…'));
    excerpt
}

pub fn quoted(text: &str) -> String {
    format!("{:?}", excerpt(text))
}
