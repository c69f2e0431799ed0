//! Delivers proposals: from users to nodes, between nodes, and to the gateways when they are
//! complete.

use std::{collections::BTreeMap, sync::Arc};

use minidlt_logic::{
    intake::{Budget, Checked},
    proposals::{Depth, Follower, ProposalStore, Proposer, Viewer},
};
use minidlt_protocol::{
    block::SharedTransaction,
    private::PrivateContents,
    proposals::{Proposal, ProposalCopy, ProposalDigest, divide},
    transaction::{Endorsement, Transaction, id_of, open},
    types::{Hash, Identity, Name},
};

use super::{Gateway, Network, delivery::Message, signing::Submission};
use crate::{
    error::{Error, Result},
    node::{Node, unlimited},
};

/// Why the gateways have not taken complete proposals.
type Refusals = BTreeMap<Hash, Error>;

impl Network {
    /// The proposals that wait at any running node. This is for observers.
    pub fn waiting_proposals(&self) -> BTreeMap<Hash, Arc<Proposal>> {
        let running = self.nodes.values().filter(|node| node.is_running);
        let all = running.flat_map(|node| node.proposals.all());
        all.filter(|one| one.ending().is_none()).map(|one| (one.id(), one)).collect()
    }

    /// A proposal that any node has, even if it has ended. This is for observers.
    pub fn proposal(&self, id: &Hash) -> Option<Arc<Proposal>> {
        self.nodes.values().find_map(|node| node.proposals.get(id))
    }

    /// Whether a person sees a proposal at their node, and is asked to sign it.
    pub fn asks(&self, id: &Hash, person: &Identity) -> bool {
        let found = self.view_proposals(&Gateway::Own, person, |viewer| Ok(viewer.find(id)?));
        found.is_ok_and(|proposal| proposal.asks(person, &self.chain.registry))
    }

