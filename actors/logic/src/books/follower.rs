//! Applies committed decisions to the node's private books.
//!
//! A *visit* checks and applies a decision as far as the contents at this node allow. If some are
//! missing, the decision stays *open*, and a later *sweep* visits it again.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use minidlt_protocol::{
    bookkeeping::{
        Advance, AuditStore as _, BookUpdate, BookView, Bookkeeping, Course, RegistryHistory,
    },
    decision::{DecisionEntry, KeeperEntry},
    private::ContentId,
    state::StateError,
    types::{Hash, Height, Name},
};

use super::{audit_store::NodeStore, decisions::StoredDecision, error::BookError};
use crate::{LocalNode, stores::FetchedContent};

/// The time after which a step ends, so that the node can stop.
const STEP: Duration = Duration::from_millis(200);
const REPORT_EVERY: Duration = Duration::from_secs(5);
/// Limit: how long a node waits for the contents of new decisions. Then it follows them without,
/// and comes back later.
const CONTENTS_WAIT: Duration = Duration::from_secs(1);
/// The pause after a sweep, as a multiple of its duration. So gaps that never close cost little.
const SWEEP_PAUSE: u32 = 10;
const LONGEST_SWEEP_PAUSE: Duration = Duration::from_secs(30);

/// What one step of the follower starts from.
pub struct Step<'a> {
    /// Its registry must not be older than block `searched`.
    pub node: &'a LocalNode<'a>,
    /// The last block that the vault has searched.
    pub searched: Height,
    /// Whether the node still fetches what it had before a loss. Decisions wait for their contents
    /// until that ends.
    pub is_fetching: bool,
    pub uptime: &'a dyn Fn() -> Duration,
}

impl Step<'_> {
    fn now(&self) -> Duration {
        (self.uptime)()
    }
}

#[derive(Clone, Default)]
pub struct Follower {
    registries: RegistryHistory,
    /// The keepers whose books this node follows.
    pub keepers: BTreeSet<Name>,
    /// The number of books in which this node's results differ from the keeper's.
    pub differences: usize,
    /// The books that this organisation reads, but not whole.
    pub read_in_part: BTreeSet<Name>,
    /// The organisations whose extracts have taken them beyond their quota.
    pub over_quota: BTreeSet<Name>,
    /// Whether the last step has left a decision waiting for its contents.
    pub is_waiting: bool,
    /// Whether [`charge`] has run for all organisations since the start or the last rebuild.
    has_charges: bool,
    /// The missing extracts that were logged.
    logged: BTreeSet<Hash>,
    waits: BTreeMap<Name, ContentsWait>,
    /// For each keeper, a content that its next decision lacked. While the follower waits for this
    /// content, it does not read the decision again.
    awaited: BTreeMap<Name, ContentId>,
    sweeps: BTreeMap<Name, Sweep>,
    reported: Duration,
}

/// A wait for missing contents. It is shared by all decisions up to number `last`, the latest when
/// the wait began.
#[derive(Clone)]
struct ContentsWait {
    began: Duration,
    last: u64,
}

/// A walk through the open decisions of a keeper.
#[derive(Clone, Copy)]
struct Sweep {
    begins: Duration,
    after: u64,
}

impl Follower {
    /// Follows some decisions. Returns whether more can be followed at once.
    pub fn step(&mut self, step: &Step<'_>) -> Result<bool, BookError> {
        self.is_waiting = false;
        match step.node.bookkeeping(|books| self.follow_all(step, books)) {
            Err(error) if step.node.vault.books().is_damaged() => {
                self.rebuild(step.node, &error.to_string())?;
                Ok(true)
            }
            result => result,
        }
    }

    fn rebuild(&mut self, node: &LocalNode<'_>, error: &str) -> Result<(), BookError> {
        self.has_charges = false;
        log::warn!(error; "private books are rebuilt: {error}");
        Ok(node.vault.books().clear()?)
    }

