//! Sync with a real ledger, and fakes for Consensus and Signer.

use std::{path::Path, sync::Arc, time::Duration};

use actix::{Actor, Addr, Context, Handler, MessageResult};
use minidlt_actors::{
    fork,
    members::Members,
    messages::{
        consensus::{FetchedBlock, Halt, NotTaken, Rebroadcast, StartVoting},
        network::{FromPeer, PeerChanged},
        signer::{SignMessage, SignPrepared, VoteFrom},
        sync::{
            Currency, GetSyncStatus, PollValidators, Progress, Requirement, SyncStatus,
            VotingState, VotingStatus,
        },
    },
    metrics::{Metrics, Reason},
    store::{Writer, reader::Reader},
    sync::{Links, Sync, validators},
};
use minidlt_protocol::{
    block::{CertifiedBlock, DecidedBlock, Head},
    codec,
    limits::MAX_FRAME_BYTES,
    message::{Alive, Content, Message, Recipient, SyncContent},
    receipt::CertifiedHeader,
    sync::{BlockId, Settings, Synchronise, VoteRecord},
    types::{Hash, Height, Identity, RulesVersion},
    vote::ValidatorSet,
};
use tempfile::{TempDir, tempdir};
use tokio::{
    sync::{mpsc, watch},
    time::timeout,
};

use crate::support::{LAST, Ledger, NODES, Network, certified, identity, node_key};

/// Longer than any step of these tests takes.
const PATIENCE: Duration = Duration::from_secs(20);

/// What Sync has sent to other nodes and actors.
#[derive(Debug, PartialEq)]
enum Output {
    Said(Recipient, Box<SyncContent>),
    StartVoting(Height),
    VoteFrom(Height),
    Halt,
}

/// A fake for Consensus, which commits valid blocks, and for the Signer.
struct Rest {
    writer: Writer,
    reader: Reader,
    heard: mpsc::UnboundedSender<Output>,
}

impl Actor for Rest {
    type Context = Context<Self>;
}

impl Rest {
    fn hear(&self, heard: Output) {
        let _test_over = self.heard.send(heard);
    }

    fn hear_said(&self, recipient: Recipient, content: Content) {
        match content {
            Content::Sync(SyncContent::Alive(_)) => {}
            Content::Sync(content) => self.hear(Output::Said(recipient, content.into())),
            other => panic!("Sync said {other:?}"),
        }
    }
}

impl Handler<FetchedBlock> for Rest {
    type Result = MessageResult<FetchedBlock>;

    fn handle(&mut self, FetchedBlock(block): FetchedBlock, _: &mut Context<Self>) -> Self::Result {
        let head = self.reader.head();
        let network = self.reader.lineage().network_at(head.height.next());
        let checked = DecidedBlock::certified(block, &network, &head, &self.reader.registry());
        MessageResult(match checked {
            Ok(block) => {
                self.writer.commit(&block).unwrap();
                Ok(())
            }
            Err(refused) => {
                Err(NotTaken { reason: refused.to_string(), forked: refused.is_of_another_chain() })
            }
        })
    }
}

impl Handler<StartVoting> for Rest {
    type Result = ();
    fn handle(&mut self, StartVoting(from): StartVoting, _: &mut Context<Self>) {
        self.hear(Output::StartVoting(from));
    }
}

impl Handler<VoteFrom> for Rest {
    type Result = ();
    fn handle(&mut self, VoteFrom(from): VoteFrom, _: &mut Context<Self>) {
        self.hear(Output::VoteFrom(from));
    }
}

impl Handler<Rebroadcast> for Rest {
    type Result = ();
    fn handle(&mut self, _: Rebroadcast, _: &mut Context<Self>) {}
}

impl Handler<Halt> for Rest {
    type Result = ();
    fn handle(&mut self, _: Halt, _: &mut Context<Self>) {
        self.hear(Output::Halt);
    }
}

impl Handler<SignMessage> for Rest {
    type Result = ();
    fn handle(
        &mut self,
        SignMessage { recipient, content, .. }: SignMessage,
        _: &mut Context<Self>,
    ) {
        self.hear_said(recipient, content);
    }
}

impl Handler<SignPrepared> for Rest {
    type Result = ();
    fn handle(&mut self, SignPrepared { draft, .. }: SignPrepared, _: &mut Context<Self>) {
        let Message { recipient, payload, .. } = draft.sign(&node_key(0));
        self.hear_said(recipient, codec::decode(&payload.content, MAX_FRAME_BYTES).unwrap());
    }
}

