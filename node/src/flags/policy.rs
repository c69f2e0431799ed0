//! Flags that take a policy.

use std::path::Path;

use minidlt_client::{ClientError, files::read_text};
use minidlt_protocol::registry::Policy;

const MAX_POLICY_BYTES: usize = 64 << 10;

/// Parses a policy, which is given as JSON or as a file with it.
pub fn parse(given: &str) -> Result<Policy, ClientError> {
    let wrong = |error: serde_json::Error| format!("not a policy: {error}");
    if given.trim_start().starts_with('{') {
        return serde_json::from_str(given).map_err(|error| ClientError::Usage(wrong(error)));
    }
    let path = Path::new(given);
    let text = read_text(path, MAX_POLICY_BYTES)?;
    serde_json::from_str(&text)
        .map_err(|error| ClientError::Content { path: path.into(), what: wrong(error) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn policy_is_read_from_json_or_a_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("policy.json");
        std::fs::write(&path, r#"{"majority": "admin"}"#).unwrap();
        let expected = minidlt_protocol::registry::default_policy();
        assert_eq!(parse(r#" {"majority": "admin"}"#).unwrap(), expected);
        assert_eq!(parse(path.to_str().unwrap()).unwrap(), expected);
        assert!(parse("{}").unwrap_err().to_string().starts_with("not a policy: "));
        std::fs::write(&path, "[]").unwrap();
        assert!(
            parse(path.to_str().unwrap())
                .unwrap_err()
                .to_string()
                .contains("policy.json: not a policy: ")
        );
    }
}
