//! Executes the blocks of a ledger in scratch space, and compares the result of each block with the
//! stored data.
//!
//! The scratch space can keep a *checkpoint*: the state and position from which a later run
//! resumes.

use std::sync::Arc;

use minidlt_protocol::{
    block::{DecidedBlock, Head, check_against_state},
    contract::Engine,
    genesis::{Lineage, carry_on},
    registry::Registry,
    state::{self, StateError, StateUpdate, genesis_head},
    types::{Hash, Height},
};
use serde::{Deserialize, Serialize};

use super::{
    super::{
        blocks,
        database::Database,
        history,
        schema::{Family, seal, unseal},
    },
    FirstBad, Options, Progress, ScratchSpace, Stage, Summary, VerifyError, bad, balances,
    indexes::{self, Digests},
    meta::Meta,
    pruned::{PrunedVersions, Tally},
    replay::{Replica, replay},
    rows::Rows,
    scratch::Scratch,
    state::{StoredState, WrittenRow, compare_current},
};

/// A block without transactions takes as long as so many transactions, about.
const BLOCK_WEIGHT: u64 = 4;

/// How far the check has come. With the state, this is all that a later run needs.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Position {
    network: Hash,
    head: Head,
    digests: Digests,
    /// The tally of the pruning check that is still to be compared. `None` after a complete run.
    open: Option<Tally>,
}

pub struct Chain<'a> {
    rows: &'a Rows<'a>,
    meta: &'a Meta,
    lineage: Lineage,
    options: &'a Options<'a>,
    /// In [`Stage::Search`], each row of the indexes is looked up.
    stage: Stage,
    at: Position,
    registry: Arc<Registry>,
    state: Arc<Scratch>,
    stored: StoredState<'a>,
    pruned: PrunedVersions<'a>,
    engine: Engine,
    /// The approximate number of transactions in the ledger.
    transactions: u64,
}

impl<'a> Chain<'a> {
    /// Starts at the checkpoint if the scratch space has one, and otherwise at genesis.
    pub fn open(
        rows: &'a Rows<'a>,
        database: &'a Arc<Database>,
        meta: &'a Meta,
        options: &'a Options<'a>,
        stage: Stage,
    ) -> Result<Self, VerifyError> {
        let lineage = database.lineage.clone();
        let mut state = Scratch::open(database.clone(), options)?;

        let (at, registry, stored, pruned) = match checkpoint(&state, database, meta)? {
            Some(at) => {
                options.tell(Progress::Resumed(at.head.height))?;
                let registry =
                    state::registry(&state, at.head.state_version, lineage.genesis().consensus);
                let registry = registry.map_err(|error| failed(&state, at.head.height, error))?;
                let stored = StoredState::new(rows, Some(&at.head));
                let tally = at.open.clone().unwrap_or_else(|| Tally::new(meta, Some(&at.head)));
                let pruned = PrunedVersions::new(database, tally, at.digests.secret);
                (at, registry, stored, pruned)
            }
            None => {
                let (head, update) = genesis_head(lineage.founding())
                    .map_err(|error| bad(Height::GENESIS, error))?;
                let mut stored = StoredState::new(rows, None);
                let digests = Digests::new();
                let mut pruned =
                    PrunedVersions::new(database, Tally::new(meta, None), digests.secret);
                stored.compare(head.height, &update, &[], |page| pruned.may_lack(page))?;
                state.apply(update);
                let at = Position { network: lineage.network(), head, digests, open: None };
                (at, lineage.founding().registry(), stored, pruned)
            }
        };

        let registry = going_on(&lineage, &at.head, registry.into())?;
        let state = Arc::new(state);
        let engine = Engine::default();
        let transactions = rows.about(Family::Transactions);
        Ok(Self {
            rows,
            meta,
            lineage,
            options,
            stage,
            at,
            registry,
            state,
            stored,
            pruned,
            engine,
            transactions,
        })
    }

