//! The entries of the registry in the ledger's state. [`Registry::put`] replaces an entry and
//! updates all indexes.
//!
//! | key | value |
//! |---|---|
//! | `organisation/Org01` | [`Organisation`] |
//! | `node/node0@Org01` | [`Node`] |
//! | `user/trader@Org01` | [`User`] |
//! | `policy/orderers` | [`PolicyEntry`] |
//! | `record-type/trade` | [`RecordType`] |
//! | `type-version/trade/0` | an earlier [version](super::versions) of it, which never changes and has no [`EntryKey`] |
//! | `type-version/trade/0/links` | what the adoption of rules 6 has pinned for that version |
//! | `book/bonds` | [`Book`] |
//! | `contract/settlement` | [`Contract`] |
//! | `voters/00000000000000000042` | the validators from height 42 on: a list of [`ValidatorEntry`] |
//! | `rules/version` | the version of the rules that is in force. Missing in the first version |

use std::{collections::BTreeMap, fmt, str::FromStr};

use thiserror::Error;

use super::{
    Book, Contract, MemberStatus, Node, Organisation, PolicyEntry, RecordType, Registry,
    SignerRole, User, ValidatorEntry, ValidatorEpoch, ValidatorEpochs, versions::EarlierVersions,
};
use minidlt_core::{
    codec::{self, CodecError},
    crypto::PublicKey,
    limits::{MAX_BULK_TRANSACTION_BYTES, MAX_GENESIS_BYTES},
    types::{Height, Identity, Name, RulesVersion},
    vote::ConsensusMode,
};

/// The key of an entry in the state.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum EntryKey {
    Organisation(Name),
    Node(Identity),
    User(Identity),
    Policy(Name),
    RecordType(Name),
    Book(Name),
    Contract(Name),
    /// The first height of the validator set.
    ValidatorSet(Height),
    Rules,
}

impl fmt::Display for EntryKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Organisation(name) => write!(f, "organisation/{name}"),
            Self::Node(identity) => write!(f, "node/{identity}"),
            Self::User(identity) => write!(f, "user/{identity}"),
            Self::Policy(name) => write!(f, "policy/{name}"),
            Self::RecordType(name) => write!(f, "record-type/{name}"),
            Self::Book(name) => write!(f, "book/{name}"),
            Self::Contract(name) => write!(f, "contract/{name}"),
            Self::ValidatorSet(from) => write!(f, "voters/{:020}", from.get()),
            Self::Rules => f.write_str("rules/version"),
        }
    }
}

impl EntryKey {
    /// The prefixes of keys, without the slash.
    pub const KINDS: [&str; 9] = [
        "book",
        "contract",
        "node",
        "organisation",
        "policy",
        "record-type",
        "rules",
        "user",
        "voters",
    ];

    /// The key in the state.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.to_string().into_bytes()
    }

    /// Parses a key of the state. `None` if it is not one of the registry.
    pub fn of_bytes(key: &[u8]) -> Option<Self> {
        std::str::from_utf8(key).ok()?.parse().ok()
    }

    /// Shows the value under this key as JSON for people.
    pub fn readable(&self, value: &[u8]) -> Result<serde_json::Value, CodecError> {
        match self {
            // A schema is JSON in a byte string.
            Self::RecordType(_) => {
                let found: RecordType = decode(value)?;
                serde_json::to_value(found)
                    .map_err(|error| CodecError::Shape(codec::clip(&error.to_string())))
            }
            // No entry is larger than a genesis.
            _ => codec::to_readable(value, MAX_GENESIS_BYTES),
        }
    }

    /// The collection that the entry belongs to, as in the API.
    pub fn collection(&self) -> &'static str {
        match self {
            Self::User(_) => "users",
            Self::Node(_) => "nodes",
            Self::Organisation(_) => "organisations",
            Self::Policy(_) => "policies",
            Self::RecordType(_) => "record-types",
            Self::Book(_) => "books",
            Self::Contract(_) => "contracts",
            Self::ValidatorSet(_) => "voters",
            Self::Rules => "rules",
        }
    }

    /// The key without its prefix.
    pub fn name(&self) -> String {
        self.to_string().split_once('/').map_or_else(String::new, |(_, name)| name.to_owned())
    }
}

