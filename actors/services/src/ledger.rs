//! The part of [`Reader`] that the API and its services use, as a trait, so that tests can replace
//! it by a chain in memory.

use std::{path::Path, sync::Arc};

use minidlt_logic::stores::LedgerStore;
use minidlt_protocol::{
    block::Head,
    contract::{Answer, ContractQuery, QueryError},
    evidence::EvidenceRecord,
    keyed::RecordId,
    membership::MembershipProof,
    receipt::Receipt,
    record_proof::RecordProof,
    state::{ExecutionResult, StateRow},
    state_proof::StateProof,
    statement::CertifiedHead,
    transaction::TransactionBytes,
    types::{Hash, Height, Identity},
    vote::Certificate,
};
use minidlt_storage::ledger::{
    ChangePosition, Outline,
    reader::{ReadError, Reader},
};
use tokio::sync::watch;

pub trait Ledger: LedgerStore + Send + Sync + 'static {
    /// Changes with each commit, after the block is on disk.
    fn heads(&self) -> watch::Receiver<Head>;
    /// The execution results of committed transactions, in the order of `ids`.
    fn outcomes(&self, ids: &[Hash]) -> Result<Vec<ExecutionResult>, ReadError>;
    /// A block without its transactions.
    fn outline(&self, height: Height) -> Result<Option<Outline>, ReadError>;
    /// One transaction of a block.
    fn transaction_at(&self, place: ChangePosition) -> Result<Option<TransactionBytes>, ReadError>;
    fn certificate(&self, height: Height) -> Result<Option<Certificate>, ReadError>;
    fn height_of(&self, hash: &Hash) -> Result<Option<Height>, ReadError>;
    fn receipt(&self, id: &Hash) -> Result<Option<Receipt>, ReadError>;
    /// Copies the current ledger into a directory that must not exist yet.
    fn backup(&self, directory: &Path) -> Result<(), ReadError>;
    /// The recorded equivocations of a validator at the head, the oldest first.
    fn evidence(&self, voter: &Identity) -> Result<Vec<EvidenceRecord>, ReadError>;
    /// An entry of the state that the head's header certifies, and the height of the block after
    /// which it was so.
    fn entry(&self, key: &str) -> Result<(Height, Option<Vec<u8>>), ReadError>;
    /// The proof of this entry, or of its absence. `None` before the first block.
    fn state_proof(&self, key: &str) -> Result<Option<StateProof>, ReadError>;
    /// The head's header, and what leads to it from the genesis. `None` before the first block.
    fn certified_head(&self) -> Result<Option<CertifiedHead>, ReadError>;
    /// Returns the header at `height`, which certifies this version of the state, with the proof
    /// that leads to it from the genesis.
    fn certified_at(
        &self,
        height: Height,
        version: u64,
    ) -> Result<Option<CertifiedHead>, ReadError>;
    /// The membership proof of all members, `me` first. `None` before the first block.
    fn membership_proof(&self, me: &Identity) -> Result<Option<Arc<MembershipProof>>, ReadError>;
    /// The transactions that changed the value of a key of the state, the oldest first: at most
    /// `limit`, after `after`.
    fn history(
        &self,
        key: &[u8],
        after: Option<ChangePosition>,
        limit: usize,
    ) -> Result<Vec<ChangePosition>, ReadError>;
    /// The value of a key after a block.
    fn value_at(&self, key: &[u8], height: Height) -> Result<Option<Vec<u8>>, ReadError>;
    /// The first keys in `from..to` that ever had a value, at most `limit`, each with its value
    /// after a block. The value is `None` if there was none then.
    fn range_at(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
        height: Height,
    ) -> Result<Vec<StateRow>, ReadError>;
    /// The proof of a record, or of the absence of several, as this head certifies it. `None`
    /// before the first block.
    fn record_proof(&self, head: &Head, ids: &[RecordId])
    -> Result<Option<RecordProof>, ReadError>;
    /// A contract's module that is in the current state.
    fn module(&self, hash: &Hash) -> Result<Option<Vec<u8>>, ReadError>;
    /// Runs a query or a simulation on the state after a block. This takes until the function ends
    /// or its fuel is used up.
    fn ask(&self, question: &ContractQuery<'_>, height: Height) -> Result<Answer, QueryError>;
}

impl Ledger for Reader {
    fn heads(&self) -> watch::Receiver<Head> {
        self.heads()
    }

    fn certified_at(
        &self,
        height: Height,
        version: u64,
    ) -> Result<Option<CertifiedHead>, ReadError> {
        self.certified_at(height, version)
    }

    fn outcomes(&self, ids: &[Hash]) -> Result<Vec<ExecutionResult>, ReadError> {
        self.outcomes(ids)
    }

    fn outline(&self, height: Height) -> Result<Option<Outline>, ReadError> {
        self.outline(height)
    }

    fn transaction_at(&self, place: ChangePosition) -> Result<Option<TransactionBytes>, ReadError> {
        self.transaction_at(place)
    }

    fn certificate(&self, height: Height) -> Result<Option<Certificate>, ReadError> {
        self.certificate(height)
    }

    fn height_of(&self, hash: &Hash) -> Result<Option<Height>, ReadError> {
        self.height_of(hash)
    }

    fn receipt(&self, id: &Hash) -> Result<Option<Receipt>, ReadError> {
        self.receipt(id)
    }

    fn backup(&self, directory: &Path) -> Result<(), ReadError> {
        self.backup(directory)
    }

    fn evidence(&self, voter: &Identity) -> Result<Vec<EvidenceRecord>, ReadError> {
        self.evidence(voter)
    }

    fn entry(&self, key: &str) -> Result<(Height, Option<Vec<u8>>), ReadError> {
        self.entry(key)
    }

    fn membership_proof(&self, me: &Identity) -> Result<Option<Arc<MembershipProof>>, ReadError> {
        self.membership_proof(me)
    }

    fn state_proof(&self, key: &str) -> Result<Option<StateProof>, ReadError> {
        self.state_proof(key)
    }

    fn certified_head(&self) -> Result<Option<CertifiedHead>, ReadError> {
        self.certified_head()
    }

    fn history(
        &self,
        key: &[u8],
        after: Option<ChangePosition>,
        limit: usize,
    ) -> Result<Vec<ChangePosition>, ReadError> {
        self.history(key, after, limit)
    }

    fn value_at(&self, key: &[u8], height: Height) -> Result<Option<Vec<u8>>, ReadError> {
        self.value_at(key, height)
    }

    fn range_at(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
        height: Height,
    ) -> Result<Vec<StateRow>, ReadError> {
        self.range_at(from, to, limit, height)
    }

    fn record_proof(
        &self,
        head: &Head,
        ids: &[RecordId],
    ) -> Result<Option<RecordProof>, ReadError> {
        self.record_proof(head, ids)
    }

    fn module(&self, hash: &Hash) -> Result<Option<Vec<u8>>, ReadError> {
        self.module(hash)
    }

    fn ask(&self, question: &ContractQuery<'_>, height: Height) -> Result<Answer, QueryError> {
        self.ask(question, Some(height))
    }
}
