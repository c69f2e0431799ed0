//! Members' keys and signatures, as the command line takes them.

use std::path::Path;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_client::{ClientError, files::read};
use minidlt_config::{
    ConfigError, pkcs8, public_key_in, read_key, token, typed, uri_in, user::UserSettings,
};
use minidlt_protocol::{
    crypto::{KeyKind, PublicKey, SecretKey, Signature, may_be_secret},
    limits::MAX_TRANSACTION_BYTES,
};
use openssl::{pkey::PKey, x509::X509};
use serde_json::Value;

use crate::say;

const MAX_KEY_FILE_BYTES: usize = 64 << 10;
/// A public key has 33 bytes.
const HEX_DIGITS: usize = 66;
/// A private key has 32.
const SECRET_DIGITS: usize = 64;
/// What to do if a point in plain hexadecimal is not one of secp256k1.
const OTHERWISE: &str =
    "if it is a P-256 key, use its PEM file, or replace its leading 02 with 12, or 03 with 13";

/// Reads a public key: in hexadecimal, or from a PEM file. If the file holds a private key, only
/// its public part leaves this function.
pub fn public_key(text: &str) -> Result<PublicKey, ClientError> {
    read_public_key(text, |key| Ok(key.public_key()))
}

/// Reads the public key of a node, which must be able to endorse the longest transaction. Some
/// tokens limit what Ed25519 signs.
pub fn node_key(text: &str) -> Result<PublicKey, ClientError> {
    read_public_key(text, |key| {
        if key.public_key().kind() == KeyKind::Ed25519 {
            let unfit = |error| {
                ClientError::Usage(format!("a node could not endorse with this key: {error}"))
            };
            key.try_sign(&token::probe(MAX_TRANSACTION_BYTES)).map_err(unfit)?;
        }
        Ok(key.public_key())
    })
}

/// `opened` gets a key that is in a token or encrypted.
fn read_public_key(
    text: &str,
    opened: fn(SecretKey) -> Result<PublicKey, ClientError>,
) -> Result<PublicKey, ClientError> {
    if text.len() == HEX_DIGITS && text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return in_hexadecimal(&text.to_ascii_lowercase());
    }
    if text.starts_with(token::SCHEME) {
        return opened(
            token::open(text, Path::new(""))
                .map_err(|error| ClientError::Usage(error.to_string()))?,
        );
    }
    let path = Path::new(text);
    let given = text.trim().trim_start_matches("0x");
    if may_be_secret(given) && !path.exists() {
        let what = match given.len() {
            SECRET_DIGITS => {
                "this has 64 hexadecimal digits. If it is an Ed25519 public key, prefix it with \
                 'ed'. If it is a private key, stop using it, because others may be able to read \
                 the command line; pass private keys as files"
            }
            _ => {
                "this is a private key, but a file path is expected. Stop using this key, because \
                 others may be able to read the command line"
            }
        };
        return Err(ClientError::Usage(what.into()));
    }
    if !path.exists() {
        let what = format!(
            "{text:?} is neither a file nor a public key of {HEX_DIGITS} hexadecimal digits"
        );
        return Err(ClientError::Usage(what));
    }
    let content = |what: String| ClientError::Content { path: path.into(), what };
    let bytes = read(path, MAX_KEY_FILE_BYTES)?;
    if pkcs8::is_encrypted(&bytes) || uri_in(&bytes).is_some() {
        return opened(read_key(path)?);
    }
    let key = public_key_in(&bytes).map_err(|_| content(no_key(&bytes, path)))?;
    key.ok_or_else(|| {
        let what = "holds a key that is not secp256k1, ed25519 or p256; create a supported one \
                    with minidlt keygen or in your token";
        content(what.into())
    })
}

