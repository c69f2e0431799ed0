//! Private records with a key: unique among their holders, and unknown to all others.

use std::{fs, thread};

use minidlt_integration::{Author, CBOR, Cluster, Mode, commands::minidlt, until};
use minidlt_protocol::{
    codec,
    private::{PrivateContent, PrivateEdit, PrivateRecord, WithContent},
    registry::Role,
    transaction::{Body, Content, Operation},
    types::Hash,
};
use openssl::sha::sha256;
use serde_json::{Value, json};

use crate::{
    byzantine::{node::ByzantineNode, private::refusal},
    private::is_somewhere,
};

/// A user of one holder, and the other holder.
type Party = (&'static str, &'static str);

const SELLER: Party = ("trader", "Org03");
const BUYER: Party = ("admin-Org03", "Org01");
const KEY: &str = "DEAL-7731-QX";
const PRICE: &str = "39.81 for the buyer alone";

struct Market(Cluster);

impl Market {
    fn start() -> Self {
        let mut cluster = Cluster::init(4, Mode::Bft);
        let of = |field: &str, role: &str| json!({"organisation_in": field, "role": role});
        let accepted =
            json!({"from": "offered", "to": "accepted", "policy": of("/buyer", "admin")});
        let states = json!({"field": "status", "first": ["offered"], "steps": [accepted]});
        let types = json!({
            "deal": {"schema": {"required": ["price"]}, "keyed": {
                "key": ["number"],
                "common": true,
                "amend": of("/buyer", "peer"),
                "fixed": ["buyer"],
                "states": states,
            }},
            "invoice": {"schema": true, "keyed": {"key": ["number"]}},
            "memo": {"schema": true, "policy": of("/to", "admin")},
        });
        cluster.change_genesis(|genesis| {
            genesis.record_types = serde_json::from_value(types).expect("types");
            genesis.users.iter_mut().for_each(|user| user.roles.extend([Role::Submitter]));
        });
        cluster.start_all();
        Self(cluster)
    }

    fn write(&self, name: &str, text: impl ToString) {
        fs::write(self.0.directory.path().join(name), text.to_string()).expect("written");
    }

    /// Runs a command, in which `./` is the directory of the test.
    fn attempt(&self, user: &str, command: &str) -> (i32, String) {
        let here = format!("{}/", self.0.directory.path().display());
        let words: Vec<String> = command.split(' ').map(|word| word.replace("./", &here)).collect();
        minidlt(&self.0, user, &words.iter().map(String::as_str).collect::<Vec<_>>())
    }

    /// It must end with this code, and say this. Afterwards all nodes have its blocks.
    #[track_caller]
    fn run(&self, user: &str, command: &str, code: i32, part: &str) -> String {
        let (ended, said) = self.attempt(user, command);
        assert!(ended == code && said.contains(part), "{command}: {ended}, {part:?}:\n{said}");
        if said.contains("transaction ") || said.contains(" in block ") {
            self.0.wait_agreed();
        }
        said
    }

    #[track_caller]
    fn private(&self, (user, other): Party, command: &str, code: i32, part: &str) -> String {
        self.run(user, &format!("{command} --private-to {other}"), code, part)
    }

    fn history(&self, party: Party) -> Vec<Value> {
        let said = self.private(party, &format!("record history deal {KEY} --json"), 0, "");
        said.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
    }

    /// What the trader would send for a deal: its transaction, and the content.
    fn signed(&self, seed: u8, keyed: PrivateEdit, record: &Value) -> (Vec<u8>, PrivateContent) {
        let author = Author::of(&self.0, SELLER.0);
        let content =
            PrivateContent::new(author.identity.clone(), [seed; 32], Content::from_json(record));
        let holders = ["Org01", "Org03"].map(|name| name.parse().expect("a name"));
        let plain = PrivateRecord::new(content.root().expect("a root"), holders.into());
        let private =
            PrivateRecord { record_type: "deal".parse().ok(), keyed: Some(keyed), ..plain };
        let body = Body {
            operation: Operation::Private(private.into()),
            ..author.body(seed.into(), &Value::Null)
        };
        (author.sign(&body), content)
    }

