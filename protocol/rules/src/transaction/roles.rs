//! The roles and policies that a transaction brings, and those that its records need.

use std::collections::BTreeSet;

use super::{Content, Effect, Refusal, Transaction};
use crate::{
    contract::{ContractChange, ContractRefused},
    edits::Demand,
    governance::{Change, ChangeRefused, SetRecordType},
    registry::{Policy, Registry, Role},
};

impl Effect {
    /// The roles that a user gets.
    fn given_roles(&self) -> Option<&BTreeSet<Role>> {
        let Self::Change(change) = self else { return None };
        match &**change {
            Change::EnrolUser(enrol) => Some(&enrol.roles),
            Change::ChangeUser(change) => change.roles.as_ref(),
            Change::AddOrganisation(add) => Some(&add.admin.roles),
            _ => None,
        }
    }

    /// All policies that stand in it.
    fn policies(&self) -> Vec<&Policy> {
        match self {
            Self::Change(change) => {
                let named = change.policies_set().iter().map(|set| &set.policy);
                let issuers = change.books_set().iter().flat_map(|set| &set.issue);
                named
                    .chain(issuers)
                    .chain(change.types_set().iter().flat_map(SetRecordType::policies))
                    .collect()
            }
            Self::Contract(change) => match &**change {
                ContractChange::Deploy(deploy) => {
                    [&deploy.policy].into_iter().chain(&deploy.invokers).collect()
                }
                ContractChange::Update(update) => {
                    update.policy.iter().chain(&update.invokers).collect()
                }
                _ => vec![],
            },
            Self::Invoke(invoke) => invoke.needs.iter().collect(),
            Self::Revise { private, .. } => {
                private.iter().flat_map(|private| &private.needs).collect()
            }
            Self::Records { .. }
            | Self::Custody(_)
            | Self::Evidence(_)
            | Self::Withdraw(_)
            | Self::Decide(_) => vec![],
        }
    }
}

impl Transaction {
    /// Refuses roles of the network's own and `count` under older rules, whose programs cannot read
    /// them. This is a rule of blocks.
    pub(super) fn check_roles_are_readable(&self, registry: &Registry) -> Result<(), Refusal> {
        let is_unreadable = !registry.rules.has_own_roles()
            && (self.effect.given_roles().is_some_and(|roles| roles.iter().any(Role::is_own))
                || self.effect.policies().iter().any(|policy| policy.has_count_or_own_role()));
        if is_unreadable { Err(Refusal::OwnRoles(registry.rules)) } else { Ok(()) }
    }

    /// Refuses to set a policy with a role that nobody has. This is a check on arrival only.
    pub(super) fn check_roles_are_held(&self, registry: &Registry) -> Result<(), Refusal> {
        match &self.effect {
            Effect::Change(change) => Ok(check_roles_of(change, registry)?),
            Effect::Contract(change) => {
                let held = self
                    .effect
                    .policies()
                    .iter()
                    .try_for_each(|policy| policy.check_roles(registry));
                Ok(held.map_err(|reason| ContractRefused::BadPolicy {
                    name: change.name().clone(),
                    what: "policy",
                    reason,
                })?)
            }
            _ => Ok(()),
        }
    }

    /// Refuses records without a key that name an organisation with too few users of a role, so
    /// that nobody waits for those. This is a check on arrival only.
    pub(super) fn check_signers_exist(&self, registry: &Registry) -> Result<(), Refusal> {
        let Effect::Records { record_type: Some(name), .. } = &self.effect else { return Ok(()) };
        let policy = registry.record_types.get(name).and_then(|found| found.policy.as_ref());
        let Some(policy) =
            policy.filter(|it| it.looks_into_records() && it.has_count_or_own_role())
        else {
            return Ok(());
        };
        let filled = |content: &Content| policy.for_content(&content.to_json().unwrap_or_default());
        for policy in self.contents()?.iter().map(filled).collect::<BTreeSet<_>>() {
            Demand { record_type: name.clone(), rule: String::new(), policy }
                .check_meetable(registry)?;
        }
        Ok(())
    }
}

fn check_roles_of(change: &Change, registry: &Registry) -> Result<(), ChangeRefused> {
    change.check_authority_roles(registry)?;
    for set in change.policies_set() {
        let held = set.policy.check_roles(registry);
        held.map_err(|reason| ChangeRefused::BadPolicy { name: set.name.clone(), reason })?;
    }
    for set in change.books_set() {
        let held = set.issue.iter().try_for_each(|policy| policy.check_roles(registry));
        held.map_err(|reason| ChangeRefused::BadIssuer { name: set.name.clone(), reason })?;
    }
    for set in change.types_set().iter().filter(|set| set.standing.unwrap_or_default().is_active())
    {
        let held = set.policies().try_for_each(|policy| policy.check_roles(registry));
        held.map_err(|reason| ChangeRefused::BadTypePolicy { name: set.name.clone(), reason })?;
    }
    Ok(())
}
