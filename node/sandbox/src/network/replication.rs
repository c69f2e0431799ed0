//! How nodes get the private contents that the chain gives them.

use std::{collections::BTreeSet, time::Duration};

use minidlt_logic::custody::{
    needs,
    schedule::Schedule,
    undecided::{self, Waiting},
};
use minidlt_protocol::{
    block::SharedTransaction,
    types::{Hash, Identity, Name},
};

use super::{Network, delivery::Message};
use crate::{
    error::{Error, Result},
    node::Node,
};

/// Answers take no time here, so no source reaches it.
const MAX_DELAY: Duration = Duration::from_secs(1);

impl Network {
    /// Has each running node follow the chain, fetch what it lacks from the others, check the
    /// keepers, and update its proposals.
    pub fn catch_up(&mut self) -> Result<()> {
        self.repeat(|network| {
            network.update_nodes()?;
            network.deliver_late()
        })?;
        self.update_proposals()
    }

    fn update_nodes(&mut self) -> Result<()> {
        let mut running = Vec::new();
        for (name, node) in self.nodes.iter_mut().filter(|(_, node)| node.is_running) {
            node.search(&self.chain, self.now, &mut self.faults)?;
            running.push(name.clone());
        }
        // What one node fetches or recomputes, another may still lack.
        loop {
            let before = self.count_lacking();
            for name in &running {
                self.update(name)?;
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

    /// The other nodes that one can ask.
    fn peers_of(&self, node: &Node) -> BTreeSet<Identity> {
        let connected = self.nodes.values().filter(|other| self.is_connected(other));
        connected
            .map(|other| other.identity.clone())
            .filter(|peer| *peer != node.identity)
            .collect()
    }

    fn update(&mut self, name: &Name) -> Result<()> {
        if self.is_connected(&self.nodes[name]) {
            self.fetch_committed(name)?;
        }

        let node = self.nodes.get_mut(name).ok_or_else(|| Error::fault("it has no node"))?;
        node.update_index(&self.chain)?;
        node.audit(&self.chain, &mut self.faults)
    }

    /// Makes one pass over all that a node lacks.
    fn fetch_committed(&mut self, name: &Name) -> Result<()> {
        let node = &self.nodes[name];
        let mut schedule = Schedule::new(MAX_DELAY);
        let peers = self.peers_of(node);
        for need in needs(&node.local(&self.chain, self.now), &node.vault.lacking(), &peers)? {
            schedule.add_to_pass(need);
        }

        while let Some(request) = schedule.next_request() {
            let get = Message::GetContents(request.records());
            let Some(Message::Contents(contents)) =
                self.request(name, &request.peer.organisation, get)?
            else {
                schedule.finish(request, None);
                continue;
            };

            let answer = request.answer(&contents, Duration::ZERO);
            let is_genuine = self.nodes[name].receive(contents, &self.chain)?;
            schedule.finish(request, is_genuine.then_some(answer));
        }
        Ok(())
    }

    /// A keeper asks each possible source for the contents that its last round has lacked. Returns
    /// whether it has got any.
    pub(super) fn fetch_undecided(&mut self, keeper: &Name) -> Result<bool> {
        let node = &self.nodes[keeper];
        let mut lacking = self.list_undecided(keeper);
        lacking.retain(|transaction| node.bookkeeper.keeper.lacks(&transaction.id));
        if lacking.is_empty() {
            return Ok(false);
        }

        let before = node.vault.stored().len();
        let peers = self.peers_of(node);
        let registry = self.chain.registry.clone();
        self.repeat(|network| {
            for round in 0..peers.len() {
                for (peer, ids) in undecided::requests(&lacking, &peers, &registry, round) {
                    network.send(keeper, &peer.organisation, Message::GetUndecided(ids))?;
                }
            }
            Ok(())
        })?;
        Ok(self.nodes[keeper].vault.stored().len() > before)
    }

    pub(super) fn give_undecided(
        &self,
        node: &Node,
        asker: &Name,
        ids: &[Hash],
    ) -> Result<Option<Message>> {
        if !node.sends_contents {
            return Ok(None);
        }

        let local = node.local(&self.chain, self.now);
        let found = undecided::find_for(&local, &self.undecided_at(local.own()), asker, ids)?;
        Ok((!found.is_empty()).then_some(Message::Undecided(found)))
    }

    pub(super) fn take_undecided(&self, node: &Node, contents: undecided::Contents) -> Result<()> {
        let local = node.local(&self.chain, self.now);
        Ok(undecided::keep(&local, &self.undecided_at(local.own()), contents)?)
    }

    pub(super) fn list_undecided(&self, holder: &Name) -> Vec<SharedTransaction> {
        undecided::list(&self.mempool, holder, &self.chain.registry, usize::MAX)
    }

    fn undecided_at(&self, holder: &Name) -> Waiting {
        self.list_undecided(holder).into_iter().map(|one| (one.id, one)).collect()
    }
}
