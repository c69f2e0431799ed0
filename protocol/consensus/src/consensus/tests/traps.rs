//! Traps of the consensus library, and what avoids each. A test fails if that is removed: one of
//! this file, unless another place is named.
//!
//! - After a restart, a node may vote differently: a fetched block can skip rounds, and is not in
//!   the log. So fetched blocks bypass the core, both guards learn the votes in the log, nothing is
//!   signed during replay, and the log is synced before anything is sent (also the simulation, and
//!   the Signer's tests).
//! - An effect that is answered with an error counts as done. So effects become outputs, and a
//!   failing disk ends the process (`disk` and `fault_points` in `integration`).
//! - A timeout does not name its height, and a cancelled one may be on its way. So `Timer` names
//!   it, and only timers that are set are accepted.
//! - Two bodies without a proposal keep the proposed block out. So a verdict is passed on only
//!   after a signed proposal, also during replay.
//! - Repeated and contradictory messages are logged and checked each time. So `admission` refuses
//!   them first.
//! - The queue for later heights takes unverified input, first come, first served. So it stays
//!   empty: the core refuses other heights, and the driver keeps some verified messages of each
//!   sender.
//! - Certificates that nobody asked for pile up. So only the answer to a request is accepted, and
//!   it bypasses the core (`sync/tests.rs`).
//! - Lost messages leave it stuck. So votes, proposal, polka and body are repeated, missing bodies
//!   are asked for again, and a node that is behind fetches blocks (also the simulation).
//! - Input before the first height, or during a restart, fails or is dropped. So a core is made at
//!   its height, and gets its log first (the simulation compares steps with a replay).
//! - Unverified input can reach a round without a proposer. So every round has one, also nil
//!   (`engine.rs`).
//! - A loosely checked certificate makes it panic, and the first round follows the last. So
//!   `ValidatorSet` counts quorums as the library does, each signer once, and rounds end at
//!   `LAST_ROUND` (also `engine.rs`).
//! - It hands out evidence only when the height ends. So `admission` reports it at once, also from
//!   certificates.
//! - The end of its log may be torn after a crash. The vote log recognises this (its tests in
//!   `actors/storage`).
//! - Full consent as "more than n - 1 of n" is met by all but one after a validator was added. So
//!   the threshold is "more than 999,999 of 1,000,000", and each height has a new core
//!   (`engine.rs`).
//! - With a target time, it reads the clock. So none is set (`single_validator_decides_alone`).

use super::*;

/// A certificate of nil votes by these nodes, which leads to this round or to the next one.
fn round_certificate(round: u32, reason: RoundReason, nodes: &[u8]) -> ConsensusMessage {
    let round = Round::new(round);
    let height = HEIGHT;
    let phase = match reason {
        RoundReason::Skip => Phase::Prevote,
        RoundReason::Precommit => Phase::Precommit,
    };
    let vote = |node: &u8| {
        let SignedVote { voter, signature, .. } =
            signed(*node, Vote { phase, height, round, block: None });
        RoundVote { voter, phase, block: None, signature }
    };
    ConsensusMessage::Round(RoundCertificate {
        height,
        round,
        reason,
        votes: nodes.iter().map(vote).collect(),
    })
}

fn accusations(outputs: &[Output]) -> usize {
    outputs.iter().filter(|output| matches!(output, Output::Equivocation(_))).count()
}

#[test]
fn lost_vote_log_is_replaced_by_own_votes_from_others() {
    let (mut bench, _) = Bench::new(1, ConsensusMode::Bft);
    bench.hear(vote(1, Phase::Prevote, 0, Some(block(1))));
    let outputs = bench.fire(0, TimerKind::Propose);
    assert!(sent(&outputs).is_empty(), "{outputs:?}");
    assert!(outputs.iter().any(|output| matches!(output, Output::Fault(Fault::Guard(_)))));
}