/// Text that is not the key of an entry.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error(
    "{0:?} names no entry; write user/NAME@ORGANISATION, node/NAME@ORGANISATION, \
     organisation/NAME, policy/NAME, book/NAME, record-type/NAME or contract/NAME"
)]
pub struct InvalidEntryKey(String);

impl FromStr for EntryKey {
    type Err = InvalidEntryKey;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let key: Option<Self> = match text.split_once('/') {
            Some(("user", name)) => name.parse().ok().map(Self::User),
            Some(("node", name)) => name.parse().ok().map(Self::Node),
            Some(("organisation", name)) => name.parse().ok().map(Self::Organisation),
            Some(("policy", name)) => name.parse().ok().map(Self::Policy),
            Some(("record-type", name)) => name.parse().ok().map(Self::RecordType),
            Some(("book", name)) => name.parse().ok().map(Self::Book),
            Some(("contract", name)) => name.parse().ok().map(Self::Contract),
            Some(("voters", from)) if from.len() == 20 => {
                from.parse().ok().map(Height::new).map(Self::ValidatorSet)
            }
            Some(("rules", "version")) => Some(Self::Rules),
            _ => None,
        };
        // A number could be spelt in several ways, and each entry has one key.
        key.filter(|key| key.to_string() == text).ok_or_else(|| InvalidEntryKey(codec::clip(text)))
    }
}

/// An entry of the registry, except validator sets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Entry {
    Organisation(Organisation),
    Node(Node),
    User(User),
    Policy(Name, PolicyEntry),
    RecordType(Name, RecordType),
    Book(Name, Book),
    Contract(Name, Contract),
}

impl Entry {
    pub fn key(&self) -> EntryKey {
        match self {
            Self::Organisation(organisation) => EntryKey::Organisation(organisation.name.clone()),
            Self::Node(node) => EntryKey::Node(node.identity()),
            Self::User(user) => EntryKey::User(user.identity()),
            Self::Policy(name, _) => EntryKey::Policy(name.clone()),
            Self::RecordType(name, _) => EntryKey::RecordType(name.clone()),
            Self::Book(name, _) => EntryKey::Book(name.clone()),
            Self::Contract(name, _) => EntryKey::Contract(name.clone()),
        }
    }

    /// Returns each role of a user or node, with the member's organisation and standing.
    fn held(&self) -> Vec<(Name, SignerRole, MemberStatus)> {
        match self {
            Self::Node(node) => node
                .roles
                .iter()
                .map(|role| (node.organisation.clone(), (*role).into(), node.standing))
                .collect(),
            Self::User(user) => user
                .roles
                .iter()
                .map(|role| (user.organisation.clone(), (*role).into(), user.standing))
                .collect(),
            _ => vec![],
        }
    }

    fn key_and_owner(&self) -> Option<(PublicKey, Identity)> {
        match self {
            Self::Node(node) => Some((node.public_key, node.identity())),
            Self::User(user) => Some((user.public_key, user.identity())),
            Self::Organisation(_)
            | Self::Policy(..)
            | Self::RecordType(..)
            | Self::Book(..)
            | Self::Contract(..) => None,
        }
    }
}

impl Registry {
    /// A registry with these entries. Its active orderers are the validators from genesis on.
    pub fn new(mode: ConsensusMode, entries: impl IntoIterator<Item = Entry>) -> Self {
        let none = ValidatorEpoch::of_entries(mode, Height::GENESIS, vec![]);
        let mut registry = Self {
            mode,
            organisations: BTreeMap::new(),
            nodes: BTreeMap::new(),
            users: BTreeMap::new(),
            policies: BTreeMap::new(),
            record_types: BTreeMap::new(),
            earlier_versions: EarlierVersions::default(),
            books: BTreeMap::new(),
            contracts: BTreeMap::new(),
            validator_epochs: ValidatorEpochs::new(none),
            rules: RulesVersion::default(),
            unwritten: BTreeMap::new(),
            holders: BTreeMap::new(),
            keys: BTreeMap::new(),
            addresses: BTreeMap::new(),
        };

        for entry in entries {
            registry.put(entry);
        }

        let validators = registry.orderers().into();
        registry.validator_epochs =
            ValidatorEpochs::new(ValidatorEpoch { from: Height::GENESIS, validators });
        registry
    }

