//! Queries and exports. Nodes with different indexes give the same answers, even if they were
//! killed while they built an index. An export that is killed repeatedly has the same result as one
//! that is not.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    thread::sleep,
    time::{Duration, Instant},
};

use minidlt_integration::{Author, Client, Cluster, Mode, binary, figures, program, run, until};
use serde_json::{Value, json};

const NODES: usize = 4;
const WAIT: Duration = Duration::from_secs(30);
/// The fields that each node indexes at first.
const INDEXES: [&str; NODES] = ["ISIN,price", "", "ISIN", "seller"];

/// In these queries only spaces and a few other characters need URL encoding.
const QUESTIONS: [&str; 14] = [
    "field=ISIN&value=US5949181045",
    "where=ISIN:eq:US5949181045&where=price:ge:40&where=volume:lt:9000",
    "where=price:ge:100&where=price:lt:120.5&order=desc",
    "where=seller:eq:Larkspur%20Capital&where=buyer:eq:Baltic%20Clearing",
    "where=date:ge:%222005%22&where=date:lt:2006-01",
    "where=price:gt:39.81&where=price:le:39.81",
    "where=number:ge:100&where=number:lt:110",
    "where=group:eq:7&limit=13",
    "where=at.place:eq:x%3Ay&order=desc",
    "author=trader%40Org01&limit=50",
    "organisation=Org02",
    "operation=record&order=desc&limit=70",
    "operation=change",
    "from=2&to=4",
];

fn start(cluster: &mut Cluster, node: usize, indexes: &str) {
    cluster.start_node_by(node, &["env", &format!("MINIDLT_INDEXES={indexes}")]);
}

/// Returns the transactions from all pages of an answer.
fn ask(cluster: &Cluster, node: usize, question: &str) -> Vec<Value> {
    let mut found = Vec::new();
    let mut after = String::new();
    loop {
        let page = cluster.get(node, &format!("/v1/transactions?{question}{after}"));
        assert_eq!(page["partial"], false, "node {node}: {question}: {page}");
        found.extend(page["transactions"].as_array().expect("transactions").iter().cloned());
        match page["next"].as_str() {
            Some(next) => after = format!("&after={next}"),
            None => return found,
        }
    }
}

/// Checks that all nodes give the same answer. Returns it.
fn ask_all(cluster: &Cluster, question: &str) -> Vec<Value> {
    let mut answers = cluster.running().into_iter().map(|node| ask(cluster, node, question));
    let first = answers.next().expect("a node runs");
    for (other, answer) in answers.enumerate() {
        assert_eq!(answer, first, "node {} answers otherwise: {question}", other + 1);
    }
    first
}

/// Submits many records, so that there is enough to index.
fn submit_many(cluster: &Cluster) {
    let file = cluster.directory.path().join("many.jsonl");
    let place = |number: usize| if number.is_multiple_of(2) { "x:y" } else { "z" };
    let line =
        |number| json!({"number": number, "group": number % 50, "at": {"place": place(number)}});
    let lines: String =
        (0..figures::size(5_000, 30_000)).map(|number| line(number).to_string() + "\n").collect();
    fs::write(&file, lines).expect("written");
    let records = ["submit", "--wait", "--records-per-transaction", "200", "--as"];
    run(program(&[]).args(records).arg(cluster.user("trader")).arg(&file));
}

#[test]
#[ignore = "full"]
fn queries_have_the_same_answers_with_different_indexes() {
    let mut cluster = Cluster::init(NODES, Mode::Bft);
    (0..NODES).for_each(|node| start(&mut cluster, node, INDEXES[node]));
    (0..NODES).for_each(|node| cluster.wait_ready(node));
    run(program(&[])
        .args(["submit", "--wait", "--as"])
        .arg(cluster.user("trader"))
        .arg(cluster.trades()));
    asked_right_after_its_commit(&cluster);
    end_of_a_large_answer_comes_at_once(&cluster);
    submit_many(&cluster);
    cluster.wait_agreed();
    for question in QUESTIONS {
        let found = ask_all(&cluster, question);
        let none = ["price:le:39.81", "Org02", "operation=change"]
            .iter()
            .any(|part| question.ends_with(part));
        assert_eq!(found.is_empty(), none, "{question}: {} found", found.len());
    }
    let isin = ask_all(&cluster, QUESTIONS[0]);
    let trades =
        isin.iter().map(|found| &found["transaction"]["operation"]["record"]["contents"][0]);
    assert!(trades.clone().all(|trade| trade["ISIN"] == "US5949181045"));
    assert!(trades.count() > 50);
    by_the_command_line(&cluster, isin.len());
    killed_while_indexing(&mut cluster);
    restored(&mut cluster);
    for question in QUESTIONS {
        ask_all(&cluster, question);
    }
}

