//! The certificates of CAs. Their keys are of Ed25519, whose signatures need no randomness.

use minidlt_protocol::merkle::leaf_hash;
use minidlt_sandbox::{Error, Result};
use openssl::{
    asn1::Asn1Time,
    error::ErrorStack,
    hash::MessageDigest,
    pkey::{Id, PKey},
    x509::{X509, X509Name, extension::BasicConstraints},
};

/// One with this common name, in PEM. It has the key of the CA with this label, and is signed by
/// it.
pub(super) fn certificate(authority: &str, common_name: &str) -> Result<String> {
    String::from_utf8(build(authority, common_name).map_err(Error::fault)?).map_err(Error::fault)
}

fn build(authority: &str, common_name: &str) -> std::result::Result<Vec<u8>, ErrorStack> {
    let key =
        PKey::private_key_from_raw_bytes(leaf_hash(authority.as_bytes()).as_bytes(), Id::ED25519)?;
    let name = |text| {
        let mut name = X509Name::builder()?;
        name.append_entry_by_text("CN", text).map(|()| name.build())
    };
    let mut certificate = X509::builder()?;
    certificate.set_version(2)?;
    certificate.set_issuer_name(&*name(authority)?)?;
    certificate.set_subject_name(&*name(common_name)?)?;
    certificate.set_not_before(&*Asn1Time::from_str_x509("20200101000000Z")?)?;
    certificate.set_not_after(&*Asn1Time::from_str_x509("21000101000000Z")?)?;
    certificate.set_pubkey(&key)?;
    certificate.append_extension(BasicConstraints::new().ca().build()?)?;
    certificate.sign(&key, MessageDigest::null())?;
    certificate.build().to_pem()
}
