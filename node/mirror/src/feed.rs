//! Reads and checks blocks while the last ones are written. It holds two batches; then it waits, and asks nodes for nothing.

use std::{mem::replace, sync::Arc};

use minidlt_client::{
    Session,
    follower::{FollowError, Follower, Position, Step, Task},
};
use minidlt_protocol::{
    genesis::{Lineage, Recovery},
    registry::Registry,
    types::{Height, Timestamp},
};
use tokio::sync::mpsc;

use crate::{batch::Batch, error::MirrorError};

/// Limit: the memory of a batch. It ends with the block that reaches this.
const BATCH_BYTES: usize = 12 << 20;

pub struct Delivery {
    pub batch: Batch,
    /// The last block that nodes have told of.
    pub head: Height,
    /// What came after the blocks.
    pub news: Option<News>,
}

pub enum News {
    /// The network had no more at this time.
    Current(Timestamp),
    Recovery(Recovery),
    Trouble(FollowError),
    /// Why the registry that it began with cannot be this chain's. Nothing follows.
    Misfit(String),
}

pub struct Feed {
    deliveries: mpsc::Receiver<Delivery>,
    task: Task<()>,
}

struct Reader {
    follower: Follower,
    lineage: Lineage,
    registry: Arc<Registry>,
    batch: Batch,
    news: Option<News>,
}

impl Feed {
    /// Begins after a block, with the registry after it, or else with the genesis. No batch goes beyond `until`.
    pub fn start(session: &Session, after: Option<(Position, Registry)>, until: Height) -> Result<Self, MirrorError> {
        let (lineage, (after, registry)) = (Lineage::of(&session.user.genesis), after.unzip());
        let (follower, mut batch) = (Follower::new(session.clone(), after)?, Batch::after(after));
        let registry = Arc::new(registry.unwrap_or_else(|| batch.add_genesis(&lineage)));
        let (sender, deliveries) = mpsc::channel(1);
        let reader = Reader { follower, lineage, registry, batch, news: None };
        Ok(Self { deliveries, task: Task::spawn(reader.run(sender, until)) })
    }

    /// Nothing is lost if the future is dropped.
    pub async fn next(&mut self) -> Delivery {
        match self.deliveries.recv().await {
            Some(delivery) => delivery,
            None => {
                self.task.output().await;
                unreachable!("the task ends only by a panic")
            }
        }
    }
}

impl Reader {
    async fn run(mut self, sender: mpsc::Sender<Delivery>, until: Height) {
        let mut has_ended = false;
        loop {
            let (height, head) = (self.batch.last.map_or(Height::GENESIS, |last| last.height), self.follower.head());
            has_ended |= height >= until || matches!(self.news, Some(News::Misfit(_)));
            let is_full = has_ended || self.news.is_some() || self.batch.bytes >= BATCH_BYTES;
            // The last block may be held back until its results are certified.
            let is_due = self.news.is_some() || (!self.batch.is_empty() && (is_full || height.next() >= head));
            tokio::select! {
                biased;
                Ok(room) = sender.reserve(), if is_due => {
                    let next = Batch::after(self.batch.last);
                    room.send(Delivery { batch: replace(&mut self.batch, next), head, news: self.news.take() });
                }
                step = self.follower.next(), if !is_full => self.take(step),
                () = sender.closed() => return,
            }
        }
    }

    fn take(&mut self, step: Result<Step, FollowError>) {
        self.news = match step {
            Ok(Step::Block(block)) => {
                self.batch.add_block(&block, &self.lineage, &mut self.registry).err().map(|why| {
                    self.batch = Batch::after(self.batch.after);
                    News::Misfit(format!("ledger_registry does not fit block {}: {why}", block.position.height))
                })
            }
            Ok(Step::Recovery(recovery)) => Some(News::Recovery(recovery)),
            Ok(Step::Current(at)) => Some(News::Current(at)),
            Err(error) => Some(News::Trouble(error)),
        };
    }
}
