//! Simulates a call of a contract before it is signed: what it would do, and how much fuel to
//! declare.

use minidlt_protocol::{contract::MAX_FUEL, state::ExecutionResult, types::Name};
use minidlt_wire::{Simulation, SimulationQuery};
use serde_json::Value;

use crate::{error::ClientError, transport::node::NodeClient};

/// Added to the fuel that a simulation used, together with a quarter of it: the state may change
/// before the call is committed.
const SPARE_FUEL: u64 = 10_000;

/// A call to simulate.
pub struct CallSimulation<'a> {
    pub node: &'a NodeClient,
    pub contract: &'a Name,
    pub function: &'a Name,
    pub arguments: Option<&'a Value>,
    /// The users who are assumed to have endorsed it, `NAME@ORG,…`.
    pub endorsers: Option<&'a str>,
}

/// Fuel of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fuel {
    pub used: u64,
    pub declared: u64,
}

impl CallSimulation<'_> {
    /// What the call would do with this much fuel. A call that fails is an error.
    pub async fn run(&self, fuel: Option<u64>) -> Result<Simulation, ClientError> {
        let Self { node, contract, function, arguments, endorsers } = self;
        let query = SimulationQuery { fuel, endorsers: endorsers.map(Into::into) };
        let simulation = node.simulate(contract, function, *arguments, &query).await?;
        match simulation.result {
            ExecutionResult::Failed { reason } => Err(ClientError::WouldFail {
                contract: (*contract).clone(),
                function: (*function).clone(),
                reason,
            }),
            ExecutionResult::Ok | ExecutionResult::Returned(_) => Ok(simulation),
        }
    }

    /// How much fuel to declare. The memory of a call depends on the declared fuel, too, so the
    /// call is simulated with it.
    pub async fn fuel(&self) -> Result<Fuel, ClientError> {
        let used = self.run(Some(MAX_FUEL)).await?.fuel;
        let mut declared = (used + used / 4 + SPARE_FUEL).min(MAX_FUEL);
        while declared < MAX_FUEL {
            match self.run(Some(declared)).await {
                Ok(_) => break,
                Err(ClientError::WouldFail { .. }) => declared = (2 * declared).min(MAX_FUEL),
                Err(error) => return Err(error),
            }
        }
        Ok(Fuel { used, declared })
    }
}
