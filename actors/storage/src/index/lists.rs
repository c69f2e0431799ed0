//! Lists of places, each in the order of the chain, and the places that are in all of them.

use minidlt_protocol::types::Height;
use rocksdb::DBRawIterator;

use super::{
    query::Order,
    table::{
        IndexError, PLACE_BYTES, Table, TransactionPosition, in_part, part_key, part_of, places_key,
    },
};

/// The places of transactions that meet one part of a query.
pub enum List<'a> {
    /// Transactions with a trait, or with one of some values.
    Any(Vec<Rows<'a>>),
    /// Transactions with a value in a range.
    Range(Range<'a>),
    /// Transactions of a key, or with a value in a range, if they are few: all their places, in the
    /// order of the chain.
    Few(Vec<TransactionPosition>),
    /// What is in a list, and the places of a trait or a value besides.
    Or(Box<List<'a>>, Rows<'a>),
}

/// Most rows and places of a range that are read and sorted at once. The latter are about as many
/// as a part of the chain has.
const FEW_ROWS: usize = 256;
const FEW_PLACES: usize = 10_000;

/// Where a list continues.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Next {
    place: TransactionPosition,
    /// If `false`, the list has nothing before this place, and it is not known yet what it has from
    /// there on.
    is_found: bool,
}

/// Places of a row that can be read for the cost of one look into a list.
const PLACES_PER_LOOK: usize = 1_000;

/// The places of a trait or a value. Each row has those in one part of the chain.
pub struct Rows<'a> {
    table: &'a Table,
    /// At the row that `read` was read from, if there is one.
    rows: DBRawIterator<'a>,
    prefix: Vec<u8>,
    read: Option<LastRow>,
    /// From this place on there is nothing, in the order of the query.
    end: Option<TransactionPosition>,
}

/// The row that was read last: the first one that has a place from `from` on.
struct LastRow {
    from: TransactionPosition,
    places: Vec<[u8; PLACE_BYTES]>,
}

impl<'a> Rows<'a> {
    pub fn new(table: &'a Table, prefix: Vec<u8>) -> Self {
        Self { table, rows: table.parts(&prefix), prefix, read: None, end: None }
    }

    fn seek(
        &mut self,
        from: TransactionPosition,
        order: Order,
        cost: &mut usize,
    ) -> Result<Option<TransactionPosition>, IndexError> {
        if self.end.is_some_and(|end| nearer(end, from, order) == end) {
            return Ok(None);
        }
        let read = self.read.take().filter(|read| nearer(read.from, from, order) == read.from);
        if let Some(read) = read {
            let found = nearest(&read.places, from.to_bytes(), order);
            if let Some(found) = found {
                self.read = Some(read);
                return Ok(TransactionPosition::from_bytes(&found));
            }
            // Usually the next row has it.
            self.step(order);
            if let Some(found) = self.read(from, order, cost)? {
                return Ok(Some(found));
            }
        }
        self.begin(from.height)?;
        if let Some(found) = self.read(from, order, cost)? {
            return Ok(Some(found));
        }
        // The part that contains `from` has nothing further in this direction.
        self.step(order);
        let found = self.read(from, order, cost)?;
        if found.is_none() {
            self.end = Some(from);
        }
        Ok(found)
    }

    /// Moves to the last row whose part begins at or before this block, or else to the first row.
    fn begin(&mut self, height: Height) -> Result<(), IndexError> {
        self.rows.seek_for_prev(in_part(self.prefix.clone(), height));
        // There is no such row. If reading had failed, an error would have been returned.
        if self.table.row(&self.rows)?.is_none() {
            self.rows.seek_to_first();
        }
        Ok(())
    }

    fn step(&mut self, order: Order) {
        match order {
            _ if !self.rows.valid() => {}
            Order::OldestFirst => self.rows.next(),
            Order::NewestFirst => self.rows.prev(),
        }
    }

    /// The first place in the current row from `from` on.
    fn read(
        &mut self,
        from: TransactionPosition,
        order: Order,
        cost: &mut usize,
    ) -> Result<Option<TransactionPosition>, IndexError> {
        let Some((_, row)) = self.table.row(&self.rows)? else { return Ok(None) };
        let places = row.as_chunks().0.to_vec();
        *cost += places.len() / PLACES_PER_LOOK;
        let found = nearest(&places, from.to_bytes(), order);
        if found.is_some() {
            self.read = Some(LastRow { from, places });
        }
        Ok(found.and_then(|place| TransactionPosition::from_bytes(&place)))
    }

