//! Verifies what a passkey has signed (WebAuthn, section 7.2).
//!
//! No library does it: most of one is attestation, which is not asked for, and the browser hands
//! over the key as OpenSSL reads it. Counters are ignored, since passkeys that are synced between
//! devices have none.

use minidlt_wire::Assertion;
use openssl::{
    hash::MessageDigest,
    pkey::{Id, PKey, Public},
    sha::sha256,
    sign::Verifier,
};
use serde::Deserialize;

use super::decode;

/// The flags "user present" and "user verified".
const VERIFIED: u8 = 0b101;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ClientData {
    #[serde(rename = "type")]
    kind: String,
    challenge: String,
    origin: String,
    #[serde(default)]
    cross_origin: bool,
}

/// `None` if no passkey has such a key.
pub fn public_key(text: &str) -> Option<PKey<Public>> {
    let key = PKey::public_key_from_der(&decode(text)?).ok()?;
    matches!((key.id(), key.bits()), (Id::EC, 256) | (Id::RSA, 2_048..=4_096) | (Id::ED25519, _))
        .then_some(key)
}

/// Returns the challenge that the passkey has answered on a page of `origin`.
pub fn verify(assertion: &Assertion, key: &str, origin: &str) -> Option<String> {
    let key = public_key(key)?;
    let signature = decode(&assertion.signature)?;
    let client = decode(&assertion.client_data)?;
    let authenticator = decode(&assertion.authenticator_data)?;
    let verifier = match key.id() {
        Id::ED25519 => Verifier::new_without_digest(&key),
        _ => Verifier::new(MessageDigest::sha256(), &key),
    };
    let signed = [&authenticator[..], &sha256(&client)].concat();
    verifier.ok()?.verify_oneshot(&signature, &signed).ok().filter(|holds| *holds)?;

    let client: ClientData = serde_json::from_slice(&client).ok()?;
    let host = origin.split_once("://")?.1.split(':').next()?;
    let (party, rest) = authenticator.split_first_chunk::<32>()?;
    let is_of_page =
        client.kind == "webauthn.get" && client.origin == origin && !client.cross_origin;
    (is_of_page && *party == sha256(host.as_bytes()) && rest.first()? & VERIFIED == VERIFIED)
        .then_some(client.challenge)
}

#[cfg(test)]
mod tests {
    use openssl::sign::Signer;
    use serde_json::json;

    use super::{super::encode, *};

    const ORIGIN: &str = "https://ledger.example:8443";

    #[test]
    fn assertion_counts_only_for_this_page_and_a_verified_user() {
        let [key, other] = [(); 2].map(|()| PKey::generate_ed25519().unwrap());
        let verified =
            |signer: &PKey<_>, kind: &str, origin: &str, framed: bool, host: &str, flags: u8| {
                let client =
                json!({"type": kind, "challenge": "c", "origin": origin, "crossOrigin": framed})
                    .to_string();
                let data = [&sha256(host.as_bytes())[..], &[flags, 0, 0, 0, 0]].concat();
                let signed = [&data[..], &sha256(client.as_bytes())].concat();
                let signature = Signer::new_without_digest(signer)
                    .unwrap()
                    .sign_oneshot_to_vec(&signed)
                    .unwrap();
                let [client_data, authenticator_data, signature] =
                    [client.as_bytes(), &data, &signature].map(encode);
                let assertion =
                    Assertion { id: String::new(), client_data, authenticator_data, signature };
                verify(&assertion, &encode(&key.public_key_to_der().unwrap()), ORIGIN)
            };
        let get = "webauthn.get";
        let host = "ledger.example";
        assert_eq!(verified(&key, get, ORIGIN, false, host, 0x1d).as_deref(), Some("c"));
        assert_eq!(verified(&other, get, ORIGIN, false, host, 5), None);
        assert_eq!(verified(&key, "webauthn.create", ORIGIN, false, host, 5), None);
        assert_eq!(verified(&key, get, "https://ledger.example", false, host, 5), None);
        assert_eq!(verified(&key, get, ORIGIN, true, host, 5), None);
        assert_eq!(verified(&key, get, ORIGIN, false, "example", 5), None);
        assert_eq!(verified(&key, get, ORIGIN, false, host, 1), None);
    }
}
