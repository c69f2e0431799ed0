//! Reads records from the state, as they are or as they were.
//!
//! A store has only the current revision under a record's key, and each replaced one under its
//! number. An earlier moment is found among these, so it needs no earlier version of the tree.

use std::collections::BTreeMap;

use super::{
    entry::Entry,
    id::{RecordId, split_owner},
    revision::{Moment, Revision},
};
use crate::registry::{KeyRules, Registry};
use minidlt_core::types::Name;
use minidlt_state::{self as state, StateError, StateReader, Writes};

/// Most owners that are named if a key is ambiguous.
const OWNERS_NAMED: usize = 4;
/// Rows that are read at once to find the owners of a key. Nearly always there is one.
const OWNERS_READ: usize = 8;

/// The records at one moment.
pub struct RecordTable<'a, R: ?Sized> {
    reader: &'a R,
    moment: Moment,
    /// What the block that is being executed has written.
    pending: Option<&'a Writes>,
}

/// What a name finds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Lookup<T = Revision> {
    Found(RecordId, Box<T>),
    Missing,
    /// Some of the records that have this key.
    Ambiguous(Vec<RecordId>),
}

impl<T> Lookup<T> {
    /// Reads more of what was found.
    pub fn try_map<U, E>(
        self,
        read: impl FnOnce(&RecordId, T) -> Result<U, E>,
    ) -> Result<Lookup<U>, E> {
        Ok(match self {
            Self::Found(id, found) => {
                let found = read(&id, *found)?;
                Lookup::Found(id, found.into())
            }
            Self::Missing => Lookup::Missing,
            Self::Ambiguous(ids) => Lookup::Ambiguous(ids),
        })
    }
}

impl<'a, R: StateReader + ?Sized> RecordTable<'a, R> {
    pub fn at(reader: &'a R, moment: Moment) -> Self {
        Self { reader, moment, pending: None }
    }

    /// With these writes on top.
    pub fn with(self, pending: &'a Writes) -> Self {
        Self { pending: Some(pending), ..self }
    }

    /// The revision of a record that is current. `None` if there is no such record.
    pub fn get(&self, id: &RecordId) -> Result<Option<Revision>, StateError> {
        self.entry(id)?.map(|entry| self.whole(id, entry)).transpose()
    }

    /// The number of that revision, and whether it is a cancellation. A large one is not read.
    pub fn standing(&self, id: &RecordId) -> Result<Option<(u64, bool)>, StateError> {
        Ok(self.entry(id)?.map(|entry| (entry.revision(), entry.is_cancelled())))
    }

    pub(crate) fn entry(&self, id: &RecordId) -> Result<Option<Entry>, StateError> {
        let key = id.state_key();
        match self.written(&key) {
            Some(bytes) => decode(id, bytes).map(Some),
            None => state::value(self.reader, u64::MAX, &key)?
                .map_or(Ok(None), |bytes| self.back_from(id, &bytes)),
        }
    }

    pub(crate) fn whole(&self, id: &RecordId, entry: Entry) -> Result<Revision, StateError> {
        match entry {
            Entry::Whole(revision) => Ok(revision),
            Entry::Stub(stub) => self.replaced(id, stub.revision),
        }
    }

    fn written(&self, key: &[u8]) -> Option<&[u8]> {
        self.pending?.get(key)?.as_deref()
    }

    /// A revision that a later one has replaced.
    pub fn replaced(&self, id: &RecordId, revision: u64) -> Result<Revision, StateError> {
        let key = id.revision_key(revision);
        let found = match self.written(&key) {
            Some(bytes) => Some(decode(id, bytes)?),
            None => state::value(self.reader, u64::MAX, &key)?
                .map(|bytes| decode(id, &bytes))
                .transpose()?,
        };
        match found {
            Some(Entry::Whole(found)) => Ok(found),
            _ => Err(StateError(format!("revision {revision} of a record is missing"))),
        }
    }

    /// Goes back from the latest revision to the one that was current at this table's moment.
    fn back_from(&self, id: &RecordId, latest: &[u8]) -> Result<Option<Entry>, StateError> {
        let latest = decode(id, latest)?;
        if latest.moment() <= self.moment {
            return Ok(Some(latest));
        }
        let mut found = None;
        let mut first = 1;
        let mut too_late = latest.revision();
        while first < too_late {
            let middle = first.midpoint(too_late);
            let revision = self.replaced(id, middle)?;
            if revision.moment() <= self.moment {
                found = Some(Entry::Whole(revision));
                first = middle + 1;
            } else {
                too_late = middle;
            }
        }
        Ok(found)
    }

