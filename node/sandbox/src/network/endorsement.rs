//! Carries a gateway's requests for endorsements to the peers, and their answers back.

use minidlt_logic::{
    admission::{CheckError, Source, countersign, refusal_answer},
    intake::{Arrival, check_named_record},
    stores::VaultStore as _,
};
use minidlt_protocol::{
    block::SharedTransaction,
    crypto::Signature,
    endorsement::{Answer, Collection, Next, Reason, Verdict, explain_refusal},
    private::PrivateContents,
    rows::Objection,
    transaction::{Refusal, Transaction, TransactionBytes},
    types::Identity,
};

use super::{Network, delivery::Message};
use crate::{
    error::{Error, Result},
    meter::{self, Stage},
    node::Node,
};

impl Network {
    /// Asks peers to endorse a transaction until its policies are met, and returns it with their
    /// endorsements. Peers are sent the contents in the gateway's vault, unless others are given.
    pub fn collect(
        &mut self,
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
                    let signature = self.signature_of(gateway, &share)?;
                    return Ok(countersign(&share, gateway, signature, &registry)?);
                }
                Next::Complete(endorsed) => return Ok(endorsed),
                Next::Unsatisfiable(refusal) => {
                    return Err(self.refusal_with_answers(&refusal, &collection, &running));
                }
            };

            // Only silent peers are left, and their time is over.
            if peers.is_empty()
                && let Some(refusal) = collection.lacking(&registry)
            {
                return Err(self.refusal_with_answers(&refusal, &collection, &running));
            }

            for peer in peers {
                if let Some(answer) = self.ask(gateway, &peer, transaction, contents)? {
                    collection.answered(&peer, answer.verdict, &registry).map_err(Error::fault)?;
                }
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

    /// Returns a peer's answer to a gateway, if it comes in time. The gateway itself has checked the
    /// transaction already.
    fn ask(
        &mut self,
        gateway: &Identity,
        peer: &Identity,
        transaction: &SharedTransaction,
        contents: Option<&PrivateContents>,
    ) -> Result<Option<Answer>> {
        let node = &self.nodes[&gateway.organisation];
        let mut contents = contents.cloned();
        if peer == gateway {
            return self.hold_and_sign(node, transaction.clone(), contents).map(Some);
        }

        if contents.is_none() {
            let ids = transaction.contents_for(self.chain.registry.tenants(&peer.organisation));
            contents = node.vault.get_all(&ids)?;
        }
        let request = Message::Endorse(transaction.bytes.clone(), contents);
        match self.request(&gateway.organisation, &peer.organisation, request)? {
            Some(Message::Verdict(answer)) => Ok(Some(answer)),
            _ => Ok(None),
        }
    }

    /// Has a peer check a request by the ledger and the time of its arrival. A dishonest peer applies
    /// only the rules of blocks.
    pub(super) fn answer(
        &self,
        gateway: &Identity,
        node: &Node,
        bytes: &TransactionBytes,
        contents: Option<PrivateContents>,
    ) -> Result<Answer> {
        let _stage = meter::enter(Stage::Holder);
        let source = if node.is_honest {
            Source::Endorsing { gateway, peer: &node.identity }
        } else {
            Source::Block
        };

        match self.check(source, bytes) {
            Ok(transaction) => self.hold_and_sign(node, transaction, contents),
            Err(CheckError::Refused(refusal)) => {
                refusal_answer(&self.chain.network, bytes, &refusal)
                    .ok_or_else(|| Error::fault(format!("{gateway} sends no transaction")))
            }
            Err(CheckError::Ledger(error)) => Err(error.into()),
        }
    }

    /// Has a node store the private contents of a valid transaction, and endorse it.
    fn hold_and_sign(
        &self,
        node: &Node,
        transaction: SharedTransaction,
        contents: Option<PrivateContents>,
    ) -> Result<Answer> {
        let _stage = meter::enter(Stage::Holder);
        let arrival = Arrival { transaction: transaction.clone(), contents };
        let held = node.hold(arrival, &self.chain, self.now);

        let verdict = match held.and_then(|()| self.signature_of(&node.identity, &transaction)) {
            Ok(signature) => Verdict::Endorsed(signature),
            Err(Error::Refusal(objection)) => {
                Verdict::Refused(Reason::new(&objection.kind, &objection.detail))
            }
            Err(fault) => return Err(fault),
        };
        Ok(Answer { id: transaction.id, verdict })
    }

    fn signature_of(&self, node: &Identity, transaction: &Transaction) -> Result<Signature> {
        Ok(self.keyring.of(node, &self.chain.registry)?.sign(&transaction.statement()))
    }
}
