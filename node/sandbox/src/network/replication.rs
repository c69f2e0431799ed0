//! How nodes get the private contents that the chain gives them.

use std::{collections::BTreeSet, time::Duration};

use minidlt_logic::custody::{
    needs,
    schedule::Schedule,
    undecided::{self, Waiting},
};
use minidlt_protocol::types::{Identity, Name};

use super::Network;
use crate::{error::Result, node::Node};

/// Answers take no time here, so no source reaches it.
const MAX_DELAY: Duration = Duration::from_secs(1);

impl Network {
    /// Has each running node follow the chain, fetch what it lacks from the others, check the
    /// keepers, and update its proposals.
    pub fn catch_up(&mut self) -> Result<()> {
        let mut running = Vec::new();
        for (name, node) in self.nodes.iter_mut().filter(|(_, node)| node.is_running) {
            node.search(&self.chain, self.now)?;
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
                return self.update_proposals();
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

    /// The other nodes that one can ask.
    fn peers_of(&self, node: &Node) -> BTreeSet<Identity> {
        let connected = self.nodes.values().filter(|other| self.is_connected(other));
        connected
            .map(|other| other.identity.clone())
            .filter(|peer| *peer != node.identity)
            .collect()
    }

    fn update(&self, node: &mut Node) -> Result<()> {
        if self.is_connected(node) {
            self.fetch_committed(node)?;
            self.fetch_undecided(node)?;
        }
        node.update_index(&self.chain)?;
        node.audit(&self.chain)
    }

    /// Makes one pass over all that a node lacks.
    fn fetch_committed(&self, node: &Node) -> Result<()> {
        let local = node.local(&self.chain, self.now);
        let mut schedule = Schedule::new(MAX_DELAY);
        for need in needs(&local, &node.vault.lacking(), &self.peers_of(node))? {
            schedule.add_to_pass(need);
        }

        while let Some(request) = schedule.next_request() {
            let source = &self.nodes[&request.peer.organisation];
            let contents =
                source.contents_for(local.own(), &request.records(), &self.chain, self.now)?;

            let answer = request.answer(&contents, Duration::ZERO);
            let is_genuine = node.receive(contents, &self.chain)?;
            schedule.finish(request, is_genuine.then_some(answer));
        }
        Ok(())
    }

    /// A keeper asks each possible source once for the contents of waiting transactions.
    fn fetch_undecided(&self, node: &Node) -> Result<()> {
        let local = node.local(&self.chain, self.now);
        let own = local.own();
        let waiting = self.undecided_at(own);
        let mut lacking: Vec<_> = waiting.values().cloned().collect();
        lacking.retain(|transaction| {
            transaction.keeper(&local.registry) == Some(own)
                && transaction.contents_for(own).iter().any(|id| node.vault.content(id).is_none())
        });
        if lacking.is_empty() {
            return Ok(());
        }

        let peers = self.peers_of(node);
        for round in 0..peers.len() {
            for (peer, ids) in undecided::requests(&lacking, &peers, &local.registry, round) {
                let source = &self.nodes[&peer.organisation];
                if source.sends_contents {
                    let listed = self.undecided_at(&peer.organisation);
                    let source = source.local(&self.chain, self.now);
                    let contents = undecided::find_for(&source, &listed, own, &ids)?;
                    undecided::keep(&local, &waiting, contents)?;
                }
            }
        }
        Ok(())
    }

    fn undecided_at(&self, holder: &Name) -> Waiting {
        let tenants = self.chain.registry.tenants(holder);
        let held = self
            .mempool
            .undecided()
            .filter(|transaction| tenants.contains_any(transaction.holders().unwrap_or_default()));
        held.map(|transaction| (transaction.id, transaction.clone())).collect()
    }
}
