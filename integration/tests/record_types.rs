//! Record types through the command line, on four nodes. Setting a type needs the consent of three
//! admins. A trade needs the consent of the seller's and the buyer's organisations. A record that
//! does not fit its schema is refused with the reason.

use std::fs;

use minidlt_integration::{
    Author, CBOR, Cluster, Mode,
    commands::{done, minidlt, refused},
    until,
};
use minidlt_protocol::transaction::{Body, Content, Operation};
use serde_json::{Value, json};

const NODES: usize = 4;

/// Writes a file next to the network's directory.
fn file(cluster: &Cluster, name: &str, content: &Value) -> String {
    let path = cluster.directory.path().join(name);
    fs::write(&path, content.to_string()).expect("written");
    path.display().to_string()
}

/// Has a change signed by the admins of three organisations and sent. Returns the output.
fn agree(cluster: &Cluster, words: &[&str]) -> String {
    let out = cluster.directory.path().join("change.json").display().to_string();
    done(cluster, "admin", &[words, &["--out", &out]].concat());
    ["admin-Org02", "admin-Org03"]
        .iter()
        .for_each(|endorser| drop(done(cluster, endorser, &["endorse", &out])));
    done(cluster, "admin", &["send", &out])
}

fn trade(price: f64) -> Value {
    json!({"ISIN": "US0378331005", "price": price, "seller": "Org01", "buyer": "Org02"})
}

/// Signs a record of a type without the program under test, and submits it. Returns the status, the
/// problem type and its detail.
fn submitted(
    cluster: &Cluster,
    node: usize,
    of: &str,
    nonce: u64,
    content: &Value,
) -> (u16, String, String) {
    let author = Author::of(cluster, "trader");
    let contents = vec![Content::from_json(content)];
    let operation = Operation::Record {
        record_type: Some(of.parse().expect("a name")),
        contents,
        documents: vec![],
    };
    let body = Body { operation, ..author.body(nonce, content) };
    let answer =
        cluster.post(node, "trader", "?wait=committed&timeout=30s", CBOR, &author.sign(&body));
    let detail = answer.json()["detail"].as_str().unwrap_or_default().to_owned();
    let problem = if answer.status < 300 { String::new() } else { answer.problem() };
    (answer.status, problem, detail)
}

