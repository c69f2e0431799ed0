//! The form in which a caller wants its answer: large integers as text, and large answers
//! compressed.

use std::{io::Write as _, sync::Arc};

use actix_web::{
    HttpMessage as _, HttpRequest, ResponseError as _,
    body::{BoxBody, MessageBody as _},
    dev::{ServiceRequest, ServiceResponse},
    http::header::{self, AcceptEncoding, Encoding, Header as _, HeaderMap, HeaderValue},
    web::Bytes,
};
use flate2::{Compression, write::GzEncoder};
use minidlt_wire::{JSON, limits::SMALL_ANSWER_BYTES};

use super::{
    integers::{self, Integers},
    parameters::wrong,
    problem::Problem,
    query_string::take,
};
use crate::blocking;

/// The parameter, and its only value.
const INTEGERS: &str = "integers";
const TEXT: &str = "text";

#[derive(Clone, Copy)]
pub struct Format {
    integers: Integers,
    is_compressed: bool,
}

impl Format {
    /// What the caller asks for. The parameter is taken out of the query, because the handlers
    /// refuse what they do not know.
    pub fn asked(request: &mut ServiceRequest) -> Result<Self, Problem> {
        let integers = take_integers(request)?;
        request.extensions_mut().insert(integers);
        Ok(Self { integers, is_compressed: takes_gzip(request.request()) })
    }

    /// Gives a JSON answer this form. Others stay as they are, and so do files, which must be saved
    /// unchanged. `room` is the caller's share that the answer uses. The work keeps it, because it
    /// continues if the caller disconnects.
    pub async fn given<R>(
        self,
        response: ServiceResponse<BoxBody>,
        room: &Arc<R>,
    ) -> ServiceResponse<BoxBody>
    where
        R: Send + Sync + 'static,
    {
        let headers = response.headers();
        let is_json = headers.get(header::CONTENT_TYPE).is_some_and(|kind| kind == JSON);
        if !is_json || headers.contains_key(header::CONTENT_DISPOSITION) {
            return response;
        }
        let (request, response) = response.into_parts();
        let (mut response, body) = response.into_parts();
        let body = match body.try_into_bytes() {
            Ok(text) => self.formed(text, response.headers_mut(), room).await.map(BoxBody::new),
            Err(streamed) => Ok(streamed),
        };
        let response = match body {
            Ok(body) => response.set_body(body),
            Err(problem) => problem.error_response(),
        };
        ServiceResponse::new(request, response)
    }

    async fn formed<R>(
        self,
        mut text: Bytes,
        headers: &mut HeaderMap,
        room: &Arc<R>,
    ) -> Result<Bytes, Problem>
    where
        R: Send + Sync + 'static,
    {
        let aside = |text: Bytes, work: fn(&[u8]) -> Result<Bytes, Problem>| {
            let room = room.clone();
            blocking(move || {
                let _room = room;
                work(&text)
            })
        };
        if self.integers == Integers::AsText {
            text = aside(text, with_integers_as_text).await?;
        }
        if text.len() as u64 <= SMALL_ANSWER_BYTES {
            return Ok(text);
        }
        headers.append(header::VARY, HeaderValue::from_static("accept-encoding"));
        if self.is_compressed {
            text = aside(text, compressed).await?;
            headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        }
        Ok(text)
    }
}

/// Whether the caller prefers a compressed answer.
pub fn takes_gzip(request: &HttpRequest) -> bool {
    let accepted = AcceptEncoding::parse(request).ok();
    let chosen = accepted
        .and_then(|accepted| accepted.negotiate([Encoding::gzip(), Encoding::identity()].iter()));
    chosen == Some(Encoding::gzip())
}

fn with_integers_as_text(text: &[u8]) -> Result<Bytes, Problem> {
    let text = str::from_utf8(text)
        .map_err(|error| Problem::internal(format!("the response is not text: {error}")))?;
    Ok(integers::as_text(text).into())
}

fn compressed(text: &[u8]) -> Result<Bytes, Problem> {
    let mut encoder = GzEncoder::new(Vec::with_capacity(text.len() / 4), Compression::fast());
    let written = encoder.write_all(text).and_then(|()| encoder.finish());
    written
        .map(Bytes::from)
        .map_err(|error| Problem::internal(format!("the answer cannot be compressed: {error}")))
}

fn take_integers(request: &mut ServiceRequest) -> Result<Integers, Problem> {
    match take(request, INTEGERS)?.as_deref() {
        None => Ok(Integers::AsNumbers),
        Some(TEXT) => Ok(Integers::AsText),
        Some(other) => Err(wrong(INTEGERS, other, "write integers=text, or leave it out").into()),
    }
}
