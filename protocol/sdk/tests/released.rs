//! Contracts that were written for an earlier release of the SDK compile and do the same as then.
//! Their sources are as they were, but for the line `#![no_std]`, which only a whole crate can
//! have.

/// The examples of a commit, with the scenarios that it tested them by.
macro_rules! release {
    ($name:ident, $directory:literal) => {
        #[path = $directory]
        mod $name {
            use minidlt_contract::prelude::Ledger;

            mod registry;
            mod settlement;

            #[test]
            fn released_contracts_do_the_same_with_the_sdk_of_today() {
                Ledger::new(registry::FUNCTIONS)
                    .play(include_str!(concat!($directory, "/registry.json")));
                Ledger::new(settlement::FUNCTIONS)
                    .play(include_str!(concat!($directory, "/settlement.json")));
            }
        }
    };
}

release!(first, "released/252916a");
release!(second, "released/b6767b80");

// The third release has the examples of the second, and this one.
#[rustfmt::skip]
#[path = "released/0556a389/pledge.rs"]
mod pledge;

#[test]
fn released_contract_reads_a_record_by_its_key() {
    use minidlt_contract::prelude::{Ledger, RecordId, Signers};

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

// The fourth release has no new example. This contract uses what its SDK added.
#[rustfmt::skip]
#[path = "released/cb2b8ab0/cover.rs"]
mod cover;

#[test]
fn released_contract_reads_a_balance() {
    use minidlt_contract::prelude::{Ledger, Signers};

    let mut ledger = Ledger::new(cover::FUNCTIONS);
    ledger.set_balance("cash", "Bank", "EUR", "100.5", "30");
    let answer =
        ledger.query(&Signers::of("anna@Bank"), "cover", r#""Bank""#).expect("the book exists");
    assert_eq!(answer.result, r#"["100.50","30.00","70.50"]"#);
}
