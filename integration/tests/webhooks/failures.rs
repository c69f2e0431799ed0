//! Receivers that fail, and senders that are killed.

use std::{
    collections::BTreeSet,
    fs,
    io::{Read as _, Write as _},
    net::{TcpListener, TcpStream},
    process::Command,
    slice,
    sync::mpsc,
    thread,
    time::Instant,
};

use minidlt_integration::{Cluster, Mode, PATIENCE, Random, figures, free_base_port, run, until};
use serde_json::{Value, json};

use super::{Receiver, SECRETS, commit, configure, deliver, says};
use crate::archive::{expect, follower::liar, make_recovery};

const RECORDS: &str = "events: [{event: record}]";

/// Commits records with these numbers. Returns the id of their transaction.
fn commit_numbers(cluster: &Cluster, numbers: std::ops::Range<usize>) -> String {
    let contents: Vec<Value> = numbers.map(|number| json!({"number": number})).collect();
    commit(cluster, &json!({"record": {"contents": contents}}))
}

fn number(event: &Value) -> usize {
    event["data"]["content"]["number"].as_u64().unwrap() as usize
}

#[test]
#[ignore = "full"]
fn random_failures_and_kills_lose_no_event_and_keep_the_order() {
    let count = figures::knob("TEST_WEBHOOK_EVENTS", 600) as usize;
    let mut random = Random::seeded();
    let cluster = Cluster::start(1, Mode::Bft);
    let mut receiver = Receiver::in_python(random.below(1 << 32));
    let began = Instant::now();
    let mut ids = BTreeSet::new();
    let mut committed = 0;
    let mut taken = 0;
    let mut kills = 0;
    let mut failures = 0;
    while taken < count {
        let batch = if random.below(3) == 0 {
            format!(", batch: {}", 1 + random.below(20))
        } else {
            String::new()
        };
        configure(&cluster, &[("random", receiver.port, &format!("{RECORDS}{batch}"))]);
        let _killed_at_the_end = deliver(&cluster, "trader", &[]);
        let goal = count.min(taken + 1 + random.below(200));
        while committed < goal {
            let next = count.min(committed + 1 + random.below(150));
            commit_numbers(&cluster, committed..next);
            committed = next;
        }
        // By the third failure in a row, it has saved its position with an event on the way.
        let mut in_a_row = 0;
        while taken < goal && in_a_row < 3 {
            let request = receiver.next();
            let body = &request["body"];
            let is_taken = request["status"] == 204;
            let events = body.as_array().map_or(slice::from_ref(body), Vec::as_slice);
            let first = number(&events[0]);
            let end = number(&events[0]) + events.len();
            assert!(first <= taken, "event {first} came before {taken} was taken");
            assert!(events.iter().map(number).eq(first..end), "{request}");
            ids.extend(events.iter().map(|event| event["id"].to_string()));
            (taken, in_a_row) = if is_taken { (taken.max(end), 0) } else { (taken, in_a_row + 1) };
            failures += usize::from(!is_taken);
        }
        kills += 1;
    }
    let requests = receiver.requests.len();
    println!(
        "{count} events in {requests} requests, {failures} failed, {kills} kills, {:.1?}",
        began.elapsed()
    );
    assert_eq!(ids.len(), count, "an event that comes again has its id");
}

