//! Finds the types in which users of an organisation have signed private records.

use std::time::Duration;

use minidlt_protocol::{
    comparison::SignedTypes,
    types::{Height, Name},
};
use tokio::time::timeout;

use super::{
    Index, IndexError, Progress,
    query::{Attribute, signer_name},
};

impl Index {
    /// Returns these types as of the head. `None` if the index is far behind, and does not catch up
    /// within `most`.
    pub async fn signed_types(
        &self,
        organisation: &Name,
        most: Duration,
    ) -> Result<Option<SignedTypes>, IndexError> {
        let head = self.chain.head();
        if let Some(signed) = self.signed_types_at(head, organisation)? {
            return Ok(Some(signed));
        }

        let mut progress = self.progress.clone();
        let has_ended = |progress: &Progress| progress.height >= head || progress.failed.is_some();
        self.asked.notify_one();
        let _is_in_time = timeout(most, progress.wait_for(has_ended)).await.is_ok();
        self.signed_types_at(head, organisation)
    }

    /// Reads the blocks that are not indexed yet from memory, so that a request need not wait for
    /// the indexer. `None` if one of them is not there.
    fn signed_types_at(
        &self,
        head: Height,
        organisation: &Name,
    ) -> Result<Option<SignedTypes>, IndexError> {
        let mut height = self.progress.borrow().height;
        let registry = self.chain.registry();
        let mut signed = SignedTypes::default();

        while height < head {
            height = height.next();
            let Some(block) = self.chain.recent(height) else { return Ok(None) };
            for transaction in &block.transactions {
                signed.add(transaction, organisation, &registry);
            }
        }

        for record_type in registry.record_types.keys().map(Some).chain([None]) {
            let name = signer_name(organisation, record_type);
            if self.table.has_trait(Attribute::PrivateSigner, &name)? {
                signed.0.insert(record_type.cloned());
            }
        }
        Ok(Some(signed))
    }
}
