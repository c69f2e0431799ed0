use std::collections::BTreeSet;

use super::{
    fetcher::{ANSWER_WITHIN, LEAST_BYTES, MOST_BYTES},
    *,
};
use crate::consensus::Absence;
use minidlt_core::{
    crypto::SecretKey,
    vote::{ConsensusMode, Validator},
};

fn node(n: u8) -> Identity {
    format!("node{n}@Org").parse().unwrap()
}

fn at(height: u64) -> BlockId {
    let mut block = [0; 32];
    block[..8].copy_from_slice(&height.to_be_bytes());
    BlockId { height: Height::new(height), block: Hash::from_bytes(block) }
}

/// Another block at the same height.
fn other(height: u64) -> BlockId {
    BlockId { block: Hash::from_bytes([0xff; 32]), ..at(height) }
}

struct HeldBlocks(BTreeSet<BlockId>);

impl Chain for HeldBlocks {
    fn holds(&self, place: &BlockId) -> bool {
        self.0.contains(place)
    }
}

/// Node 0 of a network, with its clock.
struct World {
    core: Synchroniser,
    chain: HeldBlocks,
    now: Duration,
}

impl World {
    fn new(
        nodes: u8,
        mode: ConsensusMode,
        policy: Synchronise,
        record: VoteRecord,
        head: u64,
    ) -> Self {
        let key = |n: u8| SecretKey::from_bytes(&[n + 1; 32]).unwrap().public_key();
        let validators = (0..nodes).map(|n| Validator { identity: node(n), key: key(n) }).collect();
        let validators = ValidatorSet::new(mode, validators);
        let coming = validators.clone();
        let recovered_at = Height::GENESIS;
        let settings = Settings {
            me: node(0),
            coming,
            validators,
            policy,
            record,
            head: at(head),
            recovered_at,
        };
        Self {
            core: Synchroniser::new(settings),
            chain: HeldBlocks((0..=head).map(at).collect()),
            now: Duration::ZERO,
        }
    }

    /// Four nodes in mode `bft`, all connected. Node 0 has its vote log.
    fn four(head: u64) -> Self {
        let mut world = Self::new(
            4,
            ConsensusMode::Bft,
            Synchronise::Quorum,
            VoteRecord::Kept(Height::new(1)),
            head,
        );
        (1..4).for_each(|n| drop(world.input(Input::Connected(node(n)))));
        world
    }

    fn takes_part(&self) -> bool {
        matches!(self.core.participation(), Participation::TakesPart { .. })
    }

    fn input(&mut self, input: Input) -> Vec<Output> {
        self.core.step(self.now, input, &self.chain)
    }

    fn after(&mut self, wait: Duration, input: Input) -> Vec<Output> {
        self.now += wait;
        self.input(input)
    }

    fn stands(&mut self, n: u8, place: BlockId) -> Vec<Output> {
        self.input(Input::HeadProof { peer: node(n), place, whole: true })
    }

    /// The peer proves this block, but it has later ones, for which this node does not know the
    /// validators.
    fn stands_above(&mut self, n: u8, place: BlockId) -> Vec<Output> {
        self.input(Input::HeadProof { peer: node(n), place, whole: false })
    }

    fn claims(&mut self, n: u8, place: BlockId) -> Vec<Output> {
        self.input(Input::Claim { peer: node(n), place })
    }

    fn answers(&mut self, n: u8, from: u64, count: u64) -> Vec<Output> {
        self.answers_with(n, from, count, MOST_BYTES)
    }

    fn answers_with(&mut self, n: u8, from: u64, count: u64, bytes: usize) -> Vec<Output> {
        self.input(Input::Answer { peer: node(n), from: Height::new(from), count, bytes })
    }

    fn refuses(&mut self, n: u8, forked: bool) -> Vec<Output> {
        self.input(Input::Refused { peer: node(n), forked })
    }

    fn commits(&mut self, height: u64) -> Vec<Output> {
        self.chain.0.insert(at(height));
        self.input(Input::Committed(at(height)))
    }
}

