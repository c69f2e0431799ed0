//! Lists and saves the documents of a transaction, checked against its receipt.

use std::path::{Path, PathBuf};

use minidlt_protocol::{private::Attachment, receipt::Receipt, types::Hash};

use super::receipts;
use crate::{
    api::documents::{TIMEOUT, from_any},
    error::ClientError,
    session::Session,
    transport::node::NodeClient,
};

impl Session {
    /// The documents of a committed transaction as its author signed them, by its receipt.
    pub async fn documents(&self, id: &Hash) -> Result<Vec<Attachment>, ClientError> {
        let node = self.clone().into_node().await?;
        let genesis = &self.user.genesis;
        let text =
            receipts::fetch(&node, id, genesis, receipts::Expectation::Nothing, TIMEOUT).await;
        let text = text.map_err(|error| receipts::not_found(error, id))?;
        let bad = |reason| ClientError::BadReceipt {
            url: node.url().to_string(),
            id: *id,
            reason: Box::new(reason),
        };
        let receipt = Receipt::from_text(&text).map_err(bad)?;
        if !receipt.result.is_ok() {
            return Err(ClientError::Usage(format!(
                "transaction {id} failed, so no node keeps documents of it"
            )));
        }
        Ok(receipt
            .verify(genesis)
            .map_err(bad)?
            .documents()
            .map(|content| content.attachments)
            .unwrap_or_default())
    }

    /// Writes a document to a new file in this directory, if it has this size and digest. Returns
    /// the file's path.
    pub async fn save_document(
        &self,
        id: &Hash,
        document: &Attachment,
        directory: &Path,
    ) -> Result<PathBuf, ClientError> {
        from_any(&self.nodes, async |node: &NodeClient| {
            node.fetch_attachment(id, document, directory).await
        })
        .await
    }
}