    /// The first records that were ever made whose keys in the state are in `from..to`: at most
    /// `limit`, each with its current revision, or `None` if it was made later.
    pub fn between(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<(RecordId, Option<Revision>)>, StateError> {
        let whole = |(id, entry): (RecordId, Option<Entry>)| {
            let revision = entry.map(|entry| self.whole(&id, entry)).transpose()?;
            Ok((id, revision))
        };
        self.rows(from, to, limit)?.into_iter().map(whole).collect()
    }

    fn rows(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<(RecordId, Option<Entry>)>, StateError> {
        let rows = state::range(self.reader, u64::MAX, from, to, limit)?;
        let row = |(key, bytes): (Vec<u8>, Option<Vec<u8>>)| {
            let id = RecordId::of_state_key(&key)
                .ok_or_else(|| StateError("a record has no proper key".into()))?;
            let revision = bytes.map_or(Ok(None), |bytes| self.back_from(&id, &bytes))?;
            Ok((id, revision))
        };
        rows.into_iter().map(row).collect()
    }

    /// Finds a record by its name. `KEY@OWNER` is that organisation's record. A key alone is the
    /// record of `own` if that has one, or else that of the only organisation that has one;
    /// cancelled ones count only if all are.
    pub fn find(
        &self,
        of_type: (&Name, &KeyRules),
        name: &str,
        own: &Name,
        registry: &Registry,
    ) -> Result<Lookup, StateError> {
        self.find_entry(of_type, name, own, registry)?.try_map(|id, entry| self.whole(id, entry))
    }

    pub(super) fn find_entry(
        &self,
        (record_type, rules): (&Name, &KeyRules),
        name: &str,
        own: &Name,
        registry: &Registry,
    ) -> Result<Lookup<Entry>, StateError> {
        let (key, owner) = split_name(name, rules, registry);
        let id = RecordId::new(record_type, rules, key.into(), owner.as_ref().unwrap_or(own));
        if let Some(found) = self.entry(&id)? {
            return Ok(Lookup::Found(id, found.into()));
        }
        if rules.common || owner.is_some() {
            return Ok(Lookup::Missing);
        }
        let mut all = self.entries_of(&RecordId { owner: None, ..id })?;
        if all.values().any(|entry| !entry.is_cancelled()) {
            all.retain(|_, entry| !entry.is_cancelled());
        }
        Ok(match all.pop_first() {
            None => Lookup::Missing,
            Some((id, only)) if all.is_empty() => Lookup::Found(id, only.into()),
            Some((id, _)) => Lookup::Ambiguous(
                [id].into_iter().chain(all.into_keys()).take(OWNERS_NAMED).collect(),
            ),
        })
    }

    /// The records of all organisations with the key of `bare`. Each organisation has at most one.
    pub fn namesakes(&self, bare: &RecordId) -> Result<BTreeMap<RecordId, Revision>, StateError> {
        self.entries_of(bare)?
            .into_iter()
            .map(|(id, entry)| Ok((id.clone(), self.whole(&id, entry)?)))
            .collect()
    }

    pub(crate) fn entries_of(
        &self,
        bare: &RecordId,
    ) -> Result<BTreeMap<RecordId, Entry>, StateError> {
        let prefix = bare.state_key();
        let mut all = BTreeMap::new();
        let mut after = None;
        loop {
            let (from, to) = bounds(&prefix, after.as_ref());
            let rows = self.rows(&from, &to, OWNERS_READ)?;
            after = rows.get(OWNERS_READ - 1).map(|(id, _)| id.clone());
            all.extend(rows.into_iter().filter_map(|(id, revision)| Some((id, revision?))));
            if after.is_none() {
                break;
            }
        }
        let pending = self.pending.into_iter().flat_map(|pending| pending.range(prefix.clone()..));
        for (key, bytes) in pending.take_while(|(key, _)| key.starts_with(&prefix)) {
            if let Some((id, bytes)) = RecordId::of_state_key(key).zip(bytes.as_ref()) {
                let revision = decode(&id, bytes)?;
                all.insert(id, revision);
            }
        }
        Ok(all)
    }
}

/// The keys with this prefix that come after a record.
fn bounds(prefix: &[u8], after: Option<&RecordId>) -> (Vec<u8>, Vec<u8>) {
    // UTF-8 never has the byte 255.
    (
        after.map_or_else(|| prefix.to_vec(), |after| [after.state_key(), vec![0]].concat()),
        [prefix, &[u8::MAX]].concat(),
    )
}

/// Divides a name into key and owner. A key may have an `@` of its own, so only an organisation's
/// name counts as owner.
pub fn split_name<'a>(
    name: &'a str,
    rules: &KeyRules,
    registry: &Registry,
) -> (&'a str, Option<Name>) {
    match split_owner(name) {
        Some((key, owner)) if !rules.common && registry.organisations.contains_key(&owner) => {
            (key, Some(owner))
        }
        _ => (name, None),
    }
}

fn decode(id: &RecordId, bytes: &[u8]) -> Result<Entry, StateError> {
    Entry::decode(bytes)
        .map_err(|error| StateError(format!("a record of type {}: {error}", id.record_type)))
}
