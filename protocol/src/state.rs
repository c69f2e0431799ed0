//! The state machine of the ledger: what a block does to the state. A node calls [`execute`] when
//! it commits a block, and when it verifies a ledger. The state itself is in the crate
//! `minidlt-state`.
//!
//! A transaction that cannot be executed gets a failed result, and the block continues. A
//! [`StateError`] is no result: it means that the node could not execute the block.
//!
//! | module | executes |
//! |---|---|
//! | this one | the block as a whole, edits of keyed records, withdrawals and evidence |
//! | `changes` | changes of the registry and of the rules |
//! | `contracts` | changes and calls of contracts |
//! | `custody` | shares and purges of private records |
//! | `keepers`, `replaced` | decisions and restatements in private books |
//!
//! Keys are readable: `network`, `organisation/Org01`, `node/node0@Org01`, `user/admin@Org01`,
//! `policy/orderers`, `evidence/node3@Org04`; after a recovery also `predecessor`. Values are CBOR.
//! A contract has its entry under `contract/NAME`, its module under `module/HASH`, and its own keys
//! under `state/NAME/`. Modules and the values of contracts are stored as they are. Records with a
//! key, tallies and balances are under `record/`.
//!
//! Only a block that changes something writes a new version, and a block reads only the entries
//! that it needs. So blocks of plain records cost the tree nothing, unless their type has a tally.

mod changes;
mod contracts;
mod custody;
mod keepers;
mod replaced;

use std::{collections::BTreeMap, mem, sync::Arc};

use minidlt_core::{
    codec, merkle,
    types::{Hash, Height, Identity, Name, Timestamp},
    vote::ConsensusMode,
};
use minidlt_engine::Engine;
use minidlt_proofs::genesis::{Genesis, PREDECESSOR_KEY};
use minidlt_rules::{
    block::{Head, Header},
    books,
    detail::ErrorDetail,
    edits::Origin,
    evidence::{self, EvidenceRecord, UnverifiedEvidence},
    failure::Failure,
    keyed::{EditRefusal, Moment},
    registry::{EntryKey, Registry, TYPE_VERSION_KIND},
    tally,
    transaction::{Effect, Transaction},
    withdrawal::Withdrawal,
};

pub(crate) use self::replaced::ReplacedDecision;

pub use minidlt_engine::{CommittedTransaction, RecordReader};
pub use minidlt_rules::result::{ExecutionResult, ResultLeaf};
pub use minidlt_state::*;

/// The result of executing a block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Execution {
    pub outcomes: Vec<ExecutionResult>,
    pub results_root: Hash,
    pub writes: Writes,
    /// The registry after the block. It is the same `Arc` as before if the block did not change it.
    pub registry: Arc<Registry>,
    /// The changed entries of the registry, each with the position of the transaction that changed
    /// it.
    pub changed: Vec<(EntryKey, u64)>,
    /// The successful calls of contracts, in order.
    pub called: Vec<ContractCall>,
}

/// A successful call of a contract, by an invocation or a migration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ContractCall {
    /// The position of the transaction in its block.
    pub position: u64,
    pub contract: Name,
    /// The keys of the state that it wrote or removed.
    pub keys: Vec<Vec<u8>>,
    /// Whether it emitted events.
    pub has_events: bool,
}

/// Executes the transactions of a checked block with this header, in order. The block follows
/// `head`. `reader` and `registry` give the state at `head`.
pub fn execute<'a, R: RecordReader + Send + Sync + 'static>(
    reader: &Arc<R>,
    registry: &Arc<Registry>,
    head: &Head,
    header: &Header,
    transactions: impl Iterator<Item = &'a Transaction> + Clone,
    engine: &Engine,
) -> Result<Execution, StateError> {
    let count = transactions.clone().count() as u64;
    let mut state = PendingState::new(reader, registry, head, header, engine);
    let mut tallies = tally::Journal::new(registry);
    let mut outcomes = Vec::new();
    let mut leaves = Vec::new();

    for (transaction, position) in transactions.clone().zip(0..) {
        let outcome = match &transaction.effect {
            // Plain records do not change the state. Being in the block is their effect.
            Effect::Records { .. } => ExecutionResult::Ok,
            Effect::Revise { .. } => state.revise(transaction)?,
            Effect::Decide(decision) => state.record_decision(decision, transaction)?,
            Effect::Custody(change) => state.change_custody(change, transaction)?,
            Effect::Evidence(accusation) => state.record_evidence(accusation, transaction.id)?,
            Effect::Change(change) => state.change_registry(change, transaction, position),
            Effect::Contract(change) => state.change_contract(change, transaction, position)?,
            Effect::Invoke(invoke) => state.invoke(invoke, transaction, position)?,
            Effect::Withdraw(withdrawal) => {
                let in_block = find_outcome(&withdrawal.proposal, transactions.clone(), &outcomes);
                state.withdraw(withdrawal, &transaction.author, in_block)?
            }
        };
        if outcome.is_ok() {
            tallies.add(transaction, position as u32)?;
        }

        let leaf = ResultLeaf { transaction: transaction.id, position, count, outcome };
        leaves.push(leaf.hash());
        outcomes.push(leaf.outcome);
    }

    state.write_postings(tallies)?;
    state.write_registry();
    state.adopt_rules(header.rules);
    state.update_bases(header)?;

    let results_root = merkle::root(&leaves);
    let PendingState { writes, registry, changed, called, .. } = state;
    Ok(Execution { outcomes, results_root, writes, registry, changed, called })
}

