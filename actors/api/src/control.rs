//! Operations on the node itself, for administrators. Each use is logged.

use actix_web::{HttpRequest, HttpResponse, web};
use log::LevelFilter;
use minidlt_protocol::{
    message::{Content, Recipient},
    registry::Role,
    types::{Hash, Height},
};
use minidlt_services::messages::{network::Class, signer::SignMessage};
use serde::Deserialize;
use serde_json::json;

use super::{State, audit, auth::By, blocking, body, limits::MESSAGE_BYTES, problem::Problem};

pub async fn stop(state: web::Data<State>, By(caller): By) -> Result<HttpResponse, Problem> {
    caller.administers(&state.api)?;
    audit::note(format_args!("{} stops this node", caller.identity));
    state.api.stop.notify_one();
    Ok(HttpResponse::Accepted().json(json!({ "status": "stopping" })))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Text {
    text: String,
}

/// Sends a text to all nodes, which write it to their logs.
pub async fn message(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    caller.administers(&state.api)?;
    let Text { text } = body::json(&state, &caller.identity, &request, payload).await?;
    if text.trim().is_empty() {
        return Err(Problem::bad_request("text: it is empty"));
    }
    if text.len() > MESSAGE_BYTES {
        return Err(Problem::payload_too_large(format!("text: at most {MESSAGE_BYTES} bytes")));
    }
    // The text is quoted, so that it cannot look like other lines of the log.
    audit::note(format_args!("{} to all nodes: {text:?}", caller.identity));
    let content = Content::Text(format!("{}: {text}", caller.identity));
    let sign_message = SignMessage { recipient: Recipient::All, class: Class::Sync, content };
    state.ask("the signer", &state.api.signer, sign_message).await?;
    Ok(HttpResponse::Accepted().json(json!({ "status": "sent" })))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Level {
    level: String,
}

/// Returns how much this node logs.
pub async fn log_level(state: web::Data<State>, By(caller): By) -> Result<HttpResponse, Problem> {
    caller.administers(&state.api)?;
    Ok(told(log::max_level()))
}

fn told(level: LevelFilter) -> HttpResponse {
    HttpResponse::Ok().json(json!({ "level": level.to_string().to_lowercase() }))
}

pub async fn set_log_level(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    caller.administers(&state.api)?;
    let Level { level } = body::json(&state, &caller.identity, &request, payload).await?;
    let unknown = |_| Problem::bad_request(format!("level: {level:?} is none of off, error, warn, info, debug, trace"));
    let level: LevelFilter = level.parse().map_err(unknown)?;
    audit::note(format_args!("{} sets the log level to {level}", caller.identity));
    log::set_max_level(level);
    Ok(told(level))
}

/// Verifies the whole chain. Only one verification runs at a time.
pub async fn verify(state: web::Data<State>, By(caller): By) -> Result<HttpResponse, Problem> {
    caller.administers(&state.api)?;
    let alone = state.verifying.clone().try_acquire_owned();
    let alone = alone.map_err(|_| Problem::busy("the chain is being checked already"))?;
    audit::note(format_args!("{} has the whole chain checked", caller.identity));
    let check = state.api.verify.clone();
    let found = blocking(move || {
        // Held by the work, not by the request: the work continues if the caller disconnects.
        let _alone = alone;
        Ok(check()?)
    })
    .await?;
    let first_bad = found.first_bad.as_ref();
    Ok(HttpResponse::Ok().json(json!({
        "ok": first_bad.is_none(),
        "height": found.height,
        "first_bad": first_bad.map(|bad| json!({ "height": bad.height, "reason": bad.reason })),
    })))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct At {
    height: Height,
}

/// Returns the hash of a block. If two nodes have the same hash at a height, they have the same chain up to it, because
/// each header contains the hash of the one before.
pub async fn compare(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    caller.require(Role::Admin)?;
    let At { height } = body::json(&state, &caller.identity, &request, payload).await?;
    let hash = blocking(move || hash_of(&state, height)).await?;
    Ok(HttpResponse::Ok().json(json!({ "height": height, "hash": hash })))
}

fn hash_of(state: &State, height: Height) -> Result<Hash, Problem> {
    let head = state.api.ledger.head();
    let hash = match height {
        Height::GENESIS => Some(state.network),
        height if height == head.height => Some(head.hash),
        height => state.api.ledger.block(height)?.map(|block| block.header.hash(&state.network)),
    };
    hash.ok_or_else(|| Problem::no_such_block(height, head.height))
}
