//! A node's own copy of private books. The keeper and those who check it run the same code.
//!
//! ```text
//! contents ─▶ Entry ─ by book and organisation ─▶ Extract ─▶ balances ─▶ their root
//!                                                    └── its root ──────────┴─▶ Decision
//! ```
//!
//! | module | holds |
//! |---|---|
//! | `view` | what an organisation has of the books, and what it has found |
//! | `entry` | what the private records of a transaction move |
//! | `open_days` | the value dates to which a committed decision could post |
//! | `extract` | what a decision does to one organisation's accounts in one book |
//! | `keeper` | makes a decision |
//! | `recheck`, `passed` | repeat the holders' check for it, and remember what needs no repeating |
//! | `audit` | follows a committed one, and compares it with the records |
//! | `inspection`, `breach` | its check of each record and its signatures |
//! | `registries`, `definitions`, `audited_contents` | what that check reads |
//! | `findings`, `finding_proof`, `finding_prover` | what it finds, and the proof for a third party |
//! | `following` | whose decisions a node follows, and when it begins again |
//! | `pass`, `recount` | its work on each extract, and on the records |
//! | `gaps`, `rows` | what is missing, and where to continue when it arrives |
//! | `worksheet`, `stated_move`, `restating` | prepare a restatement, and follow one |
//! | `replaced`, `review` | find what it replaces, and check it before it is endorsed |
//! | `reset` | empties one keeper's books, to rebuild them |
//! | `charges` | whose quota extracts count against |
//!
//! The copy has the keys of public books, so the same tables read it.

mod audit;
mod audited_contents;
mod breach;
mod charges;
mod definitions;
mod entry;
mod extract;
mod finding_proof;
mod finding_prover;
mod findings;
mod following;
mod gaps;
mod inspection;
mod keeper;
mod open_days;
mod pass;
mod passed;
mod recheck;
mod recount;
mod registries;
mod reset;
mod restating;
mod review;
mod rows;
mod stated_move;
mod view;
mod visit;
mod worksheet;

pub use self::{
    breach::Breach,
    charges::CONTENT_OVERHEAD_BYTES,
    extract::{Extract, ExtractLine},
    finding_proof::{FindingError, FindingProof, ProvenFinding},
    findings::{Finding, SkipReason, SkippedChecks},
    gaps::{BlockedAccounts, MAX_LISTED_GAPS, UncheckedDecision},
    keeper::{DecisionDraft, KeeperChecks, Round},
    passed::PassedChecks,
    recheck::{CheckOutcome, Recheck},
    restating::{RestatedAccounts, SkippedRoots},
    review::RestatementError,
    view::{BookAudit, BookView, Bookkeeping, Difference, DifferenceKind, Position},
    visit::{BookUpdate, CommittedDecision, Erased, Visit},
    worksheet::{StatedExtract, StatedRecord, Worksheet},
};
#[doc(hidden)]
pub use self::{
    finding_prover::{FindingSource, Unprovable},
    following::{Advance, Course},
    registries::RegistryHistory,
    visit::AuditStore,
};
