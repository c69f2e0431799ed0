//! How several commands show what nodes answer.

use minidlt_client::{api::blocks::BlockOutline, time::rfc3339};
use minidlt_protocol::types::{Hash, Height, Identity, Timestamp};
use minidlt_wire::{AnyBlock, BlockIds, StateValue};
use serde::Serialize;
use serde_json::json;

use crate::say::one_line;

pub fn block_line(block: &BlockOutline) -> String {
    match block {
        AnyBlock::Block(block) => {
            line(block.height, block.hash, block.content.len(), Some(&block.proposer), block.created)
        }
        AnyBlock::Genesis(block) => line(block.height, block.hash, block.content.len(), None, block.created),
    }
}

pub fn ids_line(block: &BlockIds) -> String {
    line(block.height, block.hash, block.ids.len(), block.proposer.as_ref(), block.created)
}

fn line(height: Height, hash: Hash, transactions: usize, proposer: Option<&Identity>, created: Timestamp) -> String {
    let proposer = proposer.map_or_else(|| "genesis".into(), Identity::to_string);
    format!("{height:>8}  {hash}  {transactions:>5} transactions  {proposer}  {}", rfc3339(created))
}

/// The value of a contract's key, on one line.
pub fn value_text(value: &StateValue) -> String {
    match value {
        StateValue::Text(text) => one_line(text),
        StateValue::Base64(text) => format!("base64:{text}"),
        StateValue::Removed(_) => "(removed)".into(),
    }
}

/// The word that the API has for a variant.
pub fn word(variant: impl Serialize) -> String {
    json!(variant).as_str().unwrap_or_default().into()
}
