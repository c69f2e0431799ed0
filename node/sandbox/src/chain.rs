//! The blocks, and the state after them.

use std::{
    collections::VecDeque,
    sync::{Arc, LazyLock},
};

use minidlt_protocol::{
    block::{
        self, CertifiedBlock, DecidedBlock, Head, Header, SharedTransaction, check_against_state,
    },
    contract::Engine,
    genesis::{self, Genesis, Lineage},
    registry::{EntryKey, Registry},
    state::{self, CommittedTransaction, ExecutionResult},
    types::{Hash, Height, Round, RulesVersion, Timestamp},
    vote::{Certificate, ValidatorSet},
};

use crate::{
    error::{Error, Result},
    meter::{self, Stage},
    state::MemoryState,
};

/// It reserves much address space, so all chains share it.
static ENGINE: LazyLock<Engine> = LazyLock::new(Engine::default);

const RECENT_BLOCKS: usize = 4;

#[derive(Clone)]
pub struct Chain {
    pub genesis: Arc<Genesis>,
    pub lineage: Lineage,
    /// What transactions are signed for.
    pub network: Hash,
    pub head: Head,
    pub state: Arc<MemoryState>,
    pub registry: Arc<Registry>,
    /// From height 1.
    pub blocks: Vec<Arc<CommittedBlock>>,
    /// The last few blocks. A node reads earlier ones from their bytes.
    pub(crate) recent: VecDeque<Arc<DecidedBlock>>,
    /// The first height of each set of validators that a block has determined.
    pub validator_changes: Vec<Height>,
}

pub struct CommittedBlock {
    pub header: Header,
    pub transactions: Vec<SharedTransaction>,
    pub results: Vec<ExecutionResult>,
    pub validators: Arc<ValidatorSet>,
    /// The version of the state after it.
    pub state_version: u64,
}

impl Chain {
    /// It has no blocks yet, even with a recovery genesis.
    pub fn new(genesis: Genesis) -> Result<Self> {
        genesis::check(&genesis).map_err(|error| Error::refusal("bad-genesis", error))?;
        let (head, update) = state::genesis_head(&genesis)?;
        let mut state = MemoryState::default();
        state.apply(update);
        let genesis = Arc::new(genesis);
        let lineage = Lineage::shared(genesis.clone());
        Ok(Self {
            network: lineage.network(),
            registry: lineage.founding().registry().into(),
            genesis,
            lineage,
            head,
            state: state.into(),
            blocks: vec![],
            recent: VecDeque::new(),
            validator_changes: vec![],
        })
    }

    /// Continues under a recovery genesis that was made from the last block.
    pub(crate) fn recover(&mut self, genesis: Genesis) -> Result<()> {
        genesis::check(&genesis).map_err(|error| Error::refusal("bad-genesis", error))?;
        let registry = genesis::succeed(&genesis, &self.head, &self.registry);
        self.registry = registry.map_err(|error| Error::refusal("bad-genesis", error))?.into();
        self.genesis = genesis.into();
        self.lineage = Lineage::shared(self.genesis.clone());
        self.network = self.lineage.network();
        Ok(())
    }

    pub fn blocks_after(&self, height: Height) -> &[Arc<CommittedBlock>] {
        self.blocks.get(height.get() as usize..).unwrap_or_default()
    }

    /// The version of the state after a block.
    pub fn state_version(&self, height: Height) -> u64 {
        self.blocks
            .iter()
            .take(height.get() as usize)
            .next_back()
            .map_or(0, |block| block.state_version)
    }

    pub fn transaction(&self, id: &Hash) -> Option<(&SharedTransaction, &ExecutionResult)> {
        let place = self.state.transactions.get(id)?;
        let block = &self.blocks[place.height.get() as usize - 1];
        let position = place.position as usize;
        Some((&block.transactions[position], &block.results[position]))
    }

