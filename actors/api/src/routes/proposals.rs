//! Proposals: transactions that wait for the endorsements of people. Whoever is asked reads here what a transaction does,
//! and signs it. When nobody is missing any more, the nodes submit it.

use std::time::Duration;

use actix_web::{HttpMessage as _, HttpRequest, HttpResponse, web};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_protocol::{
    draft::Draft,
    endorsement::lacks_only_peers,
    proposals::{NotKept, asks, endorsers},
    registry::{Registry, Role},
    transaction::{Readable, Refusal, Transaction, open},
    types::{Hash, Identity},
};
use minidlt_services::messages::{
    mempool::{FindPending, PoolStatus},
    proposals::{Propose, Withdraw},
};
use minidlt_wire::{
    NeededPolicy, ProposalsQuery, WaitingProposal, WaitingProposals, WholeProposal, WithdrawnProposal, WithdrawnTag,
    limits::PREPARATION_BYTES,
};
use tokio::time::timeout;

use super::{
    explain::refusal,
    signed,
    submit::{is_up_to_date, place_to_wait},
};
use crate::{
    State,
    server::{
        auth::By,
        body,
        json::{PageItems, encode},
        parameters::{Query, part},
        problem::Problem,
        turns::{in_turn, made_in_turn},
    },
};

/// How long a request waits for a change.
const PATIENCE: Duration = Duration::from_secs(20);
/// A list leaves out what larger transactions do, such as a thousand records.
const LISTED_BYTES: usize = 4 << 10;

pub async fn list(
    state: web::Data<State>,
    By(caller): By,
    Query(query): Query<ProposalsQuery>,
) -> Result<HttpResponse, Problem> {
    if let Some(known) = query.changes {
        let _waiting = place_to_wait(&state, &caller.identity)?;
        let mut changes = state.api.proposals.store.changes();
        tokio::select! {
            // Both answer with what there is.
            _changed = timeout(PATIENCE, changes.wait_for(|now| *now != known)) => {}
            () = state.closed() => {}
        }
    }
    let (node, reader) = (state.clone(), caller.identity.clone());
    let listed = in_turn(&state.pages, &caller.identity, move || {
        let registry = node.api.members.registry();
        let (changes, mut all) = {
            let proposals = node.api.proposals.store.now();
            (proposals.changes(), proposals.since(0).cloned().collect::<Vec<_>>())
        };
        all.sort_by_key(|proposal| proposal.created);
        let mut shown = PageItems::default();
        for proposal in &all {
            if node.api.ledger.locate(&proposal.id)?.is_none() {
                let draft = if proposal.size() <= LISTED_BYTES { Some(opened(proposal)?) } else { None };
                shown.push(&encode(&view(&node, proposal, draft.as_ref(), &reader, &registry)?)?);
            }
        }
        shown.within(&WaitingProposals::<()> { changes, proposals: Vec::new() })
    });
    listed.await
}

pub async fn get(state: web::Data<State>, By(caller): By, path: web::Path<String>) -> Result<HttpResponse, Problem> {
    let id: Hash = part("id", &path)?;
    let proposal = state.api.proposals.store.now().get(&id).cloned().ok_or_else(|| unknown(&id))?;
    let (node, reader) = (state.clone(), caller.identity.clone());
    in_turn(&state.shown, &caller.identity, move || whole(&node, &proposal, &reader)).await
}

/// Takes a proposal, or endorsements for one that is there. Of those that nobody knows yet, a bad one is refused.
pub async fn post(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    is_up_to_date(&state).await?;
    let body = body::read(&state, &caller.identity, &request, payload, PREPARATION_BYTES).await?;
    let transaction = match request.content_type() {
        "application/cbor" => signed::lowered(body.bytes.to_vec().into(), &state.api.members.registry()),
        _ => signed::from_json(&body.bytes, &state.api.members.registry())?,
    };
    let taken = state.api.proposals.propose.send(Propose { caller: caller.identity.clone(), transaction }).await;
    let taken = taken.map_err(|error| Problem::not_ready(format!("proposals are not taken: {error}")))?;
    let proposal = taken.map_err(not_kept)?;
    let (node, reader) = (state.clone(), caller.identity.clone());
    let shown = made_in_turn(&state.shown, &caller.identity, move || whole(&node, &proposal, &reader)).await?;
    Ok(HttpResponse::Accepted().content_type("application/json").body(shown))
}

