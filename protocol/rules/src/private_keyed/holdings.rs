//! The private records that one organisation has: where they are in the state, and their revisions.

use std::{cell::RefCell, collections::BTreeMap};

pub use super::contents::{Contents, HoldingsError, Location};
use super::{
    secret::TagSecret,
    table::{Scope, Standing, TagEntry, TagTable},
};
use crate::{
    keyed::{EditRefusal, Lookup, Moment, RecordId, keyed_type, split_name},
    private::{PrivateRefused, Purges, without},
    registry::Registry,
};
use minidlt_core::{
    private::PrivateContent,
    types::{Hash, Name},
};
use minidlt_state::{StateError, StateReader};

/// Limit: revisions of a private record that are read for its links and documents, or for a join.
pub const MAX_LOOKBACK: u64 = 1_000;

/// A private record, without its contents.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HeldRecord {
    pub id: RecordId,
    pub scope: Scope,
    pub tag: Hash,
    /// The ledger's last entry at the moment that was asked for.
    pub last: TagEntry,
}

impl HeldRecord {
    /// Those after its last entry.
    pub fn holders(&self) -> &[Name] {
        self.last.holders_in(&self.scope)
    }
}

/// Why a transaction is checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Occasion {
    Endorsement,
    /// By its keeper.
    Decision,
    /// After its commit, by a holder or a reader. Only what must have failed at the keeper fails.
    Audit,
}

/// The private records of the organisation `own`. Keep it for a whole request: it reads each secret
/// once.
pub struct Holdings<'a, R: ?Sized> {
    pub(crate) reader: &'a R,
    pub(crate) registry: &'a Registry,
    pub(crate) own: &'a Name,
    pub(crate) contents: &'a dyn Contents,
    pub(super) occasion: Occasion,
    /// As of which a check reads other records.
    pub(crate) moment: Moment,
    pub(super) books: Option<&'a dyn StateReader>,
    pub(super) are_books_behind: bool,
    /// See [`Self::isolated`].
    pub(super) is_isolated: bool,
    secrets: RefCell<BTreeMap<Scope, Option<TagSecret>>>,
}

impl<'a, R: StateReader + ?Sized> Holdings<'a, R> {
    pub fn new(
        reader: &'a R,
        contents: &'a dyn Contents,
        own: &'a Name,
        registry: &'a Registry,
    ) -> Self {
        Self {
            reader,
            registry,
            own,
            contents,
            occasion: Occasion::Endorsement,
            moment: Moment::LATEST,
            books: None,
            are_books_behind: false,
            is_isolated: false,
            secrets: RefCell::default(),
        }
    }

    /// With the node's private books, which show the assets that were bought.
    pub fn with_books(self, books: &'a dyn StateReader) -> Self {
        Self { books: Some(books), ..self }
    }

    /// Says whether these lack a committed decision.
    pub fn behind(self, are_books_behind: bool) -> Self {
        Self { are_books_behind, ..self }
    }

    /// For a check after the endorsement.
    pub fn on(self, occasion: Occasion, moment: Moment) -> Self {
        Self { occasion, moment, ..self }
    }

    /// For an audit that reads only a revision and the one that it replaces: no references, secret
    /// or earlier files.
    pub fn isolated(self) -> Self {
        Self { occasion: Occasion::Audit, is_isolated: true, ..self }
    }

