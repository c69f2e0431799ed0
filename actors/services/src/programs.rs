//! The programs of other nodes: their versions, which versions of the rules they know, and which
//! are in force on their ledgers.
//!
//! Nodes tell each other in the handshake: what they know in that of TLS
//! ([`crate::tls::known_to_both`]), all else in their first `Alive`.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
};

use minidlt_protocol::types::{Identity, Name, RulesVersion};

/// The program of another node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Program {
    /// The newest version that it and this program know.
    pub knows: RulesVersion,
    /// The version that was in force on its ledger.
    pub in_force: RulesVersion,
    /// Its own version, if it has said so.
    pub version: Option<Name>,
}

/// A shared handle, cheap to clone.
#[derive(Clone, Default)]
pub struct Programs(Arc<Mutex<BTreeMap<Identity, Program>>>);

impl Programs {
    /// Records what a node said in its handshake.
    pub fn heard(&self, node: Identity, program: Program) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(node, program);
    }

    /// Forgets a node whose connection has ended. It may come back with another program.
    pub fn forget(&self, node: &Identity) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).remove(node);
    }

    /// The newest version that a node's program and this one know. `None` if it is not connected.
    pub fn known_by(&self, node: &Identity) -> Option<RulesVersion> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(node).map(|program| program.knows)
    }

    /// The version of a node's program. `None` if it is not connected, or has not said.
    pub fn version_of(&self, node: &Identity) -> Option<Name> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(node)?.version.clone()
    }

    /// A version that is in force and that this program does not know. More than a third of the
    /// validators must say so: fewer could be lying.
    pub fn missing_here<'a>(
        &self,
        validators: impl ExactSizeIterator<Item = &'a Identity>,
    ) -> Option<RulesVersion> {
        let count = validators.len();
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let newer = validators.filter_map(|one| all.get(one)).map(|program| program.in_force);
        let newer: Vec<RulesVersion> =
            newer.filter(|version| *version > RulesVersion::LATEST).collect();
        newer.iter().min().copied().filter(|_| 3 * newer.len() > count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn newer_rules_count_when_more_than_a_third_of_the_validators_have_them() {
        let programs = Programs::default();
        let nodes: Vec<Identity> =
            ["a@O", "b@O", "c@O", "d@O"].map(|name| name.parse().unwrap()).into();
        let next = RulesVersion::new(RulesVersion::LATEST.get() + 1);
        let in_force =
            |version| Program { knows: RulesVersion::LATEST, in_force: version, version: None };
        programs.heard("observer@O".parse().unwrap(), in_force(next));
        programs.heard(nodes[0].clone(), in_force(next));
        programs.heard(nodes[1].clone(), in_force(RulesVersion::LATEST));
        assert_eq!(programs.missing_here(nodes.iter()), None, "one of four could be lying");
        programs.heard(nodes[1].clone(), in_force(next));
        assert_eq!(programs.missing_here(nodes.iter()), Some(next));
    }
}
