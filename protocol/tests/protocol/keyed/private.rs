//! Private records with a key: what holders check, what blocks ask for, and what execution decides.

use std::collections::BTreeMap;

use minidlt_protocol::{
    codec,
    keyed::{Moment, Revisions as _},
    private::{
        Attachment, ContentId, CustodyChange, PrivateContent, PrivateEdit, PrivateRecord, Purge,
        Share,
    },
    registry::{Policy, Role},
    state::StateError,
    tagged::{Contents, Holdings, HoldingsError, Location, RecordView, Scope, TagTable},
    transaction::{Content, Operation, Transaction},
    types::{Hash, Name, RulesVersion},
};
use serde_json::{Value, json};

use super::{FARM, shipment, stocked_by};
use crate::common::{
    ADMINS, BROKER, NOW, TRADER,
    food::{Food, Signer, id},
    identity, name,
};

const PEERS: [Signer; 2] = [("node0@Org01", 1), ("node1@Org02", 2)];

/// A chain, and the contents that Org01 and Org02 hold.
struct Holders {
    food: Food,
    contents: BTreeMap<Hash, PrivateContent>,
}

impl Contents for Holders {
    fn content(&self, id: &ContentId) -> Result<Option<PrivateContent>, StateError> {
        Ok(self.contents.get(&id.root).cloned())
    }

    /// Records whose holders are given need no index.
    fn locate(&self, _: &Name, _: &str) -> Result<Vec<Location>, HoldingsError> {
        Err(StateError("there is no index".into()).into())
    }
}

fn scope(record_type: &str) -> Scope {
    Scope { record_type: name(record_type), holders: vec![name("Org01"), name("Org02")] }
}

impl Holders {
    /// With secrets for lots and shipments.
    fn new() -> Self {
        Self::by(RulesVersion::LATEST)
    }

    fn by(rules: RulesVersion) -> Self {
        let mut holders = Self { food: stocked_by(rules), contents: BTreeMap::new() };
        let secrets = ["lot", "shipment", "lot"]
            .map(|of| holders.record(of, PrivateEdit::Secret, &json!({"secret": true})));
        assert_eq!(
            holders.commit(&secrets).1,
            ["ok", "ok", "these holders have a secret for this type already"]
        );
        holders
    }

    fn record(&mut self, record_type: &str, keyed: PrivateEdit, record: &Value) -> PrivateRecord {
        let seed = [self.contents.len() as u8; 32];
        let content = PrivateContent::new(identity(TRADER.0), seed, Content::from_json(record));
        let root = content.root().unwrap();
        let Scope { record_type, holders } = scope(record_type);
        self.contents.insert(root, content);
        PrivateRecord {
            record_type: Some(record_type),
            keyed: Some(keyed),
            ..PrivateRecord::new(root, holders)
        }
    }

    fn tag(&self, record_type: &str, named: &str) -> Hash {
        let ledger = &self.food.ledger;
        let own = name("Org01");
        let holdings = Holdings::new(&ledger.state, self, &own, &ledger.registry);
        holdings.tag(&scope(record_type), &id(record_type, named)).unwrap().unwrap()
    }

    /// Why a holder does not endorse it, or `ok`.
    fn held(&self, record: &PrivateRecord) -> String {
        let ledger = &self.food.ledger;
        let content = &self.contents[&record.root];
        let own = name("Org01");
        match Holdings::new(&ledger.state, self, &own, &ledger.registry).check(
            &[],
            &[(record, content)],
            &own,
            &(Default::default()..=Default::default()),
        ) {
            Ok(()) => "ok".into(),
            Err(HoldingsError::Refused(refused)) => refused.to_string(),
            Err(HoldingsError::State(error)) => panic!("{error}"),
        }
    }

    fn commit(&mut self, records: &[PrivateRecord]) -> (Vec<Hash>, Vec<String>) {
        let operations =
            records.iter().map(|record| Operation::Private(record.clone().into())).collect();
        self.block(&[TRADER, PEERS[0], PEERS[1], BROKER], operations)
    }

    fn custody(&mut self, change: CustodyChange) -> String {
        let signers = [ADMINS[0], ADMINS[1], PEERS[0], PEERS[1], ("node2@Org03", 3)];
        self.block(&signers, vec![Operation::Custody(change.into())]).1.remove(0)
    }

    fn block(
        &mut self,
        signers: &[Signer],
        operations: Vec<Operation>,
    ) -> (Vec<Hash>, Vec<String>) {
        let food = &mut self.food;
        let all: Vec<_> = operations
            .into_iter()
            .map(|one| food.network.shared(&food.sign(signers, one)))
            .collect();
        (all.iter().map(|one| one.id).collect(), food.block_of(&all))
    }
}

