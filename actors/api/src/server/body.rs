//! Reading the body of a request, with bounds on its size, on the time it takes, and on the memory
//! for all bodies.

use actix_web::{
    HttpRequest,
    http::header,
    web::{Bytes, BytesMut, Payload},
};
use futures_util::StreamExt;
use minidlt_protocol::types::{Identity, Name};
use minidlt_services::quota::QuotaUsage;
use minidlt_wire::limits::SMALL_BODY_BYTES;
use serde::de::DeserializeOwned;
use tokio::sync::SemaphorePermit;

use super::{parameters, problem::Problem, quota::Limit};
use crate::State;

/// A body. It counts towards the memory for bodies until it is dropped.
pub struct Body<'a> {
    pub bytes: Bytes,
    _room: Memory<'a>,
}

/// The memory that is reserved for one body: from the total, and from the shares of its caller and
/// of its organisation.
struct Memory<'a> {
    state: &'a State,
    caller: &'a Identity,
    of_whole: SemaphorePermit<'a>,
    of_share: QuotaUsage<Identity>,
    of_organisation: QuotaUsage<Name>,
}

/// Reads a body of at most `limit` bytes.
pub async fn read<'a>(
    state: &'a State,
    caller: &'a Identity,
    request: &HttpRequest,
    payload: Payload,
    limit: usize,
) -> Result<Body<'a>, Problem> {
    if told_length(request)?.is_some_and(|length| length > limit) {
        return Err(Problem::body_too_large(limit));
    }
    let time = state.api.limits.body_time;
    let late =
        || Problem::request_timeout(format!("the body did not come within {} s", time.as_secs()));
    let room = Memory::none(state, caller)?;
    tokio::time::timeout(time, collect(room, payload, limit)).await.map_err(|_| late())?
}

fn told_length(request: &HttpRequest) -> Result<Option<usize>, Problem> {
    let Some(value) = request.headers().get(header::CONTENT_LENGTH) else { return Ok(None) };
    let length = value.to_str().ok().and_then(|text| text.parse().ok());
    length
        .map(Some)
        .ok_or_else(|| Problem::bad_request("the header Content-Length is not a length"))
}

/// Reserves memory only for bytes that have arrived. So a caller cannot take memory from others by
/// declaring a large length.
async fn collect(
    mut room: Memory<'_>,
    mut payload: Payload,
    limit: usize,
) -> Result<Body<'_>, Problem> {
    let mut bytes = BytesMut::new();
    while let Some(chunk) = payload.next().await {
        let chunk =
            chunk.map_err(|error| Problem::bad_request(format!("the body broke off: {error}")))?;
        let length = bytes.len() + chunk.len();
        if length > limit {
            return Err(Problem::body_too_large(limit));
        }
        let kibibytes = length.div_ceil(1024) - bytes.len().div_ceil(1024);
        // Only a body without any memory waits for some. If others waited, too, they could all wait
        // for each other (deadlock).
        room.grow(kibibytes, bytes.is_empty()).await?;
        bytes.extend_from_slice(&chunk);
    }
    Ok(Body { bytes: bytes.freeze(), _room: room })
}

fn full() -> Problem {
    Problem::too_many_requests("the node has no room for another body now")
}

impl<'a> Memory<'a> {
    fn none(state: &'a State, caller: &'a Identity) -> Result<Self, Problem> {
        let Limit { callers, organisations } = &state.bodies;
        let of_whole = callers.whole.try_acquire_many(0).map_err(|_| full())?;
        let of_share = callers.quotas.take(caller, 0).ok_or_else(full)?;
        let of_organisation = organisations.take(&caller.organisation, 0).ok_or_else(full)?;
        Ok(Self { state, caller, of_whole, of_share, of_organisation })
    }

    async fn grow(&mut self, kibibytes: usize, waits: bool) -> Result<(), Problem> {
        let State { bodies: Limit { callers: bodies, .. }, api, .. } = self.state;
        if !self.of_share.grow(kibibytes) {
            let share = bodies.quotas.quota();
            return Err(Problem::caller_share_full(
                self.caller,
                format_args!("{share} KiB of bodies"),
            ));
        }
        let permits = u32::try_from(kibibytes).map_err(|_| full())?;
        let of_organisation = &mut self.of_organisation;
        let more = if waits {
            // Less than `body_time`, so that the answer is "busy" and not "too slow".
            let room = tokio::time::timeout(api.limits.body_time / 2, async {
                of_organisation.grow_in_time(kibibytes).await;
                bodies.whole.acquire_many(permits).await
            });
            room.await.ok().and_then(Result::ok)
        } else {
            of_organisation
                .grow(kibibytes)
                .then(|| bodies.whole.try_acquire_many(permits).ok())
                .flatten()
        };
        self.of_whole.merge(more.ok_or_else(full)?);
        Ok(())
    }
}

/// Reads a small JSON body. Ignores its content type.
pub async fn json<T: DeserializeOwned>(
    state: &State,
    caller: &Identity,
    request: &HttpRequest,
    payload: Payload,
) -> Result<T, Problem> {
    let body = read(state, caller, request, payload, SMALL_BODY_BYTES).await?;
    Ok(parameters::json(&body.bytes)?)
}
