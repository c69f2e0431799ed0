//! What others wrote reaches the terminal without characters that control it, or turn text around.

use std::{fs, process::Command};

use minidlt_integration::{
    Cluster, Mode, binary,
    commands::{done, refused},
    run,
};
use serde_json::{Value, json};

/// Clears the screen, and shows 81.72 for 27.18. JSON needs no escapes for these.
const HOSTILE: &str = "\u{9b}2J\u{202e}27.18";
const ESCAPED: &str = r"\u009b2J\u202e27.18";

/// Its functions answer with JSON, with another text, and with a failure.
const CONTRACT: &str = r#"(module
  (import "minidlt_v1" "output" (func $output (param i32 i32)))
  (import "minidlt_v1" "fail" (func $fail (param i32 i32)))
  (memory (export "memory") 1)
  (data (i32.const 0) "\"\c2\9b2J\e2\80\ae27.18\"")
  (func (export "json") (call $output (i32.const 0) (i32.const 14)))
  (func (export "text") (call $output (i32.const 1) (i32.const 12)))
  (func (export "refuse") (call $fail (i32.const 5) (i32.const 8))))"#;

fn assert_escaped(said: &str) {
    assert!(said.contains(ESCAPED) && !said.contains(['\u{9b}', '\u{202e}']), "{said:?}");
}

/// Runs a command of the trader with a terminal as its output.
fn on_terminal(cluster: &Cluster, words: &str) -> String {
    let mut script = Command::new("script");
    script.env("PROGRAM", binary()).current_dir(cluster.directory.path());
    run(script.args([
        "-qec",
        &format!("\"$PROGRAM\" {words} --as network/users/trader"),
        "/dev/null",
    ]))
}

#[test]
#[ignore = "full"]
fn control_characters_of_others_are_escaped_and_programs_get_the_same_values() {
    let mut cluster = Cluster::init_with(1, Mode::Bft, &["--keys", "ed25519"]);
    cluster.start_all();
    let path = |name| cluster.directory.path().join(name);
    let record = json!({ "price": HOSTILE });
    fs::write(path("record.json"), record.to_string()).expect("written");
    let submit = |how: &[&str]| {
        let said = done(&cluster, "trader", &[&["submit", "--wait", "record.json"], how].concat());
        said.lines().find_map(|line| line.strip_prefix("transaction ")).expect("an id").to_owned()
    };
    submit(&[]);
    let id = submit(&["--private-to", "Org01", "--force"]);
    fs::write(path("contract.wasm"), wat::parse_str(CONTRACT).expect("WebAssembly"))
        .expect("written");
    let policy = r#"{"organisation": "Org01", "role": "admin"}"#;
    done(
        &cluster,
        "admin",
        &[
            "contract",
            "deploy",
            "hostile",
            "--module",
            "contract.wasm",
            "--version",
            "1",
            "--policy",
            policy,
        ],
    );

    let said = |words: &str| done(&cluster, "trader", &words.split(' ').collect::<Vec<_>>());
    ["transactions", "transactions --json", "blocks --from 1"]
        .iter()
        .for_each(|words| assert_escaped(&said(words)));
    for (words, value) in
        [(&*format!("private show {id}"), record), ("contract query hostile json", json!(HOSTILE))]
    {
        let said = said(words);
        assert_escaped(&said);
        assert_eq!(
            serde_json::from_str::<Value>(said.lines().next().expect("a line")).expect("JSON"),
            value
        );
    }
    let failed = refused(&cluster, "trader", &["contract", "query", "hostile", "refuse"]);
    assert!(failed.contains("27.18") && !failed.contains('\u{202e}'), "{failed:?}");

    // What escapes would spoil is left as it is, except on a terminal.
    let receipt = format!("receipt {id} --disclose price");
    for words in ["contract query hostile text", &receipt, &format!("{receipt} --out /dev/stdout")]
    {
        assert!(said(words).contains(HOSTILE), "{words}");
        assert_escaped(&on_terminal(&cluster, words));
    }
}
