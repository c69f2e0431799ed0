//! People on the ledger: their roles, four eyes, and what they are called.

use std::{fs, process::Command};

use minidlt_integration::{
    Cluster, Mode,
    commands::{done, minidlt, refused},
    root, run, until,
};
use serde_json::json;

use crate::clients::python_client;

const NETWORK: &str = "\
organisations: [Bank, Seller]
nodes: [{organisation: Bank}, {organisation: Seller}]
users:
  - {name: admin, organisation: Bank, roles: [admin, policyinvoker]}
  - {name: trader, organisation: Bank, roles: [submitter, treasurer]}
  - {name: joerg, organisation: Bank, roles: [auditor]}
  - {name: head, organisation: Seller, roles: [admin]}
";
const NAME: &str = "Jörg Müller";

fn network() -> Cluster {
    let mut cluster = Cluster::init_from(NETWORK, 2, Mode::Bft);
    cluster.start_all();
    cluster
}

#[test]
#[ignore = "full"]
fn payment_waits_for_a_second_treasurer() {
    let cluster = network();
    let path = |name: &str| cluster.directory.path().join(name).display().to_string();
    let [schema, change, record, payment] =
        ["schema.json", "change.json", "record.json", "payment.json"].map(path);
    fs::write(&schema, "{}").expect("written");
    fs::write(&record, r#"{"payer": "Bank"}"#).expect("written");
    let policy = r#"{"organisation_in": "/payer", "role": "treasurer", "count": 2}"#;
    let set = ["record-type", "set", "payment", "--schema", &schema, "--out", &change, "--policy"];
    let (_, said) = minidlt(
        &cluster,
        "admin",
        &[&set[..], &[&policy.replace("treasurer", "tresurer")]].concat(),
    );
    assert!(said.contains("nobody has the role tresurer"), "{said}");
    let _if_written = fs::remove_file(&change);
    done(&cluster, "admin", &[&set[..], &[policy]].concat());
    done(&cluster, "head", &["endorse", &change]);
    done(&cluster, "admin", &["send", &change]);
    let give = |roles| done(&cluster, "admin", &["user", "change", "joerg@Bank", "--roles", roles]);
    give("treasurer");

    done(&cluster, "trader", &["submit", "--type", "payment", &record, "--out", &payment]);
    let (code, said) = minidlt(&cluster, "trader", &["policy", "explain", &payment]);
    assert!(
        code == 1
            && said.contains("it waits for one more treasurer of Bank\n")
            && !said.contains("/payer"),
        "{said}"
    );
    done(&cluster, "joerg", &["endorse", &payment]);
    give("auditor");
    let said = refused(&cluster, "trader", &["send", &payment]);
    assert!(said.contains("2 people of Bank must sign as treasurer, and it has only 1"), "{said}");
    give("treasurer");
    let said = done(&cluster, "trader", &["send", &payment]);
    assert!(said.contains(" in block "), "{said}");
    cluster.wait_agreed();
}

#[test]
#[ignore = "full"]
fn display_name_reaches_all_nodes_outlasts_a_lost_disk_and_is_erased_everywhere() {
    let mut cluster = network();
    let until_named = |cluster: &Cluster, node: usize, count: usize| {
        let named =
            json!({"user": {"name": "joerg", "organisation": "Bank"}, "display_name": NAME});
        until("the node knows it", || {
            cluster.get(node, "/v1/display-names")["display_names"] == json!(vec![&named; count])
        });
    };
    let set = ["user", "name", "joerg@Bank", NAME];
    for other in ["trader", "head"] {
        let said = refused(&cluster, other, &set);
        assert!(said.contains("only joerg@Bank and admins of Bank can set this name"), "{said}");
    }
    let put = |node, name: &str| {
        let body = json!({"display_name": name}).to_string();
        cluster
            .ask(
                node,
                "joerg",
                "/v1/users/joerg@Bank/display-name",
                &["-X", "PUT", "--json", &body],
            )
            .status
    };
    assert_eq!([put(1, NAME), put(0, "J\u{202e}rg")], [403, 400]);
    let program = root().join("integration/clients/python_client.py");
    let printed = run(python_client(&cluster).arg(program).arg("names").arg(cluster.user("joerg")));
    assert_eq!(printed, "{\"joerg@Bank\": \"\\u674e\\u660e\"}\n{}\n");
    done(&cluster, "joerg", &set);
    until_named(&cluster, 1, 1);
    assert!(
        done(&cluster, "head", &["user", "list"])
            .contains("\nJörg Müller (joerg@Bank)  active  auditor")
    );
    assert!(
        done(&cluster, "head", &["user", "show", "joerg@Bank"])
            .contains(r#""display_name": "Jörg Müller""#)
    );

    cluster.kill_node(0);
    fs::remove_dir_all(cluster.node(0).join("data")).expect("removed");
    cluster.start_node(0);
    cluster.wait_answers(0);
    until_named(&cluster, 0, 1);

    cluster.kill_node(1);
    done(&cluster, "admin", &["user", "name", "joerg@Bank", "--erase"]);
    cluster.kill_node(0);
    // The other one still has it when they meet.
    cluster.start_node(1);
    cluster.wait_answers(1);
    assert_eq!(cluster.get(1, "/v1/display-names")["display_names"][0]["display_name"], NAME);
    cluster.start_node(0);
    cluster.wait_answers(0);
    [1, 0].into_iter().for_each(|node| until_named(&cluster, node, 0));
    let copies = Command::new("grep")
        .args(["-rlF", NAME])
        .arg(cluster.directory.path())
        .output()
        .expect("grep");
    assert_eq!(
        (copies.status.code(), String::from_utf8_lossy(&copies.stdout).as_ref()),
        (Some(1), "")
    );
}
