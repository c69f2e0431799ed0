//! Batches of a private type, with a real ledger behind the API.

use awc::http::Method;
use minidlt_logic::stores::VaultStore as _;
use minidlt_protocol::{
    codec,
    genesis::TypeDefinition,
    keyed::Edit,
    private::{
        Attachment, ContentId, PrivateContent, PrivateContents, PrivateEdit, PrivateRecord,
        WithContent, private_id,
    },
    transaction::{Body, Content, Operation, SignedTransaction},
    types::{Hash, Name, Timestamp},
};
use minidlt_storage::vault::New;
use openssl::sha::sha256;
use serde_json::json;

use super::{
    contracts::Ledger,
    network::{ELSEWHERE, Network, TRADER, identity, key_of},
    node::{Answer, Node},
};

const ROUTES: [&str; 2] = ["/v1/transactions", "/v1/proposals"];

fn names(list: &[&str]) -> Vec<Name> {
    list.iter().map(|name| name.parse().unwrap()).collect()
}

/// Two invoices of Org01, each with a file. With a bank, their second revisions, in which Org02
/// joins.
fn invoices(bank: Option<&str>) -> (Operation, Vec<PrivateContent>) {
    let rows = (0..2).map(|number: u8| {
        let file = Attachment {
            name: "a.pdf".into(),
            bytes: 4,
            sha256: Hash::from_bytes(sha256(b"file")),
        };
        let fields = Content::from_json(
            &json!({"number": number, "seller": "Org01", "bank": bank.unwrap_or("")}),
        );
        let content = PrivateContent::new(identity(TRADER), [number; 32], fields)
            .with_attachments(vec![file]);
        let mut record = PrivateRecord::new(content.root().unwrap(), names(&["Org01"]));
        let tag = Hash::from_bytes([number; 32]);
        record.record_type = "invoice".parse().ok();
        record.keyed = Some(PrivateEdit::Create { tag });
        if bank.is_some() {
            record.keyed = Some(PrivateEdit::Amend { tag, replaces: 1 });
            record.joining = names(&["Org02"]);
            record.first_holders = names(&["Org01"]);
            record.holders = names(&["Org01", "Org02"]);
        }
        (record, content)
    });
    let (records, contents) = rows.unzip();
    (Operation::revising(vec![], records), contents)
}

/// A node that holds the first revisions, and the id of their batch.
async fn start() -> (Ledger, Hash) {
    let mut network = Network::new();
    let keyed = json!({"key": ["number"], "private": {"holders": ["/seller", "/bank"]}});
    let schema = Content::from_json(&json!({}));
    let keyed = serde_json::from_value(keyed).unwrap();
    let invoice = TypeDefinition {
        schema,
        policy: None,
        keyed,
        indexes: vec![],
        checks: vec![],
        tally: false,
    };
    network.genesis.record_types = [("invoice".parse().unwrap(), invoice)].into();
    let mut ledger = Ledger::of(network);
    let (operation, contents) = invoices(None);
    let batch: Hash = ledger.commit(vec![(TRADER, operation)])[0].parse().unwrap();
    for (content, index) in contents.into_iter().zip(0..) {
        let id =
            ContentId { record: private_id(&batch, Some(index)), root: content.root().unwrap() };
        let by = identity(TRADER).organisation;
        let expires = Timestamp::from_millis(u64::MAX);
        ledger.node.vault.keep(&[New { id, by, expires, content }]).unwrap();
        let path = format!("/v1/transactions/{}/attachments/a.pdf", id.record);
        let answer =
            ledger.node.call(TRADER, Method::PUT, &path, "application/octet-stream", "file").await;
        assert_eq!(answer.status.as_u16(), 204, "{}", answer.text);
    }
    (ledger, batch)
}

async fn post(
    node: &Node,
    path: &str,
    (operation, contents): (Operation, Vec<PrivateContent>),
) -> Answer {
    let signed = SignedTransaction::sign(
        &Body { operation, ..node.network.body(TRADER, 9) },
        &key_of(TRADER),
    );
    let bytes = if contents.is_empty() {
        codec::encode(&signed)
    } else {
        codec::encode(&WithContent {
            transaction: (&signed).into(),
            content: PrivateContents(contents),
        })
    };
    node.call(TRADER, Method::POST, path, "application/cbor", bytes).await
}

#[actix_web::test]
async fn record_of_a_batch_is_read_by_its_private_id() {
    let (ledger, batch) = start().await;
    let get = async |id: Hash, rest: &str| {
        ledger.node.get(TRADER, &format!("/v1/transactions/{id}{rest}")).await
    };
    let second = private_id(&batch, Some(1));
    let shown = get(second, "/private").await.json();
    assert_eq!(
        json!([shown["key"], shown["owner"], shown["transaction"]]),
        json!(["1", "Org01", batch])
    );
    let whole = get(second, "").await.json();
    let row = &whole["transaction"]["private"][1];
    assert_eq!(json!([row["key"], row["owner"], whole["id"]]), json!(["1", "Org01", batch]));
    assert_eq!(get(second, "/attachments/a.pdf").await.text, "file");
    assert!(get(batch, "/private").await.text.contains("private_id"));
    assert_eq!(get(private_id(&batch, Some(2)), "").await.problem(), "not-found");
}

#[actix_web::test]
async fn proposed_batch_carries_its_attachments_until_it_is_withdrawn() {
    let (ledger, _) = start().await;
    let node = &ledger.node;
    let made = post(node, "/v1/proposals", invoices(Some("Org02"))).await.json();
    assert_eq!(made["contents"].as_array().map(Vec::len), Some(2), "{made}");
    let id: Hash = made["id"].as_str().unwrap().parse().unwrap();
    let file = format!("/v1/proposals/{}/attachments/a.pdf", private_id(&id, Some(1)));
    assert_eq!(node.get(TRADER, &file).await.text, "file");
    assert_eq!(node.get(ELSEWHERE, &file).await.problem(), "not-found");
    node.call(TRADER, Method::POST, &format!("/v1/proposals/{id}/withdraw"), "", "").await;
    assert_eq!(node.get(TRADER, &file).await.problem(), "not-found");
}

#[actix_web::test]
async fn wrong_holders_and_public_records_of_a_private_type_are_refused() {
    let (ledger, _) = start().await;
    let node = &ledger.node;
    assert_eq!(
        post(node, "/v1/proposals", invoices(Some("Org01"))).await.problem(),
        "wrong-holders"
    );
    let edit = Edit::create(
        "invoice".parse().unwrap(),
        Content::from_json(&json!({"number": 7, "seller": "Org01"})),
    );
    for route in ROUTES {
        let public = (Operation::Revise(vec![edit.clone()]), vec![]);
        assert_eq!(post(node, route, public).await.problem(), "type-is-private", "{route}");
    }
    let body = json!({ "revise": [edit] }).to_string();
    let prepared =
        node.call(TRADER, Method::POST, "/v1/transactions/prepare", "application/json", body).await;
    assert_eq!(prepared.problem(), "type-is-private");
}
