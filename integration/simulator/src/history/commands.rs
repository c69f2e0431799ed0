//! Operations that are written in the ledger's own JSON, so that a new one needs only a few lines
//! in the generator.

use std::{collections::BTreeSet, fmt};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{listed, plain};
use crate::model::Org;

/// All are signed before the first one is sent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Commands {
    pub commands: Vec<Command>,
    #[serde(default)]
    pub delivery: Delivery,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Command {
    /// Any user or node, as `NAME@ORGANISATION`.
    pub author: String,
    /// With placeholders for keys, revisions and the like: see `world/placeholders.rs`.
    pub operation: Value,
    /// The organisations whose people do not sign when the ledger asks for them.
    pub refusing: BTreeSet<Org>,
    /// They sign unasked, even while they are suspended.
    pub volunteers: Vec<String>,
    /// Whether the author and the volunteers use the keys with which they were enrolled.
    #[serde(default)]
    pub first_keys: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Delivery {
    #[default]
    Gateway,
    /// They stay in the mempool until another transaction is committed.
    NextBlock,
    /// A validator proposes them without the checks of a gateway.
    OneBlock,
    /// The same, with a block for each.
    SeparateBlocks,
}

impl Command {
    pub fn new(author: impl ToString, operation: Value) -> Self {
        Self {
            author: author.to_string(),
            operation,
            refusing: BTreeSet::new(),
            volunteers: vec![],
            first_keys: false,
        }
    }
}

impl fmt::Display for Commands {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.commands.iter().map(Command::to_string).collect::<Vec<_>>().join("; "))?;
        f.write_str(match self.delivery {
            Delivery::Gateway => "",
            Delivery::NextBlock => ", for the next block",
            Delivery::OneBlock => ", in a validator's own block",
            Delivery::SeparateBlocks => ", each in a validator's own block",
        })
    }
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} signs {}", self.author, plain(&self.operation))?;
        if !self.volunteers.is_empty() {
            write!(f, ", with {}", listed(&self.volunteers))?;
        }
        if self.first_keys {
            f.write_str(", using first keys")?;
        }
        if !self.refusing.is_empty() {
            write!(f, ", without {}", listed(&self.refusing))?;
        }
        Ok(())
    }
}
