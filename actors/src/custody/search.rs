//! Applies the [inventory](minidlt_protocol::inventory) to the vault, block by block, for all whom
//! this node serves.

use minidlt_protocol::{
    block::Head,
    custody::{LedgerHistory, Search},
    private::{ContentId, PrivateRecord},
    state::StateError,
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
/// The progress is written down at least after so many blocks. A node that starts is not ready
/// before it has searched the later ones again.
const WRITE_DOWN_EVERY: u64 = 32;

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
        let is_there = reached <= self.reader.head().height
            && (block.is_none() || block == self.block_at(reached)?);
        Ok(if is_there { reached } else { Height::GENESIS })
    }

    pub fn search(
        &self,
        from: Height,
        mut written: Height,
        head: &Head,
    ) -> Result<SearchProgress, DiskError> {
        let mut reached = from;
        if self.vault.restart_for(self.reader.registry().tenants(&self.organisation).arrivals())? {
            log::info!(
                "hosted members have moved, so the ledger is searched again for their private \
                 records"
            );
            reached = Height::GENESIS;
            written = Height::GENESIS;
        }
        let mut events = Vec::new();
        if !self.reader.registry().rules.has_private_records() {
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
            let block =
                if reached == head.height { Some(head.hash) } else { self.block_at(reached)? };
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
        let held =
            |event: &Event| if let Event::Held { id, .. } = event { Some(*id) } else { None };
        Ok(SearchProgress {
            reached,
            written,
            is_at_head,
            found: events.iter().filter_map(held).collect(),
        })
    }

    /// Forgets contents whose time is over. `ledger` is the time of the last block that was
    /// searched.
    pub fn forget(&self, ledger: Timestamp) -> Result<(), DiskError> {
        self.vault.forget_expired(ledger, self.time_for_terms(ledger))?;
        Ok(())
    }

    /// The time by which records expire.
    pub(super) fn time_for_terms(&self, ledger: Timestamp) -> Timestamp {
        // One wrong clock may have moved the ledger's time. Then at least this node's own must
        // agree.
        self.members.agreed_time().unwrap_or_else(|| ledger.min(clock::now()))
    }

    fn events_of(&self, height: Height, head: &Head) -> Result<Vec<Event>, DiskError> {
        let mut events = Vec::new();
        self.with_search(head, |search| {
            self.reader.inventory_updates(height, |update| {
                for change in &update.changes {
                    let found = search.events(&update.transaction, change);
                    events.extend(found.map_err(ReadError::from)?);
                }
                events.extend(event_of_documents(&update));
                Ok::<_, DiskError>(())
            })
        })?;
        Ok(events)
    }

    /// Makes the vault want those of these records that it had for members that have moved away.
    pub fn expect_of_former_members(
        &self,
        records: &[(Hash, PrivateRecord)],
    ) -> Result<(), DiskError> {
        let head = self.reader.head();
        let mut events = Vec::new();
        self.with_search(&head, |search| {
            for (id, private) in records {
                let by_shares = [self.vault.shared_with(id)?, self.vault.claimed_by(id)?].concat();
                let found = search.of_former_members(*id, private, &by_shares);
                events.extend(found.map_err(ReadError::from)?);
            }
            Ok::<_, DiskError>(())
        })?;
        if !events.is_empty() {
            self.vault.follow(head.height, &head.hash, &events)?;
        }
        Ok(())
    }

    fn with_search<T>(&self, head: &Head, work: impl FnOnce(&Search<'_>) -> T) -> T {
        work(&Search {
            own: &self.organisation,
            registry: &self.reader.registry(),
            state: &*self.reader.state(),
            history: self,
            last_endorsed: None.into(),
            is_here: &|id| self.vault.holds(id).map_err(|error| StateError(error.to_string())),
            now: head.created,
        })
    }
}

impl LedgerHistory for Worker {
    fn private_record(&self, id: &Hash) -> Result<Option<PrivateRecord>, StateError> {
        let found = self.reader.private_record(id).map_err(|error| StateError(error.0))?;
        Ok(found.map(|found| found.record))
    }

    fn hosts_of(&self, member: &Name) -> Result<Vec<Name>, StateError> {
        let mut sources = Sources::new(&self.reader, self.reader.registry());
        sources.of(std::slice::from_ref(member)).map_err(|error| StateError(error.0))
    }
}

/// All organisations hold documents for ever, unless their transaction has failed.
fn event_of_documents(update: &InventoryUpdate<'_>) -> Option<Event> {
    let id =
        ContentId { record: update.transaction, root: update.documents.as_ref()?.root().ok()? };
    Some(if update.is_ok { Event::Held { id, until: None } } else { Event::Purged(id.record) })
}
