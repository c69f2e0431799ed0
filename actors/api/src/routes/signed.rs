//! Signed transactions in JSON, as callers send them.

use base64::{
    Engine, alphabet,
    engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
};
use minidlt_protocol::{
    crypto::{KeyKind, Signature},
    draft::Draft,
    limits::MAX_ENDORSEMENTS,
    registry::Registry,
    transaction::{Body, Endorsement, SignedTransaction, TransactionBytes, open},
    types::{Hash, Identity},
};
use minidlt_wire::GivenEndorsement;

use crate::server::{parameters, problem::Problem};

/// Parses a signed transaction from JSON. The registry tells the kinds of the signers' keys.
pub fn from_json(bytes: &[u8], registry: &Registry) -> Result<TransactionBytes, Problem> {
    from_wire(parameters::json(bytes)?, registry, true)
}

/// Unless it `is_signed`, a placeholder stands for the author's signature.
pub fn from_wire(
    given: minidlt_wire::SignedTransaction,
    registry: &Registry,
    is_signed: bool,
) -> Result<TransactionBytes, Problem> {
    let minidlt_wire::SignedTransaction { body, signature, endorsements } = given;
    if endorsements.len() > MAX_ENDORSEMENTS {
        return Err(Problem::bad_request(format!(
            "endorsements: at most {MAX_ENDORSEMENTS} are accepted"
        )));
    }
    let body = base64("body", &body)?;
    // What is no body is refused later, with the reason.
    let author = Body::decode(&body).ok().map(|body| body.author);
    let kind = |signer: Option<&Identity>| {
        signer.and_then(|signer| registry.key_of(signer)).map(|key| key.kind())
    };
    let signature = if is_signed {
        signature_of("signature", &signature, kind(author.as_ref()))?
    } else {
        Signature::from_bytes([0; 64])
    };
    let mut signed = SignedTransaction::new(body, signature);
    for GivenEndorsement { endorser, signature } in endorsements {
        let signature = signature_of("endorsements.signature", &signature, kind(Some(&endorser)))?;
        signed.endorsements.push(Endorsement { endorser, signature });
    }
    Ok((&signed).into())
}

/// Lowers the S of signatures that came in CBOR, as [`from_json`] does. What is no transaction is
/// refused later.
pub fn lowered(bytes: TransactionBytes, registry: &Registry) -> TransactionBytes {
    let Ok((signed, body)) = open(bytes.as_slice()) else { return bytes };
    let mut draft = Draft { signed, body, id: Hash::ZERO, content: None, batch: vec![] };
    draft.normalise(|signer| registry.key_of(signer).map(|key| key.kind()));
    (&draft.signed).into()
}

pub fn signature_of(member: &str, text: &str, kind: Option<KeyKind>) -> Result<Signature, Problem> {
    let bytes = base64(member, text)?;
    let kind = kind.unwrap_or_default();
    Signature::normalise(kind, &bytes).map_err(|_| {
        let forms = if kind == KeyKind::Ed25519 { "64 bytes" } else { "64 bytes (R, S) or DER" };
        Problem::bad_request(format!(
            "{member}: it is not a signature of {kind}, which has {forms}"
        ))
    })
}

/// Decodes standard base64, with or without padding. Ignores white space, since the program
/// `base64` breaks lines.
fn base64(member: &str, text: &str) -> Result<Vec<u8>, Problem> {
    const LENIENT: GeneralPurpose = GeneralPurpose::new(
        &alphabet::STANDARD,
        GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
    );
    let digits: Vec<u8> = text.bytes().filter(|byte| !byte.is_ascii_whitespace()).collect();
    LENIENT
        .decode(digits)
        .map_err(|error| Problem::bad_request(format!("{member} is not base64: {error}")))
}
