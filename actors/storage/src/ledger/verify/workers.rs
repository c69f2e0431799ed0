//! Threads that take jobs in turns, and whose results come in the order of the jobs.

use std::{
    num::NonZeroUsize,
    sync::mpsc::{Receiver, SyncSender, sync_channel},
    thread::Scope,
};

/// The job that a thread works on, and its next one.
const JOBS_EACH: usize = 2;

/// The threads end when this is dropped. If one panics, its results end, and the scope panics.
pub struct Workers<'scope, 'env, Job, Done> {
    scope: &'scope Scope<'scope, 'env>,
    work: fn(Job) -> Done,
    threads: usize,
    /// Each thread is started with its first job.
    started: Vec<(SyncSender<Job>, Receiver<Done>)>,
    sent: usize,
    received: usize,
}

impl<'scope, 'env, Job: Send + 'scope, Done: Send + 'scope> Workers<'scope, 'env, Job, Done> {
    pub fn new(
        scope: &'scope Scope<'scope, 'env>,
        threads: NonZeroUsize,
        work: fn(Job) -> Done,
    ) -> Self {
        Self { scope, work, threads: threads.get(), started: Vec::new(), sent: 0, received: 0 }
    }

    /// One thread lacks a next job. So it rests, and leaves its core, while the caller is busy with
    /// its result.
    pub fn have_room(&self) -> bool {
        self.sent - self.received < JOBS_EACH * self.threads - 1
    }

    pub fn send(&mut self, job: Job) {
        if self.started.len() < self.threads {
            let (jobs, to_do) = sync_channel(JOBS_EACH);
            let (done, results) = sync_channel(JOBS_EACH);
            let work = self.work;
            self.scope
                .spawn(move || to_do.into_iter().try_for_each(|job| done.send(work(job))).is_ok());
            self.started.push((jobs, results));
        }
        let _panicked = self.started[self.sent % self.threads].0.send(job);
        self.sent += 1;
    }

    /// Waits for the result of the oldest job. `None` if there is no job.
    pub fn receive(&mut self) -> Option<Done> {
        let oldest = (self.received < self.sent).then_some(self.received % self.threads)?;
        self.received += 1;
        self.started[oldest].1.recv().ok()
    }
}
