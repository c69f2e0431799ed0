//! Proposals: transactions that wait for the endorsements of people. Whoever is asked reads here
//! what a transaction does, and signs or declines it. When nobody is missing any more, the nodes
//! submit it.

pub mod list;
mod view;

use std::sync::Arc;

use actix_web::{HttpMessage as _, HttpRequest, HttpResponse, web};
use minidlt_protocol::{
    private::ContentId,
    proposals::{NotKept, NoteKind, SignedNote},
    registry::Role,
    transaction::Refusal,
    types::Hash,
};
use minidlt_services::{
    messages::{
        mempool::{FindPending, PoolStatus},
        proposals::Propose,
    },
    proposals::Proposer,
    submission::Submission,
};
use minidlt_wire::{
    CBOR, GivenNote, JSON, ProblemKind, ProposalQuery, WithdrawnProposal, WithdrawnTag,
    limits::{PREPARATION_BYTES, SMALL_BODY_BYTES},
};

use self::view::Viewer;
use super::{attachments, catch_up::is_up_to_date, signed};
use crate::{
    State, blocking,
    server::{
        auth::By,
        body,
        parameters::{self, Query, part},
        problem::Problem,
        turns::{in_turn, made_in_turn},
    },
};

pub async fn get(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
    Query(ProposalQuery { ended }): Query<ProposalQuery>,
) -> Result<HttpResponse, Problem> {
    let id = part("id", &path)?;
    let viewer = Viewer::new(&state, &caller.identity);
    in_turn(&state.shown, &caller.identity, move || {
        let proposal = viewer.current(&*viewer.find(&id)?)?;
        match proposal.ending().filter(|_| ended != Some(true)) {
            Some(ending) => {
                Err(Problem::not_found(format!("proposal {id} waits no more: {}", ending.reason)))
            }
            None => viewer.whole(&proposal),
        }
    })
    .await
}

/// Sends a file that is attached to a proposal, if the caller may see it.
pub async fn attachment(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<(String, String)>,
) -> Result<HttpResponse, Problem> {
    let (id, name) = path.into_inner();
    let id: Hash = part("id", &id)?;
    let viewer = Viewer::new(&state, &caller.identity);
    let turn = state.transfers.wait(&caller.identity).await?;

    let node = state.clone();
    let wanted = name.clone();
    let file = blocking(move || {
        let unknown =
            || Problem::not_found(format!("proposal {id} has no attachment {wanted:?} here"));
        let proposal = node
            .api
            .proposals
            .inbox
            .store
            .get_by_prefix(&id)
            .filter(|proposal| viewer.sees(proposal));
        let proposal = proposal.ok_or(NotKept::Unknown(id))?;

        let named = proposal.transaction().private_ids().filter(|(record, _)| *record == id);
        let content =
            proposal.transaction().documents().or(viewer.contents(named, usize::MAX)?.pop());
        let content = content.ok_or_else(unknown)?;

        let attached = content.attached().unwrap_or_default();
        let (leaf, _) = attached.iter().find(|(_, one)| one.name == wanted).ok_or_else(unknown)?;
        node.api.vault.open_attachment(&ContentId { record: id, root: *leaf })?.ok_or_else(unknown)
    });

    Ok(attachments::respond(name, file.await?, Arc::new(turn)))
}

/// Accepts a new proposal, or endorsements for a known one. An invalid endorsement is refused
/// unless the proposal already has it.
pub async fn post(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    is_up_to_date(&state).await?;

    let body = body::read(&state, &caller.identity, &request, payload, PREPARATION_BYTES).await?;
    let registry = state.api.members.registry();
    let viewer = Viewer::new(&state, &caller.identity);
    let submission = if request.content_type() == CBOR {
        let read = Submission::read(&body.bytes).map_err(|refusal| Problem::refused(&refusal))?;
        Submission { transaction: signed::lowered(read.transaction, &registry), ..read }
    } else {
        signed::from_json(&body.bytes, &registry)?.into()
    };

    let by =
        Proposer { identity: caller.identity.clone(), may_read_private: viewer.may_read_private() };
    let taken = state.api.proposals.propose.send(Propose { by, submission }).await;
    let proposal = taken
        .map_err(|error| Problem::not_ready(format!("proposals are not taken: {error}")))??;

    let shown =
        made_in_turn(&state.shown, &caller.identity, move || viewer.whole(&proposal)).await?;
    Ok(HttpResponse::Accepted().content_type(JSON).body(shown))
}

