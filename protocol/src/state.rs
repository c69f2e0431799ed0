//! The state machine of the ledger: what a block does to the state. The state itself is in the
//! crate `minidlt-state`.
//!
//! Keys are readable: `network`, `organisation/Org01`, `node/node0@Org01`, `user/admin@Org01`,
//! `policy/orderers`, `evidence/node3@Org04`; after a recovery also `predecessor`. Values are CBOR.
//! A contract has its entry under `contract/NAME`, its module under `module/HASH`, and its own keys
//! under `state/NAME/`. Modules and the values of contracts are stored as they are. Records with a
//! key, tallies and balances are under `record/`.
//!
//! Only a block that changes something writes a new version, and a block reads only the entries
//! that it needs. So blocks of plain records cost the tree nothing, unless their type has a tally.

mod contracts;
mod keepers;
mod replaced;

use std::{collections::BTreeMap, sync::Arc};

use minidlt_core::{
    codec, merkle,
    types::{Hash, Height, Identity, Name, Timestamp},
    vote::ConsensusMode,
};
use minidlt_engine::Engine;
use minidlt_proofs::genesis::{Genesis, PREDECESSOR_KEY};
use minidlt_rules::{
    block::{Head, Header},
    books::{self, Closing},
    decision::{Decision, DecisionEntry, KeeperEntry},
    detail::ErrorDetail,
    edits::Origin,
    evidence::{self, EvidenceRecord, UnverifiedEvidence},
    failure::Failure,
    governance::{self, Change},
    keyed::{EditRefusal, Moment},
    private::{CustodyChange, PrivateRecord},
    private_keyed::{TagTable, adoption_row},
    registry::{EntryKey, Registry, TYPE_VERSION_KIND},
    restatement::{Release, Restatement},
    tally::{self, Journal, PurgeEntry, purge_key},
    transaction::{Effect, Transaction},
    withdrawal::Withdrawal,
};

pub(crate) use self::replaced::ReplacedDecision;

pub use minidlt_engine::{CommittedTransaction, RecordReader};
pub use minidlt_rules::result::{ExecutionResult, ResultLeaf};
/// The name in release 0.3.0.
pub use minidlt_state::StateRow as Row;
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
    let mut state = PendingState {
        reader,
        engine,
        head,
        writes: registry.unwritten.clone(),
        books: books::Journal::default(),
        refused: BTreeMap::new(),
        before: registry,
        registry: registry.clone(),
        created: header.created,
        changed: Vec::new(),
        called: Vec::new(),
    };
    let mut outcomes = Vec::new();
    let mut leaves = Vec::new();
    let mut journal = Journal::new(registry);
    for (transaction, position) in transactions.clone().zip(0..) {
        let outcome = match &transaction.effect {
            // Records do not change the state. Being in the block is their effect.
            Effect::Records { .. } => ExecutionResult::Ok,
            Effect::Revise { .. } => state.revise(transaction)?,
            Effect::Decide(decision) => state.decide(decision, transaction)?,
            Effect::Custody(change) => state.custody(change, transaction)?,
            Effect::Evidence(accusation) => {
                state.record(accusation, head.height.next(), transaction.id)?
            }
            Effect::Change(change) => state.change(change, transaction, position),
            Effect::Contract(change) => state.contract(change, transaction, position)?,
            Effect::Invoke(invoke) => state.invoke(invoke, transaction, position)?,
            Effect::Withdraw(withdrawal) => {
                let named = transactions
                    .clone()
                    .zip(&outcomes)
                    .find(|(earlier, _)| earlier.id == withdrawal.proposal);
                state.withdraw(
                    withdrawal,
                    &transaction.author,
                    named.map(|(_, outcome)| outcome),
                )?
            }
        };
        if outcome.is_ok() {
            journal.add(transaction, position as u32)?;
        }
        let leaf = ResultLeaf { transaction: transaction.id, position, count, outcome };
        leaves.push(leaf.hash());
        outcomes.push(leaf.outcome);
    }
    let block = Moment { created: header.created, height: head.height.next() };
    journal.write(&**reader, block, &mut state.writes)?;
    std::mem::take(&mut state.books).write(block, &mut state.writes)?;
    state.finish(block.height);
    if !registry.unwritten.is_empty() {
        Arc::make_mut(&mut state.registry).unwritten.clear();
    }
    if header.rules != registry.rules {
        state.writes.extend(adoption_row(registry.rules, header.rules, block));
        Arc::make_mut(&mut state.registry).rules = header.rules;
        state.writes.insert(EntryKey::Rules.to_bytes(), Some(codec::encode(&header.rules)));
    }
    state.update_bases(header)?;
    let PendingState { writes, registry, changed, called, .. } = state;
    Ok(Execution {
        outcomes,
        results_root: merkle::root(&leaves),
        writes,
        registry,
        changed,
        called,
    })
}

