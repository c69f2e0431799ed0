//! Certificates, and the proofs that rest on them. Validators sign a block only when somebody asks
//! for its certificate.

mod statements;

use minidlt_logic::stores::LedgerStore as _;
use minidlt_protocol::{
    block::{Block, CertifiedBlock},
    bookkeeping::{Finding, FindingProof, FindingSource, Unprovable},
    genesis::Lineage,
    keyed::{Moment, RecordId},
    private::{ContentId, PrivateContent},
    proving::{CertifiedChain, ReceiptParts, leads_to},
    receipt::{CertifiedHeader, Receipt},
    record_proof::RecordProof,
    registry::EntryKey,
    state::StateError,
    state_proof::{CertifiedHead, ProvenEntry},
    transaction::Transaction,
    types::{Hash, Height},
    validator_history::ValidatorSetChange,
    vote::{Certificate, CommitSignature},
};
use minidlt_sandbox::{Chain, CommittedBlock, Error, Keyring, Network, Node, Result};

pub use self::statements::StatementSource;

#[derive(Clone, Copy)]
pub struct Prover<'a> {
    pub chain: &'a Chain,
    keyring: &'a Keyring,
}

impl<'a> Prover<'a> {
    pub fn new(network: &'a Network) -> Self {
        Self { chain: &network.chain, keyring: &network.keyring }
    }

    /// What a node that catches up receives.
    pub fn certified_block(&self, height: Height) -> Result<CertifiedBlock> {
        let CertifiedHeader { header, certificate, .. } = self.header(height)?;
        let transactions =
            self.block(height)?.transactions.iter().map(|transaction| transaction.bytes.clone());
        Ok(CertifiedBlock {
            block: Block { header, transactions: transactions.collect() },
            certificate,
        })
    }

    /// It certifies the state before the last block.
    pub fn certified_head(&self) -> Result<CertifiedHead> {
        let head = &self.chain.head;
        Ok(CertifiedHead {
            network: self.chain.lineage.network_at(head.height),
            voter_changes: self.validator_changes(head.height)?,
            header: self.header(head.height)?,
            version: head.certified_version,
        })
    }

    /// A block must follow that of the transaction.
    pub fn receipt(&self, id: &Hash) -> Result<Receipt> {
        let unknown = || Error::refusal("not-found", format!("transaction {id} is not committed"));
        let result_of = |id: &Hash| Ok(self.chain.transaction(id).ok_or_else(unknown)?.1.clone());
        let place = self.chain.locate(id)?.ok_or_else(unknown)?;
        let transactions =
            self.block(place.height)?.transactions.iter().map(|shared| Transaction::clone(shared));
        let parts = ReceiptParts::new(self, place.height, transactions.collect(), result_of)?;
        parts
            .receipt(self, &self.chain.registry, place.position, result_of(id)?)?
            .ok_or_else(unknown)
    }

    /// Of a public record or its absence, before the last block.
    pub fn record_proof(&self, id: &RecordId) -> Result<RecordProof> {
        let CertifiedHead { network, voter_changes, header, version } = self.certified_head()?;
        let moment = Moment {
            created: header.header.created,
            height: header.header.height.previous().unwrap_or_default(),
        };
        let ids = std::slice::from_ref(id);
        let proof = RecordProof::make(
            &*self.chain.state,
            (version, moment),
            network,
            (header, voter_changes),
            ids,
        )?;
        proof.ok_or_else(|| Error::fault(format!("there is no proof of {}", id.key)))
    }

    /// With the contents of this node. A block must follow that of the finding.
    pub fn finding_proof(
        &self,
        finding: &Finding,
        node: &Node,
    ) -> std::result::Result<FindingProof, Unprovable> {
        FindingProof::make(
            finding,
            &*self.chain.state,
            &self.chain.genesis,
            &NodeSource { prover: *self, node },
        )
    }

    pub fn block(&self, height: Height) -> Result<&CommittedBlock> {
        let block =
            height.previous().and_then(|previous| self.chain.blocks_after(previous).first());
        Ok(block.ok_or_else(|| {
            Error::refusal("nothing-certified", format!("block {height} has no certificate"))
        })?)
    }
}

impl CertifiedChain for Prover<'_> {
    type Error = Error;

    fn lineage(&self) -> &Lineage {
        &self.chain.lineage
    }

    fn header(&self, height: Height) -> Result<CertifiedHeader> {
        let CommittedBlock { header, validators, .. } = self.block(height)?;
        let network = self.chain.lineage.network_at(height);
        let mut certificate = Certificate {
            height,
            round: header.round,
            block: header.hash(&network),
            signatures: vec![],
        };
        let statement = certificate.vote().statement(&network);
        for validator in validators.as_slice().iter().take(validators.quorum()) {
            let signature = self.keyring.get(&validator.key)?.sign(&statement);
            certificate
                .signatures
                .push(CommitSignature { voter: validator.identity.clone(), signature });
        }
        Ok(CertifiedHeader::new(&network, header.clone(), certificate, validators))
    }

    fn version(&self, height: Height) -> Result<u64> {
        Ok(self.chain.state_version(height))
    }

    fn entry(&self, key: &EntryKey, version: u64) -> Result<ProvenEntry> {
        Ok(ProvenEntry::of(&*self.chain.state, version, &key.to_string())?)
    }

    fn validator_changes(&self, height: Height) -> Result<Vec<ValidatorSetChange>> {
        let needed = self
            .chain
            .validator_changes
            .iter()
            .filter(|from| leads_to(**from, height, &self.chain.lineage));
        needed.map(|from| self.validator_change(*from)).collect()
    }
}

struct NodeSource<'a> {
    prover: Prover<'a>,
    node: &'a Node,
}

impl FindingSource for NodeSource<'_> {
    fn receipt(&self, transaction: &Hash) -> std::result::Result<Option<Receipt>, StateError> {
        Ok(self.prover.receipt(transaction).ok())
    }

    fn state_version(&self, height: Height) -> std::result::Result<u64, StateError> {
        Ok(self.prover.chain.state_version(height))
    }

    fn content(&self, id: &ContentId) -> std::result::Result<Option<PrivateContent>, StateError> {
        Ok(self.node.vault.content(id).as_deref().cloned())
    }
}