/// Returns the result of the transaction `id`, if it is among those that have an outcome so far.
fn find_outcome<'t, 'o>(
    id: &Hash,
    transactions: impl Iterator<Item = &'t Transaction>,
    outcomes: &'o [ExecutionResult],
) -> Option<&'o ExecutionResult> {
    let (_, outcome) = transactions.zip(outcomes).find(|(transaction, _)| transaction.id == *id)?;
    Some(outcome)
}

/// The state during a block: the state before it, and what its transactions have written so far.
struct PendingState<'a, R> {
    /// The stored ledger. When a ledger is verified, it also has blocks that come after `head`.
    reader: &'a Arc<R>,
    engine: &'a Engine,
    /// The head of the chain before the block.
    head: &'a Head,
    /// The time of the block.
    created: Timestamp,
    /// The registry before the block, against which the block was checked.
    registry_before: &'a Arc<Registry>,

    /// The registry after the transactions so far.
    registry: Arc<Registry>,
    writes: Writes,
    /// The movements in public books. They join `writes` at the end of the block.
    books: books::Journal,
    /// The transactions that a decision of this block refuses, each with the keeper.
    keeper_refusals: BTreeMap<Hash, Name>,
    /// The changed entries of the registry, each with the position of its transaction.
    changed: Vec<(EntryKey, u64)>,
    called: Vec<ContractCall>,
}

impl<'a, R: RecordReader + Send + Sync + 'static> PendingState<'a, R> {
    fn new(
        reader: &'a Arc<R>,
        registry: &'a Arc<Registry>,
        head: &'a Head,
        header: &Header,
        engine: &'a Engine,
    ) -> Self {
        Self {
            reader,
            engine,
            head,
            created: header.created,
            registry_before: registry,
            registry: registry.clone(),
            writes: registry.unwritten.clone(),
            books: books::Journal::default(),
            keeper_refusals: BTreeMap::new(),
            changed: Vec::new(),
            called: Vec::new(),
        }
    }

    /// Applies edits of keyed records. Their types and signers are those before the block, as for
    /// plain records. So the result does not depend on which endorsements the transaction has.
    fn revise(&mut self, transaction: &Transaction) -> Result<ExecutionResult, StateError> {
        let origin = self.origin(transaction);
        let reader = self.reader.as_ref();

        // An overdraft in a private book fails here. The keeper has judged its cover, in a decision
        // earlier in this block.
        if let Some(keeper) = self.keeper_refusals.remove(&transaction.id) {
            // A conflict is no secret, and tells its author to compare again.
            if let Err(conflict) = transaction.private_rows(&origin, reader, &self.writes)? {
                return Ok(self.failed(conflict.details()));
            }
            return Ok(self.failed(EditRefusal::KeeperRefused(keeper).details()));
        }

        // An overdraft in a public book fails here, when the edits reach `books::Journal::post`.
        match transaction.execute_edits(&origin, reader, &mut self.writes, &mut self.books)? {
            Ok(()) => Ok(ExecutionResult::Ok),
            Err(refusal) => Ok(self.failed(refusal.details())),
        }
    }

    /// Voids signatures of a proposal, unless it has taken effect. `outcome_in_block` is its result
    /// if it came earlier in this block. The author's roles are those before the block, by which
    /// the block was checked.
    fn withdraw(
        &mut self,
        withdrawal: &Withdrawal,
        author: &Identity,
        outcome_in_block: Option<&ExecutionResult>,
    ) -> Result<ExecutionResult, StateError> {
        if let Some(commit) = self.reader.committed(&withdrawal.proposal)?
            && commit.is_ok
            && commit.height <= self.head.height
        {
            return Ok(self.failed([Failure::LateWithdrawal(commit.height).detail()]));
        }
        if outcome_in_block.is_some_and(ExecutionResult::is_ok) {
            return Ok(self.failed([Failure::LateWithdrawal(self.height()).detail()]));
        }

        let rows = withdrawal.rows(author, self.registry_before, |key| self.get(key))?;
        self.writes.extend(rows);
        Ok(ExecutionResult::Ok)
    }

    /// Adds an accusation to the evidence against a validator.
    fn record_evidence(
        &mut self,
        accusation: &UnverifiedEvidence,
        transaction: Hash,
    ) -> Result<ExecutionResult, StateError> {
        let key = evidence::state_key(&accusation.subject.voter);
        let mut records = decode_evidence(&key, self.get(&key)?)?;
        if let Err(reason) = accusation.may_be_recorded(&records, self.height()) {
            return Ok(self.failed([reason.detail()]));
        }

        records.push(accusation.entry(transaction));
        self.writes.insert(key, Some(codec::encode(&records)));
        Ok(ExecutionResult::Ok)
    }

    /// Writes what the block adds to tallies and to the balances of public books.
    fn write_postings(&mut self, tallies: tally::Journal<'_>) -> Result<(), StateError> {
        let block = self.block_moment();
        tallies.write(self.reader.as_ref(), block, &mut self.writes)?;
        mem::take(&mut self.books).write(block, &mut self.writes)
    }

    /// Reads a value as the transactions so far have left it.
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        match self.writes.get(key) {
            Some(pending) => Ok(pending.clone()),
            None => value(self.reader.as_ref(), self.head.state_version, key),
        }
    }

    /// Returns the result of a failed transaction, which holds only the first error.
    fn failed(&self, errors: impl IntoIterator<Item = ErrorDetail>) -> ExecutionResult {
        let first = errors.into_iter().next().unwrap_or_default();
        ExecutionResult::failed(&first, self.registry_before.rules)
    }

    /// Returns the members whose signatures count, the author first, or `None` if the author's does
    /// not count. A signature does not count if its key was replaced earlier in this block.
    fn signers(&self, transaction: &Transaction) -> Option<Vec<Identity>> {
        let mut signers = transaction.signers(&self.registry);
        // Both are the same `Arc` until the block changes something.
        if !Arc::ptr_eq(&self.registry, self.registry_before) {
            signers.retain(|signer| {
                self.registry.key_of(signer) == self.registry_before.key_of(signer)
            });
        }

        if signers.first() != Some(&transaction.author) {
            return None;
        }
        Some(signers)
    }

    /// Returns the context in which a transaction of this block changes records.
    fn origin<'t>(&self, transaction: &'t Transaction) -> Origin<'t>
    where
        'a: 't,
    {
        Origin {
            author: &transaction.author,
            transaction: transaction.id,
            created: transaction.created,
            head: self.head_moment(),
            block: self.block_moment(),
            registry: self.registry_before,
        }
    }

    /// Returns the height of the block that is being executed.
    fn height(&self) -> Height {
        self.head.height.next()
    }

    fn block_moment(&self) -> Moment {
        Moment { created: self.created, height: self.height() }
    }

    fn head_moment(&self) -> Moment {
        Moment { created: self.head.created, height: self.head.height }
    }
}

