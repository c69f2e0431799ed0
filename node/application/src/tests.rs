use std::{fs, path::Path};

use expect_test::expect;
use minidlt_protocol::{
    governance::{self, Change, SetDefinitions},
    registry::{MemberStatus, Registry},
    types::Timestamp,
};
use serde_json::json;
use tempfile::TempDir;

use super::*;

const NOW: Timestamp = Timestamp::from_millis(1_800_000_000_000);
const EXAMPLES: [&str; 7] =
    ["empty", "e-invoices", "food", "invoices", "securities", "mass-balance", "clearing"];

fn folder(files: &Files) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    files.write_missing(folder.path()).unwrap();
    folder
}

fn edit(folder: &TempDir, file: &str, from: &str, to: &str) {
    let path = folder.path().join(file);
    let text = fs::read_to_string(&path).unwrap();
    assert!(text.contains(from), "{file} lacks {from}");
    fs::write(path, text.replacen(from, to, 1)).unwrap();
}

fn found(folder: &Path) -> Result<Registry, String> {
    let mut mistakes = Mistakes::default();
    let network = Application::read(folder, &mut mistakes)
        .and_then(|application| application.found(NOW, &mut mistakes));
    let lines: String = mistakes.iter().map(|mistake| format!("{mistake}\n")).collect();
    let network =
        mistakes.or(network).map_err(|_| lines.replace(&format!("{}/", folder.display()), ""))?;
    Ok((*network.chain.registry).clone())
}

fn example(name: &str) -> Registry {
    found(folder(&examples::files(name)).path()).unwrap()
}

fn plan(folder: &TempDir, registry: &Registry) -> SetDefinitions {
    let mut mistakes = Mistakes::default();
    let plan = Application::read(folder.path(), &mut mistakes)
        .map(|application| application.plan(registry, &mut mistakes));
    mistakes.or(plan).unwrap()
}

fn exported(registry: &Registry) -> TempDir {
    folder(&export::files(&"copy".parse().unwrap(), registry).unwrap())
}

#[test]
fn export_compares_as_unchanged_and_founds_the_same_definitions() {
    for registry in EXAMPLES.map(example) {
        let copy = exported(&registry);
        assert_eq!(plan(&copy, &registry), SetDefinitions::default());
        let again = found(copy.path()).unwrap();
        assert_eq!((again.record_types, again.books), (registry.record_types, registry.books));
    }
}

#[test]
fn types_that_no_file_has_made_compare_as_unchanged() {
    let mut registry = example("clearing");
    let freeze = json!({
        "book": "clearing",
        "to": "/a",
        "amount": "1",
        "control": "freeze",
        "when": "self.kind == 'x'",
    });
    let payment = json!({
        "book": "clearing",
        "from": "/a",
        "asset": "1",
        "amount": "1.50",
        "when": "self.kind == 'y'",
    });
    for mut set in [
        json!({"schema": true, "standing": "suspended", "tally": true}),
        json!({
            "schema": {
                "properties": {"b": {"maximum": 1e30}, "1": {"const": 0.1}},
                "required": ["z", "b"],
            },
        }),
        json!({
            "schema": {
                "properties": {"b": {}, "a": {}},
                "x-order": ["a", "b"],
                "description": "{rule: !x}",
            },
        }),
        json!({
            "schema": {"properties": {"b": {}}, "additionalProperties": false},
            "indexes": ["gone"],
        }),
        json!({
            "schema": {},
            "keyed": {
                "key": ["id"],
                "private": {"holders": ["Centre"]},
                "moves": [freeze, payment],
            },
        }),
    ] {
        set["name"] = json!(registry.record_types.len().to_string());
        governance::apply(
            &Change::SetRecordType(serde_json::from_value(set).unwrap()),
            &mut registry,
            NOW,
        )
        .unwrap();
        assert_eq!(plan(&exported(&registry), &registry), SetDefinitions::default());
    }
}