/// The state during a block: the state before it, and what its transactions have written so far.
struct PendingState<'a, R> {
    reader: &'a Arc<R>,
    engine: &'a Engine,
    head: &'a Head,
    writes: Writes,
    /// Balances join the writes at the end of the block.
    books: books::Journal,
    /// The transactions that a decision of this block refuses, each with the keeper.
    refused: BTreeMap<Hash, Name>,
    before: &'a Arc<Registry>,
    registry: Arc<Registry>,
    created: Timestamp,
    changed: Vec<(EntryKey, u64)>,
    called: Vec<ContractCall>,
}

impl<R: RecordReader + Send + Sync + 'static> PendingState<'_, R> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        match self.writes.get(key) {
            Some(written) => Ok(written.clone()),
            None => value(&**self.reader, self.head.state_version, key),
        }
    }

    /// A result holds only the first error.
    fn failed(&self, errors: impl IntoIterator<Item = ErrorDetail>) -> ExecutionResult {
        ExecutionResult::failed(&errors.into_iter().next().unwrap_or_default(), self.before.rules)
    }

    /// The members whose signatures count, the author first. A signature does not count if the key
    /// was replaced earlier in this block. `None` if the author's own signature does not count.
    fn signers(&self, transaction: &Transaction) -> Option<Vec<Identity>> {
        let mut signers = transaction.signers(&self.registry);
        // It is the same `Arc` until the block changes something.
        if !Arc::ptr_eq(&self.registry, self.before) {
            signers.retain(|signer| self.registry.key_of(signer) == self.before.key_of(signer));
        }
        (signers.first() == Some(&transaction.author)).then_some(signers)
    }

    /// Applies a change of the registry, if it is still allowed after the earlier transactions of
    /// this block.
    fn change(
        &mut self,
        change: &Change,
        transaction: &Transaction,
        position: u64,
    ) -> ExecutionResult {
        let permitted = match self.signers(transaction) {
            None => Err(governance::ChangeRefused::Author(transaction.author.clone())),
            Some(signers) => governance::permit(change, &signers, &self.registry),
        };
        match permitted.and_then(|()| {
            governance::apply(change, Arc::make_mut(&mut self.registry), self.created)
        }) {
            Ok(keys) => {
                if let Some(close) = change.closing() {
                    let closing = Closing::new(
                        close.through,
                        transaction.id,
                        self.head.height.next(),
                        self.created,
                    );
                    self.writes.insert(
                        Closing::key(&close.name, close.through).into(),
                        Some(codec::encode(&closing)),
                    );
                }
                self.changed.extend(keys.into_iter().map(|key| (key, position)));
                ExecutionResult::Ok
            }
            Err(refused) => self.failed([refused.detail()]),
        }
    }

    /// Applies edits of records. Their types and signers are those before the block, as for plain
    /// records. So the result does not depend on which endorsements the transaction has.
    fn revise(&mut self, transaction: &Transaction) -> Result<ExecutionResult, StateError> {
        let origin = origin(transaction, self.head, self.created, self.before);
        if let Some(keeper) = self.refused.remove(&transaction.id) {
            // A conflict is no secret, and tells its author to compare again.
            let conflict = transaction.private_rows(&origin, &**self.reader, &self.writes)?.err();
            return Ok(self.failed(
                conflict.map_or_else(
                    || EditRefusal::KeeperRefused(keeper).details(),
                    |it| it.details(),
                ),
            ));
        }
        Ok(
            match transaction.execute_edits(
                &origin,
                &**self.reader,
                &mut self.writes,
                &mut self.books,
            )? {
                Ok(()) => ExecutionResult::Ok,
                Err(conflict) => self.failed(conflict.details()),
            },
        )
    }

    /// Notes a keeper's decision. The rules of blocks have checked it.
    fn decide(
        &mut self,
        decision: &Decision,
        transaction: &Transaction,
    ) -> Result<ExecutionResult, StateError> {
        let keeper = &transaction.author.organisation;
        let entry = DecisionEntry {
            transaction: transaction.id,
            height: self.head.height.next(),
            created: self.created,
        };
        if let Some(restatement) = decision.restatement() {
            return self.restate(&restatement, keeper, entry);
        }
        decision.execute(keeper, self.keeper(keeper)?, entry, &mut self.writes);
        self.refused.extend(decision.refused.iter().map(|id| (*id, keeper.clone())));
        Ok(ExecutionResult::Ok)
    }

    fn restate(
        &mut self,
        restatement: &Restatement<'_>,
        keeper: &Name,
        entry: DecisionEntry,
    ) -> Result<ExecutionResult, StateError> {
        if let Some(record) = restatement.released() {
            // When a ledger is checked, the reader also has blocks that come later.
            let table = TagTable::at(
                &**self.reader,
                Moment { created: self.head.created, height: self.head.height },
            );
            let release = self
                .reader
                .private_record(&record)?
                .map(|(private, _)| Release::of(&record, &private, &table));
            let Some(release) = release.transpose()?.flatten() else {
                return Ok(self.failed([Failure::Custody(Release::NOT_PURGED).detail()]));
            };
            let key = Release::key(restatement.book, restatement.organisation, &record);
            if self.get(&key)?.is_some() {
                return Ok(self.failed([Failure::Custody(Release::REPEATED).detail()]));
            }
            self.writes.insert(key, Some(codec::encode(&release)));
        } else {
            for stated in &restatement.decision.extracts {
                let replaced = ReplacedDecision::find(&**self.reader, stated)?;
                if replaced.is_none_or(|replaced| replaced.height > self.head.height) {
                    return Ok(self.failed([Failure::Custody(ReplacedDecision::UNKNOWN).detail()]));
                }
            }
        }
        restatement.execute(keeper, self.keeper(keeper)?, entry, &mut self.writes);
        Ok(ExecutionResult::Ok)
    }

    fn keeper(&self, keeper: &Name) -> Result<KeeperEntry, StateError> {
        KeeperEntry::of(self.get(&KeeperEntry::key(keeper))?)
    }

    /// Checks a change of who holds a private record against that record. The ledger shows this
    /// change; the state has nothing of it, except that a purge ends a record with a key, and is
    /// noted with its signers.
    fn custody(
        &mut self,
        change: &CustodyChange,
        transaction: &Transaction,
    ) -> Result<ExecutionResult, StateError> {
        // When a ledger is checked, the reader also has blocks that come later.
        let found = self.reader.private_record(change.record())?;
        let private =
            found.filter(|(_, found)| found.height <= self.head.height).map(|(private, _)| private);
        let origin = origin(transaction, self.head, self.created, self.before);
        let table = TagTable::at(&**self.reader, origin.head)
            .in_version(self.head.state_version)
            .with(&self.writes);
        let holders = private.as_ref().map(|private| table.holders_for(change, private));
        let holders = holders.transpose()?.unwrap_or_default();
        let checked = match self.signers(transaction) {
            None => Err("its author may not sign any more"),
            Some(_) => change.check_record(private.as_ref(), &holders, &transaction.author),
        };
        let written = match (checked, change, &private) {
            (Ok(()), CustodyChange::Purge(purge), Some(private)) => {
                let written = table.purge((&purge.record, private), &origin)?;
                if written.is_ok() {
                    let signers = table.note_signers(purge, private, self.before)?;
                    self.writes.extend(signers);
                    self.note_purge((&purge.record, private), transaction.id)?;
                }
                written
            }
            _ => checked.map(|()| None),
        };
        Ok(self.write(written.map_err(|what| vec![Failure::Custody(what).detail()])))
    }

    /// Voids signatures, unless their transaction has taken effect. `earlier` is its result if it
    /// came earlier in this block. The author's roles are those before the block, by which the
    /// block was checked.
    fn withdraw(
        &mut self,
        withdrawal: &Withdrawal,
        author: &Identity,
        earlier: Option<&ExecutionResult>,
    ) -> Result<ExecutionResult, StateError> {
        let found = self.reader.committed(&withdrawal.proposal)?;
        let before = found
            .filter(|found| found.is_ok && found.height <= self.head.height)
            .map(|found| found.height);
        if let Some(height) =
            before.or(earlier.filter(|result| result.is_ok()).map(|_| self.head.height.next()))
        {
            return Ok(self.failed([Failure::LateWithdrawal(height).detail()]));
        }
        let rows = withdrawal.rows(author, self.before, |key| self.get(key))?;
        self.writes.extend(rows);
        Ok(ExecutionResult::Ok)
    }

    fn note_purge(
        &mut self,
        (id, private): (&Hash, &PrivateRecord),
        transaction: Hash,
    ) -> Result<(), StateError> {
        // A decision that is under way may accept an amendment of the record, so it must be made
        // again.
        if let Some(keeper) =
            private.record_type.as_ref().and_then(|name| self.before.keeper_of(name))
        {
            let entry = KeeperEntry { last: transaction, ..self.keeper(keeper)? };
            self.writes.insert(KeeperEntry::key(keeper), Some(codec::encode(&entry)));
        }
        let tally = private
            .record_type
            .as_ref()
            .and_then(|name| self.before.record_types.get(name)?.tally_since);
        let key = purge_key(id, private).into_bytes();
        if tally.is_some() && self.get(&key)?.is_none() {
            self.writes.insert(key, Some(codec::encode(&PurgeEntry { transaction })));
        }
        Ok(())
    }

    fn write(&mut self, written: Result<Option<StateRow>, Vec<ErrorDetail>>) -> ExecutionResult {
        match written {
            Ok(row) => {
                self.writes.extend(row);
                ExecutionResult::Ok
            }
            Err(errors) => self.failed(errors),
        }
    }

    /// Completes the block after its last transaction: updates the validator set, disables
    /// contracts that nobody can call any more, and writes the changed entries.
    fn finish(&mut self, height: Height) {
        if self.changed.is_empty() {
            self.registry = self.before.clone();
            return;
        }
        let mut validators = vec![];
        let of_member = |key: &EntryKey| {
            matches!(key, EntryKey::Organisation(_) | EntryKey::Node(_) | EntryKey::User(_))
        };
        // Done once for all changes of members in this block, and recorded for the last of them.
        if let Some((_, position)) = self.changed.iter().rfind(|(key, _)| of_member(key)).cloned() {
            self.disable_deserted(position);
            validators = Arc::make_mut(&mut self.registry).update_validators(height);
            self.changed.extend(validators.last().cloned().map(|set| (set, position)));
        }
        if self
            .changed
            .iter()
            .any(|(key, _)| matches!(key, EntryKey::RecordType(_) | EntryKey::Book(_)))
        {
            self.writes.extend(tally::mark(&self.registry));
            self.writes.extend(self.registry.version_rows(Some(self.before)));
        }
        let changed = self.changed.iter().map(|(key, _)| key).chain(&validators);
        self.writes.extend(changed.map(|key| (key.to_bytes(), self.registry.encoded(key))));
    }

    fn record(
        &mut self,
        accusation: &UnverifiedEvidence,
        block: Height,
        transaction: Hash,
    ) -> Result<ExecutionResult, StateError> {
        let key = evidence::state_key(&accusation.subject.voter);
        let mut known = read_recorded(&key, self.get(&key)?)?;
        if let Err(reason) = accusation.may_be_recorded(&known, block) {
            return Ok(self.failed([reason.detail()]));
        }
        known.push(accusation.entry(transaction));
        self.writes.insert(key, Some(codec::encode(&known)));
        Ok(ExecutionResult::Ok)
    }
}

