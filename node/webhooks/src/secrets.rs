//! The secrets that a receiver shares with its sender, and signatures of version `v1` of Standard
//! Webhooks.

use std::path::Path;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_client_base::ClientError;
use minidlt_config::read_private;
use openssl::{
    error::ErrorStack,
    hash::MessageDigest,
    pkey::{PKey, Private},
    sign::Signer,
};

pub const PREFIX: &str = "whsec_";
/// Limit: most secrets of a receiver. A change needs two.
const MAX_SECRETS: usize = 4;

pub struct Secrets(Vec<PKey<Private>>);

impl Secrets {
    /// Reads a file with one secret on each line.
    pub fn load(path: &Path) -> Result<Self, ClientError> {
        let bytes =
            read_private(path).map_err(|problem| ClientError::Usage(problem.to_string()))?;
        Self::parse(&String::from_utf8_lossy(&bytes)).ok_or_else(|| ClientError::Content {
            path: path.into(),
            what: format!(
                "1 to {MAX_SECRETS} lines are expected, each {PREFIX} and 24 to 64 bytes in \
                 base64; make one with: echo {PREFIX}$(openssl rand -base64 32)"
            ),
        })
    }

    fn parse(text: &str) -> Option<Self> {
        let key = |line: &str| {
            let bytes = STANDARD
                .decode(line.strip_prefix(PREFIX)?)
                .ok()
                .filter(|bytes| (24..=64).contains(&bytes.len()));
            PKey::hmac(&bytes?).ok()
        };
        let keys: Vec<_> = text.split_whitespace().map(key).collect::<Option<_>>()?;
        (1..=MAX_SECRETS).contains(&keys.len()).then_some(Self(keys))
    }

    /// The header `webhook-signature`, with a signature by each secret.
    pub fn sign(&self, id: &str, seconds: u64, body: &str) -> Result<String, ErrorStack> {
        let by = |key: &PKey<Private>| {
            let mut signer = Signer::new(MessageDigest::sha256(), key)?;
            signer.update(format!("{id}.{seconds}.").as_bytes())?;
            signer.update(body.as_bytes())?;
            Ok(format!("v1,{}", STANDARD.encode(signer.sign_to_vec()?)))
        };
        Ok(self.0.iter().map(by).collect::<Result<Vec<_>, ErrorStack>>()?.join(" "))
    }
}