fn get_blocks(outputs: &[Output]) -> Vec<(Identity, u64, usize)> {
    let get = |output: &Output| match output {
        Output::GetBlocks { peer, from, bytes } => Some((peer.clone(), from.get(), *bytes)),
        _ => None,
    };
    outputs.iter().filter_map(get).collect()
}

fn blamed(outputs: &[Output]) -> Vec<(Identity, Fault)> {
    let blame = |output: &Output| match output {
        Output::Blame { peer, fault } => Some((peer.clone(), *fault)),
        _ => None,
    };
    outputs.iter().filter_map(blame).collect()
}

#[test]
fn claim_leads_to_a_question_and_proof_to_fetching() {
    let mut world = World::four(0);
    let outputs = world.claims(1, at(9));
    assert_eq!(get_blocks(&outputs), []);
    assert_eq!(outputs, [], "it was asked on connecting, a moment ago");
    world.now += ASK_AGAIN;
    assert_eq!(world.claims(1, at(9)), [Output::Synchronise { peer: node(1), at: None }]);
    assert_eq!(world.claims(1, at(10)), [], "claims make no flood of questions");
    assert_eq!(get_blocks(&world.stands(1, at(9))), [(node(1), 1, LEAST_BYTES)]);
    assert_eq!(get_blocks(&world.stands(2, at(9))), [], "one responder at a time");
}

/// After an invalid block, the blocks that follow it are requested again. The answer to the
/// previous request is not a fault.
#[test]
fn answer_to_a_dropped_request_is_ignored_once() {
    let mut world = World::four(0);
    assert_eq!(get_blocks(&world.stands(1, at(4))), [(node(1), 1, LEAST_BYTES)]);
    world.stands(2, at(9));
    assert_eq!(get_blocks(&world.answers(1, 1, 4)), [(node(2), 5, LEAST_BYTES)]);
    assert_eq!(get_blocks(&world.refuses(1, false)), [(node(2), 1, LEAST_BYTES)]);
    assert_eq!(world.answers(3, 5, 5), [Output::Unsolicited], "another was asked");
    assert_eq!(world.answers(2, 5, 5), []);
    assert_eq!(world.answers(2, 5, 5), [Output::Unsolicited], "once");
    assert!(world.answers(2, 1, 9).contains(&Output::Accept));
}

#[test]
fn peer_one_block_ahead_is_asked_only_if_it_lasts() {
    let mut world = World::four(5);
    (1..4).for_each(|n| drop(world.stands(n, at(5))));
    world.now += ASK_AGAIN;
    assert_eq!(world.claims(1, at(6)), []);
    world.commits(6);
    let asks =
        |outputs: &[Output]| outputs.iter().any(|one| matches!(one, Output::Synchronise { .. }));
    assert!(!asks(&world.claims(1, at(7))));
    assert!(!asks(&world.after(TICK_EVERY, Input::Tick)), "the head had just moved");
    assert!(asks(&world.after(TICK_EVERY, Input::Tick)), "it has stayed behind");
}

#[test]
fn only_the_requested_answer_is_accepted() {
    let mut world = World::four(0);
    world.stands(1, at(9));
    assert_eq!(world.answers(2, 1, 3), [Output::Unsolicited]);
    assert_eq!(world.answers(1, 2, 3), [Output::Unsolicited]);
    assert_eq!(world.answers(1, 1, 3)[0], Output::Accept);
    assert_eq!(world.answers(1, 1, 3), [Output::Unsolicited], "once");
}

#[test]
fn next_blocks_are_requested_while_the_last_are_committed() {
    let mut world = World::four(0);
    world.stands(1, at(9));
    assert_eq!(
        get_blocks(&world.answers(1, 1, 3)),
        [(node(1), 4, 2 * LEAST_BYTES)],
        "quick answers grow"
    );
    assert_eq!(get_blocks(&world.answers(1, 4, 3)), [], "two answers wait already");
    assert_eq!(get_blocks(&world.commits(2)), []);
    assert_eq!(get_blocks(&world.commits(3)), [(node(1), 7, MOST_BYTES.min(4 * LEAST_BYTES))]);
    assert_eq!(world.answers(1, 7, 3)[0], Output::Accept);
    assert_eq!(get_blocks(&world.commits(9)), [], "all is here");
}

