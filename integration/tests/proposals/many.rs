//! A sheet of handovers to two receivers, who answer them all at once.

use std::fs;

use minidlt_integration::{Cluster, Mode, commands::minidlt, until};
use serde_json::json;

use super::words;

const SENDER: &str = "trader";
const RECEIVERS: [&str; 2] = ["admin-Org02", "admin-Org03"];

/// The types `handover`, and `lot`, which has a key. The receiver signs both.
fn network() -> Cluster {
    let mut cluster = Cluster::init(3, Mode::Bft);
    let to = json!({
        "any": [
            {"organisation_in": "/to", "role": "admin"},
            {"organisation_in": "/to", "role": "submitter"},
        ],
    });
    let types = json!({
        "handover": {"schema": true, "policy": to},
        "lot": {"schema": true, "policy": to, "keyed": {"key": ["number"]}},
    });
    cluster.change_genesis(|genesis| {
        genesis.record_types = serde_json::from_value(types).expect("types")
    });
    cluster.start_all();
    cluster
}

#[track_caller]
fn run(cluster: &Cluster, user: &str, command: &str, code: i32, part: &str) -> String {
    let (ended, said) = minidlt(cluster, user, &words(command));
    assert!(ended == code && said.contains(part), "{command}: {ended}, {part:?}:\n{said}");
    said
}

/// The ids of the proposals that a command names.
fn ids(said: &str) -> Vec<&str> {
    said.lines().filter_map(|line| Some(line.split_once("minidlt proposals sign ")?.1)).collect()
}

/// Writes so many rows for each receiver, and then those that need nobody.
fn write_sheet(cluster: &Cluster, each: usize, own: usize) {
    let to = ["Org02", "Org03"].repeat(each).into_iter().chain(["Org01"].repeat(own));
    let rows: String =
        to.enumerate().map(|(at, to)| format!("H-{at},{to},secret {at}\n")).collect();
    fs::write(cluster.directory.path().join("sheet.csv"), format!("number,to,note\n{rows}"))
        .expect("written");
}

/// Waits until so many proposals ask a user. Returns the lines of the file for review.
fn review(cluster: &Cluster, user: &str, count: usize) -> Vec<String> {
    until("they have come", || {
        ids(&run(cluster, user, "proposals list --mine", 0, "")).len() == count
    });
    run(cluster, user, "proposals list --mine --out review.txt", 0, "");
    let text = fs::read_to_string(cluster.directory.path().join("review.txt")).expect("a file");
    text.lines().map(str::to_owned).collect()
}

fn keep(cluster: &Cluster, lines: &[String]) {
    fs::write(cluster.directory.path().join("review.txt"), lines.join("\n")).expect("written");
}

#[test]
#[ignore = "full"]
fn handovers_become_one_proposal_for_each_receiver() {
    let cluster = network();
    write_sheet(&cluster, 40, 1);
    let propose = "submit sheet.csv --type handover --hash note --propose";
    let said = run(&cluster, SENDER, propose, 0, "80 records wait in 2 proposals");
    assert!(
        said.contains(
            "line 3 and 39 more: proposed; waits for an admin of Org03 or a submitter of Org03"
        ),
        "{said}"
    );
    assert!(
        said.contains("1 committed, 0 rejected"),
        "the author's own signature is enough for one: {said}"
    );

    run(&cluster, SENDER, propose, 2, "1 of its 81 records were submitted at ");

    write_sheet(&cluster, 41, 0);
    let again = run(&cluster, SENDER, propose, 0, "82 records wait in 4 proposals");
    assert!(
        ids(&said).iter().all(|id| ids(&again).contains(id))
            && again.contains("39 more: proposed before"),
        "{again}"
    );
    let lines = review(&cluster, RECEIVERS[0], 2);
    assert_eq!(lines[0].matches("\"to\":\"Org02\"").count(), 40);
    assert!(!lines[0].contains("Org03") && !lines[0].contains("secret"), "{}", lines[0]);

    let shorter = lines[0].rsplit_once("; ").expect("several records").0.to_owned();
    keep(&cluster, &[shorter, lines[1].clone()]);
    let said = run(
        &cluster,
        RECEIVERS[0],
        "proposals sign --from review.txt",
        1,
        "1 proposal signed, 1 not",
    );
    assert!(said.contains("delete whole lines") && said.contains("1 proposal committed"), "{said}");

    let theirs = review(&cluster, RECEIVERS[1], 2);
    run(
        &cluster,
        SENDER,
        &format!("proposals withdraw {} {}", &theirs[0][..64], &theirs[1][..8]),
        0,
        "2 proposals withdrawn",
    );
    run(
        &cluster,
        SENDER,
        &format!("receipt {} --timeout 1s", &theirs[0][..64]),
        1,
        "has ended: withdrawn by Org01",
    );
    write_sheet(&cluster, 1, 0);
    let replace =
        format!("submit sheet.csv --type handover --propose --replaces {}", &lines[0][..64]);
    let said = run(&cluster, SENDER, &replace, 0, "2 records wait in 1 proposal");
    run(&cluster, SENDER, &format!("proposals show {}", ids(&said)[0]), 0, "  drops handover: ");
}

