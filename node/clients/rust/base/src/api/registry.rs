//! Reads all members and definitions, to judge a change before it is signed.

use minidlt_protocol::{
    registry::{Entry, Registry},
    vote::ConsensusMode,
};

use super::record_types::existing_type;
use crate::{error::ClientError, transport::node::NodeClient};

impl NodeClient {
    /// The registry as this node tells it, without contracts and earlier versions of types.
    pub async fn registry(&self, mode: ConsensusMode) -> Result<Registry, ClientError> {
        let rules = self.status().await?.rules.version;
        let mut entries: Vec<_> =
            self.organisations().await?.into_iter().map(Entry::Organisation).collect();
        entries.extend(self.nodes().await?.into_iter().map(Entry::Node));
        entries.extend(self.users().await?.into_iter().map(Entry::User));
        entries.extend(
            self.policies().await?.into_iter().map(|named| Entry::Policy(named.name, named.entry)),
        );
        let books = self.books().await?.books;
        entries.extend(books.into_iter().map(|named| Entry::Book(named.name, named.entry)));
        for listed in self.record_types().await? {
            let record_type = existing_type(self, &listed.name).await?;
            entries.push(Entry::RecordType(listed.name, record_type));
        }
        let mut registry = Registry::new(mode, entries);
        registry.rules = rules;
        Ok(registry)
    }
}
