//! Errors of the API, as problem details (RFC 9457). There is one constructor for each error, and each has a kind for
//! programs, and a text that tells people what to do.

use std::{fmt, path::Path};

use actix_web::{
    HttpResponse, HttpResponseBuilder, ResponseError,
    dev::ServiceResponse,
    http::{Method, StatusCode, header},
};
use minidlt_protocol::{
    contract::{ContractRefused, Stop},
    governance::ChangeRefused,
    private::PrivateRefused,
    record_type::TypeRefused,
    registry::EntryKey,
    transaction::Refusal,
    types::{Hash, Height, Identity},
};
use minidlt_services::{messages::endorsement::NotTaken, metrics};
use minidlt_storage::ledger::reader::ReadError;
use serde_json::{Map, Value, json};

use super::{State, browsers::PREFLIGHT};

/// Most peers that an error names with the reasons why they did not endorse a transaction.
const SAID_NAMED: usize = 8;
const CONTENT_TYPE: &str = "application/problem+json";

/// An error response.
#[derive(Debug)]
pub struct Problem {
    kind: &'static str,
    title: &'static str,
    status: StatusCode,
    detail: String,
    retry_after_s: Option<u32>,
    /// How a caller can prove who it is (RFC 9110, section 11.6.1).
    challenge: Option<&'static str>,
    /// Extension members (RFC 9457, section 3.2), for programs.
    more: Map<String, Value>,
}