#[test]
fn peer_that_cannot_prove_its_last_block_is_asked_up_to_its_claim() {
    let mut world = World::four(0);
    world.claims(1, at(900));
    assert_eq!(get_blocks(&world.stands_above(1, at(2))), [(node(1), 1, LEAST_BYTES)]);
    assert_eq!(
        get_blocks(&world.answers(1, 1, 400)),
        [(node(1), 401, 2 * LEAST_BYTES)],
        "not only up to block 2"
    );
    assert_eq!(world.answers(1, 401, 400)[0], Output::Accept);
    assert_eq!(get_blocks(&world.commits(400)), [(node(1), 801, 4 * LEAST_BYTES)]);
    // It has claimed blocks that it does not have. So the next question is about its last block,
    // and not at once.
    let outputs = world.answers(1, 801, 0);
    assert_eq!((blamed(&outputs), get_blocks(&outputs)), (vec![(node(1), Fault::Empty)], vec![]));
    world.commits(800);
    world.after(ASK_AGAIN, Input::Tick);
    assert!(
        world
            .after(TICK_EVERY, Input::Tick)
            .contains(&Output::Synchronise { peer: node(1), at: None })
    );
}

#[test]
fn slow_or_stalled_responder_is_replaced() {
    let mut world = World::four(0);
    world.stands(1, at(9));
    world.stands(2, at(9));
    world.answers(1, 1, 1);
    world.now += ANSWER_WITHIN / 2;
    world.commits(1);
    let outputs = world.answers(1, 2, 1);
    assert_eq!(
        (outputs[0].clone(), blamed(&outputs)),
        (Output::Accept, vec![(node(1), Fault::Slow)])
    );
    assert_eq!(get_blocks(&outputs), [(node(2), 3, LEAST_BYTES)], "another goes on");
    let outputs = world.after(ANSWER_WITHIN, Input::Tick);
    assert_eq!(blamed(&outputs), [(node(2), Fault::Stalled)]);
    assert_eq!(
        get_blocks(&outputs),
        [(node(1), 3, LEAST_BYTES)],
        "it goes on where the other stopped"
    );
    assert_eq!(world.answers(2, 3, 1)[0], Output::Accept, "late, but the first to come");
    assert_eq!(world.answers(1, 3, 1), [], "not needed any more");
}

/// Otherwise, a node would ask one after another for ever if all need longer for a large block.
#[test]
fn late_answer_counts_if_it_is_the_first() {
    let mut world = World::four(0);
    world.stands(1, at(9));
    world.stands(2, at(9));
    assert_eq!(get_blocks(&world.after(ANSWER_WITHIN, Input::Tick)), [(node(2), 1, LEAST_BYTES)]);
    assert_eq!(get_blocks(&world.after(ANSWER_WITHIN, Input::Tick)), [(node(1), 1, LEAST_BYTES)]);
    assert_eq!(world.answers(2, 1, 1)[0], Output::Accept);
    assert_eq!(world.answers(2, 1, 1), [Output::Unsolicited], "only once");
}

#[test]
fn late_answer_counts_after_two_others_were_asked() {
    let mut world = World::four(0);
    (1..4).for_each(|n| drop(world.stands(n, at(9))));
    (0..2).for_each(|_| drop(world.after(ANSWER_WITHIN, Input::Tick)));
    assert_eq!(world.answers(1, 1, 1)[0], Output::Accept);
}

#[test]
fn responder_that_sends_too_little_is_replaced() {
    let mut world = World::four(0);
    world.stands(1, at(9));
    world.stands(2, at(9));
    let outputs = world.answers_with(1, 1, 1, LEAST_BYTES / 2 - 1);
    assert_eq!(
        (outputs[0].clone(), blamed(&outputs)),
        (Output::Accept, vec![(node(1), Fault::Slow)])
    );
    let full = world.answers_with(2, 2, 1, LEAST_BYTES / 2);
    assert_eq!(blamed(&full), [], "half is as much as whole blocks may come to");
    world.commits(2);
    let last = world.answers_with(2, 3, 7, 1);
    assert_eq!(blamed(&last), [], "it had no more");
}