    /// Verifies all blocks up to the head of the ledger, which must be the last one.
    pub fn walk(&mut self) -> Result<(), VerifyError> {
        let rows = self.rows;
        let options = self.options;
        let blocks = rows.blocks(self.at.head.height, self.meta.head.height);
        replay(self, blocks.map(|block| Ok((block?, None))), options)?;
        Ok(self.stored.end(self.at.head.height)?)
    }

    /// Whether the indexes have exactly the rows of the blocks verified so far. Rows of later
    /// blocks are ignored unless `all` is set.
    pub fn indexes_agree(&self, all: bool) -> Result<bool, VerifyError> {
        self.at.digests.agree(self.rows, self.at.head.height, all, self.options)
    }

    /// Runs the checks that need the whole chain: of the current state, the head, the rules, the
    /// pruning and the balances.
    pub fn finish(mut self) -> Result<Summary, VerifyError> {
        let head = self.head();
        let rules = self.registry.rules;
        let current = self
            .state
            .current()
            .map(|row| row.map_err(|error| failed(&self.state, head.height, error)));
        compare_current(self.rows, current, head.height, self.options)?;

        if self.stage == Stage::Search {
            let network_at = |height| self.network_at(height);
            indexes::check_nothing_more(
                self.rows,
                &self.at.digests,
                head.height,
                network_at,
                self.options,
            )?;
        }

        if head != self.meta.head {
            return Err(bad(head.height, "the entry 'head' is not what the blocks lead to").into());
        }
        if rules != self.meta.rules {
            return Err(bad(
                head.height,
                "the entry 'schema' does not go with the rules of the last block",
            )
            .into());
        }

        self.pruned.compare(self.rows, self.meta, self.options)?;
        let unreadable = |error| failed(&self.state, head.height, error);
        let balances =
            balances::check(&self.state, &self.registry, head.height, self.options, unreadable)?;

        self.at.open = None;
        if self.has_checkpoint() {
            self.write_position()?;
        }
        Ok(Summary {
            head,
            transactions: self.at.digests.rows(Family::Transactions),
            rules,
            balances,
        })
    }

    fn state_mut(&mut self) -> Result<&mut Scratch, VerifyError> {
        let height = self.at.head.height;
        Ok(Arc::get_mut(&mut self.state)
            .ok_or_else(|| bad(height, "a contract holds on to the state"))?)
    }

    fn has_checkpoint(&self) -> bool {
        matches!(self.options.scratch, ScratchSpace::Checkpoint(_))
    }

    /// Saves the state and the position to the scratch space. A later run does not look back, so
    /// every check up to the head must be either complete or recorded in the position.
    fn spill(&mut self) -> Result<(), VerifyError> {
        self.stored.end_up_to(&self.at.head)?;
        self.at.open = Some(self.pruned.tally.clone());
        self.write_position()
    }

    fn write_position(&mut self) -> Result<(), VerifyError> {
        let position = seal(&self.at);
        self.state_mut()?.save(position)
    }
}

