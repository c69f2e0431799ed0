//! Takes real stores and their twin through the same steps. Contents come from the *source*: the
//! same organisation's node in the simulation.

use std::collections::BTreeSet;

use fastrand::Rng;
use minidlt_logic::{
    LocalNode,
    custody::{keep_fetched, needs},
    stores::{New, VaultStore},
};
use minidlt_protocol::{
    private::{ContentId, PrivateContent},
    types::Identity,
};
use minidlt_sandbox::{Chain, Network, Node};
use minidlt_simulator::history::Action;
use minidlt_storage::vault::Loss;

use super::{Result, answers::Comparison, faults::Faults, real::RealNode};

/// How long a content waits for its transaction.
const WAIT_MILLIS: u64 = 20_000;
/// One action in so many is followed by a fault.
const FAULT_EVERY: u32 = 5;
/// Reads are slow, so they follow only faults and one other action in so many.
const READ_EVERY: u32 = 10;
/// After one action in so many, nothing can be fetched.
const CUT_OFF_EVERY: u32 = 4;
/// One step in so many is followed by a kill.
const KILL_EVERY: u32 = 40;

pub struct Pair {
    pub twin: Node,
    real: RealNode,
    faults: Faults,
    /// The contents that any node was seen to have.
    contents: BTreeSet<ContentId>,
    random: Rng,
}

impl Pair {
    pub fn new(identity: &Identity, chain: &Chain, mut random: Rng) -> Result<Self> {
        Ok(Self {
            twin: Node::new(identity.clone()),
            real: RealNode::new(identity, chain)?,
            faults: Faults::new(random.fork()),
            contents: BTreeSet::new(),
            random,
        })
    }

    /// Follows an action that the network has performed, and compares the answers.
    pub fn follow(&mut self, action: &Action, network: &Network) -> Result {
        let Network { chain, now, .. } = network;
        let source = &network.nodes[&self.twin.identity.organisation];
        if !source.is_running {
            return Ok(());
        }

        self.faults.repeat(action, source, &mut self.real, &mut self.twin)?;
        let has_fault = self.random.u32(..FAULT_EVERY) == 0;
        if has_fault {
            self.faults.inject(&mut self.real, &mut self.twin)?;
        }

        self.keep_waiting(source, network)?;
        self.real.commit(network)?;
        self.maybe_kill()?;

        self.real.search(*now)?;
        self.twin.search(chain, *now, &mut Default::default())?;
        self.maybe_kill()?;

        let is_cut_off = self.random.u32(..CUT_OFF_EVERY) == 0;
        if !is_cut_off {
            fetch(&self.real.local(*now), &self.real.vault().lacking(None, usize::MAX)?, source)?;
            fetch(&self.twin.local(chain, *now), &self.twin.vault.lacking(), source)?;
        }
        let has_written_off = self.write_off(chain)?;
        self.maybe_kill()?;

        self.real.settle()?;
        self.twin.update_index(chain)?;
        self.twin.audit(chain, &mut Default::default())?;

        Comparison { real: &self.real, twin: &self.twin, network }.compare_inventory()?;
        if has_fault || has_written_off || self.random.u32(..READ_EVERY) == 0 {
            self.compare_reads(network)?;
        }
        Ok(())
    }

    fn maybe_kill(&mut self) -> Result {
        if self.random.u32(..KILL_EVERY) > 0 {
            return Ok(());
        }

        println!("  {}: killed between two steps", self.twin.identity);
        self.real.kill();
        self.real.start()
    }

    /// Stores the source's new contents before their block comes. Half of the committed ones are
    /// left to be fetched.
    fn keep_waiting(&mut self, source: &Node, network: &Network) -> Result {
        let now = network.now;
        let later = now.plus_millis(WAIT_MILLIS);
        let is_proposed = source.vault.proposed_before(later)?;
        let was_proposed = self.twin.vault.proposed_before(later)?;

        let mut proposed = Vec::new();
        let mut promised = Vec::new();
        for id in source.vault.stored() {
            let is_known = self.twin.vault.holds(&id)? && !was_proposed.contains(&id);
            if is_known || (source.vault.is_held(&id) && self.random.bool()) {
                continue;
            }

            let content = source.vault.get(&id)?.expect("it is stored");
            let new = New { id, by: content.author.organisation.clone(), expires: later, content };
            if is_proposed.contains(&id) {
                proposed.push(new);
                continue;
            }

            // Few histories have private proposals, so others also pass through that state.
            if self.random.bool() {
                proposed.push(New { by: new.by.clone(), content: new.content.clone(), ..new });
            }
            promised.push(new);
        }

        let mut ended = was_proposed;
        ended.retain(|id| source.vault.content(id).is_none());
        for vault in [self.real.vault() as &dyn VaultStore, &self.twin.vault] {
            vault.discard(&ended)?;
            vault.keep_proposed(&proposed, now)?;
            vault.keep(&promised)?;
        }

        // The commit would hide a difference.
        Comparison { real: &self.real, twin: &self.twin, network }.compare_inventory()
    }

    /// Sometimes one of the members that the node serves writes off one content. Returns whether.
    fn write_off(&mut self, chain: &Chain) -> Result<bool> {
        let served = chain.registry.tenants(&self.twin.identity.organisation);
        let members = chain.registry.organisations.keys().filter(|name| served.contains(name));
        let member = self.random.choice(members.collect::<Vec<_>>());
        let Some((id, member)) = self.random.choice(self.twin.vault.lacking()).zip(member) else {
            return Ok(false);
        };

        if self.random.u32(..3) > 0 || self.twin.write_off(&id, member, chain).is_err() {
            return Ok(false);
        }
        self.real.vault().write_off(&[Loss::new(id.record, None)], member)?;
        Ok(true)
    }

    fn compare_reads(&mut self, network: &Network) -> Result {
        self.contents.extend(network.nodes.values().flat_map(|node| node.vault.stored()));
        let seed = self.random.u64(..);

        loop {
            let comparison = Comparison { real: &self.real, twin: &self.twin, network };
            let result = comparison.compare_reads(&self.contents, &mut Rng::with_seed(seed));
            if result.is_ok() || self.faults.flipped_bits == 0 {
                return result;
            }

            // The read that finds damage fails, and starts a rebuild.
            println!("  {}: {result:?}", self.twin.identity);
            self.faults.flipped_bits -= 1;
            self.real.settle()?;
        }
    }
}

fn fetch(node: &LocalNode<'_>, lacking: &[ContentId], source: &Node) -> Result {
    let mut contents = Vec::new();
    for need in needs(node, lacking, &[source.identity.clone()].into())? {
        if let Some(content) = source.vault.content(&need.id) {
            contents.push((need.id.record, PrivateContent::clone(&content)));
        }
    }

    keep_fetched(node, contents)?;
    Ok(())
}
