//! Private records: the ledger holds the root of the content, and who holds the content itself.
//!
//! A peer of each holder must endorse the transaction. Its signature says that it has the content on disk, and that the
//! content has this root and fits the record type. This is a rule of blocks. So no private record is on the ledger whose
//! holders lack it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{
    detail::ErrorDetail,
    keyed::{self, EditRefusal},
    record_type::{self, TypeRefused},
    registry::{NodeRole, Policy, Registry, Role, SignerRole, policies},
};
use minidlt_core::{
    limits::MAX_HOLDERS,
    private::{PrivateContent, PrivateError},
    types::{Hash, Identity, Name, RulesVersion, Timestamp},
};

/// A private record as it is on the ledger.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PrivateRecord {
    /// The Merkle root of the content.
    pub root: Hash,
    /// The organisations that hold the content, each once and in order. The author's is one of them.
    pub holders: Vec<Name>,
    /// The type that the content fits.
    #[serde(default, rename = "type", skip_serializing_if = "Option::is_none")]
    pub record_type: Option<Name>,
    /// When the holders destroy the content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Timestamp>,
    // Programs that know only earlier rules refuse the next two even if they are null.
    /// What it does, if its type has a key.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "crate::optional::present")]
    #[schemars(with = "PrivateEdit")]
    pub keyed: Option<PrivateEdit>,
    /// The signatures that its type asks for because of its content. The holders check this before they endorse.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "crate::optional::present")]
    #[schemars(with = "Policy")]
    pub needs: Option<Policy>,
}

/// What a private record of a type with a key does. `tag` stands for the key, and `replaces` is the current revision. A
/// `secret` is what the holders make the tags of this type with; nobody is shown its content.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum PrivateEdit {
    Secret,
    Create { tag: Hash },
    Amend { tag: Hash, replaces: u64 },
    Cancel { tag: Hash, replaces: u64 },
}

impl PrivateEdit {
    pub fn tag(&self) -> Option<&Hash> {
        match self {
            Self::Secret => None,
            Self::Create { tag } | Self::Amend { tag, .. } | Self::Cancel { tag, .. } => Some(tag),
        }
    }

    pub fn replaces(&self) -> Option<u64> {
        match self {
            Self::Secret | Self::Create { .. } => None,
            Self::Amend { replaces, .. } | Self::Cancel { replaces, .. } => Some(*replaces),
        }
    }

    /// The revision that it makes.
    pub fn revision(&self) -> u64 {
        self.replaces().unwrap_or_default().saturating_add(1)
    }
}

/// Names the content of a private record. With the record, because two records may have equal contents, and one of them
/// may be purged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ContentId {
    /// The id of the record's transaction.
    pub record: Hash,
    pub root: Hash,
}

impl ContentId {
    pub fn to_bytes(self) -> [u8; 64] {
        let mut bytes = [0; 64];
        let (record, root) = bytes.split_at_mut(32);
        record.copy_from_slice(self.record.as_bytes());
        root.copy_from_slice(self.root.as_bytes());
        bytes
    }

    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (record, root) = bytes.split_first_chunk()?;
        Some(Self { record: Hash::from_bytes(*record), root: Hash::from_bytes(root.try_into().ok()?) })
    }
}

/// A change of who holds the content of a private record that is on the ledger.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum CustodyChange {
    Share(Share),
    Purge(Purge),
}

/// Gives the content to a further organisation. A peer of it endorses this, when it has the content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
pub struct Share {
    /// The id of the record's transaction.
    pub record: Hash,
    /// Its root.
    pub root: Hash,
    pub with: Name,
}

/// Has all who hold the content destroy it, with all revisions if it has a key. A peer of each holder endorses this, and promises to do so.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
pub struct Purge {
    /// The id of the record's transaction.
    pub record: Hash,
    /// The holders that the record names.
    pub holders: Vec<Name>,
}

