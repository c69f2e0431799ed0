//! Answers queries for transactions.
//!
//! 1. **Blocks.** The answer covers the blocks up to the head. If it needs an index that is still
//!    being built, it covers only the blocks that this index has.
//! 2. **Lists.** A list holds *places*: positions of transactions in the chain. Each indexed field
//!    has a list for a value or a range. Each author, organisation, operation, type and contract
//!    has a list of its transactions. If the query names a type, the indexes of the type's fields
//!    are used, too, and the revisions of a record give the transactions for its key.
//! 3. **Transactions.** Those that are in all lists are read from the chain, one after another.
//!    Each is checked completely, because lists may contain too much.
//!
//! If no condition on content has an index, the search reads all transactions in the other lists,
//! or all transactions of the blocks, provided that there are at most [`SCANNED_TRANSACTIONS`].
//! Otherwise the query is refused, and the error names the fields that this node would have to
//! index.
//!
//! The contents of private records are in no index, because a value there would outlive its record.
//! If the asker may see them, all private records in the other lists are read, too, and each is
//! decrypted.
//!
//! [`COST`] limits the work for one page. A page that ends because of it may be empty, and has a
//! place to continue from.

use std::{collections::BTreeSet, fmt::Display};

use minidlt_protocol::{
    inventory::Gap,
    keyed::{Moment, RecordTable},
    transaction::{Body, Operation, id_of, open},
    types::{Hash, Height, Name, Timestamp},
    view::TransactionView,
};
use minidlt_wire::conditions::{Scalar, equalities};

use super::{
    Chain, Pieces, Progress,
    lists::{List, Rows, SearchOutcome, in_all, next_block},
    page::{COST, LOOK_BYTES, PAGE_BYTES, SCANNED_TRANSACTIONS, SearchError},
    query::{Attribute, Order, PRIVATE, TransactionQuery, contents, key_range},
    records::with_key,
    scalar::{IndexKey as _, MANY},
    subject::sole_key,
    table::{Blocks, IndexError, Table, TransactionPosition, places_key, trait_key},
};
use crate::{
    ledger::reader::ReadError,
    vault::{MemberView, VaultError, Visibility},
};

/// A transaction costs one more look for each so many records.
const LOOK_RECORDS: usize = 16;
/// The whole piece that contains the transaction is read, too. It costs one look for each so many
/// bytes: less, because its other transactions are not decoded.
const PIECE_BYTES: usize = 16 << 10;
/// Limit: most revisions that are read to find the transactions of a key. With more, all of its
/// type are looked at.
const KEY_REVISIONS: u64 = 10_000;

/// A transaction that matches a query.
#[derive(Debug)]
pub struct Hit {
    pub place: TransactionPosition,
    /// The time of its block.
    pub created: Timestamp,
    pub transaction: TransactionView,
    /// The positions of the records that meet the conditions.
    pub contents: Vec<usize>,
}

#[derive(Debug)]
pub struct Page {
    pub hits: Vec<Hit>,
    /// Where the next page begins. `None` if there is none.
    pub next: Option<TransactionPosition>,
    /// The range of blocks that the answer covers.
    pub from: Height,
    pub to: Height,
    /// Whether the query also asks for later blocks, which are not indexed yet.
    pub is_partial: bool,
    /// The number of transactions that were read.
    pub looked_at: usize,
    /// The private records that this node lacks in the transactions that were read, including the
    /// hits. It cannot tell whether these records match.
    pub gaps: Vec<Gap>,
}

/// Everything that a search reads.
pub(super) struct Search<'a> {
    pub table: &'a Table,
    pub chain: &'a dyn Chain,
    pub progress: &'a Progress,
    pub question: &'a TransactionQuery,
    /// The private records that the asker may see.
    pub private: Option<MemberView<'a>>,
}

/// The range of blocks to search, and the lists to use.
struct Plan<'a> {
    lists: Vec<List<'a>>,
    from: Height,
    to: Height,
    is_partial: bool,
}

/// A page that is being made.
struct PageBuilder<'a> {
    search: &'a Search<'a>,
    lists: Vec<List<'a>>,
    piece_at: Pieces<'a>,
    blocks: Blocks<'a>,
    limit: usize,
    /// Where the page begins.
    first: Option<TransactionPosition>,
    cost: usize,
    /// The size of all transactions that were found.
    bytes: usize,
    page: Page,
}

