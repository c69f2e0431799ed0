//! Whom a node asks for a committed content, to whom it gives one, and which ones it takes.

use std::collections::BTreeSet;

use minidlt_protocol::{
    limits::MAX_PROPOSED_BYTES,
    private::{ContentId, PrivateContent, PrivateRecord, check_root},
    types::{Hash, Identity, Name},
};

use super::{
    hosts::Hosts,
    schedule::{Need, Payload},
};
use crate::{
    LocalNode,
    stores::{
        CommittedPrivate, FetchedContent, LedgerStore, ReadError, StoreError, VaultError,
        VaultNotes, open_stored,
    },
};

/// Contents with the ids of their records.
pub type Contents = Vec<(Hash, PrivateContent)>;

/// A private record on the ledger, or what stands for the documents of a transaction.
pub struct CommittedRecord {
    pub id: ContentId,
    /// The organisation of its author.
    by: Name,
    /// For documents, its holders are the organisations that endorsed them.
    private: PrivateRecord,
    /// Whether all organisations hold it.
    is_public: bool,
}

impl CommittedRecord {
    pub fn find(ledger: &dyn LedgerStore, record: &Hash) -> Result<Option<Self>, ReadError> {
        if let Some(CommittedPrivate { by, is_ok, record: mut private, .. }) =
            ledger.private_record(record)?
        {
            // Readers get only what took effect, also in the moment before the rest is destroyed.
            private.readers.retain(|_| is_ok);
            let id = ContentId { record: *record, root: private.root };
            return Ok(Some(Self { id, by, private, is_public: false }));
        }

        let Some((_, bytes)) = ledger.transaction(record)? else { return Ok(None) };
        let (signed, body) = open_stored(record, &bytes)?;
        let Some(Ok(root)) = body.documents(|| *record).map(|content| content.root()) else {
            return Ok(None);
        };

        let endorsers = signed.endorsements.into_iter().map(|one| one.endorser.organisation);
        Ok(Some(Self {
            id: ContentId { record: *record, root },
            by: body.author.organisation,
            private: PrivateRecord::new(root, endorsers.collect()),
            is_public: true,
        }))
    }

    /// Whether the nodes of `asker` may have its content and attachments.
    pub fn may_go_to(
        &self,
        asker: &Name,
        node: &LocalNode<'_>,
        notes: &dyn VaultNotes,
    ) -> Result<bool, VaultError> {
        let tenants = node.registry.tenants(asker);
        Ok(self.is_public || notes.may_send(&self.id.record, &self.private, tenants, node.now)?)
    }
}

/// Returns the contents and attachments among `ids` that the node lacks, each with the nodes to ask:
/// this organisation's first, then the holders', then the readers'.
pub fn needs(
    node: &LocalNode<'_>,
    ids: &[ContentId],
    connected: &BTreeSet<Identity>,
) -> Result<Vec<Need>, StoreError> {
    let mut hosts = Hosts::new(node.ledger, node.registry.clone());
    let has_room = ids.is_empty() || node.vault.has_room()?;
    let bulk = node.vault.bulk_notes();
    let notes = bulk.as_deref().unwrap_or(node.vault);

    let mut needs = Vec::new();
    for &id in ids {
        if !notes.is_lacking(&id)? {
            continue;
        }
        let Some(record) = CommittedRecord::find(node.ledger, &id.record)? else { continue };

        let recipients = notes.recipients(&id.record, &record.private)?;
        if !record.is_public && !node.vault.is_wanted(&id.record, &recipients, node.tenants())? {
            node.vault.give_up(&id)?;
            continue;
        }

        let organisations = hosts.of(&recipients)?;
        let rank = |peer: &Identity| {
            let mut preferred = [node.own()].into_iter().chain(&organisations);
            let position = preferred.position(|name| *name == peer.organisation);
            position.or(record.is_public.then_some(usize::MAX))
        };
        let mut sources: Vec<_> =
            connected.iter().filter(|peer| has_room && rank(peer).is_some()).cloned().collect();
        sources.sort_by_key(rank);

        let payload = if id == record.id { Payload::Contents } else { Payload::Attachment };
        needs.push(Need { id, payload, sources });
    }
    Ok(needs)
}

/// The contents of these records that the nodes of `asker` may have, as many as fit into a message.
pub fn find_for(
    node: &LocalNode<'_>,
    asker: &Name,
    records: &[Hash],
) -> Result<Contents, StoreError> {
    let bulk = node.vault.bulk_notes();
    let notes = bulk.as_deref().unwrap_or(node.vault);
    let mut found = Vec::new();
    let mut bytes = 0;

    for id in records {
        let Some(record) = CommittedRecord::find(node.ledger, id)? else { continue };
        if !record.may_go_to(asker, node, notes)? {
            continue;
        }
        let Some(content) = node.vault.get(&record.id)? else { continue };

        bytes += content.size();
        if bytes > MAX_PROPOSED_BYTES {
            break;
        }
        found.push((*id, content));
    }
    Ok(found)
}

/// Counts what became of some contents.
#[derive(Debug, Default)]
pub struct Tally {
    pub kept: usize,
    /// They do not have their root on the ledger.
    pub forged: usize,
    /// They came from an archive, and their terms have ended by this machine's clock.
    pub expired: usize,
}

/// Keeps the contents that are lacking and have their root on the ledger.
pub fn keep_fetched(node: &LocalNode<'_>, contents: Contents) -> Result<Tally, StoreError> {
    let mut genuine = Vec::new();
    let mut forged = 0;
    for (id, content) in contents {
        match CommittedRecord::find(node.ledger, &id)? {
            Some(CommittedRecord { id, by, .. }) if check_root(&id.root, &content).is_ok() => {
                genuine.push(FetchedContent { id, by, content });
            }
            _ => forged += 1,
        }
    }
    Ok(Tally { kept: node.vault.keep_fetched(&genuine)?, forged, expired: 0 })
}
