//! A single certificate authority.

use minidlt_protocol::types::Name;
use openssl::{
    asn1::Asn1Time,
    error::ErrorStack,
    stack::Stack,
    x509::{
        X509, X509PurposeId, X509Ref, X509StoreContext,
        store::{X509Store, X509StoreBuilder},
        verify::X509VerifyFlags,
    },
};
use thiserror::Error;

use super::{Chain, Purpose, Which};

/// OpenSSL's `X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY`.
const NO_ISSUER: i32 = 20;
const INCOMPLETE: &str = " (it is from another CA, or its chain is incomplete: intermediate CAs \
                          must follow it in its file)";

/// Why a CA cannot be used.
#[derive(Debug, Error)]
pub enum CaFault {
    #[error("holds no certificate in PEM")]
    None,
    #[error(
        "holds {0} certificates in PEM, exactly one is needed: the root, or the intermediate CA \
         that alone is to be trusted"
    )]
    Count(usize),
    #[error("holds a private key, which must not be shared")]
    PrivateKey,
    #[error("is not self-signed")]
    NotSelfSigned,
    #[error("is not marked as a certificate authority (basicConstraints CA:TRUE)")]
    NotMarked,
    #[error("may not issue certificates (keyUsage without keyCertSign)")]
    MayNotIssue,
    #[error("expired on {0}")]
    Expired(String),
    #[error(
        "is not the previous CA, the only one currently trusted for its members: restore that one \
         first"
    )]
    NotFormer,
    #[error("is already its current CA; to stop trusting the former one, omit the CA")]
    Present,
    #[error("has the key of {0}'s {1}")]
    KeyOf(Name, Which),
    #[error("has the same subject as {0}'s {1}, so TLS could not tell their certificates apart")]
    SubjectOf(Name, Which),
    #[error("cannot be used: {0}")]
    Openssl(#[from] ErrorStack),
}

/// A CA. Each store contains only this CA, so that no other one can be part of a chain.
pub struct Ca {
    pub certificate: X509,
    server: X509Store,
    client: X509Store,
}

impl Ca {
    /// Reads a CA from PEM. It must be exactly one certificate, and marked as a CA.
    pub fn read(pem: &str) -> Result<Self, CaFault> {
        let certificate = only_certificate(pem.as_bytes())?;
        let signed =
            certificate.public_key().is_ok_and(|key| certificate.verify(&key).unwrap_or(false));
        let named = certificate.issuer_name().to_der()? == certificate.subject_name().to_der()?;
        drop(ErrorStack::get());
        if named && !signed {
            return Err(CaFault::NotSelfSigned);
        }
        if !marked_as_ca(&certificate.to_der()?) {
            return Err(CaFault::NotMarked);
        }
        let server = Purpose::Server;
        let client = Purpose::Client;
        let dated = X509VerifyFlags::empty();
        let server = store_for(&certificate, server, dated)?;
        let client = store_for(&certificate, client, dated)?;
        Ok(Self { certificate, server, client })
    }

    /// Makes further checks of a new CA: it may issue certificates, and has not expired. Existing
    /// ones on a ledger may fail.
    pub fn check_use(&self) -> Result<(), CaFault> {
        if !may_issue(&self.certificate.to_der()?) {
            return Err(CaFault::MayNotIssue);
        }
        let until = self.certificate.not_after();
        let now = Asn1Time::days_from_now(0)?;
        if *until < *now { Err(CaFault::Expired(until.to_string())) } else { Ok(()) }
    }

    pub fn subject(&self) -> Result<Vec<u8>, CaFault> {
        Ok(self.certificate.subject_name().to_der()?)
    }

    pub fn key(&self) -> Result<Vec<u8>, CaFault> {
        Ok(self.certificate.public_key()?.public_key_to_der()?)
    }

    pub fn signed(&self, certificate: &Chain) -> bool {
        certificate.descends_from(&self.certificate)
    }

    /// The reason why a certificate is not accepted, if there is one.
    pub fn objection(&self, certificate: &Chain, purpose: Purpose) -> Option<String> {
        let store = match purpose {
            Purpose::Server => &self.server,
            Purpose::Client => &self.client,
        };
        objection(store, certificate).unwrap_or_else(|error| Some(error.to_string()))
    }

