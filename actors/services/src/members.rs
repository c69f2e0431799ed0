//! Who is enrolled, for all parts of the node. This is the registry as of the last block, as the
//! Store publishes it. A node that is behind adds the membership proofs that it got from others.
//! The differences between the nodes' clocks are here, too, and which rules their programs know.

use std::{collections::BTreeSet, sync::Arc};

use minidlt_logic::{
    LocalNode, Present,
    stores::{LedgerStore, VaultStore},
};
use minidlt_protocol::{
    block::Head,
    genesis::Lineage,
    membership::ProvenMembers,
    registry::{MemberStatus, Registry, VALIDATOR_UPDATE_DELAY},
    types::{Height, Identity, RulesVersion, Timestamp},
    vote::ValidatorSet,
};
use minidlt_storage::ledger::reader::Reader;
use tokio::sync::watch;

use crate::{
    clock,
    clocks::{Clocks, Medians},
    cpu_shares::CpuShares,
    ledger_clock::LedgerClock,
    member_overlay::MemberOverlay,
    programs::Programs,
    recovery::RecoveryStage,
};

/// A shared handle, cheap to clone and to read.
#[derive(Clone)]
pub struct Members {
    heads: watch::Receiver<Head>,
    registries: watch::Receiver<Arc<Registry>>,
    lineage: Option<Lineage>,
    introductions: MemberOverlay,
    clocks: Clocks,
    programs: Programs,
    cpu_shares: CpuShares,
    token_failure: watch::Sender<Option<String>>,
    recovery: watch::Sender<RecoveryStage>,
}

impl Present for Members {
    fn registry(&self) -> Arc<Registry> {
        self.registry()
    }

    fn now(&self) -> Timestamp {
        self.ledger_clock().now
    }
}

impl Members {
    /// The registry must be published before the head that it belongs to.
    pub fn new(heads: watch::Receiver<Head>, registries: watch::Receiver<Arc<Registry>>) -> Self {
        Self {
            heads,
            registries,
            lineage: None,
            introductions: MemberOverlay::default(),
            clocks: Clocks::default(),
            programs: Programs::default(),
            cpu_shares: CpuShares::default(),
            token_failure: watch::Sender::default(),
            recovery: watch::Sender::default(),
        }
    }

    /// Who is enrolled by a ledger.
    pub fn of(ledger: &Reader) -> Self {
        Self {
            lineage: Some(ledger.lineage().clone()),
            ..Self::new(ledger.heads(), ledger.registries())
        }
    }

    pub fn cpu_shares(&self) -> &CpuShares {
        &self.cpu_shares
    }

    /// Why this node cannot sign, while its token fails.
    pub fn token_failure(&self) -> Option<String> {
        self.token_failure.borrow().clone()
    }

    pub fn set_token_failure(&self, failure: Option<String>) {
        self.token_failure.send_replace(failure);
    }

    pub fn recovery(&self) -> RecoveryStage {
        *self.recovery.borrow()
    }

    pub fn recovery_stages(&self) -> watch::Receiver<RecoveryStage> {
        self.recovery.subscribe()
    }

