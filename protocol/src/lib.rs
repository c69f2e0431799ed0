//! Everything that all nodes of a minidlt network must agree on.
//!
//! Pure rules: no I/O, clock, threads, randomness or iteration over hash maps, and no panic on
//! input. The caller passes in time and keys, and gets results back. README.md of this crate gives
//! the reasons, and links to the pages about formats, rules and consensus.
//!
//! This crate puts the others of its folder together, and gives out their modules. Other crates
//! import only this one.

#![forbid(unsafe_code)]

pub mod arrival;
pub mod book_pages;
pub mod bookkeeping;
pub mod comparison;
pub mod contract;
pub mod display_names;
pub mod endorsement;
pub mod genesis;
pub mod mempool;
pub mod message;
pub mod proposals;
pub mod proving;
pub mod state;
pub mod view;

pub use minidlt_consensus::{consensus, sync};
pub use minidlt_core::{
    calendar, canonical_text, codec, crypto, decimal, hiding, limits, merkle, types, verified, vote,
};
pub use minidlt_proofs::{
    membership, receipt, record_proof, state_proof, statement, validator_history, value_dates,
};
pub use minidlt_rules::{advice, private_keyed};
pub use minidlt_rules::{
    advice::values,
    api::{draft, rows, wording},
    block, books, day, decision, detail, evidence, failure, governance, inventory, load, netting,
    record_type, registry, restatement, tally, transaction, withdrawal,
};

/// Records with a key: their edits, and the comparison of rows with them.
pub mod keyed {
    pub use minidlt_rules::{
        advice::{
            Calculator, Comparison, ComparisonContext, Compute, ComputedValue, Formula,
            MAX_COMPARED_BYTES, Matching, Preview, PrivateBalances, Revisions, RowOutcome,
            RowToCompare, Verdict, matching_of, matching_row, merged, with_first_state,
        },
        books,
        edits::*,
        keyed::*,
    };
}

/// Private records with a key, which the ledger knows only by a tag.
pub mod tagged {
    pub use minidlt_rules::{
        advice::{PrivateFields, PrivateRevision, RecordView, ViewedRecord},
        private_keyed::*,
    };
}

/// Private records: their content, what the ledger holds of it, and the proof of single fields.
pub mod private {
    pub use minidlt_core::private::*;
    pub use minidlt_proofs::disclosure::*;
    pub use minidlt_rules::private::*;
    pub use minidlt_rules::transaction::{WithContent, private_record};
}
