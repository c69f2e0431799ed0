//! What the [inventory](minidlt_protocol::inventory) means for one node, for all whom it serves.

use std::{cell::Cell, slice};

use minidlt_protocol::{
    inventory::{Commitment, InventoryChange, Purges},
    keyed::Moment,
    private::{ContentId, PrivateEdit, PrivateRecord, Purge, Share},
    private_keyed::{Scope, TagTable},
    types::{Hash, Height, Name, Timestamp},
};

use super::hosts::{Hosts, former_host};
use crate::{
    LocalNode,
    inventory::{InventoryUpdate, visit_updates},
    stores::{Event, ReadError, StoreError, open_stored},
};

/// The registry, the state and the time are those of the last block, also while earlier ones are
/// read.
pub(super) struct BlockEvents<'a> {
    node: &'a LocalNode<'a>,
    now: Timestamp,
    /// The last transaction that this node was found to have endorsed, so that a batch is decoded
    /// once.
    last_endorsed: Cell<Option<Hash>>,
}

impl<'a> BlockEvents<'a> {
    pub fn new(node: &'a LocalNode<'a>, now: Timestamp) -> Self {
        Self { node, now, last_endorsed: None.into() }
    }

    pub fn of_block(&self, height: Height) -> Result<Vec<Event>, StoreError> {
        let mut events = Vec::new();
        visit_updates(self.node.ledger, height, |update| {
            for change in &update.changes {
                events.extend(self.of_change(&update.transaction, change)?);
            }
            events.extend(of_documents(&update));
            Ok::<_, StoreError>(())
        })?;
        Ok(events)
    }

    fn of_change(
        &self,
        transaction: &Hash,
        change: &InventoryChange<'_>,
    ) -> Result<Vec<Event>, StoreError> {
        Ok(match change {
            InventoryChange::Store(new) if change.recipients().any(|name| self.serves(name)) => {
                self.held(new.id, &new.record)?
            }
            InventoryChange::Discard(failed)
                if failed.record.recipients().any(|name| self.serves(name)) =>
            {
                vec![Event::Purged(failed.id)]
            }
            InventoryChange::Store(new) => self.left_behind(transaction, new)?,
            InventoryChange::Discard(_) => vec![],
            InventoryChange::Share(share) => self.shared(transaction, share)?,
            InventoryChange::Purge(purge) => self.purged(purge)?,
        })
    }

    fn serves(&self, organisation: &Name) -> bool {
        self.node.tenants().contains(organisation)
    }

    fn hosts_of(&self, member: &Name) -> Result<Vec<Name>, ReadError> {
        Hosts::new(self.node.ledger, self.node.registry.clone()).of(slice::from_ref(member))
    }

    fn has_moved(&self, member: &Name) -> bool {
        self.node.registry.organisations.get(member).and_then(former_host).is_some()
    }

    fn private_record(&self, id: &Hash) -> Result<Option<PrivateRecord>, ReadError> {
        Ok(self.node.ledger.private_record(id)?.map(|committed| committed.record))
    }

    fn held(&self, record: Hash, private: &PrivateRecord) -> Result<Vec<Event>, StoreError> {
        if private.has_expired(self.now) {
            return Ok(vec![]);
        }
        let hosted =
            private.recipients().filter(|name| *name != self.node.own() && self.serves(name));
        let held =
            Event::Held { id: ContentId { record, root: private.root }, until: private.until };
        let mut events: Vec<_> =
            hosted.map(|to| Event::Granted { record, to: to.clone() }).chain([held]).collect();
        // When old blocks are searched, nothing that was purged since may come back meanwhile.
        let purges = TagTable::at(&*self.node.state, Moment::LATEST).partial_purges_of(private);
        if let Some(purges) = purges? {
            events.extend(self.erased(record, &private.holders, &private.readers, &purges));
        }
        Ok(events)
    }

    /// A member may move away before its host has seen the commit of what it endorsed. That can be
    /// the only copy.
    fn left_behind(
        &self,
        transaction: &Hash,
        new: &Commitment<'_>,
    ) -> Result<Vec<Event>, StoreError> {
        let mut events = Vec::new();
        for holder in &new.record.holders {
            if self.has_moved(holder)
                && self.node.vault.holds(&new.content())?
                && self.hosts_of(holder)?.contains(self.node.own())
                && (self.last_endorsed.get() == Some(*transaction)
                    || self.is_endorsed(transaction, |_| Ok(vec![self.node.own().clone()]))?)
            {
                self.last_endorsed.set(Some(*transaction));
                events.push(Event::Granted { record: new.id, to: holder.clone() });
            }
        }
        if !events.is_empty() {
            events.extend(self.held(new.id, &new.record)?);
        }
        Ok(events)
    }

