//! The registry: organisations, nodes, users, policies, record types, books, contracts and
//! validators.
//!
//! It is part of the ledger's state. Only transactions change it, it is the same on every node, and
//! all permissions come from it. A [`Registry`] holds these entries in memory, with indexes over
//! them. [`entries`] describes their form in the state.

mod book;
mod check;
mod computed;
mod computed_mark;
mod condition;
mod contract;
mod control;
mod entries;
mod explanation;
pub(crate) mod filled_fields;
pub(crate) mod key_formats;
mod key_rules;
mod members;
mod move_rules;
mod moves;
mod option_error;
mod options;
mod policy;
mod privacy;
mod record_type;
mod revocation;
mod role;
mod rules;
mod tenants;
mod terms;
mod type_checks;
mod validators;
mod versions;
pub(crate) mod wording;

use std::{collections::BTreeMap, sync::Arc};

pub use self::option_error::OptionError;
pub use self::{
    book::{Book, MAX_BOOK_DECIMALS, MAX_BOOK_DIGITS, MAX_BOOKS},
    check::{Check, CheckCache, CheckError, CompiledCheck},
    computed::ComputedField,
    condition::Condition,
    contract::{Contract, ContractStatus, Module, ProposedUpdate, module_key},
    control::Control,
    entries::{Entry, EntryKey, InvalidEntryKey},
    explanation::{Explanation, Requirement},
    key_rules::{
        DefinitionError, KeyRules, MAX_FIELD_BYTES, MAX_INDEXED_FIELDS, MAX_KEY_FIELDS,
        MAX_TYPE_LIST, States, Step,
    },
    members::{FormerKey, Hosting, MemberStatus, Node, Organisation, User},
    moves::{
        MAX_RECORD_MOVES, MAX_TYPE_MOVES, Move, Phase, organisation_of, pointer_steps,
        text_or_number,
    },
    policy::{Policy, PolicyContext, PolicyError},
    privacy::Privacy,
    record_type::{MAX_BLOCK_CHECK_COST, RecordType, Records, SCHEMA_CHECK_COST},
    revocation::{Revocations, Serial},
    role::{NodeRole, OwnRole, Role, SignerRole, UnknownRole},
    rules::{Agreement, UnfitRules},
    tenants::Tenants,
    type_checks::{
        MAX_CHECK_FUEL, MAX_CHECK_MESSAGE_BYTES, MAX_CHECKS_COMPILE_COST, MAX_TYPE_CHECKS,
    },
    validators::{
        REMEMBERED, VALIDATOR_UPDATE_DELAY, ValidatorEntry, ValidatorEpoch, ValidatorEpochs,
        epoch_at,
    },
    versions::{MAX_TYPE_VERSIONS, TYPE_VERSION_KIND, decode_version, version_key},
    wording::waits_for,
};
pub(crate) use self::{
    check::{VALUES_HIDDEN, check_message, without_values},
    moves::points_into,
    policy::party_at,
    terms::outer_field,
    type_checks::{Ambiguities, NewChecks, TypeChecks},
};
use minidlt_core::{
    crypto::PublicKey,
    types::{Height, Identity, Name, RulesVersion},
    vote::{ConsensusMode, Validator, ValidatorSet},
};
use minidlt_state::Writes;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A policy with the number of its changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PolicyEntry {
    pub policy: Policy,
    pub revision: u64,
}

/// The policies that the network itself uses.
pub mod policies {
    /// For changes of the set of orderers.
    pub const ORDERERS: &str = "orderers";
    /// For changes of the set of organisations and their CAs.
    pub const ORGANISATIONS: &str = "organisations";
    /// For changes of policies, record types and books.
    pub const POLICIES: &str = "policies";
    /// Those that every network has. If one was never set, [`super::default_policy`] applies.
    pub const ALL: [&str; 3] = [ORDERERS, ORGANISATIONS, POLICIES];
    /// For purging private records. Without it, an admin of each holder must sign.
    pub const PURGE: &str = "private.purge";
    /// For admitting hosted members without a vote. Without it, [`ORGANISATIONS`] applies.
    pub const HOSTED_MEMBERS: &str = "hosted-members";
    /// All that have an effect, apart from agreements on rules.
    pub const IN_USE: [&str; 5] = [ORDERERS, ORGANISATIONS, POLICIES, PURGE, HOSTED_MEMBERS];

