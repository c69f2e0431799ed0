//! Who may change and call a contract, and what a change does to its entry.
//!
//! | standing | deploy | update | approve | withdraw | disable | enable | invoke |
//! |---|---|---|---|---|---|---|---|
//! | none | active, or proposed | | | | | | |
//! | proposed | replaced | | active | removed | | | |
//! | active | | in force, or proposed | update in force | update removed | disabled, or stopped | | runs |
//! | disabled | | the same | the same | the same | stopped | active | |
//! | stopped | | the same | the same | the same | | active | |
//!
//! - **Deploy, update.** If the signers meet the contract's policy, the change is in force at once.
//!   Otherwise, it is only proposed. Only the organisation that proposed a contract can replace the
//!   proposal by deploying again. An update does not enable a contract.
//! - **Approve, disable, enable, invoke.** The signers must meet the policy that is in force. A
//!   rule of blocks checks this by the state before the block. It is checked again when the block
//!   is executed.
//! - **The network's members.** Whoever meets the network's policy `organisations` can disable
//!   every contract. It is then stopped, and can be enabled only with their consent. They can also
//!   withdraw proposals of others, so that a mere proposal does not occupy a name or use up a
//!   limit.
//! - **Concurrent changes.** The version in force has a revision, so the first of two changes wins.
//!   A proposal is named by its transaction, so nobody approves an unseen one.
//!
//! Active contracts that nobody can call any more, because members left, are [`unmeetable`].

use super::{
    invocation::Invocation,
    operation::{ContractChange, Deploy, PendingProposal, Update},
    refusal::ContractRefused,
};
use crate::registry::{
    Contract, ContractStatus, Explanation, Module, Policy, PolicyContext, ProposedUpdate, Registry,
    Role, policies::ORGANISATIONS,
};
use minidlt_core::{
    limits::contracts::{
        MAX_CONTRACTS, MAX_CONTRACTS_PER_ORGANISATION, MAX_MODULES_BYTES,
        MAX_MODULES_BYTES_PER_ORGANISATION, MAX_MODULES_WORK, MAX_MODULES_WORK_PER_ORGANISATION,
    },
    types::{Hash, Identity, Name},
};
use minidlt_wasm::MIGRATE;

/// The result of a change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChangeOutcome {
    /// The contract after the change. `None` if it was removed.
    pub contract: Option<Contract>,
    /// The module whose function `migrate` must succeed before the change counts.
    pub migrate: Option<Module>,
}

impl From<Contract> for ChangeOutcome {
    fn from(contract: Contract) -> Self {
        Self { contract: Some(contract), migrate: None }
    }
}

/// Whether these signers may make a change. The role and organisation of the author are checked
/// elsewhere.
pub fn permit(
    change: &ContractChange,
    signers: &[Identity],
    registry: &Registry,
) -> Result<(), ContractRefused> {
    let needs_consent = match change {
        ContractChange::Deploy(deploy) => deploy.in_force,
        ContractChange::Update(update) => update.in_force,
        ContractChange::Withdraw(pending) => !is_own(pending, signers, registry),
        ContractChange::Approve(_) | ContractChange::Disable(_) | ContractChange::Enable(_) => true,
    };
    if !needs_consent {
        return Ok(());
    }

    let (of, policy) =
        measure(change, registry).ok_or_else(|| ContractRefused::Unknown(change.name().clone()))?;
    check_policy(&policy, || of, signers, registry)
}

/// Returns a label for the policy that a change must meet, and which of its parts are met.
pub fn explain(
    change: &ContractChange,
    signers: &[Identity],
    registry: &Registry,
) -> Option<(String, Explanation)> {
    if let ContractChange::Withdraw(pending) = change
        && is_own(pending, signers, registry)
    {
        return None;
    }
    let (of, policy) = measure(change, registry)?;
    Some((of, policy.explain(&PolicyContext { registry, signers, contents: &[] })))
}