    /// The first block from `from` on that has a place.
    pub fn first_block(&mut self, from: Height) -> Result<Option<Height>, IndexError> {
        Ok(self
            .seek(TransactionPosition::first_of(from), Order::OldestFirst, &mut 0)?
            .map(|place| place.height))
    }

    /// The number of places in these blocks. Stops counting at `most`.
    pub fn count(&mut self, from: Height, to: Height, most: u64) -> Result<u64, IndexError> {
        let within = TransactionPosition::first_of(from).to_bytes()
            ..=TransactionPosition::last_of(to).to_bytes();
        let mut count = 0;
        self.begin(from)?;
        while let Some((_, row)) = self.table.row(&self.rows)?.filter(|_| count < most) {
            let places = row.as_chunks().0;
            if places.first().is_some_and(|first| first > within.end()) {
                break;
            }
            count += places.iter().filter(|place| within.contains(*place)).count() as u64;
            self.rows.next();
        }
        Ok(count.min(most))
    }
}

/// Reads the places of a range of values, one part of the chain after another. A part has few
/// enough places to sort them.
pub struct Range<'a> {
    table: &'a Table,
    rows: DBRawIterator<'a>,
    /// The number of the field.
    number: u16,
    /// The first key of the range, and the first one after it.
    keys: [Vec<u8>; 2],
    /// The part that was read last, and the places that were found there.
    part: Option<Height>,
    places: Vec<TransactionPosition>,
}

/// Rows that can be read one after another for the cost of one look into a list.
const ROWS_PER_LOOK: usize = 32;

impl<'a> Range<'a> {
    fn new(table: &'a Table, number: u16, keys: [Vec<u8>; 2]) -> Self {
        let rows = table.keys(
            part_key(number, Height::GENESIS, &[]),
            part_key(number + 1, Height::GENESIS, &[]),
        );
        Self { table, rows, number, keys, part: None, places: Vec::new() }
    }

    fn seek(
        &mut self,
        from: TransactionPosition,
        order: Order,
        cost: &mut usize,
    ) -> Result<Option<Next>, IndexError> {
        // The part that contains this place, if it has any rows.
        let own = self.part(from.height, Order::NewestFirst)?;
        let part = match (own, order) {
            (None, Order::OldestFirst) => self.part(from.height, order)?,
            _ => own,
        };
        let Some(part) = part else { return Ok(None) };
        if self.part != Some(part) {
            *cost += self.read(part)?;
        }
        if let Some(place) = nearest(&self.places, from, order) {
            return Ok(Some(Next { place, is_found: true }));
        }
        let behind = match order {
            Order::OldestFirst => self.part(from.height.max(part).next(), order)?,
            Order::NewestFirst => part.previous(),
        };
        Ok(behind.map(|height| Next { place: first_within(height, order), is_found: false }))
    }

    /// The first part that begins at or after this block. For `NewestFirst`, the last one that
    /// begins at or before it.
    fn part(&mut self, height: Height, order: Order) -> Result<Option<Height>, IndexError> {
        let height = if order == Order::NewestFirst { height.next() } else { height };
        seek(&mut self.rows, &part_key(self.number, height, &[]), order);
        Ok(self.table.row(&self.rows)?.and_then(|(key, _)| part_of(key)))
    }

    /// Reads and sorts the places of the range in this part. Returns the cost in looks.
    fn read(&mut self, part: Height) -> Result<usize, IndexError> {
        let [from, to] = [0, 1].map(|at| part_key(self.number, part, &self.keys[at]));
        self.places.clear();
        self.rows.seek(from);
        let mut read = 0;
        while let Some((_, row)) =
            self.table.row(&self.rows)?.filter(|(key, _)| *key < to.as_slice())
        {
            self.places.extend(places(row));
            read += 1;
            self.rows.next();
        }
        let cost = read / ROWS_PER_LOOK + self.places.len() / PLACES_PER_LOOK;
        // The records of one transaction may have different values in the range.
        self.places.sort_unstable();
        self.places.dedup();
        self.part = Some(part);
        Ok(cost)
    }
}

fn places(row: &[u8]) -> impl Iterator<Item = TransactionPosition> {
    row.as_chunks::<PLACE_BYTES>()
        .0
        .iter()
        .filter_map(|place| TransactionPosition::from_bytes(place))
}

fn seek(rows: &mut DBRawIterator<'_>, key: &[u8], order: Order) {
    match order {
        Order::OldestFirst => rows.seek(key),
        Order::NewestFirst => rows.seek_for_prev(key),
    }
}

