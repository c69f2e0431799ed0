//! Changes of the ledger's members and policies. One user signs a change, and others endorse it in
//! a file. Then it is submitted, and followed until it is decided.
//!
//! ```text
//! a change ─ Signer ─▶ Draft ─────────────────────────────▶ decide ─▶ outcome
//!                        └─▶ FILE ─ endorse ─▶ FILE ─▶ read ─┘
//! ```

mod cas;
mod commit;
mod draft;
mod summary;

pub use self::{
    cas::{certificate, check_beside, check_ca},
    commit::{decide, decide_with, result_of},
    draft::{
        bad_draft, check_endorser, check_signed, endorse, is_signed_by, normalise, read_draft,
        unsign, write_draft, write_new_draft,
    },
    summary::{Summary, advice},
};
