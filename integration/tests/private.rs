//! Private records: only their holders have them, and can prove single fields of them to others.

use std::{
    collections::BTreeSet,
    fs,
    io::{BufRead as _, BufReader},
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::{Command, Output, Stdio},
};

use minidlt_integration::{
    Author, CBOR, Cluster, Mode, binary,
    commands::{agree, done, keygen, minidlt, refused},
    figures, secret_key, until,
};
use minidlt_protocol::{
    draft::Draft,
    private::{CustodyChange, Share},
    transaction::{Body, Endorsement, Operation},
};
use openssl::sha::sha256;
use serde_json::{Value, json};

const NODES: usize = 4;
/// A text that only holders may read, and that nobody may find on a disk.
const SECRET: &str = "39.81, for the broker alone";

/// Whether any file below a directory contains these bytes.
pub fn is_somewhere(directory: &Path, bytes: &[u8]) -> bool {
    let entries = fs::read_dir(directory).expect("a directory").flatten().map(|entry| entry.path());
    entries.into_iter().any(|path| {
        if path.is_dir() {
            is_somewhere(&path, bytes)
        } else {
            // A running node may have removed it meanwhile.
            fs::read(path).unwrap_or_default().windows(bytes.len()).any(|window| window == bytes)
        }
    })
}

/// The network's nodes, one for each organisation.
fn network() -> Cluster {
    Cluster::start(NODES, Mode::Bft)
}

/// The size of the file with the keys of all private contents that a node has. It is empty if the
/// node never had one.
fn keys(cluster: &Cluster, node: usize) -> u64 {
    fs::metadata(cluster.node(node).join("data/private.keys")).expect("a file").len()
}

/// Whether a node's key file has a key that is not destroyed. A shorter note follows the keys.
fn has_keys(cluster: &Cluster, node: usize) -> bool {
    let file = fs::read(cluster.node(node).join("data/private.keys")).expect("a file");
    file.as_chunks::<32>().0.iter().any(|key| *key != [0; 32])
}

fn file(cluster: &Cluster, name: &str, content: &Value) -> String {
    let path = cluster.directory.path().join(name);
    fs::write(&path, content.to_string()).expect("written");
    path.display().to_string()
}

/// The record in what `private show` says. Who holds it follows on another line.
fn shown(said: &str) -> Value {
    serde_json::from_str(said.lines().next().expect("a line")).expect("JSON")
}

/// Submits a record to Org01, whose trader it is, and Org03. Returns the transaction's id.
fn submit(cluster: &Cluster, record: &Value) -> String {
    let file = file(cluster, "trade.json", record);
    let said = done(cluster, "trader", &["submit", "--private-to", "Org03", "--force", &file]);
    let id = said.lines().find_map(|line| line.strip_prefix("transaction "));
    // Only node 0 is known to have the block by now, and the tests ask others, too.
    cluster.wait_agreed();
    id.unwrap_or_else(|| panic!("an id: {said}")).to_owned()
}

