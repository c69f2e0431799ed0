//! The state's entries for private records with a key. Each revision has one entry, which never
//! changes, and the last entry is the current revision. So reading an earlier moment needs no
//! earlier version of the tree.
//!
//! A record is identified by its *scope*, which is its type and first holders, and by its *tag*: a
//! hash of its key, keyed with the scope's *secret*. *Terms* are the number of a type's version.

use std::{collections::BTreeSet, sync::OnceLock};

use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::scope::RevisionKeys;
pub use super::scope::{MAX_SCOPES, Scope};
use crate::{
    edits::Origin,
    keyed::{EditRefusal, Moment, RecordConsent, VersionRefusal, terms_of},
    private::{
        ContentId, CustodyChange, PrivateEdit, PrivateRecord, PrivateRefused, Purge, Purges,
        private_id,
    },
    registry::Registry,
};
use minidlt_core::{
    codec,
    limits::MAX_TRANSACTION_BYTES,
    types::{Hash, Height, Identity, Name, Timestamp},
};
use minidlt_state::{self as state, StateError, StateReader, StateRow, Writes};

/// Where a search begins. From here, a record with one or two revisions takes two reads.
const USUAL_LAST: u64 = 2;

pub(super) const NOT_CURRENT: &str = "a record with moves is purged by naming its current revision";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Standing {
    Active,
    Cancelled,
    /// The entry records a purge, and has no content.
    Purged,
}

/// One revision of a private record, its purge, or a secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TagEntry {
    /// The first is 1.
    pub revision: u64,
    /// The organisation that created the record.
    pub owner: Name,
    pub standing: Standing,
    pub root: Hash,
    pub author: Identity,
    pub transaction: Hash,
    pub height: Height,
    /// The time of its block.
    pub created: Timestamp,
    /// The holders after this revision. Empty if they are the record's first holders.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub holders: Vec<Name>,
    /// The readers of this revision.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub readers: Vec<Name>,
    /// Its position among the private records of a batch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index: Option<u16>,
    /// Set only if the record's type has moves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consent: Option<RecordConsent>,
}

impl TagEntry {
    fn after(before: Option<Self>, standing: Standing, root: Hash, origin: &Origin<'_>) -> Self {
        let Origin { author, transaction, block: Moment { created, height }, .. } = *origin;
        let (revision, owner, holders) = before.map_or_else(
            || (1, author.organisation.clone(), vec![]),
            |it| (it.revision + 1, it.owner, it.holders),
        );
        Self {
            revision,
            owner,
            standing,
            root,
            author: author.clone(),
            transaction,
            height,
            created,
            holders,
            readers: vec![],
            index: None,
            consent: None,
        }
    }

    fn decode(bytes: &[u8]) -> Result<Self, StateError> {
        codec::decode(bytes, MAX_TRANSACTION_BYTES)
            .map_err(|error| StateError(format!("a private record: {error}")))
    }

    pub fn content(&self) -> ContentId {
        ContentId { record: private_id(&self.transaction, self.index), root: self.root }
    }

    /// The holders after this revision.
    pub fn holders_in<'a>(&'a self, scope: &'a Scope) -> &'a [Name] {
        if self.holders.is_empty() { &scope.holders } else { &self.holders }
    }

    pub fn moment(&self) -> Moment {
        Moment { created: self.created, height: self.height }
    }
}

/// The entries at one moment.
pub struct TagTable<'a, R: ?Sized> {
    reader: &'a R,
    moment: Moment,
    /// What the block that is being executed has written.
    pending: Option<&'a Writes>,
    /// The version of the state in which the signers of purges are read.
    version: u64,
    /// When the network adopted version 5 of the rules. Each row of a batch asks for it.
    pub(super) adoption: OnceLock<Option<Moment>>,
}

impl<'a, R: StateReader + ?Sized> TagTable<'a, R> {
    pub fn at(reader: &'a R, moment: Moment) -> Self {
        Self { reader, moment, pending: None, version: u64::MAX, adoption: OnceLock::new() }
    }

    /// Makes the table ignore signers of purges that were noted after this version of the state.
    pub fn in_version(self, version: u64) -> Self {
        Self { version, ..self }
    }