/// Half of all points of P-256 are points of secp256k1, too, so nobody can tell the curves apart.
fn in_hexadecimal(text: &str) -> Result<PublicKey, ClientError> {
    let is_plain = text.starts_with("02") || text.starts_with("03");
    let key: PublicKey = serde_json::from_value(Value::String(text.into())).map_err(|_| {
        let of = if is_plain { format!(" of secp256k1; {OTHERWISE}") } else { String::new() };
        ClientError::Usage(format!("{text} is not a public key{of}"))
    })?;
    if is_plain {
        say::note(format_args!("{text} is read as a {} key; {OTHERWISE}", key.kind()));
    }
    Ok(key)
}

/// Why no key can be read from a file, and how to get it out of what tokens and authorities write.
fn no_key(bytes: &[u8], path: &Path) -> String {
    let file = typed(path);
    if PKey::public_key_from_der(bytes).is_ok() {
        return format!(
            "is in DER; write it in PEM: openssl pkey -pubin -inform DER -in {file} -out {file}.pem"
        );
    }
    let certificate = match (X509::from_der(bytes), X509::from_pem(bytes)) {
        (Ok(_), _) => "DER",
        (_, Ok(_)) => "PEM",
        _ => return "holds no private or public key in PEM".into(),
    };
    format!(
        "is a certificate; write the key in it to a file: openssl x509 -inform {certificate} -in \
         {file} -noout -pubkey > {file}.pem"
    )
}

/// The key of a user who signs now. It may differ from the one in the genesis: the signature is
/// checked at once against the key on the ledger.
pub fn signing_key(user: &UserSettings) -> Result<SecretKey, ConfigError> {
    let (key, _doubt) = user.signing_key()?;
    Ok(key)
}

