//! Lists the records of a keyed type as they were at one moment, in key order.
//!
//! Each record is read from the state and checked against the query. An index only shows which
//! records can be skipped. So the answer is the same with any indexes or none, and a page can
//! continue a page from another node. Without an index, [`COST`] ends a page. Cost is counted in
//! *looks*: one look is about the work of reading a small record.
//!
//! Public and private records are merged. Records with the same name stay on one page, even if they
//! exceed its limit.

use std::collections::{BTreeSet, VecDeque};

pub use minidlt_logic::reads::index::{AsOf, RecordPage, RecordQuery};
use minidlt_protocol::{
    advice::ViewedRecord,
    calendar::{in_utc, numbers},
    keyed::{RecordId, RecordTable, Revision},
    private_keyed::MAX_LOOKBACK,
    state::RecordReader,
    types::Name,
};
use minidlt_wire::conditions::{Scalar, Test, bounds, equalities};

use super::{
    Chain, Progress,
    page::{COST, LOOK_BYTES, PAGE_BYTES, SearchError},
    private::{List, PrivateSource, start_of, state_key},
    query::key_range,
    row_cursor::RowCursor,
    scalar::{IndexKey as _, MANY},
    subject::{fields_of, sole_key},
    table::{IndexError, Table, records_key},
};
use crate::{
    ledger::reader::ReadError,
    vault::index::{KEYS, VALUES, subject},
};

/// Limit: most entries of a range of values that a page reads and sorts. A wider range is looked
/// for record by record.
pub const RANGE_ENTRIES: usize = 100_000;
/// Ranges are read only when so many records have not matched, besides [`MISSES_PER_HIT`] for each
/// that has. A page of a wide range is full sooner.
const MISSES: usize = 64;
const MISSES_PER_HIT: usize = 8;
/// Records that are read from the state at once.
const RECORDS_AT_ONCE: usize = 64;
/// The looks that reading a private revision costs.
const PRIVATE_LOOKS: usize = 4;

pub(super) type Records<'a> = RecordTable<'a, dyn RecordReader + Send + Sync>;

/// The state keys, in order, of the records that may meet a condition.
pub(super) enum Candidates<'a> {
    Public(RowCursor<'a>),
    Private(&'a PrivateSource<'a>, List),
    Few(BTreeSet<Vec<u8>>),
    /// The union of these lists.
    Any(Vec<Self>),
}

impl Candidates<'_> {
    /// Returns the first state key at or after `from`.
    pub fn seek(&mut self, table: &Table, from: &[u8]) -> Result<Option<Vec<u8>>, SearchError> {
        match self {
            Self::Public(rows) => Ok(rows.seek(table, from)?),
            Self::Private(private, list) => Ok(private.seek(list, from)?),
            Self::Few(keys) => Ok(keys.range(from.to_vec()..).next().cloned()),
            Self::Any(lists) => {
                let mut first = None;
                for list in lists {
                    first = first.into_iter().chain(list.seek(table, from)?).min();
                }
                Ok(first)
            }
        }
    }
}

/// The private records, or `None` for the public ones.
type Source<'a> = Option<&'a PrivateSource<'a>>;

/// One input of the merge.
struct Side<'a> {
    source: Source<'a>,
    /// A record must be in all of these.
    lists: Vec<Candidates<'a>>,
    /// The next candidates, each with the records of that name.
    ahead: VecDeque<(RecordId, Vec<ViewedRecord>)>,
}

/// Everything that a list reads.
pub(super) struct Listing<'a> {
    pub table: &'a Table,
    pub chain: &'a dyn Chain,
    pub progress: &'a Progress,
    pub query: &'a RecordQuery,
    pub private: Option<&'a PrivateSource<'a>>,
}

