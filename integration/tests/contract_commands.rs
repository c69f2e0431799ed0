//! The life of a contract on four nodes, through the command line: it is deployed, approved,
//! called, queried, watched, updated with a migration, and disabled. All nodes give the same
//! answers.

use std::{
    fs,
    io::{BufRead as _, BufReader},
    process::{Child, Stdio},
    sync::mpsc::{Receiver, channel},
    thread,
};

use minidlt_integration::{
    Answer, Cluster, Mode, PATIENCE,
    commands::{agree, block_of, done, minidlt, refused},
    program,
};
use serde_json::{Value, json};

const NODES: usize = 4;
const KEEPER: &str = include_str!("../../actors/tests/support/keeper.wat");

/// Writes a file next to the network's directory.
fn file(cluster: &Cluster, name: &str, content: &[u8]) -> String {
    let path = cluster.directory.path().join(name);
    fs::write(&path, content).expect("written");
    path.display().to_string()
}

fn module(cluster: &Cluster, name: &str, text: &str) -> String {
    file(cluster, name, &wat::parse_str(text).expect("WebAssembly"))
}

/// The contract's policy. A change needs the admins of Org01 and Org02. A call needs a submitter of
/// Org01 and a peer of Org02, which endorses it automatically.
fn policy() -> Value {
    let of = |organisation: &str, role: &str| json!({"organisation": organisation, "role": role});
    let admins = json!({"all": [of("Org01", "admin"), of("Org02", "admin")]});
    json!({"any": [admins, {"all": [of("Org01", "submitter"), of("Org02", "peer")]}]})
}

/// Returns the output of `contract show`.
fn shown(cluster: &Cluster) -> Value {
    serde_json::from_str(&done(cluster, "trader", &["contract", "show", "keeper"])).expect("JSON")
}

/// Has both admins approve the proposed version. Returns the height of the block.
fn approved(cluster: &Cluster) -> u64 {
    let proposal = shown(cluster)["proposal"].as_str().expect("something is proposed").to_owned();
    agree(cluster, 0, &["contract", "approve", "keeper", &proposal], "admin", &["admin-Org02"])
}

/// Sends a request about the contract to a node.
fn ask(cluster: &Cluster, node: usize, user: &str, path: &str, arguments: &str) -> Answer {
    let content = ["--header", "content-type: application/json", "--data-binary", arguments];
    cluster.ask(node, user, &format!("/v1/contracts/keeper/{path}"), &content)
}

/// Returns the last line of a command's output that is not the note about the simulation.
fn result(said: &str) -> &str {
    said.lines().rfind(|line| !line.starts_with("minidlt: simulated: ")).unwrap_or_default()
}

/// A running `minidlt contract events`. Dropping it ends the process.
struct Watcher {
    child: Child,
    lines: Receiver<String>,
}

