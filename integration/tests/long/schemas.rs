//! Schemas that others wrote. They are not in the repository, so variables name their directories:
//!
//! | variable | a clone of |
//! |---|---|
//! | `TEST_SCHEMA_SUITE` | json-schema-org/JSON-Schema-Test-Suite |
//! | `TEST_EPCIS` | gs1/EPCIS |

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use minidlt_integration::{
    Cluster, Mode,
    commands::{agree, done, minidlt},
};
use minidlt_protocol::{record_type::Schema, transaction::Content, types::RulesVersion};
use serde_json::Value;

const FORMATS: [&str; 6] = ["date", "date-time", "time", "email", "uuid", "uri"];

fn directory(variable: &str) -> PathBuf {
    env::var_os(variable).unwrap_or_else(|| panic!("{variable} is not set")).into()
}

fn read(path: &Path) -> Value {
    serde_json::from_slice(&fs::read(path).expect("a file")).expect("JSON")
}

/// What a directory holds, in order.
fn entries(directory: &Path) -> Vec<PathBuf> {
    let mut all: Vec<_> = fs::read_dir(directory)
        .expect("a directory")
        .map(|one| one.expect("a file").path())
        .collect();
    all.sort();
    all
}

/// Holds the schemas of one draft against the suite. Returns how many are taken with all verdicts
/// as the suite has them. Left out are the files on other hosts and on dynamic references.
fn agreeing(draft: &str, declared: &str) -> usize {
    let tests = directory("TEST_SCHEMA_SUITE").join("tests").join(draft);
    let is_counted = |path: &PathBuf| {
        path.is_file() && !path.ends_with("refRemote.json") && !path.ends_with("dynamicRef.json")
    };
    let formats = FORMATS.map(|name| tests.join(format!("optional/format/{name}.json")));
    let mut all = 0;
    let mut basic = 0;
    let mut taken = 0;
    let mut verdicts = 0;
    let mut contradicted = 0;
    for path in entries(&tests).into_iter().chain(formats).filter(is_counted) {
        for mut group in read(&path).as_array().expect("groups").clone() {
            if let Some(schema) = group["schema"].as_object_mut() {
                schema.entry("$schema").or_insert(declared.into());
            }
            let content = Content::from_json(&group["schema"]);
            let what = &group["description"];
            all += 1;
            basic += usize::from(Schema::compile_by(&content, RulesVersion::SECOND).is_ok());
            let Ok(schema) =
                Schema::compile(&content).inspect_err(|error| println!("refused: {what}: {error}"))
            else {
                continue;
            };
            taken += 1;
            // This file expects that formats check nothing; those in optional/format expect the
            // opposite.
            let is_asserted = path.ends_with("format.json")
                && FORMATS.iter().any(|name| group["schema"]["format"] == *name);
            let mut is_contradicted = false;
            for test in group["tests"].as_array().expect("tests") {
                let is_opposite = is_asserted && test["data"].is_string();
                let fits = schema.check_exactly(&[Content::from_json(&test["data"])]).is_ok();
                assert_eq!(
                    fits,
                    (test["valid"] == true) != is_opposite,
                    "{}: {what}: {test}",
                    path.display()
                );
                verdicts += usize::from(!is_opposite);
                is_contradicted |= is_opposite;
            }
            contradicted += usize::from(is_contradicted);
        }
    }
    println!(
        "{draft}: of {all} schemas, version 2 takes {basic} and version 3 {taken}; {verdicts} \
         verdicts agree; {contradicted} expect a format to check nothing"
    );
    taken - contradicted
}

#[test]
fn verdicts_are_those_of_the_official_suite() {
    assert!(agreeing("draft2020-12", "https://json-schema.org/draft/2020-12/schema") >= 300);
    assert!(agreeing("draft7", "http://json-schema.org/draft-07/schema#") >= 200);
}

#[test]
fn epcis_schema_is_set_as_published_and_its_examples_commit() {
    let epcis = directory("TEST_EPCIS");
    let cluster = Cluster::start(4, Mode::Bft);
    let schema = epcis.join("EPCIS-JSON-Schema.json");
    let set = ["record-type", "set", "epcis", "--schema", schema.to_str().expect("a path")];
    agree(&cluster, 0, &set, "admin", &["admin-Org02", "admin-Org03"]);
    cluster.wait_agreed();
    let content = Content::from_json(&read(&schema));
    println!(
        "{} bytes encoded, {:?}",
        content.as_bytes().len(),
        Schema::compile(&content).expect("taken").load()
    );

    let files = entries(&epcis.join("JSON"))
        .into_iter()
        .flat_map(|one| if one.is_dir() { entries(&one) } else { vec![one] });
    let examples = files.filter(|path| path.extension().is_some_and(|end| end == "jsonld"));
    let lines: Vec<String> = examples.map(|path| read(&path).to_string()).collect();
    let path = cluster.directory.path().join("examples.jsonl");
    let submit = ["submit", "--type", "epcis", "--wait", path.to_str().expect("a path")];
    fs::write(&path, lines.join("\n")).expect("written");
    let said = done(&cluster, "trader", &submit);
    println!("{said}");
    assert!(
        lines.len() >= 40 && said.contains(&format!("{} committed, 0 rejected", lines.len())),
        "{said}"
    );

    // The look-ahead keeps the standard's own words from being written as URIs.
    let mut wrong = read(&epcis.join("JSON/Example_9.6.1-ObjectEvent.jsonld"));
    wrong["epcisBody"]["eventList"][0]["bizStep"] = "urn:epcglobal:cbv:bizstep:shipping".into();
    wrong["epcisBody"]["eventList"][1]["eventTime"] = "2026-13-45T00:00:00Z".into();
    fs::write(&path, wrong.to_string()).expect("written");
    let (code, said) = minidlt(&cluster, "trader", &submit);
    assert_eq!(code, 2, "{said}");
    println!("{said}");
    assert!(
        said.contains("/eventList/0/bizStep: ") && said.contains("/eventList/1/eventTime: "),
        "{said}"
    );
}
