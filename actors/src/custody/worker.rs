//! What Custody reads and writes: the ledger and the vault. This takes time, so it runs on blocking threads.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use minidlt_protocol::{
    block::Head,
    keyed::Moment,
    limits::{MAX_PROPOSED, MAX_PROPOSED_BYTES},
    private::{ContentId, CustodyChange, PrivateContent, PrivateRecord, check_root},
    registry::Registry,
    tagged::TagTable,
    transaction::{Kind, id_of, open},
    types::{Hash, Height, Identity, Name, Timestamp},
};
use minidlt_services::{clock, members::Members};
use minidlt_storage::{
    ledger::reader::{CommittedPrivate, ReadError, Reader},
    vault::{Event, FetchedContent, MissingAttachment, Vault, VaultError},
};
use thiserror::Error;

/// Most blocks that are searched at a time.
const BLOCKS_AT_ONCE: u64 = 64;
/// With so many events, no further block is added to them.
const EVENTS_AT_ONCE: usize = 16_384;
/// The progress is written down at least after so many blocks.
const WRITE_DOWN_EVERY: u64 = 1_024;
/// Limit: up to this number, private records that the node lacks are counted.
const COUNTED: usize = 10_000;
/// Limit: most pieces of an attachment, of [`PIECE_BYTES`] each, that are sent for one request.
pub const PIECES_AT_ONCE: u64 = 16;