/// A block that others decided in a later round can lead to that round, but is not in the log. The
/// own votes of that round are in the log. They must also hold if the node reaches the round in
/// another way.
#[test]
fn vote_log_prevents_equivocation_in_a_round_reached_again() {
    let (mut bench, _) = Bench::new(3, ConsensusMode::Bft);
    bench.log = [Phase::Prevote, Phase::Precommit]
        .map(|phase| {
            LogEntry::Vote(signed(
                3,
                Vote { phase, height: HEIGHT, round: Round::new(1), block: None },
            ))
        })
        .to_vec();
    let (mut bench, _) = bench.restart();
    assert_eq!(bench.core.status().round, Round::ZERO);
    bench.hear(round_certificate(0, RoundReason::Precommit, &[0, 1, 2]));
    bench.fire(0, TimerKind::Precommit);
    let mut outputs = bench.propose(1, block(2), None);
    for node in [0, 1, 2] {
        outputs.extend(bench.hear(vote(node, Phase::Prevote, 1, Some(block(2)))));
    }
    assert_eq!(bench.core.status().round, Round::new(1));
    let votes = sent(&outputs)
        .into_iter()
        .filter(|wire| matches!(wire, ConsensusMessage::Vote(one) if one.voter == id(3)));
    assert_eq!(votes.collect::<Vec<_>>(), Vec::<&ConsensusMessage>::new());
    let kept = |output: &&Output| matches!(output, Output::Fault(Fault::Guard(_)));
    assert_eq!(outputs.iter().filter(kept).count(), 2, "{outputs:?}");
}

#[test]
fn replay_signs_nothing() {
    let (mut bench, _) = Bench::new(0, ConsensusMode::Bft);
    bench.step(Input::Built { round: Round::ZERO, block: block(1) });
    for node in [1, 2] {
        bench.hear(vote(node, Phase::Prevote, 0, Some(block(1))));
    }
    bench.signer.refuses = true;
    let (_, outputs) = bench.restart();
    assert_eq!(sent(&outputs).len(), 3, "proposal, prevote, precommit: {outputs:?}");
    assert!(
        !outputs.iter().any(|output| matches!(output, Output::Fault(_) | Output::Log(_))),
        "{outputs:?}"
    );
}

#[test]
fn stale_timeout_is_refused() {
    let (mut bench, _) = Bench::new(1, ConsensusMode::Bft);
    let stale = Timer { height: HEIGHT, round: Round::ZERO, kind: TimerKind::Precommit };
    refused(&bench.step(Input::Timeout(stale)), Refusal::StaleTimer(stale));
    let older = Timer { height: Height::new(3), round: Round::ZERO, kind: TimerKind::Propose };
    refused(&bench.step(Input::Timeout(older)), Refusal::StaleTimer(older));
    assert_eq!(sent(&bench.fire(0, TimerKind::Propose)), [&vote(1, Phase::Prevote, 0, None)]);
}

#[test]
fn body_without_proposal_does_not_block_the_proposed_one() {
    let (mut bench, _) = Bench::new(0, ConsensusMode::Bft);
    for n in 1..5 {
        // The node crashes after the entry of the body and before that of the proposal.
        let outputs = bench.step(Input::Built { round: Round::ZERO, block: block(n) });
        assert!(outputs.iter().any(|output| matches!(output, Output::Log(LogEntry::Body(_)))));
        bench.log.retain(|entry| matches!(entry, LogEntry::Body(_)));
        bench = bench.restart().0;
    }
    bench.step(Input::Built { round: Round::ZERO, block: block(9) });
    let before = bench.core.status();
    let (bench, outputs) = bench.restart();
    assert_eq!(bench.core.status(), before);
    assert!(!outputs.contains(&Output::NeedBlock { round: Round::ZERO }), "{outputs:?}");
}