/// Why a private record was refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum PrivateRefused {
    #[error(
        "private records are possible from version {0} of the rules on, and version {in_force} is in force; the members \
         can agree on newer ones (minidlt rules adopt {0})",
        PrivateRecord::SINCE
    )]
    Rules { in_force: RulesVersion },
    #[error("{0} would hold this private record, and {1}")]
    Holder(Name, &'static str),
    #[error("{0} submits a private record that its own organisation would not hold")]
    Author(Identity),
    #[error("{0} does not hold this private record; submit it through a node of a holder")]
    Gateway(Identity),
    #[error("only nodes of {0} know who of its users may share a private record; submit this through one of them")]
    ShareGateway(Name),
    #[error(
        "{0} may not read private records at this node, so it cannot submit one with a key here; use a node of its \
         organisation, and see the setting `private.readers` there"
    )]
    Reader(Identity),
    #[error(
        "the policy of record type '{0}' looks into records; such records can be private from version 3 of the rules on \
         (minidlt rules adopt 3)"
    )]
    TypePolicy(Name),
    #[error(
        "record type '{name}' needs signatures that the holders of this private record cannot give: {missing}; others \
         cannot see what they would sign"
    )]
    TypeHolders { name: Name, missing: String },
    #[error("signatures are missing for the private record: {missing}")]
    NotHeld { missing: String },
    #[error("it would change nothing: {0}")]
    Custody(&'static str),
    #[error(
        "the private records and documents of {0} take all the room that this node has for them \
         (limits.private.organisation_bytes), or those that wait for their commit take 1 GiB: these go when their \
         transactions expire"
    )]
    Full(Name),
    #[error(
        "the disk of this node is nearly full, so it takes no private records or documents until its operator makes room"
    )]
    DiskFull,
    #[error("attachments are still missing: {}", .0.join(", "))]
    Attachments(Vec<String>),
    #[error("attachment {name:?} has {bytes} bytes, and this node takes {limit}")]
    LargeAttachment { name: String, bytes: u64, limit: u64 },
    #[error("the attachments have {bytes} bytes together, and a node takes {limit} of a record")]
    ManyAttachments { bytes: u64, limit: u64 },
    #[error("the content has another root than the one that was signed")]
    Root,
    #[error("the content names {0} as the author, who did not sign this")]
    ContentAuthor(Identity),
    #[error(transparent)]
    Content(#[from] PrivateError),
    #[error("the private record does not fit its content: {0}")]
    Claim(&'static str),
    #[error(
        "this node lacks the holders' secret, or an earlier revision. If it is still getting that, try again in a moment. \
         If all holders have lost it, or it is from before a recovery, make a type with another name"
    )]
    NotHere,
    /// The texts of this and of the conflicts in [`Self::Edit`] are in results: do not change them.
    #[error("{}", Self::SECRET_TAKEN.1)]
    SecretTaken,
    #[error("the private record: {0}")]
    Edit(Box<EditRefusal>),
}

impl From<EditRefusal> for PrivateRefused {
    fn from(refusal: EditRefusal) -> Self {
        Self::Edit(refusal.into())
    }
}

impl PrivateRefused {
    /// The kind of [`Self::Attachments`].
    pub const ATTACHMENTS: &str = "attachment-missing";
    pub(crate) const SECRET_TAKEN: (&str, &str) =
        ("secret-exists", "these holders have a secret for this type already");

    /// This error as data. Never empty.
    pub fn details(&self) -> Vec<ErrorDetail> {
        match self {
            Self::Edit(refusal) => refusal.details(),
            Self::SecretTaken => vec![ErrorDetail::new(Self::SECRET_TAKEN.0, self)],
            _ => vec![ErrorDetail::new(self.kind(), self)],
        }
    }

    /// A stable name for problem types and counters.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Rules { .. } => "rules-too-old",
            Self::Holder(..) => "unfit-holder",
            Self::Author(_) => "author-no-holder",
            Self::Gateway(_) | Self::ShareGateway(_) | Self::Reader(_) => "gateway-no-holder",
            Self::TypePolicy(_) | Self::TypeHolders { .. } => "type-not-private",
            Self::NotHeld { .. } => "private-not-held",
            Self::Custody(_) => "bad-custody",
            Self::Full(_) | Self::DiskFull => "private-share-full",
            Self::Attachments(_) => Self::ATTACHMENTS,
            Self::LargeAttachment { .. } | Self::ManyAttachments { .. } => "attachment-too-large",
            Self::Root | Self::ContentAuthor(_) | Self::Content(_) | Self::Claim(_) => "bad-private-content",
            Self::NotHere => "private-not-here",
            Self::SecretTaken => "record-exists",
            Self::Edit(refusal) => refusal.kind(),
        }
    }
}

impl PrivateRecord {
    /// The first version of the rules with private records.
    pub const SINCE: RulesVersion = RulesVersion::SECOND;

