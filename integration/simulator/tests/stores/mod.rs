//! The real vault, both indexes and the private books follow random histories, with kills, damage
//! and older files. A *twin*, which is a node of the sandbox, gets the same blocks, contents and
//! losses. Both must then give the same answers.
//!
//! Left out are recoveries of the network, the files of attachments, quotas, and damage to the
//! ledger. A kill comes between two calls, and loses no write, as a power failure would.

mod answers;
mod faults;
mod pair;
mod real;

use std::{env, error::Error};

use fastrand::Rng;
use minidlt_simulator::{
    feature::Feature, generator::Generator, history::Action, search::ACTIONS,
    simulation::Simulation,
};

use self::pair::Pair;

type Result<T = ()> = std::result::Result<T, Box<dyn Error>>;

/// So many nodes of each history get real stores.
const NODES: usize = 2;

/// All that reaches the vault. Private records without a key have terms if time passes.
const FEATURES: [Feature; 6] = [
    Feature::Deadlines,
    Feature::Hosting,
    Feature::Losses,
    Feature::Privacy,
    Feature::Purges,
    Feature::Shares,
];

/// `TEST_SEED` and `TEST_SEEDS` choose other histories.
#[test]
fn real_stores_answer_as_those_of_the_sandbox() {
    let setting = |name| env::var(name).ok().map(|text| text.parse::<u64>().unwrap());
    let first = setting("TEST_SEED").unwrap_or(1);

    for seed in first..first + setting("TEST_SEEDS").unwrap_or(2) {
        run(seed);
    }
}

fn run(seed: u64) {
    let mut generator = Generator::new(seed, None);
    generator.features.extend(FEATURES);
    generator.features.remove(&Feature::Recovery);
    let mut simulation = Simulation::new(&generator.setup()).unwrap();

    let mut random = Rng::with_seed(seed);
    let network = &simulation.world.network;
    let honest = network.nodes.values().filter(|node| node.is_honest);
    let mut pairs = Vec::new();
    for node in random.choose_multiple(honest, NODES) {
        pairs.push(Pair::new(&node.identity, &network.chain, random.fork()).unwrap());
    }

    while simulation.outcomes.len() <= ACTIONS {
        let mut action = generator.action(&simulation.world, &simulation.model);
        if simulation.outcomes.len() == ACTIONS {
            // Then all terms have ended.
            action = Action::Wait { hours: 48 };
        }

        // The simulator tries some lies only in a copy of the world.
        if generator.branch_length(&action, &simulation.model).is_some() {
            continue;
        }
        simulation.perform(action.clone());
        assert!(simulation.failure().is_none(), "seed {seed}:\n{simulation}");

        let number = simulation.outcomes.len();
        println!("seed {seed}, action {number}: {action}");
        for pair in &mut pairs {
            if let Err(error) = pair.follow(&action, &simulation.world.network) {
                panic!("seed {seed}, action {number} ({action}), {}: {error}", pair.twin.identity);
            }
        }
    }
}
