//! Policies: boolean expressions over the signers of a transaction, which are its author and its endorsers.
//!
//! | expression | is met if |
//! |---|---|
//! | `{organisation: Org01, role: admin}` | a member of this organisation with this role signed |
//! | `{majority: admin}` | members with this role signed in more than half of all organisations |
//! | `{organisation_in: /seller, role: peer}` | a peer signed of each organisation that records name there |
//! | `{any: […]}`, `{all: […]}`, `{at_least: n, of: […]}` | one, all, or at least n of the parts are met |
//!
//! `organisation_in` is a JSON pointer (RFC 6901), and only for policies of record types. It is not met if a record
//! names no organisation there. A role is one of a user, or one of a node (`peer`, `orderer`). The ledger accepts a
//! policy only if the current members could meet it.

use std::{collections::BTreeSet, fmt, str::FromStr};

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use serde_json::Value;
use thiserror::Error;

use super::{NodeRole, Registry, Role};
use minidlt_core::{
    limits::{MAX_ENDORSEMENTS, MAX_NAMED_PARTS, MAX_POLICY_DEPTH, MAX_POLICY_PARTS},
    types::{Identity, Name},
};

/// A role of a user or of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, JsonSchema)]
#[schemars(with = "String", extend("enum" = SignerRole::ALL))]
pub enum SignerRole {
    User(Role),
    Node(NodeRole),
}

impl SignerRole {
    pub(crate) const ALL: [Self; 9] = [
        Self::User(Role::Admin),
        Self::User(Role::ContractInvoker),
        Self::User(Role::UserInvoker),
        Self::User(Role::NodeInvoker),
        Self::User(Role::PolicyInvoker),
        Self::User(Role::Submitter),
        Self::User(Role::Auditor),
        Self::Node(NodeRole::Peer),
        Self::Node(NodeRole::Orderer),
    ];
}

impl fmt::Display for SignerRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::User(role) => role.fmt(f),
            Self::Node(NodeRole::Peer) => f.write_str("peer"),
            Self::Node(NodeRole::Orderer) => f.write_str("orderer"),
        }
    }
}

impl From<Role> for SignerRole {
    fn from(role: Role) -> Self {
        Self::User(role)
    }
}

impl From<NodeRole> for SignerRole {
    fn from(role: NodeRole) -> Self {
        Self::Node(role)
    }
}

/// Text that is not a role.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{0:?} is not a role; roles are {list}", list = SignerRole::ALL.map(|role| role.to_string()).join(", "))]
pub struct UnknownRole(String);

impl FromStr for SignerRole {
    type Err = UnknownRole;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let known = Self::ALL.into_iter().find(|role| role.to_string() == text);
        known.ok_or_else(|| UnknownRole(minidlt_core::codec::clip(text)))
    }
}

impl Serialize for SignerRole {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for SignerRole {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}

/// Who must sign: `{any: […]}`, `{all: […]}`, `{at_least: n, of: […]}`, `{majority: role}`, `{organisation, role}`, or,
/// for a record type, `{organisation_in, role}` with a JSON pointer into each record.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(
    untagged,
    deny_unknown_fields,
    expecting = "a policy is {\"organisation\": NAME, \"role\": ROLE}, {\"majority\": ROLE}, {\"any\": [POLICY, …]}, {\"all\": [POLICY, …]} or {\"at_least\": NUMBER, \"of\": [POLICY, …]}, of a record type also {\"organisation_in\": POINTER, \"role\": ROLE}; roles are admin, contractinvoker, userinvoker, nodeinvoker, policyinvoker, submitter, auditor, peer, orderer"
)]
pub enum Policy {
    Any { any: Vec<Policy> },
    All { all: Vec<Policy> },
    AtLeast { at_least: usize, of: Vec<Policy> },
    Majority { majority: SignerRole },
    Named { organisation_in: String, role: SignerRole },
    Leaf { organisation: Name, role: SignerRole },
}

