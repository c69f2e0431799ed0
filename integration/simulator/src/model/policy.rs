//! Whose signatures meet a policy.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{
    fields::Fields,
    members::{Member, Org, Role},
};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Policy {
    Any { any: Vec<Policy> },
    All { all: Vec<Policy> },
    AtLeast { at_least: usize, of: Vec<Policy> },
    Party { organisation_in: String, role: Role },
    Several { organisation: Org, role: Role, count: usize },
    Member(Member),
}

impl Policy {
    /// A field that names nobody asks for nobody.
    pub fn is_met(&self, signers: &[Member], content: &Fields) -> bool {
        let count =
            |parts: &[Policy]| parts.iter().filter(|part| part.is_met(signers, content)).count();
        match self {
            Self::Any { any } => count(any) > 0,
            Self::All { all } => count(all) == all.len(),
            Self::AtLeast { at_least, of } => count(of) >= *at_least,
            Self::Several { organisation, role, count } => {
                let counted = signers
                    .iter()
                    .filter(|signer| organisation.member(*role).is_among(&[**signer]));
                counted.into_iter().collect::<BTreeSet<_>>().len() >= *count
            }
            Self::Party { .. } | Self::Member(_) => {
                self.members(content).iter().all(|member| member.is_among(signers))
            }
        }
    }

    pub fn is_node(&self) -> bool {
        matches!(self, Self::Member(member) if member.role == Role::Peer)
    }

    /// With `substitute` in place of each signer of these organisations.
    pub fn replacing(&self, removed: &[Org], substitute: &Self, content: &Fields) -> Self {
        let replace = |parts: &[Self]| {
            parts.iter().map(|part| part.replacing(removed, substitute, content)).collect()
        };
        match self {
            Self::Any { any } => Self::Any { any: replace(any) },
            Self::All { all } => Self::All { all: replace(all) },
            Self::AtLeast { at_least, of } => {
                Self::AtLeast { at_least: *at_least, of: replace(of) }
            }
            _ if self
                .members(content)
                .iter()
                .any(|member| removed.contains(&member.organisation)) =>
            {
                substitute.clone()
            }
            _ => self.clone(),
        }
    }

    /// All whom it names.
    pub fn members(&self, content: &Fields) -> BTreeSet<Member> {
        match self {
            Self::Any { any: parts }
            | Self::All { all: parts }
            | Self::AtLeast { of: parts, .. } => {
                parts.iter().flat_map(|part| part.members(content)).collect()
            }
            Self::Party { organisation_in, role } => content
                .party(organisation_in)
                .map(|party| party.member(*role))
                .into_iter()
                .collect(),
            Self::Several { organisation, role, .. } => [organisation.member(*role)].into(),
            Self::Member(member) => [*member].into(),
        }
    }
}
