//! Applies committed decisions to the node's private books. This uses the disk, so it runs on a
//! blocking thread.
//!
//! A *decision* is a keeper's verdict on transactions. An *extract* is a private content that says
//! what a decision does to one organisation's accounts. A *visit* checks and applies a decision as
//! far as the contents at this node allow. If some are missing, the decision stays *open*, and a
//! later *sweep* visits it again.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    sync::Arc,
    time::{Duration, Instant},
};

use minidlt_logic::stores::BookStore as _;
use minidlt_protocol::{
    bookkeeping::{
        Advance, AuditStore as _, BookUpdate, BookView, Bookkeeping, Course, RegistryHistory,
    },
    decision::{DecisionEntry, KeeperEntry},
    private::ContentId,
    state::StateError,
    types::{Hash, Height, Name},
};
use minidlt_services::{
    decisions::{DecisionReader, StoredDecision},
    members::Members,
};
use minidlt_storage::{
    fatal,
    ledger::reader::{ReadError, Reader},
    vault::{FetchedContent, Vault, VaultError},
};
use thiserror::Error;

use super::store::NodeStore;

/// The time after which a step ends, so that the node can stop.
const STEP: Duration = Duration::from_millis(200);
const REPORT_EVERY: Duration = Duration::from_secs(5);
/// Limit: how long a node waits for the contents of new decisions. Then it follows them without,
/// and comes back later.
const CONTENTS_WAIT: Duration = Duration::from_secs(1);
/// The pause after a sweep, as a multiple of its duration. So gaps that never close cost little.
const SWEEP_PAUSE: u32 = 10;
const LONGEST_SWEEP_PAUSE: Duration = Duration::from_secs(30);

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
    members: Members,
    registries: RegistryHistory,
    /// The keepers whose books this node follows.
    pub keepers: BTreeSet<Name>,
    /// The number of books in which this node's results differ from the keeper's.
    pub differences: usize,
    /// The books that this organisation reads, but not whole.
    pub read_in_part: BTreeSet<Name>,
    /// The organisations whose extracts have taken them beyond their quota.
    pub over_quota: BTreeSet<Name>,
    /// Whether [`Self::charge`] has run for all organisations since the start or the last rebuild.
    has_charges: bool,
    /// The missing extracts that were logged.
    logged: BTreeSet<Hash>,
    waits: BTreeMap<Name, ContentsWait>,
    /// For each keeper, a content that its next decision lacked. While the follower waits for this
    /// content, it does not read the decision again.
    awaited: BTreeMap<Name, ContentId>,
    sweeps: BTreeMap<Name, Sweep>,
    reported: Instant,
}

/// A wait for missing contents. It is shared by all decisions up to number `last`, the latest when
/// the wait began.
struct ContentsWait {
    began: Instant,
    last: u64,
}

/// A walk through the open decisions of a keeper.
#[derive(Clone, Copy)]
struct Sweep {
    begins: Instant,
    after: u64,
}

impl Follower {
    pub fn new(reader: Reader, vault: Arc<Vault>, members: Members) -> Self {
        Self {
            reader,
            vault,
            members,
            registries: RegistryHistory::default(),
            keepers: BTreeSet::new(),
            differences: 0,
            read_in_part: BTreeSet::new(),
            over_quota: BTreeSet::new(),
            has_charges: false,
            logged: BTreeSet::new(),
            waits: BTreeMap::new(),
            awaited: BTreeMap::new(),
            sweeps: BTreeMap::new(),
            reported: Instant::now(),
        }
    }

    /// Follows some decisions of the blocks that the vault has searched. Returns whether more can
    /// be followed at once.
    pub fn step(&mut self, searched: Height) -> bool {
        let vault = self.vault.clone();
        let reader = self.reader.clone();
        match self
            .members
            .node(&reader, &*vault)
            .bookkeeping(|books| self.follow_all(books, searched))
        {
            Ok(has_more) => has_more,
            Err(error) if vault.books.is_damaged() => self.rebuild(&error.to_string()),
            Err(error) => fatal::stop(error),
        }
    }

    fn rebuild(&mut self, error: &str) -> bool {
        self.has_charges = false;
        log::warn!(error; "private books are rebuilt: {error}");
        self.vault.books.clear().unwrap_or_else(|error| fatal::stop(Failure::Write(error)));
        true
    }

