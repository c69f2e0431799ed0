//! Work that goes on beside its owner's, and ends with it.

use std::panic::resume_unwind;

use actix_rt::task::JoinHandle;

pub struct Task<T>(JoinHandle<T>);

impl<T: 'static> Task<T> {
    pub fn spawn(work: impl Future<Output = T> + 'static) -> Self {
        Self(actix_rt::spawn(work))
    }

    pub fn is_finished(&self) -> bool {
        self.0.is_finished()
    }

    /// It can be had once. If this future is dropped before, the work goes on.
    pub async fn output(&mut self) -> T {
        (&mut self.0).await.unwrap_or_else(|error| resume_unwind(error.into_panic()))
    }
}

impl<T> Drop for Task<T> {
    fn drop(&mut self) {
        self.0.abort();
    }
}
