//! A member's certificate with the intermediate CAs that come with it.

use minidlt_protocol::{
    registry::{Revocations, Serial},
    types::Timestamp,
};
use openssl::{
    asn1::{Asn1Time, Asn1TimeRef},
    error::ErrorStack,
    ssl::SslRef,
    x509::{X509, X509Ref},
};

/// Limit: intermediate CAs between a member's certificate and its organisation's CA. Longer chains
/// are refused.
pub const MAX_INTERMEDIATES: usize = 3;
/// A new certificate is valid from a little earlier on, because the clocks of machines differ.
pub const BACKDATED_SECONDS: i64 = 3_600;

/// Nothing in it is verified.
#[derive(Clone, PartialEq, Eq)]
pub struct Chain {
    pub leaf: X509,
    pub intermediates: Vec<X509>,
}

impl Chain {
    /// The leaf comes first. Roots are left out: only the ledger says which are trusted.
    pub fn new<'a>(all: impl IntoIterator<Item = &'a X509Ref>) -> Option<Self> {
        let mut all = all.into_iter();
        let leaf = all.next()?.to_owned();
        let is_root = |one: &X509Ref| {
            one.issuer_name().try_cmp(one.subject_name()).is_ok_and(|order| order.is_eq())
        };
        let others = all.filter(|one| **one != *leaf && !is_root(one)).take(MAX_INTERMEDIATES);
        Some(Self { intermediates: others.map(X509Ref::to_owned).collect(), leaf })
    }

    pub fn from_pem(pem: &[u8]) -> Option<Self> {
        let all =
            X509::stack_from_pem(pem).or_else(|_| X509::from_pem(pem).map(|first| vec![first]));
        Self::new(all.ok()?.iter().map(|one| &**one))
    }

    /// What the other end of a connection has shown.
    pub fn of_peer(ssl: &SslRef) -> Option<Self> {
        Self::new(
            [&*ssl.peer_certificate()?]
                .into_iter()
                .chain(ssl.peer_cert_chain().into_iter().flatten()),
        )
    }

    pub fn iter(&self) -> impl Iterator<Item = &X509> {
        [&self.leaf].into_iter().chain(&self.intermediates)
    }

    pub fn to_pem(&self) -> Result<Vec<u8>, ErrorStack> {
        Ok(self.iter().map(|one| one.to_pem()).collect::<Result<Vec<_>, _>>()?.concat())
    }

    /// Whether signatures lead from this CA to the leaf. It does not check whether the issuers are
    /// CAs.
    pub fn descends_from(&self, ca: &X509Ref) -> bool {
        let signed = |by: &X509Ref, one: &X509Ref| {
            by.public_key().and_then(|key| one.verify(&key)).unwrap_or(false)
        };
        let path = std::iter::successors(Some(&self.leaf), |one| {
            self.intermediates.iter().find(|by| signed(by, one))
        });
        let found = path.take(1 + MAX_INTERMEDIATES).any(|one| signed(ca, one));
        // If errors stayed in OpenSSL's queue, the next connection on this thread would appear to
        // have failed.
        drop(ErrorStack::get());
        found
    }

    pub fn serial(&self) -> Option<Serial> {
        self.leaf.serial_number().to_bn().ok()?.to_hex_str().ok()?.parse().ok()
    }

    pub fn is_revoked(&self, revoked: &Revocations) -> bool {
        revoked.issued_before.is_some_and(|time| issued(&self.leaf) < time)
            || (!revoked.serials.is_empty()
                && self.serial().is_some_and(|serial| revoked.serials.contains(&serial)))
    }
}

impl From<&X509Ref> for Chain {
    fn from(leaf: &X509Ref) -> Self {
        Self { leaf: leaf.to_owned(), intermediates: Vec::new() }
    }
}

impl From<&X509> for Chain {
    fn from(leaf: &X509) -> Self {
        Self::from(&**leaf)
    }
}

impl From<X509> for Chain {
    fn from(leaf: X509) -> Self {
        Self::from(&leaf)
    }
}

impl From<&Self> for Chain {
    fn from(chain: &Self) -> Self {
        chain.clone()
    }
}

/// When a certificate was issued. Ours are backdated, so their serial numbers begin with that time,
/// in six bytes. Otherwise, one that replaces a revoked certificate would count as revoked, too.
/// For others, it is `notBefore`.
pub fn issued(certificate: &X509Ref) -> Timestamp {
    let start = seconds(certificate.not_before()).unwrap_or(0);
    let serial =
        certificate.serial_number().to_bn().map(|serial| serial.to_vec()).unwrap_or_default();
    let millis = serial.iter().take(6).fold(0, |millis, byte| millis << 8 | i64::from(*byte));
    let millis = if millis / 1_000 == start + BACKDATED_SECONDS { millis } else { start * 1_000 };
    Timestamp::from_millis(millis.try_into().unwrap_or(0))
}

/// Seconds since 1970.
pub fn seconds(time: &Asn1TimeRef) -> Result<i64, ErrorStack> {
    let since = Asn1Time::from_unix(0)?.diff(time)?;
    Ok(i64::from(since.days) * 86_400 + i64::from(since.secs))
}
