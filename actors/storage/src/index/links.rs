//! Follows the links of a record as they were at one moment: out to the records that it references,
//! and in from the records that reference it.
//!
//! A revision stores its outgoing links. For incoming links, the index lists every record that has
//! ever referenced a target. That record's revision at the moment shows whether it did so then.
//!
//! A walk is breadth-first and in key order, so it is the same at every node. A later page finds
//! its start by repeating the walk. A walk of one step needs no repetition, and may reach any
//! number of records. A deeper walk that reads too many records is refused, never truncated.

use std::{
    collections::{BTreeSet, VecDeque},
    ops::ControlFlow,
};

use minidlt_protocol::{
    advice::{PrivateRevision, ViewedRecord},
    keyed::{RecordId, RecordTable, Revision},
    types::Height,
};

use super::{
    Chain,
    page::{COST, PAGE_BYTES, SearchError},
    private::PrivateSource,
    records::{AsOf, Candidates, Records, behind, private_cost, size},
    row_cursor::RowCursor,
    table::{Table, links_key},
};
use crate::ledger::reader::ReadError;

/// The work for reading a record, counted in links that lead to a record that is known.
const RECORD_WORK: usize = 16;
/// So many bytes of a record are as much work as such a link.
const WORK_BYTES: usize = 256;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Direction {
    /// To the records that the record references.
    Out,
    /// To the records that reference the record.
    In,
}

#[derive(Debug, Clone)]
pub struct LinkQuery {
    pub record: RecordId,
    pub as_of: AsOf,
    /// The directions, which are walked one after the other.
    pub directions: BTreeSet<Direction>,
    /// The maximum number of steps.
    pub depth: u32,
    /// The maximum number of records that a walk of several steps may read. A large record counts
    /// as several.
    pub most_records: usize,
}

/// A record that a walk has reached.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    pub direction: Direction,
    /// The least number of steps to it.
    pub depth: u32,
    /// The record that is one step nearer to the start.
    pub via: RecordId,
    pub id: RecordId,
    pub revision: Revision,
    pub private: Option<PrivateRevision>,
}

/// A place in the answer to a query.
pub type LinkPosition = (Direction, RecordId);

#[derive(Debug, Default)]
pub struct LinkPage {
    pub links: Vec<Link>,
    /// Where the next page begins. `None` if there is none.
    pub next: Option<LinkPosition>,
}

/// Returns the page of links that starts at `begin`. `indexed` is the last block whose links are in
/// the table.
pub(super) fn page(
    (table, chain, indexed): (&Table, &dyn Chain, Height),
    query: &LinkQuery,
    begin: Option<&LinkPosition>,
    limit: usize,
    private: Option<&PrivateSource<'_>>,
) -> Result<LinkPage, SearchError> {
    if query.directions.contains(&Direction::In) && indexed < query.as_of.height {
        return Err(SearchError::Behind { indexed, asked: query.as_of.height });
    }

    let state = chain.state();
    let mut page = LinkPage::default();
    let mut bytes = 0;
    let records = RecordTable::at(&*state, query.as_of.moment);
    for &direction in query
        .directions
        .iter()
        .filter(|direction| begin.is_none_or(|(first, _)| first <= *direction))
    {
        let begin = begin.filter(|(first, _)| *first == direction).map(|(_, id)| id);
        // A walk of one step can seek to the start of the page. A deeper walk starts over, and
        // skips the records of earlier pages.
        let (from, mut awaited) = if query.depth == 1 { (begin, None) } else { (None, begin) };
        let mut walk = Walk {
            table,
            records: &records,
            private,
            query,
            direction,
            seen: BTreeSet::new(),
            work: 0,
        };

        let stopped = walk.run(from, |id, links| {
            awaited.take_if(|first| **first == *id);
            if awaited.is_none() {
                if !page.links.is_empty()
                    && (page.links.len() + links.len() > limit || bytes >= PAGE_BYTES)
                {
                    return ControlFlow::Break(());
                }
                bytes += links.iter().map(|link| size(&link.revision)).sum::<usize>();
                page.links.extend(links);
            }
            ControlFlow::Continue(())
        })?;
        if let Some(id) = stopped {
            return Ok(LinkPage { next: Some((direction, id)), ..page });
        }
    }

    Ok(page)
}

/// A walk in one direction.
struct Walk<'a> {
    table: &'a Table,
    records: &'a Records<'a>,
    private: Option<&'a PrivateSource<'a>>,
    query: &'a LinkQuery,
    direction: Direction,
    seen: BTreeSet<RecordId>,
    work: usize,
}

