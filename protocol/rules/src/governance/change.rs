//! The content of a change. In JSON: `{"change": {"enrol_user": {…}}}`.

use std::{collections::BTreeSet, slice};

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de::Error as _};

use super::{new_admin::ReplaceAdmin, request::Join, type_acceptance::TypeAcceptance};
use crate::{
    day::Day,
    registry::{
        Book, Check, KeyRules, MemberStatus, Node, NodeRole, Policy, Privacy, RecordType, Role,
        Serial, TypeChecks,
    },
    schema::{Schema, SchemaError},
};
use minidlt_core::{
    content::Content,
    crypto::PublicKey,
    private::is_false,
    types::{Identity, Name, Timestamp},
};

/// One change of the registry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Change {
    EnrolUser(EnrolUser),
    ChangeUser(ChangeUser),
    EnrolNode(EnrolNode),
    ChangeNode(ChangeNode),
    AddOrganisation(AddOrganisation),
    ChangeOrganisation(ChangeOrganisation),
    RemoveOrganisation(RemoveOrganisation),
    SetPolicy(SetPolicy),
    SetRecordType(SetRecordType),
    AcceptRecordType(AcceptRecordType),
    SetBook(SetBook),
    Join(Box<Join>),
    SetVote(SetVote),
    RevokeCertificates(RevokeCertificates),
    ReplaceAdmin(Box<ReplaceAdmin>),
    CloseBook(CloseBook),
    SetDefinitions(SetDefinitions),
}

impl Change {
    pub(crate) fn needs_fourth_rules(&self) -> bool {
        matches!(
            self,
            Self::Join(_) | Self::SetVote(_) | Self::RevokeCertificates(_) | Self::ReplaceAdmin(_)
        )
    }

    /// The change by which a [candidate](Node::candidate) makes itself a validator. `None` for any
    /// other node.
    pub fn promotion(node: &Node) -> Option<Self> {
        let roles = node
            .candidate
            .then(|| node.roles.iter().copied().chain([NodeRole::Orderer]).collect())?;
        let (public_key, former_key, address, standing) = Default::default();
        let (node, revision, roles) = (node.identity(), node.revision, Some(roles));
        Some(Self::ChangeNode(ChangeNode {
            node,
            revision,
            public_key,
            former_key,
            roles,
            address,
            standing,
        }))
    }

    pub(crate) fn promotes(&self, node: &Node) -> bool {
        Self::promotion(node).as_ref() == Some(self)
    }

    pub(crate) fn is_of_private_type(&self) -> bool {
        match self {
            Self::SetRecordType(set) => {
                set.keyed.as_ref().is_some_and(|rules| rules.private.is_some())
            }
            other => matches!(other, Self::AcceptRecordType(_)),
        }
    }

    pub(crate) fn uses_books(&self) -> bool {
        match self {
            Self::SetRecordType(set) => set.keyed.as_ref().is_some_and(KeyRules::uses_books),
            other => matches!(other, Self::SetBook(_)),
        }
    }

    pub fn closing(&self) -> Option<&CloseBook> {
        if let Self::CloseBook(close) = self { Some(close) } else { None }
    }

    pub fn definitions(&self) -> Option<&SetDefinitions> {
        if let Self::SetDefinitions(set) = self { Some(set) } else { None }
    }

    /// The books that it sets, alone or with other definitions.
    pub fn books_set(&self) -> &[SetBook] {
        match self {
            Self::SetBook(set) => slice::from_ref(set),
            other => other.definitions().map_or(&[], |set| &set.books),
        }
    }

    /// The record types that the change sets, alone or with other definitions.
    pub fn types_set(&self) -> &[SetRecordType] {
        match self {
            Self::SetRecordType(set) => slice::from_ref(set),
            other => other.definitions().map_or(&[], |set| &set.record_types),
        }
    }

    pub(crate) fn types_set_mut(&mut self) -> &mut [SetRecordType] {
        match self {
            Self::SetRecordType(set) => slice::from_mut(set),
            Self::SetDefinitions(set) => &mut set.record_types,
            _ => &mut [],
        }
    }

    /// The policies that the change sets, alone or with other definitions.
    pub fn policies_set(&self) -> &[SetPolicy] {
        match self {
            Self::SetPolicy(set) => slice::from_ref(set),
            other => other.definitions().map_or(&[], |set| &set.policies),
        }
    }

    /// The public key that a member gets.
    pub fn new_key(&self) -> Option<&PublicKey> {
        match self {
            Self::EnrolUser(enrol) => Some(&enrol.public_key),
            Self::ChangeUser(change) => change.public_key.as_ref(),
            Self::EnrolNode(enrol) => Some(&enrol.public_key),
            Self::ChangeNode(change) => change.public_key.as_ref(),
            Self::AddOrganisation(add) => Some(&add.admin.public_key),
            Self::Join(join) => Some(&join.request.admin_key),
            Self::ReplaceAdmin(replace) => Some(&replace.request.public_key),
            Self::RevokeCertificates(_)
            | Self::SetVote(_)
            | Self::ChangeOrganisation(_)
            | Self::RemoveOrganisation(_)
            | Self::SetPolicy(_)
            | Self::SetRecordType(_)
            | Self::SetBook(_)
            | Self::AcceptRecordType(_) => None,
            Self::CloseBook(_) | Self::SetDefinitions(_) => None,
        }
    }
}

