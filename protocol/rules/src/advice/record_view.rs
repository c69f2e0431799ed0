//! One view of the public records and of the private ones that a caller may read.
//!
//! *Namesakes* are records with the same type and key. A content is *written off* once the
//! organisation has accepted its loss.

use std::collections::{BTreeMap, BTreeSet};

use super::source::Revisions;
use crate::{
    edits::Targets,
    keyed::{
        Document, Edit, EditRefusal, Lookup, Moment, RecordId, RecordTable, Reference, Revision,
        TypeVersion, check_key, keyed_type, references, split_name,
    },
    private::PrivateRefused,
    private_keyed::{
        HeldRecord, Holdings, HoldingsError, MAX_LOOKBACK, Referrer, Scope, Standing, TagEntry,
        back_from, last_and_first,
    },
    registry::Registry,
};
use minidlt_core::{
    limits::MAX_ATTACHMENTS,
    private::{Attachment, PrivateContent},
    types::Name,
};
use minidlt_state::{StateError, StateReader};

/// The records at one moment. If a public and a private record have the same id, it means the public
/// one.
pub struct RecordView<'a, R: ?Sized> {
    pub reader: &'a R,
    pub registry: &'a Registry,
    pub moment: Moment,
    /// The organisation's private records. If `None`, the view has only public records.
    pub private: Option<&'a Holdings<'a, R>>,
    /// A sorted list of holders. Unless it is empty, names find only private records with these
    /// holders, as in [`Holdings::namesakes`].
    pub holders: &'a [Name],
}

/// One revision of a public or a private record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ViewedRecord {
    pub id: RecordId,
    /// A private revision has links and documents only after [`RecordView::complete`].
    pub revision: Revision,
    pub private: Option<PrivateRevision>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PrivateRevision {
    pub record: HeldRecord,
    pub entry: TagEntry,
    /// The number of the ledger's latest revision. Set only if `entry` is the latest revision that
    /// the organisation receives, and the ledger has a later one.
    pub superseded_by: Option<u64>,
}

impl ViewedRecord {
    pub fn public(id: RecordId, revision: Revision) -> Self {
        Self { id, revision, private: None }
    }

    fn private(
        held: &HeldRecord,
        (entry, content): (TagEntry, PrivateContent),
        is_latest: bool,
    ) -> Self {
        let TagEntry {
            revision,
            owner,
            standing,
            author,
            transaction,
            height,
            created,
            consent,
            ..
        } = entry.clone();

        // A purge has a number, but is no revision.
        let last = held.last.revision - u64::from(held.last.standing == Standing::Purged);
        let superseded_by = Some(last).filter(|last| is_latest && *last > revision);

        let cancelled = standing == Standing::Cancelled;
        let content = content.record;
        let (links, documents, previous) = Default::default();
        let revision = Revision {
            revision,
            owner,
            cancelled,
            content,
            links,
            documents,
            author,
            transaction,
            height,
            created,
            previous,
            consent: consent.map(Box::new),
        };
        Self {
            id: held.id.clone(),
            revision,
            private: Some(PrivateRevision { record: held.clone(), entry, superseded_by }),
        }
    }
}

