//! Executes edits: all of a transaction, or none. The rule of blocks has checked them against their types.

use std::collections::BTreeSet;

use super::{
    changes::is_same,
    edit::{Edit, in_place, keyed_type},
    id::{KeyError, RecordId, check_key, text_of},
    refusal::{EditRefusal, EditRefused},
    revision::{Moment, Revision, digest},
    table::{Lookup, RecordTable, split_name},
};
use crate::registry::{KeyRules, Registry};
use minidlt_core::{
    codec::{self, Json},
    content::Content,
    types::{Hash, Identity, Name},
};
use minidlt_state::{Row, StateError, StateReader, Writes};

/// Limit: most records that one record names in its references.
pub const MAX_LINKS: usize = 5_000;

/// Where edits come from, and what they meet.
pub struct Origin<'a> {
    pub author: &'a Identity,
    pub transaction: Hash,
    /// That of the block before. The state is read as of then.
    pub head: Moment,
    pub block: Moment,
    /// The one by which the edits were checked.
    pub registry: &'a Registry,
}

/// The state cannot be read, or the edits conflict with it.
enum Failure {
    State(StateError),
    Edit(EditRefused),
}

impl From<StateError> for Failure {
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
/// state, `writes` stays as it was.
pub fn apply(
    edits: &[Edit],
    origin: &Origin<'_>,
    reader: &(impl StateReader + ?Sized),
    writes: &mut Writes,
) -> Result<Result<(), EditRefused>, StateError> {
    let mut journal = Journal { origin, reader, writes, undo: Vec::new() };
    match journal.apply(edits) {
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
    undo: Vec<Row>,
}

impl<R: StateReader + ?Sized> Journal<'_, R> {
    fn apply(&mut self, edits: &[Edit]) -> Result<(), Failure> {
        let (mut referring, registry) = (Vec::new(), self.origin.registry);
        for (at, edit) in edits.iter().enumerate() {
            let name = &edit.record_type;
            let (_, rules) = keyed_type(name, registry).ok_or(EditRefused::NoKey(name.clone()))??;
            let id = edit.id(rules, &self.origin.author.organisation).map_err(|error| error.of(at, name))?;
            let current = self.table().get(&id)?;
            let next = self.next(edit, current.as_ref()).map_err(|error| error.of(at, &id))?;
            let previous = current.map(|current| {
                let encoded = codec::encode(&current);
                let hash = digest(&encoded);
                self.put(id.revision_key(current.revision), encoded);
                hash
            });
            let next = Revision { previous, ..next };
            self.put(id.state_key(), codec::encode(&next));
            let has_links = !rules.references.is_empty() || !next.links.is_empty();
            if has_links && !next.cancelled {
                referring.push((at, id, rules, next));
            }
        }
        // References come last, so the order of the edits does not matter.
        for (at, id, rules, revision) in referring {
            let links = links(&self.table(), rules, &revision, registry)?.map_err(|error| error.of(at, &id))?;
            self.put(id.state_key(), codec::encode(&Revision { links, ..revision }));
        }
        Ok(())
    }

    /// The revision that an edit makes, with the links of the one before.
    fn next(&self, edit: &Edit, current: Option<&Revision>) -> Result<Revision, EditRefusal> {
        let Origin { author, transaction, block: Moment { created, height }, .. } = *self.origin;
        let owner = edit.owner(&author.organisation);
        match (current, edit.replaces.zip(edit.before.as_ref())) {
            (None, None) => {}
            (None, Some(_)) => return Err(EditRefusal::Missing),
            (Some(current), _) if current.cancelled => return Err(EditRefusal::Cancelled),
            (Some(current), None) => return Err(EditRefusal::Taken(current.revision)),
            (Some(current), Some((named, _))) if named != current.revision => {
                return Err(EditRefusal::Stale { named, found: current.revision });
            }
            // The signatures were judged by what the edit says of these.
            (Some(current), Some((_, before))) if *owner == current.owner && are_same(before, &current.content) => {}
            (Some(current), Some(_)) => return Err(EditRefusal::OtherContent(current.revision)),
        }
        let content = edit.content.as_ref().or(current.map(|current| &current.content));
        Ok(Revision {
            revision: current.map_or(1, |current| current.revision + 1),
            owner: owner.clone(),
            cancelled: edit.content.is_none(),
            content: content.ok_or(EditRefusal::Nothing)?.clone(),
            links: current.map(|current| current.links.clone()).unwrap_or_default(),
            author: author.clone(),
            transaction,
            height,
            created,
            previous: None,
        })
    }

    fn table(&self) -> RecordTable<'_, R> {
        RecordTable::at(self.reader, self.origin.head).with(self.writes)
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

pub(crate) fn are_same(one: &Content, other: &Content) -> bool {
    one == other || one.to_json().ok().zip(other.to_json().ok()).is_some_and(|(one, other)| is_same(&one, &other))
}

/// The records that a revision's content names.
fn links<R: StateReader + ?Sized>(
    table: &RecordTable<'_, R>,
    rules: &KeyRules,
    Revision { content, links, owner, .. }: &Revision,
    registry: &Registry,
) -> Result<Result<Vec<RecordId>, EditRefusal>, StateError> {
    match references(rules, content) {
        Ok(named) => resolve(table, named, (owner, links), registry),
        Err(error) => Ok(Err(error)),
    }
}

/// A name in a content: its field, the type that it is of, and the name.
pub type Reference<'a> = (&'a String, &'a Name, String);

/// The names in a content's references. An empty field names nothing.
pub(crate) fn references<'a>(rules: &'a KeyRules, content: &Content) -> Result<BTreeSet<Reference<'a>>, EditRefusal> {
    let (content, mut named) = (in_place(content)?, BTreeSet::new());
    for (field, target) in &rules.references {
        for value in content.at(field).into_iter().flat_map(Json::flattened) {
            match text_of(value) {
                Ok(name) => drop(named.insert((field, target, name))),
                Err(KeyError::Missing) => {}
                Err(reason) => return Err(EditRefusal::ReferenceKey { field: field.clone(), reason }),
            }
            if named.len() > MAX_LINKS {
                return Err(EditRefusal::Links(MAX_LINKS));
            }
        }
    }
    Ok(named)
}

