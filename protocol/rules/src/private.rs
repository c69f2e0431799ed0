//! Private records: the ledger holds the root of the content, and who holds the content itself.
//!
//! A peer of each holder must endorse the transaction. Its signature says that it has the content
//! on disk, and that the content has this root and fits the record type. This is a rule of blocks.
//! Only an agreed step of a record with moves, or an act of a book's authority, can do without
//! [some holders](PrivateRecord::absentees).

mod endorsers;
mod purge_consent;
mod purges;
mod refusal;
mod version;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::purges::Purges;
pub use self::refusal::PrivateRefused;
use crate::{
    keyed::{EditRefusal, RecordConsent},
    record_type::TypeRefused,
    registry::{NodeRole, Policy, RecordType, Registry, Role, SignerRole},
};
use minidlt_core::{
    limits::MAX_HOLDERS,
    private::PrivateContent,
    types::{Hash, Identity, Name, RulesVersion, Timestamp},
};

/// A private record as it is on the ledger.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PrivateRecord {
    /// The Merkle root of the content.
    pub root: Hash,
    /// The organisations that hold the content, each once and in order. The author's is one of
    /// them.
    pub holders: Vec<Name>,
    /// The type that the content fits.
    #[serde(default, rename = "type", skip_serializing_if = "Option::is_none")]
    pub record_type: Option<Name>,
    /// When the holders destroy the content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Timestamp>,
    // Programs that know only earlier rules refuse the next two even if they are null.
    /// What it does, if its type has a key.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "PrivateEdit")]
    pub keyed: Option<PrivateEdit>,
    /// The signatures that its type asks for because of its content. The holders check this before
    /// they endorse.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "Policy")]
    pub needs: Option<Policy>,
    // The rest is from version 4 of the rules on. Each list is in order.
    /// Those that get the content after the commit, as its type says.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled"
    )]
    pub readers: Vec<Name>,
    /// The holders of the first revision, if they differ from `holders`.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled"
    )]
    pub first_holders: Vec<Name>,
    /// Those of `holders` that get the record with this revision.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled"
    )]
    pub joining: Vec<Name>,
    /// Those of `holders` that get no later revision.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled"
    )]
    pub leaving: Vec<Name>,
    /// Its transaction expires at this time at the latest, because a check of its type holds only
    /// until then.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "Timestamp")]
    pub deadline: Option<Timestamp>,
    /// Its version, and who has agreed to its terms. Only if its type has moves, or its version is
    /// above 0.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "RecordConsent")]
    pub consent: Option<RecordConsent>,
}

/// What a private record of a type with a key does. `tag` stands for the key, and `replaces` is the
/// current revision. A `secret` is what the holders make the tags of this type with; nobody is
/// shown its content.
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

/// Names the content of a private record. With the record, because two records may have equal
/// contents, and one of them may be purged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ContentId {
    /// The record's id: that of its transaction, or its `private_id` in a batch.
    pub record: Hash,
    pub root: Hash,
}

/// The number of bytes with which the ids of a transaction and of its private records begin alike.
pub const ID_PREFIX_BYTES: usize = 30;

/// The id of a private record. `index` is its position among the private records of a batch.
pub fn private_id(transaction: &Hash, index: Option<u16>) -> Hash {
    let mut bytes = *transaction.as_bytes();
    let mask = index.map_or(0, |index| index.saturating_add(1));
    bytes[ID_PREFIX_BYTES..]
        .iter_mut()
        .zip(mask.to_be_bytes())
        .for_each(|(byte, mask)| *byte ^= mask);
    Hash::from_bytes(bytes)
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
        Some(Self {
            record: Hash::from_bytes(*record),
            root: Hash::from_bytes(root.try_into().ok()?),
        })
    }
}

/// A change of who holds the content of a private record that is on the ledger.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum CustodyChange {
    Share(Share),
    Purge(Purge),
}

/// Gives the content to a further organisation. A peer of it endorses this, when it has the
/// content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
pub struct Share {
    /// The record's id: that of its transaction, or its `private_id` in a batch.
    pub record: Hash,
    /// Its root.
    pub root: Hash,
    pub with: Name,
}

/// Has its holders destroy the content, with all revisions if it has a key. A peer of each endorses
/// this, and promises to do so. From version 5 of the rules on, a former holder keeps its revisions
/// until it signs a purge, too.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
pub struct Purge {
    /// The record's id: that of its transaction, or its `private_id` in a batch.
    pub record: Hash,
    /// The record's current holders. Once they have purged it, any holders of the named revision.
    pub holders: Vec<Name>,
}

