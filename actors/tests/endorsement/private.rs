//! Private records: who is sent them, and which ones this node promises to hold.

use std::sync::Arc;

use minidlt_actors::vault::New;
use minidlt_logic::stores::VaultStore as _;
use minidlt_protocol::{
    endorsement::{EndorsementContent, Verdict},
    private::{
        ContentId, CustodyChange, PrivateContent, PrivateContents, PrivateEdit, PrivateRecord,
        Share, WithContent, private_id,
    },
    record_type::{RecordType, Schema},
    registry::{Entry, MemberStatus},
    transaction::{Content, Operation, TransactionBytes},
    types::{Hash, RulesVersion, Timestamp},
};
use serde_json::{Value, json};

use super::{
    not_taken,
    world::{AUTHOR, OTHER, Options, Output, PATIENCE, World, node},
};

/// The transaction of a record that is on the ledger.
const RECORD: Hash = Hash::from_bytes([9; 32]);

async fn world(record: Option<PrivateRecord>) -> World {
    World::new(Options { record, ..Options::default() }).await
}

/// A content by `author`, and what the ledger has of it. Both organisations hold it, and Org2 does
/// not.
fn record((author, _): (&str, usize)) -> (PrivateContent, PrivateRecord) {
    let content = PrivateContent::new(
        author.parse().unwrap(),
        [7; 32],
        Content::from_json(&json!({"price": "low"})),
    );
    let holders = ["Org0", "Org1"].map(|name| name.parse().unwrap()).into();
    let root = content.root().unwrap();
    (content, PrivateRecord::new(root, holders))
}

fn add_trade(world: &World, keyed: Value) {
    world.registries.send_modify(|registry| {
        let schema = json!({"properties": {"price": {"type": "number"}}});
        let schema = Schema::compile(&Content::from_json(&schema)).unwrap();
        let trade = RecordType {
            schema,
            policy: None,
            standing: MemberStatus::Active,
            revision: 0,
            keyed: serde_json::from_value(keyed).unwrap(),
            indexes: vec![],
            checks: vec![],
            compiled: Default::default(),
            tally_since: None,
            terms: 0,
        };
        Arc::make_mut(registry).put(Entry::RecordType("trade".parse().unwrap(), trade));
    });
}

fn share(
    world: &mut World,
    author: (&str, usize),
    (record, root): (Hash, Hash),
    with: &str,
) -> TransactionBytes {
    let change = CustodyChange::Share(Share { record, root, with: with.parse().unwrap() });
    world.signed(author, Operation::Custody(change.into()))
}

#[actix_rt::test]
async fn private_record_is_sent_only_where_the_ledger_lets_it_be_shared() {
    let (content, on_ledger) = record(AUTHOR);
    let id = ContentId { record: RECORD, root: on_ledger.root };
    for (holders, is_sent) in [(["Org0", "Org1"], true), (["Org1", "Org2"], false)] {
        let holders = holders.map(|name| name.parse().unwrap()).into();
        let mut world = world(Some(PrivateRecord { holders, ..on_ledger.clone() })).await;
        let by = "Org0".parse().unwrap();
        let expires = Timestamp::from_millis(u64::MAX);
        world.vault.keep(&[New { id, by, expires, content: content.clone() }]).unwrap();
        // Whoever asks for the endorsement has checked nothing.
        let transaction = share(&mut world, AUTHOR, (RECORD, id.root), "Org2");
        let answer = world.collect(vec![transaction], PATIENCE);
        if is_sent {
            let Output::To(peer, EndorsementContent::ProposePrivate(sent)) = world.sent().await
            else {
                panic!("not sent")
            };
            assert_eq!((peer, &sent[0].content[0]), (node(4), &content));
        } else {
            let (refusal, _) = not_taken(answer.await.unwrap());
            assert!(
                refusal.contains("only organisations that the record names as holders"),
                "{refusal}"
            );
            world.nothing_is_sent().await;
        }
    }
}