impl<'a> List<'a> {
    /// The places of a field's values from the first key on, and before the second.
    pub fn of_range(table: &'a Table, number: u16, keys: [Vec<u8>; 2]) -> Result<Self, IndexError> {
        let few = few(table, keys.each_ref().map(|key| places_key(number, key)))?;
        Ok(few.map_or_else(|| Self::Range(Range::new(table, number, keys)), Self::Few))
    }

    /// Where the list continues from this place on, in this order.
    fn seek(
        &mut self,
        from: TransactionPosition,
        order: Order,
        cost: &mut usize,
    ) -> Result<Option<Next>, IndexError> {
        // The list within it counts the look.
        *cost += usize::from(!matches!(self, Self::Or(..)));
        let place = match self {
            Self::Any(lists) => {
                let mut nearest = None;
                for rows in lists {
                    nearest = rows
                        .seek(from, order, cost)?
                        .into_iter()
                        .chain(nearest)
                        .reduce(|a, b| nearer(a, b, order));
                }
                nearest
            }
            Self::Range(range) => return range.seek(from, order, cost),
            Self::Or(list, others) => {
                let other =
                    others.seek(from, order, cost)?.map(|place| Next { place, is_found: true });
                let both = list.seek(from, order, cost)?.into_iter().chain(other);
                return Ok(both.reduce(|a, b| {
                    match (a.place == b.place, nearer(a.place, b.place, order) == a.place) {
                        (true, _) => Next { is_found: a.is_found || b.is_found, ..a },
                        (false, true) => a,
                        (false, false) => b,
                    }
                }));
            }
            Self::Few(places) => nearest(places, from, order),
        };
        Ok(place.map(|place| Next { place, is_found: true }))
    }
}

/// All places in these rows, sorted. `None` if there are too many.
fn few(
    table: &Table,
    [from, to]: [Vec<u8>; 2],
) -> Result<Option<Vec<TransactionPosition>>, IndexError> {
    let mut rows = table.keys(from, to);
    let mut found = Vec::new();
    rows.seek_to_first();
    for _ in 0..FEW_ROWS {
        let Some((_, row)) = table.row(&rows)? else {
            found.sort_unstable();
            found.dedup();
            return Ok(Some(found));
        };
        found.extend(places(row));
        if found.len() > FEW_PLACES {
            break;
        }
        rows.next();
    }
    Ok(None)
}

fn nearer(a: TransactionPosition, b: TransactionPosition, order: Order) -> TransactionPosition {
    match order {
        Order::OldestFirst => a.min(b),
        Order::NewestFirst => a.max(b),
    }
}

/// The first item from `from` on, in this order. `sorted` is in the order of the chain.
fn nearest<T: Ord + Copy>(sorted: &[T], from: T, order: Order) -> Option<T> {
    let found = match order {
        Order::OldestFirst => sorted.get(sorted.partition_point(|one| *one < from)),
        Order::NewestFirst => sorted[..sorted.partition_point(|one| *one <= from)].last(),
    };
    found.copied()
}

/// The first place of a block, in this order.
pub fn first_within(height: Height, order: Order) -> TransactionPosition {
    match order {
        Order::OldestFirst => TransactionPosition::first_of(height),
        Order::NewestFirst => TransactionPosition::last_of(height),
    }
}

/// The first place of the block after this one, in this order.
pub fn next_block(height: Height, order: Order) -> Option<TransactionPosition> {
    let next = match order {
        Order::OldestFirst => Some(height.next()),
        Order::NewestFirst => height.previous(),
    };
    next.map(|height| first_within(height, order))
}

/// The result of searching several lists.
#[derive(Debug, PartialEq, Eq)]
pub enum SearchOutcome {
    At(TransactionPosition),
    /// There is nothing before this place. The search stopped here, because it would cost too much.
    Stopped(TransactionPosition),
    Nothing,
}

/// The first place from `from` on that is in all lists. Adds the number of looks into lists to
/// `cost`. Stops when that reaches `most`, but not before the search has advanced.
pub fn in_all(
    lists: &mut [List<'_>],
    from: TransactionPosition,
    order: Order,
    cost: &mut usize,
    most: usize,
) -> Result<SearchOutcome, IndexError> {
    let mut at = from;
    let mut agreeing = 0;
    let mut turn = 0;
    while agreeing < lists.len() {
        if *cost >= most && at != from {
            return Ok(SearchOutcome::Stopped(at));
        }
        match lists[turn].seek(at, order, cost)? {
            None => return Ok(SearchOutcome::Nothing),
            Some(Next { place, is_found: true }) if place == at => agreeing += 1,
            Some(Next { place, is_found }) => (at, agreeing) = (place, usize::from(is_found)),
        }
        turn = (turn + 1) % lists.len();
    }
    Ok(SearchOutcome::At(at))
}