    /// Whether the network asks for a policy with this name. Members may store others.
    pub fn is_used(name: &str) -> bool {
        ALL.contains(&name) || name == PURGE
    }
}

/// Requires admins of more than half of the organisations.
pub fn default_policy() -> Policy {
    Policy::Majority { majority: Role::Admin.into() }
}

/// All members, policies, record types and contracts, as of one block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Registry {
    pub mode: ConsensusMode,
    pub organisations: BTreeMap<Name, Organisation>,
    pub nodes: BTreeMap<Identity, Node>,
    pub users: BTreeMap<Identity, User>,
    pub policies: BTreeMap<Name, PolicyEntry>,
    pub record_types: BTreeMap<Name, RecordType>,
    pub(crate) earlier_versions: versions::EarlierVersions,
    pub books: BTreeMap<Name, Book>,
    pub contracts: BTreeMap<Name, Contract>,
    pub validator_epochs: ValidatorEpochs,
    /// The version of the rules that is in force.
    pub rules: RulesVersion,
    /// What a recovery has changed, as entries of the state. The next block writes them.
    pub unwritten: Writes,
    /// The number of members of an organisation with a role and status. Only entries above 0.
    holders: BTreeMap<(Name, SignerRole, MemberStatus), usize>,
    /// The owner of each public key.
    keys: BTreeMap<PublicKey, Identity>,
    addresses: BTreeMap<String, Identity>,
}

impl Registry {
    /// A user, if it is active.
    pub fn active_user(&self, identity: &Identity) -> Option<&User> {
        self.users.get(identity).filter(|user| user.standing.is_active())
    }

    /// A node, if it is active.
    pub fn active_node(&self, identity: &Identity) -> Option<&Node> {
        self.nodes.get(identity).filter(|node| node.standing.is_active())
    }

    /// A node whose messages are accepted while `height` is being decided: an active one, or one
    /// that was suspended or revoked but is still a validator of that height. Without its vote, the
    /// height might never be decided.
    pub fn accepted_node(&self, identity: &Identity, height: Height) -> Option<&Node> {
        let votes = || self.validators_at(height).get(identity).is_some();
        self.nodes.get(identity).filter(|node| node.standing.is_active() || votes())
    }

    /// The public key of an active node or user.
    pub fn key_of(&self, identity: &Identity) -> Option<PublicKey> {
        let user = || self.active_user(identity).map(|user| user.public_key);
        self.active_node(identity).map(|node| node.public_key).or_else(user)
    }

    /// Whether this organisation exists and was not removed.
    pub fn is_active(&self, organisation: &Name) -> bool {
        self.organisations
            .get(organisation)
            .is_some_and(|organisation| organisation.standing.is_active())
    }

    pub fn active_organisations(&self) -> impl Iterator<Item = &Name> {
        self.organisations.values().filter(|one| one.standing.is_active()).map(|one| &one.name)
    }

    /// Those that `majority` counts.
    pub fn voters(&self) -> impl Iterator<Item = &Name> {
        self.organisations
            .values()
            .filter(|one| one.standing.is_active() && !one.non_voting)
            .map(|one| &one.name)
    }

    /// The number of active members who sign for an organisation in this role.
    pub fn holders(&self, organisation: &Name, role: SignerRole) -> usize {
        self.count_holders(organisation, role, MemberStatus::Active)
    }

    /// The number that decides whether a policy can be met. From version 4 of the rules on, it
    /// includes suspended members: they can be resumed, and no policy may keep a stolen key in use.
    fn possible_holders(&self, organisation: &Name, role: SignerRole) -> usize {
        let suspended = self
            .rules
            .counts_suspended_members()
            .then(|| self.count_holders(organisation, role, MemberStatus::Suspended));
        self.holders(organisation, role) + suspended.unwrap_or_default()
    }

    fn count_holders(&self, organisation: &Name, role: SignerRole, status: MemberStatus) -> usize {
        self.holders
            .get(&(self.signs_for(organisation, role).clone(), role, status))
            .copied()
            .unwrap_or_default()
    }

