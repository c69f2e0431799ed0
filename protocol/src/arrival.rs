//! The checks that a transaction passes when it arrives at a node. The Verifier, the API's previews
//! and the sandbox all call these stages, so a check that is added to one holds for all of them.
//!
//! | stage | refuses |
//! |---|---|
//! | [`precheck`] | what has expired or is from the future, most operations under retired rules, and what its author may not submit |
//! | [`verify`] | what is too costly to verify, a bad signature, and invalid content |
//! | [`check_effect`] | what no endorsement could make possible, and an unusable CA |
//!
//! The stages are separate because a node schedules them: after the first, it decides which thread
//! continues, and whose processor time that takes.
//!
//! Callers make the two checks that read the ledger. Before these stages, they refuse what is
//! committed already. After them, the gateway alone refuses a [`Transaction::conflict`]. It
//! admits a fully signed proposal despite a shortfall, and leaves that to execution.
//!
//! The check for retired rules, the cost check and [`check_effect`] are not rules of blocks. They
//! must not be applied to the transactions that a validator fetches for a proposed block, which get
//! [`precheck_in_block`], nor to stored proposals, which a refusal would end.

use crate::{
    registry::Registry,
    transaction::{Effect, Refusal, Transaction},
    types::{Identity, Timestamp},
    verified::Verified,
};

/// Checks the CA that a transaction gives to an organisation. Callers pass it in, because it needs
/// OpenSSL.
pub type CaCheck = fn(&Transaction, &Registry) -> Result<(), Refusal>;

/// Makes the cheap checks, which come before any signature is verified. `gateway` is the node to
/// which the author submitted the transaction, if that is known.
pub fn precheck(
    transaction: &Transaction,
    registry: &Registry,
    gateway: Option<&Identity>,
    now: Timestamp,
) -> Result<(), Refusal> {
    transaction.check_time(now)?;
    check_retired_rules(transaction, registry)?;
    transaction.authorise(registry, gateway)
}

/// Makes the checks of [`precheck`] that are rules of blocks. `created` is the time of the block.
pub fn precheck_in_block(
    transaction: &Transaction,
    registry: &Registry,
    created: Timestamp,
) -> Result<(), Refusal> {
    transaction.check_time(created)?;
    transaction.authorise(registry, None)
}

/// Under *retired* rules, which have known faults, refuses all that the network does not need to
/// stay safe and to adopt newer ones.
fn check_retired_rules(transaction: &Transaction, registry: &Registry) -> Result<(), Refusal> {
    if !registry.rules.is_retired() {
        return Ok(());
    }

    match transaction.effect {
        // Adoption waits for all validators, so it may first take a removal or a new admin. Any
        // entry of the registry, even a contract, can have a policy that blocks those.
        Effect::Change(_) | Effect::Contract(_) => Ok(()),
        Effect::Evidence(_) => Ok(()),
        // Otherwise a signer could not stop a waiting proposal from being committed after adoption.
        Effect::Withdraw(_) => Ok(()),
        Effect::Records { .. }
        | Effect::Revise { .. }
        | Effect::Custody(_)
        | Effect::Invoke(_)
        | Effect::Decide(_) => match registry.agreed_rules().map(|agreed| agreed.version).max() {
            Some(agreed) if !agreed.is_retired() => Err(Refusal::AdoptionWaits(agreed)),
            _ => Err(Refusal::RetiredRules(registry.rules)),
        },
    }
}

/// Verifies the signatures and the content of a transaction, unless that would cost too much.
///
/// No light transaction costs too much, so a node passes those to [`Transaction::verify_each`]
/// instead, which is faster.
pub fn verify(
    transaction: Transaction,
    registry: &Registry,
) -> Result<Verified<Transaction>, Refusal> {
    transaction.check_cost(registry)?;
    transaction.verify(registry)
}

/// Makes the checks of [`verify`] that apply to a transaction which nobody has signed yet.
pub fn verify_unsigned(transaction: &Transaction, registry: &Registry) -> Result<(), Refusal> {
    transaction.check_cost(registry)?;
    transaction.verify_effect(registry)
}

/// Checks that a transaction could take effect now, if it had all the endorsements that it needs.
pub fn check_effect(
    transaction: &Transaction,
    registry: &Registry,
    now: Timestamp,
    check_ca: CaCheck,
) -> Result<(), Refusal> {
    transaction.check_change(registry, now)?;
    transaction.check_decimals_on_arrival(registry)?;
    check_ca(transaction, registry)
}
