//! What one user sees of a proposal.

use std::sync::Arc;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_protocol::{
    draft::Draft,
    private::{ContentId, PrivateContent, PrivateRecord},
    proposals::{Ending, NotKept, NoteKind, Outcome, Proposal, SignedNote},
    registry::MemberStatus,
    transaction::{Body, Operation, Readable, SignedTransaction, Transaction, open},
    types::{Hash, Identity},
};
use minidlt_wire::{Folder, NeededPolicy, Objection, ProblemKind, WaitingProposal, WholeProposal};
use serde::{Serialize, Serializer};

use super::{inbox::Inbox, refusal::refusal};
use crate::{
    LocalNode,
    reads::{Error, Result},
};

/// A list leaves out larger operations and contents, such as a thousand records.
const LISTED_BYTES: usize = 4 << 10;
/// A list has so many of a proposal's last notes.
const LISTED_NOTES: usize = 4;

pub struct Viewer<'a> {
    pub inbox: Inbox<'a>,
    pub who: &'a Identity,
    pub may_read_private: bool,
    /// Whether this node has a connection with another.
    pub is_connected: &'a dyn Fn(&Identity) -> bool,
    /// Is told of each private record that is shown.
    pub log_read: &'a dyn Fn(&Hash),
}

/// It is written as [`Readable`] is.
pub struct ShownOperation(Operation);

impl Serialize for ShownOperation {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Readable(&self.0).serialize(serializer)
    }
}