    /// Reads a registry from entries of the state, in any order. Ignores other keys of the state.
    pub fn read(
        mode: ConsensusMode,
        entries: impl IntoIterator<Item = (Vec<u8>, Vec<u8>)>,
    ) -> Result<Self, CodecError> {
        let mut members = Vec::new();
        let mut sets = BTreeMap::new();
        let mut rules = RulesVersion::default();
        let mut earlier_versions = EarlierVersions::default();

        for (key, value) in entries {
            match EntryKey::of_bytes(&key) {
                Some(EntryKey::Organisation(_)) => {
                    members.push(Entry::Organisation(decode(&value)?))
                }
                Some(EntryKey::Node(_)) => members.push(Entry::Node(decode(&value)?)),
                Some(EntryKey::User(_)) => members.push(Entry::User(decode(&value)?)),
                Some(EntryKey::Policy(name)) => members.push(Entry::Policy(name, decode(&value)?)),
                Some(EntryKey::RecordType(name)) => {
                    members.push(Entry::RecordType(name, decode(&value)?))
                }
                Some(EntryKey::Book(name)) => members.push(Entry::Book(name, decode(&value)?)),
                Some(EntryKey::Contract(name)) => {
                    members.push(Entry::Contract(name, decode(&value)?))
                }
                Some(EntryKey::ValidatorSet(from)) => {
                    sets.insert(
                        from,
                        ValidatorEpoch::of_entries(
                            mode,
                            from,
                            decode::<Vec<ValidatorEntry>>(&value)?,
                        ),
                    );
                }
                Some(EntryKey::Rules) => rules = decode(&value)?,
                None => earlier_versions.read(&key, &value)?,
            }
        }

        let mut registry = Self { rules, earlier_versions, ..Self::new(mode, members) };
        let mut sets = sets.into_values();
        if let Some(oldest) = sets.next() {
            registry.validator_epochs = ValidatorEpochs::new(oldest);
            sets.for_each(|set| {
                registry.validator_epochs.push(set);
            });
        }
        Ok(registry)
    }

    /// A copy with only organisations, nodes and validators: all that is needed to know peers.
    pub fn of_peers(&self) -> Self {
        let organisations = self.organisations.values().cloned().map(Entry::Organisation);
        let nodes = self.nodes.values().cloned().map(Entry::Node);
        Self {
            validator_epochs: self.validator_epochs.clone(),
            rules: self.rules,
            ..Self::new(self.mode, organisations.chain(nodes))
        }
    }

    /// Keeps the versions of types that the entries of a change are about to replace.
    pub fn keep_versions(&mut self, entries: &[Entry]) {
        for entry in entries {
            if let Entry::RecordType(name, next) = entry {
                self.keep_version(name, next);
            }
        }
    }

    /// Adds or replaces an entry. Returns the replaced one.
    pub fn put(&mut self, entry: Entry) -> Option<Entry> {
        let before = self.take(&entry.key());

        for held in entry.held() {
            *self.holders.entry(held).or_default() += 1;
        }
        if let Some((key, owner)) = entry.key_and_owner() {
            self.keys.insert(key, owner);
        }

        match entry {
            Entry::Organisation(organisation) => {
                self.organisations.insert(organisation.name.clone(), organisation);
            }
            Entry::Node(node) => {
                // The address of a revoked node may be used by another one.
                if node.standing != MemberStatus::Revoked && !node.address.is_empty() {
                    self.addresses.insert(node.address.clone(), node.identity());
                }
                self.nodes.insert(node.identity(), node);
            }
            Entry::User(user) => {
                self.users.insert(user.identity(), user);
            }
            Entry::Policy(name, policy) => {
                self.policies.insert(name, policy);
            }
            Entry::RecordType(name, record_type) => {
                self.record_types.insert(name, record_type);
            }
            Entry::Book(name, book) => {
                self.books.insert(name, book);
            }
            Entry::Contract(name, contract) => {
                self.contracts.insert(name, contract);
            }
        }
        before
    }

