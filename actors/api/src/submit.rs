//! Submits signed transactions: one as JSON or CBOR, or many as a CBOR sequence (RFC 8742). In CBOR, a transaction may
//! come with the content of its private record. If a transaction lacks only endorsements that peers can give, they are
//! collected. Submitting twice is harmless, so a caller that got no response may submit again.

use std::{collections::BTreeMap, time::Duration};

use actix_web::{
    HttpMessage, HttpRequest, HttpResponse, HttpResponseBuilder,
    http::{StatusCode, header},
    web,
};
use minidlt_protocol::{
    block::SharedTransaction,
    codec,
    limits::MAX_BULK_TRANSACTION_BYTES,
    transaction::{Refusal, TransactionBytes, id_of, open},
    types::{Hash, Identity},
};
use minidlt_services::{
    messages::{
        endorsement::{Collect, NotTaken},
        mempool::{FindPending, NotAdmitted, PoolStatus, Submit},
        sync::Progress,
    },
    metrics,
};
use minidlt_storage::ledger::reader::Inclusion;
use serde_json::{Value, json};
use tokio::time::timeout;

use super::{
    State,
    auth::{By, Caller},
    body,
    contracts::queries,
    limits::{EXPLANATION_BYTES, WAITED_TRANSACTIONS},
    mistakes,
    parameters::Query,
    private::{self, Submission},
    problem::Problem,
    shares::{self, Reservation},
    signed::{from_json, lowered},
    transactions,
    wait::{self, WaitQuery},
};

/// How long after its start a node may take to learn from others whether it is behind.
const COMPARED_WITHIN: Duration = Duration::from_secs(2);

/// The encodings of submitted transactions.
#[derive(Clone, Copy)]
enum Form {
    Json,
    Cbor,
    Sequence,
}

