//! How tokens name curves and encode public keys.

use minidlt_protocol::crypto::{KeyKind, PublicKey};
use openssl::x509::X509;

/// The names of a curve in DER, the most common one first.
pub fn names(kind: KeyKind) -> &'static [&'static [u8]] {
    match kind {
        KeyKind::Secp256k1 => &[b"\x06\x05\x2b\x81\x04\x00\x0a"],
        // RFC 8410; PKCS#11 3.0, which YubiHSM requires; 1.3.6.1.4.1.11591.15.1, which Luna uses.
        KeyKind::Ed25519 => &[
            b"\x06\x03\x2b\x65\x70",
            b"\x13\x0cedwards25519",
            b"\x06\x09\x2b\x06\x01\x04\x01\xda\x47\x0f\x01",
        ],
        KeyKind::P256 => &[b"\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07"],
    }
}

/// Reads `CKA_EC_PARAMS` and `CKA_EC_POINT`.
pub fn read_point(curve: &[u8], point: &[u8]) -> Option<PublicKey> {
    // Whichever type of string has the name.
    let in_words = curve.ends_with(b"edwards25519").then_some(KeyKind::Ed25519);
    let kind =
        in_words.or_else(|| KeyKind::ALL.into_iter().find(|kind| names(*kind).contains(&curve)))?;
    key_at_end(kind, point)
}

pub fn read_certificate(der: &[u8]) -> Option<PublicKey> {
    let info = X509::from_der(der).ok()?.public_key().ok()?.public_key_to_der().ok()?;
    // A short `SubjectPublicKeyInfo`: the algorithm, which ends with the curve, and the point.
    let [0x30, _, 0x30, length, fields @ ..] = &info[..] else { return None };
    let (algorithm, point) = fields.split_at_checked(usize::from(*length))?;
    let kind = KeyKind::ALL.into_iter().find(|kind| algorithm.ends_with(names(*kind)[0]))?;
    key_at_end(kind, point)
}

/// The point may be wrapped in an octet string or a bit string.
fn key_at_end(kind: KeyKind, point: &[u8]) -> Option<PublicKey> {
    let bytes = match (kind, point.last_chunk::<64>()) {
        (KeyKind::Ed25519, _) => point.last_chunk::<32>()?.to_vec(),
        (_, Some(both)) => [&[2 + both[63] % 2], &both[..32]].concat(),
        (_, None) => point.last_chunk::<33>()?.to_vec(),
    };
    PublicKey::of_kind(kind, &bytes).ok()
}
