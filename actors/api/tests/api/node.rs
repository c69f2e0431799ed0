//! An API with one fake actor behind it, and clients with certificates.

use std::{
    collections::BTreeMap,
    io::{Read, Write},
    net::{TcpListener, TcpStream},
    sync::{Arc, Mutex},
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use actix::{Actor, Addr, Context, Handler, MessageResult};
use awc::{
    Client, ClientResponse,
    http::{Method, StatusCode},
};
use minidlt_api::{
    Api, BadBlock, ConsoleFiles, Ledger, Limits, MempoolRecipients, NameLinks, ProposalLinks,
    Server, Verification, health::Health, readiness::Readiness, start,
};
use minidlt_config::{Administrators, Endorse, PrivateReading, Readers};
use minidlt_logic::stores::LedgerStore as _;
use minidlt_protocol::{
    block::SharedTransaction,
    endorsement::{PeerRefusal, Reason},
    proposals::{NotKept, Proposal, divide},
    registry::{Registry, Role},
    transaction::{Refusal, Transaction},
    types::{Hash, Height, Round, Timestamp},
};
use minidlt_proxy::{TlsConnector, TlsConnectorBuilder, http::Timeouts};
use minidlt_services::{
    members::Members,
    messages::{
        consensus::{ConsensusStatus, GetConsensusStatus},
        display_names::SetDisplayName,
        endorsement::{Collect, NotTaken},
        mempool::{
            Admission, Cause, FindPending, GetMempoolStatus, MempoolStatus, PoolStatus, Submit,
        },
        network::{GetPeers, Peer, PeerState},
        proposals::Propose,
        signer::SignMessage,
        sync::{
            Currency, GetSyncStatus, PollValidators, Progress, Requirement, SyncStatus,
            VotingState, VotingStatus,
        },
    },
    metrics::Metrics,
    proposals::Inbox,
    tls::{Authority, Live},
};
use minidlt_storage::{
    display_names::NameStore,
    index::{self, IndexerHandle},
    proposals::ProposalStore,
    vault::{self, Vault},
};
use serde_json::Value;
use tempfile::TempDir;
use tokio::sync::{Notify, watch};

use super::{
    network::{Chain, ME, Network, Paper, identity},
    schemas,
};

/// Replaces all other actors of a node. It accepts transactions by the rules of the protocol.
pub struct Fake {
    network: Hash,
    members: Members,
    chain: Arc<Chain>,
    pub pending: BTreeMap<Hash, SharedTransaction>,
    inbox: Arc<Inbox>,
    pub dumped: Vec<Hash>,
    pub rejected: Option<Refusal>,
    pub cause: Cause,
    full: bool,
    pub voting: VotingStatus,
    pub progress: watch::Sender<Progress>,
    pub currency: watch::Sender<Currency>,
    /// The result of each poll.
    pub polled: Requirement,
    /// The other nodes close each connection with this one.
    pub turned_away: bool,
    /// Since when the current height is being decided.
    pub began: Option<Timestamp>,
    to_sign: Arc<Mutex<Vec<SignMessage>>>,
}

impl Actor for Fake {
    type Context = Context<Self>;
}

fn now() -> Timestamp {
    Timestamp::from_millis(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as u64)
}

impl Fake {
    fn admit(
        &mut self,
        bytes: minidlt_protocol::transaction::TransactionBytes,
    ) -> Result<Admission, Refusal> {
        let parsed = Transaction::parse(bytes, &self.network)?;
        parsed.check_time(now())?;
        let registry = self.members.registry();
        parsed.authorise(&registry, Some(&identity(ME)))?;
        let id = parsed.id;
        if self.chain.locate(&id).unwrap().is_some() {
            return Err(Refusal::AlreadyCommitted);
        }
        if self.pending.contains_key(&id) {
            return Err(Refusal::AlreadyPending);
        }
        if self.full {
            return Err(Refusal::MempoolFull("transactions"));
        }
        let consent = parsed.check_endorsements(&registry);
        let verified = Arc::new(parsed.verify(&registry)?);
        if let Err(lack) = consent {
            return Ok(Admission::LacksEndorsements { transaction: verified, lack });
        }
        self.pending.insert(id, verified);
        Ok(Admission::Admitted(id))
    }
}

impl Handler<Submit> for Fake {
    type Result = MessageResult<Submit>;

    fn handle(
        &mut self,
        Submit { transactions, .. }: Submit,
        _: &mut Context<Self>,
    ) -> Self::Result {
        MessageResult(transactions.into_iter().map(|bytes| self.admit(bytes)).collect())
    }
}

/// No peer endorses anything. Only transactions that lack endorsements may get here.
impl Handler<Collect> for Fake {
    type Result = MessageResult<Collect>;

    fn handle(
        &mut self,
        Collect { transactions, .. }: Collect,
        _: &mut Context<Self>,
    ) -> Self::Result {
        let registry = self.members.registry();
        let lacking = |transaction: SharedTransaction| {
            let refusal = transaction
                .check_endorsements(&registry)
                .expect_err("what lacks nothing is not collected for");
            let reason = Reason::new("operator", "this node's operator endorses nothing");
            Err(NotTaken {
                refusal,
                said: vec![PeerRefusal { peer: identity("node1@Org02"), reason }],
            })
        };
        MessageResult(transactions.into_iter().map(lacking).collect())
    }
}

impl Handler<Propose> for Fake {
    type Result = Result<Arc<Proposal>, NotKept>;

    fn handle(
        &mut self,
        Propose { by, submission }: Propose,
        _: &mut Context<Self>,
    ) -> Self::Result {
        let (bare, endorsements) = divide(&submission.transaction)?;
        let bare = Transaction::parse(bare, &self.network)?.verify(&self.members.registry())?;
        self.inbox.propose(&by, (bare.into(), &endorsements), submission.content)
    }
}

impl Handler<SetDisplayName> for Fake {
    type Result = std::io::Result<()>;

    fn handle(&mut self, _: SetDisplayName, _: &mut Context<Self>) -> Self::Result {
        Err(std::io::Error::other("this node has no key"))
    }
}

impl Handler<FindPending> for Fake {
    type Result = MessageResult<FindPending>;

    fn handle(&mut self, FindPending(id): FindPending, _: &mut Context<Self>) -> Self::Result {
        MessageResult(match self.pending.get(&id) {
            Some(_) if self.dumped.contains(&id) => PoolStatus::Expired {
                expires: Timestamp::from_millis(7),
                cause: self.cause.clone(),
            },
            Some(transaction) => {
                let rejected = self.rejected.clone().map(PoolStatus::Rejected);
                rejected.unwrap_or_else(|| PoolStatus::Pending(transaction.clone()))
            }
            None => PoolStatus::Unknown,
        })
    }
}

impl Handler<GetMempoolStatus> for Fake {
    type Result = MessageResult<GetMempoolStatus>;

    fn handle(&mut self, _: GetMempoolStatus, _: &mut Context<Self>) -> Self::Result {
        MessageResult(MempoolStatus {
            transactions: self.pending.len(),
            bytes: 0,
            ..Default::default()
        })
    }
}

impl Handler<GetConsensusStatus> for Fake {
    type Result = MessageResult<GetConsensusStatus>;

    fn handle(&mut self, _: GetConsensusStatus, _: &mut Context<Self>) -> Self::Result {
        let active = !self.pending.is_empty();
        let while_active = |who: &str| if active { vec![identity(who)] } else { Vec::new() };
        MessageResult(ConsensusStatus {
            active,
            height: self.chain.head().height.next(),
            began: self.began,
            round: Round::ZERO,
            block: None,
            accepted_by: while_active(ME),
            waits_for: while_active("node3@Org02"),
            missing: while_active("node3@Org02"),
        })
    }
}

impl Handler<GetPeers> for Fake {
    type Result = MessageResult<GetPeers>;

    fn handle(&mut self, _: GetPeers, _: &mut Context<Self>) -> Self::Result {
        let connected =
            if self.turned_away { PeerState::Disconnected } else { PeerState::Connected };
        let peer = |name: &str, state| Peer {
            route: None,
            identity: identity(name),
            address: "localhost:3412".into(),
            state,
            height: Some(Height::new(3)),
            last_error: None,
            turned_away: self.turned_away,
            certificate: None,
        };
        MessageResult(vec![
            peer("node1@Org02", connected),
            peer("node2@Org01", connected),
            peer("node3@Org02", PeerState::Disconnected),
        ])
    }
}

impl Handler<GetSyncStatus> for Fake {
    type Result = MessageResult<GetSyncStatus>;

    fn handle(&mut self, _: GetSyncStatus, _: &mut Context<Self>) -> Self::Result {
        MessageResult(SyncStatus {
            voting: self.voting.clone(),
            progress: *self.progress.borrow(),
            fork: None,
        })
    }
}

impl Handler<PollValidators> for Fake {
    type Result = MessageResult<PollValidators>;

    fn handle(&mut self, _: PollValidators, _: &mut Context<Self>) -> Self::Result {
        MessageResult(self.polled)
    }
}

impl Handler<SignMessage> for Fake {
    type Result = ();

    fn handle(&mut self, sign_message: SignMessage, _: &mut Context<Self>) {
        self.to_sign.lock().unwrap().push(sign_message);
    }
}

/// Changes the fake actor.
#[derive(actix::Message)]
#[rtype(result = "()")]
pub struct Change(pub fn(&mut Fake));

impl Handler<Change> for Fake {
    type Result = ();

    fn handle(&mut self, Change(change): Change, _: &mut Context<Self>) {
        change(self);
    }
}

impl Fake {
    pub fn fill(&mut self) {
        self.full = true;
    }

    pub fn catch_up(&mut self) {
        self.progress.send_replace(Progress::CaughtUp);
    }

    pub fn dump_all(&mut self) {
        self.dumped = self.pending.keys().copied().collect();
    }
}

/// A running API, and everything behind it.
pub struct Node {
    pub network: Network,
    pub chain: Arc<Chain>,
    pub members: Members,
    /// Changes the registry of the node.
    pub registries: watch::Sender<Arc<Registry>>,
    pub fake: Addr<Fake>,
    pub to_sign: Arc<Mutex<Vec<SignMessage>>>,
    pub stop: Arc<Notify>,
    pub metrics: Arc<Metrics>,
    pub tls: Arc<Live>,
    pub vault: Arc<Vault>,
    pub running: Server,
    following: Option<IndexerHandle>,
    _directory: TempDir,
}

/// A web application whose pages may use the API.
pub const APP: &str = "https://app.example";
/// The fields that the node indexes.
pub const INDEXES: [&str; 2] = ["ISIN", "price"];

impl Node {
    /// The sources of health and metrics.
    pub fn health(&self) -> Health {
        let readiness = Readiness {
            members: self.members.clone(),
            me: identity(ME),
            tls: self.tls.clone(),
            peers: self.fake.clone().recipient(),
            sync: self.fake.clone().recipient(),
            consensus: self.fake.clone().recipient(),
        };
        Health { readiness, metrics: self.metrics.clone() }
    }

    pub fn start() -> Self {
        Self::with(Limits { frame_time: Duration::from_secs(1), ..Limits::default() })
    }

    pub fn with(limits: Limits) -> Self {
        let network = Network::new();
        let chain = Chain::new(&network.genesis);
        let (registries, registry) = watch::channel(Arc::new(network.genesis.registry()));
        let members = Members::new(chain.heads(), registry);
        Self::over(limits, network, chain.clone(), registries, members, chain)
    }

    /// Starts the API with another ledger, to which `members` belongs.
    pub fn over(
        limits: Limits,
        network: Network,
        chain: Arc<Chain>,
        registries: watch::Sender<Arc<Registry>>,
        members: Members,
        ledger: Arc<impl Ledger + index::Chain>,
    ) -> Self {
        let to_sign = Arc::new(Mutex::default());
        let directory = TempDir::new().unwrap();
        let room = vault::Limits { organisation_bytes: u64::MAX, attachment_bytes: 1 << 20 };
        let own = identity(ME).organisation;
        let vault = Arc::new(Vault::open(directory.path(), own, Hash::ZERO, room).unwrap());
        // Never closed, for the same reason as the index below.
        std::mem::forget(vault.clone());
        let id = network.genesis.id();
        let store = ProposalStore::open(
            directory.path(),
            &id,
            &members.registry(),
            Timestamp::default(),
            &Default::default(),
        )
        .unwrap()
        .into();
        let inbox = Arc::new(Inbox {
            me: identity(ME),
            network: id,
            members: members.clone(),
            store,
            vault: vault.clone(),
            ledger: ledger.clone(),
        });
        let (progress, told_progress) = watch::channel(Progress::CaughtUp);
        let (currency, told_currency) = watch::channel(Currency {
            requirement: Requirement::Block(Height::GENESIS),
            ..Currency::UNKNOWN
        });
        let fake = Fake {
            network: network.genesis.id(),
            members: members.clone(),
            chain: chain.clone(),
            pending: BTreeMap::new(),
            inbox: inbox.clone(),
            dumped: Vec::new(),
            rejected: None,
            cause: Cause::Missing(Arc::from(vec![identity("node3@Org02")])),
            full: false,
            voting: VotingStatus {
                state: VotingState::Voting,
                from: Some(Height::new(1)),
                reason: None,
            },
            progress,
            currency,
            polled: Requirement::Block(Height::GENESIS),
            turned_away: false,
            began: None,
            to_sign: to_sign.clone(),
        }
        .start();
        let stop = Arc::new(Notify::new());
        let metrics = Arc::new(Metrics::new());
        let authority = Arc::new(Authority::new(&network.genesis.organisations).unwrap());
        let own = network.paper(ME, "Org01").credentials();
        let tls = Live::new(identity(ME), own, authority, metrics.clone()).unwrap();
        let acceptor = tls.acceptor().unwrap();
        let bad = BadBlock { height: Height::new(2), reason: "its hash".into() };
        let verification = Verification { ok: false, height: Height::new(3), first_bad: Some(bad) };
        let index = index::Settings {
            directory: directory.path().join("index"),
            fields: INDEXES.map(String::from).into(),
        };
        let (index, follower) = index::open(&index, ledger.clone(), metrics.clone()).unwrap();
        // The server's threads keep the index some time after the test. RocksDB aborts the process
        // if a database is closed while the process ends, so this one is never closed.
        std::mem::forget(index.clone());
        let following = follower.start().unwrap();
        let api = Api {
            console: ConsoleFiles {
                page: b"<!doctype html>",
                styles: b"/console/app.css",
                script: b"/console/app.js",
                licences: b"MIT",
                verifier: b"\0asm verifier",
                reader: b"\0asm reader",
                auditors_page: "{verifier}",
            },
            ledger,
            vault: vault.clone(),
            administrators: Administrators::Own,
            private: PrivateReading {
                readers: Readers::With([Role::Submitter].into()),
                log_reads: false,
                archive_to: None,
            },
            endorse: Endorse::Listed(["record-type/trade".parse().unwrap()].into()),
            index,
            members: members.clone(),
            tls: tls.clone(),
            genesis: Arc::new(network.genesis.clone()),
            me: identity(ME),
            mempool: MempoolRecipients {
                submit: fake.clone().recipient(),
                find: fake.clone().recipient(),
                status: fake.clone().recipient(),
            },
            endorsement: fake.clone().recipient(),
            proposals: ProposalLinks { inbox, propose: fake.clone().recipient() },
            consensus: fake.clone().recipient(),
            peers: fake.clone().recipient(),
            sync: fake.clone().recipient(),
            poll: fake.clone().recipient(),
            progress: told_progress,
            currency: told_currency,
            activity: directory.path().join("activity.json"),
            backups: directory.path().join("backups"),
            signer: fake.clone().recipient(),
            stop: stop.clone(),
            verify: Arc::new(move || Ok(verification.clone())),
            metrics: metrics.clone(),
            limits: Limits { workers: 1, ..limits },
            origins: vec![APP.to_owned()],
            display_names: NameLinks {
                store: NameStore::open(directory.path()).into(),
                set: fake.clone().recipient(),
            },
        };
        let running =
            start(api, TcpListener::bind("127.0.0.1:0").unwrap(), acceptor, None).unwrap();
        Self {
            network,
            chain,
            members,
            registries,
            fake,
            to_sign,
            stop,
            metrics,
            tls,
            vault,
            running,
            following: Some(following),
            _directory: directory,
        }
    }

    /// Stops indexing new blocks.
    pub fn stop_indexing(&mut self) {
        self.following.take().into_iter().for_each(IndexerHandle::end);
    }

    pub fn url(&self, path: &str) -> String {
        format!("https://localhost:{}{path}", self.running.address.port())
    }

    pub fn connector(&self, paper: Option<&Paper>) -> TlsConnectorBuilder {
        let mut builder = TlsConnector::builder().unwrap();
        builder
            .cert_store_mut()
            .add_cert(self.network.authorities["Org01"].certificate.clone())
            .unwrap();
        if let Some(Paper { certificate, key }) = paper {
            builder.set_certificate(certificate).unwrap();
            builder.set_private_key(key).unwrap();
        }
        builder
    }

    pub fn client_with(&self, paper: Option<&Paper>) -> Client {
        let timeouts =
            Timeouts { connect: Duration::from_secs(5), answer: Some(Duration::from_secs(20)) };
        minidlt_proxy::http::client(self.connector(paper).build(), timeouts)
    }

    /// A client with a valid certificate.
    pub fn client(&self, who: &str) -> Client {
        let organisation = identity(who).organisation;
        self.client_with(Some(&self.network.paper(who, organisation.as_str())))
    }

    pub async fn call(
        &self,
        who: &str,
        method: Method,
        path: &str,
        kind: &str,
        body: impl Into<Vec<u8>>,
    ) -> Answer {
        let mut request = self.client(who).request(method.clone(), self.url(path));
        if !kind.is_empty() {
            request = request.content_type(kind);
        }
        let body = body.into();
        let answer = Answer::read(request.send_body(body.clone()).await.unwrap()).await;
        schemas::check(&method, path, (kind, &body), &answer);
        answer
    }

    pub async fn get(&self, who: &str, path: &str) -> Answer {
        self.call(who, Method::GET, path, "", "").await
    }

    /// Sends a request on a connection of its own. Returns the response byte for byte.
    pub async fn talk(&self, who: &str, request: String) -> String {
        let organisation = identity(who).organisation;
        let connector =
            self.connector(Some(&self.network.paper(who, organisation.as_str()))).build();
        let address = self.running.address;
        let connect =
            move || connector.connect("localhost", TcpStream::connect(address).unwrap()).unwrap();
        actix_web::web::block(move || talk(connect(), &request)).await.unwrap()
    }
}

/// Sends a request, and reads until the connection ends, with or without an error.
pub fn talk(mut stream: impl Read + Write, request: &str) -> String {
    stream.write_all(request.as_bytes()).unwrap();
    let mut answer = Vec::new();
    let _ = stream.read_to_end(&mut answer);
    String::from_utf8(answer).unwrap()
}

pub struct Answer {
    pub status: StatusCode,
    pub headers: awc::http::header::HeaderMap,
    pub text: String,
}

impl Answer {
    pub async fn read<S>(mut response: ClientResponse<S>) -> Self
    where
        S: futures_util::Stream<Item = Result<actix_web::web::Bytes, awc::error::PayloadError>>
            + Unpin,
    {
        let text = response.body().limit(64 << 20).await.unwrap();
        let text = String::from_utf8(text.to_vec()).unwrap();
        Self { status: response.status(), headers: response.headers().clone(), text }
    }

    pub fn json(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_else(|error| panic!("{error}: {}", self.text))
    }

    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |value| value.to_str().unwrap())
    }

    /// Checks that the response is a valid problem, and returns its kind.
    pub fn problem(&self) -> String {
        assert_eq!(self.header("content-type"), "application/problem+json", "{}", self.text);
        let json = self.json();
        assert_eq!(json["status"], self.status.as_u16(), "{json}");
        assert!(json["detail"].as_str().is_some_and(|detail| !detail.is_empty()), "{json}");
        json["type"].as_str().unwrap().strip_prefix("urn:minidlt:problem:").unwrap().to_owned()
    }
}
