//! Kills nodes at random moments: while they work, catch up or start.

use std::{thread::sleep, time::Duration};

use minidlt_integration::{Cluster, Load, Mode, Plan, Random, checker, figures, probe::ALL, until};

/// Longest time between two kills, and longest downtime of a node, in milliseconds.
const BETWEEN_MILLIS: usize = 1_500;
const AWAY_MILLIS: usize = 1_500;

#[test]
fn crashes_at_any_moment_lose_nothing_in_bft() {
    killed_at_random(Cluster::init(ALL.len(), Mode::Bft));
}

#[test]
fn crashes_at_any_moment_lose_nothing_in_full_consent() {
    killed_at_random(Cluster::init(ALL.len(), Mode::FullConsent));
}

#[test]
fn crashes_at_any_moment_lose_nothing_with_keys_in_tokens() {
    let cluster = Cluster::init(ALL.len(), Mode::Bft);
    cluster.use_tokens(&["p256", "secp256k1", "ed25519"], 5);
    killed_at_random(cluster);
}

fn killed_at_random(mut cluster: Cluster) {
    let kills = figures::knob("TEST_SIGKILLS", 10);
    let mut random = Random::seeded();
    cluster.start_all();
    let load = Load::start(&cluster, Plan::default());
    until("the load is being committed", || load.known() > 0);
    let mut killed = 0;
    let mut round = 0;
    while killed < kills {
        round += 1;
        sleep(Duration::from_millis(random.below(BETWEEN_MILLIS) as u64));
        let victims = victims(round, &mut random);
        victims.iter().for_each(|i| cluster.kill_node(*i));
        killed += victims.len() as u64;
        if random.below(2) == 0 {
            sleep(Duration::from_millis(random.below(AWAY_MILLIS) as u64));
        }
        victims.iter().for_each(|i| cluster.start_node(*i));
        // Otherwise the next kill may come while the node starts.
        if random.below(3) > 0 {
            victims.iter().for_each(|i| cluster.wait_ready(*i));
        }
    }
    ALL.iter().for_each(|i| cluster.wait_ready(*i));
    let known = load.known();
    until("the load is being committed again", || load.known() > known);
    let verdict = checker::check(&mut cluster, &load.finish());
    figures::count("sigkills", killed);
    assert!(verdict.acknowledged > 0, "{verdict:?}");
}

/// Selects one node, sometimes two, sometimes all.
fn victims(round: usize, random: &mut Random) -> Vec<usize> {
    let first = random.below(ALL.len());
    match round % 5 {
        2 => vec![first, (first + 1 + random.below(ALL.len() - 1)) % ALL.len()],
        4 => ALL.to_vec(),
        _ => vec![first],
    }
}
