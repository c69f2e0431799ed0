//! How long to wait after a message could not be sent.

use std::time::Duration;

use minidlt_protocol::types::Timestamp;

use super::smtp::FailureKind;

/// Limit: the least time between two messages to a user, and the longest pause after a temporary
/// failure.
pub const INTERVAL: Duration = Duration::from_secs(300);
const FIRST_RETRY: Duration = Duration::from_secs(2);
/// Limit: the pause of all mail after the server has refused the node's login or its sender.
/// Servers lock an account after a few failed logins. A restart ends the pause.
const AFTER_REFUSAL: Duration = Duration::from_secs(3_600);
/// Limit: the pause of a user's mail after the server has rejected a message permanently. Saving
/// the address again shortens it to `INTERVAL`.
const AFTER_REJECTION: Duration = Duration::from_secs(86_400);

#[derive(Debug, Clone, Copy)]
pub struct Backoff {
    failed: Timestamp,
    pause: Duration,
}

impl Backoff {
    pub fn after(failure: FailureKind, previous: Option<Self>, now: Timestamp) -> Self {
        let doubled = previous.map_or(FIRST_RETRY, |previous| 2 * previous.pause);
        let pause = match failure {
            FailureKind::Unreachable | FailureKind::Deferred => doubled.min(INTERVAL),
            FailureKind::Unconfirmed => INTERVAL,
            FailureKind::Refused => AFTER_REFUSAL,
            FailureKind::Rejected => AFTER_REJECTION,
        };
        Self { failed: now, pause }
    }

    pub fn is_over(self, now: Timestamp) -> bool {
        between(self.failed, now) >= self.pause
    }

    pub fn shorten(&mut self) {
        self.pause = self.pause.min(INTERVAL);
    }
}

/// The order does not matter, so that a clock that was set back stops no mail.
pub fn between(one: Timestamp, other: Timestamp) -> Duration {
    Duration::from_millis(one.millis().abs_diff(other.millis()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pauses(failure: FailureKind) -> Vec<u64> {
        let now = Timestamp::from_millis(0);
        let first = Backoff::after(failure, None, now);
        let all = std::iter::successors(Some(first), |last| {
            Some(Backoff::after(failure, Some(*last), now))
        });
        all.take(10).map(|backoff| backoff.pause.as_secs()).collect()
    }

    #[test]
    fn only_a_temporary_failure_is_retried_soon() {
        assert_eq!(pauses(FailureKind::Unreachable), [2, 4, 8, 16, 32, 64, 128, 256, 300, 300]);
        assert_eq!(pauses(FailureKind::Deferred), pauses(FailureKind::Unreachable));
        assert_eq!(pauses(FailureKind::Unconfirmed), [300; 10]);
        assert_eq!(pauses(FailureKind::Refused), [3_600; 10]);
        assert_eq!(pauses(FailureKind::Rejected), [86_400; 10]);
    }
}
