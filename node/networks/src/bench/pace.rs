//! When transactions are due.

use std::time::Duration;

/// How transactions follow one another.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Pace {
    /// At a fixed rate, whatever happens to earlier ones (open loop).
    Open { per_s: f64 },
    /// As soon as fewer than this many are under way (closed loop).
    Closed { under_way: usize },
}

/// Most transactions in one batch: a node reads such a batch in well under a millisecond.
const MAX_BATCH: usize = 256;
/// The shortest pause between two looks at the schedule. Transactions that become due within it
/// share a request.
pub const TICK: Duration = Duration::from_millis(1);
/// How long after its end a schedule that has fallen behind is still sent.
const GRACE: Duration = Duration::from_secs(5);

impl Pace {
    /// How many more transactions are due now, after `sent`, of which `under_way` are not committed
    /// yet.
    pub fn due(&self, now: Duration, sent: usize, under_way: usize) -> usize {
        let due = match self {
            Self::Open { per_s } => arrivals(*per_s, now).saturating_sub(sent),
            Self::Closed { under_way: most } => most.saturating_sub(under_way),
        };
        due.min(MAX_BATCH)
    }

    /// The moment from which the latency of a transaction counts: when it was scheduled or, without
    /// a schedule, when it was sent.
    pub fn counts_from(&self, number: usize, now: Duration) -> Duration {
        match self {
            Self::Open { per_s } => scheduled(*per_s, number),
            Self::Closed { .. } => now,
        }
    }

    /// Whether more than the `sent` transactions were due before `end`.
    pub fn wants_more(&self, end: Duration, sent: usize) -> bool {
        match self {
            Self::Open { per_s } => scheduled(*per_s, sent) < end,
            Self::Closed { .. } => true,
        }
    }

    /// Whether sending stops. Dropping overdue transactions would hide the worst latencies.
    pub fn is_over(&self, now: Duration, end: Duration, sent: usize) -> bool {
        match self {
            Self::Open { .. } if self.wants_more(end, sent) => now >= end + GRACE,
            _ => now >= end,
        }
    }

    /// How long to wait until the next transaction can be due.
    pub fn idle(&self, now: Duration, sent: usize) -> Duration {
        match self {
            Self::Open { per_s } => scheduled(*per_s, sent).saturating_sub(now).max(TICK),
            Self::Closed { .. } => TICK,
        }
    }
}

fn scheduled(per_s: f64, number: usize) -> Duration {
    Duration::try_from_secs_f64(number as f64 / per_s).unwrap_or(Duration::MAX)
}

/// How many transactions are scheduled up to `now`. The first one is due at zero.
fn arrivals(per_s: f64, now: Duration) -> usize {
    (now.as_secs_f64() * per_s).floor() as usize + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn open_loop_schedule_is_fixed_beforehand() {
        let pace = Pace::Open { per_s: 100.0 };
        let at = Duration::from_millis;
        assert_eq!(pace.due(at(0), 0, 0), 1);
        assert_eq!(pace.due(at(9), 1, 1), 0);
        assert_eq!(pace.due(at(10), 1, 1), 1);
        assert_eq!(pace.counts_from(3, at(999)), at(30));
        assert_eq!(pace.idle(at(12), 2), at(8));
        assert_eq!(pace.idle(at(50), 2), TICK, "late is late, but never a busy loop");
    }

    #[test]
    fn open_loop_latency_counts_from_the_scheduled_time() {
        let pace = Pace::Open { per_s: 1000.0 };
        let now = Duration::from_millis(100);
        assert_eq!(pace.due(now, 10, 10), 91);
        assert_eq!(pace.counts_from(10, now), Duration::from_millis(10));
        assert_eq!(pace.due(Duration::from_secs(10), 10, 10), MAX_BATCH);
    }

    #[test]
    fn closed_loop_keeps_a_fixed_number_under_way() {
        let pace = Pace::Closed { under_way: 300 };
        assert_eq!(pace.due(Duration::ZERO, 0, 0), MAX_BATCH);
        assert_eq!(pace.due(Duration::ZERO, 256, 256), 44);
        assert_eq!(pace.due(Duration::ZERO, 300, 300), 0);
        assert_eq!(pace.counts_from(7, Duration::from_millis(3)), Duration::from_millis(3));
    }

    #[test]
    fn schedule_wants_no_more_after_its_end() {
        let end = Duration::from_secs(17);
        for per_s in [0.5_f64, 3.0, 100.0, 12_345.678] {
            let signed = (per_s * end.as_secs_f64()).ceil() as usize;
            assert!(!Pace::Open { per_s }.wants_more(end, signed), "{per_s}");
            assert!(Pace::Open { per_s }.wants_more(end, signed - 1), "{per_s}");
        }
        assert!(Pace::Closed { under_way: 1 }.wants_more(end, 1_000_000));
    }

    #[test]
    fn overdue_transactions_are_sent_shortly_after_the_end() {
        let pace = Pace::Open { per_s: 20.0 };
        let end = Duration::from_secs(2);
        assert!(!pace.is_over(end + TICK, end, 39));
        assert!(pace.is_over(end + TICK, end, 40));
        assert!(pace.is_over(end + GRACE, end, 39));
        assert!(Pace::Closed { under_way: 1 }.is_over(end, end, 39));
    }

    #[test]
    fn schedule_makes_each_transaction_due_on_time() {
        for per_s in [0.5, 3.0, 100.0, 12_345.678] {
            for number in 0..2000 {
                // One nanosecond makes up for rounding.
                let now = scheduled(per_s, number) + Duration::from_nanos(1);
                assert!(arrivals(per_s, now) > number, "{per_s} {number}");
            }
        }
    }
}