/// A node with the first blocks of a chain. The other nodes may have more of them.
struct World {
    sync: Addr<Sync>,
    heard: mpsc::UnboundedReceiver<Output>,
    reader: Reader,
    metrics: Arc<Metrics>,
    directory: TempDir,
}

impl World {
    fn start(directory: TempDir, chain: &[DecidedBlock], has: usize, record: VoteRecord) -> Self {
        Self::begin(0, &Network::new(), directory, &chain[..has], record, None)
    }

    /// A node without its vote log, whose operator says from which height on it never voted
    /// (`--vote-from`).
    fn start_claiming(me: u8, chain: &[DecidedBlock], vote_from: u64) -> Self {
        Self::begin(
            me,
            &Network::new(),
            tempdir().unwrap(),
            chain,
            VoteRecord::Lost,
            Some(Height::new(vote_from)),
        )
    }

    fn begin(
        me: u8,
        network: &Network,
        directory: TempDir,
        chain: &[DecidedBlock],
        record: VoteRecord,
        vote_from: Option<Height>,
    ) -> Self {
        let (mut writer, reader) = network.open(&directory.path().join("ledger")).unwrap();
        for block in chain.iter().skip(reader.head().height.get() as usize) {
            writer.commit(block).unwrap();
        }
        let (sender, heard) = mpsc::unbounded_channel();
        let head = reader.head();
        let (next, coming) = validators(&Members::of(&reader));
        let settings = Settings {
            recovered_at: reader.lineage().recovered_at(),
            me: identity(me),
            validators: ValidatorSet::clone(&next),
            coming: ValidatorSet::clone(&coming),
            policy: Synchronise::Quorum,
            record,
            head: BlockId { height: head.height, block: head.hash },
        };
        let rest = Rest { writer, reader: reader.clone(), heard: sender }.start();
        let links = Links {
            fetched: rest.clone().recipient(),
            take_part: rest.clone().recipient(),
            rebroadcast: rest.clone().recipient(),
            halt: rest.clone().recipient(),
            signer: rest.clone().recipient(),
            sign_draft: rest.clone().recipient(),
            vote_from: rest.recipient(),
            reader: reader.clone(),
            keys: watch::channel([node_key(me).public_key()].into()).1,
            progress: watch::channel(Progress::Unknown).0,
            currency: watch::channel(Currency::UNKNOWN).0,
            absences: watch::channel(Default::default()).0,
        };
        let metrics = Arc::new(Metrics::new());
        let data_dir = directory.path().to_owned();
        let seen = fork::load_of(&data_dir, &reader.network()).unwrap();
        let sync = Sync::new(settings, vote_from, links, data_dir, seen, metrics.clone()).start();
        Self { sync, heard, reader, metrics, directory }
    }

    async fn connect(&mut self, node: u8) {
        self.sync.send(PeerChanged { peer: identity(node), connected: true }).await.unwrap();
        self.hear_said(node, &SyncContent::Synchronise { at: None }).await;
    }

    async fn tell(&self, node: u8, content: SyncContent) {
        self.sync.send(FromPeer { peer: identity(node), content }).await.unwrap();
    }

    async fn hear(&mut self, wanted: impl Fn(&Output) -> bool) -> Output {
        let hearing = async {
            loop {
                let heard = self.heard.recv().await.expect("Sync lives as long as the test");
                if wanted(&heard) {
                    return heard;
                }
            }
        };
        timeout(PATIENCE, hearing).await.expect("it was never heard")
    }

    async fn hear_said(&mut self, to: u8, content: &SyncContent) {
        let wanted = Output::Said(Recipient::One(identity(to)), content.clone().into());
        self.hear(|heard| *heard == wanted).await;
    }

    /// The next header or blocks that Sync sends to this node.
    async fn hear_answer(&mut self, to: u8) -> SyncContent {
        let answers = |content: &SyncContent| {
            matches!(content, SyncContent::HeadProof(_) | SyncContent::Blocks { .. })
        };
        let to = Recipient::One(identity(to));
        match self
            .hear(|heard| {
                matches!(
                    heard,
                    Output::Said(who, content) if *who == to && answers(content)
                )
            })
            .await
        {
            Output::Said(_, content) => *content,
            other => panic!("{other:?}"),
        }
    }

