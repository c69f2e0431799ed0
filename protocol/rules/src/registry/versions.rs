//! The versions of record types. A record lives under the version that its parties signed, so none
//! is ever dropped.
//!
//! A version's number is its `terms`. It also fixes the versions of the types that its checks read:
//! when one of those changes, its readers get a new version, too. From version 6 of the rules on,
//! the same holds for the targets of its later links.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, OnceLock},
};

use serde::{Deserialize, Serialize};

use super::{Check, ComputedField, KeyRules, Policy, RecordType, Registry, pointer_steps};
use minidlt_core::{
    codec::{self, CodecError},
    limits::MAX_BULK_TRANSACTION_BYTES,
    types::{Name, RulesVersion},
};
use minidlt_state::StateRow;

/// The keys of earlier versions in the state are `type-version/NAME/NUMBER`.
pub const TYPE_VERSION_KIND: &str = "type-version";
/// What follows such a key in the row with the version's [adopted links](EarlierVersions).
const LINKS_SUFFIX: &str = "/links";
/// Limit: most earlier versions of all record types. After that, other rules need a type with
/// another name.
pub const MAX_TYPE_VERSIONS: usize = 4_096;

/// The earlier versions of all types. Clones share them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct EarlierVersions {
    definitions: Arc<BTreeMap<VersionId, Arc<EarlierVersion>>>,
    /// The later links that the adoption of rules 6 has pinned. A stored version never changes, so
    /// they have rows of their own.
    adopted_links: Arc<BTreeMap<VersionId, Pins>>,
}

/// A type, and the number of one of its versions.
type VersionId = (Name, u64);
/// Types, each with the version that it had.
type Pins = BTreeMap<Name, u64>;

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct EarlierVersion {
    /// The type's last entry with this number. It is compiled only when a record needs it.
    #[serde(with = "serde_bytes")]
    definition: Vec<u8>,
    /// The books that it moves.
    books: BTreeSet<Name>,
    /// The types whose records it reads.
    reads: Pins,
    /// The types in `reads` to which a step can link a record.
    later_links: BTreeSet<Name>,
    #[serde(skip)]
    compiled: OnceLock<Option<RecordType>>,
    #[serde(skip)]
    outline: OnceLock<Option<Outline>>,
}

/// A definition without the schema, which would have to be compiled.
#[derive(Debug, Deserialize)]
struct Outline {
    keyed: KeyRules,
    #[serde(default)]
    checks: Vec<Check>,
}

impl PartialEq for EarlierVersion {
    fn eq(&self, other: &Self) -> bool {
        self.definition == other.definition && self.reads == other.reads
    }
}

impl Eq for EarlierVersion {}

impl EarlierVersion {
    fn of(record_type: &RecordType, registry: &Registry) -> Self {
        let with_version = |(_, target): (_, &Name)| {
            Some((target.clone(), registry.record_types.get(target)?.terms))
        };
        Self {
            definition: codec::encode(record_type),
            books: record_type.moves().iter().map(|one| one.book.clone()).collect(),
            reads: record_type.pinned_references(registry.rules).filter_map(with_version).collect(),
            later_links: record_type.later_links(registry.rules).cloned().collect(),
            compiled: OnceLock::new(),
            outline: OnceLock::new(),
        }
    }

    fn key_rules(&self) -> Option<&KeyRules> {
        self.outline().map(|outline| &outline.keyed)
    }

    fn outline(&self) -> Option<&Outline> {
        self.outline
            .get_or_init(|| codec::decode(&self.definition, MAX_BULK_TRANSACTION_BYTES).ok())
            .as_ref()
    }

    fn record_type(&self) -> Option<&RecordType> {
        self.compiled
            .get_or_init(|| codec::decode(&self.definition, MAX_BULK_TRANSACTION_BYTES).ok())
            .as_ref()
    }
}

impl EarlierVersions {
    /// Adds an entry of the state, if it is a version.
    pub(super) fn read(&mut self, key: &[u8], value: &[u8]) -> Result<(), CodecError> {
        if let Some(id) = parse_key(key) {
            let version: EarlierVersion =
                codec::decode_canonical(value, MAX_BULK_TRANSACTION_BYTES)?;
            Arc::make_mut(&mut self.definitions).insert(id, version.into());
        } else if let Some(id) = key.strip_suffix(LINKS_SUFFIX.as_bytes()).and_then(parse_key) {
            let pins = codec::decode_canonical(value, MAX_BULK_TRANSACTION_BYTES)?;
            Arc::make_mut(&mut self.adopted_links).insert(id, pins);
        }
        Ok(())
    }

    pub fn count(&self) -> usize {
        self.definitions.len()
    }

    fn pins_any_version_of(&self, target: &Name) -> bool {
        self.definitions.values().any(|earlier| earlier.reads.contains_key(target))
            || self.adopted_links.values().any(|pins| pins.contains_key(target))
    }

