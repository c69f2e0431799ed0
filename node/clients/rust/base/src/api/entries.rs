//! The registry as a node knows it at its head. That is not certified yet, but a change is based on
//! it.

use awc::http::StatusCode;
use minidlt_protocol::{
    contract::Contract,
    registry::{EntryKey, Node, Organisation, PolicyEntry, User},
    types::{Identity, Name},
};
use minidlt_wire::{AtHeight, Changes, HistoryQuery, ListedRecordType, NamedEntry};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::Value;

use crate::{
    error::ClientError,
    transport::{node::NodeClient, url::with_query},
};

/// Ignores the members that a newer node adds to an entry. The ledger's own types would refuse
/// them.
#[derive(Deserialize)]
struct Lenient<T> {
    #[serde(flatten)]
    entry: T,
}

/// What the entries of all lists have.
#[derive(Deserialize)]
struct Label {
    name: String,
    organisation: Option<String>,
    #[serde(default)]
    revision: u64,
}

impl Label {
    fn is_of(&self, key: &EntryKey) -> bool {
        key.name()
            == self
                .organisation
                .as_ref()
                .map_or_else(|| self.name.clone(), |of| format!("{}@{of}", self.name))
    }
}

impl NodeClient {
    pub async fn users(&self) -> Result<Vec<User>, ClientError> {
        self.list("users").await
    }

    pub async fn nodes(&self) -> Result<Vec<Node>, ClientError> {
        self.list("nodes").await
    }

    pub async fn organisations(&self) -> Result<Vec<Organisation>, ClientError> {
        self.list("organisations").await
    }

    /// The policies that were set.
    pub async fn policies(&self) -> Result<Vec<NamedEntry<PolicyEntry>>, ClientError> {
        self.list("policies").await
    }

    pub async fn record_types(&self) -> Result<Vec<ListedRecordType>, ClientError> {
        self.list("record-types").await
    }

    pub async fn contracts(&self) -> Result<Vec<NamedEntry<Contract>>, ClientError> {
        self.list("contracts").await
    }

    pub async fn user(&self, user: &Identity) -> Result<Option<User>, ClientError> {
        self.entry(&EntryKey::User(user.clone())).await
    }

    /// A record type without its schema.
    pub async fn listed_type(&self, name: &Name) -> Result<Option<ListedRecordType>, ClientError> {
        self.entry(&EntryKey::RecordType(name.clone())).await
    }

    pub async fn contract(&self, name: &Name) -> Result<Option<Contract>, ClientError> {
        self.entry(&EntryKey::Contract(name.clone())).await
    }

    /// The number of an entry's changes, which a new change must name; `None` if it does not exist.
    pub async fn revision(&self, key: &EntryKey) -> Result<Option<u64>, ClientError> {
        Ok(self.entry::<Label>(key).await?.map(|label| label.revision))
    }

    /// An entry of a list as the node gives it, if it exists.
    pub async fn raw_entry(&self, key: &EntryKey) -> Result<Option<Value>, ClientError> {
        let entries = self.raw_list(key.collection()).await?;
        Ok(entries
            .into_iter()
            .find(|entry| Label::deserialize(entry).is_ok_and(|label| label.is_of(key))))
    }

    /// An entry of the state that the head's header certifies, without the proof; `None` if there
    /// is none.
    pub async fn certified(&self, key: &EntryKey) -> Result<Option<Value>, ClientError> {
        match self.get(&format!("/v1/{}/{}", key.collection(), key.name())).await {
            Ok(AtHeight { value, .. }) => Ok(Some(value)),
            Err(ClientError::Refused { problem, .. })
                if problem.status == StatusCode::NOT_FOUND.as_u16() =>
            {
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    /// A page of an entry's changes.
    pub async fn history(
        &self,
        key: &EntryKey,
        query: &HistoryQuery,
    ) -> Result<Changes<Value>, ClientError> {
        self.get(&with_query(&format!("/v1/{}/{}/history", key.collection(), key.name()), query))
            .await
    }

    async fn entry<T: DeserializeOwned>(&self, key: &EntryKey) -> Result<Option<T>, ClientError> {
        self.raw_entry(key).await?.map(|entry| self.typed(entry)).transpose()
    }

    async fn list<T: DeserializeOwned>(&self, collection: &str) -> Result<Vec<T>, ClientError> {
        self.raw_list(collection).await?.into_iter().map(|entry| self.typed(entry)).collect()
    }

    /// A list is the one member of its answer, and has the name of its path.
    pub(crate) async fn raw_list(&self, collection: &str) -> Result<Vec<Value>, ClientError> {
        let mut answer: Value = self.get(&format!("/v1/{collection}")).await?;
        match answer.get_mut(collection.replace('-', "_")).map(Value::take) {
            Some(Value::Array(entries)) => Ok(entries),
            _ => Err(self.unexpected(&format!("no list of {collection}"))),
        }
    }

    fn typed<T: DeserializeOwned>(&self, entry: Value) -> Result<T, ClientError> {
        let read = serde_json::from_value(entry).map(|Lenient { entry }| entry);
        read.map_err(|error| self.unexpected(&error.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{fixture::genesis, mock_node::node_at};

    #[test]
    fn entry_of_a_newer_node_is_found_and_read() {
        let user = genesis().users.remove(0);
        let mut entry = json!(user);
        entry["nickname"] = "T".into();
        let is_of = |key: &str| Label::deserialize(&entry).unwrap().is_of(&key.parse().unwrap());
        assert!(
            is_of("user/trader@Org01") && !is_of("user/trader@Org02") && !is_of("policy/trader")
        );
        assert_eq!(node_at(1).typed::<User>(entry).unwrap(), user);
    }
}