    async fn reach(&self, height: u64) {
        let mut heads = self.reader.heads();
        let reached = heads.wait_for(|head| head.height == Height::new(height));
        timeout(PATIENCE, reached).await.expect("it was never reached").unwrap();
    }

    async fn status(&self) -> SyncStatus {
        self.sync.send(GetSyncStatus).await.unwrap()
    }

    fn counted(&self, reason: &str) -> u64 {
        self.metrics.messages_refused.get_or_create(&Reason { reason: reason.into() }).get()
    }
}

/// A chain with this many blocks, made by another node.
fn chain(blocks: usize) -> Vec<DecidedBlock> {
    let directory = tempdir().unwrap();
    let mut network = Network::new();
    let (mut writer, reader) = network.open(directory.path()).unwrap();
    network.grow(&mut writer, &reader, blocks, 2)
}

fn shown(block: &DecidedBlock) -> CertifiedHeader {
    let network = Network::new();
    CertifiedHeader::new(
        &network.id,
        block.header.clone(),
        block.certificate.clone(),
        network.registry.validators_at(block.header.height),
    )
}

/// A certified header as an up-to-date node sends it, with a quorum of its height's validators.
fn shown_by(reader: &Reader, height: u64) -> SyncContent {
    SyncContent::HeadProof(reader.certified_header(Height::new(height)).unwrap())
}

fn standing(block: &DecidedBlock) -> SyncContent {
    SyncContent::HeadProof(Some(shown(block)))
}

fn blocks(chain: &[DecidedBlock], from: u64) -> SyncContent {
    let blocks: Vec<CertifiedBlock> = chain.iter().skip(from as usize - 1).map(certified).collect();
    SyncContent::Blocks { from: Height::new(from), blocks }
}

/// What a peer claims without proof.
fn alive(reader: &Reader) -> SyncContent {
    let network = reader.network();
    let Head { height, hash: head, .. } = reader.head();
    SyncContent::Alive(Alive {
        network,
        height,
        head,
        binding: None,
        rules: RulesVersion::default(),
        program: None,
    })
}

fn is_get_blocks(heard: &Output, from: u64) -> bool {
    let is_it = |content: &SyncContent| {
        matches!(
            content,
            SyncContent::GetBlocks { from: asked, .. } if asked.get() == from
        )
    };
    matches!(heard, Output::Said(_, content) if is_it(content))
}

fn asked_of(heard: Output) -> Identity {
    match heard {
        Output::Said(Recipient::One(peer), _) => peer,
        other => panic!("{other:?}"),
    }
}

const KEPT: VoteRecord = VoteRecord::Kept(Height::GENESIS);

#[actix_rt::test]
async fn sync_fetches_missing_blocks_from_a_peer_that_proved_them() {
    let chain = chain(8);
    let mut world = World::start(tempdir().unwrap(), &chain, 6, KEPT);
    assert_eq!(world.status().await.voting.state, VotingState::Waiting);
    world.tell(1, standing(&chain[7])).await;
    assert_eq!(world.counted("unasked-standing"), 1);
    world.connect(1).await;
    let mut forged = shown(&chain[7]);
    forged.certificate.signatures.pop();
    world.tell(1, SyncContent::HeadProof(Some(forged))).await;
    assert_eq!(world.counted("bad-standing"), 1);
    world.connect(1).await;
    world.connect(2).await;
    world.tell(1, standing(&chain[7])).await;
    assert_eq!(asked_of(world.hear(|heard| is_get_blocks(heard, 7)).await), identity(1));
    world.tell(2, blocks(&chain, 7)).await;
    assert_eq!(world.counted("unasked-blocks"), 1, "another was asked");
    world.tell(1, blocks(&chain, 7)).await;
    world.reach(8).await;
    assert_eq!(world.status().await.voting.state, VotingState::Waiting, "one of two");
    world.tell(2, standing(&chain[4])).await;
    assert_eq!(
        world.hear(|heard| matches!(heard, Output::StartVoting(_))).await,
        Output::StartVoting(Height::GENESIS)
    );
    assert_eq!(world.status().await.voting.state, VotingState::Voting);
}

