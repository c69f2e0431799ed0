//! Reads and checks blocks while the last ones are written. It holds two batches; then it waits,
//! and asks nodes for nothing.

use std::{future::pending, mem::replace, sync::Arc};

use minidlt_client_base::{
    Session,
    follower::{FollowError, Follower, Position, Step, Task},
};
use minidlt_protocol::{
    genesis::{Lineage, Recovery},
    registry::Registry,
    types::{Height, Timestamp},
};
use tokio::sync::mpsc;

use crate::{
    batch::{Batch, Block},
    error::{Fault, MirrorError},
};

pub struct Delivery {
    pub batch: Batch,
    /// The last block that nodes have told of.
    pub head: Height,
    /// What came after the blocks.
    pub news: Option<FeedEvent>,
}

pub enum FeedEvent {
    /// The network had no more at this time.
    Current(Timestamp),
    Recovery(Recovery),
    Failure(FollowError),
}

pub struct Feed {
    deliveries: mpsc::Receiver<Delivery>,
    /// It ends only if the registry that it began with cannot be this chain's, and says why.
    task: Task<String>,
}

struct Reader {
    follower: Follower,
    lineage: Lineage,
    registry: Arc<Registry>,
    batch: Batch,
    block: Option<Block>,
    news: Option<FeedEvent>,
}

impl Feed {
    /// Begins after a block, with the registry after it, or else with the genesis. No batch goes
    /// beyond `until`.
    pub fn start(
        session: &Session,
        after: Option<(Position, Registry)>,
        until: Height,
    ) -> Result<Self, MirrorError> {
        let lineage = Lineage::of(&session.user.genesis);
        let (after, registry) = after.unzip();
        let follower = Follower::new(session.clone(), after)?;
        let mut batch = Batch::after(after);
        let registry = Arc::new(registry.unwrap_or_else(|| batch.add_genesis(&lineage)));
        let (sender, deliveries) = mpsc::channel(1);
        let reader = Reader { follower, lineage, registry, batch, block: None, news: None };
        Ok(Self { deliveries, task: Task::spawn(reader.run(sender, until)) })
    }

    /// Nothing is lost if the future is dropped. After an error, it must not be called again.
    pub async fn next(&mut self) -> Result<Delivery, Fault> {
        match self.deliveries.recv().await {
            Some(delivery) => Ok(delivery),
            None => Err(Fault::Edited(self.task.output().await)),
        }
    }
}

impl Reader {
    async fn run(mut self, sender: mpsc::Sender<Delivery>, until: Height) -> String {
        loop {
            if let Some(block) = self.block.take_if(|_| self.batch.partial.is_none()) {
                match self.batch.add_block(block, &mut self.registry) {
                    Ok(rest) => self.block = rest,
                    Err(why) => return why,
                }
            }
            let height = self.batch.last.map_or(Height::GENESIS, |last| last.height);
            let head = self.follower.head();
            let is_closed = height >= until || self.news.is_some() || self.batch.is_full();
            // The last block may be held back until its results are certified.
            let is_due = self.news.is_some()
                || (!self.batch.is_empty() && (is_closed || height.next() >= head));
            tokio::select! {
                biased;
                Ok(room) = sender.reserve(), if is_due => {
                    let next = Batch::after(self.batch.last);
                    room.send(Delivery { batch: replace(&mut self.batch, next), head, news: self.news.take() });
                }
                step = self.follower.next(), if !is_closed => self.take(step),
                else => pending().await,
            }
        }
    }

    fn take(&mut self, step: Result<Step, FollowError>) {
        match step {
            Ok(Step::Block(block)) => {
                self.block = Some(self.batch.begin_block(block, &self.lineage, &mut self.registry))
            }
            Ok(Step::Recovery(recovery)) => self.news = Some(FeedEvent::Recovery(recovery)),
            Ok(Step::Current(at)) => self.news = Some(FeedEvent::Current(at)),
            Err(error) => self.news = Some(FeedEvent::Failure(error)),
        }
    }
}
