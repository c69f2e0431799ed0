//! What a node checks of a share or a purge. Without this, anybody who may submit there could have a
//! content sent to their own organisation.

use minidlt_protocol::{
    keyed::Moment,
    private::{ContentId, CustodyChange, PrivateRecord, PrivateRefused, Share},
    private_keyed::{self, TagTable},
    transaction::{Effect, Operation, Refusal, Transaction, open},
    types::{Hash, Identity},
};

use super::Checked;
use crate::{
    LocalNode,
    stores::{LedgerStore, Note, ReadError},
};

const DESTROYED: &str = "the record was destroyed";

/// The gateway's checks.
pub(super) struct ChangeCheck<'a> {
    pub node: &'a LocalNode<'a>,
    pub change: &'a CustodyChange,
    pub author: &'a Identity,
    /// Whether this node shows private records to the author.
    pub may_read: bool,
}

impl ChangeCheck<'_> {
    pub fn run(&self) -> Checked {
        let Self { node, change, author, .. } = *self;
        let private = named_record(node, change)?;
        if private.is_none()
            && let Some(hint) = batch_hint(node.ledger, change.record())?
        {
            return refused(hint);
        }
        if let Err(refusal) = check_record(node, change, private.as_ref(), author)? {
            return Ok(Err(refusal));
        }

        let table = TagTable::at(&*node.state, Moment::LATEST);
        let purges = private.as_ref().map(|private| table.partial_purges_of(private));
        let is_destroyed = match (purges.transpose()?.flatten(), change) {
            (None, _) => node.vault.is_purged(change.record())?,
            (Some(purges), CustodyChange::Share(share)) if purges.binds(&share.with) => {
                return refused("that organisation has purged the record");
            }
            (Some(purges), CustodyChange::Share(_)) => purges.binds(&author.organisation),
            (Some(before), CustodyChange::Purge(purge)) => {
                let mut after = before.clone();
                after.add(purge, &node.registry);
                after == before
            }
        };

        match change {
            _ if is_destroyed => refused(DESTROYED),
            CustodyChange::Share(share) => self.check_share(share, private.as_ref()),
            CustodyChange::Purge(_) => check_purge(node, change),
        }
    }

    fn check_share(&self, share: &Share, private: Option<&PrivateRecord>) -> Checked {
        let node = self.node;
        let organisation = &self.author.organisation;

        // Its term may be over although this node has not destroyed it yet.
        if private.is_some_and(|private| private.has_expired(node.now)) {
            return refused(DESTROYED);
        }
        if node.registry.host_of(organisation) != node.own() {
            return Ok(Err(PrivateRefused::ShareGateway(organisation.clone()).into()));
        }
        if !self.may_read {
            return refused("its author may not read the record");
        }
        if node.vault.is_noted(&share.record, Note::Shared, &share.with)? {
            return refused("the organisation holds the record already");
        }
        Ok(Ok(()))
    }
}

/// Checks a change of custody against the record that it names. This comes before any peer is asked
/// to endorse it, because a share takes the content there.
pub fn check_named_record(node: &LocalNode<'_>, transaction: &Transaction) -> Checked {
    let Effect::Custody(change) = &transaction.effect else { return Ok(Ok(())) };
    check_record(node, change, named_record(node, change)?.as_ref(), &transaction.author)
}

fn check_record(
    node: &LocalNode<'_>,
    change: &CustodyChange,
    private: Option<&PrivateRecord>,
    author: &Identity,
) -> Checked {
    let table = TagTable::at(&*node.state, Moment::LATEST);
    let holders = private.map(|private| table.holders_for(change, private)).transpose()?;
    match change.check_record(private, &holders.unwrap_or_default(), author) {
        Ok(()) => Ok(Ok(())),
        Err(reason) => refused(reason),
    }
}

/// Checks a purge against the content here. One of an unknown record fails at its execution.
pub(crate) fn check_purge(node: &LocalNode<'_>, change: &CustodyChange) -> Checked {
    let CustodyChange::Purge(purge) = change else { return Ok(Ok(())) };
    let Some(private) = named_record(node, change)? else { return Ok(Ok(())) };

    let content = match private.consent {
        Some(_) => node.vault.get(&ContentId { record: purge.record, root: private.root })?,
        None => None,
    };
    let checked =
        private_keyed::check_purge(&private, content.as_ref(), &*node.state, &node.registry)?;
    Ok(checked.map_err(Refusal::from))
}

/// If `id` names a committed batch rather than one of its private records, returns a hint that says
/// so.
pub fn batch_hint(ledger: &dyn LedgerStore, id: &Hash) -> Result<Option<&'static str>, ReadError> {
    let opened = ledger.transaction(id)?.and_then(|(_, bytes)| open(bytes.as_slice()).ok());
    let is_batch = opened.is_some_and(|(_, body)| matches!(body.operation, Operation::Batch(_)));
    Ok(is_batch.then_some(
        "that is a batch; name one of its records by the `private_id` that the transaction lists",
    ))
}

fn named_record(
    node: &LocalNode<'_>,
    change: &CustodyChange,
) -> Result<Option<PrivateRecord>, ReadError> {
    Ok(node.ledger.private_record(change.record())?.map(|committed| committed.record))
}

fn refused(reason: &'static str) -> Checked {
    Ok(Err(PrivateRefused::Custody(reason).into()))
}
