//! Gathers what the transactions of one block do to balances, and writes each balance once at the
//! end. Execution keeps a journal for public books; a keeper and its auditors do for private ones.
//!
//! Movements arrive in *batches*, which are judged together: one transaction, or several that a
//! keeper nets. The journal appends a batch, asks [`Cover`] about each balance that it changes, and
//! removes it again if any of them refuses.

use std::collections::BTreeMap;

use super::{
    cover::{AppliedMovement, Controls, Cover, Violation},
    record_transfers::{RecordTransfers, made_of_itself, ordered_movements},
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

/// The most movements in one posting. A block makes several postings for a busier account, so that
/// each is quick to read and to prove.
pub const MAX_POSTING_MOVEMENTS: usize = 256;
/// The approximate size of an encoded movement.
const MOVEMENT_BYTES: usize = 200;

/// The balances that a block has touched so far.
#[derive(Debug, Clone, Default)]
pub struct Journal {
    /// The index of each balance in `balances`.
    slots: BTreeMap<BalanceId, usize>,
    balances: Vec<OpenBalance>,
}

/// A balance that the journal has read, with its movements since.
#[derive(Debug, Clone, Default)]
struct OpenBalance {
    /// The entry in the state before the block.
    entry: Option<BalanceEntry>,
    movements: Vec<AppliedMovement>,
    /// The position in the current batch of each movement that is not judged yet. Those movements
    /// are the last of `movements`.
    batch_positions: Vec<usize>,
}

/// A balance that the current batch changes.
struct PendingBalance {
    id: BalanceId,
    slot: usize,
    /// The number of movements that the balance had before the batch.
    batch_start: usize,
}

/// The content of a posting that is not written yet.
struct NewPosting {
    encoded_movements: Vec<u8>,
    after: Balance,
}

/// What a journal adds to one balance.
pub(super) struct BalanceUpdate<'a> {
    pub id: &'a BalanceId,
    /// The entry before the new postings.
    pub entry: Option<&'a BalanceEntry>,
    /// The digest of each new posting, and the balance after it.
    pub postings: Vec<(Hash, Balance)>,
}

/// A movement that must not be made.
#[derive(Debug)]
pub struct CoverFailure {
    /// The position of the movement among those that were judged together.
    pub position: usize,
    pub id: BalanceId,
    pub reason: EditRefusal,
}

impl Journal {
    /// Applies all moves of a transaction, or none. If a balance does not cover them, the refusal
    /// names the edit with the first uncovered movement. `table` has the balances before the block.
    pub fn post<R: StateReader + ?Sized>(
        &mut self,
        (transaction, records): (Hash, &[RecordTransfers]),
        table: &BookTable<'_, R>,
        registry: &Registry,
    ) -> Result<Result<(), EditRefused>, StateError> {
        if let Some(edit) = made_of_itself(records, registry) {
            let reason = EditRefusal::CircularAsset(edit.record.name());
            return Ok(Err(reason.of(edit.index, &edit.record)));
        }

        let mut edit_by_position = Vec::with_capacity(2 * records.len());
        let movements = ordered_movements(registry.rules, transaction, records);
        let batch = movements.map(|(id, movement, edit)| {
            edit_by_position.push(edit);
            (id, movement)
        });
        let failures = self.try_add_all(batch, table, registry)?;

        if let Some(failure) = failures.into_iter().next() {
            let edit = edit_by_position[failure.position];
            return Ok(Err(failure.reason.of(edit.index, &edit.record)));
        }
        Ok(Ok(()))
    }

    /// Judges movements together, and adds all of them or none. Returns a failure for each balance
    /// that does not cover them, in the order of the movements.
    pub fn try_add_all<R: StateReader + ?Sized>(
        &mut self,
        movements: impl IntoIterator<Item = (BalanceId, Movement)>,
        table: &BookTable<'_, R>,
        registry: &Registry,
    ) -> Result<Vec<CoverFailure>, StateError> {
        let batch = self.append(movements, table)?;
        let failures = self.check_cover(&batch, registry.rules, table, registry)?;

        if !failures.is_empty() {
            self.roll_back(&batch);
        }
        Ok(failures)
    }

