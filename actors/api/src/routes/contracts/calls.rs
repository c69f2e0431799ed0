//! Queries and simulations of contracts. A function runs on the state of the head, with the rights
//! of the caller, and what it writes is thrown away.
//!
//! It runs on a blocking thread until it ends or its fuel is used up, even if the caller has
//! disconnected. So only a few run at the same time, and each caller has a share of them. Others
//! wait for their turn, but only for a limited time.

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_parse::exact;
use minidlt_protocol::{
    contract::{
        Answer, ContractQuery, ContractRefused, DEFAULT_FUEL, Invocation, Invoke,
        MAX_ARGUMENTS_BYTES, MAX_CALLS, MAX_FUEL, Mode, QueryError, permit_call,
    },
    endorsement::with_peers,
    limits::MAX_ENDORSEMENTS,
    state::ExecutionResult,
    transaction::{Content, Effect, Refusal, Transaction, TransactionBytes},
    types::{Height, Identity, Name},
};
use minidlt_services::cpu_shares::Payer;
use minidlt_wire::{
    Objection, ProblemKind, QueryAnswer, Simulation, SimulationQuery, StateEntry,
    limits::{QUERIES, QUERY_FUEL, QUERY_WAIT},
};
use serde_json::Value;

use super::known;
use crate::{
    State, blocking,
    routes::prepare,
    server::{
        auth::{By, Caller},
        body,
        parameters::{Query, part, wrong},
        problem::Problem,
        turns::Turn,
    },
};

/// Limit: largest body of a query or simulation. Beyond it: 413. Without white space, the arguments
/// may have [`MAX_ARGUMENTS_BYTES`]; beyond that: 400.
const BODY_BYTES: usize = 4 * MAX_ARGUMENTS_BYTES;

const _: () = assert!(QUERY_FUEL <= MAX_FUEL && DEFAULT_FUEL <= QUERY_FUEL);
// One place always remains for the block that is being executed.
const _: () = assert!(QUERIES < MAX_CALLS as usize);

pub async fn query(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    path: web::Path<(String, String)>,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let (contract, function) = named(path.into_inner())?;
    known(&state.api.members.registry(), &contract)?;
    let arguments = arguments(&state, &caller, &request, payload).await?;
    let invoke = checked(Invoke { contract, function, arguments, fuel: QUERY_FUEL, needs: None })?;
    let mode = Mode::Query { now: state.api.members.ledger_clock().now };
    let asked = OwnedQuery { invoke, signers: vec![caller.identity.clone()], mode };
    let (height, answer) = ask(&state, &caller, asked).await?;
    match answer.outcome {
        Ok(output) => Ok(HttpResponse::Ok().json(QueryAnswer {
            height,
            result: output.result,
            fuel: answer.fuel,
        })),
        Err(stop) => {
            Err(Problem::new(ProblemKind::ContractFailed, stop.to_string()).with(|problem| {
                (problem.fuel, problem.errors) = (Some(answer.fuel), vec![stop.detail()])
            }))
        }
    }
}

pub async fn simulate(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    path: web::Path<(String, String)>,
    Query(query): Query<SimulationQuery>,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let (contract, function) = named(path.into_inner())?;
    known(&state.api.members.registry(), &contract)?;
    let mut signers = vec![caller.identity.clone()];
    signers.extend(endorsers(query.endorsers.as_deref().unwrap_or_default())?);
    let fuel = query.fuel.unwrap_or(MAX_FUEL);
    if !(1..=MAX_FUEL).contains(&fuel) {
        return Err(wrong("fuel", &fuel.to_string(), format_args!("from 1 to {MAX_FUEL}")).into());
    }
    let arguments = arguments(&state, &caller, &request, payload).await?;
    let invoke = checked(Invoke { contract, function, arguments, fuel, needs: None })?;
    dry_run(&state, &caller, invoke, signers).await
}

/// Simulates a transaction that is already signed, with the rights of its signers.
pub async fn simulate_signed(
    state: &web::Data<State>,
    caller: &Caller,
    bytes: TransactionBytes,
) -> Result<HttpResponse, Problem> {
    let refused = |refusal: Refusal| Problem::refused(&refusal);
    let registry = state.api.members.registry();
    let network = state.network;
    let checked = blocking(move || {
        let transaction = Transaction::parse(bytes, &network).map_err(refused)?;
        transaction.check_time(prepare::now()?).map_err(refused)?;
        let Effect::Invoke(invoke) = &transaction.effect else {
            return Err(Problem::bad_request(
                "simulate=true: only invocations of contracts can be simulated",
            ));
        };
        transaction.verify_all_signatures(&registry).map_err(refused)?;
        Ok((Invocation::clone(invoke), transaction.signers(&registry)))
    });
    let (invoke, signers) = checked.await?;
    known(&state.api.members.registry(), &invoke.contract)?;
    dry_run(state, caller, invoke, signers).await
}

