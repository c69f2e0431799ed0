//! Validates and executes the edits of [keyed records](crate::keyed).
//!
//! ```text
//! validation, by the registry ─▶ key, fixed fields, states, who must sign
//! execution, by the state ─────▶ is the key free, is `before` current, links, cover
//! ```
//!
//! An edit repeats the content that it replaces. So all that depends on signatures is decided
//! without the state, and stripping an endorsement makes a block invalid instead of a transaction
//! fail. And whoever signs sees what changes.
//!
//! | module | holds |
//! |---|---|
//! | `derivation` | all that follows from one edit and the definitions |
//! | `signers`, `demand` | who must sign an edit, and why |
//! | `upgrade`, `route` | what an upgrade needs besides |
//! | `consent` | who must sign a whole transaction |
//! | `validation`, `plan` | the rule of blocks, and what it leaves for execution |
//! | `signing` | which referenced records the signers can have seen |
//! | `targets`, `candidate` | the records that checks read, and the checks of a content |
//! | `apply`, `successor`, `writer` | the execution of edits |
//! | `unversioned` | the execution of an edit that names no type version |

mod apply;
mod candidate;
mod consent;
mod demand;
mod derivation;
mod plan;
mod route;
mod signers;
mod signing;
mod successor;
mod targets;
mod unversioned;
mod upgrade;
mod validation;
mod writer;

pub(crate) use self::{
    apply::Failure,
    candidate::{Candidate, needs_ledger},
    plan::KeptPlan,
    signers::{check_joining, requires},
    targets::{REVISION_BYTES, Target, cancels_unposted, pay_for_reading, referenced, stored_size},
    validation::{ValidEdits, Validation},
};
pub use self::{
    apply::apply,
    candidate::NO_DEADLINE,
    consent::{Consent, MAX_DEMANDS},
    demand::Demand,
    derivation::Derivation,
    plan::Plan,
    signers::{demands, required_signatures},
    successor::Origin,
    targets::Targets,
    upgrade::IssuedAsset,
};