    /// Removes an entry and returns it.
    pub fn take(&mut self, key: &EntryKey) -> Option<Entry> {
        let entry = match key {
            EntryKey::Organisation(name) => {
                self.organisations.remove(name).map(Entry::Organisation)
            }
            EntryKey::Node(identity) => self.nodes.remove(identity).map(Entry::Node),
            EntryKey::User(identity) => self.users.remove(identity).map(Entry::User),
            EntryKey::Policy(name) => {
                self.policies.remove(name).map(|policy| Entry::Policy(name.clone(), policy))
            }
            EntryKey::RecordType(name) => {
                self.record_types.remove(name).map(|one| Entry::RecordType(name.clone(), one))
            }
            EntryKey::Book(name) => {
                self.books.remove(name).map(|one| Entry::Book(name.clone(), one))
            }
            EntryKey::Contract(name) => {
                self.contracts.remove(name).map(|one| Entry::Contract(name.clone(), one))
            }
            EntryKey::ValidatorSet(_) | EntryKey::Rules => None,
        }?;

        for held in entry.held() {
            if let Some(count) = self.holders.get_mut(&held) {
                *count -= 1;
                if *count == 0 {
                    self.holders.remove(&held);
                }
            }
        }
        if let Some((key, _)) = entry.key_and_owner() {
            self.keys.remove(&key);
        }
        if let Entry::Node(node) = &entry
            && self.addresses.get(&node.address) == Some(&node.identity())
        {
            self.addresses.remove(&node.address);
        }
        Some(entry)
    }

    /// The encoded value in the state. `None` if there is no such entry.
    pub fn encoded(&self, key: &EntryKey) -> Option<Vec<u8>> {
        match key {
            EntryKey::Organisation(name) => self.organisations.get(name).map(codec::encode),
            EntryKey::Node(identity) => self.nodes.get(identity).map(codec::encode),
            EntryKey::User(identity) => self.users.get(identity).map(codec::encode),
            EntryKey::Policy(name) => self.policies.get(name).map(codec::encode),
            EntryKey::RecordType(name) => self.record_types.get(name).map(codec::encode),
            EntryKey::Book(name) => self.books.get(name).map(codec::encode),
            EntryKey::Contract(name) => self.contracts.get(name).map(codec::encode),
            EntryKey::ValidatorSet(from) => self
                .validator_epochs
                .iter()
                .find(|set| set.from == *from)
                .map(|set| codec::encode(&set.entries())),
            EntryKey::Rules => self.rules.is_in_state().then(|| codec::encode(&self.rules)),
        }
    }

    /// The keys of all entries.
    pub fn keys(&self) -> impl Iterator<Item = EntryKey> {
        let organisations = self.organisations.keys().cloned().map(EntryKey::Organisation);
        let nodes = self.nodes.keys().cloned().map(EntryKey::Node);
        let users = self.users.keys().cloned().map(EntryKey::User);
        let policies = self.policies.keys().cloned().map(EntryKey::Policy);
        let record_types = self.record_types.keys().cloned().map(EntryKey::RecordType);
        let books = self.books.keys().cloned().map(EntryKey::Book);
        let contracts = self.contracts.keys().cloned().map(EntryKey::Contract);
        let validators = self.validator_epochs.iter().map(|set| EntryKey::ValidatorSet(set.from));
        let rules = self.rules.is_in_state().then_some(EntryKey::Rules);

        let members = organisations.chain(nodes).chain(users);
        members
            .chain(policies)
            .chain(record_types)
            .chain(books)
            .chain(contracts)
            .chain(validators)
            .chain(rules)
    }
}

fn decode<T: serde::de::DeserializeOwned + serde::Serialize>(
    value: &[u8],
) -> Result<T, CodecError> {
    codec::decode_canonical(value, MAX_BULK_TRANSACTION_BYTES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entry_key_round_trips_through_text() {
        let keys = [
            "user/trader@Org01",
            "node/node0@Org01",
            "organisation/Org01",
            "policy/orderers",
            "record-type/trade",
        ];
        let names = ["trader@Org01", "node0@Org01", "Org01", "orderers", "trade"];
        for ((text, name), collection) in keys.into_iter().zip(names).zip([
            "users",
            "nodes",
            "organisations",
            "policies",
            "record-types",
        ]) {
            let key: EntryKey = text.parse().unwrap();
            assert_eq!(
                (key.to_string().as_str(), key.name().as_str(), key.collection()),
                (text, name, collection)
            );
        }
        for bad in [
            "",
            "user",
            "user/",
            "user/x",
            "users/x@y",
            "policy/a/b",
            "organisation/a@b",
            "evidence/x@y",
            "voters/1",
            "/x",
        ] {
            assert!(bad.parse::<EntryKey>().is_err(), "{bad}");
        }
    }
}