#[actix_rt::test]
async fn node_is_behind_until_it_has_the_blocks_of_a_quorum() {
    let chain = chain(204);
    let mut world = World::start(tempdir().unwrap(), &chain, 0, KEPT);
    let behind = |height: u64, others: u64| Progress::Behind {
        height: Height::new(height),
        others: Height::new(others),
    };
    assert_eq!(world.status().await.progress, Progress::Unknown);
    world.connect(1).await;
    world.tell(1, standing(&chain[2])).await;
    assert_eq!(
        (world.status().await.progress, world.metrics.blocks_behind.get()),
        (behind(0, 3), 3)
    );
    world.tell(1, blocks(&chain[..3], 1)).await;
    world.reach(3).await;
    assert_eq!(world.status().await.progress, Progress::Unknown, "one of two");
    world.connect(2).await;
    world.tell(2, standing(&chain[2])).await;
    assert_eq!(world.status().await.progress, Progress::CaughtUp);
    for (height, expected) in [(203, Progress::CaughtUp), (204, behind(3, 204))] {
        world.connect(1).await;
        world.tell(1, standing(&chain[height - 1])).await;
        assert_eq!(world.status().await.progress, expected, "a few blocks do no harm");
    }
    assert_eq!((world.metrics.blocks_behind.get(), world.metrics.validator.get()), (201, 1));
}

#[actix_rt::test]
async fn poll_ends_with_enough_answers_to_its_own_questions() {
    const QUESTION: SyncContent = SyncContent::Synchronise { at: None };
    let chain = chain(3);
    let mut world = World::start(tempdir().unwrap(), &chain, 1, KEPT);
    let too_few = Requirement::Witnesses { heard: 1, needed: 2 };
    assert_eq!(world.sync.send(PollValidators).await.unwrap(), too_few);
    for node in [1, 2] {
        world.connect(node).await;
        world.tell(node, standing(&chain[0])).await;
    }

    let poll = world.sync.send(PollValidators);
    world.hear_said(2, &QUESTION).await;
    world.tell(1, standing(&chain[0])).await;
    assert_eq!(poll.await.unwrap(), Requirement::Block(Height::new(1)));

    // The late answer of the second validator does not end the next poll.
    let poll = world.sync.send(PollValidators);
    world.hear_said(1, &QUESTION).await;
    world.tell(2, standing(&chain[0])).await;
    world.hear_said(2, &QUESTION).await;
    world.tell(2, standing(&chain[1])).await;
    assert_eq!(poll.await.unwrap(), Requirement::Block(Height::new(2)));
    assert_eq!(world.counted("unasked-standing"), 0);
}

/// As after the ledger was lost and the vote log was not.
#[actix_rt::test]
async fn node_that_fetches_blocks_says_where_it_votes_again() {
    let chain = chain(6);
    let mut world = World::start(tempdir().unwrap(), &chain, 2, VoteRecord::Kept(Height::new(6)));
    for node in [1, 2] {
        world.connect(node).await;
        world.tell(node, standing(&chain[1])).await;
    }
    assert_eq!(
        world.status().await.voting.state,
        VotingState::Abstaining,
        "the others have no more blocks either"
    );
    world.connect(1).await;
    world.tell(1, standing(&chain[5])).await;
    let VotingStatus { state, from, reason } = world.status().await.voting;
    assert_eq!((state, from), (VotingState::Waiting, Some(Height::new(6))));
    assert_eq!(reason.unwrap(), "catching up to height 6, and votes from there on");
}

#[actix_rt::test]
async fn sync_keeps_valid_blocks_of_a_byzantine_peer_and_asks_another() {
    let chain = chain(8);
    let mut world = World::start(tempdir().unwrap(), &chain, 6, KEPT);
    world.connect(1).await;
    world.connect(2).await;
    world.tell(1, standing(&chain[7])).await;
    let first = asked_of(world.hear(|heard| is_get_blocks(heard, 7)).await);
    world.tell(2, standing(&chain[7])).await;
    let SyncContent::Blocks { from, mut blocks } = blocks(&chain, 7) else {
        panic!("blocks are blocks")
    };
    // The transactions of another block. They do not match the certified header.
    blocks[1].block.transactions = blocks[0].block.transactions.clone();
    world
        .sync
        .send(FromPeer { peer: first.clone(), content: SyncContent::Blocks { from, blocks } })
        .await
        .unwrap();
    let second = asked_of(world.hear(|heard| is_get_blocks(heard, 8)).await);
    assert_ne!(first, second);
    assert_eq!((world.reader.head().height, world.counted("catch-up-lied")), (Height::new(7), 1));
    let content = SyncContent::Blocks { from: Height::new(8), blocks: vec![certified(&chain[7])] };
    world.sync.send(FromPeer { peer: second, content }).await.unwrap();
    world.reach(8).await;
}

