//! Movements and balances in SQL.

use serde_json::{Value, json};

use super::{POSTGRES, SQLITE, Site};

/// The changes that set a book and its types. A lot issues its weight, and a shipment reserves and then moves some.
pub fn definitions() -> [Value; 3] {
    let lot = json!({"key": ["id"], "fixed": ["kg"], "moves": [{"book": "mass", "to": "Org01", "amount": "/kg"}]});
    let shipment = json!({
        "key": ["id"],
        "references": {"lot": "lot"},
        "moves": [{"book": "mass", "asset": "/lot", "from": "Org01", "to": "/to", "amount": "/kg"}],
        "states": {
            "field": "status", "first": ["packed", "sent"], "pending": ["packed"], "posted": ["sent"],
            "steps": [{"from": "packed", "to": "sent"}],
        },
    });
    let set = |name: &str, keyed: Value| json!({"set_record_type": {"name": name, "schema": {"type": "object"}, "keyed": keyed}});
    [json!({"set_book": {"name": "mass", "decimals": 18, "assets": "lot"}}), set("lot", lot), set("shipment", shipment)]
}

pub fn create(record_type: &str, content: Value) -> Value {
    json!({"type": record_type, "content": content, "consent": {"after": {"terms": 0, "parties": ["Org01"]}}})
}

/// Changes a field of what [`create`] made. Without one, it cancels the record.
pub fn amend(created: &Value, change: Option<(&str, &str)>) -> Value {
    let mut edit = created.clone();
    (edit["replaces"], edit["before"]) = (1.into(), created["content"].clone());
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
fn mirror_has_movements_and_exact_balances() {
    let site = Site::start(json!({}));
    definitions().into_iter().for_each(|change| site.change(change));
    let [sent, packed] = [shipment("S1", 0.1, "Org01/mill", "sent"), shipment("S2", 0.2, "Org01/mill", "packed")];
    let id = site.commit("trader", json!({"revise": [sent, packed, create("lot", json!({"id": "A", "kg": 10}))]}));
    site.mirror_both();
    let balances = "select account, asset, balance, reserved, available from ledger_balances order by 3";
    site.both_give(balances, "Org01/mill|A@Org01|0.1|0|0.1\nOrg01|A@Org01|9.9|0.2|9.7");

    // The next run has only the database to go by.
    site.commit("trader", json!({"revise": [amend(&sent, None), amend(&packed, Some(("status", "sent")))]}));
    site.mirror_both();
    site.both_give(balances, "Org01/mill|A@Org01|0.2|0|0.2\nOrg01|A@Org01|9.8|0|9.8");
    site.both_give(
        "select key, revision, counterparty, amount, reserved, balance_after from ledger_movements
         where account = 'Org01' order by height, position, ordinal",
        "A|1||10|0|10\nS1|1|Org01/mill|-0.1|0|9.9\nS2|1|Org01/mill|0|0.2|9.9\nS1|2|Org01/mill|0.1|0|10\n\
         S2|2|Org01/mill|-0.2|-0.2|9.8",
    );
    site.both_give("select id from ledger_movements where type = 'lot'", &id);
    let sql = |select: &str, part: &str| site.expect(&["sql", select, "--format", "csv"], 0, part);
    let said = sql("select sum(amount) as n from ledger_movements where amount > 0 and account <> 'Org01'", "n\n0.3\n");
    assert!(!said.contains("kept as text"), "{said}");

    let long = "10.000000000000000001";
    site.commit("trader", json!({"revise": [create("lot", json!({"id": "B", "kg": long}))]}));
    let select = "select balance from ledger_balances where balance > 9 order by balance";
    sql(select, &format!("balance\n9.8\n{long}\n"));
    sql("select amount from ledger_movements where amount > '10' and created > '2000'", &format!("amount\n{long}\n"));
    for to in [POSTGRES, SQLITE] {
        site.query(to, "update ledger_postings set balance_after = '99' where balance_after = '9.8'");
        site.mirror(to, "--verify", 1, "differs in balance_after");
        site.mirror(to, "--redo-from 1 --once", 0, "has all blocks");
    }
    assert_eq!(site.query(POSTGRES, select), format!("9.8\n{long}"));
}