/// A new user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EnrolUser {
    pub user: Identity,
    pub public_key: PublicKey,
    pub roles: BTreeSet<Role>,
    pub gateways: BTreeSet<Identity>,
}

/// A change of a user. Fields that are left out stay as they are.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangeUser {
    pub user: Identity,
    /// The current revision of the user. The change increments it.
    pub revision: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub public_key: Option<PublicKey>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roles: Option<BTreeSet<Role>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gateways: Option<BTreeSet<Identity>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub standing: Option<MemberStatus>,
}

/// A new node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EnrolNode {
    pub node: Identity,
    pub public_key: PublicKey,
    pub roles: BTreeSet<NodeRole>,
    pub address: String,
}

/// A change of a node. Fields that are left out stay as they are.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangeNode {
    pub node: Identity,
    /// The current revision of the node. The change increments it.
    pub revision: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub public_key: Option<PublicKey>,
    /// Only with a new public key: how long the old one is still accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former_key: Option<FormerKeyFor>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roles: Option<BTreeSet<NodeRole>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub standing: Option<MemberStatus>,
}

/// How long a replaced key may still sign messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FormerKeyFor {
    pub until: Timestamp,
}

/// Revokes TLS certificates of a user or node, permanently. From version 4 of the rules on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RevokeCertificates {
    pub member: Identity,
    /// Revokes all that were issued before this time, which must not be in the future.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issued_before: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub serials: BTreeSet<Serial>,
}

/// A new organisation with its first admin.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AddOrganisation {
    pub organisation: Name,
    /// The certificate of its CA, in PEM.
    pub ca: String,
    pub admin: FirstAdmin,
}

/// The first admin of an organisation. Its gateways may be nodes of other organisations, until it
/// has its own.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FirstAdmin {
    pub name: Name,
    pub public_key: PublicKey,
    /// Roles in addition to `admin`.
    pub roles: BTreeSet<Role>,
    pub gateways: BTreeSet<Identity>,
}

/// A new CA of an organisation. The former one stays trusted until another change removes it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangeOrganisation {
    pub organisation: Name,
    pub revision: u64,
    /// The certificate of the new CA, in PEM. If left out, the former CA is removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<String>,
}

/// The removal of an organisation. All its members are revoked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveOrganisation {
    pub organisation: Name,
    pub revision: u64,
}

/// Gives an organisation a vote, or takes it away. From version 4 of the rules on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetVote {
    pub organisation: Name,
    pub revision: u64,
    pub votes: bool,
}

/// A new policy, or a new rule for an existing one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetPolicy {
    pub name: Name,
    /// The current revision of the policy. Left out if there is no such policy yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    pub policy: Policy,
}

/// A new record type, or a replacement for a whole type: fields that are left out are not kept.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetRecordType {
    pub name: Name,
    /// The current revision of the type. Left out if the type is new.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    /// A JSON Schema (draft 2020-12) with the keywords that record types may have.
    #[schemars(with = "Schema")]
    pub schema: Content,
    /// Who must sign a record of this type. If left out, only its author.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<Policy>,
    /// Active if left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub standing: Option<MemberStatus>,
    // New fields come last, and may not be there without a value: older programs refuse that, so
    // all must.
    /// Gives its records a key. From version 3 of the rules on.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "KeyRules")]
    pub keyed: Option<KeyRules>,
    /// Fields that every node indexes; leave it out if there are none. From version 3 of the rules
    /// on.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled_if_signed"
    )]
    pub indexes: Vec<String>,
    /// Gives it a tally, so that statements can be made. A tally stays, also if a later change
    /// leaves this out. From version 3 of the rules on.
    #[serde(default, skip_serializing_if = "is_false", deserialize_with = "not_false")]
    pub tally: bool,
    /// Conditions that its records must meet; leave it out if there are none. From version 4 of the
    /// rules on.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled_if_signed"
    )]
    pub checks: Vec<Check>,
}

impl SetRecordType {
    /// A new type that has only a schema.
    pub fn new(name: Name, schema: Content) -> Self {
        let (revision, policy, standing, keyed, indexes, tally, checks) = Default::default();
        Self { name, revision, schema, policy, standing, keyed, indexes, tally, checks }
    }

    /// The change that would leave a type as it is.
    pub fn of(name: Name, found: RecordType) -> Self {
        let RecordType {
            schema,
            policy,
            keyed,
            indexes,
            tally_since,
            standing,
            revision,
            checks,
            terms: _,
            compiled: _,
        } = found;
        let standing = Some(standing).filter(|standing| !standing.is_active());
        let schema = schema.content().clone();
        let tally = tally_since.is_some();
        Self {
            name,
            revision: Some(revision),
            schema,
            policy,
            standing,
            keyed,
            indexes,
            tally,
            checks,
        }
    }

