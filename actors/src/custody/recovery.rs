//! Takes a node that has started through the [stages of recovery](RecoveryStage). Readiness and the
//! API wait for them.

use std::{pin::pin, rc::Rc, time::Duration};

use minidlt_logic::stores::VaultStore as _;
use minidlt_protocol::types::{Height, Identity};
use minidlt_services::{
    messages::sync::Progress,
    recovery::{CONTACT_TIME, RecoveryStage},
};
use tokio::{
    sync::watch,
    time::{Instant, sleep, sleep_until, timeout, timeout_at},
};

use super::replicator::Replicator;

/// Limit: most passes over the lacking private records before a node is ready. So a source that
/// hands over a few in each cannot keep it unready.
const MAX_PASSES: usize = 4;
/// Limit: how long a node that knows of later blocks waits for the next one. Then it shows the
/// records that it has.
const BLOCK_TIME: Duration = Duration::from_secs(30);
/// Limit: how long readiness waits for a source of private records that went away in the middle of
/// a transfer.
const RECONNECT_TIME: Duration = Duration::from_secs(30);
/// Limit: how long readiness waits for the index of private records.
const INDEX_TIME: Duration = Duration::from_secs(600);
const REPORT_EVERY: Duration = Duration::from_millis(500);

pub struct Recovery {
    pub me: Identity,
    pub replicator: Rc<Replicator>,
    pub progress: watch::Receiver<Progress>,
}

impl Recovery {
    /// Each `None` here means that the node is stopping.
    pub async fn run(mut self) -> Option<()> {
        loop {
            let last_block = self.await_blocks().await?;
            let is_confirmed = *self.progress.borrow() == Progress::CaughtUp;
            let head = self.replicator.worker.reader.head().height;
            self.await_search(head).await?;
            // The last blocks may have enrolled nodes, which connect only then.
            self.await_contents(last_block + CONTACT_TIME).await;
            self.await_index().await;
            if is_confirmed {
                self.enter(RecoveryStage::Done);
                return Some(());
            }
            self.enter(RecoveryStage::Isolated);
            let mut heads = self.replicator.worker.reader.heads();
            tokio::select! {
                _ = self.progress.wait_for(|progress| *progress == Progress::CaughtUp) => {}
                _ = heads.wait_for(|new| new.height > head) => {}
            }
        }
    }

    fn enter(&self, stage: RecoveryStage) {
        self.replicator.worker.members.set_recovery(stage);
    }

    /// Waits until the node has caught up, or no more blocks come. Returns when the last one came,
    /// or the wait began.
    async fn await_blocks(&mut self) -> Option<Instant> {
        self.enter(RecoveryStage::Blocks);
        let mut heads = self.replicator.worker.reader.heads();
        let mut last_block = Instant::now();
        heads.mark_unchanged();
        loop {
            let patience = match *self.progress.borrow_and_update() {
                Progress::CaughtUp => return Some(last_block),
                Progress::Behind { .. } => BLOCK_TIME,
                Progress::Unknown => CONTACT_TIME,
            };
            tokio::select! {
                changed = self.progress.changed() => changed.ok()?,
                changed = heads.changed() => last_block = changed.ok().map(|()| Instant::now())?,
                () = sleep_until(last_block + patience) => return Some(last_block),
            }
        }
    }

    async fn await_search(&self, head: Height) -> Option<()> {
        let mut searched = self.replicator.worker.vault.searched();
        loop {
            let reached = *searched.borrow_and_update();
            if reached >= head {
                return Some(());
            }
            self.enter(RecoveryStage::Search { reached, head });
            searched.changed().await.ok()?;
        }
    }

    async fn await_contents(&self, mut contact_until: Instant) {
        let mut lacking = self.lacking().await;
        let mut known_failures = 0;
        let mut passes = 0;
        while lacking > 0 && passes < MAX_PASSES {
            let has_fetched = self.pass(lacking).await;
            lacking = self.lacking().await;
            if lacking == 0 || self.await_room().await {
                continue;
            }
            passes += 1;
            if passes > 1 && !has_fetched {
                break;
            }
            let failures = self.replicator.failures();
            if failures > known_failures && self.replicator.delivered() > 0 {
                contact_until = Instant::now() + RECONNECT_TIME;
            }
            known_failures = failures;
            self.await_peers(contact_until).await;
            lacking = self.lacking().await;
        }
        if lacking > 0 {
            log::warn!(
                "private records or files that no connected node offers: {lacking}; see minidlt \
                 private missing"
            );
        }
    }

    /// No source is asked while the disk is short. Returns whether it was.
    async fn await_room(&self) -> bool {
        let mut was_short = false;
        while !self.replicator.worker.blocking(|worker| Ok(worker.vault.has_room()?)).await {
            was_short = true;
            self.enter(RecoveryStage::DiskSpace);
            sleep(REPORT_EVERY).await;
        }
        was_short
    }

    async fn lacking(&self) -> usize {
        self.replicator.worker.blocking(|worker| Ok(worker.vault.count_lacking(usize::MAX)?)).await
    }

    /// Returns whether anything has arrived.
    async fn pass(&self, lacking: usize) -> bool {
        let before = self.replicator.delivered();
        let mut pass = pin!(self.replicator.pass());
        loop {
            let fetched = lacking.min(self.replicator.delivered() - before);
            self.enter(RecoveryStage::Contents { fetched, lacking });
            if timeout(REPORT_EVERY, &mut pass).await.is_ok() {
                return self.replicator.delivered() > before;
            }
        }
    }

    /// Waits until all other nodes are connected, or nothing is lacking any more.
    async fn await_peers(&self, deadline: Instant) {
        let registry = self.replicator.worker.members.peers();
        let others = registry
            .nodes
            .iter()
            .filter(|(name, node)| node.standing.is_active() && **name != self.me);
        let mut connected = self.replicator.connected.clone();
        let all = connected
            .wait_for(|connected| others.clone().all(|(name, _)| connected.contains(name)));
        let complete = async {
            while self.lacking().await > 0 {
                sleep(REPORT_EVERY).await;
            }
        };
        tokio::select! {
            _ = timeout_at(deadline, all) => {}
            () = complete => {}
        }
    }

    async fn await_index(&self) {
        self.enter(RecoveryStage::Index);
        let worker = &self.replicator.worker;
        let call = worker.vault.update_index();
        let began = Instant::now();
        // In short waits, because a blocking thread would keep the node from stopping.
        while !worker
            .blocking(move |worker| Ok(worker.vault.wait_for_index(call, REPORT_EVERY)))
            .await
        {
            if began.elapsed() > INDEX_TIME {
                break;
            }
        }
    }
}
