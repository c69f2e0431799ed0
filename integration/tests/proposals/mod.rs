//! Transactions that wait at the nodes for the signatures of people: passed on, merged, and
//! submitted by themselves.

mod many;
mod order;

use std::{fs, process::Command};

use minidlt_integration::{
    Cluster, Foreground, Mode, PATIENCE,
    commands::{done, minidlt, refused},
    program, until,
};
use minidlt_protocol::types::RulesVersion;
use serde_json::json;

const POLICY: &str = r#"{"any": [{"majority": "admin"}]}"#;

/// The ids of the proposals at a node, also if it is alone. `None` if the node does not answer yet.
fn waiting(cluster: &Cluster, node: usize) -> Option<Vec<String>> {
    let answer = cluster.ask(node, "admin", "/v1/proposals?partial=true", &[]);
    let listed = (answer.status == 200).then(|| answer.json())?;
    let all = listed["proposals"].as_array().expect("a list").iter();
    Some(all.map(|one| one["id"].as_str().expect("an id").to_owned()).collect())
}

/// Waits until just these proposals are at the nodes.
fn until_there(cluster: &Cluster, nodes: &[usize], ids: &[&str]) {
    let has_them = |node: &usize| {
        let Some(waiting) = waiting(cluster, *node) else { return false };
        waiting.len() == ids.len()
            && ids.iter().all(|id| waiting.iter().any(|one| one.starts_with(id)))
    };
    until("the proposals are there", || nodes.iter().all(has_them));
}

/// Has the admin of Org01 propose a policy. Returns its id.
fn propose(cluster: &Cluster, name: &str) -> String {
    let said = done(cluster, "admin", &["policy", "set", name, POLICY, "--propose"]);
    let (_, id) = said.split_once("minidlt proposals sign ").expect("an id");
    id.split_whitespace().next().expect("an id").to_owned()
}

/// The words of a command. What stands in single quotes is one word.
fn words(command: &str) -> Vec<&str> {
    let parts = command.split('\'').enumerate();
    parts
        .flat_map(
            |(at, part)| if at % 2 == 1 { vec![part] } else { part.split_whitespace().collect() },
        )
        .collect()
}

/// A command that goes on and lists proposals.
fn following(cluster: &Cluster, user: &str) -> Command {
    let mut command = program(&[]);
    command.args(["proposals", "list", "--follow", "--as"]).arg(cluster.user(user));
    command
}