/// The kind of a problem, attached to its response for counting.
struct Kind(&'static str);

/// 403: this author may not do it. 409: it conflicts with the current state. 422: nobody could do it.
fn of_change(reason: &ChangeRefused) -> StatusCode {
    match reason {
        ChangeRefused::Author(_)
        | ChangeRefused::Role { .. }
        | ChangeRefused::OtherOrganisation { .. }
        | ChangeRefused::Policy { .. } => StatusCode::FORBIDDEN,
        ChangeRefused::Exists(_)
        | ChangeRefused::Missing(_)
        | ChangeRefused::Stale { .. }
        | ChangeRefused::Revoked(_)
        | ChangeRefused::Nothing(_)
        | ChangeRefused::KeyTaken(_)
        | ChangeRefused::AddressTaken { .. } => StatusCode::CONFLICT,
        _ => StatusCode::UNPROCESSABLE_ENTITY,
    }
}

fn of_contract(reason: &ContractRefused) -> StatusCode {
    match reason {
        ContractRefused::Author(_) | ContractRefused::Invoker { .. } | ContractRefused::Policy { .. } => {
            StatusCode::FORBIDDEN
        }
        ContractRefused::Inactive { .. }
        | ContractRefused::NotApproved(_)
        | ContractRefused::Exists(_)
        | ContractRefused::Stale { .. }
        | ContractRefused::NotProposed { .. }
        | ContractRefused::Nothing(_) => StatusCode::CONFLICT,
        ContractRefused::Unknown(_)
        | ContractRefused::Function { .. }
        | ContractRefused::Migration(_)
        | ContractRefused::Module(_)
        | ContractRefused::NoMigration(_)
        | ContractRefused::BadPolicy { .. }
        | ContractRefused::TooMany { .. } => StatusCode::UNPROCESSABLE_ENTITY,
    }
}

/// 422: the record does not fit its type. 409: the type is not active. 403: endorsements are missing.
fn of_record(reason: &TypeRefused) -> StatusCode {
    match reason {
        TypeRefused::Unknown(_) | TypeRefused::SchemaMismatch { .. } => StatusCode::UNPROCESSABLE_ENTITY,
        TypeRefused::Inactive { .. } => StatusCode::CONFLICT,
        TypeRefused::Policy { .. } => StatusCode::FORBIDDEN,
    }
}

/// 403: this author or node may not do it, or endorsements are missing. 409: it conflicts with the current state.
fn of_private(reason: &PrivateRefused) -> StatusCode {
    match reason {
        PrivateRefused::Author(_)
        | PrivateRefused::Gateway(_)
        | PrivateRefused::ShareGateway(_)
        | PrivateRefused::NotHeld { .. } => StatusCode::FORBIDDEN,
        PrivateRefused::Rules { .. }
        | PrivateRefused::Holder(..)
        | PrivateRefused::TypePolicy(_)
        | PrivateRefused::TypeHolders { .. }
        | PrivateRefused::Custody(_) => StatusCode::CONFLICT,
        PrivateRefused::Attachments(_) => StatusCode::CONFLICT,
        PrivateRefused::LargeAttachment { .. } | PrivateRefused::ManyAttachments { .. } => {
            StatusCode::PAYLOAD_TOO_LARGE
        }
        PrivateRefused::Full(_) | PrivateRefused::DiskFull => StatusCode::TOO_MANY_REQUESTS,
        PrivateRefused::Root | PrivateRefused::ContentAuthor(_) | PrivateRefused::Content(_) => {
            StatusCode::UNPROCESSABLE_ENTITY
        }
    }
}

impl Problem {
    fn new(kind: &'static str, title: &'static str, status: StatusCode, detail: impl Into<String>) -> Self {
        Self { kind, title, status, detail: detail.into(), retry_after_s: None, challenge: None, more: Map::new() }
    }

    fn retry_after(mut self, seconds: u32) -> Self {
        self.retry_after_s = Some(seconds);
        self
    }

    pub fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.more.insert(name.to_owned(), value.into());
        self
    }

    pub fn bad_request(detail: impl Into<String>) -> Self {
        Self::new("bad-request", "The request is not understood", StatusCode::BAD_REQUEST, detail)
    }

    pub fn payload_too_large(detail: impl Into<String>) -> Self {
        Self::new("payload-too-large", "The request is too large", StatusCode::PAYLOAD_TOO_LARGE, detail)
    }

    pub fn body_too_large(limit: usize) -> Self {
        Self::payload_too_large(format!("the body has more than the {limit} bytes accepted here"))
            .with("limit_bytes", limit)
    }

    pub fn unsupported_media_type(found: &str, accepted: &str) -> Self {
        let detail = format!("the content type is {found:?}; accepted here: {accepted}");
        let status = StatusCode::UNSUPPORTED_MEDIA_TYPE;
        Self::new("unsupported-media-type", "The content type is not accepted", status, detail)
    }

    pub fn request_timeout(detail: impl Into<String>) -> Self {
        Self::new("request-timeout", "The request took too long to come", StatusCode::REQUEST_TIMEOUT, detail)
    }

    pub fn certificate_required() -> Self {
        let detail = "this needs a member's client certificate, and none was shown; show that of your user, tls.crt with \
                      tls.key, or import its tls.p12 into the browser";
        let problem = Self::new("certificate-required", "Who asks is not known", StatusCode::UNAUTHORIZED, detail);
        Self { challenge: Some("Certificate"), ..problem }
    }

    pub fn forbidden(detail: impl Into<String>) -> Self {
        Self::new("forbidden", "The caller may not do this", StatusCode::FORBIDDEN, detail)
    }

    pub fn not_found(detail: impl Into<String>) -> Self {
        Self::new("not-found", "There is no such thing", StatusCode::NOT_FOUND, detail)
    }

    pub fn no_such_path(path: &str) -> Self {
        Self::not_found(format!("there is no {path}; see /v1/openapi.json for what there is"))
    }

    pub fn no_such_block(height: Height, head: Height) -> Self {
        Self::not_found(format!("there is no block {height} yet; the head is block {head}")).with("height", head.get())
    }

    /// Only the ledger was looked at.
    pub fn not_committed(id: &Hash) -> Self {
        Self::not_found(format!("transaction {id} is not on the ledger; /v1/transactions/{id} tells whether it waits"))
    }

    pub fn unknown_transaction(id: &Hash) -> Self {
        Self::not_found(format!("transaction {id} is neither on the ledger nor waiting at this node"))
    }

    pub fn no_such_entry(key: &EntryKey, height: Height) -> Self {
        let detail = format!("the ledger has no {key} as of block {height}; with proof=true it proves that");
        Self::not_found(detail).with("height", height.get())
    }

    pub fn method_not_allowed(method: &Method, path: &str) -> Self {
        let detail = format!("{path} does not take {method}; the header Allow names what it takes");
        let status = StatusCode::METHOD_NOT_ALLOWED;
        Self::new("method-not-allowed", "The path does not take this method", status, detail)
    }

    pub fn too_many_requests(detail: impl Into<String>) -> Self {
        let status = StatusCode::TOO_MANY_REQUESTS;
        Self::new("too-many-requests", "The node is busy", status, detail).retry_after(1)
    }

    /// The caller itself uses its whole share, which is `what`. Others are still served.
    pub fn caller_share_full(caller: &Identity, what: impl fmt::Display) -> Self {
        let detail =
            format!("{caller} has its own share of this node in use, {what}; try again when some of it is done");
        let status = StatusCode::TOO_MANY_REQUESTS;
        Self::new("caller-share-full", "The caller has its whole share in use", status, detail).retry_after(1)
    }

    /// Like [`Self::caller_share_full`], for event streams, which last long.
    pub fn caller_has_its_streams(caller: &Identity, share: usize) -> Self {
        let problem = Self::caller_share_full(caller, format_args!("{share} streams of events"));
        Self { status: StatusCode::SERVICE_UNAVAILABLE, ..problem }.retry_after(10)
    }

    pub fn too_many_subscribers(why: impl fmt::Display) -> Self {
        let detail = format!("{why}; try another node");
        let status = StatusCode::SERVICE_UNAVAILABLE;
        Self::new("too-many-subscribers", "No more streams of events", status, detail).retry_after(10)
    }

    pub fn not_ready(detail: impl Into<String>) -> Self {
        let status = StatusCode::SERVICE_UNAVAILABLE;
        Self::new("not-ready", "The node cannot answer now", status, detail).retry_after(1)
    }

    pub fn receipt_not_ready(height: Height) -> Self {
        let detail = format!(
            "the transaction is committed in block {height}; its receipt needs the block after that, which \
             certifies its result"
        );
        Self::new("receipt-not-ready", "The receipt is not ready", StatusCode::CONFLICT, detail)
            .retry_after(1)
            .with("height", height.get())
    }

    pub fn nothing_certified() -> Self {
        let detail = "there is no block yet, and so no header that certifies the state; submit a transaction, and ask \
                      again when it is committed; until then the genesis file says how things stand";
        Self::new("nothing-certified", "There is nothing to prove it by yet", StatusCode::CONFLICT, detail)
    }

    pub fn busy(detail: impl Into<String>) -> Self {
        Self::new("busy", "This is already under way", StatusCode::CONFLICT, detail).retry_after(10)
    }

    /// Too many transactions would have to be read without an index.
    pub fn not_indexed(detail: impl Into<String>, fields: Vec<String>) -> Self {
        let title = "The node has no index for the question";
        Self::new("not-indexed", title, StatusCode::CONFLICT, detail).with("fields", fields)
    }

    pub fn backup_exists(path: &Path) -> Self {
        let detail = format!("{} is there already: choose another name, or remove it", path.display());
        Self::new("backup-exists", "There is a backup of this name", StatusCode::CONFLICT, detail)
    }

    pub fn internal(detail: impl Into<String>) -> Self {
        let status = StatusCode::INTERNAL_SERVER_ERROR;
        Self::new("internal", "The node failed; its log says more", status, detail)
    }

    pub fn panic() -> Self {
        Self::internal("the node's program has a fault, and could not finish this request; tell the node's operator")
    }

    /// A contract's function that was queried and failed.
    pub fn contract_failed(stop: &Stop, fuel: u64) -> Self {
        let (title, status) = ("The contract's function gave no answer", StatusCode::UNPROCESSABLE_ENTITY);
        Self::new("contract-failed", title, status, stop.to_string()).with("fuel", fuel)
    }

    /// A refused transaction.
    pub fn refused(refusal: &Refusal) -> Self {
        let status = match refusal {
            Refusal::Malformed(_) => StatusCode::BAD_REQUEST,
            Refusal::Oversized { .. } => StatusCode::PAYLOAD_TOO_LARGE,
            Refusal::WrongNetwork { .. }
            | Refusal::Expired { .. }
            | Refusal::FarFuture { .. }
            | Refusal::BadSignature(_)
            | Refusal::BadEndorsement { .. }
            | Refusal::BadEvidence(_) => StatusCode::UNPROCESSABLE_ENTITY,
            Refusal::UnknownAuthor(_)
            | Refusal::GatewayNotPermitted { .. }
            | Refusal::NotPermitted { .. }
            | Refusal::NotNeeded(_)
            | Refusal::NodeAuthor(_) => StatusCode::FORBIDDEN,
            Refusal::Change(reason) => of_change(reason),
            Refusal::Record(reason) => of_record(reason),
            Refusal::Private(reason) => of_private(reason),
            Refusal::Contract(reason) => of_contract(reason),
            Refusal::KeyReplaced(_) => StatusCode::CONFLICT,
            Refusal::AlreadyCommitted | Refusal::AlreadyPending => StatusCode::CONFLICT,
            Refusal::MempoolFull(_)
            | Refusal::UserShareFull(_)
            | Refusal::CollectingFull
            | Refusal::CollectingShareFull(_) => StatusCode::TOO_MANY_REQUESTS,
        };
        let mut problem = Self::new(refusal.kind(), "The transaction was refused", status, refusal.to_string());
        if let Refusal::Private(PrivateRefused::Attachments(missing)) = refusal {
            problem = problem.with("missing", missing.clone());
        }
        if refusal.is_transient() { problem.retry_after(1) } else { problem }
    }

    /// Like [`Self::refused`], with the answers of the peers that were asked to endorse the transaction.
    pub fn not_taken(NotTaken { refusal, said }: &NotTaken) -> Self {
        if let Some(one) = said.iter().find(|one| one.reason.kind == PrivateRefused::ATTACHMENTS) {
            return Self::attachments_on_their_way(&one.peer);
        }
        let mut problem = Self::refused(refusal);
        if !said.is_empty() {
            let said = said.iter().take(SAID_NAMED);
            let named = said.clone().map(|one| format!("{}: {}", one.peer, one.reason.reason)).collect::<Vec<_>>();
            problem.detail = format!("{}. Of those who could endorse it, {}", problem.detail, named.join("; "));
            problem = problem.with("endorsers", said.map(|one| json!(one)).collect::<Vec<_>>());
        }
        problem
    }

    pub fn bad_attachment(detail: impl Into<String>) -> Self {
        Self::new("bad-attachment", "The attachment was refused", StatusCode::UNPROCESSABLE_ENTITY, detail)
    }

    fn attachments_on_their_way(holder: &Identity) -> Self {
        let detail = format!("{holder} does not have all of them yet");
        let (title, status) = ("The attachments are on their way to the holders", StatusCode::SERVICE_UNAVAILABLE);
        Self::new("attachments-on-their-way", title, status, detail).retry_after(1)
    }

    /// Explains an error response of the framework, which has only a status.
    fn of_status(status: StatusCode, path: &str, method: &Method) -> Self {
        match status {
            StatusCode::NOT_FOUND => Self::no_such_path(path),
            StatusCode::BAD_REQUEST if method == Method::OPTIONS => Self::bad_request(PREFLIGHT),
            StatusCode::METHOD_NOT_ALLOWED => Self::method_not_allowed(method, path),
            StatusCode::PAYLOAD_TOO_LARGE => Self::payload_too_large("the body is larger than accepted here"),
            StatusCode::REQUEST_TIMEOUT => Self::request_timeout("the request did not come in time"),
            status if status.is_client_error() => {
                Self { status, ..Self::bad_request(status.canonical_reason().unwrap_or("it cannot be answered")) }
            }
            status => Self { status, ..Self::internal("the request could not be answered") },
        }
    }

    /// The problem as JSON. Lists in which some entries are refused contain it, too.
    pub fn to_json(&self) -> Value {
        let mut members = self.more.clone();
        members.insert("type".into(), json!(format!("urn:minidlt:problem:{}", self.kind)));
        members.insert("title".into(), json!(self.title));
        members.insert("status".into(), json!(self.status.as_u16()));
        members.insert("detail".into(), json!(self.detail));
        Value::Object(members)
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.kind, self.detail)
    }
}

impl ResponseError for Problem {
    fn status_code(&self) -> StatusCode {
        self.status
    }

    fn error_response(&self) -> HttpResponse {
        let mut builder = HttpResponseBuilder::new(self.status);
        if let Some(seconds) = self.retry_after_s {
            builder.insert_header((header::RETRY_AFTER, seconds.to_string()));
        }
        if let Some(challenge) = self.challenge {
            builder.insert_header((header::WWW_AUTHENTICATE, challenge));
        }
        if self.status == StatusCode::INTERNAL_SERVER_ERROR {
            builder.force_close();
        }
        let mut response = builder.content_type(CONTENT_TYPE).body(self.to_json().to_string());
        response.extensions_mut().insert(Kind(self.kind));
        response
    }
}

impl From<ReadError> for Problem {
    fn from(error: ReadError) -> Self {
        log::error!("{error}");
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
    if let Some(Kind(kind)) = response.response().extensions().get::<Kind>() {
        metrics::count(&state.api.metrics.requests_refused, kind);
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
    let mut problem = Problem::of_status(response.status(), request.path(), request.method()).error_response();
    if let Some(allow) = allow {
        problem.headers_mut().insert(header::ALLOW, allow);
    }
    response.into_response(problem)
}
