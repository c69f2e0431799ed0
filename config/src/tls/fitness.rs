//! Whether a new certificate can take the place of a member's old one. An unfit one must be refused
//! before anything is replaced, because the old certificate and its key are gone afterwards.

use std::net::IpAddr;

use minidlt_protocol::types::{Identity, Name};

use thiserror::Error;

use super::Tls;
use crate::authority::{Authority, Chain, Purpose, Refusal, unfit_for};

/// Why a new certificate is of no use.
#[derive(Debug, Error)]
pub enum Unfit {
    #[error(transparent)]
    Refused(#[from] Refusal),
    #[error(
        "it comes from the CA of {owner}, but {member} needs a certificate from the CA of {issuer}"
    )]
    OtherOrganisation { owner: Name, member: Identity, issuer: Name },
    #[error("it expired on {0}; the CA must issue one that is valid now")]
    Expired(String),
    #[error(
        "it cannot be used as a {purpose}: {reason}; the CA must issue one with extendedKeyUsage = \
         {uses}"
    )]
    Uses { purpose: Purpose, reason: String, uses: &'static str },
    #[error(
        "it does not name {0}, as the request does, so clients would refuse the node there; the CA \
         must copy the names, with minidlt renew by --hosts, with OpenSSL by -copy_extensions copy"
    )]
    Hosts(String),
    #[error(
        "its chain is incomplete: its issuer {0} is not a known CA of the organisation. Append all \
         intermediate CAs to it; if the CA is new, append its root, too"
    )]
    Incomplete(String),
}

/// Refuses a certificate from the CA of another organisation in the genesis. An unknown CA is no
/// error, because the ledger may have a newer one.
pub fn check_issuer(
    certificate: &Chain,
    genesis: &Authority,
    member: &Identity,
) -> Result<(), Unfit> {
    match genesis.issuer(certificate).filter(|_| !genesis.is_from_unassigned(certificate)) {
        Some(owner) if owner != genesis.host_of(&member.organisation) => {
            Err(Unfit::OtherOrganisation {
                owner: owner.clone(),
                member: member.clone(),
                issuer: genesis.host_of(&member.organisation).clone(),
            })
        }
        _ => Ok(()),
    }
}

/// Checks the dates and uses of a certificate that was issued elsewhere.
pub fn check_use(new: &Tls, purposes: &[Purpose]) -> Result<(), Unfit> {
    if new.validity().is_ok_and(|validity| validity.is_over()) {
        return Err(Unfit::Expired(new.end()));
    }
    let uses =
        if purposes.contains(&Purpose::Server) { "serverAuth, clientAuth" } else { "clientAuth" };
    let mut objections =
        purposes.iter().map(|purpose| (*purpose, unfit_for(&new.certificate, *purpose)));
    match objections.find_map(|(purpose, reason)| Some((purpose, reason?))) {
        Some((purpose, reason)) => Err(Unfit::Uses { purpose, reason, uses }),
        None => Ok(()),
    }
}

/// Checks that the new certificate has the hosts of the old one. It may lack a machine's names for
/// itself, which some CAs do not certify, if the node keeps another name.
pub fn check_hosts(before: Vec<String>, now: &[String]) -> Result<(), Unfit> {
    let is_kept = |host: &String| now.iter().any(|kept| kept.eq_ignore_ascii_case(host));
    let (kept, lost): (Vec<_>, Vec<_>) = before.into_iter().partition(is_kept);
    let may_be_lost =
        lost.iter().all(|host| is_local(host)) && !kept.iter().all(|host| is_local(host));
    if lost.is_empty() || may_be_lost { Ok(()) } else { Err(Unfit::Hosts(lost.join(", "))) }
}

fn is_local(host: &str) -> bool {
    host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}
