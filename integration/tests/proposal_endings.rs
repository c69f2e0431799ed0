//! How proposals end at real nodes, and who learns what of them. All goes through the API.

use std::fs;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_integration::{
    Answer, Author, CBOR, Cluster, Mode,
    commands::{agree, done},
    now, until,
};
use minidlt_protocol::{
    codec,
    private::{Attachment, PrivateContent, PrivateRecord, WithContent},
    proposals::{Note, NoteKind},
    registry::Role,
    transaction::{Body, Content, Operation, id_of},
    types::Hash,
};
use openssl::sha::sha256;
use serde_json::{Value, json};

use crate::private::is_somewhere;

const SELLER: &str = "trader";
/// At node 2.
const BUYER: &str = "admin-Org03";
const PDF: &str = "%PDF the terms of delivery";

struct Office(Cluster);

impl Office {
    fn start() -> Self {
        let mut cluster = Cluster::init(4, Mode::Bft);
        let buyer = json!({"organisation": "Org03", "role": "admin"});
        let types = json!({
            "order": {"schema": true, "policy": buyer},
            "lot": {"schema": true, "keyed": {"key": ["lot"], "amend": buyer}},
        });
        cluster.change_genesis(|genesis| {
            genesis.record_types = serde_json::from_value(types).expect("types");
            genesis.users.iter_mut().for_each(|user| user.roles.extend([Role::Submitter]));
        });
        cluster.start_all();
        Self(cluster)
    }

    fn file(&self, name: &str, bytes: impl AsRef<[u8]>) -> String {
        let path = self.0.directory.path().join(name);
        fs::write(&path, bytes).expect("written");
        path.display().to_string()
    }

    fn propose(&self, node: usize, user: &str, bytes: &[u8]) -> Answer {
        let body = format!("@{}", self.file("proposal.cbor", bytes));
        self.0.ask(
            node,
            user,
            "/v1/proposals",
            &["--header", &format!("content-type: {CBOR}"), "--data-binary", &body],
        )
    }

    /// Has the seller propose an order with a file to the buyer alone. Returns its id and its body.
    fn private_order(&self, number: u8) -> (Hash, Body) {
        let author = Author::of(&self.0, SELLER);
        let sha256 = Hash::from_bytes(sha256(PDF.as_bytes()));
        let content = PrivateContent::new(
            author.identity.clone(),
            [number; 32],
            Content::from_json(&json!({"kg": number})),
        )
        .with_attachments(vec![Attachment {
            name: "terms.pdf".into(),
            bytes: PDF.len() as u64,
            sha256,
        }]);
        let holders = ["Org01", "Org03"].map(|name| name.parse().expect("a name"));
        let private = PrivateRecord::new(content.root().expect("a root"), holders.into());
        let operation = Operation::Private(
            PrivateRecord { record_type: "order".parse().ok(), ..private }.into(),
        );
        let body = Body { operation, ..author.body(number.into(), &Value::Null) };
        let id = id_of(&body.network, &codec::encode(&body));
        let whole = codec::encode(&WithContent {
            transaction: author.sign(&body).into(),
            content: content.into(),
        });
        assert_eq!(self.propose(1, "admin-Org02", &whole).problem(), "gateway-no-holder");
        assert_eq!(self.propose(0, SELLER, &whole).problem(), "attachment-missing");
        let upload = ["--upload-file", &self.file("terms.pdf", PDF)];
        assert_eq!(
            self.0
                .ask(0, SELLER, &format!("/v1/transactions/{id}/attachments/terms.pdf"), &upload)
                .status,
            204
        );
        assert_eq!(self.propose(0, SELLER, &whole).json()["waits_for"], "an admin of Org03");
        until("the buyer has it", || self.terms(&id).body == PDF);
        (id, body)
    }

    fn terms(&self, id: &Hash) -> Answer {
        self.0.ask(2, BUYER, &format!("/v1/proposals/{id}/attachments/terms.pdf"), &[])
    }

    fn say(&self, (node, user): (usize, &str), id: &Hash, kind: NoteKind, text: &str) -> Answer {
        let Author { identity, network, key } = Author::of(&self.0, user);
        let replacement = (kind == NoteKind::Replace).then(|| text.parse().expect("an id"));
        let note = Note { created: now(), by: identity, kind, text: text.into(), replacement };
        let signature = STANDARD.encode(key.sign(&note.statement(&network, id)).as_bytes());
        let body = json!({"note": note, "signature": signature}).to_string();
        self.0.ask(node, user, &format!("/v1/proposals/{id}/notes"), &["--json", &body])
    }

    fn seen(&self, (node, user): (usize, &str), id: &Hash) -> Value {
        self.0.ask(node, user, &format!("/v1/proposals/{id}?ended=true"), &[]).json()
    }

    /// Waits until both sides are told.
    fn ends(&self, id: &Hash, outcome: &str, reason: &str) {
        for side in [(0, "admin"), (2, BUYER)] {
            until(&format!("it is {outcome} at node {}", side.0), || {
                self.seen(side, id)["ended"]["outcome"] == outcome
            });
            let said = self.seen(side, id)["ended"]["reason"].to_string();
            assert!(said.contains(reason), "{said}");
        }
    }

