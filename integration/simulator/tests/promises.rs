//! The simulator with fixed seeds, and tests of the simulator itself.

mod findings;
mod replay;
mod stores;

use std::{
    fs,
    path::{Path, PathBuf},
};

use minidlt_protocol::types::RulesVersion;
use minidlt_simulator::{
    feature::Feature,
    generator::OLDEST_RULES,
    history::{Action, History, Request, Transaction},
    model::{Org, Role},
    search::Search,
    shrink::shrink,
    simulation::Simulation,
    violation::Promise,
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
        panic!("seed {seed}:\n{}", shrink(simulation, &failure));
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
        let mut history = saved(file);
        for rules in history.setup.rules..=RulesVersion::LATEST.get() {
            history.setup.rules = rules;
            replay(&history);
        }
    }
}

#[test]
fn attacks_break_no_promise_whenever_the_newest_rules_are_adopted() {
    let latest = RulesVersion::LATEST.get();
    let adoption = Transaction::new(Org::Bank.member(Role::Admin), Request::AdoptRules(latest));

    for file in files("histories/attacks", "json") {
        println!("{}", file.display());
        let attack = saved(file);
        for position in 0..attack.actions.len() {
            let mut history = attack.clone();
            history.setup.rules = OLDEST_RULES;
            history.actions.insert(position, Action::Submit(adoption.clone()));

            // Later, the attack may have stopped a validator or removed the author.
            let simulation = replay(&history);
            assert!(position > 0 || simulation.model.rules == latest, "{simulation}");
        }
    }
}

/// No checker asks why a sheet is refused, so the history alone would not show it.
#[test]
fn row_with_an_owner_amends_one_of_two_namesakes_with_the_same_holders() {
    let simulation = replay(&saved("histories/row-with-an-owner-tells-namesakes-apart.json"));
    assert!(simulation.outcomes.iter().all(|outcome| outcome.result.is_ok()), "{simulation}");
}

/// Replays a history with checkers that take its dishonest nodes for honest ones.
fn replay_with_trust(history: &History) -> Simulation {
    let mut history = history.clone();
    history.setup.trusted = history.setup.dishonest.clone();
    Simulation::replay(&history).unwrap()
}

#[test]
#[ignore = "ci"]
fn failure_repeats_from_its_seed_and_shrinks_to_a_short_story() {
    let with = vec![Feature::Dishonesty, Feature::Privacy];
    let mut search = Search { with, ..Search::default() };
    let mut run_with_trust = |seed| replay_with_trust(&run(&mut search, seed).history);
    let breaks_consent = |simulation: &Simulation| {
        simulation.failure().is_some_and(|failure| failure.promise == Promise::Consent)
    };

    let mut runs = (1..100).map(|seed| (seed, run_with_trust(seed)));
    let (seed, first) = runs.find(|(_, simulation)| breaks_consent(simulation)).unwrap();
    for again in [run_with_trust(seed), Simulation::replay(&first.history).unwrap()] {
        assert_eq!(again.to_string(), first.to_string());
        assert_eq!(again.world.network.chain.head, first.world.network.chain.head);
    }

    let violation = first.failure().cloned().unwrap();
    let shortest = shrink(first, &violation);
    assert!(shortest.history.actions.len() <= 5, "{shortest}");
    let ending = format!("Broken promise: Consent: {}", violation.summary);
    assert!(shortest.to_string().contains(&ending), "{shortest}");
}

#[test]
fn replay_repeats_the_history_of_a_seed() {
    let first = run(&mut Search::default(), 1);
    let again = replay(&first.history);
    assert_eq!(again.to_string(), first.to_string());
    assert_eq!(again.world.network.chain.head, first.world.network.chain.head);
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
    let simulation = Simulation::replay(&saved("tests/trusted-keeper.json")).unwrap();
    assert!(simulation.failure().is_some(), "{simulation}");
    let story = simulation.to_string();
    assert!(include_str!("../README.md").contains(&story), "{story}");
}
