//! This crate has no code. It lets `cargo test -p minidlt-rules` use the dependencies that
//! `cargo build` has compiled.
//!
//! Cargo chooses the features of a dependency by the crates that it builds together. For one crate
//! alone it would choose fewer, and compile wasmtime and many others again. So the tests of the
//! protocol's crates depend on this one, and this one on what turns the other features on.
//! `integration/test.sh lint` says if one is missing.
