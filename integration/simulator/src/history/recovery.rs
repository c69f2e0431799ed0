//! A recovery genesis.

use std::{collections::BTreeSet, fmt};

use serde::{Deserialize, Serialize};

use super::listed;
use crate::model::{Member, Org};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Recovery {
    pub signers: BTreeSet<Member>,
    /// Their nodes are suspended, and the first new blocks resume them.
    pub without: BTreeSet<Org>,
}

impl fmt::Display for Recovery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} sign a recovery genesis", listed(&self.signers))?;
        if !self.without.is_empty() {
            write!(f, " without the nodes of {}, which then come back", listed(&self.without))?;
        }
        Ok(())
    }
}
