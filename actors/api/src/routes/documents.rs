//! Finds the documents of public records, which every member may read at any node.

use actix_web::web;
use minidlt_protocol::{private::ContentId, transaction, types::Hash};
use minidlt_storage::vault::StoredFile;

use super::wait::transaction_of;
use crate::{State, blocking, server::problem::Problem};

/// Opens a document of a committed transaction. `None` if the id is that of a private record or a
/// batch.
pub async fn open(
    state: &web::Data<State>,
    id: Hash,
    name: String,
) -> Result<Option<StoredFile>, Problem> {
    let node = state.clone();
    blocking(move || {
        if transaction_of(&node, id)? != id {
            return Ok(None);
        }
        let (located, bytes) =
            node.api.ledger.transaction(&id)?.ok_or_else(|| Problem::not_committed(&id))?;
        let (_, body) = transaction::open(bytes.as_slice())
            .map_err(|error| Problem::internal(error.to_string()))?;
        if !body.operation.private_records().is_empty() {
            return Ok(None);
        }
        let content = body.documents(|| id).filter(|_| located.outcome.is_ok());
        let mut attached =
            content.iter().flat_map(|content| content.attached().unwrap_or_default());
        let Some((leaf, _)) = attached.find(|(_, one)| one.name == name) else {
            return Err(Problem::not_found(format!(
                "transaction {id} has put no document {name:?} on the ledger"
            )));
        };
        let file = node.api.vault.open_attachment(&ContentId { record: id, root: leaf })?;
        file.map(Some).ok_or_else(|| {
            Problem::not_ready(format!("this node is still getting document {name:?}"))
        })
    })
    .await
}
