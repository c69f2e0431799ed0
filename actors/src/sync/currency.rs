//! Decides which block a node needs in order to be *current*.
//!
//! A node is current if it has the blocks of so many validators, itself included, that the rest
//! cannot decide one. These are its *witnesses*.
//!
//! | validators | witnesses |
//! |---|--:|
//! | one, or any number with full consent | 1 |
//! | four, of which three decide | 2 |
//! | seven, of which five decide | 3 |
//!
//! The lowest claims count, so a validator that invents a height only stops being a witness.

use minidlt_protocol::types::Height;
use minidlt_services::messages::sync::Requirement;

/// What a node knows about the end of the chain.
#[derive(Debug, Clone)]
pub struct Knowledge {
    pub validators: usize,
    pub quorum: usize,
    pub head: Height,
    /// Whether this node is a validator, and has all blocks that it has voted for.
    pub is_witness: bool,
    /// The last heights that the other connected validators have claimed.
    pub claims: Vec<Height>,
    /// The highest block whose certificate this node has checked.
    pub proven: Height,
    /// Whether this node's organisation was removed. It gets no further block.
    pub has_left: bool,
}

impl Knowledge {
    /// How many witnesses the node needs.
    pub fn witnesses(&self) -> usize {
        if self.has_left {
            return 0;
        }

        // Nodes that have lost their disks would confirm to each other that the chain is empty.
        let may_be_wiped = self.head == Height::GENESIS && !self.is_witness;
        if may_be_wiped { self.quorum } else { self.validators - self.quorum + 1 }
    }
}

pub fn requirement(mut knowledge: Knowledge) -> Requirement {
    let needed = knowledge.witnesses();
    if needed == 0 {
        return Requirement::Block(Height::GENESIS);
    }

    if knowledge.is_witness {
        knowledge.claims.push(Height::GENESIS);
    }
    knowledge.claims.sort_unstable();
    let Some(&claimed) = knowledge.claims.get(needed - 1) else {
        return Requirement::Witnesses { heard: knowledge.claims.len(), needed };
    };

    // One validator can complete a certificate in secret, show it, and withhold the block. But
    // honest validators have the block before.
    let proven = knowledge.proven.previous().unwrap_or_default();
    Requirement::Block(claimed.max(proven))
}

#[cfg(test)]
mod tests {
    use super::*;

    const VALIDATOR: bool = true;
    const PEER: bool = false;

    /// A node with ten blocks.
    fn node((validators, quorum): (usize, usize), is_witness: bool, claims: &[u64]) -> Knowledge {
        Knowledge {
            validators,
            quorum,
            head: Height::new(10),
            is_witness,
            claims: claims.iter().copied().map(Height::new).collect(),
            proven: Height::GENESIS,
            has_left: false,
        }
    }

    #[test]
    fn node_needs_the_blocks_of_validators_without_which_none_is_decided() {
        let block = |height| Requirement::Block(Height::new(height));
        let witnesses = |heard, needed| Requirement::Witnesses { heard, needed };
        let shown = |height, node| Knowledge { proven: Height::new(height), ..node };
        let empty = |node| Knowledge { head: Height::GENESIS, ..node };
        let left = |node| Knowledge { has_left: true, ..node };

        // The number of validators, and their quorum.
        let single = (1, 1);
        let full_consent = (4, 4);
        let bft = (4, 3);
        let seven = (7, 5);

        let cases = [
            ("the only validator", node(single, VALIDATOR, &[]), block(0)),
            ("its peer", node(single, PEER, &[12]), block(12)),
            ("peers that see only each other", node(single, PEER, &[]), witnesses(0, 1)),
            ("full consent, one down", node(full_consent, VALIDATOR, &[10, 10]), block(0)),
            ("full consent, alone", node(full_consent, VALIDATOR, &[]), block(0)),
            ("full consent, a peer", node(full_consent, PEER, &[10]), block(10)),
            ("one of four down", node(bft, VALIDATOR, &[10, 10]), block(10)),
            ("two of four down", node(bft, VALIDATOR, &[10]), block(10)),
            ("one of four alone", node(bft, VALIDATOR, &[]), witnesses(1, 2)),
            ("one of four behind", node(bft, VALIDATOR, &[15, 14, 15]), block(14)),
            ("a peer that hears one", node(bft, PEER, &[10]), witnesses(1, 2)),
            ("a peer that hears two", node(bft, PEER, &[11, 9]), block(11)),
            ("two of seven", node(seven, VALIDATOR, &[10]), witnesses(2, 3)),
            ("three of seven", node(seven, VALIDATOR, &[10, 10]), block(10)),
            ("an invented height", node(bft, VALIDATOR, &[999, 10]), block(10)),
            ("the same, told to a peer", node(bft, PEER, &[10, 999, 10]), block(10)),
            ("a denied height", node(bft, PEER, &[0, 15, 15]), block(15)),
            ("a withheld block", shown(11, node(full_consent, VALIDATOR, &[11])), block(10)),
            ("an old copy of a disk", shown(15, node(full_consent, VALIDATOR, &[15])), block(14)),
            ("a new network", empty(node(bft, VALIDATOR, &[0])), block(0)),
            ("lost disks", empty(node(bft, PEER, &[0, 0])), witnesses(2, 3)),
            ("a member that has left", left(shown(15, node(bft, PEER, &[]))), block(0)),
        ];
        for (case, knowledge, expected) in cases {
            assert_eq!(requirement(knowledge), expected, "{case}");
        }
    }
}
