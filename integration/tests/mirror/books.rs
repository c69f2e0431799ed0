//! Movements and balances in SQL.

use std::fs;

use minidlt_integration::{
    Author, CBOR, Cluster, Mode,
    commands::{self, done},
};
use minidlt_protocol::registry::Role;
use serde_json::{Value, json};

use super::{POSTGRES, SQLITE, Site, expect};

/// The changes that set a book and its types. A lot issues its weight, and a shipment reserves and
/// then moves some.
pub fn definitions() -> [Value; 3] {
    let lot = json!({
        "key": ["id"],
        "fixed": ["kg"],
        "moves": [{"book": "mass", "to": "Org01", "amount": "/kg"}],
    });
    let shipment = json!({
        "key": ["id"],
        "references": {"lot": "lot"},
        "moves": [{"book": "mass", "asset": "/lot", "from": "Org01", "to": "/to", "amount": "/kg"}],
        "states": {
            "field": "status",
            "first": ["packed", "sent"],
            "pending": ["packed"],
            "posted": ["sent"],
            "steps": [{"from": "packed", "to": "sent"}],
        },
    });
    let set = |name: &str, keyed: Value| {
        json!({
            "set_record_type": {"name": name, "schema": {"type": "object"}, "keyed": keyed},
        })
    };
    [
        json!({"set_book": {"name": "mass", "decimals": 18, "assets": "lot"}}),
        set("lot", lot),
        set("shipment", shipment),
    ]
}

/// The same for a private book that Org01 keeps. A bar issues its weight, and a sale moves some.
pub fn private_definitions(readers: &[&str]) -> [Value; 3] {
    let private = |holders: &[&str]| json!({"holders": holders, "readers": readers});
    let bar = json!({
        "key": ["id"], "fixed": ["kg"], "private": private(&["Org01"]),
        "moves": [{"book": "gold", "to": "Org01", "amount": "/kg"}],
    });
    let sale = json!({
        "key": ["id"], "references": {"bar": "bar"}, "private": private(&["Org01", "/to"]),
        "moves": [{"book": "gold", "asset": "/bar", "from": "Org01", "to": "/to", "amount": "/kg"}],
    });
    let set = |name: &str, keyed: Value| {
        json!({
            "set_record_type": {"name": name, "schema": {"type": "object"}, "keyed": keyed},
        })
    };
    let book =
        json!({"set_book": {"name": "gold", "decimals": 18, "assets": "bar", "keeper": "Org01"}});
    [book, set("bar", bar), set("sale", sale)]
}

/// Submits rows as the trader.
#[track_caller]
pub fn submit(cluster: &Cluster, record_type: &str, rows: &[Value]) {
    let file = cluster.directory.path().join("rows.jsonl");
    fs::write(&file, rows.iter().map(|row| format!("{row}\n")).collect::<String>())
        .expect("written");
    done(cluster, "trader", &["submit", &file.to_string_lossy(), "--type", record_type, "--wait"]);
}

pub fn sale(id: &str, kg: f64, to: &str) -> Value {
    json!({"id": id, "bar": "B@Org01", "kg": kg, "to": to})
}

pub fn create(record_type: &str, content: Value) -> Value {
    json!({
        "type": record_type,
        "content": content,
        "consent": {"after": {"terms": 0, "parties": ["Org01"]}},
    })
}

/// Changes a field of what [`create`] made. Without one, it cancels the record.
pub fn amend(created: &Value, change: Option<(&str, &str)>) -> Value {
    let mut edit = created.clone();
    edit["replaces"] = 1.into();
    edit["before"] = created["content"].clone();
    edit["consent"]["before"] = created["consent"]["after"].clone();
    match change {
        Some((field, value)) => edit["content"][field] = value.into(),
        None => (edit["content"], edit["consent"]["after"]["parties"]) = (Value::Null, json!([])),
    }
    edit
}

/// From lot A, which it names without the owner.
pub fn shipment(id: &str, kg: f64, to: &str, status: &str) -> Value {
    create("shipment", json!({"id": id, "lot": "A", "kg": kg, "to": to, "status": status}))
}

