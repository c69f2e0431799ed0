//! The HTTP API for users, operators and programs: HTTPS with TLS 1.3 and client certificates. The registry on the
//! ledger decides who may do what. `openapi.json` specifies the API, and [`limits`] contains its limits.
//!
//! ```text
//! connection → connections::admit → auth::on_connect: certificate → member?
//! request    → passage::outer (own pages; explain and count errors) → browsers::cross_origin
//!              → passage::inner (no forms; members; their shares; form of the answer) → handler
//! handler    → Mempool, Consensus, …; → Ledger (reads only)
//! ```
//!
//! Handlers keep no state of the ledger. They read the ledger, and send messages to the actors.
//!
//! | to | modules |
//! |---|---|
//! | admit connections, callers and requests | [`connections`], [`passage`], [`auth`], [`browsers`], [`shares`], [`turns`], [`body`] |
//! | give answers the form that callers want | [`form`], [`integers`], [`kept`], [`help`] |
//! | take transactions | [`submit`], [`signed`], [`mistakes`], [`private`], [`attachments`], [`prepare`], [`explain`], [`wait`] |
//! | show the ledger | [`transactions`], [`blocks`], [`history`], [`registry`], [`questions`], [`contracts`], [`events`], [`readers`] |
//! | operate the node | [`status`], [`control`], [`backup`], [`health`], [`readiness`] |
//! | read parameters, and say what is wrong | [`parameters`], [`problem`] |

#![forbid(unsafe_code)]

mod activity;
mod attachments;
mod audit;
mod auth;
mod backup;
mod blocks;
mod body;
mod browsers;
mod connections;
mod console;
mod contracts;
mod control;
mod events;
mod explain;
mod form;
pub mod health;
mod help;
mod history;
mod integers;
mod kept;
mod ledger;
pub mod limits;
mod me;
mod mistakes;
mod openapi;
mod parameters;
mod passage;
mod prepare;
mod private;
mod problem;
mod proposals;
mod questions;
mod readers;
pub mod readiness;
mod registry;
mod routes;
mod shares;
mod signed;
mod status;
mod submit;
mod transaction_query;
mod transactions;
mod turns;
mod value;
mod wait;

use std::{
    io,
    net::{SocketAddr, TcpListener},
    path::PathBuf,
    sync::{Arc, Mutex, OnceLock},
    time::{Duration, Instant},
};

use actix::{Message, Recipient};
use actix_web::{
    App, HttpServer,
    dev::ServerHandle,
    http::KeepAlive,
    middleware::{self, Condition},
    rt::task::spawn_blocking,
    web,
};
use minidlt_config::{Administrators, PrivateReading};
use minidlt_protocol::{
    genesis::{Genesis, Origin},
    types::{Hash, Height, Identity},
};
use minidlt_services::{
    log_limit::LogLimit,
    members::Members,
    messages::{
        consensus::GetConsensusStatus,
        endorsement::Collect,
        mempool::{FindPending, GetMempoolStatus, Submit},
        network::GetPeers,
        proposals::{Propose, Withdraw},
        signer::SignMessage,
        sync::{GetSyncStatus, Progress},
    },
    metrics::Metrics,
    quota::{Quotas, quota_of},
    tls::Live,
};
use minidlt_storage::{index::Index, ledger::reader::ReadError, panics, proposals::ProposalStore, vault::Vault};
use openssl::ssl::SslAcceptorBuilder;
use socket2::SockRef;
use tokio::sync::{Notify, Semaphore, oneshot, watch};

use self::{
    activity::Activity,
    connections::Connections,
    events::Frames,
    limits::{PAGES, PREPARATIONS, PREPARATIONS_PER_CALLER, QUERIES, QUESTIONS, REPLAYS, SHOWN, TRANSFERS},
    problem::Problem,
    shares::Bound,
    turns::Turns,
};
pub use self::{ledger::Ledger, limits::Limits};

/// The recipients of messages to the Mempool.
#[derive(Clone)]
pub struct MempoolRecipients {
    pub submit: Recipient<Submit>,
    pub find: Recipient<FindPending>,
    pub status: Recipient<GetMempoolStatus>,
}

/// The proposals of this node, and who changes them.
#[derive(Clone)]
pub struct Proposing {
    pub store: Arc<ProposalStore>,
    pub propose: Recipient<Propose>,
    pub withdraw: Recipient<Withdraw>,
}

/// The result of verifying the whole chain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Verification {
    /// The height of the head up to which the chain was verified.
    pub height: Height,
    pub first_bad: Option<BadBlock>,
}

