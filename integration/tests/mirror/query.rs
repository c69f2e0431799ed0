//! `minidlt sql`.

use minidlt_integration::run;
use serde_json::json;

use super::Site;
use crate::clients::python_client;

#[test]
#[ignore = "full"]
fn query_sums_exactly_writes_each_format_and_changes_nothing() {
    let schema = json!({"properties": {"name": {"type": "string"}, "amount": {"type": "number"}}});
    let mut site = Site::start(json!({"fee": {"schema": schema}}));
    site.record(
        "fee",
        json!([{"name": "=1+1\u{1b}[2J", "amount": 0.1}, {"name": "007", "amount": 0.2}]),
    );
    site.expect(
        &["sql", "select sum(amount) as total, 'fees' as of from fee"],
        0,
        "total  of\n  0.3  fees\n",
    );
    site.record("fee", json!([{"name": "most", "amount": u64::MAX}]));
    site.expect(&["sql", "select decimal_sum(amount) from fee"], 0, "\n18446744073709551615.3\n");
    site.expect(&["sql", "select sum(amount) from fee"], 2, "decimal_sum(x) gives all");

    let select = "select name, amount, null as name from fee where amount < 1 order by 2";
    site.expect(&["sql", select], 0, "=1+1\\u001b[2J");
    site.expect(
        &["sql", select, "--format", "csv"],
        0,
        "name,amount,name_2\n'=1+1\u{1b}[2J,0.1,\n007,0.2,\n",
    );
    site.expect(&["sql", select, "--format", "spreadsheet"], 0, "\n'=1+1");
    site.expect(
        &["sql", select, "--format", "json"],
        0,
        "\n{\"name\":\"007\",\"amount\":0.2,\"name_2\":null}\n",
    );
    site.expect(&["sql", select, "--format", "csv", "--out", "fees.xlsx"], 2, "its extension");
    site.expect(&["sql", select, "--out", "fees.xlsx"], 0, "2 rows in fees.xlsx");
    let read =
        "import openpyxl; print(list(openpyxl.load_workbook('fees.xlsx').active.values)[2][:2])";
    assert_eq!(run(python_client(&site.cluster).args(["-c", read])), "('007', 0.2)\n");

    site.expect(
        &["sql", "select date(_created), _created from fee", "--out", "times.xlsx"],
        0,
        "3 rows",
    );
    let read = "import openpyxl; print([cell.is_date for cell in \
                openpyxl.load_workbook('times.xlsx').active[2]])";
    assert_eq!(run(python_client(&site.cluster).args(["-c", read])), "[True, True]\n");
    site.expect(
        &["sql", "select count(*) as n from fee where _created < datetime('now', '+1 second')"],
        0,
        "n\n3\n",
    );
    site.expect(&["sql", "pragma table_info(fee)"], 0, "_flaws");
    site.expect(&["sql", "select name from pragma_table_info('ledger_blocks')"], 0, "proposer");

    for (query, part) in [
        ("select \"from\" from fee", "such as from_"),
        ("show tables", "pragma table_list"),
        ("delete from ledger_records", "queries are read-only"),
        ("with one as (select 1) update ledger_records set content = '1'", "queries are read-only"),
        ("drop view fee", "queries are read-only"),
        ("pragma query_only = off", "queries are read-only"),
        ("pragma busy_timeout = 1", "queries are read-only"),
        ("attach 'other.sqlite' as other", "queries are read-only"),
        ("vacuum into 'other.sqlite'", "queries are read-only"),
        ("select 1; select 2", "one statement"),
        ("select load_extension('x')", "the query: "),
        ("select * from fees", "the views of record types are fee, and"),
        ("select \"amout\" from fee", "no such column"),
        (" ", "empty"),
    ] {
        site.expect(&["sql", query], 2, part);
    }
    assert!(!site.cluster.directory.path().join("other.sqlite").exists());
    site.cluster.kill_node(0);
    site.expect(&["sql", "select count(*) from fee"], 1, "--offline queries the copy as it is");
    site.expect(&["sql", "select count(*) as n from fee", "--offline"], 0, "n\n3\n");
}

