//! Operations on the node itself, for administrators. Each use is logged.

use actix_web::{HttpRequest, HttpResponse, web};
use log::LevelFilter;
use minidlt_protocol::{
    message::{Content, Recipient},
    registry::Role,
    types::{Hash, Height},
};
use minidlt_services::messages::{network::Class, signer::SignMessage};
use minidlt_wire::{
    BlockHash, LogLevel, MessageAnswer, StopAnswer, Text, WhichBlock, limits::MESSAGE_BYTES,
};

use crate::{
    State, blocking,
    server::{audit, auth::By, body, problem::Problem},
};

pub async fn stop(state: web::Data<State>, By(caller): By) -> Result<HttpResponse, Problem> {
    caller.administers(&state.api)?;
    audit::note(&caller.identity, format_args!("stops this node"));
    state.api.stop.notify_one();
    Ok(HttpResponse::Accepted().json(StopAnswer::default()))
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
    audit::note(&caller.identity, format_args!("to all nodes: {text:?}"));
    let content = Content::Text(format!("{}: {text}", caller.identity));
    let sign_message = SignMessage { recipient: Recipient::All, class: Class::Sync, content };
    state.ask("the signer", &state.api.signer, sign_message).await?;
    Ok(HttpResponse::Accepted().json(MessageAnswer::default()))
}

/// Returns how much this node logs.
pub async fn log_level(state: web::Data<State>, By(caller): By) -> Result<HttpResponse, Problem> {
    caller.administers(&state.api)?;
    Ok(told(log::max_level()))
}

fn told(level: LevelFilter) -> HttpResponse {
    HttpResponse::Ok().json(LogLevel { level: level.to_string().to_lowercase() })
}

pub async fn set_log_level(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    caller.administers(&state.api)?;
    let LogLevel { level } = body::json(&state, &caller.identity, &request, payload).await?;
    let unknown = |_| {
        Problem::bad_request(format!(
            "level: {level:?} is none of off, error, warn, info, debug, trace"
        ))
    };
    let level: LevelFilter = level.parse().map_err(unknown)?;
    audit::note(&caller.identity, format_args!("sets the log level to {level}"));
    log::set_max_level(level);
    Ok(told(level))
}

/// Verifies the whole chain. Only one verification runs at a time.
pub async fn verify(state: web::Data<State>, By(caller): By) -> Result<HttpResponse, Problem> {
    caller.administers(&state.api)?;
    let alone = state.verifying.clone().try_acquire_owned();
    let alone = alone.map_err(|_| Problem::busy("the chain is being checked already"))?;
    audit::note(&caller.identity, format_args!("has the whole chain checked"));
    let check = state.api.verify.clone();
    let found = blocking(move || {
        // Held by the work, not by the request: the work continues if the caller disconnects.
        let _alone = alone;
        Ok(check()?)
    })
    .await?;
    Ok(HttpResponse::Ok().json(found))
}

pub async fn compare(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    caller.require(Role::Admin)?;
    let WhichBlock { height } = body::json(&state, &caller.identity, &request, payload).await?;
    let hash = blocking(move || hash_of(&state, height)).await?;
    Ok(HttpResponse::Ok().json(BlockHash { height, hash }))
}

fn hash_of(state: &State, height: Height) -> Result<Hash, Problem> {
    let head = state.api.ledger.head();
    let network = state.lineage.network_at(height);
    let hash = match height {
        Height::GENESIS => Some(network),
        height if height == head.height => Some(head.hash),
        height => state.api.ledger.block(height)?.map(|block| block.header.hash(&network)),
    };
    hash.ok_or_else(|| Problem::no_such_block(height, head.height))
}
