//! An error as a node reports it.

use std::fmt;

use serde::Deserialize;

/// A problem document (RFC 9457).
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Problem {
    #[serde(rename = "type", default)]
    pub uri: String,
    #[serde(default)]
    pub title: String,
    #[serde(default)]
    pub status: u16,
    #[serde(default)]
    pub detail: String,
    /// The names of the attachments that the node lacks.
    #[serde(default)]
    pub missing: Vec<String>,
}

impl Problem {
    /// The problem of a node that answered without a problem document.
    pub fn of_status(status: u16, title: &str) -> Self {
        Self { uri: "about:blank".into(), title: title.into(), status, detail: String::new(), missing: Vec::new() }
    }

    /// The last part of its URI, such as `mempool-full`.
    pub fn kind(&self) -> &str {
        self.uri.rsplit(':').next().unwrap_or_default()
    }

    /// Whether another node may take what this one refuses: only some are gateways of the user.
    pub fn is_for_another_node(&self) -> bool {
        matches!(self.kind(), "gateway-not-permitted" | "gateway-no-holder")
    }

    /// Whether the same transaction may be accepted later.
    pub fn is_transient(&self) -> bool {
        let full = matches!(self.kind(), "mempool-full" | "user-share-full" | "far-future-transaction" | "not-ready");
        full || matches!(self.status, 429 | 502 | 503 | 504)
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.title.as_str(), self.detail.as_str()) {
            ("", "") => write!(f, "{} (status {})", self.kind(), self.status),
            (title, "") => write!(f, "{title} (status {})", self.status),
            ("", detail) => f.write_str(detail),
            (title, detail) => write!(f, "{title}: {detail}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn problem_is_one_line_and_says_if_it_is_transient() {
        let text = r#"{"type":"urn:minidlt:problem:user-share-full","title":"Share full","status":429,
                       "detail":"trader@Org01 has its whole share of the mempool waiting","extra":1}"#;
        let problem: Problem = serde_json::from_str(text).unwrap();
        assert_eq!(problem.kind(), "user-share-full");
        assert!(problem.is_transient());
        assert_eq!(problem.to_string(), "Share full: trader@Org01 has its whole share of the mempool waiting");
        assert!(!Problem::of_status(403, "Forbidden").is_transient());
        assert_eq!(Problem::of_status(403, "Forbidden").to_string(), "Forbidden (status 403)");
    }
}