/// A query right after a commit finds the transaction at the node that reported the commit, with or
/// without an index.
fn asked_right_after_its_commit(cluster: &Cluster) {
    let author = Author::of(cluster, "trader");
    for node in 0..NODES {
        let mut client = Client::new(cluster, node, "trader").patient();
        for at in 0..10 {
            let nonce = (node * 100 + at) as u64;
            let body = author
                .body(nonce, &json!({"ISIN": format!("X{nonce}"), "seller": format!("S{nonce}")}));
            let (status, answer) = client.submit(&author.sign(&body), WAIT).expect("an answer");
            assert_eq!(status, 200, "{answer}");
            for field in ["ISIN:eq:X", "seller:eq:S"] {
                let head = format!("GET /v1/transactions?where={field}{nonce} HTTP/1.1\r\n");
                let (status, found) = client.request(&head, &[], WAIT).expect("an answer");
                let found: Value = serde_json::from_str(&found).expect("JSON");
                let ids: Vec<&str> = found["transactions"]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .filter_map(|one| one["id"].as_str())
                    .collect();
                assert_eq!(
                    (status, ids),
                    (200, vec![author.id(&body).as_str()]),
                    "node {node}: {found}"
                );
            }
        }
    }
}

/// If the system held back the end of an answer until its beginning is acknowledged, each of these
/// would take 40 ms.
fn end_of_a_large_answer_comes_at_once(cluster: &Cluster) {
    let mut client = Client::new(cluster, 0, "trader").patient();
    let mut took = (0..1_000).map(|_| {
        let asked = Instant::now();
        let answer = client
            .request("GET /v1/transactions?limit=50 HTTP/1.1\r\n", &[], WAIT)
            .expect("an answer");
        assert!(answer.1.len() > 30_000, "{answer:?}");
        asked.elapsed()
    });
    // The first answers on a connection are acknowledged at once.
    took.nth(9);
    assert!(took.any(|took| took < Duration::from_millis(35)), "each end comes late");
}

fn by_the_command_line(cluster: &Cluster, expected: usize) {
    let mut command = program(&[]);
    command.args(["transactions", "--where", "ISIN:eq:US5949181045", "--as"]);
    let printed = run(command.arg(cluster.user("trader")));
    assert_eq!(printed.lines().count(), expected, "{printed}");
    assert!(
        printed
            .lines()
            .all(|line| line.starts_with("block ") && line.contains("\"ISIN\":\"US5949181045\""))
    );
}

/// Returns the next delay between the start of a process and its kill. The delays become longer and
/// longer. With `TEST_ALL_INSTANTS=1`, as in the long run, they always grow by the same small step.
fn later(pause: Duration, first: Duration) -> Duration {
    let all = figures::knob("TEST_ALL_INSTANTS", 0) == 1;
    if all { pause + first } else { pause * 5 / 4 + first }
}

