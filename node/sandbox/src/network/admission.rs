//! Takes a transaction through the steps of [`admission`](minidlt_logic::admission). On a real node,
//! the Verifier, the Mempool and Endorsement pass it to each other.

use std::slice;

use minidlt_logic::{
    admission::{
        Admission, Budget, CheckError, Checks, Pool, Source, recheck, recognise_resubmission,
    },
    intake::{self, Arrival},
    proposals::ProposalStore as _,
};
use minidlt_protocol::{
    block::SharedTransaction,
    transaction::{Refusal, TransactionBytes, open},
    types::{Hash, Name},
};

use super::{Gateway, Network, signing::Submission};
use crate::{
    error::{Error, Result},
    meter::{self, Stage},
};

/// A gateway restarts after it has kept the contents of one in so many transactions.
const RESTART_ODDS: usize = 12;

impl Network {
    /// Submits a transaction at the node of its author, which collects the endorsements of peers.
    pub fn submit(&mut self, submission: &Submission) -> Result<()> {
        self.submit_at(&Gateway::Own, submission)
    }

    pub(crate) fn submit_at(&mut self, gateway: &Gateway, submission: &Submission) -> Result<()> {
        self.retry(|network| network.submit_once(gateway, submission))
    }

    fn submit_once(&mut self, gateway: &Gateway, submission: &Submission) -> Result<()> {
        let _stage = meter::enter(Stage::Gateway);
        let bytes = TransactionBytes::from(&submission.transaction);
        self.submitted.insert(submission.id, bytes.clone());

        let may_use_others = *gateway == Gateway::Own && submission.contents.is_empty();
        let (node, mut transaction) = self.check_at_gateway(gateway, &bytes, may_use_others)?;
        if let Admission::LacksEndorsements { .. } = self.pool().submit(&mut transaction)? {
            let mut endorsed = self.endorse_at(&node, transaction, submission)?;
            recheck(&endorsed, self.is_committed(&endorsed.id), &self.chain.registry, self.now)?;
            self.pool().submit(&mut endorsed)?.admitted()?;
        }
        Ok(())
    }

    /// Returns the organisation whose node has accepted a transaction. Users whose own node is
    /// suspended, or is none of their gateways, try the other nodes.
    fn check_at_gateway(
        &self,
        gateway: &Gateway,
        bytes: &TransactionBytes,
        may_use_others: bool,
    ) -> Result<(Name, SharedTransaction)> {
        let (_, body) = meter::within(Stage::Sandbox, || open(bytes.as_slice()))?;
        let mut node = self.node_at(gateway, &body.author.organisation)?;
        let mut others = self.nodes.values().filter(|other| self.is_connected(other));

        loop {
            // A dishonest gateway takes all that other nodes would take from its gossip.
            let gateway = &node.identity;
            let source = if node.is_honest { Source::User { gateway } } else { Source::Relayed };
            let mut refusal = match meter::within(Stage::Verification, || self.check(source, bytes))
            {
                Err(CheckError::Refused(refusal)) => refusal,
                result => return Ok((gateway.organisation.clone(), result?)),
            };

            if may_use_others
                && matches!(refusal, Refusal::GatewayNotPermitted { .. })
                && let Some(other) = others.next()
            {
                node = other;
                continue;
            }
            recognise_resubmission(bytes, &mut refusal, &self.mempool, |id| self.is_committed(id));
            return Err(refusal.into());
        }
    }

    /// Has a gateway keep the contents of a transaction, and collect its endorsements.
    fn endorse_at(
        &mut self,
        gateway: &Name,
        transaction: SharedTransaction,
        submission: &Submission,
    ) -> Result<SharedTransaction> {
        let node = &self.nodes[gateway];
        let identity = node.identity.clone();
        let contents = submission.private_contents();
        if intake::Gateway::is_needed(&transaction, contents.is_some()) {
            let arrival = Arrival { transaction: transaction.clone(), contents };
            node.admit(&transaction.author, arrival, &self.chain, self.now)?;
            if self.may_restart(gateway, RESTART_ODDS) {
                return Err(Error::refusal("not-connected", format!("{identity} restarts")));
            }
        }
        self.collect(&identity, &transaction, None)
    }

    /// Verifies a transaction as a validator does that first sees it in a proposed block.
    pub fn verify(&self, submission: &Submission) -> Result<SharedTransaction> {
        let _stage = meter::enter(Stage::Verification);
        Ok(self.check(Source::Block, &(&submission.transaction).into())?)
    }

    /// Verifies a proposal without its endorsements.
    pub(super) fn verify_relayed(&self, bare: &TransactionBytes) -> Result<SharedTransaction> {
        let _stage = meter::enter(Stage::Verification);
        Ok(self.check(Source::Relayed, bare)?)
    }

    /// Does the work of a Verifier.
    pub(super) fn check(
        &self,
        source: Source<'_>,
        bytes: &TransactionBytes,
    ) -> std::result::Result<SharedTransaction, CheckError> {
        let checks = Checks {
            source,
            network: &self.chain.network,
            registry: &self.chain.registry,
            state: &*self.chain.state,
            now: self.now,
            are_committed: &|ids| ids.iter().map(|id| self.is_committed(id)).collect(),
            is_complete_proposal: &|id| {
                let Source::User { gateway } = source else { return false };
                let proposal = self.nodes[&gateway.organisation].proposals.get(id);
                proposal.is_some_and(|proposal| proposal.is_complete())
            },
        };

        let unlimited: &Budget = &|transaction, _, verify| verify(transaction);
        let budget = if matches!(source, Source::Block) { None } else { Some(unlimited) };
        checks.run(slice::from_ref(bytes), budget).remove(0)
    }

    /// The mempool that all nodes share. Fuel costs nothing here.
    pub(super) fn pool(&mut self) -> Pool<'_> {
        Pool {
            waiting: &mut self.mempool,
            registry: &self.chain.registry,
            state: &*self.chain.state,
            now: self.now,
            charge: &|_, insert| insert(),
        }
    }

    fn is_committed(&self, id: &Hash) -> bool {
        self.chain.transaction(id).is_some()
    }
}