#[actix_rt::test]
async fn sync_ignores_blocks_that_are_out_of_order() {
    let chain = chain(2);
    let mut world = World::start(tempdir().unwrap(), &chain, 0, KEPT);
    world.connect(1).await;
    world.tell(1, standing(&chain[1])).await;
    world.hear(|heard| is_get_blocks(heard, 1)).await;
    let blocks = chain.iter().rev().map(certified).collect();
    world.tell(1, SyncContent::Blocks { from: Height::new(1), blocks }).await;
    assert_eq!(world.counted("catch-up-empty"), 1);
    world.hear(|heard| is_get_blocks(heard, 1)).await;
}

/// A block of another chain at this height, certified by the same validators.
fn forked(chain: &[DecidedBlock], height: usize) -> DecidedBlock {
    let directory = tempdir().unwrap();
    let mut network = Network::new();
    let (mut writer, reader) = network.open(directory.path()).unwrap();
    for block in &chain[..height - 1] {
        writer.commit(block).unwrap();
    }
    network.next(&reader.head(), 0)
}

async fn assert_halted(world: &mut World, fork: &DecidedBlock, ours: &DecidedBlock) {
    world.hear(|heard| *heard == Output::Halt).await;
    let SyncStatus { voting, fork: kept, .. } = world.status().await;
    assert_eq!((voting.state, world.metrics.forks.get()), (VotingState::Halted, 1));
    let kept = kept.expect("the status shows it");
    assert_eq!((&kept.ours, &kept.theirs), (&shown(ours), &shown(fork)));
    assert!(
        kept.equivocators().len() >= 2,
        "quorums of three have two in common: {:?}",
        kept.equivocators()
    );
    assert_eq!(fork::load(world.directory.path()).unwrap(), Some(kept));
}

#[actix_rt::test]
async fn fork_stops_voting_also_after_a_restart() {
    let chain = chain(5);
    let fork = forked(&chain, 4);
    let mut world = World::start(tempdir().unwrap(), &chain, 5, KEPT);
    world.connect(1).await;
    world.tell(1, standing(&fork)).await;
    assert_halted(&mut world, &fork, &chain[3]).await;
    for node in [2, 3] {
        world.connect(node).await;
        world.tell(node, standing(&chain[4])).await;
    }
    assert_eq!(world.status().await.voting.state, VotingState::Halted);
    let World { directory, sync, heard, reader, .. } = world;
    drop((sync, heard, reader));
    let copy = tempdir().unwrap();
    std::fs::copy(directory.path().join(fork::FORK_FILE), copy.path().join(fork::FORK_FILE))
        .unwrap();
    assert_eq!(
        fork::load_of(copy.path(), &Hash::ZERO).unwrap(),
        None,
        "in another network it does not matter"
    );
    let mut world = World::start(copy, &chain, 5, KEPT);
    for node in 1..NODES {
        world.connect(node).await;
        world.tell(node, standing(&chain[4])).await;
    }
    assert_eq!(world.status().await.voting.state, VotingState::Halted);
    while let Ok(heard) = world.heard.try_recv() {
        assert!(!matches!(heard, Output::StartVoting(_)), "it takes part after a fork");
    }
}

#[actix_rt::test]
async fn fork_is_proven_after_blocks_of_another_chain_arrive() {
    let chain = chain(5);
    let fork = forked(&chain, 5);
    let mut world = World::start(tempdir().unwrap(), &chain, 5, KEPT);
    // The peer is ahead on its own chain, so its head alone cannot be compared.
    let after = {
        let directory = tempdir().unwrap();
        let mut network = Network::new();
        let (mut writer, reader) = network.open(directory.path()).unwrap();
        for block in chain[..4].iter().chain([&fork]) {
            writer.commit(block).unwrap();
        }
        network.next(&reader.head(), 1)
    };
    world.connect(1).await;
    world.tell(1, standing(&after)).await;
    world.hear(|heard| is_get_blocks(heard, 6)).await;
    let content = SyncContent::Blocks { from: Height::new(6), blocks: vec![certified(&after)] };
    world.tell(1, content).await;
    world.hear_said(1, &SyncContent::Synchronise { at: Some(Height::new(5)) }).await;
    world.tell(1, standing(&fork)).await;
    assert_halted(&mut world, &fork, &chain[4]).await;
}

