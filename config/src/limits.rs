//! Limits that an operator may choose, and the bounds of each.

use minidlt_protocol::{
    limits::{
        MAX_BULK_TRANSACTION_BYTES, MAX_MEMBERS, MEMPOOL_BYTES, MEMPOOL_TRANSACTIONS,
        MEMPOOL_USER_SHARE,
    },
    mempool::Bounds,
};

use crate::{
    error::Problem,
    raw::{RawLimits, RawMempool, RawPrivateLimits},
};

/// Highest value of `limits.sessions`. It is enough for any genesis.
pub const MAX_SESSIONS: u64 = 16_384;
/// The connections that must be possible in addition to one for each other node of the genesis. New
/// connections need them for handshakes, and one source may use a quarter of them.
pub const MIN_HANDSHAKES: u64 = 16;
/// Highest value of `limits.requests`.
pub const MAX_REQUESTS: u64 = 65_536;
/// Highest value of `limits.subscribers`.
pub const MAX_SUBSCRIBERS: u64 = 16_384;
/// Lowest value of `limits.mempool.bytes`: one user's share must have room for the largest
/// transaction.
pub const MIN_MEMPOOL_BYTES: u64 = (MAX_BULK_TRANSACTION_BYTES * MEMPOOL_USER_SHARE) as u64;

/// Highest and lowest value of `limits.private.organisation_bytes`: from one record to more than
/// any disk.
pub const MAX_ORGANISATION_BYTES: u64 = 1 << 50;
pub const MIN_ORGANISATION_BYTES: u64 = 2 * MAX_BULK_TRANSACTION_BYTES as u64;
/// Highest value of `limits.private.attachment_bytes`.
pub const MAX_ATTACHMENT_BYTES: u64 = 512 << 20;

const _: () = assert!(MIN_MEMPOOL_BYTES <= MEMPOOL_BYTES as u64);
const _: () = assert!(MAX_MEMBERS as u64 + MIN_HANDSHAKES <= MAX_SESSIONS);

/// The limits of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// Connections with other nodes, including handshakes of new ones.
    pub sessions: usize,
    /// API requests at the same time.
    pub requests: usize,
    /// Event streams at the same time.
    pub subscribers: usize,
    /// The limits of the mempool.
    pub mempool: Bounds,
    /// What private records may take of the disk.
    pub private: PrivateLimits,
}

/// The limits of private records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PrivateLimits {
    /// Most bytes of all that one organisation's users submitted.
    pub organisation_bytes: u64,
    /// Most bytes of an attachment.
    pub attachment_bytes: u64,
}

impl Default for RawLimits {
    fn default() -> Self {
        Self {
            sessions: 256,
            requests: 1_024,
            subscribers: 256,
            mempool: RawMempool {
                transactions: MEMPOOL_TRANSACTIONS as u64,
                bytes: MEMPOOL_BYTES as u64,
            },
            private: RawPrivateLimits { organisation_bytes: 64 << 30, attachment_bytes: 256 << 20 },
        }
    }
}

impl RawLimits {
    /// Checks the limits. An error names the key that is out of bounds. `peers` is the number of
    /// other nodes in the genesis.
    pub(crate) fn check(&self, peers: usize) -> Result<Limits, (&'static str, Problem)> {
        let least_sessions = peers as u64 + MIN_HANDSHAKES;
        let limits = Limits {
            sessions: within("limits.sessions", self.sessions, 1, MAX_SESSIONS)?,
            requests: within("limits.requests", self.requests, 1, MAX_REQUESTS)?,
            subscribers: within("limits.subscribers", self.subscribers, 1, MAX_SUBSCRIBERS)?,
            mempool: Bounds {
                transactions: within(
                    "limits.mempool.transactions",
                    self.mempool.transactions,
                    1,
                    MEMPOOL_TRANSACTIONS as u64,
                )?,
                bytes: within(
                    "limits.mempool.bytes",
                    self.mempool.bytes,
                    MIN_MEMPOOL_BYTES,
                    MEMPOOL_BYTES as u64,
                )?,
            },
            private: PrivateLimits {
                organisation_bytes: checked(
                    "limits.private.organisation_bytes",
                    self.private.organisation_bytes,
                    MIN_ORGANISATION_BYTES,
                    MAX_ORGANISATION_BYTES,
                )?,
                attachment_bytes: checked(
                    "limits.private.attachment_bytes",
                    self.private.attachment_bytes,
                    0,
                    MAX_ATTACHMENT_BYTES,
                )?,
            },
        };
        if self.sessions < least_sessions {
            let problem = Problem::FewSessions {
                value: self.sessions,
                peers: peers as u64,
                least: least_sessions,
            };
            return Err(("limits.sessions", problem));
        }
        Ok(limits)
    }
}

fn within(
    key: &'static str,
    value: u64,
    least: u64,
    most: u64,
) -> Result<usize, (&'static str, Problem)> {
    usize::try_from(checked(key, value, least, most)?)
        .map_err(|_| (key, Problem::Bound { value, least, most }))
}

fn checked(
    key: &'static str,
    value: u64,
    least: u64,
    most: u64,
) -> Result<u64, (&'static str, Problem)> {
    if (least..=most).contains(&value) {
        Ok(value)
    } else {
        Err((key, Problem::Bound { value, least, most }))
    }
}