#[test]
#[ignore = "full"]
fn mirror_has_movements_and_exact_balances() {
    let site = Site::start(json!({}));
    definitions().into_iter().for_each(|change| site.change(change));
    let [sent, packed] =
        [shipment("S1", 0.1, "Org01/mill", "sent"), shipment("S2", 0.2, "Org01/mill", "packed")];
    let id = site.commit(
        "trader",
        json!({"revise": [sent, packed, create("lot", json!({"id": "A", "kg": 10}))]}),
    );
    site.mirror_both();
    let balances =
        "select account, asset, balance, reserved, available from ledger_balances order by 3";
    site.both_give(balances, "Org01/mill|A@Org01|0.1|0|0.1\nOrg01|A@Org01|9.9|0.2|9.7");

    // The next run has only the database to go by.
    site.commit(
        "trader",
        json!({"revise": [amend(&sent, None), amend(&packed, Some(("status", "sent")))]}),
    );
    site.mirror_both();
    site.both_give(balances, "Org01/mill|A@Org01|0.2|0|0.2\nOrg01|A@Org01|9.8|0|9.8");
    site.both_give(
        "select key, revision, counterparty, amount, reserved, balance_after from ledger_movements
         where account = 'Org01' order by height, position, ordinal",
        "A|1||10|0|10\nS1|1|Org01/mill|-0.1|0|9.9\nS2|1|Org01/mill|0|0.2|9.9\n\
         S1|2|Org01/mill|0.1|0|10\n\
         S2|2|Org01/mill|-0.2|-0.2|9.8",
    );
    site.both_give("select id from ledger_movements where type = 'lot'", &id);
    let sql = |select: &str, part: &str| site.expect(&["sql", select, "--format", "csv"], 0, part);
    sql(
        "select sum(amount) as n from ledger_movements where amount > 0 and account <> 'Org01'",
        "n\n0.3\n",
    );
    sql(
        "select distinct typeof(amount) as kind from ledger_movements where amount = 0.1",
        "real\n",
    );

    let long = "10.000000000000000001";
    site.commit("trader", json!({"revise": [create("lot", json!({"id": "B", "kg": long}))]}));
    let select = "select balance from ledger_balances where balance > 9 order by balance";
    sql(select, &format!("balance\n9.8\n{long}\n"));
    sql(
        "select amount from ledger_movements where amount > '10' and created > '2000'",
        &format!("amount\n{long}\n"),
    );
    for to in [POSTGRES, SQLITE] {
        site.query(
            to,
            "update ledger_public_postings set balance_after = '99' where balance_after = '9.8'",
        );
        site.mirror(to, "--verify", 1, "differs in balance_after");
        site.mirror(to, "--redo-from 1 --once", 0, "has all blocks");
    }
    assert_eq!(site.query(POSTGRES, select), format!("9.8\n{long}"));
}