    /// Returns the types that have an earlier version with a later link to `target`, each with the
    /// version of `target` that this pins.
    fn later_links_to<'a>(&'a self, target: &Name) -> Vec<(&'a Name, u64)> {
        let mut links = Vec::new();
        for ((reader, _), earlier) in self.definitions.iter() {
            if earlier.later_links.contains(target)
                && let Some(pinned) = earlier.reads.get(target)
            {
                links.push((reader, *pinned));
            }
        }

        for ((reader, _), pins) in self.adopted_links.iter() {
            if let Some(pinned) = pins.get(target) {
                links.push((reader, *pinned));
            }
        }
        links
    }

    /// Returns the earlier versions of a type, from the number `first` on.
    fn since(
        &self,
        name: &Name,
        first: u64,
    ) -> impl Iterator<Item = (u64, &EarlierVersion)> + use<'_> {
        let range = self.definitions.range((name.clone(), first)..=(name.clone(), u64::MAX));
        range.map(|((_, number), version)| (*number, &**version))
    }
}

/// The key of an earlier version in the state.
pub fn version_key(name: &Name, number: u64) -> String {
    format!("{TYPE_VERSION_KIND}/{name}/{number}")
}

/// The definition in the value under a [`version_key`].
pub fn decode_version(value: &[u8]) -> Result<RecordType, CodecError> {
    let version: EarlierVersion = codec::decode(value, MAX_BULK_TRANSACTION_BYTES)?;
    codec::decode(&version.definition, MAX_BULK_TRANSACTION_BYTES)
}

fn parse_key(key: &[u8]) -> Option<VersionId> {
    let rest = std::str::from_utf8(key).ok()?.strip_prefix(TYPE_VERSION_KIND)?.strip_prefix('/')?;
    let (name, number) = rest.split_once('/')?;
    Some((name.parse().ok()?, number.parse().ok()?))
}

impl Registry {
    /// The definition that judges a record with these `terms`. Rules 4 kept none, so their numbers
    /// mean the first one.
    pub fn type_version(&self, name: &Name, terms: u64) -> Option<&RecordType> {
        let current = self.record_types.get(name).filter(|current| terms <= current.terms)?;
        if terms == current.terms {
            return Some(current);
        }
        self.earlier_versions
            .since(name, terms)
            .next()
            .map_or(Some(current), |(_, earlier)| earlier.record_type())
    }

