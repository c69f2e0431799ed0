//! Dates in flags, parameters and files.

use std::fs;

use minidlt_integration::{Cluster, Mode, commands::expect};

#[test]
#[ignore = "full"]
fn date_is_explained_and_never_read_as_1970() {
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

    let start = "means the start of that day, 2099-12-31T00:00:00Z";
    let end = "means the end of that day, 2099-12-31T23:59:59.999Z";
    for (command, note) in [
        ("record list bill --at", start),
        ("transactions --until", start),
        ("export records --out records.jsonl --until", start),
        ("balance list cash --at", end),
        ("balance history cash --asset EUR --until", end),
    ] {
        run(&format!("{command} 2099-12-31"), 0, &[note]);
        // There it is a height.
        let (code, reason) =
            if command.ends_with("--at") { (1, "block 20991231") } else { (2, "1970") };
        run(&format!("{command} 20991231"), code, &[reason]);
    }
    assert!(!run("record list bill --at 2099-12-31T00:00:00Z", 0, &[]).contains("that day"));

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
