//! The settings of tests with random input: the seed, and how much to try.

use std::time::{SystemTime, UNIX_EPOCH};

use crate::random::Random;

/// Returns random numbers from the seed `TEST_SEED`, or else from the time. Prints the seed.
pub fn random() -> Random {
    let seed = match std::env::var("TEST_SEED") {
        Ok(text) => text.parse().expect("TEST_SEED is a number"),
        Err(_) => SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos() as u64,
    };
    println!("TEST_SEED={seed}");
    Random::new(seed)
}

/// Returns how many sequences to try: `TEST_SEQUENCES`, or else `ordinary`.
pub fn sequences(ordinary: usize) -> usize {
    std::env::var("TEST_SEQUENCES")
        .map_or(ordinary, |text| text.parse().expect("TEST_SEQUENCES is a number"))
}
