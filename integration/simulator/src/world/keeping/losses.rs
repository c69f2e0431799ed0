//! The loss of a revision together with its extracts, which wiped disks alone would seldom bring
//! about.

use minidlt_protocol::private::ContentId;
use minidlt_sandbox::Result;

use crate::{
    history::BookLoss,
    model::{ContentName, Model, Org},
    world::{World, absent},
};

impl ContentName {
    fn content_id(&self) -> Option<ContentId> {
        Some(ContentId { record: self.id.parse().ok()?, root: self.root.parse().ok()? })
    }
}

impl BookLoss {
    pub fn contents(&self, model: &Model) -> Vec<ContentId> {
        let custody =
            model.record(&self.record).and_then(|record| record.current().private.as_ref());
        let Some(lost) = custody.and_then(|custody| model.decisions.entry(&custody.id)) else {
            return vec![];
        };
        let extracts = model.decisions.extracts.iter().filter(|extract| {
            self.extracts.contains(&extract.organisation)
                && extract.entries.iter().any(|entry| entry.content.id == lost.content.id)
        });
        let statements =
            extracts.flat_map(|extract| extract.replacement.iter().chain([&extract.original]));
        statements
            .map(|statement| &statement.content)
            .chain([&lost.content])
            .filter_map(ContentName::content_id)
            .collect()
    }
}

impl World {
    pub(in crate::world) fn lose_books(&mut self, loss: &BookLoss, model: &Model) -> Result<()> {
        let contents = loss.contents(model);
        if contents.is_empty() {
            return Err(absent("record of a private book"));
        }
        for (name, node) in &mut self.network.nodes {
            if loss.spared.iter().all(|spared| spared.name() != *name) {
                contents.iter().for_each(|id| node.lose(id));
                node.lose_books();
            }
        }
        self.network.catch_up()?;
        self.network.settle()
    }

    /// Whether the disk of an organisation's own node has it.
    pub fn holds(&self, node: Org, content: &ContentName) -> bool {
        let node = self.network.nodes.get(&node.name());
        node.zip(content.content_id()).is_some_and(|(node, id)| node.vault.content(&id).is_some())
    }
}