#[test]
fn responder_that_lied_is_not_asked_for_longer_each_time() {
    let mut world = World::four(0);
    world.stands(1, at(9));
    world.stands(2, at(9));
    world.answers(1, 1, 3);
    world.commits(1);
    let outputs = world.refuses(1, false);
    assert_eq!(outputs[0], Output::DropAccepted);
    assert_eq!(blamed(&outputs), [(node(1), Fault::InvalidBlock)]);
    assert_eq!(get_blocks(&outputs), [(node(2), 2, LEAST_BYTES)]);
    assert_eq!(world.answers(1, 4, 1), [Output::Unsolicited], "what was asked of it is void");
    world.input(Input::Gone(node(2)));
    for wait in [10, 20, 40] {
        world.now += Duration::from_secs(wait - 1);
        assert_eq!(get_blocks(&world.input(Input::Tick)), [], "{wait}");
        let again = world.after(Duration::from_secs(1), Input::Tick);
        assert_eq!(get_blocks(&again), [(node(1), 2, LEAST_BYTES)], "{wait}");
        world.answers(1, 2, 1);
        world.refuses(1, false);
    }
}

#[test]
fn refused_answer_drops_later_ones_without_blame() {
    let mut world = World::four(0);
    world.stands(1, at(9));
    world.stands(2, at(9));
    world.answers(1, 1, 3);
    world.input(Input::Gone(node(1)));
    assert_eq!(world.answers(2, 4, 3)[0], Output::Accept);
    let outputs = world.refuses(1, false);
    assert_eq!(blamed(&outputs), [(node(1), Fault::InvalidBlock)]);
    assert_eq!(get_blocks(&outputs), [(node(2), 1, LEAST_BYTES)]);
}

#[test]
fn responder_is_blamed_for_empty_answers_but_not_for_leaving() {
    let mut world = World::four(0);
    world.stands(1, at(9));
    world.stands(2, at(9));
    let outputs = world.input(Input::Gone(node(1)));
    assert_eq!((blamed(&outputs), get_blocks(&outputs)), (vec![], vec![(node(2), 1, LEAST_BYTES)]));
    let outputs = world.answers(2, 1, 0);
    assert_eq!(blamed(&outputs), [(node(2), Fault::Empty)]);
    assert_eq!(get_blocks(&outputs), [], "not at once");
    let outputs = world.after(ASK_AGAIN, Input::Tick);
    assert_eq!(get_blocks(&outputs), [(node(2), 1, LEAST_BYTES)], "there is nobody else");
    let outputs = world.input(Input::Connected(node(1)));
    assert_eq!(get_blocks(&outputs), [], "one at a time");
    assert_eq!(
        get_blocks(&world.answers(2, 1, 0)),
        [(node(1), 1, LEAST_BYTES)],
        "now there is another"
    );
}

#[test]
fn node_takes_part_once_enough_validators_match() {
    let cases = [(Synchronise::Any, 1), (Synchronise::Quorum, 2), (Synchronise::All, 3)];
    for (policy, others) in cases {
        let mut world =
            World::new(4, ConsensusMode::Bft, policy, VoteRecord::Kept(Height::new(1)), 5);
        (1..4).for_each(|n| drop(world.input(Input::Connected(node(n)))));
        for n in 1..=others {
            assert!(!world.takes_part(), "{policy:?}, {n}");
            // Some are lower than this node, some as high. All have blocks of its chain.
            world.stands(n, at(u64::from(n)));
        }
        assert!(world.takes_part(), "{policy:?}");
    }
    let full = ConsensusMode::FullConsent;
    let mut world = World::new(4, full, Synchronise::Quorum, VoteRecord::Kept(Height::new(1)), 5);
    (1..4).for_each(|n| drop(world.input(Input::Connected(node(n)))));
    (1..3).for_each(|n| drop(world.stands(n, at(5))));
    assert!(!world.takes_part(), "in full consent a quorum is all");
    assert!(world.stands(3, at(5)).contains(&Output::StartVoting(Height::new(1))));
}

