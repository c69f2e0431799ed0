//! `minidlt private write-off`: accepts the loss of private records.

use std::{collections::BTreeSet, io::Write as _};

use minidlt_client::counted;
use minidlt_protocol::types::Hash;
use minidlt_wire::{InventoryItem, InventoryPage};
use thiserror::Error;

use crate::{failure::Failure, flags::connect::ConnectNode, say};

#[derive(Debug, Error)]
#[error(
    "{id} is not lost: {url} has it; nothing was written off. Check with minidlt status that your \
     nodes are connected"
)]
struct NotLost {
    id: Hash,
    url: String,
}

/// Accept the loss of what `minidlt private missing` lists, so that your organisation's work no
/// longer waits for them
///
/// Needs an admin. It applies to each of your organisation's nodes in user.yaml, or to --node, and
/// is logged there. It is refused if one of them has the item. Answers then count as complete
/// without these records, and new records may repeat their keys. What needs a lost secret, extract
/// or file still fails. An item that turns up later is accepted.
#[derive(Debug, clap::Args)]
pub struct WriteOff {
    #[command(flatten)]
    connect: ConnectNode,
    /// Private ids, as listed by `minidlt private missing`
    #[arg(value_name = "ID", required = true)]
    ids: Vec<Hash>,
}

impl WriteOff {
    pub async fn run(self) -> Result<(), Failure> {
        let mut session = self.connect.session()?;
        session.own_node().await?;
        let ids: BTreeSet<_> = self.ids.iter().collect();
        let mut lists = Vec::new();
        for node in &session.nodes {
            match node.is_own().await {
                Ok(true) => {
                    lists.push((node, node.select_missing(|item| ids.contains(&item.id)).await?))
                }
                Ok(false) => {}
                Err(error) => say::warn(format_args!(
                    "{error}; if that node serves your organisation, repeat this later"
                )),
            }
        }
        for item in lists.iter().flat_map(|(_, missing)| &missing.items) {
            if let Some((node, _)) = lists.iter().find(|(_, missing)| has(missing, item)) {
                return Err(Failure::failed(NotLost { id: item.id, url: node.url().to_string() }));
            }
        }
        for (node, _) in lists {
            let url = node.url();
            let written_off = node.write_off(&self.ids).await?;
            for id in self.ids.iter().filter(|id| !written_off.contains(id)) {
                say::note(format_args!("{url}: {id} is not missing"));
            }
            writeln!(
                say::out(),
                "{url}: {} written off",
                counted(written_off.len(), "private record")
            )?;
        }
        Ok(())
    }
}

/// Whether the node with this list of missing items has an item. Without a record, it cannot list
/// the attachments.
fn has(missing: &InventoryPage, item: &InventoryItem) -> bool {
    let covers = |listed: &InventoryItem| {
        listed.id == item.id && (listed.leaf == item.leaf || !listed.attachment)
    };
    missing.height >= item.height && !missing.items.iter().any(covers)
}

#[cfg(test)]
mod tests {
    use minidlt_protocol::types::Height;

    use super::*;

    #[test]
    fn node_has_what_it_knows_of_and_does_not_miss() {
        let [record, file, other_file] = [0, 1, 2].map(|leaf| {
            let mut item =
                InventoryItem::new(Hash::ZERO, Hash::from_bytes([leaf; 32]), Height::new(7));
            item.attachment = leaf > 0;
            item
        });
        let mut missing = InventoryPage::default();
        assert!(!has(&missing, &record));
        missing.height = record.height;
        missing.items = vec![file.clone()];
        assert!(has(&missing, &record) && has(&missing, &other_file) && !has(&missing, &file));
        missing.items = vec![record.clone()];
        assert!(!has(&missing, &record) && !has(&missing, &file));
    }
}
