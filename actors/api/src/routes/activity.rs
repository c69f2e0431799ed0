//! What happened in the last hours, as this node saw it: how much was committed, how fast, and who
//! was connected.
//!
//! A file keeps it while the node is off. It is written now and then, and not synced: after a
//! crash, some minutes are missing in a picture.

use std::{
    collections::VecDeque,
    fs, io,
    path::Path,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use actix_web::{HttpResponse, web};
use minidlt_services::clock;
use minidlt_wire::{Activity, ActivitySample};
use tokio::time::interval;

use crate::State;

/// The time that a sample is about.
const EVERY: Duration = Duration::from_secs(30);
/// Limit: samples of the node's activity, one every [`EVERY`]. The oldest is forgotten.
const SAMPLES: usize = 720;
/// The file is written after so many samples, and when the node stops.
const KEPT_EVERY: usize = 20;
/// Most blocks of a sample whose times are looked at.
const TIMED: usize = 4_096;

#[derive(Default)]
pub struct Samples(Mutex<VecDeque<ActivitySample>>);

impl Samples {
    /// Reads what an earlier run has kept. Without a file that can be read, it begins anew.
    pub fn read(path: &Path) -> Self {
        let kept = fs::read(path)
            .ok()
            .and_then(|text| serde_json::from_slice::<VecDeque<ActivitySample>>(&text).ok());
        let mut samples = kept.unwrap_or_default();
        let now = clock::now();
        let oldest = now.millis().saturating_sub(EVERY.as_millis() as u64 * SAMPLES as u64);
        samples.retain(|sample| (oldest..=now.millis()).contains(&sample.at.millis()));
        samples.drain(..samples.len().saturating_sub(SAMPLES));
        Self(Mutex::new(samples))
    }

    fn keep(&self, path: &Path) {
        let samples = self.samples();
        let new = path.with_extension("new");
        let written = serde_json::to_vec(&samples)
            .map_err(io::Error::other)
            .and_then(|text| fs::write(&new, text));
        if let Err(error) = written.and_then(|()| fs::rename(&new, path)) {
            log::warn!(
                path:% = path.display(), error:%;
                "{}: the activity of the last hours is not kept: {error}", path.display()
            );
        }
    }

    fn samples(&self) -> VecDeque<ActivitySample> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn add(&self, sample: ActivitySample) {
        let mut samples = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if samples.len() == SAMPLES {
            samples.pop_front();
        }
        samples.push_back(sample);
    }
}

/// Takes samples until the server stops.
pub async fn observe(state: web::Data<State>) {
    let ledger = &state.api.ledger;
    let metrics = &state.api.metrics;
    let mut heads = ledger.heads();
    let mut ticks = interval(EVERY);
    ticks.tick().await;
    let mut seen = heads.borrow_and_update().height;
    let mut before = metrics.transactions_committed.get();
    let mut times = Vec::new();
    let mut unkept = 0;
    loop {
        tokio::select! {
            changed = heads.changed() => {
                if changed.is_err() {
                    return;
                }
                let (now, head) = (clock::now(), heads.borrow_and_update().height);
                while seen < head {
                    seen = seen.next();
                    // A node that catches up passes over blocks, and their times would say nothing.
                    let Some(block) = ledger.recent(seen) else { continue };
                    if times.len() < TIMED && !block.transactions.is_empty() {
                        times.push(now.millis().saturating_sub(block.header.created.millis()));
                    }
                }
            }
            _tick = ticks.tick() => {
                let committed = metrics.transactions_committed.get();
                times.sort_unstable();
                let at = |share: usize| times.get(times.len() * share / 100).copied();
                state.activity.add(ActivitySample {
                    at: clock::now(),
                    height: ledger.head().height,
                    transactions: committed - before,
                    commit_ms: at(50).zip(at(99)).map(Into::into),
                    peers: metrics.peers_connected.get(),
                    waiting: metrics.mempool_transactions.get(),
                });
                before = committed;
                times.clear();
                unkept += 1;
                if unkept == KEPT_EVERY {
                    state.activity.keep(&state.api.activity);
                    unkept = 0;
                }
            }
            () = state.closed() => return state.activity.keep(&state.api.activity),
        }
    }
}

pub async fn get(state: web::Data<State>) -> HttpResponse {
    HttpResponse::Ok()
        .json(Activity { every_s: EVERY.as_secs(), samples: state.activity.samples().into() })
}

#[cfg(test)]
mod tests {
    use minidlt_protocol::types::{Height, Timestamp};

    use super::*;

    #[test]
    fn activity_outlives_the_node_for_some_hours() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("activity.json");
        assert!(Samples::read(&path).samples().is_empty(), "there is no file yet");
        let now = clock::now();
        let hours_ago = |hours: u64| Timestamp::from_millis(now.millis() - hours * 3_600_000);
        let activity = Samples::default();
        for at in [hours_ago(7), hours_ago(5), now, now.plus_millis(60_000)] {
            let height = Height::new(3);
            let commit_ms = Some([4, 9]);
            activity.add(ActivitySample {
                at,
                height,
                transactions: 2,
                commit_ms,
                peers: 3,
                waiting: 0,
            });
        }
        activity.keep(&path);
        let kept: Vec<Timestamp> =
            Samples::read(&path).samples().iter().map(|sample| sample.at).collect();
        assert_eq!(kept, [hours_ago(5), now], "neither what is old nor what is to come");
        fs::write(&path, "[{").unwrap();
        assert!(
            Samples::read(&path).samples().is_empty(),
            "a damaged file is no reason not to start"
        );
    }
}