/// Where a transaction stands whose block follows `head`, and was created at this time.
fn origin<'a>(
    transaction: &'a Transaction,
    head: &Head,
    created: Timestamp,
    registry: &'a Registry,
) -> Origin<'a> {
    Origin {
        author: &transaction.author,
        transaction: transaction.id,
        created: transaction.created,
        head: Moment { created: head.created, height: head.height },
        block: Moment { created, height: head.height.next() },
        registry,
    }
}

/// The evidence against a validator in this version of the state, oldest first.
pub fn recorded(
    reader: &impl StateReader,
    version: u64,
    voter: &Identity,
) -> Result<Vec<EvidenceRecord>, StateError> {
    let key = evidence::state_key(voter);
    read_recorded(&key, value(reader, version, &key)?)
}

fn read_recorded(key: &[u8], value: Option<Vec<u8>>) -> Result<Vec<EvidenceRecord>, StateError> {
    let known = value.map(|value| evidence::decode(&value)).transpose();
    Ok(known
        .map_err(|error| StateError(format!("{}: {error}", key.escape_ascii())))?
        .unwrap_or_default())
}

/// The entries of the state at height 0.
pub fn genesis_writes(genesis: &Genesis) -> Writes {
    let genesis = genesis.at(Height::GENESIS);
    let settings = (&genesis.network, genesis.consensus, genesis.timeouts, genesis.synchronise);
    let registry = genesis.registry();
    let entries = registry.keys().map(|key| (key.to_bytes(), registry.encoded(&key)));
    let mut writes = Writes::new();
    if let Some(predecessor) = &genesis.predecessor {
        writes
            .extend(predecessor.initial_state().into_iter().map(|(key, value)| (key, Some(value))));
        writes.insert(PREDECESSOR_KEY.into(), Some(codec::encode(&predecessor.origin())));
    }
    writes
        .extend([(b"network".to_vec(), Some(codec::encode(&settings)))].into_iter().chain(entries));
    writes.extend(tally::mark(&registry));
    writes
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

/// The head of a chain that consists of genesis alone, and what the store must write for it.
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
