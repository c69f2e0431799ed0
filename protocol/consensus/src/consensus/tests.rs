//! Tests of single cores, step by step. `tests/simulation.rs` tests whole networks.

mod traps;

use super::*;
use minidlt_core::{
    codec,
    crypto::{SecretKey, Signature},
    types::{Hash, Height, Identity, Round},
    vote::{
        CommitSignature, ConsensusMode, Phase, Proposal, SignedProposal, SignedVote, Validator,
        ValidatorSet, Vote,
    },
};

const NETWORK: Hash = Hash::from_bytes([9; 32]);
const HEIGHT: Height = Height::new(4);

fn key(node: u8) -> SecretKey {
    SecretKey::from_bytes(&[node + 1; 32]).unwrap()
}

fn id(node: u8) -> Identity {
    format!("node{node}@Org").parse().unwrap()
}

fn validators(mode: ConsensusMode, count: u8) -> ValidatorSet {
    ValidatorSet::new(
        mode,
        (0..count).map(|i| Validator { identity: id(i), key: key(i).public_key() }).collect(),
    )
}

fn block(n: u8) -> Hash {
    Hash::from_bytes([n; 32])
}

fn signed(node: u8, vote: Vote) -> SignedVote {
    let signature = key(node).sign(&vote.statement(&NETWORK));
    SignedVote { voter: id(node), vote, signature }
}

fn vote(node: u8, phase: Phase, round: u32, block: Option<Hash>) -> ConsensusMessage {
    ConsensusMessage::Vote(signed(
        node,
        Vote { phase, height: HEIGHT, round: Round::new(round), block },
    ))
}

/// With four validators, node 0 is the proposer of round 0 in height 4, node 1 of round 1, and so
/// on.
fn proposal(round: u32, block: Hash, polka_round: Option<u32>) -> ConsensusMessage {
    let node = ((HEIGHT.get() + u64::from(round)) % 4) as u8;
    let polka_round = polka_round.map(Round::new);
    let proposal = Proposal { height: HEIGHT, round: Round::new(round), polka_round, block };
    let signature = key(node).sign(&proposal.statement(&NETWORK));
    ConsensusMessage::Proposal(SignedProposal { proposer: id(node), proposal, signature })
}

fn polka(round: u32, block: Hash, signers: &[u8]) -> PolkaCertificate {
    let mut polka =
        PolkaCertificate { height: HEIGHT, round: Round::new(round), block, signatures: vec![] };
    let digest = polka.vote().statement(&NETWORK);
    polka.signatures = signers
        .iter()
        .map(|i| CommitSignature { voter: id(*i), signature: key(*i).sign(&digest) })
        .collect();
    polka
}

struct Holder {
    key: SecretKey,
    refuses: bool,
}

impl Signer for Holder {
    fn sign_vote(&mut self, vote: &Vote) -> Option<Signature> {
        (!self.refuses).then(|| self.key.sign(&vote.statement(&NETWORK)))
    }

    fn sign_proposal(&mut self, proposal: &Proposal) -> Option<Signature> {
        (!self.refuses).then(|| self.key.sign(&proposal.statement(&NETWORK)))
    }
}

/// A core and its vote log.
struct Bench {
    core: Core,
    signer: Holder,
    validators: ValidatorSet,
    me: u8,
    log: Vec<LogEntry>,
}

impl Bench {
    fn new(me: u8, mode: ConsensusMode) -> (Self, Vec<Output>) {
        Self::with(me, validators(mode, 4), Vec::new(), false)
    }

    fn with(
        me: u8,
        validators: ValidatorSet,
        log: Vec<LogEntry>,
        refuses: bool,
    ) -> (Self, Vec<Output>) {
        let mut signer = Holder { key: key(me), refuses };
        let settings = Settings {
            me: id(me),
            validators: validators.clone(),
            height: HEIGHT,
            timeouts: Timeouts::default(),
        };
        let (core, outputs) = Core::start(settings, log.clone(), &mut signer).unwrap();
        let mut bench = Self { core, signer, validators, me, log };
        bench.keep(&outputs);
        (bench, outputs)
    }

    /// Restarts the core from its log, as after a crash.
    fn restart(self) -> (Self, Vec<Output>) {
        Self::with(self.me, self.validators, self.log, self.signer.refuses)
    }

    fn keep(&mut self, outputs: &[Output]) {
        self.log.extend(outputs.iter().filter_map(|output| match output {
            Output::Log(entry) => Some(entry.clone()),
            _ => None,
        }));
    }

