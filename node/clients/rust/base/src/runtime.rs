//! The runtime that the client needs.

use std::{future::Future, pin::Pin};

/// Runs a future on this thread, with a runtime of its own.
pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    // In a box, so that the runtime is not compiled again for each caller.
    let future: Pin<Box<dyn Future<Output = T> + '_>> = Box::pin(future);
    actix_rt::System::new().block_on(future)
}
