//! Byzantine answers to a node that lost its data and catches up. At first only the Byzantine node
//! is there to answer. Each time it gives another invalid answer. The node must still catch up,
//! from the others.
//!
//! With one node wiped and one Byzantine, the other two have no quorum. So the Byzantine node
//! copies the votes of one of them, and the network continues to commit. The wiped node needs new
//! blocks before it votes again.

use std::{
    fs,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
        mpsc::{Receiver, Sender, channel},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use minidlt_integration::{Cluster, Delivery, Load, PATIENCE, counted, until};
use minidlt_protocol::{
    block::CertifiedBlock,
    consensus::ConsensusMessage,
    message::{ConsensusContent, Content, SyncContent},
    receipt::CertifiedHeader,
    sync::MOST_BYTES,
    types::{Hash, Height},
    vote::SignedVote,
};

use super::{counts::REFUSED, node::ByzantineNode};

const VICTIM: usize = 3;
const OTHERS: [usize; 2] = [1, 2];
/// The honest node whose votes the Byzantine node copies and whose chain it serves.
const MODEL: usize = OTHERS[0];
/// Blocks on the ledger before the first loss.
const LOST: u64 = 20;
/// Duration of a slow answer. An answer is slow after one second and fails after five.
const SLOW: Duration = Duration::from_millis(1_500);
/// Interval at which the Byzantine node asks its model for new blocks.
const ASK_EVERY: Duration = Duration::from_millis(50);

/// An invalid answer to a node that asks for blocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Lie {
    /// Some valid blocks, then one with a transaction from another block.
    ChangedTransaction,
    /// A block with a changed time and the original certificate.
    ChangedHeader,
    /// A block with a changed time and a certificate that names the changed block.
    ChangedHeaderAndCertificate,
    /// A certificate with too few signatures.
    TooFewSigners,
    /// The certificate of the next block.
    CertificateOfAnother,
    /// An empty list of blocks.
    Empty,
    /// Blocks of other heights than requested.
    OtherHeights,
    /// Valid blocks, sent slowly.
    Slow,
    /// An answer to a request that was never made.
    OtherQuestion,
    /// No answer.
    Silence,
    /// A forged head. The node then does not ask for blocks at all.
    MadeUpHead,
}

impl Lie {
    const ALL: [Self; 11] = [
        Self::ChangedTransaction,
        Self::ChangedHeader,
        Self::ChangedHeaderAndCertificate,
        Self::TooFewSigners,
        Self::CertificateOfAnother,
        Self::Empty,
        Self::OtherHeights,
        Self::Slow,
        Self::OtherQuestion,
        Self::Silence,
        Self::MadeUpHead,
    ];

    /// The reasons under which the victim counts it.
    fn reasons(self) -> &'static [&'static str] {
        match self {
            Self::ChangedTransaction
            | Self::ChangedHeader
            | Self::ChangedHeaderAndCertificate
            | Self::TooFewSigners
            | Self::CertificateOfAnother => &["catch-up-lied"],
            Self::Empty | Self::OtherHeights => &["catch-up-empty"],
            Self::Slow => &["catch-up-slow"],
            Self::OtherQuestion => &["unasked-blocks", "catch-up-stalled"],
            Self::Silence => &["catch-up-stalled"],
            Self::MadeUpHead => &["bad-standing"],
        }
    }

    /// Returns the answer to a request for blocks from height 1 on. `chain` is the valid chain.
    fn answer(self, network: &Hash, chain: &[CertifiedBlock]) -> Option<SyncContent> {
        let from = Height::new(1);
        let mut blocks = chain.to_vec();
        let first = blocks.first_mut()?;
        match self {
            Self::ChangedTransaction => {
                let full = |one: &CertifiedBlock| !one.block.transactions.is_empty();
                let other =
                    blocks.iter().rev().find(|one| full(one))?.block.transactions[0].clone();
                let changed = blocks.iter_mut().filter(|one| full(one)).nth(1)?;
                changed.block.transactions[0] = other;
            }
            Self::ChangedHeader | Self::ChangedHeaderAndCertificate => {
                first.block.header.created = first.block.header.created.plus_millis(1);
                if self == Self::ChangedHeaderAndCertificate {
                    first.certificate.block = first.block.header.hash(network);
                }
            }
            Self::TooFewSigners => first.certificate.signatures.truncate(2),
            Self::CertificateOfAnother => first.certificate = chain.get(1)?.certificate.clone(),
            Self::Empty => blocks.clear(),
            Self::OtherHeights => drop(blocks.remove(0)),
            Self::OtherQuestion => return Some(SyncContent::Blocks { from: from.next(), blocks }),
            Self::Slow => {}
            Self::Silence | Self::MadeUpHead => return None,
        }
        Some(SyncContent::Blocks { from, blocks })
    }
}

