//! Later signatures, withdrawals, and the blocks of a dishonest validator.

use std::{collections::BTreeMap, sync::Arc};

use minidlt_logic::proposals::ProposalStore as _;
use minidlt_protocol::{
    block::SharedTransaction,
    proposals::Proposal,
    transaction::{Endorsement, Operation, Transaction},
    types::{Hash, Identity},
};
use minidlt_sandbox::{Error, Node, Result, Submission};
use serde_json::json;

use super::{World, absent, names::convert};
use crate::{
    history::{BlockEntry, ProposalAction, Withdrawal},
    model::{Member, Org},
};

impl World {
    /// The node that serves a member, even if it is stopped.
    pub fn home_of(&self, member: Org) -> Option<&Node> {
        self.network.nodes.get(self.network.chain.registry.host_of(&member.name()))
    }

    /// The waiting proposals that a member can know of. Its node takes a private one only if it can
    /// check the content.
    pub fn proposals_known_to(&self, member: Org) -> BTreeMap<Hash, Arc<Proposal>> {
        let home = self.home_of(member);
        let mut waiting = self.network.waiting_proposals();
        waiting.retain(|id, proposal| {
            proposal.holders().is_none() || home.is_some_and(|it| it.proposals.get(id).is_some())
        });
        waiting
    }

    pub(super) fn handle_proposal(&mut self, action: &ProposalAction) -> Result<()> {
        match action {
            ProposalAction::Sign { proposal, person } => {
                self.sign_file(*proposal, person.identity())
            }
            ProposalAction::Publish(number) => {
                self.network.propose(&self.proposal(*number)?.clone())?;
                self.network.settle()
            }
            ProposalAction::Approve(person) => {
                let waiting: Vec<_> = self.network.waiting_proposals().into_keys().collect();
                self.approve(&waiting, &[person.identity()])
            }
            ProposalAction::Withdraw(withdrawal) => {
                let submission = self.sign_withdrawal(withdrawal)?;
                self.commit(&submission)
            }
            ProposalAction::Block(entries) => {
                let transactions =
                    entries.iter().map(|entry| self.block_entry(entry)).collect::<Result<_>>()?;
                // The holders have got the contents, even if the block is refused.
                self.network.catch_up()?;
                self.network.commit_block(transactions, self.network.chain.registry.rules)?;
                self.network.settle()
            }
        }
    }

    /// Has these people sign those of the proposals that ask them. A refusal of one does not stop
    /// the others.
    pub fn approve(&mut self, proposals: &[Hash], people: &[Identity]) -> Result<()> {
        for id in proposals {
            for person in people {
                if self.network.asks(id, person)
                    && let Err(fault @ Error::Fault(_)) = self.network.approve(id, person)
                {
                    return Err(fault);
                }
            }
            self.network.settle()?;
        }
        Ok(())
    }

    fn sign_file(&mut self, number: u32, endorser: Identity) -> Result<()> {
        let chain = &self.network.chain;
        let file =
            &mut self.proposals.get_mut(&number).ok_or_else(|| absent("proposal"))?.transaction;
        let transaction = Transaction::parse((&*file).into(), &chain.network)?;
        if transaction.signed_by().any(|signer| *signer == endorser) {
            return Err(Error::refusal("no-change", format!("{endorser} has signed it already")));
        }
        let signature =
            self.network.keyring.of(&endorser, &chain.registry)?.sign(&transaction.statement());
        file.endorsements.push(Endorsement { endorser, signature });
        Ok(())
    }

    fn sign_withdrawal(
        &mut self,
        Withdrawal { proposal, author, user, replaced }: &Withdrawal,
    ) -> Result<Submission> {
        let id = self.proposal(*proposal)?.id;
        let operation =
            json!({"withdraw": {"proposal": id, "user": user.identity(), "replaced": replaced}});
        self.network.sign(&author.identity(), convert::<Operation>(operation)?.into())
    }

    fn block_entry(&mut self, entry: &BlockEntry) -> Result<SharedTransaction> {
        let (submission, without) = match entry {
            BlockEntry::Proposal { number, without } => {
                (self.proposal(*number)?.clone(), without.clone())
            }
            BlockEntry::Withdrawal(withdrawal) => (self.sign_withdrawal(withdrawal)?, [].into()),
        };
        let registry = self.network.chain.registry.clone();
        // No gateway sees it, so only the rules of blocks stand in its way.
        let parsed =
            Transaction::parse((&submission.transaction).into(), &self.network.chain.network)?;
        let signed: SharedTransaction = parsed.verify(&registry)?.into();
        let gateway = self.network.node_of(&signed.author.organisation)?.identity.clone();
        let endorsed =
            match self.network.collect(&gateway, &signed, submission.private_contents().as_ref()) {
                Err(Error::Refusal(_)) => signed,
                endorsed => endorsed?,
            };
        let mut endorsements = endorsed.endorsements.clone();
        endorsements.retain(|endorsement| {
            Member::of(&endorsement.endorser).is_none_or(|member| !without.contains(&member))
        });
        Ok(Transaction::endorsed(&endorsed, &endorsements, &registry)?.into())
    }
}
