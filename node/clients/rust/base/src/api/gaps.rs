//! What answers lack of private records, and the write-off of lost ones.

use minidlt_protocol::{inventory::NAMED_GAPS, types::Hash};
use minidlt_wire::{Gaps, InventoryItem, InventoryPage, WithGaps, WriteOff};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::json;

use crate::{
    error::ClientError,
    transport::node::{JSON, NodeClient},
};

#[derive(Deserialize)]
struct Omissions {
    #[serde(default)]
    gaps: Gaps,
    #[serde(default)]
    undelivered: Gaps,
}

impl NodeClient {
    pub(super) fn with_gaps<T: DeserializeOwned>(
        &self,
        body: &[u8],
    ) -> Result<WithGaps<T>, ClientError> {
        let answer = self.json(body)?;
        let Omissions { gaps, undelivered } = self.json(body)?;
        Ok(WithGaps { answer, gaps, undelivered })
    }

    pub(super) async fn get_with_gaps<T: DeserializeOwned>(
        &self,
        path: &str,
    ) -> Result<WithGaps<T>, ClientError> {
        self.read(async |node| {
            node.with_gaps(&node.answer(node.http()?.get(node.address(path)), Vec::new()).await?)
        })
        .await
    }

    /// All pages of [`Self::missing_contents`] as one, with only the wanted items.
    pub async fn select_missing(
        &self,
        is_wanted: impl Fn(&InventoryItem) -> bool,
    ) -> Result<InventoryPage, ClientError> {
        let mut all = self.missing_contents(None).await?;
        all.items.retain(&is_wanted);
        while all.next.is_some() {
            let page = self.missing_contents(all.next.take()).await?;
            all.items.extend(page.items.into_iter().filter(&is_wanted));
            all.next = page.next;
        }
        Ok(all)
    }

    /// Accepts the loss of private records, as an admin and at this node only. Returns those that
    /// it lacks.
    pub async fn write_off(&self, records: &[Hash]) -> Result<Vec<Hash>, ClientError> {
        let mut written_off = Vec::new();
        for part in records.chunks(NAMED_GAPS) {
            let body = json!(WriteOff::new(part.to_vec())).to_string().into_bytes();
            written_off
                .extend(self.post::<WriteOff>("/v1/private/write-offs", JSON, body).await?.records);
        }
        Ok(written_off)
    }
}
