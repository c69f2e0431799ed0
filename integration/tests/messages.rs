//! A refusal names one cause, its field, and what to do.

use std::fs;

use minidlt_integration::{Cluster, Mode, commands::expect};

const BOOK: &str = "{decimals: 2, authority: {organisation: Org01, role: admin}}";
const NOTICE: &str = r#"
schema:
  properties:
    id: {type: string}
    of: {type: string}
    sum: {type: string, minLength: 1, format: decimal}
key: [id]
limits: [{book: cash, account: /of, asset: EUR, amount: /sum, when: "has(self.sum)"}]
freezes: [{book: cash, account: /of, when: "!has(self.sum)"}]
"#;
const READS_STATE: &str = "
schema: {}
key: [id]
moves: [{book: cash, asset: /status, to: Org01, amount: 1}]
states: {field: status, first: [open], posted: [closed], steps: [{from: open, to: closed}]}
";

#[test]
#[ignore = "full"]
fn ordinary_mistakes_are_explained() {
    let cluster = Cluster::start(1, Mode::Bft);
    let run = |line: &str, file: &str, text: &str, code, parts: &[&str]| {
        fs::write(cluster.directory.path().join(file), text).expect("written");
        expect(&cluster, "admin", &format!("{line} {file}"), code, parts)
    };
    let set_type = |text: &str, code, parts: &[&str]| {
        run("record-type set notice --from", "type.yaml", text, code, parts)
    };
    let submit = |row: &str, code, parts: &[&str]| {
        run("submit --type notice", "rows.csv", &format!("id,of,sum\n{row}\n"), code, parts)
    };

    run("book set cash --from", "book.yaml", "issue:\n\trole: admin", 2, &["replace the tab"]);
    run("book set cash --from", "book.yaml", BOOK, 0, &[]);
    set_type(READS_STATE, 2, &["move 1 reads 'status'", "'pending' or 'posted'"]);
    set_type(NOTICE, 0, &[]);

    submit("N-1,Org01/clients,1.25050E+03", 2, &["an exponent may hide lost digits"]);
    submit("N-1,Org01/clients,1250.50", 0, &["1 new"]);

    // The right account would have stayed open.
    submit("N-2,Org01/cleints,", 2, &[r#"looks like "Org01/clients""#]);
    submit("N-2,Org01/clients,", 0, &["1 new"]);
    submit("N-3,Org01/house,", 0, &["1 new"]);
}