/// Withdraws a proposal. Other nodes believe this only of nodes of its author's organisation.
pub async fn withdraw(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
) -> Result<HttpResponse, Problem> {
    let id: Hash = part("id", &path)?;
    let author = state.api.proposals.store.now().get(&id).map(|proposal| proposal.author.clone());
    let author = author.ok_or_else(|| unknown(&id))?;
    let (own, organisation) = (&caller.identity, &author.organisation);
    let is_admin = own.organisation == *organisation && caller.require(Role::Admin).is_ok();
    if *own != author && !is_admin {
        return Err(Problem::forbidden(format!("only {author} and admins of {organisation} can withdraw it")));
    }
    if state.api.me.organisation != *organisation {
        return Err(Problem::forbidden(format!(
            "only a node of {organisation} can withdraw it for all: ask that; without one, it waits until it expires"
        )));
    }
    if let PoolStatus::Pending(_) = state.ask("the mempool", &state.api.mempool.find, FindPending(id)).await? {
        return Err(Problem::busy("everybody has signed it, and it is submitted: it can be withdrawn no more"));
    }
    // It leaves the mempool only after it is on the ledger.
    if state.api.ledger.locate(&id)?.is_some() {
        return Err(Problem::refused(&Refusal::AlreadyCommitted));
    }
    let withdrawn = state.api.proposals.withdraw.send(Withdraw(id)).await;
    let withdrawn = withdrawn.map_err(|error| Problem::not_ready(format!("proposals are not withdrawn: {error}")))?;
    withdrawn.map_err(not_kept)?;
    Ok(HttpResponse::Ok().json(WithdrawnProposal { id, status: WithdrawnTag::Tag }))
}

fn unknown(id: &Hash) -> Problem {
    Problem::not_found(format!("no proposal {id} waits here; /v1/transactions/{id} tells whether it is committed"))
}

fn not_kept(reason: NotKept) -> Problem {
    match reason {
        NotKept::Refused(refusal) => Problem::refused(&refusal),
        NotKept::Full(_) => Problem::too_many_requests(reason.to_string()),
        NotKept::Unwritten(_) => Problem::not_ready(reason.to_string()),
        NotKept::Withdrawn | NotKept::Private | NotKept::NotNeeded => Problem::forbidden(reason.to_string()),
    }
}

fn opened(proposal: &Transaction) -> Result<Draft, Problem> {
    let (signed, body) = open(proposal.bytes.as_slice()).map_err(|refusal| Problem::internal(refusal.to_string()))?;
    Ok(Draft { signed, body, id: proposal.id, content: None })
}

fn view<'a>(
    state: &State,
    proposal: &Transaction,
    draft: Option<&'a Draft>,
    caller: &Identity,
    registry: &Registry,
) -> Result<WaitingProposal<Readable<'a>>, Problem> {
    let complete = lacks_only_peers(proposal, registry);
    Ok(WaitingProposal {
        id: proposal.id,
        author: proposal.author.clone(),
        created: proposal.created,
        expires: proposal.expires,
        operation: draft.map(|draft| Readable(&draft.body.operation)),
        endorsers: endorsers(proposal).cloned().collect(),
        policies: proposal.explain(registry).into_iter().map(NeededPolicy::from).collect(),
        complete,
        refusal: refusal(state, proposal, registry, complete)?,
        asks_you: asks(proposal, caller, registry),
    })
}

fn whole(state: &State, proposal: &Transaction, caller: &Identity) -> Result<String, Problem> {
    let draft = opened(proposal)?;
    encode(&WholeProposal {
        proposal: view(state, proposal, Some(&draft), caller, &state.api.members.registry())?,
        transaction: (&draft.signed).into(),
        message: STANDARD.encode(draft.statement().message()),
        digest: draft.id,
    })
}