    /// Advances the books of each keeper that this node follows. Returns whether more can be done
    /// at once.
    fn follow_all(&mut self, books: &Bookkeeping<'_>, searched: Height) -> Result<bool, Failure> {
        let mut has_more = false;
        for keeper in
            books.registry.books.values().flat_map(|book| &book.keeper).collect::<BTreeSet<_>>()
        {
            match books.course(keeper, self.keepers.contains(keeper))? {
                Course::Ignore => {}
                Course::Follow => {
                    self.keepers.insert(keeper.clone());
                    has_more |= self.follow(books, keeper, searched)?;
                }
                Course::Rebuild { reason, kept } => {
                    self.rebuild(reason);
                    self.vault.books.write(&kept)?;
                    return Ok(true);
                }
            }
        }

        let private = books.registry.books.iter().filter(|(_, book)| book.keeper.is_some());
        let audits = private.map(|(name, _)| books.audit(name)).collect::<Result<Vec<_>, _>>()?;
        self.differences = audits.iter().filter(|audit| audit.difference.is_some()).count();

        if !has_more && !self.has_charges {
            self.charge(books, books.registry.organisations.keys())?;
            self.has_charges = true;
        }

        self.report(books)?;
        Ok(has_more)
    }

    /// Logs what is new: books that a reader has lost, accounts that a missing extract blocks, and
    /// organisations beyond their quota.
    fn report(&mut self, books: &Bookkeeping<'_>) -> Result<(), Failure> {
        let logged = std::mem::take(&mut self.logged);
        for (name, book) in &books.registry.books {
            let Some(keeper) = &book.keeper else { continue };
            if !books.reads_in_part(name)? {
                self.read_in_part.remove(name);
            } else if self.read_in_part.insert(name.clone()) {
                log::warn!(
                    "book '{name}' has moves that this reader does not get, so it checks only its \
                     own accounts; see minidlt book check"
                );
            }

            for blocked in books.blocked(name, &BookView::Whole)? {
                self.logged.insert(blocked.extract);
                if !logged.contains(&blocked.extract) {
                    log::warn!("in book '{name}', {blocked}; {}", blocked.remedy(name, keeper));
                }
            }
        }

        let over_quota = self.vault.over_quota();
        for name in over_quota.difference(&self.over_quota) {
            log::warn!(
                "the records and extracts of {name} exceed limits.private.organisation_bytes; \
                 raise it to take more"
            );
        }
        self.over_quota = over_quota;
        Ok(())
    }

    /// Visits a keeper's new decisions up to block `searched`, then sweeps its open ones. Returns
    /// whether more can be done at once.
    fn follow(
        &mut self,
        books: &Bookkeeping<'_>,
        keeper: &Name,
        searched: Height,
    ) -> Result<bool, Failure> {
        let began = Instant::now();
        let last = KeeperEntry::read(books.ledger, keeper)?.decisions;
        for number in books.position(keeper)?.decisions + 1..=last {
            if began.elapsed() > STEP {
                if self.reported.elapsed() > REPORT_EVERY {
                    log::info!(
                        "the private books of {keeper} are checked up to decision {} of {last}",
                        number - 1
                    );
                    self.reported = Instant::now();
                }
                return Ok(true);
            }

            let entry = DecisionEntry::read(books.ledger, keeper, number)?
                .filter(|entry| entry.height <= searched);
            let Some(entry) = entry else { return Ok(false) };

            let awaited = self.awaited.remove(keeper);
            if self.waits_for_any(awaited.as_slice(), keeper, number, last)? {
                break;
            }

            let stored = self.decisions().read(entry, books)?;
            let committed = stored.committed();
            if self.waits_for_any(&books.needed_contents(&committed)?, keeper, number, last)? {
                break;
            }

            let advance = books.visit_next(
                &committed,
                number,
                &NodeStore::new(&self.reader, &self.vault),
                &mut self.registries,
            )?;
            match advance {
                Advance::Visit(visit)
                    if visit.lacks_contents && self.waits_for(keeper, number, last) =>
                {
                    break;
                }
                Advance::Visit(visit) => self.store(books, &stored, visit.update)?,
                Advance::Reset(update) => {
                    log::warn!(
                        "the private books of {keeper} are rebuilt: an extract was restated"
                    );
                    self.vault.books.reset(&update)?;
                    self.has_charges = false;
                    return Ok(true);
                }
            }
        }

        self.sweep(books, keeper)
    }

