//! The connections to one node: sends requests, and turns what goes wrong into errors. `api` has
//! the requests themselves.

use std::{
    cell::{Cell, LazyCell},
    fmt,
    rc::Rc,
    time::Duration,
};

use awc::{
    Client, ClientRequest, ClientResponse,
    error::PayloadError,
    http::{
        StatusCode,
        header::{ACCEPT, CONTENT_TYPE, DATE, RETRY_AFTER},
    },
};
use futures_util::future::LocalBoxFuture;
use minidlt_protocol::{
    genesis::Genesis,
    types::{Identity, Name},
};
use minidlt_proxy::{
    TlsConnector,
    http::{self, Timeouts},
};
use minidlt_wire::{Completeness, Problem, STALE_HEADER, Status, limits::BLOCKS_ANSWER_BYTES};
use openssl::error::ErrorStack;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use super::{
    url::NodeUrl,
    verdict::{RejectedCertificate, Verdict},
    waiting::{on_commit, with_notice},
};
use crate::{error::ClientError, notices::Notices, time::seconds_ahead};

/// Limit for opening a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Limit until an answer begins. A busy node needs less for a full batch.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a node may take to say what it waits for. After that, the message names the node
/// itself.
const TELLS_WITHIN: Duration = Duration::from_secs(1);
/// The largest answer that is read: none is larger than a page of blocks may be.
const MAX_ANSWER_BYTES: usize = BLOCKS_ANSWER_BYTES;

/// Why a node's other ports do not answer as the API does.
const ANOTHER_PORT: &str =
    "no API answers there; use the port of `api_listen` in the node's config.yaml, by default 3401";

pub fn http_client(tls: TlsConnector) -> Client {
    http::client(tls, Timeouts { connect: CONNECT_TIMEOUT, answer: Some(ANSWER_TIMEOUT) })
}

type HttpClient = Result<Client, ErrorStack>;
type Failover = dyn Fn() -> LocalBoxFuture<'static, Result<NodeClient, ClientError>>;

pub const JSON: &str = "application/json";

/// What tells whether a node is of the user's own organisation.
pub struct UserOrganisation {
    /// The organisation whose nodes serve the user. For a hosted member, that is its host.
    pub organisation: Name,
    /// The organisation for which the user signs and pays.
    pub member: Name,
    pub genesis: Genesis,
}

/// A client for one node. Its clones share its connections.
#[derive(Clone)]
pub struct NodeClient {
    http: Rc<LazyCell<HttpClient, Box<dyn FnOnce() -> HttpClient>>>,
    url: NodeUrl,
    verdict: Verdict,
    pub(crate) asker: Option<Rc<UserOrganisation>>,
    pub notices: Notices,
    /// How many seconds this machine's clock was ahead of the node's at its last answer.
    clock: Rc<Cell<Option<i64>>>,
    /// Whether the user was told that this node is not current.
    was_stale: Rc<Cell<bool>>,
    /// Finds the node that is asked if this one fails.
    another: Option<Rc<Failover>>,
    /// What its requests accept.
    completeness: Completeness,
}

impl NodeClient {
    /// Limit for the transfer of a file.
    pub const TRANSFER: Duration = Duration::from_secs(3_600);

    /// `make` is called when the node is first asked, because setting up TLS takes time, and most
    /// commands ask only one of a user's nodes.
    pub fn new(url: NodeUrl, make: impl FnOnce() -> HttpClient + 'static) -> Self {
        let make: Box<dyn FnOnce() -> HttpClient> = Box::new(make);
        let http = Rc::new(LazyCell::new(make));
        Self {
            http,
            url,
            verdict: Verdict::default(),
            asker: None,
            notices: Notices::default(),
            clock: Rc::default(),
            was_stale: Rc::default(),
            another: None,
            completeness: Completeness::Whole,
        }
    }

    /// Sets the [`Verdict`] in which the client's TLS handshakes note why they refuse the node's
    /// certificate.
    pub(crate) fn with_verdict(mut self, verdict: Verdict) -> Self {
        self.verdict = verdict;
        self
    }

