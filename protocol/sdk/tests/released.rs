//! Contracts that were written for release 0.6.0 of the SDK compile and do the same as then. Their
//! sources are as they were, but for the line `#![no_std]`, which only a whole crate can have.

use minidlt_contract::prelude::{Ledger, RecordId, Signers};

#[rustfmt::skip]
#[path = "released/e945dafb"]
mod released {
    // No example reads a balance, so this contract does.
    pub mod cover;
    pub mod pledge;
    pub mod registry;
    pub mod settlement;
}

use released::{cover, pledge, registry, settlement};

#[test]
fn released_contracts_pass_their_scenarios() {
    Ledger::new(registry::FUNCTIONS).play(include_str!("released/e945dafb/registry.json"));
    Ledger::new(settlement::FUNCTIONS).play(include_str!("released/e945dafb/settlement.json"));
}

#[test]
fn released_contract_reads_a_record_by_its_key() {
    let mut ledger = Ledger::new(pledge::FUNCTIONS);
    let seller = Signers::of("anna@Org01");
    let id =
        RecordId { record_type: "invoice".into(), key: "I-1".into(), owner: Some("Org01".into()) };
    ledger.revise("anna@Org01", &id, "{}", &[]);
    let offer =
        r#"{"record": {"type": "invoice", "key": "I-1", "owner": "Org01"}, "lender": "Bank"}"#;
    assert!(ledger.invoke(&seller, "pledge", offer).is_ok());
    assert!(ledger
        .invoke(&seller, "pledge", offer)
        .is_err_and(|why| why.contains("pledged already")));
}

#[test]
fn released_contract_reads_a_balance() {
    let mut ledger = Ledger::new(cover::FUNCTIONS);
    ledger.set_balance("cash", "Bank", "EUR", "100.5", "30");
    let answer =
        ledger.query(&Signers::of("anna@Bank"), "cover", r#""Bank""#).expect("the book exists");
    assert_eq!(answer.result, r#"["100.50","30.00","70.50"]"#);
}
