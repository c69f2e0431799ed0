//! Credit limits, freezes, forced moves and value dates in all copies of the ledger.

use minidlt_integration::{
    commands::{self, done},
    until,
};
use serde_json::{Value, json};

use super::{POSTGRES, SQLITE, Site, books::submit};
use crate::{
    manual::blocks,
    webhooks::{Receiver, configure, deliver},
};

const BALANCES: &str =
    "select account, asset, balance, reserved, credit_limit, available, cast(frozen as integer)
                        from ledger_balances order by 1, 2";
const EXTENDED_TABLES: &str = "select table_name from information_schema.columns
                               where table_name like '%_postings' and column_name = 'control'
                               order by 1 desc";

fn start(keeper: Option<&str>) -> Site {
    let site = Site::start(json!({}));
    let authority = json!({"organisation": "Org01", "role": "submitter"});
    site.change(json!({
        "set_book": {
            "name": "clearing",
            "decimals": 2,
            "authority": authority,
            "dated": true,
            "keeper": keeper,
        },
    }));
    let charge = json!({
        "moves": [
            {
                "book": "clearing",
                "asset": "EUR",
                "from": "Org01/a",
                "to": "Org01/b",
                "amount": "/sum",
                "date": "/day",
            },
        ],
        "states": {
            "field": "status", "first": ["held", "done"], "pending": ["held"], "posted": ["done"],
            "steps": [{"from": "held", "to": "done", "policy": authority}],
        },
    });
    let limit = json!({
        "moves": [
            {
                "control": "limit",
                "book": "clearing",
                "asset": "/id",
                "to": "Org01/a",
                "amount": "/sum",
            },
        ],
    });
    let seizure = json!({"moves": [
        {
            "control": "freeze",
            "book": "clearing",
            "to": "/id",
            "amount": 1,
            "when": "!has(self.sum)",
        },
        {
            "book": "clearing",
            "asset": "EUR",
            "from": "Org01/b",
            "amount": "/sum",
            "forced": true,
            "when": "has(self.sum)",
        },
    ]});
    for (name, mut keyed) in [("charge", charge), ("limit", limit), ("seizure", seizure)] {
        keyed["key"] = json!(["id"]);
        if let Some(keeper) = keeper {
            keyed["private"] = json!({"holders": [keeper]});
        }
        site.change(json!({
            "set_record_type": {"name": name, "schema": {"type": "object"}, "keyed": keyed},
        }));
    }
    site
}

fn close(site: &Site, through: &str) {
    site.commit(
        "trader",
        json!({"change": {"close_book": {"name": "clearing", "through": through}}}),
    );
}

fn update(site: &Site, flags: &str) {
    for to in [POSTGRES, SQLITE] {
        site.mirror(to, &format!("--once{flags}"), 0, "has all blocks");
    }
}

/// Mirrors and the sender are restarted between a closing and the step that it defers.
fn copies_follow_the_authority(site: Site, keeper: Option<&str>) -> Site {
    let cluster = &site.cluster;
    let flags = if keeper.is_some() { " --private" } else { "" };
    let charge = |id: &str, sum: f64, status: &str| {
        json!({
            "id": id,
            "sum": sum,
            "day": "2024-11-20",
            "status": status,
        })
    };
    update(&site, flags);
    let private_table = if keeper.is_some() { "\nledger_private_postings" } else { "" };
    assert_eq!(
        site.query(POSTGRES, EXTENDED_TABLES),
        format!("ledger_public_postings{private_table}")
    );

    submit(cluster, "limit", &[json!({"id": "EUR", "sum": 100}), json!({"id": "USD", "sum": 7})]);
    submit(cluster, "charge", &[charge("A", 70.1, "done"), charge("B", 20.0, "held")]);
    close(&site, "2024-11-30");
    update(&site, flags);
    site.both_give(
        BALANCES,
        "Org01/a|EUR|-70.1|20|100|9.9|0\nOrg01/a|USD|0|0|7|7|0\nOrg01/b|EUR|70.1|0|0|70.1|0",
    );

    let mut receiver = Receiver::in_python(0);
    let receivers = [
        ("money", "events: [{event: balance, private: true}]"),
        ("controls", "events: [{event: control, private: true, account: Org01/a, asset: EUR}]"),
        ("closings", "events: [{event: book.closed, book: clearing}]"),
    ];
    configure(cluster, &receivers.map(|(name, events)| (name, receiver.port, events)));
    let sender = deliver(cluster, "trader", &[]);
    let positions =
        || std::fs::read_to_string(cluster.directory.path().join("hooks.yaml.positions"));
    until("the closing is saved", || {
        positions().is_ok_and(|text| text.matches("2024-11-30").count() == 3)
    });
    drop(sender);

    done(cluster, "trader", &["record", "set", "charge", "B", "status=done"]);
    close(&site, "2024-12-31");
    done(cluster, "trader", &["record", "set", "limit", "EUR", "sum=50"]);
    submit(cluster, "seizure", &[json!({"id": "Org01"}), json!({"id": "fee", "sum": 5})]);
    update(&site, flags);
    check_views(&site);
    let _sender = deliver(cluster, "trader", &[]);
    check_events(&mut receiver);

    done(cluster, "trader", &["record", "cancel", "seizure", "Org01"]);
    update(&site, flags);
    site.both_give("select count(*) from ledger_balances where frozen", "0");
    let table = if keeper.is_some() { "ledger_private_postings" } else { "ledger_public_postings" };
    for to in [POSTGRES, SQLITE] {
        site.mirror(to, &format!("--verify{flags}"), 0, "are what the ledger says");
        site.query(
            to,
            &format!("update {table} set date = '2024-11-20' where date = '2024-12-01'"),
        );
        site.mirror(to, &format!("--verify{flags}"), 1, "differs in date");
    }
    site
}