/// Returns the policy that a change must meet, with a label for messages.
fn measure(change: &ContractChange, registry: &Registry) -> Option<(String, Policy)> {
    let of = of_contract(change.name());
    let own = || registry.contracts.get(change.name());
    let members = || registry.policy(ORGANISATIONS);
    match change {
        ContractChange::Withdraw(_) => Some((OF_MEMBERS.into(), members()?)),
        ContractChange::Deploy(deploy) => Some((of, deploy.policy.clone())),
        ContractChange::Disable(_) => {
            let any = vec![own()?.policy.clone(), members()?];
            Some((format!("{of} or policy '{ORGANISATIONS}'"), Policy::Any { any }))
        }
        ContractChange::Enable(_) if own()?.standing == ContractStatus::Stopped => {
            let all = vec![own()?.policy.clone(), members()?];
            Some((format!("{of} and policy '{ORGANISATIONS}'"), Policy::All { all }))
        }
        ContractChange::Approve(_) | ContractChange::Update(_) | ContractChange::Enable(_) => {
            Some((of, own()?.policy.clone()))
        }
    }
}

fn of_contract(name: &Name) -> String {
    format!("contract '{name}'")
}

/// Names the policy that a call itself asks for.
const OF_CALL: &str = "this call";
/// Names the policy for a proposal of another organisation.
const OF_MEMBERS: &str = "the network's organisations";

/// The contract to call, if it is active and has this function.
pub fn callable<'a>(
    invoke: &Invocation,
    registry: &'a Registry,
) -> Result<&'a Contract, ContractRefused> {
    let name = || invoke.contract.clone();
    let contract =
        registry.contracts.get(&invoke.contract).ok_or_else(|| ContractRefused::Unknown(name()))?;
    if contract.standing != ContractStatus::Active {
        return Err(ContractRefused::Inactive { name: name(), standing: contract.standing });
    }
    if !contract.module.functions.contains(&invoke.function) {
        return Err(ContractRefused::Function { name: name(), function: invoke.function.clone() });
    }
    Ok(contract)
}

/// The contract to call, if these signers may call it. The first signer is the author.
pub fn permit_call<'a>(
    invoke: &Invocation,
    signers: &[Identity],
    registry: &'a Registry,
) -> Result<&'a Contract, ContractRefused> {
    let name = || invoke.contract.clone();
    let contract = callable(invoke, registry)?;
    if invoke.function.as_str() == MIGRATE {
        return Err(ContractRefused::Migration(name()));
    }

    let author = signers.get(..1).unwrap_or_default();
    let case = PolicyContext { registry, signers: author, contents: &[] };
    let missing = match &contract.invokers {
        Some(policy) => (!policy.is_met(&case)).then(|| policy.explain(&case).missing()),
        None => {
            let may =
                author.iter().any(|author| registry.has_role(author, Role::ContractInvoker.into()));
            (!may).then(|| format!("role {}", Role::ContractInvoker))
        }
    };
    if let Some((missing, author)) = missing.zip(author.first().cloned()) {
        return Err(ContractRefused::Invoker { name: name(), author, missing });
    }

    check_policy(&contract.policy, || of_contract(&invoke.contract), signers, registry)?;
    if let Some(needs) = &invoke.needs {
        check_policy(needs, || OF_CALL.into(), signers, registry)?;
    }
    Ok(contract)
}

/// Returns a label for each policy of a call, and which of its parts are met. The contract's policy
/// comes first, then any that the call itself asks for.
pub fn explain_call(
    invoke: &Invocation,
    signers: &[Identity],
    registry: &Registry,
) -> Vec<(String, Explanation)> {
    let case = PolicyContext { registry, signers, contents: &[] };
    let contract = registry.contracts.get(&invoke.contract);
    let contract =
        contract.map(|contract| (of_contract(&invoke.contract), contract.policy.explain(&case)));
    let own = invoke.needs.as_ref().map(|needs| (OF_CALL.to_owned(), needs.explain(&case)));
    contract.into_iter().chain(own).collect()
}