#[test]
#[ignore = "full"]
fn record_type_enforces_schema_and_consent_of_both_parties() {
    let mut cluster = Cluster::start(NODES, Mode::Bft);
    let schema = json!({
        "type": "object",
        "properties": {
            "ISIN": {"pattern": "^[A-Z]{2}[A-Z0-9]{9}[0-9]$"},
            "price": {"exclusiveMinimum": 0},
        },
        "required": ["ISIN", "price", "seller", "buyer"],
    });
    let path = file(&cluster, "trade.schema.json", &schema);
    let side = |at: &str| json!({"organisation_in": at, "role": "admin"});
    let policy = json!({"all": [side("/seller"), side("/buyer")]}).to_string();

    // An invalid schema is refused before anybody signs it. A change without enough consent is
    // refused, too.
    let odd = file(
        &cluster,
        "odd.json",
        &json!({"properties": {"day": {"fromat": "date", "$ref": "day.json"}}}),
    );
    let said = refused(&cluster, "admin", &["record-type", "set", "odd", "--schema", &odd]);
    assert!(
        said.contains("at /properties/day/$ref: ") && said.contains("at /properties/day/fromat: "),
        "{said}"
    );
    let alone = ["record-type", "set", "trade", "--schema", &path, "--policy", &policy];
    let said = refused(&cluster, "admin", &alone);
    assert!(said.contains("policy 'policies' is not met; missing: "), "{said}");
    let said = agree(&cluster, &alone);
    assert!(said.starts_with("record type trade set in block "), "{said}");
    let said = agree(&cluster, &["record-type", "set", "note", "--schema", &path]);
    assert!(said.starts_with("record type note set in block "), "{said}");
    cluster.wait_agreed();

    // If the type has no policy, the author's signature is sufficient.
    let honest = file(&cluster, "trade.json", &trade(27.18));
    let said = done(&cluster, "trader", &["submit", "--type", "note", "--wait", &honest]);
    assert!(said.contains("1 committed, 0 rejected, 0 dumped"), "{said}");
    let id =
        said.lines().find_map(|line| line.strip_prefix("transaction ")).expect("its id").to_owned();
    let receipt = cluster.directory.path().join("receipt.json").display().to_string();
    done(&cluster, "trader", &["receipt", "--out", &receipt, &id]);

    // With a policy, both parties must sign.
    let (code, said) =
        minidlt(&cluster, "trader", &["submit", "--type", "trade", "--wait", &honest]);
    assert_eq!(code, 1, "{said}");
    assert!(said.contains("0 committed, 1 rejected, 0 dumped"), "{said}");
    assert!(said.contains("missing: admin of Org01, admin of Org02"), "{said}");
    assert!(
        said.contains(
            "needs the signature of an admin of Org01 and an admin of Org02; use --propose "
        ),
        "{said}"
    );
    let out = cluster.directory.path().join("signed.json").display().to_string();
    let said = done(&cluster, "trader", &["submit", "--type", "trade", "--out", &out, &honest]);
    assert!(said.starts_with("1 record to be kept; have "), "{said}");
    done(&cluster, "admin", &["endorse", &out]);
    let (code, said) = minidlt(&cluster, "trader", &["policy", "explain", &out]);
    assert_eq!(code, 1, "{said}");
    for line in [
        "policy of record type 'trade': not met",
        "met     admin of Org01: admin@Org01",
        "missing admin of Org02",
    ] {
        assert!(said.contains(line), "{line} in {said}");
    }
    let said = done(&cluster, "admin-Org02", &["endorse", &out]);
    assert!(said.contains("\"type\": \"trade\"") && said.contains("27.18"), "in clear: {said}");
    let said = done(&cluster, "trader", &["send", &out]);
    assert!(said.starts_with("the record kept in block "), "{said}");

    // Every node refuses a record that does not fit, with the schema's reason.
    for node in 0..NODES {
        let nonce = 10 + node as u64;
        let (status, problem, detail) = submitted(&cluster, node, "note", nonce, &trade(-1.0));
        assert_eq!((status, problem.as_str()), (422, "record-does-not-fit"), "{detail}");
        let reason = "record 0 does not fit the schema of record type 'note': at /price: must be > \
                      0 but got -1.0";
        assert_eq!(detail, reason);
        let (status, problem, _) = submitted(&cluster, node, "other", nonce, &trade(1.0));
        assert_eq!((status, problem.as_str()), (422, "unknown-record-type"));
    }

    suspended_and_resumed(&cluster);
    what_is_told_and_proven(&cluster, &receipt);
    for i in 0..NODES {
        cluster.stop_and_verify(i);
    }
}

fn suspended_and_resumed(cluster: &Cluster) {
    let said = agree(cluster, &["record-type", "suspend", "note"]);
    assert!(said.starts_with("record type note suspended in block "), "{said}");
    cluster.wait_agreed();
    let (status, problem, detail) = submitted(cluster, 1, "note", 20, &trade(1.0));
    assert_eq!((status, problem.as_str()), (409, "record-type-suspended"), "{detail}");

    let note = file(cluster, "suspended.json", &trade(1.0));
    let check = ["submit", &note, "--type", "note", "--check"];
    let (code, said) = minidlt(cluster, "trader", &check);
    assert!(code == 2 && said.contains("record type note is suspended"), "{said}");

    let said = agree(cluster, &["record-type", "resume", "note"]);
    assert!(said.starts_with("record type note resumed in block "), "{said}");
    cluster.wait_agreed();
    assert_eq!(submitted(cluster, 1, "note", 20, &trade(1.0)).0, 200);
}