/// An invalid block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BadBlock {
    pub height: Height,
    pub reason: String,
}

/// Verifies the whole chain. Called on a blocking thread, one call at a time.
pub type VerifyChain = Arc<dyn Fn() -> Result<Verification, ReadError> + Send + Sync>;

/// Everything that the API needs from the rest of the node.
pub struct Api {
    pub ledger: Arc<dyn Ledger>,
    pub vault: Arc<Vault>,
    /// Who may use the paths for administrators.
    pub administrators: Administrators,
    /// Who may see private records here.
    pub private: PrivateReading,
    pub index: Index,
    pub members: Members,
    pub tls: Arc<Live>,
    pub genesis: Arc<Genesis>,
    pub me: Identity,
    pub mempool: MempoolRecipients,
    pub endorsement: Recipient<Collect>,
    pub proposals: Proposing,
    pub consensus: Recipient<GetConsensusStatus>,
    pub peers: Recipient<GetPeers>,
    pub sync: Recipient<GetSyncStatus>,
    /// How far the node is, compared with the others.
    pub progress: watch::Receiver<Progress>,
    /// The file that keeps the activity of the last hours while the node is off.
    pub activity: PathBuf,
    /// The directory for backups of the ledger.
    pub backups: PathBuf,
    pub signer: Recipient<SignMessage>,
    /// Notified once when an administrator stops the node.
    pub stop: Arc<Notify>,
    pub verify: VerifyChain,
    pub metrics: Arc<Metrics>,
    pub limits: Limits,
    /// The web applications whose pages may use the API.
    pub origins: Vec<String>,
}

/// The state that all handlers share.
struct State {
    api: Api,
    network: Hash,
    /// The network that this one continues, after a recovery genesis. Computed only once, since this hashes the whole
    /// former genesis.
    origin: Option<Origin>,
    started: Instant,
    connections: Connections,
    strangers: Mutex<LogLimit>,
    /// Requests under way.
    requests: Bound,
    /// Memory for bodies of requests, in KiB.
    bodies: Bound,
    /// Memory for large responses, in KiB.
    answers: Bound,
    /// Requests that wait for a commit.
    waiters: Bound,
    subscribers: Bound,
    /// Frames that are being made or sent and that streams do not share.
    replays: Turns,
    /// Pages of blocks that are being made.
    pages: Turns,
    /// Transactions and private records that are being shown, each by itself.
    shown: Turns,
    /// Queries for transactions that are being answered.
    questions: Turns,
    /// Queries and simulations of contracts that are running.
    queries: Turns,
    /// Attachments that are being received or sent.
    transfers: Turns,
    /// The permits of these semaphores move with the work, not with the request: the work continues if the caller
    /// disconnects.
    verifying: Arc<Semaphore>,
    backing_up: Arc<Semaphore>,
    preparing: Arc<Semaphore>,
    preparing_callers: Arc<Quotas<Identity>>,
    frames: Frames,
    activity: Activity,
    /// The genesis as JSON, once somebody has asked for it.
    genesis_text: OnceLock<web::Bytes>,
    /// Becomes `true` when the server stops, to end streams and waiting requests.
    closing: watch::Receiver<bool>,
}

impl State {
    fn new(api: Api, closing: watch::Receiver<bool>) -> Self {
        let Limits { requests, body_bytes, bodies_bytes, answers_bytes, waiters, subscribers, .. } = api.limits;
        let (bodies, host) = (bodies_bytes / 1024, &api.me.organisation);
        Self {
            network: api.genesis.id(),
            origin: api.genesis.predecessor.as_ref().map(|predecessor| predecessor.origin()),
            started: Instant::now(),
            strangers: Mutex::default(),
            connections: Connections::new(api.limits.workers * api.limits.connections_per_worker, host),
            requests: Bound::new(requests, host),
            // A share is large enough for any single body.
            bodies: Bound::with_quota(bodies, quota_of(bodies).max(body_bytes.div_ceil(1024)), host),
            answers: Bound::new(answers_bytes / 1024, host),
            waiters: Bound::new(waiters, host),
            subscribers: Bound::new(subscribers, host),
            replays: Turns::new(REPLAYS),
            pages: Turns::new(PAGES),
            shown: Turns::new(SHOWN),
            questions: Turns::new(QUESTIONS),
            queries: Turns::new(QUERIES),
            transfers: Turns::new(TRANSFERS),
            verifying: Arc::new(Semaphore::new(1)),
            backing_up: Arc::new(Semaphore::new(1)),
            preparing: Arc::new(Semaphore::new(PREPARATIONS)),
            preparing_callers: Quotas::new(PREPARATIONS_PER_CALLER),
            frames: Frames::default(),
            activity: Activity::read(&api.activity),
            genesis_text: OnceLock::new(),
            closing,
            api,
        }
    }