    pub(crate) fn view_proposals<T>(
        &self,
        gateway: &Gateway,
        who: &Identity,
        look: impl FnOnce(&Viewer<'_>) -> Result<T>,
    ) -> Result<T> {
        let node = self.node_at(gateway, &who.organisation)?;
        let is_connected = |peer: &Identity| {
            self.nodes.get(&peer.organisation).is_some_and(|peer| self.is_connected(peer))
        };
        look(&Viewer {
            inbox: node.inbox(&self.chain, self.now),
            who,
            may_read_private: node.shows_private_to(who, &self.chain),
            is_connected: &is_connected,
            log_read: &|_| {},
        })
    }

    /// Has a transaction wait at the nodes, or adds its endorsements to the one that does.
    pub fn propose(&mut self, submission: &Submission) -> Result<()> {
        let transaction =
            Transaction::parse((&submission.transaction).into(), &self.chain.network)?;
        self.propose_at(&Gateway::Own, &transaction.author, submission)
    }

    /// Signs a waiting proposal. If nobody else is missing, it is submitted.
    pub fn approve(&mut self, id: &Hash, person: &Identity) -> Result<()> {
        let proposal = self.view_proposals(&Gateway::Own, person, |viewer| Ok(viewer.find(id)?))?;
        let key = self.keyring.of(person, &self.chain.registry)?;
        let signature = key.sign(&proposal.transaction().statement());

        let (mut transaction, _) = open(proposal.transaction().bytes.as_slice())?;
        transaction.endorsements = vec![Endorsement { endorser: person.clone(), signature }];
        let submission = Submission { id: *id, transaction, contents: vec![] };
        self.propose_at(&Gateway::Own, person, &submission)
    }

    /// Also fails if the proposal is complete now, and its gateways refuse it.
    pub(crate) fn propose_at(
        &mut self,
        gateway: &Gateway,
        caller: &Identity,
        submission: &Submission,
    ) -> Result<()> {
        let (bare, endorsements) = divide(&(&submission.transaction).into())?;
        let transaction = (self.verify_relayed(&bare)?, &endorsements[..]);
        let contents = submission.private_contents();

        let node = self.node_at(gateway, &caller.organisation)?;
        let may_read_private = node.shows_private_to(caller, &self.chain);
        let by = Proposer { identity: caller.clone(), may_read_private };
        node.inbox(&self.chain, self.now).propose(&by, transaction, contents, budget_of(node))?;

        match self.spread_proposals()?.remove(&submission.id) {
            Some(refusal) if self.mempool.get(&submission.id).is_none() => Err(refusal),
            _ => Ok(()),
        }
    }

    /// Has each running node review its proposals, and exchange them with the others.
    pub(super) fn update_proposals(&mut self) -> Result<()> {
        for node in self.nodes.values().filter(|node| node.is_running) {
            let inbox = node.inbox(&self.chain, self.now);
            inbox.review(node.proposals.all(), Depth::Vault, Some(self.now))?;
        }
        self.spread_proposals().map(drop)
    }

    /// Has the running nodes submit their complete proposals again. A real node does so each
    /// minute, and when a peer connects.
    pub fn retry_proposals(&mut self) -> Result<()> {
        self.submit_proposals(Follower::submit_again).map(drop)
    }

    /// Has the connected nodes exchange proposals until none learns anything new. Then they submit
    /// those that have become complete.
    fn spread_proposals(&mut self) -> Result<Refusals> {
        self.repeat(Self::exchange_proposals)?;

        let rules = self.chain.registry.rules;
        self.submit_proposals(|follower, store| follower.news(store, rules).complete)
    }

    fn exchange_proposals(&mut self) -> Result<()> {
        let connected = self.nodes.iter().filter(|(_, node)| self.is_connected(node));
        let connected: Vec<_> = connected.map(|(name, _)| name.clone()).collect();

        loop {
            let before = self.count_changes();
            for from in &connected {
                for to in connected.iter().filter(|to| *to != from) {
                    self.announce_proposals(from, to)?;
                }
            }
            if self.count_changes() == before {
                return Ok(());
            }
        }
    }

    fn count_changes(&self) -> u64 {
        self.nodes.values().map(|node| node.proposals.now().changes().all).sum()
    }

    fn announce_proposals(&mut self, from: &Name, to: &Name) -> Result<()> {
        let tenants = self.chain.registry.tenants(to);
        let all = self.nodes[from].proposals.all();
        let told = all.iter().filter(|one| one.is_told_to(tenants));

        let digests: Vec<_> = told.map(|one| one.digest_for(tenants)).collect();
        if digests.is_empty() {
            return Ok(());
        }
        self.send(from, to, Message::Digests(digests))
    }

    /// Returns the request for the proposals that a node lacks.
    pub(super) fn compare_digests(
        &self,
        node: &Node,
        from: &Name,
        digests: &[ProposalDigest],
    ) -> Result<Option<Message>> {
        let tenants = self.chain.registry.tenants(from);
        let lacking = node.proposals.now().lacking(tenants, digests);
        let withdrawn = node.proposals.now().withdrawn_by(tenants, digests);
        for id in withdrawn {
            node.inbox(&self.chain, self.now).withdraw(&id)?;
        }
        Ok((!lacking.is_empty()).then_some(Message::GetCopies(lacking)))
    }

    /// A copy that is refused is requested again in the next exchange.
    pub(super) fn take_copies(
        &self,
        node: &Node,
        from: &Name,
        copies: Vec<ProposalCopy>,
    ) -> Result<()> {
        for copy in copies {
            if let Err(fault @ Error::Fault(_)) = self.take_copy(copy, from, node) {
                return Err(fault);
            }
        }
        Ok(())
    }

    fn take_copy(&self, copy: ProposalCopy, from: &Name, to: &Node) -> Result<()> {
        let (bare, endorsements) = divide(&copy.transaction)?;
        let id = id_of(&self.chain.network, &open(bare.as_slice())?.0.body);
        let is_new = to.proposals.get(&id).is_none();
        let bare = is_new.then(|| self.verify_relayed(&bare)).transpose()?;

        let inbox = to.inbox(&self.chain, self.now);
        Ok(inbox.merge((&id, from), (bare, &endorsements), copy, budget_of(to))?)
    }

    /// Has each running node submit the proposals that `choose` returns for it.
    fn submit_proposals(
        &mut self,
        choose: impl Fn(&mut Follower, &dyn ProposalStore) -> Vec<SharedTransaction>,
    ) -> Result<Refusals> {
        let mut chosen = Vec::new();
        for node in self.nodes.values_mut().filter(|node| node.is_running) {
            for complete in choose(&mut node.follower, &node.proposals) {
                // Otherwise its refusal would hide that of a node which the author may use.
                if complete.authorise(&self.chain.registry, Some(&node.identity)).is_ok() {
                    chosen.push((Gateway::Of(node.identity.organisation.clone()), complete));
                }
            }
        }

        let mut refusals = Refusals::new();
        for (gateway, complete) in chosen {
            let id = complete.id;
            if self.mempool.get(&id).is_some() {
                continue;
            }

            let (transaction, _) = open(complete.bytes.as_slice())?;
            match self.submit_at(&gateway, &Submission { id, transaction, contents: vec![] }) {
                Ok(()) => {}
                Err(fault @ Error::Fault(_)) => return Err(fault),
                Err(refusal) => _ = refusals.insert(id, refusal),
            }
        }
        Ok(refusals)
    }
}

/// A dishonest node keeps contents without checking them.
fn budget_of(node: &Node) -> &'static Budget<'static> {
    fn skip(_: &Transaction, _: &PrivateContents, _: &dyn Fn() -> Checked) -> Checked {
        Ok(Ok(()))
    }

    if node.is_honest { &unlimited } else { &skip }
}
