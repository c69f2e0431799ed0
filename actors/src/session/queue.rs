//! What waits to be sent to one peer: a bounded queue for each class. The most urgent class goes
//! first.

use std::{
    collections::VecDeque,
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use bytes::Bytes;
use minidlt_protocol::{
    limits::{CLOCK_WINDOW_MILLIS, MAX_FRAME_BYTES},
    types::Name,
};
use minidlt_services::{messages::network::Class, quota::Reservation};
use tokio::sync::Notify;

/// How much of one class may wait for one peer.
#[derive(Debug, Clone, Copy)]
pub struct Capacity {
    pub frames: usize,
    pub bytes: usize,
}

/// The bounds of all classes, in their order: votes, proposals, transactions, sync.
pub type Capacities = [Capacity; Class::ALL.len()];

/// Votes are small, so the votes of many rounds fit. The other classes have room for two of the
/// largest frames each, so that one can wait while another is being sent.
pub const BOUNDS: Capacities = [
    Capacity { frames: 4_096, bytes: 4 << 20 },
    Capacity { frames: 64, bytes: 2 * MAX_FRAME_BYTES },
    Capacity { frames: 4_096, bytes: 2 * MAX_FRAME_BYTES },
    Capacity { frames: 256, bytes: 2 * MAX_FRAME_BYTES },
];

/// The part that a frame has of what may wait for all peers together ([`crate::listener::Limits`]).
/// Frames for all peers have none, because they are in memory only once.
pub type Part = Option<Reservation<Name>>;

/// Limit: how long a frame may wait to be sent. Then it is dropped.
///
/// Peers refuse older messages than [`CLOCK_WINDOW_MILLIS`]. The rest of that time is for the way,
/// and for clocks that differ.
const GOOD_FOR: Duration = Duration::from_millis(CLOCK_WINDOW_MILLIS * 2 / 3);
/// Limit: how long transactions may hold up sync. There can be more of them than the link takes,
/// and the other node would never get the blocks that it lacks.
const MAX_SYNC_DELAY: Duration = Duration::from_secs(1);

#[derive(Default)]
struct Line {
    /// Each with the time since when it waits.
    frames: VecDeque<(Instant, Bytes, Part)>,
    bytes: usize,
}

impl Line {
    /// How long the next frame has waited.
    fn waited(&self, now: Instant) -> Option<Duration> {
        self.frames.front().map(|(since, ..)| now.saturating_duration_since(*since))
    }

    fn pop(&mut self) -> Option<Bytes> {
        let (_, frame, _part) = self.frames.pop_front()?;
        self.bytes -= frame.len();
        Some(frame)
    }
}

/// Shared by the Listener, which adds frames, and the session's writer. Both run on one thread. But
/// the Listener is made on another thread and moves, so there must be a lock, for which nobody ever
/// waits.
pub struct Queue {
    lines: Mutex<[Line; Class::ALL.len()]>,
    bounds: Capacities,
    filled: Notify,
}

impl Queue {
    pub fn new(bounds: Capacities) -> Self {
        Self { lines: Mutex::default(), bounds, filled: Notify::new() }
    }

    /// Adds a frame. Returns `false` if there was no room, so that it was dropped.
    pub fn push(&self, class: Class, frame: Bytes, part: Part) -> bool {
        let bound = self.bounds[class as usize];
        let mut lines = self.lines();
        let line = &mut lines[class as usize];
        if line.frames.len() >= bound.frames || line.bytes + frame.len() > bound.bytes {
            return false;
        }
        line.bytes += frame.len();
        line.frames.push_back((Instant::now(), frame, part));
        self.filled.notify_one();
        true
    }

    /// Takes the most urgent frame, if any waits. `dropped` is told the class of each one that has
    /// waited for too long.
    pub fn try_pop(&self, dropped: impl Fn(Class)) -> Option<Bytes> {
        self.pop_at(Instant::now(), dropped)
    }

    /// Drops frames that have waited for too long: what still matters in them is sent again.
    fn pop_at(&self, now: Instant, dropped: impl Fn(Class)) -> Option<Bytes> {
        let mut lines = self.lines();
        for (class, line) in Class::ALL.into_iter().zip(lines.iter_mut()) {
            while line.waited(now) > Some(GOOD_FOR) {
                drop(line.pop());
                dropped(class);
            }
        }
        let urgent = lines.iter().position(|line| !line.frames.is_empty())?;
        let [transactions, sync] = [Class::Transactions, Class::Sync].map(|class| class as usize);
        let is_held_up = urgent == transactions && lines[sync].waited(now) > Some(MAX_SYNC_DELAY);
        lines[if is_held_up { sync } else { urgent }].pop()
    }

    fn lines(&self) -> MutexGuard<'_, [Line; Class::ALL.len()]> {
        self.lines.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until there may be a frame. Only one task may wait.
    pub async fn filled(&self) {
        self.filled.notified().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn session_queue_sends_urgent_frames_first() {
        let queue = Queue::new(BOUNDS);
        for (class, name) in [
            (Class::Sync, "s"),
            (Class::Transactions, "t1"),
            (Class::Vote, "v1"),
            (Class::Proposal, "p"),
            (Class::Transactions, "t2"),
            (Class::Vote, "v2"),
        ] {
            assert!(queue.push(class, Bytes::from_static(name.as_bytes()), None));
        }
        let order: Vec<_> = std::iter::from_fn(|| queue.try_pop(|_| {})).collect();
        assert_eq!(order, ["v1", "v2", "p", "t1", "t2", "s"]);
    }

    #[test]
    fn session_queue_serves_late_sync_and_drops_what_is_too_old() {
        let queue = Queue::new(BOUNDS);
        let push = |class, name: &'static str| {
            assert!(queue.push(class, Bytes::from_static(name.as_bytes()), None))
        };
        for (class, name) in
            [(Class::Transactions, "t1"), (Class::Transactions, "t2"), (Class::Sync, "s")]
        {
            push(class, name);
        }
        let soon = Instant::now();
        let late = Instant::now() + 2 * MAX_SYNC_DELAY;
        assert_eq!(
            [soon, late, late].map(|now| queue.pop_at(now, |_| {}).unwrap()),
            ["t1", "s", "t2"]
        );
        push(Class::Transactions, "t3");
        assert_eq!(queue.pop_at(Instant::now() + 2 * GOOD_FOR, |_| {}), None);
    }

    #[test]
    fn session_queue_limits_frames_and_bytes_of_each_class() {
        let queue = Queue::new([Capacity { frames: 2, bytes: 10 }; 4]);
        let push = |class, size| queue.push(class, Bytes::from(vec![0; size]), None);
        assert!(push(Class::Vote, 1) && push(Class::Vote, 1) && !push(Class::Vote, 1));
        assert!(push(Class::Sync, 6) && !push(Class::Sync, 5) && push(Class::Sync, 4));
        assert!(queue.try_pop(|_| {}).is_some());
        assert!(push(Class::Vote, 10 - 1) && !push(Class::Vote, 1));
    }
}