impl<'a> Listing<'a> {
    /// The first records from `begin` on that match the query.
    pub fn page(&self, begin: Option<&RecordId>, limit: usize) -> Result<RecordPage, SearchError> {
        let state = self.chain.state();
        let registry = self.chain.registry();
        let records = RecordTable::at(&*state, self.query.as_of.moment);
        let key = registry.record_types.get(&self.query.record_type).and_then(sole_key);
        let [first, end] = self.span(key);
        let mut from = begin.map(RecordId::state_key).unwrap_or_default().max(first);

        let mut sides = Vec::new();
        if self.private.is_none_or(|private| private.view.holders.is_empty()) {
            sides.push(self.side(None, &records, key)?);
        }
        if let Some(private) = self.private
            && private.contents.has(&self.query.record_type)?
        {
            sides.push(self.side(Some(private), &records, key)?);
        }

        let mut page = RecordPage::default();
        let mut cost = 0;
        let mut bytes = 0;
        let mut has_ranges = false;
        while from < end {
            // Reading a range from an index pays only after many records have failed to match.
            let needs_ranges =
                !has_ranges && page.looked_at >= MISSES + (1 + MISSES_PER_HIT) * page.records.len();
            has_ranges |= needs_ranges;
            for side in &mut sides {
                if needs_ranges {
                    self.add_ranges(side, &from)?;
                }
                if side.ahead.is_empty() {
                    self.read_ahead(side, &records, [&from, &end], &mut cost)?;
                }
            }

            sides.retain(|side| !side.ahead.is_empty());
            let Some(id) = sides.iter().map(|side| &side.ahead[0].0).min().cloned() else { break };
            // The first record is read whatever it costs, so that every page makes progress.
            if page.records.len() >= limit
                || bytes >= PAGE_BYTES
                || (cost >= COST && page.looked_at > 0)
            {
                return Ok(RecordPage { next: Some(id), ..page });
            }

            let next = sides
                .iter_mut()
                .filter(|side| side.ahead[0].0 == id)
                .filter_map(|side| side.ahead.pop_front());
            let mut found: Vec<ViewedRecord> = next.flat_map(|(_, found)| found).collect();
            page.looked_at += 1;
            cost += 1 + found
                .iter()
                .map(|one| size(&one.revision) / LOOK_BYTES + private_cost(one))
                .sum::<usize>();

            found.retain(|one| self.query.matches(&one.revision));
            if !page.records.is_empty() && page.records.len() + found.len() > limit {
                return Ok(RecordPage { next: Some(id), ..page });
            }
            for mut one in found {
                if let Some(private) = self.private.filter(|_| one.private.is_some()) {
                    one = private.complete(one)?;
                    cost += one.revision.links.len() * PRIVATE_LOOKS;
                }
                bytes += size(&one.revision);
                page.records.push(one);
            }
            from = behind(id.state_key());
        }

        Ok(page)
    }

    /// Reads the next candidates in a span, if there are any.
    fn read_ahead(
        &self,
        side: &mut Side<'_>,
        records: &Records<'_>,
        span @ [from, end]: [&[u8]; 2],
        cost: &mut usize,
    ) -> Result<(), SearchError> {
        let public = |(id, revision): (RecordId, Option<Revision>)| {
            (
                id.clone(),
                revision
                    .map(|revision| ViewedRecord::public(id, revision))
                    .into_iter()
                    .collect::<Vec<_>>(),
            )
        };

        if side.lists.is_empty() {
            let some = records.between(from, end, RECORDS_AT_ONCE).map_err(ReadError::from)?;
            side.ahead.extend(some.into_iter().map(public));
        } else if let Some(id) = self.candidate(&mut side.lists, span, cost)? {
            side.ahead.push_back(match side.source {
                Some(private) => (id.clone(), private.get(&id, private.view.holders)?),
                None => public((id.clone(), records.get(&id).map_err(ReadError::from)?)),
            });
        }
        Ok(())
    }

    /// Returns the range of state keys to read, with an exclusive end. Text bounds on the key field
    /// narrow the range.
    fn span(&self, key: Option<&str>) -> [Vec<u8>; 2] {
        let prefix = start_of(&self.query.record_type);
        let with = |text: &str, end: &[u8]| [&prefix, text.as_bytes(), end].concat();
        let [mut first, mut end] = [prefix.clone(), with("", &[u8::MAX])];

        for test in key.into_iter().flat_map(|key| bounds(&self.query.conditions, key)) {
            match test {
                // Times among the keys are compared in UTC, where their date may differ by a day.
                Test::AtLeast { least: Scalar::Text(least), .. } if begins_with_date(least) => {
                    first = first.max(with(&days_around(least).unwrap_or_default()[0], &[]));
                }
                Test::AtMost { most: Scalar::Text(most), .. } if begins_with_date(most) => {
                    end = end.min(with(&days_around(most).unwrap_or_default()[1], &[u8::MAX]));
                }
                Test::AtLeast { least: Scalar::Text(least), .. } => {
                    first = first.max(with(least, &[]))
                }
                // A key ends with a zero byte, which must not be taken for one in the bound.
                Test::AtMost { most: Scalar::Text(most), .. } if !most.contains('\0') => {
                    end = end.min(with(most, &[1]))
                }
                _ => {}
            }
        }
        [first, end]
    }

