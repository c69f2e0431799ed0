//! When another version of the rules comes in force, on which the members have agreed
//! (`protocol/rules/src/registry/rules.rs`).
//!
//! All validators must understand the first block of a new version, or the network would stop. So
//! this node proposes it, and accepts it, only while the programs of all of them know the version.
//! Nodes may disagree on that, and then a round is lost. The next round goes on by the old version,
//! and the proposer waits longer before it tries again.

use std::time::{Duration, Instant};

use minidlt_protocol::{
    block::Header,
    types::{Hash, Height, Identity, Round, RulesVersion},
};

use super::Consensus;

/// The longest pause between two attempts, in heights or in seconds.
const LONGEST_PAUSE: u64 = 1_024;

/// This node's attempts to put a version in force.
#[derive(Default)]
pub struct Attempts {
    /// The first height at which it may try again.
    next: Height,
    /// When it may try again at any height. An idle network makes no blocks.
    next_time: Option<Instant>,
    pause: u64,
}

impl Attempts {
    fn made(&mut self, height: Height, now: Instant) {
        self.pause = (2 * self.pause).clamp(1, LONGEST_PAUSE);
        self.next = Height::new(height.get().saturating_add(self.pause));
        self.next_time = Some(now + Duration::from_secs(self.pause));
    }

    fn is_due(&self, height: Height, now: Instant) -> bool {
        height >= self.next || self.next_time.is_some_and(|time| now >= time)
    }
}

impl Consensus {
    /// The version by which this node makes a block in this round.
    pub(super) fn choose_rules(&mut self, round: Round) -> RulesVersion {
        match self.coming_rules().filter(|_| round == Round::ZERO) {
            Some(version) => {
                self.attempts.made(self.height(), Instant::now());
                version
            }
            None => self.registry.rules,
        }
    }

    /// The newest version on which the members have agreed, if it may come in force with the next
    /// block.
    pub(super) fn coming_rules(&self) -> Option<RulesVersion> {
        let height = self.height();
        if !self.attempts.is_due(height, Instant::now()) {
            return None;
        }

        let members = &self.links.members;
        let agreed = self
            .registry
            .agreed_rules()
            .filter(|agreed| agreed.from <= height)
            .map(|agreed| agreed.version);
        let is_known = |version: &RulesVersion| {
            *version <= RulesVersion::LATEST
                && members.validators_without(*version, &self.me).is_empty()
        };
        agreed.filter(is_known).max()
    }

    /// A validator whose program does not know the rules of this block, if it would be the first by
    /// these rules. If a quorum has accepted the block, others may depend on it, and no other block
    /// may be decided any more.
    pub(super) fn unready_for(&self, block: &Hash, header: &Header) -> Option<Identity> {
        let is_first = header.rules > self.registry.rules;
        if !is_first || self.has_polka(block) {
            return None;
        }
        self.links.members.validators_without(header.rules, &self.me).pop_first()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pause_ends_with_time_if_no_blocks_come() {
        let start = Instant::now();
        let mut attempts = Attempts::default();
        for height in [1, 2, 4] {
            attempts.made(Height::new(height), start);
        }

        assert!(!attempts.is_due(Height::new(5), start + Duration::from_secs(3)));
        assert!(attempts.is_due(Height::new(5), start + Duration::from_secs(4)));
        assert!(attempts.is_due(Height::new(8), start));
    }
}
