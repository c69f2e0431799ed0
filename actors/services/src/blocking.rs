//! Work that reads or encodes much runs on a blocking thread, so that no other request waits for it.

use actix_rt::task::spawn_blocking;
use minidlt_storage::{fatal, panics};
use tokio::sync::oneshot;

use crate::ServiceError;

/// Runs the work to its end, even if nobody waits for it any more. A panic ends only this work.
pub async fn run<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, ServiceError> {
    let (done, result) = oneshot::channel();
    // In a box, so that the runtime is not compiled again for each kind of work.
    let work: Box<dyn FnOnce() + Send> = Box::new(move || drop(done.send(panics::contain(work))));
    drop(spawn_blocking(work));
    result.await.map_err(|_| ServiceError::Stopping)?.map_err(|_| ServiceError::Panic)
}

/// Starts work that the node cannot go on without. A panic stops the node.
pub fn or_stop<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> impl Future<Output = T> {
    let done = spawn_blocking(work);
    async { done.await.unwrap_or_else(|error| fatal::stop(error)) }
}