#[actix_rt::test]
async fn sync_catches_up_over_changes_of_validators() {
    let ledger = Ledger::with_two_changes_of_voters();
    let mut world = World::start(tempdir().unwrap(), &[], 0, KEPT);
    world.connect(1).await;
    // This node does not know the validators who certified the header. So it must treat it neither
    // as valid nor as invalid.
    world.tell(1, shown_by(&ledger.reader, LAST)).await;
    world.hear_said(1, &SyncContent::Synchronise { at: Some(Height::new(2)) }).await;
    world.tell(1, shown_by(&ledger.reader, 2)).await;
    assert_eq!(asked_of(world.hear(|heard| is_get_blocks(heard, 1)).await), identity(1));
    // The peer has more than one answer holds. It is asked for the next blocks at once, and not for
    // another header.
    world.tell(1, alive(&ledger.reader)).await;
    world.tell(1, blocks(&ledger.blocks[..2], 1)).await;
    let next = world.hear(|heard| matches!(heard, Output::Said(..))).await;
    assert!(is_get_blocks(&next, 3), "{next:?}");
    world.tell(1, blocks(&ledger.blocks, 3)).await;
    world.reach(LAST).await;
    assert_eq!(world.reader.registry(), ledger.reader.registry());
    assert_eq!((world.counted("bad-standing"), world.counted("catch-up-lied")), (0, 0));
    // Now it knows them. Two others have the same block, which makes a quorum with the node itself.
    for node in [1, 2] {
        world.connect(node).await;
        world.tell(node, shown_by(&ledger.reader, LAST)).await;
    }
    assert_eq!(
        world.hear(|heard| matches!(heard, Output::StartVoting(_))).await,
        Output::StartVoting(Height::GENESIS)
    );
}

/// Blocks 1 to 3 are of four validators, and block 4 of two. Then the network was recovered once
/// more.
fn recovered_twice() -> Ledger {
    let mut founded = Ledger::new();
    (0..3).for_each(|_| founded.commit(vec![]));
    let mut recovered = founded.recovered(&[2, 3]);
    recovered.commit(vec![]);
    recovered.recovered(&[])
}

#[actix_rt::test]
async fn node_that_is_one_block_short_of_the_first_of_two_recoveries_catches_up() {
    let ledger = recovered_twice();
    let mut world =
        World::begin(0, &ledger.network, tempdir().unwrap(), &ledger.blocks[..2], KEPT, None);
    world.connect(1).await;
    // Without a recovery, block 2 would tell the validators of block 4.
    world.tell(1, shown_by(&ledger.reader, 4)).await;
    assert_eq!(world.counted("bad-standing"), 0);
    world.hear_said(1, &SyncContent::Synchronise { at: Some(Height::new(3)) }).await;
    world.tell(1, shown_by(&ledger.reader, 3)).await;
    world.hear(|heard| is_get_blocks(heard, 3)).await;
    world.tell(1, blocks(&ledger.blocks, 3)).await;
    world.reach(4).await;
    world.connect(1).await;
    world.tell(1, shown_by(&ledger.reader, 4)).await;
    world.hear(|heard| matches!(heard, Output::StartVoting(_))).await;
}

/// They may be of the branch that the recovery abandoned.
#[actix_rt::test]
async fn node_serves_no_blocks_before_it_has_reached_the_last_recovery() {
    let ledger = recovered_twice();
    for (has, served) in [(2, 0), (3, 0), (4, 4)] {
        let mut world =
            World::begin(0, &ledger.network, tempdir().unwrap(), &ledger.blocks[..has], KEPT, None);
        world.tell(1, SyncContent::GetBlocks { from: Height::new(1), bytes: u64::MAX }).await;
        assert_eq!(
            world.hear_answer(1).await,
            blocks(&ledger.blocks[..served], 1),
            "with {has} blocks"
        );
    }
}

