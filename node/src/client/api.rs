//! A client for the API of one node. Its clones share its connections.

use std::{
    cell::{Cell, LazyCell},
    fmt,
    rc::Rc,
    slice,
    time::Duration,
};

use actix_service::fn_service;
use actix_tls::connect::{ConnectError as TunnelError, ConnectInfo, Connection};
use awc::{
    Client, ClientRequest, ClientResponse, Connector,
    error::PayloadError,
    http::{
        StatusCode, Uri,
        header::{ACCEPT, CONTENT_TYPE, DATE, RETRY_AFTER},
    },
};
use futures_util::future::LocalBoxFuture;
use minidlt_actors::admin::limits::BLOCKS_ANSWER_BYTES;
use minidlt_protocol::{
    genesis::Genesis,
    private::PrivateRecord,
    registry::EntryKey,
    types::{Hash, Height, Identity, Name},
};
use openssl::{error::ErrorStack, ssl::SslConnector};
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::time::timeout;

use super::{
    answers::{
        BlocksPage, Explained, Found, History, PrivateAnswer, QueryAnswer, Simulation, StateEntry, StatePage, Status,
        Stranger, Submitted, TransactionOutcome, TransactionStatus,
    },
    error::ClientError,
    ownership,
    problem::Problem,
    proxy::{Proxy, TUNNEL_TIMEOUT},
    tls::{Distrust, Verdict},
    url::NodeUrl,
    waiting::{on_commit, with_notice},
};
use crate::time::seconds_ahead;

/// Limit for opening a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Limit until an answer begins. A busy node needs less for a full batch.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a node is asked to wait for a commit before it answers. It must be less than `ANSWER_TIMEOUT`.
const COMMIT_WAIT: Duration = Duration::from_secs(20);
/// How long a node may take to say what it waits for. After that, the message names the node itself.
const TELLS_WITHIN: Duration = Duration::from_secs(1);
/// The largest answer that is read: none is larger than a page of blocks may be.
const MAX_ANSWER_BYTES: usize = BLOCKS_ANSWER_BYTES;

/// Why a node's other ports do not answer as the API does.
const ANOTHER_PORT: &str =
    "no API answers there; use the port of `api_listen` in the node's config.yaml, by default 3401";

pub fn http_client(tls: SslConnector) -> Client {
    let connector = Connector::new().openssl(tls).timeout(CONNECT_TIMEOUT);
    Client::builder().connector(connector).timeout(ANSWER_TIMEOUT).disable_redirects().finish()
}

/// The same, for a node behind a proxy.
pub fn http_client_through(proxy: Proxy, tls: SslConnector) -> Client {
    let tunnels = fn_service(move |to: ConnectInfo<Uri>| {
        let proxy = proxy.clone();
        async move { Ok(Connection::new(to.request().clone(), proxy.tunnel().await.map_err(TunnelError::Io)?)) }
    });
    // The tunnel's own limit comes first, because its error names the proxy.
    let connector = Connector::new().connector(tunnels).openssl(tls).timeout(TUNNEL_TIMEOUT + CONNECT_TIMEOUT);
    Client::builder().connector(connector).timeout(ANSWER_TIMEOUT).disable_redirects().finish()
}

type Made = Result<Client, ErrorStack>;
type Another = dyn Fn() -> LocalBoxFuture<'static, Result<NodeClient, ClientError>>;

/// What tells whether a node is of the user's own organisation.
pub struct Asker {
    pub organisation: Name,
    pub genesis: Genesis,
}

/// A client for one node.
#[derive(Clone)]
pub struct NodeClient {
    http: Rc<LazyCell<Made, Box<dyn FnOnce() -> Made>>>,
    url: NodeUrl,
    verdict: Verdict,
    asker: Option<Rc<Asker>>,
    /// How many seconds this machine's clock was ahead of the node's at its last answer.
    clock: Rc<Cell<Option<i64>>>,
    /// Finds the node that is asked if this one fails.
    another: Option<Rc<Another>>,
}

impl NodeClient {
    /// Limit for the transfer of a file.
    pub(super) const TRANSFER: Duration = Duration::from_secs(3_600);