/// Org01 is the keeper, Org02 a party, and Org03 a reader.
#[test]
#[ignore = "full"]
fn mirror_has_private_balances_only_where_it_has_all_movements() {
    let cluster = Cluster::init(3, Mode::Bft);
    cluster.change_genesis(|genesis| {
        genesis.users.iter_mut().for_each(|user| user.roles.extend([Role::Submitter]))
    });
    let site = Site::of(cluster, json!({}));
    let Site { cluster, .. } = &site;
    private_definitions(&["Org03"]).iter().for_each(|change| agree(cluster, change));
    submit(cluster, "bar", &[json!({"id": "B", "kg": 10})]);
    submit(cluster, "sale", &[sale("S1", 0.1, "Org02"), sale("S2", 0.2, "Org02/vault")]);
    cluster.wait_agreed();
    let balances = "select account, balance from ledger_balances order by 1";
    let sql = |user: &str, flags: &[&str], select: &str, rows: &str| {
        let words = [&["sql", select, "--format", "csv"], flags].concat();
        let said = expect(&mut site.command(user, &words), 0, "");
        assert_eq!(
            said.split_once('\n').map(|(_, rows)| rows.trim_end()),
            Some(rows),
            "{user}: {said}"
        );
    };
    let own = "Org02,0.1\nOrg02/vault,0.2";
    let all = "Org01,9.7\nOrg02,0.1\nOrg02/vault,0.2";
    sql("trader", &["--private"], balances, all);
    sql("admin-Org02", &["--private"], balances, own);
    sql("trader", &[], "select count(*) from ledger_postings", "0");

    // A copy begins to include private books, and then has only the database to go by.
    let mirror = |user: &str, to: &str, flags: &[&str], code: i32, part: &str| {
        expect(
            &mut site.command(user, &[&["mirror", "--private", "--to", to], flags].concat()),
            code,
            part,
        );
    };
    let copies = [("trader", POSTGRES), ("trader", SQLITE), ("admin-Org03", "reader.sqlite")];
    let update = || {
        cluster.wait_agreed();
        for (user, to) in copies {
            mirror(user, to, &["--once"], 0, "has all blocks");
            mirror(user, to, &["--verify"], 0, "are what the ledger says");
        }
    };
    site.mirror_both();
    site.both_give(balances, "");
    update();
    assert_eq!(site.query("reader.sqlite", balances), all.replace(',', "|"));
    let movements =
        "select type, key, owner, revision, counterparty, balance_after from ledger_movements
                     where account = 'Org01' order by height, position, ordinal";
    site.both_give(
        movements,
        "bar|B|Org01|1||10\nsale|S1|Org01|1|Org02|9.9\nsale|S2|Org01|1|Org02/vault|9.7",
    );
    site.server.administer("create role bi; grant bi to analyst");
    site.server.query("grant select on all tables in schema public to bi");
    assert_eq!(site.server.query("set role bi; select count(*) from ledger_balances"), "0");

    // A reader that is also a party still has the whole book.
    let purged =
        site.server.query("select private_id from ledger_movements where account = 'Org02'");
    submit(cluster, "sale", &[sale("S3", 1.0, "Org03")]);
    cluster.wait_agreed();
    commands::agree(cluster, 0, &["private", "purge", &purged], "admin", &["admin-Org02"]);
    update();
    assert_eq!(
        site.query("reader.sqlite", balances),
        "Org01|8.7\nOrg02|0.1\nOrg02/vault|0.2\nOrg03|1"
    );
    let after_purge = "bar|B|Org01|1||10\nsale|||1|Org02|9.9\nsale|S2|Org01|1|Org02/vault|9.7\n\
                       sale|S3|Org01|1|Org03|8.7";
    site.both_give(movements, after_purge);
    let select = "select key, balance_after from ledger_movements order by 2";
    sql("admin-Org02", &["--private"], select, ",0.1\nS2,0.2");
    for to in [POSTGRES, SQLITE] {
        site.query(to, "update ledger_private_postings set amount = '9' where account = 'Org02'");
        mirror("trader", to, &["--verify"], 1, "differs in amount");
        mirror("trader", to, &["--once", "--redo-from", "0"], 0, "has all blocks");

        let first = "(select id from ledger_extracts order by height limit 1)";
        site.query(to, &format!("delete from ledger_private_postings where extract_id in {first}"));
        site.query(to, &format!("delete from ledger_private_extracts where id in {first}"));
        mirror("trader", to, &["--verify"], 1, "ledger_private_extracts, id ");
        mirror("trader", to, &["--once", "--redo-from", "0"], 0, "has all blocks");
    }
    site.both_give(movements, after_purge);
    let long = "10.000000000000000001";
    submit(cluster, "bar", &[json!({"id": "C", "kg": long})]);
    let select = "select amount from ledger_movements join ledger_balances using (account, asset) \
                  where balance > '10'";
    site.expect(&["sql", "--private", select, "--format", "csv"], 0, &format!("amount\n{long}\n"));
    site.expect(&["export", "records", "--private", "--out", "records.jsonl"], 0, "");
    site.expect(&["export", "transactions", "--private", "--out", "transactions.jsonl"], 0, "");
}

/// Commits a change with the signatures of the first two organisations' administrators.
pub fn agree(cluster: &Cluster, change: &Value) {
    let author = Author::of(cluster, "admin");
    let body = author.body_of(0, &json!({ "change": change }));
    let signed = author.sign_with(&body, [&Author::of(cluster, "admin-Org02")]);
    let answer = cluster.post(0, "admin", "?wait=committed&timeout=60s", CBOR, &signed);
    assert_eq!(answer.status, 200, "{answer:?}");
}
