//! Contracts: their modules, their state ([`state`]), and queries and simulations ([`calls`]). The
//! entries of the contracts are served like all entries of the registry.

pub mod calls;
pub mod state;

use actix_web::{HttpResponse, http::header, web};
use minidlt_protocol::{
    contract::Contract,
    registry::Registry,
    types::{Hash, Name},
};
use minidlt_wire::ModuleQuery;

use crate::{
    State, blocking,
    server::{
        parameters::{Query, part},
        problem::Problem,
    },
};

fn known<'a>(registry: &'a Registry, name: &Name) -> Result<&'a Contract, Problem> {
    registry
        .contracts
        .get(name)
        .ok_or_else(|| Problem::not_found(format!("the ledger has no contract/{name}")))
}

/// Returns the module in force. With `proposed`, returns the module that an approval would put in
/// force, so that members can examine it first.
pub async fn module(
    state: web::Data<State>,
    path: web::Path<String>,
    Query(query): Query<ModuleQuery>,
) -> Result<HttpResponse, Problem> {
    let name = part("contract", &path)?;
    let hash = hash_of(known(&state.api.members.registry(), &name)?, &name, query.proposed)?;
    let gone =
        move || Problem::not_found(format!("module {hash} was replaced just now; ask again"));
    let bytes = blocking(move || state.api.ledger.module(&hash)?.ok_or_else(gone)).await?;
    Ok(HttpResponse::Ok()
        .content_type("application/wasm")
        .insert_header((
            header::CONTENT_DISPOSITION,
            format!("attachment; filename=\"{name}.wasm\""),
        ))
        .body(bytes))
}

fn hash_of(contract: &Contract, name: &Name, proposed: bool) -> Result<Hash, Problem> {
    match (proposed, contract.proposal) {
        (false, _) => Ok(contract.module.hash),
        (true, Some(_)) => Ok(contract.pending_module().hash),
        (true, None) => Err(Problem::not_found(format!("nothing of contract/{name} is proposed"))),
    }
}
