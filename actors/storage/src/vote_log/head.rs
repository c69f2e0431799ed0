//! The head of the log's files. It contains the secret without which nobody can make a batch.
//!
//! A log contains bytes that others chose, such as a submitter's text or a peer's message. None of
//! them may look like a batch. So each batch begins with a secret mark, and a secret key is part of
//! its checksum. Both are random, and are made together with the log. They have nothing to do with
//! the node's signing key, which may change.
//!
//! ```text
//! head     := magic(4) version(4) mark(8) key(32) checksum(32) zeros    up to HEAD_BYTES
//! checksum := SHA-256 over everything before it
//! ```
//!
//! Both files have the same head. It is written once, before the log is used, and has sectors of
//! its own. So no torn write affects it, and an invalid head is damage. It must not be taken for
//! the head of a file without batches: then the other file would seem to have the latest height.

use openssl::{error::ErrorStack, rand::rand_bytes, sha::sha256};

/// One or several whole sectors. No disk writes larger units.
pub const HEAD_BYTES: usize = 4 << 10;
/// The version of the files' layout.
pub const VERSION: u32 = 1;
pub const MARK_BYTES: usize = 8;

const MAGIC: [u8; 4] = *b"mdlj";
const KEY_BYTES: usize = 32;

/// The secret that all batches of a log share.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret {
    pub mark: [u8; MARK_BYTES],
    pub key: [u8; KEY_BYTES],
}

/// Why the head of a file is refused.
#[derive(Debug, PartialEq, Eq)]
pub enum BadHead {
    Damaged,
    OtherVersion(u32),
}

impl Secret {
    pub fn draw() -> Result<Self, ErrorStack> {
        let mut secret = Self { mark: [0; MARK_BYTES], key: [0; KEY_BYTES] };
        rand_bytes(&mut secret.mark)?;
        rand_bytes(&mut secret.key)?;
        Ok(secret)
    }

    pub fn head(&self) -> Vec<u8> {
        self.head_of_version(VERSION)
    }

    /// Reads the secret from a whole file.
    pub fn of(file: &[u8]) -> Result<Self, BadHead> {
        let head = file.get(..HEAD_BYTES).ok_or(BadHead::Damaged)?;
        let (version, secret) = Self::parse(head).ok_or(BadHead::Damaged)?;
        if secret.head_of_version(version) != head {
            return Err(BadHead::Damaged);
        }
        if version == VERSION { Ok(secret) } else { Err(BadHead::OtherVersion(version)) }
    }

    pub fn head_of_version(&self, version: u32) -> Vec<u8> {
        let mut head = [&MAGIC[..], &version.to_be_bytes(), &self.mark, &self.key].concat();
        let checksum = sha256(&head);
        head.extend_from_slice(&checksum);
        head.resize(HEAD_BYTES, 0);
        head
    }

    fn parse(head: &[u8]) -> Option<(u32, Self)> {
        let (version, rest) = head.strip_prefix(&MAGIC)?.split_first_chunk()?;
        let (mark, rest) = rest.split_first_chunk()?;
        let (key, _) = rest.split_first_chunk()?;
        Some((u32::from_be_bytes(*version), Self { mark: *mark, key: *key }))
    }
}
