//! Policies: boolean expressions over the signers of a transaction, which are its author and its
//! endorsers.
//!
//! | expression | is met if |
//! |---|---|
//! | `{organisation: Org01, role: admin}` | a member of this organisation with this role signed |
//! | the same with `count: 2`, also for `organisation_in` | so many different users did |
//! | `{majority: admin}` | members with this role signed in more than half of the organisations that vote |
//! | `{organisation_in: /seller, role: peer}` | a peer signed of each organisation that records name there |
//! | `{any: […]}`, `{all: […]}`, `{at_least: n, of: […]}` | one, all, or at least n of the parts are met |
//!
//! `organisation_in` is a JSON pointer (RFC 6901), and only for policies of record types. It is not
//! met if a record names no organisation there. A role is one of a user, or one of a node (`peer`,
//! `orderer`). The ledger accepts a policy only if the current members could meet it.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use thiserror::Error;

use super::{Registry, SignerRole};
use crate::detail::coded;
use minidlt_core::{
    limits::{MAX_ENDORSEMENTS, MAX_NAMED_PARTS, MAX_POLICY_DEPTH, MAX_POLICY_PARTS},
    types::{Identity, Name, RulesVersion},
};

/// Who must sign: `{any: […]}`, `{all: […]}`, `{at_least: n, of: […]}`, `{majority: role}`,
/// `{organisation, role}`, or, for a record type, `{organisation_in, role}` with a JSON pointer
/// into each record. With `count`, the last two ask for so many different users.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(
    untagged,
    deny_unknown_fields,
    expecting = "a policy is {\"organisation\": NAME, \"role\": ROLE}, {\"majority\": ROLE}, \
                 {\"any\": [POLICY, …]}, {\"all\": [POLICY, …]} or {\"at_least\": NUMBER, \"of\": \
                 [POLICY, …]}, of a record type also {\"organisation_in\": POINTER, \"role\": \
                 ROLE}; \"count\": NUMBER may follow \"role\"; roles are admin, contractinvoker, \
                 userinvoker, nodeinvoker, policyinvoker, submitter, auditor, peer, orderer, or \
                 the network's own, in small letters and unlike these"
)]
pub enum Policy {
    Any { any: Vec<Policy> },
    All { all: Vec<Policy> },
    AtLeast { at_least: usize, of: Vec<Policy> },
    Majority { majority: SignerRole },
    Named { organisation_in: String, role: SignerRole },
    Leaf { organisation: Name, role: SignerRole },
    SeveralNamed { organisation_in: String, role: SignerRole, count: usize },
    Several { organisation: Name, role: SignerRole, count: usize },
}

/// Why a policy is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum PolicyError {
    TooDeep,
    AtLeast { at_least: usize, count: usize },
    Empty,
    NoContents(String),
    Pointer(String),
    TooLarge { count: usize },
    TooManyNamed { count: usize },
    Unmeetable(String),
    Count(usize),
    CountOfNodes(SignerRole),
    UnheldRole(SignerRole),
}

coded! { PolicyError:
    TooDeep => "policy-too-deep", "nested deeper than {limit} levels", limit = MAX_POLICY_DEPTH;
    AtLeast { at_least, count } => "bad-at-least",
        "at_least {at_least} of {count}: it must be between 1 and the number of parts";
    Empty => "empty-policy", "a list without parts, which would allow everything or nothing";
    NoContents(entry) => "no-contents",
        "organisation_in {entry:?}: only a record type's policy has contents to look in";
    Pointer(entry) => "bad-pointer",
        "organisation_in {entry:?} is not a JSON pointer: it begins with '/' (RFC 6901)";
    TooLarge { count } => "policy-too-large",
        "{count} parts, at most {limit} may be in one; 'majority' counts organisations without \
         naming them",
        limit = MAX_POLICY_PARTS;
    TooManyNamed { count } => "too-many-named",
        "{count} parts look into records with 'organisation_in', at most {limit} may", limit = MAX_NAMED_PARTS;
    Unmeetable(cause) => "unmeetable", "it could never be met: {cause}";
    Count(count) => "bad-count",
        "count {count}: it must be between 1 and {limit}", limit = MAX_POLICY_PARTS;
    CountOfNodes(role) => "count-of-nodes", "'count' asks for people, and {role} is a node's role";
    UnheldRole(role) => "unheld-role",
        "nobody has the role {role}; correct it, or give it to a user first";
}

