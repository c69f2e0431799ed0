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
    CBOR, GivenNote, JSON, ProposalQuery, WithdrawnProposal, WithdrawnTag,
    limits::{PREPARATION_BYTES, SMALL_BODY_BYTES},
};

use self::view::Reader;
use super::{attachments, catch_up::is_up_to_date, signed};
use crate::{
    State, blocking,
    server::{
        auth::By,
        body,
        json::encode,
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
    let reader = Reader::new(&state, &caller.identity);
    in_turn(&state.shown, &caller.identity, move || {
        encode(&reader.view(|viewer| viewer.show(&id, ended == Some(true)))?)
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
    let reader = Reader::new(&state, &caller.identity);
    let turn = state.transfers.wait(&caller.identity).await?;

    let node = state.clone();
    let wanted = name.clone();
    let file = blocking(move || {
        let unknown =
            || Problem::not_found(format!("proposal {id} has no attachment {wanted:?} here"));
        let content = reader.view(|viewer| {
            let proposal = viewer.inbox.store.get_by_prefix(&id);
            let proposal = proposal.filter(|it| viewer.sees(it)).ok_or(NotKept::Unknown(id))?;

            let transaction = proposal.transaction();
            let named = transaction.private_ids().filter(|(record, _)| *record == id);
            Ok::<_, Problem>(transaction.documents().or(viewer.contents(named, usize::MAX)?.pop()))
        });
        let content = content?.ok_or_else(unknown)?;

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
    let reader = Reader::new(&state, &caller.identity);
    let submission = if request.content_type() == CBOR {
        let read = Submission::read(&body.bytes).map_err(|refusal| Problem::refused(&refusal))?;
        Submission { transaction: signed::lowered(read.transaction, &registry), ..read }
    } else {
        signed::from_json(&body.bytes, &registry)?.into()
    };

    let by =
        Proposer { identity: caller.identity.clone(), may_read_private: reader.may_read_private() };
    let taken = state.api.proposals.propose.send(Propose { by, submission }).await;
    let proposal = taken
        .map_err(|error| Problem::not_ready(format!("proposals are not taken: {error}")))??;

    let shown =
        made_in_turn(&state.shown, &caller.identity, move || reader.whole(&proposal)).await?;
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
    let reader = Reader::new(&state, &caller.identity);
    let kind = state.api.members.registry().key_of(&note.by).map(|key| key.kind());
    let note = SignedNote { signature: signed::signature_of("signature", &signature, kind)?, note };

    let proposal = reader.view(|viewer| viewer.find(&id))?;
    if proposal.waiting().is_some() && note.note.kind != NoteKind::Remark {
        check_not_submitted(&state, id).await?;
    }

    let inbox = state.api.proposals.inbox.clone();
    in_turn(&state.shown, &caller.identity, move || {
        reader.whole(&*inbox.decide(|inbox| inbox.add_note(&id, &note))?)
    })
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
    let proposal = Reader::new(&state, &caller.identity).view(|viewer| viewer.find(&id))?;
    let author = &proposal.transaction().author;

    let own = &caller.identity;
    let organisation = &author.organisation;
    let is_admin = own.organisation == *organisation && caller.require(Role::Admin).is_ok();
    if own != author && !is_admin {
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
