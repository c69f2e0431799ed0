//! Computed fields from the type file to the ledger, with the client core on a network in memory.

use std::path::Path;

use expect_test::expect;
use minidlt_application::{Application, Files, Mistakes, export};
use minidlt_protocol::{
    governance::{Change, SetDefinitions},
    transaction::Operation,
    types::{Identity, Timestamp},
};
use minidlt_sandbox::{Client, Network};
use serde_json::{Value, json};

const NETWORK: &str = "
organisations: [A, B, C]
nodes: [{organisation: A}, {organisation: B}, {organisation: C}]
users:
  - {name: a, organisation: A, roles: &all [admin, userinvoker, nodeinvoker, policyinvoker, submitter]}
  - {name: b, organisation: B, roles: *all}
  - {name: c, organisation: C, roles: *all}
books: {cash: cash.yaml}
record_types: {tariff: tariff.yaml, job: job.yaml}
";
const TARIFF: &str =
    "{schema: {properties: {id: {type: string}, rate: {type: number}}}, key: [id], common: true}";
const JOB: &str = "schema:
  properties:
    id: {type: string}
    tariff: {type: string}
    hours: {type: number}
    note: {type: string}
    net: {type: string, format: decimal}
    gross: {type: number}
    done: {type: string, format: date}
    warranty ends: {type: string, format: date}
    status: {type: string}
  required: [id, tariff, hours, net, gross]
key: [id]
common: true
references: {tariff: tariff}
computed:
  gross: self.net * 1.1 // with tax
  net: round(self.hours * refs.tariff.rate, 2)
  warranty ends: addMonths(self.done, 1)
states:
  field: status
  first: [open]
  steps:
    - {from: open, to: done, fields: [done], policy: {organisation: B, role: submitter}}
";

fn files(tariff: &str, job: &str) -> Files {
    let cash = "{decimals: 2, issue: {organisation: A, role: admin}}";
    let all = [
        ("network.yaml", NETWORK),
        ("cash.yaml", cash),
        ("tariff.yaml", tariff),
        ("job.yaml", job),
    ];
    Files(all.into_iter().map(|(name, text)| (name.into(), text.into())).collect())
}

fn read<T>(
    files: &Files,
    then: impl FnOnce(Application, &mut Mistakes) -> Option<T>,
) -> Result<T, String> {
    let folder = tempfile::tempdir().unwrap();
    files.write_missing(folder.path()).unwrap();
    let mut mistakes = Mistakes::default();
    let result =
        Application::read(folder.path(), &mut mistakes).and_then(|read| then(read, &mut mistakes));
    let lines: String =
        mistakes.iter().map(|mistake| format!("{}: {}\n", mistake.line, mistake.cause)).collect();
    mistakes.or(result).map_err(|_| lines)
}

fn user(name: &str) -> Identity {
    serde_json::from_value(json!({"name": name, "organisation": name.to_uppercase()})).unwrap()
}

struct Workshop(Network);

impl Workshop {
    fn found(tariff: &str, job: &str) -> Result<Self, String> {
        let created = Timestamp::from_millis(1_800_000_000_000);
        let mut workshop =
            Self(read(&files(tariff, job), |folder, mistakes| folder.found(created, mistakes))?);
        workshop.set_rate(10);
        Ok(workshop)
    }

    fn set_rate(&mut self, rate: u32) {
        let sheet = json!({"type": "tariff", "amend": "all"});
        let rows = json!([{"id": "T", "rate": rate}]);
        Client::new(&mut self.0, user("a")).run(&json!({"load": {}}), sheet, &rows).unwrap();
    }

    /// The row is from a table.
    fn run(&mut self, name: &str, task: &Value, row: &Value) -> Result<Value, String> {
        let columns =
            row.as_object().into_iter().flatten().map(|(field, _)| json!({"path": [field]}));
        let sheet = json!({"type": "job", "amend": "all", "columns": Value::from_iter(columns)});
        Client::new(&mut self.0, user(name))
            .run(task, sheet, &json!([row]))
            .map_err(|error| error.to_string())
    }

    fn load(&mut self, name: &str, row: &Value) -> Result<Value, String> {
        self.run(name, &json!({"load": {}}), row)
    }

