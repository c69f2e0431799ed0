//! Calls every route in the description of the API, with all that another member could know of
//! Farm.

use std::collections::BTreeSet;

use minidlt_integration::{Client, Cluster, Foreground, PATIENCE, commands::expect, program};
use serde_json::{Value, json};

use super::{DAIRY, FARM, SECRET, eventually, network, submit, trade};

fn values(name: &str, ids: &[String], height: u64) -> Vec<String> {
    let known: &[&str] = match name {
        "id" => return ids.to_vec(),
        "at" => return (1..=height).map(|at| at.to_string()).collect(),
        "type" | "record_type" => &["invoice", "lot"],
        "name" => &["invoice", "INV-1", "terms.txt"],
        "book" => &["stock"],
        "organisation" => &["Farm"],
        "user" => &["admin-Farm@Farm", "clerk@Farm"],
        "node" => &["node0@Org01"],
        "policy" | "contract" | "function" | "key" => &["any"],
        other => panic!("name the values of {other} that could show something of Farm"),
    };
    known.iter().map(|one| (*one).into()).collect()
}

/// Each with its route, its head and its body.
fn requests(description: &Value, ids: &[String], height: u64) -> Vec<(String, String, String)> {
    let queries = [
        "private=true",
        "holders=Farm,Org02",
        "account=Farm",
        "outstanding=true",
        "before=true",
        "ended=true",
        "disclose=note",
        "results=true",
        "where=seller:eq:Farm",
        "organisation=Farm",
    ];
    let rows = json!([{"number": "INV-1", "seller": "Dairy", "buyer": "Org02"}]);
    let sheets = [
        json!({"rows": rows, "private": true}),
        json!({
            "rows": [{"number": "INV-1"}],
            "private": true,
            "cancel": true,
            "holders": ["Farm", "Org02"],
        }),
    ];
    let mut all = Vec::new();
    for (route, methods) in description["paths"].as_object().expect("routes") {
        let mut paths = vec![route.clone()];
        for name in route.split(['{', '}']).skip(1).step_by(2) {
            let fill = |path: String| {
                values(name, ids, height)
                    .into_iter()
                    .map(move |it| path.replace(&format!("{{{name}}}"), &it))
            };
            paths = paths.into_iter().flat_map(fill).collect();
        }
        for (method, operation) in
            methods.as_object().expect("methods").iter().filter(|(name, _)| *name != "parameters")
        {
            let names: Vec<_> = operation["parameters"]
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(|one| one["name"].as_str())
                .collect();
            let mut subsets = vec![String::new()];
            for query in queries
                .iter()
                .filter(|query| names.iter().any(|name| query.starts_with(&format!("{name}="))))
            {
                subsets.extend(subsets.clone().iter().map(|others| format!("{query}&{others}")));
            }
            let bodies = match method.as_str() {
                "get" => vec![String::new()],
                _ if route.ends_with("/compare") => sheets.iter().map(Value::to_string).collect(),
                _ => vec!["{}".into()],
            };
            for (path, query) in paths.iter().flat_map(|path| {
                subsets.iter().map(move |query| (path, query.trim_end_matches('&')))
            }) {
                let head = format!(
                    "{} {path}?{query} HTTP/1.1\r\ncontent-type: application/json\r\n",
                    method.to_uppercase()
                );
                all.extend(bodies.iter().map(|body| (route.clone(), head.clone(), body.clone())));
            }
        }
    }
    all
}

/// The routes whose answers have the secret: as text, or at any offset in base64.
fn revealing<'a>(
    cluster: &Cluster,
    user: &str,
    requests: impl Iterator<Item = &'a (String, String, String)>,
) -> BTreeSet<&'a str> {
    let mut client = Client::new(cluster, 0, user).patient();
    let reveals = |(_, head, body): &&(String, String, String)| {
        // curl is slower, and also reads streamed and binary answers.
        let (_, answer) = client.request(head, body.as_bytes(), PATIENCE).unwrap_or_else(|_| {
            let words: Vec<_> = head.split(' ').collect();
            cluster.request(0, user, words[1], &["--request", words[0], "--json", body])
        });
        [SECRET, "TUFSS0VE", "1BUktFR", "NQVJLRU"].iter().any(|form| answer.contains(form))
    };
    requests.filter(reveals).map(|(route, ..)| route.as_str()).collect()
}

#[test]
#[ignore = "full"]
fn no_route_shows_a_member_what_another_on_its_host_holds() {
    let cluster = &network();
    trade(cluster);
    let order = json!({"number": "PO-1", "seller": "Farm", "buyer": "Org02", "note": SECRET});
    let proposal = submit(cluster, FARM, order, "--type order --attach terms.txt --propose");
    eventually(cluster, "admin-Org02", "proposals list --mine", "PO-1");
    let invitation = ["--json", r#"{"user": "clerk", "display_name": "MARKED"}"#];
    assert_eq!(cluster.request(0, FARM, "/v1/invitations", &invitation).0, 200);
    submit(
        cluster,
        DAIRY,
        json!({"number": "D-1", "seller": "Dairy", "kg": 7}),
        "--type lot --wait",
    );
    submit(
        cluster,
        DAIRY,
        json!({"number": "D-2", "seller": "Dairy", "buyer": "Farm"}),
        "--type invoice --wait",
    );
    let height = cluster.wait_agreed();

    let known = json!(cluster.chain(2)).to_string();
    let named = known.split("id\":\"").skip(1).filter_map(|rest| rest.get(..64));
    let ids: BTreeSet<_> = named
        .chain(proposal.split_whitespace().filter(|word| word.len() == 64))
        .map(str::to_owned)
        .collect();
    let requests =
        requests(&cluster.get(0, "/v1/openapi.json"), &ids.into_iter().collect::<Vec<_>>(), height);
    assert_eq!(revealing(cluster, DAIRY, requests.iter()), [].into());
    let reads = || {
        requests
            .iter()
            .filter(|(route, head, _)| head.starts_with("GET") || route.ends_with("}/compare"))
    };
    assert_eq!(revealing(cluster, "admin", reads()), [].into(), "not even to the host's users");
    // The same requests do find it for its owner.
    let own = revealing(cluster, FARM, reads());
    println!("{} requests; Farm finds its own at {own:#?}", requests.len());
    assert!(
        own.len() >= 15 && own.contains("/v1/invitations") && own.contains("/v1/proposals/{id}"),
        "{own:#?}"
    );

    for (user, sees) in [(FARM, true), (DAIRY, false)] {
        let mut watch = program(&[]);
        watch.args(["watch", "--from", "1", "--json", "--as"]).arg(cluster.user(user));
        let mut stream = Foreground::start(watch);
        stream.wait_for("D-2", PATIENCE);
        assert_eq!(stream.saw(SECRET), sees);
    }
    assert_eq!(
        [0, 1].map(|node| cluster.node(node).join("data/logins.json").exists()),
        [true, false]
    );
    // A key that only Farm has is free for Dairy.
    submit(
        cluster,
        DAIRY,
        json!({"number": "MARKED-2", "seller": "Dairy", "buyer": "Dairy"}),
        "--type invoice --wait",
    );
    // One who has left a record gets no later revision, although its node has them.
    expect(cluster, DAIRY, "record set invoice D-2 buyer=Dairy", 0, &[]);
    expect(cluster, DAIRY, "record set invoice D-2 note=LATER", 0, &[]);
    assert!(!expect(cluster, FARM, "record history invoice D-2", 0, &[]).contains("LATER"));
}
