//! A recovery genesis: the chain continues under a new id.

use std::collections::BTreeSet;

use minidlt_protocol::{
    genesis::{ChainEnd, Genesis, make_recovery_genesis},
    mempool::Mempool,
    state_proof::CertifiedHead,
    types::Identity,
};

use super::Network;
use crate::{
    error::{Error, Result},
    prover::Prover,
};

impl Network {
    pub fn prover(&self) -> Prover<'_> {
        Prover { chain: &self.chain, keyring: &self.keyring }
    }

    /// One that suspends these validators. It has no signatures yet.
    pub fn recovery_genesis(&self, without: BTreeSet<Identity>) -> Result<Genesis> {
        let CertifiedHead { header: last, voter_changes, .. } = self.prover().certified_head()?;
        let end = ChainEnd {
            head: self.chain.head.clone(),
            registry: self.chain.registry.clone(),
            last,
            voter_changes,
        };
        make_recovery_genesis(&self.chain.genesis, end, without, self.now)
            .map_err(|error| Error::refusal("bad-genesis", error))
    }

    /// Restarts all nodes with a recovery genesis. They keep their disks, and forget what waited
    /// for a block.
    pub fn recover(&mut self, genesis: Genesis) -> Result<()> {
        self.chain.recover(genesis)?;
        self.mempool = Mempool::default();
        self.delayed.clear();
        self.catch_up()
    }
}