#[test]
#[ignore = "full"]
fn failing_receivers_hold_up_no_other_and_interim_answers_are_no_failure() {
    let cluster = Cluster::start(1, Mode::Bft);
    let mut receiver = Receiver::in_python(0);
    let port = receiver.port;
    let health = format!("127.0.0.1:{}", free_base_port(1));
    let mut all = ["good", "broken", "busy", "endless", "gone", "hinting", "moved"]
        .map(|name| (name, port, RECORDS))
        .to_vec();
    all.extend([
        ("hanging", port, "events: [{event: record}], timeout: 1s"),
        ("away", free_base_port(1), RECORDS),
    ]);
    configure(&cluster, &all);
    commit_numbers(&cluster, 0..3);
    let mut sender = deliver(&cluster, "trader", &["--health-listen", &health]);
    says(
        &mut sender,
        &[
            "receiver good: it has all events",
            "receiver away: Failed to connect",
            "receiver broken: it answers 500; event ",
            "receiver busy: delivery has resumed",
            "receiver endless: it accepts events, but its answers are too long",
            "receiver gone: it answers 410",
            "receiver hanging: no answer within 1s",
            "receiver hinting: it has all events",
            "receiver moved: it answers 307, and redirects are not followed",
        ],
    );
    let gaps = |requests: Vec<Value>| -> Vec<f64> {
        requests
            .windows(2)
            .map(|pair| pair[1]["at"].as_f64().unwrap() - pair[0]["at"].as_f64().unwrap())
            .collect()
    };
    assert!(gaps(receiver.first(2, "busy"))[0] >= 2.0);
    let pauses = gaps(receiver.first(5, "broken"));
    assert!(
        pauses.iter().zip([0.1, 0.2, 0.4, 0.8]).all(|(pause, least)| *pause >= least),
        "{pauses:?}"
    );
    commit_numbers(&cluster, 3..4);
    for name in ["good", "endless", "hinting"] {
        assert!(
            receiver.first(4, name).iter().map(|request| number(&request["body"])).eq(0..4),
            "{name}"
        );
    }
    for name in ["broken", "hanging", "moved"] {
        assert!(receiver.seen(name).iter().all(|request| number(&request["body"]) == 0), "{name}");
    }
    assert_eq!(["gone", "elsewhere"].map(|name| receiver.seen(name).len()), [1, 0]);

    let served = |path: &str| {
        run(Command::new("curl").args(["--silent", &format!("http://{health}/{path}")]))
    };
    let gauge = |name: &str, receiver: &str| -> u64 {
        let metrics = served("metrics");
        let start = format!("minidlt_deliver_{name}{{receiver=\"{receiver}\"}} ");
        metrics.lines().find_map(|line| line.strip_prefix(&start)?.parse().ok()).expect(name)
    };
    let height = cluster.wait_agreed();
    until("it is at the head", || gauge("height", "good") == height);
    assert!(
        gauge("height", "broken") == 0
            && gauge("lag_seconds", "broken") > gauge("lag_seconds", "good")
    );
    assert!(served("readyz").contains("receiver away: "));

    let mut second = deliver(&cluster, "trader", &[]);
    assert!(
        second.end() == Some(2) && second.saw("is in use by another sender"),
        "{:?}",
        second.seen
    );
    assert_eq!(sender.interrupt(), Some(130));
    assert_eq!(
        sender.seen.iter().filter(|line| line.contains("receiver broken")).count(),
        1,
        "{:?}",
        sender.seen
    );
    assert!(!sender.saw(&SECRETS[0][6..]) && !sender.saw("/moved"), "{:?}", sender.seen);
}

#[test]
#[ignore = "full"]
fn only_a_person_skips_events_and_a_position_holds_for_one_chain() {
    let cluster = Cluster::start(1, Mode::Bft);
    let mut receiver = Receiver::in_python(0);
    commit_numbers(&cluster, 100..101);
    let from = format!("{RECORDS}, from: {}", cluster.wait_agreed() + 1);
    let id = commit_numbers(&cluster, 0..3);
    configure(&cluster, &[("picky", receiver.port, &from)]);
    let mut sender = deliver(&cluster, "trader", &[]);
    says(&mut sender, &[&format!("it answers 400; event {id}_1 is retried")]);
    assert_eq!(sender.interrupt(), Some(130));

    configure(&cluster, &[("picky", receiver.port, &format!("{from}, skip: [{id}_1]"))]);
    let mut sender = deliver(&cluster, "trader", &[]);
    says(&mut sender, &[&format!("event {id}_1 is skipped"), "it has all events"]);
    while number(&receiver.next()["body"]) != 2 {}
    let taken = receiver.requests.iter().filter(|request| request["status"] == 204);
    assert_eq!(taken.map(|request| number(&request["body"])).collect::<Vec<_>>(), [0, 2]);
    assert_eq!(sender.interrupt(), Some(130));

    let refused = |cluster: &Cluster, part: &str| {
        let mut sender = deliver(cluster, "trader", &[]);
        assert!(
            sender.end() == Some(2) && sender.saw(part) && !sender.saw("short"),
            "{:?}",
            sender.seen
        );
    };
    let other = Cluster::init(1, Mode::Bft);
    let [positions, secrets] =
        ["hooks.yaml.positions", "hooks.secret"].map(|name| other.directory.path().join(name));
    configure(&other, &[("picky", receiver.port, RECORDS)]);
    fs::copy(cluster.directory.path().join("hooks.yaml.positions"), &positions).unwrap();
    refused(&other, "is not on this network's chain");
    fs::write(&positions, "{").unwrap();
    refused(&other, "not a valid positions file");
    fs::write(secrets, "whsec_short123").unwrap();
    refused(&other, "24 to 64 bytes in base64");
}

#[test]
#[ignore = "full"]
fn batch_is_halved_down_to_the_event_that_is_refused() {
    let cluster = Cluster::start(1, Mode::Bft);
    let mut receiver = Receiver::in_python(0);
    let id = commit_numbers(&cluster, 0..5);
    commit_numbers(&cluster, 5..6);
    configure(&cluster, &[("picky", receiver.port, &format!("{RECORDS}, batch: 10"))]);
    says(
        &mut deliver(&cluster, "trader", &[]),
        &[&format!("it answers 400; event {id}_1 is retried")],
    );
    configure(
        &cluster,
        &[("picky", receiver.port, &format!("{RECORDS}, batch: 10, skip: [{id}]"))],
    );
    let _sender = deliver(&cluster, "trader", &[]);
    while number(&receiver.next()["body"][0]) != 5 {}
    let taken = receiver.requests.iter().filter(|request| request["status"] == 204);
    assert_eq!(
        taken
            .flat_map(|request| request["body"].as_array().unwrap())
            .map(number)
            .collect::<Vec<_>>(),
        [0, 5]
    );
}