    fn step(&mut self, input: Input) -> Vec<Output> {
        let outputs = self.core.step(input, &mut self.signer);
        self.keep(&outputs);
        outputs
    }

    fn hear(&mut self, message: ConsensusMessage) -> Vec<Output> {
        let message = message.verify(&NETWORK, &self.validators).unwrap();
        self.step(Input::Message(message))
    }

    /// The two validators before this one vote nil in both phases.
    fn hear_nil(&mut self, round: u32) -> Vec<Output> {
        let others = [self.me - 1, self.me - 2];
        let votes = [Phase::Prevote, Phase::Precommit]
            .map(|phase| others.map(|node| vote(node, phase, round, None)));
        votes.into_iter().flatten().flat_map(|vote| self.hear(vote)).collect()
    }

    fn fire(&mut self, round: u32, kind: TimerKind) -> Vec<Output> {
        self.step(Input::Timeout(Timer { height: HEIGHT, round: Round::new(round), kind }))
    }

    fn propose(&mut self, round: u32, block: Hash, polka_round: Option<u32>) -> Vec<Output> {
        let mut outputs = self.hear(proposal(round, block, polka_round));
        outputs.extend(self.step(Input::Body { block, valid: true }));
        outputs
    }
}

fn sent(outputs: &[Output]) -> Vec<&ConsensusMessage> {
    let mut all = Vec::new();
    for output in outputs {
        if let Output::Broadcast(wire) = output {
            all.push(wire);
        }
    }
    all
}

fn refused(outputs: &[Output], by: Refusal) {
    assert_eq!(outputs, [Output::Refused(by)]);
}

#[test]
fn single_validator_decides_alone() {
    for mode in [ConsensusMode::Bft, ConsensusMode::FullConsent] {
        let alone = validators(mode, 1);
        let (mut bench, outputs) = Bench::with(0, alone.clone(), vec![], false);
        assert!(outputs.contains(&Output::NeedBlock { round: Round::ZERO }));
        let outputs = bench.step(Input::Built { round: Round::ZERO, block: block(1) });
        let Some(Output::Decided(certificate)) = outputs.last() else { panic!("{outputs:?}") };
        assert_eq!((certificate.block, certificate.verify(&NETWORK, &alone)), (block(1), Ok(())));
        assert_eq!(bench.core.status().step, Step::Decided);
        refused(&bench.step(Input::Body { block: block(1), valid: true }), Refusal::Decided);
        // A crash before the block was stored: the log leads to the same decision.
        let (_, outputs) = bench.restart();
        assert!(
            matches!(&outputs[..], [Output::Decided(again)] if again == certificate),
            "{outputs:?}"
        );
    }
}

#[test]
fn vote_and_proposal_are_logged_before_they_are_sent() {
    let (mut bench, _) = Bench::new(0, ConsensusMode::Bft);
    let mut outputs = bench.step(Input::Built { round: Round::ZERO, block: block(1) });
    for node in [1, 2] {
        outputs.extend(bench.hear(vote(node, Phase::Prevote, 0, Some(block(1)))));
    }
    let mut logged = Vec::new();
    for output in &outputs {
        match output {
            Output::Log(LogEntry::Vote(vote)) => logged.push(ConsensusMessage::Vote(vote.clone())),
            Output::Log(LogEntry::Proposal(proposal)) => {
                logged.push(ConsensusMessage::Proposal(proposal.clone()))
            }
            Output::Broadcast(wire) => assert!(logged.contains(wire), "{wire:?}"),
            _ => {}
        }
    }
    assert_eq!(sent(&outputs).len(), 3, "proposal, prevote, precommit: {outputs:?}");
    assert_eq!(bench.core.status().locked, Some((Round::ZERO, block(1))));
}

#[test]
fn restart_repeats_the_same_votes_and_keeps_the_lock() {
    let (mut bench, _) = Bench::new(1, ConsensusMode::Bft);
    bench.propose(0, block(1), None);
    for node in [0, 2] {
        bench.hear(vote(node, Phase::Prevote, 0, Some(block(1))));
    }
    let before = bench.core.status();
    assert_eq!(before.step, Step::Precommit);
    let (mut bench, outputs) = bench.restart();
    assert_eq!(bench.core.status(), before);
    let said =
        [vote(1, Phase::Prevote, 0, Some(block(1))), vote(1, Phase::Precommit, 0, Some(block(1)))];
    assert_eq!(sent(&outputs), said.iter().collect::<Vec<_>>());
    assert!(!outputs.iter().any(|output| matches!(output, Output::Log(_))));
    // The lock also holds in the next round: this node prevotes nil for another block.
    for node in [0, 2] {
        bench.hear(vote(node, Phase::Precommit, 0, None));
    }
    bench.fire(0, TimerKind::Precommit);
    bench.hear(vote(0, Phase::Prevote, 1, None));
    let (mut bench, _) = bench.restart();
    assert_eq!(
        bench.core.status().round,
        Round::new(1),
        "and we are its proposer, with our locked block"
    );
    bench.hear(vote(2, Phase::Prevote, 1, None));
    assert_eq!(bench.core.status().locked, Some((Round::ZERO, block(1))));
}

