//! The tests of whole nodes. They are one program whose tests run in parallel, since most of them
//! wait for nodes. Each names its tier, as `integration/README.md` explains. Tests that measure
//! time are in `long/`.

mod account_statements;
mod addresses;
mod applications;
mod archive;
mod balances;
mod bench;
mod bench_day;
mod book_findings;
mod book_losses;
mod book_readers;
mod builds;
mod byzantine;
mod checks;
mod client_files;
mod clients;
mod computed_fields;
mod console;
mod contract_commands;
mod contracts;
mod core_dumps;
mod counterparties;
mod currency;
mod damaged_files;
mod dates;
mod default_user;
mod demo;
mod disk;
mod documents;
mod dumped;
mod e_invoices;
mod endorsement;
mod equivocation;
mod examples;
mod failures;
mod fault_points;
mod fifth_organisation;
mod filters;
mod full_mempool;
mod generated_clients;
mod handover;
mod hostile_clients;
mod hostile_modules;
mod hostile_peers;
mod hostile_requests;
mod hosting;
mod inbox;
mod intent;
mod interfaces;
mod joining;
mod keyed_commands;
mod keys;
mod launch;
mod load_vectors;
mod log;
mod loss;
mod lost_gossip;
mod mail;
mod main_job;
mod manual;
mod members;
mod messages;
mod mirror;
mod monitoring;
mod one_missing;
mod organisations_cas;
mod people;
mod private;
mod private_keys;
mod private_recovery;
mod private_types;
mod proof;
mod proposal_endings;
mod proposals;
mod proxy;
mod pydantic;
mod questions;
mod race;
mod record_guards;
mod record_types;
mod records;
mod recovery;
mod recovery_clients;
mod released;
mod renewal;
mod repetition;
mod revival;
mod rotation;
mod rules;
mod rust_client;
mod scenarios;
mod second_year;
mod security;
mod service;
mod sheets;
mod start_up;
mod statements;
mod system_cas;
mod terminal;
mod type_versions;
mod unseen_authority;
mod unseen_payments;
mod value_dates;
mod waiting;
mod webhooks;
mod websocket;

use std::fs;

use minidlt_integration::root;

/// A test file that neither this file nor `Cargo.toml` names would never run.
#[test]
fn test_files_are_all_named_and_run() {
    let read = |path: &str| {
        fs::read_to_string(root().join("integration").join(path)).expect("a file of this crate")
    };
    let modules = read("tests/main.rs");
    let programs = read("Cargo.toml");
    for entry in fs::read_dir(root().join("integration/tests")).expect("this directory") {
        let path = entry.expect("an entry").path();
        let name = path.file_stem().expect("a name").to_string_lossy().into_owned();
        let is_run = modules.lines().any(|line| line == format!("mod {name};"))
            || programs.contains(&format!("path = \"tests/{name}.rs\""))
            || programs.contains(&format!("path = \"tests/{name}/"));
        assert!(is_run, "{} needs a line `mod {name};` in tests/main.rs", path.display());
    }
}
