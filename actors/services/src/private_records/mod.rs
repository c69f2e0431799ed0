//! Private records between users and the vault: taken from their authors (`intake`), and shown to members of this node's
//! organisation (`access`). Between nodes, the actors Endorsement and Custody carry them.

mod access;
mod intake;

use std::sync::Arc;

use minidlt_config::PrivateReading;
use minidlt_protocol::types::Identity;
use minidlt_storage::vault::Vault;

pub use self::{
    access::{Absence, Access, AccessRefusal},
    intake::Upload,
};
use crate::{ledger::Ledger, members::Members};

pub struct PrivateRecords {
    pub me: Identity,
    pub members: Members,
    pub vault: Arc<Vault>,
    pub ledger: Arc<dyn Ledger>,
    /// Who may see private records here.
    pub reading: PrivateReading,
}
