//! What each request passes on its way to a handler, and each answer on its way back.
//!
//! These are two middlewares and not one for each step, since every middleware costs each request some microseconds.
//! Between them is [`cors::cross_origin`], so that the pages of named applications can read a refusal by the inner one.

use std::sync::Arc;

use actix_web::{
    Error, HttpMessage as _, ResponseError as _,
    body::{BoxBody, MessageBody},
    dev::{ServiceRequest, ServiceResponse},
    http::Method,
    middleware::Next,
    web,
};

use super::{auth, cache, cors, problem, quota};
use crate::State;

/// Refuses pages of other sites. Explains and counts errors, whoever made them.
pub async fn outer(
    state: web::Data<State>,
    mut request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    take_head_as_get(&mut request);
    let response = match cors::check_origin(&request, &state.api.origins) {
        Ok(()) => next.call(request).await?.map_into_boxed_body(),
        Err(problem) => request.into_response(problem.error_response()),
    };
    Ok(finish(&state, response))
}

pub fn finish(state: &State, response: ServiceResponse) -> ServiceResponse {
    let mut response = problem::finish(state, response);
    cache::nowhere_by_default(response.headers_mut());
    response
}

/// Refuses forms and strangers, and callers that use more than their share.
pub async fn inner(
    state: web::Data<State>,
    request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    if let Err(problem) = cors::check_type(&request) {
        return Ok(request.into_response(problem.error_response()));
    }
    let caller = match auth::member(&state, &request) {
        Ok(caller) => Arc::new(caller),
        Err(reason) => {
            let refusal = auth::refusal(&state, &request, &reason);
            return Ok(request.into_response(refusal));
        }
    };
    request.extensions_mut().insert(caller.clone());
    quota::within_share(&state, &caller.identity, request, next).await
}

/// Handles HEAD like GET. The server then sends the response without its body.
pub async fn head_as_get<B: MessageBody>(
    mut request: ServiceRequest,
    next: Next<B>,
) -> Result<ServiceResponse<B>, Error> {
    take_head_as_get(&mut request);
    next.call(request).await
}

pub fn take_head_as_get(request: &mut ServiceRequest) {
    if request.method() == Method::HEAD {
        request.head_mut().method = Method::GET;
    }
}
