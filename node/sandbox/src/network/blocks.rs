//! The way from the mempool to the chain.

use minidlt_protocol::{
    block::SharedTransaction,
    decision::Basis,
    endorsement::without_withdrawn,
    mempool::BlockBudget,
    transaction::Effect,
    types::{Hash, RulesVersion},
};

use super::Network;
use crate::error::{Error, Result};

const BLOCK_MILLIS: u64 = 1_000;

impl Network {
    /// Commits all that can be committed, and brings the running nodes up to date.
    pub fn settle(&mut self) -> Result<()> {
        loop {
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
        self.chain.append(transactions.clone(), rules, self.now)?;
        self.now = self.now.plus_millis(BLOCK_MILLIS);
        for transaction in &transactions {
            self.mempool.commit(transaction);
            if let Effect::Withdraw(withdrawal) = &transaction.effect {
                self.drop_if_withdrawn(&withdrawal.proposal)?;
            }
        }
        if !std::sync::Arc::ptr_eq(&before, &self.chain.registry) {
            for (id, _) in self.mempool.refused_by(&before, &self.chain.registry) {
                self.mempool.remove(&id);
            }
        }
        for keeper in self.mempool.deciding() {
            let basis = Basis::read(&*self.chain.state, &keeper)?;
            self.mempool.set_basis(keeper, basis);
        }
        self.mempool.drop_stale_decisions(self.now);
        self.catch_up()
    }

    fn drop_if_withdrawn(&mut self, id: &Hash) -> Result<()> {
        if let Some(waiting) = self.mempool.get(id)
            && waiting.withdrawn(&*self.chain.state, &self.chain.registry)?.is_some()
            && let Some(waiting) = self.mempool.remove(id)
        {
            let stripped = without_withdrawn(waiting, &*self.chain.state, &self.chain.registry)?;
            if stripped.withdrawn(&*self.chain.state, &self.chain.registry)?.is_none()
                && stripped.check_rules_at(&self.chain.registry, self.now).is_ok()
            {
                self.mempool.insert(stripped, self.now)?;
            }
        }
        Ok(())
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
