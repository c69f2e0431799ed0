//! Opens the vault that belongs to a ledger.

use std::{path::Path, sync::Arc};

use minidlt_config::{PrivateLimits, WrappingKeys};
use minidlt_protocol::types::{Height, Name};
use minidlt_storage::{
    ledger::reader::Reader,
    vault::{Limits, Vault, VaultError},
};

pub fn open_vault(
    data_dir: &Path,
    own: &Name,
    ledger: &Reader,
    limits: PrivateLimits,
    wrapping: &WrappingKeys,
) -> Result<Arc<Vault>, VaultError> {
    let PrivateLimits { organisation_bytes, attachment_bytes } = limits;
    let founding = ledger.lineage().network_at(Height::GENESIS);
    Vault::open_wrapped(
        data_dir,
        own.clone(),
        founding,
        Limits { organisation_bytes, attachment_bytes },
        wrapping,
    )
    .map(Arc::new)
}
