//! Contracts that were written for an earlier release of the SDK compile and do the same as then. Their sources are as
//! they were, but for the line `#![no_std]`, which only a whole crate can have.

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
                Ledger::new(registry::FUNCTIONS).play(include_str!(concat!($directory, "/registry.json")));
                Ledger::new(settlement::FUNCTIONS).play(include_str!(concat!($directory, "/settlement.json")));
            }
        }
    };
}

release!(first, "released/252916a");
release!(second, "released/b6767b80");
