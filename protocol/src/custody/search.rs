//! Applies the [inventory](crate::inventory) to one node, for all whom it serves.

use std::cell::Cell;

use super::{event::Event, hosts::former_host};
use crate::{
    inventory::{Commitment, InventoryChange, Purges},
    keyed::Moment,
    private::{ContentId, PrivateEdit, PrivateRecord, Purge, Share},
    private_keyed::{Scope, TagTable},
    registry::Registry,
    state::{RecordReader, StateError},
    transaction::open,
    types::{Hash, Name, Timestamp},
};

/// What a search looks up in earlier blocks.
pub trait LedgerHistory {
    fn private_record(&self, id: &Hash) -> Result<Option<PrivateRecord>, StateError>;

    /// See [`hosts_of`](super::hosts_of).
    fn hosts_of(&self, member: &Name) -> Result<Vec<Name>, StateError>;
}

/// The registry, the state and the time are those of the last block, also while earlier ones are
/// searched.
pub struct Search<'a> {
    pub own: &'a Name,
    pub registry: &'a Registry,
    pub state: &'a dyn RecordReader,
    pub history: &'a dyn LedgerHistory,
    /// Whether the vault has a content, committed or not.
    pub is_here: &'a dyn Fn(&ContentId) -> Result<bool, StateError>,
    pub now: Timestamp,
    /// The last transaction that this node was found to have endorsed, so that a batch is decoded
    /// once.
    pub last_endorsed: Cell<Option<Hash>>,
}

impl Search<'_> {
    pub fn events(
        &self,
        transaction: &Hash,
        change: &InventoryChange<'_>,
    ) -> Result<Vec<Event>, StateError> {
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
        self.registry.tenants(self.own).contains(organisation)
    }

    fn held(&self, record: Hash, private: &PrivateRecord) -> Result<Vec<Event>, StateError> {
        if private.has_expired(self.now) {
            return Ok(vec![]);
        }
        let hosted = private.recipients().filter(|name| *name != self.own && self.serves(name));
        let held =
            Event::Held { id: ContentId { record, root: private.root }, until: private.until };
        let mut events: Vec<_> =
            hosted.map(|to| Event::Granted { record, to: to.clone() }).chain([held]).collect();
        // When old blocks are searched, nothing that was purged since may come back meanwhile.
        let purges = TagTable::at(self.state, Moment::LATEST).partial_purges_of(private);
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
    ) -> Result<Vec<Event>, StateError> {
        let mut events = Vec::new();
        for holder in &new.record.holders {
            if self.registry.organisations.get(holder).and_then(former_host).is_some()
                && (self.is_here)(&new.content())?
                && self.history.hosts_of(holder)?.contains(self.own)
                && (self.last_endorsed.get() == Some(*transaction)
                    || self.is_endorsed(transaction, |_| Ok(vec![self.own.clone()]))?)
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
    /// the record while it served them, and may have the only copy. `by_shares` are those who got
    /// the record later.
    pub fn of_former_members(
        &self,
        record: Hash,
        private: &PrivateRecord,
        by_shares: &[Name],
    ) -> Result<Vec<Event>, StateError> {
        let mut events = Vec::new();
        for member in private.recipients().chain(by_shares).filter(|name| !self.serves(name)) {
            if self.registry.organisations.get(member).and_then(former_host).is_some()
                && self.history.hosts_of(member)?.contains(self.own)
            {
                events.push(Event::Granted { record, to: member.clone() });
            }
        }
        if !events.is_empty() {
            events.extend(self.held(record, private)?);
        }
        Ok(events)
    }

    fn purged(&self, purge: &Purge) -> Result<Vec<Event>, StateError> {
        let Some(named) = self.history.private_record(&purge.record)? else { return Ok(vec![]) };
        let tag = named.keyed.as_ref().and_then(PrivateEdit::tag);
        let Some((scope, tag)) = Scope::of(&named).zip(tag) else {
            return Ok(vec![Event::Purged(purge.record)]);
        };
        let table = TagTable::at(self.state, Moment::LATEST);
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

    fn shared(&self, transaction: &Hash, share: &Share) -> Result<Vec<Event>, StateError> {
        let Share { record, with, .. } = share.clone();
        let Some(named) = self.history.private_record(&record)? else { return Ok(vec![]) };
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
    fn is_countersigned(&self, id: &Hash) -> Result<bool, StateError> {
        self.is_endorsed(id, |author| self.history.hosts_of(author))
    }

    /// Whether a node of certain organisations has signed a transaction. They may depend on its
    /// author's.
    fn is_endorsed(
        &self,
        id: &Hash,
        by: impl Fn(&Name) -> Result<Vec<Name>, StateError>,
    ) -> Result<bool, StateError> {
        let Some(committed) = self.state.committed(id)? else { return Ok(false) };
        let (signed, body) = open(committed.transaction.as_slice())
            .map_err(|error| StateError(format!("transaction {id}: {error}")))?;
        let mut endorsers = signed.endorsements.iter().map(|endorsement| &endorsement.endorser);
        let organisations = by(&body.author.organisation)?;
        Ok(endorsers.any(|node| {
            organisations.contains(&node.organisation) && self.registry.nodes.contains_key(node)
        }))
    }
}
