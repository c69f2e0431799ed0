//! The network parts of several nodes in one process, on loopback, and what they receive.

use std::{
    net::{SocketAddr, TcpListener},
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};

use actix::{Actor, Addr, Context, Handler};
use minidlt_actors::{
    listener::{Backoff, Limits, Listener, Settings},
    members::Members,
    messages::{
        network::{Begin, Class, CloseAll, FromPeer, GetPeers, Peer, PeerChanged, Routes},
        signer::SignMessage,
    },
    metrics::{ByReason, Metrics, Reason},
    signer::{Keys, Signer},
    tls::{Authority, Credentials, Live},
    verifier::{NearVerifier, Verifier},
    vote_log::VoteLog,
};
use minidlt_config::KeyFiles;
use minidlt_protocol::{
    block::Head,
    consensus::ConsensusMessage,
    crypto::SecretKey,
    display_names::NameMessage,
    endorsement::EndorsementContent,
    genesis::{Genesis, Timeouts},
    message::{
        CheckedConsensus, ConsensusContent, Content, LoginMessage, PoolContent, PrivateMessage,
        Recipient, SyncContent,
    },
    proposals::ProposalMessage,
    registry::{Node, NodeRole, Organisation, Registry, Role, User},
    types::{Hash, Height, Identity, Round, RulesVersion, Timestamp},
    vote::{ConsensusMode, Phase, SignedVote, Vote},
};
use socket2::{Domain, Socket, Type};
use tempfile::TempDir;
use tokio::{
    sync::{mpsc, watch},
    time::timeout,
};

use crate::certificates::Ca;

/// Longer than anything here takes. Only a failing test waits for it.
pub const PATIENCE: Duration = Duration::from_secs(20);

/// Short times, but long enough for a busy machine. Silence is allowed in most tests, because the
/// end of a connection that a test holds sends nothing by itself. And only the node with the
/// smaller identity dials.
pub fn limits() -> Limits {
    let backoff = Backoff { least: Duration::from_millis(10), most: Duration::from_millis(100) };
    let handshake = Duration::from_secs(3);
    // A node may take more than a second to start. Nobody then dials it a second time.
    let [idle, beside, stall, found_within] = [PATIENCE; 4];
    Limits { handshake, idle, beside, stall, found_within, backoff, ..Limits::default() }
}

pub fn identity(n: usize) -> Identity {
    format!("node{n}@Org{n}").parse().unwrap()
}

pub fn key(n: usize) -> SecretKey {
    SecretKey::from_bytes(&[n as u8 + 1; 32]).unwrap()
}

/// The signing keys of node `n`, whose files are in this directory.
pub fn keys(n: usize, directory: &Path, members: Members) -> Keys {
    Keys::new(identity(n), key(n), KeyFiles::new(directory.join("node.key")), members)
}

/// What the actors of a node receive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Delivery {
    Pool(Identity, PoolContent),
    Consensus(Identity, CheckedConsensus),
    Sync(Identity, SyncContent),
    Endorsement(Identity, EndorsementContent),
    Private(Identity, PrivateMessage),
    Proposals(Identity, ProposalMessage),
    DisplayNames(Identity, NameMessage),
    Logins(Identity, LoginMessage),
    Changed(Identity, bool),
}

struct Ear(mpsc::UnboundedSender<Delivery>);

impl Actor for Ear {
    type Context = Context<Self>;
}

impl Ear {
    fn hear(&self, heard: Delivery) {
        let _test_over = self.0.send(heard);
    }
}

impl Handler<FromPeer<PoolContent>> for Ear {
    type Result = ();
    fn handle(&mut self, FromPeer { peer, content }: FromPeer<PoolContent>, _: &mut Self::Context) {
        self.hear(Delivery::Pool(peer, content));
    }
}