    fn stored(&mut self, field: &str) -> Value {
        let verdicts =
            self.run("a", &json!({"compare": {}}), &json!({"id": "J", "note": "?"})).unwrap();
        assert_eq!(verdicts[0]["status"], "changed", "{verdicts}");
        verdicts[0]["current"]["content"][field].clone()
    }

    fn plan(&self, files: &Files) -> SetDefinitions {
        read(files, |folder, mistakes| Some(folder.plan(&self.0.chain.registry, mistakes))).unwrap()
    }
}

fn job(hours: u32) -> Value {
    json!({"id": "J", "tariff": "T", "hours": hours})
}

fn private_workshop(holders: &str) -> Workshop {
    let tariff = TARIFF.replace("common", "private: {holders: [A, B]}, common");
    Workshop::found(&tariff, &format!("{JOB}private: {{holders: [{holders}]}}")).unwrap()
}

#[test]
fn values_follow_only_the_inputs_of_their_own_row() {
    for mut workshop in [Workshop::found(TARIFF, JOB).unwrap(), private_workshop("A, B")] {
        workshop.load("a", &job(3)).unwrap();
        assert_eq!([workshop.stored("net"), workshop.stored("gross")], [json!("30.00"), json!(33)]);
        workshop.set_rate(21);
        assert_eq!(workshop.load("a", &job(3)).unwrap()["unchanged"], 1);
        workshop
            .load("a", &json!({"id": "J", "note": "urgent", "net": "", "gross": null}))
            .unwrap();
        assert_eq!(workshop.stored("net"), "30.00");

        let wrong =
            workshop.load("a", &json!({"id": "J", "hours": 4, "net": "30.00"})).unwrap_err();
        assert!(
            wrong.contains("net is 30; round(self.hours * refs.tariff.rate, 2) is 84"),
            "{wrong}"
        );
        workshop.load("a", &job(4)).unwrap();
        assert_eq!(workshop.stored("gross"), 92.4);
        let old_file = workshop.load("a", &job(3)).unwrap_err();
        assert!(old_file.contains("revision 2"), "{old_file}");

        workshop.load("a", &json!({"id": "J", "warranty ends": "2099-01-01"})).unwrap_err();
        let step = json!({"step": {"state": "done", "set": {"done": "2028-01-31"}}});
        assert_eq!(workshop.run("b", &step, &json!({})).unwrap()["stepped"], 1);
        assert_eq!(workshop.stored("warranty ends"), "2028-02-29");
        assert_eq!(workshop.load("a", &job(4)).unwrap()["unchanged"], 1);
    }
}

#[test]
fn private_tariff_looks_like_a_missing_one_to_others() {
    let mut workshop = private_workshop("A, B, C");
    let hidden = workshop.load("c", &job(3)).unwrap_err();
    let missing = workshop.load("c", &json!({"id": "J", "tariff": "X", "hours": 3})).unwrap_err();
    assert_eq!(hidden, missing.replace('X', "T"));
}

#[test]
fn tariff_that_only_its_user_made_private_fills_no_formula() {
    let job_type = format!("{JOB}private: {{holders: [A, B], readers: [C]}}");
    let mut workshop = Workshop::found(TARIFF, &job_type).unwrap();
    let sheet = json!({"type": "tariff", "holders": ["B"]});
    let rows = json!([{"id": "P", "rate": 7}]);
    Client::new(&mut workshop.0, user("a")).run(&json!({"load": {}}), sheet, &rows).unwrap();

    let mut row = json!({"id": "J", "tariff": "P", "hours": 1});
    let refusal = workshop.load("a", &row).unwrap_err();
    assert!(refusal.contains("it reads the private record tariff P"), "{refusal}");

    row["net"] = json!("7.00");
    workshop.load("a", &row).unwrap();
}