impl Search<'_> {
    /// The first transactions from `begin` on that match the query.
    pub fn page(
        &self,
        begin: Option<TransactionPosition>,
        limit: usize,
    ) -> Result<Page, SearchError> {
        let Plan { lists, from, to, is_partial } = self.plan()?;
        let page = Page {
            hits: Vec::new(),
            next: None,
            from,
            to,
            is_partial,
            looked_at: 0,
            gaps: Vec::new(),
        };

        let first = match self.question.order {
            Order::OldestFirst => begin.max(Some(TransactionPosition::first_of(from))),
            Order::NewestFirst => begin.into_iter().chain([TransactionPosition::last_of(to)]).min(),
        };
        let piece_at = self.chain.pieces();
        let blocks = Blocks::new(self.table);
        let mut making = PageBuilder {
            search: self,
            lists,
            piece_at,
            blocks,
            limit,
            first,
            cost: 0,
            bytes: 0,
            page,
        };

        making.go_on()?;
        Ok(making.page)
    }

    /// Chooses the blocks to search and the lists to use. Refuses a query that would read too many
    /// transactions without an index.
    fn plan(&self) -> Result<Plan<'_>, SearchError> {
        let Self { table, chain, progress, question, .. } = self;
        let head = chain.head();
        let asked = question.to.map_or(head, |to| to.min(head));
        let mut from = question.from.max(Height::GENESIS.next());
        let mut to = asked.min(progress.height);
        if let Some(since) = question.since {
            from = from.max(self.first_created(|created| created >= since)?);
        }
        if let Some(until) = question.until {
            to = to
                .min(self.first_created(|created| created > until)?.previous().unwrap_or_default());
        }
        let mut is_partial = asked > progress.height && to == progress.height;

        let rows = |(kind, name): &(_, String)| Rows::new(table, trait_key(*kind, name));
        let mut lists: Vec<List<'_>> =
            question.traits.iter().map(|of| List::Any(vec![rows(of)])).collect();

        let fields: BTreeSet<&str> =
            question.conditions.iter().map(|condition| condition.field.as_str()).collect();
        let record_type = question.record_type();
        let of_type =
            record_type.as_ref().and_then(|name| progress.of_types.get(name)).into_iter().flatten();
        let indexed = progress
            .fields
            .iter()
            .chain(of_type)
            .filter(|index| fields.contains(index.field.as_str()));
        let mut has_index =
            record_type.map_or(Ok(false), |name| self.add_list_of_key(&name, &mut lists))?;
        for index in indexed.clone().filter(|index| index.height >= to) {
            lists.extend(self.lists(&index.field, index.number)?);
            has_index = true;
        }

        if !fields.is_empty() && !has_index && !self.can_look_through(from, to)? {
            // No complete index helps, so answer as far as the most advanced one reaches.
            let Some(index) = indexed.max_by_key(|index| index.height) else {
                return Err(SearchError::NotIndexed(
                    fields.into_iter().map(str::to_owned).collect(),
                ));
            };
            to = index.height;
            is_partial = true;
            lists.extend(self.lists(&index.field, index.number)?);
        }

        Ok(Plan { lists, from, to, is_partial })
    }

    /// The first block for whose time `holds` is true, found by binary search. It must then be true
    /// for all later blocks, too. If there is none, the height after the last one.
    fn first_created(&self, holds: impl Fn(Timestamp) -> bool) -> Result<Height, SearchError> {
        let mut below = 0;
        let mut from = self.progress.height.get() + 1;
        let mut blocks = Blocks::new(self.table);
        while from - below > 1 {
            let middle = below + (from - below) / 2;
            if holds(blocks.at(Height::new(middle))?.created) {
                from = middle
            } else {
                below = middle
            }
        }
        Ok(Height::new(from))
    }

    /// Whether these blocks can be searched without an index: they have few enough transactions,
    /// either in total or with one of the query's traits, such as its author.
    fn can_look_through(&self, from: Height, to: Height) -> Result<bool, SearchError> {
        if from > to {
            return Ok(true);
        }

        let before = self.table.transactions_up_to(from.previous().unwrap_or_default())?;
        if self.table.transactions_up_to(to)?.saturating_sub(before) <= SCANNED_TRANSACTIONS {
            return Ok(true);
        }

        for (kind, name) in &self.question.traits {
            let mut rows = Rows::new(self.table, trait_key(*kind, name));
            if rows.count(from, to, SCANNED_TRANSACTIONS + 1)? <= SCANNED_TRANSACTIONS {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The places where a field has what the query asks for: a list for each equality, or else one
    /// for the bounds.
    fn lists(&self, field: &str, number: u16) -> Result<Vec<List<'_>>, IndexError> {
        let conditions = &self.question.conditions;
        let places = |key: &[u8]| Rows::new(self.table, places_key(number, key));
        let any = |values: &[Scalar<'_>]| {
            List::Any(values.iter().map(|value| places(&value.key())).collect())
        };
        let mut lists: Vec<List<'_>> = equalities(conditions, field).map(any).collect();
        if let Some(range) = key_range(conditions, field).filter(|_| lists.is_empty()) {
            lists.push(List::of_range(self.table, number, range)?);
        }

        Ok(lists
            .into_iter()
            .map(|list| self.or_private(List::Or(list.into(), places(MANY))))
            .collect())
    }

    /// Extends a list with all private transactions if the caller may see private records, whose
    /// contents are in no index.
    fn or_private<'l>(&'l self, list: List<'l>) -> List<'l> {
        match self.private {
            Some(_) if self.progress.has_private => List::Or(
                list.into(),
                Rows::new(self.table, trait_key(Attribute::Operation, PRIVATE)),
            ),
            _ => list,
        }
    }

    /// Adds a list with the places of a record's revisions, if the query asks for a value of the
    /// type's single key field. Returns whether the query does so, even if there are too many
    /// revisions to list.
    fn add_list_of_key<'l>(
        &'l self,
        record_type: &Name,
        lists: &mut Vec<List<'l>>,
    ) -> Result<bool, ReadError> {
        let registry = self.chain.registry();
        let state = self.chain.state();
        let key = registry.record_types.get(record_type).and_then(sole_key);
        let Some(values) = key.and_then(|key| equalities(&self.question.conditions, key).next())
        else {
            return Ok(false);
        };

        let records = RecordTable::at(&*state, Moment::LATEST);
        let found = with_key(&records, record_type, values)?;
        if found.iter().map(|(_, latest)| latest.revision).sum::<u64>() > KEY_REVISIONS {
            return Ok(true);
        }

        let mut places = BTreeSet::new();
        for (id, latest) in found {
            let earlier = (1..latest.revision).map(|number| records.replaced(&id, number));
            for revision in earlier.chain([Ok(latest)]) {
                // A revision from before a recovery is not on this chain.
                let Some(at) = self.chain.locate(&revision?.transaction)? else { continue };
                places.insert(TransactionPosition {
                    height: at.height,
                    position: at.position as u32,
                });
            }
        }

        lists.push(self.or_private(List::Few(places.into_iter().collect())));
        Ok(true)
    }
}

