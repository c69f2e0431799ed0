//! Asks the ledger's rules about each part of a plan by itself, because a node names only the first
//! mistake.

mod definitions;
mod fields;
mod signers;

use std::collections::BTreeMap;

use minidlt_protocol::{
    governance::SetDefinitions,
    registry::{Control, KeyRules, RecordType, Registry},
    types::Name,
};

use crate::{folder::Application, mistake::Mistakes};

/// The network's record types, as the plan would leave them.
type Types = BTreeMap<Name, RecordType>;

/// With a registry that has no members, it checks only what needs none.
pub fn check(
    application: &Application,
    plan: &SetDefinitions,
    registry: &Registry,
    mistakes: &mut Mistakes,
) {
    let mut plan = plan.clone();
    let types = fields::check(application, &mut plan, registry, mistakes);
    if !registry.organisations.is_empty() {
        signers::check(application, &plan, registry, mistakes);
        definitions::check(application, &plan, types, registry, mistakes);
    }
}

/// These rules once for each move, with only that one, and its place in the file.
fn each_move(rules: &KeyRules) -> impl Iterator<Item = (String, KeyRules)> {
    rules.moves.iter().enumerate().map(|(at, stated)| {
        let list = match stated.control {
            None => "moves",
            Some(Control::Freeze) => "freezes",
            Some(_) => "limits",
        };
        let position =
            rules.moves[..at].iter().filter(|earlier| earlier.control == stated.control).count();
        (format!("{list}.{position}"), KeyRules { moves: vec![stated.clone()], ..rules.clone() })
    })
}
