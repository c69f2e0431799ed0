//! Which parts of a policy the signers meet. The texts are in results, so they never change.

use std::collections::BTreeSet;

use super::{Policy, PolicyContext, SignerRole};
use minidlt_core::types::{Identity, Name};

/// What a policy asks for, without its parts. Programs read this, people the text of
/// [`Explanation::rule`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Requirement {
    /// The signatures of so many different members with this role.
    Member { organisation: Name, role: SignerRole, count: usize },
    /// Signatures of members with this role, in so many of all organisations.
    Majority { majority: SignerRole, at_least: usize, organisations: usize },
    /// The signatures of so many members of each organisation that records name there. Those are
    /// its parts; it has none where a record names no organisation.
    Named { organisation_in: String, role: SignerRole, count: usize },
    /// So many of its parts.
    Parts { at_least: usize },
}

/// A policy with the result for each part.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Explanation {
    pub met: bool,
    /// The rule as text.
    pub rule: String,
    pub asks: Requirement,
    /// For a leaf: the signers that count for it, each once.
    pub by: Vec<Identity>,
    pub parts: Vec<Explanation>,
    /// For a leaf: the signatures that would count for it and are missing.
    lacks: Vec<(Name, SignerRole)>,
}

/// Most missing leaves that an error names.
const MISSING_NAMED: usize = 8;

impl Policy {
    /// Explains which parts the signers meet.
    pub fn explain(&self, case: &PolicyContext) -> Explanation {
        let parts: Vec<_> = self.parts().iter().map(|part| part.explain(case)).collect();
        let met = self.is_met(case);
        let count = self.count();
        match self {
            Self::Leaf { organisation, role } | Self::Several { organisation, role, .. } => {
                Explanation::of_members(organisation, *role, count, case)
            }
            Self::Majority { majority } => {
                let all = case.registry.voters_as(*majority).count();
                let signed =
                    case.registry.voters_as(*majority).map(|name| case.people_in(name, *majority));
                let signed: Vec<_> = signed.collect();
                let count = signed.iter().filter(|by| !by.is_empty()).count();
                let rule = format!(
                    "{majority} of {} of the {all} organisations ({count} signed)",
                    all / 2 + 1
                );
                let lacks =
                    case.registry.voters_as(*majority).zip(&signed).filter(|(_, by)| by.is_empty());
                let lacks = lacks.map(|(name, _)| (name.clone(), *majority)).collect();
                let asks = Requirement::Majority {
                    majority: *majority,
                    at_least: all / 2 + 1,
                    organisations: all,
                };
                Explanation { met, rule, asks, by: signed.concat(), parts, lacks }
            }
            Self::Named { organisation_in, role }
            | Self::SeveralNamed { organisation_in, role, .. } => {
                let who = who(*role, count);
                let asks = Requirement::Named {
                    organisation_in: organisation_in.clone(),
                    role: *role,
                    count,
                };
                let explain = |name: &Option<Name>| match name {
                    Some(organisation) => Explanation::of_members(organisation, *role, count, case),
                    // All records that name none are explained as one. Nobody can meet it.
                    None => {
                        let rule = format!(
                            "{who} of an organisation, which {organisation_in} of a record does \
                             not name"
                        );
                        Explanation::of_parts(false, rule, asks.clone(), vec![])
                    }
                };
                let parts = case.named(organisation_in).iter().map(explain).collect();
                let rule = format!("{who} of the organisation at {organisation_in} of each record");
                Explanation::of_parts(met, rule, asks, parts)
            }
            Self::Any { .. } | Self::All { .. } | Self::AtLeast { .. } => {
                let at_least = self.least();
                let rule = format!("{at_least} of these {}", parts.len());
                Explanation::of_parts(met, rule, Requirement::Parts { at_least }, parts)
            }
        }
    }
}

fn who(role: SignerRole, count: usize) -> String {
    if count == 1 { role.to_string() } else { format!("{count} people as {role}") }
}

impl Explanation {
    fn of_members(
        organisation: &Name,
        role: SignerRole,
        count: usize,
        case: &PolicyContext,
    ) -> Self {
        let by = case.people_in(organisation, role);
        let met = by.len() >= count;
        let lacks = if met {
            vec![]
        } else {
            vec![(case.registry.signs_for(organisation, role).clone(), role)]
        };
        let signed = if count == 1 { String::new() } else { format!(" ({} signed)", by.len()) };
        let rule = format!("{} of {organisation}{signed}", who(role, count));
        let asks = Requirement::Member { organisation: organisation.clone(), role, count };
        Self { met, rule, asks, by, parts: vec![], lacks }
    }

    fn of_parts(met: bool, rule: String, asks: Requirement, parts: Vec<Self>) -> Self {
        Self { met, rule, asks, by: vec![], parts, lacks: vec![] }
    }

    /// The signatures that would help to meet it, unless they are of somebody who has signed. There
    /// may be more than are needed. Empty if it is met.
    pub fn missing_signers(&self) -> BTreeSet<(Name, SignerRole)> {
        if self.met {
            return BTreeSet::new();
        }
        self.lacks
            .iter()
            .cloned()
            .chain(self.parts.iter().flat_map(Self::missing_signers))
            .collect()
    }

    /// The missing leaves as text, in order. There may be more than are needed. Empty if it is met.
    pub fn missing(&self) -> String {
        let mut leaves = Vec::new();
        self.collect_missing(&mut leaves);
        let more = leaves.len().saturating_sub(MISSING_NAMED);
        leaves.truncate(MISSING_NAMED);
        let named = leaves.join(", ");
        if more > 0 { format!("{named} and {more} more") } else { named }
    }

    fn collect_missing<'a>(&'a self, leaves: &mut Vec<&'a str>) {
        if self.met {
            return;
        }
        if self.parts.is_empty() {
            leaves.push(&self.rule);
        }
        for part in &self.parts {
            part.collect_missing(leaves);
        }
    }
}
