//! Trades that need the consent of the seller's and the buyer's organisations. The gateway collects
//! endorsements from their peers. If one is missing, the answer names the node and the reason.

use std::time::{Duration, Instant};

use minidlt_integration::{
    Answer, Author, CBOR, Client, Cluster, Mode, figures::report_time, until,
};
use minidlt_protocol::{
    codec,
    governance::{Change, SetRecordType},
    registry::Policy,
    transaction::{Body, Content, Endorsement, Operation, SignedTransaction, statement_of},
};
use serde_json::{Value, json};

const NODES: usize = 4;
const TYPE: &str = "trade";

/// Sets the record type `trade`, which needs endorsements from peers of both parties. Admins of
/// three organisations sign it.
fn set_type(cluster: &Cluster) {
    let party = |at: &str| json!({"organisation_in": at, "role": "peer"});
    let policy: Policy =
        serde_json::from_value(json!({"all": [party("/seller"), party("/buyer")]}))
            .expect("a policy");
    let schema = json!({
        "type": "object",
        "required": ["seller", "buyer", "quantity"],
        "properties": {"quantity": {"type": "integer", "minimum": 1}},
    });
    let set = SetRecordType {
        name: TYPE.parse().expect("a name"),
        revision: None,
        schema: Content::from_json(&schema),
        policy: Some(policy),
        standing: None,
        keyed: None,
        indexes: vec![],
        checks: vec![],
        tally: false,
    };
    let author = Author::of(cluster, "admin");
    let operation = Operation::Change(Change::SetRecordType(set).into());
    let mut signed =
        SignedTransaction::sign(&Body { operation, ..author.body(1, &json!(null)) }, &author.key);
    for name in ["admin-Org02", "admin-Org03"] {
        let Author { identity: endorser, key, .. } = Author::of(cluster, name);
        let signature = key.sign(&statement_of(&author.network, &signed.body));
        signed.endorsements.push(Endorsement { endorser, signature });
    }
    let answer =
        cluster.post(0, "admin", "?wait=committed&timeout=30s", CBOR, &codec::encode(&signed));
    assert_eq!(answer.json()["result"]["status"], "ok", "{answer:?}");
    cluster.wait_agreed();
}

/// Returns the id and the bytes of a trade that only the trader has signed.
fn trade(trader: &Author, nonce: u64, seller: &str, buyer: &str) -> (String, Vec<u8>) {
    let content = json!({"seller": seller, "buyer": buyer, "quantity": nonce});
    let operation = Operation::Record {
        record_type: Some(TYPE.parse().expect("a name")),
        contents: vec![Content::from_json(&content)],
        documents: vec![],
    };
    let body = Body { operation, ..trader.body(nonce, &json!(null)) };
    (trader.id(&body), trader.sign(&body))
}

struct Market {
    cluster: Cluster,
    trader: Author,
    nonce: u64,
}

impl Market {
    /// Starts the network. `yaml` is added to the configuration of these nodes.
    fn open(yaml: &[(usize, &str)]) -> Self {
        let mut cluster = Cluster::init(NODES, Mode::Bft);
        yaml.iter().for_each(|(node, yaml)| cluster.configure(*node, yaml));
        cluster.start_all();
        set_type(&cluster);
        let trader = Author::of(&cluster, "trader");
        Self { cluster, trader, nonce: 1 }
    }

    /// Submits a trade through a node. Returns its id and the answer.
    fn submit(&mut self, node: usize, seller: &str, buyer: &str) -> (String, Answer) {
        self.nonce += 1;
        let (id, bytes) = trade(&self.trader, self.nonce, seller, buyer);
        (id, self.cluster.post(node, "trader", "?wait=committed&timeout=30s", CBOR, &bytes))
    }

    /// Submits a trade that must be committed. Returns its id.
    fn trades(&mut self, node: usize, seller: &str, buyer: &str) -> String {
        let (id, answer) = self.submit(node, seller, buyer);
        assert_eq!(
            (answer.status, &answer.json()["result"]),
            (200, &json!({"status": "ok"})),
            "{answer:?}"
        );
        id
    }

    /// Submits a trade that must be refused, since an endorsement of the organisation `lacking` is
    /// missing. Returns the reasons that the nodes gave.
    fn lacks(&mut self, node: usize, (seller, buyer): (&str, &str), lacking: &str) -> Value {
        let (_, answer) = self.submit(node, seller, buyer);
        assert_eq!(
            (answer.status, answer.problem().as_str()),
            (403, "policy-not-met"),
            "{answer:?}"
        );
        let problem = answer.json();
        let detail = problem["detail"].as_str().expect("a sentence");
        let what =
            format!("the policy of record type 'trade' is not met; missing: peer of {lacking}.");
        assert!(detail.contains(&what), "{detail}");
        for one in problem["endorsers"].as_array().expect("who said what") {
            assert!(detail.contains(one["reason"].as_str().expect("a reason")), "{detail}");
        }
        problem["endorsers"].clone()
    }
}

/// Returns the endorsers of a transaction, as this node shows them.
fn endorsers(cluster: &Cluster, node: usize, id: &str) -> Vec<String> {
    let shown = cluster.get(node, &format!("/v1/transactions/{id}"));
    let block = cluster.get(node, &format!("/v1/blocks/{}", shown["height"]));
    let held = block["content"]
        .as_array()
        .expect("transactions")
        .iter()
        .find(|one| one["id"] == id)
        .expect("it is there");
    assert_eq!(*held, shown["transaction"], "the block shows the same");
    let name = |one: &Value| {
        let text = |member: &str| one["endorser"][member].as_str().expect("text").to_owned();
        format!("{}@{}", text("name"), text("organisation"))
    };
    let mut names: Vec<_> =
        held["endorsements"].as_array().into_iter().flatten().map(name).collect();
    names.sort();
    names
}

