//! Who must sign for a contract, as `node/docs/build/contracts.md` says.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{
    directory::{organisation_of, text},
    permissions::{Signatures, Verdict, require},
};

#[derive(Clone, Default)]
pub struct Contracts(BTreeMap<String, Contract>);

#[derive(Clone, Default)]
struct Contract {
    standing: Standing,
    policy: Value,
    invokers: Value,
    proposal: Option<Proposal>,
}

#[derive(Clone, Default, PartialEq)]
enum Standing {
    #[default]
    Proposed,
    Active,
    Disabled,
    /// By the members, without those whom its policy names.
    Stopped,
}

#[derive(Clone)]
struct Proposal {
    id: String,
    organisation: String,
    change: Value,
}

impl Contracts {
    pub fn permit_call(&self, call: &Value, signatures: &Signatures<'_>) -> Verdict {
        let contract = self
            .0
            .get(text(&call["contract"]))
            .filter(|contract| contract.standing == Standing::Active);
        let contract = contract.ok_or("a contract that is not in force is called")?;
        require(call["function"] == "keep", "a trap or a migration succeeds as a call")?;
        if contract.invokers.is_null() {
            signatures.author_has(&["contractinvoker"])?;
        }
        Signatures { signers: &[signatures.author.into()], ..*signatures }
            .meet(&contract.invokers, &Value::Null)?;
        [&contract.policy, &call["needs"]]
            .into_iter()
            .try_for_each(|policy| signatures.meet(policy, &Value::Null))
    }

    /// Checks and applies the change in the transaction `id`.
    pub fn change(
        &mut self,
        kind: &str,
        change: &Value,
        id: String,
        signatures: &Signatures<'_>,
    ) -> Verdict {
        signatures.author_has(&["contractinvoker", "admin"])?;
        let contract = self.0.entry(text(&change["name"]).into()).or_default();
        if kind == "deploy" {
            require(contract.standing == Standing::Proposed, "a deployment replaces a contract")?;
            contract
                .proposal
                .iter()
                .try_for_each(|earlier| signatures.author_is_of(&earlier.organisation))?;
            contract.policy = change["policy"].clone();
        }
        let by_policy = signatures.meet(&contract.policy, &Value::Null);
        let by_members = signatures.approve("organisations");
        match kind {
            "deploy" | "update" if by_policy.is_ok() => contract.enact(change),
            "deploy" | "update" => {
                require(
                    change["in_force"] != true,
                    "what was signed to come into force is only proposed",
                )?;
                let organisation = organisation_of(signatures.author).into();
                contract.proposal = Some(Proposal { id, organisation, change: change.clone() });
            }
            "approve" => {
                let proposal = by_policy.and(contract.take_proposal(change))?;
                contract.enact(&proposal.change);
            }
            "withdraw" => {
                let proposer = contract.take_proposal(change)?.organisation;
                let directory = signatures.directory;
                if directory.members_of(&proposer).any(|member| directory.key(member).is_some()) {
                    signatures.author_is_of(&proposer).or(by_members)?;
                }
            }
            "disable" if by_policy.is_ok() => contract.standing = Standing::Disabled,
            "disable" => contract.standing = by_members.map(|()| Standing::Stopped)?,
            "enable" if contract.standing == Standing::Stopped => {
                contract.standing = by_policy.and(by_members).map(|()| Standing::Active)?;
            }
            "enable" => contract.standing = by_policy.map(|()| Standing::Active)?,
            _ => return Err("the checker does not know who must sign this change"),
        }
        Ok(())
    }
}

impl Contract {
    fn take_proposal(&mut self, change: &Value) -> Result<Proposal, &'static str> {
        self.proposal
            .take_if(|proposal| change["proposal"] == proposal.id)
            .ok_or("signatures count for another proposal")
    }

    fn enact(&mut self, change: &Value) {
        self.policy = change.get("policy").unwrap_or(&self.policy).clone();
        self.invokers = change.get("invokers").unwrap_or(&self.invokers).clone();
        self.proposal = None;
        if self.standing == Standing::Proposed {
            self.standing = Standing::Active;
        }
    }
}
