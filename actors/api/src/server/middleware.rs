//! What each request passes on its way to a handler, and each answer on its way back.
//!
//! These are two middlewares and not one for each step, since every middleware costs each request
//! some microseconds. Between them is [`cors::cross_origin`], so that the pages of named
//! applications can read a refusal by the inner one.

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use actix_web::{
    Error, HttpMessage as _, ResponseError as _,
    body::{BodySize, BoxBody, MessageBody},
    dev::{ServiceRequest, ServiceResponse},
    http::{Method, StatusCode},
    middleware::Next,
    web,
};

use super::{
    auth,
    auth::{Client, Proof},
    cache, cors, problem, quota,
};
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
    // Users who revoke their own certificate still get the result. Streams close with a reason.
    let is_submission = request.method() == Method::POST && request.path() == "/v1/transactions";
    let response = quota::within_share(&state, &caller.identity, request, next).await?;
    Ok(match &caller.proof {
        Proof::Certificate(client)
            if !is_submission && response.status() != StatusCode::SWITCHING_PROTOCOLS =>
        {
            response.map_body(|_, body| {
                BoxBody::new(RevocableBody { body, client: client.clone(), state })
            })
        }
        _ => response,
    })
}

/// Breaks the connection if the certificate is revoked during a slow request or a download.
struct RevocableBody {
    body: BoxBody,
    client: Arc<Client>,
    state: web::Data<State>,
}

impl MessageBody for RevocableBody {
    type Error = <BoxBody as MessageBody>::Error;

    fn size(&self) -> BodySize {
        self.body.size()
    }

    fn poll_next(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<web::Bytes, Self::Error>>> {
        self.client.check_revocation(&self.state.api)?;
        Pin::new(&mut self.body).poll_next(context)
    }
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