impl Handler<FromPeer<CheckedConsensus>> for Ear {
    type Result = ();
    fn handle(
        &mut self,
        FromPeer { peer, content }: FromPeer<CheckedConsensus>,
        _: &mut Self::Context,
    ) {
        self.hear(Delivery::Consensus(peer, content));
    }
}

impl Handler<FromPeer<SyncContent>> for Ear {
    type Result = ();
    fn handle(&mut self, FromPeer { peer, content }: FromPeer<SyncContent>, _: &mut Self::Context) {
        self.hear(Delivery::Sync(peer, content));
    }
}

impl Handler<FromPeer<EndorsementContent>> for Ear {
    type Result = ();
    fn handle(
        &mut self,
        FromPeer { peer, content }: FromPeer<EndorsementContent>,
        _: &mut Self::Context,
    ) {
        self.hear(Delivery::Endorsement(peer, content));
    }
}

impl Handler<FromPeer<PrivateMessage>> for Ear {
    type Result = ();
    fn handle(
        &mut self,
        FromPeer { peer, content }: FromPeer<PrivateMessage>,
        _: &mut Self::Context,
    ) {
        self.hear(Delivery::Private(peer, content));
    }
}

impl Handler<FromPeer<ProposalMessage>> for Ear {
    type Result = ();
    fn handle(
        &mut self,
        FromPeer { peer, content }: FromPeer<ProposalMessage>,
        _: &mut Self::Context,
    ) {
        self.hear(Delivery::Proposals(peer, content));
    }
}

impl Handler<FromPeer<LoginMessage>> for Ear {
    type Result = ();
    fn handle(
        &mut self,
        FromPeer { peer, content }: FromPeer<LoginMessage>,
        _: &mut Self::Context,
    ) {
        self.hear(Delivery::Logins(peer, content));
    }
}

impl Handler<FromPeer<NameMessage>> for Ear {
    type Result = ();
    fn handle(&mut self, FromPeer { peer, content }: FromPeer<NameMessage>, _: &mut Self::Context) {
        self.hear(Delivery::DisplayNames(peer, content));
    }
}

impl Handler<PeerChanged> for Ear {
    type Result = ();
    fn handle(&mut self, PeerChanged { peer, connected }: PeerChanged, _: &mut Self::Context) {
        self.hear(Delivery::Changed(peer, connected));
    }
}

/// Listens at a free port. The other socket keeps the port from other tests while nobody listens
/// there.
fn listen() -> (TcpListener, Socket) {
    let reserved = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
    reserved.set_reuse_address(true).unwrap();
    reserved.bind(&SocketAddr::from(([127, 0, 0, 1], 0)).into()).unwrap();
    let address = reserved.local_addr().unwrap().as_socket().unwrap();
    (TcpListener::bind(address).unwrap(), reserved)
}

/// A genesis with `n` organisations that have one node each, and a user `trader` of Org0.
pub struct Network {
    pub cas: Vec<Ca>,
    pub genesis: Genesis,
    sockets: Vec<Option<TcpListener>>,
    reserved: Vec<Socket>,
}

impl Network {
    pub fn new(n: usize) -> Self {
        let cas: Vec<Ca> = (0..n).map(|n| Ca::new(&format!("Org{n}"))).collect();
        let (sockets, reserved): (Vec<TcpListener>, Vec<Socket>) = (0..n).map(|_| listen()).unzip();
        let organisation = |n: usize| Organisation::new(identity(n).organisation, cas[n].pem());
        let nodes = sockets
            .iter()
            .enumerate()
            .map(|(n, socket)| node(n, socket.local_addr().unwrap().to_string()));
        let trader = User::new(
            "trader@Org0".parse().unwrap(),
            key(100).public_key(),
            [Role::Submitter].into(),
            [identity(0)].into(),
        );
        let genesis = Genesis {
            network: "test".parse().unwrap(),
            created: Timestamp::from_millis(1),
            rules: RulesVersion::LATEST,
            consensus: ConsensusMode::Bft,
            timeouts: Timeouts::default(),
            synchronise: Default::default(),
            organisations: (0..n).map(organisation).collect(),
            nodes: nodes.collect(),
            users: vec![trader],
            policies: Default::default(),
            predecessor: None,
            record_types: Default::default(),
            books: Default::default(),
        };
        Self { cas, genesis, sockets: sockets.into_iter().map(Some).collect(), reserved }
    }

