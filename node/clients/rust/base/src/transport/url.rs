//! The address of a node, and paths below it.

use std::{fmt, rc::Rc, slice, str::FromStr};

use awc::http::Uri;
use minidlt_config::user::is_node_url;
use minidlt_protocol::types::Name;
use minidlt_proxy::Proxy;
use serde::Serialize;
use serde_json::{Value, json};

use crate::error::ClientError;

/// The root of a node's API, `https://HOST:PORT`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeUrl(Rc<str>);

impl NodeUrl {
    /// Fails if the environment names a proxy for this node in a wrong form.
    pub(crate) fn check_proxy(&self) -> Result<(), ClientError> {
        let uri: Uri = self.0.parse().map_err(|_| ClientError::Url(self.to_string()))?;
        let proxy = Proxy::of(uri.host().unwrap_or_default(), uri.port_u16().unwrap_or_default());
        proxy.map(drop).map_err(|error| ClientError::Usage(error.to_string()))
    }
}

impl FromStr for NodeUrl {
    type Err = ClientError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if is_node_url(text) && text.parse::<Uri>().is_ok() {
            Ok(Self(text.trim_end_matches('/').into()))
        } else {
            Err(ClientError::Url(text.into()))
        }
    }
}

impl fmt::Display for NodeUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The API's path of a contract's key.
pub fn key_path(contract: &Name, key: &str) -> String {
    format!("/v1/contracts/{contract}/state/{}", escaped(key))
}

/// The API's path of a record with a key.
pub fn record_path(record_type: &Name, name: &str) -> String {
    format!("/v1/records/{record_type}/{}", escaped(name))
}

/// Percent-encodes a part of a path or of a query: all bytes but letters, digits, '-' and '_'.
/// Dots, too, because a key may be '..'.
pub fn escaped(text: &str) -> String {
    let byte = |byte: u8| match byte {
        b'A'..=b'Z' | b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_' => char::from(byte).to_string(),
        other => format!("%{other:02X}"),
    };
    text.bytes().map(byte).collect()
}

/// A path with the parameters of a query. What is not set, or false, is left out. Only `private` and
/// `complete` can default to true, so they are kept.
pub fn with_query(path: &str, query: &impl Serialize) -> String {
    let mut pairs = Vec::new();
    for (name, value) in json!(query).as_object().into_iter().flatten() {
        for value in value.as_array().map_or(slice::from_ref(value), Vec::as_slice) {
            match value {
                Value::Null => {}
                Value::Bool(false) if name != "private" => {}
                Value::String(text) => pairs.push(format!("{name}={}", escaped(text))),
                other => pairs.push(format!("{name}={other}")),
            }
        }
    }
    if pairs.is_empty() { path.into() } else { format!("{path}?{}", pairs.join("&")) }
}
#[cfg(test)]
mod tests {
    use minidlt_wire::{EntryQuery, TransactionsQuery};

    use super::*;

    #[test]
    fn node_url_is_the_root_of_an_https_address() {
        assert_eq!(
            "https://localhost:3401/".parse::<NodeUrl>().unwrap().to_string(),
            "https://localhost:3401"
        );
        for bad in [
            "localhost:3401",
            "http://localhost:3401",
            "https://h/v1",
            "https://h?x=1",
            "https://u:p@h",
            "",
        ] {
            assert!(bad.parse::<NodeUrl>().is_err(), "{bad}");
        }
    }

    #[test]
    fn query_has_only_what_is_set() {
        let conditions = Some(vec!["a:eq:1 & 2".into(), "b:lt:3".into()]);
        let query = TransactionsQuery { conditions, ..Default::default() };
        assert_eq!(with_query("/t", &query), "/t?where=a%3Aeq%3A1%20%26%202&where=b%3Alt%3A3");
        assert_eq!(with_query("/e", &EntryQuery { proof: false }), "/e");
        assert_eq!(with_query("/r", &json!({"private": false})), "/r?private=false");
    }

    #[test]
    fn contract_key_is_escaped_to_one_path_segment() {
        let contract = "keeper".parse().unwrap();
        assert_eq!(
            key_path(&contract, "a/b?c%~.."),
            "/v1/contracts/keeper/state/a%2Fb%3Fc%25%7E%2E%2E"
        );
        assert_eq!(escaped("a@Org01,b-c_d"), "a%40Org01%2Cb-c_d");
    }
}
