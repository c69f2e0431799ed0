//! A new network with the members and the definitions of a folder.

use std::error::Error;

use minidlt_config::network::{self, DEFAULT_BASE_PORT};
use minidlt_networks::layout::{assemble, hosted_organisation};
use minidlt_protocol::{
    registry::{Organisation, Registry},
    types::{RulesVersion, Timestamp},
    vote::ConsensusMode,
};
use minidlt_sandbox::{Keyring, Network};

use crate::{folder::Application, mistake::Mistakes};

impl Application {
    /// Validates all of the folder, and founds its network in memory.
    pub fn found(&self, created: Timestamp, mistakes: &mut Mistakes) -> Option<Network> {
        let layout = self.layout_with(self, mistakes)?;
        self.found_as(&layout, created, mistakes)
    }

    pub(crate) fn members(&self, mistakes: &mut Mistakes) -> Option<network::Network> {
        // A member that could not be read would be reported again, as missing.
        let source = self.network.is_whole.then_some(&self.network.source)?;
        let members = self.network.value.clone().members(&source.path, DEFAULT_BASE_PORT);
        let mut members =
            members.inspect_err(|error| mistakes.add(source.mistake_of(error))).ok()?;

        // A folder that was exported from a network on earlier rules must still open.
        if members.rules.is_retired() {
            let cause = format!(
                "a ledger under version {} takes no records, so the newest rules are used; remove \
                 this line",
                members.rules
            );
            mistakes.warn(source.mistake("rules", cause));
            members.rules = RulesVersion::LATEST;
        }
        Some(members)
    }

    /// Its members, with the validated definitions of this or another folder.
    pub(crate) fn layout_with(
        &self,
        definitions: &Self,
        mistakes: &mut Mistakes,
    ) -> Option<network::Network> {
        let Some(mut layout) = self.members(mistakes) else {
            let mut without_members = Registry::new(ConsensusMode::Bft, []);
            without_members.rules = RulesVersion::LATEST;
            definitions.plan(&without_members, mistakes);
            return None;
        };
        layout.policies.clear();
        let empty = self.found_as(&layout, Timestamp::default(), mistakes)?;
        definitions.plan(&empty.chain.registry, mistakes);
        layout.policies = definitions.network.value.policies.clone();
        layout.books.extend(
            definitions.books.iter().map(|(name, book)| (name.clone(), book.value.clone())),
        );
        layout.record_types.extend(
            definitions.types.iter().map(|(name, file)| (name.clone(), file.value.clone())),
        );
        mistakes.is_empty().then_some(layout)
    }

    pub(crate) fn found_as(
        &self,
        layout: &network::Network,
        created: Timestamp,
        mistakes: &mut Mistakes,
    ) -> Option<Network> {
        in_memory(layout, created)
            .inspect_err(|error| mistakes.add(self.network.source.mistake("", error)))
            .ok()
    }
}

pub(crate) fn in_memory(
    layout: &network::Network,
    created: Timestamp,
) -> Result<Network, Box<dyn Error>> {
    let mut keyring = Keyring::default();
    let node_keys =
        layout.nodes.iter().map(|node| keyring.generate(&format!("node {}", node.name)));
    let node_keys = node_keys.collect::<Result<Vec<_>, _>>()?;
    let user_keys =
        layout.users.iter().map(|user| keyring.generate(&format!("user {}", user.name)));
    let user_keys = user_keys.collect::<Result<Vec<_>, _>>()?;

    let mut organisations = Vec::new();
    for name in &layout.organisations {
        if let Some(member) = layout.hosted.get(name) {
            let recovery_key = keyring.generate(&format!("recovery key {name}"))?;
            organisations.push(hosted_organisation(name, member, recovery_key, created));
        } else {
            // Nothing here speaks TLS.
            organisations.push(Organisation::new(name.clone(), format!("the CA of {name}")));
        }
    }

    let genesis = assemble(layout, organisations, &node_keys, &user_keys, created)?;
    Ok(Network::new(genesis, keyring)?)
}
