//! Private records in searches and streams.

use std::process::Command;

use minidlt_integration::{run, until};
use serde_json::json;

use super::{BANK, BUYER, Market, READER, SELLER, USERS};
use crate::websocket::python;

const PRINT_FIRST_KEY: &str = "
import json, ssl, sys
from websockets.sync.client import connect
context = ssl.create_default_context(cafile=sys.argv[2])
context.load_cert_chain('tls.crt', 'tls.key')
with connect(sys.argv[1], ssl=context, proxy=None) as stream:
    while not (revisions := json.loads(stream.recv(60))['revisions']):
        pass
    print(revisions[0]['key'])
";

#[test]
#[ignore = "full"]
fn search_finds_one_row_of_a_batch() {
    let market = Market::start();
    market.load("A,Org02,open B,Org02,paid C,Org02,open", &["3 new"]);
    let [buyer, bank] =
        [BUYER, BANK].map(|who| market.get(who, "/v1/transactions?where=note:eq:paid").1);
    let found = &buyer["transactions"][0];
    assert_eq!(found["matches"], json!([1]), "{buyer}");
    assert_eq!(found["transaction"]["private"][1]["content"]["number"], "B");
    assert_eq!(bank["transactions"], json!([]));
}

#[test]
#[ignore = "full"]
fn stream_has_private_revisions_only_for_a_holder_that_asks() {
    let market = Market::start();
    for (number, flags) in [("hidden", " --private-to Org02"), ("public", " --public-only")] {
        market.write("lot.json", json!({"number": number}));
        market.commit(SELLER, &format!("submit lot.json --type lot{flags}"), &["1 new"]);
    }
    let asked = "&private=true";
    for (who, query, first) in
        [(BUYER, asked, "hidden"), (BUYER, "", "public"), (BANK, asked, "public")]
    {
        let url = format!(
            "{}/v1/events?from=0&revisions=lot{query}",
            market.0.api(who).replace("https", "wss")
        );
        let mut command = Command::new(python());
        command.args(["-c", PRINT_FIRST_KEY, &url]).arg(market.0.network().join("ca.crt"));
        assert_eq!(run(command.current_dir(market.0.user(USERS[who]))).trim(), first, "{url}");
    }

    shared_record_is_a_gap_only_at_a_foreign_node(&market);
}

fn shared_record_is_a_gap_only_at_a_foreign_node(market: &Market) {
    let list = "/v1/records/lot";
    let at_seller = |who: usize, path: &str| market.client(SELLER, who)(path);
    assert_eq!(at_seller(BANK, list).0, 200);

    let (_, record) = market.get(SELLER, "/v1/records/lot/hidden?private=true");
    let id = record["private_id"].as_str().expect("a private id");
    market.commit(SELLER, &format!("private share {id} --with Org03"), &[]);
    until("the bank's own node lists it", || {
        let (status, page) = market.get(BANK, list);
        status == 200 && page["records"].as_array().is_some_and(|records| records.len() == 2)
    });

    let (status, problem) = at_seller(BANK, list);
    assert!(status == 403 && problem["gaps"]["hidden"] == true, "{problem}");
    assert_eq!(at_seller(BANK, "/v1/records/lot?partial=true").1["gaps"]["hidden"], true);
    assert_eq!(at_seller(BANK, "/v1/records/lot?private=false").0, 200);
    assert_eq!(at_seller(READER, list).0, 200);
}
