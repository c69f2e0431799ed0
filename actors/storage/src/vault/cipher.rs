//! Encryption by AES-256-GCM. Each content and each attachment has a key of its own.

use std::cell::Cell;

use minidlt_protocol::{
    codec,
    limits::MAX_BULK_TRANSACTION_BYTES,
    private::{ContentId, PrivateContent},
};
use openssl::{cipher::Cipher, cipher_ctx::CipherCtx, error::ErrorStack, rand::rand_bytes};

use super::keys::{KEY_BYTES, Key};

pub const TAG_BYTES: usize = 16;

pub fn new_key() -> Result<Key, ErrorStack> {
    let mut key = [0; KEY_BYTES];
    rand_bytes(&mut key).map(|()| key)
}

/// One call to the generator costs more than encrypting a small record.
pub fn new_keys(count: usize) -> Result<Vec<Key>, ErrorStack> {
    let mut keys = vec![[0; KEY_BYTES]; count];
    rand_bytes(keys.as_flattened_mut()).map(|()| keys)
}

/// Encrypts a part. The tag, which proves it unchanged, stands at its end. No two parts with one
/// key may have the same number.
pub fn seal_part(
    id: &ContentId,
    key: &Key,
    number: u64,
    plain: &[u8],
) -> Result<Vec<u8>, ErrorStack> {
    encrypt(&id.to_bytes(), key, number, plain)
}

pub fn open_part(
    id: &ContentId,
    key: &Key,
    number: u64,
    sealed: &[u8],
) -> Result<Vec<u8>, &'static str> {
    decrypt(&id.to_bytes(), key, number, sealed)
}

/// As [`seal_part`], for anything that has a name. The tag also covers the name.
pub fn encrypt(name: &[u8], key: &Key, number: u64, plain: &[u8]) -> Result<Vec<u8>, ErrorStack> {
    with_context(|context| {
        let mut sealed = Vec::with_capacity(plain.len() + TAG_BYTES);
        let mut tag = [0; TAG_BYTES];
        context.encrypt_init(None, Some(key), Some(&nonce(number)))?;
        context.cipher_update(name, None)?;
        context.cipher_update_vec(plain, &mut sealed)?;
        context.cipher_final_vec(&mut sealed)?;
        context.tag(&mut tag)?;
        sealed.extend(tag);
        Ok(sealed)
    })
}

pub fn decrypt(
    name: &[u8],
    key: &Key,
    number: u64,
    sealed: &[u8],
) -> Result<Vec<u8>, &'static str> {
    let (sealed, tag) = sealed.split_last_chunk::<TAG_BYTES>().ok_or("it is too short")?;
    let plain = with_context(|context| {
        let mut plain = Vec::new();
        context.decrypt_init(None, Some(key), Some(&nonce(number)))?;
        context.cipher_update(name, None)?;
        context.cipher_update_vec(sealed, &mut plain)?;
        context.set_tag(tag)?;
        context.cipher_final_vec(&mut plain)?;
        Ok(plain)
    });
    plain.map_err(|_| "it was changed, or its key was")
}

/// Each thread reuses a context, because a new one costs more than encrypting a small record.
fn with_context<T>(
    action: impl FnOnce(&mut CipherCtx) -> Result<T, ErrorStack>,
) -> Result<T, ErrorStack> {
    thread_local!(static CONTEXT: Cell<Option<CipherCtx>> = const { Cell::new(None) });
    let new = || {
        let mut context = CipherCtx::new()?;
        context.encrypt_init(Some(Cipher::aes_256_gcm()), None, None).map(|()| context)
    };
    let mut context = CONTEXT.take().map_or_else(new, Ok)?;
    let result = action(&mut context)?;
    CONTEXT.set(Some(context));
    Ok(result)
}

fn nonce(number: u64) -> [u8; 12] {
    let mut nonce = [0; 12];
    nonce[4..].copy_from_slice(&number.to_be_bytes());
    nonce
}

/// Encrypts a content. The key must be new.
pub fn seal_with(
    id: &ContentId,
    key: &Key,
    content: &PrivateContent,
) -> Result<Vec<u8>, ErrorStack> {
    seal_part(id, key, 0, &codec::encode(content))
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

    fn seal(id: &ContentId, content: &PrivateContent) -> Result<(Vec<u8>, Key), ErrorStack> {
        let key = new_key()?;
        Ok((seal_with(id, &key, content)?, key))
    }

    #[test]
    fn reused_context_encrypts_as_a_new_one_does() {
        for number in 0..3 {
            let key = new_key().unwrap();
            let plain = vec![7; number as usize * 21];
            let mut tag = [0; TAG_BYTES];
            let cipher = openssl::symm::Cipher::aes_256_gcm();
            let mut sealed = openssl::symm::encrypt_aead(
                cipher,
                &key,
                Some(&nonce(number)),
                b"id",
                &plain,
                &mut tag,
            )
            .unwrap();
            sealed.extend(tag);
            assert_eq!(encrypt(b"id", &key, number, &plain).unwrap(), sealed);
            assert_eq!(decrypt(b"id", &key, number, &sealed), Ok(plain));
        }
    }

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