    /// Whether a decision waits because one of these contents is being fetched.
    fn waits_for_any(
        &mut self,
        needed: &[ContentId],
        keeper: &Name,
        number: u64,
        last: u64,
    ) -> Result<bool, Failure> {
        // Contents arrive roughly in order, so the last is the most likely to be missing.
        for id in needed.iter().rev() {
            if self.vault.is_lacking(id)? {
                let waits = self.waits_for(keeper, number, last);
                self.awaited.extend(waits.then(|| (keeper.clone(), *id)));
                return Ok(waits);
            }
        }
        Ok(false)
    }

    /// Whether decision `number` should still wait for its contents. They usually arrive in a
    /// moment, and a second visit would double the work.
    fn waits_for(&mut self, keeper: &Name, number: u64, last: u64) -> bool {
        if self.waits.get(keeper).is_none_or(|wait| wait.last < number) {
            self.waits.insert(keeper.clone(), ContentsWait { began: Instant::now(), last });
        }
        self.members.recovery().is_fetching()
            || self.waits.get(keeper).is_some_and(|wait| wait.began.elapsed() < CONTENTS_WAIT)
    }

    /// Visits the open decisions whose contents have arrived. Returns `true` if it ran out of time
    /// and must continue at once.
    fn sweep(&mut self, books: &Bookkeeping<'_>, keeper: &Name) -> Result<bool, Failure> {
        let now = Instant::now();
        let mut sweep = self.sweeps.get(keeper).copied().unwrap_or(Sweep { begins: now, after: 0 });
        if sweep.begins > now {
            return Ok(false);
        }
        if sweep.after == 0 {
            sweep.begins = now;
        }

        while let Some(number) = books.next_open(keeper, sweep.after)? {
            let store = NodeStore::new(&self.reader, &self.vault);
            if books.is_due(keeper, number, &|id| store.is_erased(id))?
                && let Some(entry) = DecisionEntry::read(books.ledger, keeper, number)?
            {
                let stored = self.decisions().read(entry, books)?;
                let visit =
                    books.inspect(&stored.committed(), number, &store, &mut self.registries)?;
                self.store(books, &stored, visit.update)?;
            }

            sweep.after = number;
            if now.elapsed() > STEP {
                self.sweeps.insert(keeper.clone(), sweep);
                return Ok(true);
            }
        }

        let pause = (sweep.begins.elapsed() * SWEEP_PAUSE).min(LONGEST_SWEEP_PAUSE);
        self.sweeps.insert(keeper.clone(), Sweep { begins: Instant::now() + pause, after: 0 });
        Ok(false)
    }

    fn decisions(&self) -> DecisionReader<'_> {
        DecisionReader { ledger: &self.reader, lineage: self.reader.lineage() }
    }

    /// Writes the result of a visit to the books and the vault, and logs any differences.
    fn store(
        &self,
        books: &Bookkeeping<'_>,
        stored: &StoredDecision,
        update: BookUpdate,
    ) -> Result<(), Failure> {
        self.vault.books.write(&update)?;
        for (book, difference) in &update.differences {
            log::error!(
                transaction:% = difference.decision;
                "book '{book}' differs from its keeper's: {difference}"
            );
        }

        let committed = stored.committed();
        let keeper = &committed.author.organisation;
        // Store the recomputed extracts. They are also fetched, but the node that has them may be
        // lost.
        let extracts = update.extracts.into_iter().map(|(id, content)| FetchedContent {
            id,
            by: keeper.clone(),
            content,
        });
        self.vault.keep_fetched(&extracts.into_iter().collect::<Vec<_>>())?;

        let authors = committed.accepted.iter().map(|transaction| &transaction.author.organisation);
        self.charge(books, authors.chain([keeper]).collect::<BTreeSet<_>>())
    }

    /// Tells the vault how many bytes of extracts count against the quota of each of these
    /// organisations.
    fn charge<'n>(
        &self,
        books: &Bookkeeping<'_>,
        organisations: impl IntoIterator<Item = &'n Name>,
    ) -> Result<(), Failure> {
        let charges = organisations.into_iter().map(|name| Ok((name.clone(), books.charge(name)?)));
        self.vault.set_charges(charges.collect::<Result<_, StateError>>()?);
        Ok(())
    }
}