    /// Advances the books of each keeper that this node follows. Returns whether more can be done
    /// at once.
    fn follow_all(&mut self, step: &Step<'_>, books: &Bookkeeping<'_>) -> Result<bool, BookError> {
        let mut has_more = false;
        for keeper in
            books.registry.books.values().flat_map(|book| &book.keeper).collect::<BTreeSet<_>>()
        {
            match books.course(keeper, self.keepers.contains(keeper))? {
                // A former host goes on after a restart, or it would miss the corrections of what
                // it has found.
                Course::Ignore if books.position(keeper)?.decisions == 0 => {}
                Course::Ignore | Course::Follow => {
                    self.keepers.insert(keeper.clone());
                    has_more |= self.follow(step, books, keeper)?;
                }
                Course::Rebuild { reason, kept } => {
                    self.rebuild(step.node, reason)?;
                    step.node.vault.books().write(&kept)?;
                    return Ok(true);
                }
            }
        }

        let private = books.registry.books.iter().filter(|(_, book)| book.keeper.is_some());
        let audits = private.map(|(name, _)| books.audit(name)).collect::<Result<Vec<_>, _>>()?;
        self.differences = audits.iter().filter(|audit| audit.difference.is_some()).count();

        if !has_more && !self.has_charges {
            charge(step.node, books, books.registry.organisations.keys())?;
            self.has_charges = true;
        }

        self.report(step.node, books)?;
        Ok(has_more)
    }

    /// Logs what is new: books that a reader has lost, accounts that a missing extract blocks, and
    /// organisations beyond their quota.
    fn report(&mut self, node: &LocalNode<'_>, books: &Bookkeeping<'_>) -> Result<(), BookError> {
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

        let over_quota = node.vault.over_quota();
        for name in over_quota.difference(&self.over_quota) {
            log::warn!(
                "the records and extracts of {name} exceed limits.private.organisation_bytes; \
                 raise it to take more"
            );
        }
        self.over_quota = over_quota;
        Ok(())
    }

    /// Visits a keeper's new decisions in the searched blocks, then sweeps its open ones. Returns
    /// whether more can be done at once.
    fn follow(
        &mut self,
        step: &Step<'_>,
        books: &Bookkeeping<'_>,
        keeper: &Name,
    ) -> Result<bool, BookError> {
        let began = step.now();
        let last = KeeperEntry::read(books.ledger, keeper)?.decisions;
        for number in books.position(keeper)?.decisions + 1..=last {
            if step.now() > began + STEP {
                if step.now() > self.reported + REPORT_EVERY {
                    log::info!(
                        "the private books of {keeper} are checked up to decision {} of {last}",
                        number - 1
                    );
                    self.reported = step.now();
                }
                return Ok(true);
            }

            let entry = DecisionEntry::read(books.ledger, keeper, number)?
                .filter(|entry| entry.height <= step.searched);
            let Some(entry) = entry else { return Ok(false) };

            let awaited = self.awaited.remove(keeper);
            if self.waits_for_any(step, awaited.as_slice(), keeper, number, last)? {
                break;
            }

            let stored = StoredDecision::read(step.node.ledger, entry, books)?;
            let committed = stored.committed();
            if self.waits_for_any(
                step,
                &books.needed_contents(&committed)?,
                keeper,
                number,
                last,
            )? {
                break;
            }

            let advance = books.visit_next(
                &committed,
                number,
                &NodeStore::new(step.node),
                &mut self.registries,
            )?;
            match advance {
                Advance::Visit(visit)
                    if visit.lacks_contents && self.waits_for(step, keeper, number, last) =>
                {
                    break;
                }
                Advance::Visit(visit) => post(step.node, books, &stored, visit.update)?,
                Advance::Reset(update) => {
                    log::warn!(
                        "the private books of {keeper} are rebuilt: an extract was restated"
                    );
                    step.node.vault.books().reset(&update)?;
                    self.has_charges = false;
                    return Ok(true);
                }
            }
        }

        self.sweep(step, books, keeper)
    }

