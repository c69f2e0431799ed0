//! Errors of the API as responses. `minidlt_wire` has their kinds; here are their texts, which tell
//! people what to do.

use std::fmt;

use actix_web::{
    HttpResponse, HttpResponseBuilder, ResponseError,
    dev::ServiceResponse,
    http::{Method, StatusCode, header},
};
use minidlt_logic::{access::AccessRefusal, reads};
use minidlt_protocol::{
    endorsement::{explain_refusal, named_answers},
    private::PrivateRefused,
    private_keyed::HoldingsError,
    proposals::NotKept,
    state::StateError,
    transaction::Refusal,
    types::{Hash, Height, Identity},
};
use minidlt_services::{
    ServiceError, messages::endorsement::NotTaken, metrics, private_records::Absence,
};
use minidlt_storage::{ledger::reader::ReadError, vault::VaultError};
use minidlt_wire as wire;
use minidlt_wire::{PROBLEM_JSON, ProblemKind as Kind};

use crate::State;

/// What a page may use, for those whose browser was refused when it asked.
const PREFLIGHT: &str = "pages may use the methods GET, HEAD, POST and PUT, and the headers \
                         Accept, Content-Type and If-None-Match";

/// An error response.
#[derive(Debug)]
pub struct Problem {
    kind: Kind,
    retry_after_s: Option<u32>,
    pub body: Box<wire::Problem>,
}

impl Problem {
    pub fn new(kind: Kind, detail: impl Into<String>) -> Self {
        Self {
            kind,
            retry_after_s: kind.retry_after_s(),
            body: wire::Problem::new(kind, detail.into()).into(),
        }
    }

    /// Sets members that only some kinds have.
    pub fn with(mut self, set: impl FnOnce(&mut wire::Problem)) -> Self {
        set(&mut self.body);
        self
    }

    /// Says as of which block it is so.
    pub fn at(self, height: Height) -> Self {
        self.with(|problem| problem.height = Some(height))
    }

    pub fn bad_request(detail: impl Into<String>) -> Self {
        Self::new(Kind::BadRequest, detail)
    }

    pub fn payload_too_large(detail: impl Into<String>) -> Self {
        Self::new(Kind::PayloadTooLarge, detail)
    }

    pub fn request_timeout(detail: impl Into<String>) -> Self {
        Self::new(Kind::RequestTimeout, detail)
    }

    pub fn forbidden(detail: impl Into<String>) -> Self {
        Self::new(Kind::Forbidden, detail)
    }

    pub fn not_found(detail: impl Into<String>) -> Self {
        Self::new(Kind::NotFound, detail)
    }

    pub fn too_many_requests(detail: impl Into<String>) -> Self {
        Self::new(Kind::TooManyRequests, detail)
    }

    pub fn not_ready(detail: impl Into<String>) -> Self {
        Self::new(Kind::NotReady, detail)
    }

    pub fn busy(detail: impl Into<String>) -> Self {
        Self::new(Kind::Busy, detail)
    }

    pub fn internal(detail: impl Into<String>) -> Self {
        Self::new(Kind::Internal, detail)
    }

    pub fn body_too_large(limit: usize) -> Self {
        Self::payload_too_large(format!("the body has more than the {limit} bytes accepted here"))
            .with(|problem| problem.limit_bytes = Some(limit))
    }

    pub fn unsupported_media_type(found: &str, accepted: &str) -> Self {
        Self::new(
            Kind::UnsupportedMediaType,
            format!("the content type is {found:?}; accepted here: {accepted}"),
        )
    }

    pub fn certificate_required() -> Self {
        let detail = "this needs a member's client certificate, and none was shown; show that of \
                      your user, tls.crt with tls.key, or import its tls.p12 into the browser";
        Self::new(Kind::CertificateRequired, detail)
    }

    pub fn no_such_path(path: &str) -> Self {
        Self::not_found(format!("there is no {path}; see /v1/openapi.json for what there is"))
    }

    pub fn no_such_block(height: Height, head: Height) -> Self {
        reads::Error::no_such_block(height, head).into()
    }

