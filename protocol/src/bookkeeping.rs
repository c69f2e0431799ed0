//! A node's copy of private books: how a keeper decides, and how other nodes audit that.
//!
//! Validators cannot see whether a private move is covered. So the book's *keeper* accepts or
//! refuses each transaction in a *decision*. The movements of one organisation's accounts in one
//! book form an *extract*. The ledger gets only two roots for each: that of the extract, and that
//! of the balances after it.
//!
//! ```text
//! contents ─▶ Entry ─ by book and organisation ─▶ Extract ─▶ balances ─▶ their root
//!                                                    └── its root ──────────┴─▶ Decision
//! ```
//!
//! The keeper and its auditors compute these with the same code. The copy has the keys of public
//! books, so the same tables read it.
//!
//! # What a keeper can do wrong
//!
//! A false decision is committed like any other. The audit notices it afterwards, and reports a
//! [`Difference`]; it undoes nothing. A *party* audits its own accounts. The keeper's nodes, and a
//! reader of all records, have the *whole book*: they also notice all that any party would.
//!
//! | the keeper | noticed by | module, function | [`DifferenceKind`] |
//! |---|---|---|---|
//! | accepts a record that lacks a signature, or breaks a rule of its type | its holders | `record_audit`, `find_breach` | `Rules`, with a [`Finding`] |
//! | accepts invalid moves, or assets that are made of each other | their holders | `recomputation`, `recompute` | `Rules` |
//! | accepts an overdraft, a payment from a frozen account, or a release of too much | the party | `extract`, `post` | `Rules` |
//! | accepts a record as an asset twice | the whole book | `extract`, `post` | `Rules` |
//! | adds, omits or alters a movement | the party | `extract_audit`, `check_extract_root` | `Movements` |
//! | does so while other records of the extract are absent | the party | `extract_audit`, `check_keepers_extract` | `Movements` |
//! | gives an absent record a closed or future date, or an act that the authority has not signed | the party | `extract_audit`, `check_dates_and_authority` | `Rules` |
//! | credits another amount than it debits | the whole book | `extract_audit`, `check_sums` | `Rules` |
//! | commits to false balances | the party | `extract_audit::posting`, `post` | `Balances` |
//! | marks accounts as unchanged although they move | the party | `extract_audit`, `audit_extract` | `Balances` |
//! | restates a lost extract falsely | the party | `extract_audit`, `check_replacement` | `Movements` |
//! | releases other amounts than a purged record reserves | the party | `extract_audit::posting`, `post` | `Movements` |
//! | hides a restatement from a reader | that reader | `audit`, `check_restatement_readers` | `Rules` |
//! | refuses a valid transaction, or lets it expire | no audit | | |
//!
//! # Modules
//!
//! | shared by all | holds |
//! |---|---|
//! | `view` | what an organisation has of the books, and what it has found |
//! | `entry` | what the private records of a transaction move |
//! | `extract` | what a decision does to one organisation's accounts in one book |
//! | `holders_check`, `passed` | the holders' check, repeated within a decision, and what needs no repeating |
//!
//! | the decision | holds |
//! |---|---|
//! | `keeper` | the choice of its transactions, and its roots |
//! | `progress` | the verdict on one transaction, including its cover |
//! | `groups`, `netting` | transactions that are covered only together |
//!
//! | the audit | holds |
//! |---|---|
//! | `following`, `reset` | whose decisions a node follows, and how it begins again |
//! | `readership` | whether a reader has the whole book, and how it gets it back |
//! | `audit`, `visit` | the steps for one committed decision, and their inputs and results |
//! | `record_audit`, `breach` | step 1: was the keeper right to accept each record? |
//! | `registries`, `definitions`, `audited_contents` | what step 1 reads |
//! | `findings`, `finding_proof`, `finding_prover` | what step 1 finds, and the proof for a third party |
//! | `recomputation`, `open_days` | step 2: which extracts follow from the records, on which value dates? |
//! | `extract_audit` | step 3: do the keeper's extracts and balances agree? |
//! | `gaps`, `rows` | what is missing, and where to continue when it arrives |
//! | `charges` | whose quota extracts count against |
//!
//! | a restatement | holds |
//! |---|---|
//! | `worksheet`, `stated_move` | the form in which people state lost moves |
//! | `prefill` | what the keeper's node enters there |
//! | `restatement_check` | what the keeper's peer checks before it endorses |
//! | `restating` | what a committed one means for the books |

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
mod prefill;
mod progress;
mod readership;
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
pub use self::{
    finding_prover::{FindingSource, Unprovable},
    following::{Advance, Course},
    registries::RegistryHistory,
    visit::AuditStore,
};
