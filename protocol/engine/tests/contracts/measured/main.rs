//! Measures the cost of contracts. Run it with `--nocapture` to see the results, and with
//! `--test-threads 1`, so that each test has the machine for itself.

#[path = "../../../../tests/common/mod.rs"]
mod common;
#[path = "../compiling.rs"]
mod compiling;
mod cost;
mod dearest;
#[path = "../support.rs"]
mod support;
