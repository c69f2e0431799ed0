//! Certificates as CAs deliver them: in PEM, DER or PKCS #7, and sometimes a little before they are
//! valid.

use std::time::Duration;

use minidlt_parse::unicode::as_utf_8;
use minidlt_protocol::limits::CLOCK_WINDOW_MILLIS;
use openssl::{
    asn1::Asn1Time,
    pkcs7::Pkcs7,
    x509::{X509, X509Ref},
};

use super::chain::{Chain, seconds};

/// Limit: certificates that are read from what a CA delivers. Further ones are ignored.
const MAX_DELIVERED_CERTIFICATES: usize = 64;
/// OpenSSL reads a coarse clock.
const CLOCK_TICK: Duration = Duration::from_millis(100);

/// The certificates in a file as PEM, each followed by its issuer. Empty if there is none.
pub fn to_pem(file: &[u8]) -> Vec<u8> {
    let mut certificates = certificates_in(file).unwrap_or_default();
    certificates.truncate(MAX_DELIVERED_CERTIFICATES);
    in_chain_order(certificates)
        .iter()
        .flat_map(|certificate| certificate.to_pem().unwrap_or_default())
        .collect()
}

/// The certificates in PEM files that were appended to each other. Vault ends its own without a
/// line break.
pub fn read_pem(file: &[u8]) -> Vec<X509> {
    let text = String::from_utf8_lossy(file).replace("----------BEGIN ", "-----\n-----BEGIN ");
    X509::stack_from_pem(text.as_bytes()).unwrap_or_default()
}

/// How long to wait for a certificate from a CA whose clock is ahead. Zero if it is further ahead
/// than clocks may be.
pub fn time_until_valid(pem: &[u8]) -> Duration {
    let ahead = || {
        let start = seconds(Chain::from_pem(pem)?.leaf.not_before()).ok()?;
        let now = seconds(&*Asn1Time::days_from_now(0).ok()?).ok()?;
        u64::try_from(start - now).ok()
    };
    let tolerated = ahead().filter(|ahead| (1..=CLOCK_WINDOW_MILLIS / 1_000).contains(ahead));
    tolerated.map_or(Duration::ZERO, |ahead| Duration::from_secs(ahead) + CLOCK_TICK)
}

fn certificates_in(file: &[u8]) -> Option<Vec<X509>> {
    let text = as_utf_8(file);
    if let Ok(bundle) = Pkcs7::from_der(file).or_else(|_| Pkcs7::from_pem(&text)) {
        return Some(bundle.signed()?.certificates()?.iter().map(X509Ref::to_owned).collect());
    }
    let all = Some(read_pem(&text)).filter(|all| !all.is_empty());
    all.or_else(|| Some(vec![X509::from_der(file).or_else(|_| X509::from_pem(&text)).ok()?]))
}

/// PKCS #7 has no order. A bundle may also have a CA twice, after it was reissued: the one that
/// lasts longer is kept.
fn in_chain_order(mut rest: Vec<X509>) -> Vec<X509> {
    let has_issued =
        |issuer: &X509, certificate: &X509| Chain::from(certificate).descends_from(issuer);
    let is_leaf = |leaf: &X509| !rest.iter().any(|other| has_issued(leaf, other));
    let mut next = rest.iter().position(is_leaf).map(|at| rest.remove(at));
    let mut chain = Vec::new();
    while let Some(certificate) = next {
        let issuers = rest.extract_if(.., |issuer| has_issued(issuer, &certificate));
        next = issuers.max_by_key(|issuer| seconds(issuer.not_after()).ok());
        chain.push(certificate);
    }
    chain.extend(rest);
    chain
}
