//! Tests the contract on the SDK's test ledger, without a network or WebAssembly.
//! `integration/tests/contracts.rs` runs `scenario.json` in the real engine, too.

use minidlt_contract::prelude::{Ledger, Signers};
use registry::FUNCTIONS;

#[test]
fn scenario_has_the_expected_results() {
    Ledger::new(FUNCTIONS).play(include_str!("scenario.json"));
}

fn register(ledger: &mut Ledger, number: u32) {
    let document = format!(r#"{{"hash":"{number:064x}","title":"Document {number}"}}"#);
    ledger.invoke(&Signers::of("ada@Org01"), "register", &document).unwrap();
}

#[test]
fn list_returns_pages() {
    let mut ledger = Ledger::new(FUNCTIONS);
    (0..60).for_each(|number| register(&mut ledger, number));
    let page = |after: &str| {
        let list = format!(r#"{{"owner":"ada@Org01","after":{after}}}"#);
        ledger.query(&Signers::of("bo@Org02"), "list", &list).unwrap().result
    };
    let hash = |number: u32| format!("\"{number:064x}\"");
    let first = page("null");
    let second = page(&hash(24));
    let third = page(&hash(49));
    for (page, from, to, more) in
        [(first, 0, 24, "true"), (second, 25, 49, "true"), (third, 50, 59, "false")]
    {
        assert_eq!(page.matches("\"title\"").count(), to - from + 1);
        assert!(
            page.contains(&format!("\"Document {from}\""))
                && page.contains(&format!("\"Document {to}\""))
        );
        assert!(page.ends_with(&format!("\"more\":{more}}}")), "{page}");
    }
}

#[test]
fn revoke_is_permitted_to_an_admin_of_the_organisation() {
    let mut ledger = Ledger::new(FUNCTIONS);
    register(&mut ledger, 1);
    let revoke = format!(r#"{{"hash":"{:064x}","reason":"its owner left"}}"#, 1);
    let stranger = Signers::of("admin@Org02").with_roles(&["admin"]);
    assert!(ledger
        .invoke(&stranger, "revoke", &revoke)
        .unwrap_err()
        .starts_with("it is ada@Org01's to revoke"));
    let admin = Signers::of("admin@Org01").with_roles(&["admin"]);
    assert_eq!(ledger.invoke(&admin, "revoke", &revoke).unwrap().events[0].name, "revoked");
}

#[test]
fn list_page_of_largest_documents_fits_a_result() {
    let mut ledger = Ledger::new(FUNCTIONS);
    let longest = "\u{1f980}".repeat(100);
    let owner = format!("{}@{}", "o".repeat(30), "p".repeat(26));
    for number in 0..26 {
        let document = format!(r#"{{"hash":"{number:064x}","title":"{longest}"}}"#);
        ledger.invoke(&Signers::of(&owner), "register", &document).unwrap();
        let revoke = format!(r#"{{"hash":"{number:064x}","reason":"{longest}"}}"#);
        ledger.invoke(&Signers::of(&owner), "revoke", &revoke).unwrap();
    }
    let page = ledger
        .query(&Signers::of("bo@Org02"), "list", &format!(r#"{{"owner":"{owner}"}}"#))
        .unwrap()
        .result;
    assert!(page.ends_with("\"more\":true}") && page.len() > 25 * 800, "{} bytes", page.len());
}
