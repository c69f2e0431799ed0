//! Whose a CA is, and so whose its nodes are. Anybody can write any organisation into a
//! certificate, so its subject does not tell. A CA is an organisation's if the genesis has it, if
//! it issued the user's own certificate, or if a state proof shows that the ledger has it.

use std::collections::BTreeSet;

use minidlt_config::user::UserSettings;
use minidlt_protocol::{registry::Organisation, types::Name};
use openssl::x509::{X509, X509Ref};

/// That the CA with this key is that of this organisation.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Claim {
    pub organisation: Name,
    key: Vec<u8>,
}

impl Claim {
    pub fn new(organisation: &Name, ca: &X509Ref) -> Option<Self> {
        Some(Self {
            organisation: organisation.clone(),
            key: ca.public_key().ok()?.public_key_to_der().ok()?,
        })
    }
}

/// The claims that need no proof. `given` has the CAs of `--ca`.
pub fn evident(user: &UserSettings, given: &[X509]) -> BTreeSet<Claim> {
    let own = user.home();
    let cas = user
        .authority
        .of(own)
        .map(|(_, ca)| ca)
        .chain(user.authority.unassigned())
        .chain(given.iter().map(|ca| &**ca));
    let issuers =
        cas.filter(|ca| user.tls.chain().descends_from(ca)).filter_map(|ca| Claim::new(own, ca));
    user.genesis.organisations.iter().flat_map(claims_of).chain(issuers).collect()
}

pub fn claims_of(organisation: &Organisation) -> Vec<Claim> {
    let cas = [Some(&organisation.ca), organisation.former_ca.as_ref()].into_iter().flatten();
    cas.filter_map(|pem| Claim::new(&organisation.name, &*X509::from_pem(pem.as_bytes()).ok()?))
        .collect()
}