    /// Only the ledger was looked at.
    pub fn not_committed(id: &Hash) -> Self {
        Self::not_found(format!(
            "transaction {id} is not on the ledger; /v1/transactions/{id} shows if it is pending"
        ))
    }

    pub fn method_not_allowed(method: &Method, path: &str) -> Self {
        Self::new(
            Kind::MethodNotAllowed,
            format!("{path} does not take {method}; the header Allow names what it takes"),
        )
    }

    /// The caller itself uses its whole share, which is `what`. Others are still served.
    pub fn caller_share_full(caller: &Identity, what: impl fmt::Display) -> Self {
        let detail = format!(
            "{caller} has its own share of this node in use, {what}; try again when some of it is \
             done"
        );
        Self::new(Kind::CallerShareFull, detail)
    }

    /// Like [`Self::caller_share_full`], for event streams, which last long.
    pub fn caller_has_its_streams(caller: &Identity, share: usize) -> Self {
        let problem = Self::caller_share_full(caller, format_args!("{share} streams of events"));
        let like = Kind::TooManySubscribers;
        Self {
            retry_after_s: like.retry_after_s(),
            ..problem.with(|problem| problem.status = like.status())
        }
    }

    pub fn too_many_subscribers(why: impl fmt::Display) -> Self {
        Self::new(Kind::TooManySubscribers, format!("{why}; try another node"))
    }

    pub fn nothing_certified() -> Self {
        let detail = "there is no block yet, and so no header that certifies the state; submit a \
                      transaction, and ask again when it is committed; until then the genesis file \
                      defines the state";
        Self::new(Kind::NothingCertified, detail)
    }

    /// A refused transaction.
    pub fn refused(refusal: &Refusal) -> Self {
        reads::Error::refused(refusal).into()
    }

    /// Like [`Self::refused`], with the answers of the peers that were asked to endorse the
    /// transaction.
    pub fn not_taken(NotTaken { refusal, said }: &NotTaken) -> Self {
        if let Some(one) = said.iter().find(|one| one.reason.kind == PrivateRefused::ATTACHMENTS) {
            return Self::new(
                Kind::AttachmentsOnTheirWay,
                format!("{} does not have all of them yet", one.peer),
            );
        }
        // Trying again helps only if no other organisation has refused.
        if let Some(late) = said.iter().find(|answer| answer.reason.kind == "not-ready")
            && said.iter().all(|answer| answer.peer.organisation == late.peer.organisation)
        {
            return Self::not_ready(format!("{}: {}", late.peer, late.reason.reason));
        }

        let mut problem = Self::refused(refusal);
        problem.body.detail = explain_refusal(&problem.body.detail, said);
        problem.body.endorsers = named_answers(said).iter().map(Into::into).collect();
        problem
    }

    /// Explains an error response of the framework, which has only a status.
    fn of_status(status: StatusCode, path: &str, method: &Method) -> Self {
        let problem = match status {
            StatusCode::NOT_FOUND => Self::no_such_path(path),
            StatusCode::BAD_REQUEST if method == Method::OPTIONS => Self::bad_request(PREFLIGHT),
            StatusCode::METHOD_NOT_ALLOWED => Self::method_not_allowed(method, path),
            StatusCode::PAYLOAD_TOO_LARGE => {
                Self::payload_too_large("the body is larger than accepted here")
            }
            StatusCode::REQUEST_TIMEOUT => {
                Self::request_timeout("the request did not come in time")
            }
            status if status.is_client_error() => {
                Self::bad_request(status.canonical_reason().unwrap_or("it cannot be answered"))
            }
            _ => Self::internal("the request could not be answered"),
        };
        problem.with(|problem| problem.status = status.as_u16())
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.kind.name(), self.body.detail)
    }
}