#[test]
#[ignore = "full"]
fn admins_sign_at_their_own_nodes_while_that_of_the_author_is_down() {
    let mut cluster = Cluster::start(4, Mode::Bft);
    let mut seen = Foreground::start(following(&cluster, "admin-Org04"));
    let id = propose(&cluster, "hosted-members");
    seen.wait_for(&format!("to sign it: minidlt proposals sign {id}"), PATIENCE);
    until_there(&cluster, &[0, 1, 2, 3], &[&id]);
    let mine = |user| done(&cluster, user, &["proposals", "list", "--mine"]);
    assert!(mine("trader").starts_with("nothing waits for your signature"));
    let said = done(&cluster, "admin-Org02", &["proposals", "sign", &id]);
    assert!(
        said.contains(r#""name": "hosted-members""#)
            && said.contains("signed by admin-Org02@Org02; it waits for"),
        "{said}"
    );
    seen.wait_for("admin-Org02@Org02 has signed; waits for", PATIENCE);
    until("the next node knows it", || {
        cluster.get(2, "/v1/proposals")["proposals"][0]["endorsers"] != json!([])
    });

    cluster.kill_node(0);
    let mut command = program(&[]);
    command.args(["proposals", "sign", &id, "--as"]).arg(cluster.user("admin-Org03"));
    // Only the author's node may submit it, and it may not have heard of the last signature before
    // it ended.
    let mut last = Foreground::start(command);
    last.wait_for(r#""name": "hosted-members""#, PATIENCE);
    until("the last signature is there", || {
        cluster.get(3, "/v1/proposals")["proposals"][0]["complete"] == true
    });
    cluster.start_node(0);
    last.wait_for("policy hosted-members set in block 1", PATIENCE);
    seen.wait_for(&format!("{id}  admin@Org01  committed at 2"), PATIENCE);
    until_there(&cluster, &[0, 1, 2, 3], &[]);
}

#[test]
#[ignore = "full"]
fn signature_with_another_key_than_that_on_the_ledger_is_refused() {
    let cluster = Cluster::start(4, Mode::Bft);
    let id = propose(&cluster, "hosted-members");
    until_there(&cluster, &[1], &[&id]);
    let own = cluster.user("admin-Org02").join("user.key");
    let other = cluster.user("admin-Org03").join("user.key");
    fs::copy(other, own).expect("replaced");
    let (code, said) = minidlt(&cluster, "admin-Org02", &["proposals", "sign", &id]);
    assert_eq!(code, 1, "{said}");
    assert!(
        said.contains(
            "the endorsement of admin-Org02@Org02 does not hold: the signature is not by this key"
        ),
        "{said}"
    );
    assert_eq!(cluster.get(1, "/v1/proposals")["proposals"][0]["endorsers"], json!([]));
}

#[test]
#[ignore = "full"]
fn ledger_under_the_first_rules_adopts_the_newest_by_a_proposal_that_waits_a_day() {
    let cluster = Cluster::start_with_first_rules(2, Mode::Bft);
    let newest = RulesVersion::LATEST.get();
    let adopt = format!("rules adopt {newest} --propose");
    for (command, reason) in [
        (format!("{adopt} --lifetime 25h"), "at most 24h"),
        ("rules adopt 5 --propose".into(), "version 5 cannot be adopted"),
        ("rules adopt 1".into(), "version 1 cannot be adopted"),
    ] {
        let (code, said) = minidlt(&cluster, "admin", &words(&command));
        assert!(code == 2 && said.contains(reason), "{command}: {said}");
    }
    assert!(done(&cluster, "admin", &["status"]).contains("takes no records until it adopts"));
    assert_eq!(cluster.log(0).matches(&format!("run: minidlt {adopt}")).count(), 1);

    done(&cluster, "admin", &words(&format!("policy set orderers '{POLICY}' --out old.json")));
    done(&cluster, "admin", &words(&adopt));
    let listed = &cluster.get(0, "/v1/proposals")["proposals"][0];
    assert_eq!(
        listed["expires"].as_u64(),
        listed["created"].as_u64().map(|created| created + 24 * 3_600_000)
    );

    let id = listed["id"].as_str().expect("an id");
    until_there(&cluster, &[0, 1], &[id]);
    done(&cluster, "admin-Org02", &["proposals", "sign", id]);
    until("the newest rules are in force", || {
        (0..2).all(|node| cluster.get(node, "/v1/status")["rules"]["version"] == newest)
    });
    assert!(!done(&cluster, "admin", &["status"]).contains("takes no records"));

    // What was signed under earlier rules can be withdrawn under later ones.
    done(&cluster, "admin", &words("proposals withdraw --file old.json"));
    done(&cluster, "admin-Org02", &words("endorse old.json"));
    assert!(refused(&cluster, "admin", &words("send old.json")).contains("was withdrawn"));
}

#[test]
#[ignore = "full"]
fn withdrawn_proposal_comes_back_from_no_node() {
    let mut cluster = Cluster::start(4, Mode::Bft);
    let first = propose(&cluster, "hosted-members");
    let second = propose(&cluster, "orderers");
    until_there(&cluster, &[0, 1, 2, 3], &[&first, &second]);
    let said = refused(&cluster, "admin-Org02", &["proposals", "withdraw", &first]);
    assert!(said.contains("only admin@Org01 and admins of Org01 can withdraw it"), "{said}");
    cluster.kill_node(3);
    // This route closes it at the nodes only.
    assert_eq!(
        cluster
            .ask(0, "admin", &format!("/v1/proposals/{first}/withdraw"), &["--request", "POST"])
            .status,
        200
    );
    until_there(&cluster, &[0, 1, 2], &[&second]);
    for node in [0, 1, 2] {
        cluster.kill_node(node);
    }
    // The last one still has it when it meets the others.
    cluster.start_node(3);
    until_there(&cluster, &[3], &[&first, &second]);
    for node in [0, 1, 2] {
        cluster.start_node(node);
    }
    until_there(&cluster, &[0, 1, 2, 3], &[&second]);
    (0..4).for_each(|node| cluster.wait_ready(node));
    copies_of_withdrawn_signatures_are_useless(&cluster, &second);
    cluster.stop_and_verify(0);
}

fn copies_of_withdrawn_signatures_are_useless(cluster: &Cluster, waiting: &str) {
    let run = |user, command: &str| done(cluster, user, &words(command));
    let fail = |user, command: &str, reason: &str| {
        let (code, said) = minidlt(cluster, user, &words(command));
        assert!(code == 1 && said.contains(reason), "{command}: {said}");
    };
    let replace = format!("policy set hosted-members '{POLICY}' --propose --replaces");
    for (name, policy, command) in [
        ("withdrawn", "organisations", "proposals withdraw"),
        ("replaced", "policies", &replace),
        ("token", "private.purge", "proposals withdraw --out w.json"),
    ] {
        run("admin", &format!("policy set {policy} '{POLICY}' --out {name}.json"));
        let said = run("admin", &format!("send {name}.json --propose"));
        run("admin", &format!("{command} {}", said.split_whitespace().last().expect("an id")));
        if name == "token" {
            run("admin", "send w.json");
        }
        for endorser in ["admin-Org02", "admin-Org03"] {
            run(endorser, &format!("endorse {name}.json"));
        }
        fail(
            "admin",
            &format!("send {name}.json"),
            "the signature of admin@Org01 on this transaction was withdrawn",
        );
    }

    // An endorser's withdrawal leaves the proposal to the others.
    let sign = format!("proposals sign {waiting}");
    let withdraw = format!("proposals withdraw {waiting}");
    run("admin-Org02", &sign);
    assert!(
        run("admin-Org02", &withdraw).contains("no longer has the signature of admin-Org02@Org02")
    );
    fail("admin-Org02", &sign, "was withdrawn");
    cluster.wait_agreed();
    assert!(!run("admin-Org03", &sign).contains(" in block "));
    run("admin-Org04", &sign);
    until("it is committed", || {
        cluster.ask(0, "admin", &format!("/v1/transactions/{waiting}"), &[]).json()["status"]
            == "committed"
    });
    fail("admin", &withdraw, "too late: the proposal was committed in block");
}
