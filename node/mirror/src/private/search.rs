//! Where and when a copy asks for its next private contents.

use std::time::Duration;

use minidlt_client_base::ClientError;
use tokio::time::Instant;

use super::repair::Pass;
use crate::{
    error::MirrorError,
    holding::{Holding, PAGE},
    row::Place,
};

/// Limit: the pause after nodes have failed, and the longest before contents that none of them had
/// are asked for again.
const AFTER_FAILURE: Duration = Duration::from_secs(10);
const AFTER_LACK: Duration = Duration::from_secs(60);
/// A reader's node gets contents shortly after their block, so the pause starts short, and doubles.
const FIRST_PAUSE: Duration = Duration::from_secs(1);

/// The progress in requesting the missing contents of one kind: records or extracts.
pub struct Search {
    /// The holdings up to this place have been requested.
    pub asked: Place,
    /// When the next page may be requested. `None` if there are no later holdings.
    pub due: Option<Instant>,
    /// The number of contents that no node supplied, the time of the retry, and the place where the
    /// retry starts.
    lack: Option<(u64, Instant, Place)>,
    pause: Duration,
    /// The number of contents that were still missing after the last complete pass.
    pub lacking: u64,
    pub pass: Pass,
}

impl Search {
    pub fn new(fetches: bool) -> Self {
        Self {
            asked: Place::default(),
            due: fetches.then(Instant::now),
            lack: None,
            pause: FIRST_PAUSE,
            lacking: 0,
            pass: Pass::Missing,
        }
    }

    pub fn is_due(&self) -> bool {
        self.due.is_some_and(|due| due <= Instant::now())
    }

    /// Restarts the search at the contents that no node supplied, if the retry is due. Returns
    /// whether it restarted.
    pub fn retry(&mut self) -> bool {
        let is_time = |(_, again, _): &mut (u64, Instant, Place)| {
            self.due.is_none() && *again <= Instant::now()
        };
        let Some((.., from)) = self.lack.take_if(is_time) else { return false };
        self.pause = (self.pause * 2).min(AFTER_LACK);
        self.asked = from;
        self.due = Some(Instant::now());
        true
    }

    pub fn fail(&mut self, error: ClientError) -> MirrorError {
        self.due = Some(Instant::now() + AFTER_FAILURE);
        error.into()
    }

    /// Moves past a page, of which `lacks` contents are missing. After the last page, returns the
    /// total number of missing contents, if it has grown.
    pub fn advance(&mut self, page: &[Holding], lacks: usize) -> Option<u64> {
        if lacks > 0 {
            self.lack.get_or_insert((0, Instant::now() + self.pause, self.asked)).0 += lacks as u64;
        }
        self.asked = page.last().map_or(self.asked, |last| last.place);
        if page.len() >= PAGE {
            return None;
        }

        let before = self.lacking;
        let lacking = self.lack.map_or(0, |(count, ..)| count);
        if lacking == 0 {
            self.pause = FIRST_PAUSE;
        }
        self.due = None;
        self.pass = Pass::Missing;
        self.lacking = lacking;
        (lacking > before).then_some(lacking)
    }
}
