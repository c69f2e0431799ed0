//! Streams of blocks with a filter by type and condition, in each client.

use std::fs;

use minidlt_client::{Client, block_on};
use minidlt_integration::{Cluster, Foreground, Mode, PATIENCE, commands::done, program, run};
use minidlt_protocol::types::Height;
use serde_json::{Value, json};

use crate::clients::{in_python, in_typescript};

/// The transactions of each block up to `last` that have a lot of 500 kg to 600 kg, as a user's
/// node shows them.
fn heavy_lots(cluster: &Cluster, user: &str, last: u64) -> Vec<Vec<Value>> {
    block_on(async {
        let client = Client::connect(cluster.user(user)).await.unwrap();
        let conditions = vec!["kg:ge:500".into(), "kg:le:600".into(), "price:eq:9.5".into()];
        let mut stream =
            client.follow(Some(Height::new(1))).with_filter("lot".parse().ok(), conditions);
        let mut blocks = Vec::new();
        for _ in 0..last {
            blocks.push(
                stream.next().await.unwrap().read::<Value>().unwrap()["content"]
                    .as_array()
                    .unwrap()
                    .clone(),
            );
        }
        blocks
    })
}

#[test]
#[ignore = "full"]
fn filter_selects_alike_in_all_clients_and_tells_strangers_nothing() {
    let mut cluster = Cluster::init(2, Mode::Bft);
    let lot =
        serde_json::from_value(json!({"schema": {"properties": {"price": {"format": "decimal"}}}}))
            .unwrap();
    cluster.change_genesis(|genesis| genesis.record_types = [("lot".parse().unwrap(), lot)].into());
    cluster.start_all();
    let submit = |kg: u64, flags: &[&str]| {
        let file = cluster.directory.path().join(format!("{kg}.json"));
        fs::write(&file, json!({"kg": kg, "price": "9.50"}).to_string()).unwrap();
        done(&cluster, "trader", &[&["submit", file.to_str().unwrap(), "--wait"], flags].concat())
    };
    submit(501, &[]);
    for kg in [499, 502, 601] {
        submit(kg, &["--type", "lot"]);
    }
    let said = [498, 503].map(|kg| submit(kg, &["--type", "lot", "--private-to", "Org01"]));
    let id = said[0].rsplit_once("transaction ").unwrap().1.lines().next().unwrap();
    done(&cluster, "admin", &["private", "purge", id]);
    submit(497, &["--type", "lot", "--private-to", "Org01"]);
    let last = cluster.wait_agreed();

    let told = |one: &Value| match one["operation"].as_object().unwrap().iter().next().unwrap() {
        (name, operation) if name == "record" => operation["contents"][0]["kg"].clone(),
        (name, _) => one["content"].get("kg").cloned().unwrap_or_else(|| json!(name)),
    };
    let [own, other] = ["trader", "admin-Org02"].map(|user| heavy_lots(&cluster, user, last));
    assert_eq!(
        own.iter().flatten().map(told).collect::<Value>(),
        json!([502, "private", 503, "custody"])
    );
    let hidden = json!([502, "private", "private", "custody", "private"]);
    assert_eq!(other.iter().flatten().map(told).collect::<Value>(), hidden);

    let counts = own.iter().map(|block| block.len().to_string()).collect::<Vec<_>>().join(" ");
    for mut client in [in_python(&cluster), in_typescript(&cluster)] {
        assert_eq!(
            run(client.arg("filter").arg(cluster.user("trader")).arg(last.to_string())).trim(),
            counts
        );
    }
    let mut watch = program(&[]);
    watch
        .args("watch --json --from 1 --type lot --where kg:gt:600 --as".split(' '))
        .arg(cluster.user("trader"));
    let mut watching = Foreground::start(watch);
    watching.wait_for("\"height\"", PATIENCE);
    assert!(watching.saw(r#"{"kg":601,"#), "{:?}", watching.seen);
}
