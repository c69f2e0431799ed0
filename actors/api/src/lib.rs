//! The HTTP API for users, operators and programs: HTTPS with TLS 1.3 and client certificates. At a
//! second address, people sign in without one (`sign_in`). The registry on the ledger decides who
//! may do what. The crate `minidlt-wire` has all that is asked and answered, and the limits.
//!
//! ```text
//! connection → server: quota of its source → certificate → member?
//! request    → server: own page? → member? → its quotas → routes: handler → server: format, cache, count problems
//! handler    → Gateway, PrivateRecords, actors; → Ledger (reads only)
//! ```
//!
//! Handlers keep no state of the ledger. They read it, and call services and actors.

#![forbid(unsafe_code)]

mod console;
pub mod health;
mod mail;
mod routes;
mod server;
mod sign_in_listener;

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
    middleware::{Condition, from_fn},
    web,
};
use futures_util::future::join_all;
use minidlt_config::{Administrators, Endorse, PrivateReading};
use minidlt_protocol::{
    genesis::{Genesis, Lineage, Origin},
    types::{Hash, Identity, Name},
};
use minidlt_services::{
    gateway::Gateway,
    log_limit::LogLimit,
    logins::LoginStore,
    members::Members,
    messages::{
        consensus::GetConsensusStatus,
        display_names::SetDisplayName,
        endorsement::Collect,
        mempool::{FindPending, GetMempoolStatus, Submit},
        network::GetPeers,
        proposals::Propose,
        signer::{SignFrame, SignMessage},
        sync::{Currency, GetSyncStatus, PollValidators, Progress},
    },
    metrics::Metrics,
    private_records::PrivateRecords,
    proposals::Inbox,
    quota::quota_of,
    tls::Live,
};
use minidlt_storage::{
    display_names::NameStore, index::Index, ledger::reader::ReadError, panics, vault::Vault,
};
use openssl::ssl::SslAcceptorBuilder;
use socket2::SockRef;
use tokio::sync::{Notify, Semaphore, watch};

use self::{
    console::Console,
    limits::{PAGES, QUERIES, QUESTIONS, REPLAYS, SHOWN, TRANSFERS},
    routes::{
        activity::{self, Samples},
        events::Frames,
        prepare::Preparations,
    },
    server::{
        auth, connections::Connections, cors, middleware, problem::Problem, quota::Limit,
        sign_in::SignIn, turns::Turns,
    },
};

pub use minidlt_services::ledger::Ledger;
pub use minidlt_wire::{
    BadBlock, Verification,
    limits::{self, Limits},
};

pub use self::{console::ConsoleFiles, health::readiness, mail::Mailer};

/// The recipients of messages to the Mempool.
#[derive(Clone)]
pub struct MempoolRecipients {
    pub submit: Recipient<Submit>,
    pub find: Recipient<FindPending>,
    pub status: Recipient<GetMempoolStatus>,
}

/// The proposals of this node, and who changes them.
#[derive(Clone)]
pub struct ProposalLinks {
    pub inbox: Arc<Inbox>,
    pub propose: Recipient<Propose>,
}

/// The display names that this node knows, and who changes them.
pub struct NameLinks {
    pub store: Arc<NameStore>,
    pub set: Recipient<SetDisplayName>,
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
    /// What the node endorses automatically.
    pub endorse: Endorse,
    pub index: Index,
    pub members: Members,
    pub tls: Arc<Live>,
    pub genesis: Arc<Genesis>,
    pub me: Identity,
    pub mempool: MempoolRecipients,
    pub endorsement: Recipient<Collect>,
    pub proposals: ProposalLinks,
    pub consensus: Recipient<GetConsensusStatus>,
    pub peers: Recipient<GetPeers>,
    pub sync: Recipient<GetSyncStatus>,
    pub poll: Recipient<PollValidators>,
    /// What the node needs in order to be current.
    pub currency: watch::Receiver<Currency>,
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
    pub display_names: NameLinks,
    pub console: ConsoleFiles,
}

/// The address for signing in.
pub struct SignInAddress {
    pub settings: minidlt_config::SignIn,
    /// Already bound.
    pub listener: TcpListener,
    pub logins: Arc<LoginStore>,
    /// Signs the logins for an archive.
    pub signer: Recipient<SignFrame>,
    /// With it, users can subscribe to mail.
    pub mailer: Option<Mailer>,
}