/// Why a policy is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum PolicyError {
    #[error("nested deeper than {MAX_POLICY_DEPTH} levels")]
    TooDeep,
    #[error("at_least {at_least} of {count}: it must be between 1 and the number of parts")]
    AtLeast { at_least: usize, count: usize },
    #[error("a list without parts, which would allow everything or nothing")]
    Empty,
    #[error("organisation_in {0:?}: only a record type's policy has contents to look in")]
    NoContents(String),
    #[error("organisation_in {0:?} is not a JSON pointer: it begins with '/' (RFC 6901)")]
    Pointer(String),
    #[error(
        "{count} parts, at most {MAX_POLICY_PARTS} may be in one; 'majority' counts organisations without naming them"
    )]
    TooLarge { count: usize },
    #[error("{count} parts look into records with 'organisation_in', at most {MAX_NAMED_PARTS} may")]
    TooManyNamed { count: usize },
    #[error("it could never be met: {0}")]
    Unmeetable(String),
}

impl Policy {
    /// The parts of the expression. Empty for a leaf.
    pub fn parts(&self) -> &[Self] {
        match self {
            Self::Any { any: parts } | Self::All { all: parts } | Self::AtLeast { of: parts, .. } => parts,
            Self::Majority { .. } | Self::Named { .. } | Self::Leaf { .. } => &[],
        }
    }

    /// The number of parts that must be met.
    pub(crate) fn least(&self) -> usize {
        match self {
            Self::Any { .. } => 1,
            Self::AtLeast { at_least, .. } => *at_least,
            _ => self.parts().len(),
        }
    }

    /// Refuses policies that are always or never met, and those that exceed a limit. `records`: whether it is the
    /// policy of a record type.
    pub fn check(&self, records: bool) -> Result<(), PolicyError> {
        self.check_below(MAX_POLICY_DEPTH, records)?;
        // Every node evaluates all parts for each transaction, and those that look into records for each record, too.
        match (self.size(), self.named()) {
            (count, _) if count > MAX_POLICY_PARTS => Err(PolicyError::TooLarge { count }),
            (_, count) if count > MAX_NAMED_PARTS => Err(PolicyError::TooManyNamed { count }),
            _ => Ok(()),
        }
    }

    /// The number of parts, including itself and nested ones.
    pub(super) fn size(&self) -> usize {
        1 + self.parts().iter().map(Self::size).sum::<usize>()
    }

    /// The number of parts that look into records.
    fn named(&self) -> usize {
        self.pointers().count()
    }

