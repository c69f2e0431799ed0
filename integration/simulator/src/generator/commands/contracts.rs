//! The life of one small contract.

use minidlt_protocol::registry::{ContractStatus, Registry};
use serde_json::{Value, json};

use super::{Generator, admin};
use crate::{history::Command, model::Org};

const NAME: &str = "memory";

impl Generator {
    pub(super) fn contract_command(
        &mut self,
        founder: Org,
        registry: &Registry,
    ) -> Option<Command> {
        let kind = match registry.contracts.values().next() {
            None => "deploy",
            Some(_) if self.chance(15) => self.one_of(["deploy", "invoke", "invoke"]),
            Some(contract) if contract.proposal.is_some() => self.one_of(["approve", "withdraw"]),
            Some(contract) if contract.standing != ContractStatus::Active => "enable",
            Some(_) => self.one_of(["invoke", "update", "disable"]),
        };
        let operation = match kind {
            "invoke" => json!({"invoke": self.call()}),
            _ => json!({"contract": {kind: self.contract_change(kind)}}),
        };
        let mut command = Command::new(admin(founder), operation);
        // Without the others, it is only proposed.
        if ["deploy", "update"].contains(&kind) && self.chance(45) {
            command.refusing = Org::ALL.into();
        }
        Some(command)
    }

    fn call(&mut self) -> Value {
        let function = if self.chance(15) { self.one_of(["trap", "migrate"]) } else { "keep" };
        let options = json!({"arguments": self.number(), "needs": self.founders_policy()});
        self.with_options(
            json!({"contract": NAME, "function": function, "fuel": 1_000_000}),
            options,
            65,
        )
    }

    fn contract_change(&mut self, kind: &str) -> Value {
        let revision = self.revision_of("contract", NAME);
        let version = format!("v{}", self.number());
        let policy = self.founders_policy();
        let invokers = ["Bank", "Depot", "Farm"]
            .map(|name| json!({"organisation": name, "role": "submitter"}));
        let invokers = json!({"any": invokers});
        match kind {
            "deploy" => {
                let content = json!({
                    "name": NAME,
                    "version": version,
                    "module": "$module",
                    "policy": policy,
                });
                self.with_options(content, json!({"invokers": invokers, "in_force": true}), 30)
            }
            "update" => {
                let options = json!({
                    "module": "$module",
                    "policy": policy,
                    "invokers": invokers,
                    "migrate": true,
                    "in_force": true,
                });
                self.with_options(
                    json!({"name": NAME, "version": version, "revision": revision}),
                    options,
                    55,
                )
            }
            "enable" => json!({"name": NAME, "revision": revision}),
            "disable" => json!({"name": NAME}),
            _ => json!({"name": NAME, "proposal": format!("$proposal {NAME}")}),
        }
    }
}
