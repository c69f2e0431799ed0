//! The rules of transactions. Tests every refusal, and that no damaged transaction is accepted.

use std::sync::LazyLock;

use minidlt_protocol::{
    codec,
    crypto::{CryptoError, Domain, Signature, Statement, digest},
    governance::{Change, ChangeNode, ChangeOrganisation, ChangeUser, RemoveOrganisation},
    limits::{
        CLOCK_WINDOW_MILLIS, LONGEST_LIFETIME_MILLIS, MAX_BULK_TRANSACTION_BYTES, MAX_ENDORSEMENTS,
        MAX_LIFETIME_MILLIS, MAX_RECORDS, MAX_TRANSACTION_BYTES,
    },
    merkle,
    record_type::Records,
    registry::{Entry, EntryKey, MemberStatus, Node, Registry, Role, User},
    transaction::{
        Body, Effect, Operation, Refusal, SignedTransaction, Transaction, TransactionBytes,
        statement_of,
    },
    types::{Hash, RulesVersion, Timestamp},
    verified::Verified,
};
use proptest::prelude::*;
use serde_json::json;

use crate::common::{
    ADMIN, AUDITOR, BROKER, NOW, Network, STRANGER, TRADER, high_s, identity, key, node,
};

static NETWORK: LazyLock<Network> = LazyLock::new(Network::bft);

/// All checks of a node on arrival, in their order.
fn admit(signed: &SignedTransaction, gateway: u8) -> Result<Verified<Transaction>, Refusal> {
    admit_bytes(TransactionBytes::from(signed), gateway)
}

fn admit_bytes(bytes: TransactionBytes, gateway: u8) -> Result<Verified<Transaction>, Refusal> {
    let transaction = Transaction::parse(bytes, &NETWORK.id)?;
    transaction.check_time(NOW)?;
    transaction.authorise(&NETWORK.registry, Some(&node(gateway)))?;
    transaction.verify(&NETWORK.registry)
}

/// Changes the body of a trader's transaction, then signs it.
fn signed(change: impl FnOnce(&mut Body)) -> SignedTransaction {
    let mut body = NETWORK.body(TRADER.0, 1);
    change(&mut body);
    SignedTransaction::sign(&body, &key(TRADER.1))
}

/// A correctly signed transaction whose body is these bytes.
fn raw(body: Vec<u8>) -> SignedTransaction {
    let signature = key(TRADER.1).sign(&statement_of(&NETWORK.id, &body));
    SignedTransaction::new(body, signature)
}

/// A transaction whose only record is these bytes. They need not be CBOR.
fn with_record(record: &[u8]) -> SignedTransaction {
    let mark = "the record stands here";
    let body = codec::encode(&NETWORK.body_of(TRADER.0, 1, &[json!(mark)]));
    let record_at =
        body.windows(mark.len()).position(|window| window == mark.as_bytes()).expect("it is there");
    // The record is a byte string of 23 bytes: its head, the head of the text, the text.
    let mut changed = body[..record_at - 2].to_vec();
    changed.extend(codec::encode(&serde_bytes::Bytes::new(record)));
    changed.extend(&body[record_at + mark.len()..]);
    raw(changed)
}

fn malformed(result: Result<Verified<Transaction>, Refusal>, says: &str) {
    match result {
        Err(Refusal::Malformed(reason)) => {
            assert!(reason.contains(says), "{reason:?} does not say {says:?}")
        }
        other => panic!("{other:?}, expected malformed: {says}"),
    }
}

#[test]
fn transaction_lives_for_90_days_from_the_third_rules_on() {
    let lives = |days: u64, more: u64, rules| {
        let signed = signed(|b| b.expires = NOW.plus_millis(days * MAX_LIFETIME_MILLIS + more));
        let mut registry = Registry::clone(&NETWORK.registry);
        registry.rules = rules;
        Transaction::parse((&signed).into(), &NETWORK.id)
            .and_then(|parsed| parsed.check_rules(&registry))
            .is_ok()
    };
    assert!(lives(1, 0, RulesVersion::SECOND) && !lives(1, 1, RulesVersion::SECOND));
    for rules in [RulesVersion::THIRD, RulesVersion::LATEST] {
        assert!(lives(90, 0, rules) && !lives(90, 1, rules));
    }
}

