//! Whose nodes have had a private content, according to the ledger.

use std::{collections::BTreeMap, sync::Arc};

use minidlt_protocol::{
    codec,
    registry::{EntryKey, Organisation, Registry},
    types::Name,
};
use minidlt_storage::ledger::reader::ReadError;

use crate::ledger::Ledger;

/// Limit: most changes of a hosted member in which its former hosts are looked for. The latest one is always known.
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

    /// The organisations whose nodes serve these, or ever did. Each comes once, in the order of the given ones.
    pub fn of(&mut self, recipients: &[Name]) -> Result<Vec<Name>, ReadError> {
        let mut all = Vec::new();
        for recipient in recipients {
            if !self.hosts.contains_key(recipient) {
                self.hosts.insert(recipient.clone(), self.read_hosts(recipient)?);
            }
            for host in &self.hosts[recipient] {
                add(&mut all, host);
            }
        }
        Ok(all)
    }

    fn read_hosts(&self, member: &Name) -> Result<Vec<Name>, ReadError> {
        let mut hosts = vec![self.registry.host_of(member).clone()];
        let Some(latest) = self.registry.organisations.get(member).and_then(former_host) else { return Ok(hosts) };
        add(&mut hosts, latest);
        // The entry names only one former host, and its earlier versions name the others.
        let key = EntryKey::Organisation(member.clone()).to_string();
        for change in self.ledger.history(key.as_bytes(), None, MAX_CHANGES)? {
            let Some(bytes) = self.ledger.value_at(key.as_bytes(), change.height)? else { continue };
            let earlier: Organisation =
                codec::decode(&bytes, bytes.len()).map_err(|error| ReadError(format!("{key}: {error}")))?;
            for host in earlier.host().into_iter().chain(former_host(&earlier)) {
                add(&mut hosts, host);
            }
        }
        Ok(hosts)
    }
}

fn former_host(member: &Organisation) -> Option<&Name> {
    member.hosting.as_ref()?.former_host.as_ref()
}

fn add(names: &mut Vec<Name>, name: &Name) {
    if !names.contains(name) {
        names.push(name.clone());
    }
}