    /// Makes the table read these pending writes on top of the state.
    pub fn with(self, pending: &'a Writes) -> Self {
        Self { pending: Some(pending), adoption: OnceLock::new(), ..self }
    }

    /// Returns one revision of the record with this tag. Without a tag, revision 1 is the entry of
    /// the scope's secret.
    pub fn get(
        &self,
        scope: &Scope,
        tag: Option<&Hash>,
        revision: u64,
    ) -> Result<Option<TagEntry>, StateError> {
        self.entry(&scope.state_key(tag, revision))
    }

    fn entry(&self, key: &[u8]) -> Result<Option<TagEntry>, StateError> {
        let entry = self.value(key)?.as_deref().map(TagEntry::decode).transpose()?;
        let is_pending = || self.pending.is_some_and(|pending| pending.contains_key(key));
        Ok(entry.filter(|entry| entry.moment() <= self.moment || is_pending()))
    }

    /// Reads the latest value of a key, regardless of the table's moment.
    fn value(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        match self.pending.and_then(|pending| pending.get(key)) {
            Some(written) => Ok(written.clone()),
            None => state::value(self.reader, u64::MAX, key),
        }
    }

    /// Reads the value of a key that is written only once, regardless of the table's moment.
    pub(super) fn permanent<T: DeserializeOwned>(
        &self,
        key: &[u8],
    ) -> Result<Option<T>, StateError> {
        let decoded = self.value(key)?.map(|bytes| codec::decode(&bytes, bytes.len())).transpose();
        decoded.map_err(|error| StateError(format!("{}: {error}", key.escape_ascii())))
    }

    /// The last entry of the record with this tag.
    pub fn last(&self, scope: &Scope, tag: Option<&Hash>) -> Result<Option<TagEntry>, StateError> {
        self.last_near(scope, tag, USUAL_LAST)
    }

    /// Returns the last entry of the record with this tag. This takes only two reads if the entry's
    /// revision is `expected`.
    pub fn last_near(
        &self,
        scope: &Scope,
        tag: Option<&Hash>,
        expected: u64,
    ) -> Result<Option<TagEntry>, StateError> {
        self.last_of(&scope.keys(tag), expected)
    }

    fn last_of(&self, keys: &RevisionKeys, expected: u64) -> Result<Option<TagEntry>, StateError> {
        let newest = find_last(expected, |revision| self.value(&keys.of(revision)))?;
        match newest.as_deref().map(TagEntry::decode).transpose()? {
            // Only a search at an earlier moment must decode each entry that it visits.
            Some(newest) if newest.moment() > self.moment => {
                find_last(expected, |revision| self.entry(&keys.of(revision)))
            }
            newest => Ok(newest),
        }
    }

    /// Returns the current holders of the record that `private` is a revision of.
    pub fn holders_of(&self, private: &PrivateRecord) -> Result<Vec<Name>, StateError> {
        let Some((scope, keyed)) = Scope::of(private).zip(private.keyed) else {
            return Ok(private.holders.clone());
        };
        Ok(self
            .last(&scope, keyed.tag())?
            .map_or_else(|| private.holders.clone(), |it| it.holders_in(&scope).to_vec()))
    }

    /// Returns the holders against whom a change is [checked](CustodyChange::check_record),
    /// normally the current ones. Once these have purged the record, any holders of the named
    /// revision can purge it, too.
    pub fn holders_for(
        &self,
        change: &CustodyChange,
        private: &PrivateRecord,
    ) -> Result<Vec<Name>, StateError> {
        if let CustodyChange::Purge(purge) = change
            && purge.holders.iter().all(|holder| private.holders.contains(holder))
            && self.partial_purges_of(private)?.is_some()
        {
            return Ok(purge.holders.clone());
        }
        self.holders_of(private)
    }

    /// Returns the purges of a record, if former holders may have kept revisions. The table's
    /// moment is ignored.
    pub fn partial_purges(&self, subject: &Hash) -> Result<Option<Purges>, StateError> {
        let key = Purges::state_key(subject);
        let value = match self.pending.and_then(|pending| pending.get(&key)) {
            Some(written) => written.clone(),
            None => state::value(self.reader, self.version, &key)?,
        };
        value.as_deref().map(Purges::decode).transpose()
    }

