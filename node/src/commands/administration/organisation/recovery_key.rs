//! `minidlt organisation replace-recovery-key`.

use std::path::PathBuf;

use minidlt_client::{ClientError, time::now};
use minidlt_config::read_key;
use minidlt_protocol::governance::{Change, Join, JoinRequest};

use crate::{change::author::Author, failure::Failure};

/// Replace your hosted organisation's lost recovery key
///
/// One of your admins runs this, and the policy `organisations` applies. Needs rules version 5.
#[derive(Debug, clap::Args)]
pub struct ReplaceRecoveryKey {
    #[command(flatten)]
    author: Author,
    /// The new private key, from minidlt keygen; keep it offline
    #[arg(long, value_name = "FILE")]
    key: PathBuf,
}

impl ReplaceRecoveryKey {
    pub fn run(self) -> Result<(), Failure> {
        let key = read_key(&self.key)?;
        let user = self.author.connect.session()?.user;
        let own = &user.identity.organisation;
        self.author.make(async |node| {
            if !node.status().await?.rules.version.replaces_recovery_keys() {
                return Err(ClientError::Usage(
                    "this needs version 5 of the rules; see minidlt rules adopt".into(),
                ));
            }
            let organisation =
                node.organisations().await?.into_iter().find(|entry| entry.name == *own);
            let host = organisation.and_then(|entry| entry.hosting?.host);
            let admin =
                node.users().await?.into_iter().find(|entry| entry.identity() == user.identity);
            let Some((host, admin)) = host.zip(admin) else {
                return Err(ClientError::Usage(format!(
                    "{own} is not hosted, so it has no recovery key"
                )));
            };
            let request = JoinRequest {
                network: user.network,
                created: now(),
                organisation: admin.organisation,
                admin: admin.name,
                admin_key: admin.public_key,
                host: Some(host),
                recovery_key: Some(key.public_key()),
                first_node: None,
                votes: false,
                moves: true,
                next_recovery_key: Some(key.public_key()),
                accepts: Vec::new(),
            };
            let signature = key
                .try_sign(&request.statement())
                .map_err(|error| ClientError::Usage(error.to_string()))?;
            Ok(Change::Join(Join { request, signature }.into()))
        })
    }
}