/// The first headers show only that the others are far ahead. They do not show where this node may
/// have voted.
#[actix_rt::test]
async fn lost_vote_log_is_not_begun_again_because_of_old_headers() {
    let ledger = Ledger::with_two_changes_of_voters();
    let mut world = World::start(tempdir().unwrap(), &[], 0, VoteRecord::Lost);
    for node in 1..NODES {
        world.connect(node).await;
        world.tell(node, shown_by(&ledger.reader, LAST)).await;
        world.hear_said(node, &SyncContent::Synchronise { at: Some(Height::new(2)) }).await;
        world.tell(node, shown_by(&ledger.reader, 2)).await;
    }
    world
        .sync
        .send(FromPeer { peer: identity(1), content: blocks(&ledger.blocks, 1) })
        .await
        .unwrap();
    world.reach(LAST).await;
    assert_eq!(world.status().await.voting.from, None);
    while let Ok(heard) = world.heard.try_recv() {
        assert!(!matches!(heard, Output::VoteFrom(_) | Output::StartVoting(_)), "{heard:?}");
    }
    // A quorum of the current validators, without the node itself, shows how far the chain really
    // is.
    for node in [1, 2, 4] {
        world.connect(node).await;
        world.tell(node, shown_by(&ledger.reader, LAST)).await;
    }
    let said = |heard: &Output| matches!(heard, Output::StartVoting(_) | Output::VoteFrom(_));
    assert_eq!(world.hear(said).await, Output::VoteFrom(Height::new(LAST + 3)));
}

#[actix_rt::test]
async fn fork_proof_that_is_damaged_is_an_error() {
    let directory = tempdir().unwrap();
    let write = |text: &str| std::fs::write(directory.path().join(fork::FORK_FILE), text).unwrap();
    let load = |path: &Path| fork::load(path).map_err(|error| error.to_string());
    write("{}");
    assert!(load(directory.path()).unwrap_err().contains("fork.json"));
    write(&" ".repeat(2 << 20));
    assert!(load(directory.path()).unwrap_err().contains("more than"));
}

#[actix_rt::test]
async fn sync_answers_requests_for_headers_and_blocks() {
    let chain = chain(6);
    let mut world = World::start(tempdir().unwrap(), &chain, 6, KEPT);
    world.tell(1, SyncContent::Synchronise { at: None }).await;
    assert_eq!(world.hear_answer(1).await, standing(&chain[5]));
    world.tell(1, SyncContent::Synchronise { at: Some(Height::new(2)) }).await;
    assert_eq!(world.hear_answer(1).await, standing(&chain[1]));
    world.tell(1, SyncContent::Synchronise { at: Some(Height::new(9)) }).await;
    assert_eq!(world.hear_answer(1).await, SyncContent::HeadProof(None));
    world.tell(1, SyncContent::GetBlocks { from: Height::new(3), bytes: u64::MAX }).await;
    assert_eq!(world.hear_answer(1).await, blocks(&chain, 3));
    world.tell(1, SyncContent::GetBlocks { from: Height::new(3), bytes: 0 }).await;
    let one = SyncContent::Blocks { from: Height::new(3), blocks: vec![certified(&chain[2])] };
    assert_eq!(world.hear_answer(1).await, one, "the first whatever its size");
    world.tell(1, SyncContent::GetBlocks { from: Height::new(7), bytes: 1 }).await;
    assert_eq!(
        world.hear_answer(1).await,
        SyncContent::Blocks { from: Height::new(7), blocks: vec![] }
    );
}

#[actix_rt::test]
async fn lost_vote_log_is_begun_again_before_the_node_votes() {
    let chain = chain(3);
    let mut world = World::start(tempdir().unwrap(), &chain, 3, VoteRecord::Lost);
    let VotingStatus { state, reason, .. } = world.status().await.voting;
    let asks = format!(
        "there was no record of its votes in {}: is data_dir right? ",
        world.directory.path().display()
    );
    assert!(
        state == VotingState::Abstaining && reason.as_ref().unwrap().starts_with(&asks),
        "{reason:?}"
    );
    for node in 1..NODES {
        world.connect(node).await;
        world.tell(node, standing(&chain[2])).await;
    }
    let said = |heard: &Output| matches!(heard, Output::StartVoting(_) | Output::VoteFrom(_));
    assert_eq!(world.hear(said).await, Output::VoteFrom(Height::new(6)));
    assert_eq!(world.hear(said).await, Output::StartVoting(Height::new(6)));
    let voting = world.status().await.voting;
    assert_eq!((voting.state, voting.from), (VotingState::Abstaining, Some(Height::new(6))));
}

