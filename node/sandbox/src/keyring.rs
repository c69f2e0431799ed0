//! The private keys of all members. They follow from labels, so they are no secret.

use std::{collections::BTreeMap, sync::Arc};

use minidlt_protocol::{
    crypto::{KeyKind, PublicKey, SecretKey},
    merkle::leaf_hash,
    registry::Registry,
    types::Identity,
};

use crate::error::{Error, Result};

#[derive(Clone, Default)]
pub struct Keyring(BTreeMap<PublicKey, Arc<SecretKey>>);

impl Keyring {
    /// The same label always gives the same key.
    pub fn generate(&mut self, label: &str) -> Result<PublicKey> {
        let key = SecretKey::of_kind(KeyKind::Ed25519, leaf_hash(label.as_bytes()).as_bytes())
            .map_err(Error::fault)?;
        let public = key.public_key();
        self.0.insert(public, key.into());
        Ok(public)
    }

    pub fn get(&self, public: &PublicKey) -> Result<&SecretKey> {
        self.0
            .get(public)
            .map(Arc::as_ref)
            .ok_or_else(|| Error::fault(format!("nobody has the key {public}")))
    }

    pub fn of(&self, member: &Identity, registry: &Registry) -> Result<&SecretKey> {
        let unknown = || Error::refusal("unknown-author", format!("{member} is no active member"));
        self.get(&registry.key_of(member).ok_or_else(unknown)?)
    }
}
