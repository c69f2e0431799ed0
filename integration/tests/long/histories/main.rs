//! The simulator's histories on real nodes. Each action runs in memory, under all checkers, and on
//! four processes, through the command line or a client library. A disagreement is a fault of the
//! product, or of the sandbox.
//!
//! | module | job |
//! |---|---|
//! | `selection`, `rehearsal` | which of the generator's actions are run, and which are left out |
//! | `lockstep` | performs each in both networks, and compares the verdicts |
//! | `requests`, `edits`, `delivery`, `libraries` | what users type |
//! | `operator` | kills, wiped disks and archives |
//! | `signals` | waits until the nodes are idle |
//! | `answers` | compares records, gaps and balances with the model |

mod answers;
mod delivery;
mod edits;
mod ids;
mod libraries;
mod lockstep;
mod network;
mod operator;
mod rehearsal;
mod requests;
mod selection;
mod signals;

use std::{
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    time::Instant,
};

use minidlt_integration::figures::knob;

use self::{lockstep::Lockstep, selection::Selection};

const ACTIONS: usize = 60;

#[test]
fn real_nodes_agree_with_the_simulator() {
    let first = knob("TEST_SEED", 1);
    let seeds = first..first + knob("TEST_HISTORIES", 20);
    let failed: Vec<_> =
        seeds.filter(|seed| catch_unwind(|| run_history(*seed)).is_err()).into_iter().collect();
    assert!(failed.is_empty(), "these seeds have failed: {failed:?}");
}

fn run_history(seed: u64) {
    let began = Instant::now();
    let mut selection = Selection::new(seed);
    let mut lockstep = Lockstep::new(&selection.setup());
    let outcome = catch_unwind(AssertUnwindSafe(|| {
        for _ in 0..ACTIONS {
            lockstep.perform(&selection.next(&lockstep.simulation));
        }
        lockstep.finish();
    }));
    if let Err(panic) = outcome {
        println!(
            "Seed {seed} fails. Repeat it with TEST_SEED={seed} TEST_HISTORIES=1.\n\n{}",
            lockstep.simulation
        );
        println!("Since the last action began:\n{}", lockstep.network.journal.borrow().join("\n"));
        // The cluster prints its nodes' logs when a panic drops it.
        resume_unwind(panic);
    }
    println!("Seed {seed} passes in {} s: {}", began.elapsed().as_secs(), lockstep.summary());
}