    pub fn id(&self) -> Hash {
        self.genesis.id()
    }

    pub fn registry(&self) -> Registry {
        self.genesis.registry()
    }

    pub fn authority(&self) -> Arc<Authority> {
        Arc::new(Authority::new(&self.genesis.organisations).unwrap())
    }

    /// The certificate that node `n` shows, and the CAs that it trusts.
    pub fn tls(&self, n: usize, metrics: Arc<Metrics>) -> Arc<Live> {
        Live::new(identity(n), self.credentials(n), self.authority(), metrics).unwrap()
    }

    pub fn credentials(&self, n: usize) -> Credentials {
        self.cas[n].issue(identity(n).name.as_str(), identity(n).organisation.as_str())
    }

    pub fn address(&self, n: usize) -> &str {
        &self.genesis.nodes[n].address
    }

    /// Makes node `n` start at another port of the loopback from now on. Returns the new address,
    /// which is in no registry yet.
    pub fn move_node(&mut self, n: usize) -> String {
        let (socket, reserved) = listen();
        let address = socket.local_addr().unwrap().to_string();
        self.reserved.push(reserved);
        self.sockets[n] = Some(socket);
        address
    }

    /// Starts node `n`, also again after it was stopped.
    pub async fn start(&mut self, n: usize, limits: Limits) -> TestNode {
        let socket =
            self.sockets[n].take().unwrap_or_else(|| TcpListener::bind(self.address(n)).unwrap());
        let metrics = Arc::new(Metrics::new());
        let network = self.id();
        let tls = self.tls(n, metrics.clone());
        let (head_sender, head) = watch::channel(head(height(n)));
        let (registries, registry) = watch::channel(Arc::new(self.registry()));
        let members = Members::new(head.clone(), registry);
        let settings = Settings {
            me: identity(n),
            network,
            members: members.clone(),
            ledger: None,
            tls: tls.clone(),
            metrics: metrics.clone(),
            limits,
        };
        let listener = Listener::new(settings, socket).start();
        let directory = new_node();
        let keys = keys(n, directory.path(), members.clone());
        let signer = Signer::open(
            identity(n),
            network,
            keys,
            directory.path(),
            listener.clone().recipient(),
        );
        let signer = signer.unwrap().start();
        let verifier = Verifier::new(
            identity(n),
            network,
            members,
            Arc::new(|ids| Ok(vec![false; ids.len()])),
        );
        let (sender, heard) = mpsc::unbounded_channel();
        let ear = Ear(sender).start();
        let routes = Routes {
            sign_message: signer.clone().recipient(),
            urgent: NearVerifier(verifier.clone()).start().recipient(),
            bulk: verifier.start(1).recipient(),
            pool: ear.clone().recipient(),
            consensus: ear.clone().recipient(),
            sync: ear.clone().recipient(),
            endorsement: ear.clone().recipient(),
            private: ear.clone().recipient(),
            proposals: ear.clone().recipient(),
            display_names: ear.clone().recipient(),
            logins: ear.clone().recipient(),
            changed: vec![ear.recipient()],
        };
        listener.send(Begin(routes)).await.unwrap();
        TestNode {
            listener,
            signer,
            metrics,
            tls,
            registries,
            heard,
            head: head_sender,
            _directory: directory,
        }
    }
}

/// The height of node `n`.
pub fn height(n: usize) -> u64 {
    n as u64 % 2
}

/// Node `n` at this address.
pub fn node(n: usize, address: String) -> Node {
    Node::new(identity(n), key(n).public_key(), [NodeRole::Peer, NodeRole::Orderer].into(), address)
}