impl Watcher {
    fn start(cluster: &Cluster, node: usize, words: &[&str]) -> Self {
        let mut command = program(&[]);
        command.args(["contract", "events", "keeper", "--node", &cluster.api(node)]).args(words);
        command.arg("--as").arg(cluster.user("trader"));
        let mut child =
            command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("the program runs");
        let output = BufReader::new(child.stdout.take().expect("its output"));
        let (sender, lines) = channel();
        thread::spawn(move || {
            output.lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        Self { child, lines }
    }

    fn next(&self) -> String {
        self.lines.recv_timeout(PATIENCE).expect("an event in time")
    }

    /// Returns the next event: the height of its block, its name and its data.
    fn event(&self) -> (u64, String, String) {
        let line = self.next();
        let parts: Vec<&str> = line.split("  ").collect();
        let height = parts[0].strip_prefix("block ").and_then(|height| height.parse().ok());
        (
            height.unwrap_or_else(|| panic!("no block: {line}")),
            parts[2].to_owned(),
            parts[3].to_owned(),
        )
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        // The process may have ended by itself. In both cases it is gone afterwards.
        let _gone_already = self.child.kill();
        let _reaped = self.child.wait();
    }
}

#[test]
#[ignore = "full"]
fn contract_lifecycle_is_the_same_on_four_nodes() {
    let mut cluster = Cluster::init(NODES, Mode::Bft);
    cluster.configure(3, "endorse: [contract/keeper]\n");
    cluster.start_all();
    deployed_and_approved(&cluster);
    let first = called_by_who_may(&cluster);
    asked_and_simulated(&cluster);
    kept_with_its_past(&cluster, first);
    failed_on_every_node(&cluster);
    let migrated = updated_and_disabled(&cluster);
    watched(&cluster, first, migrated);
    back_after_a_restart(&mut cluster);
    for i in 0..NODES {
        cluster.stop_and_verify(i);
    }
}

fn deployed_and_approved(cluster: &Cluster) {
    let keeper = module(cluster, "keeper.wasm", KEEPER);
    let policy = policy().to_string();
    let invokers = json!({"organisation": "Org01", "role": "submitter"}).to_string();
    let rest = ["--version", "1.0", "--policy", &policy, "--invokers", &invokers];
    let none = file(cluster, "none.wasm", b"\0asm\x01\0\0\0");
    let (code, said) = minidlt(
        cluster,
        "admin",
        &[&["contract", "deploy", "keeper", "--module", &none], &rest[..]].concat(),
    );
    assert!(code == 2 && said.contains("none.wasm: "), "{code}: {said}");
    let deploy = [&["contract", "deploy", "keeper", "--module", &keeper], &rest[..]].concat();
    assert!(refused(cluster, "trader", &deploy).contains("trader@Org01 has not the role "));
    let said = done(cluster, "admin", &deploy);
    assert!(
        said.starts_with("contract keeper deployed in block ")
            && said.contains(", proposed and not in force yet"),
        "{said}"
    );
    cluster.wait_agreed();

    // A proposed contract is listed, but cannot be called.
    let said = done(cluster, "trader", &["contract", "list"]);
    assert!(said.starts_with("keeper  proposed  version 1.0  drop,keep,last,migrate,"), "{said}");
    for node in 0..NODES {
        for (user, path) in [("trader", "simulate/keep"), ("admin", "query/last")] {
            let answer = ask(cluster, node, user, path, "1");
            assert_eq!(
                (answer.status, answer.problem().as_str()),
                (409, "contract-not-active"),
                "{answer:?}"
            );
        }
    }
    let said = refused(cluster, "trader", &["contract", "invoke", "keeper", "keep", "1"]);
    assert!(said.contains("contract 'keeper' is proposed: it cannot be called"), "{said}");
    let proposal = shown(cluster)["proposal"].as_str().expect("it is proposed").to_owned();
    let approve = ["contract", "approve", "keeper", &proposal];
    let said = refused(cluster, "admin-Org02", &approve);
    assert!(said.contains("the policy of contract 'keeper' is not met; missing: "), "{said}");
    // A submitter of Org01 and a peer of Org02 meet the policy for calls. They cannot approve a
    // change, since nodes do not endorse changes of contracts.
    let out = cluster.directory.path().join("approve.json").display().to_string();
    done(cluster, "admin", &[&approve[..], &["--out", &out]].concat());
    done(cluster, "trader", &["endorse", &out]);
    let said = refused(cluster, "admin", &["send", &out]);
    assert!(
        said.contains("node1@Org02: a change of a contract is endorsed by people, and by no node"),
        "{said}"
    );
    approved(cluster);
    cluster.wait_agreed();
    let list = cluster.get(0, "/v1/contracts");
    assert_eq!(list["contracts"][0]["standing"], "active", "{list}");
    (1..NODES).for_each(|node| assert_eq!(cluster.get(node, "/v1/contracts"), list, "node {node}"));
    let shown = shown(cluster);
    assert_eq!((&shown["version"], &shown["revision"]), (&json!("1.0"), &json!(1)), "{shown}");
    assert_eq!(done(cluster, "trader", &["contract", "history", "keeper"]).lines().count(), 2);
}

/// Returns the height of the first call.
fn called_by_who_may(cluster: &Cluster) -> u64 {
    let said =
        done(cluster, "trader", &["contract", "invoke", "keeper", "keep", r#"{"b": 2, "a": 1}"#]);
    assert!(said.contains("minidlt: simulated: it uses "), "{said}");
    assert!(result(&said).starts_with("contract keeper invoked in block "), "{said}");
    assert!(result(&said).ends_with(r#": {"a":1,"b":2}"#), "{said}");
    let first = block_of(result(&said));
    for more in [&[][..], &["--fuel", "100000"]] {
        let said = refused(
            cluster,
            "admin-Org02",
            &[&["contract", "invoke", "keeper", "keep", "1"], more].concat(),
        );
        let reason =
            "admin-Org02@Org02 may not invoke contract 'keeper'; missing: submitter of Org01";
        assert!(said.contains(reason), "simulated or not: {said}");
    }
    for node in 0..NODES {
        let answer = ask(cluster, node, "admin-Org02", "simulate/keep", "1");
        assert_eq!(
            (answer.status, answer.problem().as_str()),
            (403, "not-an-invoker"),
            "{answer:?}"
        );
    }

    // A call can ask for further endorsers with `--needs`. A node endorses such a call only if
    // `endorse` in its configuration names the contract.
    let needs =
        |organisation: &str| json!({"organisation": organisation, "role": "peer"}).to_string();
    let call = ["contract", "invoke", "keeper", "who", "--fuel", "1000000", "--needs"];
    let said = refused(cluster, "trader", &[&call[..], &[&needs("Org03")]].concat());
    assert!(said.contains("the policy of this call is not met; missing: peer of Org03"), "{said}");
    assert!(said.contains("'endorse' in its file does not name contract/keeper"), "{said}");
    let said = done(cluster, "trader", &[&call[..], &[&needs("Org04")]].concat());
    assert!(said.contains("node1@Org02") && said.contains("node3@Org04"), "{said}");

    // People can endorse a call, too, if they sign its file.
    let out = cluster.directory.path().join("call.json").display().to_string();
    done(cluster, "trader", &["contract", "invoke", "keeper", "keep", "[2]", "--out", &out]);
    let (code, said) = minidlt(cluster, "trader", &["policy", "explain", &out]);
    assert!(code == 1 && said.contains("policy of contract 'keeper': not met"), "{said}");
    let said = ["admin", "admin-Org02"]
        .map(|endorser| done(cluster, endorser, &["endorse", &out]))
        .concat();
    assert!(said.contains("\"function\": \"keep\""), "in clear: {said}");
    done(cluster, "trader", &["policy", "explain", &out]);
    let said = done(cluster, "trader", &["send", &out]);
    assert!(said.trim_end().ends_with(": [2]"), "{said}");
    // At once, before the block that certifies it.
    let proof = done(cluster, "trader", &["state-proof", "state/keeper/last"]);
    let proof: Value = serde_json::from_str(&proof).expect("JSON");
    assert_eq!(proof["proven"]["value"], "WzJd", "this is [2] in Base64: {proof}");
    first
}

fn asked_and_simulated(cluster: &Cluster) {
    cluster.wait_agreed();
    let query = |node: usize| {
        let through = ["--node", &cluster.api(node)];
        done(cluster, "admin", &[&["contract", "query", "keeper", "last"], &through[..]].concat())
    };
    (0..NODES).for_each(|node| assert_eq!(query(node), "[2]\n", "node {node}"));
    let said = refused(cluster, "admin", &["contract", "query", "keeper", "keep", "3"]);
    assert!(said.contains("a query writes nothing and emits no events"), "{said}");
    let before = cluster.get(0, "/v1/blocks/latest")["state_root"].clone();
    let arguments = file(cluster, "arguments.json", b"\"what-if\"");
    let simulate = ["contract", "invoke", "keeper", "keep", &format!("@{arguments}"), "--simulate"];
    let said = done(cluster, "trader", &simulate);
    for line in [
        "result   \"what-if\"",
        "event    kept  \"what-if\"",
        "write    last  \"what-if\"",
        "fuel     ",
    ] {
        assert!(said.lines().any(|found| found.starts_with(line)), "{line} in {said}");
    }
    assert!(said.contains("but      the policy of contract 'keeper' is not met"), "{said}");
    let said = done(cluster, "trader", &["contract", "invoke", "keeper", "who", "--simulate"]);
    assert!(said.contains("node1@Org02"), "its node signs the call by itself: {said}");
    assert_eq!(
        (query(0).as_str(), &cluster.get(0, "/v1/blocks/latest")["state_root"]),
        ("[2]\n", &before)
    );
    let said = refused(cluster, "trader", &["contract", "invoke", "keeper", "trap"]);
    assert!(
        said.contains("trap of contract keeper would fail, so nothing is submitted: it trapped: "),
        "{said}"
    );
}

fn kept_with_its_past(cluster: &Cluster, first: u64) {
    let state = |words: &[&str]| {
        done(cluster, "trader", &[&["contract", "state", "keeper"], words].concat())
    };
    assert_eq!(state(&[]), "[2]  [2]\nlast  [2]\n{\"a\":1,\"b\":2}  {\"a\":1,\"b\":2}\n");
    assert_eq!(state(&["last"]), "[2]\n");
    assert_eq!(state(&["last", "--height", &first.to_string()]), "{\"a\":1,\"b\":2}\n");
    assert_eq!(state(&[r#"{"a":1,"b":2}"#]), "{\"a\":1,\"b\":2}\n");
    let history = state(&["last", "--history"]);
    assert_eq!(history.lines().count(), 2, "{history}");
    assert!(
        history.starts_with(&format!("block {first}  "))
            && history.contains("endorsed by node1@Org02"),
        "{history}"
    );
    let said = refused(
        cluster,
        "trader",
        &["contract", "state", "keeper", "last", "--height", &(first - 1).to_string()],
    );
    assert!(
        said.contains(&format!("nothing is under state/keeper/last as of block {}", first - 1)),
        "{said}"
    );
    let proofs = ["last", "none"].map(|key| {
        let out = cluster.directory.path().join(format!("{key}.proof.json")).display().to_string();
        done(cluster, "trader", &["state-proof", "--out", &out, &format!("state/keeper/{key}")]);
        out
    });
    let genesis = cluster.network().join("genesis.yaml").display().to_string();
    let checked =
        cluster.minidlt(&["verify-receipt", &proofs[0], &proofs[1], "--genesis", &genesis]);
    let said = String::from_utf8_lossy(&checked.stdout).into_owned();
    assert!(said.contains("ok: state/keeper/last is \"[2]\" as of block "), "{checked:?}");
    assert!(said.contains("ok: there is no state/keeper/none as of block "), "{checked:?}");
}

fn failed_on_every_node(cluster: &Cluster) {
    for (function, reason) in [
        ("trap", "it trapped: unreachable code, as a panic reaches"),
        ("spin", "its fuel is used up"),
    ] {
        let said = refused(
            cluster,
            "trader",
            &["contract", "invoke", "keeper", function, "--fuel", "60000"],
        );
        assert!(
            said.contains("contract keeper is not invoked: the transaction failed")
                && said.contains(reason),
            "{said}"
        );
        let digits = said
            .rsplit_once(" in block ")
            .expect("its block")
            .1
            .split(':')
            .next()
            .expect("its height");
        cluster.wait_agreed();
        let block = cluster.get(0, &format!("/v1/blocks/{digits}"));
        let result = &block["content"][0]["result"];
        assert_eq!(result["status"], "failed", "{block}");
        assert!(result["reason"].as_str().is_some_and(|found| found.contains(reason)), "{block}");
        let id = block["content"][0]["id"].as_str().expect("its id");
        for node in 0..NODES {
            assert_eq!(
                &cluster.get(node, &format!("/v1/transactions/{id}"))["result"],
                result,
                "node {node}"
            );
            assert_eq!(
                cluster.get(node, "/v1/contracts/keeper/state/last")["text"],
                "[2]",
                "node {node}"
            );
        }
    }
}

/// Returns the height of the migration.
fn updated_and_disabled(cluster: &Cluster) -> u64 {
    let text = KEEPER.replace("there is nothing to drop", "there was nothing there!");
    let module = module(cluster, "keeper-2.wasm", &text);
    let update =
        ["contract", "update", "keeper", "--version", "1.1", "--module", &module, "--migrate"];
    let said = done(cluster, "admin-Org02", &update);
    assert!(
        said.starts_with("contract keeper updated in block ")
            && said.contains(", proposed and not in force yet"),
        "{said}"
    );
    cluster.wait_agreed();
    let said = done(cluster, "trader", &["contract", "list"]);
    assert!(
        said.starts_with("keeper  active  version 1.0  ")
            && said.contains("  version 1.1 is proposed by "),
        "{said}"
    );
    let proposed = cluster.ask(0, "admin", "/v1/contracts/keeper/module?proposed=true", &[]);
    assert_eq!(proposed.status, 200, "{proposed:?}");
    let migrated = approved(cluster);
    cluster.wait_agreed();
    for node in 0..NODES {
        assert_eq!(
            cluster.get(node, "/v1/contracts")["contracts"][0]["version"],
            "1.1",
            "node {node}"
        );
        assert_eq!(
            cluster.get(node, "/v1/contracts/keeper/state/migrated")["text"],
            "migrated",
            "node {node}"
        );
    }
    done(cluster, "trader", &["contract", "invoke", "keeper", "drop"]);
    let said = refused(cluster, "trader", &["contract", "invoke", "keeper", "drop"]);
    assert!(said.contains("there was nothing there!"), "the new module: {said}");
    done(cluster, "trader", &["contract", "invoke", "keeper", "whisper"]);

    agree(cluster, 0, &["contract", "disable", "keeper"], "admin", &["admin-Org02"]);
    cluster.wait_agreed();
    let said = refused(
        cluster,
        "trader",
        &["contract", "invoke", "keeper", "keep", "4", "--fuel", "100000"],
    );
    assert!(said.contains("contract 'keeper' is disabled: it cannot be called"), "{said}");
    agree(cluster, 0, &["contract", "enable", "keeper"], "admin", &["admin-Org02"]);

    // A majority of the organisations can stop the contract, even without Org02. To enable it
    // again, both the contract's policy and the policy `organisations` must be met.
    agree(cluster, 0, &["contract", "disable", "keeper"], "admin", &["admin-Org03", "admin-Org04"]);
    assert_eq!(shown(cluster)["standing"], "stopped");
    let out = cluster.directory.path().join("enable.json").display().to_string();
    done(cluster, "admin", &["contract", "enable", "keeper", "--out", &out]);
    done(cluster, "admin-Org02", &["endorse", &out]);
    let (code, said) = minidlt(cluster, "admin", &["policy", "explain", &out]);
    assert!(
        code == 1
            && said.contains("policy of contract 'keeper' and policy 'organisations': not met"),
        "{said}"
    );
    done(cluster, "admin-Org03", &["endorse", &out]);
    done(cluster, "admin", &["send", &out]);
    migrated
}

/// Events are the same at every node: past and new ones, all or only those of one name.
fn watched(cluster: &Cluster, first: u64, migrated: u64) {
    cluster.wait_agreed();
    let watching: Vec<_> =
        (0..NODES).map(|node| Watcher::start(cluster, node, &["--from", "0"])).collect();
    let quiet = Watcher::start(cluster, 0, &["--event", "quiet", "--from", "1"]);
    for watching in &watching {
        assert_eq!(watching.event(), (first, "kept".into(), r#"{"a":1,"b":2}"#.into()));
        assert_eq!(watching.event().2, "[2]");
        assert_eq!(watching.event(), (migrated, "migrated".into(), "kept".into()));
        assert_eq!(watching.event().1, "quiet");
    }
    assert_eq!(quiet.event().1, "quiet");
    let json = Watcher::start(cluster, 2, &["--json", "--from", "1"]);
    let frame: Value = serde_json::from_str(&json.next()).expect("JSON");
    assert_eq!((&frame["height"], &frame["events"][0]["name"]), (&json!(first), &json!("kept")));

    let kept =
        block_of(result(&done(cluster, "trader", &["contract", "invoke", "keeper", "keep", "5"])));
    let whispered =
        block_of(result(&done(cluster, "trader", &["contract", "invoke", "keeper", "whisper"])));
    for watching in &watching {
        assert_eq!(watching.event(), (kept, "kept".into(), "5".into()));
        assert_eq!(watching.event().0, whispered);
    }
    assert_eq!(quiet.event().0, whispered, "and no other event");
}

/// A node that was away during a call has its results after a restart, and answers as the others
/// do.
fn back_after_a_restart(cluster: &mut Cluster) {
    assert_eq!(cluster.stop_node(3), 0);
    let said = done(cluster, "trader", &["contract", "invoke", "keeper", "keep", "\"meanwhile\""]);
    let height = block_of(result(&said));
    cluster.start_node(3);
    cluster.wait_ready(3);
    cluster.wait_agreed();
    let through = ["--node", &cluster.api(3)];
    let said =
        done(cluster, "trader", &[&["contract", "query", "keeper", "last"], &through[..]].concat());
    assert_eq!(said, "\"meanwhile\"\n");
    let watching = Watcher::start(cluster, 3, &["--from", &height.to_string()]);
    assert_eq!(watching.event(), (height, "kept".into(), "\"meanwhile\"".into()));
    let history = |node| cluster.get(node, "/v1/contracts/keeper/state/last/history");
    assert_eq!(history(3), history(0));
    kill_and_return(cluster);
}

/// The same after SIGKILL.
fn kill_and_return(cluster: &mut Cluster) {
    cluster.kill_node(2);
    cluster.start_node(2);
    cluster.wait_ready(2);
    cluster.wait_agreed();
    let said = done(
        cluster,
        "trader",
        &["contract", "query", "keeper", "last", "--node", &cluster.api(2)],
    );
    assert_eq!(said, "\"meanwhile\"\n");
}