    /// The JSON pointers with which its parts look into records.
    pub fn pointers(&self) -> Box<dyn Iterator<Item = &str> + '_> {
        match self {
            Self::Named { organisation_in, .. } => Box::new([organisation_in.as_str()].into_iter()),
            _ => Box::new(self.parts().iter().flat_map(Self::pointers)),
        }
    }

    /// Whether the content of records is needed to evaluate it.
    pub fn looks_into_records(&self) -> bool {
        self.named() > 0
    }

    /// The same policy for one content, with the organisations that it names in place of the pointers. A part whose
    /// pointer finds no name stays as it is.
    pub fn for_content(&self, content: &Value) -> Self {
        let parts = || self.parts().iter().map(|part| part.for_content(content)).collect();
        match self {
            Self::Any { .. } => Self::Any { any: parts() },
            Self::All { .. } => Self::All { all: parts() },
            Self::AtLeast { at_least, .. } => Self::AtLeast { at_least: *at_least, of: parts() },
            Self::Named { organisation_in, role } => match name_at(content, organisation_in) {
                Some(organisation) => Self::Leaf { organisation, role: *role },
                None => self.clone(),
            },
            Self::Majority { .. } | Self::Leaf { .. } => self.clone(),
        }
    }

    /// The same without the parts that need a pointer to be met. `None` if too few are left.
    pub fn without_pointers(&self) -> Option<Self> {
        match self {
            Self::Named { .. } => None,
            Self::Majority { .. } | Self::Leaf { .. } => Some(self.clone()),
            Self::Any { .. } | Self::All { .. } | Self::AtLeast { .. } => {
                let of: Vec<Self> = self.parts().iter().filter_map(Self::without_pointers).collect();
                (of.len() >= self.least()).then_some(Self::AtLeast { at_least: self.least(), of })
            }
        }
    }

    fn check_below(&self, levels: usize, records: bool) -> Result<(), PolicyError> {
        let levels = levels.checked_sub(1).ok_or(PolicyError::TooDeep)?;
        let count = self.parts().len();
        match self {
            Self::AtLeast { at_least, .. } if !(1..=count).contains(at_least) => {
                return Err(PolicyError::AtLeast { at_least: *at_least, count });
            }
            Self::Any { .. } | Self::All { .. } if count == 0 => return Err(PolicyError::Empty),
            Self::Named { organisation_in, .. } if !records => {
                return Err(PolicyError::NoContents(minidlt_core::codec::clip(organisation_in)));
            }
            Self::Named { organisation_in, .. } if !organisation_in.starts_with('/') => {
                return Err(PolicyError::Pointer(minidlt_core::codec::clip(organisation_in)));
            }
            _ => {}
        }
        self.parts().iter().try_for_each(|part| part.check_below(levels, records))
    }

    /// Checks that it would be met if every active member signed. Otherwise, names what is missing.
    pub fn check_meetable(&self, registry: &Registry) -> Result<(), PolicyError> {
        self.lacking(registry, None).map_err(PolicyError::Unmeetable)
    }

    /// Checks that it would be met if every active member of these organisations signed. Otherwise, returns what is
    /// missing.
    pub fn check_meetable_by(&self, organisations: &[Name], registry: &Registry) -> Result<(), String> {
        self.lacking(registry, Some(organisations))
    }

    fn lacking(&self, registry: &Registry, among: Option<&[Name]>) -> Result<(), String> {
        let may_sign = |organisation: &Name| among.is_none_or(|among| among.contains(organisation));
        match self {
            Self::Leaf { organisation, role } if !may_sign(organisation) => {
                Err(format!("{role} of {organisation}, which is none of them"))
            }
            Self::Leaf { organisation, .. } if !registry.is_active(organisation) => {
                Err(format!("{organisation} is no organisation of this network"))
            }
            Self::Leaf { organisation, role } => match registry.holders(organisation, *role) {
                0 => Err(format!("nobody of {organisation} is {role}")),
                _ => Ok(()),
            },
            Self::Majority { majority } => {
                let all = registry.active_organisations().count();
                let able = registry.active_organisations().filter(|name| may_sign(name));
                let able = able.filter(|name| registry.holders(name, *majority) > 0).count();
                let least = all / 2 + 1;
                match able >= least {
                    // In the first version of the rules, a network can grow until nobody can change anything.
                    true if least > MAX_ENDORSEMENTS && !registry.rules.is_first() => Err(format!(
                        "a majority of {all} organisations is {least}, and a transaction can have {MAX_ENDORSEMENTS} endorsements"
                    )),
                    true => Ok(()),
                    false => Err(format!("{able} of {all} organisations have a {majority}, which is no majority")),
                }
            }
            // The records that will name organisations do not exist yet.
            Self::Named { .. } => Ok(()),
            Self::Any { .. } | Self::All { .. } | Self::AtLeast { .. } => {
                let (least, count) = (self.least(), self.parts().len());
                let lacking: Vec<_> =
                    self.parts().iter().filter_map(|part| part.lacking(registry, among).err()).collect();
                match count - lacking.len() >= least {
                    true => Ok(()),
                    false => Err(format!("{least} of {count} are needed, and {}", lacking.join("; "))),
                }
            }
        }
    }

    /// Whether the signers meet it. Builds no text, because it is called for thousands of transactions in a block.
    pub fn is_met(&self, case: &PolicyContext) -> bool {
        match self {
            Self::Leaf { organisation, role } => case.signed_in(organisation, *role),
            Self::Majority { majority } => {
                let signed = case.signers.iter().filter(|who| case.registry.has_role(who, *majority));
                let signed: BTreeSet<&Name> = signed.map(|who| &who.organisation).collect();
                let count = signed.into_iter().filter(|name| case.registry.is_active(name)).count();
                count > case.registry.active_organisations().count() / 2
            }
            Self::Named { organisation_in, role } => case.contents.iter().all(|content| {
                case.named_in(content, organisation_in).is_some_and(|organisation| case.signed_in(&organisation, *role))
            }),
            Self::Any { .. } | Self::All { .. } | Self::AtLeast { .. } => {
                let least = self.least();
                self.parts().iter().filter(|part| part.is_met(case)).take(least).count() == least
            }
        }
    }

    /// Explains which parts the signers meet.
    pub fn explain(&self, case: &PolicyContext) -> Explanation {
        let parts: Vec<_> = self.parts().iter().map(|part| part.explain(case)).collect();
        let met = self.is_met(case);
        match self {
            Self::Leaf { organisation, role } => case.explain_member(organisation, *role),
            Self::Majority { majority } => {
                let all = case.registry.active_organisations().count();
                let signed = |name| case.signers_in(name, *majority).cloned().collect::<Vec<_>>();
                let signed: Vec<_> = case.registry.active_organisations().map(signed).collect();
                let count = signed.iter().filter(|by| !by.is_empty()).count();
                let rule = format!("{majority} of {} of the {all} organisations ({count} signed)", all / 2 + 1);
                let lacks = case.registry.active_organisations().zip(&signed).filter(|(_, by)| by.is_empty());
                let lacks = lacks.map(|(name, _)| (name.clone(), *majority)).collect();
                let asks = Requirement::Majority { majority: *majority, at_least: all / 2 + 1, organisations: all };
                Explanation { met, rule, asks, by: signed.concat(), parts, lacks }
            }
            Self::Named { organisation_in, role } => {
                // Many records name few organisations, so each is explained once. All that name none are explained as
                // one.
                let named = case.contents.iter().map(|content| case.named_in(content, organisation_in));
                let named: BTreeSet<Option<Name>> = named.collect();
                let explain = |name: &Option<Name>| match name {
                    Some(organisation) => case.explain_member(organisation, *role),
                    None => Explanation::unnamed(organisation_in, *role),
                };
                let parts: Vec<_> = named.iter().map(explain).collect();
                let rule = format!("{role} of the organisation at {organisation_in} of each record");
                let asks = Requirement::Named { organisation_in: organisation_in.clone(), role: *role };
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

/// What a policy is evaluated against.
pub struct PolicyContext<'a> {
    pub registry: &'a Registry,
    /// The author and the endorsers, with verified signatures.
    pub signers: &'a [Identity],
    /// The records, if it is the policy of a record type.
    pub contents: &'a [Value],
}

impl<'a> PolicyContext<'a> {
    /// For a policy whose organisations are filled in. What is still an `organisation_in` found no name. Against a content
    /// without fields, it is not met, and says so.
    pub fn without_content(signers: &'a [Identity], registry: &'a Registry) -> Self {
        Self { registry, signers, contents: &[Value::Null] }
    }

    fn signers_in(&self, organisation: &Name, role: SignerRole) -> impl Iterator<Item = &Identity> {
        let of_it = move |who: &&Identity| who.organisation == *organisation && self.registry.has_role(who, role);
        self.signers.iter().filter(of_it)
    }

    fn signed_in(&self, organisation: &Name, role: SignerRole) -> bool {
        self.signers_in(organisation, role).next().is_some()
    }

    /// The active organisation that a record names at this pointer.
    fn named_in(&self, content: &Value, pointer: &str) -> Option<Name> {
        name_at(content, pointer).filter(|name| self.registry.is_active(name))
    }

    fn explain_member(&self, organisation: &Name, role: SignerRole) -> Explanation {
        let by: Vec<_> = self.signers_in(organisation, role).cloned().collect();
        let lacks = if by.is_empty() { vec![(organisation.clone(), role)] } else { vec![] };
        let rule = format!("{role} of {organisation}");
        let asks = Requirement::Member { organisation: organisation.clone(), role };
        Explanation { met: !by.is_empty(), rule, asks, by, parts: vec![], lacks }
    }
}

fn name_at(content: &Value, pointer: &str) -> Option<Name> {
    value_at(content, pointer)?.as_str()?.parse().ok()
}

/// Finds the same as [`Value::pointer`]. Does not allocate for each part, because it is called for many records.
fn value_at<'a>(content: &'a Value, pointer: &str) -> Option<&'a Value> {
    pointer.split('/').skip(1).try_fold(content, |value, part| match value {
        Value::Object(members) if part.contains('~') => members.get(&part.replace("~1", "/").replace("~0", "~")),
        Value::Object(members) => members.get(part),
        Value::Array(items) => items.get(index(part)?),
        _ => None,
    })
}

