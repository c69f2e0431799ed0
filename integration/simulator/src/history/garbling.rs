//! Copies of a valid transaction in which single values are replaced.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::Request;
use crate::model::Member;

/// Each variant is shown to a validator, and none is committed.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Garbling {
    pub author: Member,
    pub request: Request,
    pub variants: Vec<Vec<Patch>>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Patch {
    /// Into `{author, operation}`.
    pub pointer: String,
    /// Null removes the member.
    pub value: Value,
}

impl Patch {
    /// `None` if there is no such place.
    pub fn apply(&self, document: &mut Value) -> Option<()> {
        let (parent, name) = self.pointer.rsplit_once('/')?;
        let members = document.pointer_mut(parent)?.as_object_mut()?;
        members.remove(name);
        members.extend((!self.value.is_null()).then(|| (name.into(), self.value.clone())));
        Some(())
    }
}

impl fmt::Display for Patch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} = {}", self.pointer, self.value)
    }
}