pub fn lie(cluster: &mut Cluster, load: &Load) {
    let byzantine = Validator::start(ByzantineNode::among(cluster));
    until("there is something to lose", || cluster.height(MODEL) >= LOST);
    for lie in Lie::ALL {
        let known = load.known();
        cluster.kill_node(VICTIM);
        fs::remove_dir_all(cluster.node(VICTIM).join("data")).expect("its data");
        byzantine.begin(lie);
        // The pause is shorter than the time after which a silent session ends.
        OTHERS.into_iter().for_each(|node| cluster.pause_node(node));
        cluster.start_node(VICTIM);
        byzantine.has_lied();
        OTHERS.into_iter().for_each(|node| cluster.resume_node(node));
        let since = Instant::now();
        let there = cluster.height(MODEL);
        cluster.wait_answers(VICTIM);
        until(&format!("it catches up in spite of {lie:?}"), || cluster.height(VICTIM) >= there);
        let took = since.elapsed();
        println!("{lie:?}: {there} blocks after {} ms", took.as_millis());
        is_counted(cluster, lie);
        until("the load is being committed", || load.known() > known);
    }
    until("it votes again", || cluster.get(VICTIM, "/v1/status")["voting"]["state"] == "voting");
    byzantine.end();
}

/// Checks that the victim counts the answer once, under the right reason. `catch-up-slow` may occur
/// more often, since honest nodes can be slow, too.
fn is_counted(cluster: &Cluster, lie: Lie) {
    let count = |reason| cluster.samples(VICTIM, &[REFUSED]).value(&counted(REFUSED, reason));
    for reason in lie.reasons() {
        until(&format!("{lie:?} is counted as {reason}"), || count(reason) >= 1.0);
    }
    let samples = cluster.samples(VICTIM, &[REFUSED]);
    for reason in
        ["catch-up-lied", "catch-up-empty", "catch-up-stalled", "unasked-blocks", "bad-standing"]
    {
        let times = f64::from(u8::from(lie.reasons().contains(&reason)));
        assert_eq!(samples.value(&counted(REFUSED, reason)), times, "{lie:?}: {samples:?}");
    }
}

/// Shared state of the test and the Byzantine node's thread.
#[derive(Default)]
struct Orders {
    /// The next invalid answer to the victim. It is given once.
    lie: Mutex<Option<Lie>>,
    /// Tells whether there is a session with the victim.
    connected: AtomicBool,
    over: AtomicBool,
}

/// The Byzantine node on its own thread. It also votes.
struct Validator {
    orders: Arc<Orders>,
    lies: Receiver<()>,
    thread: JoinHandle<()>,
}

impl Validator {
    fn start(byzantine: ByzantineNode) -> Self {
        let orders = Arc::new(Orders::default());
        let (lied, lies) = channel();
        let mut mind =
            Mind { byzantine, orders: orders.clone(), lied, chain: Vec::new(), standing: None };
        Self { orders, lies, thread: thread::spawn(move || mind.go_on()) }
    }

    /// Selects the invalid answer that the victim gets after its restart.
    fn begin(&self, lie: Lie) {
        until("the victim is gone", || !self.orders.connected.load(Ordering::Relaxed));
        *self.orders.lie.lock().expect("no panic") = Some(lie);
    }

    fn has_lied(&self) {
        self.lies.recv_timeout(PATIENCE).expect("the victim asks the Byzantine node");
    }

    fn end(self) {
        self.orders.over.store(true, Ordering::Relaxed);
        self.thread.join().expect("the Byzantine node had no trouble");
    }
}

struct Mind {
    byzantine: ByzantineNode,
    orders: Arc<Orders>,
    lied: Sender<()>,
    /// The chain of the model from height 1 on, and its certified head.
    chain: Vec<CertifiedBlock>,
    standing: Option<CertifiedHeader>,
}

impl Mind {
    fn go_on(&mut self) {
        let mut asked = Instant::now();
        while !self.orders.over.load(Ordering::Relaxed) {
            self.byzantine.reopen();
            self.orders.connected.store(self.byzantine.line(VICTIM).is_some(), Ordering::Relaxed);
            if let Some(heard) = self.byzantine.next(ASK_EVERY) {
                self.hear(heard);
            }
            if asked.elapsed() >= ASK_EVERY {
                asked = Instant::now();
                let from = Height::new(self.chain.len() as u64).next();
                for question in [
                    SyncContent::Synchronise { at: None },
                    SyncContent::GetBlocks { from, bytes: MOST_BYTES as u64 },
                ] {
                    self.byzantine.say(MODEL, &Content::Sync(question));
                }
            }
        }
    }