#[test]
fn node_takes_part_at_once_if_it_is_the_only_validator() {
    for policy in [Synchronise::Any, Synchronise::Quorum, Synchronise::All] {
        let mut world =
            World::new(1, ConsensusMode::Bft, policy, VoteRecord::Kept(Height::new(3)), 2);
        assert!(world.input(Input::Tick).contains(&Output::StartVoting(Height::new(3))));
    }
}

#[test]
fn node_that_is_behind_takes_part_once_it_has_caught_up() {
    let mut world = World::four(0);
    world.stands(1, at(3));
    world.stands(2, at(2));
    world.answers(1, 1, 3);
    world.commits(1);
    world.commits(2);
    assert!(!world.takes_part());
    assert!(world.commits(3).contains(&Output::StartVoting(Height::new(1))));
}

/// With an earlier block, this node may still be far behind.
#[test]
fn only_the_last_block_of_a_peer_is_a_match() {
    let mut world = World::four(0);
    (1..4).for_each(|n| drop(world.stands_above(n, at(2))));
    world.answers(1, 1, 2);
    (1..=2).for_each(|height| drop(world.commits(height)));
    assert!(!world.takes_part());
    world.after(ASK_AGAIN, Input::Tick);
    let asked = world.after(TICK_EVERY, Input::Tick);
    let asked =
        asked.iter().filter(|one| matches!(one, Output::Synchronise { at: None, .. })).count();
    assert_eq!(asked, 3, "they are asked again as soon as there is nothing to fetch");
    (1..3).for_each(|n| drop(world.stands(n, at(2))));
    assert!(world.takes_part());
}

#[test]
fn lost_vote_log_node_votes_again_after_two_more_heights() {
    let mut world = World::new(4, ConsensusMode::Bft, Synchronise::Quorum, VoteRecord::Lost, 0);
    (1..4).for_each(|n| drop(world.input(Input::Connected(node(n)))));
    world.stands(1, at(7));
    world.stands(2, at(5));
    assert!(!world.takes_part());
    let from = |outputs: &[Output]| outputs.iter().any(|one| matches!(one, Output::VoteFrom(_)));
    assert!(!from(&world.stands(3, at(0))));
    (1..=6)
        .for_each(|height| assert!(!from(&world.commits(height)), "one of them had a block more"));
    let outputs = world.commits(7);
    assert!(outputs.contains(&Output::VoteFrom(Height::new(10))), "{outputs:?}");
    assert!(world.takes_part());
    world.stands(2, at(7));
    assert_eq!(world.stands(1, at(7)), [], "said once");
}

/// Former validators do not count, because others may have decided without them. Neither does a
/// peer that does not show its last block.
#[test]
fn lost_vote_log_only_the_latest_validators_count() {
    let mut world = World::new(4, ConsensusMode::Bft, Synchronise::Quorum, VoteRecord::Lost, 0);
    let voter = |n: u8| Validator {
        identity: node(n),
        key: SecretKey::from_bytes(&[n + 1; 32]).unwrap().public_key(),
    };
    let others = ValidatorSet::new(ConsensusMode::Bft, [0, 4, 5, 6].map(voter).to_vec());
    (1..7).for_each(|n| drop(world.input(Input::Connected(node(n)))));
    world.input(Input::ValidatorSet {
        next: world.core.settings.validators.clone(),
        coming: others,
    });
    world.commits(1);
    let abstains =
        |world: &World| matches!(world.core.participation(), Participation::Abstains { .. });
    (1..4).for_each(|n| drop(world.stands(n, at(1))));
    assert!(abstains(&world), "they vote no more");
    (4..7).for_each(|n| drop(world.stands_above(n, at(1))));
    assert!(abstains(&world), "that is not where they stand");
    world.stands(4, at(1));
    world.stands(5, at(1));
    assert!(abstains(&world));
    assert!(world.stands(6, at(1)).contains(&Output::VoteFrom(Height::new(4))));
}

