//! Faults while a node drops old pages and gives their space back. Each run begins with the same
//! ledger.

use minidlt_integration::{Cluster, Mode, Random, contracts::deploy, not_run, until};
use minidlt_protocol::{
    contract::{Invoke, MAX_FUEL},
    transaction::{Body, Content, Operation},
};
use serde_json::{Value, json};

use super::{
    Client, Tally, copy,
    disk::{Change, Disk, Fault},
    end, most, start, verified,
};

/// Points in an everyday run.
const POINTS: usize = 2;
/// They replace enough pages for a compaction.
const CALLS: u64 = 10;
const PRUNED: &str = "minidlt_pruned_height";
/// Stores its arguments under 1,000 keys, from `AAA` on.
const FILL: &str = r#"(module
    (import "minidlt_v1" "input" (func $input (param i32 i32) (result i32)))
    (import "minidlt_v1" "put" (func $put (param i32 i32 i32 i32)))
    (memory (export "memory") 1)
    (data (i32.const 0) "A")
    (func (export "fill") (local $k i32)
        (loop
            (i32.store8 (i32.const 1) (i32.add (i32.const 65) (i32.div_u (local.get $k) (i32.const 32))))
            (i32.store8 (i32.const 2) (i32.add (i32.const 65) (i32.rem_u (local.get $k) (i32.const 32))))
            (call $put (i32.const 0) (i32.const 3) (i32.const 8) (call $input (i32.const 8) (i32.const 64)))
            (br_if 0 (i32.lt_u (local.tee $k (i32.add (local.get $k) (i32.const 1))) (i32.const 1000))))))"#;

/// Each receipt proves its signer in another version of the state, and the history has a value of
/// each.
fn answers(cluster: &Cluster, client: &Client) -> Vec<Value> {
    let ids = client.acknowledged.iter().take(CALLS as usize);
    let receipts = ids.map(|(id, _)| format!("/v1/transactions/{id}/receipt"));
    receipts
        .chain(["/v1/contracts/fill/state/AAA/history".into()])
        .map(|path| cluster.get(0, &path))
        .collect()
}

/// The changes from the pruner's first write to the removal of a table, once that has happened. An
/// idle node writes nothing else to the ledger.
fn of_pruning(changes: &[Change]) -> Option<std::ops::RangeInclusive<usize>> {
    let first = changes
        .iter()
        .position(|change| change.is_of_a_log() && change.path.starts_with("ledger/"))?;
    let frees = |change: &Change| change.call == "unlink" && change.path.ends_with(".sst");
    Some(first..=first + changes[first..].iter().position(frees)?)
}

#[test]
#[ignore = "full"]
fn single_node_answers_the_same_after_any_disk_fault_while_it_prunes() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let data = cluster.node(0).join("data");
    let saved = cluster.directory.path().join("saved");
    let disk = match Disk::under(&data) {
        Ok(disk) => disk,
        Err(why) => return not_run("faults while a node prunes", &why),
    };
    cluster.start_node_by(0, &["env", "MINIDLT_PRUNE_AFTER_SECONDS=never"]);
    cluster.wait_ready(0);
    deploy(&cluster, "fill", &wat::parse_str(FILL).expect("a module"));
    let mut client = Client::of(&cluster);
    for call in 0..CALLS {
        let [contract, function] = ["fill"; 2].map(|name| name.parse().expect("a name"));
        let arguments = Some(Content::from_json(&json!(call)));
        let operation = Operation::Invoke(
            Invoke { contract, function, arguments, fuel: MAX_FUEL, needs: None }.into(),
        );
        let bytes =
            client.author.sign(&Body { operation, ..client.author.body(call, &Value::Null) });
        assert!(client.send(&cluster, 0, bytes));
    }
    let height = cluster.wait_agreed();
    let expected = answers(&cluster, &client);
    assert_eq!((cluster.metric(0, PRUNED), cluster.stop_node(0)), (0.0, 0));
    std::fs::rename(&data, &saved).expect("it is moved away");
    cluster.configure(0, "prune_after_seconds: 1\n");

    let live = |cluster: &mut Cluster, fault: Option<(usize, Fault)>| {
        copy(&saved, &data);
        start(cluster, 0, &disk, fault);
        until("it has met the fault, or given space back", || {
            let changes = disk.changes();
            cluster.is_over(0)
                || fault.is_some_and(|(at, _)| changes.len() >= at)
                || of_pruning(&changes).is_some()
        });
    };
    live(&mut cluster, None);
    let changes = disk.changes();
    assert_eq!(cluster.stop_node(0), 0);
    let faults = |at| Fault::ALL.map(|fault| (at, fault));
    let points = of_pruning(&changes).expect("it has pruned").flat_map(faults);
    let points =
        points.filter(|(at, fault)| fault.suits(&changes[*at])).map(|(at, fault)| (at + 1, fault));
    let mut points: Vec<_> = points.into_iter().collect();
    let mut random = Random::seeded();
    let mut tally = Tally::default();
    // The first is a kill at the pruner's write.
    while points.len() > most(POINTS) {
        points.swap_remove(1 + random.below(points.len() - 1));
    }
    for point in points {
        let log = cluster.log(0).len();
        client.acknowledged.truncate(CALLS as usize);
        live(&mut cluster, Some(point));
        let _answered = !cluster.is_over(0) && client.submit(&cluster, 0);
        tally.count(point.1, end(&mut cluster, 0, &disk, point, log));
        cluster.start_node(0);
        cluster.wait_ready(0);
        client.submit_again(&cluster, 0);
        until("it has pruned", || cluster.metric(0, PRUNED) >= height as f64);
        assert_eq!(answers(&cluster, &client), expected, "after {point:?}");
        client.assert_kept(&cluster, 0);
        assert_eq!(cluster.stop_node(0), 0);
        assert_eq!(verified(&cluster, 0), 1 + client.acknowledged.len(), "after {point:?}");
    }
    tally.tell_ends();
}