    /// Returns the fields whose indexes can answer the query, each with the prefix of its entries.
    fn indexed(&self, source: Source<'a>) -> Result<Vec<(&'a str, Vec<u8>)>, SearchError> {
        let RecordQuery { record_type, as_of, .. } = self.query;
        let mut fields = Vec::new();
        let Some(private) = source else {
            for index in self.progress.of_types.get(record_type).into_iter().flatten() {
                if index.height >= as_of.height {
                    fields.push((index.field.as_str(), records_key(index.number, &[])));
                }
            }
            return Ok(fields);
        };

        let definition = private.view.registry.record_types.get(record_type);
        for field in definition.into_iter().flat_map(fields_of) {
            let prefix = subject(VALUES, field);
            if private.is_indexed(record_type, &prefix)? {
                fields.push((field.as_str(), prefix));
            }
        }
        Ok(fields)
    }

    /// Returns the records whose entries in the index have this prefix.
    fn list(&self, source: Source<'a>, prefix: Vec<u8>) -> Candidates<'a> {
        match source {
            Some(private) => Candidates::Private(private, (self.query.record_type.clone(), prefix)),
            None => Candidates::Public(RowCursor::new(self.table, prefix)),
        }
    }

    /// Begins a side with a list for each equality condition on the key or on an indexed field.
    fn side(
        &self,
        source: Source<'a>,
        records: &Records<'_>,
        key: Option<&str>,
    ) -> Result<Side<'a>, SearchError> {
        let RecordQuery { record_type, conditions, .. } = self.query;
        let mut lists = Vec::new();
        for values in key.into_iter().flat_map(|key| equalities(conditions, key)) {
            lists.push(Candidates::Few(match source {
                Some(private) => private.with_key(record_type, values)?,
                None => {
                    let found = with_key(records, record_type, values)?;
                    found.iter().map(|(id, _)| id.state_key()).collect()
                }
            }));
        }

        for (field, prefix) in self.indexed(source)? {
            for values in equalities(conditions, field) {
                let keys = values.iter().map(Scalar::key).chain([MANY.to_vec()]);
                let any = keys.map(|key| self.list(source, [&prefix[..], &key].concat()));
                lists.push(Candidates::Any(any.collect()));
            }
        }

        // The state lists only public records.
        if lists.is_empty() && source.is_some() {
            lists.push(self.list(source, KEYS.to_vec()));
        }
        Ok(Side { source, lists, ahead: VecDeque::new() })
    }

    /// Adds a list for each indexed field with bounds, unless its range has more than
    /// [`RANGE_ENTRIES`] entries.
    fn add_ranges(&self, side: &mut Side<'a>, from: &[u8]) -> Result<(), SearchError> {
        for (field, prefix) in self.indexed(side.source)? {
            let Some(range) = key_range(&self.query.conditions, field) else { continue };
            let found = match side.source {
                Some(private) => self.private_range(private, &prefix, range)?,
                None => self.public_range(&prefix, range, from)?,
            };
            side.lists.extend(found.map(Candidates::Few));
        }
        Ok(())
    }

    fn public_range(
        &self,
        prefix: &[u8],
        range: [Vec<u8>; 2],
        from: &[u8],
    ) -> Result<Option<BTreeSet<Vec<u8>>>, IndexError> {
        let [first, end] = range.map(|key| [prefix, &key].concat());
        let many = self.table.parts(&[prefix, MANY].concat());
        let within = (first < end).then(|| self.table.keys(first, end));

        let mut found = Vec::new();
        let mut read = 0;
        for mut rows in [many].into_iter().chain(within) {
            rows.seek_to_first();
            while let Some(row) = self.table.row(&rows)? {
                let record = self.table.record_of(row)?;
                if record >= from {
                    found.push(record.to_vec());
                }
                read += 1;
                if read > RANGE_ENTRIES {
                    return Ok(None);
                }
                rows.next();
            }
        }
        Ok(Some(found.into_iter().collect()))
    }