/// An index of a list. It has only one valid form (RFC 6901, section 4).
fn index(part: &str) -> Option<usize> {
    let other = part.starts_with('+') || (part.starts_with('0') && part != "0");
    if other { None } else { part.parse().ok() }
}

/// What a policy asks for, without its parts. Programs read this, people the text of [`Explanation::rule`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Requirement {
    /// The signature of a member with this role.
    Member { organisation: Name, role: SignerRole },
    /// Signatures of members with this role, in so many of all organisations.
    Majority { majority: SignerRole, at_least: usize, organisations: usize },
    /// The signature of a member of each organisation that records name there. Those are its parts; it has none where a
    /// record names no organisation.
    Named { organisation_in: String, role: SignerRole },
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
    /// For a leaf: the signers that count for it.
    pub by: Vec<Identity>,
    pub parts: Vec<Explanation>,
    /// For a leaf: the signatures that would count for it and are missing.
    lacks: Vec<(Name, SignerRole)>,
}

/// Most missing leaves that an error names.
const MISSING_NAMED: usize = 8;

impl Explanation {
    /// Of records that name no organisation. Nobody can meet it.
    fn unnamed(organisation_in: &str, role: SignerRole) -> Self {
        let rule = format!("{role} of an organisation, which {organisation_in} of a record does not name");
        Self::of_parts(false, rule, Requirement::Named { organisation_in: organisation_in.into(), role }, vec![])
    }

