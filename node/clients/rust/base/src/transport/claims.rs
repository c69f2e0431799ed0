//! Whose a CA is, and so whose its nodes are. Anybody can write any organisation into a certificate, so its subject does not
//! tell. A CA is an organisation's if the genesis has it, if it issued the user's own certificate, or if a state proof shows
//! that the ledger has it.

use std::collections::BTreeSet;

use minidlt_config::user::UserSettings;
use minidlt_protocol::{registry::Organisation, types::Name};
use openssl::{
    error::ErrorStack,
    x509::{X509, X509Ref},
};

/// That the CA with this key is that of this organisation.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Claim {
    pub organisation: Name,
    key: Vec<u8>,
}

impl Claim {
    pub fn new(organisation: &Name, ca: &X509Ref) -> Option<Self> {
        Some(Self { organisation: organisation.clone(), key: ca.public_key().ok()?.public_key_to_der().ok()? })
    }
}

/// Whether this very CA signed a certificate.
pub fn is_signed(certificate: &X509Ref, ca: &X509Ref) -> bool {
    let is_signed = ca.public_key().and_then(|key| certificate.verify(&key)).unwrap_or(false);
    // If errors stayed in OpenSSL's queue, the next connection on this thread would appear to have failed.
    drop(ErrorStack::get());
    is_signed
}

/// The claims that need no proof. `given` has the CAs of `--ca`.
pub fn evident(user: &UserSettings, given: &[X509]) -> BTreeSet<Claim> {
    let own = user.home();
    let cas = user.authority.of(own).map(|(_, ca)| ca).chain(given.iter().map(|ca| &**ca));
    let issuers = cas.filter(|ca| is_signed(&user.tls.certificate, ca)).filter_map(|ca| Claim::new(own, ca));
    user.genesis.organisations.iter().flat_map(claims_of).chain(issuers).collect()
}

pub fn claims_of(organisation: &Organisation) -> Vec<Claim> {
    let cas = [Some(&organisation.ca), organisation.former_ca.as_ref()].into_iter().flatten();
    cas.filter_map(|pem| Claim::new(&organisation.name, &*X509::from_pem(pem.as_bytes()).ok()?)).collect()
}