    /// `make` is called when the node is first asked, because it is slow: the defaults of OpenSSL and of the HTTP
    /// client both read all CAs of the system, though none of them is trusted here.
    pub fn new(url: NodeUrl, make: impl FnOnce() -> Made + 'static) -> Self {
        let make: Box<dyn FnOnce() -> Made> = Box::new(make);
        let http = Rc::new(LazyCell::new(make));
        Self { http, url, verdict: Verdict::default(), asker: None, clock: Rc::default(), another: None }
    }

    /// Sets the [`Verdict`] in which the client's TLS handshakes note why they refuse the node's certificate.
    pub fn with_verdict(mut self, verdict: Verdict) -> Self {
        self.verdict = verdict;
        self
    }

    /// Believes what is said of private records only if the node is of this user's organisation.
    pub fn asked_by(self, asker: Rc<Asker>) -> Self {
        Self { asker: Some(asker), ..self }
    }

    pub(super) fn verdict(&self) -> &Verdict {
        &self.verdict
    }

    /// Whose the node is that has answered, unless it is of the user's organisation.
    pub(super) async fn stranger(&self) -> Result<Option<Stranger>, ClientError> {
        let Some(Asker { organisation: own, genesis }) = self.asker.as_deref() else { return Ok(None) };
        if self.verdict.doubts(own) {
            self.verdict.believe(ownership::proven(self, own, genesis).await?);
        }
        if self.verdict.is_of(slice::from_ref(own)) == Some(true) {
            return Ok(None);
        }
        let other = self.identity().map(|node| node.organisation).filter(|other| other != own);
        let owner = other.map_or_else(|| "an organisation that it does not prove".into(), |other| other.to_string());
        Ok(Some(Stranger { url: self.url.to_string(), owner }))
    }

    /// Repeats a read that fails at this node at the one that `another` finds.
    pub fn or_at(self, another: impl Fn() -> LocalBoxFuture<'static, Result<Self, ClientError>> + 'static) -> Self {
        Self { another: Some(Rc::new(another)), ..self }
    }

    pub fn url(&self) -> &NodeUrl {
        &self.url
    }

    /// How many seconds this machine's clock was ahead of the node's at its last answer; negative if it was behind.
    pub fn clock_ahead(&self) -> i64 {
        self.clock.get().unwrap_or_default()
    }

    pub(super) fn http(&self) -> Result<&Client, ClientError> {
        let made: &Made = &self.http;
        made.as_ref().map_err(|error| ClientError::Tls(error.clone()))
    }

    pub async fn status(&self) -> Result<Status, ClientError> {
        self.get("/v1/status").await
    }

    /// From now on, accepts only nodes of these organisations at this address. Returns whether one has answered, or `None`
    /// if no node has.
    pub fn accept_only(&self, organisations: &[Name]) -> Option<bool> {
        self.verdict.accept_only(organisations)
    }

    /// The node that answers, as its certificate says. `None` if none has answered yet.
    pub fn identity(&self) -> Option<Identity> {
        self.verdict.node()
    }

    pub async fn raw_status(&self) -> Result<Value, ClientError> {
        self.get("/v1/status").await
    }

    /// `which` is a height, a hash or `latest`.
    pub async fn block<T: DeserializeOwned>(&self, which: &str) -> Result<T, ClientError> {
        let block = self
            .told(&format!("/v1/blocks/{which}"), |block: &mut Value, _| {
                drop_contents_of(block);
            })
            .await?;
        serde_json::from_value(block).map_err(|error| self.unexpected(&error.to_string()))
    }

    /// Answers `{blocks: […], next}`.
    pub async fn blocks(&self, from: Option<Height>, limit: usize) -> Result<Value, ClientError> {
        let from = from.map(|from| format!("from={from}&")).unwrap_or_default();
        self.told(&format!("/v1/blocks?{from}limit={limit}"), |page: &mut Value, _| {
            for block in page.get_mut("blocks").and_then(Value::as_array_mut).into_iter().flatten() {
                drop_contents_of(block);
            }
        })
        .await
    }

