//! Why a token cannot be used. No message repeats a URI, which may hold a PIN.

use cryptoki::error::{Error, RvError};
use thiserror::Error;

#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum TokenError {
    #[error(
        "the pkcs11: URI {0}; write it as \
         pkcs11:token=LABEL;object=LABEL?module-path=FILE&pin-source=FILE"
    )]
    Uri(String),
    #[error("the PKCS#11 module cannot be loaded: {0}; check module-path")]
    Module(String),
    #[error("the token is not present; connect it, or check the URI")]
    Absent,
    #[error("the token does not answer; check its connection")]
    Silent,
    #[error("the token has failed: {0}; check the token and its connection")]
    Failed(String),
    #[error("the URI matches {count} {what}, and must match one; check its token, object and id")]
    Matches { count: usize, what: &'static str },
    #[error("the token has such a key already; choose another object and id")]
    Exists,
    #[error(
        "the token's key is not secp256k1, ed25519 or p256; create one with minidlt keygen --token"
    )]
    Kind,
    #[error(
        "the token needs a PIN; add pin-source=FILE to the URI, load the systemd credential 'pin', \
         or use a terminal"
    )]
    NoPin,
    #[error("the token's PIN: {0}")]
    PinFile(String),
    #[error("the token has refused the PIN, which is not tried again; correct it")]
    WrongPin,
    #[error(
        "one more wrong PIN would lock the token, so none is tried; log in once with the token's \
         own tool"
    )]
    LastAttempt,
    #[error("the token's PIN is locked or has expired; have its security officer reset it")]
    Locked,
    #[error(
        "the token does not generate such a key ({0}); choose another --kind, or create the key \
         with the token's own tool and write its URI into the key file"
    )]
    NotGenerated(String),
    #[error(
        "the token does not sign long transactions with Ed25519; use a key from minidlt keygen \
         --token"
    )]
    TooLong,
    #[error(
        "this key needs its PIN for each signature, which fails through a proxy module; name the \
         token's own module in module-path"
    )]
    Proxy,
}

impl TokenError {
    /// Whether it may work later, with the same settings.
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Absent | Self::Silent | Self::Failed(_))
    }
}

impl From<Error> for TokenError {
    fn from(error: Error) -> Self {
        match error {
            Error::Pkcs11(RvError::DataLenRange, _) => Self::TooLong,
            // Its own text is a paragraph of the standard.
            Error::Pkcs11(code, function) => Self::Failed(format!("{code:?} in C_{function:?}")),
            other => Self::Failed(other.to_string()),
        }
    }
}