impl Viewer<'_> {
    /// Authors see what became of their own proposals, even if they may not read private records.
    pub fn sees(&self, proposal: &Proposal) -> bool {
        proposal.holders().is_none()
            || (self.may_read_private && proposal.is_for(&self.who.organisation))
            || proposal.transaction().author == *self.who
    }

    pub fn find(&self, id: &Hash) -> Result<Arc<Proposal>> {
        let found = self.inbox.store.get(id).filter(|proposal| self.sees(proposal));
        found.ok_or_else(|| NotKept::Unknown(*id).into())
    }

    pub fn show(&self, id: &Hash, may_have_ended: bool) -> Result<WholeProposal<ShownOperation>> {
        let proposal = self.current(&*self.find(id)?)?;
        if !may_have_ended && let Some(Ending { reason, .. }) = proposal.ending() {
            return Err(Error::new(
                ProblemKind::NotFound,
                format!("proposal {id} waits no more: {reason}"),
            ));
        }
        self.whole(&proposal)
    }

    /// Its entry in the list of a folder. `None` if it has left that since the last review.
    pub fn listed(
        &self,
        proposal: &Proposal,
        folder: Option<Folder>,
    ) -> Result<Option<WaitingProposal<ShownOperation>>> {
        let proposal = self.current(proposal)?;
        if proposal.ending().is_some() && folder != Some(Folder::Ended) {
            return Ok(None);
        }

        let transaction = proposal.transaction();
        let mut operation = None;
        if transaction.size() <= LISTED_BYTES {
            let (_, body) = decode(&proposal)?;
            operation = Some(body.operation);
        }

        let mut view = self.view(&proposal, operation, LISTED_BYTES)?;
        view.notes.drain(..view.notes.len().saturating_sub(LISTED_NOTES));
        Ok(Some(view))
    }

    pub fn whole(&self, proposal: &Proposal) -> Result<WholeProposal<ShownOperation>> {
        let (signed, body) = decode(proposal)?;
        let draft = Draft { signed, body, id: proposal.id(), content: None, batch: vec![] };

        Ok(WholeProposal {
            transaction: (&draft.signed).into(),
            message: STANDARD.encode(draft.statement().message()),
            digest: draft.id,
            proposal: self.view(proposal, Some(draft.body.operation), usize::MAX)?,
        })
    }

    /// The contents of these private records of a proposal, if the user may read all and they fit
    /// into `room` bytes.
    pub fn contents<'a>(
        &self,
        records: impl Iterator<Item = (Hash, &'a PrivateRecord)>,
        mut room: usize,
    ) -> Result<Vec<PrivateContent>> {
        let LocalNode { vault, now, .. } = self.inbox.node;
        if !self.may_read_private {
            return Ok(vec![]);
        }

        let mut all = Vec::new();
        for (record, private) in records {
            if !vault.shows(&record, private, &self.who.organisation, now)? {
                return Ok(vec![]);
            }
            let content = vault.get(&ContentId { record, root: private.root })?;
            let Some(content) = content.filter(|content| content.size() <= room) else {
                return Ok(vec![]);
            };
            room -= content.size();
            all.push((record, content));
        }

        all.iter().for_each(|(record, _)| (self.log_read)(record));
        Ok(all.into_iter().map(|(_, content)| content).collect())
    }

    /// A proposal as the next review will find it, if it has been committed or withdrawn or has
    /// expired since the last.
    fn current(&self, proposal: &Proposal) -> Result<Proposal> {
        let LocalNode { ledger, now, .. } = self.inbox.node;
        let changed = match ledger.locate(&proposal.id())? {
            Some(located) => proposal.committed(located.height, &located.outcome, now),
            None => self.inbox.after_withdrawals(proposal)?.or_else(|| proposal.expired(now)),
        };
        Ok(changed.unwrap_or_else(|| proposal.clone()))
    }

    fn view(
        &self,
        proposal: &Proposal,
        operation: Option<Operation>,
        content_bytes: usize,
    ) -> Result<WaitingProposal<ShownOperation>> {
        let registry = &self.inbox.node.registry;
        let transaction = proposal.transaction();
        let waiting = proposal.ending().is_none().then_some(transaction);
        let policies = waiting.map(|waiting| waiting.explain(registry)).unwrap_or_default();
        let missing_link = waiting.and_then(|it| self.missing_link(it)).unwrap_or_default();

        let refusal = self.objection(proposal)?;
        let notes = self.notes(proposal)?;
        let replaces = self.original(proposal)?;
        let ended = self.ending(proposal)?;
        let mut contents = self.contents(transaction.private_ids(), content_bytes)?;

        Ok(WaitingProposal {
            id: transaction.id,
            author: transaction.author.clone(),
            created: transaction.created,
            expires: transaction.expires,
            operation: operation.map(ShownOperation),
            content: contents.pop_if(|_| !transaction.is_batch()),
            contents,
            endorsers: proposal.endorsers().cloned().collect(),
            waits_for: transaction.waits_for(&policies) + &missing_link,
            policies: policies.into_iter().map(NeededPolicy::from).collect(),
            complete: proposal.is_complete(),
            refusal,
            asks_you: proposal.asks(self.who, registry),
            notes,
            replaces,
            ended,
        })
    }

    /// Nobody relays a private record, so its author must learn of a holder that this node cannot
    /// reach.
    fn missing_link(&self, transaction: &Transaction) -> Option<String> {
        let Inbox { node, me, .. } = &self.inbox;
        let registry = &node.registry;
        let holders = transaction.holders()?;
        if !node.tenants().contains(&transaction.author.organisation) {
            return None;
        }

        let reached = registry.nodes.keys().filter(|peer| peer == me || (self.is_connected)(peer));
        let reached: Vec<_> = reached.map(|peer| &peer.organisation).collect();
        let holder = holders
            .iter()
            .find(|one| registry.is_active(one) && !reached.contains(&registry.host_of(one)))?;
        Some(format!(
            ", and for a connection with a node of {holder}: one of the two nodes must be \
             reachable by the other"
        ))
    }

    /// Why a proposal that waits would be refused now, whoever else signs it.
    fn objection(&self, proposal: &Proposal) -> Result<Option<Objection>> {
        let LocalNode { state, registry, now, .. } = &self.inbox.node;
        let transaction = proposal.transaction();
        if proposal.ending().is_some() {
            return Ok(None);
        }

        // Other reasons follow from this one, and would mislead.
        let author = &transaction.author;
        if registry.users.get(author).is_some_and(|user| user.standing == MemberStatus::Suspended) {
            let kind = ProblemKind::AuthorStanding.name().into();
            let detail = format!(
                "its author {author} is suspended; it can be signed again when that is over"
            );
            return Ok(Some(Objection { kind, detail, errors: Vec::new() }));
        }

        let Some(refusal) = refusal(transaction, state, registry, *now)? else { return Ok(None) };

        // A complete one is ordered despite a shortfall, and funds may come first. So only the
        // ledger tells its end.
        let may_pass = if proposal.is_complete() {
            refusal.kind() == "shortfall"
        } else {
            refusal.is_lack_of_endorsements()
        };
        Ok((!may_pass).then(|| Objection::from(&refusal)))
    }

    fn notes(&self, proposal: &Proposal) -> Result<Vec<SignedNote>> {
        let mut notes = Vec::new();
        for signed in proposal.notes_for(&self.who.organisation) {
            if signed.note.kind != NoteKind::Replace || self.is_void(&proposal.id(), proposal)? {
                notes.push(signed.clone());
            }
        }
        Ok(notes)
    }

    /// The proposal that this one corrects.
    fn original(&self, proposal: &Proposal) -> Result<Option<Hash>> {
        let Some(id) = self.inbox.store.now().replaced_by(proposal) else { return Ok(None) };
        Ok(self.is_void(&id, proposal)?.then_some(id))
    }

    fn ending(&self, proposal: &Proposal) -> Result<Option<Ending>> {
        let Some(mut ending) = proposal.ending().cloned() else { return Ok(None) };
        if matches!(ending.outcome, Outcome::Replaced | Outcome::Withdrawn)
            && !self.is_void(&proposal.id(), proposal)?
        {
            ending.reason += ", but not on the ledger: a copy can be committed until it expires";
        }
        Ok(Some(ending))
    }

    /// Whether the ledger has withdrawn `id`, a proposal by the author of `shown`. A signer relies
    /// on that, so the author's note is not enough.
    fn is_void(&self, id: &Hash, shown: &Proposal) -> Result<bool> {
        Ok(!self.inbox.lacks_withdrawal(id, &shown.transaction().author)?)
    }
}

fn decode(proposal: &Proposal) -> Result<(SignedTransaction, Body)> {
    open(proposal.transaction().bytes.as_slice())
        .map_err(|refusal| Error::new(ProblemKind::Internal, refusal.to_string()))
}
