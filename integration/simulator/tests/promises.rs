//! The simulator with fixed seeds, and tests of the simulator itself.

mod findings;

use std::{
    fs,
    path::{Path, PathBuf},
};

use clap::ValueEnum as _;
use minidlt_simulator::{
    feature::Feature,
    history::{Action, History, Request, Transaction},
    model::{Org, Role},
    search::Search,
    shrink::shrink,
    simulation::Simulation,
    violation::{FaultOfRules5, KnownFault},
};

const EVERYDAY_SEEDS: u64 = 150;

fn files(folder: &str, extension: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            found.extend(files(path.to_str().unwrap(), extension));
        } else if path.extension().is_some_and(|own| own == extension) {
            found.push(path);
        }
    }
    assert!(!found.is_empty(), "{folder} has no .{extension} files");
    found
}

fn run(search: &mut Search, seed: u64) -> Simulation {
    let simulation = search.run(seed).unwrap();
    if let Some(failure) = simulation.failure().cloned() {
        panic!("seed {seed}, with rules {:?}:\n{}", search.rules, shrink(simulation, &failure));
    }
    simulation
}

#[test]
fn fixed_seeds_keep_the_promises_and_reach_every_operation() {
    let mut search = Search::default();
    for seed in 1..=EVERYDAY_SEEDS {
        run(&mut search, seed);
    }
    println!("{}", search.coverage);
    let gaps = search.coverage.gaps();
    assert!(
        gaps.is_empty(),
        "teach the generator these, or say why it cannot reach them: {gaps:#?}"
    );
}

/// Rules 4 never change, so this tests the generator and the checkers.
#[test]
#[ignore = "long"]
fn random_search_finds_the_faults_of_rules_4() {
    let mut wanted = vec![
        KnownFault::MajorityBecomesIssuer,
        KnownFault::MajorityOpensEscrow,
        KnownFault::TypeChangeLocksReservation,
        KnownFault::PartyVetoesSettlement,
        KnownFault::PurgeWithoutHolder,
    ];
    let mut search = Search { rules: Some(4), ..Search::default() };
    for seed in 1..=1_000 {
        run(&mut search, seed);
        for fault in wanted.extract_if(.., |fault| search.known_faults.contains_key(fault)) {
            println!("{fault:?} takes {seed} seeds");
        }
        if wanted.is_empty() {
            return;
        }
    }
    panic!("not found: {wanted:?}");
}

fn saved(file: impl AsRef<Path>) -> History {
    let text =
        fs::read(&file).unwrap_or_else(|error| panic!("{}: {error}", file.as_ref().display()));
    serde_json::from_slice(&text).unwrap()
}

fn replay(history: &History) -> Simulation {
    let simulation = Simulation::replay(history).unwrap();
    assert!(simulation.failure().is_none(), "{simulation}");
    simulation
}

#[test]
fn saved_histories_keep_the_promises() {
    for file in files("histories", "json") {
        println!("{}", file.display());
        replay(&saved(file));
    }
}

/// No checker asks why a sheet is refused, so the history alone would not show it.
#[test]
fn row_with_an_owner_amends_one_of_two_namesakes_with_the_same_holders() {
    let simulation = replay(&saved("histories/row-with-an-owner-tells-namesakes-apart.json"));
    assert!(simulation.outcomes.iter().all(|outcome| outcome.result.is_ok()), "{simulation}");
}

/// So a repaired fault does not stay on the list.
#[test]
fn saved_histories_show_the_known_faults_under_rules_4() {
    for fault in KnownFault::value_variants() {
        let simulation = replay(&saved(format!("histories/known/{fault}.json")));
        assert_eq!(simulation.model.rules, 4, "{fault}");
        assert!(
            simulation.violations().iter().any(|found| found.fault == Some(*fault)),
            "{fault}:\n{simulation}"
        );
    }
}

