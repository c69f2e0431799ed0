//! Starts all actors of a node and connects them. No other module knows all actors.
//!
//! Each actor gets the addresses of the actors that it sends to. So an actor starts after those
//! that it sends to. Three addresses follow later as messages, when both ends exist: the Listener
//! gets its routes (`Begin`), the Mempool gets Consensus (`Wake`), and Consensus gets Sync
//! (`Follow`).

mod api;
mod blocks;
mod display_names;
mod network;
mod storage;

use std::{io, net::SocketAddr, path::PathBuf, sync::Arc};

use actix::{Actor, Addr, Arbiter};
use minidlt_api::{
    ConsoleFiles, NameLinks,
    health::{self, HealthServer},
    readiness::{Connections, Readiness, Unready},
};
use minidlt_config::{Settings, tls::Tls};
use minidlt_protocol::{
    genesis::Genesis,
    membership::MembershipProofError,
    types::{Hash, Height, Identity},
};
use minidlt_services::{
    disk::DiskWatch,
    logins::LoginStore,
    members::Members,
    messages::{
        network::{Begin, CloseAll, Routes},
        store::Flush,
    },
    metrics::Metrics,
    proposals::Inbox,
    tls::{Credentials, Live, RenewCommand, Renewal, TlsError},
};
use minidlt_storage::{
    fork::ForkError,
    index::{self, IndexError, IndexerHandle, PrivateIndexer},
    ledger::{self, Pruner, PrunerHandle, reader::Reader},
    proposals::ProposalsError,
    vault::{self, Vault, VaultError},
    vote_log::VoteLogError,
};
use thiserror::Error;
use tokio::{runtime::Builder, sync::Notify, task::JoinHandle};

use self::{api::Servers, blocks::Blocks, network::Network, storage::Ports};
use crate::{
    candidate::Candidate, display_names::DisplayNames, listener::Listener, logins::LoginExchange,
    store::Store,
};