    fn hear(&mut self, Delivery { from: node, content, .. }: Delivery) {
        match content {
            Content::Consensus(ConsensusContent::ConsensusMessage(ConsensusMessage::Vote(
                SignedVote { voter, vote, .. },
            ))) if voter == self.byzantine.name(MODEL) => {
                self.byzantine
                    .wire_to_all(&ConsensusMessage::Vote(self.byzantine.route(MODEL).vote(vote)));
            }
            // A head is shown only if its block is in `chain`. Otherwise the answer to the
            // following request would have no blocks, which is counted as invalid.
            Content::Sync(SyncContent::HeadProof(standing)) if node == MODEL => {
                let has =
                    |shown: &CertifiedHeader| shown.header.height.get() <= self.chain.len() as u64;
                self.standing = standing.filter(has).or(self.standing.take());
            }
            Content::Sync(SyncContent::Blocks { from, blocks })
                if node == MODEL && from.get() == self.chain.len() as u64 + 1 =>
            {
                self.chain.extend(blocks);
            }
            Content::Sync(SyncContent::Synchronise { at: None }) => self.show(node),
            Content::Sync(SyncContent::Synchronise { at: Some(at) }) => self.show_at(node, at),
            Content::Sync(SyncContent::GetBlocks { from, .. }) if node == VICTIM => {
                self.answer(from)
            }
            _ => {}
        }
    }

    /// Shows the model's head, so that the asking node requests blocks from here.
    fn show(&self, node: usize) {
        let mut standing = self.standing.clone();
        if node == VICTIM && *self.orders.lie.lock().expect("no panic") == Some(Lie::MadeUpHead) {
            standing = standing.map(|shown| {
                let height = Height::new(shown.header.height.get() + 1_000_000);
                self.made_up(shown, height)
            });
        }
        self.byzantine.say(node, &Content::Sync(SyncContent::HeadProof(standing)));
    }

    /// Shows the certified header at a height for which the asking node knows the validators. A
    /// wiped node cannot verify a head that is far ahead.
    fn show_at(&self, node: usize, at: Height) {
        let known =
            at.get().checked_sub(1).and_then(|place| self.chain.get(usize::try_from(place).ok()?));
        let mut shown = known.map(|CertifiedBlock { block, certificate }| {
            let ByzantineNode { network, validators, .. } = &self.byzantine;
            CertifiedHeader::new(network, block.header.clone(), certificate.clone(), validators)
        });
        let lie = if node == VICTIM { self.take_lie(|lie| lie == Lie::MadeUpHead) } else { None };
        if lie.is_some() {
            shown = shown.map(|mut shown| {
                shown.header.created = shown.header.created.plus_millis(1);
                self.made_up(shown, at)
            });
        }
        self.byzantine.say(node, &Content::Sync(SyncContent::HeadProof(shown)));
        self.tell_of(lie);
    }

    /// Changes the header's height, and makes the hash and the certificate fit, but not the
    /// signatures.
    fn made_up(&self, mut shown: CertifiedHeader, height: Height) -> CertifiedHeader {
        shown.header.height = height;
        shown.hash = shown.header.hash(&self.byzantine.network);
        shown.certificate.height = height;
        shown.certificate.block = shown.hash;
        shown
    }

    fn answer(&self, from: Height) {
        let lie =
            if from == Height::new(1) { self.take_lie(|lie| lie != Lie::MadeUpHead) } else { None };
        let known = self.chain.get(from.get() as usize - 1..).unwrap_or_default();
        let truth = || Some(SyncContent::Blocks { from, blocks: known.to_vec() });
        let answer = lie.map_or_else(truth, |lie| lie.answer(&self.byzantine.network, &self.chain));
        if let Some((answer, line)) = answer.zip(self.byzantine.line(VICTIM)) {
            let over = if lie == Some(Lie::Slow) { SLOW } else { Duration::ZERO };
            line.send_over(&line.route.message(&Content::Sync(answer)), over);
        }
        self.tell_of(lie);
    }

    /// Takes the pending invalid answer, if it meets the condition and there is a session with the
    /// victim.
    fn take_lie(&self, wanted: impl Fn(Lie) -> bool) -> Option<Lie> {
        self.byzantine.line(VICTIM)?;
        self.orders.lie.lock().expect("no panic").take_if(|lie| wanted(*lie))
    }

    fn tell_of(&self, lie: Option<Lie>) {
        if lie.is_some() {
            let _nobody_waits = self.lied.send(());
        }
    }
}
