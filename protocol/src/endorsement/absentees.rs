//! The holders that need not endorse a transaction. One connected peer of each is asked all the
//! same, so that it usually has the content before the commit. Its answer decides nothing.
//!
//! Its signature is left out. Otherwise it could make the waiting transaction invalid, by replacing
//! its key.

use super::{Collection, PeerState, peers_of, peers_wanted};
use crate::{registry::Registry, types::Identity};

impl Collection {
    /// The peers of absentees that are still to be asked.
    pub(super) fn invite(
        &mut self,
        registry: &Registry,
        me: &Identity,
        can_be_asked: &impl Fn(&Identity) -> bool,
    ) -> Vec<Identity> {
        let mut hosts = self.submitted.absent_hosts(registry);
        hosts.retain(|host| peers_of(registry, host).all(|peer| !self.optional.contains(&peer)));
        if hosts.is_empty() {
            return vec![];
        }
        // A policy may name one as an alternative. Then its signature counts.
        let wanted = peers_wanted(&self.submitted, registry);
        let invited = hosts
            .difference(&wanted)
            .filter_map(|host| self.candidate(registry, host, me, can_be_asked));
        let invited: Vec<_> = invited.into_iter().collect();
        self.optional.extend(invited.iter().cloned());
        invited
    }

    /// The peers of absentees that were asked, and have not answered.
    pub fn awaited_absentees(&self) -> impl Iterator<Item = &Identity> {
        let is_open = |peer: &&Identity| {
            matches!(self.asked.get(peer), Some(PeerState::Waiting | PeerState::Silent))
        };
        self.optional.iter().filter(is_open)
    }
}
