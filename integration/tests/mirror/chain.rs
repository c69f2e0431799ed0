//! All kinds of transactions become rows, also across a recovery.

use std::fs;

use minidlt_integration::contracts::{built, deploy};
use serde_json::json;

use super::{POSTGRES, SQLITE, Site};
use crate::archive::{expect, make_recovery};

#[test]
#[ignore = "full"]
fn mirror_has_revisions_links_members_and_events_across_a_recovery() {
    let schema = json!({"properties": {"number": {"type": "string"}, "kg": {"type": "number"}}});
    let mut site = Site::start(json!({
        "lot": {"schema": schema, "keyed": {"key": ["number"], "references": {"of": "lot"}}},
    }));
    let trader = json!({"name": "trader", "organisation": "Org01"});
    let create = |content| json!({"type": "lot", "content": content});
    let lots = [
        json!({"number": "C", "kg": 3, "of": ["A", "B@Org01"]}),
        json!({"number": "A", "kg": 1}),
        json!({"number": "B", "kg": 2}),
    ];
    let id = site.commit("trader", json!({ "revise": lots.map(create) }));
    site.change(
        json!({"change_user": {"user": trader, "revision": 0, "roles": ["submitter", "auditor"]}}),
    );
    site.mirror_both();
    // The next run has only the database to go by.
    site.expect(&["record", "cancel", "lot", "A"], 0, "");
    site.expect(&["record", "set", "lot", "C", "kg=4.5"], 0, "");
    site.change(json!({"change_user": {"user": trader, "revision": 1, "roles": ["submitter"]}}));
    deploy(&site.cluster, "registry", &fs::read(built().join("registry.wasm")).expect("a module"));
    let document = json!({"hash": "ab".repeat(32), "title": "deed"}).to_string();
    site.expect(&["contract", "invoke", "registry", "register", &document], 0, "");
    site.expect(
        &["contract", "invoke", "registry", "register", &document, "--fuel", "10000000"],
        1,
        "",
    );
    site.mirror_both();

    site.both_give(
        "select number, kg, _revision, _owner, _author from lot order by 1",
        "B|2|1|Org01|trader@Org01\nC|4.5|2|Org01|trader@Org01",
    );
    let history =
        "select number, kg from lot_history where _height = 1 and _replaced is not null order by 1";
    site.both_give("select count(*) from lot_history where _created <= _replaced", "2");
    site.both_give(history, "A|1\nC|3");
    site.both_give("select number, _revision from lot_history where _cancelled", "A|2");
    site.both_give("select _id from lot where number = 'B'", &id);
    site.both_give(
        "select key, field, target_key, target_owner from ledger_links order by 3",
        "C|of|A|Org01\nC|of|B|Org01",
    );
    site.both_give(
        "select kind, standing, entry ->> 'revision' from ledger_members where name = \
         'trader@Org01'",
        "user|active|2",
    );
    site.both_give(
        "select contract, name from ledger_events where data like '%abab%'",
        "registry|registered",
    );
    site.both_give(
        "select result, details -> 'invoke' ->> 'function' from ledger_transactions where \
         operation = 'invoke' order by height",
        "ok|register\nfailed|register",
    );

    let last = site.cluster.wait_agreed();
    let before = site.cluster.genesis().id();
    assert_eq!(site.cluster.stop_node(0), 0);
    make_recovery(&site.cluster);
    expect(
        &site.cluster,
        None,
        "restore network/node0 --from network/node0/data/ledger --genesis next.yaml",
        0,
        "",
    );
    fs::copy(
        site.cluster.directory.path().join("next.yaml"),
        site.cluster.network().join("genesis.yaml"),
    )
    .expect("copied");
    site.cluster.start_all();
    site.expect(&["record", "set", "lot", "B", "kg=20"], 0, "");
    for to in [POSTGRES, SQLITE] {
        site.mirror(to, "--once", 0, &format!("the network was recovered after block {last}"));
    }
    site.mirror_both();
    site.both_give("select kg from lot where number = 'B'", "20");
    site.both_give(
        &format!("select max(height) from ledger_blocks where network = '{before}'"),
        &last.to_string(),
    );
}
