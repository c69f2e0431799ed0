//! Requests to the HTTP API of a cluster's nodes.

use std::{iter::repeat_n, process::Command};

use serde_json::{Value, json};

use crate::{
    Client, Cluster,
    http::{Answer, exchange},
    process::{PATIENCE, until},
    samples::Samples,
};

impl Cluster {
    /// Sends a request to a node's API as a user. Returns the HTTP status and the body.
    pub fn request(&self, node: usize, user: &str, path: &str, extra: &[&str]) -> (u16, String) {
        let answer = self.ask(node, user, path, extra);
        (answer.status, answer.body)
    }

    /// Sends a request to a node's API as a user, with additional options for `curl`.
    pub fn ask(&self, node: usize, user: &str, path: &str, extra: &[&str]) -> Answer {
        exchange(self.curl_as(node, user, path).args(extra), &[])
    }

    /// Submits transactions in a body of this content type.
    pub fn post(
        &self,
        node: usize,
        user: &str,
        query: &str,
        content_type: &str,
        body: &[u8],
    ) -> Answer {
        let mut command = self.curl_as(node, user, &format!("/v1/transactions{query}"));
        command.args(["--header", &format!("content-type: {content_type}"), "--data-binary", "@-"]);
        exchange(&mut command, body)
    }

    fn curl_as(&self, node: usize, user: &str, path: &str) -> Command {
        let user = self.user(user);
        let mut command = self.client_command("curl");
        command.arg("--cacert").arg(self.network().join("ca.crt"));
        command.arg("--cert").arg(user.join("tls.crt")).arg("--key").arg(user.join("tls.key"));
        command.arg(format!("{}{path}", self.api(node)));
        command
    }

    /// Sends a GET request as the admin. Tests look at what one node has, also while it is cut off,
    /// so this accepts a partial answer.
    fn try_get(&self, node: usize, path: &str) -> (u16, String) {
        match self.send_get(node, &with_partial(path)) {
            // Nodes of 0.6.0 do not know the parameter.
            (400, _) => self.send_get(node, path),
            answer => answer,
        }
    }

    /// The status is 0 if the node does not answer.
    fn send_get(&self, node: usize, path: &str) -> (u16, String) {
        if self.client_way_in().is_some() {
            return self.request(node, "admin", path, &[]);
        }
        let mut client = Client::new(self, node, "admin").patient();
        client
            .request(&format!("GET {path} HTTP/1.1\r\n"), &[], PATIENCE)
            .unwrap_or_else(|error| (0, error.to_string()))
    }

    /// Sends a GET request that must succeed. Returns the JSON body.
    pub fn get(&self, node: usize, path: &str) -> Value {
        let (status, body) = self.try_get(node, path);
        assert_eq!(status, 200, "GET {path} on node {node}: {body}");
        serde_json::from_str(&body).unwrap_or_else(|error| panic!("{error}: {body}"))
    }

    pub fn height(&self, node: usize) -> u64 {
        self.get(node, "/v1/status")["height"].as_u64().expect("a height")
    }

    /// Waits until a node answers requests, whether it is ready or not.
    pub fn wait_answers(&self, node: usize) {
        until(&format!("node {node} answers"), || self.try_get(node, "/v1/status").0 == 200);
    }

    /// Returns all blocks of a node from height 1 on.
    pub fn chain(&self, node: usize) -> Vec<Value> {
        let mut blocks = Vec::new();
        let mut from = Some(1);
        while let Some(next) = from {
            let page = self.get(node, &format!("/v1/blocks?from={next}&limit=100"));
            blocks.extend(page["blocks"].as_array().expect("blocks").iter().cloned());
            from = page["next"].as_u64();
        }
        blocks
    }

    /// Waits until every running node has the same head and no further block will follow by itself.
    /// A block with transactions is always followed by an empty one, so the head must be empty.
    pub fn wait_agreed(&self) -> u64 {
        let nodes = self.running();
        let mut agreed = 0;
        until("all nodes have the same head", || {
            let heads: Vec<(u64, String)> = nodes
                .iter()
                .map(|i| {
                    let status = self.get(*i, "/v1/status");
                    (status["height"].as_u64().unwrap_or(0), status["head"].to_string())
                })
                .collect();
            agreed = heads[0].0;
            heads.windows(2).all(|pair| pair[0] == pair[1])
                && self.get(nodes[0], &format!("/v1/blocks/{agreed}"))["content"] == json!([])
        });
        agreed
    }

    /// Reads the samples of these metric families from a node's `/metrics`.
    pub fn samples(&self, node: usize, families: &[&str]) -> Samples {
        Samples::parse(&self.metrics(node), families)
    }

    /// Returns the text of a node's `/metrics`.
    pub fn metrics(&self, node: usize) -> String {
        match self.ask_health(node, "/metrics") {
            Some((200, text)) => text,
            other => panic!("GET /metrics on node {node}: {other:?}"),
        }
    }

    /// Reads a counter or gauge from a node's `/metrics`, summed over its labels.
    pub fn metric(&self, node: usize, name: &str) -> f64 {
        self.samples(node, &[name]).sum()
    }
}

/// Makes a path accept an answer that is incomplete or out of date, unless it says what it accepts.
fn with_partial(path: &str) -> String {
    if path.contains("partial=") || path.contains("complete=") {
        return path.to_owned();
    }
    let separator = if path.contains('?') { '&' } else { '?' };
    format!("{path}{separator}partial=true")
}

/// Returns the heights of the blocks that hold a transaction. A height is repeated if its block
/// holds it more than once.
pub fn heights_of(chain: &[Value], id: &str) -> Vec<u64> {
    let mut heights = Vec::new();
    for block in chain {
        let content = block["content"].as_array().into_iter().flatten();
        let times = content.filter(|transaction| transaction["id"] == id).count();
        heights.extend(repeat_n(block["height"].as_u64().expect("a height"), times));
    }
    heights
}