    fn files_at(&self, node: usize) -> usize {
        fs::read_dir(self.0.node(node).join("data/private.attachments"))
            .expect("a directory")
            .count()
    }
}

#[test]
#[ignore = "full"]
fn proposed_document_is_read_before_it_is_signed() {
    let office = Office::start();
    let author = Author::of(&office.0, SELLER);
    let [(signed, body), (withdrawn, _)] = [1, 2].map(|number| {
        let sha256 = Hash::from_bytes(sha256(PDF.as_bytes()));
        let documents =
            vec![Attachment { name: "terms.pdf".into(), bytes: PDF.len() as u64, sha256 }];
        let contents = vec![Content::from_json(&json!({"kg": number}))];
        let operation =
            Operation::Record { record_type: "order".parse().ok(), contents, documents };
        let body = Body { operation, ..author.body(number, &Value::Null) };
        let id = id_of(&body.network, &codec::encode(&body));
        assert_eq!(office.propose(0, SELLER, &author.sign(&body)).problem(), "attachment-missing");
        let upload = ["--upload-file", &office.file("terms.pdf", PDF)];
        assert_eq!(
            office
                .0
                .ask(0, SELLER, &format!("/v1/transactions/{id}/attachments/terms.pdf"), &upload)
                .status,
            204
        );
        assert_eq!(
            office.propose(0, SELLER, &author.sign(&body)).json()["waits_for"],
            "an admin of Org03"
        );
        until("the buyer has it", || office.terms(&id).body == PDF);
        (id, body)
    });
    assert_eq!(
        office.propose(2, BUYER, &author.sign_with(&body, [&Author::of(&office.0, BUYER)])).status,
        202
    );
    office.ends(&signed, "committed", "committed in block");
    done(&office.0, SELLER, &["proposals", "withdraw", &withdrawn.to_string()]);
    until("only the committed one has a file", || (0..4).all(|node| office.files_at(node) == 1));
    let file = format!("/v1/transactions/{signed}/attachments/terms.pdf");
    assert_eq!(office.0.ask(3, "admin-Org04", &file, &[]).body, PDF);
}

#[test]
#[ignore = "full"]
fn private_proposal_is_with_its_holders_and_destroyed_if_it_fails() {
    let mut office = Office::start();
    let [(signed, body), (withdrawn, _), (misfit, _)] =
        [1, 2, 3].map(|number| office.private_order(number));
    assert_eq!(office.seen((2, BUYER), &signed)["content"]["record"], json!({"kg": 1}));
    for (node, outsider) in [(2, "admin-Org04"), (3, "admin-Org04"), (3, BUYER)] {
        let listed = office.0.ask(node, outsider, "/v1/proposals?partial=true", &[]).json();
        assert_eq!((&listed["changes"], &listed["proposals"]), (&json!(0), &json!([])));
        assert_eq!(
            office.0.ask(node, outsider, &format!("/v1/proposals/{signed}"), &[]).status,
            404
        );
    }

    // The proposals are still there, and their contents are not.
    office.0.kill_node(2);
    office.0.lose_private_records(2);
    office.0.start_node(2);
    office.0.wait_ready(2);
    until("the buyer has them again", || {
        [signed, withdrawn, misfit].iter().all(|id| office.terms(id).body == PDF)
    });

    let endorsed = Author::of(&office.0, SELLER).sign_with(&body, [&Author::of(&office.0, BUYER)]);
    assert_eq!(office.propose(2, BUYER, &endorsed).status, 202);
    office.ends(&signed, "committed", "committed in block");
    done(&office.0, SELLER, &["proposals", "withdraw", &withdrawn.to_string()]);
    office.ends(&withdrawn, "withdrawn", "withdrawn by Org01");
    let stricter =
        office.file("order.json", json!({"properties": {"kg": {"maximum": 2}}}).to_string());
    agree(
        &office.0,
        0,
        &["record-type", "set", "order", "--schema", &stricter],
        "admin",
        &["admin-Org02", BUYER],
    );
    office.ends(&misfit, "failed", "its record type has changed");

    until("only the committed one has a file", || {
        [0, 1, 2, 3].map(|node| office.files_at(node)) == [1, 0, 1, 0]
    });
    for id in [withdrawn, misfit] {
        assert!(office.seen((2, BUYER), &id).get("content").is_none());
    }
    assert!(
        ![misfit.as_bytes().as_slice(), misfit.to_string().as_bytes()]
            .iter()
            .any(|id| is_somewhere(&office.0.node(3), id))
    );
    let file = format!("/v1/transactions/{signed}/attachments/terms.pdf");
    assert_eq!(office.0.ask(2, BUYER, &file, &[]).body, PDF);
}

