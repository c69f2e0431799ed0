//! Dates in flags, parameters and files.

use std::fs;

use minidlt_client::time::now;
use minidlt_integration::{Cluster, Mode, commands::expect};
use minidlt_protocol::day::Day;

#[test]
#[ignore = "full"]
fn date_means_its_whole_day_and_is_never_read_as_1970() {
    let cluster = Cluster::start(1, Mode::Bft);
    let write = |name: &str, text: &str| {
        fs::write(cluster.directory.path().join(name), text).expect("written")
    };
    let run = |line: &str, code, parts: &[&str]| expect(&cluster, "admin", line, code, parts);
    write("book.yaml", "{decimals: 2, issue: {organisation: Org01, role: admin}}");
    write(
        "bill.yaml",
        "{schema: {properties: {id: {type: string}, due: {type: string, format: date}}}, key: \
         [id]}",
    );
    run("book set cash --from book.yaml", 0, &[]);
    run("record-type set bill --from bill.yaml", 0, &[]);

    let yesterday = Day::of(now()).previous().expect("it is after 1970");
    write("bills.csv", "id,due\nB-0,2026-03-20\n");
    run("submit bills.csv --type bill --wait", 0, &[]);
    let today = Day::of(now());
    for command in ["record list bill", "transactions --type bill --json"] {
        run(&format!("{command} --through {today}"), 0, &["B-0"]);
        assert!(!run(&format!("{command} --through {yesterday}"), 0, &[]).contains("B-0"));
    }
    run(&format!("export records --out today.jsonl --through {today}"), 0, &["1 record"]);

    let refusal = (2, "write --through 2099-12-31 to include that day");
    run("statement --type bill --out none --until 2099-12-31", refusal.0, &[refusal.1]);
    for (command, (code, reason)) in [
        ("record list bill --at", refusal),
        ("transactions --until", refusal),
        ("export records --out records.jsonl --until", refusal),
        ("balance list cash --at", (0, "")),
        ("balance history cash --asset EUR --until", (0, "")),
    ] {
        run(&format!("{command} 2099-12-31"), code, &[reason]);
        // There it is a height.
        let (code, reason) =
            if command.ends_with("--at") { (1, "block 20991231") } else { (2, "1970") };
        run(&format!("{command} 20991231"), code, &[reason]);
    }
    run("record list bill --at 2099-12-31T00:00:00Z", 0, &["B-0"]);

    for query in [
        "transactions?since",
        "transactions?until",
        "records/bill?time",
        "records/bill/B-1?time",
        "records/bill/B-1/links?time",
        "record-types/bill/statement?since",
        "record-types/bill/statement?until",
        "books/cash/balances?at",
        "books/cash/movements?asset=EUR&until",
        "books/cash/proof?asset=EUR&at",
        "books/cash/proof?asset=EUR&since",
    ] {
        for number in [20_261_231, 1_797_984_000] {
            let answer = cluster.ask(0, "admin", &format!("/v1/{query}={number}"), &[]);
            assert!(
                answer.status == 400 && answer.body.contains("this is 1970"),
                "{query}: {}",
                answer.body
            );
        }
    }

    for number in [46_387, 1_797_984_000] {
        write("bills.csv", &format!("id,due\nB-1,{number}\n"));
        run("submit bills.csv --type bill", 2, &["line 2", "date"]);
    }
}