    /// One without a type or a term.
    pub fn new(root: Hash, holders: Vec<Name>) -> Self {
        Self { root, holders, record_type: None, until: None, keyed: None, needs: None }
    }

    /// Checks what needs no registry.
    pub fn check_form(&self) -> Result<(), String> {
        check_holders(&self.holders)?;
        match (self.keyed, &self.needs) {
            (None, None) => Ok(()),
            _ if self.record_type.is_none() => Err("`keyed` and `needs` need a type".into()),
            // Holders check each revision against the one before.
            (Some(_), _) if self.until.is_some() => {
                Err("a private record with a key is kept until it is purged, so it has no `until`".into())
            }
            (Some(keyed), _) if keyed.replaces() == Some(0) => Err("`replaces` counts from 1".into()),
            (_, needs) => needs.iter().try_for_each(|it| it.check(false)).map_err(|error| format!("`needs`: {error}")),
        }
    }

    pub fn is_secret(&self) -> bool {
        self.keyed == Some(PrivateEdit::Secret)
    }

    /// The policy of its type, if a rule of blocks can apply that as it is. Otherwise `needs` stands for it.
    pub fn type_policy<'a>(&self, registry: &'a Registry) -> Option<&'a Policy> {
        let policy = registry.record_types.get(self.record_type.as_ref()?)?.policy.as_ref()?;
        let holders_judge = match self.keyed {
            None | Some(PrivateEdit::Create { .. }) => registry.rules >= keyed::SINCE && policy.looks_into_records(),
            Some(_) => true,
        };
        (!holders_judge).then_some(policy)
    }

    /// Checks that the holders can hold it, and that its type allows it.
    pub fn permit(&self, author: &Identity, registry: &Registry) -> Result<(), PrivateRefused> {
        check_rules(registry)?;
        if !self.holders.contains(&author.organisation) {
            return Err(PrivateRefused::Author(author.clone()));
        }
        self.holders.iter().try_for_each(|holder| check_holder(holder, registry))?;
        let Some(name) = &self.record_type else { return Ok(()) };
        self.type_policy(registry).into_iter().chain(&self.needs).try_for_each(|policy| {
            if policy.looks_into_records() {
                return Err(PrivateRefused::TypePolicy(name.clone()));
            }
            let missing = policy.check_meetable_by(&self.holders, registry);
            missing.map_err(|missing| PrivateRefused::TypeHolders { name: name.clone(), missing })
        })
    }

    /// The policy that a peer of each holder endorses it.
    pub fn policy(&self) -> Policy {
        Policy::All { all: each(&self.holders, NodeRole::Peer.into()) }
    }

    /// Checks that a content is what this author signed.
    pub fn check_content(&self, author: &Identity, content: &PrivateContent) -> Result<(), PrivateRefused> {
        check_root(&self.root, content)?;
        if content.author == *author { Ok(()) } else { Err(PrivateRefused::ContentAuthor(content.author.clone())) }
    }

    /// Checks that the content fits the type. That of a cancellation may be of an earlier schema.
    pub fn check_type(&self, content: &PrivateContent, registry: &Registry) -> Result<(), TypeRefused> {
        let Some(name) = &self.record_type else { return Ok(()) };
        let schema = &record_type::active(name, registry)?.schema;
        if matches!(self.keyed, Some(PrivateEdit::Secret | PrivateEdit::Cancel { .. })) {
            return Ok(());
        }
        let misfit = |(record, reason)| TypeRefused::SchemaMismatch { name: name.clone(), record, reason };
        schema.check_exactly(std::slice::from_ref(&content.record)).map_err(misfit)
    }
}

/// Checks that a content has this root.
pub fn check_root(root: &Hash, content: &PrivateContent) -> Result<(), PrivateRefused> {
    if content.root()? == *root { Ok(()) } else { Err(PrivateRefused::Root) }
}

/// Checks that no attachment has more than `limit` bytes, nor all of them together more than `all`.
pub fn check_attachments(content: &PrivateContent, limit: u64, all: u64) -> Result<(), PrivateRefused> {
    let bytes = content.attachments.iter().fold(0, |sum: u64, one| sum.saturating_add(one.bytes));
    if bytes > all {
        return Err(PrivateRefused::ManyAttachments { bytes, limit: all });
    }
    match content.attachments.iter().find(|one| one.bytes > limit) {
        None => Ok(()),
        Some(one) => Err(PrivateRefused::LargeAttachment { name: one.name.clone(), bytes: one.bytes, limit }),
    }
}