type Neighbours<'a> = Box<dyn Iterator<Item = Result<RecordId, SearchError>> + 'a>;

impl<'a> Walk<'a> {
    /// Calls `take` with the records of each name that the walk reaches. If the walk stops early,
    /// returns the name at which it stopped.
    fn run(
        &mut self,
        from: Option<&RecordId>,
        mut take: impl FnMut(&RecordId, Vec<Link>) -> ControlFlow<()>,
    ) -> Result<Option<RecordId>, SearchError> {
        let LinkQuery { record, depth: most, .. } = self.query;
        let direction = self.direction;
        let mut queue = VecDeque::from([(record.clone(), 1)]);
        self.seen.insert(record.clone());

        while let Some((via, depth)) = queue.pop_front() {
            for id in self.neighbours(&via, from)? {
                let id = id?;
                if *most == 1 && self.work >= COST * RECORD_WORK {
                    return Ok(Some(id));
                }
                if *most > 1 && self.work >= self.query.most_records * RECORD_WORK {
                    return Err(SearchError::TooManyLinks(self.query.most_records));
                }

                let found = self.reach(&via, &id)?;
                if found.is_empty() {
                    continue;
                }
                if depth < *most {
                    queue.push_back((id.clone(), depth + 1));
                }

                let link = |ViewedRecord { id, revision, private }| Link {
                    direction,
                    depth,
                    via: via.clone(),
                    id,
                    revision,
                    private,
                };
                if take(&id, found.into_iter().map(link).collect()).is_break() {
                    return Ok(Some(id));
                }
            }
        }

        Ok(None)
    }

    /// Returns the public and private records with this name. An outgoing reference means only the
    /// public record, if there is one that is not cancelled.
    fn get(&self, id: &RecordId) -> Result<Vec<ViewedRecord>, SearchError> {
        if let Some(private) = self.private.filter(|_| *id == self.query.record) {
            return Ok(private
                .view
                .get(id)?
                .map(|start| private.complete(start))
                .transpose()?
                .into_iter()
                .collect::<Vec<_>>());
        }

        let public = self.records.get(id).map_err(ReadError::from)?;
        let is_meant = self.direction == Direction::Out
            && public.as_ref().is_some_and(|found| !found.cancelled);
        let mut all: Vec<_> =
            public.map(|found| ViewedRecord::public(id.clone(), found)).into_iter().collect();
        if let Some(private) = self.private.filter(|_| !is_meant) {
            for found in private.get(id, &[])? {
                all.push(private.complete(found)?);
            }
        }
        Ok(all)
    }

    /// Returns the records named `id` that were linked with `via` at the query's moment. Returns
    /// none if the walk has reached this name before.
    fn reach(&mut self, via: &RecordId, id: &RecordId) -> Result<Vec<ViewedRecord>, SearchError> {
        if self.seen.contains(id) {
            self.work += 1;
            return Ok(vec![]);
        }

        let mut found = self.get(id)?;
        let work = found
            .iter()
            .map(|one| size(&one.revision) / WORK_BYTES + private_cost(one) * RECORD_WORK);
        self.work += RECORD_WORK + work.sum::<usize>();

        found.retain(|one| {
            self.direction == Direction::Out || one.revision.links.binary_search(via).is_ok()
        });
        self.seen.extend(found.first().map(|_| id.clone()));
        Ok(found)
    }

    /// The records that may be one step away, from `from` on.
    fn neighbours(
        &self,
        of: &RecordId,
        from: Option<&RecordId>,
    ) -> Result<Neighbours<'a>, SearchError> {
        if self.direction == Direction::Out {
            let mut links: BTreeSet<_> =
                self.get(of)?.into_iter().flat_map(|found| found.revision.links).collect();
            links.retain(|link| from <= Some(link));
            return Ok(Box::new(links.into_iter().map(Ok)));
        }

        let table = self.table;
        let mut lists = vec![Candidates::Public(RowCursor::new(table, links_key(of)))];
        if let Some(private) = self.private {
            for list in private.referrers(of)? {
                lists.push(Candidates::Private(private, list));
            }
        }

        let mut referrers = Candidates::Any(lists);
        let mut from = from.map(RecordId::state_key).unwrap_or_default();
        let mut next = move || -> Result<Option<RecordId>, SearchError> {
            let Some(first) = referrers.seek(table, &from)? else { return Ok(None) };
            let id = table.id_of(&first)?;
            from = behind(first);
            Ok(Some(id))
        };
        Ok(Box::new(std::iter::from_fn(move || next().transpose())))
    }
}
