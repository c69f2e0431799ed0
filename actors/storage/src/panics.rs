//! Marks the work that others can cause, and whose panic must not end the node: serving a
//! connection, and checking what came over it. Such work may change what outlasts it only in single
//! steps, or through guards that undo it. A panic anywhere else ends the process: a node with a
//! part missing is worse than none.

use std::{
    cell::Cell,
    future::poll_fn,
    panic::{AssertUnwindSafe, catch_unwind},
    pin::pin,
    task::Poll,
};

thread_local! {
    static IS_CONTAINED: Cell<bool> = const { Cell::new(false) };
}

/// The work has panicked. The hook has logged and counted it.
#[derive(Debug)]
pub struct Panic;

/// Whether a panic on this thread, at this moment, ends only its work.
pub fn is_contained() -> bool {
    IS_CONTAINED.get()
}

pub fn contain<T>(work: impl FnOnce() -> T) -> Result<T, Panic> {
    let before = IS_CONTAINED.replace(true);
    let done = catch_unwind(AssertUnwindSafe(work));
    IS_CONTAINED.set(before);
    done.map_err(|_| Panic)
}

/// Like [`contain`], on a thread that also runs other tasks.
pub async fn contain_future<T>(work: impl Future<Output = T>) -> Result<T, Panic> {
    let mut work = pin!(work);
    poll_fn(|context| match contain(|| work.as_mut().poll(context)) {
        Ok(polled) => polled.map(Ok),
        Err(panic) => Poll::Ready(Err(panic)),
    })
    .await
}

/// For a thread that runs nothing but connections, each as a task. Its runtime ends a task that
/// panics.
pub fn contain_thread() {
    IS_CONTAINED.set(true);
}
