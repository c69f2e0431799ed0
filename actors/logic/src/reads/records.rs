//! The list of a type's records, and the names of types and records in requests.

use minidlt_protocol::{
    keyed::{RecordId, keyed_type},
    registry::{KeyRules, RecordType, Registry},
    transaction::Refusal,
    types::{Height, Name},
};
use minidlt_wire::{
    self as wire,
    ProblemKind::{AmbiguousKey, NotFound},
    RecordPage, RecordsQuery,
    limits::{DEFAULT_PAGE_RECORDS, PAGE_RECORDS},
};

use super::{
    cursor::Pages,
    error::{Error, Result},
    gaps::Reading,
    index::{RecordQuery, View},
    parameters::{page_limit, part},
    query_string::{apply_type, with_conditions},
    reader::Reader,
    references::Names,
    selection::{Selection, may_have_private, named},
};

/// A request for one page of a type's records.
pub struct ListRequest {
    pub limit: usize,
    /// The block that the index should have reached before the page is read.
    pub awaited_block: Option<Height>,
    query: RecordQuery,
    selection: Selection,
    pages: Pages,
    names: Names,
    excludes_private: bool,
}

impl ListRequest {
    pub fn parse(reader: &Reader<'_>, name: &str, query_string: &str) -> Result<Self> {
        let record_type: Name = part("type", name)?;
        let (query, mut conditions) = with_conditions(query_string)?;
        let RecordsQuery { owner, cancelled, height, time, limit, after, holders, private, .. } =
            query;
        let limit = page_limit(limit, DEFAULT_PAGE_RECORDS, PAGE_RECORDS)?;

        let node = reader.node;
        let holders = named(holders.as_deref())?;
        let selection = Selection::new(reader, &record_type, holders, private.or(Some(true)))?;
        let when = wire::RecordQuery { height, time };
        let pages =
            Pages::of(node.ledger, &[("type", name)], query_string, when, after.as_deref())?;

        apply_type(&mut conditions, Some(&record_type), &node.registry)?;
        let (_, rules) = type_named(&record_type, &node.registry)?;
        let names = Names::widen(&mut conditions, rules, &node.registry);

        let as_of = pages.as_of;
        let needs_index =
            !conditions.is_empty() || selection.depends_on_shares(&node.state, &record_type)?;
        let with_cancelled = cancelled == Some(true);
        Ok(Self {
            limit,
            awaited_block: needs_index.then_some(as_of.height),
            query: RecordQuery { record_type, as_of, conditions, owner, with_cancelled },
            selection,
            pages,
            names,
            excludes_private: private == Some(false),
        })
    }

    pub fn page(&self, reader: &Reader<'_>) -> Result<Reading<RecordPage>> {
        let Self { query, selection, pages, names, .. } = self;
        let types = [&query.record_type];
        let height = query.as_of.height;

        selection.read(reader, query.as_of.moment, |view| {
            let mut private_omitted = None;
            if self.excludes_private {
                let own = reader.organisation();
                private_omitted = Some(may_have_private((view.reader, view.registry), types, own)?);
            }

            let begin = pages.begin.as_ref().map(|(id, _)| id);
            let (page, misses) = reader.index.records(view, query, begin, self.limit)?;
            let records = page.records.into_iter().filter(|found| names.are_in(&found.revision));
            let records = records.map(|found| selection.show(reader, found)).collect();
            let next = page.next.map(|id| pages.cursor((id, false)));

            let page = RecordPage { height, records, next, lacking: None, private_omitted };
            let hidden = selection.omits(reader, types, height)?;
            Ok(Reading { hidden, ..Reading::new(page, height, misses) })
        })
    }
}

/// Looks up a record type and its key rules. Fails if the type is unknown or has no key.
pub fn type_named<'a>(
    name: &Name,
    registry: &'a Registry,
) -> Result<(&'a RecordType, &'a KeyRules)> {
    keyed_type(name, registry).map_err(|refused| {
        if registry.record_types.contains_key(name) {
            Error::refused(&Refusal::from(refused))
        } else {
            no_type(name)
        }
    })
}

pub fn no_type(name: &Name) -> Error {
    Error::new(NotFound, format!("there is no record type '{name}'"))
}

pub(super) fn ambiguous(record_type: &Name, name: &str, ids: &[RecordId]) -> Error {
    let names = ids.iter().map(RecordId::name).collect::<Vec<_>>().join(", ");
    let detail =
        format!("several organisations have a {record_type} {name}; ask for one of {names}");
    Error::new(AmbiguousKey, detail)
}

/// Refuses a name that is both `KEY@OWNER` and the key of one of the caller's own records.
pub(super) fn check_one_reading(
    view: &View<'_>,
    record_type: &Name,
    name: &str,
    own: &Name,
) -> Result<()> {
    let Some(id) = view.other_reading(record_type, name, own)? else { return Ok(()) };
    let detail = format!(
        "{name} has two readings: as KEY@OWNER, and as the key of your own {record_type}; for that \
         record, write {}",
        id.name()
    );
    Err(Error::new(AmbiguousKey, detail))
}