    fn of_parts(met: bool, rule: String, asks: Requirement, parts: Vec<Self>) -> Self {
        Self { met, rule, asks, by: vec![], parts, lacks: vec![] }
    }

    /// The signatures that would help to meet it. There may be more than are needed. Empty if it is met.
    pub fn missing_signers(&self) -> BTreeSet<(Name, SignerRole)> {
        if self.met {
            return BTreeSet::new();
        }
        self.lacks.iter().cloned().chain(self.parts.iter().flat_map(Self::missing_signers)).collect()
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
        match self.parts.is_empty() {
            _ if self.met => {}
            true => leaves.push(&self.rule),
            false => self.parts.iter().for_each(|part| part.collect_missing(leaves)),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn policy_error_lists_all_forms_and_roles() {
        let said = serde_json::from_value::<Policy>(json!({"any": [{"majority": "boss"}]})).unwrap_err().to_string();
        let roles = SignerRole::ALL.map(|role| role.to_string()).join(", ");
        assert!(said.starts_with("a policy is ") && said.ends_with(&format!("; roles are {roles}")), "{said}");
    }

    #[test]
    fn policy_pointer_finds_the_same_as_serde_json() {
        let content = json!({"a": {"": [1, {"/": 2, "~": 3, "~1": 4}], "0": 5}, "0": [6, 7], "+1": 8});
        for pointer in [
            "/a",
            "/a/",
            "/a//0",
            "/a//1/~1",
            "/a//1/~0",
            "/a//1/~01",
            "/a//1/~",
            "/a/0",
            "/0/0",
            "/0/1",
            "/0/2",
            "/0/01",
            "/0/+1",
            "/0/-",
            "/0/",
            "/+1",
            "/+1/0",
            "/b",
            "/",
            "",
            "/a/b/c",
        ] {
            assert_eq!(value_at(&content, pointer), content.pointer(pointer), "{pointer:?}");
        }
    }
}
