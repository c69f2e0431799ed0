//! Applies the [inventory](minidlt_protocol::inventory) to the vault, block by block, for all whom this node serves.

use minidlt_protocol::{
    block::Head,
    inventory::{InventoryChange, Purges},
    keyed::Moment,
    private::{ContentId, PrivateEdit, PrivateRecord, Purge, Share},
    tagged::{Scope, TagTable},
    transaction::open,
    types::{Hash, Height, Name, Timestamp},
};
use minidlt_services::{clock, private_records::Sources};
use minidlt_storage::{
    ledger::reader::{InventoryUpdate, ReadError},
    vault::Event,
};

use super::worker::{DiskError, Worker};

/// Most blocks that are searched at a time.
const BLOCKS_AT_ONCE: u64 = 64;
/// With so many events, no further block is added to them.
const EVENTS_AT_ONCE: usize = 16_384;
/// The progress is written down at least after so many blocks.
const WRITE_DOWN_EVERY: u64 = 1_024;

pub struct SearchProgress {
    pub reached: Height,
    /// The height up to which the progress is written down.
    pub written: Height,
    pub is_at_head: bool,
    /// The contents that these blocks give to this node.
    pub found: Vec<ContentId>,
}

impl Worker {
    fn block_at(&self, height: Height) -> Result<Option<Hash>, DiskError> {
        let network = self.reader.lineage().network_at(height);
        Ok(self.reader.outline(height)?.map(|block| block.header.hash(&network)))
    }

    /// From which height on the ledger is to be searched.
    pub fn begin(&self) -> Result<Height, DiskError> {
        let (reached, block) = self.vault.reached()?;
        // A restored ledger may be shorter, or have other blocks.
        let is_there = reached <= self.reader.head().height && (block.is_none() || block == self.block_at(reached)?);
        Ok(if is_there { reached } else { Height::GENESIS })
    }

    pub fn search(&self, from: Height, mut written: Height, head: &Head) -> Result<SearchProgress, DiskError> {
        let mut reached = from;
        if self.vault.restart_for(self.reader.registry().tenants(&self.organisation).arrivals())? {
            log::info!("hosted members have moved, so the ledger is searched again for their private records");
            (reached, written) = (Height::GENESIS, Height::GENESIS);
        }
        let mut events = Vec::new();
        if self.reader.registry().rules < PrivateRecord::SINCE {
            // Under these rules there are no private records.
            reached = head.height;
        }
        for _ in 0..BLOCKS_AT_ONCE {
            if reached >= head.height || events.len() >= EVENTS_AT_ONCE {
                break;
            }
            reached = reached.next();
            events.extend(self.events_of(reached, head)?);
        }
        let is_due = reached.get() >= written.get().saturating_add(WRITE_DOWN_EVERY);
        let written = if is_due || !events.is_empty() {
            let block = if reached == head.height { Some(head.hash) } else { self.block_at(reached)? };
            self.vault.follow(reached, &block.unwrap_or(Hash::ZERO), &events)?;
            reached
        } else {
            written
        };
        self.vault.has_searched(reached);
        let is_at_head = reached >= head.height;
        if is_at_head {
            self.forget(head.created)?;
        }
        let held = |event: &Event| if let Event::Held { id, .. } = event { Some(*id) } else { None };
        Ok(SearchProgress { reached, written, is_at_head, found: events.iter().filter_map(held).collect() })
    }

    /// Forgets contents whose time is over. `ledger` is the time of the last block that was searched.
    pub fn forget(&self, ledger: Timestamp) -> Result<(), DiskError> {
        // One wrong clock may have moved the ledger's time. Then at least this node's own must agree.
        let now = self.members.agreed_time().unwrap_or_else(|| ledger.min(clock::now()));
        self.vault.forget_expired(ledger, now)?;
        Ok(())
    }

    fn events_of(&self, height: Height, head: &Head) -> Result<Vec<Event>, DiskError> {
        let mut events = Vec::new();
        self.reader.inventory_updates(height, |update| {
            for change in &update.changes {
                events.extend(match change {
                    InventoryChange::Store(new) if change.recipients().any(|one| self.serves(one)) => {
                        self.held(new.id, &new.record, head)?
                    }
                    InventoryChange::Discard(failed) if failed.record.recipients().any(|one| self.serves(one)) => {
                        vec![Event::Purged(failed.id)]
                    }
                    InventoryChange::Store(_) | InventoryChange::Discard(_) => vec![],
                    InventoryChange::Share(share) => self.shared(&update.transaction, share, head)?,
                    InventoryChange::Purge(purge) => self.purged(purge)?,
                });
            }
            events.extend(event_of_documents(&update));
            Ok::<_, DiskError>(())
        })?;
        Ok(events)
    }