/// The state that all handlers share.
struct State {
    api: Api,
    gateway: Gateway,
    private: Arc<PrivateRecords>,
    network: Hash,
    lineage: Lineage,
    /// The network that this one continues, after a recovery genesis. Computed only once, since
    /// this hashes the whole former genesis.
    origin: Option<Origin>,
    started: Instant,
    connections: Connections,
    sign_in: Option<Arc<SignIn>>,
    mailer: Option<Arc<Mailer>>,
    /// Told when a session or a login may have ended, so that streams look whether theirs has.
    signed_out: watch::Sender<()>,
    strangers: Mutex<LogLimit>,
    /// Requests under way.
    requests: Limit,
    /// Memory for bodies of requests, in KiB.
    bodies: Limit,
    /// Memory for large responses, in KiB.
    answers: Limit,
    /// Requests that wait for a commit.
    waiters: Limit,
    subscribers: Limit,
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
    /// The permits of these semaphores move with the work, not with the request: the work continues
    /// if the caller disconnects.
    verifying: Arc<Semaphore>,
    backing_up: Arc<Semaphore>,
    preparations: Preparations,
    console: Console,
    frames: Frames,
    activity: Samples,
    /// The genesis as JSON, once somebody has asked for it.
    genesis_text: OnceLock<web::Bytes>,
    /// Becomes `true` when the server stops, to end streams and waiting requests.
    closing: watch::Receiver<bool>,
}

impl Api {
    /// Whether this node is of this organisation, or of its host.
    fn serves(&self, organisation: &Name) -> bool {
        self.members.registry().tenants(&self.me.organisation).contains(organisation)
    }
}

