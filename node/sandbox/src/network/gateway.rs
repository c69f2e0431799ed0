//! The way of a transaction into the mempool.

use minidlt_protocol::{
    block::SharedTransaction,
    endorsement::{Collection, Next, Reason, Verdict, without_withdrawn},
    private::PrivateContent,
    rows::Objection,
    transaction::{Endorsement, Refusal, Transaction, open},
    types::Identity,
};

use super::{Network, signing::Submission};
use crate::{
    error::{Error, Result},
    meter::{self, Stage},
};

impl Network {
    /// Submits it at the node of its author, which collects the endorsements of peers.
    pub fn submit(&mut self, submission: &Submission) -> Result<()> {
        let _stage = meter::enter(Stage::Gateway);
        self.submitted.insert(submission.id, (&submission.transaction).into());
        let registry = self.chain.registry.clone();
        let transaction =
            without_withdrawn(self.verify(submission)?, &*self.chain.state, &registry)?;
        let gateway = self.node_of(&transaction.author.organisation)?;
        transaction.check_change(&registry, self.now)?;
        if gateway.is_honest
            && let Some(conflict) = transaction.conflict(&*self.chain.state, &registry, self.now)?
        {
            return Err(conflict.into());
        }
        let contents = gateway.admit(&transaction, &submission.contents, &self.chain, self.now)?;
        let endorsed = self.collect(&gateway.identity.clone(), &transaction, &contents)?;
        if let Some(refusal) = endorsed.withdrawn(&*self.chain.state, &registry)? {
            return Err(refusal.into());
        }
        Ok(self.mempool.insert(endorsed, self.now)?)
    }

    /// The checks that every node makes on arrival.
    pub fn verify(&self, submission: &Submission) -> Result<SharedTransaction> {
        let _stage = meter::enter(Stage::Verification);
        if self.chain.transaction(&submission.id).is_some() {
            return Err(Refusal::AlreadyCommitted.into());
        }
        let transaction =
            Transaction::parse((&submission.transaction).into(), &self.chain.network)?;
        transaction.check_time(self.now)?;
        transaction.authorise(&self.chain.registry, None)?;
        Ok(transaction.verify(&self.chain.registry)?.into())
    }

    /// Has peers endorse it, until its policies are met.
    pub fn collect(
        &mut self,
        gateway: &Identity,
        transaction: &SharedTransaction,
        contents: &[PrivateContent],
    ) -> Result<SharedTransaction> {
        let registry = self.chain.registry.clone();
        let running: Vec<_> = self
            .nodes
            .values()
            .filter(|node| node.is_running)
            .map(|node| node.identity.clone())
            .collect();
        let is_running = |peer: &Identity| running.contains(peer);
        let mut collection = Collection::new(transaction);
        loop {
            let peers = match collection.next(&registry, gateway, is_running) {
                Next::Ask(peers) => peers,
                Next::Complete(share) if share.is_share() => {
                    return self.countersign(gateway, &share);
                }
                Next::Complete(endorsed) => return Ok(endorsed),
                Next::Unsatisfiable(refusal) => {
                    let mut objection = Objection::from(&refusal);
                    for (at, answer) in
                        collection.said(&registry, is_running, true).into_iter().enumerate()
                    {
                        let lead = if at == 0 { ". Of those who could endorse it," } else { ";" };
                        objection.detail +=
                            &format!("{lead} {}: {}", answer.peer, answer.reason.reason);
                    }
                    return Err(Error::Refusal(objection));
                }
            };
            for peer in peers {
                let verdict = self.ask(&peer, transaction, contents)?;
                collection.answered(&peer, verdict, &registry).map_err(Error::fault)?;
                // No node lacks a block, so there is nothing to wait for.
                collection.silent(&peer);
            }
        }
    }

    /// The gateway's signature says that the author may share.
    fn countersign(&self, gateway: &Identity, share: &Transaction) -> Result<SharedTransaction> {
        let (mut transaction, _) = open(share.bytes.as_slice()).map_err(Error::fault)?;
        if share.signed_by().all(|signer| signer != gateway) {
            let signature =
                self.keyring.of(gateway, &self.chain.registry)?.sign(&share.statement());
            transaction.endorsements.push(Endorsement { endorser: gateway.clone(), signature });
        }
        self.verify(&Submission { id: share.id, transaction, contents: vec![] })
    }

    fn ask(
        &mut self,
        peer: &Identity,
        transaction: &Transaction,
        contents: &[PrivateContent],
    ) -> Result<Verdict> {
        let _stage = meter::enter(Stage::Holder);
        let node = self
            .nodes
            .get_mut(&peer.organisation)
            .ok_or_else(|| Error::fault(format!("there is no {peer}")))?;
        match node.hold(transaction, contents, &self.chain) {
            Ok(()) => Ok(Verdict::Endorsed(
                self.keyring.of(peer, &self.chain.registry)?.sign(&transaction.statement()),
            )),
            Err(Error::Refusal(objection)) => {
                Ok(Verdict::Refused(Reason::new(&objection.kind, &objection.detail)))
            }
            Err(fault) => Err(fault),
        }
    }
}