/// Returns the evidence against a validator in this version of the state, oldest first.
pub fn recorded(
    reader: &impl StateReader,
    version: u64,
    voter: &Identity,
) -> Result<Vec<EvidenceRecord>, StateError> {
    let key = evidence::state_key(voter);
    decode_evidence(&key, value(reader, version, &key)?)
}

fn decode_evidence(key: &[u8], value: Option<Vec<u8>>) -> Result<Vec<EvidenceRecord>, StateError> {
    let Some(value) = value else { return Ok(Vec::new()) };
    evidence::decode(&value).map_err(|error| StateError(format!("{}: {error}", key.escape_ascii())))
}

/// Reads the registry from this version of the state.
pub fn registry(
    reader: &impl StateReader,
    version: u64,
    mode: ConsensusMode,
) -> Result<Registry, StateError> {
    let mut entries = Vec::new();
    for kind in EntryKey::KINDS.into_iter().chain([TYPE_VERSION_KIND]) {
        let prefix = format!("{kind}/").into_bytes();
        for_each_with_prefix(reader, version, &prefix, |key, value| entries.push((key, value)))?;
    }

    Registry::read(mode, entries).map_err(|error| StateError(format!("the registry: {error}")))
}

/// Returns the entries of the state at height 0.
pub fn genesis_writes(genesis: &Genesis) -> Writes {
    let genesis = genesis.at(Height::GENESIS);
    let mut writes = Writes::new();

    if let Some(predecessor) = &genesis.predecessor {
        for (key, value) in predecessor.initial_state() {
            writes.insert(key, Some(value));
        }
        writes.insert(PREDECESSOR_KEY.into(), Some(codec::encode(&predecessor.origin())));
    }

    let settings = (&genesis.network, genesis.consensus, genesis.timeouts, genesis.synchronise);
    writes.insert(b"network".to_vec(), Some(codec::encode(&settings)));

    let registry = genesis.registry();
    for key in registry.keys() {
        writes.insert(key.to_bytes(), registry.encoded(&key));
    }
    writes.extend(tally::mark(&registry));
    writes
}

/// Returns the head of a chain that has only its genesis, and what the store must write for it.
pub fn genesis_head(genesis: &Genesis) -> Result<(Head, StateUpdate), StateError> {
    let genesis = genesis.at(Height::GENESIS);
    let update = update(&Empty, 0, &genesis_writes(genesis))?;

    let head = Head {
        height: Height::GENESIS,
        hash: genesis.id(),
        created: genesis.created,
        results_root: merkle::root(&[]),
        state_root: update.root,
        state_version: 0,
        certified_version: 0,
        transactions: 0,
    };
    Ok((head, update))
}