/// Makes the data directory of a node that has never signed anything.
pub fn new_node() -> TempDir {
    let directory = TempDir::new().unwrap();
    drop(VoteLog::begin_at(directory.path(), Height::GENESIS).unwrap());
    directory
}

pub fn head(height: u64) -> Head {
    Head {
        height: Height::new(height),
        hash: Hash::ZERO,
        created: Timestamp::from_millis(1),
        results_root: Hash::ZERO,
        state_root: Hash::ZERO,
        state_version: 0,
        certified_version: 0,
        transactions: 0,
    }
}

pub struct TestNode {
    pub listener: Addr<Listener>,
    pub signer: Addr<Signer>,
    pub metrics: Arc<Metrics>,
    pub tls: Arc<Live>,
    /// The registry that this node sees.
    pub registries: watch::Sender<Arc<Registry>>,
    heard: mpsc::UnboundedReceiver<Delivery>,
    pub head: watch::Sender<Head>,
    _directory: TempDir,
}

impl TestNode {
    pub async fn sign_message(&self, recipient: Recipient, class: Class, content: Content) {
        self.signer.send(SignMessage { recipient, class, content }).await.unwrap();
    }

    /// Waits for a message that is `wanted`, and ignores those before it.
    pub async fn hear(&mut self, wanted: impl Fn(&Delivery) -> bool) -> Delivery {
        let hearing = async {
            loop {
                let heard = self.heard.recv().await.expect("the ear lives as long as the node");
                if wanted(&heard) {
                    return heard;
                }
            }
        };
        timeout(PATIENCE, hearing).await.expect("it was never heard")
    }

    pub async fn hear_change(&mut self, peer: usize, connected: bool) {
        self.hear(|heard| *heard == Delivery::Changed(identity(peer), connected)).await;
    }

    pub async fn close(&self) {
        self.listener.send(CloseAll).await.unwrap();
    }

    /// Waits until a connection was refused for this reason.
    pub async fn refused_connection(&self, reason: &str) {
        counted(&self.metrics.connections_refused, reason, 1).await;
    }

    pub async fn ended_session(&self, reason: &str) {
        counted(&self.metrics.sessions_ended, reason, 1).await;
    }

    pub async fn refused_message(&self, reason: &str) {
        counted(&self.metrics.messages_refused, reason, 1).await;
    }

    /// How the node shows a peer.
    pub async fn view(&self, peer: usize) -> Peer {
        let peers = self.listener.send(GetPeers).await.unwrap();
        peers.into_iter().find(|view| view.identity == identity(peer)).unwrap()
    }
}

/// How much was counted for `reason`.
pub fn count_of(family: &ByReason, reason: &str) -> u64 {
    family.get_or_create(&Reason { reason: reason.to_owned() }).get()
}

/// Waits until `count` was reached for `reason`. Counters notify nobody, so this must poll.
pub async fn counted(family: &ByReason, reason: &str, count: u64) {
    let since = Instant::now();
    while count_of(family, reason) < count {
        assert!(
            since.elapsed() < PATIENCE,
            "{} of {count} were counted for {reason:?}",
            count_of(family, reason)
        );
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
}

pub fn gossip(bytes: &[u8]) -> Content {
    Content::Pool(PoolContent::Gossip(vec![bytes.to_vec().into()]))
}

/// A prevote for nil by node `voter`, signed with this key, at a height that no node has decided
/// yet.
pub fn vote(network: Hash, voter: usize, key: &SecretKey) -> Content {
    let vote =
        Vote { phase: Phase::Prevote, height: Height::new(2), round: Round::ZERO, block: None };
    let signature = key.sign(&vote.statement(&network));
    Content::Consensus(ConsensusContent::ConsensusMessage(ConsensusMessage::Vote(SignedVote {
        voter: identity(voter),
        vote,
        signature,
    })))
}
