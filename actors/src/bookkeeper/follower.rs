//! Brings committed decisions into the node's books. This reads and writes, so it runs on a blocking thread.

use std::{
    collections::BTreeSet,
    io,
    sync::Arc,
    time::{Duration, Instant},
};

use minidlt_protocol::{
    bookkeeping::{BookUpdate, Bookkeeping, CommittedDecision},
    decision::{DecisionEntry, KeeperEntry},
    state::StateError,
    transaction::Transaction,
    types::{Hash, Height, Name},
};
use minidlt_storage::{
    fatal,
    ledger::reader::{ReadError, Reader},
    vault::{FetchedContent, Vault, VaultError},
};
use thiserror::Error;

/// The time after which a step ends, so that the node can stop.
const STEP: Duration = Duration::from_millis(200);
const REPORT_EVERY: Duration = Duration::from_secs(5);

#[derive(Debug, Error)]
enum Failure {
    #[error(transparent)]
    State(#[from] StateError),
    #[error(transparent)]
    Ledger(#[from] ReadError),
    #[error(transparent)]
    Vault(#[from] VaultError),
    #[error("private books cannot be written: {0}")]
    Write(#[from] io::Error),
}

pub struct Follower {
    reader: Reader,
    vault: Arc<Vault>,
    /// Those whose books it follows.
    pub keepers: BTreeSet<Name>,
    /// The number of books in which it has found a difference.
    pub differences: usize,
    reported: Instant,
}

impl Follower {
    pub fn new(reader: Reader, vault: Arc<Vault>) -> Self {
        Self { reader, vault, keepers: BTreeSet::new(), differences: 0, reported: Instant::now() }
    }

    /// Follows some decisions of the blocks that the vault has searched. Returns whether more can be followed at once.
    pub fn step(&mut self, searched: Height) -> bool {
        let (vault, registry) = (self.vault.clone(), self.reader.registry());
        match vault.bookkeeping(&self.reader.state(), &registry, |books| self.follow_all(books, searched)) {
            Ok(has_more) => has_more,
            Err(error) if vault.books.is_damaged() => self.rebuild(&error.to_string()),
            Err(error) => fatal::stop(error),
        }
    }

    fn rebuild(&self, error: &str) -> bool {
        log::warn!(error; "private books are rebuilt: {error}");
        self.vault.books.clear().unwrap_or_else(|error| fatal::stop(Failure::Write(error)));
        true
    }

    fn follow_all(&mut self, books: &Bookkeeping<'_>, searched: Height) -> Result<bool, Failure> {
        let mut has_more = false;
        for keeper in BTreeSet::from_iter(books.registry.books.values().flat_map(|book| &book.keeper)) {
            let position = books.position(keeper)?;
            if books.is_outdated(&position) {
                return Ok(self.rebuild("hosted members have moved"));
            }
            if !self.keepers.contains(keeper) {
                if position.last != DecisionEntry::read(books.ledger, keeper, position.decisions)? {
                    return Ok(self.rebuild("they have a decision that the ledger lacks"));
                }
                self.keepers.extend(books.follows(keeper)?.then(|| keeper.clone()));
            }
            has_more |= self.keepers.contains(keeper) && self.follow(books, keeper, searched)?;
        }
        let private = books.registry.books.iter().filter(|(_, book)| book.keeper.is_some());
        let audits = private.map(|(name, _)| books.audit(name)).collect::<Result<Vec<_>, _>>()?;
        self.differences = audits.iter().filter(|audit| audit.difference.is_some()).count();
        Ok(has_more)
    }

    fn follow(&mut self, books: &Bookkeeping<'_>, keeper: &Name, searched: Height) -> Result<bool, Failure> {
        let (began, last) = (Instant::now(), KeeperEntry::read(books.ledger, keeper)?.decisions);
        for number in books.position(keeper)?.decisions + 1..=last {
            if began.elapsed() > STEP {
                if self.reported.elapsed() > REPORT_EVERY {
                    log::info!("the private books of {keeper} are checked up to decision {} of {last}", number - 1);
                    self.reported = Instant::now();
                }
                return Ok(true);
            }
            let entry = DecisionEntry::read(books.ledger, keeper, number)?.filter(|entry| entry.height <= searched);
            let Some(update) = entry.map(|entry| self.update(books, entry)).transpose()?.flatten() else { break };
            self.vault.books.write(&update)?;
            for (book, difference) in &update.differences {
                log::error!(transaction:% = difference.decision; "book '{book}' differs from its keeper's: {difference}");
            }
            // They are fetched, too, but the node that has them may be lost.
            let extracts =
                update.extracts.into_iter().map(|(id, content)| FetchedContent { id, by: keeper.clone(), content });
            self.vault.keep_fetched(&Vec::from_iter(extracts))?;
        }
        Ok(false)
    }

    fn update(&self, books: &Bookkeeping<'_>, entry: DecisionEntry) -> Result<Option<BookUpdate>, Failure> {
        let missing = || ReadError(format!("decision {} is missing", entry.transaction));
        let by = self.transaction(&entry.transaction)?.ok_or_else(missing)?;
        let (decision, mut accepted) = (by.decision().ok_or_else(missing)?, Vec::new());
        if books.concerns(decision)? {
            for id in &decision.transactions {
                accepted.extend(self.transaction(id)?);
            }
        }
        let committed = CommittedDecision { entry, author: &by.author, decision, accepted: accepted.iter().collect() };
        Ok(books.follow(&committed)?)
    }

    /// `None` unless it took effect.
    fn transaction(&self, id: &Hash) -> Result<Option<Transaction>, ReadError> {
        let Some((place, bytes)) = self.reader.transaction(id)?.filter(|(place, _)| place.outcome.is_ok()) else {
            return Ok(None);
        };
        let parsed = Transaction::parse(bytes, &self.reader.lineage().network_at(place.height));
        parsed.map(Some).map_err(|error| ReadError(format!("transaction {id}: {error}")))
    }
}
