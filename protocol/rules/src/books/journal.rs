//! Gathers what the transactions of one block do to balances, and writes each balance once at the
//! end.

use std::collections::BTreeMap;

use super::{
    cover::{Controls, Cover},
    record_transfers::{RecordTransfers, made_of_itself, movements_under},
    table::{BalanceEntry, BalanceId, BookTable, Movement},
};
use crate::{
    keyed::{EditRefusal, EditRefused, Moment, digest},
    postings::{Balance, Posting, PostingLog},
    registry::{Book, Registry},
};
use minidlt_core::{
    codec,
    frontier::Frontier,
    types::{Hash, RulesVersion},
};
use minidlt_state::{StateError, StateReader, Writes};

/// A block makes several postings for a busier account, so that each is quick to read and to prove.
pub const MAX_POSTING_MOVEMENTS: usize = 256;
/// About what an encoded movement takes.
const MOVEMENT_BYTES: usize = 200;

/// The balances that a block has touched so far.
#[derive(Debug, Clone, Default)]
pub struct Journal {
    /// Where each is in `balances`.
    places: BTreeMap<BalanceId, usize>,
    balances: Vec<OpenBalance>,
}

#[derive(Debug, Clone, Default)]
struct OpenBalance {
    /// As it was before the block.
    entry: Option<BalanceEntry>,
    /// Each with the balance after it.
    movements: Vec<(Movement, Balance)>,
    /// For each of the last movements, which are not judged yet: its position among those of all
    /// balances.
    unjudged: Vec<usize>,
}

/// A balance with movements that are not judged yet.
struct PendingBalance {
    id: BalanceId,
    place: usize,
    /// How many movements it had before them.
    earlier: usize,
}

/// A movement that must not be made.
#[derive(Debug)]
#[non_exhaustive]
pub struct CoverFailure {
    /// Among those that were judged together.
    pub position: usize,
    pub id: BalanceId,
    pub reason: EditRefusal,
}

impl OpenBalance {
    fn balance(&self) -> Balance {
        self.balance_after(self.movements.len())
    }

    /// After so many of its movements.
    fn balance_after(&self, count: usize) -> Balance {
        let opening = self.entry.as_ref().map(BalanceEntry::balance);
        self.movements[..count].last().map(|(_, after)| *after).or(opening).unwrap_or_default()
    }

    /// The encoded movements of each new posting, and the balance after them.
    fn postings(&self) -> impl Iterator<Item = (Vec<u8>, Balance)> {
        self.movements.chunks(MAX_POSTING_MOVEMENTS).map(|chunk| {
            let encoded = codec::encode_sized(
                &chunk.iter().map(|(movement, _)| movement).collect::<Vec<_>>(),
                MOVEMENT_BYTES * chunk.len(),
            );
            (encoded, chunk.last().map(|(_, after)| *after).unwrap_or_default())
        })
    }
}

impl Journal {
    /// `None` if the block has not touched it.
    pub fn balance(&self, id: &BalanceId) -> Option<Balance> {
        self.places.get(id).map(|place| self.balances[*place].balance())
    }

    /// Applies all moves of a transaction, or none. `table` has the balances before the block.
    pub fn post<R: StateReader + ?Sized>(
        &mut self,
        (transaction, records): (Hash, &[RecordTransfers]),
        table: &BookTable<'_, R>,
        registry: &Registry,
    ) -> Result<Result<(), EditRefused>, StateError> {
        if let Some(of) = made_of_itself(records, registry) {
            return Ok(Err(EditRefusal::CircularAsset(of.record.name()).of(of.index, &of.record)));
        }
        let mut sources = Vec::with_capacity(2 * records.len());
        let movements =
            movements_under(registry.rules, transaction, records).map(|(id, movement, of)| {
                sources.push(of);
                (id, movement)
            });
        let first = self.try_add_all(movements, table, registry)?.into_iter().next();
        Ok(first.map_or(Ok(()), |CoverFailure { position, reason, .. }| {
            Err(reason.of(sources[position].index, &sources[position].record))
        }))
    }

    /// Adds movements that are judged together, or none. Returns one for each balance that does not
    /// cover them, in order.
    pub fn try_add_all<R: StateReader + ?Sized>(
        &mut self,
        movements: impl IntoIterator<Item = (BalanceId, Movement)>,
        table: &BookTable<'_, R>,
        registry: &Registry,
    ) -> Result<Vec<CoverFailure>, StateError> {
        let touched = self.append(movements, table)?;
        let uncovered = self.judge(&touched, registry.rules, table, registry)?;
        for pending in touched.iter().filter(|_| !uncovered.is_empty()) {
            self.balances[pending.place].movements.truncate(pending.earlier);
        }
        Ok(uncovered)
    }

    /// The same for movements that were committed under these rules. It adds them in any case.
    pub fn add_all<R: StateReader + ?Sized>(
        &mut self,
        movements: impl IntoIterator<Item = (BalanceId, Movement)>,
        rules: RulesVersion,
        table: &BookTable<'_, R>,
        registry: &Registry,
    ) -> Result<Vec<CoverFailure>, StateError> {
        let touched = self.append(movements, table)?;
        self.judge(&touched, rules, table, registry)
    }

