//! Records with a key: their names, their [`Edit`]s and their [`Revision`]s.
//!
//! A record is created once, and then amended or cancelled. Each such edit makes a revision. This
//! module says what those are; [`edits`](crate::edits) validates and executes them.
//!
//! | module | holds |
//! |---|---|
//! | `id` | keys, and the names of records |
//! | `spelling` | keys that no record of a type can have |
//! | `changes` | what differs between two contents |
//! | `edit` | the operation, and its form |
//! | `versions` | which versions of its type judge an edit |
//! | `transition` | how one content may follow another |
//! | `revision`, `entry`, `table` | records in the state, now or at an earlier moment |
//! | `links` | the records that references name |
//! | `refusal` | why an edit is refused, or fails |

mod changes;
mod edit;
mod entry;
mod id;
mod links;
mod refusal;
mod revision;
mod size;
mod spelling;
mod table;
mod transition;
mod versions;

pub(crate) use self::{
    changes::{Difference, are_same, json},
    edit::{in_place, key},
    entry::Entry,
    id::{TAGS, text_of},
    links::{IsRecent, resolve},
    refusal::{BookRefusal, VersionRefusal},
    size::{SizeLimit, too_large},
    transition::{
        StepPolicy, check_first_state, check_fixed, check_known_state, check_newly_fixed,
        check_paths, keeps_terms, state_of, state_value, step_between, step_between_states,
        steps_with_new_parties,
    },
    versions::VersionChange,
};
pub use self::{
    changes::{FieldChange, changes, is_same, whole},
    edit::{Edit, EditConsent, Edits, RecordConsent, keyed_type},
    entry::{digest, entry_of},
    id::{KeyError, MAX_RECORD_KEY_BYTES, RecordId, check_key, key_of, split_owner},
    links::{EarlierLinks, MAX_LINKS, Reference, references},
    refusal::{EditRefusal, EditRefused},
    revision::{Document, Moment, Revision},
    size::MAX_KEYED_RECORD_BYTES,
    spelling::{Misspelling, check_spelling},
    table::{Lookup, RecordTable, split_name},
    transition::{check_parties, step_of},
    versions::{EditVersions, TypeVersion, terms_of},
};