#[test]
fn valid_transaction_is_accepted() {
    let given = signed(|_| {});
    let bytes = TransactionBytes::from(&given);
    let taken = admit(&given, 1).expect("it is honest");
    assert_eq!(taken.id, digest(Domain::Transaction, &NETWORK.id, &[&given.body]));
    assert_eq!(taken.leaf, merkle::leaf_hash(bytes.as_slice()));
    let content = codec::encode(&json!({"ISIN": "CH0012005267", "quantity": 1}));
    let records = Records { count: 1, values: 3, bytes: content.len() };
    let one = Effect::Records { record_type: None, records };
    assert_eq!((&taken.effect, taken.records(), taken.size()), (&one, 1, bytes.as_slice().len()));
    assert_eq!(taken.body().expect("it was read before"), NETWORK.body(TRADER.0, 1));
}

#[test]
fn transaction_with_a_bad_signature_is_refused() {
    let honest = signed(|_| {});
    let statement = statement_of(&NETWORK.id, &honest.body);
    let with =
        |signature| admit(&SignedTransaction { signature, ..honest.clone() }, 0).unwrap_err();
    let mismatch = Refusal::BadSignature(CryptoError::SignatureMismatch);
    assert_eq!(with(high_s(&honest.signature)), Refusal::BadSignature(CryptoError::HighS));
    assert_eq!(
        with(Signature::from_bytes([0xff; 64])),
        Refusal::BadSignature(CryptoError::SignatureEncoding)
    );
    assert_eq!(with(Signature::from_bytes([0; 64])), mismatch, "unsigned");
    assert_eq!(with(key(BROKER.1).sign(&statement)), mismatch, "another's");
    for domain in [
        Domain::Genesis,
        Domain::Block,
        Domain::Vote,
        Domain::Proposal,
        Domain::Message,
        Domain::Alive,
    ] {
        let elsewhere =
            key(TRADER.1).sign(&Statement::new(domain, &NETWORK.id, [&honest.body[..]]));
        assert_eq!(with(elsewhere), mismatch, "{domain:?}");
    }
    let foreign = key(TRADER.1).sign(&statement_of(&Hash::ZERO, &honest.body));
    assert_eq!(with(foreign), mismatch, "signed for another network");
    assert_eq!(with(high_s(&honest.signature)).kind(), "high-s-signature");
}

#[test]
fn transaction_of_another_network_or_time_is_refused() {
    let theirs = Hash::from_bytes([3; 32]);
    let refusal = |given: SignedTransaction| admit(&given, 0).unwrap_err();
    assert_eq!(
        refusal(signed(|b| b.network = theirs)),
        Refusal::WrongNetwork { theirs, ours: NETWORK.id }
    );
    let expires = NOW.minus_millis(1);
    let old = signed(|b| (b.created, b.expires) = (NOW.minus_millis(9), expires));
    assert_eq!(refusal(old), Refusal::Expired { expires, now: NOW });
    let created = NOW.plus_millis(CLOCK_WINDOW_MILLIS + 1);
    let early = signed(|b| (b.created, b.expires) = (created, created.plus_millis(1)));
    assert_eq!(refusal(early), Refusal::FarFuture { created, now: NOW });
    malformed(admit(&signed(|b| b.expires = b.created), 0), "expires before");
    malformed(admit(&signed(|b| b.expires = b.created.minus_millis(1)), 0), "expires before");
    malformed(
        admit(&signed(|b| b.expires = NOW.plus_millis(LONGEST_LIFETIME_MILLIS + 1)), 0),
        "longer than 90 days",
    );
    // The limits themselves are accepted.
    assert!(admit(&signed(|b| (b.created, b.expires) = (NOW.minus_millis(1), NOW)), 0).is_ok());
    assert!(admit(&signed(|b| b.expires = NOW.plus_millis(LONGEST_LIFETIME_MILLIS)), 0).is_ok());
    let created = NOW.plus_millis(CLOCK_WINDOW_MILLIS);
    assert!(
        admit(&signed(|b| (b.created, b.expires) = (created, created.plus_millis(1))), 0).is_ok()
    );
}