impl State {
    fn new(
        api: Api,
        sign_in: Option<Arc<SignIn>>,
        mailer: Option<Mailer>,
        closing: watch::Receiver<bool>,
    ) -> Self {
        let Limits {
            requests, body_bytes, bodies_bytes, answers_bytes, waiters, subscribers, ..
        } = api.limits;
        let bodies = bodies_bytes / 1024;
        let host = &api.me.organisation;
        let private = Arc::new(PrivateRecords {
            me: api.me.clone(),
            members: api.members.clone(),
            vault: api.vault.clone(),
            ledger: api.ledger.clone(),
            reading: api.private.clone(),
        });
        let mempool = api.mempool.submit.clone();
        let endorsement = api.endorsement.clone();
        Self {
            gateway: Gateway { mempool, endorsement, private: private.clone() },
            private,
            network: api.genesis.id(),
            lineage: Lineage::shared(api.genesis.clone()),
            origin: api.genesis.predecessor.as_ref().map(|predecessor| predecessor.origin()),
            started: Instant::now(),
            sign_in,
            mailer: mailer.map(Arc::new),
            signed_out: watch::Sender::new(()),
            strangers: Mutex::default(),
            connections: Connections::new(
                api.limits.workers * api.limits.connections_per_worker,
                host,
            ),
            requests: Limit::new(requests, host),
            // A share is large enough for any single body.
            bodies: Limit::with_quota(
                bodies,
                quota_of(bodies).max(body_bytes.div_ceil(1024)),
                host,
            ),
            answers: Limit::new(answers_bytes / 1024, host),
            waiters: Limit::new(waiters, host),
            subscribers: Limit::new(subscribers, host),
            replays: Turns::new(REPLAYS),
            pages: Turns::new(PAGES),
            shown: Turns::new(SHOWN),
            questions: Turns::new(QUESTIONS),
            queries: Turns::new(QUERIES),
            transfers: Turns::new(TRANSFERS),
            verifying: Arc::new(Semaphore::new(1)),
            backing_up: Arc::new(Semaphore::new(1)),
            preparations: Preparations::start(),
            console: Console::new(api.console),
            frames: Frames::default(),
            activity: Samples::read(&api.activity),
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

    /// Sends a message to an actor and waits for the answer, with a timeout. Only for messages that
    /// change nothing.
    async fn ask<M>(
        &self,
        whom: &str,
        recipient: &Recipient<M>,
        message: M,
    ) -> Result<M::Result, Problem>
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

/// Runs work that reads or encodes much on a blocking thread, so that no other request waits for
/// it.
async fn blocking<T, F>(work: F) -> Result<T, Problem>
where
    T: Send + 'static,
    F: FnOnce() -> Result<T, Problem> + Send + 'static,
{
    minidlt_services::blocking::run(work).await?
}

/// A running server.
pub struct Server {
    pub address: SocketAddr,
    handles: Vec<ServerHandle>,
    closing: watch::Sender<bool>,
}

/// Limit: the time for requests under way when the server stops, in seconds. Then they are dropped.
const STOP_SECONDS: u64 = 5;
/// Limit: how long a connection stays open after a response that was sent before the whole body was
/// read. The caller needs this time to read the response.
const LINGER: Duration = Duration::from_secs(2);
/// Limit: connections that are not accepted yet, or `net.core.somaxconn` if that is less. The
/// kernel makes others wait.
const BACKLOG: i32 = 1_024;

impl Server {
    /// Accepts no more connections, and ends event streams and waits. Returns when all requests are
    /// answered or their time is over.
    pub async fn stop(self) {
        self.closing.send_replace(true);
        join_all(self.handles.iter().map(|handle| handle.stop(true))).await;
    }
}

/// Gives a server the limits that both addresses share. A function could not name the server's
/// type.
macro_rules! tuned {
    ($server:expr, $limits:expr) => {
        $server
            .worker_max_blocking_threads($limits.blocking_threads)
            .max_connection_rate($limits.handshakes_per_worker)
            .tls_handshake_timeout($limits.handshake_time)
            .client_request_timeout($limits.head_time)
            .client_disconnect_timeout($crate::LINGER)
            .keep_alive(actix_web::http::KeepAlive::Timeout($limits.keep_alive))
            // Otherwise the end of a large answer waits for the caller to acknowledge what came
            // before: 40 ms.
            .tcp_nodelay(true)
            // No port speaks HTTP/2: `minidlt_services::tls` says why.
            .auto_h2c(false)
            .shutdown_timeout($crate::STOP_SECONDS)
            .disable_signals()
    };
}
use tuned;

/// Serves the API on a listener that is already bound. The acceptor comes from [`Live::acceptor`].
/// Must be called within an actix system.
pub fn start(
    api: Api,
    listener: TcpListener,
    acceptor: SslAcceptorBuilder,
    mut second: Option<SignInAddress>,
) -> io::Result<Server> {
    let address = listener.local_addr()?;
    // The standard library has set the backlog to 128 when it bound the listener.
    SockRef::from(&listener).listen(BACKLOG)?;
    let (closing, closed) = watch::channel(false);
    let limits = api.limits;
    let mailer = second.as_mut().and_then(|second| second.mailer.take());
    let second = second.map(|SignInAddress { settings, listener, logins, signer, .. }| {
        (Arc::new(SignIn::new(settings, api.me.organisation.clone(), logins, signer)), listener)
    });
    let state = web::Data::new(State::new(
        api,
        second.as_ref().map(|(sign_in, _)| sign_in.clone()),
        mailer,
        closed,
    ));

    let second =
        second.map(|(sign_in, listener)| sign_in_listener::serve(state.clone(), sign_in, listener));
    let second = second.transpose()?;
    actix_web::rt::spawn(activity::observe(state.clone()));
    if let Some(mailer) = &state.mailer {
        actix_web::rt::spawn(routes::inbox::mail::notify(state.clone(), mailer.clone()));
    }
    let connected = state.clone();
    let server = HttpServer::new(move || {
        panics::contain_thread();
        App::new()
            .app_data(state.clone())
            .wrap(from_fn(middleware::inner))
            .wrap(Condition::new(
                !state.api.origins.is_empty(),
                cors::cross_origin(&state.api.origins),
            ))
            .wrap(from_fn(middleware::outer))
            .configure(routes::configure)
            .configure(|config| state.console.configure(config))
    });
    let server = tuned!(server, limits)
        .workers(limits.workers)
        .max_connections(limits.connections_per_worker)
        .on_connect(move |connection, data| auth::on_connect(&connected, connection, data))
        .listen_openssl(listener, acceptor)?
        .run();
    let handles = second.into_iter().chain([server]).map(|server| {
        let handle = server.handle();
        actix_web::rt::spawn(async move {
            if let Err(error) = server.await {
                log::error!(error:%; "API: {error}");
            }
        });
        handle
    });
    Ok(Server { address, handles: handles.collect(), closing })
}
