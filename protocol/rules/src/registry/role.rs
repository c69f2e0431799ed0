//! The roles of users and nodes. The built-in ones permit something. A role of the network's own
//! only counts in policies; it exists as soon as a user has it.

use std::{fmt, str::FromStr};

use schemars::JsonSchema;
use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{self, Error as _, VariantAccess as _},
};
use thiserror::Error;

use minidlt_core::{codec::clip, limits::MAX_ROLE_BYTES};

/// A role of a user: `admin`, `contractinvoker`, `userinvoker`, `nodeinvoker`, `policyinvoker`,
/// `submitter`, `auditor`, or one of the network's own, such as `treasurer`, which only counts in
/// policies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, JsonSchema)]
#[schemars(rename = "UserRole", with = "String")]
pub enum Role {
    Admin,
    ContractInvoker,
    UserInvoker,
    NodeInvoker,
    PolicyInvoker,
    Submitter,
    Auditor,
    Own(OwnRole),
}

/// The name of a role of the network's own, filled up with zeros.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OwnRole([u8; MAX_ROLE_BYTES]);

/// A task of a node.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum NodeRole {
    /// Checks and endorses transactions.
    Peer,
    /// Is a validator: votes and proposes blocks.
    Orderer,
}

/// A role of a user, or one of a node: `peer` or `orderer`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, JsonSchema)]
#[schemars(with = "String")]
pub enum SignerRole {
    User(Role),
    Node(NodeRole),
}

/// Text that is not a role.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum UnknownRole {
    #[error(
        "{0:?} is not a role; roles are {list}, or the network's own: up to {MAX_ROLE_BYTES} of \
         a-z, 0-9, '-' and '_', a letter first",
        list = SignerRole::BUILT_IN.map(|role| role.to_string()).join(", ")
    )]
    Form(String),
    #[error(
        "{0:?} is not a role; did you mean {1}? One of the network's own differs from it by more \
         than a letter"
    )]
    Typo(String, SignerRole),
    #[error("{0} is a node's role, not a user's")]
    OfNodes(SignerRole),
}

impl Role {
    fn as_str(&self) -> &str {
        match self {
            Self::Admin => "admin",
            Self::ContractInvoker => "contractinvoker",
            Self::UserInvoker => "userinvoker",
            Self::NodeInvoker => "nodeinvoker",
            Self::PolicyInvoker => "policyinvoker",
            Self::Submitter => "submitter",
            Self::Auditor => "auditor",
            Self::Own(own) => own.as_str(),
        }
    }

    /// Whether only an admin may give this role, or change a user who has it.
    pub fn is_privileged(&self) -> bool {
        !matches!(self, Self::Submitter | Self::Auditor)
    }

    pub fn is_own(&self) -> bool {
        matches!(self, Self::Own(_))
    }
}

impl OwnRole {
    fn as_str(&self) -> &str {
        str::from_utf8(&self.0).unwrap_or_default().trim_end_matches('\0')
    }
}

impl SignerRole {
    /// A signed body may name a user's role by its place here.
    const BUILT_IN: [Self; 9] = [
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

    fn as_str(&self) -> &str {
        match self {
            Self::User(role) => role.as_str(),
            Self::Node(NodeRole::Peer) => "peer",
            Self::Node(NodeRole::Orderer) => "orderer",
        }
    }

    pub fn is_own(&self) -> bool {
        matches!(self, Self::User(Role::Own(_)))
    }
}

impl FromStr for SignerRole {
    type Err = UnknownRole;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match Self::BUILT_IN
            .into_iter()
            .find(|role| is_near(role.as_str().as_bytes(), text.as_bytes()))
        {
            Some(role) if role.as_str() == text => return Ok(role),
            Some(role) => return Err(UnknownRole::Typo(text.to_owned(), role)),
            None => {}
        }
        let is_allowed = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_');
        let has_form = text.starts_with(|first: char| first.is_ascii_lowercase())
            && text.bytes().all(is_allowed);
        let mut name = [0; MAX_ROLE_BYTES];
        let room = name
            .get_mut(..text.len())
            .filter(|_| has_form)
            .ok_or_else(|| UnknownRole::Form(clip(text)))?;
        room.copy_from_slice(text.as_bytes());
        Ok(Self::User(Role::Own(OwnRole(name))))
    }
}

