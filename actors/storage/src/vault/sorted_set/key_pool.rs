//! The keys of segments. They are made ahead and destroyed in groups, so that few insertions need a
//! sync.

use std::{io, mem};

use openssl::rand::rand_bytes;
use rocksdb::DB;

use super::segment::Segment;
use crate::vault::{
    cipher,
    keys::{Free, Key, Keys, Slot},
};

const KEYS_AT_ONCE: usize = if cfg!(test) { 16 } else { 1_024 };

pub struct KeyPool {
    keys: Keys,
    free: Free,
    /// On disk, and never used.
    spare: Vec<(Slot, Key)>,
    /// The key slots of replaced segments. A power failure may still bring these segments back.
    pub retired: Vec<Slot>,
    nonce: u64,
}

impl KeyPool {
    /// Destroys all keys but the `owned` ones, which are in order. This completes an interrupted
    /// removal.
    pub fn new(keys: Keys, owned: &[Slot]) -> io::Result<Self> {
        // A stored counter would repeat after lost writes.
        let mut nonce = [0; 8];
        rand_bytes(&mut nonce)?;
        Ok(Self {
            free: keys.free(owned)?,
            keys,
            spare: vec![],
            retired: vec![],
            nonce: u64::from_be_bytes(nonce),
        })
    }

    pub fn nonce(&mut self) -> u64 {
        self.nonce = self.nonce.wrapping_add(1);
        self.nonce
    }

    pub fn new_segment(&mut self, db: &DB) -> io::Result<Segment> {
        loop {
            if let Some((slot, key)) = self.spare.pop() {
                return Ok(Segment { slot, key });
            }
            self.destroy_retired(db)?;
            for _ in 0..KEYS_AT_ONCE {
                self.spare.push((self.free.take()?, cipher::new_key()?));
            }
            self.keys.put(&self.spare)?;
        }
    }

    pub fn destroy_retired(&mut self, db: &DB) -> io::Result<()> {
        if !self.retired.is_empty() {
            db.flush_wal(true).map_err(io::Error::other)?;
            self.keys.destroy(&self.retired)?;
            self.free.give_back(mem::take(&mut self.retired));
        }
        Ok(())
    }
}