impl Replica for Chain<'_> {
    fn head(&self) -> Head {
        self.at.head.clone()
    }

    fn registry(&self) -> Arc<Registry> {
        self.registry.clone()
    }

    fn network_at(&self, height: Height) -> Hash {
        self.lineage.network_at(height)
    }

    fn progress(&self) -> Progress {
        let done = self.at.head.height.get();
        let total = self.meta.head.height.get();
        let work = |blocks: u64, transactions: u64| {
            blocks as f64 * BLOCK_WEIGHT as f64 + transactions as f64
        };
        let share =
            work(done, self.at.digests.rows(Family::Transactions)) / work(total, self.transactions);
        Progress::At { stage: self.stage, done, total, share: share.min(1.0) }
    }

    fn save(&mut self) -> Result<(), VerifyError> {
        if self.has_checkpoint() { self.spill() } else { Ok(()) }
    }

    /// Executes the next block, compares the result with the stored rows, and advances the head.
    fn commit(&mut self, block: &DecidedBlock) -> Result<(), VerifyError> {
        if self.state.bytes() > self.options.memory_bytes {
            self.spill()?;
        }

        let before = &self.at.head;
        let header = &block.header;
        let height = block.header.height;
        let failed = |error| failed(&self.state, height, error);
        let allowed = check_against_state(&block.transactions, &self.state, &self.registry)
            .map_err(failed)?;
        allowed.map_err(|error| bad(height, error))?;

        let transactions = block.transactions.iter().map(|transaction| &***transaction);
        let execution =
            state::execute(&self.state, &self.registry, before, header, transactions, &self.engine);
        let execution = execution.map_err(failed)?;
        let version = (!execution.writes.is_empty()).then_some(before.state_version + 1);
        let update = match version {
            Some(version) => {
                state::update(&self.state, version, &execution.writes).map_err(failed)?
            }
            None => StateUpdate { root: before.state_root, entries: vec![] },
        };
        let head = Head {
            height,
            hash: block.hash,
            created: header.created,
            results_root: execution.results_root,
            state_root: update.root,
            state_version: version.unwrap_or(before.state_version),
            certified_version: before.state_version,
            transactions: block.transactions.len(),
        };

        let (history, versions): (Vec<WrittenRow>, Vec<WrittenRow>) =
            history::entries(height, &execution, version)
                .into_iter()
                .partition(|row| row.0 == Family::History);
        self.stored.compare(height, &update, &versions, |page| self.pruned.may_lack(page))?;
        self.pruned.add(&self.state, [before, &head], block, &update).map_err(failed)?;

        for row in indexes::rows_of(block, &execution.outcomes, history) {
            if self.stage == Stage::Search {
                indexes::look_up(self.rows, height, &row)?;
            }
            self.at.digests.add(&row);
        }

        self.state_mut()?.apply(update);
        self.at.head = head;
        self.registry = going_on(&self.lineage, &self.at.head, execution.registry)?;
        Ok(())
    }
}

/// The registry for the block after `head`, also if the network was recovered there.
fn going_on(
    lineage: &Lineage,
    head: &Head,
    registry: Arc<Registry>,
) -> Result<Arc<Registry>, FirstBad> {
    carry_on(lineage.genesis(), head, registry).map_err(|reason| {
        bad(head.height, format_args!("the genesis file does not fit the chain: {reason}"))
    })
}

/// Returns the position at which an earlier run ended, or `None` if no run got past genesis. A
/// checkpoint of another chain is an error.
fn checkpoint(
    state: &Scratch,
    database: &Database,
    meta: &Meta,
) -> Result<Option<Position>, VerifyError> {
    let Some((path, position)) = state.position()? else { return Ok(None) };
    let at: Position =
        unseal(&position).map_err(|_| VerifyError::checkpoint(path, "it is of another release"))?;
    if at.network != database.lineage.network() {
        return Err(VerifyError::checkpoint(path, format_args!("it is of network {}", at.network)));
    }

    let height = at.head.height;
    if height == Height::GENESIS {
        return Ok(None);
    }

    let outline = blocks::outline(&database.db, height).map_err(|error| bad(height, error))?;
    let network = database.lineage.network_at(height);
    match outline
        .filter(|_| height <= meta.head.height)
        .map(|outline| outline.header.hash(&network))
    {
        Some(hash) if hash == at.head.hash => {
            let unfinished = || {
                VerifyError::checkpoint(
                    path,
                    "its run did not end, and the ledger was pruned since",
                )
            };
            let tally = Tally::resume(at.open.clone(), meta, &at.head).ok_or_else(unfinished)?;
            Ok(Some(Position { open: Some(tally), ..at }))
        }
        _ => Err(VerifyError::other_chain(path, height)),
    }
}

/// Converts a state error. If the scratch space itself has failed, the ledger is not blamed.
fn failed(state: &Scratch, height: Height, error: StateError) -> VerifyError {
    state.failure().unwrap_or_else(|| bad(height, error).into())
}
