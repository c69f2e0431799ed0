//! Whatever members write, and however they name it, is stored and marked.

use std::{io::Write as _, process::Stdio};

use minidlt_integration::{Author, PATIENCE, until};
use serde_json::{Map, Value, json};

use super::{POSTGRES, SQLITE, Site};

const INJECTION: &str = "a'\"; drop table ledger_blocks; --\\";

fn schema(properties: Value) -> Value {
    json!({ "properties": properties })
}

fn set_type(site: &Site, name: &str, revision: Option<u64>, properties: Value) {
    site.change(json!({
        "set_record_type": {"name": name, "revision": revision, "schema": schema(properties)},
    }));
}

#[test]
#[ignore = "full"]
fn odd_values_and_names_stop_no_mirror() {
    let site = Site::start(json!({"odd": {"schema": true}}));
    // Hardly compressible, and far more than an entry of an index holds.
    let long: String = (0..4_000_u64)
        .map(|at| format!("{:x}", at.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 40))
        .collect();
    let text = "tab\t line\n return\r \\N \\. ü 𝄞";
    site.record(
        "odd",
        json!([
            {
                "n": 1,
                "day": "2024-02-29",
                "at": "2026-01-31T23:30:00.25-02:00",
                "Price": 0.1,
                "price": "low",
                "ok": true,
            },
            {
                "n": 2,
                "day": "2026-02-30",
                "at": "2026-01-31T10:00:00+23:00",
                "Price": "0.1",
                "ok": 1,
            },
            {"n": 3, "day": "now", "at": "2026-02-29T10:00:00Z", "price": "a\0b", "a\0": 1},
            {"n": 4, "Price": u64::MAX, "price": long, INJECTION: text, "day": "0000-01-01"},
            {"n": 5, "Price": 1.797_693_134_862_315_7e308, "list": [5e-324, -0.0, 1.0]},
            "no object", null, [1],
        ]),
    );
    // The fields get their types only now, so the records need not fit them.
    let number = json!({"type": "number"});
    let string = json!({"type": "string"});
    let date = json!({"type": "string", "format": "date"});
    let time = json!({"type": "string", "format": "date-time"});
    let fields = json!({
        "n": number,
        "day": date,
        "at": time,
        "Price": number,
        "price": string,
        "ok": {"type": "boolean"},
        "a\0": number,
        INJECTION: string, "list": {"type": "array"},
    });
    set_type(&site, "odd", Some(0), fields);
    // Names that are taken, too long, or alike.
    site.server.query("create table customers (name text); create type mood as enum ('good')");
    site.query(SQLITE, "create table Customers (name text)");
    let longest = "L".repeat(63);
    let names =
        ["customers", "mood", "odd_history", "Odd", "json_each", "ledger_records", "select"];
    for name in
        names.map(String::from).into_iter().chain([format!("{longest}a"), format!("{longest}b")])
    {
        set_type(
            &site,
            &name,
            None,
            json!({ format!("{longest}a"): number, format!("{longest}b"): number }),
        );
        site.record(&name, json!([{ format!("{longest}b"): 7 }]));
    }
    let keywords =
        site.server.query("select word from pg_get_keywords() where catcode in ('R', 'T')")
            + "\nindex\nvalues\nset";
    set_type(
        &site,
        "words",
        None,
        keywords.lines().map(|word| (word.into(), number.clone())).collect::<Map<_, _>>().into(),
    );
    site.record(
        "words",
        json!([keywords.lines().map(|word| (word.into(), json!(1))).collect::<Map<_, _>>()]),
    );
    site.mirror_both();

    site.both_give("select count(*), count(n), count(day), count(price) from odd", "8|5|1|3");
    site.both_give("select day, price, price_2 from odd where n = 1 and ok", "2024-02-29|0.1|low");
    site.both_give(
        "select price, length(price_2), a_drop_table_ledger_blocks from odd where n = 4",
        &format!("{}|{}|{text}", u64::MAX, long.len()),
    );
    site.both_give("select price_2, a from odd where n = 3", "a\u{fffd}b|1");
    site.both_give(
        "select n, _flaws from odd where n in (1, 3, 4, 5) order by n",
        "1|\n3|NUL, at, day\n4|day\n5|",
    );
    site.both_give("select _flaws from odd where n = 2", "price, at, day, ok");
    let original =
        site.query(POSTGRES, "select original from ledger_records where original is not null");
    assert_eq!(serde_json::from_str::<Value>(&original).expect("JSON")["content"]["price"], "a\0b");
    assert_eq!(site.query(POSTGRES, "select at from odd where n = 1"), "2026-02-01 01:30:00.25+00");
    assert_eq!(site.query(SQLITE, "select at from odd where n = 1"), "2026-02-01 01:30:00.250");
    for database in [POSTGRES, SQLITE] {
        let query = |sql: &str| site.query(database, sql);
        assert_eq!(
            query("select name, note from ledger_views where type = 'customers'"),
            "customers_2|the name is taken"
        );
        for view in
            query("select name from ledger_views where type not in ('odd', 'words')").lines()
        {
            assert_eq!(
                query(&format!("select {}_2 from {view}", "l".repeat(61))),
                "7",
                "{database}: {view}"
            );
        }
        let words =
            query("select name from ledger_columns where type = 'words' and note is not null")
                .replace('\n', " + ");
        assert_eq!(
            query(&format!("select {words} from words")),
            keywords.lines().count().to_string()
        );
    }
    decimal_texts_are_numbers(&site);
}

