//! Whose nodes have had a private content, according to the ledger.

use std::{collections::BTreeMap, sync::Arc};

use minidlt_protocol::{
    codec,
    custody::hosts_of,
    registry::{EntryKey, Organisation, Registry},
    types::Name,
};
use minidlt_storage::ledger::reader::ReadError;

use crate::ledger::Ledger;

/// Limit: most changes of a hosted member in which its former hosts are looked for. The latest one
/// is always known.
const MAX_CHANGES: usize = 10_000;

pub struct Sources<'a> {
    ledger: &'a dyn Ledger,
    registry: Arc<Registry>,
    hosts: BTreeMap<Name, Vec<Name>>,
}

impl<'a> Sources<'a> {
    pub fn new(ledger: &'a dyn Ledger, registry: Arc<Registry>) -> Self {
        Self { ledger, registry, hosts: BTreeMap::new() }
    }

    /// The organisations whose nodes serve these, or ever did. Each comes once, in the order of the
    /// given ones.
    pub fn of(&mut self, recipients: &[Name]) -> Result<Vec<Name>, ReadError> {
        let mut all = Vec::new();
        for recipient in recipients {
            if !self.hosts.contains_key(recipient) {
                let hosts = hosts_of(recipient, &self.registry, || self.entries_of(recipient))?;
                self.hosts.insert(recipient.clone(), hosts);
            }
            for host in &self.hosts[recipient] {
                if !all.contains(host) {
                    all.push(host.clone());
                }
            }
        }
        Ok(all)
    }

    fn entries_of(&self, member: &Name) -> Result<Vec<Organisation>, ReadError> {
        let mut entries = Vec::new();
        let key = EntryKey::Organisation(member.clone()).to_string();
        for change in self.ledger.history(key.as_bytes(), None, MAX_CHANGES)? {
            let Some(bytes) = self.ledger.value_at(key.as_bytes(), change.height)? else {
                continue;
            };
            entries.push(
                codec::decode(&bytes, bytes.len())
                    .map_err(|error| ReadError(format!("{key}: {error}")))?,
            );
        }
        Ok(entries)
    }
}