#[test]
fn saved_faults_end_whenever_rules_5_are_adopted() {
    let adoption =
        Action::Submit(Transaction::new(Org::Bank.member(Role::Admin), Request::AdoptRules(5)));
    for fault in KnownFault::value_variants() {
        let original = saved(format!("histories/known/{fault}.json"));
        for position in 0..=original.actions.len() {
            let mut history = original.clone();
            history.actions.insert(position, adoption.clone());
            let simulation = replay(&history);
            if position == 0 {
                assert_eq!(simulation.model.rules, 5, "{simulation}");
                assert!(
                    simulation.violations().iter().all(|found| found.fault != Some(*fault)),
                    "{simulation}"
                );
            }
        }
    }
}

#[test]
fn faults_of_rules_5_end_whenever_rules_6_are_adopted() {
    let adoption =
        Action::Submit(Transaction::new(Org::Bank.member(Role::Admin), Request::AdoptRules(6)));
    for fault in FaultOfRules5::value_variants().iter().copied().map(KnownFault::from) {
        let shows_fault = |history: &History| {
            replay(history).violations().iter().any(|found| found.fault == Some(fault))
        };
        let original = saved(format!("histories/known/{fault}.json"));
        assert!(original.setup.rules == 5 && shows_fault(&original), "{fault}");

        for position in 0..original.actions.len() {
            let mut history = original.clone();
            history.actions.insert(position, adoption.clone());
            assert!(!shows_fault(&history) || position > 0, "{fault}");
        }
    }
}

/// Rules 5 never change either.
#[test]
#[ignore = "long"]
fn random_search_finds_the_faults_of_rules_5() {
    let mut wanted = FaultOfRules5::value_variants().to_vec();

    // An unchecked link is rare, so most actions are left to it and to the changes of types.
    let with = vec![Feature::References, Feature::TypeChanges];
    let without = vec![
        Feature::Administration,
        Feature::Collusion,
        Feature::Dishonesty,
        Feature::Intent,
        Feature::Privacy,
    ];
    let mut search = Search { rules: Some(5), with, without, ..Search::default() };
    for seed in 1..=1_000 {
        run(&mut search, seed);
        wanted.retain(|fault| !search.known_faults.contains_key(&KnownFault::from(*fault)));
        if wanted.is_empty() {
            return;
        }
    }
    panic!("not found: {wanted:?}");
}

#[test]
#[ignore = "ci"]
fn failure_repeats_from_its_seed_and_shrinks_to_a_short_story() {
    let mut search = Search { rules: Some(4), ..Search::default() };
    let veto = |simulation: &Simulation| {
        simulation
            .violations()
            .iter()
            .find(|found| found.fault == Some(KnownFault::PartyVetoesSettlement))
            .cloned()
    };
    let mut runs = (1..100).map(|seed| (seed, run(&mut search, seed)));
    let (seed, first) = runs.find(|(_, simulation)| veto(simulation).is_some()).unwrap();
    for again in [run(&mut search, seed), Simulation::replay(&first.history).unwrap()] {
        assert_eq!(again.to_string(), first.to_string());
        assert_eq!(again.world.network.chain.head, first.world.network.chain.head);
    }

    let violation = veto(&first).unwrap();
    let shortest = shrink(first, &violation);
    assert!(shortest.history.actions.len() <= 5, "{shortest}");
    assert!(
        shortest.to_string().contains("Broken promise: NoVeto: an agreed step is refused"),
        "{shortest}"
    );
}

#[test]
fn model_shares_no_code_with_the_ledger() {
    for file in files("src/model", "rs") {
        let source = fs::read_to_string(&file).unwrap();
        assert!(!source.contains("minidlt_") && !source.contains("world::"), "{}", file.display());
    }
}

#[test]
fn readme_shows_a_true_story() {
    let history =
        serde_json::from_str(include_str!("../histories/known/majority-becomes-issuer.json"))
            .unwrap();
    let story = Simulation::replay(&history).unwrap().to_string();
    assert!(include_str!("../README.md").contains(&story), "{story}");
}