impl Form {
    fn of(request: &HttpRequest) -> Result<Self, Problem> {
        let content_type = request.content_type().to_ascii_lowercase();
        Ok(match content_type.as_str() {
            "application/json" => Self::Json,
            "application/cbor" => Self::Cbor,
            "application/cbor-seq" => Self::Sequence,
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
    Query(query): Query<WaitQuery>,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let limits = &state.api.limits;
    if query.is_simulation()? {
        return simulated(&state, &caller, &request, payload).await;
    }
    is_up_to_date(&state).await?;
    let time = query.time(limits.max_wait)?;
    let _waiting = time.map(|_| place_to_wait(&state, &caller.identity)).transpose()?;
    let form = Form::of(&request)?;
    let most = if time.is_some() { limits.batch.min(WAITED_TRANSACTIONS) } else { limits.batch };
    let (submitted, room) = {
        let body = body::read(&state, &caller.identity, &request, payload, limits.body_bytes).await?;
        let items: Vec<Item> = match form {
            Form::Json => vec![Ok(from_json(&body.bytes, &state.api.members.registry())?.into())],
            Form::Cbor => vec![Submission::read(&body.bytes).map(|one| {
                let transaction = lowered(one.transaction, &state.api.members.registry());
                Submission { transaction, ..one }
            })],
            Form::Sequence => split(&body.bytes, most)?,
        };
        // Reserved before anything is submitted: later, the request must not be refused any more.
        let room = shares::reserve(&state, &caller.identity, items.len() * ANSWERED_BYTES)?;
        // The body is dropped when the Mempool has answered, so it takes no memory while the request waits for a
        // commit.
        (submit(&state, caller.identity.clone(), items, time).await?, room)
    };
    let mut response = match form {
        Form::Sequence => many(&state, submitted, time).await?,
        Form::Json | Form::Cbor => one(&state, submitted, time).await?,
    };
    if let Some(room) = room {
        response.extensions_mut().insert(room);
    }
    Ok(response)
}

/// A node that is behind would judge by old members and rules, and would notice each commit much later than others. One
/// that has just started does not know yet whether it is behind, so this waits until it does.
pub async fn is_up_to_date(state: &State) -> Result<(), Problem> {
    let left = COMPARED_WITHIN.saturating_sub(state.started.elapsed());
    if !left.is_zero() {
        let mut progress = state.api.progress.clone();
        // Without the others, it takes transactions all the same.
        let _compared = timeout(left, progress.wait_for(|now| *now != Progress::Unknown)).await.is_ok();
    }
    match *state.api.progress.borrow() {
        Progress::Behind { height, others } => Err(Problem::not_ready(format!(
            "this node is catching up: it has block {height}, and others have block {others}; try another node, or try \
             again later"
        ))),
        Progress::Unknown | Progress::CaughtUp => Ok(()),
    }
}

/// Simulates an invocation. Nothing is submitted.
async fn simulated(
    state: &web::Data<State>,
    caller: &Caller,
    request: &HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let body = body::read(state, &caller.identity, request, payload, EXPLANATION_BYTES).await?;
    let bytes = match Form::of(request) {
        Ok(Form::Json) => from_json(&body.bytes, &state.api.members.registry())?,
        Ok(Form::Cbor) => lowered(body.bytes.to_vec().into(), &state.api.members.registry()),
        Ok(Form::Sequence) | Err(_) => {
            return Err(Problem::unsupported_media_type(request.content_type(), "application/json, application/cbor"));
        }
    };
    queries::simulate_signed(state, caller, bytes).await
}

/// Memory for the response about one transaction. A problem has about 300 bytes, and quotes at most about 200.
const ANSWERED_BYTES: usize = 768;

/// Room for a request that waits for a commit, or for a proposal.
pub fn place_to_wait(state: &State, caller: &Identity) -> Result<Reservation, Problem> {
    let full = || format!("{} requests wait for a commit already", state.waiters.callers.most);
    shares::take(&state.waiters, caller, 1, full, "requests that wait for a commit")
}

/// One item of a sequence. An error if it is larger than any may be, or malformed.
type Item = Result<Submission, Refusal>;

fn split(bytes: &[u8], most: usize) -> Result<Vec<Item>, Problem> {
    let mut items = Vec::new();
    let mut rest = bytes;
    while !rest.is_empty() {
        if items.len() == most {
            return Err(Problem::payload_too_large(format!(
                "the sequence has more than the {most} items accepted; with wait=committed, {WAITED_TRANSACTIONS} are"
            )));
        }
        let size = codec::first_item(rest)
            .map_err(|error| Problem::bad_request(format!("item {} of the sequence: {error}", items.len())))?;
        let (item, after) = rest.split_at(size);
        let limit = MAX_BULK_TRANSACTION_BYTES;
        items.push(if size > limit { Err(Refusal::Oversized { size, limit }) } else { Submission::read(item) });
        rest = after;
    }
    if items.is_empty() {
        return Err(Problem::bad_request("the sequence is empty"));
    }
    Ok(items)
}

/// What the Mempool answered.
struct Submitted {
    /// The id of each item, or why it was refused.
    outcomes: Vec<Result<Hash, NotTaken>>,
    /// The ids of transactions that were already on the ledger.
    committed: Vec<Hash>,
}

impl Submitted {
    /// The places of committed transactions. New transactions are looked up only if the caller waits for their commit.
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

/// Submits transactions to the Mempool. There is no timeout: after one, nobody would know what happened to them.
async fn submit(
    state: &web::Data<State>,
    caller: Identity,
    mut items: Vec<Item>,
    time: Option<Duration>,
) -> Result<Submitted, Problem> {
    let submitted = items.iter_mut().flatten().map(|one| (one.transaction.clone(), one.content.take()));
    let (transactions, contents): (Vec<TransactionBytes>, Vec<_>) = submitted.unzip();
    let answers = match transactions.is_empty() {
        true => Vec::new(),
        false => {
            let sent = state.api.mempool.submit.send(Submit { caller: caller.clone(), transactions }).await;
            sent.map_err(|error| Problem::not_ready(format!("the mempool does not answer: {error}")))?
        }
    };
    let answers = private::keep(state, answers, contents).await?;
    let mut answers = endorsed(state, caller, answers, time).await?.into_iter();
    let mut outcomes = Vec::with_capacity(items.len());
    let mut committed = Vec::new();
    let is_single = items.len() == 1;
    for item in items {
        let outcome = match item {
            Err(refusal) => Err(refusal.into()),
            Ok(Submission { transaction, .. }) => match answers.next() {
                Some(Err(NotTaken { refusal: Refusal::AlreadyPending, .. })) => id(state, &transaction),
                Some(Err(NotTaken { refusal: Refusal::AlreadyCommitted, .. })) => {
                    id(state, &transaction).inspect(|id| committed.push(*id))
                }
                Some(Err(not_taken)) if is_single => Err(mistakes::named(state, transaction, not_taken).await),
                Some(answer) => answer,
                None => return Err(Problem::internal("the mempool answered for fewer transactions than it was given")),
            },
        };
        if let Err(NotTaken { refusal, .. }) = &outcome {
            metrics::count(&state.api.metrics.submissions_refused, refusal.kind());
        }
        outcomes.push(outcome);
    }
    Ok(Submitted { outcomes, committed })
}

/// Has endorsements collected for transactions that lack nothing else. So other transactions cost nothing more. Here is
/// no timeout either: collecting has its own deadline.
async fn endorsed(
    state: &State,
    caller: Identity,
    answers: Vec<Result<Hash, NotAdmitted>>,
    time: Option<Duration>,
) -> Result<Vec<Result<Hash, NotTaken>>, Problem> {
    let lacking = |answer: &Result<Hash, NotAdmitted>| match answer {
        Err(NotAdmitted::LacksEndorsements(_, transaction)) => Some(transaction.clone()),
        Ok(_) | Err(NotAdmitted::Refused(_)) => None,
    };
    let transactions: Vec<SharedTransaction> = answers.iter().filter_map(lacking).collect();
    let mut collected = match transactions.is_empty() {
        true => Vec::new(),
        false => {
            let collect = Collect { caller, transactions, within: time.unwrap_or(Duration::MAX) };
            let sent = state.api.endorsement.send(collect).await;
            sent.map_err(|error| Problem::not_ready(format!("endorsements are not collected: {error}")))?
        }
    }
    .into_iter();
    let answer = |answer| match answer {
        Ok(id) => Ok(id),
        Err(NotAdmitted::Refused(refusal)) => Err(refusal.into()),
        Err(NotAdmitted::LacksEndorsements(refusal, _)) => collected.next().unwrap_or_else(|| Err(refusal.into())),
    };
    Ok(answers.into_iter().map(answer).collect())
}

fn id(state: &State, bytes: &TransactionBytes) -> Result<Hash, NotTaken> {
    Ok(open(bytes.as_slice()).map(|(signed, _)| id_of(&state.network, &signed.body))?)
}

async fn one(state: &web::Data<State>, submitted: Submitted, time: Option<Duration>) -> Result<HttpResponse, Problem> {
    let id = match submitted.outcomes.first() {
        Some(Ok(id)) => *id,
        Some(Err(not_taken)) => return Err(Problem::not_taken(not_taken)),
        None => return Err(Problem::internal("the mempool gave no answer")),
    };
    let places = submitted.places(state, time).await?;
    if let Some(located) = places.get(&id) {
        return Ok(HttpResponse::Ok().json(transactions::committed(&id, located)));
    }
    // It can have expired or been rejected only if the caller has waited.
    if time.is_some() {
        match state.ask("the mempool", &state.api.mempool.find, FindPending(id)).await? {
            PoolStatus::Expired { expires, cause } => {
                return Ok(HttpResponse::Ok().json(transactions::dumped(&id, expires, &cause)));
            }
            PoolStatus::Rejected(reason) => return Ok(HttpResponse::Ok().json(transactions::rejected(&id, &reason))),
            PoolStatus::Pending(_) | PoolStatus::Unknown => {}
        }
    }
    let place = (header::LOCATION, format!("/v1/transactions/{id}"));
    Ok(HttpResponse::Accepted().insert_header(place).json(status(&id, &places)))
}

fn status(id: &Hash, places: &BTreeMap<Hash, Inclusion>) -> Value {
    match places.get(id) {
        Some(located) => transactions::committed(id, located),
        None => json!({ "id": id, "status": "pending" }),
    }
}

async fn many(state: &web::Data<State>, submitted: Submitted, time: Option<Duration>) -> Result<HttpResponse, Problem> {
    let places = submitted.places(state, time).await?;
    let outcomes = submitted.outcomes;
    let accepted = outcomes.iter().filter(|outcome| outcome.is_ok()).count();
    let refused = outcomes.len() - accepted;
    let refusals = || outcomes.iter().filter_map(|outcome| outcome.as_ref().err().map(|not| &not.refusal));
    let list: Vec<Value> = outcomes
        .iter()
        .map(|outcome| match outcome {
            Ok(id) => status(id, &places),
            Err(not_taken) => json!({ "problem": Problem::not_taken(not_taken).to_json() }),
        })
        .collect();
    if let Some(first) = refusals().next()
        && accepted == 0
        && refusals().all(Refusal::is_transient)
    {
        // Nothing was accepted, but all of it may be accepted later. One error says so, and the caller need not read
        // the list.
        let problem = Problem::refused(first).with("transactions", list);
        return Err(problem.with("accepted", accepted).with("refused", refused));
    }
    let all_committed = refused == 0 && outcomes.iter().flatten().all(|id| places.contains_key(id));
    let mut response = HttpResponseBuilder::new(if all_committed { StatusCode::OK } else { StatusCode::ACCEPTED });
    if refusals().any(Refusal::is_transient) {
        response.insert_header((header::RETRY_AFTER, "1"));
    }
    Ok(response.json(json!({ "transactions": list, "accepted": accepted, "refused": refused })))
}
