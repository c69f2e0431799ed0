//! Turns a task that awaits its requests into a state machine that returns them.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    future::poll_fn,
    rc::Rc,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    task::{Context, Poll, Wake, Waker},
};

use futures_util::future::LocalBoxFuture;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::error::{Error, Result};

/// Also stands for the error of that request, which the front end keeps.
pub type RequestId = u64;

#[derive(Deserialize)]
pub struct Replies {
    replies: Vec<Reply>,
    now: u64,
}

#[derive(Deserialize)]
struct Reply {
    id: RequestId,
    ok: Option<String>,
    /// The kind of the problem.
    error: Option<String>,
}

/// What a task and its front end have for each other.
#[derive(Default)]
pub struct Exchange {
    /// The time of the last message, in milliseconds since 1970.
    pub now: Cell<u64>,
    pub progress: RefCell<Value>,
    count: Cell<RequestId>,
    requests: RefCell<Vec<Value>>,
    wakers: RefCell<BTreeMap<RequestId, Waker>>,
    replies: RefCell<BTreeMap<RequestId, Reply>>,
}

impl Exchange {
    /// A number that was not given out before.
    pub fn next_number(&self) -> u64 {
        self.count.replace(self.count.get() + 1)
    }

    pub async fn request(
        &self,
        kind: &str,
        request: Value,
    ) -> Result<(RequestId, String), RequestId> {
        let id = self.next_number();
        self.requests.borrow_mut().push(json!({ "id": id, kind: request }));
        let poll = |context: &mut Context| {
            self.wakers.borrow_mut().insert(id, context.waker().clone());
            self.replies.borrow_mut().remove(&id).map_or(Poll::Pending, Poll::Ready)
        };
        let Reply { ok, error, .. } = poll_fn(poll).await;
        self.wakers.borrow_mut().remove(&id);
        Ok((id, ok.ok_or_else(|| Error::Host { kind: error.unwrap_or_default(), cause: id })?))
    }
}

pub struct Machine {
    pub(super) exchange: Rc<Exchange>,
    /// Returns the last step. It is fused, so resuming after that does nothing.
    pub(super) task: LocalBoxFuture<'static, Value>,
}

struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Relaxed);
    }
}

impl Machine {
    pub fn resume(&mut self, Replies { replies, now }: Replies) -> Value {
        self.exchange.now.set(now);
        for reply in replies {
            if let Some(waker) = self.exchange.wakers.borrow().get(&reply.id) {
                self.exchange.replies.borrow_mut().insert(reply.id, reply);
                waker.wake_by_ref();
            }
        }
        self.step()
    }

    /// Runs the task until it ends or needs a reply.
    pub fn step(&mut self) -> Value {
        let woken = Arc::new(Woken(true.into()));
        let mut step = json!({});
        while woken.0.swap(false, Relaxed) {
            if let Poll::Ready(last) =
                self.task.as_mut().poll(&mut Context::from_waker(&woken.clone().into()))
            {
                self.exchange.requests.take();
                step = last;
            }
        }
        step["requests"] = self.exchange.requests.take().into();
        if !self.exchange.progress.borrow().is_null() {
            step["progress"] = self.exchange.progress.take();
        }
        step
    }
}
