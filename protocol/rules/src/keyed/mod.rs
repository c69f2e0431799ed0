//! Records with a key. Each is created once, and then amended or cancelled by [`Edit`]s, which make
//! its [`Revision`]s.
//!
//! ```text
//! Edit {before, content} ─ by the registry ─▶ key, fixed fields, states, who must sign      a rule of blocks
//!                        ─ by the state ────▶ is the key free, is `before` current, links   on execution
//! ```
//!
//! An edit repeats the content that it replaces. So all that depends on signatures is decided
//! without the state, and stripping an endorsement makes a block invalid instead of a transaction
//! fail. And whoever signs sees what changes.
//!
//! | module | holds |
//! |---|---|
//! | `id` | keys, and the names of records |
//! | `spelling` | keys that no record of a type can have |
//! | `changes` | what differs between two contents |
//! | `edit` | the operation, and its form |
//! | `versions` | which versions of its type judge it |
//! | `transition` | how one content may follow another |
//! | `derivation` | all that follows from one edit and the definitions |
//! | `signers`, `demand` | who must sign it, and why |
//! | `consent` | the same for a whole transaction |
//! | `validation`, `plan` | the rule of blocks, and what it leaves for execution |
//! | `revision`, `entry`, `table` | records in the state, now or at an earlier moment |
//! | `links` | the records that references name |
//! | `signing` | which of these the signers can have seen |
//! | `targets`, `candidate` | the records that checks read, and which checks a content must pass |
//! | `books` | the balances that records move |
//! | `apply`, `successor`, `writer` | the execution of edits |
//! | `sheet`, `source`, `compare` | what would become of the rows of a sheet |
//! | `matching`, `preview` | the same for types with moves |
//! | `formulas`, `computation` | the values of computed fields |
//! | `refusal` | why an edit is refused, or fails |

mod apply;
pub mod books;
mod candidate;
mod changes;
mod compare;
mod computation;
mod consent;
mod demand;
mod derivation;
mod edit;
mod entry;
mod formulas;
mod id;
mod links;
mod matching;
mod plan;
mod preview;
mod refusal;
mod revision;
mod sheet;
mod signers;
mod signing;
mod source;
mod spelling;
mod successor;
mod table;
mod targets;
mod transition;
mod validation;
mod versions;
mod writer;

/// The name in release 0.3.0.
pub use self::sheet::RowToCompare as Row;
pub use self::{
    apply::apply,
    candidate::NO_DEADLINE,
    changes::{FieldChange, changes, is_same, whole},
    compare::{MAX_COMPARED_BYTES, merged},
    consent::{Consent, MAX_DEMANDS},
    demand::Demand,
    derivation::Derivation,
    edit::{Edit, EditConsent, Edits, MAX_KEYED_RECORD_BYTES, RecordConsent, SINCE, keyed_type},
    entry::{digest, entry_of},
    formulas::{Calculator, Compute, ComputedValue, Formula},
    id::{KeyError, MAX_RECORD_KEY_BYTES, RecordId, check_key, key_of},
    links::{EarlierLinks, MAX_LINKS, Reference, references},
    matching::{matching_of, matching_row, with_first_state},
    plan::Plan,
    preview::{Preview, PrivateBalances},
    refusal::{EditRefusal, EditRefused},
    revision::{Document, Moment, Revision},
    sheet::{Comparison, Matching, RowOutcome, RowToCompare, Sheet, Verdict},
    signers::{demands, required_signatures},
    source::Revisions,
    spelling::{Misspelling, check_spelling},
    successor::Origin,
    table::{Lookup, RecordTable, split_name},
    targets::Targets,
    transition::check_parties,
    versions::{EditVersions, TypeVersion, terms_of},
};
pub(crate) use self::{
    candidate::{Candidate, needs_ledger},
    changes::{are_same, json},
    edit::check_size,
    id::TAGS,
    links::resolve,
    plan::KeptPlan,
    refusal::{BookRefusal, VersionRefusal},
    signers::{check_joining, requires},
    targets::{REVISION_BYTES, Target, cancels_unposted, pay_for_reading},
    validation::Validation,
};