    /// The numbers of a type's versions, in order. The last is the current one.
    pub fn type_versions(&self, name: &Name) -> impl Iterator<Item = u64> + use<'_> {
        let earlier = self.earlier_versions.since(name, 0).map(|(number, _)| number);
        earlier.chain(self.record_types.get(name).map(|current| current.terms))
    }

    /// Returns the number and the key rules of each version of a type, in order. The last is the
    /// current one.
    pub fn rules_by_version(
        &self,
        name: &Name,
    ) -> impl Iterator<Item = (u64, &KeyRules)> + use<'_> {
        let earlier = self
            .earlier_versions
            .since(name, 0)
            .map(|(number, earlier)| (number, earlier.key_rules()));
        let current =
            self.record_types.get(name).map(|current| (current.terms, current.keyed.as_ref()));
        earlier.chain(current).filter_map(|(number, rules)| Some((number, rules?)))
    }

    /// The fields that are references in any version of a type, each with its target.
    pub fn references_of(&self, name: &Name) -> BTreeSet<(&String, &Name)> {
        self.rules_by_version(name).flat_map(|(_, rules)| &rules.references).collect()
    }

    /// The fields that any version of a type computes.
    pub fn computed_fields(&self, name: &Name) -> BTreeSet<String> {
        let earlier = self
            .earlier_versions
            .since(name, 0)
            .filter_map(|(_, earlier)| Some(&earlier.outline()?.checks));
        let all = earlier.chain(self.record_types.get(name).map(|current| &current.checks));
        all.flat_map(|checks| ComputedField::all(checks)).map(|field| field.name.into()).collect()
    }

    /// Returns the top-level fields that the checks or the policy for creation read, in any version
    /// of a type with moves. `*` stands for all fields.
    pub fn checked_fields(&self, name: &Name) -> BTreeSet<String> {
        let mut fields = BTreeSet::new();
        for (number, rules) in self.rules_by_version(name) {
            if rules.moves.is_empty() {
                continue;
            }
            let Some(version) = self.type_version(name, number) else { continue };

            for check in version.compiled_checks().unwrap_or_default() {
                let uses = check.rule.uses();
                fields.extend(uses.fields.iter().cloned());
                if uses.all_fields {
                    fields.insert("*".into());
                }
            }
            for pointer in version.policy.iter().flat_map(Policy::pointers) {
                fields.extend(pointer_steps(pointer).next().map(String::from));
            }
        }
        fields
    }

    /// Whether a type's records keep their version. Changes of any other type apply to its existing
    /// records, too.
    pub fn is_versioned(&self, name: &Name) -> bool {
        let binds = |name: &Name| {
            self.record_types
                .get(name)
                .is_some_and(|found| !found.moves().is_empty() || found.terms > 0)
                || self.earlier_versions.pins_any_version_of(name)
        };
        self.rules.has_type_versions()
            && (binds(name) || self.dependent_types(name).into_iter().any(binds))
    }

    /// The other types whose checks or later links read this one, directly or through further types.
    pub fn dependent_types(&self, name: &Name) -> BTreeSet<&Name> {
        let mut found = BTreeSet::new();
        let mut open = vec![name];
        while let Some(read) = open.pop() {
            for (reader, definition) in
                self.record_types.iter().filter(|(reader, _)| *reader != name)
            {
                let mut targets = definition.pinned_references(self.rules);
                if targets.any(|(_, target)| target == read) && found.insert(reader) {
                    open.push(reader);
                }
            }
        }
        found
    }

    /// The newest version of `target` that the checks of a version of `reader` accept.
    pub fn pinned_version(&self, reader: &Name, terms: u64, target: &Name) -> Option<u64> {
        let Some((_, earlier)) = self.earlier_versions.since(reader, terms).next() else {
            return self.record_types.get(target).map(|current| current.terms);
        };
        earlier.reads.get(target).copied().or_else(|| self.adopted_pin(reader, terms, target))
    }

    /// The version of `target` that the adoption of rules 6 has pinned for the later links that no
    /// check reads. A check may pin an older one, through another reference.
    pub fn adopted_pin(&self, reader: &Name, terms: u64, target: &Name) -> Option<u64> {
        let (number, _) = self.earlier_versions.since(reader, terms).next()?;
        let adopted = self.earlier_versions.adopted_links.get(&(reader.clone(), number))?;
        adopted.get(target).copied()
    }

    /// Whether a new record may have this version: the current one, or one to which a step may
    /// still have to link.
    pub fn is_open_version(&self, name: &Name, terms: u64) -> bool {
        if self.record_types.get(name).is_some_and(|current| current.terms == terms) {
            return true;
        }
        self.earlier_versions.later_links_to(name).iter().any(|(_, pinned)| *pinned == terms)
    }

    /// A type whose records, under any of its versions, may still have to link a new record of this
    /// one.
    pub fn awaiting_type(&self, name: &Name) -> Option<&Name> {
        let mut readers = Vec::new();
        for (reader, current) in &self.record_types {
            if current.later_links(self.rules).any(|target| target == name) {
                readers.push(reader);
            }
        }

        let earlier = self.earlier_versions.later_links_to(name);
        readers.extend(earlier.into_iter().map(|(reader, _)| reader));
        readers.into_iter().find(|reader| self.is_versioned(reader))
    }

    /// Puts newer rules in force. With rules 6, the later links of earlier versions pin the versions
    /// that their targets have now.
    pub fn adopt(&mut self, rules: RulesVersion) {
        let pins_links = !self.rules.pins_later_links() && rules.pins_later_links();
        self.rules = rules;
        if !pins_links {
            return;
        }

        let mut adopted_links = BTreeMap::<VersionId, Pins>::new();
        for (id, earlier) in self.earlier_versions.definitions.iter() {
            let Some(key_rules) = earlier.key_rules() else { continue };
            for (_, target) in key_rules.agreed_links(rules) {
                if earlier.later_links.contains(target) {
                    continue;
                }
                let Some(current) = self.record_types.get(target) else { continue };
                adopted_links.entry(id.clone()).or_default().insert(target.clone(), current.terms);
            }
        }
        self.earlier_versions.adopted_links = adopted_links.into();
    }

    /// The books that a revision with these `terms` may change. An upgrade also takes back an
    /// earlier version's moves.
    pub fn books_moved_by(&self, name: &Name, terms: u64) -> BTreeSet<&Name> {
        let mut books = BTreeSet::new();
        for (number, earlier) in self.earlier_versions.since(name, 0) {
            books.extend(&earlier.books);
            if number >= terms {
                return books;
            }
        }
        books.extend(
            self.record_types
                .get(name)
                .into_iter()
                .flat_map(RecordType::moves)
                .map(|one| &one.book),
        );
        books
    }

    /// Keeps a type's current version if `next` is another one.
    pub(super) fn keep_version(&mut self, name: &Name, next: &RecordType) {
        let replaced = self.record_types.get(name).filter(|current| current.terms < next.terms);
        if let Some(replaced) = replaced.filter(|_| self.rules.has_type_versions()) {
            let id = (name.clone(), replaced.terms);
            let version = EarlierVersion::of(replaced, self);
            Arc::make_mut(&mut self.earlier_versions.definitions).insert(id, version.into());
        }
    }

    /// The earlier versions as entries of the state, without those that `known` has.
    pub fn version_rows(&self, known: Option<&Self>) -> Vec<StateRow> {
        let known = known.map(|known| known.earlier_versions.clone()).unwrap_or_default();

        let mut rows = Vec::new();
        for (id @ (name, number), version) in self.earlier_versions.definitions.iter() {
            if !known.definitions.contains_key(id) {
                rows.push((version_key(name, *number).into(), Some(codec::encode(&**version))));
            }
        }

        for (id @ (name, number), pins) in self.earlier_versions.adopted_links.iter() {
            if !known.adopted_links.contains_key(id) {
                let key = version_key(name, *number) + LINKS_SUFFIX;
                rows.push((key.into(), Some(codec::encode(pins))));
            }
        }
        rows
    }
}
