//! Executes edits: all of a transaction, or none. The rule of blocks has checked them against their types.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
};

use super::{
    books::{self, BookTable, Moves, RecordTransfers},
    candidate::{Candidate, needs_ledger},
    changes::is_same,
    edit::{Edit, keyed_type},
    entry::{Entry, digest, entry_of},
    id::RecordId,
    links::{EarlierLinks, IsRecent, references, resolve},
    refusal::{EditRefusal, EditRefused, VersionRefusal},
    revision::{Document, Moment, Revision},
    signing::Signing,
    table::RecordTable,
    targets::{Targets, stored_size},
    versions::{EditVersions, TypeVersion, terms_of},
};
use crate::registry::{KeyRules, Registry};
use minidlt_core::{
    codec,
    content::Content,
    limits::MAX_ATTACHMENTS,
    private::Attachment,
    types::{Hash, Identity, RulesVersion, Timestamp},
};
use minidlt_state::{Prefetch, StateError, StateReader, StateRow, Writes};

/// One encoding of a value in CBOR is at most so many times as long as another.
const ENCODINGS_APART: u64 = 9;

/// Where edits come from, and what they meet.
pub struct Origin<'a> {
    pub author: &'a Identity,
    pub transaction: Hash,
    /// When its author says that it was made.
    pub created: Timestamp,
    /// That of the block before. The state is read as of then.
    pub head: Moment,
    pub block: Moment,
    /// The one by which the edits were checked.
    pub registry: &'a Registry,
}

/// The state cannot be read, or the edits conflict with it.
pub(super) enum Failure<E = EditRefused> {
    State(StateError),
    Edit(E),
}

impl<E> From<StateError> for Failure<E> {
    fn from(error: StateError) -> Self {
        Self::State(error)
    }
}

impl From<EditRefused> for Failure {
    fn from(refused: EditRefused) -> Self {
        Self::Edit(refused)
    }
}

/// Adds what the edits write to `writes`, which has that of earlier transactions of the block. If they conflict with the
/// state, `writes` and `books` stay as they were. `fuel` is for their checks.
pub fn apply(
    edits: &[Edit],
    fuel: u64,
    origin: &Origin<'_>,
    reader: &(impl StateReader + ?Sized),
    (writes, books): (&mut Writes, &mut books::Journal),
) -> Result<Result<(), EditRefused>, StateError> {
    let id_of = |(at, edit): (usize, &Edit)| {
        let (_, rules) = keyed_type(&edit.record_type, origin.registry)?;
        edit.id(rules, &origin.author.organisation).map_err(|error| error.of(at, &edit.record_type))
    };
    let ids = Vec::from_iter(edits.iter().enumerate().map(id_of));
    let reader = &Prefetch::of(reader, &Vec::from_iter(ids.iter().flatten().map(RecordId::state_key)))?;
    let mut journal = Journal { origin, reader, writes, undo: Vec::with_capacity(edits.len()) };
    match journal.apply((edits, ids), fuel, books) {
        Ok(()) => Ok(Ok(())),
        Err(Failure::State(error)) => Err(error),
        Err(Failure::Edit(refused)) => {
            journal.undo();
            Ok(Err(refused))
        }
    }
}

/// The writes of a block, and how to take those of one transaction back.
struct Journal<'a, R: ?Sized> {
    origin: &'a Origin<'a>,
    reader: &'a R,
    writes: &'a mut Writes,
    /// The keys that were written, each with what the block had written there before.
    undo: Vec<StateRow>,
}

