//! When a user gets mail. There is no queue: each message tells what waits at that moment.

use std::collections::BTreeSet;

use minidlt_protocol::types::{Hash, Timestamp};
use serde::{Deserialize, Serialize};

use super::{
    backoff::{Backoff, INTERVAL, between},
    smtp::FailureKind,
};

const DAY_MILLIS: u64 = 86_400_000;
/// The day of a daily message begins at 06:00 UTC.
const DAY_START_MILLIS: u64 = DAY_MILLIS / 4;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Subscription {
    /// Empty once the user has unsubscribed. The rest stays, so that new addresses bring no more
    /// mail.
    pub address: String,
    pub daily: bool,
    last_sent: Option<Timestamp>,
    /// The fingerprints of what waited then.
    announced: BTreeSet<u64>,
    #[serde(skip)]
    backoff: Option<Backoff>,
}

/// The private ids of a batch differ only at their ends.
pub fn fingerprint(id: &Hash) -> u64 {
    id.as_bytes().last_chunk().copied().map_or(0, u64::from_be_bytes)
}

pub fn day(time: Timestamp) -> u64 {
    time.millis().saturating_sub(DAY_START_MILLIS) / DAY_MILLIS
}

impl Subscription {
    pub fn change(&mut self, address: &str, daily: bool) {
        if self.address != address {
            self.announced.clear();
        }
        if let Some(backoff) = &mut self.backoff {
            backoff.shorten();
        }
        self.address = address.into();
        self.daily = daily;
    }

    /// Whether a message may be sent now.
    pub fn is_due(&self, now: Timestamp) -> bool {
        if self.address.is_empty() || self.backoff.is_some_and(|backoff| !backoff.is_over(now)) {
            return false;
        }
        let Some(sent) = self.last_sent else { return true };
        between(sent, now) >= INTERVAL && !(self.daily && day(sent) == day(now))
    }

    pub fn wants(&self, waiting: &BTreeSet<u64>) -> bool {
        if self.daily { !waiting.is_empty() } else { !waiting.is_subset(&self.announced) }
    }

    pub fn is_failing(&self) -> bool {
        self.backoff.is_some()
    }

    pub fn note_sent(&mut self, waiting: BTreeSet<u64>, now: Timestamp) {
        self.announced = waiting;
        self.last_sent = Some(now);
        self.backoff = None;
    }

    pub fn note_failure(&mut self, failure: FailureKind, now: Timestamp) {
        self.backoff = Some(Backoff::after(failure, self.backoff, now));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The minutes, counted from a midnight, in which mail goes out during two days.
    fn sent(
        daily: bool,
        inbox: impl Fn(u64) -> Vec<u64>,
        address: impl Fn(u64) -> String,
    ) -> Vec<u64> {
        let mut subscription = Subscription::default();
        let mut minutes = Vec::new();
        for minute in 0..2_880 {
            let now = Timestamp::from_millis(DAY_MILLIS + minute * 60_000);
            let waiting: BTreeSet<_> = inbox(minute).into_iter().collect();
            subscription.change(&address(minute), daily);
            if subscription.is_due(now) && subscription.wants(&waiting) {
                subscription.note_sent(waiting, now);
                minutes.push(minute);
            }
        }
        minutes
    }

    #[test]
    fn arrivals_are_announced_once_and_daily_mail_reminds() {
        let inbox = |minute| match minute {
            0..600 => vec![],
            600 => vec![1],
            601..700 => vec![1, 2],
            700..800 => vec![2],
            _ => vec![3],
        };
        assert_eq!(sent(false, inbox, |_| "a@b".into()), [600, 605, 800]);
        assert_eq!(sent(true, inbox, |_| "a@b".into()), [600, 1_800]);
        assert!(sent(false, inbox, |_| String::new()).is_empty());
    }

    #[test]
    fn changing_the_address_brings_no_flood() {
        assert_eq!(sent(false, |_| vec![1], |minute| format!("{minute}@b")).len(), 2_880 / 5);
    }
}