impl<'a, R: StateReader + ?Sized> RecordView<'a, R> {
    pub fn public(&self) -> RecordTable<'a, R> {
        RecordTable::at(self.reader, self.moment)
    }

    /// Returns the private records of all owners that have the type and key of `id`. No content is
    /// read.
    pub fn namesakes(&self, id: &RecordId) -> Result<Vec<HeldRecord>, HoldingsError> {
        self.private.map_or(Ok(vec![]), |it| {
            it.namesakes((&id.record_type, &id.key), self.holders, self.moment)
        })
    }

    /// The private record that an id means. No content is read.
    pub fn held(&self, id: &RecordId) -> Result<Option<HeldRecord>, HoldingsError> {
        self.held_of(id, None)
    }

    /// The same. If several records have the id, as those with a common key can, `owner` decides.
    pub fn held_of(
        &self,
        id: &RecordId,
        owner: Option<&Name>,
    ) -> Result<Option<HeldRecord>, HoldingsError> {
        let Some(holdings) = self.private else { return Ok(None) };
        if self.holders.is_empty() && self.public().standing(id)?.is_some() {
            return Ok(None);
        }

        let mut records = self.namesakes(id)?;
        records.retain(|held| held.id == *id);

        Ok(holdings.choose(records, owner)?)
    }

    /// Returns the latest revision of a private record that this organisation receives. `None` if
    /// it had received none by the view's moment. Only the last and the first [`MAX_LOOKBACK`]
    /// revisions are searched.
    pub fn latest(&self, held: &HeldRecord) -> Result<Option<ViewedRecord>, HoldingsError> {
        let Some(holdings) = self.private else { return Ok(None) };
        for revision in last_and_first(held.last.revision) {
            if let Some(found) = holdings.shown(held, revision)? {
                return Ok(Some(ViewedRecord::private(held, found, true)));
            }
        }

        if held.last.revision > 2 * MAX_LOOKBACK {
            Err(PrivateRefused::NotHere.into())
        } else {
            Ok(None)
        }
    }

    pub fn get(&self, id: &RecordId) -> Result<Option<ViewedRecord>, HoldingsError> {
        self.get_of(id, None)
    }

    /// The same, with an owner as in [`Self::held_of`].
    pub fn get_of(
        &self,
        id: &RecordId,
        owner: Option<&Name>,
    ) -> Result<Option<ViewedRecord>, HoldingsError> {
        match self.held_of(id, owner)? {
            Some(held) => self.latest(&held),
            None if self.holders.is_empty() => {
                Ok(self.public().get(id)?.map(|it| ViewedRecord::public(id.clone(), it)))
            }
            None => Ok(None),
        }
    }

    /// Returns the record of `own` whose key is all of `name`, if the name also reads as
    /// `KEY@OWNER`. Such a name has two readings. Keys of other organisations do not count, or
    /// anybody could make a whole name useless.
    pub fn other_reading(
        &self,
        record_type: &Name,
        name: &str,
        own: &Name,
    ) -> Result<Option<RecordId>, HoldingsError> {
        let Ok((_, rules)) = keyed_type(record_type, self.registry) else { return Ok(None) };
        let (_, owner) = split_name(name, rules, self.registry);
        if owner.is_none() || check_key(name).is_err() {
            return Ok(None);
        }

        let id = RecordId::new(record_type, rules, name.into(), own);
        if self.public().standing(&id)?.is_some_and(|(_, is_cancelled)| !is_cancelled) {
            return Ok(Some(id));
        }
        if self.private.is_none()
            || !may_have_private(self.reader, self.registry, record_type, own)?
        {
            return Ok(None);
        }

        let namesakes = match self.namesakes(&id) {
            // A lost content must not make all other records unreadable by their whole names.
            Err(HoldingsError::Refused(PrivateRefused::NotHere)) => return Ok(None),
            found => found?,
        };
        let is_open =
            namesakes.iter().any(|held| held.id == id && held.last.standing == Standing::Active);
        Ok(is_open.then_some(id))
    }

    /// Finds the record that a name means to the organisation `own`. A bare key means its own record,
    /// public or private, before anyone else's.
    ///
    /// The result has a [`HeldRecord`] if the record is private. No private content is read, so a
    /// view with `holders` also finds a purged record.
    pub fn identify(
        &self,
        record_type: &Name,
        name: &str,
        own: &Name,
    ) -> Result<Lookup<Option<HeldRecord>>, HoldingsError> {
        let Ok((_, rules)) = keyed_type(record_type, self.registry) else {
            return Ok(Lookup::Missing);
        };
        let public = match self.holders {
            [] => self.public().find((record_type, rules), name, own, self.registry)?,
            _ => Lookup::Missing,
        };

        let Some(holdings) = self.private else { return public.try_map(|_, _| Ok(None)) };
        let may_mean_private = match &public {
            Lookup::Missing => true,
            Lookup::Found(_, revision) if revision.owner == *own => false,
            _ => may_have_private(self.reader, self.registry, record_type, own)?,
        };
        if !may_mean_private {
            return public.try_map(|_, _| Ok(None));
        }

        let is_rival = |held: &HeldRecord| match &public {
            Lookup::Missing => true,
            _ if held.last.owner == *own => held.last.standing != Standing::Purged,
            Lookup::Found(id, _) if *id == held.id => false,
            _ => held.last.standing == Standing::Active,
        };
        let private =
            holdings.lookup((record_type, name, own), (self.holders, self.moment), is_rival)?;

        let is_private = match &private {
            _ if public == Lookup::Missing => true,
            Lookup::Missing => return public.try_map(|_, _| Ok(None)),
            Lookup::Found(_, all) => all.iter().any(|held| held.last.owner == *own),
            Lookup::Ambiguous(_) => false,
        };
        if is_private {
            return private.try_map(|_, all| Ok(holdings.choose(all, None)?));
        }

        let candidates: BTreeSet<_> = ids_of(public).into_iter().chain(ids_of(private)).collect();
        Ok(Lookup::Ambiguous(candidates.into_iter().collect()))
    }

    /// Finds the record that a name means to the organisation `own`, with its latest revision.
    pub fn find(
        &self,
        record_type: &Name,
        name: &str,
        own: &Name,
    ) -> Result<Lookup<ViewedRecord>, HoldingsError> {
        let found = match self.identify(record_type, name, own)? {
            Lookup::Found(id, held) => {
                held.map_or_else(|| self.get(&id), |held| self.latest(&held))?
            }
            Lookup::Missing => None,
            Lookup::Ambiguous(ids) => return Ok(Lookup::Ambiguous(ids)),
        };
        Ok(found.map_or(Lookup::Missing, |found| Lookup::Found(found.id.clone(), found.into())))
    }

    /// Returns a revision of the record `of`, by its number. `None` if that revision is later than
    /// `of`, or was not addressed to this organisation.
    pub fn revision(
        &self,
        of: &ViewedRecord,
        revision: u64,
    ) -> Result<Option<ViewedRecord>, HoldingsError> {
        if !(1..of.revision.revision).contains(&revision) {
            return Ok((revision == of.revision.revision).then(|| of.clone()));
        }
        Ok(match self.private.zip(of.private.as_ref()) {
            Some((holdings, PrivateRevision { record, .. })) => holdings
                .shown(record, revision)?
                .map(|found| ViewedRecord::private(record, found, false)),
            None => {
                Some(ViewedRecord::public(of.id.clone(), self.public().replaced(&of.id, revision)?))
            }
        })
    }

    /// Returns a revision of a private record, even if its latest revision is missing. `None` if
    /// the revision was not addressed to this organisation.
    pub fn revision_of(
        &self,
        held: &HeldRecord,
        revision: u64,
    ) -> Result<Option<ViewedRecord>, HoldingsError> {
        let Some(holdings) = self.private.filter(|_| revision > 0) else { return Ok(None) };
        Ok(holdings.shown(held, revision)?.map(|found| ViewedRecord::private(held, found, false)))
    }

    /// Fills in the links and the documents of a private revision. This reads up to
    /// [`MAX_LOOKBACK`] revisions.
    pub fn complete(&self, mut found: ViewedRecord) -> Result<ViewedRecord, HoldingsError> {
        let Some((holdings, private)) = self.private.zip(found.private.as_ref()) else {
            return Ok(found);
        };
        let version =
            TypeVersion::of(&found.id.record_type, private.entry.consent.as_ref(), self.registry);
        let Some(TypeVersion { rules, .. }) = version else { return Ok(found) };

        let mut kept = references(rules, &found.revision.content).unwrap_or_default();
        let mut since = BTreeMap::new();
        let mut documents = Vec::<Document>::new();
        let held = &private.record;
        let mut has_joined = false;
        let was_reader = |revision| {
            let entry = holdings.table().get(&held.scope, Some(&held.tag), revision);
            entry.map(|entry| entry.is_some_and(|it| it.readers.contains(holdings.own)))
        };
        let is_written_off = |revision| {
            let entry = holdings.table().get(&held.scope, Some(&held.tag), revision)?;
            entry.map_or(Ok(false), |entry| holdings.contents.is_written_off(&entry.content()))
        };

        for revision in back_from(private.entry.revision) {
            let read = match holdings.revision(held, revision) {
                // The revision with which a holder joined repeated the files, so the holder does
                // not need revisions that it missed as a reader.
                Err(HoldingsError::Refused(PrivateRefused::NotHere))
                    if has_joined && was_reader(revision)? =>
                {
                    None
                }
                Err(HoldingsError::Refused(PrivateRefused::NotHere))
                    if is_written_off(revision)? =>
                {
                    None
                }
                read => read?,
            };
            let Some((entry, content)) = read else { continue };
            has_joined |= entry.holders_in(&held.scope).contains(holdings.own);

            if !kept.is_empty() {
                kept = &kept & &references(rules, &content.record).unwrap_or_default();
            }
            since.extend(kept.iter().map(|reference| (reference.clone(), entry.clone())));

            for Attachment { name, bytes, sha256 } in content.attachments.into_iter().rev() {
                // A file can occur twice, because it is repeated for a joining holder.
                if documents.len() < MAX_ATTACHMENTS
                    && !documents.iter().any(|it| it.name == name && it.sha256 == sha256)
                {
                    documents.insert(
                        0,
                        Document { name, bytes, sha256, transaction: entry.content().record },
                    );
                }
            }
        }

        // Each reference is resolved as of the revision since which the record has had it.
        let mut links = BTreeSet::new();
        let owner = &found.revision.owner;
        for (reference, origin) in since {
            let mut writers = vec![&origin.author.organisation];
            // The reference may be older than the revisions that could be read.
            if origin.revision > 1 && kept.contains(&reference) {
                writers.push(owner);
            }

            // A namesake that the writer could not name is an unrelated record.
            let is_exact = self.names_exactly(&reference);
            let counts = |target: &HeldRecord| {
                is_exact || writers.iter().any(|writer| may_name(writer, target, holdings.own))
            };
            links.extend(holdings.link(&reference, owner, (&[], origin.moment()), counts)?);
        }

        found.revision.links = links.into_iter().collect::<Vec<_>>();
        found.revision.documents = documents;
        Ok(found)
    }

    /// Whether a reference identifies its target even if the writer does not have it: by its owner,
    /// or as an asset with a common key, which the writer may have bought.
    fn names_exactly(&self, (_, target, name): &Reference<'_>) -> bool {
        let Ok((_, rules)) = keyed_type(target, self.registry) else { return false };
        if rules.common {
            return self.registry.books.values().any(|book| book.assets.as_ref() == Some(*target));
        }

        let (_, owner) = split_name(name, rules, self.registry);
        owner.is_some()
    }

    /// Calls `look` to examine the references of a private edit. `None` if the edit is public.
    fn as_referrer<T>(
        &self,
        edit: &Edit,
        look: impl FnOnce(&Holdings<'a, R>, &Referrer<'_>) -> Result<T, HoldingsError>,
    ) -> Result<Option<T>, HoldingsError> {
        let (Some(holdings), Ok((_, rules))) =
            (self.private, keyed_type(&edit.record_type, self.registry))
        else {
            return Ok(None);
        };

        let id = edit.id(rules, holdings.own)?;
        let held = self.held_of(&id, Some(edit.owner(holdings.own)))?;
        let held = held.as_ref();
        let batch = &BTreeMap::new();
        let holders = held.map_or(self.holders, HeldRecord::holders);
        let is_private = !holders.is_empty()
            || (rules.private.is_some() && self.public().standing(&id)?.is_none());

        let from = Referrer {
            edit,
            held,
            author: holdings.own,
            holders,
            batch,
            moment: self.moment,
            sources: Default::default(),
        };
        is_private.then(|| look(holdings, &from)).transpose()
    }
}

