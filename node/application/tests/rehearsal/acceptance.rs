//! The action `accept`.

use expect_test::expect;

use super::Folder;

const REQUEST: &str = "
schema:
  properties: {id: {type: string}, owner: {type: string}, warehouse: {type: string}, status: {}}
key: [id]
private: {holders: [/owner]}
states:
  field: status
  first: [open]
  steps: [{from: open, to: loaded, policy: {organisation_in: /warehouse, role: submitter}}]
";
const LOAD: &str = "{as: alder, load: request, rows: [{id: W-1, owner: Alder, warehouse: Birch}]}";

/// Runs steps after a change that adds the holder `/warehouse` and the reader Operator.
fn second_year(steps: &[&str]) -> String {
    let folder = Folder::example("empty");
    folder.add_type(
        "request",
        &REQUEST.replace("[/owner]", "[/owner, /warehouse], readers: [Operator]"),
    );
    folder.add_type("note", "{schema: {}, key: [id]}");
    folder
        .write("first/network.yaml", &folder.read("network.yaml").replace("note: note.yaml, ", ""));
    folder.write("first/request.yaml", REQUEST);

    let mut scenario =
        "begin_with: first\nsteps:\n- {as: [operator, alder, birch], apply: .}\n".to_owned();
    for step in steps {
        scenario += &format!("- {step}\n");
    }
    folder.write("scenarios/second.yaml", &scenario);
    folder.test()
}

#[test]
fn accepted_holder_and_reader_get_the_record() {
    let printed = second_year(&[
        "{as: [alder, birch], accept: request}",
        "{as: birch, accept: request, refused: nothing would change}",
        LOAD,
        "{as: birch, step: request W-1, to: loaded}",
        "{record: request W-1, visible_to: [Alder, Birch, Operator]}",
    ]);
    assert_eq!(printed, "");
}

#[test]
fn entry_that_is_not_named_stays_unaccepted() {
    let printed = second_year(&[
        "{as: [alder, birch], accept: request, holder: /warehouse}",
        LOAD,
        "{record: request W-1, visible_to: [Alder, Birch, Operator]}",
    ]);
    expect![[r#"
        scenarios/second.yaml:6: request W-1: visible_to: expected [Alder, Birch, Operator], found [Alder, Birch]
        scenarios/second.yaml:6: Operator was added as a reader of request, and is left out until a record's other holders accept it; this is missing from Alder, Birch: add the step {as: ADMIN, accept: request}
    "#]].assert_eq(&printed);
}

#[test]
fn failure_names_who_has_not_accepted() {
    let printed = second_year(&[
        "{as: alder, accept: request, reader: Operator}",
        LOAD,
        "{as: birch, step: request W-1, to: loaded}",
    ]);
    expect![[r#"
        scenarios/second.yaml:6: expected request W-1, found no such record that birch can see
        scenarios/second.yaml:6: /warehouse was added as a holder of request, and is left out until a record's other holders accept it; this is missing from Alder: add the step {as: ADMIN, accept: request}
    "#]].assert_eq(&printed);
}

#[test]
fn unknown_entries_are_mistakes() {
    let printed = second_year(&[
        "{as: alder, accept: request, holder: /warehose, reader: Birch}",
        "{as: alder, accept: note}",
    ]);
    expect![[r#"
        scenarios/second.yaml:4: holder: there is no holder '/warehose'; there are: /owner, /warehouse
        scenarios/second.yaml:4: reader: there is no reader 'Birch'; there are: Operator
        scenarios/second.yaml:5: accept: type note is not private, so it has no holders to accept
    "#]].assert_eq(&printed);
}
