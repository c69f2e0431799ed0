//! How long a complete transaction waits for the holders that need not endorse it.

use std::{collections::BTreeMap, time::Duration};

use minidlt_protocol::types::Identity;
use tokio::time::Instant;

/// Limit: how long an agreed step that has all its endorsements waits for its other holders. They
/// fetch it afterwards.
pub const GRACE: Duration = Duration::from_millis(300);
/// Limit: how long no agreed step waits for a holder's node that was late. It is still sent the
/// contents.
const LATE_FOR: Duration = Duration::from_secs(60);

/// When each node last missed the grace period.
#[derive(Default)]
pub struct LatePeers(BTreeMap<Identity, Instant>);

impl LatePeers {
    pub fn add(&mut self, peer: &Identity, now: Instant) {
        self.0.insert(peer.clone(), now);
    }

    pub fn contains(&self, peer: &Identity, now: Instant) -> bool {
        self.0.get(peer).is_some_and(|missed| now < *missed + LATE_FOR)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn late_peer_is_waited_for_again_after_a_while() {
        let [slow, other] =
            ["node@Slow", "node@Other"].map(|peer| peer.parse::<Identity>().unwrap());
        let now = Instant::now();
        let mut late = LatePeers::default();
        late.add(&slow, now);
        assert!(late.contains(&slow, now + GRACE));
        assert!(!late.contains(&other, now + GRACE));
        assert!(!late.contains(&slow, now + LATE_FOR));
    }
}
