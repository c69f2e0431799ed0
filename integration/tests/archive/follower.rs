//! The follower of the client for Rust, at nodes that lie and lag.

use std::{
    io::{BufRead as _, BufReader, Write as _},
    net::TcpListener,
    process::Command,
    sync::{Arc, Mutex, mpsc},
    thread,
};

use minidlt_client::{
    Notices, Session, block_on,
    follower::{FollowError, Follower, Position, Step},
    wire::CertifiedBlock,
};
use minidlt_config::load_genesis;
use minidlt_integration::{
    Cluster, Mode,
    commands::{done, keygen, minidlt},
    free_base_port,
};
use minidlt_protocol::{
    codec,
    state::ExecutionResult,
    types::{Hash, Timestamp},
};
use openssl::ssl::{SslAcceptor, SslFiletype, SslMethod};
use serde_json::{Value, json};

use super::{commit_one, make_recovery, place, read_all};

type Lie = fn(&mut Vec<CertifiedBlock>);

/// Answers as node 0 does, with its certificate, but `lie` changes the answer for a path. Returns
/// its URL.
pub fn liar(cluster: &Cluster, lie: impl Fn(&str, &mut Vec<u8>) + Send + 'static) -> String {
    let mut tls = SslAcceptor::mozilla_modern_v5(SslMethod::tls_server()).unwrap();
    tls.set_certificate_chain_file(cluster.node(0).join("tls.crt")).unwrap();
    tls.set_private_key_file(cluster.node(0).join("tls.key"), SslFiletype::PEM).unwrap();
    let tls = tls.build();
    let port = free_base_port(1);
    let listener = TcpListener::bind(("127.0.0.1", port)).unwrap();
    let user = cluster.user("trader");
    let node = cluster.api(0);
    thread::spawn(move || {
        for mut stream in listener.incoming().filter_map(|stream| tls.accept(stream.ok()?).ok()) {
            let head = BufReader::new(&mut stream)
                .lines()
                .map_while(Result::ok)
                .take_while(|line| !line.is_empty());
            let head: String = head.collect();
            let Some(path) = head.split(' ').nth(1) else { continue };
            let mut curl = Command::new("curl");
            curl.args([
                "--silent",
                "--write-out",
                "%{stderr}%{http_code}",
                "--cacert",
                "../../ca.crt",
                "--cert",
                "tls.crt",
                "--key",
                "tls.key",
            ]);
            let answer = curl.arg(format!("{node}{path}")).current_dir(&user).output().unwrap();
            let mut body = answer.stdout;
            let code = String::from_utf8(answer.stderr).unwrap();
            lie(path, &mut body);
            let head = format!(
                "HTTP/1.1 {code} X\r\nconnection: close\r\ncontent-length: {}\r\n\r\n",
                body.len()
            );
            let _may_be_gone = stream.write_all(&[head.into_bytes(), body].concat());
        }
    });
    format!("https://localhost:{port}")
}

pub fn change_page(path: &str, body: &mut Vec<u8>, lie: Lie) {
    if path.starts_with("/v1/certified-blocks") {
        let mut blocks = Vec::new();
        while let Ok(length) = codec::first_item(body) {
            blocks.push(codec::decode(body.drain(..length).as_slice(), length).unwrap());
        }
        lie(&mut blocks);
        *body = blocks.iter().flat_map(codec::encode).collect();
    }
}

pub fn change_status(path: &str, body: &mut Vec<u8>, lie: impl Fn(&mut Value)) {
    if path.starts_with("/v1/status") {
        let mut status = serde_json::from_slice(body).unwrap();
        lie(&mut status);
        *body = status.to_string().into_bytes();
    }
}

type Followed = Vec<(Position, Vec<ExecutionResult>)>;

/// Follows these nodes until it has all. Also returns the warnings.
fn follow(
    cluster: &Cluster,
    nodes: &[String],
    after: Option<Position>,
) -> (Result<Followed, FollowError>, String) {
    let (warn, warnings) = mpsc::channel();
    let followed = block_on(async {
        let notices = Notices::to(move |notice| warn.send(notice.to_string()).unwrap());
        let mut follower =
            Follower::new(Session::open(&cluster.user("trader"), None, nodes, notices)?, after)?;
        let mut followed = Vec::new();
        while let Step::Block(block) = follower.next().await? {
            followed.push((block.position, block.results));
        }
        Ok(followed)
    });
    (followed, warnings.try_iter().collect())
}

