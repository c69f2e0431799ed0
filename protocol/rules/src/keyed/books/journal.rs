//! Gathers what the transactions of one block do to balances, and writes each balance once at the end.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    moves::{Moves, Transfer},
    order::Side,
    table::{BalanceEntry, BalanceId, BookTable, Movement, OUTSTANDING},
};
use crate::{
    keyed::{
        edit::Edit,
        entry::digest,
        id::RecordId,
        refusal::{EditRefusal, EditRefused},
        revision::Moment,
        versions::EditVersions,
    },
    postings::{Balance, Posting, PostingLog},
    registry::{KeyRules, Registry},
};
use minidlt_core::{
    codec,
    decimal::Decimal,
    frontier::Frontier,
    types::{Hash, RulesVersion},
};
use minidlt_state::{StateError, StateReader, Writes};

/// A block makes several postings for a busier account, so that each is quick to read and to prove.
pub const MAX_POSTING_MOVEMENTS: usize = 256;
/// About what an encoded movement takes.
const MOVEMENT_BYTES: usize = 200;

/// What one edit moved.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RecordTransfers {
    /// The position of the edit in its transaction, from 0.
    pub index: usize,
    pub record: RecordId,
    /// The revision that it made.
    pub revision: u64,
    pub transfers: Vec<Transfer>,
}

impl RecordTransfers {
    /// The links are those of the record before and after the edit. A private one has none.
    pub fn of(
        (index, edit): (usize, &Edit),
        (id, rules): (&RecordId, &KeyRules),
        links: &[Vec<RecordId>; 2],
        registry: &Registry,
    ) -> Result<Self, EditRefusal> {
        let moves = match EditVersions::of(edit, registry) {
            Ok(versions) => versions.moves(id, edit)?,
            // A client's registry may have only the books.
            Err(_) => Moves::around(rules, id, edit)?,
        };
        Self::between(moves, (index, edit), (id, rules), links, registry)
    }

    /// The same for the moves before and after the edit. Of the registry, it needs only the books.
    pub fn between(
        [before, after]: [Moves; 2],
        (index, edit): (usize, &Edit),
        (id, rules): (&RecordId, &KeyRules),
        [old, new]: &[Vec<RecordId>; 2],
        registry: &Registry,
    ) -> Result<Self, EditRefusal> {
        let written = before.transfers.iter().chain(&after.transfers).take_while(|_| !old.is_empty());
        let written: Vec<String> = written.map(|it| it.asset.clone()).collect();
        let (before, after) = match rules.private {
            None => (before.linked(id, old, registry)?, after.linked(id, new, registry)?),
            Some(_) => (before, after),
        };
        // Consent compares assets as they are written, so a name that changed its link would move amounts unsigned.
        let mut meanings = BTreeMap::new();
        for (name, Transfer { book, asset, .. }) in written.iter().zip(before.transfers.iter().chain(&after.transfers))
        {
            if meanings.insert((book, name), asset).is_some_and(|earlier| earlier != asset) {
                return Err(EditRefusal::UnclearAsset(name.clone()));
            }
        }
        let transfers = after.since(&before)?;
        Ok(Self { index, record: id.clone(), revision: edit.replaces.unwrap_or(0).saturating_add(1), transfers })
    }
}

/// The balances that a block has touched so far.
#[derive(Debug, Clone, Default)]
pub struct Journal(BTreeMap<BalanceId, OpenBalance>);

#[derive(Debug, Clone, Default)]
struct OpenBalance {
    /// As it was before the block.
    entry: Option<BalanceEntry>,
    /// Each with the balance after it.
    movements: Vec<(Movement, Balance)>,
}

impl OpenBalance {
    fn balance(&self) -> Balance {
        let opening = self.entry.as_ref().map(BalanceEntry::balance);
        self.movements.last().map(|(_, after)| *after).or(opening).unwrap_or_default()
    }

    /// The encoded movements of each new posting, and the balance after them.
    fn postings(&self) -> impl Iterator<Item = (Vec<u8>, Balance)> {
        self.movements.chunks(MAX_POSTING_MOVEMENTS).map(|chunk| {
            let encoded = codec::encode_sized(
                &Vec::from_iter(chunk.iter().map(|(movement, _)| movement)),
                MOVEMENT_BYTES * chunk.len(),
            );
            (encoded, chunk.last().map(|(_, after)| *after).unwrap_or_default())
        })
    }
}

impl Journal {
    /// `None` if the block has not touched it.
    pub fn balance(&self, id: &BalanceId) -> Option<Balance> {
        self.0.get(id).map(OpenBalance::balance)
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
        let mut done = Vec::with_capacity(2 * records.len());
        for (id, movement, of) in movements_under(registry.rules, transaction, records) {
            let added = self.add(&id, movement, table, registry)?;
            done.push(id);
            if let Err(refusal) = added {
                done.iter().for_each(|id| _ = self.0.get_mut(id).and_then(|open| open.movements.pop()));
                return Ok(Err(refusal.of(of.index, &of.record)));
            }
        }
        Ok(Ok(()))
    }

    /// Adds a movement in any case. The refusal says why it should not have been made.
    pub fn add<R: StateReader + ?Sized>(
        &mut self,
        id: &BalanceId,
        movement: Movement,
        table: &BookTable<'_, R>,
        registry: &Registry,
    ) -> Result<Result<(), EditRefusal>, StateError> {
        let open = match self.0.get_mut(id) {
            Some(open) => open,
            None => self.0.entry(id.clone()).or_insert(OpenBalance { entry: table.entry(id)?, movements: vec![] }),
        };
        let (before, change) = (open.balance(), movement.change());
        open.movements.push((movement, before.plus(change).unwrap_or(before)));
        Ok(check_change(id, before, change, registry))
    }