#[test]
fn transaction_with_the_largest_timestamp_is_refused() {
    let last = Timestamp::from_millis(u64::MAX);
    let at_the_end = signed(|b| (b.created, b.expires) = (last.minus_millis(1), last));
    assert_eq!(admit(&at_the_end, 0).unwrap_err().kind(), "far-future-transaction");
    malformed(admit(&signed(|b| (b.created, b.expires) = (last, last)), 0), "expires before");
    malformed(admit(&signed(|b| b.expires = last), 0), "longer than");
    let transaction =
        Transaction::parse(TransactionBytes::from(&at_the_end), &NETWORK.id).expect("well-formed");
    assert_eq!(transaction.check_time(last), Ok(()));
    assert!(transaction.check_time(Timestamp::default()).is_err());
}

#[test]
fn author_needs_role_and_gateway() {
    let by = |(who, seed): (&str, u8), gateway| {
        admit(&SignedTransaction::sign(&NETWORK.body(who, 1), &key(seed)), gateway).map(|_| ())
    };
    assert_eq!(by(STRANGER, 0), Err(Refusal::UnknownAuthor(identity(STRANGER.0))));
    let node_as_author = by(("node0@Org01", 1), 0);
    assert_eq!(node_as_author, Err(Refusal::NodeAuthor(node(0))), "nodes keep no records");
    assert_eq!(
        by(AUDITOR, 0),
        Err(Refusal::NotPermitted { author: identity(AUDITOR.0), role: Role::Submitter })
    );
    let allowed = "node0@Org01, node1@Org02".to_owned();
    let author = identity(TRADER.0);
    let gateway = node(2);
    assert_eq!(by(TRADER, 2), Err(Refusal::GatewayNotPermitted { author, gateway, allowed }));
    assert_eq!(by(BROKER, 2), Ok(()));
    let unsent =
        Transaction::parse(TransactionBytes::from(&NETWORK.signed(TRADER, 1)), &NETWORK.id)
            .unwrap();
    assert_eq!(unsent.authorise(&NETWORK.registry, None), Ok(()), "gossiped, it has no gateway");
}

#[test]
fn change_that_may_repair_a_gateway_is_accepted_by_any_node() {
    let mut registry = Registry::clone(&NETWORK.registry);
    let admin = registry.users[&identity(ADMIN.0)].clone();
    registry.put(Entry::User(User {
        roles: [Role::Submitter, Role::NodeInvoker, Role::UserInvoker].into(),
        ..admin
    }));
    let takes = |registry: &Registry, operation| {
        let body = Body { operation, ..NETWORK.body(ADMIN.0, 1) };
        let sent = TransactionBytes::from(&SignedTransaction::sign(&body, &key(ADMIN.1)));
        let sent = Transaction::parse(sent, &NETWORK.id).unwrap();
        (0..4)
            .map(|gateway| sent.authorise(registry, Some(&node(gateway))).is_ok())
            .collect::<Vec<_>>()
    };
    let node = node(0);
    let public_key = Some(key(50).public_key());
    let another_key = ChangeNode {
        node,
        revision: 0,
        public_key,
        former_key: None,
        roles: None,
        address: None,
        standing: None,
    };
    let another_key = Operation::Change(Change::ChangeNode(another_key).into());
    assert_eq!(takes(&registry, another_key.clone()), [true; 4], "it may be the only gateway");
    let gateways = ChangeUser {
        user: identity(ADMIN.0),
        revision: 0,
        public_key: None,
        roles: None,
        gateways: Some([self::node(0)].into()),
        standing: None,
    };
    let gateways = Operation::Change(Change::ChangeUser(gateways).into());
    assert_eq!(takes(&registry, gateways), [true; 4], "the user may have none that works");
    assert_eq!(takes(&registry, NETWORK.body(ADMIN.0, 1).operation), [true, false, false, false]);
    let suspended = registry.nodes[&self::node(0)].clone();
    registry.put(Entry::Node(Node { standing: MemberStatus::Suspended, ..suspended }));
    assert_eq!(
        takes(&registry, another_key),
        [false, true, true, true],
        "nobody hears of it through that one"
    );
}

