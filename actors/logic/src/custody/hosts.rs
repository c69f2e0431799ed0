//! Whose nodes have had the private contents of a member, according to the ledger.

use std::{collections::BTreeMap, sync::Arc};

use minidlt_protocol::{
    codec,
    registry::{EntryKey, Organisation, Registry},
    types::Name,
};

use crate::stores::{LedgerStore, ReadError};

/// Limit: most changes of a hosted member in which its former hosts are looked for. The latest one
/// is always known.
const MAX_CHANGES: usize = 10_000;

pub struct Hosts<'a> {
    ledger: &'a dyn LedgerStore,
    registry: Arc<Registry>,
    known: BTreeMap<Name, Vec<Name>>,
}

impl<'a> Hosts<'a> {
    pub fn new(ledger: &'a dyn LedgerStore, registry: Arc<Registry>) -> Self {
        Self { ledger, registry, known: BTreeMap::new() }
    }

    /// The organisations whose nodes serve these members, or ever did. Each comes once, in the order
    /// of the members, and a member's current host before its former ones.
    pub fn of(&mut self, members: &[Name]) -> Result<Vec<Name>, ReadError> {
        let mut all = Vec::new();
        for member in members {
            if !self.known.contains_key(member) {
                self.known.insert(member.clone(), self.read(member)?);
            }
            for host in &self.known[member] {
                if !all.contains(host) {
                    all.push(host.clone());
                }
            }
        }
        Ok(all)
    }

    fn read(&self, member: &Name) -> Result<Vec<Name>, ReadError> {
        let mut hosts = vec![self.registry.host_of(member).clone()];
        let Some(latest) = self.registry.organisations.get(member).and_then(former_host) else {
            return Ok(hosts);
        };
        hosts.push(latest.clone());

        // The entry names only one former host, and its earlier versions name the others.
        let key = EntryKey::Organisation(member.clone()).to_string();
        for bytes in self.ledger.values_of(key.as_bytes(), MAX_CHANGES)? {
            let entry: Organisation = codec::decode(&bytes, bytes.len())
                .map_err(|error| ReadError(format!("{key}: {error}")))?;
            for host in entry.host().into_iter().chain(former_host(&entry)) {
                if !hosts.contains(host) {
                    hosts.push(host.clone());
                }
            }
        }
        Ok(hosts)
    }
}

pub(super) fn former_host(member: &Organisation) -> Option<&Name> {
    member.hosting.as_ref()?.former_host.as_ref()
}