    /// Commits a block, or refuses it as honest validators would.
    pub fn append(
        &mut self,
        transactions: Vec<SharedTransaction>,
        rules: RulesVersion,
        now: Timestamp,
    ) -> Result<()> {
        let height = self.head.height.next();
        let proposer = self.registry.validators_at(height).proposer(height, Round::ZERO);
        let proposer =
            proposer.ok_or_else(|| Error::fault("there is no validator"))?.identity.clone();
        let header =
            block::build(&self.head, rules, Round::ZERO, proposer, now, &transactions).header;
        self.validate(&header, &transactions)?;
        self.execute(header, transactions)
    }

    /// Commits a block that others have decided, as a node does that catches up.
    pub fn append_certified(&mut self, block: CertifiedBlock) -> Result<()> {
        let network = self.lineage.network_at(self.head.height.next());
        let decided = DecidedBlock::certified(block, &network, &self.head, &self.registry);
        let decided = decided.map_err(|error| Error::refusal("invalid-block", error))?;
        self.execute(decided.header, decided.transactions)
    }

    fn validate(&self, header: &Header, transactions: &[SharedTransaction]) -> Result<()> {
        let _stage = meter::enter(Stage::Verification);
        if transactions.iter().any(|transaction| self.transaction(&transaction.id).is_some()) {
            return Err(Error::refusal("invalid-block", "it repeats a committed transaction"));
        }
        let invalid = |error| Error::refusal("invalid-block", error);
        header
            .check_transactions(transactions.iter().map(|shared| &***shared), &self.registry)
            .map_err(invalid)?;
        check_against_state(transactions, &*self.state, &self.registry)?.map_err(invalid)
    }

    fn execute(&mut self, header: Header, transactions: Vec<SharedTransaction>) -> Result<()> {
        let _stage = meter::enter(Stage::Execution);
        let parsed = transactions.iter().map(|shared| &***shared);
        let execution =
            state::execute(&self.state, &self.registry, &self.head, &header, parsed, &ENGINE)?;
        let validators = self.registry.validators_at(header.height).clone();
        for (key, _) in &execution.changed {
            if let EntryKey::ValidatorSet(from) = key {
                self.validator_changes.push(*from);
            }
        }
        self.head = Head {
            height: header.height,
            hash: header.hash(&self.lineage.network_at(header.height)),
            created: header.created,
            results_root: execution.results_root,
            certified_version: self.head.state_version,
            transactions: transactions.len(),
            ..self.head.clone()
        };
        if !execution.writes.is_empty() {
            let _stage = meter::enter(Stage::State);
            self.head.state_version += 1;
            let update = state::update(&self.state, self.head.state_version, &execution.writes)?;
            self.head.state_root = update.root;
            Arc::make_mut(&mut self.state).apply(update);
        }
        for ((transaction, result), position) in
            transactions.iter().zip(&execution.outcomes).zip(0..)
        {
            meter::count_written(transaction.size());
            let committed = CommittedTransaction {
                height: header.height,
                position,
                created: header.created,
                transaction: transaction.bytes.clone(),
                is_ok: result.is_ok(),
            };
            Arc::make_mut(&mut self.state).transactions.insert(transaction.id, committed);
        }
        self.registry = genesis::carry_on(&self.genesis, &self.head, execution.registry)
            .map_err(Error::fault)?;
        self.remember(&header, &transactions);
        let state_version = self.head.state_version;
        self.blocks.push(
            CommittedBlock {
                header,
                transactions,
                results: execution.outcomes,
                validators,
                state_version,
            }
            .into(),
        );
        Ok(())
    }

    /// Adds the head's block to the recent ones. Nothing reads its certificate.
    fn remember(&mut self, header: &Header, transactions: &[SharedTransaction]) {
        let Head { height, hash, .. } = self.head;
        let certificate =
            Certificate { height, round: Round::ZERO, block: hash, signatures: vec![] };
        let transactions = transactions.to_vec();
        let block = DecidedBlock { hash, header: header.clone(), certificate, transactions };

        self.recent.push_front(block.into());
        self.recent.truncate(RECENT_BLOCKS);
    }
}