    fn tag(&self, number: &str) -> Hash {
        let rows =
            json!({"holders": ["Org03"], "rows": [{"content": deal(number, "to be compared")}]})
                .to_string();
        let answer =
            self.0.ask(0, SELLER.0, "/v1/record-types/deal/compare", &["--json", &rows]).json();
        let keyed: PrivateEdit =
            serde_json::from_value(answer["rows"][0]["private"]["keyed"].clone()).expect("an edit");
        *keyed.tag().expect("a tag")
    }
}

fn deal(number: &str, price: &str) -> Value {
    json!({"number": number, "buyer": "Org03", "price": price, "status": "offered"})
}

#[test]
#[ignore = "full"]
fn only_holders_know_the_keys_of_private_records() {
    let mut market = Market::start();
    two_holders_load_one_sheet_at_once(&market);
    loser_of_a_race_is_no_record(&market);
    buyer_accepts_in_person(&market);

    // The secret comes back with the revisions.
    market.0.stop_node(2);
    market.0.lose_private_records(2);
    market.0.start_node(2);
    market.0.wait_ready(2);
    let history = format!("record history deal {KEY} --private-to Org01");
    until("the holder has all revisions again", || market.attempt(BUYER.0, &history).0 == 0);
    market.private(BUYER, &format!("record cancel deal {KEY}"), 0, "cancelled in block");
    market.private(SELLER, &format!("record set deal {KEY} price=1"), 1, "it was cancelled");

    purge_destroys_all_revisions(&market);
    others_know_nothing(&market);
    second_record_is_not_made_by_mistake(&market);
    holder_does_not_take_the_gateways_word(&mut market);
    market.0.stop_and_verify(3);
}