/// Adds a signed note, such as a remark or a decline, to a proposal. The caller need not be the
/// note's signer.
pub async fn note(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    is_up_to_date(&state).await?;

    let id: Hash = part("id", &path)?;
    let body = body::read(&state, &caller.identity, &request, payload, SMALL_BODY_BYTES).await?;
    let GivenNote { note, signature } = parameters::json(&body.bytes)?;
    let viewer = Viewer::new(&state, &caller.identity);
    let kind = state.api.members.registry().key_of(&note.by).map(|key| key.kind());
    let note = SignedNote { signature: signed::signature_of("signature", &signature, kind)?, note };

    if viewer.find(&id)?.waiting().is_some() && note.note.kind != NoteKind::Remark {
        check_not_submitted(&state, id).await?;
    }

    let inbox = state.api.proposals.inbox.clone();
    in_turn(&state.shown, &caller.identity, move || viewer.whole(&*inbox.add_note(&id, &note)?))
        .await
}

/// Withdraws a proposal without a transaction on the ledger. Other nodes accept the withdrawal only
/// from a node of the author's organisation.
pub async fn withdraw(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
    request: HttpRequest,
) -> Result<HttpResponse, Problem> {
    let id: Hash = part("id", &path)?;
    let author = Viewer::new(&state, &caller.identity).find(&id)?.transaction().author.clone();

    let own = &caller.identity;
    let organisation = &author.organisation;
    let is_admin = own.organisation == *organisation && caller.require(Role::Admin).is_ok();
    if *own != author && !is_admin {
        return Err(Problem::forbidden(format!(
            "only {author} and admins of {organisation} can withdraw it"
        )));
    }
    if !state.api.serves(organisation) {
        return Err(Problem::forbidden(format!(
            "only a node of {organisation} can withdraw it for all: ask that; without one, it \
             waits until it expires"
        )));
    }
    caller.confirms(&state, &request)?;
    check_not_submitted(&state, id).await?;

    let inbox = state.api.proposals.inbox.clone();
    made_in_turn(&state.shown, &caller.identity, move || Ok(inbox.withdraw(&id)?)).await?;
    Ok(HttpResponse::Ok().json(WithdrawnProposal { id, status: WithdrawnTag::Tag }))
}

async fn check_not_submitted(state: &State, id: Hash) -> Result<(), Problem> {
    if let PoolStatus::Pending(_) =
        state.ask("the mempool", &state.api.mempool.find, FindPending(id)).await?
    {
        return Err(NotKept::Complete.into());
    }

    // The order matters: a committed transaction is on the ledger before it leaves the mempool.
    state
        .api
        .ledger
        .locate(&id)?
        .map_or(Ok(()), |_| Err(Problem::refused(&Refusal::AlreadyCommitted)))
}

impl From<NotKept> for Problem {
    fn from(reason: NotKept) -> Self {
        let kind = match &reason {
            NotKept::Refused(refusal) => return Self::refused(refusal),
            NotKept::Note(_) => ProblemKind::BadNote,
            NotKept::Unknown(_) => ProblemKind::NotFound,
            NotKept::NoContent => ProblemKind::BadRequest,
            NotKept::Complete => ProblemKind::Busy,
            NotKept::Full(_) => ProblemKind::TooManyRequests,
            NotKept::Unwritten(_) => ProblemKind::NotReady,
            NotKept::Ended(_)
            | NotKept::Disclosure(_)
            | NotKept::NoReader(_)
            | NotKept::NotNeeded => ProblemKind::Forbidden,
        };
        Self::new(kind, reason.to_string())
    }
}