/// Simulates an invocation as if it were in the next block. The response also tells why it would be
/// refused now, if it would be.
async fn dry_run(
    state: &web::Data<State>,
    caller: &Caller,
    invoke: Invocation,
    signers: Vec<Identity>,
) -> Result<HttpResponse, Problem> {
    let registry = state.api.members.registry();
    let refusal = permit_call(&invoke, &signers, &registry).err();
    match refusal {
        // Missing endorsements may still be collected. Any other reason would remain.
        None | Some(ContractRefused::Policy { .. }) => {}
        Some(refused) => return Err(Problem::refused(&refused.into())),
    }
    let signers = with_peers(signers, &invoke, &registry);
    let mode = Mode::Simulation { created: state.api.members.ledger_clock().now };
    let (height, Answer { outcome, fuel, writes }) =
        ask(state, caller, OwnedQuery { invoke, signers, mode }).await?;
    let (result, errors) = match outcome {
        Ok(returned) => (ExecutionResult::Returned(returned), Vec::new()),
        Err(stop) => (ExecutionResult::Failed { reason: stop.to_string() }, vec![stop.detail()]),
    };
    let refusal = refusal.map(|refused| Objection::from(&Refusal::from(refused)));
    let writes =
        writes.into_iter().map(|(key, value)| StateEntry { key, value: value.into() }).collect();
    Ok(HttpResponse::Ok().json(Simulation { height, result, errors, fuel, writes, refusal }))
}

fn checked(invoke: Invoke) -> Result<Invocation, Problem> {
    Invocation::try_from(invoke)
        .map_err(|reason| Problem::bad_request(format!("the call is malformed: {reason}")))
}

/// An owned form of [`ContractQuery`], which can move to another thread.
struct OwnedQuery {
    invoke: Invocation,
    signers: Vec<Identity>,
    mode: Mode,
}

/// Runs the function on the state of the head. Also returns the height of the head.
async fn ask(
    state: &web::Data<State>,
    caller: &Caller,
    asked: OwnedQuery,
) -> Result<(Height, Answer), Problem> {
    let turn = turn(state, &caller.identity).await?;
    let node = state.clone();
    let payer = Payer::direct(&caller.identity.organisation);
    blocking(move || {
        // Held by the work, not by the request: the work continues if the caller disconnects.
        let _turn = turn;
        let OwnedQuery { invoke, signers, mode } = asked;
        let height = node.api.ledger.head().height;
        let question = ContractQuery { invoke: &invoke, signers: &signers, mode };
        let run = || Ok((height, node.api.ledger.ask(&question, height)?));
        if invoke.fuel > QUERY_FUEL {
            node.api.members.cpu_shares().simulate(&payer, run)
        } else {
            run()
        }
    })
    .await
}

async fn turn(state: &State, caller: &Identity) -> Result<Turn, Problem> {
    match tokio::time::timeout(QUERY_WAIT, state.queries.wait(caller)).await {
        Ok(turn) => turn,
        Err(_) => Err(Problem::too_many_requests(format!(
            "{QUERIES} queries of contracts, or the caller's share of them, are under way and none \
             ended in {} s",
            QUERY_WAIT.as_secs()
        ))),
    }
}

fn named((contract, function): (String, String)) -> Result<(Name, Name), Problem> {
    Ok((part("contract", &contract)?, part("function", &function)?))
}

fn endorsers(list: &str) -> Result<Vec<Identity>, Problem> {
    let names: Vec<&str> = list.split(',').filter(|name| !name.is_empty()).collect();
    if names.len() > MAX_ENDORSEMENTS {
        return Err(Problem::bad_request(format!("endorsers: at most {MAX_ENDORSEMENTS}")));
    }
    names.into_iter().map(|name| Ok(part("endorsers", name)?)).collect()
}

/// Parses the arguments in the body, which may be empty.
async fn arguments(
    state: &State,
    caller: &Caller,
    request: &HttpRequest,
    payload: web::Payload,
) -> Result<Option<Content>, Problem> {
    let body = body::read(state, &caller.identity, request, payload, BODY_BYTES).await?;
    if body.bytes.is_empty() {
        return Ok(None);
    }
    let parsed = exact::parse(&body.bytes)
        .map_err(|error| Problem::bad_request(format!("the body: {error}")))?;
    Ok(Some(&parsed).filter(|value| **value != Value::Null).map(Content::from_json))
}

impl From<QueryError> for Problem {
    fn from(error: QueryError) -> Self {
        match error {
            QueryError::Refused(refused) => Self::refused(&refused.into()),
            QueryError::State(error) => {
                log::error!(error:%; "{error}");
                Self::internal("the contract could not be asked; the node's log says why")
            }
        }
    }
}