fn what_is_told_and_proven(cluster: &Cluster, receipt: &str) {
    cluster.wait_agreed();
    let list = cluster.get(0, "/v1/record-types");
    (1..NODES)
        .for_each(|node| assert_eq!(cluster.get(node, "/v1/record-types"), list, "node {node}"));
    let said = done(cluster, "trader", &["record-type", "list"]);
    assert!(said.lines().any(|line| line == "note  active  no policy  revision 2"), "{said}");
    let shown: Value =
        serde_json::from_str(&done(cluster, "trader", &["record-type", "show", "trade"]))
            .expect("JSON");
    assert_eq!(shown["schema"]["required"], json!(["ISIN", "price", "seller", "buyer"]));
    let history = done(cluster, "trader", &["record-type", "history", "note"]);
    assert_eq!(history.lines().count(), 3, "{history}");
    assert!(history.contains("endorsed by admin-Org02@Org02, admin-Org03@Org03"), "{history}");
    let proofs = ["trade", "none"].map(|name| {
        let out = cluster.directory.path().join(format!("{name}.proof.json")).display().to_string();
        done(cluster, "trader", &["state-proof", "--out", &out, &format!("record-type/{name}")]);
        out
    });
    let genesis = cluster.network().join("genesis.yaml").display().to_string();
    let checked = cluster.minidlt(&[
        "verify-receipt",
        receipt,
        &proofs[0],
        &proofs[1],
        "--genesis",
        &genesis,
    ]);
    let said = String::from_utf8_lossy(&checked.stdout).into_owned();
    assert!(checked.status.success(), "{checked:?}");
    assert!(
        said.contains("ok: record-type/trade is {\"policy\":{\"all\":[")
            && said.contains("\"required\":[\"ISIN\""),
        "{said}"
    );
    assert!(said.contains("ok: there is no record-type/none as of block "), "{said}");
}

#[test]
#[ignore = "full"]
fn new_schema_keeps_the_policy_and_a_file_removes_it_in_plain_sight() {
    let cluster = Cluster::start(NODES, Mode::Bft);
    let schemas = [0, 1, 2].map(|least| {
        let schema = json!({"type": "object", "properties": {"amount": {"minimum": least}}});
        file(&cluster, &format!("least-{least}.json"), &schema)
    });
    let set =
        |schema: usize| ["record-type", "set", "settlement", "--schema", schemas[schema].as_str()];
    let policy = r#"{"organisation":"Org02","role":"admin"}"#;
    agree(&cluster, &[&set(0)[..], &["--policy", policy]].concat());
    cluster.wait_agreed();
    // Proposes a change. Returns what the command says, and the id once it is at all nodes.
    let propose = |words: &[&str]| {
        let said = done(&cluster, "admin", &[words, &["--propose"]].concat());
        let (_, id) = said.split_once("minidlt proposals sign ").expect("an id");
        let id = id.split_whitespace().next().expect("an id").to_owned();
        let has_it = |node| cluster.get(node, "/v1/proposals").to_string().contains(&id);
        until("the proposal is there", || (0..NODES).all(has_it));
        (said, id)
    };

    // A file is the whole type. Its author and those who are to sign see what would be gone.
    let whole = file(&cluster, "settlement.yaml", &json!({"schema": schemas[1]}));
    let (said, id) = propose(&["record-type", "set", "settlement", "--from", &whole]);
    assert!(said.contains("this removes `policy` of record type settlement"), "{said}");
    let lines = format!(
        "record-type/settlement:\n  policy: now {policy}; afterwards none, so only its author \
         signs a record\n  schema at /properties/amount/minimum: now 0; afterwards 1\n"
    );
    for words in [["proposals", "show", &id], ["proposals", "sign", &id]] {
        let said = done(&cluster, "admin-Org02", &words);
        assert!(said.contains(&lines), "{words:?}: {said}");
    }
    done(&cluster, "admin", &["proposals", "withdraw", &id]);

    let (said, id) = propose(&set(2));
    assert!(!said.contains("removes"), "{said}");
    let said = done(&cluster, "admin-Org02", &["proposals", "sign", &id]);
    assert!(
        said.contains("record-type/settlement:\n  schema at ") && !said.contains("policy: now"),
        "{said}"
    );
    done(&cluster, "admin-Org03", &["proposals", "sign", &id]);
    // If its node did not know the other signature yet, the command did not wait for the commit.
    until("it is committed", || cluster.get(0, "/v1/proposals")["proposals"] == json!([]));
    cluster.wait_agreed();
    let shown = done(&cluster, "trader", &["record-type", "show", "settlement"]);
    let shown: Value = serde_json::from_str(&shown).expect("JSON");
    let least = &shown["schema"]["properties"]["amount"]["minimum"];
    assert_eq!((&shown["policy"]["role"], least), (&json!("admin"), &json!(2)));
}