    /// Adds a movement in any case. The refusal says why it should not have been made.
    pub fn add<R: StateReader + ?Sized>(
        &mut self,
        id: &BalanceId,
        movement: Movement,
        table: &BookTable<'_, R>,
        registry: &Registry,
    ) -> Result<Result<(), EditRefusal>, StateError> {
        let uncovered =
            self.add_all([(id.clone(), movement)], registry.rules, table, registry)?.pop();
        Ok(uncovered.map_or(Ok(()), |uncovered| Err(uncovered.reason)))
    }

    /// Returns its place in `balances`.
    fn open<R: StateReader + ?Sized>(
        &mut self,
        id: &BalanceId,
        table: &BookTable<'_, R>,
    ) -> Result<usize, StateError> {
        if let Some(place) = self.places.get(id) {
            return Ok(*place);
        }
        let place = self.balances.len();
        self.balances.push(OpenBalance { entry: table.entry(id)?, ..OpenBalance::default() });
        self.places.insert(id.clone(), place);
        Ok(place)
    }

    fn append<R: StateReader + ?Sized>(
        &mut self,
        movements: impl IntoIterator<Item = (BalanceId, Movement)>,
        table: &BookTable<'_, R>,
    ) -> Result<Vec<PendingBalance>, StateError> {
        let mut touched = Vec::new();
        for (position, (id, movement)) in movements.into_iter().enumerate() {
            let place = self.open(&id, table)?;
            let open = &mut self.balances[place];
            if open.unjudged.is_empty() {
                touched.push(PendingBalance { id, place, earlier: open.movements.len() });
            }
            let before = open.balance();
            let after = before.plus(movement.change()).unwrap_or(before);
            open.movements.push((movement, after));
            open.unjudged.push(position);
        }
        Ok(touched)
    }

    fn judge<R: StateReader + ?Sized>(
        &mut self,
        touched: &[PendingBalance],
        rules: RulesVersion,
        table: &BookTable<'_, R>,
        registry: &Registry,
    ) -> Result<Vec<CoverFailure>, StateError> {
        let mut uncovered = Vec::new();
        for PendingBalance { id, place, earlier } in touched {
            let book = registry.books.get(&id.book);
            let pays = |open: &OpenBalance| {
                open.movements[*earlier..].iter().any(|(movement, _)| movement.change().is_loss())
            };
            let mut controls = Controls::default();
            if book.and_then(Book::authority).is_some() && pays(&self.balances[*place]) {
                controls = Controls::read(id, |memo| {
                    self.open(memo, table).map(|place| self.balances[place].balance())
                })?;
            }
            let open = &mut self.balances[*place];
            let opening = open.balance_after(*earlier);
            let cover =
                Cover { id, book, controls, opening, movements: &open.movements[*earlier..] };
            if let Err((nth, reason)) = cover.check(rules) {
                uncovered.push(CoverFailure {
                    position: open.unjudged[nth],
                    id: id.clone(),
                    reason,
                });
            }
            open.unjudged.clear();
        }
        uncovered.sort_by_key(|uncovered| uncovered.position);
        Ok(uncovered)
    }

    fn sorted(&self) -> impl Iterator<Item = (&BalanceId, &OpenBalance)> {
        self.places.iter().map(|(id, place)| (id, &self.balances[*place]))
    }

    /// The balances that have movements, and had no entry before.
    pub fn opened(&self) -> impl Iterator<Item = &BalanceId> {
        self.sorted()
            .filter(|(_, open)| open.entry.is_none() && !open.movements.is_empty())
            .map(|(id, _)| id)
    }

    /// Each balance that has movements: its entry before them, and the digest and the balance of
    /// each new posting.
    pub(super) fn changes(
        &self,
    ) -> impl Iterator<Item = (&BalanceId, Option<&BalanceEntry>, Vec<(Hash, Balance)>)> {
        self.sorted().filter(|(_, open)| !open.movements.is_empty()).map(|(id, open)| {
            (
                id,
                open.entry.as_ref(),
                open.postings().map(|(encoded, after)| (digest(&encoded), after)).collect(),
            )
        })
    }

    pub fn write(
        self,
        Moment { created, height }: Moment,
        writes: &mut Writes,
    ) -> Result<(), StateError> {
        for (id, open) in self.sorted() {
            let frontier =
                open.entry.as_ref().map_or(Some(Frontier::default()), BalanceEntry::frontier);
            let mut frontier =
                frontier.ok_or_else(|| StateError(format!("the entry of {id} lacks a hash")))?;
            for (encoded, after) in open.postings() {
                let last =
                    Posting { height, created, digest: digest(&encoded), balance: Some(after) };
                id.append(&mut frontier, (last, encoded), writes);
                let entry = BalanceEntry {
                    last,
                    count: frontier.count(),
                    peaks: frontier.peaks().to_vec(),
                };
                writes.insert(id.key(), Some(codec::encode(&entry)));
            }
        }
        Ok(())
    }
}