#[test]
fn prevote_timeout_ends_early_when_all_have_prevoted() {
    let precommit = vote(1, Phase::Precommit, 0, None);
    let (mut bench, _) = Bench::new(1, ConsensusMode::FullConsent);
    bench.propose(0, block(1), None);
    bench.hear(vote(0, Phase::Prevote, 0, Some(block(1))));
    assert!(
        sent(&bench.hear(vote(2, Phase::Prevote, 0, None))).is_empty(),
        "node 3 may yet prevote"
    );
    assert_eq!(sent(&bench.hear(vote(3, Phase::Prevote, 0, None))), [&precommit]);
    let before = bench.core.status();
    assert_eq!(bench.restart().0.core.status(), before);

    // A quorum prevoted for a block that this node does not have yet. So it waits for the block.
    let (mut bench, _) = Bench::new(1, ConsensusMode::Bft);
    bench.fire(0, TimerKind::Propose);
    for node in [0, 2, 3] {
        assert!(sent(&bench.hear(vote(node, Phase::Prevote, 0, Some(block(1))))).is_empty());
    }
    assert_eq!(sent(&bench.fire(0, TimerKind::Prevote)), [&precommit]);
}

#[test]
fn round_of_an_absent_proposer_needs_no_timeout() {
    let (mut bench, _) = Bench::new(2, ConsensusMode::Bft);
    assert_eq!(
        bench.step(Input::Absent([id(1), id(2)].into())),
        [],
        "neither proposes in this round"
    );
    let outputs = bench.step(Input::Absent([id(0)].into()));
    assert_eq!(sent(&outputs), [&vote(2, Phase::Prevote, 0, None)]);
    assert!(!outputs.contains(&Output::Missed(id(0))), "it had no time");
    bench.hear_nil(0);
    let before = bench.core.status();
    assert_eq!((before.round, before.step), (Round::new(1), Step::Propose));
    assert_eq!(bench.restart().0.core.status(), before);
}

#[test]
fn proposal_of_an_absent_proposer_counts_if_it_came_first() {
    let (mut bench, _) = Bench::new(2, ConsensusMode::Bft);
    bench.hear(proposal(0, block(1), None));
    assert_eq!(bench.step(Input::Absent([id(0)].into())), []);
    let outputs = bench.step(Input::Body { block: block(1), valid: true });
    assert_eq!(sent(&outputs), [&vote(2, Phase::Prevote, 0, Some(block(1)))]);
}

#[test]
fn proposer_that_lets_its_time_pass_is_reported() {
    let (mut bench, _) = Bench::new(2, ConsensusMode::Bft);
    assert!(bench.fire(0, TimerKind::Propose).contains(&Output::Missed(id(0))));
    let (mut bench, _) = Bench::new(2, ConsensusMode::Bft);
    bench.hear(proposal(0, block(1), None));
    assert!(
        !bench.fire(0, TimerKind::Propose).contains(&Output::Missed(id(0))),
        "only its block is late"
    );
}

#[test]
fn rounds_that_keep_failing_wait_again() {
    let (mut bench, _) = Bench::new(3, ConsensusMode::Bft);
    bench.step(Input::Absent([id(0), id(1), id(2)].into()));
    bench.hear_nil(0);
    let outputs = bench.hear_nil(1);
    let timer = Timer { height: HEIGHT, round: Round::new(2), kind: TimerKind::Propose };
    assert!(
        outputs.contains(&Output::Schedule(timer, std::time::Duration::from_secs(2))),
        "{outputs:?}"
    );
    assert_eq!((bench.core.round(), bench.core.status().step), (Round::new(2), Step::Propose));
    bench.fire(2, TimerKind::Propose);
    bench.hear_nil(2);
    assert_eq!(bench.core.round(), Round::new(2), "also after a quorum of nil");

    let (mut bench, _) = Bench::new(3, ConsensusMode::FullConsent);
    assert_eq!(bench.step(Input::Absent([id(0)].into())), [], "no round can do without it");
}

