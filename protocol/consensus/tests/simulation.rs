//! Simulates networks of consensus cores with many kinds of faults. `simulation/world.rs` runs them
//! in virtual time; `simulation/checker.rs` checks what must always hold.
//!
//! `MINIDLT_SEED=n` runs one seed again. `MINIDLT_SEEDS=n` sets the number of seeds, for longer
//! runs.

use minidlt_core::{
    types::{Hash, Height, Round},
    vote::{
        Certificate, CommitSignature,
        ConsensusMode::{self, Bft, FullConsent},
    },
};

#[path = "simulation/mod.rs"]
mod simulation;

use simulation::{
    checker::{Checker, Violation},
    plan::{Plan, Shell, Spell, SpellKind},
    validators::{
        Change::{self, Add, Rekey, Remove},
        validators,
    },
    world::{Block, NETWORK, Report, identity, key, run},
};

/// A few for each scenario. The long run has thousands.
const SEEDS: u64 = 48;
/// With this many seeds, rare events must happen at least once.
const MANY: u64 = 2_000;

fn number(name: &str) -> Option<u64> {
    std::env::var(name).ok().and_then(|text| text.parse().ok())
}

/// This test's share of the seeds. `of` tests together run all of them.
fn seeds(of: u64) -> Vec<u64> {
    match number("MINIDLT_SEED") {
        Some(seed) => vec![seed],
        None => (0..number("MINIDLT_SEEDS").unwrap_or(SEEDS).div_ceil(of)).collect(),
    }
}

fn are_few() -> bool {
    number("MINIDLT_SEED").is_some() || number("MINIDLT_SEEDS").unwrap_or(SEEDS) < MANY
}

/// Runs all seeds and adds up their reports. A violation fails the test and names its seed.
fn all(name: &str, seeds: &[u64], plan: impl Fn(u64) -> Plan) -> Report {
    let mut sum = Report::default();
    for seed in seeds {
        let report = run(plan(*seed));
        assert!(
            report.violations.is_empty(),
            "{name}: MINIDLT_SEED={seed}: {:#?}",
            report.violations
        );
        add(&mut sum, report);
    }
    println!("{name}: {} seeds, {sum:?}", seeds.len());
    sum
}

fn add(sum: &mut Report, report: Report) {
    sum.heights += report.heights;
    sum.last_round = sum.last_round.max(report.last_round);
    sum.crashes += report.crashes;
    sum.sent += report.sent;
    sum.refused_inputs += report.refused_inputs;
    sum.rejected_messages += report.rejected_messages;
    sum.abstentions += report.abstentions;
    sum.accusations += report.accusations;
    sum.caught_up += report.caught_up;
    sum.blamed += report.blamed;
    sum.wiped += report.wiped;
    sum.lost_chains += report.lost_chains;
    sum.healed_in = sum.healed_in.max(report.healed_in);
    sum.replays += report.replays;
    sum.unknown_voters += report.unknown_voters;
    sum.changed += report.changed;
    sum.ended_at = sum.ended_at.max(report.ended_at);
    sum.trace = sum.trace.rotate_left(1) ^ report.trace;
    sum.violations.extend(report.violations);
}

#[test]
fn calm_network_decides_in_the_first_round() {
    for mode in [Bft, FullConsent] {
        for nodes in [1, 2, 3, 4, 7] {
            let report = all("calm", &[1, 2], |seed| Plan::calm(seed, nodes, mode));
            assert_eq!(report.last_round, 0, "{nodes} nodes, {mode:?}");
        }
    }
}

#[test]
fn same_seed_gives_the_same_run() {
    let plan = || Plan { byzantine: 1, ..Plan::rough(42, 4, Bft) };
    assert_eq!(run(plan()), run(plan()));
}

#[test]
#[ignore = "ci"]
fn bft_survives_crashes_and_loss() {
    for nodes in [1, 2, 4, 7] {
        let report = all("bft, crashes", &seeds(12), |seed| Plan::rough(seed, nodes, Bft));
        assert!(are_few() || report.crashes > 0);
    }
}

#[test]
#[ignore = "ci"]
fn full_consent_survives_crashes_and_loss() {
    for nodes in [1, 2, 4, 7] {
        let report =
            all("full consent, crashes", &seeds(12), |seed| Plan::rough(seed, nodes, FullConsent));
        assert!(are_few() || report.crashes > 0);
    }
}

