//! Messages of the next height, kept until this node gets there, because other nodes may be one
//! height ahead. Their signatures are already verified. Each sender has a limit, so that none can
//! crowd out another.

use std::collections::BTreeMap;

use minidlt_protocol::{
    message::CheckedConsensus,
    types::{Height, Identity},
};

/// Limit: most messages about the next height that are kept of one sender: a proposal, and the
/// votes of some rounds. Others are dropped, and sent again or fetched.
const MAX_PER_SENDER: usize = 32;
/// Limit: most blocks among them. Each is at most as large as the list of a block's leaf hashes.
const MAX_BODIES_PER_SENDER: usize = 2;

#[derive(Default)]
pub struct EarlyMessages {
    height: Height,
    messages: BTreeMap<Identity, Vec<CheckedConsensus>>,
}

/// The height of a message.
pub fn height_of(content: &CheckedConsensus) -> Height {
    match content {
        CheckedConsensus::Message(message) => message.get().height(),
        CheckedConsensus::Body(block) => block.header.height,
    }
}

impl EarlyMessages {
    /// Keeps a message of the height after `current`. Blocks of heights further ahead will be
    /// fetched.
    pub fn keep(&mut self, current: Height, sender: &Identity, content: CheckedConsensus) {
        let height = height_of(&content);
        if height != current.next() {
            return;
        }
        if self.height != height {
            self.messages.clear();
            self.height = height;
        }
        let kept = self.messages.entry(sender.clone()).or_default();
        let is_body = |content: &CheckedConsensus| matches!(content, CheckedConsensus::Body(_));
        let bodies = kept.iter().filter(|kept| is_body(kept)).count();
        if kept.len() < MAX_PER_SENDER && !(is_body(&content) && bodies >= MAX_BODIES_PER_SENDER) {
            kept.push(content);
        }
    }

    /// Whether a validator has begun this height. A block alone does not show that, because nobody
    /// has signed it.
    pub fn begins(&self, height: Height) -> bool {
        let is_signed = |kept: &CheckedConsensus| matches!(kept, CheckedConsensus::Message(_));
        self.height == height && self.messages.values().flatten().any(is_signed)
    }

    /// Returns the messages of this height with their senders. The messages of one sender are in
    /// the order in which they came.
    pub fn take(&mut self, height: Height) -> Vec<(Identity, CheckedConsensus)> {
        if self.height != height {
            return Vec::new();
        }
        let messages = std::mem::take(&mut self.messages);
        messages
            .into_iter()
            .flat_map(|(sender, kept)| kept.into_iter().map(move |m| (sender.clone(), m)))
            .collect()
    }

    pub fn forget_up_to(&mut self, height: Height) {
        if self.height <= height {
            self.messages.clear();
        }
    }
}

#[cfg(test)]
pub mod tests {
    use minidlt_protocol::{
        block::{CompactBlock, Header},
        consensus::ConsensusMessage,
        crypto::SecretKey,
        types::{Hash, Round, RulesVersion, Timestamp},
        vote::{ConsensusMode, Phase, SignedVote, Validator, ValidatorSet, Vote},
    };

    use super::*;

    pub fn who(name: &str) -> Identity {
        format!("{name}@Org01").parse().unwrap()
    }

    fn vote(height: u64, round: u32) -> CheckedConsensus {
        let key = SecretKey::from_bytes(&[1; 32]).unwrap();
        let voter = who("node0");
        let network = Hash::ZERO;
        let validators = ValidatorSet::new(
            ConsensusMode::Bft,
            vec![Validator { identity: voter.clone(), key: key.public_key() }],
        );
        let vote = Vote {
            phase: Phase::Prevote,
            height: Height::new(height),
            round: Round::new(round),
            block: None,
        };
        let signature = key.sign(&vote.statement(&network));
        let wire = ConsensusMessage::Vote(SignedVote { voter, vote, signature });
        CheckedConsensus::Message(wire.verify(&network, &validators).unwrap())
    }

    pub fn block(height: u64, created: u64) -> CompactBlock {
        let header = Header {
            height: Height::new(height),
            round: Round::ZERO,
            created: Timestamp::from_millis(created),
            previous: Hash::ZERO,
            proposer: who("node0"),
            transactions_root: Hash::ZERO,
            results_root: Hash::ZERO,
            state_root: Hash::ZERO,
            rules: RulesVersion::LATEST,
        };
        CompactBlock { header, leaves: Vec::new() }
    }

    fn body(height: u64, created: u64) -> CheckedConsensus {
        CheckedConsensus::Body(block(height, created))
    }

    #[test]
    fn early_messages_are_limited_for_each_sender() {
        let mut early = EarlyMessages::default();
        let now = Height::new(4);
        for round in 0..1_000 {
            early.keep(now, &who("byzantine"), vote(5, round));
            early.keep(now, &who("byzantine"), vote(6, round));
        }
        early.keep(now, &who("honest"), vote(5, 0));
        let senders: Vec<_> =
            early.take(Height::new(5)).into_iter().map(|(sender, _)| sender).collect();
        assert_eq!(
            senders.iter().filter(|sender| **sender == who("byzantine")).count(),
            MAX_PER_SENDER
        );
        assert_eq!(senders.iter().filter(|sender| **sender == who("honest")).count(), 1);
        assert!(early.take(Height::new(6)).is_empty());
    }

    #[test]
    fn early_blocks_leave_room_for_votes() {
        let mut early = EarlyMessages::default();
        let now = Height::new(4);
        (0..10).for_each(|at| early.keep(now, &who("byzantine"), body(5, at)));
        early.keep(now, &who("byzantine"), vote(5, 0));
        assert_eq!(early.take(Height::new(5)).len(), MAX_BODIES_PER_SENDER + 1);
    }

    #[test]
    fn early_messages_of_decided_heights_are_dropped() {
        let mut early = EarlyMessages::default();
        early.keep(Height::new(4), &who("a"), vote(5, 0));
        early.forget_up_to(Height::new(4));
        assert!(early.begins(Height::new(5)));
        early.forget_up_to(Height::new(5));
        assert!(!early.begins(Height::new(5)));
    }

    #[test]
    fn early_block_without_a_signed_message_begins_no_height() {
        let mut early = EarlyMessages::default();
        early.keep(Height::new(4), &who("byzantine"), body(5, 0));
        assert!(!early.begins(Height::new(5)));
        early.keep(Height::new(4), &who("honest"), vote(5, 0));
        assert!(early.begins(Height::new(5)));
    }
}
