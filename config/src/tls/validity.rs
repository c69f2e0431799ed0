//! The end of a certificate's validity, and when to warn about it.

use std::time::SystemTime;

use minidlt_protocol::types::Timestamp;
use openssl::{asn1::Asn1Time, error::ErrorStack, x509::X509Ref};

/// The warnings begin this many days before a certificate expires.
pub const WARNING_DAYS: i64 = 30;
const DAY_SECONDS: i64 = 24 * 3_600;

/// The time at which a certificate expires, in seconds since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Validity(i64);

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
        let since = Asn1Time::from_unix(0)?.diff(certificate.not_after())?;
        Ok(Self(i64::from(since.days) * DAY_SECONDS + i64::from(since.secs)))
    }

    pub fn seconds(self) -> i64 {
        self.0
    }

    pub fn timestamp(self) -> Timestamp {
        Timestamp::from_millis(u64::try_from(self.0).unwrap_or(0).saturating_mul(1_000))
    }

    /// The whole days left, by this machine's clock. Negative if the certificate has expired.
    pub fn days_left(self) -> i64 {
        (self.0 - now()).div_euclid(DAY_SECONDS)
    }

    /// Whether the certificate has expired. As in TLS, it is still valid in its last second.
    pub fn is_over(self) -> bool {
        self.0 < now()
    }

    /// The message for now, if there is one. `words` builds it from the days left, or from `None` after the end.
    pub fn lapse(self, words: impl FnOnce(Option<i64>) -> String) -> Option<ExpiryNotice> {
        match self.days_left() {
            _ if self.is_over() => Some(ExpiryNotice::Over(words(None))),
            days if days < WARNING_DAYS => Some(ExpiryNotice::Soon(words(Some(days)))),
            _ => None,
        }
    }
}

/// The current time in seconds. A clock before 1970 counts as 1970.
fn now() -> i64 {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}
