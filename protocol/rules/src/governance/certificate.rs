//! Reads X.509 certificates without OpenSSL, whose results depend on the machine.

use der::{
    Decode, Reader, SliceReader, TagMode, TagNumber,
    asn1::{AnyRef, BitStringRef, GeneralizedTime, IntRef, OctetStringRef, SequenceRef, UtcTime},
};
use minidlt_core::types::{RulesVersion, Timestamp};

use super::ca_key::CaKey;

/// The extensions `basicConstraints` (2.5.29.19) and `keyUsage` (2.5.29.15).
const BASIC_CONSTRAINTS: &[u8] = &[0x55, 0x1d, 19];
const KEY_USAGE: &[u8] = &[0x55, 0x1d, 15];
/// The attribute `commonName` (2.5.4.3).
const COMMON_NAME: &[u8] = &[0x55, 4, 3];
/// The bit of `keyUsage` for issuing certificates (RFC 5280, section 4.2.1.3).
const KEY_CERT_SIGN: usize = 5;

/// What the rules need of a certificate.
pub struct Certificate<'a> {
    pub issuer: &'a [u8],
    pub subject: &'a [u8],
    pub is_authority: bool,
    pub may_issue: bool,
    validity: &'a [u8],
    public_key: &'a [u8],
}

impl<'a> Certificate<'a> {
    /// Reads a `Certificate` (RFC 5280, section 4.1) in DER.
    pub fn read(der: &'a [u8]) -> der::Result<Self> {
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

    pub fn common_names(&self) -> der::Result<Vec<&'a [u8]>> {
        let mut sets = SliceReader::new(self.subject)?;
        let mut names = Vec::new();
        while !sets.is_finished() {
            let mut attribute = SliceReader::new(
                <&SequenceRef>::from_der(sets.decode::<AnyRef<'a>>()?.value())?.as_bytes(),
            )?;
            let kind: AnyRef<'a> = attribute.decode()?;
            let value: AnyRef<'a> = attribute.decode()?;
            names.extend((kind.value() == COMMON_NAME).then(|| value.value()));
        }
        Ok(names)
    }

    pub fn expires(&self) -> der::Result<Timestamp> {
        let mut dates = SliceReader::new(self.validity)?;
        let _: AnyRef<'_> = dates.decode()?;
        let end: AnyRef<'_> = dates.decode()?;
        let short = end.decode_as::<UtcTime>().map(|end| end.to_unix_duration());
        let end = short
            .or_else(|_| end.decode_as::<GeneralizedTime>().map(|end| end.to_unix_duration()))?;
        Ok(Timestamp::from_millis(end.as_secs().saturating_mul(1_000)))
    }

    /// Its key, if these rules can verify the signatures of that kind.
    pub fn key(&self, rules: RulesVersion) -> Option<CaKey> {
        CaKey::read(self.public_key, rules)
    }

    /// Whether its key has signed that certificate.
    pub fn has_signed(&self, other: &[u8], rules: RulesVersion) -> der::Result<bool> {
        let mut fields = SliceReader::new(<&SequenceRef>::from_der(other)?.as_bytes())?;
        let signed = fields.tlv_bytes()?;
        let algorithm: &SequenceRef = fields.decode()?;
        let signature: BitStringRef<'_> = fields.decode()?;
        Ok(self
            .key(rules)
            .and_then(|key| key.verify(algorithm, signed, signature.raw_bytes(), rules))
            .is_some())
    }

    /// Reads the fields of `TBSCertificate`, the part that is signed.
    fn read_signed(fields: &mut SliceReader<'a>) -> der::Result<Self> {
        let _version: Option<u8> = fields.context_specific(TagNumber(0), TagMode::Explicit)?;
        let _serial: IntRef<'_> = fields.decode()?;
        let _algorithm: &SequenceRef = fields.decode()?;
        let issuer: &SequenceRef = fields.decode()?;
        let validity: &SequenceRef = fields.decode()?;
        let subject: &SequenceRef = fields.decode()?;
        let public_key: &SequenceRef = fields.decode()?;
        let _issuer_id: Option<BitStringRef<'_>> =
            fields.context_specific(TagNumber(1), TagMode::Implicit)?;
        let _subject_id: Option<BitStringRef<'_>> =
            fields.context_specific(TagNumber(2), TagMode::Implicit)?;
        let extensions: Option<&SequenceRef> =
            fields.context_specific(TagNumber(3), TagMode::Explicit)?;
        let [issuer, subject, validity, public_key] =
            [issuer, subject, validity, public_key].map(SequenceRef::as_bytes);
        let mut certificate =
            Self { issuer, subject, is_authority: false, may_issue: true, validity, public_key };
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
            KEY_USAGE => {
                self.may_issue &=
                    BitStringRef::from_der(value.as_bytes())?.get(KEY_CERT_SIGN) == Some(true)
            }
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
