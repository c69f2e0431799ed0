//! Encryption by AES-256-GCM. Each content and each attachment has a key of its own.

use minidlt_protocol::{
    codec,
    limits::MAX_BULK_TRANSACTION_BYTES,
    private::{ContentId, PrivateContent},
};
use openssl::{
    error::ErrorStack,
    rand::rand_bytes,
    symm::{Cipher, decrypt_aead, encrypt_aead},
};

use super::keys::{KEY_BYTES, Key};

pub const TAG_BYTES: usize = 16;

pub fn new_key() -> Result<Key, ErrorStack> {
    let mut key = [0; KEY_BYTES];
    rand_bytes(&mut key).map(|()| key)
}

/// Encrypts a part. The tag, which proves it unchanged, stands at its end. No two parts with one key may have the same
/// number.
pub fn seal_part(id: &ContentId, key: &Key, number: u64, plain: &[u8]) -> Result<Vec<u8>, ErrorStack> {
    let mut tag = [0; TAG_BYTES];
    let (cipher, id) = (Cipher::aes_256_gcm(), id.to_bytes());
    let mut sealed = encrypt_aead(cipher, key, Some(&nonce(number)), &id, plain, &mut tag)?;
    sealed.extend(tag);
    Ok(sealed)
}

pub fn open_part(id: &ContentId, key: &Key, number: u64, sealed: &[u8]) -> Result<Vec<u8>, &'static str> {
    let (sealed, tag) = sealed.split_last_chunk::<TAG_BYTES>().ok_or("it is too short")?;
    let plain = decrypt_aead(Cipher::aes_256_gcm(), key, Some(&nonce(number)), &id.to_bytes(), sealed, tag);
    plain.map_err(|_| "it was changed, or its key was")
}

fn nonce(number: u64) -> [u8; 12] {
    let mut nonce = [0; 12];
    nonce[4..].copy_from_slice(&number.to_be_bytes());
    nonce
}

/// Encrypts a content with a new key.
pub fn seal(id: &ContentId, content: &PrivateContent) -> Result<(Vec<u8>, Key), ErrorStack> {
    let key = new_key()?;
    Ok((seal_part(id, &key, 0, &codec::encode(content))?, key))
}

pub fn open(id: &ContentId, key: &Key, sealed: &[u8]) -> Result<PrivateContent, String> {
    let plain = open_part(id, key, 0, sealed)?;
    codec::decode(&plain, 2 * MAX_BULK_TRANSACTION_BYTES).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use minidlt_protocol::{transaction::Content, types::Hash};
    use serde_json::json;

    use super::*;

    #[test]
    fn content_under_another_id_or_changed_is_refused() {
        let record = Content::from_json(&json!({"price": 27.18}));
        let content = PrivateContent::new("trader@Org01".parse().unwrap(), [1; 32], record);
        let id = ContentId { record: Hash::ZERO, root: content.root().unwrap() };
        let (mut sealed, key) = seal(&id, &content).unwrap();
        assert_eq!(open(&id, &key, &sealed), Ok(content));
        assert!(open(&ContentId { record: id.root, ..id }, &key, &sealed).is_err());
        sealed[0] ^= 1;
        assert!(open(&id, &key, &sealed).is_err());
        let second = seal_part(&id, &key, 1, b"x").unwrap();
        assert_eq!(open_part(&id, &key, 1, &second).unwrap(), b"x");
        assert!(open_part(&id, &key, 2, &second).is_err(), "it is another part");
    }
}