/// Accepts a request with at most `limit` bytes, and returns its events. Breaks off a larger one.
fn take_small(mut stream: TcpStream, limit: usize) -> Vec<Value> {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        let mut byte = [0];
        stream.read_exact(&mut byte).unwrap();
        head.extend(byte);
    }
    let head = String::from_utf8(head).unwrap();
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
    let length: usize = length.unwrap().parse().unwrap();

    if length > limit {
        // Closing with unread bytes resets the connection.
        stream.peek(&mut [0]).unwrap();
        return Vec::new();
    }

    let mut body = vec![0; length];
    stream.read_exact(&mut body).unwrap();
    stream.write_all(b"HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n").unwrap();
    serde_json::from_slice(&body).unwrap()
}

#[test]
#[ignore = "full"]
fn batch_is_halved_if_the_receiver_breaks_off_the_connection() {
    let cluster = Cluster::start(1, Mode::Bft);
    let port = free_base_port(1);
    let listener = TcpListener::bind(("127.0.0.1", port)).unwrap();
    let (to_test, numbers) = mpsc::channel();
    thread::spawn(move || {
        for stream in listener.incoming() {
            for event in take_small(stream.unwrap(), 2_000) {
                to_test.send(number(&event)).unwrap();
            }
        }
    });

    commit_numbers(&cluster, 0..20);
    configure(&cluster, &[("small", port, &format!("{RECORDS}, batch: 20"))]);
    let _sender = deliver(&cluster, "trader", &[]);
    for expected in 0..20 {
        assert_eq!(numbers.recv_timeout(PATIENCE), Ok(expected));
    }
}

#[test]
#[ignore = "full"]
fn events_sort_after_those_that_a_recovery_has_left_out() {
    let mut cluster = Cluster::start(1, Mode::Bft);
    let mut receiver = Receiver::in_python(0);
    let records = "events: [{event: record}], receipt: true";
    configure(&cluster, &[("early", receiver.port, records)]);
    commit_numbers(&cluster, 0..1);
    cluster.wait_agreed();
    says(&mut deliver(&cluster, "trader", &[]), &["it has all events"]);
    assert_eq!(cluster.stop_node(0), 0);
    run(Command::new("cp")
        .args(["-r", "network/node0/data/ledger", "backup"])
        .current_dir(&cluster.directory));
    make_recovery(&cluster);
    // The old network goes on for a while, and only `late` sees that.
    cluster.start_all();
    for at in 1..3 {
        commit_numbers(&cluster, at..at + 1);
        // With an empty block after each, this chain gets longer than the recovered one.
        cluster.wait_agreed();
    }
    configure(&cluster, &[("late", receiver.port, records)]);
    let mut sender = deliver(&cluster, "trader", &[]);
    says(&mut sender, &["it has all events"]);
    assert_eq!((sender.interrupt(), cluster.stop_node(0)), (Some(130), 0));

    fs::remove_dir_all(cluster.node(0).join("data")).unwrap();
    fs::copy(cluster.directory.path().join("next.yaml"), cluster.network().join("genesis.yaml"))
        .unwrap();
    expect(&cluster, None, "restore network/node0 --from backup --public-only", 0, "");
    cluster.start_node_with(0, &["--vote-from", "3"]);
    cluster.wait_ready(0);
    configure(
        &cluster,
        &[
            ("early", receiver.port, &format!("{records}, from: 2")),
            ("late", receiver.port, records),
        ],
    );
    // A node that gives no receipts is passed over.
    let mute = liar(&cluster, |path, body| body.retain(|_| !path.ends_with("/receipt")));
    let mut sender = deliver(&cluster, "trader", &["--node", &mute, "--node", &cluster.api(0)]);
    says(&mut sender, &["receiver late: block "]);
    commit_numbers(&cluster, 10..11);
    let lost = receiver.first(3, "late").remove(2);
    let new = receiver.first(2, "early").remove(1);
    assert_eq!((number(&lost["body"]), number(&new["body"])), (2, 10));
    assert!(new["body"]["data"]["height"].as_u64() < lost["body"]["data"]["height"].as_u64());
    assert!(new["body"]["sequence"].as_str() > lost["body"]["sequence"].as_str());
}

#[test]
#[ignore = "full"]
fn filter_that_the_schema_rules_out_is_warned_of() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let types = json!({
        "shipment": {"schema": {"properties": {"status": {"enum": ["packed", "received"]}}}},
    });
    cluster.change_genesis(|genesis| genesis.record_types = serde_json::from_value(types).unwrap());
    cluster.start_all();
    let events = "events: [{event: record.amended, type: shipment, changed: staus, where: \
                  'status:eq:recieved'}]";
    configure(&cluster, &[("erp", free_base_port(1), events)]);
    says(
        &mut deliver(&cluster, "trader", &[]),
        &[r#"has no field "staus""#, r#"has only ["packed","received"] as status"#],
    );
}
