//! The versions of types. The model numbers them itself, and a checker compares that with the
//! ledger.

use std::collections::BTreeSet;

use super::definitions::{Definitions, RecordType};

impl Definitions {
    /// The oldest first, and the current one last.
    pub fn versions(&self, name: &str) -> impl Iterator<Item = &RecordType> + use<'_> {
        self.earlier.get(name).into_iter().flatten().chain(self.types.get(name))
    }

    /// An unknown number means the current version.
    pub fn version(&self, name: &str, number: u64) -> &RecordType {
        self.versions(name).find(|kept| kept.version >= number).unwrap_or(&self.types[name])
    }

    pub fn is_versioned(&self, name: &str) -> bool {
        let is_root = |record_type: &RecordType| {
            record_type.version > 0 || !record_type.keyed.moves.is_empty()
        };
        let roots = self.types.iter().filter(|(_, record_type)| is_root(record_type));
        let mut versioned: BTreeSet<_> = roots.map(|(root, _)| root.as_str()).collect();
        for _ in &self.types {
            let readers = versioned.clone().into_iter().flat_map(|reader| self.versions(reader));
            versioned.extend(readers.filter_map(RecordType::pinned_type));
        }
        versioned.contains(name)
    }

    /// The newest version of the linked type that the checks of this version accept.
    pub fn pinned_by(&self, reader: &RecordType) -> Option<u64> {
        reader.pinned.or(Some(self.types.get(reader.pinned_type()?)?.version))
    }

    /// Whether a step can still link a record to one of this version, which must therefore stay
    /// open for creation.
    pub fn is_awaited(&self, name: &str, version: u64) -> bool {
        let mut readers = self.types.keys().flat_map(|reader| self.versions(reader));
        readers.any(|reader| {
            reader.links_later()
                && reader.pinned_type() == Some(name)
                && self.pinned_by(reader) == Some(version)
        })
    }

    /// `before` are the definitions before the whole transaction, which gives no type more than one
    /// version.
    pub(super) fn set_type(&mut self, name: &str, mut new: RecordType, before: &Self) {
        if let Some(old) = before.types.get(name) {
            if before.is_versioned(name) && new.terms() != old.terms() {
                self.begin_version(name, before);
            }
            new.version = self.types[name].version;
        }
        self.earlier
            .get_mut(name)
            .into_iter()
            .flatten()
            .for_each(|earlier| earlier.take_settings(&new));
        self.types.insert(name.into(), new);
    }

    /// Also for all versioned types whose checks read it, directly or not.
    fn begin_version(&mut self, name: &str, before: &Self) {
        let mut due = vec![name];
        while let Some(name) = due.pop() {
            if !before.is_versioned(name) || self.types[name].version > before.types[name].version {
                continue;
            }
            let old = &before.types[name];
            let current = self.types[name].clone();
            let mut kept = RecordType { pinned: before.pinned_by(old), ..old.clone() };
            kept.take_settings(&current);
            self.earlier.entry(name.into()).or_default().push(kept);
            self.types.insert(name.into(), RecordType { version: old.version + 1, ..current });
            let readers =
                before.types.iter().filter(|(_, reader)| reader.pinned_type() == Some(name));
            due.extend(readers.map(|(reader, _)| reader.as_str()));
        }
    }
}

impl RecordType {
    /// The type that its checks read.
    pub fn read_type(&self) -> Option<&str> {
        let target = self.keyed.references.get("link")?;
        self.all_checks().any(|check| check.reads_link()).then_some(target)
    }

    /// The type whose version it pins: the one that its checks read, or that a step links.
    pub fn pinned_type(&self) -> Option<&str> {
        if self.links_later() {
            return self.keyed.references.get("link").map(String::as_str);
        }
        self.read_type()
    }

    /// Whether a step can set the link.
    pub fn links_later(&self) -> bool {
        self.steps().iter().flat_map(|step| &step.fields).any(|field| field == "link")
    }

    /// What parties agree to.
    fn terms(&self) -> Self {
        let mut terms = Self { revision: None, version: 0, ..self.clone() };
        terms.take_settings(&Self::default());
        terms.schema.order.clear();
        terms
    }

    /// Copies all that belongs to no version.
    fn take_settings(&mut self, current: &Self) {
        self.schema.title.clone_from(&current.schema.title);
        self.standing.clone_from(&current.standing);
        self.indexes.clone_from(&current.indexes);
        self.tally = current.tally;
        if let Some(privacy) = &mut self.keyed.private {
            privacy.readers =
                current.keyed.private.iter().flat_map(|current| current.readers.clone()).collect();
        }
    }
}