    /// The type without what the ledger adds to it, for checking records.
    pub fn compile(&self) -> Result<RecordType, SchemaError> {
        Ok(self.to_type(Schema::compile(&self.schema)?))
    }

    /// Builds the type from a compiled schema, without what the ledger adds to it. The code names
    /// every field, so that a new one cannot be forgotten.
    pub(crate) fn to_type(&self, schema: Schema) -> RecordType {
        let Self {
            policy,
            keyed,
            indexes,
            checks,
            name: _,
            revision: _,
            schema: _,
            standing: _,
            tally: _,
        } = self.clone();
        RecordType { policy, keyed, indexes, checks, ..RecordType::new(schema) }
    }

    pub(crate) fn policies(&self) -> impl Iterator<Item = &Policy> {
        self.policy.iter().chain(self.keyed.iter().flat_map(KeyRules::policies))
    }

    pub(crate) fn type_checks(&self) -> TypeChecks<'_> {
        TypeChecks(&self.checks, self.keyed.as_ref())
    }
}

/// An organisation accepts, for its records, holders and readers that were added to a private type.
/// From version 4 of the rules on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AcceptRecordType {
    pub name: Name,
    pub organisation: Name,
    /// Entries of the type's `holders`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub holders: Vec<String>,
    /// Entries of the type's `readers`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub readers: Vec<Name>,
}

impl AcceptRecordType {
    /// The change that accepts all that this organisation has not accepted yet. `None` if there is
    /// nothing.
    pub fn pending(name: Name, organisation: Name, privacy: &Privacy) -> Option<Self> {
        let Privacy { mut holders, mut readers, .. } = privacy.as_written();
        holders.retain(|entry| privacy.awaits(entry, &organisation));
        readers.retain(|reader| privacy.awaits(reader.as_str(), &organisation));
        (!holders.is_empty() || !readers.is_empty()).then_some(Self {
            name,
            organisation,
            holders,
            readers,
        })
    }
}

/// A new book, or another `issue` or `authority` for an existing one. From version 4 of the rules
/// on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetBook {
    pub name: Name,
    /// The current revision of the book. Left out if the book is new.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    pub decimals: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issue: Option<Policy>,
    #[serde(default = "Book::default_spend")]
    pub spend: Role,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assets: Option<Name>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keeper: Option<Name>,
    /// Who signs for credit limits, freezes, forced moves and closings. Only a new book can get
    /// one. From version 5 of the rules on.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "Policy")]
    pub authority: Option<Policy>,
    /// Whether its moves can have value dates. Never changes. From version 5 of the rules on.
    #[serde(
        default,
        skip_serializing_if = "std::ops::Not::not",
        deserialize_with = "crate::optional::true_if_signed"
    )]
    pub dated: bool,
    /// What its amounts count, such as `t`, for display. It can be added, and then never changes.
    /// From version 6 of the rules on.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "String")]
    pub unit: Option<String>,
}

impl SetBook {
    pub fn new(name: Name, revision: Option<u64>, book: Book) -> Self {
        Self {
            name,
            revision,
            decimals: book.decimals,
            issue: book.issue,
            spend: book.spend,
            assets: book.assets,
            keeper: book.keeper,
            authority: book.authority,
            dated: book.dated,
            unit: book.unit,
        }
    }

    /// The book that it defines, without what the ledger adds.
    pub fn to_book(&self) -> Book {
        Book {
            decimals: self.decimals,
            issue: self.issue.clone(),
            spend: self.spend,
            assets: self.assets.clone(),
            keeper: self.keeper.clone(),
            authority: self.authority.clone(),
            dated: self.dated,
            closed_through: None,
            unit: self.unit.clone(),
            revision: 0,
        }
    }
}

/// The authority of a dated book makes its balances final, up to a past day. From version 5 of the
/// rules on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CloseBook {
    pub name: Name,
    /// The last closed day, in UTC.
    pub through: Day,
}

impl CloseBook {
    pub fn new(name: Name, through: Day) -> Self {
        Self { name, through }
    }
}

/// Sets several books, record types and policies, all or none. Each needs the signatures that it
/// would need alone, and they may refer to each other. From version 5 of the rules on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetDefinitions {
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled_if_signed"
    )]
    pub books: Vec<SetBook>,
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled_if_signed"
    )]
    pub record_types: Vec<SetRecordType>,
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled_if_signed"
    )]
    pub policies: Vec<SetPolicy>,
    /// The holders and readers that it adds, and that each admin accepts by signing it. From version
    /// 6 of the rules on.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled_if_signed"
    )]
    pub accepts: Vec<TypeAcceptance>,
}

fn not_false<'de, D: Deserializer<'de>>(deserializer: D) -> Result<bool, D::Error> {
    let is_signed = !deserializer.is_human_readable();
    let flag = bool::deserialize(deserializer)?;
    if is_signed && !flag {
        Err(D::Error::custom("'tally' is false; leave it out"))
    } else {
        Ok(flag)
    }
}