impl Policy {
    /// The parts of the expression. Empty for a leaf.
    pub fn parts(&self) -> &[Self] {
        match self {
            Self::Any { any: parts }
            | Self::All { all: parts }
            | Self::AtLeast { of: parts, .. } => parts,
            _ => &[],
        }
    }

    /// The role that a leaf asks for.
    pub fn role(&self) -> Option<SignerRole> {
        match self {
            Self::Any { .. } | Self::All { .. } | Self::AtLeast { .. } => None,
            Self::Majority { majority: role }
            | Self::Named { role, .. }
            | Self::Leaf { role, .. }
            | Self::SeveralNamed { role, .. }
            | Self::Several { role, .. } => Some(*role),
        }
    }

    /// The organisation that a leaf names.
    pub fn organisation(&self) -> Option<&Name> {
        match self {
            Self::Leaf { organisation, .. } | Self::Several { organisation, .. } => {
                Some(organisation)
            }
            _ => None,
        }
    }

    /// How many members of one organisation a leaf asks for.
    pub(crate) fn count(&self) -> usize {
        match self {
            Self::SeveralNamed { count, .. } | Self::Several { count, .. } => *count,
            _ => 1,
        }
    }

    /// Whether the programs of these rules can read it.
    pub fn is_allowed_by(&self, rules: RulesVersion) -> bool {
        rules.has_own_roles() || !self.has_count_or_own_role()
    }

    pub(crate) fn has_count_or_own_role(&self) -> bool {
        matches!(self, Self::SeveralNamed { .. } | Self::Several { .. })
            || self.role().is_some_and(|role| role.is_own())
            || self.parts().iter().any(Self::has_count_or_own_role)
    }

    /// The number of parts that must be met.
    pub(crate) fn least(&self) -> usize {
        match self {
            Self::Any { .. } => 1,
            Self::AtLeast { at_least, .. } => *at_least,
            _ => self.parts().len(),
        }
    }

    /// Refuses policies that are always or never met, and those that exceed a limit. `records`:
    /// whether it is the policy of a record type.
    pub fn check(&self, records: bool) -> Result<(), PolicyError> {
        self.check_below(MAX_POLICY_DEPTH, records)?;
        // Every node evaluates all parts for each transaction, and those that look into records for
        // each record, too.
        match (self.size(), self.named()) {
            (count, _) if count > MAX_POLICY_PARTS => Err(PolicyError::TooLarge { count }),
            (_, count) if count > MAX_NAMED_PARTS => Err(PolicyError::TooManyNamed { count }),
            _ => Ok(()),
        }
    }

    /// The number of parts, including itself and nested ones. Each person that `count` asks for is
    /// one.
    pub(crate) fn size(&self) -> usize {
        self.count() + self.parts().iter().map(Self::size).sum::<usize>()
    }

    /// The number of parts that look into records.
    fn named(&self) -> usize {
        self.pointers().count()
    }

