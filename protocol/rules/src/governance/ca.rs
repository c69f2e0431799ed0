//! The rule for the certificate of an organisation's CA.
//!
//! The text holds one block in PEM, a `CERTIFICATE` (RFC 7468), and no private key. Text around the block does not
//! matter. The certificate names itself as its issuer, is marked as a CA, and may issue certificates.
//!
//! All nodes must judge a block alike. So nothing here depends on the machine, its libraries or its clock, and two
//! things are not checked:
//! - The signature. The certificate is trusted because members agreed on it, and its own signature adds nothing to that
//!   (RFC 5280, section 6.1). Also, which algorithms can be checked depends on the machine.
//! - The dates.
//!
//! Nodes check both with OpenSSL when a change arrives.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use der::{
    Decode, Reader, SliceReader, TagMode, TagNumber,
    asn1::{AnyRef, BitStringRef, IntRef, OctetStringRef, SequenceRef},
};
use thiserror::Error;

use crate::detail::coded;

/// Why an organisation cannot have this CA. In a block, this message is part of the result, which all nodes certify: do
/// not change it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum CaRefused {
    PrivateKey,
    None,
    More,
    Unreadable,
    NotSelfSigned,
    NotMarked,
    MayNotIssue,
}

coded! { CaRefused:
    PrivateKey => "private-key", "holds a private key, which is for nobody else to see";
    None => "no-certificate", "holds no certificate in PEM";
    More => "several-certificates", "holds more in PEM than one certificate";
    Unreadable => "unreadable", "cannot be read";
    NotSelfSigned => "not-self-signed", "is not self-signed";
    NotMarked => "not-a-ca", "is not marked as a certificate authority (basicConstraints CA:TRUE)";
    MayNotIssue => "may-not-issue", "may not issue certificates (keyUsage without keyCertSign)";
}

const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
const END: &str = "-----END CERTIFICATE-----";

/// The extensions `basicConstraints` (2.5.29.19) and `keyUsage` (2.5.29.15).
const BASIC_CONSTRAINTS: &[u8] = &[0x55, 0x1d, 19];
const KEY_USAGE: &[u8] = &[0x55, 0x1d, 15];
/// The bit of `keyUsage` for issuing certificates (RFC 5280, section 4.2.1.3).
const KEY_CERT_SIGN: usize = 5;

/// Checks the certificate of a CA. Takes time in proportion to the length of the text.
pub fn check(pem: &str) -> Result<(), CaRefused> {
    let der = only_block(pem)?;
    let ca = Certificate::read(&der).map_err(|_| CaRefused::Unreadable)?;
    if ca.issuer != ca.subject {
        return Err(CaRefused::NotSelfSigned);
    }
    if !ca.is_authority {
        return Err(CaRefused::NotMarked);
    }
    if ca.may_issue { Ok(()) } else { Err(CaRefused::MayNotIssue) }
}

fn only_block(pem: &str) -> Result<Vec<u8>, CaRefused> {
    if pem.contains("PRIVATE KEY-----") {
        return Err(CaRefused::PrivateKey);
    }
    if pem.matches("-----BEGIN ").count() > 1 {
        return Err(CaRefused::More);
    }
    let mut lines = pem.lines().map(str::trim_ascii_end);
    lines.find(|line| *line == BEGIN).ok_or(CaRefused::None)?;
    let mut content = String::new();
    for line in lines {
        if line == END {
            return STANDARD.decode(content).map_err(|_| CaRefused::Unreadable);
        }
        content.push_str(line);
    }
    Err(CaRefused::Unreadable)
}

/// What the rule needs of a certificate.
struct Certificate<'a> {
    issuer: &'a [u8],
    subject: &'a [u8],
    is_authority: bool,
    may_issue: bool,
}

impl<'a> Certificate<'a> {
    /// Reads a `Certificate` (RFC 5280, section 4.1) in DER.
    fn read(der: &'a [u8]) -> der::Result<Self> {
        let mut reader = SliceReader::new(der)?;
        let certificate = reader.sequence(|whole| {
            let certificate = whole.sequence(Self::read_signed)?;
            let _algorithm: &SequenceRef = whole.decode()?;
            let _signature: BitStringRef<'_> = whole.decode()?;
            der::Result::Ok(certificate)
        })?;
        reader.finish()?;
        Ok(certificate)
    }

    /// Reads the fields of `TBSCertificate`, the part that is signed.
    fn read_signed(fields: &mut SliceReader<'a>) -> der::Result<Self> {
        let _version: Option<u8> = fields.context_specific(TagNumber(0), TagMode::Explicit)?;
        let _serial: IntRef<'_> = fields.decode()?;
        let _algorithm: &SequenceRef = fields.decode()?;
        let issuer: &SequenceRef = fields.decode()?;
        let _validity: &SequenceRef = fields.decode()?;
        let subject: &SequenceRef = fields.decode()?;
        let _public_key: &SequenceRef = fields.decode()?;
        let _issuer_id: Option<BitStringRef<'_>> = fields.context_specific(TagNumber(1), TagMode::Implicit)?;
        let _subject_id: Option<BitStringRef<'_>> = fields.context_specific(TagNumber(2), TagMode::Implicit)?;
        let extensions: Option<&SequenceRef> = fields.context_specific(TagNumber(3), TagMode::Explicit)?;
        let (issuer, subject) = (issuer.as_bytes(), subject.as_bytes());
        let mut certificate = Self { issuer, subject, is_authority: false, may_issue: true };
        let mut extensions = SliceReader::new(extensions.map_or(&[], SequenceRef::as_bytes))?;
        while !extensions.is_finished() {
            extensions.sequence(|extension| certificate.read_extension(extension))?;
        }
        Ok(certificate)
    }

    fn read_extension(&mut self, fields: &mut SliceReader<'a>) -> der::Result<()> {
        let name: AnyRef<'_> = fields.decode()?;
        let _critical: Option<bool> = fields.decode()?;
        let value: &OctetStringRef = fields.decode()?;
        match name.value() {
            BASIC_CONSTRAINTS => self.is_authority |= is_authority(value.as_bytes())?,
            KEY_USAGE => self.may_issue &= BitStringRef::from_der(value.as_bytes())?.get(KEY_CERT_SIGN) == Some(true),
            _ => {}
        }
        Ok(())
    }
}

/// Reads `cA` of `basicConstraints` (RFC 5280, section 4.2.1.9). It is false if it is not there.
fn is_authority(constraints: &[u8]) -> der::Result<bool> {
    let mut reader = SliceReader::new(constraints)?;
    let is_authority = reader.sequence(|fields| {
        let is_authority: Option<bool> = fields.decode()?;
        let _path_length: Option<IntRef<'_>> = fields.decode()?;
        der::Result::Ok(is_authority == Some(true))
    })?;
    reader.finish()?;
    Ok(is_authority)
}
