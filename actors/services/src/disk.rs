//! Measures the disk of the data directory, and warns long before it is full: a node that cannot
//! write stops.

use std::{
    path::PathBuf,
    sync::Arc,
    time::{Duration, Instant},
};

use minidlt_storage::{
    disk::{self, Space},
    vault::MIN_FREE_BYTES,
};
use minidlt_wire::Disk;

use crate::{
    blocking,
    log_limit::RepeatedErrorLog,
    metrics::{Metrics, set},
};

/// Limit: with less of its disk free, a node says that it is short of room: in its status, and in
/// its log once an hour.
const SHORT_PERCENT: u64 = 10;
/// Limit: the same in bytes. So the warning comes before private records are refused.
const SHORT_BYTES: u64 = 2 << 30;
const _: () = assert!(SHORT_BYTES > MIN_FREE_BYTES);

const LOOK_EVERY: Duration = Duration::from_secs(2);
/// Limit: how often the files of the data directory are added up. If they are so many that this
/// would take more than a hundredth of the time, it is done less often.
const ADD_UP_EVERY: Duration = Duration::from_secs(30);

/// Keeps the disk's metrics current.
pub struct DiskWatch {
    directory: PathBuf,
    metrics: Arc<Metrics>,
    trouble: RepeatedErrorLog,
    add_up_at: Instant,
}

impl DiskWatch {
    /// Measures the free room at once, so that no scrape sees a disk without any. It warns only
    /// once it runs: a node that cannot start says nothing but why.
    pub fn new(directory: PathBuf, metrics: Arc<Metrics>) -> Self {
        if let Ok(space) = disk::space(&directory) {
            record(&metrics, space);
        }
        Self { directory, metrics, trouble: RepeatedErrorLog::new(1), add_up_at: Instant::now() }
    }

    /// Runs until the node ends.
    pub async fn run(mut self) {
        loop {
            let measuring = blocking::run(move || {
                self.add_up();
                self.look();
                self
            });
            let Ok(watch) = measuring.await else { return };
            self = watch;
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    fn add_up(&mut self) {
        let began = Instant::now();
        if began >= self.add_up_at {
            set(&self.metrics.data_bytes, disk::used_bytes(&self.directory));
            self.add_up_at = began + ADD_UP_EVERY.max(100 * began.elapsed());
        }
    }

    fn look(&mut self) {
        let space = match disk::space(&self.directory) {
            Ok(space) => space,
            Err(error) => {
                return self.warn(
                    "unknown",
                    &format!("its free room is unknown: {error}; watch it yourself"),
                );
            }
        };
        record(&self.metrics, space);
        if let Some(disk) = status(&self.metrics).filter(|disk| disk.short) {
            self.warn("short", &disk.to_string());
        }
    }

    fn warn(&mut self, reason: &'static str, what: &str) {
        let now = Instant::now();
        let path = self.directory.display();
        if let Some(lasting) = self.trouble.notice(reason, now) {
            log::warn!(path:%; "the disk of {path}: {what}{lasting}");
            self.trouble.logged(reason, now);
        }
    }
}

fn record(metrics: &Metrics, space: Space) {
    set(&metrics.disk_free_bytes, space.free_bytes);
    set(&metrics.disk_total_bytes, space.total_bytes);
    metrics.disk_short.set(is_short(space).into());
}

/// Some file systems tell no size.
fn is_short(Space { free_bytes, total_bytes }: Space) -> bool {
    total_bytes > 0 && free_bytes < SHORT_BYTES.max(total_bytes / 100 * SHORT_PERCENT)
}

/// What was measured last. `None` if the disk's size is unknown.
pub fn status(metrics: &Metrics) -> Option<Disk> {
    let disk = Disk {
        free_bytes: metrics.disk_free_bytes.get().unsigned_abs(),
        total_bytes: metrics.disk_total_bytes.get().unsigned_abs(),
        data_bytes: metrics.data_bytes.get().unsigned_abs(),
        short: metrics.disk_short.get() == 1,
    };
    (disk.total_bytes > 0).then_some(disk)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_disk_is_short_by_its_share_and_a_small_one_by_its_bytes() {
        let short = |(free, total): (u64, u64)| {
            is_short(Space { free_bytes: free << 30, total_bytes: total << 30 })
        };
        assert_eq!(
            [(99, 1_000), (101, 1_000), (1, 4), (3, 4), (0, 0)].map(short),
            [true, false, true, false, false]
        );
    }
}