#[test]
fn private_key_is_taken_once_and_a_purge_ends_its_record() {
    let mut holders = Holders::new();
    let tag = holders.tag("lot", "P-1@Org01");
    // By Python's hashlib and hmac, as protocol/docs/records.md has it.
    assert_eq!(tag.to_string(), "b634c2c15711aa149045c4067eabd7108068cbc4530614c516bd979b6ec17f9b");
    assert_ne!(tag, holders.tag("lot", "P-1@Org02"));
    let scopes =
        |of, holder| Scope::all(&holders.food.ledger.state, &name(of), &name(holder)).unwrap();
    assert_eq!(
        [scopes("lot", "Org02"), scopes("lot", "Org03"), scopes("lo", "Org02")],
        [vec![scope("lot")], vec![], vec![]]
    );
    let weighing = |holders: &mut Holders, keyed, kg: u64| {
        holders.record("lot", keyed, &json!({"number": "P-1", "kg": kg}))
    };
    let race = [1, 2].map(|kg| weighing(&mut holders, PrivateEdit::Create { tag }, kg));
    let (ids, said) = holders.commit(&race);
    assert!(
        said[0] == "ok" && said[1].starts_with("the private record: the key is taken"),
        "{said:?}"
    );
    let mut moments = vec![holders.food.now()];
    for replaces in 1..12 {
        let race = [0, 100].map(|more| {
            weighing(&mut holders, PrivateEdit::Amend { tag, replaces }, replaces + 1 + more)
        });
        assert_eq!(race.each_ref().map(|one| holders.held(one)), ["ok", "ok"]);
        let said = holders.commit(&race).1;
        assert!(
            said[0] == "ok" && said[1].contains(&format!("it has revision {}", replaces + 1)),
            "{said:?}"
        );
        moments.push(holders.food.now());
    }
    for (moment, revision) in moments.iter().zip(1..) {
        let reader = &holders.food.ledger.state;
        let registry = &holders.food.ledger.registry;
        let both = scope("lot").holders;
        let holdings = Holdings::new(reader, &holders, &both[0], registry);
        let view = RecordView {
            reader,
            registry,
            moment: *moment,
            private: Some(&holdings),
            holders: &both,
        };
        let found = view.current(&id("lot", "P-1@Org01")).unwrap().unwrap();
        assert_eq!(
            (found.revision, &found.content.to_json().unwrap()["kg"]),
            (revision, &json!(revision))
        );
    }

    let purge = |record| CustodyChange::Purge(Purge { record, holders: scope("lot").holders });
    assert_eq!(
        holders.custody(purge(ids[1])),
        "that transaction failed, so it is no private record"
    );
    assert_eq!(holders.custody(purge(ids[0])), "ok");
    let revisions =
        TagTable::at(&holders.food.ledger.state, Moment::LATEST).revisions_of(&race[0]).unwrap();
    assert_eq!((revisions.len(), revisions[0]), (12, ids[0]));
    let late = [PrivateEdit::Create { tag }, PrivateEdit::Amend { tag, replaces: 12 }]
        .map(|it| weighing(&mut holders, it, 7));
    assert_eq!(
        holders.commit(&late).1,
        ["the private record: its holders have destroyed it; its key stays taken"; 2]
    );

    let secret = TagTable::at(&holders.food.ledger.state, Moment::LATEST)
        .get(&scope("lot"), None, 1)
        .unwrap()
        .unwrap();
    let share = CustodyChange::Share(Share {
        record: secret.transaction,
        root: secret.root,
        with: name("Org03"),
    });
    for change in [share, purge(secret.transaction)] {
        assert!(holders.custody(change).ends_with("never shared or purged"));
    }

    // A holder without the secret refuses.
    holders.contents.remove(&secret.root);
    assert!(holders.held(&late[0]).starts_with("this node lacks the holders' secret"));
}

