//! Refuses contracts that nobody could ever use, whoever joins the network.
//!
//! This is no rule of blocks. Nodes check it when a transaction is submitted, because nodes of
//! earlier releases accept such contracts.

use super::{operation::ContractChange, refusal::ContractRefused};
use crate::registry::{Policy, PolicyError, SignerRole};
use minidlt_core::types::Name;

/// Refuses a new contract that no people could approve, and one that no user could call.
pub fn check_usable(change: &ContractChange) -> Result<(), ContractRefused> {
    let (name, approvers, invokers) = match change {
        ContractChange::Deploy(deploy) => {
            (&deploy.name, Some(&deploy.policy), deploy.invokers.as_ref())
        }
        // Whoever can meet the policy in force may decide that the contract never changes again.
        ContractChange::Update(update) => (&update.name, None, update.invokers.as_ref()),
        _ => return Ok(()),
    };
    if approvers.is_some_and(|policy| !people_can_meet(policy, None)) {
        return Err(bad(
            name,
            "policy",
            "people approve a contract, and nodes only calls; let people meet it, too",
        ));
    }
    if invokers.is_some_and(|policy| !one_user_can_meet(policy)) {
        return Err(bad(
            name,
            "policy of invokers",
            "a call has one author, and no user could meet all of it alone",
        ));
    }
    Ok(())
}

fn one_user_can_meet(policy: &Policy) -> bool {
    match organisations(policy).as_slice() {
        // It is the same for users of all organisations.
        [] => people_can_meet(policy, None),
        named => named.iter().any(|organisation| people_can_meet(policy, Some(organisation))),
    }
}

/// Whether users with all roles could meet it: those of all organisations, or one of this
/// organisation.
fn people_can_meet(policy: &Policy, only: Option<&Name>) -> bool {
    let is_of_users = |role: &SignerRole| matches!(role, SignerRole::User(_));
    match policy {
        Policy::Leaf { organisation, role } => {
            is_of_users(role) && only.is_none_or(|only| only == organisation)
        }
        Policy::Several { organisation, count, .. } => {
            only.is_none_or(|only| only == organisation && *count == 1)
        }
        // In a network of one organisation, a single user is a majority.
        Policy::Majority { majority } => is_of_users(majority),
        Policy::Named { .. } | Policy::SeveralNamed { .. } => true,
        Policy::Any { .. } | Policy::All { .. } | Policy::AtLeast { .. } => {
            policy.parts().iter().filter(|part| people_can_meet(part, only)).count()
                >= policy.least()
        }
    }
}

/// The organisations that it names.
fn organisations(policy: &Policy) -> Vec<&Name> {
    match policy {
        Policy::Leaf { organisation, .. } | Policy::Several { organisation, .. } => {
            vec![organisation]
        }
        _ => policy.parts().iter().flat_map(organisations).collect(),
    }
}

fn bad(name: &Name, what: &'static str, reason: &str) -> ContractRefused {
    ContractRefused::BadPolicy {
        name: name.clone(),
        what,
        reason: PolicyError::Unmeetable(reason.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn policy_of_invokers_must_be_possible_for_one_user() {
        let submitter = |of: &str| json!({ "organisation": of, "role": "submitter" });
        let peer = json!({ "organisation": "Org01", "role": "peer" });
        let both = [submitter("Org01"), submitter("Org02")];
        let admin = json!({ "organisation": "Org02", "role": "admin" });
        for (policy, possible) in [
            (submitter("Org09"), true),
            (json!({ "any": both }), true),
            (json!({ "all": both }), false),
            (json!({ "all": [submitter("Org02"), admin] }), true),
            (json!({ "at_least": 2, "of": [submitter("Org01"), submitter("Org02"), admin] }), true),
            (json!({ "any": [peer, { "majority": "submitter" }] }), true),
            (json!({ "majority": "submitter" }), true),
            (json!({ "majority": "peer" }), false),
            (peer, false),
            (json!({ "organisation": "Org01", "role": "treasurer", "count": 2 }), false),
        ] {
            assert_eq!(
                one_user_can_meet(&serde_json::from_value(policy.clone()).unwrap()),
                possible,
                "{policy}"
            );
        }
    }
}
