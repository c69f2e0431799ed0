//! Entries of the registry: as lists, and one by one, with a proof if wanted.
//!
//! A single entry is returned as the head's header certifies it, which is its state after the block
//! before the head. So it is the same with and without a proof.

use std::future::{Ready, ready};

use actix_web::{FromRequest, HttpRequest, HttpResponse, dev::Payload, http::header, web};
use minidlt_protocol::{
    advice::may_have_private,
    record_type::RecordType,
    registry::{EntryKey, Registry, version_key},
    types::Name,
};
use minidlt_wire::{
    AtHeight, Books, Contracts, EntryQuery, ListedRecordType, NamedEntry, Nodes, Organisations,
    Policies, Users, VersionedTypes,
};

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
    HttpResponse::Ok().json(Organisations {
        organisations: state.api.members.registry().organisations.values().cloned().collect(),
    })
}

pub async fn policies(state: web::Data<State>) -> HttpResponse {
    HttpResponse::Ok().json(Policies { policies: named(&state.api.members.registry().policies) })
}

pub async fn contracts(state: web::Data<State>) -> HttpResponse {
    HttpResponse::Ok().json(Contracts { contracts: named(&state.api.members.registry().contracts) })
}

pub async fn books(state: web::Data<State>) -> HttpResponse {
    HttpResponse::Ok().json(Books { books: named(&state.api.members.registry().books) })
}

fn named<'a, T: Clone + 'a>(
    entries: impl IntoIterator<Item = (&'a Name, &'a T)>,
) -> Vec<NamedEntry<T>> {
    entries
        .into_iter()
        .map(|(name, entry)| NamedEntry { name: name.clone(), entry: entry.clone() })
        .collect()
}

pub async fn record_types(
    state: web::Data<State>,
    By(caller): By,
) -> Result<HttpResponse, Problem> {
    let own = &caller.identity.organisation;
    let signed = signed_types(&state, own).await?;

    let registry = state.api.members.registry();
    let listed = registry
        .record_types
        .iter()
        .map(|(name, found)| ListedRecordType::of(name.clone(), found.clone()));
    let mut types = VersionedTypes::new(listed, &registry);

    let reader = state.api.ledger.state();
    types.requires_public_only = signed.require_public_only(None, &registry);
    for entry in &mut types.record_types {
        entry.requires_public_only =
            signed.require_public_only(Some(&entry.listed.name), &registry);
        if entry.listed.keyed.is_some() {
            entry.may_have_private = may_have_private(&reader, &registry, &entry.listed.name, own)?;
        }
    }
    Ok(HttpResponse::Ok().json(types))
}

pub async fn type_version(
    state: web::Data<State>,
    path: web::Path<(String, String)>,
    Query(query): Query<EntryQuery>,
) -> Result<HttpResponse, Problem> {
    let name: Name = part("record_type", &path.0)?;
    let version: u64 = part("at", &path.1)?;
    if !query.proof {
        return Ok(json_text(encode(version_named(
            &name,
            version,
            &state.api.members.registry(),
        )?)?));
    }
    wait::certified(&state).await;
    Ok(json_text(blocking(move || proven(&state, &version_key(&name, version))).await?))
}

fn version_named<'a>(
    name: &Name,
    version: u64,
    registry: &'a Registry,
) -> Result<&'a RecordType, Problem> {
    let Some(RecordType { terms: current, .. }) = registry.record_types.get(name) else {
        return Err(Problem::not_found(format!("there is no record type {name}")));
    };
    let missing = || {
        Problem::not_found(format!(
            "type {name} has no version {version}; its current one is {current}"
        ))
    };
    registry.type_version(name, version).ok_or_else(missing)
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
    match collection {
        "users" => part("user", name).map(EntryKey::User),
        "nodes" => part("node", name).map(EntryKey::Node),
        "organisations" => part("organisation", name).map(EntryKey::Organisation),
        "policies" => part("policy", name).map(EntryKey::Policy),
        "record-types" => part("record_type", name).map(EntryKey::RecordType),
        "books" => part("book", name).map(EntryKey::Book),
        "contracts" => part("contract", name).map(EntryKey::Contract),
        _ => Err(Problem::internal("the path names no entry")),
    }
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
    let absent =
        || format!("the ledger has no {key} as of block {height}; with proof=true it proves that");
    let value = value.ok_or_else(|| Problem::not_found(absent()).at(height))?;
    let value = key.readable(&value).map_err(|error| {
        log::error!(
            height = height.get(), error:%;
            "the state's entry {key} does not read: {error}"
        );
        Problem::internal(format!("the state's entry {key} does not read"))
    })?;
    encode(&AtHeight { height, key: key.to_string(), value })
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
