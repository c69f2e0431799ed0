//! Submits signed transactions: one as JSON or CBOR, or many as a CBOR sequence (RFC 8742). In
//! CBOR, a transaction may come with the content of its private record. If a transaction lacks only
//! endorsements that peers can give, they are collected. Submitting twice is harmless, so a caller
//! that got no response may submit again.

mod diagnosis;

use std::{collections::BTreeMap, time::Duration};

use actix_web::{
    HttpMessage, HttpRequest, HttpResponse, HttpResponseBuilder,
    http::{StatusCode, header},
    web,
};
use minidlt_protocol::{
    codec,
    limits::MAX_BULK_TRANSACTION_BYTES,
    transaction::{Refusal, TransactionBytes, id_of, open},
    types::{Hash, Identity},
};
use minidlt_services::{
    ServiceError,
    messages::{
        endorsement::NotTaken,
        mempool::{FindPending, PoolStatus},
    },
    metrics,
    submission::Submission,
};
use minidlt_storage::ledger::reader::Inclusion;
use minidlt_wire::{
    CBOR, CBOR_SEQUENCE, ItemStatus, JSON, RefusedTransaction, SequenceStatus, SubmitQuery,
    limits::{EXPLANATION_BYTES, WAITED_TRANSACTIONS},
};

use super::{
    catch_up::is_up_to_date,
    contracts::calls,
    signed::{from_json, lowered},
    transactions, wait,
};
use crate::{
    State,
    server::{
        auth::{By, Caller},
        body,
        parameters::Query,
        problem::Problem,
        quota::{self, Reservation},
    },
};

/// The encodings of submitted transactions.
#[derive(Clone, Copy)]
enum Encoding {
    Json,
    Cbor,
    Sequence,
}

impl Encoding {
    fn of(request: &HttpRequest) -> Result<Self, Problem> {
        let content_type = request.content_type().to_ascii_lowercase();
        Ok(match content_type.as_str() {
            JSON => Self::Json,
            CBOR => Self::Cbor,
            CBOR_SEQUENCE => Self::Sequence,
            _ => {
                let accepted = "application/json, application/cbor, application/cbor-seq";
                return Err(Problem::unsupported_media_type(&content_type, accepted));
            }
        })
    }
}

pub async fn post(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    Query(query): Query<SubmitQuery>,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let limits = &state.api.limits;
    if wait::is_simulation(&query)? {
        return simulated(&state, &caller, &request, payload).await;
    }
    is_up_to_date(&state).await?;
    let time = wait::time(&query, limits.max_wait)?;
    let _waiting = time.map(|_| place_to_wait(&state, &caller.identity)).transpose()?;
    let form = Encoding::of(&request)?;
    let most = if time.is_some() { limits.batch.min(WAITED_TRANSACTIONS) } else { limits.batch };
    let (submitted, room) = {
        let body =
            body::read(&state, &caller.identity, &request, payload, limits.body_bytes).await?;
        let items: Vec<Item> = match form {
            Encoding::Json => {
                vec![Ok(from_json(&body.bytes, &state.api.members.registry())?.into())]
            }
            Encoding::Cbor => vec![Submission::read(&body.bytes).map(|one| {
                let transaction = lowered(one.transaction, &state.api.members.registry());
                Submission { transaction, ..one }
            })],
            Encoding::Sequence => split(&body.bytes, most)?,
        };
        // Reserved before anything is submitted: later, the request must not be refused any more.
        let room = quota::reserve(&state, &caller.identity, items.len() * ANSWERED_BYTES)?;
        // The body is dropped when the Mempool has answered, so it takes no memory while the
        // request waits for a commit.
        (submit(&state, caller.identity.clone(), items, time).await?, room)
    };
    let mut response = match form {
        Encoding::Sequence => many(&state, submitted, time).await?,
        Encoding::Json | Encoding::Cbor => one(&state, submitted, time).await?,
    };
    if let Some(room) = room {
        response.extensions_mut().insert(room);
    }
    Ok(response)
}

