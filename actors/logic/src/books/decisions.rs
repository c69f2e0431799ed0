//! Reads a keeper's decision, with the transactions that it has accepted.

use std::ops::Deref;

use minidlt_protocol::{
    block::SharedTransaction,
    bookkeeping::{Bookkeeping, CommittedDecision},
    decision::{Decision, DecisionEntry},
    transaction::{Effect, Transaction},
    types::{Hash, Identity},
};

use crate::stores::{LedgerStore, ReadError};

/// A committed transaction that took effect.
pub enum EffectiveTransaction {
    /// Its block is still in memory.
    Recent(SharedTransaction),
    Stored(Box<Transaction>),
}

impl EffectiveTransaction {
    pub fn read(ledger: &dyn LedgerStore, id: &Hash) -> Result<Option<Self>, ReadError> {
        let Some(place) = ledger.locate(id)?.filter(|place| place.outcome.is_ok()) else {
            return Ok(None);
        };
        if let Some(block) = ledger.recent(place.height)
            && let Some(transaction) = block.transactions.get(place.position)
        {
            return Ok(Some(Self::Recent(transaction.clone())));
        }

        let Some((_, bytes)) = ledger.transaction(id)? else { return Ok(None) };
        let parsed = Transaction::parse(bytes, &ledger.network_at(place.height));
        let transaction =
            parsed.map_err(|error| ReadError(format!("transaction {id}: {error}")))?;
        Ok(Some(Self::Stored(transaction.into())))
    }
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
    decision: Box<Decision>,
    accepted: Vec<EffectiveTransaction>,
}

impl StoredDecision {
    /// Its transactions are read only if it concerns these books.
    pub fn read(
        ledger: &dyn LedgerStore,
        entry: DecisionEntry,
        books: &Bookkeeping<'_>,
    ) -> Result<Self, ReadError> {
        let transaction = EffectiveTransaction::read(ledger, &entry.transaction)?;
        let Some(Transaction { author, effect: Effect::Decide(decision), .. }) =
            transaction.as_deref()
        else {
            return Err(ReadError(format!("decision {} is missing", entry.transaction)));
        };

        let mut accepted = Vec::new();
        if books.concerns(decision)? {
            for id in &decision.transactions {
                accepted.extend(EffectiveTransaction::read(ledger, id)?);
            }
        }
        Ok(Self { entry, author: author.clone(), decision: decision.clone(), accepted })
    }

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