/// The others went on after this node's backup. It voted there, and possibly in the height that is
/// pending.
#[actix_rt::test]
async fn vote_from_does_not_count_if_there_are_later_blocks() {
    let chain = chain(8);
    let said = |heard: &Output| matches!(heard, Output::StartVoting(_) | Output::VoteFrom(_));
    let mut world = World::start_claiming(0, &chain[..6], 7);
    for node in 1..NODES {
        world.connect(node).await;
        world.tell(node, standing(&chain[7])).await;
    }
    let asked = asked_of(world.hear(|heard| is_get_blocks(heard, 7)).await);
    world.sync.send(FromPeer { peer: asked, content: blocks(&chain, 7) }).await.unwrap();
    assert_eq!(world.hear(said).await, Output::VoteFrom(Height::new(11)));
    assert_eq!(world.hear(said).await, Output::StartVoting(Height::new(11)));
    let VotingStatus { state, reason, .. } = world.status().await.voting;
    let reason = reason.unwrap();
    assert_eq!(state, VotingState::Abstaining);
    assert!(
        reason.contains("--vote-from 7 does not count") && reason.contains("block 8"),
        "{reason}"
    );
}

/// One of them has a later block, but the others do not need it to go on.
#[actix_rt::test]
async fn vote_from_does_not_count_if_one_other_has_a_later_block() {
    let chain = chain(8);
    let mut world = World::start_claiming(0, &chain[..6], 7);
    for (node, block) in [(1, 7), (2, 5), (3, 5)] {
        world.connect(node).await;
        world.tell(node, standing(&chain[block])).await;
    }
    let VotingStatus { state, from, .. } = world.status().await.voting;
    assert_eq!((state, from), (VotingState::Abstaining, None));
}

#[actix_rt::test]
async fn vote_from_counts_if_nobody_has_a_later_block() {
    let chain = chain(6);
    let mut world = World::start_claiming(0, &chain[..4], 7);
    let said = |heard: &Output| matches!(heard, Output::StartVoting(_) | Output::VoteFrom(_));
    for node in [1, 2] {
        world.connect(node).await;
        world.tell(node, standing(&chain[5])).await;
    }
    let asked = asked_of(world.hear(|heard| is_get_blocks(heard, 5)).await);
    world.sync.send(FromPeer { peer: asked, content: blocks(&chain, 5) }).await.unwrap();
    assert_eq!(world.hear(said).await, Output::VoteFrom(Height::new(7)));
    assert_eq!(world.hear(said).await, Output::StartVoting(Height::new(7)));
    assert_eq!(world.status().await.voting.state, VotingState::Voting);
}

/// It votes from height 4 on, and says that it has never voted (`--vote-from 1`). There is no block
/// yet at which it was a validator.
#[actix_rt::test]
async fn vote_from_counts_for_a_new_validator() {
    let ledger = Ledger::with_two_changes_of_voters();
    let mut world = World::start_claiming(4, &ledger.blocks[..3], 1);
    for node in 0..3 {
        world.connect(node).await;
        world.tell(node, shown_by(&ledger.reader, 3)).await;
    }
    let said = |heard: &Output| matches!(heard, Output::StartVoting(_) | Output::VoteFrom(_));
    assert_eq!(world.hear(said).await, Output::VoteFrom(Height::new(1)));
    assert_eq!(world.hear(said).await, Output::StartVoting(Height::new(1)));
}

/// The others can show only an early header at first. There, this node was no validator yet.
#[actix_rt::test]
async fn vote_from_is_judged_at_the_last_blocks_of_the_others() {
    let ledger = Ledger::with_two_changes_of_voters();
    let mut world = World::start_claiming(4, &[], 1);
    for node in 0..3 {
        world.connect(node).await;
        world.tell(node, shown_by(&ledger.reader, LAST)).await;
        world.hear_said(node, &SyncContent::Synchronise { at: Some(Height::new(2)) }).await;
        world.tell(node, shown_by(&ledger.reader, 2)).await;
    }
    world.tell(0, blocks(&ledger.blocks, 1)).await;
    world.reach(LAST).await;
    for node in 0..3 {
        world.connect(node).await;
        world.tell(node, shown_by(&ledger.reader, LAST)).await;
    }
    let said = |heard: &Output| matches!(heard, Output::StartVoting(_) | Output::VoteFrom(_));
    assert_eq!(world.hear(said).await, Output::VoteFrom(Height::new(LAST + 3)));
    let reason = world.status().await.voting.reason.unwrap();
    assert!(
        reason.contains("--vote-from 1 does not count") && reason.contains("block 9"),
        "{reason}"
    );
}
