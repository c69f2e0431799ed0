//! The registry: users, nodes, organisations, policies, record types and contracts, each as a list,
//! by itself, with its proof, and with its history.

use std::borrow::Cow;

use minidlt_protocol::{
    contract::Contract,
    membership::MembershipProof,
    record_type::RecordType,
    registry::{
        Check, KeyRules, MemberStatus, Node, Organisation, Policy, PolicyEntry, Registry, User,
    },
    rows::TypeVersions,
    state_proof::StateProof,
    types::{Height, Name, Timestamp},
};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use crate::{Changes, Endpoint, HistoryQuery, ProblemKind, tagged};

pub(crate) const PROOF: &str =
    "With `proof=true`: the proof of it, or that there is none, to be kept byte for byte.";

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let member = "`NAME@ORGANISATION`.";
    let name = "Its name.";
    let introduction = Endpoint::new(
        "getIntroduction",
        "GET /v1/introduction",
        "Who is enrolled, proven from genesis",
    )
    .details("For a node that knows only former members: `minidlt start --membership-proof`.")
    .answers::<MembershipProof>(
        200,
        "To be kept byte for byte. This node and the validators come first.",
    )
    .problems([ProblemKind::NothingCertified]);
    let version = Endpoint::new(
        "getRecordTypeVersion",
        "GET /v1/record-types/{record_type}/versions/{at}",
        "One version of a type",
    )
    .details("Only a replaced version has a proof of its own. For the current one, prove the type.")
    .variable::<Name>(name)
    .variable::<u64>("The version: a record's `consent.terms`, or 0 if it has no `consent`.")
    .query::<EntryQuery>()
    .answers::<RecordType>(200, "The definition that applies to such a record.")
    .answers::<StateProof>(200, PROOF)
    .problems([ProblemKind::NotFound, ProblemKind::NothingCertified]);
    let endpoints = [
        collection::<Users, User>(["User", "Users"], "users/{user}", member),
        collection::<Nodes, Node>(["Node", "Nodes"], "nodes/{node}", member),
        collection::<Organisations, Organisation>(
            ["Organisation", "Organisations"],
            "organisations/{organisation}",
            name,
        ),
        collection::<Policies, PolicyEntry>(["Policy", "Policies"], "policies/{policy}", name),
        collection::<VersionedTypes, RecordType>(
            ["RecordType", "RecordTypes"],
            "record-types/{record_type}",
            name,
        ),
    ];
    tagged("registry", endpoints.into_iter().flatten().chain([version, introduction]))
}

