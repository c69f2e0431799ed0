//! Takes contents from an archive. They go the way of those from other nodes: the ledger is searched
//! first, and only what it says is lacking is taken.

use minidlt_protocol::private::ContentId;

use super::{
    block_events::BlockEvents,
    exchange::{Contents, Tally, keep_fetched},
};
use crate::{LocalNode, stores::StoreError};

/// Keeps the contents that are lacking, and those that the node had for members that have moved
/// away. An expired one stays lacking, because the clock may be wrong. The running node decides
/// that.
pub fn keep_archived(node: &LocalNode<'_>, mut contents: Contents) -> Result<Tally, StoreError> {
    let head = node.ledger.head();
    let reader = BlockEvents::new(node, head.created);
    let mut events = Vec::new();
    let mut expired = Vec::new();

    for (record, _) in &contents {
        let Some(committed) = node.ledger.private_record(record)? else { continue };
        let id = ContentId { record: *record, root: committed.record.root };
        if committed.record.has_expired(node.now) {
            expired.push(*record);
        } else if committed.is_ok && !node.vault.is_held_or_lacking(&id)? {
            events.extend(reader.of_former_members(*record, &committed.record)?);
        }
    }
    if !events.is_empty() {
        node.vault.follow(head.height, &head.hash, &events)?;
    }

    contents.retain(|(record, _)| !expired.contains(record));
    Ok(Tally { expired: expired.len(), ..keep_fetched(node, contents)? })
}
