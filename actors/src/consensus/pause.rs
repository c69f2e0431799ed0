//! The pause between a block and this node's next proposal. It is as long as the block took, but at
//! most [`MAX_PAUSE`], and at most a quarter of the time for which others wait for a proposal. It
//! gathers transactions, so that a steady load needs fewer headers and votes. There is no pause
//! where it would gather few more, and delay all: after a block that had few, or that took over
//! twice as long as a pause may, as between sites.

use std::time::{Duration, Instant};

/// Limit: the longest pause after a block. It is no longer than the block took, or than a quarter
/// of the time to propose.
pub const MAX_PAUSE: Duration = Duration::from_millis(20);
/// A block with fewer transactions brings no pause.
const MANY: usize = 8;

/// Tells when this node may propose again.
#[derive(Debug)]
pub struct Pause {
    most: Duration,
    /// When the first block of this height was here.
    since: Option<Instant>,
    until: Option<Instant>,
}

impl Pause {
    /// `patience` is how long others wait for a proposal.
    pub fn new(patience: Duration) -> Self {
        Self { most: MAX_PAUSE.min(patience / 4), since: None, until: None }
    }

    /// A block of this height is here. Only the first one counts.
    pub fn proposed(&mut self, now: Instant) {
        self.since.get_or_insert(now);
    }

    /// The block of this height is on disk, with so many transactions. The pause begins.
    pub fn committed(&mut self, now: Instant, transactions: usize) {
        let took = self.since.take().map(|since| now.duration_since(since));
        let took = took.filter(|took| transactions >= MANY && *took <= 2 * self.most);
        self.until = took.map(|took| now + took.min(self.most));
    }

    /// Returns the rest of the pause.
    pub fn left(&self, now: Instant) -> Option<Duration> {
        self.until.map(|until| until.saturating_duration_since(now)).filter(|left| !left.is_zero())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pause_is_as_long_as_the_block_took_up_to_a_limit() {
        let begun = Instant::now();
        let after = |millis| begun + Duration::from_millis(millis);
        let mut pause = Pause::new(Duration::from_secs(1));
        assert_eq!(pause.left(begun), None);
        pause.proposed(begun);
        pause.proposed(after(5));
        pause.committed(after(8), MANY);
        assert_eq!(pause.left(after(10)), Some(Duration::from_millis(6)));
        assert_eq!(pause.left(after(16)), None);
        pause.proposed(after(20));
        pause.committed(after(60), MANY);
        assert_eq!(pause.left(after(60)), Some(MAX_PAUSE));
        pause.proposed(after(80));
        pause.committed(after(121), MANY);
        assert_eq!(pause.left(after(121)), None, "a slow height has gathered enough");
        pause.proposed(after(920));
        pause.committed(after(930), MANY - 1);
        assert_eq!(pause.left(after(930)), None, "few transactions wait for nobody");
        // A block that was fetched from a peer took no agreement here, so no pause follows.
        pause.committed(after(940), MANY);
        assert_eq!(pause.left(after(940)), None);
        let mut hurried = Pause::new(Duration::from_millis(20));
        hurried.proposed(begun);
        hurried.committed(after(8), MANY);
        assert_eq!(hurried.left(after(8)), Some(Duration::from_millis(5)));
    }
}