#[test]
#[ignore = "ci"]
fn bft_survives_byzantine_nodes() {
    for (nodes, byzantine) in [(4, 1), (7, 2)] {
        let report = all("bft, Byzantine nodes", &seeds(6), |seed| Plan {
            byzantine,
            ..Plan::rough(seed, nodes, Bft)
        });
        assert!(are_few() || report.accusations > 0);
    }
}

#[test]
#[ignore = "ci"]
fn bft_survives_liars_who_come_and_go() {
    for (nodes, byzantine) in [(4, 1), (7, 2)] {
        let plan = |seed| Plan { byzantine, flapping: true, ..Plan::rough(seed, nodes, Bft) };
        all("bft, liars who come and go", &seeds(12), plan);
    }
}

/// A validator that is switched off is seen to be gone. One that does not sign is waited for once.
#[test]
#[ignore = "ci"]
fn missing_validator_costs_no_timeout_and_proposes_again_when_it_is_back() {
    for kind in [SpellKind::Absent, SpellKind::SignerRefuses] {
        for seed in seeds(30) {
            let plan = Plan { heights_after: 30, ..spell(seed, Bft, kind) };
            let Spell { node, from, until, .. } = plan.spell.unwrap();
            let Report { blocks, violations, .. } = run(plan);
            assert_eq!(violations, [], "{kind:?}: MINIDLT_SEED={seed}");
            let times: Vec<_> = blocks
                .iter()
                .map(|(at, _)| *at)
                .filter(|at| (from + 1_500..until).contains(at))
                .collect();
            let longest = times.windows(2).map(|pair| pair[1] - pair[0]).max();
            assert!(
                longest.is_some_and(|longest| longest < 300),
                "{kind:?}: MINIDLT_SEED={seed}: {longest:?} ms"
            );
            let is_back = blocks.iter().any(|(at, proposer)| *at > until && *proposer == node);
            assert!(is_back, "{kind:?}: MINIDLT_SEED={seed}: {blocks:?}");
        }
    }
}

#[test]
fn full_consent_stops_without_one_validator_and_continues_with_it() {
    for kind in [SpellKind::Absent, SpellKind::SignerRefuses, SpellKind::Objects] {
        all("full consent, halted", &seeds(30), |seed| spell(seed, FullConsent, kind));
    }
}

#[test]
#[ignore = "ci"]
fn bft_continues_without_one_validator() {
    for kind in [SpellKind::Absent, SpellKind::SignerRefuses, SpellKind::Objects] {
        all("bft, one missing", &seeds(30), |seed| spell(seed, Bft, kind));
    }
}

fn spell(seed: u64, mode: ConsensusMode, kind: SpellKind) -> Plan {
    let node = (seed % 4) as usize;
    Plan {
        spell: Some(Spell { node, from: 1_000, until: 9_000, kind }),
        ..Plan::calm(seed, 4, mode)
    }
}

/// A tenth of all messages is lost for a minute. All nodes must decide blocks in that time. The
/// library alone would get stuck.
#[test]
#[ignore = "ci"]
fn lossy_network_keeps_deciding() {
    for (nodes, mode) in [(4, Bft), (7, Bft), (4, FullConsent)] {
        let lossy = Plan {
            faults_until: 60_000,
            drop_permille: 100,
            heights_amid: 15,
            ..Plan::calm(0, nodes, mode)
        };
        all("a tenth lost", &seeds(100), |seed| Plan { seed, ..lossy.clone() });
    }
}

/// A node that lost its disk, with its vote log, comes back and must not equivocate. If the network
/// tolerates one fault and also has a Byzantine node, the others may have to wait for that one, so
/// no progress is required there.
#[test]
#[ignore = "ci"]
fn lost_disk_never_leads_to_equivocation() {
    for (nodes, byzantine, heights_after) in [(4, 0, 3), (4, 1, 0), (7, 1, 3)] {
        let plan =
            |seed| Plan { byzantine, wipes: 3, heights_after, ..Plan::rough(seed, nodes, Bft) };
        let report = all("bft, lost disks", &seeds(6), plan);
        assert!(are_few() || report.wiped > 0);
    }
}

