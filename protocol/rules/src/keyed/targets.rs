//! The records that checks read through `refs`.

use std::{
    collections::{BTreeMap, BTreeSet},
    iter::successors,
};

use minidlt_cel::{Record, Referenced};

use super::{
    id::{RecordId, text_of},
    links::{EarlierLinks, Reference, resolve},
    refusal::EditRefusal,
    revision::Revision,
    table::RecordTable,
};
use crate::{registry::Registry, schema::Schema};
use minidlt_core::{codec::Json, content::Content, types::Name};
use minidlt_state::{StateError, StateReader};

/// About what a revision has besides its content, and what a link or a document has.
pub(crate) const REVISION_BYTES: usize = 256;
const LINK_BYTES: usize = 64;
/// The number of stored bytes that are read in the time of one look.
const READ_BYTES_PER_LOOK: usize = 8;

/// About how many bytes are read for a revision.
pub(crate) fn stored_size(revision: &Revision) -> usize {
    REVISION_BYTES + revision.content.as_bytes().len() + (revision.links.len() + revision.documents.len()) * LINK_BYTES
}

pub(crate) fn pay_for_reading(bytes: usize, fuel: &mut u64) {
    *fuel = fuel.saturating_sub((bytes / READ_BYTES_PER_LOOK) as u64);
}

/// A record, its current content, and the bytes that were read for it.
pub(crate) type Target = (RecordId, Content, usize);

/// The records that were found, by field and name.
#[derive(Default)]
pub struct Targets(BTreeMap<(String, String), (RecordId, Content, Schema)>);

impl Targets {
    /// Reads records until the fuel runs out, which fails the first check.
    pub(crate) fn read<E>(
        named: &[Reference<'_>],
        registry: &Registry,
        fuel: &mut u64,
        find: impl Fn(usize) -> Result<Option<Target>, E>,
    ) -> Result<Self, E> {
        let mut all = BTreeMap::new();
        for (at, (field, record_type, name)) in named.iter().enumerate() {
            if let Some(of) = registry.record_types.get(*record_type).filter(|_| *fuel > 0)
                && let Some((id, content, bytes)) = find(at)?
            {
                pay_for_reading(bytes, fuel);
                all.insert(((*field).clone(), name.clone()), (id, content, of.schema.clone()));
            }
        }
        Ok(Self(all))
    }

    /// Those of a public record of `owner`.
    pub(super) fn public<R: StateReader + ?Sized>(
        table: &RecordTable<'_, R>,
        named: &[Reference<'_>],
        (owner, kept): (&Name, &EarlierLinks<'_>),
        registry: &Registry,
        fuel: &mut u64,
    ) -> Result<Self, StateError> {
        Self::read(named, registry, fuel, |at| {
            let links = resolve(table, [named[at].clone()], owner, kept, None, registry)?;
            let Some(id) = links.unwrap_or_default().pop() else { return Ok(None) };
            Ok(table.get(&id)?.map(|found| (id, found.content.clone(), stored_size(&found))))
        })
    }

    /// Checks that all of these were found.
    pub(crate) fn require(&self, named: &[Reference<'_>]) -> Result<(), EditRefusal> {
        let missing = named.iter().find(|(field, _, name)| !self.0.contains_key(&((*field).clone(), name.clone())));
        let Some((field, record_type, name)) = missing else { return Ok(()) };
        Err(EditRefusal::UnreadableTarget { field: (*field).clone(), target: format!("{record_type} {name}") })
    }

    /// The records that a field names, each once so that none is summed twice. `None` if one was not found.
    pub(super) fn of_field(&self, content: Json<'_>, field: &str) -> Option<Vec<Record<'_>>> {
        let (mut seen, mut records) = (BTreeSet::new(), Vec::new());
        for name in content.at(field).into_iter().flat_map(Json::flattened).filter_map(|value| text_of(value).ok()) {
            let (id, content, schema) = self.0.get(&(field.to_owned(), name))?;
            if seen.insert(id) {
                records.push(Record { content: content.in_place().ok()?, shape: schema.shape() });
            }
        }
        Some(records)
    }
}

/// The value of `refs.FIELD`: a list if the field is one, or lies in one. `None` if it is empty otherwise.
pub(super) fn referenced<'a>(content: Json<'_>, field: &str, mut records: Vec<Record<'a>>) -> Option<Referenced<'a>> {
    let mut steps = field.split('.');
    let last =
        content.member(field).or_else(|| successors(Some(content), |value| value.member(steps.next()?)).last())?;
    let is_list = last.scalar().is_none() && matches!(last.members(), Ok(None));
    if is_list { Some(Referenced::Many(records)) } else { records.pop().map(Referenced::One) }
}
