//! Members and policies as a node knows them at its head. They are not certified yet, but a change is based on them.

use minidlt_protocol::registry::EntryKey;
use serde_json::Value;

use crate::{error::ClientError, transport::node::NodeClient};

/// An entry, if it exists.
pub async fn find(node: &NodeClient, key: &EntryKey) -> Result<Option<Value>, ClientError> {
    let entries = node.entries(key.collection()).await?;
    Ok(entries.into_iter().find(|entry| name_of(entry) == key.name()))
}

/// The revision of an entry that must exist, which is the number of its changes. A new change must name it.
pub async fn revision(node: &NodeClient, key: &EntryKey) -> Result<u64, ClientError> {
    let missing = || ClientError::NoEntry { url: node.url().to_string(), key: key.clone() };
    let entry = find(node, key).await?.ok_or_else(missing)?;
    Ok(entry["revision"].as_u64().unwrap_or_default())
}

/// `NAME@ORGANISATION` for users and nodes, the name for all other entries.
fn name_of(entry: &Value) -> String {
    let name = entry["name"].as_str().unwrap_or_default();
    entry["organisation"].as_str().map_or_else(|| name.into(), |organisation| format!("{name}@{organisation}"))
}

/// The revision of an entry; `None` if it does not exist.
pub async fn revision_if_there(node: &NodeClient, key: &EntryKey) -> Result<Option<u64>, ClientError> {
    let entry = find(node, key).await?;
    Ok(entry.map(|entry| entry["revision"].as_u64().unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn entry_names_match_their_keys() {
        assert_eq!(name_of(&json!({"name": "a", "organisation": "Org01", "roles": []})), "a@Org01");
        assert_eq!(name_of(&json!({"name": "Org01", "ca": "…"})), "Org01");
    }
}
