//! The way of a transaction into the mempool: the checks on [`arrival`], and the collection of
//! endorsements. On a real node, the Verifier, Endorsement and the Mempool share this work.

use minidlt_config::authority::check_ca;
use minidlt_logic::{
    intake::{Arrival, check_named_record},
    stores::VaultStore as _,
};
use minidlt_protocol::{
    arrival,
    block::SharedTransaction,
    endorsement::{Collection, Next, Reason, Verdict, explain_refusal, without_withdrawn},
    private::PrivateContents,
    rows::Objection,
    transaction::{Endorsement, Refusal, Transaction, open},
    types::Identity,
};

use super::{Gateway, Network, signing::Submission};
use crate::{
    error::{Error, Result},
    meter::{self, Stage},
};

impl Network {
    /// Submits a transaction at the node of its author, which collects the endorsements of peers.
    pub fn submit(&mut self, submission: &Submission) -> Result<()> {
        self.submit_at(&Gateway::Own, submission)
    }

    pub(crate) fn submit_at(&mut self, gateway: &Gateway, submission: &Submission) -> Result<()> {
        let _stage = meter::enter(Stage::Gateway);
        self.submitted.insert(submission.id, (&submission.transaction).into());
        let registry = self.chain.registry.clone();

        let transaction = self.verify_on_arrival(submission)?;
        let transaction = without_withdrawn(transaction, &*self.chain.state, &registry)?;
        let gateway = self.node_at(gateway, &transaction.author.organisation)?;
        self.check_effect(&transaction)?;

        // Only the gateway looks for conflicts, so a dishonest one can skip that.
        if gateway.is_honest
            && let Some(conflict) = transaction.conflict(&*self.chain.state, &registry, self.now)?
        {
            return Err(conflict.into());
        }

        let arrival =
            Arrival { transaction: transaction.clone(), contents: submission.private_contents() };
        gateway.admit(&transaction.author, arrival, &self.chain, self.now)?;
        let endorsed = self.collect(&gateway.identity, &transaction, None)?;
        if let Some(refusal) = endorsed.withdrawn(&*self.chain.state, &registry)? {
            return Err(refusal.into());
        }

        Ok(self.mempool.insert(endorsed, self.now)?)
    }

    /// Verifies a transaction as a validator does that first sees it in a proposed block: whatever
    /// it costs.
    pub fn verify(&self, submission: &Submission) -> Result<SharedTransaction> {
        let _stage = meter::enter(Stage::Verification);
        let transaction = self.precheck(submission)?;
        Ok(transaction.verify(&self.chain.registry)?.into())
    }

    /// Verifies a transaction that a user submits or proposes.
    pub(super) fn verify_on_arrival(&self, submission: &Submission) -> Result<SharedTransaction> {
        let _stage = meter::enter(Stage::Verification);
        let transaction = self.precheck(submission)?;
        Ok(arrival::verify(transaction, &self.chain.registry)?.into())
    }

    /// Parses a transaction that is not committed yet, and makes the cheap checks.
    fn precheck(&self, submission: &Submission) -> Result<Transaction> {
        if self.chain.transaction(&submission.id).is_some() {
            return Err(Refusal::AlreadyCommitted.into());
        }

        let transaction =
            Transaction::parse((&submission.transaction).into(), &self.chain.network)?;
        arrival::precheck(&transaction, &self.chain.registry, None, self.now)?;
        Ok(transaction)
    }

    /// Checks that a transaction could take effect now, if it had all its endorsements.
    pub(crate) fn check_effect(
        &self,
        transaction: &Transaction,
    ) -> std::result::Result<(), Refusal> {
        arrival::check_effect(transaction, &self.chain.registry, self.now, check_ca)
    }

    /// Asks peers to endorse a transaction until its policies are met, and returns it with their
    /// endorsements. Peers are sent the contents in the gateway's vault, unless others are given.
    pub fn collect(
        &self,
        gateway: &Identity,
        transaction: &SharedTransaction,
        contents: Option<&PrivateContents>,
    ) -> Result<SharedTransaction> {
        let node = &self.nodes[&gateway.organisation];
        if node.is_honest {
            check_named_record(&node.local(&self.chain, self.now), transaction)??;
        }

        let registry = self.chain.registry.clone();
        let running = self.running_nodes();
        let mut collection = Collection::new(transaction);

        loop {
            let peers = match collection.next(&registry, gateway, |peer| running.contains(peer)) {
                Next::Ask(peers) => peers,
                Next::Complete(share) if share.is_share() => {
                    return self.countersign(gateway, &share);
                }
                Next::Complete(endorsed) => return Ok(endorsed),
                Next::Unsatisfiable(refusal) => {
                    return Err(self.refusal_with_answers(&refusal, &collection, &running));
                }
            };

            for peer in peers {
                let ids = transaction.contents_for(registry.tenants(&peer.organisation));
                let contents = match contents {
                    Some(given) => Some(given.clone()),
                    None if peer == *gateway => None,
                    None => node.vault.get_all(&ids)?,
                };

                let verdict =
                    self.ask(&peer, Arrival { transaction: transaction.clone(), contents })?;
                collection.answered(&peer, verdict, &registry).map_err(Error::fault)?;
                // No node lacks a block, so there is nothing to wait for.
                collection.silent(&peer);
            }
        }
    }

    fn running_nodes(&self) -> Vec<Identity> {
        let running = self.nodes.values().filter(|node| node.is_running);
        running.map(|node| node.identity.clone()).collect()
    }

    /// Adds to a refusal why each peer gave no endorsement.
    fn refusal_with_answers(
        &self,
        refusal: &Refusal,
        collection: &Collection,
        running: &[Identity],
    ) -> Error {
        let mut objection = Objection::from(refusal);
        let answers = collection.said(&self.chain.registry, |peer| running.contains(peer), true);
        objection.detail = explain_refusal(&objection.detail, &answers);
        Error::Refusal(objection)
    }

    /// Adds the gateway's signature to a share, which attests that the author may share the record.
    fn countersign(&self, gateway: &Identity, share: &Transaction) -> Result<SharedTransaction> {
        let (mut transaction, _) = open(share.bytes.as_slice()).map_err(Error::fault)?;
        if share.signed_by().all(|signer| signer != gateway) {
            let key = self.keyring.of(gateway, &self.chain.registry)?;
            let signature = key.sign(&share.statement());
            transaction.endorsements.push(Endorsement { endorser: gateway.clone(), signature });
        }

        self.verify(&Submission { id: share.id, transaction, contents: vec![] })
    }

    /// Asks a peer to store the private contents of a transaction, and to endorse it.
    fn ask(&self, peer: &Identity, arrival: Arrival) -> Result<Verdict> {
        let _stage = meter::enter(Stage::Holder);
        let Some(node) = self.nodes.get(&peer.organisation) else {
            return Err(Error::fault(format!("there is no {peer}")));
        };

        let transaction = arrival.transaction.clone();
        match node.hold(arrival, &self.chain, self.now) {
            Ok(()) => {
                let key = self.keyring.of(peer, &self.chain.registry)?;
                Ok(Verdict::Endorsed(key.sign(&transaction.statement())))
            }
            Err(Error::Refusal(objection)) => {
                Ok(Verdict::Refused(Reason::new(&objection.kind, &objection.detail)))
            }
            Err(fault) => Err(fault),
        }
    }
}
