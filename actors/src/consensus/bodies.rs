//! The proposed blocks of a height: wanted by the core, offered by peers, assembled, checked.
//!
//! Whether the transactions of a block fit its header can be checked only when all are here. So
//! each offer is kept under the name of its sender. Only the proposer in the header, and the
//! validator that proposes the block now, may offer it. A Byzantine node therefore spoils only its
//! own offer.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    block::{CompactBlock, SharedTransaction},
    types::{Hash, Identity, Round},
};

/// Limit: most blocks of one height for which offers are kept. An enrolled node can fill this with
/// headers of its own. So blocks that no proposal names are replaced first, and then those of
/// earlier rounds.
const MAX_OFFERED: usize = 16;

/// The proposal that makes a block wanted.
#[derive(Debug, Clone)]
pub struct ProposalOrigin {
    pub round: Round,
    pub proposer: Identity,
}

/// A block with its transactions, which were checked.
#[derive(Debug, Clone)]
pub struct Body {
    pub block: CompactBlock,
    pub transactions: Vec<SharedTransaction>,
}

/// The proposed blocks of one height.
#[derive(Debug, Default)]
pub struct Bodies {
    offered: BTreeMap<Hash, BTreeMap<Identity, CompactBlock>>,
    complete: BTreeMap<Hash, Body>,
    wanted: BTreeMap<Hash, ProposalOrigin>,
    /// Wanted blocks that are old, or of another round.
    without_polka: BTreeSet<Hash>,
    proposed: Option<Hash>,
}

impl Bodies {
    /// The block that was proposed last.
    pub fn proposed(&self) -> Option<Hash> {
        self.proposed
    }

    /// The core wants this block, which this validator proposes now.
    pub fn want(&mut self, hash: Hash, round: Round, proposer: Identity) {
        self.proposed = Some(hash);
        self.wanted.insert(hash, ProposalOrigin { round, proposer });
    }

    /// Takes a peer's offer. Returns `false` if the peer may not offer this block, or if there is
    /// no room.
    pub fn offer(&mut self, hash: Hash, peer: &Identity, block: CompactBlock) -> bool {
        let asked = self.wanted.get(&hash).is_some_and(|wanted| wanted.proposer == *peer);
        if *peer != block.header.proposer && !asked {
            return false;
        }
        // A repeated offer is not taken: it has nothing new, and would be checked again each time.
        // If the block is still wanted, the core asks again, and then the first offer is checked
        // again.
        if self.offered.get(&hash).is_some_and(|offers| offers.contains_key(peer)) {
            return false;
        }
        if self.offered.len() >= MAX_OFFERED && !self.offered.contains_key(&hash) {
            // First those that no proposal names, then those of the earliest round.
            let round_of = |hash: &Hash| self.wanted.get(hash).map(|wanted| wanted.round);
            let least = self.offered.keys().min_by_key(|offered| round_of(offered)).copied();
            match least
                .filter(|least| round_of(least).is_none() || round_of(least) < round_of(&hash))
            {
                Some(least) => drop(self.offered.remove(&least)),
                None => return false,
            }
        }
        self.offered.entry(hash).or_default().insert(peer.clone(), block);
        true
    }

    /// The proposal that makes this block wanted, if any.
    pub fn wanted(&self, hash: &Hash) -> Option<&ProposalOrigin> {
        self.wanted.get(hash)
    }

    /// The offered blocks that are wanted for this round.
    pub fn offered_in(&self, round: Round) -> Vec<Hash> {
        let of_round = self
            .wanted
            .iter()
            .filter(|(hash, wanted)| wanted.round == round && self.offered.contains_key(*hash));
        of_round.map(|(hash, _)| *hash).collect()
    }

    /// Returns the offer to try next. The offer of the validator that proposes the block now comes
    /// first.
    pub fn offered(&self, hash: &Hash) -> Option<(&Identity, &CompactBlock)> {
        let offers = self.offered.get(hash)?;
        let now = self.wanted.get(hash).and_then(|wanted| offers.get_key_value(&wanted.proposer));
        now.or_else(|| offers.first_key_value())
    }

    /// Sets a block aside until a quorum is known to have prevoted for it.
    pub fn await_polka(&mut self, hash: Hash) {
        self.without_polka.retain(|hash| self.offered.contains_key(hash));
        self.without_polka.insert(hash);
    }

    /// Takes the blocks that were set aside, and have their polka now.
    pub fn take_with_polka(&mut self, has_polka: impl FnMut(&Hash) -> bool) -> Vec<Hash> {
        self.without_polka.extract_if(.., has_polka).collect()
    }

    /// Takes a block that was checked, or that this node has built.
    pub fn complete(&mut self, hash: Hash, body: Body) {
        self.proposed = Some(hash);
        self.offered.remove(&hash);
        self.complete.insert(hash, body);
    }

    pub fn get(&self, hash: &Hash) -> Option<&Body> {
        self.complete.get(hash)
    }

    /// All transactions of the complete blocks.
    pub fn transactions(&self) -> Vec<SharedTransaction> {
        self.complete.values().flat_map(|body| body.transactions.iter().cloned()).collect()
    }

    /// Forgets that the block was wanted, because the core has its answer.
    pub fn answered(&mut self, hash: &Hash) {
        self.wanted.remove(hash);
        self.offered.remove(hash);
    }

    pub fn take(&mut self, hash: &Hash) -> Option<Body> {
        self.complete.remove(hash)
    }
}

#[cfg(test)]
mod tests {
    use super::{
        super::next_height::tests::{block, who},
        *,
    };

    /// Otherwise, a node on a slow network would refuse every block after some rounds.
    #[test]
    fn block_of_a_later_round_takes_the_place_of_an_earlier_one() {
        let mut bodies = Bodies::default();
        let hash = |round: u32| Hash::from_bytes([round as u8; 32]);
        for round in 1..=40 {
            bodies.want(hash(round), Round::new(round), who("node0"));
            assert!(bodies.offer(hash(round), &who("node0"), block(1, round.into())), "{round}");
            assert_eq!(bodies.offered_in(Round::new(round)), [hash(round)]);
        }
        assert_eq!(bodies.offered.len(), MAX_OFFERED);
        assert!(!bodies.offer(hash(99), &who("node0"), block(1, 99)), "nobody has proposed it");
        assert!(
            bodies.offered_in(Round::new(40)) == [hash(40)]
                && bodies.offered_in(Round::new(9)).is_empty()
        );
    }
}
