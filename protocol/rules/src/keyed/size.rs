//! Decides how large a record with a key may be.
//!
//! From version 6 of the rules on, the state and each field of a step have room of their own.
//! Otherwise a payer could fill its record, so that no agreed step fits any more.

use std::collections::BTreeSet;

use super::refusal::EditRefusal;
use crate::registry::{KeyRules, States};
use minidlt_core::{content::Content, types::RulesVersion};

/// Limit: largest record with a key, in encoded bytes.
pub const MAX_KEYED_RECORD_BYTES: usize = 64 << 10;
/// Limit: most bytes of a record's state, and of each field of its steps, that do not count towards
/// its size once it exists. A type with more than 15 such fields has less for each.
const STEP_FIELD_BYTES: usize = 4 << 10;
/// The largest revision, with the room of all its steps.
pub(crate) const MAX_REVISION_BYTES: usize = 2 * MAX_KEYED_RECORD_BYTES;

/// The limit on the size of one content.
#[derive(Clone, Copy)]
pub(crate) struct SizeLimit<'a> {
    /// The states whose steps have room of their own.
    states: Option<&'a States>,
}

impl<'a> SizeLimit<'a> {
    pub fn new(rules: &'a KeyRules, is_new: bool, version: RulesVersion) -> Self {
        if is_new || !version.has_room_for_steps() {
            return Self { states: None };
        }
        Self { states: rules.states.as_ref() }
    }

    /// Returns the limit on the content that an edit repeats. Whether that fitted was decided when
    /// it was written.
    pub fn of_replaced(version: RulesVersion) -> usize {
        if version.has_room_for_steps() { MAX_REVISION_BYTES } else { MAX_KEYED_RECORD_BYTES }
    }

    pub fn check(self, content: &Content) -> Result<(), EditRefusal> {
        let size = content.as_bytes().len();
        if size <= MAX_KEYED_RECORD_BYTES {
            return Ok(());
        }

        if let Some(states) = self.states
            && size <= MAX_REVISION_BYTES
            && size_without_steps(content, states)? <= MAX_KEYED_RECORD_BYTES
        {
            return Ok(());
        }
        Err(too_large(size))
    }
}

pub(crate) fn too_large(size: usize) -> EditRefusal {
    EditRefusal::Misfit(format!("it has {size} bytes, and may have {MAX_KEYED_RECORD_BYTES}"))
}

/// Returns the bytes of a content's names and values, as far as they lack room of their own.
fn size_without_steps(content: &Content, states: &States) -> Result<usize, EditRefusal> {
    let mut step_fields = BTreeSet::new();
    for step in &states.steps {
        step_fields.extend(step.fields.iter().map(String::as_str));
    }
    let shared_room = MAX_REVISION_BYTES - MAX_KEYED_RECORD_BYTES - STEP_FIELD_BYTES;
    let field_room = STEP_FIELD_BYTES.min(shared_room / step_fields.len().max(1));

    let members = content.in_place().and_then(|json| json.members());
    let members = members.map_err(|error| EditRefusal::Misfit(error.to_string()))?;
    let Some(members) = members else { return Ok(content.as_bytes().len()) };

    let mut size = 0;
    for (name, value) in members {
        // A name has a header of at least one byte.
        let bytes = 1 + name.len() + value.as_bytes().len();
        if name == states.field {
            size += bytes.saturating_sub(STEP_FIELD_BYTES);
        } else if step_fields.contains(name) {
            size += bytes.saturating_sub(field_room);
        } else {
            size += bytes;
        }
    }
    Ok(size)
}
