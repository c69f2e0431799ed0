//! The part of promise 2 that limits a signature: it counts once, until it expires, and unless its
//! own organisation has withdrawn it.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    transaction::{Operation, Transaction},
    types::{Hash, Timestamp},
    withdrawal::{Withdrawal, mark_of},
};
use minidlt_sandbox::{CommittedBlock, Result};
use serde_json::json;

use crate::{
    model::{Member, Org, Role},
    violation::{Promise::Consent, Violation},
    world::World,
};

#[derive(Clone, Default)]
pub struct Signatures {
    /// Each transaction in a block, and whether it took effect.
    committed: BTreeMap<Hash, bool>,
    withdrawn: BTreeMap<Hash, BTreeSet<Member>>,
    /// The authors whose transactions a colleague has replaced. That counts only for an offer.
    replaced: BTreeSet<(Hash, Member)>,
    /// The transactions that withdrawals have named since the ledger's marks were compared.
    named: BTreeSet<Hash>,
}

impl Signatures {
    pub fn check_block(&mut self, block: &CommittedBlock) -> Result<Vec<Violation>> {
        let mut violations = Vec::new();
        for (transaction, result) in block.transactions.iter().zip(&block.results) {
            let body = transaction.body()?;
            let deadlines =
                body.operation.private_records().iter().filter_map(|record| record.deadline);
            let has_expired = deadlines.fold(body.expires, Timestamp::min) < block.header.created;
            let mut summary = self.check_transaction(transaction, has_expired);
            summary =
                summary.or(self.is_replaced(transaction)?.then_some("a replaced offer counts"));
            self.committed.insert(transaction.id, result.is_ok());
            if let Operation::Withdraw(withdrawal) = &body.operation
                && let Some(author) = Member::of(&body.author)
            {
                summary = summary.or(self.check_withdrawal(withdrawal, author, result.is_ok()));
            }
            let place = || format!("by {} in block {}", body.author, block.header.height);
            violations.extend(summary.map(|summary| Consent.violation(summary, place())));
        }
        Ok(violations)
    }

    fn check_transaction(
        &self,
        transaction: &Transaction,
        has_expired: bool,
    ) -> Option<&'static str> {
        let mut signers = transaction.signed_by().filter_map(Member::of);
        if self.committed.contains_key(&transaction.id) {
            Some("a transaction is committed twice")
        } else if has_expired {
            Some("a transaction is committed after its expiry")
        } else {
            signers
                .any(|signer| self.is_withdrawn(&transaction.id, signer))
                .then_some("a withdrawn signature counts")
        }
    }

    fn check_withdrawal(
        &mut self,
        withdrawal: &Withdrawal,
        author: Member,
        is_ok: bool,
    ) -> Option<&'static str> {
        self.named.insert(withdrawal.proposal);
        let is_late = self.committed.get(&withdrawal.proposal) == Some(&true);
        if is_late || !is_ok {
            return (is_late == is_ok)
                .then_some("the result of a withdrawal does not tell whether it came in time");
        }
        let voided = match author.role {
            Role::Admin => vec![author, author.organisation.member(Role::Submitter)],
            Role::Submitter => vec![author],
            Role::Peer => vec![],
        };
        self.withdrawn.entry(withdrawal.proposal).or_default().extend(&voided);
        let user = Member::of(&withdrawal.user)?;
        if withdrawal.replaced && user.organisation == author.organisation {
            self.replaced.insert((withdrawal.proposal, user));
            return None;
        }
        (!voided.contains(&user)).then_some("somebody withdraws the signature of another")
    }

    /// An offer revises one record, and carries a consent.
    fn is_replaced(&self, transaction: &Transaction) -> Result<bool> {
        if !Member::of(&transaction.author)
            .is_some_and(|author| self.replaced.contains(&(transaction.id, author)))
        {
            return Ok(false);
        }
        let operation = json!(transaction.body()?.operation);
        let consent = match operation["revise"].as_array().map(Vec::as_slice) {
            Some([edit]) if edit["before"].is_object() => &edit["consent"]["after"],
            _ if operation["private"]["keyed"]["create"].is_null() => {
                &operation["private"]["consent"]
            }
            _ => return Ok(false),
        };
        Ok(consent.is_object())
    }

    fn is_withdrawn(&self, id: &Hash, signer: Member) -> bool {
        self.withdrawn.get(id).is_some_and(|members| members.contains(&signer))
    }

    /// The ledger must void exactly the withdrawn signatures.
    pub fn check_marks(&mut self, world: &World) -> Result<Option<Violation>> {
        let chain = &world.network.chain;
        for id in std::mem::take(&mut self.named) {
            if let Some(file) = world.proposals.values().find(|file| file.id == id)
                && let Ok(transaction) =
                    Transaction::parse((&file.transaction).into(), &chain.network)
                && let Some(author) = Member::of(&transaction.author)
                    .filter(|author| transaction.id == id && !self.is_withdrawn(&id, *author))
                && transaction
                    .withdrawal_mark(&transaction.author, &*chain.state, &chain.registry)?
                    .is_some()
                    != self.is_replaced(&transaction)?
            {
                return Ok(Some(
                    Consent.violation("a colleague replaces more or less than an offer", author),
                ));
            }
            for member in Org::FOUNDERS
                .into_iter()
                .flat_map(|founder| Role::ALL.map(|role| founder.member(role)))
            {
                let is_void =
                    mark_of(&id, &member.identity(), &*chain.state, &chain.registry)?.is_some();
                if is_void != self.is_withdrawn(&id, member) {
                    return Ok(Some(
                        Consent.violation(
                            "a withdrawal voids other signatures than it should",
                            member,
                        ),
                    ));
                }
            }
        }
        Ok(None)
    }
}