impl<R: StateReader + ?Sized> Journal<'_, R> {
    fn apply(
        &mut self,
        (edits, ids): (&[Edit], Vec<Result<RecordId, EditRefused>>),
        mut fuel: u64,
        books: &mut books::Journal,
    ) -> Result<(), Failure> {
        let (mut moving, mut moved) = (BTreeMap::new(), Vec::new());
        let (mut referring, mut unchecked, registry) = (Vec::new(), Vec::new(), self.origin.registry);
        for (at, (edit, id)) in edits.iter().zip(ids).enumerate() {
            let id = id?;
            let versions = EditVersions::of(edit, registry).map_err(|error| error.of(at, &id))?;
            let TypeVersion { record_type, rules, .. } = versions.after;
            let entry = self.table().entry(&id)?;
            check_standing(edit, entry.as_ref()).map_err(|error| error.of(at, &id))?;
            let current = entry.map(|entry| self.retire(&id, entry)).transpose()?;
            let next = self.next(edit, &versions, current).map_err(|error| error.of(at, &id))?;
            if record_type.has_check(needs_ledger) {
                unchecked.push((at, Cow::Borrowed(edit), id.clone(), next.links.clone()));
            }
            if let Some(cancellation) = edit.implied_cancellation(registry) {
                unchecked.push((at, Cow::Owned(cancellation), id.clone(), next.links.clone()));
            }
            if !rules.moves.is_empty() {
                moving.insert(at, (id.clone(), rules, [next.links.clone(), Vec::new()]));
            }
            if next.cancelled || (rules.references.is_empty() && next.links.is_empty()) {
                self.put_current(&id, &next);
            } else {
                // Until its links are known, only its standing counts.
                let (owner, author, content) =
                    (next.owner.clone(), next.author.clone(), Content::from_json(&().into()));
                let (links, documents, consent) = (vec![], vec![], None);
                self.put_current(&id, &Revision { owner, author, content, links, documents, consent, ..next });
                referring.push((at, id, rules, next));
            }
        }
        let signing = Signing::new(edits, self.origin.author, self.origin.created, registry);
        let is_recent: &IsRecent<'_> = &|id, time| signing.may_miss(id, time);
        let is_recent = (registry.rules >= RulesVersion::FOURTH).then_some(is_recent);
        // References come last, so the order of the edits does not matter.
        for (at, id, rules, revision) in referring {
            let named = references(rules, &revision.content).map_err(|error| error.of(at, &id))?;
            let kept = EarlierLinks::before(&edits[at], &revision.links, registry);
            let links = resolve(&self.table(), named, &revision.owner, &kept, is_recent, registry)?;
            let links = links.map_err(|error| error.of(at, &id))?;
            moving.entry(at).and_modify(|(_, _, [_, new])| new.clone_from(&links));
            self.put_current(&id, &Revision { links, ..revision });
        }
        // Checks see the records as the whole transaction leaves them.
        for (at, edit, id, links) in unchecked {
            self.run_checks(&edit, &links, &mut fuel)?.map_err(|error| error.of(at, &id))?;
        }
        for (at, (id, rules, links)) in moving {
            if let Some(key) = self.shadowing_asset(&edits[at], (&id, rules), &links)? {
                return Err(EditRefusal::UnclearAsset(key).of(at, &id).into());
            }
            let transfers = RecordTransfers::of((at, &edits[at]), (&id, rules), &links, registry);
            moved.push(transfers.map_err(|error| error.of(at, &id))?);
        }
        // This comes last, because it is not undone.
        let table = BookTable::at(self.reader, self.origin.head);
        Ok(books.post((self.origin.transaction, moved.as_slice()), &table, registry)??)
    }

    /// Runs the checks that need the ledger. `links` are those of the replaced revision.
    fn run_checks(
        &self,
        edit: &Edit,
        links: &[RecordId],
        fuel: &mut u64,
    ) -> Result<Result<(), EditRefusal>, StateError> {
        let Origin { author, block, registry, .. } = *self.origin;
        let candidate = match Candidate::of_edit(edit, &author.organisation, registry) {
            Ok(Some(candidate)) => candidate,
            other => return Ok(other.map(drop)),
        };
        let named = Vec::from_iter(candidate.record_type().keyed.iter().flat_map(|rules| candidate.named(rules)));
        let targets =
            Targets::public(&self.table(), &named, edit, (edit.owner(&author.organisation), links), registry, fuel)?;
        Ok(candidate.run(needs_ledger, &targets, block.created, fuel).map(drop).map_err(EditRefusal::Schema))
    }

    /// A new asset that is written without its owner, and means the record of the edit's owner although others have that
    /// key, too. A counterparty would take it for one of theirs.
    fn shadowing_asset(
        &self,
        edit: &Edit,
        (id, rules): (&RecordId, &KeyRules),
        [old, new]: &[Vec<RecordId>; 2],
    ) -> Result<Option<String>, StateError> {
        let (owner, books) = (edit.owner(&self.origin.author.organisation), &self.origin.registry.books);
        let mut own = new.iter().filter(|link| link.owner.as_ref() == Some(owner) && !old.contains(link)).peekable();
        let moves = own.peek().and(edit.content.as_ref()).and_then(|content| Moves::of(rules, id, content).ok());
        let Some(moves) = moves.filter(|moves| moves.parties().iter().any(|party| party != owner)) else {
            return Ok(None);
        };
        let assets = moves.transfers.iter().filter_map(|it| Some((books.get(&it.book)?.assets.as_ref()?, &it.asset)));
        let assets: BTreeSet<_> = assets.collect();
        for link in own.filter(|link| assets.contains(&(&link.record_type, &link.key))) {
            if self.table().entries_of(&RecordId { owner: None, ..link.clone() })?.keys().any(|other| other != link) {
                return Ok(Some(link.key.clone()));
            }
        }
        Ok(None)
    }

    /// Keeps the current revision under its number. Returns it with its digest.
    fn retire(&mut self, id: &RecordId, entry: Entry) -> Result<(Revision, Hash), StateError> {
        match entry {
            // A large one is there already.
            Entry::Stub(stub) => Ok((self.table().replaced(id, stub.revision)?, stub.sha256)),
            Entry::Whole(current) => {
                let encoded = codec::encode(&current);
                let hash = digest(&encoded);
                self.put(id.revision_key(current.revision), encoded);
                Ok((current, hash))
            }
        }
    }

    /// The revision that an edit makes, with the links and the documents of the one before.
    fn next(
        &self,
        edit: &Edit,
        versions: &EditVersions<'_>,
        current: Option<(Revision, Hash)>,
    ) -> Result<Revision, EditRefusal> {
        let (current, previous) = current.unzip();
        let Origin { author, transaction, block: Moment { created, height }, .. } = *self.origin;
        let owner = edit.owner(&author.organisation);
        let consented = edit.consent.as_ref().and_then(|consent| consent.before.as_ref());
        let has_moves = !versions.after.rules.moves.is_empty();
        let version = current.as_ref().map(|current| terms_of(current.consent.as_deref()));
        if let Some(version) = version.filter(|version| !has_moves && *version != versions.before.number()) {
            return Err(VersionRefusal::OtherVersion(version).into());
        }
        let stated = edit.consent.as_ref().filter(|_| has_moves).map(|consent| consent.after.clone());
        // The signatures were judged by what the edit says of these.
        if let Some((current, before)) = current.as_ref().zip(edit.before.as_ref())
            && !(*owner == current.owner
                && (!has_moves || consented == current.consent.as_deref())
                && are_same(before, &current.content)
                && !self.hides_links(versions.before.rules, before, &current.content))
        {
            return Err(EditRefusal::OtherContent(current.revision));
        }
        let revision = current.as_ref().map_or(1, |current| current.revision + 1);
        let added = edit.documents.iter().cloned();
        let added = added.map(|Attachment { name, bytes, sha256 }| Document { name, bytes, sha256, transaction });
        let mut documents: Vec<_> = current.iter().flat_map(|it| it.documents.iter().cloned()).chain(added).collect();
        documents.drain(..documents.len().saturating_sub(MAX_ATTACHMENTS));
        let (before, links) = current.map(|current| (current.content, current.links)).unzip();
        Ok(Revision {
            revision,
            owner: owner.clone(),
            cancelled: edit.content.is_none(),
            content: edit.content.clone().or(before).ok_or(EditRefusal::Nothing)?,
            links: links.unwrap_or_default(),
            documents,
            author: author.clone(),
            transaction,
            height,
            created,
            previous,
            consent: stated.or_else(|| versions.after.bare_consent()).map(Box::new),
        })
    }

    /// `7.0` equals `7`, but is no key. With it in `before`, all references would count as new, and be resolved again.
    fn hides_links(&self, rules: &KeyRules, before: &Content, current: &Content) -> bool {
        self.origin.registry.rules >= RulesVersion::FOURTH
            && before != current
            && references(rules, before).is_err()
            && references(rules, current).is_ok()
    }

    fn table(&self) -> RecordTable<'_, R> {
        RecordTable::at(self.reader, self.origin.head).with(self.writes)
    }

    fn put_current(&mut self, id: &RecordId, revision: &Revision) {
        let encoded = codec::encode_sized(revision, stored_size(revision));
        match entry_of(revision, &encoded) {
            Cow::Borrowed(_) => self.put(id.state_key(), encoded),
            Cow::Owned(stub) => {
                self.put(id.state_key(), stub);
                self.put(id.revision_key(revision.revision), encoded);
            }
        }
    }

    fn put(&mut self, key: Vec<u8>, value: Vec<u8>) {
        let before = self.writes.insert(key.clone(), Some(value));
        self.undo.push((key, before.flatten()));
    }

    fn undo(self) {
        for (key, before) in self.undo.into_iter().rev() {
            match before {
                Some(_) => self.writes.insert(key, before),
                None => self.writes.remove(&key),
            };
        }
    }
}

/// Makes the checks that need no content. So an edit has a large revision read only if it is about as large itself.
fn check_standing(edit: &Edit, current: Option<&Entry>) -> Result<(), EditRefusal> {
    match (current, edit.replaces.zip(edit.before.as_ref())) {
        (None, None) => Ok(()),
        (None, Some(_)) => Err(EditRefusal::Missing),
        (Some(current), _) if current.is_cancelled() => Err(EditRefusal::Cancelled),
        (Some(current), None) => Err(EditRefusal::Taken(current.revision())),
        (Some(current), Some((named, _))) if named != current.revision() => {
            Err(EditRefusal::Stale { named, found: current.revision() })
        }
        (Some(Entry::Stub(stub)), Some((_, before)))
            if before.as_bytes().len() as u64 * ENCODINGS_APART < stub.bytes =>
        {
            Err(EditRefusal::OtherContent(stub.revision))
        }
        (Some(_), Some(_)) => Ok(()),
    }
}

pub(crate) fn are_same(one: &Content, other: &Content) -> bool {
    one == other || one.to_json().ok().zip(other.to_json().ok()).is_some_and(|(one, other)| is_same(&one, &other))
}
