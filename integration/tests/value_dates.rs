//! Reading, closing and proving a public book with an authority.

use std::fs;

use minidlt_integration::{Cluster, Mode, commands::expect};
use serde_json::json;

use crate::manual::type_in;

const CHARGE: &str = "
schema: {type: object}
key: [id]
moves: [{book: clearing, asset: EUR, from: Org01/a, to: Org01/b, amount: /sum, date: /day}]
";
const NOTICE: &str = r#"
schema: {type: object}
key: [id]
limits: [{book: clearing, account: /of, asset: EUR, amount: /sum, when: "self.id == 'limit'"}]
freezes: [{book: clearing, account: /of, when: "self.id == 'freeze'"}]
moves: [{book: clearing, asset: EUR, from: /of, to: Org01, amount: /sum, forced: true, when: "self.id == 'levy'"}]
"#;

#[test]
#[ignore = "full"]
fn month_is_listed_closed_and_proven_by_value_date() {
    let mut cluster = Cluster::start(1, Mode::Bft);
    let write = |name: &str, text: &str| {
        fs::write(cluster.directory.path().join(name), text).expect("written")
    };
    let run = |line: &str, code, parts: &[&str]| expect(&cluster, "admin", line, code, parts);
    let submit = |record_type: &str, record: serde_json::Value| {
        write("row.json", &record.to_string());
        run(&format!("submit row.json --type {record_type}"), 0, &["1 new"]);
    };
    write("book.yaml", "{decimals: 2, authority: {organisation: Org01, role: admin}, dated: true}");
    write("charge.yaml", CHARGE);
    write("notice.yaml", NOTICE);
    run("book set clearing --from book.yaml", 0, &[]);
    run("record-type set charge --from charge.yaml", 0, &[]);
    run("record-type set notice --from notice.yaml", 0, &[]);
    submit("notice", json!({"id": "limit", "of": "Org01/a", "sum": 5000}));
    submit("charge", json!({"id": "december", "sum": 100, "day": "2020-12-01"}));
    submit("charge", json!({"id": "november", "sum": 749.5, "day": "2020-11-30"}));
    submit("notice", json!({"id": "freeze", "of": "Org01/b"}));
    submit("notice", json!({"id": "levy", "of": "Org01/b", "sum": 9}));

    let list = "balance list clearing --format csv";
    let history = "balance history clearing --format csv --account Org01/b";
    run(
        list,
        0,
        &[
            "available,limit,frozen",
            "a,EUR,-849.50,0.00,4150.50,5000.00,",
            "b,EUR,840.50,0.00,840.50,0.00,yes",
        ],
    );
    run(
        &format!("{history} --asset EUR"),
        0,
        &["value_date,forced", "749.50,849.50,0.00,2020-11-30,", ",yes"],
    );
    run(
        &format!("{history} --control freeze"),
        0,
        &["change,freezes", "notice freeze@Org01,1,1,1"],
    );
    run(&format!("{history} --control limit"), 2, &["--asset"]);
    let prove = "balance proof clearing --account Org01/a --asset EUR";
    run(
        &format!("{prove} --control limit --out limit"),
        0,
        &["Org01/a had a credit limit of 5,000 of EUR"],
    );

    let november = |line: &str, code, parts: &[&str]| {
        run(&format!("{line} --value-date 2020-11-30"), code, parts)
    };
    november(list, 0, &["Org01/a,EUR,-749.50", "are not final"]);
    november(&format!("{prove} --out open"), 0, &["had -749.5 of EUR", "(not final)"]);
    run("book close clearing --through 2999-01-01", 1, &["has not ended"]);
    run("book close clearing --through 2020-11-30", 0, &["closed in block"]);
    november(
        &format!("{prove} --since 2020-11-01 --out proof"),
        0,
        &["(final: closed through 2020-11-30", "then 1 movement"],
    );
    let verified =
        type_in(&cluster, "minidlt verify-receipt proof --show --genesis network/genesis.yaml");
    assert!(
        verified.contains("(final: closed") && verified.contains("= -749.5, value date 2020-11-30"),
        "{verified}"
    );
    run("book close clearing --through 2020-11-30", 0, &["this changes nothing"]);
    run("book list", 0, &["dated  closed through 2020-11-30"]);
    november(list, 0, &["Org01/a,EUR,-749.50", "are final"]);
    november(&format!("{history} --asset EUR"), 0, &["749.50,749.50,2020-11-30", "are final"]);
    november(&format!("{history} --asset EUR --since 2020-11-01T10:00:00Z"), 1, &["a whole day"]);

    let path =
        "/v1/books/clearing/movements?account=Org01/b&asset=EUR&value_date=2020-12-31&limit=1";
    let page = cluster.get(
        0,
        &format!("{path}&after={}", cluster.get(0, path)["next"].as_str().expect("a cursor")),
    );
    let found = json!([
        page["closed_through"],
        page["final"],
        page["movements"][0]["after"]["balance"],
        page["next"]
    ]);
    assert_eq!(found, json!(["2020-11-30", false, "849.5", null]));
    assert!(cluster.stop_and_verify(0).contains("3 balances recomputed"));
}