/// A node lost its chain but kept its vote log. It fetches blocks up to the height of the log, and
/// must keep its lock there.
#[test]
fn lost_chain_with_kept_vote_log_never_leads_to_equivocation() {
    for (byzantine, heights_after) in [(0, 3), (1, 0)] {
        let plan = |seed| Plan {
            byzantine,
            wipes: 3,
            keeps_log: true,
            heights_after,
            ..Plan::rough(seed, 4, Bft)
        };
        let report = all("bft, lost chains", &seeds(12), plan);
        assert!(are_few() || report.lost_chains > 0);
    }
}

#[test]
#[ignore = "ci"]
fn checker_finds_a_driver_that_trusts_an_empty_disk() {
    let mut sum = Report::default();
    let plan = |seed| Plan { wipes: 3, shell: Shell::TrustsEmptyDisk, ..Plan::rough(seed, 4, Bft) };
    (0..40).for_each(|seed| add(&mut sum, run(plan(seed))));
    println!("{} disks lost, {} double votes", sum.wiped, double_votes(&sum));
    assert!(double_votes(&sum) > 0);
}

/// The first `first_voters` nodes are validators until blocks carry these changes.
fn changed(first_voters: usize, changes: &[Vec<Change>], plan: Plan) -> Plan {
    let heights_after = 5 * changes.len() as u64 + 16;
    Plan { first_voters, changes: changes.to_vec(), heights_after, ..plan }
}

/// Runs these changes in a calm network, and in one with lost messages, partitions and crashes.
/// Nodes that are not validators must follow the chain.
fn changing(name: &str, (nodes, first): (usize, usize), changes: &[Vec<Change>]) {
    for mode in [Bft, FullConsent] {
        let few = seeds(500);
        let many = seeds(25);
        let calm = all(name, &few, |seed| changed(first, changes, Plan::calm(seed, nodes, mode)));
        let rough =
            all(name, &many, |seed| changed(first, changes, Plan::rough(seed, nodes, mode)));
        assert_eq!(
            calm.changed + rough.changed,
            changes.len() * (few.len() + many.len()),
            "{name}: all came"
        );
        assert!(are_few() || rough.crashes > 0, "{name}");
        // With full consent, no validator is more than one height behind.
        assert!(
            are_few() || mode == FullConsent || rough.unknown_voters > 0,
            "{name}: nobody was far behind"
        );
    }
}

#[test]
#[ignore = "ci"]
fn validators_grow_from_four_to_seven() {
    changing("growing", (7, 4), &[vec![Add(4)], vec![Add(5)], vec![Add(6)]]);
    changing("growing at once", (7, 4), &[vec![Add(4), Add(5), Add(6)]]);
    changing("growing from one", (4, 1), &[vec![Add(1)], vec![Add(2)], vec![Add(3)]]);
}

#[test]
#[ignore = "ci"]
fn validators_shrink_from_seven_to_four() {
    changing("shrinking", (7, 7), &[vec![Remove(0)], vec![Remove(6)], vec![Remove(3)]]);
    changing("shrinking at once", (7, 7), &[vec![Remove(0), Remove(6), Remove(3)]]);
}

#[test]
#[ignore = "ci"]
fn validators_are_all_replaced() {
    let one_by_one: Vec<_> = (0..4).flat_map(|i| [vec![Add(i + 4)], vec![Remove(i)]]).collect();
    changing("replaced", (8, 4), &one_by_one);
    let in_pairs: Vec<_> = (0..4).map(|i| vec![Add(i + 4), Remove(i)]).collect();
    changing("replaced in pairs", (8, 4), &in_pairs);
    changing("replaced at once", (8, 4), &[in_pairs.concat()]);
}

#[test]
#[ignore = "ci"]
fn validators_change_their_keys() {
    let one_by_one: Vec<_> = (0..8).map(|i| vec![Rekey(i % 4)]).collect();
    changing("keys changed", (4, 4), &one_by_one);
    changing("keys changed at once", (4, 4), &[one_by_one[..4].concat(), one_by_one[..4].concat()]);
}

/// A validator that is removed and added again must still not equivocate.
#[test]
#[ignore = "ci"]
fn validator_leaves_and_comes_back() {
    let changes: Vec<_> = (0..4).flat_map(|i| [vec![Remove(i)], vec![Add(i)]]).collect();
    changing("back again", (4, 4), &changes);
}