#[test]
fn body_without_proposal_is_refused() {
    let (mut bench, _) = Bench::new(1, ConsensusMode::Bft);
    for n in 1..10 {
        refused(
            &bench.step(Input::Body { block: block(n), valid: true }),
            Refusal::NotProposed(block(n)),
        );
    }
    assert!(bench.log.is_empty());
    let outputs = bench.hear(proposal(0, block(1), None));
    assert!(outputs.contains(&Output::NeedBody {
        round: Round::ZERO,
        proposer: id(0),
        block: block(1)
    }));
    let outputs = bench.step(Input::Body { block: block(1), valid: false });
    assert_eq!(sent(&outputs), [&vote(1, Phase::Prevote, 0, None)]);
    refused(
        &bench.step(Input::Built { round: Round::ZERO, block: block(1) }),
        Refusal::NotAsked(Round::ZERO),
    );
}

#[test]
fn repeated_and_contradictory_messages_are_refused() {
    let (mut bench, _) = Bench::new(1, ConsensusMode::Bft);
    bench.hear(vote(2, Phase::Prevote, 0, Some(block(1))));
    let logged = bench.log.len();
    refused(&bench.hear(vote(2, Phase::Prevote, 0, Some(block(1)))), Refusal::Repeat);
    let mut accused = 0;
    for other in 2..200 {
        let outputs = bench.hear(vote(2, Phase::Prevote, 0, Some(block(other))));
        assert!(outputs.contains(&Output::Refused(Refusal::Contradiction(id(2)))));
        accused += accusations(&outputs);
    }
    assert_eq!((bench.log.len(), accused), (logged, 1));
    let mut wanted = 0;
    accused = 0;
    for n in 1..200 {
        let outputs = bench.hear(proposal(0, block(n), None));
        accused += accusations(&outputs);
        wanted += outputs.iter().filter(|output| matches!(output, Output::NeedBody { .. })).count();
        refused(&bench.hear(proposal(0, block(1), None)), Refusal::Repeat);
    }
    assert_eq!(
        (bench.log.len(), wanted, accused),
        (logged + PROPOSALS_PER_ROUND, PROPOSALS_PER_ROUND, 1)
    );
    let far = Round::new(ROUNDS_AHEAD + 1);
    let too_far = Refusal::TooFarAhead { round: far, current: Round::ZERO };
    refused(&bench.hear(vote(2, Phase::Prevote, far.get(), None)), too_far);
}

#[test]
fn verdict_on_body_is_taken_once_and_may_only_become_valid() {
    let (mut bench, _) = Bench::new(1, ConsensusMode::Bft);
    bench.hear(proposal(0, block(1), None));
    let mut taken = 0;
    for valid in [false, false, true, true, false] {
        for _ in 0..100 {
            let logged = bench.log.len();
            let outputs = bench.step(Input::Body { block: block(1), valid });
            if outputs != [Output::Refused(Refusal::Repeat)] {
                taken += 1;
                assert!(bench.log.len() > logged, "{outputs:?}");
            }
        }
    }
    assert_eq!(taken, 2, "once invalid, once valid");
}

#[test]
fn message_of_another_height_is_refused() {
    let (mut bench, _) = Bench::new(1, ConsensusMode::Bft);
    for height in [0, 3, 5, 6, u64::MAX].map(Height::new) {
        let round = Round::ZERO;
        let phase = Phase::Prevote;
        let block = block(1);
        let proposer = (height.get() % 4) as u8;
        let proposal = Proposal { height, round, polka_round: None, block };
        let signature = key(proposer).sign(&proposal.statement(&NETWORK));
        let votes =
            [0, 2, 3].map(|node| signed(node, Vote { phase, height, round, block: Some(block) }));
        let signatures = votes
            .iter()
            .map(|one| CommitSignature { voter: one.voter.clone(), signature: one.signature });
        let reasons = votes.iter().map(|one| {
            let voter = one.voter.clone();
            let signature = one.signature;
            RoundVote { voter, phase, block: Some(block), signature }
        });
        let messages = [
            ConsensusMessage::Proposal(SignedProposal {
                proposer: id(proposer),
                proposal,
                signature,
            }),
            ConsensusMessage::Polka(PolkaCertificate {
                height,
                round,
                block,
                signatures: signatures.collect(),
            }),
            ConsensusMessage::Round(RoundCertificate {
                height,
                round,
                reason: RoundReason::Skip,
                votes: reasons.collect(),
            }),
        ];
        for message in votes.map(ConsensusMessage::Vote).into_iter().chain(messages) {
            refused(&bench.hear(message), Refusal::OtherHeight(height));
        }
    }
    assert!(bench.log.is_empty());
}

