//! The secret from which holders compute tags.

use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;

use crate::keyed::RecordId;
use minidlt_core::{codec, private::PrivateContent, types::Hash};

#[derive(Clone)]
pub struct TagSecret(Hmac<Sha256>);

impl TagSecret {
    /// It is the first salt of the content, which depends only on its seed.
    pub fn of(content: &PrivateContent) -> Option<Self> {
        let salt = content.fields().ok()?.first()?.salt;
        Hmac::new_from_slice(salt.as_bytes()).ok().map(Self)
    }

    pub fn tag(&self, id: &RecordId) -> Hash {
        let mac = self.0.clone().chain_update(codec::encode(&(&id.key, &id.owner)));
        Hash::from_bytes(mac.finalize().into_bytes().into())
    }
}
