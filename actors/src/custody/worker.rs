//! What Custody reads and writes: the ledger and the vault. This takes time, so it runs on blocking threads.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use minidlt_protocol::{
    limits::{MAX_PROPOSED, MAX_PROPOSED_BYTES},
    private::{ContentId, PrivateContent, PrivateRecord, check_root},
    registry::Registry,
    transaction::open,
    types::{Hash, Identity, Name},
};
use minidlt_services::members::Members;
use minidlt_storage::{
    ledger::reader::{CommittedPrivate, ReadError, Reader},
    vault::{FetchedContent, MissingAttachment, Vault, VaultError},
};
use thiserror::Error;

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
    pub fn serves(&self, organisation: &Name) -> bool {
        self.reader.registry().tenants(&self.organisation).contains(organisation)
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
pub fn sources<'a>(organisation: &'a Name, registry: &'a Registry) -> impl Iterator<Item = &'a Name> {
    let former = registry.organisations.get(organisation).and_then(|one| one.hosting.as_ref()?.former_host.as_ref());
    [registry.host_of(organisation)].into_iter().chain(former)
}
