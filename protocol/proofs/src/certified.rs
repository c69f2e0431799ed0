//! Headers with the certificates of their blocks: what every proof rests on.

use minidlt_core::{
    types::{Hash, Height},
    vote::{Certificate, CertificateError, ValidatorSet},
};
use minidlt_rules::block::Header;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

/// A header with the certificate of its block.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CertifiedHeader {
    pub hash: Hash,
    pub header: Header,
    pub certificate: Certificate,
}

/// Why the version, the network, a header or a certificate of a proof is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum HeaderError {
    #[error("{what}: {found}, expected {expected}")]
    Mismatch { what: &'static str, found: String, expected: String },
    #[error("it rests on block {height} of a network whose successor goes on from block {last}")]
    NotCarried { height: Height, last: Height },
    #[error("{which}.{what}: {found}, expected {expected}")]
    Header { which: &'static str, what: &'static str, found: String, expected: String },
    #[error("{which}.certificate: {reason}")]
    Certificate { which: &'static str, reason: CertificateError },
}

pub(crate) const NETWORK: &str = "network";
pub(crate) const LAST_HASH: &str = "the last block's hash";

impl HeaderError {
    /// `None` unless the proof may hold with another genesis file.
    pub fn code(&self) -> Option<&'static str> {
        match self {
            Self::Mismatch { what: NETWORK, .. } => Some("wrong-network"),
            Self::Mismatch { what: LAST_HASH, .. } | Self::NotCarried { .. } => {
                Some("former-chain")
            }
            _ => None,
        }
    }
}

pub(crate) fn same<T: PartialEq + std::fmt::Display>(
    what: &'static str,
    found: &T,
    expected: &T,
) -> Result<(), HeaderError> {
    if found == expected {
        return Ok(());
    }
    Err(HeaderError::Mismatch { what, found: found.to_string(), expected: expected.to_string() })
}

impl CertifiedHeader {
    /// Makes a certified header. Keeps only as many signatures as decide.
    pub fn new(
        network: &Hash,
        header: Header,
        mut certificate: Certificate,
        validators: &ValidatorSet,
    ) -> Self {
        certificate.signatures.truncate(validators.quorum());
        Self { hash: header.hash(network), header, certificate }
    }

    /// Checks that the certificate is for this header and has exactly a quorum of signatures.
    /// `which` names the header in errors.
    pub fn verify(
        &self,
        which: &'static str,
        network: &Hash,
        validators: &ValidatorSet,
    ) -> Result<(), HeaderError> {
        let hash = self.header.hash(network);
        let certificate = &self.certificate;
        let compare = |what, found: String, expected: String| {
            if found == expected {
                Ok(())
            } else {
                Err(HeaderError::Header { which, what, found, expected })
            }
        };
        compare("hash", self.hash.to_string(), hash.to_string())?;
        compare("certificate.block", certificate.block.to_string(), hash.to_string())?;
        compare(
            "certificate.height",
            certificate.height.to_string(),
            self.header.height.to_string(),
        )?;
        let count = certificate.signatures.len();
        let quorum = validators.quorum();
        compare("certificate.signatures (how many)", count.to_string(), quorum.to_string())?;
        certificate
            .verify(network, validators)
            .map_err(|reason| HeaderError::Certificate { which, reason })
    }
}
