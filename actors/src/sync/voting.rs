//! Tells the operator whether this node votes, and if not, why, and what to do.

use minidlt_protocol::sync::Participation;
use minidlt_services::messages::sync::{VotingState, VotingStatus};

use super::Sync;

impl Sync {
    pub(super) fn voting(&self) -> VotingStatus {
        let voting = |state, from, reason: Option<String>| VotingStatus { state, from, reason };
        let Some(voter) = self.validators.get(&self.me) else {
            let exclusion = self.members.exclusion(&self.me);
            let reason = exclusion.unwrap_or_else(|| "this node is not an orderer".into());
            return voting(VotingState::Following, None, Some(reason));
        };
        if let Some(reason) = self.members.token_failure() {
            return voting(VotingState::Following, None, Some(reason));
        }
        if !self.links.keys.borrow().contains(&voter.key) {
            let reason = format!(
                "the ledger has another signing key for this node, {}: put the file with its \
                 private key beside the one in use, as node.key.next, mode 0600; if it is there, \
                 the log says why it is unusable",
                voter.key
            );
            return voting(VotingState::Following, None, Some(reason));
        }
        if self.fork.is_some() {
            let reason =
                "two blocks are certified at one height: see `fork`, and show it to all members";
            return voting(VotingState::Halted, None, Some(reason.into()));
        }
        match self.rules.participation() {
            Participation::Halted => {
                voting(VotingState::Halted, None, Some("a fork was seen".into()))
            }
            Participation::TakesPart { from } if from <= self.head.next() => {
                voting(VotingState::Voting, Some(from), None)
            }
            Participation::TakesPart { from } if from <= self.rules.height_of_others().next() => {
                let reason = format!("catching up to height {from}, and votes from there on");
                voting(VotingState::Waiting, Some(from), Some(reason))
            }
            Participation::TakesPart { from } => {
                let reason = format!(
                    "it may have voted below height {from}, and votes again from there on; submit \
                     any record to get there. Only if the others cannot commit it without this \
                     node, and it is certain where it cannot have voted, start it with --vote-from \
                     HEIGHT"
                );
                voting(VotingState::Abstaining, Some(from), Some(self.without_record(&reason)))
            }
            Participation::Waits { from, matching, needed } => {
                let reason = format!(
                    "{matching} other validators have shown that this node has their last block, \
                     {needed} are needed (the genesis' `synchronise`)"
                );
                voting(VotingState::Waiting, Some(from), Some(reason))
            }
            Participation::Abstains { shown, needed, others } if others >= needed => {
                let reason = format!(
                    "{shown} other validators have shown their height, {needed} are needed to know \
                     where it may have voted"
                );
                voting(VotingState::Abstaining, None, Some(self.without_record(&reason)))
            }
            Participation::Abstains { .. } => {
                let reason = "the others cannot decide without it: if it is certain that it has \
                              never voted at some height or above, start it with --vote-from \
                              HEIGHT";
                voting(VotingState::Abstaining, None, Some(self.without_record(reason)))
            }
        }
    }

    /// The only validator is a quorum by itself. Until it may vote for the next block, other nodes
    /// may have later ones.
    pub(super) fn may_have_lost_blocks(&self) -> bool {
        let is_alone = matches!(self.validators.as_slice(), [only] if only.identity == self.me);
        let votes = matches!(
            self.rules.participation(),
            Participation::TakesPart { from } if from <= self.head.next()
        );
        is_alone && !votes && self.members.peers().nodes.len() > 1
    }

    /// Whether this node is a validator that has all blocks for which it has voted. Without its vote
    /// log it cannot know that, unless no other node could have more.
    pub(super) fn is_witness(&self) -> bool {
        if self.validators.get(&self.me).is_none() {
            return false;
        }
        if self.members.peers().nodes.len() == 1 {
            return true;
        }
        match self.rules.participation() {
            Participation::TakesPart { from } | Participation::Waits { from, .. } => {
                from <= self.head.next()
            }
            Participation::Abstains { .. } | Participation::Halted => false,
        }
    }

    /// Why this node abstains. A wrong `data_dir` looks like a lost disk, and then all else is
    /// wrong, too. If the operator has claimed something that does not hold, this says so.
    fn without_record(&self, reason: &str) -> String {
        let claim = self.refuted.map(|(from, block)| {
            format!(
                " (--vote-from {from} does not count: it may have voted at block {block}, which \
                 exists)"
            )
        });
        format!(
            "there was no record of its votes in {}: is data_dir right? If the record was lost, \
             {reason}{}",
            self.data_dir.display(),
            claim.unwrap_or_default()
        )
    }
}