    /// Returns the [partial purges](Self::partial_purges) of the record that `private` is a
    /// revision of.
    pub fn partial_purges_of(&self, private: &PrivateRecord) -> Result<Option<Purges>, StateError> {
        Scope::record_of(private).map_or(Ok(None), |subject| self.partial_purges(&subject))
    }

    /// The purges of the record with this tag.
    pub fn purges(&self, scope: &Scope, tag: &Hash) -> Result<Purges, StateError> {
        if self.last(scope, Some(tag))?.is_none_or(|last| last.standing != Standing::Purged) {
            return Ok(Purges::default());
        }
        Ok(self.partial_purges(&scope.record(tag))?.unwrap_or_else(Purges::complete))
    }

    /// The row that notes who has signed a purge. Only an amended record of a private type can have
    /// former holders.
    pub fn note_signers(
        &self,
        purge: &Purge,
        private: &PrivateRecord,
        registry: &Registry,
    ) -> Result<Option<StateRow>, StateError> {
        let tag = private.keyed.as_ref().and_then(PrivateEdit::tag);
        let Some((scope, tag)) = Scope::of(private).zip(tag) else { return Ok(None) };
        if registry.privacy(&scope.record_type).is_none()
            || self.get(&scope, Some(tag), 2)?.is_none()
        {
            return Ok(None);
        }

        let mut purges = self.purges(&scope, tag)?;
        purges.add(purge, registry);
        Ok((purges != Purges::complete()).then(|| purges.row(&scope.record(tag))))
    }

    /// One revision with all its holders, including those that join or leave with it. `None` after
    /// the last.
    pub fn with_holders(
        &self,
        scope: &Scope,
        tag: &Hash,
        revision: u64,
    ) -> Result<Option<(TagEntry, Vec<Name>)>, StateError> {
        let entry = self
            .get(scope, Some(tag), revision)?
            .filter(|entry| entry.standing != Standing::Purged);
        let Some(entry) = entry else { return Ok(None) };

        let before = self.get(scope, Some(tag), revision - 1)?;
        let holders: BTreeSet<_> =
            before.iter().chain([&entry]).flat_map(|entry| entry.holders_in(scope)).collect();
        let holders = holders.into_iter().cloned().collect();
        Ok(Some((entry, holders)))
    }

    /// Iterates over the revisions from `first` on, each with all its holders, including those that
    /// join or leave with it.
    pub fn revisions_from(
        &self,
        scope: &Scope,
        tag: &Hash,
        first: u64,
    ) -> impl Iterator<Item = Result<(TagEntry, Vec<Name>), StateError>> {
        (first..=u64::MAX)
            .map_while(move |revision| self.with_holders(scope, tag, revision).transpose())
    }

    /// Returns the row that a private record writes, or why it fails. A record without a key writes
    /// no row.
    pub fn execute(
        &self,
        (private, index): (&PrivateRecord, Option<u16>),
        origin: &Origin<'_>,
    ) -> Result<Result<Option<StateRow>, PrivateRefused>, StateError> {
        let Some((scope, keyed)) = Scope::of(private).zip(private.keyed) else {
            return Ok(Ok(None));
        };
        let keys = scope.keys(keyed.tag());
        let last = self.last_of(&keys, keyed.replaces().unwrap_or(1))?;

        let conflict = match (&last, keyed.replaces()) {
            (Some(_), _) if keyed == PrivateEdit::Secret => {
                return Ok(Err(PrivateRefused::SecretTaken));
            }
            (None, None) => None,
            (None, Some(_)) => Some(EditRefusal::Missing),
            (Some(last), _) if last.standing == Standing::Purged => Some(EditRefusal::Purged),
            (Some(last), _) if last.standing == Standing::Cancelled => Some(EditRefusal::Cancelled),
            (Some(last), None) => Some(EditRefusal::Taken(last.revision)),
            (Some(last), Some(named)) if named != last.revision => {
                Some(EditRefusal::Stale { named, found: last.revision })
            }
            (Some(last), Some(_)) if last.holders_in(&scope) != private.holders_before() => {
                Some(EditRefusal::OtherHolders)
            }
            (Some(last), Some(_)) => version_conflict(private, last, origin.registry),
        };
        if let Some(conflict) = conflict {
            return Ok(Err(conflict.into()));
        }

        if !self.allows_absence(private, &scope, last.as_ref(), origin)? {
            return Ok(Err(EditRefusal::from(VersionRefusal::HolderAbsent).into()));
        }

        let standing = if matches!(keyed, PrivateEdit::Cancel { .. }) {
            Standing::Cancelled
        } else {
            Standing::Active
        };
        let holders = Some(private.holders_after())
            .filter(|after| *after != scope.holders)
            .unwrap_or_default();
        let readers = private.readers.clone();
        let consent = private.consent.clone();
        let entry = TagEntry {
            holders,
            readers,
            index,
            consent,
            ..TagEntry::after(last, standing, private.root, origin)
        };
        Ok(Ok(Some(write(&keys, &entry))))
    }

