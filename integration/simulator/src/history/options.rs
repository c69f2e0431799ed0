//! What the user of a command states besides its rows, and which record that user has in mind.

use std::{collections::BTreeSet, fmt};

use serde::{Deserialize, Serialize};

use super::story::listed;
use crate::model::{Org, RecordAddress};

/// The options of a load or a single edit.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Flags {
    pub consent: bool,
    pub no_consent: bool,
    pub force: bool,
    pub public_only: bool,
    /// `--private-to`.
    pub holders: BTreeSet<Org>,
    /// Another member, whose node the client tries first.
    pub gateway: Option<Org>,
}

/// How a run names its records, besides its conditions.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Selection {
    /// Each is `KEY` or `KEY@OWNER`.
    pub keys: Vec<String>,
    pub review: Option<Review>,
    /// The record that the user has read, and means by a key. The client is not told.
    pub meant: Option<RecordAddress>,
}

/// A number stands for the file with the reviewed records.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub enum Review {
    /// The run signs nothing, and writes the file.
    Save(u32),
    /// The run takes its records from the file.
    Use(u32),
}

impl fmt::Display for Flags {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let options = [
            (self.consent, " --consent"),
            (self.no_consent, " --no-consent"),
            (self.force, " --force"),
            (self.public_only, " --public-only"),
        ];
        write_options(f, &options)?;

        if !self.holders.is_empty() {
            write!(f, " --private-to {}", listed(&self.holders))?;
        }
        if let Some(gateway) = self.gateway {
            write!(f, ", at the node of {gateway}")?;
        }
        Ok(())
    }
}

impl fmt::Display for Selection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.keys.is_empty() {
            write!(f, ", by the keys {}", listed(&self.keys))?;
        }
        match self.review {
            Some(Review::Save(number)) => write!(f, ", only to save review {number}")?,
            Some(Review::Use(number)) => write!(f, ", as in review {number}")?,
            None => {}
        }
        if let Some(meant) = &self.meant {
            write!(f, ", and means {meant}")?;
        }
        Ok(())
    }
}

/// Writes the words of the options that are set.
pub(super) fn write_options(f: &mut fmt::Formatter<'_>, options: &[(bool, &str)]) -> fmt::Result {
    for (is_set, words) in options {
        if *is_set {
            f.write_str(words)?;
        }
    }
    Ok(())
}
