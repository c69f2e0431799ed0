//! What a scenario needs of a network, and the network in memory.

use std::sync::Arc;

use minidlt_protocol::{
    registry::Registry,
    types::{Identity, Timestamp},
};
use minidlt_sandbox::{Call, Client, Error, Network, Reply, Result};

use super::steps::Scenario;
use crate::founding::in_memory;

pub trait Backend {
    /// Performs requests of the client core together. Returns once all nodes show their effects.
    fn perform(&mut self, user: &Identity, calls: Vec<Call>) -> Result<Vec<Reply>>;
    fn registry(&mut self) -> Result<Arc<Registry>>;
    fn now(&self) -> Timestamp;
    fn advance_to(&mut self, time: Timestamp) -> Result<()>;
}

impl Scenario {
    pub fn network_in_memory(&self, now: Timestamp) -> Result<Network> {
        in_memory(&self.layout, self.start.unwrap_or(now)).map_err(Error::fault)
    }
}

impl Backend for Network {
    fn perform(&mut self, user: &Identity, calls: Vec<Call>) -> Result<Vec<Reply>> {
        Client::new(self, user.clone()).perform(calls)
    }

    fn registry(&mut self) -> Result<Arc<Registry>> {
        Ok(self.chain.registry.clone())
    }

    fn now(&self) -> Timestamp {
        self.now
    }

    fn advance_to(&mut self, time: Timestamp) -> Result<()> {
        self.now = time;
        Ok(())
    }
}