#[test]
fn signer_that_refused_a_vote_is_asked_again() {
    let (mut bench, _) = Bench::new(1, ConsensusMode::FullConsent);
    bench.signer.refuses = true;
    let outputs = bench.propose(0, block(1), None);
    assert!(sent(&outputs).is_empty());
    assert!(outputs.contains(&Output::Fault(Fault::VoteNotSigned {
        phase: Phase::Prevote,
        round: Round::ZERO
    })));
    for node in [0, 2, 3] {
        bench.hear(vote(node, Phase::Prevote, 0, Some(block(1))));
    }
    assert_eq!(bench.core.status().prevotes.get(&id(1)), None);
    assert!(sent(&bench.fire(0, TimerKind::Rebroadcast)).is_empty());
    bench.signer.refuses = false;
    let outputs = bench.fire(0, TimerKind::Rebroadcast);
    let said =
        [vote(1, Phase::Prevote, 0, Some(block(1))), vote(1, Phase::Precommit, 0, Some(block(1)))];
    assert!(said.iter().all(|vote| sent(&outputs).contains(&vote)), "{outputs:?}");
    // The late votes are in the log, and the replay leads to the same state.
    let before = bench.core.status();
    let (bench, outputs) = bench.restart();
    assert_eq!(bench.core.status(), before);
    assert!(!outputs.iter().any(|output| matches!(output, Output::Fault(_))), "{outputs:?}");
}

#[test]
fn signer_that_refused_a_proposal_is_asked_again() {
    let (mut bench, _) = Bench::new(0, ConsensusMode::Bft);
    bench.signer.refuses = true;
    let outputs = bench.step(Input::Built { round: Round::ZERO, block: block(1) });
    assert!(outputs.contains(&Output::Fault(Fault::ProposalNotSigned(Round::ZERO))));
    let waits = |output: &Output| {
        matches!(
            output,
            Output::Schedule(timer, _) if timer.kind == TimerKind::Propose
        )
    };
    assert!(outputs.iter().any(waits), "{outputs:?}");
    bench.signer.refuses = false;
    let outputs = bench.fire(0, TimerKind::Rebroadcast);
    assert!(
        matches!(sent(&outputs)[..], [ConsensusMessage::Vote(_), ConsensusMessage::Proposal(_)]),
        "{outputs:?}"
    );
    assert!(outputs.contains(&Output::SendBody { round: Round::ZERO, block: block(1) }));
}

#[test]
fn message_with_wrong_signer_is_refused() {
    let validators = validators(ConsensusMode::Bft, 4);
    let check = |wire: ConsensusMessage| wire.verify(&NETWORK, &validators).map(|_| ());
    let ConsensusMessage::Vote(mut forged) = vote(1, Phase::Prevote, 0, None) else {
        unreachable!()
    };
    forged.voter = id(2);
    assert!(matches!(
        check(ConsensusMessage::Vote(forged)),
        Err(ConsensusMessageError::Signature { .. })
    ));
    assert_eq!(
        check(vote(7, Phase::Prevote, 0, None)),
        Err(ConsensusMessageError::NotAValidator(id(7)))
    );
    let ConsensusMessage::Proposal(mut usurped) = proposal(0, block(1), None) else {
        unreachable!()
    };
    usurped.proposer = id(2);
    assert!(matches!(
        check(ConsensusMessage::Proposal(usurped)),
        Err(ConsensusMessageError::NotTheProposer { .. })
    ));
    assert!(matches!(
        check(proposal(1, block(1), Some(1))),
        Err(ConsensusMessageError::PolkaNotBefore { .. })
    ));
    assert_eq!(check(ConsensusMessage::Polka(polka(0, block(1), &[0, 1, 2]))), Ok(()));
    assert_eq!(
        check(ConsensusMessage::Polka(polka(0, block(1), &[0, 1]))),
        Err(ConsensusMessageError::Count { count: 2, least: 3, most: 4 })
    );
    assert!(check(vote(1, Phase::Precommit, 0, Some(block(1)))).is_ok());
    let elsewhere = vote(1, Phase::Precommit, 0, None).verify(&Hash::ZERO, &validators);
    assert!(matches!(elsewhere, Err(ConsensusMessageError::Signature { .. })));
}

