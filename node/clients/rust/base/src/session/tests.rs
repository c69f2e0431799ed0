//! Mock nodes, one of which stops in the middle of an answer.

use std::{
    io::{BufRead as _, BufReader, Write as _},
    net::TcpListener,
    thread,
};

use minidlt_protocol::types::Hash;
use serde_json::{Value, json};

use super::*;
use crate::{
    fixture,
    mock_node::{World, acceptor, node_at},
};

/// The status of a mock node.
fn status(network: &Hash) -> Value {
    let mut status = fixture::status(&[]);
    status.network.id = *network;
    json!(status)
}

/// Starts a mock node that answers with its status and a list of users. If it `stops`, it sends
/// only half of the list.
fn start(network: Hash, stops: bool) -> NodeClient {
    let acceptor = acceptor().build();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    thread::spawn(move || {
        for tcp in listener.incoming() {
            let mut tls = BufReader::new(acceptor.accept(tcp.unwrap()).unwrap());
            let head: Vec<String> = (&mut tls)
                .lines()
                .map(Result::unwrap)
                .take_while(|line| !line.is_empty())
                .collect();
            let is_list = head[0].starts_with("GET /v1/users ");
            let body =
                if is_list { json!({ "users": ["trader"] }) } else { status(&network) }.to_string();
            let sent = if is_list && stops { &body[..body.len() / 2] } else { &body };
            let tls = tls.get_mut();
            write!(
                tls,
                "HTTP/1.1 200 OK\r\ncontent-length: {}\r\nconnection: close\r\n\r\n{sent}",
                body.len()
            )
            .unwrap();
            tls.shutdown().unwrap();
        }
    });
    node_at(port)
}

#[test]
fn interrupted_answer_is_read_from_the_next_node() {
    let World { user, .. } = World::new();
    let network = user.network;
    actix_rt::System::new().block_on(async {
        let stopping = start(network, true);
        let error = stopping.raw_list("users").await.unwrap_err();
        assert!(
            error.is_transient() && error.to_string().contains("in the middle of its answer"),
            "{error}"
        );

        let session = Session {
            user: user.into(),
            nodes: vec![stopping, start(network, false)],
            notices: Notices::default(),
        };
        let node = session.into_node().await.unwrap();
        assert_eq!(node.raw_list("users").await.unwrap(), [json!("trader")]);
    });
}