#[test]
fn rebroadcast_repeats_messages_and_requests() {
    let body = Output::SendBody { round: Round::ZERO, block: block(1) };
    let (mut bench, _) = Bench::new(0, ConsensusMode::Bft);
    let outputs = bench.step(Input::Built { round: Round::ZERO, block: block(1) });
    let said = [proposal(0, block(1), None), vote(0, Phase::Prevote, 0, Some(block(1)))];
    assert!(
        said.iter().all(|one| sent(&outputs).contains(&one)) && outputs.contains(&body),
        "{outputs:?}"
    );
    let again = [
        bench.fire(0, TimerKind::Rebroadcast),
        bench.step(Input::Rebroadcast { quorum_restored: false }),
    ];
    for outputs in again {
        assert!(
            said.iter().all(|one| sent(&outputs).contains(&one)) && outputs.contains(&body),
            "{outputs:?}"
        );
    }

    let (mut bench, _) = Bench::new(1, ConsensusMode::Bft);
    let need = Output::NeedBody { round: Round::ZERO, proposer: id(0), block: block(1) };
    for message in [proposal(0, block(1), None), vote(2, Phase::Prevote, 0, Some(block(1)))] {
        bench.hear(message);
    }
    for outputs in [
        bench.fire(0, TimerKind::Rebroadcast),
        bench.step(Input::Rebroadcast { quorum_restored: false }),
    ] {
        assert!(outputs.contains(&need), "{outputs:?}");
    }
}

#[test]
fn rebroadcast_of_locked_block_has_polka_and_round_certificate() {
    let (mut bench, _) = Bench::new(1, ConsensusMode::Bft);
    bench.propose(0, block(1), None);
    for node in [0, 2] {
        bench.hear(vote(node, Phase::Prevote, 0, Some(block(1))));
    }
    for node in [0, 2] {
        bench.hear(vote(node, Phase::Precommit, 0, None));
    }
    let outputs = bench.fire(0, TimerKind::Precommit);
    let body = Output::SendBody { round: Round::new(1), block: block(1) };
    for outputs in [outputs, bench.fire(1, TimerKind::Rebroadcast)] {
        let sent = sent(&outputs);
        let polka = |wire: &&ConsensusMessage| {
            matches!(
                wire,
                ConsensusMessage::Polka(polka) if polka.block == block(1)
            )
        };
        let reason = |wire: &&ConsensusMessage| {
            matches!(
                wire,
                ConsensusMessage::Round(reason) if reason.reason == RoundReason::Precommit
            )
        };
        assert!(
            sent.contains(&&proposal(1, block(1), Some(0))) && sent.iter().any(polka),
            "{outputs:?}"
        );
        assert!(sent.iter().any(reason), "{outputs:?}");
        // A node that does not know the proposal yet drops the body.
        let at = |one: &Output| outputs.iter().position(|output| output == one);
        let proposed = at(&Output::Broadcast(proposal(1, block(1), Some(0))));
        assert!(proposed.is_some() && at(&body) > proposed, "{outputs:?}");
    }
}