/// Simulates an invocation. Nothing is submitted.
async fn simulated(
    state: &web::Data<State>,
    caller: &Caller,
    request: &HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let body = body::read(state, &caller.identity, request, payload, EXPLANATION_BYTES).await?;
    let bytes = match Encoding::of(request) {
        Ok(Encoding::Json) => from_json(&body.bytes, &state.api.members.registry())?,
        Ok(Encoding::Cbor) => lowered(body.bytes.to_vec().into(), &state.api.members.registry()),
        Ok(Encoding::Sequence) | Err(_) => {
            return Err(Problem::unsupported_media_type(
                request.content_type(),
                "application/json, application/cbor",
            ));
        }
    };
    calls::simulate_signed(state, caller, bytes).await
}

/// Memory for the response about one transaction. A problem has about 300 bytes, and quotes at most
/// about 200.
const ANSWERED_BYTES: usize = 768;

/// Room for a request that waits for a commit, or for a proposal.
pub fn place_to_wait(state: &State, caller: &Identity) -> Result<Reservation, Problem> {
    let full = || format!("{} requests wait for a commit already", state.waiters.callers.most);
    quota::take(&state.waiters, caller, 1, full, "requests that wait for a commit")
}

/// One item of a sequence. An error if it is larger than any may be, or malformed.
type Item = Result<Submission, Refusal>;

fn split(bytes: &[u8], most: usize) -> Result<Vec<Item>, Problem> {
    let mut items = Vec::new();
    let mut rest = bytes;
    while !rest.is_empty() {
        if items.len() == most {
            return Err(Problem::payload_too_large(format!(
                "the sequence has more than the {most} items accepted; with wait=committed, \
                 {WAITED_TRANSACTIONS} are"
            )));
        }
        let size = codec::first_item(rest).map_err(|error| {
            Problem::bad_request(format!("item {} of the sequence: {error}", items.len()))
        })?;
        let (item, after) = rest.split_at(size);
        let limit = MAX_BULK_TRANSACTION_BYTES;
        items.push(if size > limit {
            Err(Refusal::Oversized { size, limit })
        } else {
            Submission::read(item)
        });
        rest = after;
    }
    if items.is_empty() {
        return Err(Problem::bad_request("the sequence is empty"));
    }
    Ok(items)
}

/// What the Mempool answered.
struct Outcomes {
    /// The id of each item, or why it was refused.
    outcomes: Vec<Result<Hash, NotTaken>>,
    /// The ids of transactions that were already on the ledger.
    committed: Vec<Hash>,
}

impl Outcomes {
    /// The places of committed transactions. New transactions are looked up only if the caller
    /// waits for their commit.
    async fn places(
        &self,
        state: &web::Data<State>,
        time: Option<Duration>,
    ) -> Result<BTreeMap<Hash, Inclusion>, Problem> {
        let ids: Vec<Hash> = match time {
            Some(_) => self.outcomes.iter().flatten().copied().collect(),
            None => self.committed.clone(),
        };
        wait::committed(state, ids, time.unwrap_or_default()).await
    }
}

/// Hands the items to the gateway. One that is there already gets its id again.
async fn submit(
    state: &web::Data<State>,
    caller: Identity,
    mut items: Vec<Item>,
    time: Option<Duration>,
) -> Result<Outcomes, Problem> {
    let taken = |one: &mut Submission| Submission {
        transaction: one.transaction.clone(),
        content: one.content.take(),
    };
    let submissions = items.iter_mut().flatten().map(taken).collect();
    let mut answers =
        state.gateway.submit(caller, submissions, time.unwrap_or(Duration::MAX)).await?.into_iter();
    let mut outcomes = Vec::with_capacity(items.len());
    let mut committed = Vec::new();
    let is_single = items.len() == 1;
    for item in items {
        let outcome = match item {
            Err(refusal) => Err(refusal.into()),
            Ok(Submission { transaction, .. }) => match answers.next() {
                Some(Err(NotTaken { refusal: Refusal::AlreadyPending, .. })) => id(&transaction),
                Some(Err(NotTaken { refusal: Refusal::AlreadyCommitted, .. })) => {
                    id(&transaction).inspect(|id| committed.push(*id))
                }
                Some(Err(not_taken)) if is_single => {
                    Err(diagnosis::named(state, transaction, not_taken).await)
                }
                Some(answer) => answer,
                None => return Err(ServiceError::TooFewAnswers.into()),
            },
        };
        if let Err(NotTaken { refusal, .. }) = &outcome {
            metrics::count(&state.api.metrics.submissions_refused, refusal.kind());
        }
        outcomes.push(outcome);
    }
    Ok(Outcomes { outcomes, committed })
}