/// Whether `writer` has a record that `own` has. The state does not show shares to others.
fn may_name(writer: &Name, target: &HeldRecord, own: &Name) -> bool {
    writer == own || target.holders().contains(writer) || target.last.readers.contains(writer)
}

fn ids_of<T>(lookup: Lookup<T>) -> Vec<RecordId> {
    match lookup {
        Lookup::Found(id, _) => vec![id],
        Lookup::Ambiguous(ids) => ids,
        Lookup::Missing => Vec::new(),
    }
}

/// Returns whether an organisation may have private records of a type. This uses only public facts,
/// so every node can tell.
pub fn may_have_private(
    reader: &(impl StateReader + ?Sized),
    registry: &Registry,
    record_type: &Name,
    organisation: &Name,
) -> Result<bool, StateError> {
    if registry.privacy(record_type).is_some() {
        return Ok(true);
    }
    Ok(!Scope::all(reader, record_type, organisation)?.is_empty())
}

impl<R: StateReader + ?Sized> Revisions for RecordView<'_, R> {
    type Error = HoldingsError;

    fn current(&self, id: &RecordId) -> Result<Option<Revision>, HoldingsError> {
        Ok(self.get(id)?.map(|found| found.revision))
    }

    fn earlier(&self, id: &RecordId, revision: u64) -> Result<Option<Revision>, HoldingsError> {
        self.earlier_of(id, None, revision)
    }

    fn earlier_of(
        &self,
        id: &RecordId,
        owner: Option<&Name>,
        revision: u64,
    ) -> Result<Option<Revision>, HoldingsError> {
        let Some((holdings, held)) = self.private.zip(self.held_of(id, owner)?) else {
            return Ok(self.public().earlier(id, revision)?);
        };
        Ok(holdings
            .revision(&held, revision)?
            .map(|found| ViewedRecord::private(&held, found, false).revision))
    }

    fn has_private(&self) -> bool {
        self.private.is_some()
    }

    fn is_private(&self, id: &RecordId) -> Result<bool, HoldingsError> {
        Ok(self.public().standing(id)?.is_none_or(|(_, is_cancelled)| is_cancelled))
    }

    fn other_owners(&self, id: &RecordId) -> Result<Vec<Name>, HoldingsError> {
        let public = if self.holders.is_empty() { self.public().other_owners(id)? } else { vec![] };
        let private = self
            .namesakes(id)?
            .into_iter()
            .filter(|held| held.id != *id)
            .filter_map(|held| held.id.owner);
        Ok(private.chain(public).collect::<BTreeSet<_>>().into_iter().collect::<Vec<_>>())
    }

    fn check_references(
        &self,
        named: Vec<Reference<'_>>,
        edit: &Edit,
        of: (&Name, &[RecordId]),
        registry: &Registry,
    ) -> Result<Result<(), EditRefusal>, HoldingsError> {
        let check = |holdings: &Holdings<'_, R>, from: &Referrer<'_>| match holdings
            .ambiguous_target(&named, from)?
        {
            Some(refusal) => Ok(Err(refusal)),
            None => holdings.check_targets(&named, from),
        };
        if !named.is_empty()
            && let Some(checked) = self.as_referrer(edit, check)?
        {
            return Ok(checked);
        }
        Ok(self.public().check_references(named, edit, of, registry)?)
    }

    fn targets(
        &self,
        named: &[Reference<'_>],
        edit: &Edit,
        of: (&Name, &[RecordId]),
        registry: &Registry,
        fuel: &mut u64,
    ) -> Result<Targets, HoldingsError> {
        let private =
            self.as_referrer(edit, |holdings, from| holdings.targets(named, from, fuel))?;
        Ok(private.map_or_else(|| self.public().targets(named, edit, of, registry, fuel), Ok)?)
    }
}
