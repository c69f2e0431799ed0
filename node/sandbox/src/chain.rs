//! The blocks, and the state after them.

use std::sync::{Arc, LazyLock};

use minidlt_protocol::{
    block::{self, Head, Header, SharedTransaction, check_against_state},
    contract::Engine,
    genesis::{self, Genesis},
    registry::Registry,
    state::{self, CommittedTransaction, ExecutionResult},
    types::{Hash, Height, Round, RulesVersion, Timestamp},
};

use crate::{
    error::{Error, Result},
    state::MemoryState,
};

/// It reserves much address space, so all chains share it.
static ENGINE: LazyLock<Engine> = LazyLock::new(Engine::default);

#[derive(Clone)]
pub struct Chain {
    pub genesis: Arc<Genesis>,
    /// What transactions are signed for.
    pub network: Hash,
    pub head: Head,
    pub state: Arc<MemoryState>,
    pub registry: Arc<Registry>,
    /// From height 1.
    pub blocks: Vec<Arc<CommittedBlock>>,
}

pub struct CommittedBlock {
    pub header: Header,
    pub transactions: Vec<SharedTransaction>,
    pub results: Vec<ExecutionResult>,
}

impl Chain {
    pub fn new(genesis: Genesis) -> Result<Self> {
        genesis::check(&genesis).map_err(|error| Error::refusal("bad-genesis", error))?;
        let (head, update) = state::genesis_head(&genesis)?;
        let mut state = MemoryState::default();
        state.apply(update);
        Ok(Self {
            network: genesis.id(),
            registry: genesis.registry().into(),
            genesis: genesis.into(),
            head,
            state: state.into(),
            blocks: vec![],
        })
    }

    pub fn blocks_after(&self, height: Height) -> &[Arc<CommittedBlock>] {
        self.blocks.get(height.get() as usize..).unwrap_or_default()
    }

    pub fn transaction(&self, id: &Hash) -> Option<(&SharedTransaction, &ExecutionResult)> {
        let place = self.state.transactions.get(id)?;
        let block = &self.blocks[place.height.get() as usize - 1];
        let position = place.position as usize;
        Some((&block.transactions[position], &block.results[position]))
    }

    /// Commits a block, or refuses it as honest validators would.
    pub fn append(&mut self, transactions: Vec<SharedTransaction>, rules: RulesVersion, now: Timestamp) -> Result<()> {
        let height = self.head.height.next();
        let proposer = self.registry.validators_at(height).proposer(height, Round::ZERO);
        let proposer = proposer.ok_or_else(|| Error::fault("there is no validator"))?.identity.clone();
        let header = block::build(&self.head, rules, Round::ZERO, proposer, now, &transactions).header;
        self.validate(&header, &transactions)?;
        self.execute(header, transactions)
    }

    fn validate(&self, header: &Header, transactions: &[SharedTransaction]) -> Result<()> {
        if transactions.iter().any(|transaction| self.transaction(&transaction.id).is_some()) {
            return Err(Error::refusal("invalid-block", "it repeats a committed transaction"));
        }
        let invalid = |error| Error::refusal("invalid-block", error);
        header.check_transactions(transactions.iter().map(|shared| &***shared), &self.registry).map_err(invalid)?;
        check_against_state(transactions, &*self.state, &self.registry)?.map_err(invalid)
    }

    fn execute(&mut self, header: Header, transactions: Vec<SharedTransaction>) -> Result<()> {
        let parsed = transactions.iter().map(|shared| &***shared);
        let execution = state::execute(&self.state, &self.registry, &self.head, &header, parsed, &ENGINE)?;
        self.registry = execution.registry;
        self.head = Head {
            height: header.height,
            hash: header.hash(&self.network),
            created: header.created,
            results_root: execution.results_root,
            certified_version: self.head.state_version,
            transactions: transactions.len(),
            ..self.head.clone()
        };
        if !execution.writes.is_empty() {
            self.head.state_version += 1;
            let update = state::update(&self.state, self.head.state_version, &execution.writes)?;
            self.head.state_root = update.root;
            Arc::make_mut(&mut self.state).apply(update);
        }
        for ((transaction, result), position) in transactions.iter().zip(&execution.outcomes).zip(0..) {
            let committed = CommittedTransaction {
                height: header.height,
                position,
                created: header.created,
                transaction: transaction.bytes.clone(),
                is_ok: result.is_ok(),
            };
            Arc::make_mut(&mut self.state).transactions.insert(transaction.id, committed);
        }
        self.blocks.push(CommittedBlock { header, transactions, results: execution.outcomes }.into());
        Ok(())
    }
}
