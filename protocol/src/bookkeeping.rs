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
//! | `keeper`, `progress` | make a decision, and judge each of its transactions |
//! | `groups`, `netting` | await and accept transactions that are covered only together |
//! | `holders_check`, `passed` | repeat the holders' check for it, and remember what needs no repeating |
//! | `audit` | follows a committed one, and compares it with the records |
//! | `record_audit`, `breach` | its check of each record and its signatures |
//! | `registries`, `definitions`, `audited_contents` | what that check reads |
//! | `findings`, `finding_proof`, `finding_prover` | what it finds, and the proof for a third party |
//! | `following` | whose decisions a node follows, and when it begins again |
//! | `extract_audit`, `recomputation` | its work on each extract, and on the records |
//! | `gaps`, `rows` | what is missing, and where to continue when it arrives |
//! | `worksheet`, `stated_move`, `restating` | prepare a restatement, and follow one |
//! | `replaced`, `restatement_check` | find what it replaces, and check it before it is endorsed |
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
mod extract_audit;
mod finding_proof;
mod finding_prover;
mod findings;
mod following;
mod gaps;
mod groups;
mod holders_check;
mod keeper;
mod netting;
mod open_days;
mod passed;
mod progress;
mod recomputation;
mod record_audit;
mod registries;
mod reset;
mod restatement_check;
mod restating;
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
    groups::WaitingGroups,
    holders_check::{CheckOutcome, Recheck},
    keeper::{DecisionDraft, KeeperChecks, Round},
    passed::PassedChecks,
    restatement_check::RestatementError,
    restating::{RestatedAccounts, SkippedRoots},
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