fn check_views(site: &Site) {
    site.both_give(
        BALANCES,
        "Org01/a|EUR|-90.1|0|50|-40.1|1\nOrg01/a|USD|0|0|7|7|1\nOrg01/b|EUR|85.1|0|0|85.1|1",
    );
    site.both_give(
        "select key, amount, value_date from ledger_movements where amount > 0 and not forced \
         order by 1",
        "A|70.1|2024-11-20\nB|20|2024-12-01",
    );
    site.both_give(
        "select amount from ledger_movements where forced and value_date > '2025-01-01'",
        "-5",
    );
    site.both_give("select count(*) from ledger_postings", "6");
    site.both_give(
        "select type, account, asset, control, change, value_after from ledger_controls order by \
         height, key",
        "limit|Org01/a|EUR|limit|100|100\nlimit|Org01/a|USD|limit|7|7\n\
         limit|Org01/a|EUR|limit|-50|50\n\
         seizure|Org01||freeze|1|1",
    );
    site.both_give(
        "select authority ->> 'organisation', closed_through from ledger_books where dated",
        "Org01|2024-12-31",
    );
    let mark = "<!-- run by integration/tests/mirror/authority.rs: freezes -->";
    site.both_give(&blocks("node/docs/use/sql.md", mark, "sql\n"), "clearing|Org01");
    let mark = "<!-- run by integration/tests/mirror/authority.rs -->";
    let november = blocks("node/docs/use/sql.md", mark, "sql\n").replace("2026", "2024");
    assert_eq!(site.query(POSTGRES, &november), "Org01/a|EUR|-70.1|t\nOrg01/b|EUR|70.1|t");
    site.expect(
        &["sql", &november, "--private", "--format", "csv"],
        0,
        "Org01/a,EUR,-70.1,1\nOrg01/b,EUR,70.1,1\n",
    );
}

fn check_events(receiver: &mut Receiver) {
    let mut received = |count: usize, name: &str, field: &str| -> Value {
        receiver
            .first(count, name)
            .iter()
            .map(|request| request["body"]["data"][field].clone())
            .collect()
    };
    let money = received(4, "money", "transfers");
    assert_eq!(
        json!([0, 1, 2].map(|event| &money[event][0]["date"])),
        json!(["2024-11-20", null, "2024-12-01"])
    );
    let seized = json!({
        "book": "clearing",
        "asset": "EUR",
        "from": "Org01/b",
        "amount": "5",
        "reserved": "0",
        "forced": true,
    });
    assert_eq!(money[3], json!([seized]));
    let limit = |change: &str| {
        json!({
            "control": "limit",
            "book": "clearing",
            "account": "Org01/a",
            "asset": "EUR",
            "change": change,
        })
    };
    let freeze =
        json!({"control": "freeze", "book": "clearing", "account": "Org01", "change": "1"});
    assert_eq!(
        received(3, "controls", "controls"),
        json!([[limit("100")], [limit("-50")], [freeze]])
    );
    assert_eq!(received(2, "closings", "through"), json!(["2024-11-30", "2024-12-31"]));
}

#[test]
#[ignore = "full"]
fn public_copies_have_controls_and_dates_even_if_an_earlier_release_made_them() {
    let site = start(None);
    drop_later_columns(&site, "", &["ledger_public_postings"]);
    check_public_copies(site);
}

#[test]
#[ignore = "full"]
fn private_copies_have_controls_and_dates_even_if_an_earlier_release_made_them() {
    let site = start(Some("Org01"));
    drop_later_columns(&site, " --private", &["ledger_public_postings", "ledger_private_postings"]);
    check_private_copies(site);
}

/// A new mirror has all columns at once. This leaves its tables as release 0.5.0 made them.
fn drop_later_columns(site: &Site, flags: &str, tables: &[&str]) {
    update(site, flags);
    let columns = ["date", "forced", "control", "control_change", "control_after"];
    for table in tables {
        for column in columns {
            site.query(POSTGRES, &format!("alter table {table} drop column {column} cascade"));
        }
    }
    site.mirror(POSTGRES, &format!("--verify{flags}"), 1, "run minidlt mirror on it first");
}

fn check_public_copies(site: Site) {
    let site = copies_follow_the_authority(site, None);
    let long = "1000000000000000000.01";
    submit(&site.cluster, "limit", &[json!({"id": "JPY", "sum": long})]);
    let select =
        "select change, credit_limit from ledger_controls join ledger_balances using (asset)";
    site.expect(&["sql", select, "--format", "csv"], 0, &format!("{long},{long}\n"));
}

fn check_private_copies(site: Site) {
    let site = copies_follow_the_authority(site, Some("Org01"));
    site.expect(
        &["sql", "select * from ledger_controls"],
        2,
        "private books are left out: clearing",
    );
    site.server.administer("create role bi; grant bi to analyst");
    site.server.query("grant select on all tables in schema public to bi");
    for view in ["journal", "postings", "movements", "controls", "balances"] {
        assert_eq!(
            site.server.query(&format!("set role bi; select count(*) from ledger_{view}")),
            "0"
        );
    }
    for line in [
        "export records --private --out records.jsonl",
        "export transactions --private --out all.jsonl",
        "archive archive",
    ] {
        commands::expect(&site.cluster, "trader", line, 0, &[]);
    }
}