/// Why a node did not start, in one line.
#[derive(Debug, Error)]
pub enum StartError {
    #[error("{key}: {address}: {reason}; is another program using it?")]
    Port { key: &'static str, address: SocketAddr, reason: io::Error },
    #[error(
        "{key}: {address}: this machine has no such address, or not yet; start the node again when \
         it has, or correct the setting"
    )]
    NoAddress { key: &'static str, address: SocketAddr },
    #[error("data_dir: {0}")]
    Store(#[from] ledger::OpenError),
    #[error("data_dir: {}: {}", .0.display(), .1)]
    VoteLog(PathBuf, VoteLogError),
    #[error("data_dir: {0}")]
    Fork(#[from] ForkError),
    #[error("data_dir: {0}")]
    Vault(#[from] VaultError),
    #[error("data_dir: {0}")]
    Proposals(#[from] ProposalsError),
    #[error("data_dir: {0}")]
    Index(#[from] IndexError),
    #[error("the thread that keeps the index cannot be started: {0}")]
    Indexer(io::Error),
    #[error("the thread that prunes the ledger cannot be started: {0}")]
    Pruner(io::Error),
    #[error(
        "--vote-from {}: this node has a record of its votes, in {}, and needs no word on it; \
         leave the flag out",
        .0, .1.display()
    )]
    VoteFrom(Height, PathBuf),
    #[error("introduction: {0}; it contradicts this node's ledger: show it to all members")]
    MembershipProof(#[from] MembershipProofError),
    #[error("tls: {0}")]
    Tls(#[from] TlsError),
    #[error("{0} cannot be served: {1}")]
    Serve(&'static str, io::Error),
    #[error("a part of the node ended while the node was starting: {0}")]
    Mailbox(#[from] actix::MailboxError),
}

/// How the C library words `ENOSPC` and `EDQUOT`.
const DISK_FULL: [&str; 2] = ["No space left on device", "Disk quota exceeded"];

impl StartError {
    /// Why the node cannot listen at the address in this setting.
    pub fn port(key: &'static str, address: SocketAddr, reason: io::Error) -> Self {
        match reason.kind() {
            io::ErrorKind::AddrNotAvailable => Self::NoAddress { key, address },
            _ => Self::Port { key, address, reason },
        }
    }

    /// Whether a later start may succeed without a change to the node's files or settings.
    pub fn is_temporary(&self) -> bool {
        // RocksDB reports an error of the system only as text.
        let text = self.to_string();
        let is_disk_full = DISK_FULL.iter().any(|cause| text.contains(cause));

        is_disk_full || matches!(self, Self::NoAddress { .. })
    }
}

/// A running node.
pub struct RunningNode {
    /// Notified when an administrator asks the node to stop.
    pub stop: Arc<Notify>,
    /// Notified when the operator wants the certificate's files to be checked now.
    pub renew: Arc<Notify>,
    pub api: SocketAddr,
    renewing: JoinHandle<()>,
    measuring: JoinHandle<()>,
    readiness: Readiness,
    /// Notified when a connection with another node begins or ends.
    connections: Arc<Notify>,
    listener: Addr<Listener>,
    server: minidlt_api::Server,
    health: HealthServer,
    store: Addr<Store>,
    index: IndexerHandle,
    private_indexer: PrivateIndexer,
    pruner: Option<PrunerHandle>,
    /// In the order in which they end: first those that data passes through, then those that write
    /// to disk.
    arbiters: [Arbiter; 4],
    disk: [Arbiter; 2],
}

/// Open files that are not counted below: logs, keys, event loops.
const OTHER_FILES: usize = 128;

/// The largest number of file descriptors that a node uses, from its own limits.
pub fn descriptors(settings: &Settings) -> u64 {
    let api = minidlt_api::Limits::chosen(settings.limits.requests, settings.limits.subscribers);
    let sign_in =
        if settings.sign_in.is_some() { minidlt_api::limits::SIGN_IN_CONNECTIONS } else { 0 };
    let connections = api.workers * api.connections_per_worker
        + sign_in
        + health::CONNECTIONS
        + settings.limits.sessions;
    let private =
        vault::MAX_OPEN_FILES + vault::sorted_set::MAX_OPEN_FILES + vault::books::MAX_OPEN_FILES;
    (connections + ledger::MAX_OPEN_FILES + index::MAX_OPEN_FILES + private + OTHER_FILES) as u64
}

/// What all parts of a node need.
struct Node {
    me: Identity,
    network: Hash,
    genesis: Arc<Genesis>,
    data_dir: PathBuf,
    reader: Reader,
    vault: Arc<Vault>,
    inbox: Arc<Inbox>,
    members: Members,
    metrics: Arc<Metrics>,
}

/// The threads on which the actors run.
struct Arbiters {
    network: Arbiter,
    mempool: Arbiter,
    consensus: Arbiter,
    endorsement: Arbiter,
    /// These two wait for the disk. On arbiters of their own, they delay no other actor.
    signer: Arbiter,
    store: Arbiter,
}

impl Arbiters {
    fn start() -> Self {
        // A thread that watches no sockets is woken with fewer calls of the system.
        let runtime = || {
            Builder::new_current_thread()
                .enable_time()
                .build()
                .expect("it asks the system for nothing")
        };
        let [mempool, consensus, endorsement, signer, store] =
            [(); 5].map(|()| Arbiter::with_tokio_rt(runtime));
        Self { network: Arbiter::new(), mempool, consensus, endorsement, signer, store }
    }
}

/// Starts a node. `vote_from` is for a node that has lost its vote log: its operator confirms that
/// it has never voted at this height or above.
pub async fn start(
    settings: Settings,
    console: ConsoleFiles,
    vote_from: Option<Height>,
) -> Result<RunningNode, StartError> {
    let credentials = Credentials::from(&settings.tls);
    let Settings { tls: Tls { files, .. }, authority, limits, .. } = settings;
    let (node, storage) = storage::open(storage::Settings {
        me: settings.identity,
        network: settings.network,
        genesis: Arc::new(settings.genesis),
        introduction: settings.introduction,
        data_dir: settings.data_dir,
        indexes: settings.indexes,
        private: limits.private,
        wrapping: settings.wrapping,
        ports: Ports {
            api: settings.api_listen,
            peers: settings.peers_listen,
            health: settings.health_listen,
            sign_in: settings.sign_in.as_ref().map(|sign_in| sign_in.address),
        },
    })?;
    let disk_watch = DiskWatch::new(node.data_dir.clone(), node.metrics.clone());

    let tls = Live::new(node.me.clone(), credentials, authority, node.metrics.clone())?;
    let arbiters = Arbiters::start();
    let shares = node.members.cpu_shares().clone();
    let store = Store::start_in_arbiter(&arbiters.store.handle(), |_| {
        Store::new(storage.writer).with_shares(shares)
    });
    let acceptor = tls.acceptor()?;
    let network_settings = network::Settings {
        socket: storage.ports.peers,
        tls: tls.clone(),
        sessions: limits.sessions,
        key: settings.key,
        key_files: settings.key_files,
        vote_from,
    };
    let network = network::start(&node, &arbiters, network_settings)?;
    let blocks_settings = blocks::Settings {
        store: store.clone(),
        endorse: settings.endorse.clone(),
        pool: limits.mempool,
        skip_slow_validators: settings.skip_slow_validators,
    };
    let blocks = blocks::start(&node, &arbiters, &network, blocks_settings).await?;
    let (name_store, names) = display_names::start(&node, &arbiters, &network, &blocks);
    let (login_store, logins) = start_logins(&node, &arbiters, &network)?;
    start_candidate(&node, &arbiters, &network, &blocks);
    let api_settings = api::Settings {
        logins: login_store,
        display_names: NameLinks { store: name_store, set: names.clone().recipient() },
        console,
        socket: storage.ports.api,
        health_socket: storage.ports.health,
        health_public: settings.health_public,
        tls: tls.clone(),
        acceptor,
        index: storage.index,
        follower: storage.follower,
        administrators: settings.administrators,
        private: settings.private,
        endorse: settings.endorse,
        limits,
        origins: settings.api_origins,
        sign_in: settings.sign_in.zip(storage.ports.sign_in),
    };
    let Servers { server, health, index, readiness, stop } =
        api::start(&node, &network, &blocks, api_settings)?;

    let connections = Arc::new(Notify::new());
    let told_of_connections = Connections(connections.clone()).start();
    let listener = network.listener.clone();
    listener.send(Begin(routes(network, blocks, names, logins, told_of_connections))).await?;
    let pruner = settings
        .prune_after
        .map(|after| Pruner::new(node.reader.clone()).start(after, node.metrics.clone()));
    let pruner = pruner.transpose().map_err(StartError::Pruner)?;
    let renew = Arc::new(Notify::new());
    let command =
        settings.renew_command.map(|line| RenewCommand::new(line, files.clone(), tls.clone()));
    let renewing =
        actix_rt::spawn(Renewal::new(files, tls).with_command(command).run(renew.clone()));
    let Arbiters { network, mempool, consensus, endorsement, signer, store: store_arbiter } =
        arbiters;
    Ok(RunningNode {
        stop,
        renew,
        api: server.address,
        renewing,
        measuring: actix_rt::spawn(disk_watch.run()),
        readiness,
        connections,
        listener,
        server,
        health,
        store,
        index,
        private_indexer: storage.private_indexer,
        pruner,
        arbiters: [endorsement, consensus, mempool, network],
        disk: [signer, store_arbiter],
    })
}

/// Where the messages of other nodes go.
fn routes(
    network: Network,
    blocks: Blocks,
    names: Addr<DisplayNames>,
    logins: Addr<LoginExchange>,
    told_of_connections: Addr<Connections>,
) -> Routes {
    let Blocks { mempool, endorsement, custody, proposals, consensus, sync, .. } = blocks;
    Routes {
        sign_message: network.signer.recipient(),
        urgent: network.verifiers.sessions.recipient(),
        bulk: network.verifiers.bulk.recipient(),
        pool: mempool.clone().recipient(),
        consensus: consensus.recipient(),
        endorsement: endorsement.clone().recipient(),
        sync: sync.clone().recipient(),
        private: custody.clone().recipient(),
        proposals: proposals.clone().recipient(),
        display_names: names.clone().recipient(),
        logins: logins.clone().recipient(),
        changed: vec![
            logins.recipient(),
            sync.recipient(),
            mempool.recipient(),
            endorsement.recipient(),
            custody.recipient(),
            proposals.recipient(),
            names.recipient(),
            told_of_connections.recipient(),
        ],
    }
}

impl RunningNode {
    /// Waits until the node is ready, as `/readyz` defines it. Until then, it calls `tell` with the
    /// reasons why it is not.
    pub async fn ready(&self, tell: impl Fn(&Unready)) {
        self.readiness.wait(&self.connections, tell).await;
    }

    /// Ends the node in the order in which data flows: the API, the connections with peers,
    /// consensus, and at last the Store, after a flush. What the Signer had not synced was never
    /// sent.
    pub async fn end(self) {
        self.renewing.abort();
        self.measuring.abort();
        self.server.stop().await;
        if let Err(error) = self.listener.send(CloseAll).await {
            log::warn!(error:%; "the connections with other nodes were not closed in order: \
                                 {error}");
        }
        self.health.stop().await;
        drop((self.listener, self.readiness));
        end(self.arbiters).await;
        let _ended = actix_rt::task::spawn_blocking(move || drop(self.private_indexer)).await;
        let _ended = actix_rt::task::spawn_blocking(move || self.index.end()).await;
        let _ended =
            actix_rt::task::spawn_blocking(move || self.pruner.map(PrunerHandle::end)).await;
        if let Err(error) = self.store.send(Flush).await {
            log::warn!(error:%; "the ledger was not flushed: {error}");
        }
        end(self.disk).await;
    }
}

async fn end(arbiters: impl IntoIterator<Item = Arbiter>) {
    for arbiter in arbiters {
        arbiter.stop();
        // `join` blocks, and this thread must go on: it passes transactions to the threads of the
        // Verifiers.
        let _ended = actix_rt::task::spawn_blocking(move || arbiter.join()).await;
    }
}

fn start_logins(
    node: &Node,
    arbiters: &Arbiters,
    network: &Network,
) -> Result<(Arc<LoginStore>, Addr<LoginExchange>), StartError> {
    let store = Arc::new(
        LoginStore::open(&node.data_dir).map_err(|error| StartError::Serve("the API", error))?,
    );
    let exchange = LoginExchange::new(
        node.me.clone(),
        store.clone(),
        node.members.clone(),
        network.signer.clone().recipient(),
    );
    Ok((store, LoginExchange::start_in_arbiter(&arbiters.endorsement.handle(), |_| exchange)))
}

fn start_candidate(node: &Node, arbiters: &Arbiters, network: &Network, blocks: &Blocks) {
    let candidate = Candidate {
        me: node.me.clone(),
        members: node.members.clone(),
        progress: blocks.progress.clone(),
        signer: network.signer.clone().recipient(),
        submit: blocks.mempool.clone().recipient(),
    };
    arbiters.endorsement.spawn_fn(|| drop(actix_rt::spawn(candidate.run())));
}