fn check_policy(
    policy: &Policy,
    of: impl FnOnce() -> String,
    signers: &[Identity],
    registry: &Registry,
) -> Result<(), ContractRefused> {
    let case = PolicyContext { registry, signers, contents: &[] };
    if policy.is_met(&case) {
        Ok(())
    } else {
        Err(ContractRefused::Policy { of: of(), missing: policy.explain(&case).missing() })
    }
}

/// Applies a change by these signers. `transaction` contains the change. `module` is its new
/// module, if there is one; it was accepted before.
pub fn apply(
    change: &ContractChange,
    module: Option<Module>,
    transaction: Hash,
    signers: &[Identity],
    registry: &Registry,
) -> Result<ChangeOutcome, ContractRefused> {
    permit(change, signers, registry)?;

    let applied = match change {
        ContractChange::Deploy(deploy) => {
            deployed(deploy, module, transaction, signers, registry)?.into()
        }
        ContractChange::Approve(pending) => approved(pending_in(registry, pending)?),
        ContractChange::Withdraw(pending) => withdrawn(pending_in(registry, pending)?),
        ContractChange::Update(update) => updated(update, module, transaction, signers, registry)?,
        ContractChange::Disable(disable) => disabled(&disable.name, signers, registry)?.into(),
        ContractChange::Enable(enable) => {
            let before = of_revision(&enable.name, enable.revision, registry)?;
            match before.standing {
                ContractStatus::Disabled | ContractStatus::Stopped => {
                    before.switched(ContractStatus::Active).into()
                }
                ContractStatus::Active => {
                    return Err(ContractRefused::Nothing(enable.name.clone()));
                }
                ContractStatus::Proposed => {
                    return Err(ContractRefused::NotApproved(enable.name.clone()));
                }
            }
        }
    };

    if let Some(contract) = &applied.contract {
        check(change.name(), contract, registry)?;
    }
    Ok(applied)
}

fn find<'a>(name: &Name, registry: &'a Registry) -> Result<&'a Contract, ContractRefused> {
    registry.contracts.get(name).ok_or_else(|| ContractRefused::Unknown(name.clone()))
}

fn of_revision<'a>(
    name: &Name,
    named: u64,
    registry: &'a Registry,
) -> Result<&'a Contract, ContractRefused> {
    let contract = find(name, registry)?;
    match contract.revision {
        revision if revision == named => Ok(contract),
        found => Err(ContractRefused::Stale { name: name.clone(), named, found }),
    }
}

/// Returns the contract that `pending` names, if that proposal is still open.
fn pending_in<'a>(
    registry: &'a Registry,
    pending: &PendingProposal,
) -> Result<&'a Contract, ContractRefused> {
    let PendingProposal { name, proposal } = pending;
    let contract = find(name, registry)?;
    if contract.proposal == Some(*proposal) {
        Ok(contract)
    } else {
        Err(ContractRefused::NotProposed { name: name.clone(), proposal: *proposal })
    }
}

fn author(signers: &[Identity]) -> Option<&Identity> {
    signers.first()
}

/// Returns the contract that a deployment creates: active if the signers meet its policy, and
/// otherwise proposed.
fn deployed(
    deploy: &Deploy,
    module: Option<Module>,
    transaction: Hash,
    signers: &[Identity],
    registry: &Registry,
) -> Result<Contract, ContractRefused> {
    let exists = || ContractRefused::Exists(deploy.name.clone());
    let (module, author) = module.zip(author(signers)).ok_or_else(exists)?;
    let anew = |before: &Contract| {
        before.standing == ContractStatus::Proposed
            && before.author.organisation == author.organisation
    };
    if registry.contracts.get(&deploy.name).is_some_and(|before| !anew(before)) {
        return Err(exists());
    }

    let met = deploy.policy.is_met(&PolicyContext { registry, signers, contents: &[] });
    Ok(Contract {
        version: deploy.version.clone(),
        module,
        standing: if met { ContractStatus::Active } else { ContractStatus::Proposed },
        policy: deploy.policy.clone(),
        invokers: deploy.invokers.clone(),
        author: author.clone(),
        revision: 0,
        proposal: (!met).then_some(transaction),
        proposed: None,
    })
}

