//! The block of a dishonest node, with the transactions that wait for a keeper.

use std::sync::Arc;

use minidlt_protocol::{
    block::SharedTransaction,
    bookkeeping::DecisionDraft,
    decision::{Basis, Decision, DecisionEntry},
    keyed::Moment,
    transaction::{Operation, Transaction},
    types::{Hash, Height},
};
use minidlt_sandbox::{CommittedBlock, Draft, Error, Result};

use super::{add_or_remove, false_decisions::FalseKeeper, inapplicable};
use crate::{
    history::{self, BlockFlaw, Lie},
    model::{Member, Model, Org, Role},
    world::{World, absent},
};

impl World {
    /// Sets `last_commit` if the block is committed.
    pub(in crate::world) fn lie(
        &mut self,
        liar: Org,
        transactions: &[history::Transaction],
        lies: &[Lie],
        model: &Model,
    ) -> Result<()> {
        for transaction in transactions {
            if let Err(fault @ Error::Fault(_)) = self.submit(transaction, model) {
                return Err(fault);
            }
        }
        self.last_commit = None;
        let keepers = model.definitions.books.values().filter_map(|book| book.keeper);
        let awaited = keepers.filter(|keeper| !self.waiting_for(*keeper).is_empty());
        let keeper = awaited
            .max_by_key(|keeper| *keeper == liar)
            .ok_or_else(|| absent("waiting transaction"))?;
        if !model.dishonest.contains(&liar)
            || (liar != keeper && lies.iter().any(|lie| lie.needs_keeper()))
        {
            return Err(absent("dishonest keeper"));
        }
        let draft = self.false_decision(keeper, &self.waiting_for(keeper), lies)?;
        let block = match lies.iter().find_map(Lie::flaw) {
            Some(flaw) => self.flawed_block(liar, keeper, draft, flaw)?,
            None => {
                self.decided(keeper.member(Role::Peer), draft, !lies.contains(&Lie::Withhold))?
            }
        };
        let last = block.last().map(|transaction| transaction.id);
        self.network.commit_block(block, self.network.chain.registry.rules)?;
        self.last_commit = last;
        self.network.settle()
    }

    pub fn waiting_for(&self, keeper: Org) -> Vec<SharedTransaction> {
        let is_waiting = |transaction: &&SharedTransaction| {
            transaction.keeper(&self.network.chain.registry) == Some(&keeper.name())
                && transaction.check_time(self.network.now).is_ok()
        };
        self.network.mempool.undecided().filter(is_waiting).cloned().collect()
    }

    fn false_decision(
        &self,
        keeper: Org,
        waiting: &[SharedTransaction],
        lies: &[Lie],
    ) -> Result<DecisionDraft> {
        let node = self.network.node_of(&keeper.name())?;
        node.bookkeeping(&self.network.chain, |books| {
            FalseKeeper { books, author: &node.identity, waiting, now: self.network.now }
                .decide(lies)
        })
    }

    /// The signed decision, followed by its transactions. No gateway checks it.
    fn decided(
        &mut self,
        author: Member,
        draft: DecisionDraft,
        is_stored: bool,
    ) -> Result<Vec<SharedTransaction>> {
        let network = &mut self.network;
        let mut block: Vec<_> = draft
            .decision
            .transactions
            .iter()
            .filter_map(|id| network.mempool.get(id).cloned())
            .collect();
        let submission = if is_stored {
            network.sign_decision(&author.identity(), draft)?
        } else {
            let operation = Operation::Decide(draft.decision.into());
            network
                .sign(&author.identity(), Draft { contents: draft.extracts, ..operation.into() })?
        };
        let decision =
            Transaction::parse((&submission.transaction).into(), &network.chain.network)?;
        block.insert(0, decision.verify(&network.chain.registry)?.into());
        Ok(block)
    }

    fn flawed_block(
        &mut self,
        liar: Org,
        keeper: Org,
        mut draft: DecisionDraft,
        flaw: BlockFlaw,
    ) -> Result<Vec<SharedTransaction>> {
        let author = match flaw {
            BlockFlaw::OtherAuthor => {
                liar.member(if liar == keeper { Role::Admin } else { Role::Peer })
            }
            _ => keeper.member(Role::Peer),
        };
        self.spoil(&mut draft.decision, liar, flaw)?;
        let mut block = self.decided(author, draft, false)?;
        match flaw {
            BlockFlaw::TwoDecisions | BlockFlaw::ReversedTransactions if block.len() < 3 => {
                return Err(inapplicable());
            }
            BlockFlaw::TwoDecisions => {
                for transaction in std::mem::take(&mut block).into_iter().skip(1) {
                    let draft = self.false_decision(keeper, &[transaction], &[])?;
                    block.extend(self.decided(author, draft, false)?);
                }
            }
            BlockFlaw::ReversedTransactions => block[1..].reverse(),
            BlockFlaw::NoDecision => drop(block.remove(0)),
            BlockFlaw::DecisionLast => block.rotate_left(1),
            BlockFlaw::MissingTransaction => drop(block.pop()),
            _ => {}
        }
        Ok(block)
    }

    /// Applies a flaw that lies in the decision itself.
    fn spoil(&self, decision: &mut Decision, liar: Org, flaw: BlockFlaw) -> Result<()> {
        let state = &*self.network.chain.state;
        let mut basis = Basis::read(state, &liar.name())?;
        let own = basis.keeper;
        let last = decision.extracts.last_mut().ok_or_else(inapplicable)?;
        match flaw {
            BlockFlaw::Reader(reader) => add_or_remove(&mut last.readers, reader),
            BlockFlaw::MissingExtract => drop(decision.extracts.pop()),
            BlockFlaw::SurplusExtract => {
                let mut surplus = last.clone();
                surplus.organisation = Org::Shop.name();
                decision.extracts.push(surplus);
            }
            BlockFlaw::OtherAuthor => decision.follows = basis.follows(),
            BlockFlaw::OutdatedRead => {
                let is_old = |block: &&Arc<CommittedBlock>| {
                    block.header.created.plus_millis(120_000) < self.network.now
                        && block
                            .transactions
                            .iter()
                            .any(|transaction| transaction.decision().is_some())
                };
                let ignored = &self
                    .network
                    .chain
                    .blocks
                    .iter()
                    .rfind(is_old)
                    .ok_or_else(inapplicable)?
                    .header;
                decision.follows = basis.follows_at(Moment {
                    created: ignored.created,
                    height: Height::new(ignored.height.get() - 1),
                });
            }
            BlockFlaw::FutureRead => {
                decision.follows = basis.follows_at(Moment {
                    created: self.network.now,
                    height: self.network.chain.head.height.next(),
                });
            }
            BlockFlaw::StaleFollows => {
                let id = |number| {
                    let entry = DecisionEntry::read(state, &liar.name(), number)?;
                    Ok::<_, Error>(entry.map_or(Hash::ZERO, |entry| entry.transaction))
                };
                // After a purge, even the last decision is stale.
                let latest = [id(own.decisions)?, id(own.decisions.saturating_sub(1))?];
                basis.keeper.last =
                    latest.into_iter().find(|id| *id != own.last).ok_or_else(inapplicable)?;
                decision.follows = basis.follows();
            }
            _ => {}
        }
        Ok(())
    }
}
