//! Follows the links of a record, as they were at one moment: to what it names, and to what names it.
//!
//! A revision has its own links. For the other direction, the index has each record that ever named a target, and its
//! revision at the moment says whether it did then.
//!
//! A walk is by breadth, and in the order of keys. So it is the same at every node, and a page finds its beginning by
//! walking again. One step needs no such repetition, and has no bound. An answer is whole, or refused.

use std::{
    collections::{BTreeSet, VecDeque},
    ops::ControlFlow,
};

use minidlt_protocol::{
    keyed::{RecordId, RecordTable, Revision},
    types::Height,
};

use super::{
    Chain,
    page::{COST, PAGE_BYTES, SearchError},
    records::{AsOf, Records, size},
    table::{Table, links_key},
};
use crate::ledger::reader::ReadError;

/// The work for reading a record, counted in links that lead to a record that is known.
const RECORD_WORK: usize = 16;
/// So many bytes of a record are as much work as such a link.
const WORK_BYTES: usize = 256;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Direction {
    /// To the records that it names.
    Out,
    /// To those that name it.
    In,
}

#[derive(Debug, Clone)]
pub struct LinkQuery {
    pub record: RecordId,
    pub as_of: AsOf,
    /// Walked one after the other.
    pub directions: BTreeSet<Direction>,
    /// Most steps.
    pub depth: u32,
    /// Most records that a walk of several steps may read. Large ones count as several.
    pub most_records: usize,
}

/// A record that a walk has reached.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    pub direction: Direction,
    /// The least number of steps to it.
    pub depth: u32,
    /// The record that is one step nearer.
    pub via: RecordId,
    pub id: RecordId,
    pub revision: Revision,
}

/// A place in the answer to a query.
pub type LinkPosition = (Direction, RecordId);

#[derive(Debug, Default)]
pub struct LinkPage {
    pub links: Vec<Link>,
    /// Where the next page begins. `None` if there is none.
    pub next: Option<LinkPosition>,
}

/// The first links from `begin` on. `indexed` is the last block whose links the table has.
pub(super) fn page(
    (table, chain, indexed): (&Table, &dyn Chain, Height),
    query: &LinkQuery,
    begin: Option<&LinkPosition>,
    limit: usize,
) -> Result<LinkPage, SearchError> {
    if query.directions.contains(&Direction::In) && indexed < query.as_of.height {
        return Err(SearchError::Behind { indexed, asked: query.as_of.height });
    }
    let (state, mut page, mut bytes) = (chain.state(), LinkPage::default(), 0);
    let records = RecordTable::at(&*state, query.as_of.moment);
    for &direction in query.directions.iter().filter(|direction| begin.is_none_or(|(first, _)| first <= *direction)) {
        let begin = begin.filter(|(first, _)| *first == direction).map(|(_, id)| id);
        // A deeper walk passes over what is before the page; one step begins there.
        let (from, mut awaited) = if query.depth == 1 { (begin, None) } else { (None, begin) };
        let mut walk = Walk { table, records: &records, query, direction, seen: BTreeSet::new(), work: 0 };
        let stopped = walk.run(from, |link| {
            awaited.take_if(|first| **first == link.id);
            if awaited.is_none() {
                if page.links.len() >= limit || bytes >= PAGE_BYTES {
                    return ControlFlow::Break(link.id);
                }
                bytes += size(&link.revision);
                page.links.push(link);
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
    query: &'a LinkQuery,
    direction: Direction,
    seen: BTreeSet<RecordId>,
    work: usize,
}

type Neighbours<'a> = Box<dyn Iterator<Item = Result<RecordId, SearchError>> + 'a>;

impl<'a> Walk<'a> {
    /// Passes on each record that is reached. Returns the one at which the walk stopped, unless it came to its end.
    fn run(
        &mut self,
        from: Option<&RecordId>,
        mut take: impl FnMut(Link) -> ControlFlow<RecordId>,
    ) -> Result<Option<RecordId>, SearchError> {
        let (LinkQuery { record, depth: most, .. }, direction) = (self.query, self.direction);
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
                let Some(revision) = self.reach(&via, &id)? else { continue };
                if depth < *most {
                    queue.push_back((id.clone(), depth + 1));
                }
                if let ControlFlow::Break(id) = take(Link { direction, depth, via: via.clone(), id, revision }) {
                    return Ok(Some(id));
                }
            }
        }
        Ok(None)
    }

    /// The revision of a neighbour, if it is new and was linked at the moment.
    fn reach(&mut self, via: &RecordId, id: &RecordId) -> Result<Option<Revision>, ReadError> {
        if self.seen.contains(id) {
            self.work += 1;
            return Ok(None);
        }
        let found = self.records.get(id)?;
        self.work += RECORD_WORK + found.as_ref().map_or(0, size) / WORK_BYTES;
        let found = found.filter(|found| self.direction == Direction::Out || found.links.binary_search(via).is_ok());
        self.seen.extend(found.as_ref().map(|_| id.clone()));
        Ok(found)
    }

    /// The records that may be one step away, from `from` on.
    fn neighbours(&self, of: &RecordId, from: Option<&RecordId>) -> Result<Neighbours<'a>, SearchError> {
        if self.direction == Direction::Out {
            let mut links = self.records.get(of).map_err(ReadError::from)?.map(|found| found.links).unwrap_or_default();
            links.retain(|link| from <= Some(link));
            return Ok(Box::new(links.into_iter().map(Ok)));
        }
        let (table, prefix) = (self.table, links_key(of));
        let mut rows = table.parts(&prefix);
        rows.seek([prefix, from.map(RecordId::state_key).unwrap_or_default()].concat());
        Ok(Box::new(std::iter::from_fn(move || {
            let id = table.row(&rows).transpose()?.and_then(|row| table.id_of(table.record_of(row)?));
            if id.is_ok() {
                rows.next();
            }
            Some(id.map_err(SearchError::from))
        })))
    }
}
