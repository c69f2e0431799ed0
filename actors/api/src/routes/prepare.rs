//! Builds the body of a transaction, so that the caller can sign it with any tool. The id is the
//! digest to sign. What would be refused when it is submitted is already refused here.

use std::{
    sync::Arc,
    time::{SystemTime, UNIX_EPOCH},
};

use actix_web::{HttpRequest, HttpResponse, web};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_config::{authority::check_ca, public_key_alone};
use minidlt_parse::exact;
use minidlt_protocol::{
    arrival, codec,
    contract::{ContractChange, Invoke},
    crypto::Signature,
    evidence::Evidence,
    governance::Change,
    keyed::{Edit, Moment, RecordTable},
    limits::{MAX_RECORDS, max_lifetime_millis},
    registry::Registry,
    transaction::{
        Body, Content, MAX_OBJECTS, Operation, Refusal, SignedTransaction, Transaction,
        TransactionBytes, Weight,
    },
    types::{Identity, Timestamp},
};
use minidlt_services::{blocking::ThreadPool, cpu_shares::Payer, quota::Quotas};
use minidlt_storage::ledger::reader::ReadError;
use minidlt_wire::{
    Call, PreparedTransaction,
    limits::{
        DEFAULT_LIFETIME_S, PREPARATION_BYTES, PREPARATION_WAIT, PREPARATIONS,
        PREPARATIONS_PER_CALLER,
    },
};
use serde_json::{Map, Value};
use tokio::sync::Semaphore;

use crate::{
    State,
    server::{
        auth::By,
        body,
        json::{encode, json_text},
        parameters::member,
        problem::Problem,
    },
};

pub async fn post(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let body = body::read(&state, &caller.identity, &request, payload, PREPARATION_BYTES).await?;
    let node = state.clone();
    let author = caller.clone();
    let bytes = body.bytes.clone();
    let text =
        state.preparations.run(&caller.identity, move || prepare(&node, &author.identity, &bytes));
    Ok(json_text(text.await?))
}

/// Runs the work that parses large JSON bodies, a few at a time.
pub struct Preparations {
    threads: ThreadPool,
    turns: Arc<Semaphore>,
    callers: Arc<Quotas<Identity>>,
}

impl Preparations {
    pub fn start() -> Self {
        Self {
            threads: ThreadPool::start(PREPARATIONS),
            turns: Arc::new(Semaphore::new(PREPARATIONS)),
            callers: Quotas::new(PREPARATIONS_PER_CALLER),
        }
    }

    /// Waits for a turn. The number of waiting requests of one caller is limited, so that it cannot
    /// fill the queue.
    pub async fn run<T: Send + 'static>(
        &self,
        caller: &Identity,
        work: impl FnOnce() -> Result<T, Problem> + Send + 'static,
    ) -> Result<T, Problem> {
        let full = || {
            Problem::caller_share_full(
                caller,
                format_args!("{} preparations", self.callers.quota()),
            )
        };
        let share = self.callers.take(caller, 1).ok_or_else(full)?;
        let Ok(Ok(turn)) =
            tokio::time::timeout(PREPARATION_WAIT, self.turns.clone().acquire_owned()).await
        else {
            return Err(Problem::too_many_requests(format!(
                "{PREPARATIONS} transactions are being prepared already"
            )));
        };

        let done = self.threads.run(move || {
            // Held by the work, not by the request: the work continues if the caller disconnects.
            let _held = (turn, share);
            work()
        });
        done.await?
    }
}

/// Limit: most objects in a body for `prepare` or the comparison of rows. Beyond it: 413.
const PREPARATION_OBJECTS: usize = MAX_OBJECTS;
/// Parsing an object takes as long as so many other values.
const VALUES_PER_OBJECT: usize = 2;