#[test]
fn user_without_active_gateway_may_use_any_node() {
    let suspended = |nodes: &[u8]| {
        let mut registry = Registry::clone(&NETWORK.registry);
        for node in nodes {
            let before = registry.nodes[&self::node(*node)].clone();
            registry.put(Entry::Node(Node { standing: MemberStatus::Suspended, ..before }));
        }
        registry
    };
    let sent = Transaction::parse(TransactionBytes::from(&NETWORK.signed(TRADER, 1)), &NETWORK.id)
        .unwrap();
    let by = |registry: &Registry, gateway| sent.authorise(registry, Some(&node(gateway)));
    let one_left = suspended(&[0]);
    assert_eq!([1, 0, 2].map(|gateway| by(&one_left, gateway).is_ok()), [true, false, false]);
    let none_left = suspended(&[0, 1]);
    assert_eq!([2, 3].map(|gateway| by(&none_left, gateway)), [Ok(()), Ok(())]);
    let allowed = "any node in good standing".to_owned();
    let author = identity(TRADER.0);
    let gateway = node(0);
    assert_eq!(by(&none_left, 0), Err(Refusal::GatewayNotPermitted { author, gateway, allowed }));
    assert_eq!(sent.check_has_gateway(&none_left), Ok(()));
    // A user who never had a gateway may not use any node.
    let mut never_had = none_left;
    let trader = never_had.users[&identity(TRADER.0)].clone();
    never_had.put(Entry::User(User { gateways: [].into(), ..trader }));
    assert!((0..4).all(|gateway| by(&never_had, gateway).is_err()));
    assert!(matches!(sent.check_has_gateway(&never_had), Err(Refusal::GatewayNotPermitted { .. })));
    // The exception: the organisation has not enrolled its first node yet.
    never_had.take(&EntryKey::Node(node(0)));
    assert_eq!(
        [0, 1, 2, 3].map(|gateway| by(&never_had, gateway).is_ok()),
        [false, false, true, true]
    );
    assert_eq!(sent.check_has_gateway(&never_had), Ok(()));
}

#[test]
fn replacement_of_a_ca_is_accepted_by_any_gateway() {
    let change = |change: Change| {
        let body = Body { operation: Operation::Change(change.into()), ..NETWORK.body(ADMIN.0, 1) };
        let signed = SignedTransaction::sign(&body, &key(ADMIN.1));
        let transaction = Transaction::parse((&signed).into(), &NETWORK.id).expect("well-formed");
        [0, 2].map(|gateway| transaction.authorise(&NETWORK.registry, Some(&node(gateway))).is_ok())
    };
    let organisation = identity(ADMIN.0).organisation;
    let ca = Some("another".to_owned());
    let another = ChangeOrganisation { organisation: organisation.clone(), revision: 0, ca };
    assert_eq!(
        change(Change::ChangeOrganisation(another)),
        [true, true],
        "its own nodes may not believe it any more"
    );
    assert_eq!(
        change(Change::RemoveOrganisation(RemoveOrganisation { organisation, revision: 0 })),
        [true, false]
    );
}

#[test]
fn transaction_size_is_limited() {
    let of = |records: &[serde_json::Value]| {
        admit(&SignedTransaction::sign(&NETWORK.body_of(TRADER.0, 1, records), &key(TRADER.1)), 0)
    };
    let text = |length| json!("x".repeat(length));
    let limit = |refused: Result<Verified<Transaction>, Refusal>| match refused {
        Err(Refusal::Oversized { limit, .. }) => limit,
        other => panic!("{:?}", other.map(|t| t.size())),
    };
    assert!(of(&[text(65_000)]).is_ok());
    assert_eq!(limit(of(&[text(MAX_TRANSACTION_BYTES)])), MAX_TRANSACTION_BYTES);
    assert!(of(&[text(65_000), text(65_000)]).is_ok(), "the larger bound is that of many records");
    assert_eq!(
        limit(of(&[text(MAX_BULK_TRANSACTION_BYTES / 2), text(MAX_BULK_TRANSACTION_BYTES / 2)])),
        1 << 20
    );
    assert!(of(&vec![json!(1); MAX_RECORDS]).is_ok());
    malformed(of(&vec![json!(1); MAX_RECORDS + 1]), "more than 10000 records");
    malformed(of(&[]), "no record");
}

