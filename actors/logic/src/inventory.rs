//! Reads what a block changes in the [inventory](minidlt_protocol::inventory) of private contents.

use minidlt_protocol::{
    inventory::InventoryChange,
    private::PrivateContent,
    transaction::{id_of, open},
    types::{Hash, Height},
};

use crate::stores::{LedgerStore, ReadError};

/// A committed transaction that concerns private contents or has documents.
pub struct InventoryUpdate<'a> {
    pub transaction: Hash,
    pub is_ok: bool,
    pub changes: Vec<InventoryChange<'a>>,
    /// What a vault keeps for its public documents.
    pub documents: Option<PrivateContent>,
}

/// Visits the updates of a block, in order.
pub fn visit_updates<E: From<ReadError>>(
    ledger: &dyn LedgerStore,
    height: Height,
    mut visit: impl FnMut(InventoryUpdate<'_>) -> Result<(), E>,
) -> Result<(), E> {
    if let Some(block) = ledger.recent(height) {
        for one in &block.transactions {
            let changes = |is_ok| InventoryChange::of_transaction(one, is_ok);
            update_of(ledger, one.id, changes, one.documents())?.map_or(Ok(()), &mut visit)?;
        }
        return Ok(());
    }
    let block =
        ledger.block(height)?.ok_or_else(|| ReadError(format!("block {height} is missing")))?;
    for bytes in &block.transactions {
        let (signed, body) = open(bytes.as_slice())
            .map_err(|error| ReadError(format!("block {height}: {error}")))?;
        let id = id_of(&body.network, &signed.body);
        let changes = |is_ok| InventoryChange::of_body(id, &body, is_ok);
        update_of(ledger, id, changes, body.documents(|| id))?.map_or(Ok(()), &mut visit)?;
    }
    Ok(())
}

fn update_of<'a>(
    ledger: &dyn LedgerStore,
    transaction: Hash,
    changes_if: impl Fn(bool) -> Vec<InventoryChange<'a>>,
    documents: Option<PrivateContent>,
) -> Result<Option<InventoryUpdate<'a>>, ReadError> {
    // Most transactions change nothing, so their results are not read.
    let changes = changes_if(true);
    if changes.is_empty() && documents.is_none() {
        return Ok(None);
    }
    let is_ok = ledger.locate(&transaction)?.is_some_and(|located| located.outcome.is_ok());
    let changes = if is_ok { changes } else { changes_if(false) };
    Ok(Some(InventoryUpdate { transaction, is_ok, changes, documents }))
}
