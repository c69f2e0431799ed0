//! A gateway without a vote accepts a transaction while no validator hears it. The validators get
//! it later.

use minidlt_integration::{Author, CBOR, Cluster, Mode, until};
use serde_json::json;

const GATEWAY: usize = 3;
const NETWORK: &str = "
organisations: [Org01, Org02, Org03, Org04]
nodes: [{organisation: Org01}, {organisation: Org02}, {organisation: Org03}, {organisation: Org04, roles: [peer]}]
users:
  - {name: admin, organisation: Org01, roles: [admin]}
  - {name: admin-Org02, organisation: Org02, roles: [admin]}
  - {name: admin-Org03, organisation: Org03, roles: [admin]}
  - {name: admin-Org04, organisation: Org04, roles: [admin]}
  - {name: trader, organisation: Org04, roles: [submitter], gateways: [node3]}
";

#[test]
#[ignore = "full"]
fn transaction_submitted_while_no_validator_is_connected_is_committed() {
    let mut cluster = Cluster::init_from(NETWORK, 4, Mode::FullConsent);
    cluster.start_all();
    for validator in 0..GATEWAY {
        cluster.kill_node(validator);
    }
    let connected = |cluster: &Cluster| {
        let status = cluster.get(GATEWAY, "/v1/status");
        let peers = status["peers"].as_array().expect("a list");
        peers.iter().filter(|peer| peer["state"] == "connected").count()
    };
    until("the gateway is alone", || connected(&cluster) == 0);
    let author = Author::of(&cluster, "trader");
    let body = author.body(1, &json!({"heard": "later"}));
    let answer = cluster.post(GATEWAY, "trader", "", CBOR, &author.sign(&body));
    assert_eq!(
        (answer.status, answer.json()["status"].as_str()),
        (202, Some("pending")),
        "{answer:?}"
    );
    (0..GATEWAY).for_each(|validator| cluster.start_node(validator));
    until("it is committed", || {
        cluster.get(GATEWAY, &format!("/v1/transactions/{}", author.id(&body)))["status"]
            == "committed"
    });
}