/// The disk fails. Then the node stops: it could not keep what it promises to hold.
#[derive(Debug, Error)]
pub enum DiskError {
    #[error(transparent)]
    Ledger(#[from] ReadError),
    #[error("the contents of private records: {0}")]
    Vault(#[from] VaultError),
}

/// What work on a blocking thread needs.
pub struct Worker {
    pub reader: Reader,
    pub vault: Arc<Vault>,
    pub members: Members,
    pub organisation: Name,
}

pub struct SearchProgress {
    pub reached: Height,
    /// The height up to which the progress is written down.
    pub written: Height,
    pub is_at_head: bool,
    /// Whether there were private records of this organisation.
    pub found: bool,
}

/// A private record on the ledger, or what stands for the documents of a transaction.
struct CommittedRecord {
    /// The organisation of its author.
    by: Name,
    /// For documents, its holders are the organisations that endorsed them.
    private: PrivateRecord,
    /// Whether all organisations hold it.
    is_public: bool,
}

/// What is asked for next.
#[derive(Default)]
pub struct Asks {
    /// How many contents and attachments are lacking, counted up to [`COUNTED`].
    pub lacking: usize,
    /// The last one that is asked for, if others may come after it.
    pub last: Option<ContentId>,
    /// Whether the last of all was reached.
    pub is_all: bool,
    /// The records whose contents to ask each node for.
    pub contents: BTreeMap<Identity, Vec<Hash>>,
    /// The attachments to fetch, and from whom.
    pub attachments: Vec<(Identity, MissingAttachment)>,
}

pub struct ContentCounts {
    pub good: usize,
    pub bad: usize,
}

impl Worker {
    fn serves(&self, organisation: &Name) -> bool {
        self.reader.registry().tenants(&self.organisation).contains(organisation)
    }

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
        Ok(SearchProgress { reached, written, is_at_head, found: !events.is_empty() })
    }

    /// Forgets contents whose time is over. `ledger` is the time of the last block that was searched.
    pub fn forget(&self, ledger: Timestamp) -> Result<(), DiskError> {
        // One wrong clock may have moved the ledger's time. Then at least this node's own must agree.
        let now = self.members.agreed_time().unwrap_or_else(|| ledger.min(clock::now()));
        self.vault.forget_expired(ledger, now)?;
        Ok(())
    }

    /// What a block says about private records, as far as this organisation is concerned.
    fn events_of(&self, height: Height, head: &Head) -> Result<Vec<Event>, DiskError> {
        let mut events = Vec::new();
        if let Some(block) = self.reader.recent(height) {
            for transaction in &block.transactions {
                events.extend(self.events_of_private(&transaction.id, transaction.private_ids(), head)?);
                if let Kind::Custody(change) = transaction.effect.kind() {
                    events.extend(self.changed(transaction.id, change, head)?);
                }
                if let Some(decision) = transaction.decision() {
                    events.extend(
                        self.extracts(decision.records(transaction.id, &transaction.author.organisation), head),
                    );
                }
                events.extend(self.event_of_documents(|| transaction.id, transaction.documents())?);
            }
            return Ok(events);
        }
        let block = self.reader.block(height)?.ok_or_else(|| ReadError(format!("block {height} is missing")))?;
        for bytes in &block.transactions {
            let (signed, body) =
                open(bytes.as_slice()).map_err(|error| ReadError(format!("block {height}: {error}")))?;
            let id = || id_of(&body.network, &signed.body);
            if let Kind::Custody(change) = body.operation.kind() {
                events.extend(self.changed(id(), change, head)?);
            } else if let Kind::Decide = body.operation.kind() {
                events.extend(self.extracts(body.stored(id()), head));
            } else if !body.operation.private_records().is_empty() {
                let id = id();
                events.extend(self.events_of_private(&id, body.operation.private_ids(id), head)?);
            }
            events.extend(self.event_of_documents(id, body.documents(id))?);
        }
        Ok(events)
    }

    fn events_of_private<'a>(
        &self,
        transaction: &Hash,
        records: impl Iterator<Item = (Hash, &'a PrivateRecord)>,
        head: &Head,
    ) -> Result<Vec<Event>, DiskError> {
        let mut ours = records.filter(|(_, private)| private.recipients().any(|one| self.serves(one))).peekable();
        // No purge would find the contents of a transaction that lost a race.
        if ours.peek().is_some_and(|(_, private)| private.keyed.is_some()) && self.has_failed(transaction)? {
            return Ok(ours.map(|(id, _)| Event::Purged(id)).collect());
        }
        Ok(ours.flat_map(|(id, private)| self.held(id, private, head)).collect())
    }

    fn extracts(&self, all: impl IntoIterator<Item = (Hash, PrivateRecord)>, head: &Head) -> Vec<Event> {
        let ours = all.into_iter().filter(|(_, extract)| extract.recipients().any(|one| self.serves(one)));
        ours.flat_map(|(id, extract)| self.held(id, &extract, head)).collect()
    }

    /// All organisations hold documents for ever, unless their transaction has failed.
    fn event_of_documents(
        &self,
        id: impl FnOnce() -> Hash,
        content: Option<PrivateContent>,
    ) -> Result<Option<Event>, DiskError> {
        let Some(root) = content.and_then(|content| content.root().ok()) else { return Ok(None) };
        let record = id();
        let held = Event::Held { id: ContentId { record, root }, until: None };
        Ok(Some(if self.has_failed(&record)? { Event::Purged(record) } else { held }))
    }

    fn has_failed(&self, id: &Hash) -> Result<bool, DiskError> {
        Ok(self.reader.locate(id)?.is_none_or(|located| !located.outcome.is_ok()))
    }

    fn held(&self, record: Hash, private: &PrivateRecord, head: &Head) -> Vec<Event> {
        if private.until.is_some_and(|until| until < head.created) {
            return vec![];
        }
        let hosted = private.recipients().filter(|one| **one != self.organisation && self.serves(one));
        let held = Event::Held { id: ContentId { record, root: private.root }, until: private.until };
        hosted.map(|to| Event::Granted { record, to: to.clone() }).chain([held]).collect()
    }

    /// Changes that failed say nothing.
    fn changed(&self, id: Hash, change: &CustodyChange, head: &Head) -> Result<Vec<Event>, DiskError> {
        let has_failed = self.has_failed(&id)?;
        let committed = self.committed(change.record())?.filter(|_| !has_failed);
        let Some(CommittedRecord { private, .. }) = committed else { return Ok(vec![]) };
        Ok(match change {
            CustodyChange::Purge(purge) if private.keyed.is_none() => vec![Event::Purged(purge.record)],
            CustodyChange::Purge(_) => {
                let revisions = TagTable::at(&self.reader.state(), Moment::LATEST).revisions_of(&private);
                revisions.map_err(ReadError::from)?.into_iter().map(Event::Purged).collect()
            }
            CustodyChange::Share(share) => {
                let (record, with, mut events) = (share.record, share.with.clone(), Vec::new());
                if self.serves(&with) {
                    events = self.held(record, &private, head);
                    events.push(Event::Granted { record, to: with.clone() });
                }
                events.push(if self.is_countersigned(&id)? {
                    Event::Shared { record, with }
                } else {
                    Event::Claimed { record, by: with }
                });
                events
            }
        })
    }

    /// Whether a node of its author's organisation has signed a share. Only that says that the author may share.
    fn is_countersigned(&self, id: &Hash) -> Result<bool, DiskError> {
        let Some((_, bytes)) = self.reader.transaction(id)? else { return Ok(false) };
        let (signed, body) = open(bytes.as_slice()).map_err(|error| ReadError(format!("transaction {id}: {error}")))?;
        let registry = self.reader.registry();
        let mut endorsers = signed.endorsements.iter().map(|one| &one.endorser);
        let own = Vec::from_iter(sources(&body.author.organisation, &registry));
        Ok(endorsers.any(|one| own.contains(&&one.organisation) && registry.nodes.contains_key(one)))
    }

    /// A committed private record, or the documents of a transaction.
    fn committed(&self, id: &Hash) -> Result<Option<CommittedRecord>, DiskError> {
        if let Some(CommittedPrivate { by, is_ok, record: mut private, .. }) = self.reader.private_record(id)? {
            // Readers get only what took effect, also in the moment before the rest is destroyed.
            private.readers.retain(|_| is_ok);
            return Ok(Some(CommittedRecord { by, private, is_public: false }));
        }
        let Some((_, bytes)) = self.reader.transaction(id)? else { return Ok(None) };
        let (signed, body) = open(bytes.as_slice()).map_err(|error| ReadError(format!("transaction {id}: {error}")))?;
        let (documents, by) = (body.documents(|| *id), body.author.organisation);
        Ok(documents.and_then(|content| content.root().ok()).map(|root| {
            let holders = signed.endorsements.into_iter().map(|one| one.endorser.organisation).collect();
            CommittedRecord { by, private: PrivateRecord::new(root, holders), is_public: true }
        }))
    }

    /// Which nodes to ask for which of the contents that are lacking. Nodes of this organisation come first. A backlog is
    /// spread over all nodes that may have it, so that each request brings progress if one of them answers.
    pub fn whom_to_ask(
        &self,
        me: &Identity,
        connected: &BTreeSet<Identity>,
        after: Option<ContentId>,
        rounds: usize,
    ) -> Result<Asks, DiskError> {
        let mut lacking = self.vault.lacking(after.as_ref(), COUNTED)?;
        let begins_again = lacking.is_empty() && after.is_some();
        if begins_again {
            lacking = self.vault.lacking(None, COUNTED)?;
        }
        let count = if lacking.len() == COUNTED { COUNTED } else { self.vault.count_lacking(COUNTED)? };
        let (mut asks, mut asked) = (Asks { lacking: count, is_all: true, ..Asks::default() }, 0);
        if lacking.is_empty() || connected.is_empty() || !self.vault.has_room()? {
            return Ok(asks);
        }
        let registry = self.reader.registry();
        // What no connected node has takes no place in a request.
        for (at, &id) in lacking.iter().enumerate() {
            if asked == MAX_PROPOSED || at + 1 == COUNTED {
                return Ok(Asks { last: Some(lacking[at - 1]), is_all: begins_again, ..asks });
            }
            let Some(CommittedRecord { private, is_public, .. }) = self.committed(&id.record)? else { continue };
            let is_own = |peer: &&Identity| peer.organisation == me.organisation;
            let own = connected.iter().filter(is_own);
            let later = [self.vault.shared_with(&id.record)?, self.vault.claimed_by(&id.record)?].concat();
            let named = || private.recipients().chain(&later);
            if !is_public
                && !named().any(|one| self.serves(one))
                && !self.vault.is_granted(&id.record, &self.organisation)?
            {
                self.vault.give_up(&id)?;
                continue;
            }
            let holders =
                Vec::from_iter(private.holders.iter().chain(&later).flat_map(|one| sources(one, &registry)).cloned());
            let others = connected.iter().filter(|peer| holders.contains(&peer.organisation) && !is_own(peer));
            let reads =
                |peer: &&Identity| is_public || registry.tenants(&peer.organisation).contains_any(&private.readers);
            let rest =
                connected.iter().filter(|peer| reads(peer) && !holders.contains(&peer.organisation) && !is_own(peer));
            let all: Vec<&Identity> = own.chain(others).chain(rest).collect();
            let turn = rounds + if count > MAX_PROPOSED { asked } else { 0 };
            let Some(peer) = turn.checked_rem(all.len()).and_then(|at| all.get(at)).copied() else { continue };
            asked += 1;
            if id.root == private.root {
                asks.contents.entry(peer.clone()).or_default().push(id.record);
                continue;
            }
            let wanted = self.vault.missing(&ContentId { root: private.root, ..id })?;
            asks.attachments.extend(wanted.into_iter().find(|wanted| wanted.id == id).map(|one| (peer.clone(), one)));
        }
        Ok(asks)
    }

    /// Whether nodes of this organisation may have what belongs to a record on the ledger.
    fn may_have(&self, organisation: &Name, record: &Hash, committed: &CommittedRecord) -> Result<bool, DiskError> {
        let registry = self.reader.registry();
        let tenants = registry.tenants(organisation);
        // Nodes of this organisation may have what it holds, however it came to hold it.
        let is_named = *organisation == self.organisation || tenants.contains_any(committed.private.recipients());
        Ok(committed.is_public || is_named || tenants.contains_any(&self.vault.shared_with(record)?))
    }

    /// The contents that nodes of this organisation may have, as many as fit into a message.
    pub fn find_for(&self, organisation: &Name, ids: &[Hash]) -> Result<Vec<(Hash, PrivateContent)>, DiskError> {
        let (mut found, mut bytes) = (Vec::new(), 0);
        for id in ids {
            let Some(committed) = self.committed(id)? else { continue };
            let content = match self.may_have(organisation, id, &committed)? {
                true => self.vault.get(&ContentId { record: *id, root: committed.private.root })?,
                false => None,
            };
            let Some(content) = content else { continue };
            bytes += content.size();
            if bytes > MAX_PROPOSED_BYTES {
                break;
            }
            found.push((*id, content));
        }
        Ok(found)
    }

    /// Some pieces of an attachment, from this number on, if nodes of this organisation may have them: because the ledger
    /// says so, or because they are asked to endorse the record.
    pub fn pieces_for(&self, organisation: &Name, id: &ContentId, from: u64) -> Result<Vec<(u64, Vec<u8>)>, DiskError> {
        let may_have = match self.committed(&id.record)? {
            Some(committed) => self.may_have(organisation, &id.record, &committed)?,
            None => *organisation == self.organisation || self.vault.is_document(id)?,
        };
        let registry = self.reader.registry();
        if !may_have
            && !self.vault.is_offered(&id.record, registry.tenants(organisation), self.members.ledger_clock().now)?
        {
            return Ok(Vec::new());
        }
        let Some(file) = self.vault.open_attachment(id)? else { return Ok(Vec::new()) };
        let mut pieces = Vec::new();
        for number in from..file.pieces().min(from.saturating_add(PIECES_AT_ONCE)) {
            let Some(piece) = file.piece(number)? else { break };
            pieces.push((number, piece));
        }
        Ok(pieces)
    }

    /// Keeps the contents that are lacking and have the root on the ledger.
    pub fn keep(&self, got: Vec<(Hash, PrivateContent)>) -> Result<ContentCounts, DiskError> {
        let (mut fitting, mut bad) = (Vec::new(), 0);
        for (record, content) in got {
            match self.committed(&record)?.filter(|one| check_root(&one.private.root, &content).is_ok()) {
                Some(CommittedRecord { by, private, .. }) => {
                    fitting.push(FetchedContent { id: ContentId { record, root: private.root }, by, content });
                }
                None => bad += 1,
            }
        }
        Ok(ContentCounts { good: self.vault.keep_fetched(&fitting)?, bad })
    }
}

/// The organisations whose nodes serve this one, or did so before it moved.
fn sources<'a>(organisation: &'a Name, registry: &'a Registry) -> impl Iterator<Item = &'a Name> {
    let former = registry.organisations.get(organisation).and_then(|one| one.hosting.as_ref()?.former_host.as_ref());
    [registry.host_of(organisation)].into_iter().chain(former)
}