#[test]
fn result_is_never_rounded_to_fit() {
    for (from, to, expected) in [
        ("self.net * 1.1", "self.net / 7", "4.285714285714285714 has too many digits"),
        (
            "addMonths(self.done, 1)",
            "timestamp('2028-01-01') + duration('1h')",
            "01:00:00Z is not a date",
        ),
        ("self.net * 1.1", "size(self.note)", "gross cannot be computed: note is missing"),
    ] {
        let error = Workshop::found(TARIFF, &JOB.replace(from, to))
            .unwrap()
            .load("a", &job(3))
            .unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn computed_amount_is_shown_upgraded_and_matched() {
    let paid = format!(
        "{JOB}    - {{from: open, to: agreed, match: true}}\n  posted: [agreed]
moves: [{{book: cash, asset: EUR, to: A, amount: /gross}}, {{book: cash, asset: EUR, to: B, amount: /net}}]"
    );
    let mut workshop = Workshop::found(TARIFF, &paid).unwrap();
    let preview = workshop.run("a", &json!({"preview": {}}), &job(3)).unwrap();
    assert!(preview["payments"].to_string().contains("33"), "{preview}");
    workshop.load("a", &job(3)).unwrap();

    let plan = workshop.plan(&files(TARIFF, &paid.replace("1.1", "1.2")));
    let change = Operation::Change(Change::SetDefinitions(plan).into());
    let mut submission = workshop.0.sign(&user("a"), change.into()).unwrap();
    workshop.0.endorse(&mut submission, &[user("b"), user("c")]).unwrap();
    workshop.0.submit(&submission).unwrap();
    workshop.0.settle().unwrap();
    workshop.load("a", &job(2)).unwrap();
    assert_eq!(workshop.stored("gross"), 22);
    for party in ["a", "b"] {
        workshop.run(party, &json!({"upgrade": {}}), &json!({})).unwrap();
    }
    assert_eq!(workshop.stored("gross"), 24);

    workshop.set_rate(21);
    let unseen = workshop.load("b", &json!({"id": "J", "tariff": "T"})).unwrap_err();
    assert!(
        unseen.contains("net is computed from hours, which the row does not state"),
        "{unseen}"
    );
    let report = workshop.run("b", &json!({"preview": {}}), &job(2)).unwrap();
    assert_eq!(report["errors"], json!([]));
    assert_eq!(report["rows"][0]["matching"], "match");
    assert_eq!(report["rows"][0]["edit"]["content"]["net"], "20.00");
}

#[test]
fn export_has_the_formulas_and_compares_as_unchanged() {
    let by_hand = format!("{JOB}checks: [{{rule: 'self.hours == (3) // computed', field: hours}}]");
    for (job, has_formulas) in [(JOB, true), (&by_hand, false)] {
        let workshop = Workshop::found(TARIFF, job).unwrap();
        let files = export::files(&"copy".parse().unwrap(), &workshop.0.chain.registry).unwrap();
        assert_eq!(workshop.plan(&files), SetDefinitions::default());
        let text = &files.0[Path::new("types/job.yaml")];
        assert_eq!(
            [text.contains("computed:"), !text.contains("checks:")],
            [has_formulas; 2],
            "{text}"
        );
    }
}

#[test]
fn each_wrong_formula_is_reported_at_its_line() {
    let formulas = "computed:
  id: self.note
  nett: self.hours
  gross: self.net * 2
  net: self.gross / 2
  done: now
  hours: 2 * refs.tariff.rat
  note: 1 + 1
  warranty ends: addMonths(self.done,
";
    let (start, _) = JOB.split_once("computed:").unwrap();
    let mistakes =
        |formulas: &str| Workshop::found(TARIFF, &format!("{start}{formulas}")).err().unwrap();
    expect![[r#"
        17: computed.id: a key cannot be computed, because it finds the record; put the inputs into the key
        18: computed.nett: the schema has no field "nett"; it has done, gross, hours, id, net, note, status, tariff, warranty ends
        19: computed.gross: it depends on itself through net; remove one of these formulas
        20: computed.net: it depends on itself through gross; remove one of these formulas
        21: computed.done: at position 1: a formula cannot use now, which is not known when you sign; use a date of the record
        22: in the formula of hours, at position 17: unknown field "rat"; did you mean "rate"?
        23: the formula does not fit the field note: wrong type: this operation does not take text and a number; to convert text, give the field a format, or use decimal() or timestamp()
        24: computed.warranty ends: at position 21: expected a value, but the rule ends
    "#]].assert_eq(&mistakes(formulas));
    expect![[r#"
        17: computed: the formula of "note" needs double quotes
    "#]]
    .assert_eq(&mistakes("computed:\n  note: !has(self.done) == true"));
}
