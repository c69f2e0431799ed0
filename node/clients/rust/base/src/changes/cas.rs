//! Checks the CA that a change gives to an organisation, before anything is signed or sent.

use std::path::Path;

use minidlt_config::authority::{check_change, check_root, delivery, sole_certificate};
use minidlt_protocol::{
    governance::{Change, ChangeRefused},
    registry::Organisation,
    transaction::Operation,
};

use crate::{error::ClientError, files::read, transport::node::NodeClient};

const MAX_CA_BYTES: usize = 64 << 10;

/// The certificate in a file. Nothing else of the file is used, because it may hold a private key,
/// with the certificate or instead of it.
pub fn certificate(path: &Path) -> Result<String, ClientError> {
    let content = |fault| ClientError::Content { path: path.into(), what: format!("{fault}") };
    sole_certificate(&delivery::to_pem(&read(path, MAX_CA_BYTES)?)).map_err(content)
}

/// Checks the CA in an operation against the CAs that a node knows. An operation without a CA
/// passes.
pub async fn check_ca(operation: &Operation, node: &NodeClient) -> Result<(), ClientError> {
    let Operation::Change(change) = operation else { return Ok(()) };
    if !matches!(
        **change,
        Change::AddOrganisation(_) | Change::Join(_) | Change::ChangeOrganisation(_)
    ) {
        return Ok(());
    }
    let entries = node.raw_list("organisations").await?.into_iter();
    // Entries that only a later version can read are left out. The node itself checks the CA
    // against them.
    let organisations: Vec<Organisation> =
        entries.filter_map(|entry| serde_json::from_value(entry).ok()).collect();
    check_beside(operation, &organisations).map_err(ClientError::Change)?;
    check_root(change, node.status().await?.rules.version).map_err(ClientError::Change)
}

/// Checks the CA in an operation against these organisations' CAs. If there are none, it checks
/// only the CA itself.
pub fn check_beside(
    operation: &Operation,
    organisations: &[Organisation],
) -> Result<(), ChangeRefused> {
    match operation {
        Operation::Change(change) => Ok(check_change(change, organisations)?),
        _ => Ok(()),
    }
}
