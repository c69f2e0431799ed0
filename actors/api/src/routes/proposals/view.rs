//! What one caller sees of a proposal.

use std::sync::Arc;

use actix_web::web;
use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_protocol::{
    draft::Draft,
    private::{PrivateContent, PrivateRecord},
    private_keyed::HoldingsError,
    proposals::{NotKept, NoteKind, Outcome, Proposal},
    registry::{MemberStatus, Registry},
    transaction::{Readable, Transaction, open},
    types::{Hash, Identity, Timestamp},
};
use minidlt_services::private_records::Access;
use minidlt_storage::vault::Visibility;
use minidlt_wire::{Folder, NeededPolicy, Objection, ProblemKind, WaitingProposal, WholeProposal};

use crate::{
    State,
    routes::{explain::refusal, records::selection::may_have_private, whole::Reading},
    server::{json::encode, problem::Problem},
};

/// A list leaves out larger operations and contents, such as a thousand records.
const LISTED_BYTES: usize = 4 << 10;
/// A list has so many of a proposal's last notes.
const LISTED_NOTES: usize = 4;

pub struct Viewer {
    state: web::Data<State>,
    who: Identity,
    access: Option<Access>,
    registry: Arc<Registry>,
    now: Timestamp,
}

impl Viewer {
    pub fn new(state: &web::Data<State>, who: &Identity) -> Self {
        let access = state.private.access(who).ok();
        let registry = state.api.members.registry();
        Self {
            state: state.clone(),
            who: who.clone(),
            access,
            registry,
            now: state.api.proposals.inbox.now(),
        }
    }

    pub fn may_read_private(&self) -> bool {
        self.access.is_some()
    }

    /// A node keeps no proposal that it cannot check, so a list lacks those that need these
    /// contents.
    pub fn with_gaps<T>(&self, mut list: Reading<T>) -> Result<Reading<T>, Problem> {
        let api = &self.state.api;
        let reader = api.ledger.state();
        let types = self
            .registry
            .record_types
            .iter()
            .filter(|(_, found)| found.keyed.is_some())
            .map(|(name, _)| name);
        if self.access.is_none() {
            list.hidden =
                may_have_private((&reader, &self.registry), types, &self.who.organisation)?;
        } else if api.vault.count_lacking(1)? > 0 {
            let contents = api.vault.contents(&self.who.organisation, &reader);
            for name in types {
                match contents.gaps_of_holder(name) {
                    // Public proposals do not wait for the index of private records.
                    Err(HoldingsError::Refused(_)) => list.unnamed = 1,
                    found => list.gaps.extend(found?),
                }
            }
        }
        Ok(list)
    }

    /// Who may not read private records still sees what became of his own.
    pub fn sees(&self, proposal: &Proposal) -> bool {
        proposal.holders().is_none()
            || (self.may_read_private() && proposal.is_for(&self.who.organisation))
            || proposal.transaction().author == self.who
    }

    pub fn find(&self, id: &Hash) -> Result<Arc<Proposal>, Problem> {
        let found =
            self.state.api.proposals.inbox.store.get(id).filter(|proposal| self.sees(proposal));
        Ok(found.ok_or(NotKept::Unknown(*id))?)
    }

    /// Its folder, and its time there. It may have expired since the last review.
    pub fn place_of(&self, proposal: &Proposal) -> (Folder, Timestamp) {
        let transaction = proposal.transaction();
        match proposal.ending() {
            Some(ending) => (Folder::Ended, ending.time),
            None if transaction.expires < self.now => (Folder::Ended, transaction.expires),
            None if proposal.asks(&self.who, &self.registry) => {
                (Folder::AsksYou, transaction.created)
            }
            None if transaction.author == self.who => (Folder::Yours, transaction.created),
            None => (Folder::Others, transaction.created),
        }
    }

    /// A proposal as the next review will find it, if it has been committed or withdrawn or has
    /// expired since the last.
    pub fn current(&self, proposal: &Proposal) -> Result<Proposal, Problem> {
        let ended = match self.state.api.ledger.locate(&proposal.id())? {
            Some(located) => proposal.committed(located.height, &located.outcome, self.now),
            None => self
                .state
                .api
                .proposals
                .inbox
                .after_withdrawals(proposal)
                .or_else(|| proposal.expired(self.now)),
        };
        Ok(ended.unwrap_or_else(|| proposal.clone()))
    }

    /// The contents of these private records of a proposal, if the caller may read all and they fit
    /// into `room` bytes.
    pub fn contents<'a>(
        &self,
        records: impl Iterator<Item = (Hash, &'a PrivateRecord)>,
        mut room: usize,
    ) -> Result<Vec<PrivateContent>, Problem> {
        let Some(access) = &self.access else { return Ok(vec![]) };
        let mut all = Vec::new();
        for (id, private) in records {
            match access.view().content(&id, private)? {
                Visibility::Content(content) if content.size() <= room => {
                    room -= content.size();
                    all.push((id, *content));
                }
                _ => return Ok(vec![]),
            }
        }
        all.iter().for_each(|(id, _)| access.log(id));
        Ok(all.into_iter().map(|(_, content)| content).collect())
    }