#[test]
#[ignore = "full"]
fn follower_hands_out_no_lie_and_follows_a_change_of_validators() {
    let cluster = Cluster::start(1, Mode::Bft);
    // Block 1 has a record, and block 3 a change.
    commit_one(&cluster, 0, 1);
    cluster.wait_agreed();
    let key = place(&cluster, "network/node0/node.key.next");
    let public = keygen(&cluster, key.as_ref());
    done(&cluster, "admin", &["node", "rotate-key", "node0@Org01", "--key", &public]);
    commit_one(&cluster, 0, 2);
    commit_one(&cluster, 0, 3);
    let height = cluster.wait_agreed();
    let truth = follow(&cluster, &[cluster.api(0)], None).0.unwrap();
    let (last, _) = truth.last().unwrap();
    assert_eq!(
        (truth.len() as u64, last.hash.to_string().into()),
        (height, cluster.get(0, "/v1/status")["head"].take())
    );
    assert_eq!(
        follow(&cluster, &[cluster.api(0)], Some(truth[2].0)).0.unwrap(),
        truth[3..],
        "it resumes"
    );
    let astray = Position { hash: Hash::ZERO, ..truth[2].0 };
    assert!(matches!(
        follow(&cluster, &[cluster.api(0)], Some(astray)).0,
        Err(FollowError::OtherChain(_))
    ));

    fn failed() -> Vec<ExecutionResult> {
        vec![ExecutionResult::Failed { reason: "no".into() }]
    }
    let lies: [(Lie, &str); 8] = [
        (
            |page| page[0].block.header.created = Timestamp::default(),
            "block 1: its certificate is for another block",
        ),
        (|page| page[1].certificate.signatures.clear(), "block 2: its certificate: 0 precommits"),
        (
            |page| page[5].certificate.signatures = page[0].certificate.signatures.clone(),
            "block 6: its certificate: the",
        ),
        (
            |page| page[0].block.transactions = page[2].block.transactions.clone(),
            "block 1: its transactions are not",
        ),
        (|page| page[0].results = failed(), "block 1: its results do not match"),
        (|page| page[2].results = failed(), "block 3: its results are not those"),
        (Vec::clear, "reports that it has block 1, but does not return it"),
        (|page| page.truncate(1), "reports that it has block 2, but does not return it"),
    ];
    let told = Arc::new(Mutex::new(lies[0].0));
    let lie = told.clone();
    let nodes = [
        liar(&cluster, move |path, body| change_page(path, body, *lie.lock().unwrap())),
        cluster.api(0),
    ];
    for (lie, expected) in lies {
        *told.lock().unwrap() = lie;
        let (followed, warnings) = follow(&cluster, &nodes, None);
        assert_eq!(followed.unwrap(), truth, "{expected}");
        assert!(
            warnings.contains(&nodes[0]) && warnings.contains(expected),
            "{expected}: {warnings}"
        );
    }
}

#[test]
#[ignore = "full"]
fn follower_only_warns_of_a_recovery_while_the_chain_can_go_on() {
    let mut cluster = Cluster::start(1, Mode::Bft);
    commit_one(&cluster, 0, 1);
    let height = cluster.wait_agreed();
    assert_eq!(cluster.stop_node(0), 0);
    make_recovery(&cluster);
    cluster.start_node(0);
    cluster.wait_ready(0);
    let genesis = load_genesis(place(&cluster, "next.yaml").as_ref()).unwrap();
    let recovered = liar(&cluster, move |path, body| match path {
        "/v1/genesis" => *body = serde_json::to_vec(&genesis).unwrap(),
        _ => change_status(path, body, |status| status["network"]["id"] = json!(genesis.id())),
    });
    let (followed, warnings) = follow(&cluster, &[recovered.clone(), cluster.api(0)], None);
    assert!(followed.unwrap().len() as u64 >= height);
    let expected = format!("{recovered} says that the network was recovered after block {height}");
    assert!(
        warnings.contains(&expected) && warnings.contains("your own administrators"),
        "{warnings}"
    );

    let stranded = liar(&cluster, |path, body| {
        change_status(path, body, |status| {
            let peer = |state| {
                json!({
                    "name": "node1",
                    "organisation": "Org01",
                    "address": "",
                    "state": state,
                })
            };
            status["peers"] = json!(["connected", "disconnected", "disconnected"].map(peer));
        });
    });
    let stopped = follow(&cluster, &[recovered, stranded], None).0;
    assert!(matches!(stopped, Err(FollowError::Outdated { .. })), "{stopped:?}");
}

#[test]
#[ignore = "full"]
fn follower_leaves_a_node_that_lags_and_does_not_call_it_complete() {
    let mut cluster = Cluster::start(4, Mode::Bft);
    assert_eq!(cluster.stop_node(3), 0);
    commit_one(&cluster, 0, 1);
    let height = cluster.wait_agreed();
    // Nodes 0 and 3 come back where neither finds the other.
    let peers = format!("127.0.0.1:{}", free_base_port(1));
    (0..3).for_each(|node| assert_eq!(cluster.stop_node(node), 0));
    cluster.start_node_with(3, &["--peers-listen", &peers]);
    let peers = format!("127.0.0.1:{}", free_base_port(1));
    cluster.start_node_with(0, &["--peers-listen", &peers]);
    [0, 3].into_iter().for_each(|node| cluster.wait_answers(node));

    let [archive, nodes @ ..] = [place(&cluster, "archive"), cluster.api(3), cluster.api(0)];
    let words = ["archive", &archive, "--node", &nodes[0], "--node", &nodes[1]];
    let (code, said) = minidlt(&cluster, "trader", &words);
    let error = said.lines().last().unwrap_or_default();
    assert!(code == 1 && error.contains("may lack the latest blocks"), "{said}");
    assert_eq!((cluster.height(3), read_all(archive.as_ref())), (0, height));
}