#[test]
#[ignore = "full"]
fn query_compares_times_as_instants_and_amounts_as_numbers() {
    let text = |format| json!({"type": "string", "format": format});
    let fields = json!({
        "sold": text("date-time"),
        "due": text("date"),
        "amount": text("decimal"),
        "kg": {"type": "number"},
        "code": {"type": "string"},
        "lines": {},
    });
    let site = Site::start(json!({"sale": {"schema": {"properties": fields}}}));
    site.record(
        "sale",
        json!([
            {"code": "07", "sold": "2026-03-01T08:30:00+02:00", "amount": "25.10", "kg": 9,
             "due": "2026-03-01"},
            {"code": "7", "sold": "2026-03-01T07:00:00Z", "amount": "100.50", "kg": u64::MAX},
        ]),
    );
    for (condition, code) in [
        ("sold >= '2026-03-01T08:00:00+01:00'", "7"),
        ("'2026-03-01T07:00:00Z' > sold", "07"),
        ("sold in ('2026-03-01 07:00:00', 'never')", "7"),
        ("sold between '2026-03' and '2026-03-01 07:30:00+01'", "07"),
        ("due between '2026-03' and '2026-03-01'", "07"),
        ("due >= datetime('2026-03-01') and due < datetime('2026-03-01', '+1 hour')", "07"),
        ("amount > '100'", "7"),
        ("amount = '25.100'", "07"),
        ("kg < '10'", "07"),
        ("code = '7'", "7"),
    ] {
        let select = format!("select group_concat(code) as found from sale where {condition}");
        site.expect(&["sql", &select, "--format", "csv"], 0, &format!("found\n{code}\n"));
    }
    // The first is how JavaScript writes a `Date`.
    for condition in
        ["due >= '2026-03-01T00:00:00.000Z'", "due <= '31.03.2026'", "sold <= '31.03.2026'"]
    {
        let select = format!("select count(*) from sale where {condition}");
        site.expect(&["sql", &select], 2, "was compared with a text in another form");
    }
    for (condition, reason) in
        [("amount >= '5,000'", "is no number"), ("sold <= '2026-03-01'", "the day after the last")]
    {
        site.expect(&["sql", &format!("select code from sale where {condition}")], 2, reason);
    }
    site.expect(
        &["sql", "select sum(amount) > '100' from sale"],
        2,
        "write a number without quotes",
    );
    site.expect(&["sql", "select kg from sale where kg > '10'"], 0, "18446744073709551615");
    for (table, time) in
        [("sale", "_created"), ("ledger_blocks", "created"), ("ledger_current", "created")]
    {
        let select = format!(
            "select min({time} = strftime('%Y-%m-%dT%H:%M:%f+01:00', {time}, '+1 hour')) as n from \
             {table}"
        );
        site.expect(&["sql", &select, "--offline"], 0, "n\n1\n");
    }

    let lines = json!([{"count": 3, "price": "1.1"}, {"count": 1, "price": 1.005}]);
    site.record(
        "sale",
        json!([{"code": "long", "amount": "25.10000000000000000001", "lines": lines}]),
    );
    let line = "decimal_round(decimal_mul(l.value ->> 'count', l.value ->> 'price'), 2)";
    site.expect(
        &["sql", &format!("select sum({line}) from sale, json_each(lines) l")],
        0,
        " 4.31\n",
    );
    for (select, part) in [
        ("select decimal_sum(amount) from sale", "\n150.70000000000000000001\n"),
        ("select code from sale where amount > '25.1' order by amount", "code\nlong\n7\n"),
        ("select * from sale", "\n25.10000000000000000001,"),
    ] {
        site.expect(&["sql", select, "--offline", "--format", "csv"], 0, part);
    }
    site.expect(&["sql", "select sum(amount) from sale"], 2, "decimal_sum(x) gives all");
}

#[test]
#[ignore = "full"]
fn time_at_the_end_of_a_year_stays_in_it_in_each_database() {
    let fields = json!({"sold": {"type": "string", "format": "date-time"}});
    let site = Site::start(json!({"sale": {"schema": {"properties": fields}}}));
    site.record("sale", json!([{"sold": "2026-12-31T23:59:59.9999999Z"}]));
    site.mirror_both();
    site.both_give("select count(*) from sale where sold < '2027-01-01 00:00:00'", "1");

    let since = |time: &str| format!("select count(*) as n from sale where sold >= '{time}'");
    for time in ["2027-01-01T00:30:00+0100", "2026-12-31T23:59:59.9999999Z"] {
        site.expect(&["sql", &since(time)], 0, "n\n1\n");
    }
    site.expect(&["sql", &since("2026-12-31T12:00:00 CET")], 2, "in another form");
}