/// Reads a signature that a token or another program made, from a file or from the text itself: 64
/// bytes or DER, also in hexadecimal or base64.
pub fn signature(given: &str) -> Result<Signature, ClientError> {
    let path = Path::new(given);
    let bytes =
        if path.exists() { read(path, MAX_KEY_FILE_BYTES)? } else { given.as_bytes().to_vec() };
    let text: Vec<u8> = bytes.iter().copied().filter(|byte| !byte.is_ascii_whitespace()).collect();
    let forms = [Some(bytes), hex::decode(&text).ok(), STANDARD.decode(&text).ok()];
    forms.into_iter().flatten().find_map(|bytes| Signature::read(&bytes).ok()).ok_or_else(|| {
        let what = "--signature: not a signature or a file with one; expected 64 bytes or DER, as \
                    binary, hexadecimal or base64";
        ClientError::Usage(what.into())
    })
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use minidlt_config::certificates::Authority as Issuer;
    use minidlt_protocol::crypto::KeyKind;
    use openssl::{
        ec::{EcGroup, EcKey},
        ecdsa::EcdsaSig,
        nid::Nid,
        rsa::Rsa,
    };

    use super::*;

    #[test]
    fn error_about_a_key_file_says_how_to_get_the_key_out_of_it() {
        let directory = tempfile::tempdir().unwrap();
        let issuer = Issuer::new(&"Org01".parse().unwrap()).unwrap();
        let certificate = X509::from_pem(&issuer.certificate_pem().unwrap()).unwrap();
        let key = certificate.public_key().unwrap();
        let files = [
            ("key.der", key.public_key_to_der().unwrap()),
            ("ca.der", certificate.to_der().unwrap()),
            ("ca.pem", certificate.to_pem().unwrap()),
        ];
        for (name, bytes) in files {
            let path = directory.path().join(name).display().to_string();
            std::fs::write(&path, bytes).unwrap();
            let said = public_key(&path).unwrap_err().to_string();
            let (_, command) = said.split_once(": openssl ").expect("a command");
            let run =
                Command::new("sh").arg("-c").arg(format!("openssl {command}")).status().unwrap();
            assert!(run.success(), "{said}");
            let found = public_key(&format!("{path}.pem")).unwrap();
            assert_eq!(
                Some(found),
                public_key_in(&key.public_key_to_pem().unwrap()).unwrap(),
                "{said}"
            );
        }
    }

    #[test]
    fn signature_is_read_in_all_forms_of_tokens() {
        let directory = tempfile::tempdir().unwrap();
        let group = EcGroup::from_curve_name(Nid::X9_62_PRIME256V1).unwrap();
        let signed = EcdsaSig::sign(&[7; 32], &EcKey::generate(&group).unwrap()).unwrap();
        let [r, s] = [signed.r(), signed.s()].map(|part| part.to_vec_padded(32).unwrap());
        let fixed = [r, s].concat();
        let der = signed.to_der().unwrap();
        let path = directory.path().join("signature").display().to_string();
        for bytes in [&fixed, &der] {
            let texts = [
                hex::encode(bytes),
                STANDARD.encode(bytes),
                format!("{}\n", hex::encode_upper(bytes)),
            ];
            for text in &texts {
                assert_eq!(signature(text).unwrap().as_bytes()[..], fixed, "{text}");
            }
            for content in texts.iter().map(String::as_bytes).chain([&bytes[..]]) {
                std::fs::write(&path, content).unwrap();
                assert_eq!(signature(&path).unwrap().as_bytes()[..], fixed);
            }
        }
        assert!(
            signature("none/there")
                .unwrap_err()
                .to_string()
                .contains("not a signature or a file with one")
        );
    }

    #[test]
    fn point_in_plain_hexadecimal_is_one_of_secp256k1() {
        for _ in 0..20 {
            let p256 =
                minidlt_config::generate_key_of(KeyKind::P256).unwrap().public_key.to_string();
            let plain = format!("0{}", &p256[1..]);
            match public_key(&plain) {
                Ok(key) => assert_eq!(key.kind(), KeyKind::Secp256k1),
                Err(error) => assert!(error.to_string().ends_with(OTHERWISE), "{error}"),
            }
        }
    }

    #[test]
    fn public_key_is_read_from_hex_and_pem_files() {
        let directory = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &[u8]| {
            let path = directory.path().join(name);
            std::fs::write(&path, text).unwrap();
            path.to_str().unwrap().to_owned()
        };
        for kind in KeyKind::ALL {
            let made = minidlt_config::generate_key_of(kind).unwrap();
            let public =
                PKey::private_key_from_pem(&made.pem).unwrap().public_key_to_pem().unwrap();
            let private = write("private", &made.pem);
            let public = write("public", &public);
            let text = made.public_key.to_string();
            for given in [&text, &text.to_uppercase(), &private, &public] {
                let found = public_key(given).unwrap();
                assert_eq!((found, found.kind()), (made.public_key, kind), "{given}");
            }
        }
        let other = PKey::from_rsa(Rsa::generate(1_024).unwrap())
            .unwrap()
            .private_key_to_pem_pkcs8()
            .unwrap();
        let said = public_key(&write("other", &other)).unwrap_err().to_string();
        assert!(
            said.ends_with(
                "that is not secp256k1, ed25519 or p256; create a supported one with minidlt \
                 keygen or in your token"
            ),
            "{said}"
        );
        assert!(
            public_key(&write("none", b"hello"))
                .unwrap_err()
                .to_string()
                .contains("holds no private or public key")
        );
        assert!(
            public_key(&"ff".repeat(33)).unwrap_err().to_string().contains("is not a public key")
        );
        let private = "7f".repeat(32);
        for private in [&private, &format!("0x{private}"), &format!("{private} ")] {
            let said = public_key(private).unwrap_err().to_string();
            assert!(said.contains("If it is a private key") && !said.contains("7f7f"), "{said}");
        }
        let made = minidlt_config::generate_key().unwrap();
        let said = public_key(std::str::from_utf8(&made.pem).unwrap()).unwrap_err().to_string();
        assert!(said.contains("a file path is expected") && !said.contains("-----"), "{said}");
        let key = made.public_key.to_string();
        for wrong in ["there/is/none", &key[1..], &format!("{key} "), &format!("0x{key}")] {
            let said = public_key(wrong).unwrap_err().to_string();
            let expected =
                format!("{wrong:?} is neither a file nor a public key of 66 hexadecimal digits");
            assert_eq!(said, expected);
        }
    }
}