    pub(crate) fn table(&self) -> TagTable<'a, R> {
        TagTable::at(self.reader, Moment::LATEST)
    }

    pub fn has_secret(&self, scope: &Scope) -> Result<bool, HoldingsError> {
        Ok(self.secret(scope)?.is_some())
    }

    fn secret(&self, scope: &Scope) -> Result<Option<TagSecret>, HoldingsError> {
        if let Some(known) = self.secrets.borrow().get(scope) {
            return Ok(known.clone());
        }
        let secret =
            self.table().get(scope, None, 1)?.filter(|_| scope.holders.contains(self.own)).map(
                |entry| {
                    let secret =
                        self.contents.content(&entry.content())?.as_ref().and_then(TagSecret::of);
                    Ok::<_, HoldingsError>(secret.ok_or(PrivateRefused::NotHere)?)
                },
            );
        let secret = secret.transpose()?;
        self.secrets.borrow_mut().insert(scope.clone(), secret.clone());
        Ok(secret)
    }

    /// `None` if the holders have no secret yet, or this organisation is not one of them.
    pub fn tag(&self, scope: &Scope, id: &RecordId) -> Result<Option<Hash>, HoldingsError> {
        Ok(self.secret(scope)?.map(|secret| secret.tag(id)))
    }

    /// The record at a location. `None` if it did not exist at that moment.
    pub fn located(
        &self,
        (record_type, key): (&Name, &str),
        location: Location,
        moment: Moment,
    ) -> Result<Option<HeldRecord>, StateError> {
        let Ok((_, rules)) = keyed_type(record_type, self.registry) else { return Ok(None) };
        let Location { owner, first_holders: holders, tag } = location;
        let id = RecordId::new(record_type, rules, key.into(), &owner);
        let scope = Scope { record_type: record_type.clone(), holders };
        Ok(TagTable::at(self.reader, moment).last(&scope, Some(&tag))?.map(|last| HeldRecord {
            id,
            scope,
            tag,
            last,
        }))
    }

    /// The records of all owners with this key. Unless `holders` is empty, only those with these
    /// first or current holders, among whom this organisation may be added. Only that finds a
    /// purged record of which it keeps nothing.
    pub fn namesakes(
        &self,
        (record_type, key): (&Name, &str),
        holders: &[Name],
        moment: Moment,
    ) -> Result<Vec<HeldRecord>, HoldingsError> {
        let Ok((_, rules)) = keyed_type(record_type, self.registry) else { return Ok(vec![]) };
        // Where holders never change, their secret finds all, also while the index is rebuilt.
        let needs_index = rules.private.is_some() || !holders.contains(self.own);
        let mut locations =
            if needs_index { self.contents.locate(record_type, key)? } else { vec![] };
        let scope = Scope { record_type: record_type.clone(), holders: holders.to_vec() };
        // A common key has the same tag for all owners.
        for owner in holders.iter().take(if rules.common { 1 } else { holders.len() }) {
            let tag = match self.tag(&scope, &RecordId::new(record_type, rules, key.into(), owner))
            {
                // Without the secret, the records that are here can still be read and amended.
                Err(HoldingsError::Refused(PrivateRefused::NotHere)) => {
                    locations = self.contents.locate(record_type, key)?;
                    if locations.iter().any(|location| location.first_holders == holders) {
                        break;
                    }
                    return Err(PrivateRefused::NotHere.into());
                }
                tag => tag?,
            };
            locations.extend(tag.map(|tag| Location {
                owner: owner.clone(),
                first_holders: holders.to_vec(),
                tag,
            }));
        }
        let others = without(holders, std::slice::from_ref(self.own));
        let is_wanted = |held: &HeldRecord| match holders {
            [] => Ok::<_, StateError>(
                held.last.standing != Standing::Purged || self.keeps_some(held)?,
            ),
            _ => Ok([&held.scope.holders, held.holders()]
                .into_iter()
                .any(|these| these == holders || these == others)),
        };
        // The index and the secret mostly lead to the same record, which is read once.
        let identity = |location: &Location| {
            (
                (!rules.common).then(|| location.owner.clone()),
                location.first_holders.clone(),
                location.tag,
            )
        };
        locations.sort_by_cached_key(identity);
        locations.dedup_by_key(|location| identity(location));
        let mut all = Vec::new();
        for location in locations {
            if let Some(held) = self.located((record_type, key), location, moment)?
                && is_wanted(&held)?
            {
                all.push(held);
            }
        }
        Ok(all)
    }

    fn partial_purges(&self, held: &HeldRecord) -> Result<Option<Purges>, StateError> {
        if !self.registry.rules.purge_binds_only_signers() {
            return Ok(None);
        }
        self.table().partial_purges(&held.scope.record(&held.tag))
    }

    /// Whether this organisation keeps a revision of a purged record.
    fn keeps_some(&self, held: &HeldRecord) -> Result<bool, StateError> {
        let Some(purges) = self.partial_purges(held)?.filter(|purges| !purges.binds(self.own))
        else {
            return Ok(false);
        };
        for revision in last_and_first(held.last.revision) {
            if self.kept(held, revision, &purges)?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// A revision of a purged record, if this organisation got it and keeps it.
    fn kept(
        &self,
        held: &HeldRecord,
        revision: u64,
        purges: &Purges,
    ) -> Result<Option<TagEntry>, StateError> {
        let found = self.table().with_holders(&held.scope, &held.tag, revision)?;
        let found = found.filter(|(_, holders)| !purges.erases_held_by(holders, self.own));
        let Some((entry, holders)) = found else { return Ok(None) };
        let is_named = holders.contains(self.own) || entry.readers.contains(self.own);
        Ok((is_named || self.contents.is_shared(&entry.content())?).then_some(entry))
    }

    /// The records that a name means to `owner`, by the rules for public ones. They differ only in
    /// their holders.
    pub(crate) fn lookup(
        &self,
        (record_type, name, owner): (&Name, &str, &Name),
        (holders, moment): (&[Name], Moment),
        counts: impl Fn(&HeldRecord) -> bool,
    ) -> Result<Lookup<Vec<HeldRecord>>, HoldingsError> {
        let Ok((_, rules)) = keyed_type(record_type, self.registry) else {
            return Ok(Lookup::Missing);
        };
        let (key, named) = split_name(name, rules, self.registry);
        let id = RecordId::new(record_type, rules, key.into(), named.as_ref().unwrap_or(owner));
        let mut all = self.namesakes((record_type, key), holders, moment)?;
        all.retain(|held| counts(held) && (named.is_none() || held.id == id));
        if !prefer(&mut all, |held| held.id == id) {
            prefer(&mut all, |held| held.last.standing == Standing::Active);
        }
        let mut ids: Vec<RecordId> = all.iter().map(|held| held.id.clone()).collect();
        ids.dedup();
        Ok(match <[_; 1]>::try_from(ids) {
            Ok([id]) => Lookup::Found(id, all.into()),
            Err(ids) if ids.is_empty() => Lookup::Missing,
            Err(ids) => Lookup::Ambiguous(ids),
        })
    }

    /// Of records with one name, the one that is meant. `owner` decides if nothing else does.
    pub(crate) fn choose(
        &self,
        mut all: Vec<HeldRecord>,
        owner: Option<&Name>,
    ) -> Result<Option<HeldRecord>, PrivateRefused> {
        prefer(&mut all, |held| held.holders().contains(self.own));
        if self.registry.rules.purge_binds_only_signers() {
            prefer(&mut all, |held| held.last.standing != Standing::Purged);
        }
        prefer(&mut all, |held| owner == Some(&held.last.owner));

        if all.len() <= 1 {
            return Ok(all.pop());
        }
        let listed = |held: &HeldRecord| {
            held.holders().iter().map(Name::as_str).collect::<Vec<_>>().join(",")
        };
        Err(PrivateRefused::Ambiguous(all.iter().map(listed).collect::<Vec<_>>().join(" and by ")))
    }

    /// One revision. `None` if there is none, or it was not for this organisation.
    pub(crate) fn revision(
        &self,
        held: &HeldRecord,
        revision: u64,
    ) -> Result<Option<(TagEntry, PrivateContent)>, HoldingsError> {
        let table = self.table();
        let scope = &held.scope;
        let tag = Some(&held.tag);
        let entry = if revision == held.last.revision {
            Some(held.last.clone())
        } else {
            table.get(scope, tag, revision)?
        };
        let Some(entry) = entry.filter(|_| revision <= held.last.revision) else { return Ok(None) };
        // A host may have the content for another of its members. An audit uses whatever is left.
        if self.occasion != Occasion::Audit
            && let Some(purges) = self.partial_purges(held)?
        {
            if purges.binds(self.own) {
                return Err(EditRefusal::Purged.into());
            }
            let Some(entry) = self.kept(held, revision, &purges)? else { return Ok(None) };
            let content =
                self.contents.content(&entry.content())?.ok_or(PrivateRefused::NotHere)?;
            return Ok(Some((entry, content)));
        }
        let holds = |entry: &TagEntry| entry.holders_in(scope).contains(self.own);
        let is_named = holds(&entry)
            || entry.readers.contains(self.own)
            || table.get(scope, tag, revision - 1)?.as_ref().is_some_and(holds);
        if (is_named || self.contents.is_shared(&entry.content())?)
            && let Some(content) = self.contents.content(&entry.content())?
        {
            return Ok(Some((entry, content)));
        }
        if table.last(scope, tag)?.is_some_and(|last| last.standing == Standing::Purged) {
            return Err(EditRefusal::Purged.into());
        }
        if is_named { Err(PrivateRefused::NotHere.into()) } else { Ok(None) }
    }

    /// Returns one [revision](Self::revision) for an answer, which must not leave out a missing
    /// share. No check of an edit waits for a share.
    pub(crate) fn shown(
        &self,
        held: &HeldRecord,
        revision: u64,
    ) -> Result<Option<(TagEntry, PrivateContent)>, HoldingsError> {
        let found = self.revision(held, revision)?;
        if found.is_none()
            && revision <= held.last.revision
            && let Some(entry) = self.table().get(&held.scope, Some(&held.tag), revision)?
        {
            if self.contents.lacks_share(&entry.content())? {
                return Err(PrivateRefused::NotHere.into());
            }
            if self.contents.is_shared(&entry.content())? {
                // It may have arrived just now.
                return self.revision(held, revision);
            }
        }
        Ok(found)
    }
}

/// The numbers of the revisions that are read, from this one back.
pub(crate) fn back_from(revision: u64) -> impl Iterator<Item = u64> {
    (1..=revision).rev().take(MAX_LOOKBACK as usize)
}

/// Returns the numbers of the latest revisions, and then of the first ones: a former holder keeps
/// its early revisions, however many the others add.
pub(crate) fn last_and_first(last: u64) -> impl Iterator<Item = u64> {
    back_from(last).chain(back_from(last.saturating_sub(MAX_LOOKBACK).min(MAX_LOOKBACK)))
}

/// Keeps only the preferred records, if there are any. Returns whether there are.
fn prefer(all: &mut Vec<HeldRecord>, is_preferred: impl Fn(&HeldRecord) -> bool) -> bool {
    let has_any = all.iter().any(&is_preferred);
    all.retain(|held| !has_any || is_preferred(held));
    has_any
}