#[test]
fn polka_unlocks_and_is_logged() {
    let (mut bench, _) = Bench::new(3, ConsensusMode::Bft);
    bench.hear(ConsensusMessage::Polka(polka(0, block(1), &[0, 1, 2])));
    refused(&bench.hear(ConsensusMessage::Polka(polka(0, block(1), &[0, 1, 2]))), Refusal::Repeat);
    for node in [0, 1] {
        bench.hear(vote(node, Phase::Prevote, 1, Some(block(1))));
    }
    let outputs = bench.propose(1, block(1), Some(0));
    assert!(sent(&outputs).contains(&&vote(3, Phase::Prevote, 1, Some(block(1)))), "{outputs:?}");
    let before = bench.core.status();
    assert_eq!(bench.restart().0.core.status(), before);
}

#[test]
fn core_starts_only_for_validators() {
    let start = |me, validators| {
        let settings = Settings { me, validators, height: HEIGHT, timeouts: Timeouts::default() };
        Core::start(settings, vec![], &mut Holder { key: key(0), refuses: false }).map(|_| ())
    };
    assert_eq!(
        start(id(9), validators(ConsensusMode::Bft, 4)),
        Err(StartError::NotAValidator(id(9)))
    );
    assert_eq!(
        start(id(0), validators(ConsensusMode::Bft, 0)),
        Err(StartError::NotAValidator(id(0)))
    );
}

#[test]
fn vote_log_of_another_height_is_refused() {
    let timer = Timer { height: Height::new(3), round: Round::ZERO, kind: TimerKind::Propose };
    let settings = Settings {
        me: id(0),
        validators: validators(ConsensusMode::Bft, 4),
        height: HEIGHT,
        timeouts: Timeouts::default(),
    };
    let started = Core::start(
        settings,
        vec![LogEntry::Timeout(timer)],
        &mut Holder { key: key(0), refuses: false },
    );
    assert!(matches!(started.map(|_| ()), Err(StartError::ForeignEntry { at: 0, .. })));
}

#[test]
fn messages_and_log_entries_survive_encoding() {
    let messages = [
        proposal(1, block(1), Some(0)),
        vote(1, Phase::Precommit, 0, None),
        ConsensusMessage::Polka(polka(0, block(1), &[0, 1, 2])),
    ];
    for message in messages {
        let bytes = codec::encode(&message);
        assert_eq!(codec::decode_canonical::<ConsensusMessage>(&bytes, bytes.len()), Ok(message));
    }
    let (mut bench, _) = Bench::new(1, ConsensusMode::Bft);
    bench.propose(0, block(1), None);
    bench.hear(ConsensusMessage::Polka(polka(0, block(1), &[0, 2, 3])));
    assert_eq!(bench.log.len(), 5, "proposal, body, prevote, polka, precommit");
    for entry in bench.log {
        let bytes = codec::encode(&entry);
        assert_eq!(codec::decode_canonical::<LogEntry>(&bytes, bytes.len()), Ok(entry));
    }
}

#[test]
fn missing_validators_are_those_that_did_not_accept_the_block() {
    let names = |core: &Core| {
        core.missing(Round::ZERO).iter().map(|one| one.name.to_string()).collect::<Vec<_>>()
    };
    let (mut bench, _) = Bench::new(1, ConsensusMode::Bft);
    bench.propose(0, block(1), None);
    assert_eq!(names(&bench.core), ["node0", "node2", "node3"], "we have accepted it");
    bench.hear(vote(0, Phase::Prevote, 0, Some(block(1))));
    bench.hear(vote(2, Phase::Prevote, 0, None));
    assert_eq!(
        names(&bench.core),
        ["node2", "node3"],
        "nil is no acceptance of a block that is there"
    );
    bench.hear(vote(3, Phase::Prevote, 0, Some(block(1))));
    assert_eq!(
        names(&bench.core),
        ["node0", "node2", "node3"],
        "a quorum has: now it waits for precommits"
    );
    bench.hear(vote(0, Phase::Precommit, 0, Some(block(1))));
    assert_eq!(names(&bench.core), ["node2", "node3"]);
}

#[test]
fn missing_validators_without_a_proposal_are_the_silent_ones() {
    let names = |core: &Core| {
        core.missing(Round::ZERO).iter().map(|one| one.name.to_string()).collect::<Vec<_>>()
    };
    let (mut bench, _) = Bench::new(1, ConsensusMode::Bft);
    assert_eq!(names(&bench.core), ["node0"], "all wait for the proposer");
    bench.fire(0, TimerKind::Propose);
    bench.hear(vote(2, Phase::Prevote, 0, None));
    assert_eq!(names(&bench.core), ["node0", "node3"], "those who say so are not missing");
    bench.propose(0, block(1), None);
    bench.hear(vote(0, Phase::Prevote, 0, Some(block(1))));
    assert_eq!(names(&bench.core), ["node3"], "it comes late: we did not accept it either");
}
