//! Explains which policies apply to a signed transaction, and which parts of them its signatures
//! meet. Clients call this while they collect endorsements. Nothing is submitted.

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_config::authority::check_ca;
use minidlt_protocol::{arrival, registry::Registry, transaction::Transaction};
use minidlt_services::cpu_shares::Payer;
use minidlt_storage::ledger::reader::ReadError;
use minidlt_wire::{
    NeededPolicy, Objection, PolicyReport, SignedTransaction, limits::EXPLANATION_BYTES,
};

use super::{prepare, signed};
use crate::{
    State, blocking,
    server::{auth::By, body, parameters, problem::Problem},
};

pub async fn post(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let body = body::read(&state, &caller.identity, &request, payload, EXPLANATION_BYTES).await?;
    let node = state.clone();
    let bytes = body.bytes.clone();
    let payer = Payer::direct(&caller.identity.organisation);
    let explained = blocking(move || explain(&node, &payer, &bytes)).await?;
    Ok(HttpResponse::Ok().json(explained))
}

/// An invalid signature is an error here: it would count for no policy.
fn explain(state: &State, payer: &Payer, asked: &[u8]) -> Result<PolicyReport, Problem> {
    let registry = state.api.members.registry();
    let asked: SignedTransaction = parameters::json(asked)?;
    let is_signed = !asked.signature.is_empty();
    let transaction =
        Transaction::parse(signed::from_wire(asked, &registry, is_signed)?, &state.network)?;

    state.api.members.cpu_shares().check(payer, transaction, &registry, |transaction| {
        if is_signed {
            report(state, &*arrival::verify(transaction, &registry)?, &registry)
        } else {
            transaction.check_cost(&registry)?;
            report(state, &transaction, &registry)
        }
    })
}

fn report(
    state: &State,
    transaction: &Transaction,
    registry: &Registry,
) -> Result<PolicyReport, Problem> {
    let policies = transaction.explain(registry);
    let refusal = refusal(state, transaction, registry, true)?;
    Ok(PolicyReport {
        id: transaction.id,
        met: policies.iter().all(|(_, explanation)| explanation.met),
        waits_for: transaction.waits_for(&policies),
        policies: policies.into_iter().map(NeededPolicy::from).collect(),
        refusal,
    })
}

/// Why a transaction would be refused if it were submitted now. Unless it `is_complete`, missing
/// endorsements may still come, and are no reason.
pub fn refusal(
    state: &State,
    transaction: &Transaction,
    registry: &Registry,
    is_complete: bool,
) -> Result<Option<Objection>, Problem> {
    let now = prepare::now()?;
    let conflict =
        transaction.conflict(&*state.api.ledger.state(), registry, now).map_err(ReadError::from)?;
    let withdrawn =
        transaction.withdrawn(&*state.api.ledger.state(), registry).map_err(ReadError::from)?;

    // What endorsements cannot mend comes first, so that nobody is asked for them in vain.
    let possible = arrival::precheck(transaction, registry, None, now)
        .and_then(|()| withdrawn.map_or(Ok(()), Err))
        .and_then(|()| transaction.check_has_gateway(registry))
        .and_then(|()| transaction.check_keys(registry))
        .and_then(|()| arrival::check_effect(transaction, registry, now, check_ca))
        .and_then(|()| conflict.map_or(Ok(()), Err))
        .and_then(|()| transaction.dry_run(registry, now));
    let refused =
        possible.err().filter(|refused| is_complete || !refused.is_lack_of_endorsements());
    Ok(refused.as_ref().map(Objection::from))
}
