//! Which of the checks of [`arrival`] a transaction gets, and those that read the ledger.

use std::sync::Arc;

use minidlt_config::authority::check_ca;
use minidlt_protocol::{
    arrival,
    block::SharedTransaction,
    registry::Registry,
    state::StateReader,
    transaction::{Refusal, Transaction, TransactionBytes, Weight, id_of, open},
    types::{Hash, Identity, Timestamp},
    verified::Verified,
};

use super::CheckError;

type Outcome = Result<SharedTransaction, CheckError>;

/// Verifies a bulk or heavy transaction at somebody's expense, or refuses it as too costly.
pub type Budget<'a> = dyn Fn(Transaction, Weight, &dyn Fn(Transaction) -> Outcome) -> Outcome + 'a;

/// Where transactions come from.
#[derive(Clone, Copy)]
pub enum Source<'a> {
    /// A user submits them to this node. Only the gateway looks for conflicts: other nodes may be a
    /// block ahead or behind, and must accept what it accepted.
    User { gateway: &'a Identity },
    /// Another gateway asks this node, `peer`, for an endorsement that they must lack.
    Endorsing { gateway: &'a Identity, peer: &'a Identity },
    /// They are gossip or proposals, which have no known gateway.
    Relayed,
    /// They are in a proposed block. All nodes must judge it alike, so only the rules of blocks
    /// apply.
    Block,
}

pub struct Checks<'a> {
    pub source: Source<'a>,
    pub network: &'a Hash,
    pub registry: &'a Registry,
    pub state: &'a dyn StateReader,
    /// For a proposed block, its time.
    pub now: Timestamp,
    pub are_committed: &'a dyn Fn(&[Hash]) -> Vec<bool>,
    pub is_complete_proposal: &'a dyn Fn(&Hash) -> bool,
}

impl Checks<'_> {
    /// Makes all checks, and returns the results in order. Nobody pays for a proposed block, so it
    /// has no budget, and is verified whatever it costs.
    pub fn run(&self, transactions: &[TransactionBytes], budget: Option<&Budget>) -> Vec<Outcome> {
        // Signatures are verified faster together. A transaction in this batch has no result yet.
        let mut batch = Vec::new();
        let results: Vec<_> = self
            .parse_uncommitted(transactions)
            .into_iter()
            .map(|parsed| self.verify_or_batch(parsed?, budget, &mut batch))
            .collect();

        let mut batch_results = Transaction::verify_each(batch, self.registry)
            .into_iter()
            .map(|verified| self.check_effect(verified?));
        results
            .into_iter()
            .filter_map(|result| result.transpose().or_else(|| batch_results.next()))
            .collect()
    }

    /// Parses transactions, and refuses those that are committed. That refusal comes first, because
    /// an author may ask again after the transaction has expired, or after losing the right to
    /// submit it.
    fn parse_uncommitted(
        &self,
        transactions: &[TransactionBytes],
    ) -> Vec<Result<Transaction, Refusal>> {
        let mut results: Vec<_> = transactions.iter().map(|bytes| self.parse(bytes)).collect();
        let ids: Vec<Hash> = results.iter().flatten().map(|transaction| transaction.id).collect();

        let parsed = results.iter_mut().filter(|result| result.is_ok());
        for (result, is_committed) in parsed.zip((self.are_committed)(&ids)) {
            if is_committed {
                *result = Err(Refusal::AlreadyCommitted);
            }
        }
        results
    }

    fn parse(&self, bytes: &TransactionBytes) -> Result<Transaction, Refusal> {
        let parsed = Transaction::parse_to_verify(bytes.clone(), self.network);

        // What was committed before a recovery stays committed, though it is signed for another id.
        if let Err(Refusal::WrongNetwork { .. }) = parsed {
            let (signed, body) = open(bytes.as_slice())?;
            self.check_uncommitted(id_of(&body.network, &signed.body))?;
        }
        parsed
    }

    /// Prechecks a transaction. Then verifies it if somebody pays for that, or adds it to `batch`.
    fn verify_or_batch(
        &self,
        transaction: Transaction,
        budget: Option<&Budget>,
        batch: &mut Vec<Transaction>,
    ) -> Result<Option<SharedTransaction>, CheckError> {
        self.precheck(&transaction)?;

        let weight = transaction.weight(self.registry);
        if weight != Weight::Light
            && let Some(budget) = budget
        {
            let verify = |costly| self.check_effect(arrival::verify(costly, self.registry)?);
            return budget(transaction, weight, &verify).map(Some);
        }

        batch.push(transaction);
        Ok(None)
    }

    /// Makes the cheap checks, which come before the signatures.
    fn precheck(&self, transaction: &Transaction) -> Result<(), Refusal> {
        let Self { source, registry, now, .. } = *self;
        let gateway = match source {
            Source::User { gateway } | Source::Endorsing { gateway, .. } => Some(gateway),
            Source::Relayed => None,
            Source::Block => return arrival::precheck_in_block(transaction, registry, now),
        };
        arrival::precheck(transaction, registry, gateway, now)?;

        if let Source::Endorsing { peer, .. } = source
            && !transaction.lacks_a_peer_of(&peer.organisation, registry)
            && !transaction.absent_hosts(registry).contains(&peer.organisation)
        {
            return Err(Refusal::NotNeeded(peer.organisation.clone()));
        }
        Ok(())
    }

    /// Checks that a transaction could take effect now, unless it is part of a proposed block.
    fn check_effect(&self, transaction: Verified<Transaction>) -> Outcome {
        if !matches!(self.source, Source::Block) {
            arrival::check_effect(&transaction, self.registry, self.now, check_ca)?;
        }
        if matches!(self.source, Source::User { .. }) {
            self.check_conflicts(&transaction)?;
        }
        Ok(Arc::new(transaction))
    }

    /// Refuses edits that would fail on the current state.
    fn check_conflicts(&self, transaction: &Transaction) -> Result<(), CheckError> {
        let Some(conflict) = transaction.conflict(self.state, self.registry, self.now)? else {
            return Ok(());
        };

        // Only the ledger can end a complete proposal for good. If it were refused here, its payer
        // could fund it at will.
        if conflict.kind() == "shortfall" && (self.is_complete_proposal)(&transaction.id) {
            return Ok(());
        }

        // A transaction that was committed a moment ago may conflict with itself.
        self.check_uncommitted(transaction.id)?;
        Err(conflict.into())
    }

    fn check_uncommitted(&self, id: Hash) -> Result<(), Refusal> {
        if (self.are_committed)(&[id]) == [true] { Err(Refusal::AlreadyCommitted) } else { Ok(()) }
    }
}
