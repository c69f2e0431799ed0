//! `minidlt policy accept`.

use minidlt_client::{ClientError, proofs::state};
use minidlt_protocol::{
    governance::{Change, ChangeUser},
    private::Purge,
    registry::{EntryKey, PolicyEntry, policies},
    types::Name,
};
use serde_json::json;

use crate::{change::author::Author, failure::Failure, say};

/// Let the policy private.purge replace your admin's signature on purges
///
/// This gives you the role accepts-purge-REVISION. It counts until the policy changes, or no active
/// user of your organisation has that role.
#[derive(Debug, clap::Args)]
pub struct Accept {
    #[command(flatten)]
    author: Author,
    /// The policy's name: private.purge
    #[arg(value_name = "NAME")]
    name: Name,
    /// The revision that you have read [default: the current one]
    #[arg(long, value_name = "N")]
    revision: Option<u64>,
}

impl Accept {
    pub fn run(self) -> Result<(), Failure> {
        let Self { author, name, revision } = self;
        if name.as_str() != policies::PURGE {
            return Err(ClientError::Usage(format!(
                "only the policy {} needs accepting",
                policies::PURGE
            ))
            .into());
        }
        let session = author.connect.session()?;
        let user = session.user.identity.clone();
        author.make(async |node| {
            let missing = |key| ClientError::NoEntry { url: node.url().to_string(), key };
            let key = EntryKey::Policy(name.clone());
            let current = node.revision(&key).await?.ok_or_else(|| missing(key.clone()))?;
            // A host could otherwise show another policy than the one that is accepted.
            let entry: PolicyEntry =
                state::entry_from_any(&session.nodes, &key, &session.user.genesis).await?;
            if entry.revision != revision.unwrap_or(current) {
                return Err(ClientError::Usage(format!(
                    "{name} has revision {current} now; read it, and try again"
                )));
            }
            let role = Purge::accepting_role(&entry).ok_or_else(|| {
                ClientError::Usage(format!(
                    "{name} counts nodes, which sign unasked; have it changed to name only people"
                ))
            })?;
            say::note(format_args!(
                "this lets {} purge the records of {}",
                json!(entry.policy),
                user.organisation
            ));
            let found = node.users().await?.into_iter().find(|entry| entry.identity() == user);
            let found = found.ok_or_else(|| missing(EntryKey::User(user.clone())))?;
            let roles = found
                .roles
                .into_iter()
                .filter(|role| !Purge::is_accepting(role))
                .chain([role])
                .collect();
            Ok(Change::ChangeUser(ChangeUser {
                user,
                revision: found.revision,
                public_key: None,
                roles: Some(roles),
                gateways: None,
                standing: None,
            }))
        })
    }
}
