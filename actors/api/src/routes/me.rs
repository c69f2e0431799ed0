//! Who the caller is, and what the network is: what an application needs before it can sign.

use actix_web::{
    HttpRequest, HttpResponse,
    web::{self, Bytes},
};

use super::status;
use crate::{
    State, blocking,
    server::{
        auth::{By, Proof},
        cache,
        json::encode,
        problem::Problem,
    },
};

pub async fn get(state: web::Data<State>, By(caller): By) -> HttpResponse {
    let registry = state.api.members.registry();
    let user = registry.users.get(&caller.identity).cloned();
    let certificate = match &caller.proof {
        Proof::Certificate(client) => client.validity().map(status::validity),
        Proof::Ticket(_) => None,
    };
    let identity = caller.identity.clone();
    let roles = caller.roles.clone();
    let host = Some(registry.host_of(&identity.organisation).clone())
        .filter(|host| *host != identity.organisation);
    HttpResponse::Ok().json(minidlt_wire::Caller { host, identity, roles, user, certificate })
}

/// The genesis, as in the file that all members have. JSON is YAML, too.
pub async fn genesis(
    state: web::Data<State>,
    request: HttpRequest,
) -> Result<HttpResponse, Problem> {
    let text = match state.genesis_text.get() {
        Some(text) => text.clone(),
        None => {
            // That of a recovered network has megabytes.
            let node = state.clone();
            let made = Bytes::from(blocking(move || encode(&*node.api.genesis)).await?);
            state.genesis_text.get_or_init(|| made).clone()
        }
    };
    Ok(cache::until_it_changes(&request, "application/json", text))
}