    /// Returns when the server stops.
    async fn closed(&self) {
        // An error means that the server is already gone.
        let _ = self.closing.clone().wait_for(|closing| *closing).await;
    }

    /// Sends a message to an actor and waits for the answer, with a timeout. Only for messages that change nothing.
    async fn ask<M>(&self, whom: &str, recipient: &Recipient<M>, message: M) -> Result<M::Result, Problem>
    where
        M: Message + Send,
        M::Result: Send,
    {
        match tokio::time::timeout(self.api.limits.ask_time, recipient.send(message)).await {
            Ok(Ok(answer)) => Ok(answer),
            Ok(Err(error)) => Err(Problem::not_ready(format!("{whom} does not answer: {error}"))),
            Err(_) => Err(Problem::not_ready(format!("{whom} does not answer in time"))),
        }
    }
}

/// Runs work that reads or encodes much on a blocking thread, so that no other request waits for it.
async fn blocking<T, F>(work: F) -> Result<T, Problem>
where
    T: Send + 'static,
    F: FnOnce() -> Result<T, Problem> + Send + 'static,
{
    let (done, result) = oneshot::channel();
    // In a box, so that the runtime is not compiled again for each kind of work.
    let work: Box<dyn FnOnce() + Send> =
        Box::new(move || drop(done.send(panics::contain(work).unwrap_or_else(|_| Err(Problem::panic())))));
    drop(spawn_blocking(work));
    result.await.map_err(|_| Problem::not_ready("the node is stopping"))?
}

/// A running server.
pub struct Running {
    pub address: SocketAddr,
    handle: ServerHandle,
    closing: watch::Sender<bool>,
}

/// The time for requests under way when the server stops, in seconds.
const STOP_SECONDS: u64 = 5;
/// How long a connection stays open after a response that was sent before the whole body was read. The caller needs
/// this time to read the response.
const LINGER: Duration = Duration::from_secs(2);
const BACKLOG: i32 = 1_024;

impl Running {
    /// Accepts no more connections, and ends event streams and waits. Returns when all requests are answered or their
    /// time is over.
    pub async fn stop(self) {
        self.closing.send_replace(true);
        self.handle.stop(true).await;
    }
}

/// Serves the API on a listener that is already bound. The acceptor comes from [`Live::acceptor`]. Must be called
/// within an actix system.
pub fn start(api: Api, listener: TcpListener, acceptor: SslAcceptorBuilder) -> io::Result<Running> {
    let address = listener.local_addr()?;
    // The standard library has set the backlog to 128 when it bound the listener.
    SockRef::from(&listener).listen(BACKLOG)?;
    let (closing, closed) = watch::channel(false);
    let limits = api.limits;
    let state = web::Data::new(State::new(api, closed));
    actix_web::rt::spawn(activity::observe(state.clone()));
    let connected = state.clone();
    let server = HttpServer::new(move || {
        panics::contain_thread();
        App::new()
            .app_data(state.clone())
            .wrap(middleware::from_fn(passage::inner))
            .wrap(Condition::new(!state.api.origins.is_empty(), browsers::cross_origin(&state.api.origins)))
            .wrap(middleware::from_fn(passage::outer))
            .configure(routes::configure)
    })
    .on_connect(move |connection, data| {
        if connections::admit(&connected, connection, data) {
            auth::on_connect(&connected, connection, data);
        }
    })
    .workers(limits.workers)
    .worker_max_blocking_threads(limits.blocking_threads)
    .max_connections(limits.connections_per_worker)
    .max_connection_rate(limits.handshakes_per_worker)
    .tls_handshake_timeout(limits.handshake_time)
    .client_request_timeout(limits.head_time)
    .client_disconnect_timeout(LINGER)
    .keep_alive(KeepAlive::Timeout(limits.keep_alive))
    // Otherwise the end of a large answer waits for the caller to acknowledge what came before: 40 ms.
    .tcp_nodelay(true)
    .shutdown_timeout(STOP_SECONDS)
    .disable_signals()
    .listen_openssl(listener, acceptor)?
    .run();
    let handle = server.handle();
    actix_web::rt::spawn(async move {
        if let Err(error) = server.await {
            log::error!("API: {error}");
        }
    });
    Ok(Running { address, handle, closing })
}