    /// Believes what is said of private records only if the node is of this user's organisation.
    pub(crate) fn asked_by(self, asker: Rc<UserOrganisation>, notices: Notices) -> Self {
        Self { asker: Some(asker), notices, ..self }
    }

    pub(crate) fn verdict(&self) -> &Verdict {
        &self.verdict
    }

    /// Repeats a read that fails at this node at the one that `another` finds.
    pub(crate) fn or_at(
        self,
        another: impl Fn() -> LocalBoxFuture<'static, Result<Self, ClientError>> + 'static,
    ) -> Self {
        Self { another: Some(Rc::new(another)), ..self }
    }

    /// Sets whether requests accept an answer that is incomplete or may be out of date. By default,
    /// the node refuses to give one.
    pub fn with_partial(self, is_partial: bool) -> Self {
        let completeness = if is_partial { Completeness::Partial } else { Completeness::Whole };
        Self { completeness, ..self }
    }

    pub fn is_partial(&self) -> bool {
        self.completeness == Completeness::Partial
    }

    /// Returns a client whose answers may lack private records, for a caller that judges these
    /// gaps itself. The node must still be current.
    pub fn accepting_gaps(&self) -> Self {
        if self.is_partial() {
            return self.clone();
        }
        Self { completeness: Completeness::WithGaps, ..self.clone() }
    }

    pub fn url(&self) -> &NodeUrl {
        &self.url
    }

    /// How many seconds this machine's clock was ahead of the node's at its last answer; negative
    /// if it was behind.
    pub fn clock_ahead(&self) -> i64 {
        self.clock.get().unwrap_or_default()
    }

    pub(crate) fn http(&self) -> Result<&Client, ClientError> {
        let made: &HttpClient = &self.http;
        made.as_ref().map_err(|error| ClientError::Tls(error.clone()))
    }

    /// From now on, accepts only nodes of these organisations at this address. Returns whether one
    /// has answered, or `None` if no node has.
    pub(crate) fn accept_only(&self, organisations: &[Name]) -> Option<bool> {
        self.verdict.accept_only(organisations)
    }

    /// The node that answers, as its certificate says. `None` if none has answered yet.
    pub fn identity(&self) -> Option<Identity> {
        self.verdict.node()
    }

    pub(crate) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, ClientError> {
        self.read(async |node| {
            node.json(&node.answer(node.http()?.get(node.address(path)), Vec::new()).await?)
        })
        .await
    }

    /// The text of a proof, byte for byte as the node sent it. `what` names it in an error.
    pub(crate) async fn text(&self, path: &str, what: &str) -> Result<String, ClientError> {
        let body = self.answer(self.http()?.get(self.address(path)), Vec::new()).await?;
        String::from_utf8(body)
            .map_err(|_| self.unexpected(&format!("{what} that is not UTF-8 text")))
    }

    pub(crate) async fn post<T: DeserializeOwned>(
        &self,
        path: &str,
        media_type: &'static str,
        body: Vec<u8>,
    ) -> Result<T, ClientError> {
        let request =
            self.http()?.post(self.address(path)).insert_header((CONTENT_TYPE, media_type));
        self.json(&self.answer(request, body).await?)
    }

    /// Sends a request that changes nothing. If it fails here, it may be sent to another node.
    pub(crate) async fn read<T>(
        &self,
        ask: impl AsyncFn(&Self) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        match (ask(self).await, &self.another) {
            (Err(error), Some(another)) if error.may_be_this_nodes() => {
                let other = Self { completeness: self.completeness, ..another().await? };
                // Only a sibling can have the private records that this node lacks.
                let is_sibling = other.identity().map(|node| node.organisation)
                    == self.identity().map(|node| node.organisation);
                if error.gaps().is_some_and(|gaps| !gaps.hidden)
                    && (!is_sibling || other.url == self.url)
                {
                    return Err(error);
                }
                ask(&other).await
            }
            (asked, _) => asked,
        }
    }