    /// Whether a decision waits because one of these contents is being fetched.
    fn waits_for_any(
        &mut self,
        step: &Step<'_>,
        needed: &[ContentId],
        keeper: &Name,
        number: u64,
        last: u64,
    ) -> Result<bool, BookError> {
        // Contents arrive roughly in order, so the last is the most likely to be missing.
        for id in needed.iter().rev() {
            if step.node.vault.is_lacking(id)? {
                let waits = self.waits_for(step, keeper, number, last);
                self.awaited.extend(waits.then(|| (keeper.clone(), *id)));
                return Ok(waits);
            }
        }
        Ok(false)
    }

    /// Whether decision `number` should still wait for its contents. They usually arrive in a
    /// moment, and a second visit would double the work.
    fn waits_for(&mut self, step: &Step<'_>, keeper: &Name, number: u64, last: u64) -> bool {
        if self.waits.get(keeper).is_none_or(|wait| wait.last < number) {
            self.waits.insert(keeper.clone(), ContentsWait { began: step.now(), last });
        }

        let waits = step.is_fetching || step.now() < self.waits[keeper].began + CONTENTS_WAIT;
        self.is_waiting |= waits;
        waits
    }

    /// Visits the open decisions whose contents have arrived. Returns `true` if it ran out of time
    /// and must continue at once.
    fn sweep(
        &mut self,
        step: &Step<'_>,
        books: &Bookkeeping<'_>,
        keeper: &Name,
    ) -> Result<bool, BookError> {
        let now = step.now();
        let mut sweep = self.sweeps.get(keeper).copied().unwrap_or(Sweep { begins: now, after: 0 });
        if sweep.begins > now {
            return Ok(false);
        }
        if sweep.after == 0 {
            sweep.begins = now;
        }

        while let Some(number) = books.next_open(keeper, sweep.after)? {
            let store = NodeStore::new(step.node);
            if books.is_due(keeper, number, &|id| store.is_erased(id))?
                && let Some(entry) = DecisionEntry::read(books.ledger, keeper, number)?
            {
                let stored = StoredDecision::read(step.node.ledger, entry, books)?;
                let visit =
                    books.inspect(&stored.committed(), number, &store, &mut self.registries)?;
                post(step.node, books, &stored, visit.update)?;
            }

            sweep.after = number;
            if step.now() > now + STEP {
                self.sweeps.insert(keeper.clone(), sweep);
                return Ok(true);
            }
        }

        let pause =
            (step.now().saturating_sub(sweep.begins) * SWEEP_PAUSE).min(LONGEST_SWEEP_PAUSE);
        self.sweeps.insert(keeper.clone(), Sweep { begins: step.now() + pause, after: 0 });
        Ok(false)
    }
}

/// Writes the result of a visit to the books and the vault, and logs any differences.
fn post(
    node: &LocalNode<'_>,
    books: &Bookkeeping<'_>,
    stored: &StoredDecision,
    update: BookUpdate,
) -> Result<(), BookError> {
    node.vault.books().write(&update)?;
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
    node.vault.keep_fetched(&extracts.collect::<Vec<_>>())?;

    let authors = committed.accepted.iter().map(|transaction| &transaction.author.organisation);
    charge(node, books, authors.chain([keeper]).collect::<BTreeSet<_>>())
}

/// Tells the vault how many bytes of extracts count against the quota of each of these
/// organisations.
fn charge<'n>(
    node: &LocalNode<'_>,
    books: &Bookkeeping<'_>,
    organisations: impl IntoIterator<Item = &'n Name>,
) -> Result<(), BookError> {
    let charges = organisations.into_iter().map(|name| Ok((name.clone(), books.charge(name)?)));
    node.vault.set_charges(charges.collect::<Result<_, StateError>>()?);
    Ok(())
}