fn id(bytes: &TransactionBytes) -> Result<Hash, NotTaken> {
    Ok(open(bytes.as_slice()).map(|(signed, body)| id_of(&body.network, &signed.body))?)
}

async fn one(
    state: &web::Data<State>,
    submitted: Outcomes,
    time: Option<Duration>,
) -> Result<HttpResponse, Problem> {
    let id = match submitted.outcomes.first() {
        Some(Ok(id)) => *id,
        Some(Err(not_taken)) => return Err(diagnosis::problem(state, not_taken)),
        None => return Err(Problem::internal("the mempool gave no answer")),
    };
    let places = submitted.places(state, time).await?;
    if let Some(located) = places.get(&id) {
        return Ok(HttpResponse::Ok().json(transactions::committed(id, located.clone())));
    }
    // It can have expired or been rejected only if the caller has waited.
    if time.is_some() {
        match state.ask("the mempool", &state.api.mempool.find, FindPending(id)).await? {
            PoolStatus::Expired { expires, cause } => {
                return Ok(HttpResponse::Ok().json(transactions::dumped(id, expires, &cause)));
            }
            PoolStatus::Rejected(reason) => {
                return Ok(HttpResponse::Ok().json(transactions::rejected(id, &reason)));
            }
            PoolStatus::Pending(_) | PoolStatus::Unknown => {}
        }
    }
    let place = (header::LOCATION, format!("/v1/transactions/{id}"));
    Ok(HttpResponse::Accepted().insert_header(place).json(transactions::pending(id)))
}

async fn many(
    state: &web::Data<State>,
    submitted: Outcomes,
    time: Option<Duration>,
) -> Result<HttpResponse, Problem> {
    let places = submitted.places(state, time).await?;
    let outcomes = submitted.outcomes;
    let accepted = outcomes.iter().filter(|outcome| outcome.is_ok()).count();
    let refused = outcomes.len() - accepted;
    let refusals =
        || outcomes.iter().filter_map(|outcome| outcome.as_ref().err().map(|not| &not.refusal));
    let refused_one =
        |not_taken| RefusedTransaction { problem: diagnosis::problem(state, not_taken).body };
    if let Some(first) = refusals().next()
        && accepted == 0
        && refusals().all(Refusal::is_transient)
    {
        // Nothing was accepted, but all of it may be accepted later. One error says so, and the
        // caller need not read the list.
        return Err(Problem::refused(first).with(|problem| {
            problem.transactions =
                outcomes.iter().filter_map(|one| one.as_ref().err()).map(refused_one).collect();
            problem.accepted = Some(accepted);
            problem.refused = Some(refused);
        }));
    }
    let all_committed = refused == 0 && outcomes.iter().flatten().all(|id| places.contains_key(id));
    let mut response =
        HttpResponseBuilder::new(if all_committed { StatusCode::OK } else { StatusCode::ACCEPTED });
    if refusals().any(Refusal::is_transient) {
        response.insert_header((header::RETRY_AFTER, "1"));
    }
    let transactions = outcomes.iter().map(|outcome| match outcome {
        Ok(id) => match places.get(id) {
            Some(located) => ItemStatus::Committed(transactions::committed(*id, located.clone())),
            None => ItemStatus::Pending(transactions::pending(*id)),
        },
        Err(not_taken) => ItemStatus::Refused(refused_one(not_taken)),
    });
    Ok(response.json(SequenceStatus { transactions: transactions.collect(), accepted, refused }))
}
