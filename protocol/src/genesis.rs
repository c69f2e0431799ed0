//! Checks of a genesis, before a node or a client trusts it, and what a recovery genesis does to a
//! chain.

mod recovery;
mod restart;
mod succession;

use minidlt_rules::registry::Registry;

pub use self::{
    recovery::{ChainEnd, carry_on, make_recovery_genesis, succeed},
    restart::{ChainSnapshot, make_restart_genesis},
};
pub use minidlt_proofs::genesis::{
    Consent, Genesis, GenesisError, Lineage, MAX_TIMEOUT_MILLIS, Origin, PREDECESSOR_KEY,
    Predecessor, Recovery, RecoveryGenesisError, Roots, Timeouts, TypeDefinition,
};

/// Makes all checks that need no other file. Certificates are checked by the crate
/// `minidlt_config`.
pub fn check(genesis: &Genesis) -> Result<(), GenesisError> {
    let consent = |(predecessor, registry)| recovery::check_endorsements(predecessor, &registry);
    check_all_but_consent(genesis)?.map_or(Ok(()), consent).map_err(Box::new)?;
    Ok(())
}

/// As [`check`], but some signatures of a recovery genesis may still be missing. Those present must
/// be valid.
pub fn check_unsigned(genesis: &Genesis) -> Result<(), GenesisError> {
    check_all_but_consent(genesis).map(drop)
}

/// For a recovery genesis, returns what is needed to check who must sign it.
fn check_all_but_consent(
    genesis: &Genesis,
) -> Result<Option<(&Predecessor, Registry)>, GenesisError> {
    genesis.check_members()?;
    let recovered = match &genesis.predecessor {
        None => None,
        Some(predecessor) => Some((
            &**predecessor,
            recovery::check_predecessor(genesis, predecessor).map_err(Box::new)?,
        )),
    };
    genesis.check_together()?;
    Ok(recovered)
}