    pub fn listed(&self, proposal: &Proposal) -> Result<String, Problem> {
        let draft = (proposal.transaction().size() <= LISTED_BYTES)
            .then(|| opened(proposal))
            .transpose()?;
        let mut view = self.view(proposal, draft.as_ref(), LISTED_BYTES)?;
        view.notes.drain(..view.notes.len().saturating_sub(LISTED_NOTES));
        encode(&view)
    }

    pub fn whole(&self, proposal: &Proposal) -> Result<String, Problem> {
        let draft = opened(proposal)?;
        encode(&WholeProposal {
            proposal: self.view(proposal, Some(&draft), usize::MAX)?,
            transaction: (&draft.signed).into(),
            message: STANDARD.encode(draft.statement().message()),
            digest: draft.id,
        })
    }

    /// Nobody relays a private record, so its author must learn of a holder that this node cannot
    /// reach.
    fn missing_link(&self, transaction: &Transaction) -> Option<String> {
        let api = &self.state.api;
        let registry = &self.registry;
        let is_connected =
            |node: &&Identity| **node == api.me || api.members.programs().known_by(node).is_some();
        let holders =
            transaction.holders().filter(|_| api.serves(&transaction.author.organisation))?;
        let reached: Vec<_> =
            registry.nodes.keys().filter(is_connected).map(|node| &node.organisation).collect();
        let holder = holders
            .iter()
            .find(|one| registry.is_active(one) && !reached.contains(&registry.host_of(one)))?;
        Some(format!(
            ", and for a connection with a node of {holder}: one of the two nodes must be \
             reachable by the other"
        ))
    }

    /// Other reasons follow from this one, and would mislead.
    fn suspension(&self, author: &Identity) -> Option<Objection> {
        self.registry.users.get(author).filter(|user| user.standing == MemberStatus::Suspended)?;
        let detail =
            format!("its author {author} is suspended; it can be signed again when that is over");
        Some(Objection {
            kind: ProblemKind::AuthorStanding.name().into(),
            detail,
            errors: Vec::new(),
        })
    }

    fn view<'a>(
        &self,
        proposal: &Proposal,
        draft: Option<&'a Draft>,
        content_bytes: usize,
    ) -> Result<WaitingProposal<Readable<'a>>, Problem> {
        let transaction = proposal.transaction();
        let complete = proposal.is_complete();
        let waiting = proposal.ending().is_none().then_some(transaction);
        let policies = waiting.map(|waiting| waiting.explain(&self.registry)).unwrap_or_default();
        let refusal = waiting
            .map(|waiting| refusal(&self.state, waiting, &self.registry, complete))
            .transpose()?;
        // A complete one is ordered despite a shortfall, and funds may come first. So only the
        // ledger tells its end.
        let refusal = refusal.flatten().filter(|it| !(complete && it.kind == "shortfall"));
        let inbox = &self.state.api.proposals.inbox;
        // A signer relies on the original being void, so the author's note is not enough.
        let is_void = |id: &Hash| !inbox.lacks_withdrawal(id, &transaction.author);
        let replaces = inbox.store.now().replaced_by(proposal);
        let notes = proposal.notes_for(&self.who.organisation);
        let notes =
            notes.filter(|one| one.note.kind != NoteKind::Replace || is_void(&transaction.id));
        let mut ended = proposal.ending().cloned();
        if let Some(ending) = &mut ended
            && matches!(ending.outcome, Outcome::Replaced | Outcome::Withdrawn)
            && !is_void(&transaction.id)
        {
            ending
                .reason
                .push_str(", but not on the ledger: a copy can be committed until it expires");
        }
        let mut contents = self.contents(transaction.private_ids(), content_bytes)?;
        Ok(WaitingProposal {
            id: transaction.id,
            author: transaction.author.clone(),
            created: transaction.created,
            expires: transaction.expires,
            operation: draft.map(|draft| Readable(&draft.body.operation)),
            content: contents.pop_if(|_| !transaction.is_batch()),
            contents,
            endorsers: proposal.endorsers().cloned().collect(),
            waits_for: transaction.waits_for(&policies)
                + &waiting.and_then(|it| self.missing_link(it)).unwrap_or_default(),
            policies: policies.into_iter().map(NeededPolicy::from).collect(),
            complete,
            refusal: waiting.and_then(|_| self.suspension(&transaction.author)).or(refusal),
            asks_you: proposal.asks(&self.who, &self.registry),
            notes: notes.cloned().collect(),
            replaces: replaces.filter(is_void),
            ended,
        })
    }
}

fn opened(proposal: &Proposal) -> Result<Draft, Problem> {
    let opened = open(proposal.transaction().bytes.as_slice());
    let (signed, body) = opened.map_err(|refusal| Problem::internal(refusal.to_string()))?;
    Ok(Draft { signed, body, id: proposal.id(), content: None, batch: vec![] })
}
