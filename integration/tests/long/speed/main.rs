//! Throughput and latency of a cluster. Run these tests one at a time: `--test-threads 1`.
//!
//! By default they are short and fail only far from the targets, since other processes may use the machine. With
//! `TEST_SPEED_TARGETS=1`, as in the long run, they fail at the targets, and do as much work as for the figures in
//! `integration/docs/benchmarks.md`.

mod absence;
mod bench;
mod day;
mod fairness;
mod hosted;
mod inbox;
mod large_state;
mod loading;
mod mirror;
mod moves;
mod postgres;
mod private;
mod questions;
mod tokens;

/// Measures a time again if it misses its target, and fails after the third miss. Other processes can make the machine half
/// as fast for a minute, but never faster. This is not true for the quotient of two measurements: do not repeat these.
fn one_of_three(what: &str, mut is_in_time: impl FnMut() -> bool) {
    assert!((0..3).any(|_| is_in_time()), "{what}: three measurements in a row missed the target");
}
