//! Private records at the API: who learns what of them.

use std::{sync::Arc, time::Instant};

use awc::http::Method;
use minidlt_api::limits::COMMITTED_WAIT;
use minidlt_logic::stores::VaultStore as _;
use minidlt_protocol::{
    codec,
    private::{Attachment, ContentId, CustodyChange, PrivateContent, PrivateRecord, Share},
    record_type::{RecordType, Schema},
    registry::{Entry, MemberStatus, Role, User},
    transaction::{Body, Content, Operation, SignedTransaction, id_of},
    types::{Hash, Height, Timestamp},
};
use minidlt_storage::vault::{Event, New};
use minidlt_wire::limits::PAGE_TRANSACTIONS;
use openssl::sha::sha256;
use serde_json::json;

use super::{
    network::{ADMIN, ADMIN2, TRADER, identity, key_of},
    node::Node,
};

/// A member of the node's organisation who may not read its private records.
const CLERK: &str = "clerk@Org01";

#[actix_web::test]
async fn names_of_attachments_are_told_only_to_readers() {
    let node = Node::start();
    let clerk =
        User::new(identity(CLERK), key_of(CLERK).public_key(), [Role::Auditor].into(), [].into());
    node.registries.send_modify(|registry| {
        Arc::make_mut(registry).put(Entry::User(clerk));
    });
    let attachment = Attachment {
        name: "offer.pdf".into(),
        bytes: 4,
        sha256: Hash::from_bytes(sha256(b"file")),
    };
    let content =
        PrivateContent::new(identity(TRADER), [7; 32], Content::from_json(&json!({"price": 1})));
    let content = content.with_attachments(vec![attachment]);
    let id = ContentId { record: Hash::from_bytes([9; 32]), root: content.root().unwrap() };
    let by = identity(TRADER).organisation;
    let expires = Timestamp::from_millis(u64::MAX);
    node.vault.keep(&[New { id, by, expires, content }]).unwrap();

    let put = async |who, name| {
        let path = format!("/v1/transactions/{}/attachments/{name}", id.record);
        node.call(who, Method::PUT, &path, "application/octet-stream", "file").await.status.as_u16()
    };
    assert_eq!(
        [put(CLERK, "offer.pdf").await, put(CLERK, "offer.pdf").await],
        [204, 204],
        "for the author"
    );
    node.vault.follow(Height::new(1), &Hash::ZERO, &[Event::Held { id, until: None }]).unwrap();
    assert_eq!([put(TRADER, "offer.pdf").await, put(ADMIN, "offer.pdf").await], [204, 204]);
    assert_eq!([put(CLERK, "offer.pdf").await, put(CLERK, "other.pdf").await], [404, 404]);
}

/// The content came with a share, which says nothing about the type.
#[actix_web::test]
async fn private_record_must_fit_its_type_although_its_content_is_here() {
    let node = Node::start();
    node.registries.send_modify(|registry| {
        let schema = Schema::compile(&Content::from_json(
            &json!({"properties": {"price": {"type": "number"}}}),
        ));
        let policy = None;
        let standing = MemberStatus::Active;
        let trade = RecordType {
            schema: schema.unwrap(),
            policy,
            standing,
            revision: 0,
            keyed: None,
            indexes: vec![],
            checks: vec![],
            compiled: Default::default(),
            tally_since: None,
            terms: 0,
        };
        let registry = Arc::make_mut(registry);
        registry.put(Entry::RecordType("trade".parse().unwrap(), trade));
    });
    let holders = ["Org01", "Org02"].map(|name| name.parse().unwrap());
    for (nonce, price, expected) in
        [(1, json!("low"), "record-does-not-fit"), (2, json!(1), "private-not-held")]
    {
        let content = PrivateContent::new(
            identity(TRADER),
            [7; 32],
            Content::from_json(&json!({ "price": price })),
        );
        let root = content.root().unwrap();
        let record_type = Some("trade".parse().unwrap());
        let private =
            PrivateRecord { record_type, ..PrivateRecord::new(root, holders.clone().into()) };
        let body = Body {
            operation: Operation::Private(private.into()),
            ..node.network.body(TRADER, nonce)
        };
        let signed = SignedTransaction::sign(&body, &key_of(TRADER));
        let id = ContentId { record: id_of(&node.network.genesis.id(), &signed.body), root };
        let by = identity(TRADER).organisation;
        let expires = body.expires;
        node.vault.keep(&[New { id, by, expires, content }]).unwrap();
        let answer = node.call(
            TRADER,
            Method::POST,
            "/v1/transactions",
            "application/cbor",
            codec::encode(&signed),
        );
        assert_eq!(answer.await.problem(), expected);
    }
}