/// The three routes of a kind of entries.
pub(crate) fn collection<List: JsonSchema, Entry: JsonSchema>(
    [one, many]: [&str; 2],
    path: &str,
    variable: &'static str,
) -> [Endpoint; 3] {
    let list = path.split('/').next().unwrap_or_default();
    [
        Endpoint::new(
            format!("list{many}"),
            &format!("GET /v1/{list}"),
            format!("All {}", list.replace('-', " ")),
        )
        .answers::<List>(200, "Those that are not active, too."),
        Endpoint::new(
            format!("get{one}"),
            &format!("GET /v1/{path}"),
            "One entry, or the proof of it",
        )
        .variable::<String>(variable)
        .query::<EntryQuery>()
        .answers::<AtHeight<Entry>>(200, "The entry, as the last header certifies it.")
        .answers::<StateProof>(200, PROOF)
        .problems([ProblemKind::NotFound, ProblemKind::NothingCertified]),
        Endpoint::new(
            format!("get{one}History"),
            &format!("GET /v1/{path}/history"),
            "Who changed it since genesis",
        )
        .variable::<String>(variable)
        .query::<HistoryQuery>()
        .answers::<Changes>(200, "The transactions that changed it, the oldest first.")
        .problems([ProblemKind::NotFound]),
    ]
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EntryQuery {
    /// Answer with the proof of it, or that there is none.
    #[serde(default)]
    pub proof: bool,
}

/// An entry of the state, as the last header certifies it.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "{T}AtHeight")]
pub struct AtHeight<T> {
    /// The block after which it was so: the one before the last.
    pub height: Height,
    /// Its key in the state, such as `user/trader@Org01`.
    pub key: String,
    pub value: T,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Users {
    pub users: Vec<User>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Nodes {
    pub nodes: Vec<Node>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Organisations {
    pub organisations: Vec<Organisation>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Policies {
    pub policies: Vec<NamedEntry<PolicyEntry>>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Contracts {
    pub contracts: Vec<NamedEntry<Contract>>,
}

/// A record type without its schema, which may be large.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ListedRecordType {
    pub name: Name,
    pub policy: Option<Policy>,
    /// Left out if its records have no key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keyed: Option<KeyRules>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub indexes: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checks: Vec<Check>,
    /// Since when it has a tally; 0 if it always had. Left out if it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tally_since: Option<Timestamp>,
    pub standing: MemberStatus,
    pub revision: u64,
}

impl ListedRecordType {
    pub fn of(name: Name, found: RecordType) -> Self {
        let RecordType {
            policy,
            keyed,
            indexes,
            checks,
            tally_since,
            standing,
            revision,
            schema: _,
            terms: _,
            compiled: _,
        } = found;
        Self { name, policy, keyed, indexes, checks, tally_since, standing, revision }
    }
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "RecordTypes")]
pub struct VersionedTypes {
    pub record_types: Vec<VersionedType>,
    /// Whether the caller must say that a record without a type is meant to be public, before a
    /// client signs it: a type is private, or a user of its organisation has signed a private
    /// record, or this node cannot tell yet. An older node leaves this out, which counts as `true`
    /// for all types.
    pub requires_public_only: bool,
}

/// A record type without its schema, which may be large.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "ListedRecordType")]
pub struct VersionedType {
    #[serde(flatten)]
    pub listed: ListedRecordType,
    /// Left out if a change of the type applies to all its records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub versions: Option<TypeVersions>,
    /// The fields that any of its versions computes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub computed: Vec<String>,
    /// In a type with a match step: the top-level fields that the checks or `policy` of any version
    /// read. `*` stands for all. A row should not match values of these that it does not state.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checked: Vec<String>,
    /// Whether the caller's organisation may have private records of this keyed type. If so, only
    /// its own nodes can tell whether a row may be published.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_have_private: bool,
    /// Whether the caller must say that a record of this type is meant to be public, before a client
    /// signs it: the type is private, or a user of its organisation has signed a private record of
    /// it, or this node cannot tell yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub requires_public_only: bool,
}

impl VersionedType {
    fn new(listed: ListedRecordType, registry: &Registry) -> Self {
        let computed: Vec<_> = registry.computed_fields(&listed.name).into_iter().collect();
        let checked: Vec<_> = registry.checked_fields(&listed.name).into_iter().collect();
        let versions = TypeVersions::of(&listed.name, registry);
        Self {
            listed,
            versions,
            computed,
            checked,
            may_have_private: false,
            requires_public_only: false,
        }
    }
}

impl VersionedTypes {
    pub fn new(types: impl Iterator<Item = ListedRecordType>, registry: &Registry) -> Self {
        let record_types = types.map(|listed| VersionedType::new(listed, registry)).collect();
        Self { record_types, requires_public_only: false }
    }
}

/// An entry in a list, with the name that it does not have by itself.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct NamedEntry<T> {
    pub name: Name,
    #[serde(flatten)]
    pub entry: T,
}

/// Clients have one type for an entry, in a list or not. So the entry's own schema gets the member.
impl<T: JsonSchema> JsonSchema for NamedEntry<T> {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        format!("Named{}", T::schema_name()).into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let entry = generator.subschema_for::<T>();
        let mut name = generator.subschema_for::<Name>();
        name.insert("description".into(), "In lists.".into());
        generator.definitions_mut()[&*T::schema_name()]["properties"]["name"] = name.into();
        json_schema!({ "allOf": [entry, { "type": "object", "required": ["name"] }] })
    }
}
