//! Whether a caller is an active member, however it has authenticated.

use std::collections::BTreeSet;

use minidlt_protocol::{
    registry::{MemberStatus, Registry, Role},
    types::{Identity, Name},
};
use minidlt_services::tls::TlsRefusal;
use thiserror::Error;

/// Why a caller is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum CallerRefusal {
    #[error(transparent)]
    Certificate(#[from] TlsRefusal),
    #[error(
        "{0} is suspended on this ledger; an admin of {organisation} can resume it",
        organisation = .0.organisation
    )]
    Suspended(Identity),
    #[error("{0} is revoked on this ledger, for ever")]
    Revoked(Identity),
}

impl CallerRefusal {
    /// Whether the caller would be trusted with a new certificate from its organisation's CA.
    pub fn is_of_ca(&self) -> bool {
        matches!(
            self,
            Self::Certificate(
                TlsRefusal::OtherAuthority { .. }
                    | TlsRefusal::UnknownOrganisation(_)
                    | TlsRefusal::Revoked(_)
            )
        )
    }
}

/// The roles of a member who may use a node of `host`.
pub fn roles(
    identity: &Identity,
    host: &Name,
    registry: &Registry,
) -> Result<BTreeSet<Role>, CallerRefusal> {
    if let Some(user) = registry.reader_at(identity, host) {
        return Ok(user.roles.clone());
    }
    let user = registry.users.get(identity);
    let standing =
        user.map(|user| user.standing).or_else(|| Some(registry.nodes.get(identity)?.standing));
    match standing {
        Some(MemberStatus::Active) => Ok(BTreeSet::new()),
        Some(MemberStatus::Suspended) => Err(CallerRefusal::Suspended(identity.clone())),
        Some(MemberStatus::Revoked) => Err(CallerRefusal::Revoked(identity.clone())),
        None => Err(TlsRefusal::NotAMember(identity.clone()).into()),
    }
}
