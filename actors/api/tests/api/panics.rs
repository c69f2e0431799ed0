//! A panic while a request is served ends its connection and nothing else.

use std::{env, os::unix::process::ExitStatusExt as _, process::Command, sync::Arc, thread};

use minidlt_api::Limits;
use minidlt_protocol::types::Hash;
use minidlt_services::panic_hook;
use minidlt_storage::panics;

use super::{network::TRADER, node::Node};

/// The hook is one for the whole process, and ends it at last. So the test runs itself again, with
/// this variable.
const CHILD: &str = "TEST_PANICS";
const SIGABRT: i32 = 6;

struct Stderr;

impl log::Log for Stderr {
    fn enabled(&self, _: &log::Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &log::Record<'_>) {
        eprintln!("{}", record.args());
    }

    fn flush(&self) {}
}

#[actix_web::test]
async fn panic_in_a_request_ends_its_connection_and_any_other_the_process() {
    if env::var_os(CHILD).is_some() {
        return panic_everywhere().await;
    }
    let mut child = Command::new(env::current_exe().unwrap());
    let output = child.args(["panics::", "--nocapture"]).env(CHILD, "1").output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.signal() == Some(SIGABRT) && said.contains("as of the Store"), "{said}");
    assert!(said.contains("a panic at actors/api/tests/api/network.rs:"), "{said}");
    assert!(!said.contains("private words"), "{said}");
}

async fn panic_everywhere() {
    log::set_logger(&Stderr).unwrap();
    log::set_max_level(log::LevelFilter::Error);
    // A place that a panic did not give back would keep the next request out.
    let limits = Limits { requests: 1, connections_per_worker: 8, ..Limits::default() };
    let node = Node::with(limits);
    // Once it has answered, the index has begun, and calls neither function again.
    assert_eq!(node.get(TRADER, "/v1/transactions").await.status, 200);
    panic_hook::install();
    let get = |path: String| format!("GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n");
    for _ in 0..10 {
        // `talk` returns only when the connection has ended.
        node.chain.panic_in("heads");
        assert_eq!(
            node.talk(TRADER, get(format!("/v1/transactions/{}/private", Hash::ZERO))).await,
            ""
        );
        node.chain.panic_in("height_of");
        let answer = node.talk(TRADER, get(format!("/v1/blocks/{}", Hash::ZERO))).await;
        assert!(
            answer.starts_with("HTTP/1.1 500 ") && answer.contains("connection: close"),
            "{answer}"
        );
    }
    assert!(panics::contain_future(async { panic!("in a session") }).await.is_err());
    node.chain.panic_in("");
    assert_eq!(node.get(TRADER, "/v1/blocks/0").await.status, 200);
    assert_eq!(counted(&node.metrics), "minidlt_panics_total 21");
    let _never =
        thread::spawn(|| panics::contain(|| ()).map(|()| panic!("as of the Store"))).join();
}

fn counted(metrics: &Arc<minidlt_services::metrics::Metrics>) -> String {
    let mut text = String::new();
    prometheus_client::encoding::text::encode(&mut text, &metrics.registry).unwrap();
    text.lines().find(|line| line.starts_with("minidlt_panics_total")).unwrap().to_owned()
}
