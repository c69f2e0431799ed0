//! Reads a keeper's decision, with the transactions that it has accepted.

use std::ops::Deref;

use minidlt_protocol::{
    block::SharedTransaction,
    bookkeeping::{Bookkeeping, CommittedDecision},
    decision::{Decision, DecisionEntry},
    genesis::Lineage,
    transaction::{Effect, Transaction},
    types::{Hash, Identity},
};
use minidlt_storage::ledger::reader::ReadError;

use crate::ledger::Ledger;

/// A committed transaction that took effect.
pub enum EffectiveTransaction {
    /// Its block is still in memory.
    Recent(SharedTransaction),
    Stored(Box<Transaction>),
}

impl Deref for EffectiveTransaction {
    type Target = Transaction;

    fn deref(&self) -> &Transaction {
        match self {
            Self::Recent(transaction) => transaction,
            Self::Stored(transaction) => transaction,
        }
    }
}

pub struct StoredDecision {
    entry: DecisionEntry,
    author: Identity,
    pub decision: Box<Decision>,
    accepted: Vec<EffectiveTransaction>,
}

impl StoredDecision {
    pub fn committed(&self) -> CommittedDecision<'_> {
        let Self { entry, author, decision, accepted } = self;
        CommittedDecision {
            entry: *entry,
            author,
            decision,
            accepted: accepted.iter().map(Deref::deref).collect(),
        }
    }
}

pub struct DecisionReader<'a> {
    pub ledger: &'a dyn Ledger,
    pub lineage: &'a Lineage,
}

impl DecisionReader<'_> {
    /// Its transactions are read only if it concerns these books.
    pub fn read(
        &self,
        entry: DecisionEntry,
        books: &Bookkeeping<'_>,
    ) -> Result<StoredDecision, ReadError> {
        let transaction = self.effective(&entry.transaction)?;
        let Some(Transaction { author, effect: Effect::Decide(decision), .. }) =
            transaction.as_deref()
        else {
            return Err(ReadError(format!("decision {} is missing", entry.transaction)));
        };
        let mut accepted = Vec::new();
        if books.concerns(decision)? {
            for id in &decision.transactions {
                accepted.extend(self.effective(id)?);
            }
        }
        Ok(StoredDecision { entry, author: author.clone(), decision: decision.clone(), accepted })
    }

    pub fn effective(&self, id: &Hash) -> Result<Option<EffectiveTransaction>, ReadError> {
        let Some(place) = self.ledger.locate(id)?.filter(|place| place.outcome.is_ok()) else {
            return Ok(None);
        };
        if let Some(block) = self.ledger.recent(place.height)
            && let Some(transaction) = block.transactions.get(place.position)
        {
            return Ok(Some(EffectiveTransaction::Recent(transaction.clone())));
        }
        let Some((_, bytes)) = self.ledger.transaction(id)? else { return Ok(None) };
        let parsed = Transaction::parse(bytes, &self.lineage.network_at(place.height));
        let transaction =
            parsed.map_err(|error| ReadError(format!("transaction {id}: {error}")))?;
        Ok(Some(EffectiveTransaction::Stored(transaction.into())))
    }
}
