//! The certificate request that accompanies a hosted member's request to join.
//!
//! It is PEM, followed by a line with the signature of the admin's signing key. So the fingerprint
//! that people compare by phone also vouches for it, and nobody can swap it on the way.

use std::path::{Path, PathBuf};

use minidlt_client::{ClientError, files::read_text};
use minidlt_protocol::{
    crypto::{Domain, SecretKey, Signature, Statement},
    governance::JoinRequest,
};
use openssl::{
    pkey::{PKey, Public},
    x509::X509Req,
};

const SIGNATURE: &str = "Signature of the admin: ";
/// Limit: most bytes of the file.
const MAX_BYTES: usize = 64 << 10;

pub fn path_beside(request: &Path) -> PathBuf {
    request.with_extension("csr")
}

/// Returns the text of the file.
pub fn sign(pem: &str, request: &JoinRequest, key: &SecretKey) -> Result<String, ClientError> {
    let signature = hex::encode(key.try_sign(&statement(pem, request))?.as_bytes());
    Ok(format!("{pem}{SIGNATURE}{signature}\n"))
}

/// Returns the key for which the admin in `request` wants a certificate.
pub fn read(path: &Path, request: &JoinRequest) -> Result<PKey<Public>, ClientError> {
    let text = read_text(path, MAX_BYTES)?.replace("\r\n", "\n");
    verified_key(&text, request).ok_or_else(|| ClientError::Content {
        path: path.into(),
        what: "is not signed by the admin of the request to join; ask for the file as `minidlt \
               join` wrote it"
            .into(),
    })
}

fn verified_key(text: &str, request: &JoinRequest) -> Option<PKey<Public>> {
    let (pem, signature) = text.split_once(SIGNATURE)?;
    let signature = Signature::read(&hex::decode(signature.trim()).ok()?).ok()?;
    request.admin_key.verify(&statement(pem, request), &signature).ok()?;
    X509Req::from_pem(pem.as_bytes()).ok()?.public_key().ok()
}

/// A request to join is signed as one part, so neither signature can pass for the other.
fn statement<'a>(pem: &'a str, request: &JoinRequest) -> Statement<'a> {
    Statement::new(Domain::Join, &request.network, [b"certificate", pem.as_bytes()])
}
