//! Quotas of the API. One caller may use at most a quarter of each limit, so that it cannot keep
//! other members from their node. The identity in the certificate tells callers apart. All callers
//! of another organisation together may use three quarters of what the others leave free. A caller
//! beyond its share is refused, and learns why; the others are still served.
//!
//! A request and a large response count until the response has been sent, not only until it is
//! made: if the caller does not read, the response stays in memory.

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use actix_web::{
    Error, ResponseError,
    body::{BodySize, BoxBody, MessageBody},
    dev::{ServiceRequest, ServiceResponse},
    http::StatusCode,
    middleware::Next,
    web::Bytes,
};
use minidlt_protocol::types::{Identity, Name};
use minidlt_services::quota::{self, QuotaUsage, Quotas, quota_of};
use minidlt_wire::limits::SMALL_ANSWER_BYTES;

use super::{completeness, format::Format, problem::Problem};
use crate::State;

/// A limit on the total use of something, on each caller's share, and on that of each organisation.
pub struct Limit {
    pub callers: quota::Budget<Identity>,
    pub organisations: Arc<Quotas<Name>>,
}

/// The used part of a [`Limit`]. It is released when this is dropped.
pub struct Reservation {
    _of_caller: quota::Reservation<Identity>,
    _of_organisation: QuotaUsage<Name>,
}

/// Which of the limits is reached.
pub enum Full {
    Whole,
    Organisation,
    Caller,
}

impl Limit {
    /// `host` is the node's own organisation, which need not leave room to others.
    pub fn new(most: usize, host: &Name) -> Self {
        Self::with_quota(most, quota_of(most), host)
    }

    pub fn with_quota(most: usize, share: usize, host: &Name) -> Self {
        let organisations = Quotas::leaving_room(most, host.clone());
        Self { callers: quota::Budget::with_quota(most, share), organisations }
    }

    pub fn take(&self, caller: &Identity, amount: usize) -> Result<Reservation, Full> {
        let of_caller = self.callers.take(caller, amount).map_err(|full| match full {
            quota::Full::Whole => Full::Whole,
            quota::Full::Quota => Full::Caller,
        })?;
        let of_organisation =
            self.organisations.take(&caller.organisation, amount).ok_or(Full::Organisation)?;
        Ok(Reservation { _of_caller: of_caller, _of_organisation: of_organisation })
    }
}

/// Takes `amount` for a caller. If that is too much, the problem says so: `full` if all callers
/// together have reached the limit, otherwise whose share of what is in use, in `unit`.
pub fn take(
    bound: &Limit,
    caller: &Identity,
    amount: usize,
    full: impl FnOnce() -> String,
    unit: &str,
) -> Result<Reservation, Problem> {
    bound.take(caller, amount).map_err(|reached| match reached {
        Full::Whole => Problem::too_many_requests(full()),
        Full::Organisation => {
            Problem::too_many_requests(organisation_full(&caller.organisation, unit))
        }
        Full::Caller => Problem::caller_share_full(
            caller,
            format_args!("{} {unit}", bound.callers.quotas.quota()),
        ),
    })
}

/// Why a caller is refused who has something left of its own share.
pub fn organisation_full(organisation: &Name, unit: &str) -> String {
    format!(
        "the users of {organisation} together have as many {unit} as one organisation may have at \
         this node now"
    )
}

/// Memory for a response, reserved before the request has any effect. The handler attaches it to
/// the response.
pub struct AnswerMemory(Reservation);

/// Reserves memory for a response of about `bytes` bytes. `None` if the response is small.
pub fn reserve(
    state: &State,
    caller: &Identity,
    bytes: usize,
) -> Result<Option<AnswerMemory>, Problem> {
    Ok(room_for(state, caller, BodySize::Sized(bytes as u64))?.map(AnswerMemory))
}

/// Limits the requests and the responses of each caller to its share.
pub async fn within_share(
    state: &State,
    caller: &Identity,
    mut request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let form = match completeness::extract(&mut request).and_then(|()| Format::asked(&mut request))
    {
        Ok(form) => form,
        Err(problem) => return Ok(request.into_response(problem.error_response())),
    };
    let most = state.requests.callers.most;
    let full = || format!("{most} requests are under way, the most this node serves");
    let place = match take(&state.requests, caller, 1, full, "requests") {
        Ok(place) => place,
        Err(problem) => return Ok(request.into_response(problem.error_response())),
    };
    let mut response = next.call(request).await?.map_into_boxed_body();
    let reserved = response.response_mut().extensions_mut().remove::<AnswerMemory>();
    if let Some(AnswerMemory(room)) = reserved {
        let held = Arc::new((place, Some(room)));
        return Ok(until_sent(form.given(response, &held).await, held));
    }
    let size = response.response().body().size();
    Ok(match room_for(state, caller, size) {
        // The room is for the answer as it was made. It is never much larger in the form that the
        // caller wants.
        Ok(room) => {
            let held = Arc::new((place, room));
            until_sent(form.given(response, &held).await, held)
        }
        Err(problem) => until_sent(response.into_response(problem.error_response()), place),
    })
}

/// Reserves memory for a response. Small and streamed responses need none. A response larger than a
/// share takes the whole share, so that it can be sent at all.
fn room_for(
    state: &State,
    caller: &Identity,
    size: BodySize,
) -> Result<Option<Reservation>, Problem> {
    let BodySize::Sized(bytes) = size else { return Ok(None) };
    if bytes <= SMALL_ANSWER_BYTES {
        return Ok(None);
    }
    let share = state.answers.callers.quotas.quota();
    let kibibytes = usize::try_from(bytes.div_ceil(1024)).unwrap_or(share).min(share);
    let full = || "answers that their callers have not read yet take all the room".to_owned();
    take(&state.answers, caller, kibibytes, full, "KiB of answers not read yet").map(Some)
}

/// Holds `place` until the response has been sent or the connection is gone. A connection that
/// switches protocols is not a request any more: event streams have their own limit.
fn until_sent<T: Unpin + 'static>(
    response: ServiceResponse<BoxBody>,
    place: T,
) -> ServiceResponse<BoxBody> {
    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        return response;
    }
    response.map_body(|_, body| BoxBody::new(BodyWithReservation { body, _until_sent: place }))
}

struct BodyWithReservation<T> {
    body: BoxBody,
    _until_sent: T,
}

impl<T: Unpin> MessageBody for BodyWithReservation<T> {
    type Error = <BoxBody as MessageBody>::Error;

    fn size(&self) -> BodySize {
        self.body.size()
    }

    fn poll_next(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Bytes, Self::Error>>> {
        Pin::new(&mut self.body).poll_next(context)
    }
}