impl PrivateRecord {
    /// One without a type or a term.
    pub fn new(root: Hash, holders: Vec<Name>) -> Self {
        let [readers, first_holders, joining, leaving] = Default::default();
        Self {
            root,
            holders,
            record_type: None,
            until: None,
            keyed: None,
            needs: None,
            readers,
            first_holders,
            joining,
            leaving,
            deadline: None,
            consent: None,
        }
    }

    /// Whether its term is over at this time, so that holders destroy the content.
    pub fn has_expired(&self, now: Timestamp) -> bool {
        self.until.is_some_and(|until| until < now)
    }

    /// Checks what needs no registry.
    pub fn check_form(&self) -> Result<(), String> {
        check_holders(&self.holders)?;
        self.check_parties()?;
        match (self.keyed, &self.needs) {
            (None, None) => Ok(()),
            _ if self.record_type.is_none() => Err("`keyed` and `needs` need a type".into()),
            // Holders check each revision against the one before.
            (Some(_), _) if self.until.is_some() => {
                Err("a private record with a key is kept until it is purged, so it has no `until`"
                    .into())
            }
            (Some(keyed), _) if keyed.replaces() == Some(0) => {
                Err("`replaces` counts from 1".into())
            }
            (_, needs) => needs
                .iter()
                .try_for_each(|it| it.check(false))
                .map_err(|error| format!("`needs`: {error}")),
        }
    }