#[test]
#[ignore = "full"]
fn both_sides_are_told_why_a_proposal_ends_and_only_they_get_remarks() {
    let office = Office::start();
    let seller = Author::of(&office.0, SELLER);
    let buyer = Author::of(&office.0, BUYER);
    let propose = |body: Body| {
        let id: Hash = serde_json::from_value(
            office.propose(0, SELLER, &seller.sign(&body)).json()["id"].clone(),
        )
        .expect("an id");
        until("all have it", || {
            [1, 2, 3].iter().all(|node| office.seen((*node, "admin"), &id)["id"] == json!(id))
        });
        (id, body)
    };
    done(
        &office.0,
        SELLER,
        &["submit", &office.file("lot.json", r#"{"lot": "L-1"}"#), "--type", "lot", "--wait"],
    );
    let amendment = |kg: u64| {
        let edit = json!({
            "type": "lot",
            "replaces": 1,
            "before": {"lot": "L-1"},
            "content": {"lot": "L-1", "kg": kg},
        });
        propose(seller.body_of(kg, &json!({"revise": [edit]})))
    };
    let order = |nonce| {
        propose(
            seller.body_of(nonce, &json!({"record": {"type": "order", "contents": [{"kg": 1}]}})),
        )
    };
    let (_, winner) = amendment(1);
    let (stale, _) = amendment(2);
    let (declined, _) = order(3);
    let (orphan, _) = order(4);

    assert_eq!(
        office.say((1, "admin-Org02"), &declined, NoteKind::Decline, "mine").problem(),
        "bad-note"
    );
    assert_eq!(
        office.say((2, BUYER), &declined, NoteKind::Remark, "between ourselves").status,
        200
    );
    assert_eq!(office.say((2, BUYER), &declined, NoteKind::Decline, "too late").status, 200);
    office.ends(&declined, "declined", "declined by admin-Org03@Org03");
    let notes = |side| office.seen(side, &declined)["notes"].as_array().map_or(0, Vec::len);
    until("the fourth knows of the decline", || notes((3, "admin-Org04")) == 1);
    assert_eq!([(0, SELLER), (0, "admin-Org04")].map(notes), [2, 1]);
    assert!(!is_somewhere(&office.0.node(3), b"between ourselves"));

    office.propose(2, BUYER, &seller.sign_with(&winner, [&buyer]));
    office.ends(&stale, "failed", "it has revision 2, and this is made from revision 1");
    done(&office.0, "admin", &["user", "revoke", "trader@Org01"]);
    office.ends(&orphan, "failed", "its author trader@Org01 is revoked");
    let counts = office.0.ask(2, BUYER, "/v1/proposals", &[]).json()["counts"].clone();
    assert_eq!(counts, json!({"asks_you": 0, "yours": 0, "others": 0, "ended": 4}));
}

#[test]
#[ignore = "full"]
fn replacement_is_shown_only_once_the_original_is_withdrawn_on_the_ledger() {
    let office = Office::start();
    let seller = Author::of(&office.0, SELLER);
    let buyer = Author::of(&office.0, BUYER);
    let seen = |id: &Hash| office.seen((2, BUYER), id);
    let propose = |kg: u64| {
        let body =
            seller.body_of(kg, &json!({"record": {"type": "order", "contents": [{"kg": kg}]}}));
        assert_eq!(office.propose(0, SELLER, &seller.sign(&body)).status, 202);
        let id = id_of(&body.network, &codec::encode(&body));
        until("the buyer has it", || seen(&id)["id"] == json!(id));
        (id, body)
    };
    let submit = |bytes: &[u8]| {
        let body = format!("@{}", office.file("transaction.cbor", bytes));
        let flags = ["--header", &format!("content-type: {CBOR}"), "--data-binary", &body];
        office.0.ask(0, SELLER, "/v1/transactions", &flags)
    };
    let withdraw = |id: &Hash| {
        let withdrawal =
            json!({"withdraw": {"proposal": id, "user": seller.identity, "replaced": true}});
        let body = seller.body_of(9, &withdrawal);
        if submit(&seller.sign(&body)).status < 300 {
            let path = format!("/v1/transactions/{}", id_of(&body.network, &codec::encode(&body)));
            until("the withdrawal is decided", || {
                office.0.ask(0, SELLER, &path, &[]).json()["status"] != "pending"
            });
            office.0.wait_agreed();
        }
    };
    // The author names a replacement, and withdraws nothing.
    let [committed, withdrawn] = [1, 3].map(|kg| {
        let (old, body) = propose(kg);
        let (new, _) = propose(kg + 1);
        assert_eq!(office.say((2, SELLER), &old, NoteKind::Replace, &new.to_string()).status, 200);
        assert_eq!([&seen(&new)["replaces"], &seen(&old)["notes"]], [&Value::Null; 2]);
        office.ends(&old, "replaced", "a copy can be committed");
        (old, new, seller.sign_with(&body, [&buyer]))
    });

    let (old, new, copy) = committed;
    submit(&copy);
    office.ends(&old, "committed", "committed in block");
    withdraw(&old);
    assert_eq!(seen(&new)["replaces"], Value::Null);

    let (old, new, copy) = withdrawn;
    withdraw(&old);
    office.ends(&old, "replaced", "replaced by");
    assert_eq!(seen(&old)["ended"]["reason"], format!("replaced by proposal {new}"));
    assert_eq!(seen(&new)["replaces"], json!(old));
    assert_eq!(submit(&copy).problem(), "signature-withdrawn");
}
