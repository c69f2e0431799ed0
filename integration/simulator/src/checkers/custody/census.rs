//! The model's items beside the nodes that should have them.

use minidlt_protocol::private::ContentId;
use minidlt_sandbox::Node;

use crate::{
    model::{Item, ItemKind, Model, Org},
    world::World,
};

pub struct Census<'a> {
    pub world: &'a World,
    pub model: &'a Model,
    pub ids: &'a [ContentId],
    /// The connected nodes. Others may be behind.
    pub sites: Vec<Site<'a>>,
    now_millis: u64,
}

pub struct Site<'a> {
    pub owner: Org,
    pub node: &'a Node,
    /// Those whom it serves now.
    pub members: Vec<Org>,
}

impl<'a> Census<'a> {
    pub fn new(world: &'a World, model: &'a Model, ids: &'a [ContentId]) -> Self {
        let connected =
            world.network.nodes.values().filter(|node| world.network.is_connected(node));
        let sites = connected.filter_map(|node| {
            let owner = Org::of(node.identity.organisation.as_str())?;
            let served = model.hosts.iter().filter(|(_, host)| **host == owner);
            Some(Site { owner, node, members: served.map(|(member, _)| *member).collect() })
        });
        Self { world, model, ids, sites: sites.collect(), now_millis: world.network.now.millis() }
    }

    pub fn item(&self, position: usize) -> &'a Item {
        &self.model.inventory.items[position]
    }

    /// Each member with its node.
    pub fn members(&self) -> impl Iterator<Item = (Org, &Site<'a>)> {
        self.sites.iter().flat_map(|site| site.members.iter().map(move |member| (*member, site)))
    }

    pub fn site_of(&self, member: Org) -> Option<&Site<'a>> {
        self.sites.iter().find(|site| site.members.contains(&member))
    }

    pub fn is_for(&self, position: usize, member: Org) -> bool {
        self.item(position).is_for(member, self.now_millis)
    }

    pub fn is_owed(&self, position: usize, site: &Site<'_>) -> bool {
        site.members.iter().any(|member| self.is_for(position, *member))
    }

    pub fn has(&self, position: usize, site: &Site<'_>) -> bool {
        site.node.vault.content(&self.ids[position]).is_some()
    }

    pub fn lacks(&self, position: usize, member: Org) -> bool {
        self.is_for(position, member)
            && self.site_of(member).is_some_and(|site| !self.has(position, site))
    }

    /// Whether the node lacks an item that it has accepted for the member, and still waits for it.
    pub fn is_loss(&self, position: usize, member: Org) -> bool {
        self.lacks(position, member)
            && !self.item(position).readers.contains(&member)
            && !self.is_written_off(position, member)
    }

    /// Whether the member's node lacks anything.
    pub fn has_losses(&self, member: Org) -> bool {
        self.site_of(member).is_some_and(|site| !site.node.vault.lacking().is_empty())
    }

    pub fn is_written_off(&self, position: usize, member: Org) -> bool {
        self.site_of(member).is_some_and(|site| {
            site.node.vault.is_written_off(&self.ids[position].record, &member.name())
        })
    }

    pub fn describe(&self, position: usize, at: Org) -> String {
        format!("{} at {at}", describe(self.item(position), self.model))
    }
}

pub fn describe(item: &Item, model: &Model) -> String {
    match &item.kind {
        ItemKind::Revision { record, revision } => {
            format!("revision {} of {}", revision + 1, model.records[*record].name)
        }
        ItemKind::Secret { record_type } => {
            format!("the secret of {:?} for {record_type}", item.holders)
        }
        ItemKind::Extract { book, party, .. } => format!("an extract of {book} for {party}"),
        ItemKind::Memo { number } => format!("memo {}", number.unwrap_or_default()),
    }
}
