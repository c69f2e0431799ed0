//! Fetches state proofs, and keeps only those that verify and are of the requested key.

use std::{fmt, str::FromStr, time::Duration};

use minidlt_protocol::{
    codec,
    contract::{is_key, state_key},
    genesis::Genesis,
    receipt::HeaderError,
    registry::{EntryKey, InvalidEntryKey, RecordType, decode_version, version_key},
    state_proof::{MAX_VALUE_BYTES, StateProof, StateProofError},
    types::Name,
};
use minidlt_wire::EntryQuery;
use serde::de::DeserializeOwned;
use thiserror::Error;

use crate::{
    error::ClientError,
    transport::{
        node::NodeClient,
        url::{key_path, with_query},
    },
};

/// Limit: the time for the proof of an entry. Then another node is asked.
pub(super) const ENTRY_TIME: Duration = Duration::from_secs(30);

/// A key of the state that nodes prove.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StateKey {
    Entry(EntryKey),
    /// A key of a contract's state.
    OfContract {
        contract: Name,
        key: String,
    },
}

/// Text that does not name a key.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{0}, or state/CONTRACT/KEY")]
pub struct InvalidStateKey(#[from] InvalidEntryKey);

impl FromStr for StateKey {
    type Err = InvalidStateKey;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let of_contract = text.strip_prefix("state/").and_then(|rest| rest.split_once('/'));
        match of_contract.and_then(|(name, key)| Some((name.parse().ok()?, key))) {
            Some((contract, key)) if is_key(key.as_bytes()) => {
                Ok(Self::OfContract { contract, key: key.to_owned() })
            }
            _ => Ok(Self::Entry(text.parse()?)),
        }
    }
}

impl fmt::Display for StateKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Entry(key) => key.fmt(f),
            Self::OfContract { contract, key } => f.write_str(&state_key(contract, key)),
        }
    }
}

impl StateKey {
    fn path(&self) -> String {
        match self {
            Self::Entry(key) => format!("/v1/{}/{}", key.collection(), key.name()),
            Self::OfContract { contract, key } => key_path(contract, key),
        }
    }
}

/// Fetches the proof of an entry's current value, and checks it as `verify-receipt` does.
pub async fn fetch(
    node: &NodeClient,
    key: &StateKey,
    genesis: &Genesis,
) -> Result<String, ClientError> {
    fetch_at(node, &key.path(), &key.to_string(), genesis).await
}

async fn fetch_at(
    node: &NodeClient,
    path: &str,
    key: &str,
    genesis: &Genesis,
) -> Result<String, ClientError> {
    let bad = |reason| ClientError::BadStateProof {
        url: node.url().to_string(),
        key: key.to_string(),
        reason: Box::new(reason),
    };
    let text = node.text(&with_query(path, &EntryQuery { proof: true }), "a state proof").await?;
    check_key(&text, key, genesis).map(|()| text).map_err(bad)
}

/// An entry of the registry, as a node proves it. An error if it proves that there is none.
pub async fn entry<T: DeserializeOwned>(
    node: &NodeClient,
    key: &EntryKey,
    genesis: &Genesis,
) -> Result<T, ClientError> {
    let text = node.within(ENTRY_TIME, fetch(node, &StateKey::Entry(key.clone()), genesis)).await?;
    let value = StateProof::from_text(&text).ok().and_then(|proof| proof.proven.value);
    let value = value
        .ok_or_else(|| ClientError::NoEntry { url: node.url().to_string(), key: key.clone() })?;
    codec::decode(&value.0, MAX_VALUE_BYTES)
        .map_err(|error| node.unexpected(&format!("{key}: {error}")))
}

