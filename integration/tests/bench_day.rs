//! `minidlt bench --day` settles all trades with the real commands, and prints no figures if they
//! do not.

use std::{fs, os::unix::fs::PermissionsExt as _};

use minidlt_integration::{alone, binary, program, run};
use serde_json::Value;

#[test]
#[ignore = "full"]
fn bench_day_reports_each_phase_and_process() {
    // `bench` selects ports that are free at the moment. Nodes of other tests could take them
    // before it uses them.
    alone(|| {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let file = directory.path().join("day.json");
        run(program(&[])
            .args("bench --day --private --trades 30 --firms 3 --json".split(' '))
            .arg(&file));
        let figures: Value =
            serde_json::from_slice(&fs::read(&file).expect("its figures")).expect("JSON");
        assert!(
            figures["nodes"] == 5 && figures["trades"] == 30 && figures["private"] == true,
            "{figures}"
        );
        for key in [
            "report_s",
            "match_s",
            "settle_s",
            "trades_per_s",
            "cpu_seconds",
            "firm3_peak_memory_mib",
        ] {
            assert!(figures[key].as_f64() > Some(0.0), "{key}: {figures}");
        }
        for key in [
            "match_client_cpu_seconds",
            "settle_depository_cpu_seconds",
            "tail_regulator_cpu_seconds",
        ] {
            assert!(figures[key].is_f64(), "{key}: {figures}");
        }
    });
}

#[test]
#[ignore = "full"]
fn bench_day_fails_if_the_given_program_leaves_trades_unsettled() {
    alone(|| {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let script = directory.path().join("settles-one");
        let filter = r#"[ "$1" != record ] || set -- "$@" --where reference:eq:T-000002"#;
        fs::write(&script, format!("#!/bin/sh\n{filter}\nexec '{}' \"$@\"\n", binary().display()))
            .expect("a script");
        fs::set_permissions(&script, fs::Permissions::from_mode(0o700))
            .expect("it becomes executable");
        let mut bench = program(&[]);
        bench
            .args("bench --day --trades 5 --program settles-one".split(' '))
            .current_dir(directory.path());
        let output = bench.output().expect("it runs");
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(said.contains("1 of 5 trades are settled"), "{said}");
        assert!(output.status.code() == Some(1) && output.stdout.is_empty(), "{output:?}");
    });
}

#[test]
#[ignore = "full"]
fn bench_day_refuses_flags_that_it_would_ignore() {
    for flags in [
        "--day --duration 5s",
        "--day --checks",
        "--day --firms 1",
        "--trades 5",
        "--keyed --firms 7",
    ] {
        let output = program(&[]).arg("bench").args(flags.split(' ')).output().expect("it runs");
        assert_eq!(output.status.code(), Some(2), "{flags}");
    }
}