    /// Adds movements that were committed under `rules`, even if they lack cover. Judges them
    /// together, and returns a failure for each balance that does not cover them, in order.
    pub fn add_all<R: StateReader + ?Sized>(
        &mut self,
        movements: impl IntoIterator<Item = (BalanceId, Movement)>,
        rules: RulesVersion,
        table: &BookTable<'_, R>,
        registry: &Registry,
    ) -> Result<Vec<CoverFailure>, StateError> {
        let batch = self.append(movements, table)?;
        self.check_cover(&batch, rules, table, registry)
    }

    /// Adds one movement, even if it lacks cover. A refusal says why it should not have been made.
    pub fn add<R: StateReader + ?Sized>(
        &mut self,
        id: &BalanceId,
        movement: Movement,
        table: &BookTable<'_, R>,
        registry: &Registry,
    ) -> Result<Result<(), EditRefusal>, StateError> {
        let mut failures =
            self.add_all([(id.clone(), movement)], registry.rules, table, registry)?;
        match failures.pop() {
            Some(failure) => Ok(Err(failure.reason)),
            None => Ok(Ok(())),
        }
    }

    /// Appends a batch without judging it, and returns the balances that it changes.
    fn append<R: StateReader + ?Sized>(
        &mut self,
        movements: impl IntoIterator<Item = (BalanceId, Movement)>,
        table: &BookTable<'_, R>,
    ) -> Result<Vec<PendingBalance>, StateError> {
        let mut batch = Vec::new();
        for (position, (id, movement)) in movements.into_iter().enumerate() {
            let slot = self.open(&id, table)?;
            let balance = &mut self.balances[slot];
            if balance.batch_positions.is_empty() {
                batch.push(PendingBalance { id, slot, batch_start: balance.movements.len() });
            }

            // `Cover` repeats this addition, and refuses an overflow.
            let before = balance.current();
            let after = before.plus(movement.change()).unwrap_or(before);
            balance.movements.push(AppliedMovement { movement, after });
            balance.batch_positions.push(position);
        }
        Ok(batch)
    }

    /// Judges the batch that was just appended, and returns its failures in order.
    fn check_cover<R: StateReader + ?Sized>(
        &mut self,
        batch: &[PendingBalance],
        rules: RulesVersion,
        table: &BookTable<'_, R>,
        registry: &Registry,
    ) -> Result<Vec<CoverFailure>, StateError> {
        let mut failures = Vec::new();
        for pending in batch {
            let book = registry.books.get(&pending.id.book);
            let controls = self.read_controls(pending, book, table)?;
            let balance = &mut self.balances[pending.slot];
            let cover = Cover {
                id: &pending.id,
                book,
                controls,
                opening: balance.before(pending.batch_start),
                movements: &balance.movements[pending.batch_start..],
            };

            if let Err(Violation { index, reason }) = cover.check(rules) {
                let position = balance.batch_positions[index];
                failures.push(CoverFailure { position, id: pending.id.clone(), reason });
            }
            balance.batch_positions.clear();
        }

        failures.sort_by_key(|failure| failure.position);
        Ok(failures)
    }

    /// Returns the controls on a balance after the batch. Reads nothing where they cannot matter.
    fn read_controls<R: StateReader + ?Sized>(
        &mut self,
        pending: &PendingBalance,
        book: Option<&Book>,
        table: &BookTable<'_, R>,
    ) -> Result<Controls, StateError> {
        if book.and_then(|it| it.authority.as_ref()).is_none() {
            return Ok(Controls::default());
        }
        let movements = &self.balances[pending.slot].movements[pending.batch_start..];
        if !movements.iter().any(|applied| applied.movement.change().is_loss()) {
            return Ok(Controls::default());
        }

        Controls::read(&pending.id, |memo| {
            let slot = self.open(memo, table)?;
            Ok(self.balances[slot].current())
        })
    }

    fn roll_back(&mut self, batch: &[PendingBalance]) {
        for pending in batch {
            self.balances[pending.slot].movements.truncate(pending.batch_start);
        }
    }