impl ResponseError for Problem {
    fn status_code(&self) -> StatusCode {
        StatusCode::from_u16(self.body.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
    }

    fn error_response(&self) -> HttpResponse {
        let mut builder = HttpResponseBuilder::new(self.status_code());
        if let Some(seconds) = self.retry_after_s {
            builder.insert_header((header::RETRY_AFTER, seconds.to_string()));
        }
        if self.status_code() == StatusCode::UNAUTHORIZED {
            // How a caller can prove who it is (RFC 9110, section 11.6.1).
            let scheme = if self.kind == Kind::SignInRequired { "Bearer" } else { "Certificate" };
            builder.insert_header((header::WWW_AUTHENTICATE, scheme));
        }
        if self.status_code() == StatusCode::INTERNAL_SERVER_ERROR {
            builder.force_close();
        }
        let mut response = builder.content_type(PROBLEM_JSON).json(&self.body);
        // For counting.
        response.extensions_mut().insert(self.kind);
        response
    }
}

impl From<Box<wire::Problem>> for Problem {
    fn from(body: Box<wire::Problem>) -> Self {
        let kind = Kind::named(body.kind()).unwrap_or(Kind::Internal);
        Self { kind, retry_after_s: kind.retry_after_s(), body }
    }
}

impl From<reads::Error> for Problem {
    fn from(error: reads::Error) -> Self {
        match error {
            reads::Error::Problem(body) => body.into(),
            reads::Error::Ledger(error) => error.into(),
            reads::Error::Vault(error) => error.into(),
        }
    }
}

impl From<Problem> for reads::Error {
    fn from(problem: Problem) -> Self {
        problem.body.into()
    }
}

impl From<Refusal> for Problem {
    fn from(refusal: Refusal) -> Self {
        Self::refused(&refusal)
    }
}

impl From<ServiceError> for Problem {
    fn from(error: ServiceError) -> Self {
        match error {
            ServiceError::Ledger(error) => error.into(),
            ServiceError::Vault(error) => error.into(),
            ServiceError::Panic | ServiceError::TooFewAnswers => Self::internal(error.to_string()),
            ServiceError::Stopping | ServiceError::Mempool(_) | ServiceError::Endorsement(_) => {
                Self::not_ready(error.to_string())
            }
        }
    }
}

impl From<NotKept> for Problem {
    fn from(reason: NotKept) -> Self {
        reads::Error::from(reason).into()
    }
}

impl From<AccessRefusal> for Problem {
    fn from(refusal: AccessRefusal) -> Self {
        reads::Error::from(refusal).into()
    }
}

impl From<Absence> for Problem {
    fn from(absence: Absence) -> Self {
        Self::new(
            if absence.is_final() { Kind::NotFound } else { Kind::NotReady },
            absence.to_string(),
        )
    }
}

impl From<HoldingsError> for Problem {
    fn from(error: HoldingsError) -> Self {
        reads::Error::from(error).into()
    }
}

impl From<VaultError> for Problem {
    fn from(error: VaultError) -> Self {
        log::error!(error:%; "a private record: {error}");
        Self::internal("private records cannot be read or written; the node's log says why")
    }
}

impl From<StateError> for Problem {
    fn from(error: StateError) -> Self {
        ReadError::from(error).into()
    }
}

impl From<ReadError> for Problem {
    fn from(error: ReadError) -> Self {
        log::error!(error:%; "{error}");
        Self::internal("the ledger could not be read; the node's log says why")
    }
}

/// Turns every error response into a problem, and counts problems by kind.
pub fn finish(state: &State, response: ServiceResponse) -> ServiceResponse {
    let status = response.status();
    if !(status.is_client_error() || status.is_server_error()) {
        return response;
    }
    let response = explain(response);
    if let Some(kind) = response.response().extensions().get::<Kind>() {
        metrics::count(&state.api.metrics.requests_refused, kind.name());
    }
    response
}

/// Replaces an error response without details by a problem.
fn explain(response: ServiceResponse) -> ServiceResponse {
    if response.response().extensions().contains::<Kind>() {
        return response;
    }
    let allow = response.headers().get(header::ALLOW).cloned();
    let request = response.request();
    let mut problem =
        Problem::of_status(response.status(), request.path(), request.method()).error_response();
    if let Some(allow) = allow {
        problem.headers_mut().insert(header::ALLOW, allow);
    }
    response.into_response(problem)
}
