//! A new network with the members and the definitions of a folder.

use std::error::Error;

use minidlt_config::network::{self, DEFAULT_BASE_PORT};
use minidlt_networks::layout::assemble;
use minidlt_protocol::{registry::Organisation, types::Timestamp};
use minidlt_sandbox::{Keyring, Network};

use crate::{folder::Application, mistake::Mistakes};

impl Application {
    /// Validates all of the folder, and founds its network in memory.
    pub fn found(&self, created: Timestamp, mistakes: &mut Mistakes) -> Option<Network> {
        let source = &self.network.source;
        let members = self.network.value.clone().members(&source.path, DEFAULT_BASE_PORT);
        let mut layout = members.inspect_err(|error| mistakes.add(source.mistake_of(error))).ok()?;
        let found = |layout: &network::Network, mistakes: &mut Mistakes| {
            in_memory(layout, created).inspect_err(|error| mistakes.add(source.mistake("", error))).ok()
        };
        let policies = std::mem::take(&mut layout.policies);
        let empty = found(&layout, mistakes)?;
        self.plan(&empty.chain.registry, mistakes);
        if !mistakes.is_empty() {
            return None;
        }
        layout.policies = policies;
        layout.books.extend(self.books.iter().map(|(name, book)| (name.clone(), book.value.clone())));
        layout.record_types.extend(self.types.iter().map(|(name, file)| (name.clone(), file.value.clone())));
        found(&layout, mistakes)
    }
}

fn in_memory(layout: &network::Network, created: Timestamp) -> Result<Network, Box<dyn Error>> {
    let mut keyring = Keyring::default();
    let node_keys = layout.nodes.iter().map(|node| keyring.generate(&format!("node {}", node.name)));
    let node_keys = node_keys.collect::<Result<Vec<_>, _>>()?;
    let user_keys = layout.users.iter().map(|user| keyring.generate(&format!("user {}", user.name)));
    let user_keys = user_keys.collect::<Result<Vec<_>, _>>()?;
    // Nothing here speaks TLS.
    let organisations =
        layout.organisations.iter().map(|name| Organisation::new(name.clone(), format!("the CA of {name}")));
    let genesis = assemble(layout, organisations.collect(), &node_keys, &user_keys, created)?;
    Ok(Network::new(genesis, keyring)?)
}
