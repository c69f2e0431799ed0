//! Contracts: their queries, simulations and state.

use minidlt_protocol::types::{Height, Name};
use minidlt_wire::{
    Changes, ContractValue, HistoryQuery, KeyQuery, QueryAnswer, Simulation, SimulationQuery,
    StatePage, StateQuery,
};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::{
    error::ClientError,
    transport::{
        node::{JSON, NodeClient},
        url::{key_path, with_query},
    },
};

impl NodeClient {
    /// The answer of a contract's function to a query.
    pub async fn query(
        &self,
        contract: &Name,
        function: &Name,
        arguments: Option<&Value>,
    ) -> Result<QueryAnswer, ClientError> {
        self.ask_contract(&format!("/v1/contracts/{contract}/query/{function}"), arguments).await
    }

    /// Simulates a call of a contract's function by this user.
    pub async fn simulate(
        &self,
        contract: &Name,
        function: &Name,
        arguments: Option<&Value>,
        query: &SimulationQuery,
    ) -> Result<Simulation, ClientError> {
        self.ask_contract(
            &with_query(&format!("/v1/contracts/{contract}/simulate/{function}"), query),
            arguments,
        )
        .await
    }

    async fn ask_contract<T: DeserializeOwned>(
        &self,
        path: &str,
        arguments: Option<&Value>,
    ) -> Result<T, ClientError> {
        let arguments =
            arguments.map(|arguments| arguments.to_string().into_bytes()).unwrap_or_default();
        self.read(async |node| node.post(path, JSON, arguments.clone()).await).await
    }

    /// A page of a contract's state.
    pub async fn state_page(
        &self,
        contract: &Name,
        query: &StateQuery,
    ) -> Result<StatePage, ClientError> {
        self.get(&with_query(&format!("/v1/contracts/{contract}/state"), query)).await
    }

    /// The value of one key of a contract's state.
    pub async fn state_value(
        &self,
        contract: &Name,
        key: &str,
        height: Option<Height>,
    ) -> Result<ContractValue, ClientError> {
        self.get(&with_query(&key_path(contract, key), &KeyQuery { proof: false, height })).await
    }

    /// A page of the changes of a contract's key.
    pub async fn key_history(
        &self,
        contract: &Name,
        key: &str,
        query: &HistoryQuery,
    ) -> Result<Changes<Value>, ClientError> {
        self.get(&with_query(&format!("{}/history", key_path(contract, key)), query)).await
    }
}