    /// Limits the time of a whole request. Otherwise only the beginning of its answer has a limit.
    pub async fn within<T>(
        &self,
        time: Duration,
        request: impl Future<Output = Result<T, ClientError>>,
    ) -> Result<T, ClientError> {
        let late =
            |_| self.unreachable(format_args!("no complete answer within {} s", time.as_secs()));
        timeout(time, request).await.map_err(late)?
    }

    pub(crate) fn address(&self, path: &str) -> String {
        let parameter = match self.completeness {
            Completeness::Whole => return format!("{}{path}", self.url),
            Completeness::WithGaps => "complete=false",
            Completeness::Partial => "partial=true",
        };
        let separator = if path.contains('?') { '&' } else { '?' };
        format!("{}{path}{separator}{parameter}", self.url)
    }

    pub(crate) async fn answer(
        &self,
        request: ClientRequest,
        body: Vec<u8>,
    ) -> Result<Vec<u8>, ClientError> {
        let (response, body) = self.exchange(request, body).await?;
        if response.status().is_success() { Ok(body) } else { Err(self.refusal(&response, &body)) }
    }

    pub(crate) async fn exchange(
        &self,
        request: ClientRequest,
        body: Vec<u8>,
    ) -> Result<(ClientResponse, Vec<u8>), ClientError> {
        let query = request.get_uri().query().unwrap_or_default().to_owned();
        with_notice(self.exchange_silently(request, body), self.waits_for(&query), &self.notices)
            .await
    }

    /// What a request to this node waits for, as text. For a commit, the node can say what.
    async fn waits_for(&self, query: &str) -> String {
        if query.contains("changes=") {
            return "a change of the proposals".into();
        }
        if query.contains("wait=committed")
            && let Ok(Ok(status)) = timeout(TELLS_WITHIN, self.status_silently()).await
        {
            return on_commit(&status);
        }
        format!("an answer of {}", self.url)
    }

    /// The node's status, for [`Self::waits_for`]: this request must not tell what it waits for.
    async fn status_silently(&self) -> Result<Status, ClientError> {
        let (_, body) = self
            .exchange_silently(self.http()?.get(self.address("/v1/status")), Vec::new())
            .await?;
        self.json(&body)
    }

    async fn exchange_silently(
        &self,
        request: ClientRequest,
        body: Vec<u8>,
    ) -> Result<(ClientResponse, Vec<u8>), ClientError> {
        let request = request.insert_header((ACCEPT, "application/json, application/problem+json"));
        let mut response =
            request.send_body(body).await.map_err(|error| self.unreachable(error))?;
        self.clock
            .set(response.headers().get(DATE).and_then(|date| seconds_ahead(date.to_str().ok()?)));
        if let Some(Ok(reason)) = response.headers().get(STALE_HEADER).map(|value| value.to_str()) {
            self.warn_stale(reason);
        }

        let bytes = response.body().limit(MAX_ANSWER_BYTES).await.map_err(|error| match error {
            PayloadError::Incomplete(_) => {
                self.unreachable("it stopped in the middle of its answer")
            }
            error => self.unreachable(error),
        })?;
        Ok((response, bytes.into()))
    }

    /// Passes on, once, the node's reason why its answers may be out of date.
    pub(crate) fn warn_stale(&self, reason: &str) {
        if !self.was_stale.replace(true) {
            self.notices.warn(format_args!("{}: {reason}", self.url));
        }
    }