    fn check_parties(&self) -> Result<(), &'static str> {
        let Self { holders, readers, first_holders, joining, leaving, keyed, .. } = self;
        let is_list = |list: &Vec<Name>| list.is_empty() || check_holders(list).is_ok();
        if ![readers, first_holders, joining, leaving].into_iter().all(is_list) {
            Err("`readers`, `first_holders`, `joining` or `leaving` is too long, is not in order, \
                 or has a name twice")
        } else if !readers.is_empty() && keyed.is_none_or(|keyed| keyed.tag().is_none()) {
            Err("only a record with a key has `readers`")
        } else if self.consent.is_some() && keyed.is_none_or(|keyed| keyed.tag().is_none()) {
            Err("only a record with a key has `consent`")
        } else if readers.iter().any(|reader| holders.contains(reader)) {
            Err("a holder is among its `readers`")
        } else if first_holders == holders
            || (!first_holders.is_empty() && self.replaces().is_none())
        {
            Err("only a later revision with other holders has `first_holders`")
        } else if self.changes_holders() && !matches!(keyed, Some(PrivateEdit::Amend { .. })) {
            Err("only an amendment has `joining` or `leaving`")
        } else if !joining.iter().chain(leaving).all(|one| holders.contains(one)) {
            Err("`joining` and `leaving` must be among its holders")
        } else if joining.iter().any(|one| leaving.contains(one)) {
            Err("an organisation both joins and leaves")
        } else if joining == holders || leaving == holders {
            Err("it needs a holder before and after the revision")
        } else {
            Ok(())
        }
    }

    fn replaces(&self) -> Option<u64> {
        self.keyed?.replaces()
    }

    pub(crate) fn changes_holders(&self) -> bool {
        !self.joining.is_empty() || !self.leaving.is_empty()
    }

    /// Whether it has a field that came with private types.
    pub(crate) fn has_parties(&self) -> bool {
        self.changes_holders() || !self.readers.is_empty() || !self.first_holders.is_empty()
    }

    pub fn holders_before(&self) -> Vec<Name> {
        without(&self.holders, &self.joining)
    }

    pub fn holders_after(&self) -> Vec<Name> {
        without(&self.holders, &self.leaving)
    }

    /// All who get its content: holders, then readers.
    pub fn recipients(&self) -> impl Iterator<Item = &Name> {
        self.holders.iter().chain(&self.readers)
    }

    pub fn is_secret(&self) -> bool {
        self.keyed == Some(PrivateEdit::Secret)
    }

    /// The policy of its type, if a rule of blocks can apply that as it is. Otherwise `needs`
    /// stands for it.
    pub fn type_policy<'a>(&self, registry: &'a Registry) -> Option<&'a Policy> {
        let policy = self.definition(registry)?.policy.as_ref()?;
        let holders_judge = match self.keyed {
            None | Some(PrivateEdit::Create { .. }) => {
                registry.rules.has_private_signers_by_content() && policy.looks_into_records()
            }
            Some(_) => true,
        };
        (!holders_judge).then_some(policy)
    }

    /// Checks that the holders can hold it, and that its type allows it.
    pub fn permit(&self, author: &Identity, registry: &Registry) -> Result<(), PrivateRefused> {
        check_rules(registry)?;
        if !self.holders.contains(&author.organisation)
            || self.joining.contains(&author.organisation)
        {
            return Err(PrivateRefused::Author(author.clone()));
        }
        self.endorsers(registry).iter().try_for_each(|holder| check_holder(holder, registry))?;
        let Some(name) = &self.record_type else { return Ok(()) };
        self.permit_moves(name, registry)?;
        self.permit_version(name, registry)?;
        let privacy = registry.privacy(name).filter(|_| !self.is_secret());
        if self.readers
            != privacy.map(|it| it.readers_for(&self.holders, registry)).unwrap_or_default()
        {
            return Err(PrivateRefused::Readers);
        }
        if privacy.is_none() && self.has_parties() {
            return Err(PrivateRefused::Claim("holders change only in a private type"));
        }
        self.type_policy(registry).into_iter().chain(&self.needs).try_for_each(|policy| {
            if policy.looks_into_records() {
                return Err(PrivateRefused::TypePolicy(name.clone()));
            }
            let missing = policy.check_meetable_by(&self.holders, registry);
            missing.map_err(|missing| PrivateRefused::TypeHolders { name: name.clone(), missing })
        })
    }

    /// Checks what all members can see of a record's moves. Its holders check the rest.
    fn permit_moves(&self, name: &Name, registry: &Registry) -> Result<(), EditRefusal> {
        if registry.record_types.get(name).is_none_or(|found| found.moves().is_empty()) {
            let is_version =
                |consent: &RecordConsent| consent.terms > 0 && consent.parties.is_empty();
            return if self.consent.iter().all(is_version) {
                Ok(())
            } else {
                Err(EditRefusal::ConsentForm)
            };
        }
        let keeper = registry.keeper_of(name).ok_or(EditRefusal::PrivateMoves)?;
        let stays = self.holders_before().contains(keeper) && !self.leaving.contains(keeper);
        match &self.consent {
            _ if !stays || !registry.is_active(keeper) => {
                Err(EditRefusal::NoKeeper(keeper.clone()))
            }
            None if self.is_secret() => Ok(()),
            Some(RecordConsent { parties, .. }) if parties.len() <= self.holders.len() => Ok(()),
            _ => Err(EditRefusal::ConsentForm),
        }
    }

    /// The policy that a peer of each holder endorses it. [`Self::policies`] has all that it must
    /// meet.
    pub fn policy(&self) -> Policy {
        Policy::All { all: each(&self.holders, NodeRole::Peer.into()) }
    }

    /// The policies that the holders' signatures must meet, each with a name.
    pub fn policies(&self, registry: &Registry) -> Vec<(String, Policy)> {
        let peers = each(&self.endorsers(registry), NodeRole::Peer.into());
        let mut all = Vec::new();
        if !self.names_endorsers(registry) {
            all.push(("holders".into(), Policy::All { all: peers }));
        }
        if !self.joining.is_empty() {
            all.push((
                "joining holders".into(),
                Policy::All { all: each(&self.joining, Role::Submitter.into()) },
            ));
        }
        if let Some(name) = &self.record_type {
            let of_type = self.type_policy(registry).into_iter().chain(&self.needs);
            all.extend(of_type.map(|policy| (format!("record type '{name}'"), policy.clone())));
        }
        all
    }

    /// Checks that a content is what this author signed.
    pub fn check_content(
        &self,
        author: &Identity,
        content: &PrivateContent,
    ) -> Result<(), PrivateRefused> {
        check_root(&self.root, content)?;
        if content.author == *author {
            Ok(())
        } else {
            Err(PrivateRefused::ContentAuthor(content.author.clone()))
        }
    }

    /// Whether it may be the step of an old record, so that its schema can be checked only with the
    /// replaced content.
    pub(crate) fn may_be_step(&self, of: &RecordType, rules: RulesVersion) -> bool {
        rules.lets_unfit_records_step()
            && matches!(self.keyed, Some(PrivateEdit::Amend { .. }))
            && of.states().is_some()
    }

    /// Checks that the content fits the schema. That of a cancellation or a step may be of an
    /// earlier one.
    pub fn check_type(
        &self,
        content: &PrivateContent,
        registry: &Registry,
    ) -> Result<(), TypeRefused> {
        let Some(name) = &self.record_type else { return Ok(()) };
        let current = self.accepting_type(name, registry)?;
        let of = self.definition(registry).unwrap_or(current);
        if matches!(self.keyed, Some(PrivateEdit::Secret | PrivateEdit::Cancel { .. }))
            || self.may_be_step(of, registry.rules)
        {
            return Ok(());
        }
        let misfit =
            |(record, reason)| TypeRefused::SchemaMismatch { name: name.clone(), record, reason };
        of.schema.check_exactly(std::slice::from_ref(&content.record)).map_err(misfit)?;

        // No block and no audit judges a private record without a key, so this needs no version.
        if self.keyed.is_none() {
            let checked = of.schema.check_decimals(None, &content.record, None);
            checked.map_err(|reason| misfit((0, reason)))?;
        }
        Ok(())
    }
}