/// Changes the indexed fields of a node. It builds the new indexes in the background. If it is
/// killed, it continues where it was.
fn killed_while_indexing(cluster: &mut Cluster) {
    const FIELDS: &str = "ISIN,number,group,at.place,date";
    cluster.stop_node(1);
    let mut pause = Duration::ZERO;
    let mut kills = 0;
    let mut seen = Vec::new();
    loop {
        start(cluster, 1, FIELDS);
        // The first kill comes before the index is opened.
        sleep(pause);
        pause = later(pause, Duration::from_millis(7));
        if let (200, status) = cluster.request(1, "admin", "/v1/status", &[]) {
            let indexes = serde_json::from_str::<Value>(&status).expect("JSON")["indexes"].clone();
            let fields = indexes["fields"].as_array().expect("fields");
            assert_eq!((fields.len(), &indexes["failed"]), (5, &Value::Null), "{indexes}");
            let least =
                fields.iter().filter_map(|field| field["height"].as_u64()).min().expect("a height");
            assert!(
                seen.last().is_none_or(|last| *last <= least),
                "it goes on where it was: {seen:?}, {least}"
            );
            seen.push(least);
            if fields.iter().all(|field| field["state"] == "ready") {
                break;
            }
        }
        kills += 1;
        cluster.kill_node(1);
    }
    println!("killed {kills} times while it made indexes, seen up to {seen:?}");
    assert!(kills > 0, "{kills}");
    cluster.wait_ready(1);
    cluster.wait_agreed();
    let height = cluster.height(1) as f64;
    assert_eq!(cluster.metric(1, "minidlt_indexed_height"), height);
    assert_eq!(cluster.metric(1, "minidlt_index_height"), 5.0 * height, "of each field");
    for question in QUESTIONS {
        ask_all(cluster, question);
    }
}

