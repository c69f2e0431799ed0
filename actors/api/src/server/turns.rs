//! Limits how much large work is done at the same time: sending old or large blocks, making pages
//! and receipts, showing transactions, answering queries, running contracts. Each such task holds a
//! large text in memory, a frame until its reader has taken it. So there are only a few turns, and
//! one caller can have only its share of them, however slowly it reads.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError, Weak},
};

use actix_web::HttpResponse;
use minidlt_protocol::types::Identity;
use minidlt_services::quota::quota_of;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::problem::Problem;
use crate::{blocking, server::json::json_text};

/// One of the caller's turns, and one of all.
pub type Turn = [OwnedSemaphorePermit; 2];

pub struct Turns {
    whole: Arc<Semaphore>,
    share: usize,
    /// The turns of each caller that is using some.
    callers: Mutex<BTreeMap<Identity, Weak<Semaphore>>>,
}

impl Turns {
    pub fn new(whole: usize) -> Self {
        Self {
            whole: Arc::new(Semaphore::new(whole)),
            share: quota_of(whole),
            callers: Mutex::default(),
        }
    }

    /// The turns of a caller. All its requests and streams share them.
    pub fn of(&self, caller: &Identity) -> Arc<Semaphore> {
        let mut callers = self.callers.lock().unwrap_or_else(PoisonError::into_inner);
        callers.retain(|_, turns| turns.strong_count() > 0);
        if let Some(turns) = callers.get(caller).and_then(Weak::upgrade) {
            return turns;
        }
        let turns = Arc::new(Semaphore::new(self.share));
        callers.insert(caller.clone(), Arc::downgrade(&turns));
        turns
    }

    /// Waits for a turn of a caller.
    pub async fn wait(&self, caller: &Identity) -> Result<Turn, Problem> {
        self.turn(self.of(caller)).await.ok_or_else(|| Problem::not_ready("the node is stopping"))
    }

    /// Waits for a turn: first among the caller's own, then among all. `None` only if a semaphore
    /// was closed, which never happens.
    pub async fn turn(&self, own: Arc<Semaphore>) -> Option<Turn> {
        Some([own.acquire_owned().await.ok()?, self.whole.clone().acquire_owned().await.ok()?])
    }
}

/// Responds with JSON that is made on a blocking thread when the caller has a turn.
pub async fn in_turn(
    turns: &Turns,
    caller: &Identity,
    make: impl FnOnce() -> Result<String, Problem> + Send + 'static,
) -> Result<HttpResponse, Problem> {
    made_in_turn(turns, caller, make).await.map(json_text)
}

/// Like [`in_turn`], but returns only what was made.
pub async fn made_in_turn<T: Send + 'static>(
    turns: &Turns,
    caller: &Identity,
    make: impl FnOnce() -> Result<T, Problem> + Send + 'static,
) -> Result<T, Problem> {
    let turn = turns.wait(caller).await?;
    blocking(move || {
        // Held by the work, not by the request: the work continues if the caller disconnects.
        let _turn = turn;
        make()
    })
    .await
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[actix_rt::test]
    async fn turns_of_one_caller_are_limited_to_its_share() {
        let all = Turns::new(8);
        let a = "a@Org01".parse().unwrap();
        let b = "b@Org01".parse().unwrap();
        let first = all.of(&a);
        let again = all.of(&a);
        let other = all.of(&b);
        let held = [all.turn(first.clone()).await, all.turn(again.clone()).await];
        assert!(all.turn(again.clone()).now_or_never().is_none(), "a quarter of eight");
        assert!(all.turn(other.clone()).now_or_never().is_some());
        drop(held);
        assert!(all.turn(first.clone()).now_or_never().is_some());
        drop((first, again, other));
        all.of(&b);
        assert_eq!(all.callers.lock().unwrap().len(), 1);
    }
}