/// Puts an update in force if the signers meet the current policy, and otherwise records it as a
/// proposal.
fn updated(
    update: &Update,
    module: Option<Module>,
    transaction: Hash,
    signers: &[Identity],
    registry: &Registry,
) -> Result<ChangeOutcome, ContractRefused> {
    let before = of_revision(&update.name, update.revision, registry)?;
    if before.standing == ContractStatus::Proposed {
        return Err(ContractRefused::NotApproved(update.name.clone()));
    }

    let author = author(signers).ok_or_else(|| ContractRefused::Unknown(update.name.clone()))?;
    let proposed = ProposedUpdate {
        version: update.version.clone(),
        module,
        policy: update.policy.clone(),
        invokers: update.invokers.clone(),
        migrate: update.migrate,
        author: author.clone(),
    };
    let after = before.updated(proposed.clone());

    if update.migrate && !after.module.functions.iter().any(|name| name.as_str() == MIGRATE) {
        return Err(ContractRefused::NoMigration(update.name.clone()));
    }
    if !update.migrate
        && after == (Contract { revision: after.revision, ..before.without_proposal() })
    {
        return Err(ContractRefused::Nothing(update.name.clone()));
    }

    if before.policy.is_met(&PolicyContext { registry, signers, contents: &[] }) {
        return Ok(in_force(after, update.migrate));
    }

    check_policies(&update.name, &after, registry)?;
    Ok(Contract { proposal: Some(transaction), proposed: Some(proposed.into()), ..before.clone() }
        .into())
}

/// The work to compile the module that a change approves. Nodes may have removed it from their
/// cache.
pub fn work_of_approval(change: &ContractChange, registry: &Registry) -> u64 {
    match change {
        ContractChange::Approve(pending) => {
            pending_in(registry, pending).map_or(0, |contract| contract.pending_module().work)
        }
        _ => 0,
    }
}

fn in_force(contract: Contract, migrate: bool) -> ChangeOutcome {
    ChangeOutcome { migrate: migrate.then(|| contract.module.clone()), contract: Some(contract) }
}

fn approved(before: &Contract) -> ChangeOutcome {
    match &before.proposed {
        None => before.without_proposal().switched(ContractStatus::Active).into(),
        Some(update) => in_force(before.updated(ProposedUpdate::clone(update)), update.migrate),
    }
}

fn withdrawn(before: &Contract) -> ChangeOutcome {
    ChangeOutcome {
        contract: (before.standing != ContractStatus::Proposed).then(|| before.without_proposal()),
        migrate: None,
    }
}

/// Whether the author may withdraw a proposal alone: the author's organisation made it, or the
/// organisation that made it has left. If the proposal is no longer open, the withdrawal is refused
/// anyway, and needs no consent.
fn is_own(pending: &PendingProposal, signers: &[Identity], registry: &Registry) -> bool {
    pending_in(registry, pending).map_or(true, |contract| {
        let by = &contract
            .proposed
            .as_ref()
            .map_or(&contract.author, |update| &update.author)
            .organisation;
        !registry.is_active(by) || author(signers).is_some_and(|author| author.organisation == *by)
    })
}