fn decimal_texts_are_numbers(site: &Site) {
    // Only a record from before the format, or from before rules 7, can have a text that is no number.
    set_type(site, "bill", None, json!({"code": {"type": "string"}}));
    let long = "1.00000000000000000001";
    let amounts = ["9.55", "100.00", "25.25", "-3", long, "007", "1e3", "1.", "1-2", ""];
    site.record("bill", amounts.iter().map(|text| json!({"amount": text, "code": text})).collect());
    let amount = json!({"type": "string", "format": "decimal", "x-unit": "EUR"});
    set_type(site, "bill", Some(0), json!({"amount": amount, "code": {"type": "string"}}));
    site.mirror_both();
    let sorted = format!("-3\n{long}\n9.55\n25.25\n100.00");
    site.both_give("select code from bill where amount is not null order by amount", &sorted);
    site.both_give("select sum(amount) from bill where amount >= 20", "125.25");
    site.both_give("select count(*) from bill where amount is null and _flaws = 'amount'", "5");
    site.both_give("select _content ->> 'amount' from bill where code = '007'", "007");
    let rounded = "select code from bill where amount is not null and _flaws = 'amount'";
    assert_eq!([POSTGRES, SQLITE].map(|database| site.query(database, rounded)), ["", long]);
    site.both_give(
        "select name, unit, format from ledger_columns where unit is not null",
        "amount|EUR|decimal",
    );

    // Release 0.3.0 gave such a field a column of text, on which others' views may rest.
    for database in [POSTGRES, SQLITE] {
        site.query(database, "drop view bill");
        site.query(database, "update ledger_columns set kind = 'text' where type = 'bill'");
    }
    site.mirror_both();
    assert_eq!(
        site.query(POSTGRES, "select amount from bill where amount_2 >= 20 order by amount_2"),
        "25.25\n100.00"
    );
    assert_eq!(
        site.query(SQLITE, "select code from bill where amount >= 20 order by amount"),
        "25.25\n100.00"
    );
}

#[test]
#[ignore = "full"]
fn changed_type_breaks_no_view_of_users_and_waits_for_no_reader() {
    let site = Site::start(json!({
        "lot": {"schema": schema(json!({"kg": {"type": "number"}, "note": {"type": "string"}}))},
    }));
    site.record("lot", json!([{"kg": 1.5, "note": "old"}]));
    site.mirror_both();
    let _made = [POSTGRES, SQLITE]
        .map(|database| site.query(database, "create view report as select kg, note from lot"));
    let mut mirrors = [POSTGRES, SQLITE].map(|to| site.follow(to, &[]));
    mirrors.iter_mut().for_each(|mirror| mirror.wait_for("has all blocks", PATIENCE));
    let mut reader =
        site.server.psql().stdin(Stdio::piped()).stdout(Stdio::null()).spawn().expect("it runs");
    writeln!(reader.stdin.as_ref().expect("a pipe"), "begin; select * from report;")
        .expect("written");
    until("it reads", || {
        site.server.query("select count(*) from pg_locks where relation = 'lot'::regclass") == "1"
    });

    set_type(&site, "lot", Some(0), json!({"kg": {"type": "string"}, "farm": {"type": "string"}}));
    mirrors[0].wait_for("the views of record type lot are not up to date", PATIENCE);
    site.record("lot", json!([{"kg": "heavy", "farm": "north"}]));
    for database in [POSTGRES, SQLITE] {
        until("the rows come", || site.query(database, "select count(*) from report") == "2");
    }
    assert!(reader.wait().expect("it ends").success());
    mirrors[0].wait_for("has all blocks", PATIENCE);
    site.both_give(
        "select kg, note, kg_2, farm, _flaws from lot order by _height",
        "1.5|old|||\n||heavy|north|",
    );
}

#[test]
#[ignore = "full"]
fn reference_that_was_never_checked_stops_no_mirror() {
    let site = Site::start(json!({"lot": {"schema": true, "keyed": {"key": ["number"]}}}));
    site.commit(
        "trader",
        json!({"revise": [{"type": "lot", "content": {"number": "A", "of": "x\0"}}]}),
    );
    let keyed = json!({"key": ["number"], "references": {"of": "lot"}});
    site.change(
        json!({"set_record_type": {"name": "lot", "revision": 0, "schema": true, "keyed": keyed}}),
    );
    site.expect(&["record", "cancel", "lot", "A"], 0, "");
    site.mirror_both();
    site.both_give("select count(*) from lot_history", "2");
}

#[test]
#[ignore = "full"]
fn block_with_many_tiny_records_is_written_in_parts() {
    let site = Site::start(json!({}));
    let author = Author::of(&site.cluster, "trader");
    let tiny = json!({"record": {"contents": vec![0; 10_000]}});
    let signed: Vec<u8> =
        (0..8).flat_map(|nonce| author.sign(&author.body_of(nonce, &tiny))).collect();
    let answer = site.cluster.post(0, "trader", "", "application/cbor-seq", &signed);
    assert_eq!(answer.json()["accepted"], 8, "{answer:?}");
    until("all are committed", || {
        site.cluster
            .chain(0)
            .iter()
            .filter_map(|block| block["content"].as_array())
            .flatten()
            .count()
            >= 8
    });
    site.mirror_both();
    site.both_give("select count(*) from ledger_records", "80000");
    let largest: u64 =
        site.server.query("select max(transactions) from ledger_blocks").parse().expect("a number");
    assert!(largest > 3, "a batch holds three of them");
    site.query(
        SQLITE,
        "update ledger_records set content = '1' where position = 3 and item = 9999",
    );
    site.mirror(SQLITE, "--verify", 1, "position 3, item 9999: differs in content");
}
