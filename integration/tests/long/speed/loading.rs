//! How long the client libraries take to load rows with a key, compared with the command line.

use std::{env, fs, process::Command, time::Instant};

use minidlt_integration::{
    Cluster, Mode,
    figures::{self, Aim},
    program, root, run,
};
use serde_json::{Value, json};

const PYTHON: &str = r#"
import json, minidlt, sys
with minidlt.Ledger.open(sys.argv[1]) as ledger, open(sys.argv[2]) as file:
    print(ledger.records("lot").load(json.load(file)).new, "new")
"#;
const TYPESCRIPT: &str = r#"
import { readFileSync } from "node:fs";
import { Ledger } from "./node/clients/typescript/dist/index.js";
const ledger = await Ledger.open(process.argv[1]);
console.log(`${(await ledger.records("lot").load(JSON.parse(readFileSync(process.argv[2], "utf8")))).new} new`);
await ledger.close();
"#;

#[test]
fn python_and_typescript_load_nearly_as_fast_as_the_command_line() {
    let python = env::var("TEST_PYTHON").unwrap_or("python3".into());
    let other = |name: &str, arguments: &[&str]| {
        let mut command = Command::new(name);
        command.args(arguments).current_dir(root()).env("PYTHONPATH", "node/clients/python/src");
        command
    };
    let command_line = seconds("command_line", || {
        let mut command = program(&[]);
        command.args(["submit", "--type", "lot", "--as"]);
        command
    });
    let python = seconds("python", || other(&python, &["-c", PYTHON]));
    let typescript =
        seconds("typescript", || other("node", &["--input-type=module", "-e", TYPESCRIPT]));
    let aim = Aim::AtMost(1.5);
    aim.report("loading time of Python to that of the command line", python / command_line);
    aim.report("loading time of TypeScript to that of the command line", typescript / command_line);
}

/// The time of a whole process that loads 50,000 rows into a new network. It gets the user's
/// directory and the file.
fn seconds(name: &str, command: impl Fn() -> Command) -> f64 {
    let mut cluster = Cluster::init(4, Mode::Bft);
    let types = json!({"lot": {"schema": {"type": "object"}, "keyed": {"key": ["number"]}}});
    cluster.change_genesis(|genesis| {
        genesis.record_types = serde_json::from_value(types).expect("types")
    });
    cluster.start_all();
    let file = cluster.directory.path().join("lots.json");
    // Python compiles the module on its first run on a machine.
    let [_, took] = [0..1, 1..50_001].map(|numbers| {
        let row = |at| {
            json!({
                "number": format!("L-{at}"),
                "product": "wheat",
                "kg": at,
                "made": "2026-08-03",
            })
        };
        fs::write(&file, Value::from_iter(numbers.clone().map(row)).to_string()).expect("written");
        let began = Instant::now();
        let said = run(command().arg(cluster.user("trader")).arg(&file));
        assert!(said.contains(&format!("{} new", numbers.count())), "{said}");
        began.elapsed().as_secs_f64()
    });
    figures::count(&format!("load_{name}_ms"), (took * 1000.0).round());
    took
}
