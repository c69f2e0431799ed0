//! The simulator, on the types of the shipped examples and of the manual's recipes.

use std::{fs, path::Path};

use minidlt_application::{Mistakes, scenario};
use minidlt_integration::{figures::size, root};
use minidlt_protocol::types::Timestamp;
use minidlt_simulator::examples::Example;

use crate::manual::{marked, type_at};

/// The first day of 2030, for a scenario that names no start.
const START: Timestamp = Timestamp::from_millis(1_893_456_000_000);

fn vary_scenarios(folder: &Path) {
    let scenarios = scenario::read_all(folder, &mut Mistakes::default()).expect("a valid folder");
    let mut accepted = 0;

    for scenario in scenarios {
        let mut network = scenario.network_in_memory(START).expect("a network");
        scenario.run(&mut network).expect("the scenario runs");
        let example = Example::new(&network).expect("its records");

        for seed in 0..size(2, 200) as u64 {
            let trial = example.run(seed);
            assert!(trial.violation.is_none(), "{}, seed {seed}:\n{trial}", folder.display());
            accepted += trial.accepted_variations();
        }
    }

    println!("{}: {accepted} variations were accepted", folder.display());
    assert!(accepted > 0);
}

#[test]
#[ignore = "ci"]
fn variations_of_the_examples_keep_the_promises() {
    for entry in fs::read_dir(root().join("node/samples")).expect("the examples") {
        let folder = entry.expect("an entry").path();
        if folder.join(scenario::SCENARIOS_FOLDER).exists() {
            vary_scenarios(&folder);
        }
    }
}

#[test]
#[ignore = "ci"]
fn variations_of_the_recipes_keep_the_promises() {
    let directory = tempfile::tempdir().expect("a directory");
    let mark = "<!-- run by integration/tests/applications.rs: recipes -->";
    type_at(directory.path(), &marked("node/docs/build/recipes.md", mark, &[]));

    vary_scenarios(&directory.path().join("recipes"));
}