/// Finds the records that `owner`'s record names. Those among `kept`, its links so far, stay what they were, even if
/// they have been cancelled since or their key has become ambiguous.
pub(crate) fn resolve<'a, R: StateReader + ?Sized>(
    table: &RecordTable<'_, R>,
    named: impl IntoIterator<Item = Reference<'a>>,
    (owner, kept): (&Name, &[RecordId]),
    registry: &Registry,
) -> Result<Result<Vec<RecordId>, EditRefusal>, StateError> {
    let mut links = BTreeSet::new();
    for (field, record_type, name) in named {
        let (field, target) = (|| field.clone(), || format!("{record_type} {name}"));
        let Some(Ok((_, rules))) = keyed_type(record_type, registry) else {
            return Ok(Err(EditRefusal::NoTarget { field: field(), target: record_type.to_string() }));
        };
        let (key, named_owner) = split_name(&name, rules, registry);
        if let Err(reason) = check_key(key) {
            return Ok(Err(EditRefusal::ReferenceKey { field: field(), reason }));
        }
        if let Some(link) = kept_link(kept, (record_type, key), named_owner.as_ref(), owner) {
            links.insert(link.clone());
            continue;
        }
        match table.find((record_type, rules), &name, owner, registry)? {
            Lookup::Found(id, found) if !found.cancelled => links.insert(id),
            Lookup::Found(..) => return Ok(Err(EditRefusal::CancelledTarget { field: field(), target: target() })),
            Lookup::Missing => return Ok(Err(EditRefusal::NoTarget { field: field(), target: target() })),
            Lookup::Ambiguous(ids) => {
                let names = ids.iter().map(RecordId::name).collect::<Vec<_>>().join(", ");
                return Ok(Err(EditRefusal::AmbiguousTarget { field: field(), target: target(), names }));
            }
        };
    }
    Ok(Ok(links.into_iter().collect()))
}

/// The link among `kept`, which is sorted, that a name means: as in [`RecordTable::find`], a key alone means the record's
/// own organisation, or else the only one.
fn kept_link<'a>(kept: &'a [RecordId], of: (&Name, &str), named: Option<&Name>, own: &Name) -> Option<&'a RecordId> {
    let place = |link: &RecordId| (&link.record_type, link.key.as_str()).cmp(&of);
    let same =
        &kept[kept.partition_point(|link| place(link).is_lt())..kept.partition_point(|link| place(link).is_le())];
    let of_owner = same.iter().find(|link| link.owner.as_ref() == Some(named.unwrap_or(own)));
    of_owner.or(same.first().filter(|_| named.is_none() && same.len() == 1))
}
