//! How a receiver is doing, and the pauses after failures.

use std::{cell::RefCell, collections::BTreeMap, fmt::Display, time::Duration};

use minidlt_client_base::{ClientError, Notices, time::now};
use minidlt_protocol::types::{Height, Name, Timestamp};
use tokio::{sync::watch, time::sleep};

const FIRST_PAUSE: Duration = Duration::from_millis(100);
/// Limit: the longest pause between two tries, unless the receiver asks for more.
const LONGEST_PAUSE: Duration = Duration::from_secs(60);

#[derive(Debug, Clone, Default)]
pub struct Status {
    /// The receiver has all its events up to this block.
    pub height: Height,
    /// It has all that blocks told before this time.
    pub reached: Timestamp,
    pub(super) head: Height,
    pub(super) has_caught_up: bool,
    troubles: BTreeMap<Work, Trouble>,
}

#[derive(Debug, Clone)]
struct Trouble {
    why: String,
    /// The first of the failures in a row.
    since: Timestamp,
}

impl Status {
    /// Why it gets no events now.
    pub fn trouble(&self) -> Option<&str> {
        self.troubles.values().next().map(|trouble| trouble.why.as_str())
    }

    /// It has all events before this time, also those of proposals and steps, which are not in
    /// blocks.
    pub fn complete_until(&self) -> Timestamp {
        self.troubles.values().map(|trouble| trouble.since).fold(self.reached, Timestamp::min)
    }

    fn fail(&mut self, work: Work, why: String, time: Timestamp) {
        let since = self.troubles.get(&work).map_or(time, |trouble| trouble.since);
        self.troubles.insert(work, Trouble { why, since });
    }
}

/// What can fail while the rest goes on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Work {
    Sending,
    Blocks,
    Proposals,
    Steps,
}

/// A failure that may pass.
pub struct TransientError {
    pub why: String,
    /// The least pause.
    pub wait: Duration,
}

impl TransientError {
    pub fn of(why: impl Display) -> Self {
        Self { why: why.to_string(), wait: Duration::ZERO }
    }
}

impl From<ClientError> for TransientError {
    fn from(error: ClientError) -> Self {
        Self::of(error)
    }
}

/// Keeps the status of a receiver, and says when it changes.
pub struct Reporter {
    pub status: watch::Sender<Status>,
    name: Name,
    notices: Notices,
    last_warning: RefCell<String>,
}

impl Reporter {
    pub fn new(name: Name, notices: Notices) -> Self {
        let status = watch::Sender::new(Status { reached: now(), ..Status::default() });
        Self { status, name, notices, last_warning: RefCell::default() }
    }

    /// Tries until it succeeds, with growing pauses.
    pub async fn insist<T>(
        &self,
        work: Work,
        attempt: impl AsyncFn() -> Result<T, TransientError>,
    ) -> T {
        let mut pause = FIRST_PAUSE;
        loop {
            match attempt().await {
                Ok(done) => {
                    self.mend(work);
                    return done;
                }
                Err(TransientError { why, wait }) => {
                    self.fail(work, why);
                    sleep(pause.max(wait)).await;
                    pause = (pause * 2).min(LONGEST_PAUSE);
                }
            }
        }
    }

    pub fn fail(&self, work: Work, why: String) {
        self.status.send_modify(|status| status.fail(work, why.clone(), now()));
        self.warn(why);
    }

    pub fn mend(&self, work: Work) {
        if self.status.send_if_modified(|status| status.troubles.remove(&work).is_some()) {
            self.last_warning.take();
            self.note("delivery has resumed");
        }
    }

    /// Gives a warning, unless it repeats the previous one.
    pub fn warn(&self, text: String) {
        if self.last_warning.replace(text.clone()) != text {
            self.notices.warn(format_args!("receiver {}: {text}", self.name));
        }
    }

    pub fn note(&self, text: impl Display) {
        self.notices.note(format_args!("receiver {}: {text}", self.name));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn webhook_lag_counts_from_the_first_failure_while_blocks_go_on() {
        let at = Timestamp::from_millis;
        let mut status = Status { reached: at(30), ..Status::default() };
        assert_eq!(status.complete_until(), at(30));

        status.fail(Work::Sending, "it answers 500".into(), at(10));
        status.fail(Work::Sending, "it answers 503".into(), at(20));
        assert_eq!(status.complete_until(), at(10));
        assert_eq!(status.trouble(), Some("it answers 503"));
    }
}