#[test]
fn private_revision_is_checked_by_holders_and_its_needs_by_blocks() {
    let mut holders = Holders::new();
    let tag = holders.tag("shipment", "2026/P-1@Org01");
    let lot_tag = holders.tag("lot", "P-9@Org01");
    let packed = shipment("P-1", &["L-1", "P-9"]);
    let creation = holders.record("shipment", PrivateEdit::Create { tag }, &packed);
    assert!(holders.held(&creation).ends_with("names lot P-9, which does not exist"));
    let private_lot =
        holders.record("lot", PrivateEdit::Create { tag: lot_tag }, &json!({"number": "P-9"}));
    holders.commit(&[private_lot]);
    assert_eq!(
        holders.held(&creation),
        "ok",
        "a public lot, and a private one of the same holders"
    );
    holders.commit(std::slice::from_ref(&creation));
    holders.food.commit(FARM, vec![holders.food.cancel("lot", "L-1@Org01")]);

    let receiver = Policy::Leaf { organisation: name("Org02"), role: Role::Submitter.into() };
    let amend = PrivateEdit::Amend { tag, replaces: 1 };
    let cancel = PrivateEdit::Cancel { tag, replaces: 1 };
    let mut revision = |keyed, fields: Value, needs: Option<&Policy>| {
        let mut content = packed.clone();
        content.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        let record =
            PrivateRecord { needs: needs.cloned(), ..holders.record("shipment", keyed, &content) };
        (holders.held(&record), record)
    };
    for (keyed, fields, expected) in [
        (amend, json!({"note": "a cancelled lot stays"}), "ok"),
        (amend, json!({"status": "received"}), "its `needs` are not"),
        (amend, json!({"status": "lost"}), "'status' cannot go from"),
        (amend, json!({"from": "Org02"}), "'from' is fixed"),
        (amend, json!({"number": "P-2"}), "its tag is not that of its key"),
        (
            amend,
            json!({"status": "received", "to": "Org03"}),
            "must be named by the record, and hold it",
        ),
        (amend, json!({}), "it changes nothing"),
        (PrivateEdit::Amend { tag, replaces: 2 }, json!({"note": 1}), "this node lacks"),
        (PrivateEdit::Create { tag: Hash::ZERO }, json!({}), "its tag is not that of its key"),
        (cancel, json!({}), "ok"),
        (cancel, json!({"note": 1}), "a cancellation repeats"),
    ] {
        let (said, _) = revision(keyed, fields.clone(), None);
        assert!(said.contains(expected), "{fields}: {said}");
    }
    let (said, received) = revision(amend, json!({"status": "received"}), Some(&receiver));
    assert_eq!(said, "ok");

    let food = &holders.food;
    let operation = |record: &PrivateRecord| Operation::Private(record.clone().into());
    let judged = |signers: &[Signer], record| {
        food.check(signers, operation(record)).map(drop).map_err(|it| it.kind())
    };
    let all = [TRADER, PEERS[0], PEERS[1], BROKER];
    assert_eq!(judged(&all, &received), Ok(()));
    assert_eq!(
        judged(&all[..3], &received),
        Err("private-not-held"),
        "stripped, it is in no block"
    );
    let others = [
        (PrivateRecord { keyed: None, ..creation.clone() }, "wrong-operation"),
        (PrivateRecord { record_type: Some(name("note")), ..creation.clone() }, "wrong-operation"),
        (
            PrivateRecord { until: Some(NOW.plus_millis(1 << 40)), ..creation.clone() },
            "malformed-transaction",
        ),
    ];
    others.iter().for_each(|(record, kind)| assert_eq!(judged(&all, record), Err(*kind)));
    let mut second = (*food.ledger.registry).clone();
    second.rules = RulesVersion::SECOND;
    let unkeyed = PrivateRecord { record_type: Some(name("note")), keyed: None, ..received };
    let parsed =
        Transaction::parse((&food.sign(&all, operation(&unkeyed))).into(), &food.network.id)
            .unwrap();
    assert_eq!(parsed.check_rules(&second).unwrap_err().kind(), "rules-too-old");
    // Earlier programs refuse these fields even as null: one more member in the map.
    let plain = codec::encode(&PrivateRecord::new(Hash::ZERO, scope("lot").holders));
    for field in [b"\x65keyed\xf6", b"\x65needs\xf6"] {
        let with_null = [&[plain[0] + 1], &plain[1..], field].concat();
        assert!(codec::decode::<PrivateRecord>(&with_null, 1 << 10).is_err());
    }
}

#[test]
fn holders_cannot_waive_a_policy_that_blocks_can_apply() {
    let mut holders = Holders::new();
    let keyed = PrivateEdit::Create { tag: holders.tag("lot", "P-1@Org01") };
    let creation =
        Operation::Private(holders.record("lot", keyed, &json!({"number": "P-1"})).into());
    let registry = std::sync::Arc::make_mut(&mut holders.food.ledger.registry);
    let buyer = Policy::Leaf { organisation: name("Org02"), role: Role::Submitter.into() };
    registry.record_types.get_mut(&name("lot")).unwrap().policy = Some(buyer);
    let judged = |signers: &[Signer]| {
        holders.food.check(signers, creation.clone()).map(drop).map_err(|it| it.kind())
    };
    assert_eq!(judged(&[TRADER, PEERS[0], PEERS[1]]), Err("private-not-held"));
    assert_eq!(judged(&[TRADER, PEERS[0], PEERS[1], BROKER]), Ok(()));
}

#[test]
fn attachments_of_a_private_step_need_the_signatures_of_an_amendment() {
    for (rules, is_refused) in
        [(RulesVersion::THIRD, false), (RulesVersion::FOURTH, true), (RulesVersion::LATEST, true)]
    {
        let mut holders = Holders::by(rules);
        let tag = holders.tag("shipment", "2026/P-1@Org01");
        let mut content = shipment("P-1", &[]);
        let creation = holders.record("shipment", PrivateEdit::Create { tag }, &content);
        holders.commit(&[creation]);
        content["status"] = json!("received");
        let step = holders.record("shipment", PrivateEdit::Amend { tag, replaces: 1 }, &content);
        let ledger = &holders.food.ledger;
        let plain = holders.contents[&step.root].clone();
        let own = name("Org02");
        let holdings = Holdings::new(&ledger.state, &holders, &own, &ledger.registry);
        let by_receiver = |content| holdings.check(&[], &[(&step, &content)], &own, &(NOW..=NOW));
        assert!(by_receiver(plain.clone()).is_ok());
        let terms = Attachment { name: "terms.txt".into(), bytes: 3, sha256: Hash::ZERO };
        assert_eq!(by_receiver(plain.with_attachments(vec![terms])).is_err(), is_refused);
    }
}
