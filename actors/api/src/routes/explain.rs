//! Explains which policies apply to a signed transaction, and which parts of them its signatures
//! meet. Clients call this while they collect endorsements. Nothing is submitted.

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_logic::proposals::refusal;
use minidlt_protocol::{arrival, registry::Registry, transaction::Transaction};
use minidlt_services::cpu_shares::Payer;
use minidlt_wire::{
    NeededPolicy, Objection, PolicyReport, SignedTransaction, limits::EXPLANATION_BYTES,
};

use super::signed;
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
    let now = state.api.members.ledger_clock().now;
    let refusal = refusal(transaction, &state.api.ledger.state(), registry, now)?;
    Ok(PolicyReport {
        id: transaction.id,
        met: policies.iter().all(|(_, explanation)| explanation.met),
        waits_for: transaction.waits_for(&policies),
        policies: policies.into_iter().map(NeededPolicy::from).collect(),
        refusal: refusal.as_ref().map(Objection::from),
    })
}