    /// Returns the row that the purge of the private record `id` writes, or why it fails. There is
    /// no row if the record has no key, or is already purged.
    pub fn purge(
        &self,
        (id, private): (&Hash, &PrivateRecord),
        origin: &Origin<'_>,
    ) -> Result<Result<Option<StateRow>, &'static str>, StateError> {
        let Some((scope, keyed)) = Scope::of(private).zip(private.keyed) else {
            return Ok(Ok(None));
        };

        // A transaction that lost a race has the same tag as the winner, so the ids are compared.
        if self
            .get(&scope, keyed.tag(), keyed.revision())?
            .is_none_or(|entry| entry.content().record != *id)
        {
            return Ok(Err("that transaction failed, so it is no private record"));
        }

        let last = self.last(&scope, keyed.tag())?.filter(|last| last.standing != Standing::Purged);
        // The holders have checked only that the named revision reserves nothing, so it must be the
        // current one.
        if private.keeper(origin.registry).is_some()
            && last.as_ref().is_some_and(|last| last.revision != keyed.revision())
        {
            return Ok(Err(NOT_CURRENT));
        }

        let end =
            last.map(|last| TagEntry::after(Some(last), Standing::Purged, Hash::ZERO, origin));
        Ok(Ok(end.map(|end| write(&scope.keys(keyed.tag()), &end))))
    }

    /// Returns the ids of all revisions of the record that `private` belongs to. Empty if it has no
    /// key.
    pub fn revisions_of(&self, private: &PrivateRecord) -> Result<Vec<Hash>, StateError> {
        let Some((scope, keyed)) = Scope::of(private).zip(private.keyed) else { return Ok(vec![]) };
        let mut all = Vec::new();
        while let Some(entry) = self.get(&scope, keyed.tag(), all.len() as u64 + 1)?
            && entry.standing != Standing::Purged
        {
            all.push(entry.content().record);
        }
        Ok(all)
    }
}

/// Refuses a revision that names neither its record's version of the type nor the current version.
fn version_conflict(
    private: &PrivateRecord,
    last: &TagEntry,
    registry: &Registry,
) -> Option<EditRefusal> {
    let name = private.record_type.as_ref()?;
    let named = private.terms();
    let found = registry.record_types.get(name).filter(|current| current.terms != named)?.terms;
    let own =
        registry.type_versions(name).find(|number| *number >= terms_of(last.consent.as_ref()))?;
    (named != own).then_some(EditRefusal::StaleTerms { named, found })
}

fn write(keys: &RevisionKeys, entry: &TagEntry) -> StateRow {
    (keys.of(entry.revision), Some(codec::encode(entry)))
}

/// Finds the last item of a sequence that is numbered from 1 without gaps, starting at `expected`.
/// The steps double until they overshoot, and then halve.
fn find_last<T>(
    expected: u64,
    read: impl Fn(u64) -> Result<Option<T>, StateError>,
) -> Result<Option<T>, StateError> {
    let start = expected.max(1);
    let mut last = None;
    let mut highest_found = 0;
    let mut lowest_absent = None;
    let mut next = start;

    while next > highest_found {
        match read(next)? {
            Some(item) => {
                last = Some(item);
                highest_found = next;
            }
            // An author chooses the expected number, and halving a huge one would take 64 reads.
            None if next == start && start > 1 => return find_last(1, read),
            None => lowest_absent = Some(next),
        }

        next = match lowest_absent {
            Some(absent) => u64::midpoint(highest_found, absent),
            None => next.saturating_add((next - start).max(1)),
        };
    }
    Ok(last)
}