/// Returns an entry of the registry from the first node that proves it.
pub async fn entry_from_any<T: DeserializeOwned>(
    nodes: &[NodeClient],
    key: &EntryKey,
    genesis: &Genesis,
) -> Result<T, ClientError> {
    let mut last = ClientError::no_node();
    for node in nodes {
        match entry(node, key, genesis).await {
            Ok(found) => return Ok(found),
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// The definition that applies to records of a version, as a node proves it.
pub async fn type_version(
    node: &NodeClient,
    name: &Name,
    version: u64,
    genesis: &Genesis,
) -> Result<RecordType, ClientError> {
    let unreadable = |error: &dyn fmt::Display| node.unexpected(&format!("type {name}: {error}"));
    let prove = async |path: String, key: String| -> Result<_, ClientError> {
        let text = node.within(ENTRY_TIME, fetch_at(node, &path, &key, genesis)).await?;
        let proof = StateProof::from_text(&text).map_err(|error| unreadable(&error))?;
        Ok((proof.proven.value, proof.header.header))
    };
    let outdated =
        || node.unexpected(&format!("a state from before version {version} of type {name}"));
    let key = StateKey::Entry(EntryKey::RecordType(name.clone()));
    let (current, known) = prove(key.path(), key.to_string()).await?;
    let current: RecordType = codec::decode(&current.ok_or_else(outdated)?.0, MAX_VALUE_BYTES)
        .map_err(|error| unreadable(&error))?;
    if current.terms < version {
        return Err(outdated());
    }
    // Version 4 of the rules kept no definitions. The first one that is kept applies instead.
    for kept in (version..current.terms).take_while(|_| known.rules.has_type_versions()) {
        match prove(format!("{}/versions/{kept}", key.path()), version_key(name, kept)).await? {
            (Some(found), _) => {
                return decode_version(&found.0).map_err(|error| unreadable(&error));
            }
            (None, header) if header.height < known.height => return Err(outdated()),
            (None, _) => {}
        }
    }
    Ok(current)
}

fn check_key(text: &str, key: &str, genesis: &Genesis) -> Result<(), StateProofError> {
    let proof = StateProof::from_text(text)?;
    let expected = key.to_string();
    if proof.proven.key != expected {
        return Err(HeaderError::Mismatch {
            what: "proven.key",
            found: proof.proven.key,
            expected,
        }
        .into());
    }
    proof.verify(genesis).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::pinned;

    fn check(text: &str, key: &StateKey, genesis: &Genesis) -> Result<(), StateProofError> {
        check_key(text, &key.to_string(), genesis)
    }

    #[test]
    fn contract_keys_are_named_as_in_the_state() {
        let key: StateKey = "state/keeper/a/b".parse().unwrap();
        assert_eq!(
            key,
            StateKey::OfContract { contract: "keeper".parse().unwrap(), key: "a/b".into() }
        );
        assert_eq!(
            (key.to_string().as_str(), key.path().as_str()),
            ("state/keeper/a/b", "/v1/contracts/keeper/state/a%2Fb")
        );
        assert_eq!("contract/keeper".parse::<StateKey>().unwrap().path(), "/v1/contracts/keeper");
        for bad in ["state/keeper", "state/keeper/", "state//a", "state/keeper/a b"] {
            assert!(bad.parse::<StateKey>().is_err(), "{bad}");
        }
    }

    #[test]
    fn state_proof_of_another_key_is_refused() {
        let (genesis, [presence, absence]) = pinned();
        let [policy, nobody] =
            ["policy/orderers", "user/nobody@Org01"].map(|key| key.parse().unwrap());
        assert_eq!(check(&presence, &policy, &genesis), Ok(()));
        assert_eq!(check(&absence, &nobody, &genesis), Ok(()));
        let said = check(&absence, &"user/trader@Org01".parse().unwrap(), &genesis)
            .unwrap_err()
            .to_string();
        assert_eq!(said, "proven.key: user/nobody@Org01, expected user/trader@Org01");
        let said = check(&presence.replacen("\"round\": 0", "\"round\": 1", 1), &policy, &genesis)
            .unwrap_err();
        assert!(said.to_string().starts_with("header.hash: "), "{said}");
    }
}