#[test]
#[ignore = "full"]
fn handovers_with_a_proposal_each_are_signed_at_once_but_for_one() {
    let cluster = network();
    write_sheet(&cluster, 40, 1);
    let propose = "submit sheet.csv --type lot --propose --per row";
    run(
        &cluster,
        SENDER,
        "submit sheet.csv --type lot",
        1,
        "an admin of Org02 or a submitter of Org02; use --propose",
    );
    run(&cluster, SENDER, &format!("{propose} --check"), 0, "81 new, 0 unchanged");
    let said = run(&cluster, SENDER, propose, 0, "80 records wait in 80 proposals");
    assert!(said.contains("1 new, 0 unchanged"), "{said}");
    assert_eq!(run(&cluster, SENDER, propose, 0, "").matches("proposed before").count(), 80);

    let mut lines = review(&cluster, RECEIVERS[0], 40);
    let wet = lines.remove(
        lines.iter().position(|line| line.contains("creates lot H-6:")).expect("a line for each"),
    );
    keep(&cluster, &lines);
    run(&cluster, RECEIVERS[0], "proposals sign --from review.txt", 0, "39 proposals committed");
    run(&cluster, RECEIVERS[0], "proposals sign --from review.txt", 0, "signed before");
    assert_eq!(review(&cluster, RECEIVERS[0], 1), [wet]);
    run(
        &cluster,
        RECEIVERS[0],
        "proposals decline --from review.txt --reason 'it is wet'",
        0,
        "1 proposal declined",
    );
    review(&cluster, RECEIVERS[1], 40);
    run(&cluster, RECEIVERS[1], "proposals sign --from review.txt", 0, "40 proposals committed");
    cluster.wait_agreed();
    run(&cluster, SENDER, "submit sheet.csv --type lot --check", 0, "1 new, 80 unchanged");
    run(&cluster, SENDER, "proposals list --ended", 0, "admin-Org02@Org02 declined: it is wet");
    run(&cluster, SENDER, propose, 1, "1 record skipped, because the same was proposed before");

    for (note, is_changed) in [("dry", false), ("dry", false), ("damp", true)] {
        fs::write(
            cluster.directory.path().join("sheet.csv"),
            format!("number,to,note\nH-6,Org02,{note}\n"),
        )
        .expect("written");
        let said = run(&cluster, SENDER, propose, 0, "proposed");
        assert_eq!(said.contains("withdrew proposal"), is_changed, "{said}");
    }
}

#[test]
#[ignore = "full"]
fn handover_is_proposed_with_a_document_for_all() {
    let cluster = network();
    let file = |name: &str| cluster.directory.path().join(name);
    fs::write(file("one.json"), json!({"number": "H-1", "to": "Org02"}).to_string())
        .expect("written");
    for of in ["handover", "lot"] {
        fs::write(file("note.pdf"), of).expect("written");
        let said = run(
            &cluster,
            SENDER,
            &format!("submit one.json --type {of} --attach note.pdf --propose"),
            0,
            "",
        );
        let id = ids(&said)[0];
        let receiver = RECEIVERS[0];
        let show = format!("proposals show {id} --save {of}");
        until("the file is at the receiver's node", || {
            minidlt(&cluster, receiver, &words(&show)).0 == 0
        });
        assert_eq!(fs::read_to_string(file(of).join("note.pdf")).expect("a file"), of);
        run(&cluster, receiver, &format!("proposals sign {id}"), 0, " in block ");
    }
}
