//! Reads the node's private store back while it runs. What is damaged is fetched again.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use minidlt_services::metrics::Metrics;
use tokio::time::sleep;

use super::{replicator::random_id, worker::Worker};

/// Limit: the pause before the private store is first read back, and between two passes.
const BETWEEN_PASSES: Duration = Duration::from_secs(6 * 3_600);
/// Limit: within a pass, the node rests so many times as long as it reads.
const PAUSE_FACTOR: u32 = 50;

pub async fn run(worker: Worker, metrics: Arc<Metrics>) {
    // A node that restarts often would otherwise never reach the end.
    let mut after = Some(random_id());
    sleep(BETWEEN_PASSES).await;
    loop {
        let began = Instant::now();
        // A file that cannot be read must not stop the node.
        let page = worker.blocking(move |worker| Ok(worker.vault.scrub_page(after.as_ref()))).await;
        let page = page.unwrap_or_else(|error| {
            log::warn!(error:%; "the private store cannot be read back: {error}");
            Default::default()
        });
        metrics.private_damaged.inc_by(page.damaged);

        after = page.next;
        sleep(if after.is_some() { began.elapsed() * PAUSE_FACTOR } else { BETWEEN_PASSES }).await;
    }
}
