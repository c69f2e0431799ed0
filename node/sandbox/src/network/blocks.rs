//! The way from the mempool to the chain.

use minidlt_protocol::{
    block::SharedTransaction,
    mempool::BlockBudget,
    types::{Hash, RulesVersion},
};

use super::Network;
use crate::error::{Error, Result};

const BLOCK_MILLIS: u64 = 1_000;

impl Network {
    /// Commits all that can be committed, and brings the running nodes up to date.
    pub fn settle(&mut self) -> Result<()> {
        loop {
            // Real nodes would agree on an empty block for this.
            self.mempool.expire(self.now);
            self.decide_all()?;
            let registry = &self.chain.registry;
            let due = registry
                .agreed_rules()
                .filter(|agreed| agreed.from <= self.chain.head.height.next());
            let new_rules = due
                .map(|agreed| agreed.version)
                .filter(|version| *version <= RulesVersion::LATEST)
                .max();
            let transactions = self.mempool.pick(BlockBudget::UNLIMITED, self.now, registry);
            let committed = match new_rules.filter(|_| self.has_all_validators()) {
                Some(rules) => self.commit_block(vec![], rules),
                None if transactions.is_empty() => return Ok(()),
                None => self.commit_block(transactions, registry.rules),
            };
            committed.map_err(|error| {
                Error::fault(format!("the block of an honest proposer: {error}"))
            })?;
        }
    }

    /// New rules wait until each validator has said that it knows them.
    fn has_all_validators(&self) -> bool {
        let validators = self.chain.registry.validators_at(self.chain.head.height.next());
        let mut stopped = self.nodes.values().filter(|node| !node.is_running);
        stopped.all(|node| validators.get(&node.identity).is_none())
    }

    /// Commits exactly this block, unless honest validators refuse it.
    pub fn commit_block(
        &mut self,
        transactions: Vec<SharedTransaction>,
        rules: RulesVersion,
    ) -> Result<()> {
        let before = self.chain.registry.clone();
        self.chain.append(transactions, rules, self.now)?;
        self.now = self.now.plus_millis(BLOCK_MILLIS);

        let block = self.chain.recent[0].clone();
        self.pool().follow_block(&block, &before)?;
        self.catch_up()
    }

    /// Succeeds if a transaction has taken effect.
    pub fn result_of(&self, id: &Hash) -> Result<()> {
        match self.chain.transaction(id) {
            Some((_, result)) if result.is_ok() => Ok(()),
            Some((_, result)) => {
                let error = result.details().into_iter().next().unwrap_or_default();
                Err(Error::refusal(&error.code, error.message))
            }
            None if self.mempool.get(id).is_some() => {
                Err(Error::refusal("pending", "it waits for its keeper"))
            }
            None => Err(Error::refusal("dropped", "it became invalid before it was committed")),
        }
    }
}
