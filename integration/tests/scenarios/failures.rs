//! A scenario that is wrong must not pass, and must say where it is wrong.

use expect_test::expect;

use super::Workspace;

const MISTAKES: &str = "
strat: 2026-01-01
steps:
  - as: brich
    load: charge
    rows:
      - {number: B-1, amount: twelve}
      - {number: B-2, amuont: 12}
    refuse: anything
  - {as: birch, load: charge, file: torn.csv, refused: ''}
  - {as: birch, load: charge, file: lost.csv}
  - {as: birch, lode: charge}
  - {as: birch, cancel: chrage B-1, refused: a, waits_for: b}
  - {as: [birch, alder], step: charge, to: settled, where: {detor: Alder}}
  - {record: charge B-1, state: paid, visible_to: [Center], fields: {}}
  - {book: clering, account: Adler/main, asset: EUR, balance: none}
  - {book: clearing, account: Alder}
  - {book: clearing, account: Alder, asset: EUR, value_date: 2026-01-01, reserved: 0}
  - time: 2026-02-01
  - time: 2026-01-31
  - {as: centre, apply: ../nowhere}
";

const EXPECTATIONS: &str = "
steps:
  - {as: centre, load: notice, file: limits.csv}
  - {as: birch, load: charge, file: birch.csv}
  - record: charge B-1
    state: settled
    fields: {amount: 1000.01, text: ''}
    visible_to: [Alder, Birch]
    version: 1
  - {record: charge B-9}
  - {as: birch, cancel: charge B-2}
  - {record: charge B-2}
  - {as: cedar, load: charge, rows: [{number: B-1, creditor: Cedar, debtor: Alder, amount: 1, day: 2025-01-01}]}
  - {record: charge B-1}
  - {book: clearing, account: Alder, asset: EUR, balance: 1, reserved: 2, available: 3, frozen: true}
  - {book: clearing, account: Alder, asset: EURO, balance: 0}
  - {book: clearing, account: Alder/main, asset: EUR, balance: 0}
";

const ACTIONS: [&str; 9] = [
    "as: birch, set: charge B-4, fields: {debtor: Cedar}",
    "as: birch, step: charge B-4, to: approved",
    "as: birch, step: charge B-4, to: approved, refused: Alder",
    "as: birch, step: charge B-4, to: approved, waits_for: Centre",
    "as: alder, step: charge B-4, to: approved, refused: Alder",
    "as: alder, step: charge, to: approved, where: {creditor: Brich}",
    "as: alder, sign: all",
    "as: birch, cancel: charge B-9, refused: B-9",
    "as: birch, load: charge, rows: [{number: B-4, debtor: Cedar}, {number: B-5}], amend: true, \
     refused: is fixed",
];

