//! The Listener's limits on connections and their time.

use std::time::Duration;

use super::Backoff;
use crate::session::{
    HEARTBEAT_INTERVAL,
    queue::{BOUNDS, Capacities},
};

/// The longest time without any byte from a peer. TCP repeats lost data after 0.2, 0.6, 1.4 and 3.0
/// s. So a connection that survives a cut may stay silent for as long again. This limit lies before
/// the last repetition: a connection that a cut has silenced either goes on within 0.8 s after the
/// cut, or has been given up by then. It is also four times the interval at which a live peer
/// sends. (`TCP_THIN_LINEAR_TIMEOUTS` does not shorten the pauses: Linux 6.18 accepts it, and
/// doubles them all the same.)
const IDLE: Duration = Duration::from_secs(2);
const _: () = assert!(4 * HEARTBEAT_INTERVAL.as_millis() <= IDLE.as_millis());

/// The longest time without any byte in a dialled handshake, before another one begins beside it.
/// If the network heals during the first handshake, it is used again within this time.
const BESIDE: Duration = Duration::from_secs(1);

/// How long a node waits until a peer with a smaller identity dials it. If that peer finds it, this
/// takes half a second.
const FOUND_WITHIN: Duration = Duration::from_secs(3);

/// The longest time in which a peer takes no byte. It is alive, or it would be silent, too. But it
/// may have to write blocks or check transactions before it reads on, and a slow link takes 3 KiB a
/// second.
const STALL: Duration = Duration::from_secs(10);

#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// The time for a handshake, from connecting to the other's `Alive`; half of it for a
    /// membership proof. Then the connection is closed.
    pub handshake: Duration,
    /// The longest time without any byte from a peer. Then the session ends, or a dialled handshake
    /// is tried again.
    pub idle: Duration,
    /// The longest time without any byte in a dialled handshake, before another one begins beside
    /// it.
    pub beside: Duration,
    /// The longest time in which a peer takes no byte. Then the session ends.
    pub stall: Duration,
    /// If it is the peer's part to dial: how long this node waits for that, and between its own
    /// attempts.
    pub found_within: Duration,
    /// The wait before dialling again. It doubles, and up to half is taken off at random.
    pub backoff: Backoff,
    /// Most sessions and handshakes at a time (`limits.sessions`). Others are closed at once. Each
    /// enrolled node has a place that nobody else can take, and one session: a newer one replaces
    /// the older. The rest, and at least [`LEAST_HANDSHAKES`], is for handshakes.
    pub connections: usize,
    /// Most handshakes from addresses without an enrolled node, or beyond the places of such a
    /// node. One source may have a quarter. Others are closed at once, or a flood would fill the
    /// kernel's backlog.
    pub half_open: usize,
    /// The places for handshakes that each enrolled node has at its address. It has a second one,
    /// because a network that fails during a handshake leaves that half open here. Together they
    /// have at most half of what sessions leave.
    pub half_open_enrolled: usize,
    /// This many refused messages end a session.
    pub most_refused: u32,
    /// What may wait for one peer, of votes, proposals, transactions and sync. Beyond it, a frame
    /// is dropped and counted. What matters is sent again, or asked for again.
    pub queues: Capacities,
    /// Most bytes of large frames that wait for single peers, in the queues of all sessions. Those
    /// for validators do not count. Beyond it, they are dropped. The nodes of one organisation may
    /// have a quarter, so that many that read slowly cannot use up the memory.
    pub waiting_bytes: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            handshake: Duration::from_secs(5),
            idle: IDLE,
            beside: BESIDE,
            stall: STALL,
            found_within: FOUND_WITHIN,
            backoff: Backoff {
                least: Duration::from_millis(100),
                most: Duration::from_millis(500),
            },
            connections: 256,
            half_open: 64,
            half_open_enrolled: 2,
            most_refused: 16,
            queues: BOUNDS,
            waiting_bytes: 256 << 20,
        }
    }
}

/// There is room for so many handshakes, however many nodes are enrolled.
const LEAST_HANDSHAKES: usize = 16;

/// Room for the handshakes of incoming connections.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct HandshakeCapacity {
    pub enrolled: usize,
    pub strangers: usize,
}

impl Limits {
    /// Returns how many handshakes of incoming connections there is room for. Each of the `others`
    /// has a place of its own, for its session or for dialling it, which no stranger can take.
    /// Enrolled nodes have at most half of the rest for themselves.
    pub(super) fn handshakes(&self, others: usize) -> HandshakeCapacity {
        let left = self.connections.saturating_sub(others).max(LEAST_HANDSHAKES);
        let enrolled = others.saturating_mul(self.half_open_enrolled).min(left / 2);
        HandshakeCapacity { enrolled, strangers: self.half_open.min(left - enrolled).max(1) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn handshakes_get_the_room_that_sessions_leave() {
        let room =
            |(connections, others)| Limits { connections, ..Limits::default() }.handshakes(others);
        let cases = [
            (256, 3),
            (73, 3),
            (72, 3),
            (15, 3),
            (14, 3),
            (4, 3),
            (3, 3),
            (1, 3),
            (256, 100),
            (256, 300),
        ];
        let expected = [
            (6, 64),
            (6, 64),
            (6, 63),
            (6, 10),
            (6, 10),
            (6, 10),
            (6, 10),
            (6, 10),
            (78, 64),
            (8, 8),
        ];
        assert_eq!(
            cases.map(room),
            expected.map(|(enrolled, strangers)| HandshakeCapacity { enrolled, strangers })
        );
    }
}
