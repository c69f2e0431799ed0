//! Calls of a contract as the load of the bench: `--contract NAME`, which reads two files.
//!
//! `NAME.wasm` is the module. `NAME.bench.json` says who deploys it and under which policies, which
//! calls are made once before the load (`before`), and which calls are the load (`each`): they take
//! turns, each in a transaction of its own. Users are named like their directories in the network.
//! The first signs as the author, the others endorse. In strings of the load's arguments, `#` is
//! replaced by a value that no other call has, in any run on the network.

use std::{fmt::Display, path::Path};

use minidlt_client_base::{
    ClientError, Notices,
    api::simulation::CallSimulation,
    files::{read_module, read_text},
    time::now,
};
use minidlt_protocol::{
    contract::{ContractChange, Deploy, Invoke, MAX_FUEL, ModuleBytes},
    registry::Policy,
    transaction::{Content, Operation},
    types::Name,
};
use serde::Deserialize;
use serde_json::Value;

use super::{
    commit::{all_reach, commit},
    error::BenchError,
    users::Users,
};

const MAX_FILE_BYTES: usize = 1 << 20;
/// The version that the bench gives to its contracts, to recognise them.
const VERSION: &str = "bench";

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    deployed_by: Vec<String>,
    policy: Policy,
    invokers: Option<Policy>,
    before: Vec<Call>,
    each: Vec<Call>,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct Call {
    by: Vec<String>,
    function: Name,
    arguments: Value,
}

/// A contract to deploy and call.
#[derive(Debug, Clone)]
pub struct Contract {
    pub name: Name,
    module: ModuleBytes,
    file: File,
}

/// The calls of a deployed contract, each with the fuel that it needs.
#[derive(Debug, Clone)]
pub struct Calls {
    contract: Name,
    /// When these calls were prepared. Each value for `#` begins with it, so that runs differ.
    run: u64,
    each: Vec<(Call, u64)>,
}

impl Contract {
    /// Reads the two files of a contract from a directory.
    pub fn read(name: Name, directory: &Path) -> Result<Self, ClientError> {
        let module = read_module(&directory.join(format!("{name}.wasm")))?;
        let path = directory.join(format!("{name}.bench.json"));
        let file: File =
            serde_json::from_str(&read_text(&path, MAX_FILE_BYTES)?).map_err(|error| {
                ClientError::Content { path: path.clone(), what: error.to_string() }
            })?;
        if file.each.is_empty()
            || file.each.iter().chain(&file.before).any(|call| call.by.is_empty())
        {
            Err(ClientError::Content { path, what: "'each' and 'by' name at least one".into() })
        } else {
            Ok(Self { name, module, file })
        }
    }

    /// Deploys the contract and makes the calls of `before`, unless an earlier run on this network
    /// did. Then simulates the calls of the load.
    pub async fn deploy(self, directory: &Path, notices: &Notices) -> Result<Calls, BenchError> {
        let Self { name, module, file: File { deployed_by, policy, invokers, before, each } } =
            self;
        let mut users = Users::of(directory.to_owned(), notices.clone());
        let version: Name = VERSION.parse().expect("it is a name");

        let (node, _) = users.session(&deployed_by)?.first_alive().await?;
        let there = node.contract(&name).await?;
        if there
            .as_ref()
            .is_some_and(|there| there.version != version || there.module.hash != module.hash())
        {
            return Err(BenchError::AnotherContract(name));
        }
        let is_new = there.is_none();
        if is_new {
            let deploy =
                Deploy { name: name.clone(), version, module, policy, invokers, in_force: true };
            let deploy = Operation::Contract(ContractChange::Deploy(deploy).into());
            commit(&mut users, &deployed_by, deploy, "deploying it").await?;
        }
        let mut calls = Calls { contract: name, run: now().millis(), each: Vec::new() };
        // A contract from an earlier run is ready, unless that run was interrupted before it had
        // made the calls of `before`.
        let ready = !is_new
            && match calls.try_all(&each, &mut users).await {
                Err(BenchError::Client(ClientError::WouldFail { .. })) => false,
                other => other.map(|()| true)?,
            };
        if !ready {
            for call in before {
                let by = call.by.clone();
                let function = call.function.clone();
                match commit(
                    &mut users,
                    &by,
                    call.invoke(&calls.contract, MAX_FUEL),
                    function.as_str(),
                )
                .await
                {
                    // The earlier run may have made this call, and some calls succeed only once.
                    Err(BenchError::Preparing { .. }) if !is_new => {}
                    other => other?,
                }
            }
            calls.try_all(&each, &mut users).await?;
        }
        Ok(calls)
    }
}