    /// The node with these stores, as it is now.
    pub fn node<'a>(
        &'a self,
        ledger: &'a dyn LedgerStore,
        vault: &'a dyn VaultStore,
    ) -> LocalNode<'a> {
        let node = LocalNode::new(ledger, vault, self.registry(), self.ledger_clock().now);
        LocalNode { present: Some(self), ..node }
    }

    pub fn set_recovery(&self, stage: RecoveryStage) {
        self.recovery.send_replace(stage);
    }

    pub fn registry(&self) -> Arc<Registry> {
        self.registries.borrow().clone()
    }

    /// The last block whose members this node knows, and these. It is the head, unless the node
    /// still fetches blocks from before a recovery: then the genesis knows better.
    pub fn newest(&self) -> (Height, Arc<Registry>) {
        // Read the head first. The registry may then be that of a later block, which does no harm.
        let head = self.heads.borrow().height;
        let ahead = self.lineage.as_ref().filter(|lineage| head < lineage.recovered_at());
        let recovered = ahead.and_then(|lineage| {
            Some((lineage.recovered_at(), lineage.recovered_members()?.clone()))
        });
        recovered.unwrap_or_else(|| (head, self.registry()))
    }

    /// Returns the peers with their keys, CAs and addresses: those of the last block, updated by
    /// newer membership proofs. This registry has no users and no policies. Do not use it to decide
    /// what a block may contain.
    pub fn peers(&self) -> Arc<Registry> {
        let (height, registry) = self.newest();
        self.introductions.over(registry, height)
    }

    /// Takes the entries of a membership proof. Returns `false` if they were known.
    pub fn introduce(&self, proven_members: &ProvenMembers) -> bool {
        self.introductions.take(proven_members, self.newest().0)
    }

    /// The time by which transactions and blocks are judged.
    pub fn ledger_clock(&self) -> LedgerClock {
        LedgerClock::new(clock::now(), self.middle())
    }

    /// The time by the clocks of most validators. `None` while this node does not know them. Its
    /// own clock alone may be wrong, and must not decide what is lost for good. So of two clocks,
    /// the slower one counts. With a single validator, the clocks of all nodes count; a node alone
    /// has no such time.
    pub fn agreed_time(&self) -> Option<Timestamp> {
        let middle = if self.validators().as_slice().len() > 1 {
            self.middle()?
        } else {
            let registry = self.registry();
            let active = registry.nodes.iter().filter(|(_, node)| node.standing.is_active());
            let names: Vec<&Identity> = active.map(|(name, _)| name).collect();
            self.clocks.middle(names.iter().copied()).filter(|_| names.len() > 1)?
        };
        Some(Timestamp::from_millis(clock::now().millis().saturating_add_signed(middle.slower)))
    }

    fn middle(&self) -> Option<Medians> {
        let validators = self.validators();
        self.clocks.middle(validators.as_slice().iter().map(|voter| &voter.identity))
    }

    /// How far the clocks of peers differ from this node's.
    pub fn clocks(&self) -> &Clocks {
        &self.clocks
    }

    /// Which rules the programs of peers know.
    pub fn programs(&self) -> &Programs {
        &self.programs
    }

    /// The validators of the next two heights whose programs do not know these rules, as far as
    /// node `me` can tell.
    pub fn validators_without(&self, rules: RulesVersion, me: &Identity) -> BTreeSet<Identity> {
        let registry = self.registry();
        let next = self.heads.borrow().height.next();
        let validators = [next, next.next()].map(|height| registry.validators_at(height).clone());
        let names =
            validators.iter().flat_map(|set| set.as_slice()).map(|validator| &validator.identity);
        let knows = |name: &Identity| name == me || self.programs.known_by(name) >= Some(rules);
        names.filter(|name| !knows(name)).cloned().collect()
    }

    pub fn head(&self) -> Head {
        self.heads.borrow().clone()
    }

    /// Changes with each commit, when the block is on disk.
    pub fn heads(&self) -> watch::Receiver<Head> {
        self.heads.clone()
    }

    /// The validators of the next height.
    pub fn validators(&self) -> Arc<ValidatorSet> {
        let (height, registry) = self.newest();
        registry.validators_at(height.next()).clone()
    }

    /// The validators of this height. `None` means that they are not known yet.
    pub fn validators_at(&self, height: Height) -> Option<Arc<ValidatorSet>> {
        let (validators, is_known) = self.last_validators_up_to(height);
        is_known.then_some(validators)
    }

    /// The last validators up to this height that are known, and whether it is certain that they
    /// are its own.
    pub fn last_validators_up_to(&self, height: Height) -> (Arc<ValidatorSet>, bool) {
        let is_old = self.lineage.as_ref().is_some_and(|lineage| height <= lineage.recovered_at());
        let (head, registry) =
            if is_old { (self.head().height, self.registry()) } else { self.newest() };
        (registry.validators_at(height).clone(), height <= self.validators_known_after(head))
    }

    /// The last height whose validators are certain after this block. Those after a recovery do not
    /// follow from it.
    pub fn validators_known_after(&self, head: Height) -> Height {
        let recoveries =
            self.lineage.iter().flat_map(Lineage::recoveries).map(|recovery| recovery.height);
        let usual = Height::new(head.get().saturating_add(VALIDATOR_UPDATE_DELAY));
        recoveries.filter(|last| *last > head).fold(usual, Height::min)
    }

    /// Whether this node keeps a connection with that node.
    pub fn accepts(&self, node: &Identity) -> bool {
        let height = self.heads.borrow().height.next();
        self.peers().accepted_node(node, height).is_some()
    }

    /// Why no other node connects with this one, if it was suspended or revoked as far as it knows.
    /// For people.
    pub fn exclusion(&self, me: &Identity) -> Option<String> {
        match self.peers().nodes.get(me)?.standing {
            MemberStatus::Active => None,
            MemberStatus::Suspended => Some(format!(
                "this node is suspended on the ledger, so no other node connects with it, until an \
                 admin resumes it through another node: minidlt node resume {me} --node URL"
            )),
            MemberStatus::Revoked => {
                Some("this node is revoked on the ledger, so no other node connects with it".into())
            }
        }
    }

    /// Waits for a change of the registry or a new membership proof, and with `or_head` also for a
    /// new head. `None` means that there will be no more.
    pub async fn changed(&mut self, or_head: bool) -> Option<()> {
        tokio::select! {
            changed = self.registries.changed() => changed.ok(),
            changed = self.introductions.changed() => changed,
            changed = self.heads.changed(), if or_head => changed.ok(),
        }
    }
}