/// Another node may have told the caller of the commit already.
#[actix_web::test]
async fn private_record_is_waited_for_until_its_block_comes() {
    let node = Node::start();
    for path in ["private", "attachments/offer.pdf"] {
        let began = Instant::now();
        let answer = node
            .get(TRADER, &format!("/v1/transactions/{}/{path}", Hash::from_bytes([9; 32])))
            .await;
        assert_eq!(answer.status.as_u16(), 404, "{}", answer.text);
        assert!(began.elapsed() >= COMMITTED_WAIT, "{path}: {:?}", began.elapsed());
    }
}

/// A block that was not searched yet may share the record with this organisation.
#[actix_web::test]
async fn private_record_of_others_is_denied_only_when_the_last_block_is_searched() {
    let node = Node::start();
    let holders = vec!["Org02".parse().unwrap()];
    let private = PrivateRecord::new(Hash::ZERO, holders);
    let body =
        Body { operation: Operation::Private(private.into()), ..node.network.body(TRADER, 1) };
    let signed = SignedTransaction::sign(&body, &key_of(TRADER));
    let path =
        format!("/v1/transactions/{}/private", id_of(&node.network.genesis.id(), &signed.body));
    let head = node.chain.commit(vec![(&signed).into()]);

    let answer = node.get(TRADER, &path).await;
    assert!(
        answer.problem() == "not-ready" && answer.text.contains("still searching"),
        "{}",
        answer.text
    );
    node.vault.has_searched(head.height);
    let answer = node.get(TRADER, &path).await;
    assert!(
        answer.problem() == "not-found" && answer.text.contains("Org01 does not hold"),
        "{}",
        answer.text
    );
}

#[actix_web::test]
async fn search_at_a_foreign_node_is_refused_only_for_records_of_the_caller() {
    let node = Node::start();
    let sign = |nonce, operation| {
        let body = Body { operation, ..node.network.body(TRADER, nonce) };
        SignedTransaction::sign(&body, &key_of(TRADER))
    };
    let private = |nonce, holders: &[&str]| {
        let holders = holders.iter().map(|name| name.parse().unwrap()).collect();
        sign(nonce, Operation::Private(PrivateRecord::new(Hash::ZERO, holders).into()))
    };
    let search = async |blocks: &str| {
        node.get(ADMIN2, &format!("/v1/transactions?{blocks}")).await.status.as_u16()
    };

    let others: Vec<_> =
        (0..=PAGE_TRANSACTIONS as u64).map(|nonce| private(nonce, &["Org01"])).collect();
    let first = node.chain.commit(others.iter().map(Into::into).collect()).height;
    assert_eq!(search("from=1").await, 200);

    let second = node.chain.commit(vec![(&private(0, &["Org01", "Org02"])).into()]).height;
    assert_eq!(search("from=1").await, 403);
    assert_eq!(search(&format!("to={first}")).await, 200);

    let record = id_of(&node.network.genesis.id(), &others[0].body);
    let share = Share { record, root: Hash::ZERO, with: identity(ADMIN2).organisation };
    let share = sign(0, Operation::Custody(CustodyChange::Share(share).into()));
    node.chain.commit(vec![(&share).into()]);
    assert_eq!(search(&format!("from={}", second.next())).await, 200);
    assert_eq!(search(&format!("to={first}")).await, 403);
}