    fn held(&self, record: Hash, private: &PrivateRecord, head: &Head) -> Result<Vec<Event>, DiskError> {
        if private.until.is_some_and(|until| until < head.created) {
            return Ok(vec![]);
        }
        let hosted = private.recipients().filter(|one| **one != self.organisation && self.serves(one));
        let held = Event::Held { id: ContentId { record, root: private.root }, until: private.until };
        let mut events = Vec::from_iter(hosted.map(|to| Event::Granted { record, to: to.clone() }).chain([held]));
        // When old blocks are searched, nothing that was purged since may come back meanwhile.
        let purges = TagTable::at(&self.reader.state(), Moment::LATEST).partial_purges_of(private);
        if let Some(purges) = purges.map_err(ReadError::from)? {
            events.extend(self.erased(record, &private.holders, &private.readers, &purges));
        }
        Ok(events)
    }

    fn purged(&self, purge: &Purge) -> Result<Vec<Event>, DiskError> {
        let Some(named) = self.reader.private_record(&purge.record)? else { return Ok(vec![]) };
        let tag = named.record.keyed.as_ref().and_then(PrivateEdit::tag);
        let Some((scope, tag)) = Scope::of(&named.record).zip(tag) else {
            return Ok(vec![Event::Purged(purge.record)]);
        };
        let state = self.reader.state();
        let table = TagTable::at(&state, Moment::LATEST);
        let purges = table.purges(&scope, tag).map_err(ReadError::from)?;
        let mut events = Vec::new();
        for revision in table.revisions_from(&scope, tag, 1) {
            let (entry, holders) = revision.map_err(ReadError::from)?;
            events.extend(self.erased(entry.content().record, &holders, &entry.readers, &purges));
        }
        Ok(events)
    }

    /// What follows for one revision of a purged record.
    fn erased(&self, record: Hash, holders: &[Name], readers: &[Name], purges: &Purges) -> Vec<Event> {
        if purges.erases_everywhere(holders) {
            return vec![Event::Purged(record)];
        }
        let keeping = holders.iter().chain(readers).filter(|name| self.serves(name) && !purges.binds(name));
        let grants = keeping.map(|to| Event::Granted { record, to: to.clone() });
        grants.chain([Event::PurgedBy { record, signers: purges.signers().cloned().collect() }]).collect()
    }

    fn shared(&self, transaction: &Hash, share: &Share, head: &Head) -> Result<Vec<Event>, DiskError> {
        let Share { record, with, .. } = share.clone();
        let Some(named) = self.reader.private_record(&record)? else { return Ok(vec![]) };
        let mut events = Vec::new();
        if self.serves(&with) {
            events = self.held(record, &named.record, head)?;
            events.push(Event::Granted { record, to: with.clone() });
        }
        events.push(if self.is_countersigned(transaction)? {
            Event::Shared { record, with }
        } else {
            Event::Claimed { record, by: with }
        });
        Ok(events)
    }

    /// Whether a node of its author's organisation has signed a share. Only that says that the author may share.
    fn is_countersigned(&self, id: &Hash) -> Result<bool, DiskError> {
        let Some((_, bytes)) = self.reader.transaction(id)? else { return Ok(false) };
        let (signed, body) = open(bytes.as_slice()).map_err(|error| ReadError(format!("transaction {id}: {error}")))?;
        let registry = self.reader.registry();
        let mut endorsers = signed.endorsements.iter().map(|one| &one.endorser);
        let own = Sources::new(&self.reader, registry.clone()).of(&[body.author.organisation])?;
        Ok(endorsers.any(|one| own.contains(&one.organisation) && registry.nodes.contains_key(one)))
    }
}

/// All organisations hold documents for ever, unless their transaction has failed.
fn event_of_documents(update: &InventoryUpdate<'_>) -> Option<Event> {
    let id = ContentId { record: update.transaction, root: update.documents.as_ref()?.root().ok()? };
    Some(if update.is_ok { Event::Held { id, until: None } } else { Event::Purged(id.record) })
}
