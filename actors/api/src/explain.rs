//! Explains which policies apply to a signed transaction, and which parts of them its signatures meet. Clients call
//! this while they collect endorsements. Nothing is submitted.

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_protocol::{
    registry::{Explanation, Registry},
    transaction::{Refusal, Transaction},
    types::Hash,
};
use minidlt_services::tls::check_ca;
use serde::Serialize;
use serde_json::json;

use super::{State, auth::By, blocking, body, limits::EXPLANATION_BYTES, prepare, problem::Problem, signed};

/// A policy that applies, and which parts of it are met.
#[derive(Serialize)]
pub struct Needed {
    pub policy: String,
    #[serde(flatten)]
    pub explanation: Explanation,
}

/// The response.
#[derive(Serialize)]
struct Explained {
    id: Hash,
    /// All policies that apply.
    policies: Vec<Needed>,
    /// Whether all of them are met.
    met: bool,
    /// Why the transaction would be refused if it were submitted now. `None` if it would be accepted.
    refusal: Option<RefusedNow>,
}

/// The reason for a refusal, as JSON.
#[derive(Serialize)]
pub struct RefusedNow {
    kind: &'static str,
    detail: String,
}

impl From<&Refusal> for RefusedNow {
    fn from(refusal: &Refusal) -> Self {
        Self { kind: refusal.kind(), detail: refusal.to_string() }
    }
}

pub async fn post(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let body = body::read(&state, &caller.identity, &request, payload, EXPLANATION_BYTES).await?;
    let (node, bytes) = (state.clone(), body.bytes.clone());
    let explained = blocking(move || explain(&node, &bytes)).await?;
    Ok(HttpResponse::Ok().json(json!(explained)))
}

/// An invalid signature is an error here: it would count for no policy.
fn explain(state: &State, asked: &[u8]) -> Result<Explained, Problem> {
    let refused = |refusal| Problem::refused(&refusal);
    let registry = state.api.members.registry();
    let transaction = Transaction::parse(signed::from_json(asked, &registry)?, &state.network).map_err(refused)?;
    let transaction = transaction.verify(&registry).map_err(refused)?;
    let policies = transaction.explain(&registry);
    let refusal = refusal(&transaction, &registry, true)?;
    Ok(Explained {
        id: transaction.id,
        met: policies.iter().all(|(_, explanation)| explanation.met),
        policies: policies.into_iter().map(|(policy, explanation)| Needed { policy, explanation }).collect(),
        refusal,
    })
}

/// Why a transaction would be refused if it were submitted now. Unless it `is_complete`, missing endorsements may still come,
/// and are no reason.
pub fn refusal(
    transaction: &Transaction,
    registry: &Registry,
    is_complete: bool,
) -> Result<Option<RefusedNow>, Problem> {
    let now = prepare::now()?;
    let possible = transaction.check_time(now).and_then(|()| transaction.authorise(registry, None));
    // What endorsements cannot mend comes first, so that nobody is asked for them in vain.
    let possible = possible
        .and_then(|()| transaction.check_has_gateway(registry))
        .and_then(|()| transaction.check_keys(registry))
        .and_then(|()| transaction.check_change(registry, now))
        .and_then(|()| check_ca(transaction, registry))
        .and_then(|()| transaction.dry_run(registry, now));
    let refused = possible.err().filter(|refused| is_complete || !refused.is_lack_of_endorsements());
    Ok(refused.as_ref().map(RefusedNow::from))
}
