//! `minidlt app test`, in memory and on real nodes.

mod failures;
mod nodes;
mod second_year;

use std::{
    fs,
    path::Path,
    process::{Command, Output},
    time::Duration,
};

use minidlt_integration::{output_within, program, run};
use tempfile::TempDir;

use crate::manual::{marked, type_at};

const EXAMPLES: [&str; 6] =
    ["clearing", "e-invoices", "food", "invoices", "mass-balance", "securities"];
const TIMEOUT: Duration = Duration::from_secs(600);

/// A user's directory, with an application in the folder `pool`.
struct Workspace(TempDir);

impl Workspace {
    fn empty() -> Self {
        let workspace = Self(tempfile::tempdir().expect("a directory"));
        fs::create_dir(workspace.path().join("tmp")).expect("a directory");
        workspace
    }

    fn with_example(example: &str) -> Self {
        let workspace = Self::empty();
        run(program(&[])
            .args(["app", "new", "pool", "--example", example])
            .current_dir(workspace.path()));
        workspace
    }

    /// Runs the manual's page, which leaves the scenarios `month` and `deadline`.
    fn from_manual() -> Self {
        let workspace = Self::empty();
        let script = marked(
            "node/docs/build/scenarios.md",
            "<!-- run by integration/tests/scenarios/mod.rs",
            &[],
        );
        assert_eq!(type_at(workspace.path(), &script).matches("1 scenario passed").count(), 2);
        workspace
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    fn write(&self, file: &str, text: &str) {
        fs::write(self.path().join("pool").join(file), text.trim_start()).expect("a file");
    }

    fn edit(&self, file: &str, from: &str, to: &str) {
        let text = fs::read_to_string(self.path().join("pool").join(file)).expect("a file");
        assert!(text.contains(from), "{file} lacks {from}");
        self.write(file, &text.replacen(from, to, 1));
    }

    fn command(&self, mut program: Command, arguments: &str) -> Command {
        program.args(["app", "test", "pool"]).args(arguments.split_whitespace());
        program.current_dir(self.path()).env("TMPDIR", self.path().join("tmp"));
        program
    }

    #[track_caller]
    fn test(&self, arguments: &str, code: i32) -> String {
        output_of(self.command(program(&[]), arguments), code)
    }
}

/// All that it prints, without the times.
#[track_caller]
fn output_of(mut command: Command, code: i32) -> String {
    let Output { status, stdout, stderr } = output_within(&mut command, TIMEOUT);
    let text = String::from_utf8([stdout, stderr].concat()).expect("text");
    assert_eq!(status.code(), Some(code), "{text}");
    let mut lines = String::new();
    for line in text.lines() {
        let timed = line
            .strip_suffix(" s")
            .and_then(|line| line.rsplit_once(" in "))
            .inspect(|_| println!("{line}"));
        lines += &format!("{}\n", timed.map_or(line, |(result, _)| result));
    }
    lines.replace("pool/scenarios/", "")
}

#[test]
fn examples_pass_in_memory() {
    for example in EXAMPLES {
        println!("{example}");
        assert_eq!(
            Workspace::with_example(example).test("", 0),
            "dishonest: passed\nordinary: passed\n2 scenarios passed\n"
        );
    }
}

#[test]
fn folder_without_scenarios_is_validated() {
    let workspace = Workspace::with_example("clearing");
    assert!(
        workspace.test("usual", 2).contains("no scenario 'usual'; there are: dishonest, ordinary")
    );
    fs::remove_dir_all(workspace.path().join("pool/scenarios")).expect("removed");
    assert!(workspace.test("", 0).contains("has no scenarios; write one as"));
    workspace.edit("charge.yaml", "book: clearing", "book: clering");
    assert!(workspace.test("", 2).contains("there is no book 'clering'"));
}

const PARCEL: &str = "
schema:
  type: object
  properties:
    code: {type: string}
    fee: {type: string, format: decimal}
    tags: {type: array, items: {type: string}}
    place: {type: object, properties: {zip: {type: string}, floor: {type: integer}}}
    lines: {type: array, items: {type: object, properties: {price: {type: string, format: decimal}}}}
key: [code]
";
const VALUES: &str = "
steps:
  - as: farmer
    load: parcel
    rows: [{code: 007, fee: 0.123456789012345678901, tags: [1.0, true, a;b], place: {zip: 01067}, lines: [{price: 12.50}]}]
  - {as: farmer, set: parcel 007, fields: {place.floor: 2}}
  - {record: parcel 007, fields: {fee: 0.123456789012345678901, tags: [1.0, true, a;b], place.floor: 2, lines: [{price: 12.5}]}}
  - {as: farmer, set: parcel 007, fields: {fee: }}
  - {record: parcel 007, fields: {fee: ''}}
  - {as: miller, load: note, rows: [{text: unkeyed}]}
  - {as: farmer, load: note, rows: [{text: unkeyed}], waits_for: Mill}
  - {as: miller, sign: all}
";

#[test]
fn inline_values_are_read_as_they_are_written() {
    let workspace = Workspace::with_example("food");
    workspace.edit(
        "network.yaml",
        "record_types: {",
        "record_types: {parcel: parcel.yaml, note: note.yaml, ",
    );
    workspace.write("parcel.yaml", PARCEL);
    workspace.write(
        "note.yaml",
        "{schema: {type: object}, policy: {organisation: Mill, role: submitter}}",
    );
    workspace.write("scenarios/values.yaml", VALUES);
    expect_test::expect![[r#"
        values.yaml:2: farmer: success
        values.yaml:5: farmer: success
        values.yaml:6: parcel 007: fee: "0.123456789012345678901"
        values.yaml:6: parcel 007: lines: [{"price":"12.50"}]
        values.yaml:6: parcel 007: place: {"floor":2,"zip":"01067"}
        values.yaml:6: parcel 007: tags: ["1.0","true","a;b"]
        values.yaml:7: farmer: success
        values.yaml:8: parcel 007: fee: no value
        values.yaml:9: miller: success
        values.yaml:10: farmer: a proposal that waits for "a submitter of Mill"
        values.yaml:11: miller: success
        values: passed
        1 scenario passed
    "#]]
    .assert_eq(&workspace.test("values --verbose", 0));
}