#[test]
fn round_certificate_lets_a_node_skip_rounds_up_to_the_last() {
    let (mut bench, _) = Bench::new(3, ConsensusMode::Bft);
    let certificate = |round, nodes| round_certificate(round, RoundReason::Skip, nodes);
    bench.hear(certificate(500, &[0, 1]));
    assert_eq!(bench.core.status().round, Round::new(500));
    refused(&bench.hear(certificate(500, &[0, 2])), Refusal::Repeat);
    let (bench, _) = bench.restart();
    assert_eq!(bench.core.status().round, Round::new(500), "the votes in the log lead as far");
    let check = |wire: ConsensusMessage| wire.verify(&NETWORK, &bench.validators).map(|_| ());
    assert_eq!(
        check(certificate(u32::MAX, &[0, 1])),
        Err(ConsensusMessageError::AbsurdRound(Round::new(u32::MAX)))
    );
    assert_eq!(
        check(certificate(1, &[0])),
        Err(ConsensusMessageError::Count { count: 1, least: 2, most: 4 })
    );
    assert_eq!(check(certificate(1, &[0, 0])), Err(ConsensusMessageError::Twice(id(0))));
    assert_eq!(
        check(certificate(1, &[0, 1, 2, 3, 0])),
        Err(ConsensusMessageError::Count { count: 5, least: 2, most: 4 })
    );
    assert_eq!(check(certificate(1, &[0, 8])), Err(ConsensusMessageError::NotAValidator(id(8))));
    let ConsensusMessage::Round(mut prevotes) = certificate(1, &[0, 1, 2]) else { unreachable!() };
    prevotes.reason = RoundReason::Precommit;
    assert_eq!(
        check(ConsensusMessage::Round(prevotes)),
        Err(ConsensusMessageError::NotAPrecommit(id(0)))
    );
}

#[test]
fn last_round_has_no_successor() {
    let last = LAST_ROUND.get();
    let refusal = Refusal::LastRound(LAST_ROUND);
    let timeout = |output: &Output| {
        matches!(
            output,
            Output::Schedule(timer, _) if timer.kind == TimerKind::Precommit
        )
    };
    let precommits = || [0, 1, 2].map(|node| vote(node, Phase::Precommit, last, None)).to_vec();
    for messages in
        [precommits(), vec![round_certificate(last, RoundReason::Precommit, &[0, 1, 2])]]
    {
        let (mut bench, _) = Bench::new(3, ConsensusMode::Bft);
        bench.hear(round_certificate(last, RoundReason::Skip, &[0, 1]));
        let outputs: Vec<_> =
            messages.into_iter().flat_map(|message| bench.hear(message)).collect();
        assert!(outputs.iter().any(timeout), "{outputs:?}");
        refused(&bench.fire(last, TimerKind::Precommit), refusal.clone());
        assert_eq!(bench.core.status().round, LAST_ROUND);
    }
}

/// The library would report them only when the height ends.
#[test]
fn equivocation_in_certificates_is_reported_at_once() {
    let (mut bench, _) = Bench::new(1, ConsensusMode::Bft);
    bench.hear(ConsensusMessage::Polka(polka(0, block(1), &[0, 2, 3])));
    let accused = |outputs: &[Output]| {
        outputs.iter().find_map(|output| match output {
            Output::Equivocation(Equivocation::Votes { first, second }) => {
                Some((first.clone(), second.clone()))
            }
            _ => None,
        })
    };
    let prevote = |node, round, block| {
        signed(
            node,
            Vote { phase: Phase::Prevote, height: HEIGHT, round: Round::new(round), block },
        )
    };
    bench.hear(vote(2, Phase::Prevote, 1, Some(block(1))));
    let outputs = bench.hear(ConsensusMessage::Polka(polka(1, block(2), &[0, 2, 3])));
    assert_eq!(
        accused(&outputs),
        Some((prevote(2, 1, Some(block(1))), prevote(2, 1, Some(block(2)))))
    );
    bench.hear(vote(3, Phase::Prevote, 2, Some(block(1))));
    let outputs = bench.hear(round_certificate(2, RoundReason::Skip, &[0, 3]));
    assert_eq!(accused(&outputs), Some((prevote(3, 2, Some(block(1))), prevote(3, 2, None))));
}