    pub fn undated_objection(&self, certificate: &Chain, purpose: Purpose) -> Option<String> {
        let store = store_for(&self.certificate, purpose, X509VerifyFlags::NO_CHECK_TIME);
        store
            .and_then(|store| objection(&store, certificate))
            .unwrap_or_else(|error| Some(error.to_string()))
    }
}

/// The reason why a certificate would not be accepted even if it were trusted.
pub fn own_objection(certificate: &X509Ref, purpose: Purpose) -> Option<String> {
    let itself = store_for(certificate, purpose, X509VerifyFlags::NO_CHECK_TIME);
    itself
        .and_then(|store| objection(&store, &certificate.into()))
        .unwrap_or_else(|error| Some(error.to_string()))
}

/// The only certificate in a PEM file. Anything else in the file, such as a private key, is left
/// out.
pub fn sole_certificate(pem: &[u8]) -> Result<String, CaFault> {
    Ok(String::from_utf8_lossy(&only_certificate(pem)?.to_pem()?).into_owned())
}

fn only_certificate(pem: &[u8]) -> Result<X509, CaFault> {
    let mut certificates = X509::stack_from_pem(pem).unwrap_or_default();
    match (certificates.pop(), certificates.len()) {
        (None, _) => Err(CaFault::None),
        (Some(certificate), 0) => Ok(certificate),
        (Some(_), more) => Err(CaFault::Count(1 + more)),
    }
}

fn objection(store: &X509Store, chain: &Chain) -> Result<Option<String>, ErrorStack> {
    let mut between = Stack::<X509>::new()?;
    let mut context = X509StoreContext::new()?;
    chain.intermediates.iter().try_for_each(|one| between.push(one.clone()))?;
    context.init(store, &chain.leaf, &between, |context| {
        let verified = context.verify_cert()?;
        let hint = if context.error().as_raw() == NO_ISSUER { INCOMPLETE } else { "" };
        Ok((!verified).then(|| format!("{}{hint}", context.error().error_string())))
    })
}

pub fn store<'a>(
    cas: impl IntoIterator<Item = &'a X509Ref>,
) -> Result<X509StoreBuilder, ErrorStack> {
    let mut store = X509StoreBuilder::new()?;
    cas.into_iter().try_for_each(|ca| store.add_cert(ca.to_owned()))?;
    // A trusted CA need not be a root.
    store.set_flags(X509VerifyFlags::PARTIAL_CHAIN)?;
    Ok(store)
}

fn store_for(
    ca: &X509Ref,
    purpose: Purpose,
    flags: X509VerifyFlags,
) -> Result<X509Store, ErrorStack> {
    let mut store = store([ca])?;
    store.set_purpose(match purpose {
        Purpose::Server => X509PurposeId::SSL_SERVER,
        Purpose::Client => X509PurposeId::SSL_CLIENT,
    })?;
    store.set_flags(flags)?;
    Ok(store.build())
}

/// Whether the certificate has `basicConstraints` with `cA` true (RFC 5280, 4.2.1.9). The value is
/// a sequence that begins with this boolean.
fn marked_as_ca(der: &[u8]) -> bool {
    let is_marked =
        |value: &[u8]| matches!(value, [0x30, _, constraint @ ..] if constraint.starts_with(&TRUE));
    extensions(der, 0x13).any(is_marked)
}

/// Whether the certificate has no `keyUsage`, or one with `keyCertSign` (RFC 5280, 4.2.1.3). The
/// value is a bit string, and `keyCertSign` is its sixth bit.
fn may_issue(der: &[u8]) -> bool {
    extensions(der, 0x0f)
        .all(|value| matches!(value, [0x03, _, _, bits, ..] if bits & 0b0000_0100 != 0))
}

const TRUE: [u8; 3] = [0x01, 0x01, 0xff];

/// The values of a certificate's extension with this number in the arc `id-ce`. The crate `openssl`
/// does not offer them. In DER, an extension is its object identifier, an optional "critical", and
/// an octet string.
fn extensions(der: &[u8], number: u8) -> impl Iterator<Item = &[u8]> {
    let identifier = [0x06, 0x03, 0x55, 0x1d, number];
    let found =
        der.windows(identifier.len()).enumerate().filter(move |(_, window)| *window == identifier);
    found.filter_map(move |(at, _)| {
        let rest = &der[at + identifier.len()..];
        match rest.strip_prefix(&TRUE).unwrap_or(rest) {
            [0x04, _, value @ ..] => Some(value),
            _ => None,
        }
    })
}
