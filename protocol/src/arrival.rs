//! The checks that a transaction passes when it arrives at a node. The Verifier, the API's previews
//! and the sandbox all call these stages, so a check that is added to one holds for all of them.
//!
//! | stage | refuses |
//! |---|---|
//! | [`precheck`] | what has expired or is from the future, and what its author may not submit |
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
//! The cost check and [`check_effect`] are not rules of blocks. They must not be applied to the
//! transactions that a validator fetches for a proposed block.

use crate::{
    registry::Registry,
    transaction::{Refusal, Transaction},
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
    transaction.authorise(registry, gateway)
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
    check_ca(transaction, registry)
}