impl PageBuilder<'_> {
    /// Reads one transaction after another, until the page is full or there are no more.
    fn go_on(&mut self) -> Result<(), SearchError> {
        let Search { chain, question, .. } = self.search;
        let mut at = self.seek(self.first)?;
        while let Some(place) = at {
            self.cost += 1;
            let height = place.height;
            let broken = |reason: &dyn Display| SearchError::Block(height, reason.to_string());
            let Some(piece) = (self.piece_at)(place)? else {
                let outline = chain.outline(height)?.ok_or_else(|| broken(&"it is missing"))?;
                let last = outline.transactions.checked_sub(1);
                at = match last {
                    Some(last) if place.position <= last => {
                        return Err(broken(&"some of it is missing"));
                    }
                    Some(last) if question.order == Order::NewestFirst => {
                        Some(TransactionPosition { height, position: last })
                    }
                    _ => self.seek(next_block(height, question.order))?,
                };
                continue;
            };

            let (first, transactions) = piece.open().map_err(|error| broken(&error))?;
            self.cost += piece.encoded.len() / PIECE_BYTES;
            while let Some(place) = at.filter(|place| place.height == height) {
                let Some(bytes) =
                    place.position.checked_sub(first).and_then(|at| transactions.get(at as usize))
                else {
                    break;
                };
                self.look(place, bytes)?;

                let next = next_place(place, question.order);
                if self.page.hits.len() >= self.limit || self.bytes >= PAGE_BYTES {
                    self.page.next = next.filter(|next| self.is_within(*next));
                    return Ok(());
                }
                at = self.seek(next)?;
            }
        }
        Ok(())
    }

    fn is_within(&self, place: TransactionPosition) -> bool {
        self.page.from <= place.height && place.height <= self.page.to
    }

    /// The next place that is in all lists. `None` if there is none, or if this page has cost too
    /// much: then the next page begins there.
    fn seek(
        &mut self,
        from: Option<TransactionPosition>,
    ) -> Result<Option<TransactionPosition>, SearchError> {
        let Some(from) = from.filter(|from| self.is_within(*from)) else { return Ok(None) };
        match in_all(&mut self.lists, from, self.search.question.order, &mut self.cost, COST)? {
            // The first place is read whatever it costs, so each page gets further than the one
            // before.
            SearchOutcome::At(place) if self.cost < COST || Some(place) == self.first => {
                Ok(Some(place).filter(|place| self.is_within(*place)))
            }
            SearchOutcome::At(place) | SearchOutcome::Stopped(place) => {
                self.page.next = Some(place).filter(|place| self.is_within(*place));
                Ok(None)
            }
            SearchOutcome::Nothing => Ok(None),
        }
    }

    /// Checks one transaction against the query, and adds it to the page if it matches.
    fn look(&mut self, place: TransactionPosition, bytes: &[u8]) -> Result<(), SearchError> {
        let broken = |reason: &dyn Display| SearchError::Block(place.height, reason.to_string());
        let (signed, body) = open(bytes).map_err(|error| broken(&error))?;
        let mut records = contents(&body);
        self.cost += 1 + bytes.len() / LOOK_BYTES + records.len() / LOOK_RECORDS;
        self.page.looked_at += 1;
        if !self.search.question.has_traits(&body) {
            return Ok(());
        }

        let id = || id_of(&body.network, &signed.body);
        let private = self.private(id, &body)?;
        let mut private_bytes = 0;
        for (record, seen) in body.operation.private_records().iter().zip(&private) {
            let content =
                if let Visibility::Content(content) = seen { Some(content) } else { None };
            private_bytes += content.map_or(0, |content| content.size());
            records.push((record.record_type.as_ref(), content.map(|content| &content.record)));
        }

        if let Some(view) = self
            .search
            .private
            .filter(|_| private.iter().any(|seen| matches!(seen, Visibility::NotHere)))
        {
            let all = body.operation.private_ids(id()).zip(&private);
            for ((id, record), _) in all.filter(|(_, seen)| matches!(seen, Visibility::NotHere)) {
                self.page.gaps.push(view.gap(id, record.record_type.as_ref())?);
            }
        }
        self.cost += private_bytes / LOOK_BYTES + private.len().saturating_sub(1);

        if let Some(contents) = self.search.question.matching(&records)
            && !self.is_failed_record(id, &body)?
        {
            let created = self.blocks.at(place.height)?.created;
            self.bytes += bytes.len() + private_bytes;
            let mut transaction = TransactionView::new(id(), signed, body);
            for (at, seen) in private.into_iter().enumerate() {
                match seen {
                    Visibility::Content(content) => transaction.show(at, Some(*content)),
                    Visibility::NotHere => transaction.show(at, None),
                    Visibility::Nothing => {}
                }
            }
            self.page.hits.push(Hit { place, created, transaction, contents });
        }
        Ok(())
    }

    /// Whether the query asks for records, and this transaction failed to make any.
    fn is_failed_record(&self, id: impl Fn() -> Hash, body: &Body) -> Result<bool, ReadError> {
        let Search { question, chain, .. } = self.search;
        let asks_for_records = !question.conditions.is_empty() || question.record_type().is_some();
        if !asks_for_records || matches!(body.operation, Operation::Record { .. }) {
            return Ok(false);
        }
        Ok(chain.locate(&id())?.is_some_and(|found| !found.outcome.is_ok()))
    }

    /// What the caller sees of each private record.
    fn private(&self, id: impl Fn() -> Hash, body: &Body) -> Result<Vec<Visibility>, VaultError> {
        let Some(view) =
            self.search.private.filter(|_| !body.operation.private_records().is_empty())
        else {
            return Ok(Vec::new());
        };
        body.operation.private_ids(id()).map(|(id, private)| view.content(&id, private)).collect()
    }
}

fn next_place(
    TransactionPosition { height, position }: TransactionPosition,
    order: Order,
) -> Option<TransactionPosition> {
    match order {
        Order::OldestFirst => {
            Some(TransactionPosition { height, position: position.saturating_add(1) })
        }
        Order::NewestFirst => match position.checked_sub(1) {
            Some(position) => Some(TransactionPosition { height, position }),
            None => next_block(height, order),
        },
    }
}