/// Parses a large JSON body and runs `work` on it, within the CPU share of the caller's
/// organisation. `looks` is the estimated cost of `work` for each JSON value.
pub fn with_json<T>(
    state: &State,
    caller: &Identity,
    body: &[u8],
    looks: u64,
    work: impl FnOnce(Value) -> Result<T, Problem>,
) -> Result<T, Problem> {
    let [braces, members, lists, commas] = exact::count(body, *b"{:[,");
    // Empty objects take no memory, and every other object has at least one member.
    let objects = braces.min(members);
    if objects > PREPARATION_OBJECTS {
        return Err(Problem::payload_too_large(format!(
            "{objects} objects; send at most {PREPARATION_OBJECTS} at a time"
        )));
    }

    let values = VALUES_PER_OBJECT * objects + lists + commas;
    let looks = looks.saturating_mul(values as u64);
    let weight = Weight::of(looks, values, body.len());
    state.api.members.cpu_shares().spend(&Payer::direct(&caller.organisation), weight, || {
        work(
            exact::parse(body)
                .map_err(|error| Problem::bad_request(format!("the body: {error}")))?,
        )
    })
}

/// Builds and checks the unsigned transaction for a request, and returns the answer as JSON.
fn prepare(state: &State, author: &Identity, asked: &[u8]) -> Result<String, Problem> {
    let registry = &state.api.members.registry();
    let shares = state.api.members.cpu_shares();
    let payer = Payer::direct(&author.organisation);
    let longest_s = max_lifetime_millis(registry.rules) / 1_000;
    let (operation, lifetime_s) = with_json(state, author, asked, 1, |asked| {
        let (mut operation, lifetime_s) = operation(asked, longest_s)?;
        if let Operation::Revise(edits) = &mut operation {
            keep_record_versions(state, author, edits, registry)?;
        }
        Ok((operation, lifetime_s))
    })?;

    let created = now()?;
    let body = Body {
        network: state.network,
        author: author.clone(),
        created,
        expires: created.plus_millis(lifetime_s * 1_000),
        nonce: nonce()?,
        operation,
    };
    let encoded = codec::encode(&body);

    // The signature is not checked here. A placeholder gives the transaction its final size.
    let unsigned = SignedTransaction::new(encoded.clone(), Signature::from_bytes([0; 64]));
    let parsed = Transaction::parse(TransactionBytes::from(&unsigned), &state.network)?;

    arrival::precheck(&parsed, registry, Some(&state.api.me), created)?;
    let checked = shares.check(&payer, parsed, registry, |parsed| {
        arrival::verify_unsigned(&parsed, registry)?;
        arrival::check_effect(&parsed, registry, created, check_ca)?;
        let conflict = parsed
            .conflict(&*state.api.ledger.state(), registry, created)
            .map_err(ReadError::from)?;
        conflict.map_or(Ok(parsed), |conflict| Err(Problem::refused(&conflict)))
    })?;

    let id = checked.id;
    let expires = body.expires;
    let message = STANDARD.encode(checked.statement().message());
    encode(&PreparedTransaction {
        id,
        body: STANDARD.encode(encoded),
        message,
        digest: id,
        expires,
    })
}

/// Keeps each record on its version of the type, if its edit names none.
fn keep_record_versions(
    state: &State,
    author: &Identity,
    edits: &mut [Edit],
    registry: &Registry,
) -> Result<(), ReadError> {
    let reader = state.api.ledger.state();
    let records = RecordTable::at(&*reader, Moment::LATEST);

    // More edits are refused later.
    for edit in edits.iter_mut().take(MAX_RECORDS) {
        edit.keep_record_version(&author.organisation, &records, registry)?;
    }
    Ok(())
}

pub fn now() -> Result<Timestamp, Problem> {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    let millis = since.ok().and_then(|since| u64::try_from(since.as_millis()).ok());
    millis
        .map(Timestamp::from_millis)
        .ok_or_else(|| Problem::internal("this node's clock is before 1970"))
}

fn nonce() -> Result<u64, Problem> {
    let mut bytes = [0; 8];
    openssl::rand::rand_bytes(&mut bytes).map_err(|error| {
        log::error!(error:%; "no random numbers: {error}");
        Problem::internal("the node has no random numbers")
    })?;
    Ok(u64::from_be_bytes(bytes))
}

const OPERATIONS: [&str; 7] =
    ["record", "revise", "evidence", "change", "contract", "invoke", "withdraw"];
const EXPECTED: &str = r#"expected {"record": {"content": …}}, {"record": {"type": …, "contents": […]}}, {"revise": [{"type": …, "content": …}]}, {"change": {…}}, {"contract": {…}}, {"invoke": {"contract": …, "function": …}}, {"withdraw": {"proposal": …, "user": …}} or {"evidence": {"votes": …}}"#;