    fn private_range(
        &self,
        PrivateSource { contents, .. }: &PrivateSource<'_>,
        prefix: &[u8],
        range: [Vec<u8>; 2],
    ) -> Result<Option<BTreeSet<Vec<u8>>>, SearchError> {
        let record_type = &self.query.record_type;
        let under = |key: &[u8]| contents.prefix(record_type, &[prefix, key]);
        let [first, end] = range.map(|key| under(&key));

        let within = contents.scan(&under(&[]), &first);
        let within = within.take_while(|entry| !entry.as_ref().is_ok_and(|entry| *entry >= end));
        let all = contents.scan(&under(MANY), &[]).chain(within).take(RANGE_ENTRIES + 1);
        let all = all.collect::<Result<Vec<_>, _>>()?;
        if all.len() > RANGE_ENTRIES {
            return Ok(None);
        }
        Ok(Some(all.into_iter().filter_map(|entry| state_key(record_type, &entry)).collect()))
    }

    /// Returns the first record in a span that is in all lists. If the search costs too much,
    /// returns an earlier record that is in only some of them.
    fn candidate(
        &self,
        lists: &mut [Candidates<'_>],
        [from, end]: [&[u8]; 2],
        cost: &mut usize,
    ) -> Result<Option<RecordId>, SearchError> {
        let mut at = from.to_vec();
        let mut agreeing = 0;
        for turn in (0..lists.len()).cycle() {
            let Some(found) =
                lists[turn].seek(self.table, &at)?.filter(|found| found.as_slice() < end)
            else {
                return Ok(None);
            };
            agreeing = if found == at { agreeing + 1 } else { 1 };
            at = found;
            *cost += 1;
            if agreeing == lists.len() || *cost >= COST {
                break;
            }
        }

        Ok(Some(self.table.id_of(&at)?))
    }
}

/// Returns the records whose single key field has one of these values. For each value, an
/// organisation has at most one record.
pub(super) fn with_key(
    records: &Records<'_>,
    record_type: &Name,
    values: &[Scalar<'_>],
) -> Result<Vec<(RecordId, Revision)>, ReadError> {
    let mut found = Vec::new();
    for key in values.iter().filter_map(Scalar::record_key).collect::<BTreeSet<_>>() {
        found.extend(records.namesakes(&RecordId {
            record_type: record_type.clone(),
            key,
            owner: None,
        })?);
    }
    Ok(found)
}

fn begins_with_date(text: &str) -> bool {
    text.get(..10).and_then(|date| numbers(date, "0000-00-00")).is_some()
}

/// Returns the days before and after the date with which a text begins. `None` if any of the three
/// days is not in the calendar.
fn days_around(text: &str) -> Option<[String; 2]> {
    let date = text.get(..10)?;
    let day = |time: &str| in_utc(&format!("{date}T{time}")).map(|utc| utc[..10].to_owned());
    Some([day("00:00+01:00")?, day("23:00-01:00")?])
}

/// The first key after this one.
pub(super) fn behind(mut key: Vec<u8>) -> Vec<u8> {
    key.push(0);
    key
}

/// Returns how many more looks a private record may cost than a public one, because its links and
/// documents need earlier revisions. Finding the latest revision reads up to twice [`MAX_LOOKBACK`]
/// revisions, and completing it reads up to [`MAX_LOOKBACK`] more.
pub(super) fn private_cost(found: &ViewedRecord) -> usize {
    let revisions = found
        .private
        .as_ref()
        .map_or(0, |private| private.record.last.revision.min(3 * MAX_LOOKBACK) as usize);
    revisions * (PRIVATE_LOOKS + size(&found.revision) / LOOK_BYTES)
}

/// Returns the approximate size of a revision in a page, in bytes.
pub(super) fn size(revision: &Revision) -> usize {
    /// The names of a type and an owner, or of an author.
    const NAMES_BYTES: usize = 32;
    let links: usize = revision.links.iter().map(|link| link.key.len() + NAMES_BYTES).sum();
    revision.content.as_bytes().len() + links + NAMES_BYTES
}

#[cfg(test)]
mod tests {
    use super::days_around;

    #[test]
    fn dated_bounds_are_widened_by_a_day() {
        assert_eq!(days_around("2026-03-01-0001").unwrap(), ["2026-02-28", "2026-03-02"]);
        assert_eq!(days_around("2026-12-31").unwrap(), ["2026-12-30", "2027-01-01"]);
        assert_eq!(days_around("2026-02-30"), None);
    }
}
