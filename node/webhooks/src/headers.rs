//! The extra headers that a receiver wants, such as `Authorization`. They are secrets, so no error
//! repeats them.

use std::path::Path;

use awc::http::header::{HeaderName, HeaderValue};
use minidlt_client_base::ClientError;
use minidlt_config::read_private;

/// Limit: most bytes of a receiver's extra headers.
const MAX_HEADER_BYTES: usize = 16 << 10;

/// These would break the request's framing or its signature.
const RESERVED: [&str; 11] = [
    "connection",
    "content-encoding",
    "content-length",
    "content-type",
    "expect",
    "host",
    "transfer-encoding",
    "upgrade",
    "webhook-id",
    "webhook-signature",
    "webhook-timestamp",
];

pub type Headers = Vec<(HeaderName, HeaderValue)>;

/// Reads a file with `Name: value` on each line.
pub fn load(path: &Path) -> Result<Headers, ClientError> {
    let bytes = read_private(path).map_err(|problem| ClientError::Usage(problem.to_string()))?;
    parse(&String::from_utf8_lossy(&bytes))
        .map_err(|what| ClientError::Content { path: path.into(), what })
}

fn parse(text: &str) -> Result<Headers, String> {
    if text.len() > MAX_HEADER_BYTES {
        return Err(format!("it has more than {MAX_HEADER_BYTES} bytes; remove some headers"));
    }
    let mut headers = Headers::new();
    for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty()) {
        let (name, value) = header(line)
            .ok_or_else(|| format!("line {number} is not a header; write NAME: VALUE"))?;
        if RESERVED.contains(&name.as_str()) {
            return Err(format!(
                "line {number}: the header {name} is reserved for the sender; remove it"
            ));
        }
        if headers.iter().any(|(earlier, _)| *earlier == name) {
            return Err(format!("line {number} repeats an earlier header; remove one of them"));
        }
        headers.push((name, value));
    }
    Ok(headers)
}

fn header(line: &str) -> Option<(HeaderName, HeaderValue)> {
    let (name, value) = line.split_once(':')?;
    Some((name.parse().ok()?, value.trim().parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn webhook_headers_are_checked_and_never_shown() {
        let headers = parse("Authorization: Bearer a:b\r\n\nX-Key:7\n").unwrap();
        let pairs: Vec<_> =
            headers.iter().map(|(name, value)| (name.as_str(), value.to_str().unwrap())).collect();
        assert_eq!(pairs, [("authorization", "Bearer a:b"), ("x-key", "7")]);
        for (text, said) in [
            ("\nBearer hidden", "line 2 is not a header"),
            ("X-Key: hidden\rHost: other", "line 1 is not a header"),
            ("Webhook-Signature: hidden", "webhook-signature is reserved"),
            ("X-Key: hidden\nx-key: hidden", "line 2 repeats"),
            (&"X-Key: hidden".repeat(2_000), "more than 16384 bytes"),
        ] {
            let error = parse(text).unwrap_err();
            assert!(error.contains(said) && !error.contains("hidden"), "{error}");
        }
    }
}