/// Checks that a content has this root.
pub fn check_root(root: &Hash, content: &PrivateContent) -> Result<(), PrivateRefused> {
    if content.root()? == *root { Ok(()) } else { Err(PrivateRefused::Root) }
}

/// Checks that no attachment has more than `limit` bytes, nor all of them together more than `all`.
pub fn check_attachments(
    content: &PrivateContent,
    limit: u64,
    all: u64,
) -> Result<(), PrivateRefused> {
    let bytes = content.attachments.iter().fold(0, |sum: u64, one| sum.saturating_add(one.bytes));
    if bytes > all {
        return Err(PrivateRefused::ManyAttachments { bytes, limit: all });
    }
    match content.attachments.iter().find(|one| one.bytes > limit) {
        None => Ok(()),
        Some(one) => {
            Err(PrivateRefused::LargeAttachment { name: one.name.clone(), bytes: one.bytes, limit })
        }
    }
}

fn check_rules(registry: &Registry) -> Result<(), PrivateRefused> {
    let in_force = registry.rules;
    if !in_force.has_private_records() { Err(PrivateRefused::Rules { in_force }) } else { Ok(()) }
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
    let why = if !registry.is_active(holder) {
        "is no organisation in good standing"
    } else if registry.holders(holder, NodeRole::Peer.into()) == 0 {
        "has no peer"
    } else {
        return Ok(());
    };
    Err(PrivateRefused::Holder(holder.clone(), why))
}

pub(crate) fn without(all: &[Name], others: &[Name]) -> Vec<Name> {
    all.iter().filter(|one| !others.contains(one)).cloned().collect()
}

/// A member with this role of each organisation.
pub(crate) fn each(organisations: &[Name], role: SignerRole) -> Vec<Policy> {
    organisations
        .iter()
        .map(|organisation| Policy::Leaf { organisation: organisation.clone(), role })
        .collect()
}

impl CustodyChange {
    /// A name, such as `custody.share`.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Share(_) => "custody.share",
            Self::Purge(_) => "custody.purge",
        }
    }

    /// The record's id: that of its transaction, or its `private_id` in a batch.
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

    /// The policies that its signers must meet, each with a name. Organisations that were removed
    /// need not consent, and those without a peer need not endorse. Nodes endorse a purge by
    /// themselves, so by default people of all holders must agree: nobody loses a record because of
    /// another holder.
    pub fn policies(&self, registry: &Registry) -> Vec<(String, Policy)> {
        match self {
            Self::Share(Share { with, .. }) => {
                let all = each(std::slice::from_ref(with), NodeRole::Peer.into());
                vec![("the new holder".into(), Policy::All { all })]
            }
            Self::Purge(purge) => purge.policies(registry),
        }
    }

    /// Checks it against the record that it names, if that is on the ledger. `current` are its
    /// holders now.
    pub fn check_record(
        &self,
        private: Option<&PrivateRecord>,
        current: &[Name],
        author: &Identity,
    ) -> Result<(), &'static str> {
        let private = private.ok_or("there is no such private record")?;
        let holders = if matches!(self, Self::Purge(_)) { current } else { &private.holders };
        match self {
            _ if !holders.contains(&author.organisation) => {
                Err("only organisations that the record names as holders can do this")
            }
            _ if private.is_secret() => {
                Err("it is the secret of its holders' keys, which is never shared or purged")
            }
            Self::Share(share) if private.holders.contains(&share.with) => {
                Err("the organisation holds the record already")
            }
            Self::Share(share) if share.root != private.root => Err("the record has another root"),
            Self::Purge(purge) if purge.holders != current => Err("the record has other holders"),
            _ => Ok(()),
        }
    }
}
