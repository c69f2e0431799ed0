//! Whose inbox has a record, and how much an inbox holds.

use minidlt_integration::{Cluster, Mode, commands::minidlt, until};

use crate::manual::type_in;

const SETUP: &str = r#"
export MINIDLT_AS=network/users/admin
agree() {
    minidlt "$@" --out change.json
    minidlt endorse change.json --as network/users/admin-Org02
    minidlt send change.json
    rm change.json
}
echo '{decimals: 0, issue: {organisation: Org01, role: admin}}' > book.yaml
cat > trade.yaml <<END
schema: {}
key: [id]
common: true
indexes: [status]
moves: [{book: points, asset: P, from: /seller, to: /buyer, amount: /amount}]
states:
  field: status
  first: [reported]
  posted: [settled]
  steps:
    - {from: reported, to: matched, match: true}
    - {from: matched, to: settled, policy: {organisation_in: /seller, role: admin}}
END
agree book set points --from book.yaml
agree record-type set trade --from trade.yaml
"#;

#[test]
#[ignore = "full"]
fn inbox_has_unmatched_records_breaks_and_the_steps_of_a_role_up_to_its_limit() {
    let cluster = Cluster::start(2, Mode::FullConsent);
    type_in(&cluster, SETUP);
    let report = |user: &str, count: usize, amount: &str| {
        cluster.wait_agreed();
        let row =
            format!(r#"{{id: "T\(.)", seller: "Org01/desk", buyer: "Org02", amount: {amount}}}"#);
        let submit = format!(
            "minidlt submit rows.jsonl --type trade --accept-keys --as network/users/{user}"
        );
        type_in(&cluster, &format!("seq {count} | jq -c '{row}' > rows.jsonl; {submit}"));
    };
    let await_inbox = |user: &str, parts: &[&str]| {
        until(&format!("the inbox of {user} has {parts:?}"), || {
            let (_, inbox) = minidlt(&cluster, user, &["inbox"]);
            parts.iter().all(|part| inbox.contains(part))
        });
    };

    report("trader", 2, "1");
    await_inbox("admin-Org02", &["next: matched", "2 items"]);
    await_inbox("trader", &["0 items"]);
    // The second row differs.
    report("admin-Org02", 2, ".");
    await_inbox("trader", &["break: ", "1 item "]);
    await_inbox("admin", &["break: ", "next: settled", "2 items"]);
    report("trader", 1_100, "1");
    await_inbox("admin-Org02", &["at least 1000 items"]);
}

const LOANS: &str = r#"
export MINIDLT_AS=network/users/admin
cat > loan.yaml <<END
schema:
  properties:
    id: {type: string}
    status: {type: string}
    amount: {type: number}
    currency: {type: string}
    due: {type: string, format: date}
key: [id]
states:
  field: status
  first: [granted]
  steps:
    - from: granted
      to: enforced
      policy: {organisation: Org01, role: admin}
      checks: [{rule: "now > self.due"}]
END
printf 'id,amount,currency,due\noverdue,1200,EUR,2020-01-31\nrunning,80,EUR,2999-01-31\n' > loans.csv
minidlt record-type set loan --from loan.yaml
minidlt submit loans.csv --type loan
"#;

#[test]
#[ignore = "full"]
fn inbox_names_only_the_steps_that_can_be_taken_now() {
    let cluster = Cluster::start(1, Mode::Bft);
    type_in(&cluster, LOANS);

    let mut inbox = String::new();
    until("the overdue loan waits", || {
        (_, inbox) = minidlt(&cluster, "admin", &["inbox"]);
        inbox.contains("Enforce loan overdue")
    });
    assert!(inbox.contains("1,200 EUR, due 2020-01-31") && inbox.contains("1 item "), "{inbox}");
}