#[test]
fn plan_has_only_what_differs_and_keeps_a_suspension() {
    let mut registry = example("clearing");
    registry.record_types.values_mut().for_each(|found| found.standing = MemberStatus::Suspended);
    let own = folder(&examples::files("clearing"));
    edit(&own, "network.yaml", "notice: notice.yaml, ", "");
    edit(
        &own,
        "network.yaml",
        "books:",
        "policies: {private.purge: {majority: admin}, orderers: {majority: admin}}\nbooks:",
    );
    edit(&own, "charge.yaml", "fixed: [", "fixed: [day, ");
    let change = plan(&own, &registry);
    assert_eq!(
        change.keys().map(|key| key.name()).collect::<Vec<_>>(),
        ["charge", "private.purge"]
    );
    governance::apply(&Change::SetDefinitions(change), &mut registry, NOW).unwrap();
    assert!(registry.record_types.values().all(|found| !found.standing.is_active()));
    assert_eq!(plan(&own, &registry), SetDefinitions::default());
    assert_eq!(found(exported(&registry).path()).unwrap().policies, registry.policies);
}

#[test]
fn one_run_reports_all_mistakes_with_their_lines() {
    let own = folder(&examples::files("clearing"));
    edit(
        &own,
        "network.yaml",
        "record_types: {",
        "record_types: {lost: lost.yaml, torn: torn.yaml, ",
    );
    fs::write(own.path().join("torn.yaml"), "schema: {}\nkey: [a\nfixed: [b]\n").unwrap();
    edit(&own, "clearing.yaml", "decimals: 2", "decimals: 40");
    edit(&own, "charge.yaml", "fixed: [creditor, debtor]", "fixed: [creditor, detor]");
    edit(&own, "charge.yaml", "self.creditor != ", "self.creditr != ");
    edit(&own, "charge.yaml", "oldSelf.status != 'settled'", "oldSelf.status !=");
    edit(&own, "charge.yaml", "book: clearing", "book: clering");
    edit(&own, "charge.yaml", "organisation: Centre", "organisation: Center");
    edit(&own, "notice.yaml", "fixed: [kind, company]", "fixed: kind");
    edit(&own, "notice.yaml", "account: /company}", "acount: /company}");
    edit(&own, "notice.yaml", "date: /day", "date: /dy");
    expect![[r#"
        charge.yaml:18: fixed: the schema has no field "detor"; it has amount, creditor, day, debtor, due, number, status, text
        charge.yaml:24: check `self.creditr != self.debtor`: at position 6: unknown field "creditr"; did you mean "creditor"?
        charge.yaml:26: check `oldSelf.status !=`: at position 18: expected a value, but the rule ends
        charge.yaml:30: there is no book 'clering'; correct the name, or add it to `books` in network.yaml
        charge.yaml:37: policy: it could never be met: Center is no organisation of this network
        clearing.yaml:2: book 'clearing': 'decimals' must be from 0 to 18
        network.yaml:15: lost.yaml: cannot be read: No such file or directory (os error 2); check the path and its permissions
        notice.yaml:16: invalid type: string "kind", expected a sequence
        notice.yaml:22: unknown field `acount`, expected one of `book`, `account`, `each`, `when`
        notice.yaml:24: the schema has no field "dy"; it has amount, company, day, kind, number, reason
        torn.yaml:3: did not find expected ',' or ']'
    "#]].assert_eq(&found(own.path()).unwrap_err());
}

#[test]
fn explanation_follows_consent_and_the_sign_of_an_amount() {
    let charge = explain::record_type(&"charge".parse().unwrap(), &example("clearing")).unwrap();
    let mut lines = String::new();
    for case in &charge.cases {
        lines += &format!("# {:?}\n", case.condition);
        for explain::Action { name, signers, alone, checks, moves, .. } in &case.actions {
            lines += &format!("{name}: {signers:?}, alone {alone:?}, {checks:?}, {moves:?}\n")
                .replace('"', "");
        }
    }
    expect![[r##"
        # ""
        create as billed: [submitter of /creditor], alone [/creditor], [1, 3], []
        amend while billed: [submitter of /creditor], alone [/creditor], [1, 2, 3], []
        raise the amount while billed: [submitter of /creditor], alone [/creditor], [1, 2, 3], []
        cancel while billed: [submitter of /creditor], alone [/creditor], [2], []
        billed → approved: [submitter of /debtor], alone [/debtor], [2], []
        amend while approved: [submitter of /creditor, submitter of /debtor], alone [], [1, 2, 3], []
        raise the amount while approved: [submitter of /creditor, submitter of /debtor], alone [], [1, 2, 3], []
        cancel while approved: [submitter of /creditor, submitter of /debtor], alone [], [2], []
        approved → settled: [submitter of Centre], alone [Centre], [2], [pays /amount of EUR from /debtor to /creditor, in book clearing]
        amend while settled: [submitter of /creditor, submitter of /debtor], alone [], [1, 2, 3], []
        raise the amount while settled: [submitter of /creditor, submitter of /debtor], alone [], [1, 2, 3], [pays /amount of EUR from /debtor to /creditor, in book clearing]
        cancel while settled: [submitter of /creditor, submitter of /debtor], alone [], [2], [reverses /amount of EUR from /debtor to /creditor, in book clearing]
        # "the amount is negative"
        create as billed: [submitter of /creditor], alone [/creditor], [1, 3], []
        amend while billed: [submitter of /creditor], alone [/creditor], [1, 2, 3], []
        raise the amount while billed: [submitter of /creditor], alone [/creditor], [1, 2, 3], []
        cancel while billed: [submitter of /creditor], alone [/creditor], [2], []
        billed → approved: [submitter of /debtor], alone [/debtor], [2], []
        amend while approved: [submitter of /creditor, submitter of /debtor], alone [], [1, 2, 3], []
        raise the amount while approved: [submitter of /creditor, submitter of /debtor], alone [], [1, 2, 3], []
        cancel while approved: [submitter of /creditor, submitter of /debtor], alone [], [2], []
        approved → settled: [submitter of Centre], alone [Centre], [2], [pays /amount of EUR from /creditor to /debtor, in book clearing]
        amend while settled: [submitter of /creditor, submitter of /debtor], alone [], [1, 2, 3], []
        raise the amount while settled: [submitter of /creditor, submitter of /debtor], alone [], [1, 2, 3], [pays /amount of EUR from /creditor to /debtor, in book clearing]
        cancel while settled: [submitter of /creditor, submitter of /debtor], alone [], [2], [reverses /amount of EUR from /creditor to /debtor, in book clearing]
    "##]].assert_eq(&lines);
}

#[test]
fn explanation_reaches_every_step_of_the_examples() {
    for registry in EXAMPLES.map(example) {
        for (name, record_type) in &registry.record_types {
            for case in explain::record_type(name, &registry).unwrap().cases {
                assert_eq!(
                    case.actions.iter().find(|action| action.refusal.is_some()),
                    None,
                    "{name}"
                );
                for step in record_type.keyed.iter().flat_map(|rules| rules.steps()) {
                    assert!(
                        case.actions.iter().any(|action| action.name.starts_with(&step.name())),
                        "{name}"
                    );
                }
            }
        }
    }
}

#[test]
fn issuer_that_creates_a_record_can_raise_it_alone() {
    let deposit =
        explain::record_type(&"deposit".parse().unwrap(), &example("securities")).unwrap();
    let alone: Vec<_> = deposit.cases[0]
        .actions
        .iter()
        .map(|action| format!("{}: {}", action.name, action.alone.concat()))
        .collect();
    assert_eq!(
        alone,
        ["create: Northwind", "amend: Northwind", "raise the amount: Northwind", "cancel: "]
    );
}

#[test]
fn explanation_finds_the_powers_of_other_creators_and_of_empty_fields() {
    let own = folder(&examples::files("empty"));
    edit(
        &own,
        "network.yaml",
        "books: {}\nrecord_types: {}",
        "books: {cash: cash.yaml}\nrecord_types: {deal: deal.yaml}",
    );
    fs::write(own.path().join("cash.yaml"), "{decimals: 0, issue: {majority: admin}}").unwrap();
    let deal = "
        schema: {properties: {c: {}}, required: [id, a, b, status]}
        key: [id]
        cancel: {organisation_in: /c, role: submitter}
        moves: [{book: cash, asset: EUR, from: /a, to: /b, amount: 1}]
        states:
          field: status
          first: [draft]
          pending: [held]
          posted: [paid]
          steps:
            - {from: draft, to: held}
            - {from: held, to: paid, fields: [b], policy: {organisation: Operator, role: admin}}";
    fs::write(own.path().join("deal.yaml"), deal).unwrap();
    let deal = explain::record_type(&"deal".parse().unwrap(), &found(own.path()).unwrap()).unwrap();
    let lines =
        deal.cases[0].actions.iter().map(|action| format!("{}: {:?}\n", action.name, action.alone));
    expect![[r#"
        create as draft: ["anybody"]
        amend while draft: ["the record's creator"]
        cancel while draft: ["/c", "the record's creator if /c is empty"]
        draft → held: ["/a if /a is its creator"]
        amend while held: ["/a if /a is its creator"]
        cancel while held: []
        held → paid: ["Operator"]
        held → paid, setting b: []
        amend while paid: ["/a if /a is its creator"]
        cancel while paid: []
    "#]]
    .assert_eq(&lines.into_iter().collect::<String>());
}

#[test]
fn mistakes_do_not_hide_each_other() {
    let own = folder(&examples::files("clearing"));
    edit(&own, "network.yaml", "books:", "policies: {polices: {majority: admin}}\nbooks:");
    edit(&own, "clearing.yaml", "dated: true", "dated: true\nspend: treasurer");
    edit(&own, "charge.yaml", "key: [number]", "key: number");
    edit(&own, "charge.yaml", "self.creditor != ", "self.creditr != ");
    edit(&own, "charge.yaml", "{from: billed", "{form: billed");
    edit(&own, "charge.yaml", "to: settled", "too: settled");
    edit(&own, "notice.yaml", "'limit', book: clearing", "'limit', book: credit");
    edit(&own, "notice.yaml", "self.kind == 'freeze'", "self.kin == 'freeze'");
    edit(&own, "notice.yaml", "to: Centre", "to: Center");
    edit(&own, "notice.yaml", "fixed: [kind, company]", "references: {reason: cause}");
    edit(&own, "notice.yaml", "    amount: {", "    sum: {");
    expect![[r#"
        charge.yaml:16: invalid type: string "number", expected a sequence
        charge.yaml:24: check `self.creditr != self.debtor`: at position 6: unknown field "creditr"; did you mean "creditor"?
        charge.yaml:36: unknown field `form`, expected one of `from`, `to`, `policy`, `fields`, `documents`, `checks`, `match`
        charge.yaml:37: unknown field `too`, expected one of `from`, `to`, `policy`, `fields`, `documents`, `checks`, `match`
        clearing.yaml:6: nobody has the role 'treasurer', so nobody could pay; correct it, or first give it to a user
        network.yaml:14: policy 'polices': nothing uses this name; write one of orderers, organisations, policies, private.purge, hosted-members
        notice.yaml:16: there is no type 'cause' with a key; correct the name, or add it to `record_types` in network.yaml
        notice.yaml:20: the schema has no field "amount"; it has company, day, kind, number, reason, sum
        notice.yaml:20: there is no book 'credit'; correct the name, or add it to `books` in network.yaml
        notice.yaml:22: the 'when' "self.kin == 'freeze'": at position 6: unknown field "kin"; did you mean "kind"?
        notice.yaml:24: a move has "Center" as 'to'; write a field as /field, or a constant that is valid there
        notice.yaml:24: the schema has no field "amount"; it has company, day, kind, number, reason, sum
    "#]].assert_eq(&found(own.path()).unwrap_err());

    edit(&own, "network.yaml", "- organisation: Birch", "- organisation: Brich");
    let said = found(own.path()).unwrap_err();
    assert!(said.contains("network.yaml:7: ") && said.contains("creditr"), "{said}");
}
