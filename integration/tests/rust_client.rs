//! The client for Rust, as a program uses it.

#[rustfmt::skip]
#[path = "../../node/clients/rust/examples/tour.rs"]
#[expect(dead_code, reason = "its `main` only reads the arguments")]
mod example;

use minidlt_client::{Client, ClientError, block_on};
use minidlt_integration::{Cluster, Mode};
use minidlt_protocol::receipt::Receipt;
use serde_json::json;

#[test]
fn rust_clients_example_commits_a_record_and_proves_it() {
    let cluster = Cluster::start(1, Mode::Bft);
    let receipt = block_on(example::tour(&cluster.user("trader"))).unwrap();
    let transaction = Receipt::from_text(&receipt).unwrap().verify(&cluster.genesis()).unwrap();
    assert_eq!(transaction.author.name.as_str(), "trader");

    let refused = block_on(async {
        let client = Client::connect(cluster.user("trader")).await?;
        client.submit(&json!({"price": 1}), Some("unknown".parse().unwrap())).await
    });
    assert!(matches!(refused, Err(ClientError::Refused { .. })), "{refused:?}");
}