#[actix_rt::test]
async fn private_record_that_came_with_a_share_must_fit_its_type_too() {
    let mut world = world(None).await;
    add_trade(&world, Value::Null);
    let (content, private) = record(OTHER);
    let root = private.root;
    let trade = PrivateRecord { record_type: Some("trade".parse().unwrap()), ..private };
    let trade = world.signed(OTHER, Operation::Private(trade.into()));
    let id = world.id(&trade);
    let transaction = share(&mut world, OTHER, (id, root), "Org0");
    let with_it = EndorsementContent::ProposePrivate(vec![WithContent {
        transaction,
        content: content.into(),
    }]);
    for (proposed, expected) in
        [(with_it, None), (EndorsementContent::Propose(vec![trade]), Some("record-does-not-fit"))]
    {
        world.says(&node(2), proposed).await;
        let (_, answers) = world.answers().await;
        let refused = match &answers[0].verdict {
            Verdict::Endorsed(_) => None,
            Verdict::Refused(reason) => Some(reason.kind.as_str()),
        };
        assert_eq!(refused, expected, "{answers:?}");
    }
}

/// Holders would take its signature for the word of Org0 that the author may read the record.
#[actix_rt::test]
async fn private_record_is_not_shared_with_a_signature_that_another_node_asks_for() {
    let (_, on_ledger) = record(AUTHOR);
    let mut world = world(Some(on_ledger.clone())).await;
    let transaction = share(&mut world, AUTHOR, (RECORD, on_ledger.root), "Org2");
    world.registries.send_modify(|registry| {
        let author = Arc::make_mut(registry).users.get_mut(&AUTHOR.0.parse().unwrap()).unwrap();
        author.gateways.insert(node(4));
    });
    world.says(&node(4), EndorsementContent::Propose(vec![transaction])).await;
    let (_, answers) = world.answers().await;
    assert!(
        matches!(
            &answers[0].verdict,
            Verdict::Refused(reason) if reason.kind == "endorsement-not-needed"
        ),
        "{answers:?}"
    );
}

#[actix_rt::test]
async fn batch_of_a_dishonest_gateway_is_neither_endorsed_nor_kept() {
    let mut world = world(None).await;
    add_trade(&world, json!({"key": ["id"], "private": {"holders": ["Org0", "Org1"]}}));
    let contents = [0, 1].map(|id| {
        PrivateContent::new(
            OTHER.0.parse().unwrap(),
            [id; 32],
            Content::from_json(&json!({ "id": id })),
        )
    });
    let cases: [(&[usize], Option<&str>, &str); 5] = [
        (&[1, 0], None, "record 0: the content has another root"),
        (&[0, 0], None, "record 1: the content has another root"),
        (&[0], None, "needs 2 private contents, and came with 1"),
        (&[0, 1, 1], None, "needs 2 private contents, and came with 3"),
        (&[0, 1], Some("Org2"), "its `readers` are not those"),
    ];
    for (order, reader, expected) in cases {
        let roots = contents.each_ref().map(|content| content.root().unwrap());
        let rows = roots.map(|root| PrivateRecord {
            root,
            record_type: Some("trade".parse().unwrap()),
            keyed: Some(PrivateEdit::Create { tag: root }),
            readers: reader.iter().map(|name| name.parse().unwrap()).collect(),
            ..record(OTHER).1
        });
        let transaction = world.signed(OTHER, Operation::revising(vec![], rows.into()));
        let first =
            ContentId { record: private_id(&world.id(&transaction), Some(0)), root: roots[0] };
        let content = PrivateContents(order.iter().map(|at| contents[*at].clone()).collect());
        world
            .says(
                &node(2),
                EndorsementContent::ProposePrivate(vec![WithContent { transaction, content }]),
            )
            .await;
        let (_, answers) = world.answers().await;
        assert!(
            matches!(&answers[0].verdict, Verdict::Refused(why) if why.reason.contains(expected)),
            "{answers:?}"
        );
        assert!(!world.vault.holds(&first).unwrap());
    }
}

/// A gateway of the previous release still asks. Its user learns why, and the record waits for no
/// keeper that would never hear of it.
#[actix_rt::test]
async fn retired_rules_neither_endorse_nor_keep_a_private_record() {
    let mut world = world(None).await;
    world.registries.send_modify(|registry| Arc::make_mut(registry).rules = RulesVersion::FIFTH);
    let (content, private) = record(OTHER);
    let root = private.root;
    let transaction = world.signed(OTHER, Operation::Private(private.into()));
    let id = ContentId { record: world.id(&transaction), root };

    let proposed = WithContent { transaction, content: content.into() };
    world.says(&node(2), EndorsementContent::ProposePrivate(vec![proposed])).await;
    let (_, answers) = world.answers().await;

    let Verdict::Refused(why) = &answers[0].verdict else { panic!("{answers:?}") };
    assert_eq!(why.kind, "rules-too-old");
    assert!(why.reason.contains("--propose"), "{}", why.reason);
    assert!(!world.vault.holds(&id).unwrap());
}