    pub(crate) fn refusal(&self, response: &ClientResponse, body: &[u8]) -> ClientError {
        let status = response.status();
        let problem = problem_of(status, body);
        let retry_after =
            response.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok());
        ClientError::Refused {
            url: self.url.to_string(),
            problem: problem.into(),
            retry_after: retry_after.map(Duration::from_secs),
        }
    }

    pub fn json<T: DeserializeOwned>(&self, body: &[u8]) -> Result<T, ClientError> {
        // One check of the whole text is faster than one for each string.
        let text = str::from_utf8(body).map_err(|error| self.unexpected(&error.to_string()))?;
        serde_json::from_str(text).map_err(|error| self.unexpected(&error.to_string()))
    }

    pub fn unexpected(&self, what: &str) -> ClientError {
        ClientError::Unexpected { url: self.url.to_string(), what: what.into() }
    }

    /// Turns a connection error into the right kind of error. A verdict is there only if the error
    /// comes from the handshake that gave it, because the HTTP client reports that error at once.
    pub(crate) fn unreachable(&self, error: impl fmt::Display) -> ClientError {
        let url = self.url.to_string();
        match self.verdict.take() {
            Some(RejectedCertificate { subject, reason, remedy }) => {
                ClientError::Certificate { url, subject, reason, remedy }
            }
            None => match error.to_string() {
                reason if is_refusal_of_us(&reason) => ClientError::RefusesUs { url, reason },
                reason if self.clock.get().is_none() && is_of_another_port(&reason) => {
                    let reason = format!("{ANOTHER_PORT} ({reason})");
                    ClientError::Unreachable { url, reason }
                }
                reason => ClientError::Unreachable { url, reason },
            },
        }
    }
}

/// Whether an error is a TLS alert by which the node refuses the client's certificate. OpenSSL
/// reports alerts only by these words. If the client refuses the node's certificate, that is no
/// alert.
fn is_refusal_of_us(reason: &str) -> bool {
    let reason = reason.to_lowercase();
    let about_us =
        ["certificate", "unknown ca", "access denied"].iter().any(|words| reason.contains(words));
    reason.contains("alert") && about_us
}

/// Whether an error is how a node's other ports answer: the one for nodes ends the connection, and
/// the one for health does not speak TLS.
fn is_of_another_port(reason: &str) -> bool {
    ["connector has been disconnected", "wrong version number"]
        .iter()
        .any(|words| reason.contains(words))
}

fn problem_of(status: StatusCode, body: &[u8]) -> Problem {
    let fallback =
        || Problem::of_status(status.as_u16(), status.canonical_reason().unwrap_or("refused"));
    let mut problem: Problem = serde_json::from_slice(body).unwrap_or_else(|_| fallback());
    problem.status = status.as_u16();
    problem
}

#[cfg(test)]
mod tests {
    use std::{
        io::{Read as _, Write as _},
        net::TcpListener,
        thread,
    };

    use awc::error::ConnectError;

    use super::*;
    use crate::mock_node::node_at;

    #[test]
    fn alert_about_our_certificate_is_recognised() {
        for words in [
            "ssl/tls alert certificate unknown",
            "sslv3 alert bad certificate",
            "tlsv1 alert unknown ca",
        ] {
            assert!(
                is_refusal_of_us(&format!("error:0A000416:SSL routines:ssl3_read_bytes:{words}")),
                "{words}"
            );
        }
        for words in
            ["certificate verify failed", "tlsv1 alert internal error", "Connection refused"]
        {
            assert!(!is_refusal_of_us(words), "{words}");
        }
    }

    #[test]
    fn another_port_than_that_of_the_api_is_explained() {
        let plain = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = plain.local_addr().unwrap().port();
        thread::spawn(move || {
            let (mut client, _) = plain.accept().unwrap();
            client.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").unwrap();
            // The client has sent its hello.
            assert!(client.read(&mut [0; 4_096]).unwrap() > 0);
        });
        actix_rt::System::new().block_on(async {
            let node = node_at(port);
            let said = node.status().await.unwrap_err().to_string();
            assert!(said.contains("no API answers there; use the port of `api_listen`"), "{said}");
            node.clock.set(Some(0));
            let ended = node.unreachable(ConnectError::Disconnected).to_string();
            assert!(!ended.contains("api_listen"), "it has answered before: {ended}");
        });
    }

    #[test]
    fn error_without_a_problem_document_is_readable() {
        assert_eq!(
            problem_of(StatusCode::NOT_FOUND, b"<html>").to_string(),
            "Not Found (status 404)"
        );
        let body = br#"{"type":"urn:minidlt:problem:not-found","title":"Not found","detail":"no block 9"}"#;
        let problem = problem_of(StatusCode::NOT_FOUND, body);
        assert_eq!((problem.kind(), problem.status), ("not-found", 404));
    }
}