#[test]
#[ignore = "full"]
fn one_run_reports_the_mistakes_of_the_folder_and_of_all_scenarios() {
    let workspace = Workspace::with_example("clearing");
    workspace.edit("notice.yaml", "fixed: [kind, company]", "fixed: kind");
    workspace.write("torn.csv", "number,amount\nB-1,one\nB-2,2\nB-3,three\n");
    workspace.write("scenarios/wrong.yaml", MISTAKES);
    workspace.write("scenarios/empty.yaml", "steps: []");
    workspace.write("scenarios/torn.yaml", "steps:\n  - {as: birch, as: alder}\n");
    expect![[r#"
        pool/notice.yaml:16: invalid type: string "kind", expected a sequence
        empty.yaml:1: steps: expected a list of 1 to 1000 steps, each after a dash
        torn.yaml:2: duplicate entry with key "as"
        wrong.yaml:1: unknown keyword `strat`; here you can use: begin_with, start, steps
        wrong.yaml:3: as: there is no user 'brich'; network.yaml lists: alder, birch, cedar, centre
        wrong.yaml:6: amount: "twelve" is not a decimal number such as 1250.00
        wrong.yaml:7: the schema has no field "amuont"; it has amount, creditor, day, debtor, due, number, status, text
        wrong.yaml:8: unknown keyword `refuse`; here you can use: amend, as, file, load, refused, rows, waits_for
        wrong.yaml:9: refused: it is empty; give a value
        wrong.yaml:10: pool/lost.csv: there is no such file; its path begins at the application's folder
        wrong.yaml:11: the step needs one of: load, set, cancel, step, upgrade, sign, close, apply, accept, record, book, time
        wrong.yaml:12: `waits_for` does not go with `refused`; remove one
        wrong.yaml:12: cancel: there is no record type 'chrage'; network.yaml lists: charge, notice
        wrong.yaml:13: a step for many records cannot be proposed to others; name one record by its key
        wrong.yaml:13: the schema has no field "detor"; it has amount, creditor, day, debtor, due, number, status, text
        wrong.yaml:14: fields: expected {NAME: VALUE, …}
        wrong.yaml:14: state: there is no state 'paid'; there are: approved, billed, settled
        wrong.yaml:14: visible_to: there is no organisation 'Center'; network.yaml lists: Alder, Birch, Cedar, Centre
        wrong.yaml:15: account: there is no organisation 'Adler'; network.yaml lists: Alder, Birch, Cedar, Centre
        wrong.yaml:15: balance: "none": not a decimal number
        wrong.yaml:15: book: there is no book 'clering'; network.yaml lists: clearing
        wrong.yaml:16: `asset` is missing
        wrong.yaml:16: the step needs one of: balance, reserved, available, frozen
        wrong.yaml:17: `reserved` does not go with `value_date`; remove one
        wrong.yaml:18: time: the scenario needs a `start`, or this time would soon be past
        wrong.yaml:19: time: it must be after 2026-02-01T00:00:00.000Z
        wrong.yaml:20: apply: pool/../nowhere has no network.yaml; name an application's folder
        pool/torn.csv:2: "one" in column "amount" is not a decimal number such as 1250.00
        pool/torn.csv:4: "three" in column "amount" is not a decimal number such as 1250.00
        minidlt: the folder has 29 mistakes; correct them and run this again
    "#]]
    .assert_eq(&workspace.test("", 2));
}

#[test]
#[ignore = "full"]
fn wrong_expectations_name_their_line_and_what_was_found() {
    let workspace = Workspace::with_example("clearing");
    workspace.write("scenarios/wrong.yaml", EXPECTATIONS);
    expect![[r#"
        wrong.yaml:5: charge B-1: state: expected settled, found billed
        wrong.yaml:8: charge B-1: version: expected 1, found 0
        wrong.yaml:7: charge B-1: visible_to: expected [Alder, Birch], found [Alder, Birch, Centre]
        wrong.yaml:6: charge B-1: amount: expected "1000.01", found "1000.00"
        wrong.yaml:6: charge B-1: text: expected no value, found "Saw blades"
        wrong.yaml:9: expected charge B-9, found no such record that any member can see
        wrong.yaml:11: charge B-2: cancelled: expected false, found true
        wrong.yaml:13: charge B-1 is ambiguous; write one of: B-1@Birch, B-1@Cedar
        wrong.yaml:14: EUR of Alder in book clearing: frozen: expected true, found false
        wrong.yaml:14: EUR of Alder in book clearing: balance: expected 1, found 0
        wrong.yaml:14: EUR of Alder in book clearing: reserved: expected 2, found 0
        wrong.yaml:14: EUR of Alder in book clearing: available: expected 3, found 5000
        wrong.yaml:15: expected the asset EURO in book clearing, found: EUR
        wrong.yaml:16: expected the account Alder/main in book clearing, found: Alder, Birch
        wrong: failed
        minidlt: 1 of 1 scenario did not pass; `minidlt app explain` shows who must sign each action, and what it moves
    "#]]
    .assert_eq(&workspace.test("wrong", 1));
}

#[test]
#[ignore = "full"]
fn action_with_another_outcome_stops_its_scenario() {
    let workspace = Workspace::with_example("clearing");
    let mut names = String::new();
    for (number, action) in ACTIONS.iter().enumerate() {
        let steps = format!(
            "steps:\n- {{as: birch, load: charge, file: late.csv}}\n- {{{action}}}\n\
             - record: charge X"
        );
        workspace.write(&format!("scenarios/{number}.yaml"), &steps);
        names += &format!(" {number}");
    }
    expect![[r#"
        0.yaml:3: birch: expected success, found the refusal "B-4@Birch: 'debtor' is fixed, and no amendment changes it"
        0: failed
        1.yaml:3: birch: expected success, found a proposal that waits for "a submitter of Alder"
        1: failed
        2.yaml:3: birch: expected the refusal "Alder", found a proposal that waits for "a submitter of Alder"
        2: failed
        3.yaml:3: birch: expected a proposal that waits for "Centre", found a proposal that waits for "a submitter of Alder"
        3: failed
        4.yaml:3: alder: expected the refusal "Alder", found success
        4: failed
        5.yaml:3: alder: expected success, found the refusal "nothing would change"
        5: failed
        6.yaml:3: alder: expected success, found the refusal "nothing to sign: it has ended, or does not ask for this user"
        6: failed
        7.yaml:3: expected charge B-9, found no such record that birch can see
        7: failed
        8.yaml:3: birch: expected the refusal "is fixed", found the refusal "B-4@Birch: 'debtor' is fixed, and no amendment changes it" and "B-5@Birch: due cannot be computed: day is missing"
        8: failed
        minidlt: 9 of 9 scenarios did not pass; `minidlt app explain` shows who must sign each action, and what it moves
    "#]].assert_eq(&workspace.test(&names, 1));
}
