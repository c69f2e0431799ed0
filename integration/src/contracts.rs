//! Builds the example contracts with their own build script, and deploys a contract for a test.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    sync::OnceLock,
};

use serde_json::json;

use crate::{
    Cluster,
    commands::done,
    process::{root, run, target},
};

/// Runs the build script of a directory of contracts. Returns the directory with the modules.
pub fn build(contracts: &Path, into: &Path) -> PathBuf {
    let mut build = Command::new(contracts.join("build.sh"));
    // Cargo compares the times of files, so it needs the real clock.
    build.env_remove("LD_PRELOAD");
    // Selects a compiler other than the default one, such as Debian's.
    if let Some(rustc) = std::env::var_os("TEST_WASM_RUSTC") {
        build.env("RUSTC", rustc);
    }
    run(build.arg(into));
    into.to_owned()
}

/// The variable by which a test passes [`built`] to a process that continues it.
pub(crate) const BUILT_VARIABLE: &str = "TEST_BUILT_CONTRACTS";

/// Returns the directory of the built examples. They are built once for each test program.
pub fn built() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| match std::env::var_os(BUILT_VARIABLE) {
        Some(directory) => directory.into(),
        None => build(&examples(), &target().join("tmp/contracts")),
    })
}

/// Source directory of the example contracts.
pub fn examples() -> PathBuf {
    root().join("integration/contracts")
}

/// Deploys a module that is active at once and that Org01's submitters can call.
///
/// Its policy is met by one admin or submitter of Org01 alone, so neither the deployment nor a call
/// needs another organisation's consent.
pub fn deploy(cluster: &Cluster, name: &str, module: &[u8]) {
    let file = cluster.directory.path().join(name).with_extension("wasm");
    fs::write(&file, module).expect("written");
    let of = |role| json!({"organisation": "Org01", "role": role});
    let policy = json!({"any": [of("admin"), of("submitter")]}).to_string();
    let file = file.display().to_string();
    let invokers = of("submitter").to_string();
    let what = ["contract", "deploy", name, "--module", &file, "--version", "1"];
    done(cluster, "admin", &[&what[..], &["--policy", &policy, "--invokers", &invokers]].concat());
}