    /// The balances that it has touched, and that had no entry before.
    pub fn opened(&self) -> impl Iterator<Item = &BalanceId> {
        self.0.iter().filter(|(_, open)| open.entry.is_none()).map(|(id, _)| id)
    }

    /// Each balance that has movements: its entry before them, and the digest and the balance of each new posting.
    pub(super) fn changes(&self) -> impl Iterator<Item = (&BalanceId, Option<&BalanceEntry>, Vec<(Hash, Balance)>)> {
        self.0.iter().filter(|(_, open)| !open.movements.is_empty()).map(|(id, open)| {
            (id, open.entry.as_ref(), open.postings().map(|(encoded, after)| (digest(&encoded), after)).collect())
        })
    }

    pub fn write(self, Moment { created, height }: Moment, writes: &mut Writes) -> Result<(), StateError> {
        for (id, open) in self.0 {
            let frontier = open.entry.as_ref().map_or(Some(Frontier::default()), BalanceEntry::frontier);
            let mut frontier = frontier.ok_or_else(|| StateError(format!("the entry of {id} lacks a hash")))?;
            for (encoded, after) in open.postings() {
                let last = Posting { height, created, digest: digest(&encoded), balance: Some(after) };
                id.append(&mut frontier, (last, encoded), writes);
                let entry = BalanceEntry { last, count: frontier.count(), peaks: frontier.peaks().to_vec() };
                writes.insert(id.key(), Some(codec::encode(&entry)));
            }
        }
        Ok(())
    }
}

/// The [movements](movements_under) of version 4 of the rules.
pub fn movements(
    transaction: Hash,
    records: &[RecordTransfers],
) -> impl Iterator<Item = (BalanceId, Movement, &RecordTransfers)> {
    movements_under(RulesVersion::FOURTH, transaction, records)
}

/// What a transaction does to each balance, in order. `rules` are those of its block.
pub fn movements_under(
    rules: RulesVersion,
    transaction: Hash,
    records: &[RecordTransfers],
) -> impl Iterator<Item = (BalanceId, Movement, &RecordTransfers)> {
    let mut sides = Vec::with_capacity(2 * records.len());
    for of in records {
        sides.extend(of.transfers.iter().flat_map(|transfer| transfer.posted_sides(rules)).map(|side| (side, of)));
    }
    sides.sort_by_key(|(side, _)| side.turn);
    sides.into_iter().map(move |(Side { id, change: Balance { balance: amount, reserved }, counterparty, .. }, of)| {
        let (RecordId { record_type, key, owner }, revision) = (of.record.clone(), of.revision);
        let counterparty = counterparty.cloned();
        (id, Movement { record_type, key, owner, revision, transaction, counterparty, amount, reserved }, of)
    })
}

/// A record whose issue is spent on its own inputs, through other records of the transaction. Credits come first, so
/// such a circle could state any amount.
pub fn made_of_itself<'a>(records: &'a [RecordTransfers], registry: &Registry) -> Option<&'a RecordTransfers> {
    let moved = |of: &'a RecordTransfers, is_issue: bool| {
        let all = of.transfers.iter().filter(move |it| it.from.is_none() == is_issue && it.amount > Decimal::ZERO);
        let of_records = all.filter(|it| registry.books.get(&it.book).is_some_and(|book| book.assets.is_some()));
        of_records.map(|it| (&it.book, &it.asset))
    };
    let issuers: BTreeMap<_, usize> =
        records.iter().enumerate().flat_map(|(at, of)| moved(of, true).map(move |asset| (asset, at))).collect();
    let (mut inputs, mut users) = (BTreeMap::new(), BTreeMap::<usize, Vec<usize>>::new());
    for &at in issuers.values() {
        let sources = moved(&records[at], false).filter_map(|asset| issuers.get(&asset).copied());
        let sources = BTreeSet::from_iter(sources.filter(|source| *source != at));
        sources.iter().for_each(|source| users.entry(*source).or_default().push(at));
        inputs.insert(at, sources);
    }
    let mut sound = Vec::from_iter(inputs.iter().filter(|(_, sources)| sources.is_empty()).map(|(at, _)| *at));
    while let Some(source) = sound.pop() {
        for user in users.remove(&source).unwrap_or_default() {
            let is_last = inputs.get_mut(&user).is_some_and(|sources| sources.remove(&source) && sources.is_empty());
            sound.extend(is_last.then_some(user));
        }
    }
    inputs.into_iter().find(|(_, sources)| !sources.is_empty()).map(|(at, _)| &records[at])
}

/// The amount outstanding is the sum of all others. So only it can overflow, and only they can fall short.
fn check_change(id: &BalanceId, before: Balance, change: Balance, registry: &Registry) -> Result<(), EditRefusal> {
    let fits = |amount: Decimal| registry.books.get(&id.book).is_some_and(|book| book.holds(amount));
    // A restatement can leave an account of a private book overdrawn.
    let repays = || {
        let is_private = registry.books.get(&id.book).is_some_and(|book| book.keeper.is_some());
        let can_be_restated = is_private && registry.rules >= RulesVersion::FIFTH;
        can_be_restated && change.balance >= Decimal::ZERO && change.reserved <= Decimal::ZERO
    };
    match before.plus(change) {
        Some(after) if id.account != OUTSTANDING && after.balance < after.reserved && !repays() => {
            Err(id.shortfall(before.available(), -change.available()))
        }
        Some(after) if id.account != OUTSTANDING || fits(after.balance) => Ok(()),
        _ => Err(EditRefusal::Overflow(id.book.clone())),
    }
}