/// This is safe only because the node counts just the latest validator set that its chain
/// determines. Former validators may be behind, and know nothing about the heights in which this
/// node voted.
#[test]
#[ignore = "ci"]
fn lost_disk_during_validator_changes_never_leads_to_equivocation() {
    let one_by_one: Vec<_> = (0..4).flat_map(|i| [vec![Add(i + 4)], vec![Remove(i)]]).collect();
    let in_pairs: Vec<_> = (0..4).map(|i| vec![Add(i + 4), Remove(i)]).collect();
    for changes in [one_by_one, in_pairs.clone(), vec![in_pairs.concat()]] {
        let plan = |seed| Plan { wipes: 3, ..changed(4, &changes, Plan::rough(seed, 8, Bft)) };
        let report = all("changes, lost disks", &seeds(12), plan);
        assert!(are_few() || report.wiped > 0);
    }
}

/// One of the first validators lies, and is never removed.
#[test]
#[ignore = "ci"]
fn validators_change_beside_a_byzantine_node() {
    for (first, changes) in [(4, [Add(4), Add(5), Add(6)]), (7, [Remove(4), Remove(5), Remove(6)])]
    {
        let changes = changes.map(|change| vec![change]);
        let plan =
            |seed| Plan { byzantine: 1, ..changed(first, &changes, Plan::rough(seed, 7, Bft)) };
        let report = all("changes beside a Byzantine node", &seeds(25), plan);
        assert!(are_few() || report.accusations > 0);
    }
}

#[test]
fn checker_finds_a_driver_that_keeps_the_first_validators() {
    let changes = [(0..4).map(Rekey).collect::<Vec<_>>()];
    let shell = Shell::KeepsFirstVoters;
    let report = run(Plan { shell, ..changed(4, &changes, Plan::calm(1, 4, Bft)) });
    let strange = |one: &Violation| matches!(one, Violation::NotAValidator { .. });
    assert!(report.violations.iter().any(strange), "{:?}", report.violations);
}

/// Tests the checker: it must find drivers that are wrong in the two ways that matter.
#[test]
#[ignore = "ci"]
fn checker_finds_a_driver_that_loses_its_vote_log() {
    for shell in [Shell::SkipsSync, Shell::ForgetsAll] {
        let sum = wrong(shell);
        assert!(double_votes(&sum) > 0, "{shell:?} was not caught");
    }
}

/// No run above forks. So this test shows a fork to the checker: half of the validators signed both
/// blocks.
#[test]
fn checker_finds_a_fork_and_an_invalid_block() {
    let first = (0..4).map(|node| (node, 0)).collect();
    let by = validators(Bft, &first);
    let mut checker = Checker::new(NETWORK, Bft, first);
    for (nonce, signers) in [(1, [0, 1, 2]), (2, [0, 1, 3])] {
        let height = Height::new(1);
        let previous = Hash::ZERO;
        let good = nonce == 1;
        let block = Block { height, proposer: 0, previous, nonce, good, changes: Vec::new() };
        let mut certificate =
            Certificate { height, round: Round::ZERO, block: block.hash(), signatures: vec![] };
        let digest = certificate.vote().statement(&NETWORK);
        let sign =
            |i: usize| CommitSignature { voter: identity(i), signature: key(i).sign(&digest) };
        certificate.signatures = signers.map(sign).to_vec();
        checker.committed(signers[2], previous, &block, &certificate, &by);
    }
    assert!(
        matches!(checker.violations[..], [Violation::InvalidBlock { .. }, Violation::Fork { .. }]),
        "{:?}",
        checker.violations
    );
}

/// A node that lost its vote log is faulty. Its signer still keeps it from equivocating.
#[test]
#[ignore = "ci"]
fn lost_vote_log_signer_with_own_record_prevents_equivocation() {
    let sum = wrong(Shell::ForgetsLog);
    assert_eq!(double_votes(&sum), 0);
    assert!(sum.abstentions > 0);
}

fn wrong(shell: Shell) -> Report {
    let mut sum = Report::default();
    (0..40).for_each(|seed| add(&mut sum, run(Plan { shell, ..Plan::rough(seed, 4, Bft) })));
    let crashes = sum.crashes;
    let refused = sum.abstentions;
    let twice = double_votes(&sum);
    println!("{shell:?}: {crashes} crashes, {twice} double votes, {refused} signatures refused");
    sum
}

fn double_votes(sum: &Report) -> usize {
    sum.violations.iter().filter(|one| matches!(one, Violation::DoubleVote { .. })).count()
}