#[test]
fn lost_vote_log_node_never_votes_if_others_cannot_decide() {
    for (nodes, mode) in
        [(4, ConsensusMode::FullConsent), (3, ConsensusMode::Bft), (1, ConsensusMode::Bft)]
    {
        let mut world = World::new(nodes, mode, Synchronise::Any, VoteRecord::Lost, 0);
        for n in 1..nodes {
            world.input(Input::Connected(node(n)));
            world.stands(n, at(0));
        }
        assert!(
            !world.takes_part()
                && !world.input(Input::Tick).iter().any(|one| matches!(one, Output::VoteFrom(_)))
        );
    }
}

#[test]
fn fork_is_a_certified_block_that_this_chain_does_not_have() {
    let mut world = World::four(5);
    let fork = |n, place| Output::Fork { peer: node(n), place };
    assert_eq!(world.stands(1, other(4))[0], fork(1, other(4)));
    world.stands(2, at(5));
    world.stands(3, at(5));
    assert!(!world.takes_part(), "never again");
    // The peer proves the block before this node reaches its height.
    let mut world = World::four(5);
    world.stands(1, other(6));
    assert!(world.commits(6).contains(&fork(1, other(6))));
}

#[test]
fn fork_must_be_proven_by_the_peer_that_claims_it() {
    let mut world = World::four(5);
    world.now += ASK_AGAIN;
    let ask = Output::Synchronise { peer: node(1), at: Some(Height::new(4)) };
    assert_eq!(world.claims(1, other(4)), [ask]);
    assert_eq!(world.claims(2, at(4)), []);
    world.stands(2, at(8));
    world.answers(2, 6, 3);
    let outputs = world.refuses(2, true);
    assert!(
        outputs.contains(&Output::Synchronise { peer: node(2), at: Some(Height::new(5)) }),
        "{outputs:?}"
    );
}

#[test]
fn rebroadcast_follows_when_a_validator_connects() {
    let record = VoteRecord::Kept(Height::new(1));
    let mut world = World::new(4, ConsensusMode::Bft, Synchronise::Quorum, record, 0);
    let quorum_restored = |outputs: &[Output]| {
        outputs.iter().find_map(|one| match one {
            Output::Rebroadcast { quorum_restored } => Some(*quorum_restored),
            _ => None,
        })
    };
    assert_eq!(quorum_restored(&world.input(Input::Connected(node(1)))), Some(false));
    assert_eq!(quorum_restored(&world.input(Input::Connected(node(2)))), Some(true));
    assert_eq!(quorum_restored(&world.input(Input::Connected(node(3)))), Some(false));
    assert_eq!(
        quorum_restored(&world.input(Input::Connected("node9@Org".parse().unwrap()))),
        None,
        "no voter"
    );
    world.input(Input::Gone(node(1)));
    world.input(Input::Gone(node(2)));
    assert_eq!(
        quorum_restored(&world.input(Input::Connected(node(2)))),
        None,
        "it heard a moment ago"
    );
    assert_eq!(quorum_restored(&world.input(Input::Connected(node(2)))), None);
    assert_eq!(
        quorum_restored(&world.after(REBROADCAST_INTERVAL, Input::Tick)),
        Some(true),
        "and does again in time"
    );
    assert_eq!(quorum_restored(&world.after(REBROADCAST_INTERVAL, Input::Tick)), None, "once");
}

#[test]
fn fork_is_found_when_the_chain_reaches_a_proven_block() {
    let mut world = World::four(5);
    world.stands(1, at(5));
    world.stands(1, other(7));
    world.commits(6);
    let fork = Output::Fork { peer: node(1), place: other(7) };
    assert!(world.commits(7).contains(&fork));
}

