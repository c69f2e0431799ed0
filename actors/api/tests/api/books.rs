//! Balances and account statements, with a real ledger behind the API.

use minidlt_protocol::transaction::Operation;
use serde_json::json;

use super::{
    cash::{moving, with_cash},
    contracts::Ledger,
    network::{Network, TRADER},
    record_lists::all,
};

#[actix_web::test]
#[ignore = "ci"]
async fn balances_and_movements_are_paged_now_and_in_the_past() {
    let mut network = Network::new();
    network.genesis = with_cash(network.genesis);
    let mut ledger = Ledger::of(network);
    for edits in [
        vec![moving("issue", "Org01", "EUR", "100.5")],
        vec![moving("pay", "Org01/desk", "EUR", "10"), moving("pay", "Org02", "EUR", "20")],
        vec![moving("hold", "Org02", "EUR", "30")],
        // Assets that a search for EUR must skip, before and after it.
        (0..240)
            .map(|n| moving("issue", "Org01", &format!("{}{n}", ["A", "Z"][n % 2]), "1"))
            .collect(),
        vec![moving("pay", "Org02", "A0", "1")],
    ] {
        ledger.commit(vec![(TRADER, Operation::Revise(edits))]);
    }
    assert_eq!(ledger.found("/v1/books").await["books"][0]["name"], "cash");
    assert_eq!(ledger.found("/v1/books/cash").await["value"]["decimals"], 2);
    assert_eq!(
        ledger.found("/v1/books/cash/balances").await["balances"].as_array().unwrap().len(),
        243
    );
    for (query, available) in [
        ("asset=EUR", json!(["40.5", "10", "20"])),
        ("asset=EUR&account=Org01", json!(["40.5", "10"])),
        ("account=Org01/desk&at=2999-12-31", json!(["10"])),
        ("asset=EUR&outstanding=true", json!(["100.5"])),
        ("asset=A0", json!(["1"])),
        ("asset=A0&zero=true", json!(["0", "1"])),
        ("height=2", json!(["70.5", "10", "20"])),
        ("at=1", json!([])),
    ] {
        let path = format!("/v1/books/cash/balances?{query}");
        assert_eq!(all(&ledger, &path, "balances", "/available").await, available, "{query}");
    }

    let path = "/v1/books/cash/movements?account=Org01&asset=EUR";
    assert_eq!(
        all(&ledger, path, "movements", "/after/balance").await,
        json!(["100.5", "90.5", "70.5", "70.5"])
    );
    let second = ledger.found("/v1/blocks/2").await["created"].clone();
    for (period, expected) in [
        (format!("since={second}&until={second}"), json!(["100.5", 2, "70.5"])),
        ("since=2999-01-01".into(), json!(["70.5", 0, "70.5"])),
        ("until=1".into(), json!(["0", 0, "0"])),
    ] {
        let page = ledger.found(&format!("{path}&{period}")).await;
        let count = page["movements"].as_array().unwrap().len();
        assert_eq!(
            json!([page["opening"]["balance"], count, page["closing"]["balance"]]),
            expected,
            "{period}"
        );
    }

    for (path, status, said) in [
        ("gold/balances", 404, "no book 'gold'"),
        ("cash/balances?account=Nobody", 404, "no organisation 'Nobody'"),
        ("cash/balances?account=Org01/", 400, "ORGANISATION/NAME"),
        ("cash/balances?account=Org01&outstanding=true", 400, "one of them"),
        ("cash/balances?at=yesterday", 400, "expected a date"),
        ("cash/balances?after=x", 400, "the page before"),
        ("cash/movements?asset=EUR&limit=1001", 400, "from 1 to 1000"),
        ("cash/movements?asset=EUR&since=2&until=1", 400, "since is after until"),
    ] {
        let answer = ledger.get(&format!("/v1/books/{path}")).await;
        assert!(
            answer.status.as_u16() == status && answer.text.contains(said),
            "{path}: {}",
            answer.text
        );
    }
}