    /// The revoked certificates of a user or node.
    pub fn revocations(&self, member: &Identity) -> Option<&Revocations> {
        let of_user = self.users.get(member).map(|user| &user.revoked_certificates);
        of_user.or_else(|| Some(&self.nodes.get(member)?.revoked_certificates))
    }

    /// Whether this member is active and has this role.
    pub fn has_role(&self, identity: &Identity, role: SignerRole) -> bool {
        match role {
            SignerRole::User(role) => {
                self.active_user(identity).is_some_and(|user| user.roles.contains(&role))
            }
            SignerRole::Node(role) => {
                self.active_node(identity).is_some_and(|node| node.roles.contains(&role))
            }
        }
    }

    /// All roles of a member. Empty if it is not active.
    pub fn roles_of(&self, identity: &Identity) -> impl Iterator<Item = SignerRole> {
        let of_user = self.active_user(identity).into_iter().flat_map(|user| &user.roles);
        let of_node = self.active_node(identity).into_iter().flat_map(|node| &node.roles);
        of_user.copied().map(SignerRole::User).chain(of_node.copied().map(SignerRole::Node))
    }

    /// `None` unless there is such a type, and it is private.
    pub fn privacy(&self, record_type: &Name) -> Option<&Privacy> {
        self.record_types.get(record_type)?.privacy()
    }

    /// The owner of a key. Keys of revoked members stay taken.
    pub fn owner_of_key(&self, key: &PublicKey) -> Option<&Identity> {
        self.keys.get(key)
    }

    pub fn node_at(&self, address: &str) -> Option<&Identity> {
        self.addresses.get(address)
    }

    /// The policy with this name. If one of [`policies::ALL`] was never set, the default.
    pub fn policy(&self, name: &str) -> Option<Policy> {
        let set = name.parse::<Name>().ok().and_then(|name| self.policies.get(&name));
        let always = policies::ALL.contains(&name);
        set.map(|entry| entry.policy.clone()).or_else(|| always.then(default_policy))
    }

    /// The validators of a height. They are certain for the next two heights; beyond that, this is
    /// the last known set.
    pub fn validators_at(&self, height: Height) -> &Arc<ValidatorSet> {
        self.validator_epochs.at(height)
    }

    /// The active orderers: the validators once all changes are in force.
    pub fn orderers(&self) -> ValidatorSet {
        let validators = self.nodes.values().filter(|node| node.votes());
        let validators =
            validators.map(|node| Validator { identity: node.identity(), key: node.public_key });
        ValidatorSet::new(self.mode, validators.collect())
    }

    /// Makes the orderers the validators from this height on, whatever was to come. Returns the
    /// keys of the entries that were added or removed.
    pub fn replace_validators(&mut self, from: Height) -> Vec<EntryKey> {
        let dropped: Vec<Height> =
            self.validator_epochs.iter().map(|set| set.from).filter(|of| *of > from).collect();
        let forgotten = self
            .validator_epochs
            .push(ValidatorEpoch { from, validators: Arc::new(self.orderers()) });
        forgotten
            .map(|set| set.from)
            .into_iter()
            .chain(dropped)
            .chain([from])
            .map(EntryKey::ValidatorSet)
            .collect()
    }

    /// Updates the validator sets after block `height`: if the orderers or their keys changed, a
    /// new set is in force after [`VALIDATOR_UPDATE_DELAY`] blocks. Returns the keys of the entries
    /// that were added or removed.
    pub fn update_validators(&mut self, height: Height) -> Vec<EntryKey> {
        let validators = self.orderers();
        if *self.validator_epochs.last().validators.as_ref() == validators {
            return vec![];
        }
        let from = Height::new(height.get().saturating_add(VALIDATOR_UPDATE_DELAY));
        let forgotten =
            self.validator_epochs.push(ValidatorEpoch { from, validators: Arc::new(validators) });
        let forgotten = forgotten.map(|set| EntryKey::ValidatorSet(set.from));
        forgotten.into_iter().chain([EntryKey::ValidatorSet(from)]).collect()
    }
}