#[test]
fn genesis_is_no_match_for_a_node_with_blocks() {
    let mut world = World::four(5);
    (1..4).for_each(|n| drop(world.stands(n, at(0))));
    assert!(!world.takes_part());
    (1..3).for_each(|n| drop(world.stands(n, at(1))));
    assert!(world.takes_part());
}

#[test]
fn large_network_hears_a_new_head_as_soon_and_an_old_one_less_often() {
    let mut world = World::new(
        32,
        ConsensusMode::Bft,
        Synchronise::Quorum,
        VoteRecord::Kept(Height::new(1)),
        0,
    );
    (1..32).for_each(|n| drop(world.input(Input::Connected(node(n)))));
    let sends =
        |world: &mut World| world.after(TICK_EVERY, Input::Tick).contains(&Output::BroadcastAlive);
    assert_eq!((0..33).filter(|_| sends(&mut world)).count(), 5);
    world.input(Input::Committed(at(1)));
    assert_eq!([sends(&mut world), sends(&mut world)], [false, true]);
}

#[test]
fn alive_is_sent_and_peers_are_asked_regularly() {
    let mut world = World::four(0);
    let mut alive = 0;
    let mut asked = 0;
    for tick in 0..40 {
        let mut outputs = world.after(TICK_EVERY, Input::Tick);
        // All peers answer, but node 1 only at the last tick.
        let answer = |n: u8| tick == 39 || n > 1;
        (1..4).filter(|n| answer(*n)).for_each(|n| outputs.extend(world.stands(n, at(0))));
        alive += outputs.iter().filter(|one| **one == Output::BroadcastAlive).count();
        asked += outputs.iter().filter(|one| matches!(one, Output::Synchronise { .. })).count();
    }
    assert_eq!((alive, asked), (20, 2 * 2 + 10), "in ten seconds");
}

#[test]
fn height_of_others_is_proven_or_claimed_by_more_than_may_lie() {
    let mut world = World::four(0);
    assert_eq!(world.core.height_of_others(), Height::GENESIS);
    world.claims(1, at(900));
    world.claims(2, at(5));
    world.claims(3, at(4));
    assert_eq!(world.core.height_of_others(), Height::new(5), "one of four may lie");
    world.claims(3, at(800));
    assert_eq!(world.core.height_of_others(), Height::new(800));
    world.input(Input::Gone(node(3)));
    assert_eq!(world.core.height_of_others(), Height::new(5), "who is gone does not count");
    world.stands(2, at(7));
    assert_eq!(world.core.height_of_others(), Height::new(7), "one proof is enough");
}

#[test]
fn quorum_is_met_when_it_has_shown_blocks_that_are_here() {
    let mut world = World::four(5);
    world.stands(1, at(5));
    world.stands_above(2, at(5));
    world.stands(3, at(6));
    assert!(!world.core.has_met_quorum(), "two of them have more");
    world.commits(6);
    assert!(world.core.has_met_quorum());
}

#[test]
fn validator_is_away_without_a_session_or_while_it_claims_an_old_block() {
    let mut world = World::four(5);
    (1..4).for_each(|n| drop(world.claims(n, at(5))));
    world.input(Input::Gone(node(1)));
    world.commits(6);
    world.claims(2, at(6));
    for _ in 0..=BEHIND_TICKS {
        assert_eq!(world.core.absences(), [(node(1), Absence::Disconnected)].into());
        world.after(TICK_EVERY, Input::Tick);
    }
    assert_eq!(
        world.core.absences(),
        [(node(1), Absence::Disconnected), (node(3), Absence::Behind)].into()
    );
    world.claims(3, at(6));
    world.input(Input::Connected(node(1)));
    assert_eq!(world.core.absences(), [].into());
}

#[test]
fn validator_that_has_committed_what_it_fetched_asks_at_once_for_more() {
    let question = Output::Synchronise { peer: node(1), at: None };
    let mut world = World::four(0);
    world.stands(1, at(2));
    world.answers(1, 1, 2);
    assert!(!world.commits(1).contains(&question));
    assert!(world.commits(2).contains(&question));
    assert_eq!(world.stands(1, at(2)), [], "there is no more");
}
