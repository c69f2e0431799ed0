//! The nodes of a network, and what goes between them.

mod access;
mod admission;
mod blocks;
mod comparison;
mod delivery;
mod edits;
mod endorsement;
mod inbox;
mod keepers;
mod recovery;
mod replication;
mod signing;

use std::{collections::BTreeMap, sync::Arc};

use minidlt_protocol::{
    genesis::Genesis,
    mempool::Mempool,
    merkle::leaf_hash,
    private::PrivateContent,
    transaction::TransactionBytes,
    types::{Hash, Name, Timestamp},
};

use self::delivery::Envelope;
pub(crate) use self::{access::Gateway, comparison::Cover};
pub use self::{
    edits::RowEdit,
    signing::{Draft, Submission},
};
use crate::{
    chain::Chain,
    error::{Error, Result},
    faults::Faults,
    keyring::Keyring,
    node::Node,
};

#[derive(Clone)]
pub struct Network {
    pub chain: Chain,
    pub keyring: Keyring,
    /// By organisation.
    pub nodes: BTreeMap<Name, Node>,
    pub mempool: Mempool,
    pub now: Timestamp,
    /// Pages of records and balances end after so many, if no other limit ends them before.
    pub page_size: usize,
    /// Each private content that was ever sent, by its root. It is for observers: no node reads it.
    pub transcript: BTreeMap<Hash, Arc<PrivateContent>>,
    /// Each transaction that a gateway has received, by its id. It is for observers: no node reads
    /// it.
    pub submitted: BTreeMap<Hash, TransactionBytes>,
    pub faults: Faults,
    delayed: Vec<Envelope>,
    nonce: u64,
}

impl Network {
    pub fn new(genesis: Genesis, keyring: Keyring) -> Result<Self> {
        let nodes = genesis
            .nodes
            .iter()
            .map(|node| (node.organisation.clone(), Node::new(node.identity())));
        Ok(Self {
            nodes: nodes.collect(),
            now: genesis.created,
            chain: Chain::new(genesis)?,
            keyring,
            page_size: usize::MAX,
            mempool: Mempool::default(),
            transcript: BTreeMap::new(),
            submitted: BTreeMap::new(),
            faults: Faults::default(),
            delayed: Vec::new(),
            nonce: 0,
        })
    }

    /// The running node that serves an organisation: its own, or its host's.
    pub fn node_of(&self, organisation: &Name) -> Result<&Node> {
        let node = self
            .nodes
            .get(self.chain.registry.host_of(organisation))
            .filter(|node| node.is_running);
        node.ok_or_else(|| {
            Error::refusal("not-connected", format!("no node of {organisation} is running"))
        })
    }

    /// Stands for a random value.
    pub fn next_seed(&mut self) -> Hash {
        self.nonce += 1;
        leaf_hash(&self.nonce.to_be_bytes())
    }

    fn transcribe(&mut self, contents: &[PrivateContent]) {
        let rooted = contents
            .iter()
            .filter_map(|content| Some((content.root().ok()?, content.clone().into())));
        self.transcript.extend(rooted);
    }
}