    /// Blocks from a height on, each transaction with its execution result.
    pub async fn blocks_with_results(&self, from: Height, limit: usize) -> Result<BlocksPage, ClientError> {
        self.told(&format!("/v1/blocks?from={from}&limit={limit}&results=true"), |page: &mut BlocksPage, stranger| {
            drop_contents(page.blocks.iter_mut().flat_map(|block| &mut block.content));
            page.stranger = Some(stranger);
        })
        .await
    }

    /// A page of the transactions that match a query, which is given as parameters of the API.
    pub async fn find(&self, question: &[(&str, String)]) -> Result<Found, ClientError> {
        self.read(async |node| {
            let request = node.http()?.get(node.address("/v1/transactions")).query(&question);
            let request = request.map_err(|error| ClientError::Usage(error.to_string()))?;
            let mut found: Found = node.json(&node.answer(request, Vec::new()).await?)?;
            if node.stranger().await?.is_some() {
                drop_contents(found.transactions.iter_mut().filter_map(|one| one.get_mut("transaction")));
            }
            Ok(found)
        })
        .await
    }

    /// Submits a CBOR sequence of signed transactions.
    pub async fn submit(&self, sequence: Vec<u8>) -> Result<Submitted, ClientError> {
        let request = self.http()?.post(self.address("/v1/transactions"));
        let request = request.insert_header((CONTENT_TYPE, "application/cbor-seq"));
        let (response, body) = self.exchange(request, sequence).await?;
        // A node that refuses all of them still sends an entry for each, with the HTTP status of the first.
        match self.json(&body) {
            Ok(submitted) => Ok(submitted),
            Err(unexpected) if response.status().is_success() => Err(unexpected),
            Err(_) => Err(self.refusal(&response, &body)),
        }
    }

    pub async fn transaction(&self, id: &Hash) -> Result<TransactionStatus, ClientError> {
        self.get(&format!("/v1/transactions/{id}")).await
    }

    /// The text of a receipt, byte for byte as the node sent it.
    pub async fn receipt(&self, id: &Hash) -> Result<String, ClientError> {
        self.text(&format!("/v1/transactions/{id}/receipt"), "a receipt that is not UTF-8 text").await
    }

    /// What the ledger says about a private record.
    pub async fn private_record(&self, id: &Hash) -> Result<PrivateRecord, ClientError> {
        let mut found: Value = self.get(&format!("/v1/transactions/{id}")).await?;
        match found.pointer_mut("/transaction/operation/private").map(Value::take) {
            None => Err(ClientError::Usage(format!("transaction {id} is no private record on the ledger"))),
            Some(private) => serde_json::from_value(private).map_err(|error| self.unexpected(&error.to_string())),
        }
    }

    /// The content of a private record, which a node of a holder shows.
    pub async fn private(&self, id: &Hash) -> Result<PrivateAnswer, ClientError> {
        self.read(async |node| {
            let request = node.http()?.get(node.address(&format!("/v1/transactions/{id}/private")));
            let body = node.answer(request, Vec::new()).await?;
            match node.stranger().await? {
                None => node.json(&body),
                Some(Stranger { owner, .. }) => {
                    Err(node.unexpected(&format!("a private record from a node of {owner}")))
                }
            }
        })
        .await
    }

    /// The text of a state proof, byte for byte as the node sent it. `path` is the API's path of its entry.
    pub async fn state_proof(&self, path: &str) -> Result<String, ClientError> {
        self.text(&format!("{path}?proof=true"), "a state proof that is not UTF-8 text").await
    }

    /// The text of a membership proof (`membership`), byte for byte as the node sent it.
    pub async fn introduction(&self) -> Result<String, ClientError> {
        self.text("/v1/introduction", "an introduction that is not UTF-8 text").await
    }

    async fn text(&self, path: &str, otherwise: &'static str) -> Result<String, ClientError> {
        let body = self.answer(self.http()?.get(self.address(path)), Vec::new()).await?;
        String::from_utf8(body).map_err(|_| self.unexpected(otherwise))
    }

