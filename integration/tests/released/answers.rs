//! The `--json` answers of the releases from 0.4.0 on about their networks, for the commands that a
//! network's own `questions` leave out. To record them, run this test with the release's program,
//! and `TEST_RECORD` set to the release's directory.

use std::{env, fs, path::Path, time::Duration};

use minidlt_integration::{
    Cluster, Foreground, program,
    released::{chosen, directory, with_each},
    until,
};
use serde_json::{Value, json};

use super::third::minidlt;

const COMMITS: [&str; 3] = ["cb2b8ab0", "522688c1", "e945dafb"];
const FILE: &str = "answers.jsonl";
const QUERIES: [&str; 12] = [
    "record show lot L-0042",
    "record show bill B-1",
    "record show deal T-2/Org01/Org02",
    "record history lot L-0042",
    "record links lot L-0042",
    "transactions --operation record --limit 1",
    "transactions --operation revise --type delivery --limit 1",
    "transactions --operation private --limit 1",
    "transactions --operation batch --limit 1",
    "transactions --operation custody --limit 2",
    "transactions --operation change --limit 2",
    "transactions --operation invoke --limit 4",
];
/// Only their first lines are compared.
const STREAMS: [&str; 2] = ["watch --from 1 --type delivery", "contract events registry --from 1"];
/// Their values depend on the moment, so only the JSON types are compared.
const REPORTS: [&str; 2] = ["status", "book check cash"];

fn answer(cluster: &Cluster, command: &str) -> Value {
    let parse = |line: &str| serde_json::from_str::<Value>(line).expect("JSON");
    if REPORTS.contains(&command) {
        return types_of(&parse(&minidlt(
            cluster,
            &format!("{command} --json --as users/admin-Org03"),
        )));
    }
    let line = format!("{command} --json --as users/trader");
    if QUERIES.contains(&command) {
        return minidlt(cluster, &line).lines().map(parse).collect();
    }
    let mut follower = program(&[]);
    follower.args(line.split(' ')).current_dir(cluster.network());
    let mut follower = Foreground::start(follower);
    follower.wait_for("{", Duration::from_secs(60));
    parse(follower.seen.last().expect("a line"))
}

/// The first item stands for its list. Fields that are null or empty tell nothing, and are left
/// out.
fn types_of(value: &Value) -> Value {
    match value {
        Value::Null => Value::Null,
        Value::Bool(_) => "boolean".into(),
        Value::Number(_) => "number".into(),
        Value::String(_) => "string".into(),
        Value::Array(items) => items.first().map(|item| vec![types_of(item)]).into(),
        Value::Object(fields) => fields
            .iter()
            .map(|(name, value)| (name, types_of(value)))
            .filter(|(_, kind)| !kind.is_null())
            .collect(),
    }
}

/// The first recorded value that is gone or has changed. Later releases may add fields at any
/// depth.
fn difference(recorded: &Value, today: Option<&Value>, place: &str) -> Option<String> {
    match (recorded, today) {
        (Value::Object(fields), Some(Value::Object(today))) => {
            fields.iter().find_map(|(name, value)| {
                difference(value, today.get(name), &format!("{place}/{name}"))
            })
        }
        (Value::Array(items), Some(Value::Array(today))) if items.len() == today.len() => items
            .iter()
            .enumerate()
            .find_map(|(at, item)| difference(item, today.get(at), &format!("{place}/{at}"))),
        _ => (today != Some(recorded)).then(|| format!("{place} was {recorded}, and is {today:?}")),
    }
}

#[test]
#[ignore = "ci"]
fn commands_give_the_recorded_json() {
    with_each(
        &COMMITS.map(String::from),
        "released::answers::commands_give_the_recorded_json",
        |mut cluster| {
            cluster.start_all();
            cluster.wait_agreed();
            let commit = chosen().expect("the release of this network");
            if let Some(place) =
                env::var_os("TEST_RECORD").filter(|place| Path::new(place).ends_with(&commit))
            {
                let commands = QUERIES.into_iter().chain(STREAMS).chain(REPORTS);
                let lines: Vec<_> = commands
                    .map(|command| json!([command, answer(&cluster, command)]).to_string())
                    .collect();
                fs::write(Path::new(&place).join(FILE), lines.join("\n") + "\n").expect("written");
            }
            for line in fs::read_to_string(directory().join(&commit).join(FILE))
                .expect("the answers")
                .lines()
            {
                let (command, recorded): (String, Value) =
                    serde_json::from_str(line).expect("a command and its answer");
                let compare = || {
                    difference(
                        &recorded,
                        Some(&answer(&cluster, &command)),
                        &format!("{command}: "),
                    )
                };
                match compare() {
                    // Some fields are null until the node has heard enough from its peers.
                    Some(found) if command == "status" => {
                        until(&format!("this has passed: {found}"), || compare().is_none())
                    }
                    found => assert_eq!(found, None),
                }
            }
        },
    );
}