/// Parses a request into its single operation and the transaction's lifetime in seconds.
fn operation(asked: Value, longest_s: u64) -> Result<(Operation, u64), Problem> {
    let Value::Object(mut members) = asked else { return Err(Problem::bad_request(EXPECTED)) };
    let lifetime_s = match members.remove("lifetime_s") {
        None => DEFAULT_LIFETIME_S,
        Some(value) => {
            value.as_u64().filter(|seconds| (1..=longest_s).contains(seconds)).ok_or_else(|| {
                Problem::bad_request(format!("lifetime_s: from 1 to {longest_s}, not {value}"))
            })?
        }
    };

    let mut given =
        OPERATIONS.into_iter().filter_map(|kind| members.remove(kind).map(|value| (kind, value)));
    let operation = match (given.next(), given.next()) {
        (Some(("record", Value::Object(record))), None) => records(record)?,
        (Some(("revise", edits)), None) => Operation::Revise(member("revise", &edits)?),
        (Some(("withdraw", withdrawal)), None) => {
            Operation::Withdraw(member("withdraw", &withdrawal)?)
        }
        (Some(("evidence", evidence)), None) => Operation::Evidence(evidence_of(evidence)?.into()),
        (Some(("change", mut change)), None) => {
            read_keys(&mut change)?;
            Operation::Change(member::<Change>("change", &change)?.into())
        }
        (Some(("contract", change)), None) => {
            Operation::Contract(member::<ContractChange>("contract", &change)?.into())
        }
        (Some(("invoke", invoke)), None) => {
            Operation::Invoke(Invoke::from(member::<Call>("invoke", &invoke)?).into())
        }
        _ => return Err(Problem::bad_request(EXPECTED)),
    };

    no_more(&members)?;
    Ok((operation, lifetime_s))
}

fn records(mut record: Map<String, Value>) -> Result<Operation, Problem> {
    let record_type = match record.remove("type") {
        None => None,
        Some(name) => Some(member("record.type", &name)?),
    };

    let contents = match (record.remove("content"), record.remove("contents")) {
        (Some(content), None) => vec![Content::from_json(&content)],
        // Refuse early, before every record is encoded.
        (None, Some(Value::Array(contents))) if contents.len() > MAX_RECORDS => {
            let refusal = Refusal::Malformed(format!("it holds more than {MAX_RECORDS} records"));
            return Err(Problem::refused(&refusal));
        }
        (None, Some(Value::Array(contents))) => contents.iter().map(Content::from_json).collect(),
        _ => return Err(Problem::bad_request(EXPECTED)),
    };

    let documents =
        record.remove("documents").map(|list| member("record.documents", &list)).transpose()?;
    no_more(&record)?;
    Ok(Operation::Record { record_type, contents, documents: documents.unwrap_or_default() })
}

/// Converts the PEM public keys in a change to hexadecimal. PEM is accepted because it names the
/// curve, which a point in plain hexadecimal does not.
fn read_keys(change: &mut Value) -> Result<(), Problem> {
    let Some((kind, change)) = change.as_object_mut().and_then(|change| change.iter_mut().next())
    else {
        return Ok(());
    };

    for (place, name) in [("/public_key", "public_key"), ("/admin/public_key", "admin.public_key")]
    {
        if let Some(Value::String(key)) = change.pointer_mut(place)
            && key.starts_with("-----BEGIN")
        {
            let read = public_key_alone(key.as_bytes()).ok().flatten();
            *key = read.map(|key| key.to_string()).ok_or_else(|| {
                let kinds = "secp256k1, ed25519 or p256";
                Problem::bad_request(format!(
                    "change.{kind}.{name}: expected a public key of {kinds} in PEM"
                ))
            })?;
        }
    }
    Ok(())
}

/// Parses evidence. The caller may give the two statements in any order.
fn evidence_of(asked: Value) -> Result<Evidence, Problem> {
    Ok(member("evidence", &asked).map(Evidence::ordered)?)
}

fn no_more(members: &Map<String, Value>) -> Result<(), Problem> {
    match members.keys().next() {
        Some(name) => {
            Err(Problem::bad_request(format!("the name {name:?} is not known; {EXPECTED}")))
        }
        None => Ok(()),
    }
}
