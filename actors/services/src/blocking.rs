//! Work that reads or encodes much runs on a blocking thread, so that no other request waits for
//! it.

use actix::{Actor, Addr, Handler, Message, SyncArbiter, SyncContext};
use actix_rt::task::spawn_blocking;
use minidlt_storage::{fatal, panics};
use tokio::sync::oneshot;

use crate::ServiceError;

/// In a box, so that the runtime is not compiled again for each kind of work.
#[derive(Message)]
#[rtype(result = "()")]
struct Job(Box<dyn FnOnce() + Send>);

impl Job {
    /// Also returns the wait for the result. A panic ends only this work.
    fn new<T: Send + 'static>(
        work: impl FnOnce() -> T + Send + 'static,
    ) -> (Self, impl Future<Output = Result<T, ServiceError>>) {
        let (done, result) = oneshot::channel();
        let job = Self(Box::new(move || drop(done.send(panics::contain(work)))));
        (job, async {
            result.await.map_err(|_| ServiceError::Stopping)?.map_err(|_| ServiceError::Panic)
        })
    }
}

/// Runs the work to its end, even if nobody waits for it any more.
pub async fn run<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, ServiceError> {
    let (Job(job), result) = Job::new(work);
    drop(spawn_blocking(job));
    result.await
}

/// Starts work that the node cannot go on without. A panic stops the node.
pub fn or_stop<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> impl Future<Output = T> {
    let done = spawn_blocking(work);
    async { done.await.unwrap_or_else(|error| fatal::stop(error)) }
}

/// Fixed threads for work that needs much memory. The allocator keeps what a thread has freed for a
/// while, so on changing threads such work would hold its memory many times over.
pub struct ThreadPool(Addr<Worker>);

impl ThreadPool {
    /// Must be called within an actix system. The threads end with the pool.
    pub fn start(threads: usize) -> Self {
        Self(SyncArbiter::start(threads, || Worker))
    }

    /// The caller bounds how much work is queued.
    pub async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, ServiceError> {
        let (job, result) = Job::new(work);
        self.0.send(job).await.map_err(|_| ServiceError::Stopping)?;
        result.await
    }
}

struct Worker;

impl Actor for Worker {
    type Context = SyncContext<Self>;
}

impl Handler<Job> for Worker {
    type Result = ();

    fn handle(&mut self, Job(job): Job, _: &mut Self::Context) {
        job();
    }
}
