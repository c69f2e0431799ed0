use std::fs;

use minidlt_integration::{Cluster, Load, Mode, Plan, checker, figures, until};

use super::sh;

/// With full consent, nothing is committed unless the node really votes again.
#[test]
#[ignore = "full"]
fn node_resumes_when_its_token_is_back_and_tries_a_wrong_pin_once() {
    let mut cluster = Cluster::init(3, Mode::FullConsent);
    cluster.use_tokens(&["p256", "secp256k1", "ed25519"], 0);
    let logins = |cluster: &Cluster| fs::read(cluster.node(1).join("logins")).unwrap().len();
    let before = logins(&cluster);
    sh(&cluster, "echo 1111 >node1/pin; minidlt start node1", 2, "refused the PIN");
    assert_eq!(logins(&cluster), before + 1);
    sh(
        &cluster,
        "echo 8642 >node1/pin; touch node1/away; minidlt start node1",
        1,
        "the token has failed",
    );
    sh(&cluster, "rm node1/away", 0, "");
    cluster.start_all();
    let load = Load::start(&cluster, Plan::default());
    let says = |node, part| {
        until(part, || {
            cluster.ask_health(node, "/readyz").is_some_and(|(_, said)| said.contains(part))
        })
    };
    let goes_on = || {
        let height = cluster.height(0);
        until("blocks are decided", || cluster.height(0) > height + 3);
    };
    for round in 0..figures::size(2, 20) {
        goes_on();
        let node = round % 3;
        let fault = if round == 5 { "hung" } else { "away" };
        fs::write(cluster.node(node).join(fault), "").unwrap();
        says(node, "this node cannot sign");
        if round == 1 {
            let before = logins(&cluster);
            sh(&cluster, "echo 1111 >node1/pin; rm node1/away", 0, "");
            says(1, "refused the PIN");
            sh(&cluster, "touch node1/away", 0, "");
            says(1, "the token has failed");
            sh(&cluster, "rm node1/away", 0, "");
            says(1, "refused the PIN");
            assert_eq!(logins(&cluster), before + 1);
        }
        sh(&cluster, &format!("echo 8642 >node1/pin; rm -f node{node}/{fault}"), 0, "");
    }
    goes_on();
    let memory = load.finish();
    sh(
        &cluster,
        "seq 40 | jq -c '{n: .}' >rows.jsonl; minidlt submit rows.jsonl --private-to \
         Org01,Org02,Org03 --wait $T",
        0,
        "40 committed",
    );

    // A URI in the settings, with its PIN.
    let uri = cluster.token_uri(0, "trader") + "&pin-value=8642";
    let script = format!(
        "minidlt keygen --token '{uri}' --out unused; minidlt user rotate-key trader@Org01 --key '{uri}' $A
        rm users/trader/user.key; sed -i /^key:/d users/trader/user.yaml; echo 'key: {uri}' >>users/trader/user.yaml
        minidlt check-config users/trader; echo '{{}}' | minidlt submit - --format json --public-only --wait $T"
    );
    assert!(!sh(&cluster, &script, 0, "1 committed").contains("pin-value"));
    sh(
        &cluster,
        &format!("minidlt keygen --token '{uri}' --out again"),
        2,
        "has such a key already",
    );
    assert_eq!(cluster.get(0, "/v1/status")["evidence"], serde_json::json!([]));
    checker::check(&mut cluster, &memory);
}