    /// Returns the slot of a balance, and reads the balance from `table` on first use.
    fn open<R: StateReader + ?Sized>(
        &mut self,
        id: &BalanceId,
        table: &BookTable<'_, R>,
    ) -> Result<usize, StateError> {
        if let Some(slot) = self.slots.get(id) {
            return Ok(*slot);
        }

        let entry = table.entry(id)?;
        let slot = self.balances.len();
        self.balances.push(OpenBalance { entry, ..OpenBalance::default() });
        self.slots.insert(id.clone(), slot);
        Ok(slot)
    }

    /// Returns a balance after the movements so far, or `None` if the block has not touched it.
    pub fn balance(&self, id: &BalanceId) -> Option<Balance> {
        self.slots.get(id).map(|slot| self.balances[*slot].current())
    }

    /// Returns a balance after the movements so far. `table` has the balances before the block.
    pub fn current<R: StateReader + ?Sized>(
        &self,
        id: &BalanceId,
        table: &BookTable<'_, R>,
    ) -> Result<Balance, StateError> {
        match self.balance(id) {
            Some(balance) => Ok(balance),
            None => table.balance(id),
        }
    }

    /// Returns the balances that have movements, and had no entry before.
    pub fn opened(&self) -> impl Iterator<Item = &BalanceId> {
        self.by_id()
            .filter(|(_, balance)| balance.entry.is_none() && !balance.movements.is_empty())
            .map(|(id, _)| id)
    }

    /// Returns the new postings of each balance that has movements.
    pub(super) fn updates(&self) -> impl Iterator<Item = BalanceUpdate<'_>> {
        self.by_id().filter(|(_, balance)| !balance.movements.is_empty()).map(|(id, balance)| {
            let postings = balance
                .new_postings()
                .map(|posting| (digest(&posting.encoded_movements), posting.after))
                .collect();
            BalanceUpdate { id, entry: balance.entry.as_ref(), postings }
        })
    }

    /// Writes the new postings and the entry of each balance, for the block at this moment.
    pub fn write(
        self,
        Moment { created, height }: Moment,
        writes: &mut Writes,
    ) -> Result<(), StateError> {
        for (id, balance) in self.by_id() {
            let Some(mut frontier) = balance.opening_frontier() else {
                return Err(StateError(format!("the entry of {id} lacks a hash")));
            };

            for NewPosting { encoded_movements, after } in balance.new_postings() {
                let digest = digest(&encoded_movements);
                let posting = Posting { height, created, digest, balance: Some(after) };
                id.append(&mut frontier, (posting, encoded_movements), writes);

                let peaks = frontier.peaks().to_vec();
                let entry = BalanceEntry { last: posting, count: frontier.count(), peaks };
                writes.insert(id.key(), Some(codec::encode(&entry)));
            }
        }
        Ok(())
    }

    fn by_id(&self) -> impl Iterator<Item = (&BalanceId, &OpenBalance)> {
        self.slots.iter().map(|(id, slot)| (id, &self.balances[*slot]))
    }
}

impl OpenBalance {
    fn current(&self) -> Balance {
        self.before(self.movements.len())
    }

    /// Returns the balance before the movement at this index.
    fn before(&self, index: usize) -> Balance {
        match self.movements[..index].last() {
            Some(previous) => previous.after,
            None => self.entry.as_ref().map(BalanceEntry::balance).unwrap_or_default(),
        }
    }

    /// Returns the tree of the postings before the block, or `None` if the entry is damaged.
    fn opening_frontier(&self) -> Option<Frontier> {
        match &self.entry {
            Some(entry) => entry.frontier(),
            None => Some(Frontier::default()),
        }
    }

    fn new_postings(&self) -> impl Iterator<Item = NewPosting> {
        self.movements.chunks(MAX_POSTING_MOVEMENTS).map(|chunk| {
            let movements: Vec<_> = chunk.iter().map(|applied| &applied.movement).collect();
            NewPosting {
                encoded_movements: codec::encode_sized(&movements, MOVEMENT_BYTES * chunk.len()),
                after: chunk.last().map(|last| last.after).unwrap_or_default(),
            }
        })
    }
}