fn second_record_is_not_made_by_mistake(market: &Market) {
    let load = "submit ./invoice.json --type invoice";
    market.write("invoice.json", json!({"number": "0017"}));
    market.private(SELLER, load, 0, "1 new");
    market.run(BUYER.0, load, 2, "invoice 0017: it is private to Org01, Org03");
    market.write("invoice.json", json!({"number": 17}));
    market.private(SELLER, load, 2, r#""17" looks like "0017""#);
}

fn two_holders_load_one_sheet_at_once(market: &Market) {
    let sheet = [KEY, "D-2", "D-3"].map(|number| format!("{}\n", deal(number, PRICE)));
    market.write("deals.jsonl", sheet.concat());
    let load = "submit ./deals.jsonl --type deal";
    market.private(SELLER, &format!("{load} --check"), 0, "3 new, 0 unchanged, if it is submitted");
    assert_eq!(market.0.height(0), 0, "not even a secret was submitted");
    let said = thread::scope(|scope| {
        let loading = [SELLER, BUYER]
            .map(|party| scope.spawn(move || market.private(party, load, 0, " new, ")));
        loading.map(|one| one.join().expect("it loads"))
    });
    assert_eq!(
        said.concat().matches("transaction ").count(),
        3,
        "each key has one winner: {said:?}"
    );
    market.private(BUYER, load, 0, "0 new, 3 unchanged");

    market.run(SELLER.0, load, 0, "0 new, 3 unchanged");
    market.write("more.jsonl", format!("{}{}", sheet.concat(), deal("D-9", PRICE)));
    let said = market.run(
        SELLER.0,
        "submit ./more.jsonl --type deal",
        2,
        "1 record not stated to be public (add --private-to,",
    );
    assert!(said.contains("deal D-9: it would be public"), "{said}");
    market.run(SELLER.0, &format!("{load} --force --public-only --check"), 0, "3 new");
    market.write(
        "edits.json",
        json!(["D-9", "D-2"].map(|key| json!({"type": "deal", "create": deal(key, "1")}))),
    );
    market.run(SELLER.0, "record apply ./edits.json --force", 2, "deal D-9 is not published");
    market.run(
        SELLER.0,
        "record apply ./edits.json --force --public-only --out ./public.json",
        0,
        "creates deal D-2",
    );
    let rows = json!({"rows": [{"content": deal("D-2", "a guess")}]}).to_string();
    for user in ["admin-Org04", BUYER.0] {
        let answer =
            market.0.ask(0, user, "/v1/record-types/deal/compare", &["--json", &rows]).json();
        assert_eq!(answer["rows"][0]["status"], "new", "{user} may read nothing at this node");
    }

    market.write("deals.jsonl", deal(KEY, "40"));
    market.private(SELLER, load, 2, &format!("price \"{PRICE}\" → \"40\""));
    market.write("terms.txt", PRICE);
    let said =
        market.private(SELLER, &format!("{load} --amend --attach ./terms.txt"), 0, "1 amended");
    let id = &said.split_once("transaction ").expect("an id").1[..64];
    market.run(BUYER.0, &format!("private show {id}"), 0, "attachment terms.txt");
    market.private(BUYER, &format!("record show deal {KEY}"), 0, "revision 2, by trader@Org01");
    market.private(BUYER, &format!("record set deal {KEY} buyer=Org01"), 1, "'buyer' is fixed");
    market.private(
        ("trader", "Org02,Org03"),
        &format!("record show deal {KEY}"),
        1,
        "that exactly Org01, Org02, Org03",
    );
}

/// Both pass the gateway, because they come in one request.
fn loser_of_a_race_is_no_record(market: &Market) {
    let creation = PrivateEdit::Create { tag: market.tag("D-4") };
    let item = |seed| {
        let (transaction, content) =
            market.signed(seed, creation, &deal("D-4", &format!("bid {seed}")));
        codec::encode(&WithContent { transaction: transaction.into(), content: content.into() })
    };
    let both = [item(1), item(2)].concat();
    let answer = market
        .0
        .post(0, SELLER.0, "?wait=committed&timeout=30s", "application/cbor-seq", &both)
        .json();
    let all = answer["transactions"].as_array().expect("a list");
    let failed: Vec<&Value> =
        all.iter().filter(|one| one["result"]["status"] == "failed").collect();
    assert_eq!(failed.len(), 1, "{answer}");
    let id = failed[0]["id"].as_str().expect("an id");
    let height = &failed[0]["height"];
    assert!(
        market.0.get(0, &format!("/v1/blocks/{height}")).to_string().contains("the key is taken")
    );
    let content = format!("/v1/transactions/{id}/private");
    until("its content is destroyed", || market.0.request(0, SELLER.0, &content, &[]).0 == 404);
    let late = market.0.post(0, SELLER.0, "", CBOR, &item(3));
    assert_eq!((late.status, late.problem().as_str()), (409, "record-exists"));

    // The refusal of this step names the present state. It is for whoever sends it.
    let void = json!({"number": "D-2", "buyer": "Org03", "price": PRICE, "status": "void"});
    let (transaction, content) =
        market.signed(4, PrivateEdit::Amend { tag: market.tag("D-2"), replaces: 1 }, &void);
    let item =
        codec::encode(&WithContent { transaction: transaction.into(), content: content.into() });
    let refusals =
        [SELLER.0, "admin-Org04"].map(|user| market.0.post(0, user, "", CBOR, &item).problem());
    assert_eq!(refusals, ["bad-step", "gateway-no-holder"]);
}

fn buyer_accepts_in_person(market: &Market) {
    let accept = format!("record set deal {KEY} status=accepted");
    market.private(SELLER, &accept, 1, "needs the signature of an admin of Org03; use --propose ");
    market.private(
        SELLER,
        &format!("{accept} --out ./accept.json"),
        0,
        "status \"offered\" → \"accepted\"",
    );
    let said =
        market.private(SELLER, &format!("{accept} --propose"), 0, "waits for an admin of Org03");
    let id = &said.split_once("proposals sign ").expect("an id").1[..64];
    let shown = || market.attempt(BUYER.0, &format!("proposals show {id}")).1;
    until("the buyer sees what it changes", || {
        shown().contains(&format!("accepts deal {KEY}: status \"offered\" → \"accepted\""))
    });
    market.run(SELLER.0, "send ./accept.json", 1, "admin of Org03");
    market.run(BUYER.0, "endorse ./accept.json", 0, KEY);
    market.run(SELLER.0, "send ./accept.json", 0, "amended in block");
    until("the proposal is outdated", || shown().contains("failed at "));
    let last = market.history(BUYER).pop().expect("a revision");
    assert_eq!(last["changes"], json!([{"field": "status", "from": "offered", "to": "accepted"}]));
    assert!(last["endorsers"].to_string().contains("admin-Org03"), "{last}");

    // A type without a key finds its signers in the content, too.
    market.write("memo.json", json!({"to": "Org03", "about": KEY}));
    market.private(
        SELLER,
        "submit ./memo.json --type memo",
        1,
        "of an admin of Org03; use --propose",
    );
    market.private(BUYER, "submit ./memo.json --type memo --wait", 0, "1 committed");
}

fn purge_destroys_all_revisions(market: &Market) {
    let history = market.history(SELLER);
    let ids: Vec<&str> = history.iter().filter_map(|one| one["transaction"].as_str()).collect();
    assert_eq!(ids.len(), 4);
    let status = market.0.get(3, &format!("/v1/transactions/{}", ids[1]));
    assert_eq!(
        (&status["revisions"][0]["revision"], &status["revisions"][0]["current"]),
        (&json!(2), &json!(4))
    );
    market.run("admin", &format!("private purge {} --out ./purge.json", ids[1]), 0, "");
    market.run(BUYER.0, "endorse ./purge.json", 0, "");
    market.run("admin", "send ./purge.json", 0, "purged in block");
    for (node, (user, _)) in [(0, SELLER), (2, BUYER)] {
        for path in ids.iter().map(|id| format!("/v1/transactions/{id}/private")) {
            until("it is destroyed", || market.0.request(node, user, &path, &[]).0 == 404);
        }
    }
    market.private(BUYER, &format!("record show deal {KEY}"), 1, "its holders have destroyed it");
    market.write("deals.jsonl", deal(KEY, "41"));
    market.private(SELLER, "submit ./deals.jsonl --type deal --amend", 2, "its key stays taken");
    market.private(SELLER, "record show deal D-2", 0, PRICE);
}

fn others_know_nothing(Market(cluster): &Market) {
    let asked = cluster.request(0, "admin-Org04", "/v1/records/deal/D-2?holders=Org01,Org03", &[]);
    assert_eq!(asked.0, 403, "{}", asked.1);
    assert_eq!(
        cluster.request(3, "admin-Org04", "/v1/records/deal/D-2?holders=Org01,Org03", &[]).0,
        404
    );
    let (status, said) = cluster.request(0, SELLER.0, "/v1/records/deal/D-2", &[]);
    assert!(status == 404 && said.contains("among the public records; add private=true"), "{said}");
    let chain = cluster.chain(0);
    let all = chain.iter().flat_map(|block| block["content"].as_array().expect("transactions"));
    let mut secrets = all.filter(|one| one["operation"]["private"]["keyed"] == "secret");
    let secret = secrets.find(|one| one["result"]["status"] == "ok").expect("a secret");
    let path = format!("/v1/transactions/{}/private", secret["id"].as_str().expect("an id"));
    let (status, said) = cluster.request(0, SELLER.0, &path, &[]);
    assert!(
        secret.get("content").is_none() && status == 404 && said.contains("nobody is shown"),
        "{said}"
    );

    // Nor do the holders have any of it in clear, in their logs or elsewhere.
    let texts = [KEY, PRICE].map(|text| text.as_bytes().to_vec());
    let hashes = [sha256(KEY.as_bytes()), sha256(&codec::encode(&(KEY, ())))];
    let hashes =
        hashes.into_iter().flat_map(|hash| [hash.to_vec(), hex::encode(hash).into_bytes()]);
    for bytes in texts.into_iter().chain(hashes) {
        assert!(
            [0, 3].iter().all(|node| !is_somewhere(&cluster.node(*node), &bytes)),
            "{}",
            bytes.escape_ascii()
        );
    }
    assert!(
        (0..4).all(|node| !cluster.log(node).contains(KEY) && !cluster.metrics(node).contains(KEY))
    );
}

/// The test takes the place of the trader's gateway, which would have refused these.
fn holder_does_not_take_the_gateways_word(market: &mut Market) {
    let tag = market.tag("D-2");
    market.0.kill_node(0);
    let gateway = ByzantineNode::among(&market.0);
    let with_status =
        |status: &str| json!({"number": "D-2", "buyer": "Org03", "price": PRICE, "status": status});
    let lies = [
        (
            PrivateEdit::Create { tag: Hash::ZERO },
            deal("D-2", "again"),
            "its tag is not that of its key",
        ),
        (PrivateEdit::Amend { tag, replaces: 1 }, with_status("accepted"), "its `needs` are not"),
        (
            PrivateEdit::Amend { tag, replaces: 1 },
            with_status("void"),
            "the rules of its type do not allow this content",
        ),
    ];
    for ((keyed, record, expected), seed) in lies.into_iter().zip(10..) {
        let (transaction, content) = market.signed(seed, keyed, &record);
        let reason = refusal(&gateway, transaction, content, |_| {}).reason;
        assert!(reason.contains(expected) && !reason.contains("offered"), "{reason}");
    }
}
