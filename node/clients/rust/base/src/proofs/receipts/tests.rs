//! Mock nodes that give receipts, some of which prove nothing.

use std::{collections::BTreeMap, fs, net::TcpListener};

use actix_rt::time::timeout;
use actix_web::{
    App, HttpResponse, HttpServer,
    web::{self, Data},
};
use minidlt_protocol::state::ExecutionResult;

use super::*;
use crate::{
    fixture::{genesis, receipt},
    mock_node::{acceptor, node_at},
};

async fn give(texts: Data<BTreeMap<String, String>>, id: web::Path<String>) -> HttpResponse {
    match texts.get(id.as_str()) {
        Some(text) => HttpResponse::Ok().body(text.clone()),
        None => HttpResponse::NotFound().finish(),
    }
}

/// Starts a node that answers with these texts, by transaction id.
fn start(texts: BTreeMap<String, String>) -> NodeClient {
    let texts = Data::new(texts);
    let server = HttpServer::new(move || {
        App::new()
            .app_data(texts.clone())
            .route("/v1/transactions/{id}/receipt", web::get().to(give))
    });
    let server =
        server.workers(1).disable_signals().bind_openssl("127.0.0.1:0", acceptor()).unwrap();
    let port = server.addrs()[0].port();
    actix_rt::spawn(server.run());
    node_at(port)
}

/// A node at a port where nothing listens.
fn dead() -> NodeClient {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    node_at(listener.local_addr().unwrap().port())
}

#[test]
fn receipts_are_kept_only_if_they_verify() {
    let genesis = genesis();
    let [good, edited, swapped] = [0, 1, 2].map(|at| receipt(&genesis, at));
    let forged =
        Receipt { result: ExecutionResult::Failed { reason: "no".into() }, ..edited.clone() };
    let texts = BTreeMap::from([
        (good.id.to_string(), good.to_text()),
        (edited.id.to_string(), forged.to_text()),
        (swapped.id.to_string(), good.to_text()),
    ]);
    let ids = [good.id, edited.id, swapped.id, Hash::from_bytes([7; 32])];
    let directory = tempfile::tempdir().unwrap();
    let (fetched, said) = actix_rt::System::new().block_on(async {
        let node = start(texts);
        let said = fetch(&node, &edited.id, &genesis, Expectation::Nothing, Duration::ZERO)
            .await
            .unwrap_err()
            .to_string();
        let all =
            fetch_all(&[node], &ids, &genesis, directory.path(), Duration::ZERO, &mut ()).await;
        (all.unwrap(), said)
    });
    assert_eq!(fetched, ReceiptCounts { good: 1, bad: 2, missing: 1 });
    let kept: Vec<_> =
        fs::read_dir(directory.path()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(kept, [format!("{}.json", good.id).as_str()]);
    assert!(
        said.contains(&format!("an invalid receipt for {}: result_inclusion: ", edited.id)),
        "{said}"
    );
}

#[test]
fn receipts_are_fetched_from_any_node_that_has_them() {
    let genesis = genesis();
    let receipts = [0, 1, 2].map(|at| receipt(&genesis, at));
    let forged = |receipt: &Receipt| Receipt {
        result: ExecutionResult::Failed { reason: "no".into() },
        ..receipt.clone()
    };
    let good = receipts.iter().map(|receipt| (receipt.id.to_string(), receipt.to_text())).collect();
    let bad = receipts
        .iter()
        .map(|receipt| (receipt.id.to_string(), forged(receipt).to_text()))
        .collect();
    let ids = receipts.each_ref().map(|receipt| receipt.id);
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path();
    let patience = Duration::from_secs(3_600);
    let (three, two) = actix_rt::System::new().block_on(async {
        let bad = start(bad);
        let nodes = [dead(), bad.clone(), start(good)];
        let fetching =
            async { fetch_all(&nodes, &ids, &genesis, path, patience, &mut ()).await.unwrap() };
        let three = timeout(Duration::from_secs(60), fetching)
            .await
            .expect("nobody waits for a node that is dead");
        let two =
            fetch_all(&[bad, dead()], &ids, &genesis, path, Duration::ZERO, &mut ()).await.unwrap();
        (three, two)
    });
    assert_eq!(
        three,
        ReceiptCounts { good: 3, bad: 0, missing: 0 },
        "a good one makes up for a bad one"
    );
    assert_eq!(two, ReceiptCounts { good: 0, bad: 3, missing: 0 });
}

#[test]
fn receipt_of_another_transaction_is_refused() {
    let genesis = genesis();
    let [one, other] = [0, 1].map(|at| receipt(&genesis, at));
    assert_eq!(check(&one.to_text(), &one.id, &genesis), Ok(()));
    let said = check(&one.to_text(), &other.id, &genesis).unwrap_err().to_string();
    assert_eq!(said, format!("id: {}, expected {}", one.id, other.id));
}
