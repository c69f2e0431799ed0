//! The end of a certificate's validity, and when to warn about it.

use std::time::SystemTime;

use minidlt_protocol::types::Timestamp;
use openssl::{error::ErrorStack, x509::X509Ref};

use crate::authority::chain::{BACKDATED_SECONDS, Chain, issued, seconds};

/// The warnings begin this many days before a certificate expires.
pub const WARNING_DAYS: i64 = 30;
const DAY_SECONDS: i64 = 24 * 3_600;
/// Certificates that last at most a week are renewed by programs.
const SHORT_LIFE_MILLIS: u64 = (7 * DAY_SECONDS + BACKDATED_SECONDS).cast_unsigned() * 1_000;
/// The end of the year 9999, and of all certificates.
const LAST_SECOND: i64 = 253_402_300_799;

/// The life of a certificate. The one that expires first is the least.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Validity {
    /// In seconds since 1970.
    end: i64,
    pub issued: Timestamp,
}

/// A message about the end of a certificate's validity.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ExpiryNotice {
    /// A warning: the certificate expires soon.
    Soon(String),
    /// An error: the certificate has expired.
    Over(String),
}

impl Validity {
    pub fn of(certificate: &X509Ref) -> Result<Self, ErrorStack> {
        Ok(Self { end: seconds(certificate.not_after())?, issued: issued(certificate) })
    }

    /// Returns the validity of the chain's first certificate to expire.
    pub fn of_chain(chain: &Chain) -> Result<Self, ErrorStack> {
        chain
            .intermediates
            .iter()
            .try_fold(Self::of(&chain.leaf)?, |first, one| Ok(first.min(Self::of(one)?)))
    }

    pub fn between(issued: Timestamp, expires: Timestamp) -> Self {
        Self { end: (expires.millis() / 1_000).cast_signed().min(LAST_SECOND), issued }
    }

    pub fn life_millis(self) -> u64 {
        self.timestamp().millis().saturating_sub(self.issued.millis())
    }

    /// Whether it expires soon, and an automatic renewal would have replaced it by now.
    pub fn is_urgent(self) -> bool {
        self.days_left() < WARNING_DAYS
            && self.end - now() < (self.life_millis() / 5_000).cast_signed()
    }

    /// Whether it is short-lived, and its renewal is not overdue. A warning would then only be
    /// noise.
    pub fn is_routine(self) -> bool {
        self.life_millis() <= SHORT_LIFE_MILLIS && !self.is_urgent()
    }

    /// Such as `9 days` or `5 hours`.
    pub fn time_left(self) -> String {
        let left = self.end - now();
        let units = [(DAY_SECONDS, "days"), (3_600, "hours"), (60, "minutes")];
        match units.into_iter().find(|(seconds, _)| left >= 2 * seconds) {
            Some((seconds, unit)) => format!("{} {unit}", left / seconds),
            None => "less than 2 minutes".into(),
        }
    }

    pub fn seconds(self) -> i64 {
        self.end
    }

    pub fn timestamp(self) -> Timestamp {
        Timestamp::from_millis(u64::try_from(self.end).unwrap_or(0).saturating_mul(1_000))
    }

    /// The whole days left, by this machine's clock. Negative if the certificate has expired.
    pub fn days_left(self) -> i64 {
        (self.end - now()).div_euclid(DAY_SECONDS)
    }

    /// Whether the certificate has expired. As in TLS, it is still valid in its last second.
    pub fn is_over(self) -> bool {
        self.end < now()
    }

    /// The message for now, if there is one. `words` builds it from the time left, or from `None`
    /// after the end.
    pub fn lapse(self, words: impl FnOnce(Option<String>) -> String) -> Option<ExpiryNotice> {
        match self.days_left() {
            _ if self.is_over() => Some(ExpiryNotice::Over(words(None))),
            days if days < WARNING_DAYS => Some(ExpiryNotice::Soon(words(Some(self.time_left())))),
            _ => None,
        }
    }
}

/// The current time in seconds. A clock before 1970 counts as 1970.
fn now() -> i64 {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}
