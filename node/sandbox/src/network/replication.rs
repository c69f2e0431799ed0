//! How nodes get the private contents that the chain gives them.

use minidlt_protocol::types::Name;

use super::Network;
use crate::{error::Result, node::Node};

impl Network {
    /// Has each running node follow the chain, fetch what it lacks from the others, and check the
    /// keepers.
    pub fn catch_up(&mut self) -> Result<()> {
        let mut running = Vec::new();
        for (name, node) in self.nodes.iter_mut().filter(|(_, node)| node.is_running) {
            node.vault.search(&self.chain, self.now)?;
            running.push(name.clone());
        }
        // What one node fetches or recomputes, another may still lack.
        loop {
            let before = self.count_lacking();
            for name in &running {
                let Some(mut node) = self.nodes.remove(name) else { continue };
                let updated = self.update(&mut node);
                self.nodes.insert(name.clone(), node);
                updated?;
            }
            running.retain(|name| !self.nodes[name].vault.lacking().is_empty());
            if self.count_lacking() == before {
                return Ok(());
            }
        }
    }

    /// Whether it runs, and the others accept its connections.
    pub fn is_connected(&self, node: &Node) -> bool {
        node.is_running && self.chain.registry.active_node(&node.identity).is_some()
    }

    fn count_lacking(&self) -> usize {
        self.nodes.values().map(|node| node.vault.lacking().len()).sum()
    }

    fn source(&self, organisation: &Name) -> Option<&Node> {
        self.nodes.get(organisation).filter(|node| self.is_connected(node))
    }

    fn update(&self, node: &mut Node) -> Result<()> {
        if self.is_connected(node) {
            self.fetch_committed(node)?;
            self.fetch_undecided(node);
        }
        node.vault.update_index(&self.chain)?;
        Ok(node.audit(&self.chain)?)
    }

    fn fetch_committed(&self, node: &mut Node) -> Result<()> {
        for id in node.vault.lacking() {
            for source in
                node.sources(&id, &self.chain)?.iter().filter_map(|name| self.source(name))
            {
                if let Some(content) = source.content_for(
                    &node.identity.organisation,
                    &id.record,
                    &self.chain,
                    self.now,
                )? {
                    node.receive(id.record, content, &self.chain)?;
                    break;
                }
            }
        }
        Ok(())
    }

    /// A keeper gets the contents of waiting transactions from their endorsers and absentees.
    fn fetch_undecided(&self, node: &mut Node) {
        let own = &node.identity.organisation;
        for transaction in self
            .mempool
            .undecided()
            .filter(|waiting| waiting.keeper(&self.chain.registry) == Some(own))
        {
            let absent = transaction.absent_hosts(&self.chain.registry);
            for id in transaction.contents_for(own) {
                let asked =
                    transaction.signed_by().map(|signer| &signer.organisation).chain(&absent);
                let mut sources = asked
                    .filter_map(|name| self.source(name))
                    .filter(|source| source.sends_contents);
                if let Some(content) = sources.find_map(|source| source.vault.get(&id)) {
                    node.vault.keep_waiting(id, content.clone(), transaction.expires);
                }
            }
        }
    }
}