/// Whether they differ by at most one letter, or by two that are swapped.
fn is_near(one: &[u8], other: &[u8]) -> bool {
    match (one, other) {
        ([a, one @ ..], [b, other @ ..]) if a == b => is_near(one, other),
        ([one @ .., a], [other @ .., b]) if a == b => is_near(one, other),
        ([a, b], [c, d]) => (a, b) == (d, c),
        _ => one.len() <= 1 && other.len() <= 1,
    }
}

impl FromStr for Role {
    type Err = UnknownRole;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.parse::<SignerRole>()? {
            SignerRole::User(role) => Ok(role),
            role => Err(UnknownRole::OfNodes(role)),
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

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl fmt::Display for SignerRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl fmt::Debug for OwnRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_str(), f)
    }
}

impl Serialize for Role {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

impl Serialize for SignerRole {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

impl<'de> Deserialize<'de> for SignerRole {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}

/// Released programs read a user's role as a variant of an enum. Old blocks may have each form of
/// that.
impl<'de> Deserialize<'de> for Role {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_enum("Role", &[], RoleVisitor)
    }
}

struct RoleVisitor;

impl<'de> de::DeserializeSeed<'de> for RoleVisitor {
    type Value = Role;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Role, D::Error> {
        deserializer.deserialize_identifier(self)
    }
}

impl<'de> de::Visitor<'de> for RoleVisitor {
    type Value = Role;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a role")
    }

    fn visit_enum<A: de::EnumAccess<'de>>(self, variant: A) -> Result<Role, A::Error> {
        let (role, content) = variant.variant_seed(self)?;
        content.unit_variant().map(|()| role)
    }

    fn visit_u64<E: de::Error>(self, place: u64) -> Result<Role, E> {
        match usize::try_from(place).ok().and_then(|place| SignerRole::BUILT_IN.get(place).copied())
        {
            Some(SignerRole::User(role)) => Ok(role),
            _ => Err(E::invalid_value(de::Unexpected::Unsigned(place), &self)),
        }
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Role, E> {
        text.parse().map_err(E::custom)
    }

    fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<Role, E> {
        self.visit_str(&String::from_utf8_lossy(bytes))
    }
}

#[cfg(test)]
mod tests {
    use minidlt_core::codec;
    use serde_json::json;

    use super::*;

    #[test]
    fn own_role_has_a_form_and_is_no_typo() {
        for own in ["quality", "x", "editor", "qa-2_b", &"a".repeat(MAX_ROLE_BYTES)] {
            let role: Role = own.parse().unwrap();
            assert!(role.is_own() && role.to_string() == own, "{own}");
            assert_eq!(codec::decode::<Role>(&codec::encode(&role), 99), Ok(role));
        }
        for bad in ["", "Quality", "2nd", "a b", "prüfer", "a\0", &"a".repeat(MAX_ROLE_BYTES + 1)]
        {
            assert_eq!(bad.parse::<Role>(), Err(UnknownRole::Form(clip(bad))));
        }
        let typos = [
            ("submiter", "submitter"),
            ("amdin", "admin"),
            ("Admin", "admin"),
            ("user-invoker", "userinvoker"),
        ];
        for (typo, meant) in typos {
            assert!(
                typo.parse::<Role>()
                    .unwrap_err()
                    .to_string()
                    .contains(&format!("did you mean {meant}?")),
                "{typo}"
            );
        }
    }

    #[test]
    fn built_in_role_is_read_from_each_form_that_released_programs_read() {
        #[derive(Debug, Serialize, Deserialize)]
        #[serde(rename_all = "lowercase")]
        enum Released {
            Admin,
            ContractInvoker,
            UserInvoker,
            NodeInvoker,
            PolicyInvoker,
            Submitter,
            Auditor,
        }
        let names = (0..9).map(|place| json!(place)).chain([
            json!("auditor"),
            json!("peer"),
            json!(-1),
            json!(null),
        ]);
        let forms = names.flat_map(|name| {
            [json!([name, null]), json!([name]), json!([name, 1]), json!([[name]]), name]
        });
        let forms = forms
            .chain([json!({"admin": null}), json!({"admin": 1})])
            .map(|form| codec::encode(&form));
        for form in forms.chain([b"\x45admin".to_vec()]) {
            let released =
                codec::decode::<Released>(&form, 99).ok().map(|role| codec::encode(&role));
            assert_eq!(
                codec::decode::<Role>(&form, 99).ok().map(|role| codec::encode(&role)),
                released,
                "{form:?}"
            );
        }
    }
}