fn disabled(
    name: &Name,
    signers: &[Identity],
    registry: &Registry,
) -> Result<Contract, ContractRefused> {
    let before = find(name, registry)?;
    let case = PolicyContext { registry, signers, contents: &[] };
    let by_members = registry.policy(ORGANISATIONS).is_some_and(|policy| policy.is_met(&case));
    match (before.standing, by_members) {
        (ContractStatus::Proposed, _) => Err(ContractRefused::NotApproved(name.clone())),
        (ContractStatus::Active | ContractStatus::Disabled, true) => {
            Ok(before.switched(ContractStatus::Stopped))
        }
        (ContractStatus::Active, false) => Ok(before.switched(ContractStatus::Disabled)),
        (ContractStatus::Disabled, false) | (ContractStatus::Stopped, _) => {
            Err(ContractRefused::Nothing(name.clone()))
        }
    }
}

/// Returns disabled copies of the active contracts whose policy nobody can meet any more. Such
/// contracts do not prevent a change of members: otherwise, a member that a contract names could
/// never be removed.
pub fn unmeetable(registry: &Registry) -> Vec<(Name, Contract)> {
    let unmeetable = |contract: &Contract| {
        contract.standing == ContractStatus::Active
            && contract.policy.check_meetable(registry).is_err()
    };
    let found = registry.contracts.iter().filter(|(_, contract)| unmeetable(contract));
    found
        .map(|(name, contract)| (name.clone(), contract.switched(ContractStatus::Disabled)))
        .collect()
}

/// Checks what must hold after a change: the policies can be met, and the limits are kept.
fn check(name: &Name, contract: &Contract, registry: &Registry) -> Result<(), ContractRefused> {
    check_policies(name, contract, registry)?;

    let others =
        registry.contracts.iter().filter(|(other, _)| *other != name).map(|(_, other)| other);
    let after: Vec<&Contract> = others.chain([contract]).collect();
    // Members make room by stopping contracts. Only the first version of the rules counts stopped
    // contracts towards the network's limits.
    let counts = |one: &&&Contract| {
        !registry.rules.frees_limits_of_stopped_contracts()
            || one.standing != ContractStatus::Stopped
    };
    let all = || after.iter().filter(counts);
    let own = || after.iter().filter(|one| one.author.organisation == contract.author.organisation);
    // Only modules that nodes keep compiled count.
    let bytes = |one: &&Contract| one.kept_module().map_or(0, |module| module.bytes);
    let work = |one: &&Contract| one.kept_module().map_or(0, |module| module.work);

    let counted = [
        ("contracts", all().count() as u64, MAX_CONTRACTS as u64),
        (
            "contracts of this organisation",
            own().count() as u64,
            MAX_CONTRACTS_PER_ORGANISATION as u64,
        ),
        ("bytes of modules", all().map(bytes).sum(), MAX_MODULES_BYTES),
        (
            "bytes of modules of this organisation",
            own().map(bytes).sum(),
            MAX_MODULES_BYTES_PER_ORGANISATION,
        ),
        ("units of work to compile all modules", all().map(work).sum(), MAX_MODULES_WORK),
        (
            "units of work to compile the modules of this organisation",
            own().map(work).sum(),
            MAX_MODULES_WORK_PER_ORGANISATION,
        ),
    ];

    match counted.into_iter().find(|(_, count, limit)| count > limit) {
        Some((what, count, limit)) => Err(ContractRefused::TooMany { what, count, limit }),
        None => Ok(()),
    }
}

/// Checks the policies. If the contract is disabled, they need not be possible to meet.
fn check_policies(
    name: &Name,
    contract: &Contract,
    registry: &Registry,
) -> Result<(), ContractRefused> {
    let bad = |what| move |reason| ContractRefused::BadPolicy { name: name.clone(), what, reason };
    let policy = &contract.policy;
    policy.check(false).map_err(bad("policy"))?;
    if let Some(invokers) = &contract.invokers {
        invokers.check(false).map_err(bad("policy of invokers"))?;
    }

    match contract.standing {
        ContractStatus::Disabled | ContractStatus::Stopped => Ok(()),
        ContractStatus::Proposed | ContractStatus::Active => {
            policy.check_meetable(registry).map_err(bad("policy"))
        }
    }
}