#[test]
fn records_that_are_not_json_are_refused() {
    assert!(admit(&with_record(&[0x01]), 0).is_ok());
    let cases: [(&[u8], &str); 9] = [
        (&[], "middle of a value"),
        (&[0xf9, 0x7e, 0x00], "not finite"),
        (&[0xfb, 0x7f, 0xf0, 0, 0, 0, 0, 0, 0], "not finite"),
        (&[0xa2, 0x61, 0x61, 0x01, 0x61, 0x61, 0x02], "repeated map key"),
        (&[0xa1, 0x01, 0x01], "not text"),
        (&[0x41, 0x00], "byte string"),
        (&[0x01, 0x01], "after the end"),
        (&[0xc1, 0x01], "a tag"),
        (&[0x9f, 0xff], "indefinite"),
    ];
    for (record, says) in cases {
        malformed(admit(&with_record(record), 0), says);
    }
    let deep = [vec![0x81; 40], vec![0x00]].concat();
    malformed(admit(&with_record(&deep), 0), "nested deeper");
    let truncated = [0x9b, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff];
    malformed(admit(&with_record(&truncated), 0), "middle of a value");
}

#[test]
fn body_of_another_shape_is_refused() {
    malformed(admit(&raw(vec![]), 0), "middle of a value");
    malformed(admit(&raw(codec::encode(&json!({"network": 1}))), 0), "expected shape");
    let mut with_more = serde_json::to_value(NETWORK.body(TRADER.0, 1)).unwrap();
    with_more["more"] = json!(1);
    malformed(admit(&raw(codec::encode(&with_more)), 0), "expected shape");
    malformed(admit_bytes(TransactionBytes::from(vec![0xff; 100]), 0), "");
    let unknown = json!({"x".repeat(60_000): 1});
    match admit(&raw(codec::encode(&unknown)), 0) {
        Err(Refusal::Malformed(reason)) => {
            assert!(reason.len() < 300, "a refusal does not quote a whole body")
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn endorsements_are_checked() {
    let endorsed = |endorsers: &[(&str, u8)]| {
        let mut given = NETWORK.signed(TRADER, 1);
        endorsers.iter().for_each(|(who, seed)| NETWORK.endorse(&mut given, who, *seed));
        admit(&given, 0)
    };
    let taken = endorsed(&[ADMIN, ("node3@Org04", 4), TRADER]).expect("all are enrolled");
    assert_eq!(taken.endorsements.len(), 3);
    let reason = |refused: Result<Verified<Transaction>, Refusal>| match refused {
        Err(Refusal::BadEndorsement { endorser, reason }) => (endorser, reason),
        other => panic!("{other:?}"),
    };
    assert_eq!(
        reason(endorsed(&[STRANGER])),
        (identity(STRANGER.0), "not enrolled, or not in good standing".to_owned())
    );
    let (endorser, why) = reason(endorsed(&[ADMIN, (BROKER.0, ADMIN.1)]));
    assert_eq!(endorser, identity(BROKER.0));
    assert_eq!(why, CryptoError::SignatureMismatch.to_string());
    malformed(endorsed(&[ADMIN, BROKER, ADMIN]), "endorses it twice");
    malformed(endorsed(&[STRANGER; MAX_ENDORSEMENTS + 1]), "more than 256 endorsements");
    // The first version of the rules allows fewer.
    let mut many = NETWORK.signed(TRADER, 1);
    (0..65).for_each(|at| NETWORK.endorse(&mut many, &format!("clerk{at}@Org01"), TRADER.1));
    let many = Transaction::parse(TransactionBytes::from(&many), &NETWORK.id).expect("well formed");
    let refused = many.authorise(&Network::under(RulesVersion::FIRST).registry, None).unwrap_err();
    assert!(refused.to_string().contains("more than 64 endorsements"), "{refused}");
    for rules in [RulesVersion::SECOND, RulesVersion::LATEST] {
        assert_eq!(many.authorise(&Network::under(rules).registry, None), Ok(()));
    }
    let mut high = NETWORK.signed(TRADER, 1);
    NETWORK.endorse(&mut high, ADMIN.0, ADMIN.1);
    high.endorsements[0].signature = high_s(&high.endorsements[0].signature);
    assert_eq!(reason(admit(&high, 0)).1, CryptoError::HighS.to_string());
}

/// The first release took a body that names its operation by the number, and ledgers may hold such
/// bodies.
#[test]
fn operations_keep_their_numbers() {
    let change = ChangeUser {
        user: identity(TRADER.0),
        revision: 0,
        public_key: None,
        roles: None,
        gateways: None,
        standing: Some(MemberStatus::Suspended),
    };
    let body = Body {
        operation: Operation::Change(Change::ChangeUser(change).into()),
        ..NETWORK.body(TRADER.0, 1)
    };
    let bytes = codec::encode(&body);
    let written = codec::encode(&"change");
    let at = bytes.windows(written.len()).position(|part| part == written).expect("its name");
    let numbered = raw([&bytes[..at], &[2], &bytes[at + written.len()..]].concat());
    let parsed = Transaction::parse(TransactionBytes::from(&numbered), &NETWORK.id).unwrap();
    assert_eq!(parsed.body().unwrap().operation, body.operation);
}

#[test]
fn transient_refusals_are_those_that_may_pass_later() {
    let author = identity(TRADER.0);
    let now = NOW;
    assert!(Refusal::MempoolFull("").is_transient());
    assert!(Refusal::UserShareFull(author.clone()).is_transient());
    assert!(Refusal::FarFuture { created: NOW, now }.is_transient());
    assert!(!Refusal::Expired { expires: NOW, now }.is_transient());
    assert!(!Refusal::UnknownAuthor(author).is_transient());
    assert!(!Refusal::AlreadyCommitted.is_transient());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(600))]

    /// A changed transaction is always refused. The envelope has only one encoding, and the body is
    /// signed.
    #[test]
    fn transaction_with_any_changed_byte_is_refused(at in any::<prop::sample::Index>(), flip in 1u8.., cut in any::<bool>(), endorsed in any::<bool>()) {
        let mut honest = NETWORK.signed(TRADER, 1);
        if endorsed {
            NETWORK.endorse(&mut honest, ADMIN.0, ADMIN.1);
        }
        let mut bytes = codec::encode(&honest);
        let at = at.index(bytes.len());
        if cut { bytes.truncate(at) } else { bytes[at] ^= flip }
        prop_assert!(admit_bytes(bytes.into(), 0).is_err());
    }

    /// Random bytes are refused without a panic.
    #[test]
    fn random_bytes_cause_no_panic(bytes in prop::collection::vec(any::<u8>(), 0..300)) {
        prop_assert!(admit_bytes(bytes.clone().into(), 0).is_err());
        prop_assert!(admit(&raw(bytes.clone()), 0).is_err());
        let _ = admit(&with_record(&bytes), 0);
    }

    #[test]
    fn records_survive_encoding(numbers in prop::collection::vec(any::<i64>(), 1..20), text in ".{0,40}") {
        let records: Vec<_> = numbers.iter().map(|n| json!({
            "n": n,
            text.clone(): [n, null, 0.5],
        })).collect();
        let given = SignedTransaction::sign(&NETWORK.body_of(TRADER.0, 1, &records), &key(TRADER.1));
        let shown = serde_json::to_value(admit(&given, 0).unwrap().body().unwrap()).unwrap();
        prop_assert_eq!(&shown["operation"]["record"]["contents"], &serde_json::Value::from(records));
    }
}
