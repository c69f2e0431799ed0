//! A recovery genesis: the chain continues under a new id.

use minidlt_protocol::{genesis::Genesis, mempool::Mempool};

use super::Network;
use crate::error::Result;

impl Network {
    /// Restarts all nodes with a recovery genesis. They keep their disks, and forget what waited
    /// for a block.
    pub fn recover(&mut self, genesis: Genesis) -> Result<()> {
        self.chain.recover(genesis)?;
        self.mempool = Mempool::default();
        self.delayed.clear();
        self.catch_up()
    }
}