#[test]
fn private_record_is_with_its_holders_alone() {
    let mut cluster = network();
    let record = json!({"ISIN": "US0378331005", "price": SECRET, "quantity": 100});
    let id = submit(&cluster, &record);
    let show = |cluster: &Cluster, user| shown(&done(cluster, user, &["private", "show", &id]));
    assert_eq!(
        [show(&cluster, "trader"), show(&cluster, "admin-Org03")],
        [record.clone(), record.clone()]
    );
    for outsider in ["admin-Org02", "admin-Org04"] {
        let said = refused(&cluster, outsider, &["private", "show", &id]);
        assert!(said.contains("does not hold the private record"), "{said}");
    }
    let transaction = &cluster.get(1, &format!("/v1/transactions/{id}"))["transaction"];
    let private = &transaction["operation"]["private"];
    assert_eq!(private["holders"], json!(["Org01", "Org03"]), "{transaction}");

    // Nodes of others were not even sent it: they have no key of any content.
    assert_eq!([0, 1, 2, 3].map(|node| keys(&cluster, node) > 0), [true, false, true, false]);
    let stop = cluster.request(3, "admin", "/v1/admin/stop", &["--request", "POST"]);
    assert_eq!(stop.0, 403, "the admin of another member cannot stop it");
    // Neither has an outsider that fetches the whole ledger, nor a backup.
    cluster.stop_node(3);
    fs::remove_dir_all(cluster.node(3).join("data")).expect("removed");
    cluster.start_node(3);
    until("it has the ledger again", || {
        let (status, _) = cluster.request(3, "admin", &format!("/v1/transactions/{id}"), &[]);
        status == 200
    });
    assert_eq!(keys(&cluster, 3), 0);
    let backup =
        cluster.ask(0, "admin", "/v1/admin/backup", &["--json", r#"{"directory": "monday"}"#]);
    assert!(
        backup.status == 200 && cluster.node(0).join("data/backups/monday").exists(),
        "{backup:?}"
    );
    for node in 0..NODES {
        assert!(!is_somewhere(&cluster.node(node), SECRET.as_bytes()), "node {node}");
    }

    // A holder that has lost its disk gets it again.
    cluster.stop_node(2);
    cluster.lose_private_records(2);
    cluster.start_node(2);
    cluster.wait_ready(2);
    until("the record is here again", || {
        minidlt(&cluster, "admin-Org03", &["private", "show", &id]).0 == 0
    });
    assert_eq!(show(&cluster, "admin-Org03"), record);
}

#[test]
#[ignore = "full"]
fn attachment_goes_with_its_private_record() {
    let mut cluster = network();
    // Several requests to fetch it from another node.
    let invoice: Vec<u8> = SECRET.bytes().cycle().take(3 << 20).collect();
    let path = cluster.directory.path().join("invoice.pdf");
    fs::write(&path, &invoice).expect("written");
    let record = file(&cluster, "delivery.json", &json!({"delivery": 17}));
    let attach = path.display().to_string();
    let submit = ["submit", "--private-to", "Org03", "--attach", &attach, "--wait", &record];
    let said = done(&cluster, "trader", &submit);
    assert!(said.contains("attachment invoice.pdf, 3145728 bytes"), "{said}");
    let id =
        said.lines().find_map(|line| line.strip_prefix("transaction ")).expect("an id").to_owned();
    cluster.wait_agreed();

    let save = |cluster: &Cluster, user: &str, to: &str| {
        let to = cluster.directory.path().join(to);
        let said =
            minidlt(cluster, user, &["private", "show", &id, "--save", &to.display().to_string()]);
        (said, fs::read(to.join("invoice.pdf")).ok())
    };
    let seen = |user| cluster.request(2, user, &format!("/v1/transactions/{id}"), &[]).1;
    assert!(
        seen("admin-Org03").contains(r#""name":"invoice.pdf""#)
            && !seen("admin-Org02").contains("invoice.pdf")
    );
    let ((code, said), saved) = save(&cluster, "admin-Org03", "saved");
    assert!(code == 0 && said.contains("{\"delivery\":17}"), "{said}");
    assert!(saved.as_ref() == Some(&invoice), "{said}");
    let (_, said) = save(&cluster, "admin-Org03", "saved").0;
    assert!(said.contains("attachment "), "it is there already: {said}");
    fs::write(cluster.directory.path().join("saved/invoice.pdf"), "other").expect("written");
    let ((code, said), _) = save(&cluster, "admin-Org03", "saved");
    assert!(
        code == 2 && said.contains("invoice.pdf already exists"),
        "nothing is overwritten: {said}"
    );
    assert!((0..NODES).all(|node| !is_somewhere(&cluster.node(node), SECRET.as_bytes())));
    let is_kept = |cluster: &Cluster, node: usize| {
        let files = fs::read_dir(cluster.node(node).join("data/private.attachments"));
        files.is_ok_and(|files| files.count() > 0)
    };
    assert_eq!([0, 1, 2, 3].map(|node| is_kept(&cluster, node)), [true, false, true, false]);

    let out = cluster.directory.path().join("for-the-auditor.json").display().to_string();
    done(&cluster, "admin-Org03", &["receipt", &id, "--disclose", "invoice.pdf", "--out", &out]);
    let genesis = cluster.network().join("genesis.yaml").display().to_string();
    let proven = cluster.minidlt(&["verify-receipt", &out, "--genesis", &genesis]).stdout;
    let digest: String = sha256(&invoice).iter().map(|byte| format!("{byte:02x}")).collect();
    assert!(String::from_utf8_lossy(&proven).contains(&digest));

    // A further holder gets it, and so does one that has lost its disk.
    done(&cluster, "trader", &["private", "share", &id, "--with", "Org02"]);
    until("the new holder has all", || {
        save(&cluster, "admin-Org02", "shared").1.as_ref() == Some(&invoice)
    });
    cluster.stop_node(2);
    cluster.lose_private_records(2);
    cluster.start_node(2);
    cluster.wait_ready(2);
    until("it is here again", || {
        save(&cluster, "admin-Org03", "again").1.as_ref() == Some(&invoice)
    });

    agree(&cluster, 0, &["private", "purge", &id], "admin", &["admin-Org03"]);
    until("nobody has it", || (0..NODES).all(|node| !is_kept(&cluster, node)));
}

/// Where a private record can be found, by who may see it and who may not.
#[test]
#[ignore = "full"]
fn private_record_is_found_and_exported_by_members_of_its_holders() {
    let mut cluster = network();
    let id = submit(&cluster, &json!({"ISIN": "US0378331005", "price": 39.5, "note": SECRET}));
    let holder = "admin-Org03";
    let question = ["transactions", "--where", "ISIN:eq:US0378331005", "--where", "price:gt:39"];
    let line = done(&cluster, holder, &question);
    assert!(
        line.contains("  private  {\"ISIN\":\"US0378331005\"") && line.contains(SECRET),
        "{line}"
    );
    let out = cluster.directory.path().join("records.csv").display().to_string();
    done(&cluster, holder, &["export", "records", "--private", "--columns", "note", "--out", &out]);
    assert!(fs::read_to_string(&out).expect("a file").contains(SECRET));
    assert_eq!(fs::metadata(&out).expect("a file").permissions().mode() & 0o777, 0o600);
    for what in ["blocks", "transactions", "records"] {
        let out = cluster.directory.path().join(what).display().to_string();
        done(&cluster, holder, &["export", what, "--private", "--out", &out]);
        assert!(fs::read_to_string(&out).expect("a file").contains(SECRET));
        assert_eq!(
            fs::metadata(&out).expect("a file").permissions().mode() & 0o777,
            0o600,
            "{what}"
        );
        let user = cluster.user(holder).display().to_string();
        let said = cluster
            .minidlt(&["submit", &out, "--format", "jsonl", "--check", "--as", &user])
            .stderr;
        assert!(String::from_utf8_lossy(&said).contains("export of a private record"), "{what}");
    }
    let watch = |cluster: &Cluster, user: &str| {
        let mut watching = Command::new(binary());
        watching.args(["watch", "--json", "--from", "1", "--as"]).arg(cluster.user(user));
        let mut watching =
            watching.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("it runs");
        let mut lines = BufReader::new(watching.stdout.take().expect("its output"))
            .lines()
            .map_while(Result::ok);
        let block = lines.find(|line| line.contains(&id)).expect("the block");
        watching.kill().and_then(|()| watching.wait()).expect("it ends");
        block
    };
    assert!(watch(&cluster, holder).contains(SECRET));

    let other = "admin-Org02";
    let said = done(&cluster, other, &question);
    assert!(said.contains("no transaction found") && said.lines().count() == 1, "{said}");
    assert!(!watch(&cluster, other).contains(SECRET));
    for path in [
        "/v1/blocks?limit=100".to_owned(),
        format!("/v1/transactions/{id}"),
        "/v1/transactions?partial=true".to_owned(),
    ] {
        let seen = |node, user| cluster.request(node, user, &path, &[]).1;
        assert!(seen(2, holder).contains(SECRET), "{path}");
        // At a holder's node, too, others see only what is on the ledger.
        for (node, user) in [(1, other), (2, other), (1, holder)] {
            let seen = seen(node, user);
            assert!(
                seen.contains(&id) && !seen.contains(SECRET),
                "{path} at node {node} as {user}: {seen}"
            );
        }
    }

    let height = &cluster.get(2, &format!("/v1/transactions/{id}"))["height"];
    let block = cluster.ask(2, holder, &format!("/v1/blocks/{height}"), &[]);
    assert!(block.body.contains(SECRET));
    assert_eq!(block.header("cache-control"), Some("no-store"), "no cache may keep it");

    cluster.stop_node(2);
    cluster.configure(2, "private: {readers: [auditor], log_reads: true}");
    cluster.start_node(2);
    cluster.wait_ready(2);
    let said = refused(&cluster, holder, &["private", "show", &id]);
    assert!(
        said.contains(
            "admin-Org03@Org03 has none of the roles that Org03 lets read private records"
        ),
        "{said}"
    );
    assert!(!watch(&cluster, holder).contains(SECRET));
    let said = refused(&cluster, holder, &["private", "share", &id, "--with", "Org02"]);
    assert!(said.contains("its author may not read the record"), "{said}");
    done(&cluster, holder, &["user", "change", "admin-Org03@Org03", "--roles", "admin,auditor"]);
    until("the new role counts", || minidlt(&cluster, holder, &["private", "show", &id]).0 == 0);
    let logged = format!("admin-Org03@Org03 reads the private record of transaction {id}");
    assert!(cluster.log(2).contains(&logged));
}

#[test]
#[ignore = "full"]
fn private_record_is_shared_and_then_destroyed_by_all_its_holders() {
    let cluster = network();
    let record = json!({"price": SECRET});
    let id = submit(&cluster, &record);
    let said = done(&cluster, "trader", &["private", "share", &id, "--with", "Org02"]);
    assert!(said.starts_with(&format!("private record {id} shared in block ")), "{said}");
    let show = |user| minidlt(&cluster, user, &["private", "show", &id]);
    until("the new holder shows it", || show("admin-Org02").0 == 0);
    assert_eq!(shown(&show("admin-Org02").1), record);
    let (_, said) = minidlt(&cluster, "admin-Org04", &["private", "purge", &id]);
    assert!(said.contains("only organisations that the record names"), "{said}");

    assert!((0..3).all(|node| has_keys(&cluster, node)));
    let said = refused(&cluster, "admin", &["private", "purge", &id]);
    assert!(
        said.contains("signatures are missing for the private record: admin of Org03"),
        "{said}"
    );
    assert!(said.contains("use --propose to collect signatures"), "{said}");
    agree(&cluster, 0, &["private", "purge", &id], "admin", &["admin-Org03"]);
    until("the keys are destroyed", || (0..NODES).all(|node| !has_keys(&cluster, node)));
    let said = refused(&cluster, "trader", &["private", "show", &id]);
    assert!(said.contains("was destroyed by its holders"), "{said}");
}

#[test]
#[ignore = "full"]
fn private_record_is_destroyed_at_the_end_of_its_term() {
    let cluster = network();
    let file = file(&cluster, "trade.json", &json!({"price": SECRET}));
    // On a busy machine, it takes some seconds until the record is committed and shown.
    let said = done(
        &cluster,
        "trader",
        &["submit", "--private-to", "Org03", "--keep-for", "20s", "--wait", &file],
    );
    let id = said.lines().find_map(|line| line.strip_prefix("transaction ")).expect("an id");
    let said = done(&cluster, "trader", &["private", "show", id]);
    assert!(said.contains(SECRET), "{said}");
    // The ledger's time goes on with the blocks.
    until("the term is over", || {
        self::submit(&cluster, &json!({"another": "record"}));
        minidlt(&cluster, "trader", &["private", "show", id])
            .1
            .contains("was destroyed by its holders")
    });
    let said = refused(&cluster, "trader", &["private", "share", id, "--with", "Org02"]);
    assert!(said.contains("the record was destroyed"), "{said}");
}

#[test]
#[ignore = "full"]
fn fields_of_a_private_record_are_disclosed_one_by_one() {
    let cluster = network();
    let id =
        submit(&cluster, &json!({"price": SECRET, "quantity": 100, "trade date": "2026-12-21"}));
    let out = cluster.directory.path().join("for-the-auditor.json");
    let path = out.display().to_string();
    done(
        &cluster,
        "admin-Org03",
        &["receipt", &id, "--disclose", "quantity,trade date", "--out", &path],
    );
    let text = fs::read_to_string(&out).expect("a file");
    assert!(!text.contains(SECRET) && !text.contains("price"), "{text}");
    let verify = |text: &str| -> Output {
        fs::write(&out, text).expect("written");
        let genesis = cluster.network().join("genesis.yaml");
        Command::new(binary())
            .arg("verify-receipt")
            .arg("--genesis")
            .arg(genesis)
            .arg(&out)
            .output()
            .expect("it runs")
    };
    let good = verify(&text);
    let said = String::from_utf8_lossy(&good.stdout).into_owned();
    assert!(
        good.status.success()
            && said.ends_with(", \"quantity\": 100, \"trade date\": \"2026-12-21\"\n"),
        "{said}"
    );
    for (from, to) in [("100", "101"), ("quantity", "quality"), ("2026-12-21", "2026-12-20")] {
        let edited = verify(&text.replacen(from, to, 1));
        assert_eq!(edited.status.code(), Some(1), "{from} to {to}");
    }
    let (code, said) = minidlt(&cluster, "trader", &["receipt", &id, "--disclose", "colour"]);
    assert!(code == 2 && said.contains("the private record has no field \"colour\""), "{said}");
}

#[test]
#[ignore = "full"]
fn private_record_that_cannot_be_held_is_refused_by_name() {
    let cluster = Cluster::start(NODES, Mode::Bft);
    let submit = |to: &str| {
        let record = file(&cluster, &format!("to-{to}.json"), &json!({"price": SECRET}));
        minidlt(&cluster, "trader", &["submit", "--wait", "--private-to", to, &record])
    };
    let (code, said) = submit("Org09");
    assert!(
        code == 2 && said.contains("there is no organisation Org09; there are Org01, Org02, "),
        "{said}"
    );
    // After a refusal the same file can be submitted in another way.
    let record = file(&cluster, "trade.json", &json!({"price": SECRET}));
    let submit =
        |how: &[&str]| minidlt(&cluster, "trader", &[&["submit", "--wait", &record], how].concat());
    let (code, said) = submit(&["--private-to", "Org03", "--type", "unknown"]);
    assert!(code != 0, "{said}");
    let (code, said) = submit(&["--private-to", "Org03", "--keep-for", "90"]);
    assert!(code == 2 && said.contains("90 needs a unit"), "{said}");
    let foreign = cluster.api(1);
    let (code, said) = submit(&["--private-to", "Org03", "--node", &foreign]);
    assert!(
        code == 2 && said.contains("only nodes of Org01, Org03 may have this private record"),
        "{said}"
    );
    let (code, said) = submit(&["--private-to", "Org03"]);
    assert_eq!(code, 0, "{said}");
    assert_eq!([1, 3].map(|node| keys(&cluster, node)), [0, 0]);
}

#[test]
#[ignore = "full"]
fn organisation_that_a_type_asks_for_must_hold_the_private_record() {
    let mut cluster = network();
    let schema = file(&cluster, "trade.schema.json", &json!({"required": ["price"]}));
    let policy = json!({"organisation": "Org04", "role": "peer"}).to_string();
    let set = ["record-type", "set", "trade", "--schema", &schema, "--policy", &policy];
    agree(&cluster, 0, &set, "admin", &["admin-Org02", "admin-Org03"]);
    let record = file(&cluster, "trade.json", &json!({"price": SECRET}));
    let submit =
        |holders| ["submit", "--type", "trade", "--private-to", holders, "--wait", &record];
    let (code, said) = minidlt(&cluster, "trader", &submit("Org03"));
    let expected = "record type 'trade' needs signatures that the holders of this private record \
                    cannot give: peer of Org04";
    assert!(code == 1 && said.contains(expected), "{said}");
    assert_eq!(keys(&cluster, 3), 0, "nothing was sent to Org04");
    let said = done(&cluster, "trader", &submit("Org03,Org04"));
    let id = said.lines().find_map(|line| line.strip_prefix("transaction ")).expect("an id");
    let endorsements =
        cluster.get(0, &format!("/v1/transactions/{id}"))["transaction"]["endorsements"].clone();
    let endorsements = endorsements.as_array().expect("a list").iter();
    let of: BTreeSet<&str> =
        endorsements.filter_map(|one| one["endorser"]["organisation"].as_str()).collect();
    assert_eq!(of, ["Org01", "Org03", "Org04"].into());
    assert!(keys(&cluster, 3) > 0, "Org04 has endorsed what it has");
    let bad = file(&cluster, "bad.json", &json!({"cost": SECRET}));
    let (code, said) = minidlt(
        &cluster,
        "trader",
        &["submit", "--type", "trade", "--private-to", "Org03,Org04", &bad],
    );
    assert!(code == 2 && said.contains("missing properties 'price'"), "{said}");
    cluster.stop_and_verify(3);
}

#[test]
#[ignore = "full"]
fn person_consents_to_a_private_record_after_reading_it() {
    let mut cluster = network();
    let schema = file(&cluster, "deal.schema.json", &json!({"required": ["price"]}));
    let policy = json!({"organisation": "Org03", "role": "admin"}).to_string();
    let set = ["record-type", "set", "deal", "--schema", &schema, "--policy", &policy];
    agree(&cluster, 0, &set, "admin", &["admin-Org02", "admin-Org03"]);
    let record = file(&cluster, "deal.json", &json!({"price": SECRET}));
    let submit = ["submit", "--type", "deal", "--private-to", "Org03", &record];
    let (code, said) = minidlt(&cluster, "trader", &submit);
    assert!(code == 1 && said.contains("admin of Org03"), "{said}");

    let out = cluster.directory.path().join("out.json").display().to_string();
    done(&cluster, "trader", &[&submit[..], &["--out", &out]].concat());
    let said = done(&cluster, "admin-Org03", &["endorse", &out]);
    assert!(said.contains(SECRET), "{said}");
    let text = fs::read_to_string(&out).expect("a file");
    let edited = file(
        &cluster,
        "edited.json",
        &serde_json::from_str(&text.replace(SECRET, "cheap")).expect("JSON"),
    );
    let (code, said) = minidlt(&cluster, "admin-Org03", &["endorse", &edited]);
    assert!(code == 1 && said.contains("its 'record' in clear is not what is signed"), "{said}");
    let said = done(&cluster, "trader", &["send", &out]);
    assert!(said.contains("in block"), "{said}");
    assert_eq!([1, 3].map(|node| keys(&cluster, node)), [0, 0]);
    cluster.stop_and_verify(2);
}

#[test]
#[ignore = "full"]
fn outsider_cannot_have_a_private_record_sent_to_itself() {
    let mut cluster = network();
    let id = submit(&cluster, &json!({"price": SECRET}));
    // Org04 names a node of a holder as a gateway of its user.
    let gateways = ["user", "change", "admin-Org04@Org04", "--gateways", "node3@Org04,node0@Org01"];
    done(&cluster, "admin-Org04", &gateways);
    cluster.wait_agreed();
    let root = cluster.get(0, &format!("/v1/transactions/{id}"))["transaction"]["operation"]["private"]["root"].clone();
    let share = |nonce, record: &str, author: &str| {
        let author = Author::of(&cluster, author);
        let hash = |text: &str| text.parse().expect("a hash");
        let root = hash(root.as_str().expect("text"));
        let with = "Org04".parse().expect("a name");
        let change = CustodyChange::Share(Share { record: hash(record), root, with });
        let body = Body {
            operation: Operation::Custody(change.into()),
            ..author.body(nonce, &json!(null))
        };
        (author.sign(&body), body)
    };
    let by_outsider = share(1, &id, "admin-Org04").0;
    let answer = cluster.post(0, "admin-Org04", "?wait=committed&timeout=30s", CBOR, &by_outsider);
    assert_eq!(
        (answer.status, answer.problem().as_str()),
        (409, "bad-custody"),
        "{}",
        answer.json()
    );
    assert!(
        answer.json()["detail"].to_string().contains("only organisations that the record names")
    );
    assert_eq!(keys(&cluster, 3), 0, "nothing was sent to it");
    cluster.stop_and_verify(3);
}

/// Org01 lets only auditors read. Its trader may submit through all nodes.
#[test]
#[ignore = "full"]
fn share_needs_a_node_that_lets_its_author_read() {
    let mut cluster = network();
    cluster.stop_node(0);
    cluster.configure(0, "private: {readers: [auditor]}\n");
    cluster.start_node(0);
    cluster.wait_ready(0);
    let id = submit(&cluster, &json!({"price": SECRET}));
    let share = ["private", "share", &id, "--with", "Org02"];

    // Org02 signs that it has the content. The signature of another user of Org01 adds nothing.
    let out = cluster.directory.path().join("share.json").display().to_string();
    done(&cluster, "trader", &[&share[..], &["--out", &out]].concat());
    done(&cluster, "admin", &["endorse", &out]);
    let mut draft =
        Draft::from_text(&fs::read_to_string(&out).expect("a file"), &cluster.genesis().id())
            .expect("read");
    let signature = secret_key(&cluster.node(1).join("node.key")).sign(&draft.statement());
    draft
        .endorse(Endorsement { endorser: "node1@Org02".parse().expect("a name"), signature })
        .expect("endorsed");
    for node in 0..NODES {
        let answer =
            cluster.post(node, "trader", "", CBOR, draft.to_bytes().as_slice()).json().to_string();
        let expected = if node == 0 {
            "its author may not read the record"
        } else {
            "only nodes of Org01 know who"
        };
        assert!(answer.contains(expected), "node {node}: {answer}");
    }
    assert_eq!(keys(&cluster, 1), 0, "nothing was sent to Org02");

    done(&cluster, "admin", &["user", "change", "trader@Org01", "--roles", "submitter,auditor"]);
    done(&cluster, "trader", &share);
    cluster.wait_agreed();
    // Org03 is not told who may read at Org01, and relies on that node's signature.
    cluster.stop_node(1);
    cluster.stop_node(0);
    cluster.lose_private_records(1);
    cluster.start_node(1);
    cluster.wait_ready(1);
    let path = format!("/v1/transactions/{id}/private");
    until("Org02 has what a reader shared", || {
        cluster.request(1, "admin-Org02", &path, &[]).0 == 200
    });
}

/// Kills and wipes holders' nodes while records are submitted to them.
#[test]
fn committed_private_records_survive_kills_and_lost_disks() {
    let each = figures::size(300, 1_000);
    let mut cluster = network();
    let faults = [(2, false), (0, false), (2, true)];
    for (round, (node, is_wiped)) in faults.into_iter().enumerate() {
        let path = cluster.directory.path().join(format!("{round}.jsonl"));
        let lines = (0..each)
            .map(|n| format!("{}\n", json!({"price": SECRET, "round": round, "number": n})));
        fs::write(&path, lines.collect::<String>()).expect("written");
        let submission = |cluster: &Cluster| {
            let mut command = Command::new(binary());
            command
                .args(["submit", "--wait", "--private-to", "Org03", "--as"])
                .arg(cluster.user("trader"))
                .arg(&path);
            command.stdout(Stdio::null()).stderr(Stdio::null());
            command
        };
        let before = cluster.height(1);
        let mut submitting = submission(&cluster).spawn().expect("it runs");
        until("the first records are committed", || cluster.height(1) > before);
        cluster.kill_node(node);
        if is_wiped {
            cluster.lose_private_records(node);
        }
        cluster.start_node(node);
        let is_done = submitting.wait().expect("it ends").success();
        cluster.wait_ready(node);
        // What was refused meanwhile is taken now, and nothing twice.
        until("all are committed", || {
            is_done || submission(&cluster).status().expect("it runs").success()
        });
    }

    cluster.wait_agreed();
    let chain = cluster.chain(1);
    let all = chain.iter().flat_map(|block| block["content"].as_array().expect("transactions"));
    let private = all.filter(|transaction| transaction["operation"].get("private").is_some());
    let ids: Vec<&str> = private.filter_map(|transaction| transaction["id"].as_str()).collect();
    assert_eq!(ids.len(), faults.len() * each, "each once");
    for (node, user) in [(0, "trader"), (2, "admin-Org03")] {
        until("nothing is lacking", || cluster.get(node, "/v1/status")["private_lacking"] == 0);
        for id in ids.iter().step_by(37) {
            let path = format!("/v1/transactions/{id}/private");
            until("its holder has it", || cluster.request(node, user, &path, &[]).0 == 200);
        }
    }
}

/// What the manual says about an organisation that leaves: nobody answers it afterwards, and its
/// copy is its own.
#[test]
#[ignore = "full"]
fn removed_organisation_exports_its_private_records_at_its_own_node() {
    let cluster = network();
    let record = json!({ "price": SECRET });
    let id = submit(&cluster, &record);
    agree(
        &cluster,
        0,
        &["organisation", "remove", "Org03"],
        "admin",
        &["admin-Org02", "admin-Org04"],
    );
    let ask = ["status", "--node", &cluster.api(0)];
    until("others refuse its users", || {
        minidlt(&cluster, "admin-Org03", &ask).1.contains("refuses this user")
    });
    crate::hosting::eventually(&cluster, "admin-Org03", "organisation list", "Org03  revoked");
    let exported = cluster.directory.path().join("records.jsonl");
    let out = exported.display().to_string();
    done(&cluster, "admin-Org03", &["export", "records", "--private", "--out", &out]);
    assert!(fs::read_to_string(exported).expect("written").contains(SECRET));

    let said = done(&cluster, "trader", &["private", "show", &id]);
    assert!(
        shown(&said) == record && said.contains("its author named these holders: Org01, Org03"),
        "{said}"
    );
    let of_org03 =
        |name: &str| cluster.network().join("organisations/Org03").join(name).display().to_string();
    let key = cluster.directory.path().join("next.key");
    keygen(&cluster, &key);
    let add = [
        "organisation",
        "add",
        "Org03",
        "--ca",
        &of_org03("ca.crt"),
        "--admin",
        "again",
        "--admin-key",
    ];
    let said = refused(&cluster, "admin", &[&add[..], &[&key.display().to_string()]].concat());
    assert!(said.contains("a name is never given twice"), "{said}");

    // The others need no consent of it any more, and cannot reach its copy.
    done(&cluster, "admin", &["private", "purge", &id]);
    until("the keys of the others are destroyed", || !has_keys(&cluster, 0));
    assert!(has_keys(&cluster, 2), "its node has not heard of it");
}