fn check_rules(registry: &Registry) -> Result<(), PrivateRefused> {
    let in_force = registry.rules;
    if in_force < PrivateRecord::SINCE { Err(PrivateRefused::Rules { in_force }) } else { Ok(()) }
}

fn check_holders(holders: &[Name]) -> Result<(), String> {
    match holders.len() {
        1..=MAX_HOLDERS if holders.is_sorted_by(|one, next| one < next) => Ok(()),
        1..=MAX_HOLDERS => Err("its holders are not in order, or one is named twice".into()),
        count => Err(format!("{count} organisations would hold it; from 1 to {MAX_HOLDERS} can")),
    }
}

/// Checks that an organisation can hold private records.
fn check_holder(holder: &Name, registry: &Registry) -> Result<(), PrivateRefused> {
    let why = match registry.is_active(holder) {
        false => "is no organisation in good standing",
        true if registry.holders(holder, NodeRole::Peer.into()) == 0 => "has no peer",
        true => return Ok(()),
    };
    Err(PrivateRefused::Holder(holder.clone(), why))
}

/// A member with this role of each organisation.
pub(crate) fn each(organisations: &[Name], role: SignerRole) -> Vec<Policy> {
    organisations.iter().map(|organisation| Policy::Leaf { organisation: organisation.clone(), role }).collect()
}

impl CustodyChange {
    /// A name, such as `custody.share`.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Share(_) => "custody.share",
            Self::Purge(_) => "custody.purge",
        }
    }

    /// The id of the record's transaction.
    pub fn record(&self) -> &Hash {
        match self {
            Self::Share(Share { record, .. }) | Self::Purge(Purge { record, .. }) => record,
        }
    }

    /// Checks what needs no registry.
    pub fn check_form(&self) -> Result<(), String> {
        match self {
            Self::Share(_) => Ok(()),
            Self::Purge(purge) => check_holders(&purge.holders),
        }
    }

    pub fn permit(&self, registry: &Registry) -> Result<(), PrivateRefused> {
        check_rules(registry)?;
        match self {
            Self::Share(share) => check_holder(&share.with, registry),
            Self::Purge(_) => Ok(()),
        }
    }

    /// The policies that its signers must meet, each with a name. Organisations that were removed need not consent, and
    /// those without a peer need not endorse. Nodes endorse a purge by themselves, so by default people of all holders must
    /// agree: nobody loses a record because of another holder.
    pub fn policies(&self, registry: &Registry) -> Vec<(String, Policy)> {
        match self {
            Self::Share(Share { with, .. }) => {
                let all = each(std::slice::from_ref(with), NodeRole::Peer.into());
                vec![("the new holder".into(), Policy::All { all })]
            }
            Self::Purge(Purge { holders, .. }) => {
                let active: Vec<Name> = holders.iter().filter(|holder| registry.is_active(holder)).cloned().collect();
                let with_peers = active.iter().filter(|holder| registry.holders(holder, NodeRole::Peer.into()) > 0);
                let with_peers: Vec<Name> = with_peers.cloned().collect();
                let consent = registry.policy(policies::PURGE);
                let consent = consent.unwrap_or_else(|| Policy::All { all: each(&active, Role::Admin.into()) });
                let holders = Policy::All { all: each(&with_peers, NodeRole::Peer.into()) };
                vec![("holders".into(), holders), (format!("policy '{}'", policies::PURGE), consent)]
            }
        }
    }

    /// Checks it against the record that it names, if that is on the ledger.
    pub fn check_record(&self, private: Option<&PrivateRecord>, author: &Identity) -> Result<(), &'static str> {
        let private = private.ok_or("there is no such private record")?;
        match self {
            _ if !private.holders.contains(&author.organisation) => {
                Err("only organisations that the record names as holders can do this")
            }
            _ if private.is_secret() => Err("it is the secret of its holders' keys, which is never shared or purged"),
            Self::Share(share) if private.holders.contains(&share.with) => {
                Err("the organisation holds the record already")
            }
            Self::Share(share) if share.root != private.root => Err("the record has another root"),
            Self::Purge(purge) if purge.holders != private.holders => Err("the record has other holders"),
            _ => Ok(()),
        }
    }
}
