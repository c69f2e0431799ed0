//! The Signer: it never signs two conflicting votes, not even after a restart.

use std::{
    cell::Cell,
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use actix::{Actor, Addr, Context, Handler};
use minidlt_actors::{
    clock,
    members::Members,
    messages::{
        network::{Class, OutgoingFrame},
        signer::{
            Entries, Publish, ReadLog, SignEvidence, SignFrame, SignMessage, SignProposal, SignVote,
        },
    },
    signer::{HeldKeys, Keys, Signer},
};
use minidlt_config::{KeyFiles, generate_key};
use minidlt_protocol::{
    block::Head,
    codec,
    consensus::ConsensusMessage,
    crypto::{PublicKey, Signature},
    evidence::Evidence,
    limits::{CLOCK_WINDOW_MILLIS, MAX_FRAME_BYTES},
    message::{ConsensusContent, Content, Message, Recipient},
    registry::{Entry, FormerKey, Node, Registry},
    transaction::{Operation, TransactionBytes, open, statement_of},
    types::{Hash, Height, Round, Timestamp},
    vote::{ConsensusMode, Phase, Proposal, SignedVote, Vote},
};
use tempfile::TempDir;
use tokio::sync::{mpsc, watch};

use crate::cluster::{head, identity, key, new_node, node};

const NETWORK: Hash = Hash::from_bytes([9; 32]);

/// Stands for the Listener. With each message, it keeps a copy of the disk at the moment when the
/// message left.
struct Outbox {
    directory: PathBuf,
    sent: mpsc::UnboundedSender<(OutgoingFrame, TempDir)>,
}

impl Actor for Outbox {
    type Context = Context<Self>;
}

impl Handler<OutgoingFrame> for Outbox {
    type Result = ();
    fn handle(&mut self, outgoing: OutgoingFrame, _: &mut Self::Context) {
        self.sent.send((outgoing, copy(&self.directory))).unwrap();
    }
}

struct Fixture {
    signer: Addr<Signer>,
    sent: mpsc::UnboundedReceiver<(OutgoingFrame, TempDir)>,
    directory: TempDir,
    /// What was on disk when the last message left.
    as_sent: Option<TempDir>,
    logged: Cell<Entries>,
    held: HeldKeys,
    ledger: Ledger,
}

/// What the Signer sees of the ledger.
struct Ledger {
    registries: watch::Sender<Arc<Registry>>,
    heads: watch::Sender<Head>,
    members: Members,
}

impl Ledger {
    /// Makes a ledger that has only node 0, a validator.
    fn new() -> Self {
        let registry =
            Registry::new(ConsensusMode::Bft, [Entry::Node(node(0, "127.0.0.1:1".into()))]);
        let (registries, registry) = watch::channel(Arc::new(registry));
        let (heads, head) = watch::channel(head(0));
        let members = Members::new(head, registry);
        Self { registries, heads, members }
    }

    /// Gives node 0 another key with the block of this height.
    fn replace_key(&self, height: u64, public_key: PublicKey, former_until: Option<Timestamp>) {
        self.registries.send_modify(|registry| {
            let registry = Arc::make_mut(registry);
            let before = registry.nodes[&identity(0)].clone();
            let former_key =
                former_until.map(|until| FormerKey { public_key: before.public_key, until });
            registry.put(Entry::Node(Node { public_key, former_key, ..before }));
            registry.update_validators(Height::new(height));
        });
        self.heads.send_replace(head(height));
    }
}

impl Ledger {
    fn former_key_until(&self, until: Timestamp) {
        self.registries.send_modify(|registry| {
            let registry = Arc::make_mut(registry);
            let before = registry.nodes[&identity(0)].clone();
            let former_key = before.former_key.map(|former| FormerKey { until, ..former });
            registry.put(Entry::Node(Node { former_key, ..before }));
        });
    }
}

fn open_fixture(directory: TempDir) -> Fixture {
    open_fixture_beside(Ledger::new(), directory)
}

fn open_fixture_beside(ledger: Ledger, directory: TempDir) -> Fixture {
    let (sender, sent) = mpsc::unbounded_channel();
    let outgoing = Outbox { directory: directory.path().into(), sent: sender }.start().recipient();
    let files = KeyFiles::new(directory.path().join("node.key"));
    let first = KeyFiles::read(files.current()).unwrap().unwrap_or_else(|| key(0));
    let keys = Keys::new(identity(0), first, files, ledger.members.clone());
    let held = keys.held();
    let signer =
        Signer::open(identity(0), NETWORK, keys, directory.path(), outgoing).unwrap().start();
    Fixture { signer, sent, directory, as_sent: None, logged: Cell::default(), held, ledger }
}

fn copy(directory: &Path) -> TempDir {
    let copy = TempDir::new().unwrap();
    for file in std::fs::read_dir(directory).unwrap() {
        let file = file.unwrap();
        std::fs::copy(file.path(), copy.path().join(file.file_name())).unwrap();
    }
    copy
}

impl Fixture {
    async fn vote(
        &self,
        height: u64,
        round: u32,
        phase: Phase,
        block: Option<u8>,
    ) -> Option<Signature> {
        let height = Height::new(height);
        let round = Round::new(round);
        let block = block.map(|byte| Hash::from_bytes([byte; 32]));
        let vote = Vote { phase, height, round, block };
        self.signer.send(SignVote { before: self.logged.take(), vote }).await.unwrap()
    }

    async fn propose(&self, height: u64, round: u32, block: u8) -> Option<Signature> {
        let height = Height::new(height);
        let round = Round::new(round);
        let block = Hash::from_bytes([block; 32]);
        let proposal = Proposal { height, round, polka_round: None, block };
        self.signer.send(SignProposal { before: self.logged.take(), proposal }).await.unwrap()
    }

    /// Adds an entry for the vote log, which goes with the next request.
    fn log(&self, height: u64, entry: &str) {
        self.logged
            .set(Entries { height: Height::new(height), entries: vec![entry.as_bytes().to_vec()] });
    }

    /// Sends a message that must leave only when everything before it is on disk. Returns whether
    /// it has a signature of its own.
    async fn publish(&mut self) -> bool {
        let vote = Vote {
            phase: Phase::Prevote,
            height: Height::new(1),
            round: Round::new(0),
            block: None,
        };
        let signed = SignedVote {
            voter: identity(0),
            signature: key(0).sign(&vote.statement(&NETWORK)),
            vote,
        };
        let content =
            Content::Consensus(ConsensusContent::ConsensusMessage(ConsensusMessage::Vote(signed)));
        let sign_message = SignMessage { recipient: Recipient::All, class: Class::Vote, content };
        let publish = Publish { before: self.logged.take(), to_sign: vec![sign_message] };
        self.signer.send(publish).await.unwrap();
        let (outgoing, as_sent) = self.sent.recv().await.unwrap();
        assert_eq!(outgoing.class, Class::Vote);
        self.as_sent = Some(as_sent);
        codec::decode::<Message>(&outgoing.frame, MAX_FRAME_BYTES)
            .unwrap()
            .payload
            .signature
            .is_some()
    }

    async fn read_log(&self, height: u64) -> Vec<String> {
        let (of, entries) = self.signer.send(ReadLog).await.unwrap();
        assert_eq!(of, Height::new(height));
        entries.into_iter().map(|entry| String::from_utf8(entry).unwrap()).collect()
    }

    /// Restarts the Signer with the files as they were when the last message left, as after a crash
    /// at that moment.
    fn restart(self) -> Self {
        open_fixture_beside(
            self.ledger,
            self.as_sent.unwrap_or_else(|| copy(self.directory.path())),
        )
    }

    /// Whether a vote of this height is signed, and valid with this key.
    async fn votes_by(&self, height: u64, key: PublicKey) -> bool {
        let vote = Vote {
            phase: Phase::Prevote,
            height: Height::new(height),
            round: Round::ZERO,
            block: None,
        };
        let signature = self.vote(height, 0, Phase::Prevote, None).await;
        signature.is_some_and(|signature| key.verify(&vote.statement(&NETWORK), &signature).is_ok())
    }

    /// Whether a message to peers is valid with this key alone.
    async fn speaks_by(&self, key: PublicKey) -> bool {
        let content = Content::Text("hello".into());
        let frame =
            self.signer.send(SignFrame { recipient: Recipient::All, content }).await.unwrap();
        let entry = Node { public_key: key, ..node(0, "127.0.0.1:1".into()) };
        let registry = Registry::new(ConsensusMode::Bft, [Entry::Node(entry)]);
        let me = identity(1);
        let sender = identity(0);
        Message::open(
            &frame.unwrap(),
            &NETWORK,
            (&registry, Height::new(1)),
            &me,
            &sender,
            clock::now(),
        )
        .is_ok()
    }

    /// Waits until the Signer has loaded this key.
    async fn holds(&mut self, key: PublicKey) {
        let held = self.held.wait_for(|held| held.contains(&key));
        tokio::time::timeout(Duration::from_secs(20), held).await.expect("it is taken up").unwrap();
    }

    fn write_key(&self, name: &str) -> PublicKey {
        write_key(&self.directory, name)
    }

    fn key_in(&self, name: &str) -> Option<PublicKey> {
        KeyFiles::read(&self.directory.path().join(name)).unwrap().map(|key| key.public_key())
    }
}

/// Writes a new key to a file. Returns its public part.
fn write_key(directory: &TempDir, name: &str) -> PublicKey {
    let made = generate_key().unwrap();
    let path = directory.path().join(name);
    fs::write(&path, made.pem).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
    made.public_key
}

/// A node whose key is in a file, as on a real node.
fn open_fixture_with_file() -> (Fixture, PublicKey) {
    let directory = new_node();
    let ledger = Ledger::new();
    let key = write_key(&directory, "node.key");
    ledger.replace_key(0, key, None);
    (open_fixture_beside(ledger, directory), key)
}

#[actix_rt::test]
async fn signer_uses_a_new_key_from_the_height_on_the_ledger() {
    let (mut fixture, before) = open_fixture_with_file();
    let next = fixture.write_key("node.key.next");
    // The new key is not used before the ledger has it.
    assert!(fixture.votes_by(5, before).await && fixture.speaks_by(before).await);
    let until = clock::now().plus_millis(3_600_000);
    fixture.ledger.replace_key(5, next, Some(until));
    fixture.holds(next).await;
    // At the next height, votes still need the former key. Messages are signed with it as long as
    // it is valid.
    assert!(fixture.votes_by(6, before).await);
    assert!(fixture.votes_by(7, next).await);
    assert!(fixture.speaks_by(before).await);
    let held = ["node.key", "node.key.former", "node.key.next"].map(|name| fixture.key_in(name));
    assert_eq!(held, [Some(next), Some(before), None]);

    // After a restart during the overlap, it still has both keys.
    let mut fixture = fixture.restart();
    fixture.holds(before).await;
    assert!(fixture.speaks_by(before).await && fixture.votes_by(8, next).await);
    fixture.ledger.replace_key(8, next, None);
    assert!(fixture.speaks_by(next).await);
}

#[actix_rt::test]
async fn signer_uses_the_key_that_the_other_nodes_know() {
    let (mut fixture, before) = open_fixture_with_file();
    let next = fixture.write_key("node.key.next");
    fixture.ledger.replace_key(5, next, Some(clock::now().plus_millis(3_600_000)));
    fixture.holds(next).await;
    assert!(fixture.speaks_by(before).await);
    // The clocks of other nodes may be ahead, up to the tolerated difference.
    fixture.ledger.former_key_until(clock::now().plus_millis(CLOCK_WINDOW_MILLIS / 2));
    assert!(fixture.speaks_by(next).await);
    // The node was wiped, so its ledger has the key of the genesis again. The others know only the
    // new key.
    let fresh = Ledger::new();
    fresh.replace_key(0, before, None);
    let fixture = open_fixture_beside(fresh, copy(fixture.directory.path()));
    assert!(fixture.speaks_by(next).await);
    fixture.ledger.replace_key(5, next, None);
    assert!(fixture.speaks_by(next).await && fixture.votes_by(7, next).await);
}

#[actix_rt::test]
async fn signer_does_not_vote_until_it_has_the_new_key() {
    let (mut fixture, before) = open_fixture_with_file();
    let next = generate_key().unwrap();
    fixture.ledger.replace_key(5, next.public_key, None);
    assert!(fixture.votes_by(6, before).await);
    assert_eq!(fixture.vote(7, 0, Phase::Prevote, None).await, None);
    // Any other key is left where it is.
    let other = fixture.write_key("node.key.next");
    assert_eq!(fixture.vote(7, 0, Phase::Prevote, None).await, None);
    assert_eq!(fixture.key_in("node.key.next"), Some(other));
    fs::write(fixture.directory.path().join("node.key.next"), next.pem).unwrap();
    fixture.holds(next.public_key).await;
    assert!(fixture.votes_by(7, next.public_key).await && fixture.speaks_by(next.public_key).await);
    assert_eq!(fixture.key_in("node.key"), Some(next.public_key));
}

#[actix_rt::test]
async fn signer_adds_no_second_signature_to_a_vote() {
    let mut fixture = open_fixture(new_node());
    assert!(!fixture.publish().await);
}

#[actix_rt::test]
async fn signer_refuses_conflicting_votes_also_after_a_restart() {
    use Phase::{Precommit, Prevote};
    let mut fixture = open_fixture(new_node());
    let prevote = fixture.vote(5, 0, Prevote, Some(1)).await.unwrap();
    let precommit = fixture.vote(5, 0, Precommit, None).await.unwrap();
    let proposal = fixture.propose(5, 1, 3).await.unwrap();
    fixture.publish().await;
    for _ in 0..2 {
        // The conflicting vote comes first: when the original one is signed again, the Signer would
        // know it from then on.
        assert_eq!(fixture.vote(5, 0, Prevote, Some(2)).await, None);
        assert_eq!(fixture.vote(5, 0, Prevote, None).await, None);
        assert_eq!(fixture.vote(5, 0, Prevote, Some(1)).await, Some(prevote));
        assert_eq!(fixture.vote(5, 0, Precommit, Some(1)).await, None);
        assert_eq!(fixture.vote(5, 0, Precommit, None).await, Some(precommit));
        assert_eq!(fixture.propose(5, 1, 4).await, None);
        assert_eq!(fixture.propose(5, 1, 3).await, Some(proposal));
        assert_eq!(fixture.vote(4, 0, Prevote, Some(1)).await, None);
        fixture = fixture.restart();
    }
    assert!(fixture.vote(5, 1, Prevote, Some(2)).await.is_some());
}

#[actix_rt::test]
async fn signer_refuses_votes_of_finished_heights() {
    use Phase::Prevote;
    let mut fixture = open_fixture(new_node());
    fixture.vote(5, 0, Prevote, Some(1)).await.unwrap();
    fixture.publish().await;
    assert!(fixture.vote(6, 0, Prevote, Some(1)).await.is_some());
    assert_eq!(fixture.vote(5, 0, Prevote, Some(1)).await, None);
    assert_eq!(fixture.vote(5, 3, Prevote, Some(1)).await, None);
    // Nothing of height 6 is on disk yet. So the log is still that of height 5, and nothing is
    // forgotten.
    let mut fixture = fixture.restart();
    assert_eq!(fixture.vote(5, 0, Prevote, Some(2)).await, None);
    fixture.vote(6, 0, Prevote, Some(2)).await.unwrap();
    fixture.publish().await;
    let fixture = fixture.restart();
    assert_eq!(fixture.vote(5, 9, Prevote, Some(2)).await, None);
    assert_eq!(fixture.vote(6, 0, Prevote, Some(3)).await, None);
}

/// The directory of a network that was founded anew: with such a log, no node would vote below its
/// height.
#[actix_rt::test]
async fn signer_refuses_a_vote_log_of_another_network() {
    let mut fixture = open_fixture(new_node());
    fixture.vote(5, 0, Phase::Prevote, None).await.unwrap();
    fixture.publish().await;
    let Fixture { ledger, as_sent, .. } = fixture;
    let directory = as_sent.unwrap();
    let open = |network| {
        let (sent, _) = mpsc::unbounded_channel();
        let outgoing = Outbox { directory: directory.path().into(), sent }.start().recipient();
        let files = KeyFiles::new(directory.path().join("node.key"));
        let keys = Keys::new(identity(0), key(0), files, ledger.members.clone());
        Signer::open(identity(0), network, keys, directory.path(), outgoing).map(drop)
    };
    let other = Hash::from_bytes([8; 32]);
    let refused = open(other).unwrap_err().to_string();
    assert!(
        refused.contains("are of another network") && refused.contains("--vote-from 1"),
        "{refused}"
    );
    open(NETWORK).unwrap();
    // The node never votes at decided heights, whatever it signed there. The key of that time may
    // be destroyed.
    ledger.heads.send_replace(head(5));
    open(other).unwrap();
}

#[actix_rt::test]
async fn signer_returns_the_vote_log_in_order_after_a_restart() {
    let mut fixture = open_fixture(new_node());
    fixture.log(5, "one");
    fixture.vote(5, 0, Phase::Prevote, None).await.unwrap();
    fixture.log(5, "two");
    fixture.publish().await;
    fixture.log(5, "not published");
    fixture.vote(5, 1, Phase::Prevote, None).await.unwrap();
    let fixture = fixture.restart();
    assert_eq!(fixture.read_log(5).await, ["one", "two"]);
}

#[actix_rt::test]
async fn signer_signs_no_transactions_except_its_own_evidence() {
    let fixture = open_fixture(new_node());
    let prevote = |block| {
        let vote =
            Vote { phase: Phase::Prevote, height: Height::new(3), round: Round::ZERO, block };
        SignedVote { voter: identity(1), signature: key(1).sign(&vote.statement(&NETWORK)), vote }
    };
    let evidence = Evidence::Votes { first: prevote(None), second: prevote(Some(Hash::ZERO)) };
    let [created, expires] = [1, 2].map(Timestamp::from_millis);
    let request = SignEvidence { evidence: evidence.clone(), created, expires };
    let signed = fixture.signer.send(request).await.unwrap().unwrap();
    let (_, body) = open(TransactionBytes::from(&signed).as_slice()).unwrap();
    assert_eq!(
        (body.network, body.author, body.created, body.expires),
        (NETWORK, identity(0), created, expires)
    );
    assert_eq!(body.operation, Operation::Evidence(evidence.into()));
    assert_eq!(
        key(0).public_key().verify(&statement_of(&NETWORK, &signed.body), &signed.signature),
        Ok(())
    );
}
