//! Submits signed transactions: one as JSON or CBOR, or many as a CBOR sequence (RFC 8742). In
//! CBOR, a transaction may come with the content of its private record. If a transaction lacks only
//! endorsements that peers can give, they are collected. Submitting twice is harmless, so a caller
//! that got no response may submit again.
//!
//! This file reads the request and hands its transactions to the gateway. [`response`] waits for
//! their commit, if the caller asks for that, and answers.

mod diagnosis;
mod response;

use std::time::Duration;

use actix_web::{HttpMessage, HttpRequest, HttpResponse, web};
use minidlt_protocol::{
    codec,
    limits::MAX_BULK_TRANSACTION_BYTES,
    transaction::{Refusal, TransactionBytes, id_of, open},
    types::{Hash, Identity},
};
use minidlt_services::{
    ServiceError, messages::endorsement::NotTaken, metrics, submission::Submission,
};
use minidlt_wire::{
    CBOR, CBOR_SEQUENCE, JSON, SubmitQuery,
    limits::{EXPLANATION_BYTES, WAITED_TRANSACTIONS},
};

use self::response::Outcomes;
use super::{
    catch_up::is_up_to_date,
    contracts::calls,
    signed::{from_json, lowered},
    wait,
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

/// Memory for the response about one transaction. A problem has about 300 bytes, and quotes at most
/// about 200.
const RESPONSE_BYTES_PER_ITEM: usize = 768;

/// One transaction of a request, or its refusal if it is oversized or malformed.
type Item = Result<Submission, Refusal>;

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

/// Handles `POST /v1/transactions`.
pub async fn post(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    Query(query): Query<SubmitQuery>,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    if wait::is_simulation(&query)? {
        return simulate(&state, &caller, &request, payload).await;
    }
    is_up_to_date(&state).await?;

    // Only a caller that waits for the commit has a timeout.
    let limits = &state.api.limits;
    let timeout = wait::time(&query, limits.max_wait)?;
    let _waiter = match timeout {
        Some(_) => Some(place_to_wait(&state, &caller.identity)?),
        None => None,
    };
    let max_items = match timeout {
        Some(_) => limits.batch.min(WAITED_TRANSACTIONS),
        None => limits.batch,
    };

    let encoding = Encoding::of(&request)?;
    let body = body::read(&state, &caller.identity, &request, payload, limits.body_bytes).await?;
    let items = decode(&state, &body.bytes, encoding, max_items)?;

    // Memory is reserved first: once something is submitted, the request must not be refused.
    let memory = quota::reserve(&state, &caller.identity, items.len() * RESPONSE_BYTES_PER_ITEM)?;
    let outcomes = submit(&state, caller.identity.clone(), items, timeout).await?;
    // The body must take no memory while the request waits for a commit.
    drop(body);

    let mut response = match encoding {
        Encoding::Sequence => response::for_sequence(&state, outcomes, timeout).await?,
        Encoding::Json | Encoding::Cbor => response::for_single(&state, outcomes, timeout).await?,
    };
    if let Some(memory) = memory {
        response.extensions_mut().insert(memory);
    }
    Ok(response)
}

/// Reserves a place for a request that waits for a commit, or for a proposal.
pub fn place_to_wait(state: &State, caller: &Identity) -> Result<Reservation, Problem> {
    quota::take(
        &state.waiters,
        caller,
        1,
        || format!("{} requests wait for a commit already", state.waiters.callers.most),
        "requests that wait for a commit",
    )
}

/// Reads the transactions in the body of a request.
fn decode(
    state: &State,
    bytes: &[u8],
    encoding: Encoding,
    max_items: usize,
) -> Result<Vec<Item>, Problem> {
    match encoding {
        Encoding::Json => {
            let transaction = from_json(bytes, &state.api.members.registry())?;
            Ok(vec![Ok(transaction.into())])
        }
        Encoding::Cbor => Ok(vec![decode_cbor(state, bytes)]),
        Encoding::Sequence => decode_sequence(bytes, max_items),
    }
}

/// Reads a single transaction in CBOR, and normalises its signatures.
fn decode_cbor(state: &State, bytes: &[u8]) -> Item {
    let Submission { transaction, content } = Submission::read(bytes)?;
    let transaction = lowered(transaction, &state.api.members.registry());
    Ok(Submission { transaction, content })
}

/// Splits a CBOR sequence into items. A bad item is refused by itself, if its end can be found.
fn decode_sequence(mut bytes: &[u8], max_items: usize) -> Result<Vec<Item>, Problem> {
    if bytes.is_empty() {
        return Err(Problem::bad_request("the sequence is empty"));
    }

    let mut items = Vec::new();
    while !bytes.is_empty() {
        if items.len() == max_items {
            return Err(Problem::payload_too_large(format!(
                "the sequence has more than the {max_items} items accepted; with wait=committed, \
                 {WAITED_TRANSACTIONS} are"
            )));
        }

        let size = codec::first_item(bytes).map_err(|error| {
            Problem::bad_request(format!("item {} of the sequence: {error}", items.len()))
        })?;
        let (item, rest) = bytes.split_at(size);
        bytes = rest;

        if size > MAX_BULK_TRANSACTION_BYTES {
            items.push(Err(Refusal::Oversized { size, limit: MAX_BULK_TRANSACTION_BYTES }));
        } else {
            items.push(Submission::read(item));
        }
    }
    Ok(items)
}

/// Hands the items to the gateway. A transaction that is pending or committed already counts as
/// accepted.
async fn submit(
    state: &web::Data<State>,
    caller: Identity,
    mut items: Vec<Item>,
    timeout: Option<Duration>,
) -> Result<Outcomes, Problem> {
    // Each item keeps its signed bytes, from which an id or a diagnosis may be needed below.
    let submissions = items
        .iter_mut()
        .flatten()
        .map(|item| Submission {
            transaction: item.transaction.clone(),
            content: item.content.take(),
        })
        .collect();
    let timeout = timeout.unwrap_or(Duration::MAX);
    let mut answers = state.gateway.submit(caller, submissions, timeout).await?.into_iter();

    let is_single = items.len() == 1;
    let mut results = Vec::with_capacity(items.len());
    let mut already_committed = Vec::new();
    for item in items {
        let result = match item {
            Err(refusal) => Err(refusal.into()),
            Ok(Submission { transaction, .. }) => match answers.next() {
                Some(Err(NotTaken { refusal: Refusal::AlreadyPending, .. })) => {
                    read_id(&transaction)
                }
                Some(Err(NotTaken { refusal: Refusal::AlreadyCommitted, .. })) => {
                    read_id(&transaction).inspect(|id| already_committed.push(*id))
                }
                Some(Err(not_taken)) if is_single => {
                    Err(diagnosis::refine(state, transaction, not_taken).await)
                }
                Some(answer) => answer,
                None => return Err(ServiceError::TooFewAnswers.into()),
            },
        };

        if let Err(NotTaken { refusal, .. }) = &result {
            metrics::count(&state.api.metrics.submissions_refused, refusal.kind());
        }
        results.push(result);
    }
    Ok(Outcomes { results, already_committed })
}

fn read_id(transaction: &TransactionBytes) -> Result<Hash, NotTaken> {
    let (signed, body) = open(transaction.as_slice())?;
    Ok(id_of(&body.network, &signed.body))
}

/// Simulates an invocation. Nothing is submitted.
async fn simulate(
    state: &web::Data<State>,
    caller: &Caller,
    request: &HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let body = body::read(state, &caller.identity, request, payload, EXPLANATION_BYTES).await?;
    let transaction = match Encoding::of(request) {
        Ok(Encoding::Json) => from_json(&body.bytes, &state.api.members.registry())?,
        Ok(Encoding::Cbor) => lowered(body.bytes.to_vec().into(), &state.api.members.registry()),
        Ok(Encoding::Sequence) | Err(_) => {
            let accepted = "application/json, application/cbor";
            return Err(Problem::unsupported_media_type(request.content_type(), accepted));
        }
    };

    calls::simulate_signed(state, caller, transaction).await
}
