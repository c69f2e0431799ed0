//! Throughput and latency of a cluster. Run these tests one at a time: `--test-threads 1`.
//!
//! They report their figures beside the aims, and fail only if a result is wrong. By default they
//! are short. With `TEST_LONG=1`, as in the long run, they do as much work as for the figures in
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
