//! Records with a key. Each is created once, and then amended or cancelled by [`Edit`]s, which make its [`Revision`]s.
//!
//! ```text
//! Edit {before, content} ─ by the registry ─▶ key, fixed fields, states, who must sign      a rule of blocks
//!                        ─ by the state ────▶ is the key free, is `before` current, links   on execution
//! ```
//!
//! An edit repeats the content that it replaces. So all that depends on signatures is decided without the state, and
//! stripping an endorsement makes a block invalid instead of a transaction fail. And whoever signs sees what changes.
//!
//! | module | holds |
//! |---|---|
//! | `id` | keys, and the names of records |
//! | `spelling` | keys that no record of a type can have |
//! | `changes` | what differs between two contents |
//! | `edit` | the operation, and its form |
//! | `versions` | which versions of its type judge it |
//! | `transition` | how one content may follow another |
//! | `signers`, `demand` | who must sign it, and why |
//! | `consent` | the same for a whole transaction |
//! | `revision`, `entry`, `table` | records in the state, now or at an earlier moment |
//! | `links` | the records that references name |
//! | `signing` | which of these the signers can have seen |
//! | `targets`, `candidate` | the records that checks read, and which checks a content must pass |
//! | `books` | the balances that records move |
//! | `apply` | the execution of edits |
//! | `compare` | what would become of the rows of a sheet |
//! | `matching`, `preview` | the same for types with moves |
//! | `refusal` | why an edit is refused, or fails |

mod apply;
pub mod books;
mod candidate;
mod changes;
mod compare;
mod consent;
mod demand;
mod edit;
mod entry;
mod id;
mod links;
mod matching;
mod preview;
mod refusal;
mod revision;
mod signers;
mod signing;
mod spelling;
mod table;
mod targets;
mod transition;
mod versions;

/// The name in release 0.3.0.
pub use self::compare::RowToCompare as Row;
pub(crate) use self::{
    apply::are_same,
    candidate::{Candidate, needs_ledger},
    compare::json,
    edit::check_size,
    id::TAGS,
    links::resolve,
    refusal::VersionRefusal,
    signers::{check_joining, requires},
    targets::{REVISION_BYTES, Target, pay_for_reading},
};
pub use self::{
    apply::{Origin, apply},
    candidate::NO_DEADLINE,
    changes::{FieldChange, changes, is_same, whole},
    compare::{Comparison, MAX_COMPARED_BYTES, Revisions, RowToCompare, Sheet, Verdict, merged},
    consent::{Consent, MAX_DEMANDS},
    demand::Demand,
    edit::{Edit, EditConsent, Edits, MAX_KEYED_RECORD_BYTES, RecordConsent, SINCE, keyed_type},
    entry::{digest, entry_of},
    id::{KeyError, MAX_RECORD_KEY_BYTES, RecordId, check_key, key_of},
    links::{EarlierLinks, MAX_LINKS, Reference, references},
    matching::{Matching, matching_of, matching_row},
    preview::{Preview, PrivateBalances},
    refusal::{EditRefusal, EditRefused},
    revision::{Document, Moment, Revision},
    signers::{demands, required_signatures},
    spelling::{Misspelling, check_spelling},
    table::{Lookup, RecordTable, split_name},
    targets::Targets,
    transition::check_parties,
    versions::{EditVersions, TypeVersion, terms_of},
};