impl Calls {
    /// Simulates these calls, and takes them as the load if none fails.
    async fn try_all(&mut self, each: &[Call], users: &mut Users) -> Result<(), BenchError> {
        self.each.clear();
        for call in each {
            let fuel = call.fuel(&self.contract, &self.once("first"), users).await?;
            self.each.push((call.clone(), fuel));
        }
        Ok(())
    }

    /// Signatures of a transaction, on average.
    pub fn signatures(&self) -> f64 {
        let signatures: usize = self.each.iter().map(|(call, _)| call.by.len()).sum();
        signatures as f64 / self.each.len() as f64
    }

    /// The call with this number, and the users who sign it.
    pub fn call(&self, number: usize) -> (&[String], Operation) {
        let (call, fuel) = &self.each[number % self.each.len()];
        (&call.by, call.numbered(&self.once(number)).invoke(&self.contract, *fuel))
    }

    fn once(&self, what: impl Display) -> String {
        format!("{}-{what}", self.run)
    }
}

impl Call {
    fn invoke(self, contract: &Name, fuel: u64) -> Operation {
        let arguments = Some(Content::from_json(&self.arguments));
        let contract = contract.clone();
        let function = self.function;
        Operation::Invoke(Invoke { contract, function, arguments, fuel, needs: None }.into())
    }

    fn numbered(&self, number: &str) -> Self {
        Self { arguments: numbered(&self.arguments, number), ..self.clone() }
    }

    /// The fuel that the call needs, as a simulation by its author shows.
    async fn fuel(
        &self,
        contract: &Name,
        number: &str,
        users: &mut Users,
    ) -> Result<u64, BenchError> {
        let session = users.session(&self.by)?;
        all_reach(&session.nodes, users.height).await;
        let (node, _) = &session.first_alive().await?;
        let endorsers =
            self.by.iter().skip(1).map(|name| Ok(users.settings(name)?.identity.to_string()));
        let endorsers = endorsers.collect::<Result<Vec<_>, BenchError>>()?.join(",");
        let arguments = numbered(&self.arguments, number);
        let simulation = CallSimulation {
            node,
            contract,
            function: &self.function,
            arguments: Some(&arguments),
            endorsers: (!endorsers.is_empty()).then_some(&endorsers),
        };
        Ok(simulation.fuel().await?.declared)
    }
}

fn numbered(value: &Value, number: &str) -> Value {
    match value {
        Value::String(text) => text.replace('#', number).into(),
        Value::Array(values) => values.iter().map(|value| numbered(value, number)).collect(),
        Value::Object(fields) => {
            fields.iter().map(|(name, value)| (name.clone(), numbered(value, number))).collect()
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => value.clone(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn call_placeholder_is_replaced_in_all_string_values() {
        let call = json!({"reference": "T-#", "parts": ["#", 1, null], "#": false});
        assert_eq!(
            numbered(&call, "7"),
            json!({"reference": "T-7", "parts": ["7", 1, null], "#": false})
        );
    }

    #[test]
    fn missing_contract_file_is_named() {
        let directory = tempfile::tempdir().unwrap();
        let said =
            Contract::read("keeper".parse().unwrap(), directory.path()).unwrap_err().to_string();
        assert!(said.contains("keeper.wasm"), "{said}");
    }
}