    /// Submits one signed transaction, and waits for its commit for a limited time.
    pub async fn submit_and_wait(&self, bytes: Vec<u8>) -> Result<TransactionOutcome, ClientError> {
        let wait = COMMIT_WAIT.as_secs();
        let path = format!("/v1/transactions?wait=committed&timeout={wait}s");
        let request = self.http()?.post(self.address(&path)).insert_header((CONTENT_TYPE, "application/cbor"));
        let body = self.answer(request, bytes).await?;
        self.json(&body)
    }

    pub async fn fate(&self, id: &Hash) -> Result<TransactionOutcome, ClientError> {
        self.get(&format!("/v1/transactions/{id}")).await
    }

    /// Which policies a signed transaction needs, and whether they are met. The transaction is given in its JSON form.
    pub async fn explain(&self, transaction: &Value) -> Result<Explained, ClientError> {
        let request = self.http()?.post(self.address("/v1/transactions/explain"));
        let request = request.insert_header((CONTENT_TYPE, "application/json"));
        let body = self.answer(request, transaction.to_string().into_bytes()).await?;
        self.json(&body)
    }

    /// An entry of the state that the head's header certifies, without the proof; `None` if there is none.
    pub async fn certified(&self, key: &EntryKey) -> Result<Option<Value>, ClientError> {
        match self.get::<Value>(&format!("/v1/{}/{}", key.collection(), key.name())).await {
            Ok(mut answer) => Ok(Some(answer["value"].take())),
            Err(ClientError::Refused { problem, .. }) if problem.status == StatusCode::NOT_FOUND.as_u16() => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// All users, nodes, organisations, policies or record types, as of the head.
    pub async fn entries(&self, collection: &str) -> Result<Vec<Value>, ClientError> {
        let mut answer: Value = self.get(&format!("/v1/{collection}")).await?;
        match answer[collection.replace('-', "_")].take() {
            Value::Array(entries) => Ok(entries),
            _ => Err(self.unexpected(&format!("no list of {collection}"))),
        }
    }

    /// A page of an entry's changes: the first, or the one that follows `after`.
    pub async fn history(&self, key: &EntryKey, after: Option<&str>) -> Result<History, ClientError> {
        let after = after.map(|after| format!("?after={after}")).unwrap_or_default();
        self.get(&format!("/v1/{}/{}/history{after}", key.collection(), key.name())).await
    }

    /// The answer of a contract's function to a query.
    pub async fn query(
        &self,
        contract: &Name,
        function: &Name,
        arguments: Option<&Value>,
    ) -> Result<QueryAnswer, ClientError> {
        self.ask_contract(&format!("/v1/contracts/{contract}/query/{function}"), arguments).await
    }

    /// Simulates a call of a contract's function by this user.
    pub async fn simulate(
        &self,
        contract: &Name,
        function: &Name,
        arguments: Option<&Value>,
        fuel: Option<u64>,
        endorsers: Option<&str>,
    ) -> Result<Simulation, ClientError> {
        let fuel = fuel.map(|fuel| format!("fuel={fuel}"));
        let endorsers = endorsers.map(|endorsers| format!("endorsers={}", escaped(endorsers)));
        let query: Vec<String> = fuel.into_iter().chain(endorsers).collect();
        let path = format!("/v1/contracts/{contract}/simulate/{function}?{}", query.join("&"));
        self.ask_contract(&path, arguments).await
    }

    async fn ask_contract<T: DeserializeOwned>(&self, path: &str, arguments: Option<&Value>) -> Result<T, ClientError> {
        let arguments = arguments.map(|arguments| arguments.to_string().into_bytes()).unwrap_or_default();
        self.read(async |node| {
            let request = node.http()?.post(node.address(path)).insert_header((CONTENT_TYPE, "application/json"));
            node.json(&node.answer(request, arguments.clone()).await?)
        })
        .await
    }

    /// A page of a contract's state, from a key on.
    pub async fn state_page(
        &self,
        contract: &Name,
        from: &str,
        height: Option<Height>,
    ) -> Result<StatePage, ClientError> {
        let height = height.map(|height| format!("&height={height}")).unwrap_or_default();
        self.get(&format!("/v1/contracts/{contract}/state?from={}{height}", escaped(from))).await
    }

    /// The value of one key of a contract's state.
    pub async fn state_value(
        &self,
        contract: &Name,
        key: &str,
        height: Option<Height>,
    ) -> Result<StateEntry, ClientError> {
        let height = height.map(|height| format!("?height={height}")).unwrap_or_default();
        self.get(&format!("{}{height}", key_path(contract, key))).await
    }

    /// A page of the changes of a contract's key: the first, or the one that follows `after`.
    pub async fn key_history(&self, contract: &Name, key: &str, after: Option<&str>) -> Result<History, ClientError> {
        let after = after.map(|after| format!("?after={after}")).unwrap_or_default();
        self.get(&format!("{}/history{after}", key_path(contract, key))).await
    }

    pub(super) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, ClientError> {
        self.read(async |node| node.json(&node.answer(node.http()?.get(node.address(path)), Vec::new()).await?)).await
    }

    /// Gets transactions. If the node that gave this very answer is another organisation's, `distrust` is applied to it.
    async fn told<T: DeserializeOwned>(&self, path: &str, distrust: fn(&mut T, Stranger)) -> Result<T, ClientError> {
        self.read(async |node| {
            let mut answer = node.json(&node.answer(node.http()?.get(node.address(path)), Vec::new()).await?)?;
            if let Some(stranger) = node.stranger().await? {
                distrust(&mut answer, stranger);
            }
            Ok(answer)
        })
        .await
    }

    /// Sends a request that changes nothing. If it fails here, it may be sent to another node.
    async fn read<T>(&self, ask: impl AsyncFn(&Self) -> Result<T, ClientError>) -> Result<T, ClientError> {
        match (ask(self).await, &self.another) {
            (Err(error), Some(another)) if error.may_be_this_nodes() => ask(&another().await?).await,
            (asked, _) => asked,
        }
    }

    pub(super) fn address(&self, path: &str) -> String {
        format!("{}{path}", self.url)
    }

    pub(super) async fn answer(&self, request: ClientRequest, body: Vec<u8>) -> Result<Vec<u8>, ClientError> {
        let (response, body) = self.exchange(request, body).await?;
        if response.status().is_success() { Ok(body) } else { Err(self.refusal(&response, &body)) }
    }

    async fn exchange(&self, request: ClientRequest, body: Vec<u8>) -> Result<(ClientResponse, Vec<u8>), ClientError> {
        let query = request.get_uri().query().unwrap_or_default().to_owned();
        with_notice(self.exchange_silently(request, body), self.waits_for(&query)).await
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
        let (_, body) = self.exchange_silently(self.http()?.get(self.address("/v1/status")), Vec::new()).await?;
        self.json(&body)
    }

    async fn exchange_silently(
        &self,
        request: ClientRequest,
        body: Vec<u8>,
    ) -> Result<(ClientResponse, Vec<u8>), ClientError> {
        let request = request.insert_header((ACCEPT, "application/json, application/problem+json"));
        let mut response = request.send_body(body).await.map_err(|error| self.unreachable(error))?;
        self.clock.set(response.headers().get(DATE).and_then(|date| seconds_ahead(date.to_str().ok()?)));
        let bytes = response.body().limit(MAX_ANSWER_BYTES).await.map_err(|error| match error {
            PayloadError::Incomplete(_) => self.unreachable("it stopped in the middle of its answer"),
            error => self.unreachable(error),
        })?;
        Ok((response, bytes.to_vec()))
    }

    pub(super) fn refusal(&self, response: &ClientResponse, body: &[u8]) -> ClientError {
        let status = response.status();
        let problem = problem_of(status, body);
        let retry_after = response.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok());
        ClientError::Refused {
            url: self.url.to_string(),
            problem: problem.into(),
            retry_after: retry_after.map(Duration::from_secs),
        }
    }

    pub(super) fn json<T: DeserializeOwned>(&self, body: &[u8]) -> Result<T, ClientError> {
        serde_json::from_slice(body).map_err(|error| self.unexpected(&error.to_string()))
    }

    pub(super) fn unexpected(&self, what: &str) -> ClientError {
        ClientError::Unexpected { url: self.url.to_string(), what: what.into() }
    }

    /// Turns a connection error into the right kind of error. A verdict is there only if the error comes from the
    /// handshake that gave it, because the HTTP client reports that error at once.
    pub(super) fn unreachable(&self, error: impl fmt::Display) -> ClientError {
        let url = self.url.to_string();
        match self.verdict.take() {
            Some(Distrust { subject, reason, remedy }) => ClientError::Certificate { url, subject, reason, remedy },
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

/// Forgets what another organisation's node says of private records: it may have made it up. Returns whether it said anything.
fn drop_contents<'a>(transactions: impl Iterator<Item = &'a mut Value>) -> bool {
    let mut has_dropped = false;
    for transaction in transactions.filter_map(Value::as_object_mut) {
        has_dropped |= transaction.remove("content").is_some() | transaction.remove("attachments").is_some();
    }
    has_dropped
}

/// The same, for all transactions of a block.
pub(super) fn drop_contents_of(block: &mut Value) -> bool {
    drop_contents(block.get_mut("content").and_then(Value::as_array_mut).into_iter().flatten())
}

/// The API's path of a contract's key.
pub fn key_path(contract: &Name, key: &str) -> String {
    format!("/v1/contracts/{contract}/state/{}", escaped(key))
}

/// Percent-encodes a part of a path or of a query: all bytes but letters, digits, '-' and '_'. Dots, too, because a key
/// may be '..'.
pub(super) fn escaped(text: &str) -> String {
    let byte = |byte: u8| match byte {
        b'A'..=b'Z' | b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_' => char::from(byte).to_string(),
        other => format!("%{other:02X}"),
    };
    text.bytes().map(byte).collect()
}

/// Whether an error is a TLS alert by which the node refuses the client's certificate. OpenSSL reports alerts only by
/// these words. If the client refuses the node's certificate, that is no alert.
fn is_refusal_of_us(reason: &str) -> bool {
    let reason = reason.to_lowercase();
    let about_us = ["certificate", "unknown ca", "access denied"].iter().any(|words| reason.contains(words));
    reason.contains("alert") && about_us
}

/// Whether an error is how a node's other ports answer: the one for nodes ends the connection, and the one for health
/// does not speak TLS.
fn is_of_another_port(reason: &str) -> bool {
    ["connector has been disconnected", "wrong version number"].iter().any(|words| reason.contains(words))
}

fn problem_of(status: StatusCode, body: &[u8]) -> Problem {
    let fallback = || Problem::of_status(status.as_u16(), status.canonical_reason().unwrap_or("refused"));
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
    use crate::client::mock_node::node_at;

    #[test]
    fn alert_about_our_certificate_is_recognised() {
        for words in ["ssl/tls alert certificate unknown", "sslv3 alert bad certificate", "tlsv1 alert unknown ca"] {
            assert!(is_refusal_of_us(&format!("error:0A000416:SSL routines:ssl3_read_bytes:{words}")), "{words}");
        }
        for words in ["certificate verify failed", "tlsv1 alert internal error", "Connection refused"] {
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
    fn contract_key_is_escaped_to_one_path_segment() {
        let contract = "keeper".parse().unwrap();
        assert_eq!(key_path(&contract, "a/b?c%~.."), "/v1/contracts/keeper/state/a%2Fb%3Fc%25%7E%2E%2E");
        assert_eq!(escaped("a@Org01,b-c_d"), "a%40Org01%2Cb-c_d");
    }

    #[test]
    fn error_without_a_problem_document_is_readable() {
        assert_eq!(problem_of(StatusCode::NOT_FOUND, b"<html>").to_string(), "Not Found (status 404)");
        let body = br#"{"type":"urn:minidlt:problem:not-found","title":"Not found","detail":"no block 9"}"#;
        let problem = problem_of(StatusCode::NOT_FOUND, body);
        assert_eq!((problem.kind(), problem.status), ("not-found", 404));
    }
}
