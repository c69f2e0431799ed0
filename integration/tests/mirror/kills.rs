//! Exactly once, whoever is killed.

use std::{fs, thread::sleep, time::Duration};

use minidlt_integration::{Load, PATIENCE, Plan, Random, figures, until};
use serde_json::{Value, json};

use super::{POSTGRES, SQLITE, Site};

#[test]
#[ignore = "full"]
fn every_row_is_there_once_after_mirror_and_database_were_killed() {
    let kills = figures::knob("TEST_MIRROR_KILLS", 3);
    let mut random = Random::seeded();
    let mut site = Site::start(json!({}));
    site.mirror_both();
    let load = Load::start(&site.cluster, Plan { per_second: 60, ..Plan::default() });
    for _ in 0..kills {
        let mirrors = [POSTGRES, SQLITE].map(|to| site.follow(to, &[]));
        // Each kill meets a mirror that writes, at some instant of its work.
        let mut let_it_write = |site: &Site| {
            let height = || site.server.query("select max(height) from ledger_blocks");
            let before = height();
            until("the mirror writes", || height() != before);
            sleep(Duration::from_millis(random.below(50) as u64));
        };
        let_it_write(&site);
        site.server.kill();
        site.server.resume();
        let_it_write(&site);
        drop(mirrors);
    }
    let submitted = load.finish().0.len();
    site.cluster.wait_agreed();
    // The server may still have the session of the last one.
    site.follow(POSTGRES, &[]).wait_for("has all blocks", PATIENCE);
    site.mirror_both();

    site.expect(&["export", "records", "--out", "records.jsonl"], 0, "");
    let exported =
        fs::read_to_string(site.cluster.directory.path().join("records.jsonl")).expect("a file");
    let read = |line: &str| serde_json::from_str::<Value>(line).expect("JSON");
    let fields = |row: Value| {
        json!([row["height"], row["position"], row["index"], row["id"], row["content"]])
    };
    let exported: Vec<Value> = exported.lines().map(read).map(fields).collect();
    assert_eq!(exported.len(), submitted);
    for (database, row) in [
        (POSTGRES, "json_build_array(height, position, item, id, content)"),
        (SQLITE, "json_array(height, position, item, id, json(content))"),
    ] {
        let rows = site.query(
            database,
            &format!("select {row} from ledger_current order by height, position, item"),
        );
        assert!(rows.lines().map(read).eq(exported.iter().cloned()), "{database}");
    }
    figures::count("kills_of_each", kills);
    figures::count("records", submitted);
}