/// Restores a node from a backup. A backup has no index. The node's old index covers later blocks,
/// so it must not be used.
fn restored(cluster: &mut Cluster) {
    let copy =
        || ["--header", "content-type: application/json", "--data", r#"{"directory": "copy"}"#];
    let (status, answer) = cluster.request(2, "admin-Org03", "/v1/admin/backup", &copy());
    assert_eq!(status, 200, "{answer}");
    let path = PathBuf::from(
        serde_json::from_str::<Value>(&answer).expect("JSON")["path"].as_str().expect("a path"),
    );
    let author = Author::of(cluster, "trader");
    let mut client = Client::new(cluster, 2, "trader").patient();
    let (status, _) = client
        .submit(&author.sign(&author.body(9_999, &json!({"ISIN": "late"}))), WAIT)
        .expect("an answer");
    assert_eq!(status, 200);
    assert_eq!(ask(cluster, 2, "where=ISIN:eq:late").len(), 1);
    cluster.stop_node(2);
    run(program(&[]).arg("verify").arg(cluster.node(2)));
    let genesis = cluster.network().join("genesis.yaml");
    run(program(&[]).args(["verify", "--data"]).arg(&path).arg("--genesis").arg(genesis));
    fs::remove_dir_all(cluster.node(2).join("data/ledger")).expect("removed");
    run(program(&[]).arg("restore").arg(cluster.node(2)).arg("--from").arg(&path));
    start(cluster, 2, "ISIN");
    cluster.wait_started(2);
    cluster.wait_agreed();
    assert_eq!(ask(cluster, 2, "where=ISIN:eq:late").len(), 1);
}

/// Creates a chain with many blocks, so that an export has many pages.
fn grow(cluster: &Cluster, blocks: u64) {
    let author = Author::of(cluster, "trader");
    let mut client = Client::new(cluster, 0, "trader").patient();
    for nonce in 0..blocks {
        let content =
            json!({"n": nonce, "text": format!("a \"quoted\", {nonce}\nline"), "in": {"x": 0.5}});
        let (status, answer) =
            client.submit(&author.sign(&author.body(nonce, &content)), WAIT).expect("an answer");
        assert_eq!(status, 200, "{answer}");
    }
}

fn export(cluster: &Cluster, node: usize, words: &[&str], out: &Path) -> Command {
    let mut command = Command::new(binary());
    command.arg("export").args(words).arg("--out").arg(out);
    command.args(["--node", &cluster.api(node), "--as"]).arg(cluster.user("trader"));
    command
}

/// Numbers keep all their digits from JSON and CSV files to an export.
fn numbers_come_out_as_they_went_in(cluster: &Cluster) {
    const NUMBERS: [&str; 3] =
        ["43.791000000000004", "9007199254740993", "1.7976931348623157e+308"];
    let path = |name: &str| cluster.directory.path().join(name);
    let lines = |before: &str, after: &str| {
        NUMBERS.map(|number| format!("{before}{number}{after}\n")).concat()
    };
    fs::write(path("numbers.jsonl"), lines("{\"exact\": ", "}")).expect("written");
    fs::write(path("numbers.csv"), format!("exact\n{}", lines("", ""))).expect("written");
    let from = (cluster.wait_agreed() + 1).to_string();
    for file in ["numbers.jsonl", "numbers.csv"] {
        let together = ["submit", "--wait", "--records-per-transaction", "3", "--as"];
        run(program(&[]).args(together).arg(cluster.user("trader")).arg(path(file)));
    }
    let words = ["records", "--format", "csv", "--columns", "exact", "--from", &from];
    run(&mut export(cluster, 0, &words, &path("numbers.out")));
    let text = fs::read_to_string(path("numbers.out")).expect("the file");
    let found: Vec<&str> =
        text.lines().skip(1).filter_map(|line| line.rsplit(',').next()).collect();
    assert_eq!(found, [NUMBERS, NUMBERS].concat());
}

#[test]
#[ignore = "full"]
fn export_that_is_killed_continues_and_is_complete() {
    let cluster = Cluster::start(figures::size(1, NODES), Mode::Bft);
    grow(&cluster, 400);
    let head = cluster.wait_agreed();
    let kinds: [&[&str]; 5] = [
        &["blocks"],
        &["transactions", "--format", "csv"],
        &["records"],
        &["records", "--format", "csv", "--columns", "n,text,in.x,none"],
        &["blocks", "--format", "csv", "--from", "17", "--to", "331"],
    ];
    let mut kills = 0;
    for (at, words) in kinds.iter().enumerate() {
        let path = |name: &str| cluster.directory.path().join(format!("{name}{at}"));
        let whole = path("whole");
        let broken = path("broken");
        let printed = run(&mut export(&cluster, 0, words, &whole));
        assert_eq!(printed.lines().count(), 1, "{printed}");
        let mut pause = Duration::ZERO;
        while !broken.exists() {
            let mut child = export(&cluster, 0, words, &broken)
                .stdout(Stdio::null())
                .spawn()
                .expect("it starts");
            // The first kill comes before the export begins.
            sleep(pause);
            pause = later(pause, Duration::from_millis(15));
            if child.try_wait().expect("a child can be asked").is_none() {
                child.kill().expect("it can be killed");
                kills += 1;
            }
            child.wait().expect("it ends");
        }
        // If the export was killed between its last two steps, the file is complete, but the next
        // run must still finish.
        if cluster.directory.path().join(format!("broken{at}.part.json")).exists() {
            run(&mut export(&cluster, 0, words, &broken));
        }
        let [whole, broken] = [whole, broken].map(|path| fs::read(path).expect("the file"));
        assert!(whole == broken, "{words:?}: {} bytes and {}", whole.len(), broken.len());
        let text = String::from_utf8(whole).expect("text");
        let lines = text.lines().count() as u64;
        match at {
            0 => assert_eq!(lines, head),
            1 => assert!(
                lines == 401 && text.lines().skip(1).all(|line| line.contains(",record,ok,"))
            ),
            2 => assert_eq!(lines, 400),
            3 => {
                let heading =
                    "height,position,index,created,id,author,type,result,n,text,in.x,none";
                assert_eq!(text.lines().next(), Some(heading));
                assert!(
                    text.ends_with(",ok,399,\"a \"\"quoted\"\", 399\nline\",0.5,\n"),
                    "{}",
                    &text[text.len() - 99..]
                );
            }
            _ => assert_eq!(lines, 331 - 17 + 2),
        }
    }
    println!("killed {kills} times");
    assert!(kills > 10, "{kills}");
    numbers_come_out_as_they_went_in(&cluster);
    let again = export(&cluster, 0, kinds[0], &cluster.directory.path().join("whole0"))
        .output()
        .expect("it runs");
    assert_eq!(again.status.code(), Some(2), "{again:?}");
    let far =
        export(&cluster, 0, &["blocks", "--to", "99999"], &cluster.directory.path().join("far"))
            .output();
    let far = far.expect("it runs");
    let said = String::from_utf8_lossy(&far.stderr).into_owned();
    assert!(far.status.code() == Some(2) && said.contains("the chain ends with block"), "{said}");
    until("nothing is left", || !cluster.directory.path().join("far.part").exists());
}
