//! A reader that loses the whole book is told so, and can get it back.

use minidlt_integration::{Cluster, Mode, commands::expect};
use serde_json::Value;

use crate::{hosting::eventually, manual::type_in};

const NETWORK: &str = "
organisations: [Org01, Org02, Org03]
nodes: [{organisation: Org01}, {organisation: Org02}, {organisation: Org03}]
policies: {policies: {organisation: Org01, role: admin}}
";
const SETUP: &str = r#"
export MINIDLT_AS=network/users/admin
echo '{decimals: 0, keeper: Org01, issue: {organisation: Org01, role: admin}}' > cash.yaml
cat > deposit.yaml <<END
schema: {}
key: [to]
private: {holders: [Org01, /to], readers: [Org03]}
moves: [{book: cash, asset: EUR, to: /to, amount: 100}]
END
cat > fee.yaml <<END
schema: {}
key: [id]
private: {holders: [Org01, Org02]}
moves: [{book: cash, asset: EUR, from: Org02, to: Org01, amount: 1}]
END
printf 'to\nOrg02\n' > deposits.csv
printf 'id\nF-1\n' > fees.csv
minidlt book set cash --from cash.yaml
minidlt record-type set deposit --from deposit.yaml
minidlt submit deposits.csv --type deposit
minidlt record-type set fee --from fee.yaml 2>&1
"#;
const READER: &str = "admin-Org03";
const SQL: &str = "minidlt sql --private --complete --copy copy.sqlite 'select * from ledger_balances' \
                   --as network/users/admin-Org03 2>&1 || echo exit $?";

#[test]
#[ignore = "full"]
fn reader_is_told_of_a_type_that_it_does_not_read_and_gets_the_book_back() {
    let mut cluster = Cluster::init_from(NETWORK, 3, Mode::Bft);
    cluster.start_all();
    let said = type_in(&cluster, SETUP);
    assert!(said.contains("Org03 reads book cash, but not this type"), "{said}");
    eventually(&cluster, READER, "book check", "checked the whole book");

    cluster.wait_agreed();
    type_in(&cluster, "minidlt submit fees.csv --type fee --as network/users/admin-Org02");
    eventually(
        &cluster,
        READER,
        "book check --partial",
        "this reader checks only its own accounts",
    );
    expect(&cluster, READER, "book check", 1, &["checked only in part", "--partial"]);
    let said = type_in(&cluster, SQL);
    assert!(said.contains("has only the accounts of Org03") && said.contains("exit 1"), "{said}");
    let mirror = "minidlt mirror --to copy.sqlite --once --private --as network/users/admin-Org03";
    type_in(&cluster, mirror);
    let said = type_in(&cluster, &SQL.replace("--private", "--offline"));
    assert!(said.contains("has only the accounts of Org03") && said.contains("exit 1"), "{said}");

    let report = expect(&cluster, READER, "book check --json --partial", 0, &[]);
    let report: Value = serde_json::from_str(&report).expect("JSON");
    let missed = report["gaps"]["missed"][0].as_str().expect("an id");
    expect(&cluster, "admin", &format!("private share {missed} --with Org03"), 0, &[]);
    eventually(&cluster, READER, "book check", "whole book in 2 decisions of Org01: no difference");
    expect(&cluster, READER, "balance list cash", 0, &["99"]);
}
