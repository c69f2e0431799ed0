//! Opens the vault that belongs to a ledger.

use std::{path::PathBuf, sync::Arc};

use minidlt_config::{PrivateLimits, Settings, WrappingKeys};
use minidlt_protocol::types::{Height, Name};
use minidlt_storage::{
    ledger::reader::Reader,
    vault::{Limits, Vault, VaultError},
};

#[derive(Clone)]
pub struct VaultSettings {
    pub data_dir: PathBuf,
    pub organisation: Name,
    pub limits: PrivateLimits,
    pub wrapping: WrappingKeys,
}

impl VaultSettings {
    pub fn of(node: &Settings) -> Self {
        Self {
            data_dir: node.data_dir.clone(),
            organisation: node.identity.organisation.clone(),
            limits: node.limits.private,
            wrapping: node.wrapping.clone(),
        }
    }

    pub fn open(&self, ledger: &Reader) -> Result<Arc<Vault>, VaultError> {
        let PrivateLimits { organisation_bytes, attachment_bytes } = self.limits;
        let limits = Limits { organisation_bytes, attachment_bytes };
        let founding = ledger.lineage().network_at(Height::GENESIS);
        let own = self.organisation.clone();
        Vault::open_wrapped(&self.data_dir, own, founding, limits, &self.wrapping).map(Arc::new)
    }
}
