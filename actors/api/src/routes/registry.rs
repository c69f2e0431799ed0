//! Entries of the registry: as lists, and one by one, with a proof if wanted.
//!
//! A single entry is returned as the head's header certifies it, which is its state after the block
//! before the head. So it is the same with and without a proof.

use std::future::{Ready, ready};

use actix_web::{FromRequest, HttpRequest, HttpResponse, dev::Payload, http::header, web};
use minidlt_logic::reads::registry::{self, named};
use minidlt_protocol::{
    registry::{EntryKey, version_key},
    types::Name,
};
use minidlt_wire::{Contracts, EntryQuery, Nodes, Policies, Users};

use super::{signed_types::signed_types, wait};
use crate::{
    State, blocking,
    server::{
        auth::By,
        json::{encode, json_text},
        parameters::{Query, part},
        problem::Problem,
    },
};

pub async fn users(state: web::Data<State>) -> HttpResponse {
    HttpResponse::Ok()
        .json(Users { users: state.api.members.registry().users.values().cloned().collect() })
}

pub async fn nodes(state: web::Data<State>) -> HttpResponse {
    HttpResponse::Ok()
        .json(Nodes { nodes: state.api.members.registry().nodes.values().cloned().collect() })
}

pub async fn organisations(state: web::Data<State>) -> HttpResponse {
    HttpResponse::Ok().json(registry::organisations(&state.api.members.registry()))
}

pub async fn policies(state: web::Data<State>) -> HttpResponse {
    HttpResponse::Ok().json(Policies { policies: named(&state.api.members.registry().policies) })
}

pub async fn contracts(state: web::Data<State>) -> HttpResponse {
    HttpResponse::Ok().json(Contracts { contracts: named(&state.api.members.registry().contracts) })
}

pub async fn books(state: web::Data<State>) -> HttpResponse {
    HttpResponse::Ok().json(registry::books(&state.api.members.registry()))
}

pub async fn record_types(
    state: web::Data<State>,
    By(caller): By,
) -> Result<HttpResponse, Problem> {
    let own = &caller.identity.organisation;
    let signed = signed_types(&state, own).await?;

    Ok(HttpResponse::Ok().json(registry::record_types(&state.private.node(), own, &signed)?))
}

pub async fn type_version(
    state: web::Data<State>,
    path: web::Path<(String, String)>,
    Query(query): Query<EntryQuery>,
) -> Result<HttpResponse, Problem> {
    let name: Name = part("record_type", &path.0)?;
    let version: u64 = part("at", &path.1)?;
    if !query.proof {
        let current = state.api.members.registry();
        return Ok(json_text(encode(registry::type_version(&name, version, &current)?)?));
    }
    wait::certified(&state).await;
    Ok(json_text(blocking(move || proven(&state, &version_key(&name, version))).await?))
}

/// The entry that a path names, such as `/v1/users/{name}` and the paths below it.
pub struct EntryPath(pub EntryKey);

impl FromRequest for EntryPath {
    type Error = Problem;
    type Future = Ready<Result<Self, Problem>>;

    fn from_request(request: &HttpRequest, payload: &mut Payload) -> Self::Future {
        let collection =
            request.match_pattern().and_then(|path| path.split('/').nth(2).map(str::to_owned));
        let name = web::Path::<String>::from_request(request, payload).into_inner();
        let name = name.map_err(|error| Problem::bad_request(error.to_string()));
        ready(name.and_then(|name| key(collection.as_deref().unwrap_or_default(), &name)).map(Self))
    }
}

fn key(collection: &str, name: &str) -> Result<EntryKey, Problem> {
    Ok(match collection {
        "users" => EntryKey::User(part("user", name)?),
        "nodes" => EntryKey::Node(part("node", name)?),
        "organisations" => EntryKey::Organisation(part("organisation", name)?),
        "policies" => EntryKey::Policy(part("policy", name)?),
        "record-types" => EntryKey::RecordType(part("record_type", name)?),
        "books" => EntryKey::Book(part("book", name)?),
        "contracts" => EntryKey::Contract(part("contract", name)?),
        _ => return Err(Problem::internal("the path names no entry")),
    })
}

pub async fn entry(
    state: web::Data<State>,
    EntryPath(key): EntryPath,
    Query(query): Query<EntryQuery>,
) -> Result<HttpResponse, Problem> {
    let proof = query.proof;
    let mut response = HttpResponse::Ok();
    response.content_type("application/json");
    if proof {
        wait::certified(&state).await;
        // The text is canonical, so a client must write it to a file unchanged.
        let name = key.to_string().replace('/', "-");
        response.insert_header((
            header::CONTENT_DISPOSITION,
            format!("attachment; filename=\"{name}.proof.json\""),
        ));
    }
    let text = blocking(
        move || if proof { proven(&state, &key.to_string()) } else { plain(&state, &key) },
    )
    .await?;
    Ok(response.body(text))
}

fn plain(state: &State, key: &EntryKey) -> Result<String, Problem> {
    let (height, value) = state.api.ledger.entry(&key.to_string())?;
    encode(&registry::entry(key, height, value)?)
}

/// The entry with its proof. If there is no such entry, its absence is proven.
fn proven(state: &State, key: &str) -> Result<String, Problem> {
    let proof = state.api.ledger.state_proof(key)?.ok_or_else(Problem::nothing_certified)?;
    Ok(proof.to_text())
}

/// The membership proof, for a node that knows only former members.
pub async fn membership_proof(state: web::Data<State>) -> Result<HttpResponse, Problem> {
    let text = blocking(move || {
        let membership_proof = state.api.ledger.membership_proof(&state.api.me)?;
        membership_proof
            .map(|membership_proof| membership_proof.to_text())
            .ok_or_else(Problem::nothing_certified)
    });
    let mut response = HttpResponse::Ok();
    response.content_type("application/json");
    response
        .insert_header((header::CONTENT_DISPOSITION, "attachment; filename=\"introduction.json\""));
    Ok(response.body(text.await?))
}
