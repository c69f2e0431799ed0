//! Sets the clock of this program and of its nodes, if they run with the library of faketime and an
//! offset of zero.

use std::{fs, path::PathBuf, time::Instant};

use minidlt_client::{ClientError, time::now};
use minidlt_protocol::types::Timestamp;

use super::network::until;

const TOLERANCE_MILLIS: u64 = 500;

pub struct Clock {
    file: PathBuf,
    real_start: Timestamp,
    /// The monotonic clock is not changed.
    began: Instant,
}

impl Clock {
    pub fn new(file: PathBuf) -> Self {
        Self { file, real_start: now(), began: Instant::now() }
    }

    /// `None` is the real time.
    pub async fn set(&self, time: Option<Timestamp>) -> Result<(), ClientError> {
        let seconds = time.map_or(0, |time| {
            (time.millis().cast_signed() - self.real_millis()).div_euclid(1_000) + 1
        });
        // The library must never read half a file.
        let new = self.file.with_extension("new");
        let written =
            fs::write(&new, format!("{seconds:+}")).and_then(|()| fs::rename(&new, &self.file));
        written.map_err(|reason| ClientError::File {
            path: self.file.clone(),
            action: "be written",
            reason,
        })?;
        let error = || now().millis().cast_signed().abs_diff(self.real_millis() + seconds * 1_000);
        until("the clock follows --clock-file", async || Ok(error() < TOLERANCE_MILLIS)).await
    }

    fn real_millis(&self) -> i64 {
        self.real_start.millis().cast_signed() + self.began.elapsed().as_millis() as i64
    }
}
