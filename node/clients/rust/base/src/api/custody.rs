//! What a copy of an organisation's private records asks of a node.

use std::time::Duration;

use minidlt_protocol::{
    private::{PrivateContent, check_root},
    types::{Hash, Height},
};
use minidlt_wire::{InventoryPage, InventoryQuery, KeptRevisions};

use crate::{
    error::ClientError,
    transport::{node::NodeClient, url::with_query},
};

/// Limit: the time for a node to give one content, or its status.
pub const ANSWER_TIME: Duration = Duration::from_secs(60);

impl NodeClient {
    /// Stops the node. Only its administrators may.
    pub async fn stop(&self) -> Result<(), ClientError> {
        self.post::<serde_json::Value>("/v1/admin/stop", "application/json", Vec::new())
            .await
            .map(drop)
    }

    /// Whether it is a node of the user's organisation.
    pub async fn is_own(&self) -> Result<bool, ClientError> {
        let is_own = async {
            self.status().await.map(drop).and(self.stranger().await).map(|it| it.is_none())
        };
        self.within(ANSWER_TIME, is_own).await
    }

    /// The node's height, which must be at least this one. Otherwise its "not found" would be taken
    /// for a purge.
    pub async fn height_from(&self, height: Height) -> Result<Height, ClientError> {
        match self.within(ANSWER_TIME, self.status()).await?.height {
            has if has < height => {
                Err(self.unreachable(format_args!("it does not have block {height} yet")))
            }
            has => Ok(has),
        }
    }

    /// A page of the private contents and documents that this node lacks. `after` is `next` of the
    /// previous page.
    pub async fn missing_contents(
        &self,
        after: Option<String>,
    ) -> Result<InventoryPage, ClientError> {
        self.inventory("/v1/private/missing", after).await
    }

    /// Returns a page of the private contents on this node's disk, for admins of its organisation.
    /// `after` is `next` of the previous page.
    pub async fn stored_contents(
        &self,
        after: Option<String>,
    ) -> Result<InventoryPage, ClientError> {
        self.inventory("/v1/private/stored", after).await
    }

    async fn inventory(
        &self,
        path: &str,
        after: Option<String>,
    ) -> Result<InventoryPage, ClientError> {
        let query = InventoryQuery { after };
        let page: InventoryPage =
            self.within(ANSWER_TIME, self.get(&with_query(path, &query))).await?;
        if page.next.is_some() && page.next <= query.after {
            return Err(self.unexpected("pages of private contents that do not end"));
        }
        Ok(page)
    }

    /// The private ids of the revisions that the user's organisation need not erase after this
    /// purge.
    pub async fn kept_revisions(&self, purge: &Hash) -> Result<Vec<Hash>, ClientError> {
        Ok(self.purged_revisions(purge).await?.keep)
    }

    /// The private ids of all revisions that a purge concerns: those that the user's organisation
    /// may keep, and those that it must erase.
    pub async fn purged_revisions(&self, purge: &Hash) -> Result<KeptRevisions, ClientError> {
        let pages = async {
            let mut all = KeptRevisions::default();
            let mut next = Some(1);
            while let Some(from) = next {
                let page: KeptRevisions =
                    self.get(&format!("/v1/transactions/{purge}/kept?from={from}")).await?;
                all.keep.extend(page.keep);
                all.erase.extend(page.erase);
                next = page.next;
            }
            Ok(all)
        };
        self.within(ANSWER_TIME, pages).await
    }

    /// The content of a private record, which must have the root that the ledger has.
    pub async fn checked_private(
        &self,
        record: &Hash,
        root: &Hash,
    ) -> Result<PrivateContent, ClientError> {
        let content = self.within(ANSWER_TIME, self.private(record)).await?.content;
        match check_root(root, &content) {
            Ok(()) => Ok(content),
            Err(_) => {
                Err(self
                    .unexpected(&format!("content that does not match private record {record}")))
            }
        }
    }
}