    /// The events by which a restored host takes a record of members that have moved away. It had
    /// the record while it served them, and may have the only copy.
    pub fn of_former_members(
        &self,
        record: Hash,
        private: &PrivateRecord,
    ) -> Result<Vec<Event>, StoreError> {
        let mut events = Vec::new();
        let by_shares = self.node.vault.by_shares(&record)?;
        for member in private.recipients().chain(&by_shares).filter(|name| !self.serves(name)) {
            if self.has_moved(member) && self.hosts_of(member)?.contains(self.node.own()) {
                events.push(Event::Granted { record, to: member.clone() });
            }
        }
        if !events.is_empty() {
            events.extend(self.held(record, private)?);
        }
        Ok(events)
    }

    fn purged(&self, purge: &Purge) -> Result<Vec<Event>, StoreError> {
        let Some(named) = self.private_record(&purge.record)? else { return Ok(vec![]) };
        let tag = named.keyed.as_ref().and_then(PrivateEdit::tag);
        let Some((scope, tag)) = Scope::of(&named).zip(tag) else {
            return Ok(vec![Event::Purged(purge.record)]);
        };
        let table = TagTable::at(&*self.node.state, Moment::LATEST);
        let purges = table.purges(&scope, tag)?;
        let mut events = Vec::new();
        for revision in table.revisions_from(&scope, tag, 1) {
            let (entry, holders) = revision?;
            events.extend(self.erased(entry.content().record, &holders, &entry.readers, &purges));
        }
        Ok(events)
    }

    /// What follows for one revision of a purged record.
    fn erased(
        &self,
        record: Hash,
        holders: &[Name],
        readers: &[Name],
        purges: &Purges,
    ) -> Vec<Event> {
        if purges.erases_everywhere(holders) {
            return vec![Event::Purged(record)];
        }
        let keeping =
            holders.iter().chain(readers).filter(|name| self.serves(name) && !purges.binds(name));
        let grants = keeping.map(|to| Event::Granted { record, to: to.clone() });
        grants
            .chain([Event::PurgedBy { record, signers: purges.signers().cloned().collect() }])
            .collect()
    }

    fn shared(&self, transaction: &Hash, share: &Share) -> Result<Vec<Event>, StoreError> {
        let Share { record, with, .. } = share.clone();
        let Some(named) = self.private_record(&record)? else { return Ok(vec![]) };
        let mut events = Vec::new();
        if self.serves(&with) {
            events = self.held(record, &named)?;
            events.push(Event::Granted { record, to: with.clone() });
        }
        events.push(if self.is_countersigned(transaction)? {
            Event::Shared { record, with }
        } else {
            Event::Claimed { record, by: with }
        });
        Ok(events)
    }

    /// Whether a node of its author's organisation has signed a share. Only that says that the
    /// author may share.
    fn is_countersigned(&self, id: &Hash) -> Result<bool, StoreError> {
        self.is_endorsed(id, |author| self.hosts_of(author))
    }

    /// Whether a node of certain organisations has signed a transaction. They may depend on its
    /// author's.
    fn is_endorsed(
        &self,
        id: &Hash,
        by: impl Fn(&Name) -> Result<Vec<Name>, ReadError>,
    ) -> Result<bool, StoreError> {
        let Some(committed) = self.node.state.committed(id)? else { return Ok(false) };
        let (signed, body) = open_stored(id, &committed.transaction)?;
        let mut endorsers = signed.endorsements.iter().map(|endorsement| &endorsement.endorser);
        let organisations = by(&body.author.organisation)?;
        Ok(endorsers.any(|node| {
            organisations.contains(&node.organisation)
                && self.node.registry.nodes.contains_key(node)
        }))
    }
}

/// All organisations hold documents without a term, unless their transaction has failed.
fn of_documents(update: &InventoryUpdate<'_>) -> Option<Event> {
    let id =
        ContentId { record: update.transaction, root: update.documents.as_ref()?.root().ok()? };
    Some(if update.is_ok { Event::Held { id, until: None } } else { Event::Purged(id.record) })
}