#[test]
#[ignore = "full"]
fn endorsement_of_a_trade_comes_from_peers_of_both_parties() {
    let mut market =
        Market::open(&[(2, "endorse: nothing\n"), (3, "endorse: [record-type/invoice]\n")]);
    let id = market.trades(0, "Org01", "Org02");
    // Also through a gateway of another organisation, and with the same organisation on both sides.
    let through_other = market.trades(1, "Org02", "Org01");
    let own = market.trades(0, "Org01", "Org01");
    market.cluster.wait_agreed();
    for node in 0..NODES {
        assert_eq!(endorsers(&market.cluster, node, &id), ["node0@Org01", "node1@Org02"]);
        assert_eq!(
            endorsers(&market.cluster, node, &through_other),
            ["node0@Org01", "node1@Org02"]
        );
        assert_eq!(endorsers(&market.cluster, node, &own), ["node0@Org01"]);
    }
    let given = |node| market.cluster.metric(node, "minidlt_endorsements_given_total");
    assert_eq!([0, 1, 2, 3].map(given), [3.0, 2.0, 0.0, 0.0]);

    // If a node's operator does not permit endorsements, the answer names the node and this reason.
    let said = market.lacks(0, ("Org01", "Org03"), "Org03");
    let reason = "this node's operator endorses nothing";
    let expected =
        json!([{"name": "node2", "organisation": "Org03", "kind": "operator", "reason": reason}]);
    assert_eq!(said, expected);
    let said = market.lacks(0, ("Org04", "Org02"), "Org04");
    assert_eq!(said[0]["reason"], "this node's operator endorses nothing of record-type/trade");
    let refused = |node| market.cluster.metric(node, "minidlt_endorsements_refused_total");
    assert_eq!([2, 3].map(refused), [1.0, 1.0]);

    // A record that does not fit its type is refused before any peer is asked. So is a party that
    // is no organisation.
    let (id, bytes) = trade(&market.trader, 0, "Org01", "Org02");
    let misfit = market.cluster.post(0, "trader", "", CBOR, &bytes);
    assert_eq!(
        (misfit.status, misfit.problem().as_str()),
        (422, "record-does-not-fit"),
        "{misfit:?}"
    );
    assert_eq!(market.cluster.request(0, "trader", &format!("/v1/transactions/{id}"), &[]).0, 404);
    let (_, nobody) = market.submit(0, "Org01", "somebody");
    assert_eq!(nobody.problem(), "policy-not-met");
    assert!(nobody.body.contains("which /buyer of a record does not name"), "{nobody:?}");

    // While the buyer's node is away, its endorsement is missing. The client learns this at once.
    let began = Instant::now();
    assert_eq!(market.cluster.stop_node(1), 0);
    until("its end is seen", || market.cluster.metric(0, "minidlt_peers_connected") == 2.0);
    let said = market.lacks(0, ("Org01", "Org02"), "Org02");
    let expected = json!([
        {
            "name": "node1",
            "organisation": "Org02",
            "kind": "not-connected",
            "reason": "it is not connected",
        },
    ]);
    assert_eq!(said, expected, "after {:?}", began.elapsed());
    market.cluster.start_node(1);
    market.cluster.wait_ready(1);
    until("it is connected", || market.cluster.metric(0, "minidlt_peers_connected") == 3.0);
    let id = market.trades(0, "Org01", "Org02");
    market.cluster.wait_agreed();
    assert_eq!(endorsers(&market.cluster, 3, &id), ["node0@Org01", "node1@Org02"]);
    for node in 0..NODES {
        market.cluster.stop_and_verify(node);
    }
}

#[test]
#[ignore = "full"]
fn endorsement_of_a_burst_does_not_delay_other_transactions() {
    const BURST: u64 = 500;
    let market = Market::open(&[]);
    let cluster = &market.cluster;
    let trader = &market.trader;
    let burst: Vec<_> = (1..=BURST).map(|nonce| trade(trader, nonce, "Org01", "Org02")).collect();
    let bytes = burst.iter().map(|(_, bytes)| bytes.as_slice()).collect::<Vec<_>>().concat();
    // A busy machine may need longer than a gateway collects endorsements. To submit again does no
    // harm.
    until("the burst is committed", || {
        let answer = cluster.post(
            0,
            "trader",
            "?wait=committed&timeout=30s",
            "application/cbor-seq",
            &bytes,
        );
        (answer.status, &answer.json()["accepted"]) == (200, &json!(BURST))
    });
    assert!(cluster.metric(0, "minidlt_endorsements_collected_total") >= BURST as f64);

    // Alternates between plain and endorsed transactions, and measures the time until each is
    // committed.
    let mut client = Client::new(cluster, 0, "trader");
    let mut time = |bytes: &[u8]| {
        let began = Instant::now();
        let (status, body) = client.submit(bytes, Duration::from_secs(30)).expect("an answer");
        assert_eq!(status, 200, "{body}");
        began.elapsed()
    };
    let mut plain = Vec::new();
    let mut endorsed = Vec::new();
    for nonce in BURST + 1..=BURST + 100 {
        endorsed.push(time(&trade(trader, nonce, "Org01", "Org02").1));
        plain.push(time(&trader.sign(&trader.body(nonce, &json!({"plain": nonce})))));
    }
    let p50 = |times: &mut Vec<Duration>| {
        times.sort();
        times[times.len() / 2]
    };
    let plain = p50(&mut plain);
    let endorsed = p50(&mut endorsed);
    println!("p50 until committed: {plain:?} plain, {endorsed:?} endorsed by two peers");
    report_time(
        "median latency added by endorsements",
        endorsed.saturating_sub(plain),
        Duration::from_millis(200),
    );
}
