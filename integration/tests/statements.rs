//! Statements through the commands: as the manual shows them, and after pruning, a change of
//! validators and a recovery.

use std::fs;

use minidlt_integration::{
    Cluster, Mode,
    commands::{agree, minidlt},
    now, until,
};

use crate::manual::{marked, type_in};

const TYPES: &str = "<!-- run by integration/tests/manual.rs: types -->";
const STATEMENTS: &str = "<!-- run by integration/tests/statements.rs -->";
const RECOVERY: &str = "<!-- run by integration/tests/manual.rs: recovery -->";

/// Runs a script, which must say all these parts.
#[track_caller]
fn says(cluster: &Cluster, script: &str, parts: &[&str]) -> String {
    let names = "trader='--as network/users/trader'; verify='minidlt verify-receipt --genesis network/genesis.yaml'
        fails() { if \"$@\" 2>&1; then exit 1; fi; }\n";
    let said = type_in(cluster, &[names, script].concat());
    assert!(parts.iter().all(|part| said.contains(part)), "{parts:?}:\n{said}");
    said
}

#[test]
#[ignore = "full"]
fn statements_prove_a_past_period_after_pruning_new_validators_and_a_recovery() {
    let mut cluster = Cluster::init_with(4, Mode::Bft, &["--keys", "ed25519"]);
    cluster.configure(0, "prune_after_seconds: 1\n");
    cluster.start_all();
    type_in(&cluster, &marked("node/docs/govern/record-types.md", TYPES, &[]));
    says(
        &cluster,
        "fails minidlt statement --type trade --out none $trader",
        &["set trade --tally"],
    );
    let shown = [
        "ok: all 2 records of type trade that concern Org01 from ",
        r#"1 is private: only "note.txt", "price" can be seen."#,
        "The tally began at ",
        r#"look for parties at "/buyer", "/seller"."#,
        r#"trader@Org01 created, private  {"price":27.18}"#,
        "ok: note.txt is the very document note.txt of transaction ",
    ];
    let said = says(&cluster, &marked("node/docs/audit/statements.md", STATEMENTS, &[]), &shown);
    let private = said.rsplit_once("of transaction ").expect("an id").1.trim().to_owned();
    documents_are_told_from_other_files(&cluster, &private);
    histories_are_made_by_key(&cluster);
    old_private_revisions_are_not_taken_for_current(&cluster);

    let end = now().millis();
    let late = format!(
        "fails minidlt statement --type trade --until {} --out none $trader; test ! -e none",
        end + 60_000
    );
    says(&cluster, &late, &["the last block is of "]);
    let slips = "fails minidlt statement --type trade --since 20270101 --out none $trader
        fails minidlt statement --type lot --key L-19 --out none $trader
        minidlt statement --type lot --key L-18 --out found $trader
        minidlt statement --type trade --disclose prise --out slip $trader 2>&1
        fails $verify slip trades.statement";
    says(
        &cluster,
        slips,
        &["with its dashes", "with --private-to", "absent, or withheld", "bad: the periods of "],
    );
    let other = cluster.directory.path().join("other").display().to_string();
    let words = [
        "statement",
        "--type",
        "trade",
        "--disclose",
        "price",
        "--out",
        &other,
        "--node",
        &cluster.api(0),
    ];
    assert_ne!(minidlt(&cluster, "admin-Org03", &words).0, 0, "not at another organisation's node");
    let refused =
        cluster.ask(0, "admin-Org03", "/v1/record-types/trade/statement?disclose=price", &[]);
    assert_eq!(refused.status, 403, "{refused:?}");

    agree(&cluster, 0, &["private", "purge", &private], "admin", &["admin-Org02"]);
    let leaves = ["node", "change", "node3@Org04", "--roles", "peer"];
    agree(&cluster, 3, &leaves, "admin-Org04", &["admin", "admin-Org02", "admin-Org03"]);
    says(&cluster, "minidlt submit sale.json --type trade --public-only --force $trader", &[]);
    let height = cluster.wait_agreed();
    until("it has pruned", || cluster.metric(0, "minidlt_pruned_height") >= height as f64);
    let both = format!(
        "rm -f first second none
        minidlt statement --type trade --until {end} --disclose price --out first $trader
        minidlt statement --type trade --since {end} --out second $trader
        minidlt statement --type trade --organisation Org03 --out none $trader
        $verify second none first"
    );
    let proven = [
        "ok: all 2 records of type trade",
        "1 of these is purged",
        "ok: there are no records of type trade that concern Org03",
        "ok: second follows first",
    ];
    says(&cluster, &both, &proven);

    (0..4).for_each(|node| cluster.kill_node(node));
    [2, 3]
        .iter()
        .for_each(|node| fs::remove_dir_all(cluster.node(*node).join("data")).expect("removed"));
    type_in(
        &cluster,
        &marked("node/docs/operate/recovery-genesis.md", RECOVERY, &[]).replace(",node3@Org04", ""),
    );
    [0, 1].iter().for_each(|node| cluster.start_node(*node));
    [0, 1].iter().for_each(|node| cluster.wait_ready(*node));
    says(
        &cluster,
        "$verify second none first; minidlt submit sale.json --type trade --public-only --force $trader",
        &proven,
    );
    let said = says(&cluster, &both, &proven);
    assert_eq!(
        said.matches("ok: all 2 records of type trade").count(),
        2,
        "the second goes across it:\n{said}"
    );
    let recovery = [
        "none is missing, except any that were lost in a recovery",
        "The network was recovered at ",
    ];
    says(&cluster, "$verify second", &recovery);
    says(
        &cluster,
        "minidlt statement --type lot --key L-0 --out history $trader; $verify history",
        &recovery,
    );
    assert!(
        !says(&cluster, "$verify first lot.statement", &[]).contains("recover"),
        "they end before it"
    );
    assert_eq!(cluster.stop_node(0), 0);
    says(&cluster, "minidlt verify network/node0", &["ok: "]);
}

fn documents_are_told_from_other_files(cluster: &Cluster, private: &str) {
    let script = format!(
        "minidlt receipt {private} --disclose note.txt --out note.proof $trader
        cp note.txt copy.txt; mkdir forged; echo 'Contract note 18' > forged/note.txt
        fails $verify note.proof --document copy.txt --document forged/note.txt --document sale.json
        head -c -1 trades.statement > cut; fails $verify cut --document note.txt"
    );
    let verdicts = [
        "ok: copy.txt is the very document note.txt",
        "bad: forged/note.txt: differs from the document of that name",
        "bad: sale.json: no good proof here has this document",
        "bad: cut: it is cut off\nbad: note.txt: no good proof",
    ];
    says(cluster, &script, &verdicts);
}

fn histories_are_made_by_key(cluster: &Cluster) {
    let file = cluster.directory.path().join("lot.yaml");
    fs::write(&file, "{schema: {properties: {number: {}, kg: {}}}, key: [number]}")
        .expect("written");
    let set = ["record-type", "set", "lot", "--from", &file.display().to_string()];
    agree(cluster, 0, &set, "admin", &["admin-Org02", "admin-Org03"]);
    let script = r#"
        for holders in '' '--private-to Org02'; do
            echo "{\"number\": \"L-${#holders}\", \"kg\": 500}" > lot.json
            minidlt submit lot.json --type lot --wait $holders $trader
            minidlt record set lot "L-${#holders}" kg=480 $holders $trader
            rm -f lot.statement
            minidlt statement --type lot --key "L-${#holders}" $holders --out lot.statement $trader
            $verify lot.statement --show
        done"#;
    let parts = [
        "ok: all 2 revisions of lot L-0@Org01",
        "ok: all 2 revisions of a private lot of Org01, held by Org01, Org02,",
    ];
    says(cluster, script, &[&parts[..], &[r#"revision 2, private  {"number":"L-18"}"#]].concat());
}

fn old_private_revisions_are_not_taken_for_current(cluster: &Cluster) {
    let script = r#"
        id=$($verify lot.statement --show | awk '/revision 1, private/ { print $NF }')
        minidlt receipt $id --disclose kg --out old.proof $trader 2>&1
        minidlt receipt $id --out old.receipt $trader
        $verify old.proof old.receipt"#;
    let said = says(cluster, script, &["is superseded by revision 2"]);
    assert_eq!(
        said.matches("does not show whether revision 1 is still current").count(),
        2,
        "{said}"
    );
}
