//! Reads a keeper's decision, with the transactions that it has accepted.

use minidlt_protocol::{
    bookkeeping::{Bookkeeping, CommittedDecision},
    decision::{Decision, DecisionEntry},
    genesis::Lineage,
    transaction::{Effect, Transaction},
    types::{Hash, Identity},
};
use minidlt_storage::ledger::reader::ReadError;

use crate::ledger::Ledger;

pub struct StoredDecision {
    entry: DecisionEntry,
    author: Identity,
    pub decision: Box<Decision>,
    accepted: Vec<Transaction>,
}

impl StoredDecision {
    pub fn committed(&self) -> CommittedDecision<'_> {
        let Self { entry, author, decision, accepted } = self;
        CommittedDecision { entry: *entry, author, decision, accepted: accepted.iter().collect() }
    }
}

pub struct DecisionReader<'a> {
    pub ledger: &'a dyn Ledger,
    pub lineage: &'a Lineage,
}

impl DecisionReader<'_> {
    /// Its transactions are read only if it concerns these books.
    pub fn read(&self, entry: DecisionEntry, books: &Bookkeeping<'_>) -> Result<StoredDecision, ReadError> {
        let Some(Transaction { author, effect: Effect::Decide(decision), .. }) = self.effective(&entry.transaction)?
        else {
            return Err(ReadError(format!("decision {} is missing", entry.transaction)));
        };
        let mut accepted = Vec::new();
        if books.concerns(&decision)? {
            for id in &decision.transactions {
                accepted.extend(self.effective(id)?);
            }
        }
        Ok(StoredDecision { entry, author, decision, accepted })
    }

    /// A committed transaction, if it took effect.
    pub fn effective(&self, id: &Hash) -> Result<Option<Transaction>, ReadError> {
        let Some((place, bytes)) = self.ledger.transaction(id)?.filter(|(place, _)| place.outcome.is_ok()) else {
            return Ok(None);
        };
        let parsed = Transaction::parse(bytes, &self.lineage.network_at(place.height));
        parsed.map(Some).map_err(|error| ReadError(format!("transaction {id}: {error}")))
    }
}