    /// The JSON pointers with which its parts look into records.
    pub fn pointers(&self) -> Box<dyn Iterator<Item = &str> + '_> {
        match self {
            Self::Named { organisation_in, .. } | Self::SeveralNamed { organisation_in, .. } => {
                Box::new([organisation_in.as_str()].into_iter())
            }
            _ => Box::new(self.parts().iter().flat_map(Self::pointers)),
        }
    }

    /// The organisations that its parts name.
    pub fn organisations(&self) -> Box<dyn Iterator<Item = &Name> + '_> {
        match self {
            Self::Leaf { organisation, .. } | Self::Several { organisation, .. } => {
                Box::new([organisation].into_iter())
            }
            _ => Box::new(self.parts().iter().flat_map(Self::organisations)),
        }
    }

    /// Whether the content of records is needed to evaluate it.
    pub fn looks_into_records(&self) -> bool {
        self.named() > 0
    }

    /// Replaces the pointers by the organisations that `content` names. A part whose pointer finds
    /// no name stays as it is.
    pub fn for_content(&self, content: &Value) -> Self {
        self.with_parties(content, false)
    }

    /// Replaces the pointers by the organisations that `content` names. If its type has moves, an
    /// account names its organisation.
    pub(crate) fn with_parties(&self, content: &Value, has_moves: bool) -> Self {
        let parts =
            || self.parts().iter().map(|part| part.with_parties(content, has_moves)).collect();
        match self {
            Self::Any { .. } => Self::Any { any: parts() },
            Self::All { .. } => Self::All { all: parts() },
            Self::AtLeast { at_least, .. } => Self::AtLeast { at_least: *at_least, of: parts() },
            Self::Named { organisation_in, role } => {
                match party_at(content, organisation_in, has_moves) {
                    Some(organisation) => Self::Leaf { organisation, role: *role },
                    None => self.clone(),
                }
            }
            Self::SeveralNamed { organisation_in, role, count } => {
                match party_at(content, organisation_in, has_moves) {
                    Some(organisation) => {
                        Self::Several { organisation, role: *role, count: *count }
                    }
                    None => self.clone(),
                }
            }
            Self::Majority { .. } | Self::Leaf { .. } | Self::Several { .. } => self.clone(),
        }
    }

    /// Puts `substitute` in place of parts whose pointers found no name, but only as many as it
    /// takes to meet the policy. With more, the substitute could outvote a party that is named.
    pub fn with_substitute(self, substitute: &Self) -> Self {
        if !self.looks_into_records() {
            return self;
        }
        let is_named = |part: &Self| part.without_pointers().is_some();
        let lacking =
            self.least().saturating_sub(self.parts().iter().filter(|part| is_named(part)).count());
        let each = |mut parts: Vec<Self>| {
            for part in parts.iter_mut().filter(|part| !is_named(part)).take(lacking) {
                *part = part.clone().with_substitute(substitute);
            }
            parts
        };
        match self {
            Self::Any { any } => Self::Any { any: each(any) },
            Self::All { all } => Self::All { all: each(all) },
            Self::AtLeast { at_least, of } => Self::AtLeast { at_least, of: each(of) },
            _ => substitute.clone(),
        }
    }

    /// A record without all that this policy does not read, which takes far less memory.
    pub(crate) fn excerpt(&self, content: &Value) -> Value {
        let mut excerpt = Value::Null;
        for pointer in self.pointers() {
            if let Some(name) = value_at(content, pointer).filter(|found| found.is_string()) {
                // No pointer leads through a text, so each step meets an object or nothing.
                let steps = pointer
                    .split('/')
                    .skip(1)
                    .map(|step| step.replace("~1", "/").replace("~0", "~"));
                *steps.fold(&mut excerpt, |value, step| &mut value[step]) = name.clone();
            }
        }
        excerpt
    }

    /// Returns this policy with each leaf replaced.
    pub(crate) fn map_leaves(&self, replace: &impl Fn(&Self) -> Self) -> Self {
        let parts = self.parts().iter().map(|part| part.map_leaves(replace)).collect();
        match self {
            Self::Any { .. } => Self::Any { any: parts },
            Self::All { .. } => Self::All { all: parts },
            Self::AtLeast { at_least, .. } => Self::AtLeast { at_least: *at_least, of: parts },
            leaf => replace(leaf),
        }
    }

    /// Whether nobody of another organisation can take part.
    pub fn names_only(&self, organisation: &Name) -> bool {
        !self.has_leaf(&|leaf| leaf.organisation() != Some(organisation))
    }

    pub(crate) fn has_leaf(&self, is_wanted: &impl Fn(&Self) -> bool) -> bool {
        match self.role() {
            Some(_) => is_wanted(self),
            None => self.parts().iter().any(|part| part.has_leaf(is_wanted)),
        }
    }

    /// Whether it is met if these leaves are.
    pub fn is_met_by_leaves(&self, is_met: &impl Fn(&Self) -> bool) -> bool {
        match self.role() {
            Some(_) => is_met(self),
            None => {
                self.parts().iter().filter(|part| part.is_met_by_leaves(is_met)).count()
                    >= self.least()
            }
        }
    }

    /// Whether it cannot be met without an organisation that was removed from the network.
    pub(crate) fn needs_removed(&self, registry: &Registry) -> bool {
        let is_removed =
            |name: &Name| registry.organisations.contains_key(name) && !registry.is_active(name);
        self.organisations().any(is_removed)
            && !self.is_met_by_leaves(&|leaf| {
                !leaf.looks_into_records() && !leaf.organisations().any(is_removed)
            })
    }

    /// Returns this policy without the parts that need a pointer to be met, or `None` if too few
    /// are left.
    pub fn without_pointers(&self) -> Option<Self> {
        match self {
            Self::Named { .. } | Self::SeveralNamed { .. } => None,
            Self::Majority { .. } | Self::Leaf { .. } | Self::Several { .. } => Some(self.clone()),
            Self::Any { .. } | Self::All { .. } | Self::AtLeast { .. } => {
                let of: Vec<Self> =
                    self.parts().iter().filter_map(Self::without_pointers).collect();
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
            Self::Named { organisation_in, .. } | Self::SeveralNamed { organisation_in, .. }
                if !records =>
            {
                return Err(PolicyError::NoContents(minidlt_core::codec::clip(organisation_in)));
            }
            Self::Named { organisation_in, .. } | Self::SeveralNamed { organisation_in, .. }
                if !organisation_in.starts_with('/') =>
            {
                return Err(PolicyError::Pointer(minidlt_core::codec::clip(organisation_in)));
            }
            Self::SeveralNamed { role, count, .. } | Self::Several { role, count, .. } => {
                match role {
                    SignerRole::Node(_) => return Err(PolicyError::CountOfNodes(*role)),
                    SignerRole::User(_) if !(1..=MAX_POLICY_PARTS).contains(count) => {
                        return Err(PolicyError::Count(*count));
                    }
                    SignerRole::User(_) => {}
                }
            }
            _ => {}
        }
        self.parts().iter().try_for_each(|part| part.check_below(levels, records))
    }

    /// Refuses a role of the network's own that nobody has, even where the policy can be met
    /// without it: it is likely mistyped. This is no invariant, so the last user with such a role
    /// can leave.
    pub fn check_roles(&self, registry: &Registry) -> Result<(), PolicyError> {
        let is_held = |role: &SignerRole| {
            registry.active_organisations().any(|of| registry.holders(of, *role) > 0)
        };
        match self.role().filter(|role| role.is_own() && !is_held(role)) {
            Some(role) => Err(PolicyError::UnheldRole(role)),
            None => self.parts().iter().try_for_each(|part| part.check_roles(registry)),
        }
    }

    /// Checks that it would be met if every active member signed. Otherwise, names what is missing.
    pub fn check_meetable(&self, registry: &Registry) -> Result<(), PolicyError> {
        self.lacking(registry, None).map_err(PolicyError::Unmeetable)
    }

    /// Checks that it would be met if every active member of these organisations signed. Otherwise,
    /// returns what is missing.
    pub fn check_meetable_by(
        &self,
        organisations: &[Name],
        registry: &Registry,
    ) -> Result<(), String> {
        self.lacking(registry, Some(organisations))
    }

    fn lacking(&self, registry: &Registry, among: Option<&[Name]>) -> Result<(), String> {
        let may_sign = |organisation: &Name| among.is_none_or(|among| among.contains(organisation));
        match self {
            Self::Leaf { organisation, role } | Self::Several { organisation, role, .. }
                if !may_sign(organisation) =>
            {
                Err(format!("{role} of {organisation}, which is none of them"))
            }
            Self::Leaf { organisation, .. } | Self::Several { organisation, .. }
                if !registry.is_active(organisation) =>
            {
                Err(format!("{organisation} is no organisation of this network"))
            }
            Self::Leaf { organisation, role } | Self::Several { organisation, role, .. } => {
                match (registry.possible_holders(organisation, *role), self.count()) {
                    (0, _) => Err(format!("nobody of {organisation} is {role}")),
                    (has, count) if has < count => Err(format!(
                        "{count} people of {organisation} must sign as {role}, and it has only \
                         {has}"
                    )),
                    _ => Ok(()),
                }
            }
            Self::Majority { majority } => {
                let all = registry.voters_as(*majority).count();
                let able = registry.voters_as(*majority).filter(|name| may_sign(name));
                let able =
                    able.filter(|name| registry.possible_holders(name, *majority) > 0).count();
                let least = all / 2 + 1;
                if able >= least {
                    if least > MAX_ENDORSEMENTS && registry.rules.limits_policies_to_endorsements()
                    {
                        // In the first version of the rules, a network can grow until nobody can
                        // change anything.
                        Err(format!(
                            "a majority of {all} organisations is {least}, and a transaction can \
                             have {MAX_ENDORSEMENTS} endorsements"
                        ))
                    } else {
                        Ok(())
                    }
                } else {
                    Err(format!(
                        "{able} of {all} organisations have a {majority}, which is no majority"
                    ))
                }
            }
            // The records that will name organisations do not exist yet.
            Self::Named { .. } | Self::SeveralNamed { .. } => Ok(()),
            Self::Any { .. } | Self::All { .. } | Self::AtLeast { .. } => {
                let least = self.least();
                let count = self.parts().len();
                let lacking: Vec<_> = self
                    .parts()
                    .iter()
                    .filter_map(|part| part.lacking(registry, among).err())
                    .collect();
                if count - lacking.len() >= least {
                    Ok(())
                } else {
                    Err(format!("{least} of {count} are needed, and {}", lacking.join("; ")))
                }
            }
        }
    }

    /// Whether the signers meet it. Builds no text, because it is called for thousands of
    /// transactions in a block.
    pub fn is_met(&self, case: &PolicyContext) -> bool {
        match self {
            Self::Leaf { organisation, role } => case.signed_in(organisation, *role),
            Self::Majority { majority } => {
                let count = case
                    .registry
                    .voters_as(*majority)
                    .filter(|name| case.signed_in(name, *majority))
                    .count();
                count > case.registry.voters_as(*majority).count() / 2
            }
            Self::Named { organisation_in, role } => case.contents.iter().all(|content| {
                case.named_in(content, organisation_in)
                    .is_some_and(|organisation| case.signed_in(&organisation, *role))
            }),
            Self::Several { organisation, role, count } => {
                case.people_in(organisation, *role).len() >= *count
            }
            Self::SeveralNamed { organisation_in, role, count } => {
                case.named(organisation_in).iter().all(|named| {
                    named.as_ref().is_some_and(|organisation| {
                        case.people_in(organisation, *role).len() >= *count
                    })
                })
            }
            Self::Any { .. } | Self::All { .. } | Self::AtLeast { .. } => {
                let least = self.least();
                self.parts().iter().filter(|part| part.is_met(case)).take(least).count() == least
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
    /// For a policy whose organisations are filled in. What is still an `organisation_in` found no
    /// name. Against a content without fields, it is not met, and says so.
    pub fn without_content(signers: &'a [Identity], registry: &'a Registry) -> Self {
        Self { registry, signers, contents: &[Value::Null] }
    }

    fn signers_in<'s>(
        &'s self,
        organisation: &'s Name,
        role: SignerRole,
    ) -> impl Iterator<Item = &'s Identity> {
        let organisation = self.registry.signs_for(organisation, role);
        let of_it = move |who: &&Identity| {
            who.organisation == *organisation && self.registry.has_role(who, role)
        };
        self.signers.iter().filter(of_it)
    }

    /// Returns the signers that have this role for an organisation, each once: an author may
    /// endorse, too.
    pub(super) fn people_in(&self, organisation: &Name, role: SignerRole) -> Vec<Identity> {
        let mut seen = BTreeSet::new();
        self.signers_in(organisation, role).filter(|who| seen.insert(*who)).cloned().collect()
    }

    fn signed_in(&self, organisation: &Name, role: SignerRole) -> bool {
        self.signers_in(organisation, role).next().is_some()
    }

    /// The organisations that the records name at this pointer. Many records name few of them.
    pub(super) fn named(&self, pointer: &str) -> BTreeSet<Option<Name>> {
        self.contents.iter().map(|content| self.named_in(content, pointer)).collect()
    }

    /// The active organisation that a record names at this pointer.
    fn named_in(&self, content: &Value, pointer: &str) -> Option<Name> {
        name_at(content, pointer).filter(|name| self.registry.is_active(name))
    }
}

pub(crate) fn name_at(content: &Value, pointer: &str) -> Option<Name> {
    value_at(content, pointer)?.as_str()?.parse().ok()
}

pub(crate) fn party_at(content: &Value, pointer: &str, has_moves: bool) -> Option<Name> {
    if has_moves {
        super::moves::organisation_of(value_at(content, pointer)?.as_str()?)
    } else {
        name_at(content, pointer)
    }
}

/// Finds the same as [`Value::pointer`]. Does not allocate for each part, because it is called for
/// many records.
pub(super) fn value_at<'a>(content: &'a Value, pointer: &str) -> Option<&'a Value> {
    pointer.split('/').skip(1).try_fold(content, |value, part| match value {
        Value::Object(members) if part.contains('~') => {
            members.get(&part.replace("~1", "/").replace("~0", "~"))
        }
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn policy_error_lists_all_forms_and_roles() {
        let said = serde_json::from_value::<Policy>(json!({"any": [{"majority": "admn"}]}))
            .unwrap_err()
            .to_string();
        let refused = "?".parse::<SignerRole>().unwrap_err().to_string();
        let roles =
            refused.split_once("; ").and_then(|(_, roles)| roles.split_once(':')).unwrap().0;
        assert!(said.starts_with("a policy is ") && said.contains(roles), "{said}");
    }

    #[test]
    fn policy_pointer_finds_the_same_as_serde_json() {
        let content =
            json!({"a": {"": [1, {"/": 2, "~": 3, "~1": 4}], "0": 5}, "0": [6, 7], "+1": 8});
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
