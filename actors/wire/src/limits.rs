//! The limits of the API. `actors/docs/api-limits.md` lists all of them, and what happens beyond each.
//!
//! One caller may use at most a quarter of most of them, so that one member cannot keep the others out. All callers of
//! another organisation than the node's own may together use three quarters of what the others leave free. The identity
//! in the certificate tells callers apart. Beyond its share a caller gets 429, unless that page names another status.

use std::time::Duration;

use minidlt_protocol::{
    contract::{FUEL_PER_KEPT_BYTE, MAX_FUEL_PER_BLOCK},
    limits::{MAX_BLOCK_BYTES, MAX_BLOCK_TRANSACTIONS, MAX_BULK_TRANSACTION_BYTES, MAX_LIFETIME_MILLIS},
};

/// The limits of one node's API.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// Threads that serve requests. Long work goes to blocking threads.
    pub workers: usize,
    /// Blocking threads of each worker, for work that reads or encodes much.
    pub blocking_threads: usize,
    pub connections_per_worker: usize,
    pub handshakes_per_worker: usize,
    /// Requests under way. A request counts until its response has been sent.
    pub requests: usize,
    /// Memory for responses above [`SMALL_ANSWER_BYTES`] that have not been sent yet.
    pub answers_bytes: usize,
    /// Largest body of a request.
    pub body_bytes: usize,
    /// Memory for the received parts of all bodies.
    pub bodies_bytes: usize,
    /// Most transactions in one request: as many as in a block.
    pub batch: usize,
    /// Requests that wait for a commit.
    pub waiters: usize,
    /// Longest wait for a commit.
    pub max_wait: Duration,
    /// Event streams.
    pub subscribers: usize,
    /// Time for a subscriber to take a frame or a ping.
    pub frame_time: Duration,
    /// Time for an actor to answer.
    pub ask_time: Duration,
    pub handshake_time: Duration,
    /// Time for the head of a connection's first request to arrive.
    pub head_time: Duration,
    pub body_time: Duration,
    pub keep_alive: Duration,
    /// How long sent bytes may stay unacknowledged, or the peer's receive window closed.
    pub write_time: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            workers: 2,
            blocking_threads: 8,
            connections_per_worker: 512,
            handshakes_per_worker: 64,
            requests: 1_024,
            answers_bytes: 256 << 20,
            body_bytes: 8 << 20,
            bodies_bytes: 64 << 20,
            batch: 10_000,
            waiters: 512,
            max_wait: Duration::from_secs(60),
            subscribers: 256,
            frame_time: Duration::from_secs(10),
            ask_time: Duration::from_secs(5),
            handshake_time: Duration::from_secs(10),
            head_time: Duration::from_secs(5),
            body_time: Duration::from_secs(30),
            keep_alive: Duration::from_secs(75),
            write_time: Duration::from_secs(30),
        }
    }
}

impl Limits {
    /// The limits that an operator chose. Each request and each stream has a connection of its own, so more of them need more
    /// connections.
    pub fn chosen(requests: usize, subscribers: usize) -> Self {
        let usual = Self::default();
        let more = requests.saturating_sub(usual.requests) + subscribers.saturating_sub(usual.subscribers);
        let connections_per_worker = usual.connections_per_worker + more.div_ceil(usual.workers);
        Self { requests, subscribers, connections_per_worker, ..usual }
    }
}

pub const SMALL_ANSWER_BYTES: u64 = 64 << 10;
/// Frames in memory that streams do not share: of old or large blocks, with private records, of a contract's events.
pub const REPLAYS: usize = 16;
/// Blocks, pages of blocks, histories and receipts that are made at the same time.
pub const PAGES: usize = 8;
pub const PAGE_BLOCKS: u64 = 100;
pub const DEFAULT_PAGE_BLOCKS: u64 = 20;
pub const PAGE_BYTES: usize = 8 << 20;
pub const PAGE_CHANGES: usize = 20;
/// Transactions and private records that are shown at the same time, each by itself.
pub const SHOWN: usize = 8;
/// Queries for transactions that are answered at the same time.
pub const QUESTIONS: usize = 8;
pub const PAGE_TRANSACTIONS: usize = 100;
pub const DEFAULT_PAGE_TRANSACTIONS: usize = 20;
pub const CONDITIONS: usize = 8;
pub const VALUE_BYTES: usize = 1_024;
pub const INDEX_WAIT: Duration = Duration::from_secs(1);
/// How long a question for a private record waits for its block. A holder that was just told of the commit may ask a node that
/// gets the block a moment later.
pub const COMMITTED_WAIT: Duration = Duration::from_secs(1);
pub const PAGE_KEYS: usize = 100;
/// Queries and simulations of contracts that run at the same time.
pub const QUERIES: usize = 4;
/// Attachments that are received or sent at the same time.
pub const TRANSFERS: usize = 8;
pub const QUERY_FUEL: u64 = 20_000_000;
pub const QUERY_WAIT: Duration = Duration::from_secs(5);
/// Calls with events that a stream looks at in one turn.
pub const SCANNED_CALLS: usize = 100;
pub const MESSAGE_BYTES: usize = 1_024;
/// Most transactions in a request that waits for a commit. They are looked up after each block.
pub const WAITED_TRANSACTIONS: usize = 1_000;
pub const PREPARATION_BYTES: usize = 2 * MAX_BULK_TRANSACTION_BYTES;
pub const EXPLANATION_BYTES: usize = PREPARATION_BYTES;
/// The lifetime of a prepared transaction, if the caller names none.
pub const DEFAULT_LIFETIME_S: u64 = 3_600;
pub const MAX_LIFETIME_S: u64 = MAX_LIFETIME_MILLIS / 1_000;
/// Transactions that are prepared at the same time. Parsed JSON can need 100 times its size.
pub const PREPARATIONS: usize = 2;
/// Includes those that wait for a turn.
pub const PREPARATIONS_PER_CALLER: usize = 4;
pub const PREPARATION_WAIT: Duration = Duration::from_secs(1);
pub const SMALL_BODY_BYTES: usize = 64 << 10;
pub const EVENT_MESSAGE_BYTES: usize = 4 << 10;

/// Largest page of blocks. A page ends with the block with which it reaches [`PAGE_BYTES`].
pub const BLOCKS_ANSWER_BYTES: usize = PAGE_BYTES + EVENT_FRAME_BYTES;
/// Largest block as JSON, and so the largest frame of an event stream. It has all bytes that a block may hold, and all
/// that its contracts can return and emit with the fuel of a block.
pub const EVENT_FRAME_BYTES: usize = TEXT_PER_BYTE
    * (MAX_BLOCK_BYTES + (MAX_FUEL_PER_BLOCK / FUEL_PER_KEPT_BYTE) as usize)
    + TEXT_PER_TRANSACTION * MAX_BLOCK_TRANSACTIONS;
/// Most characters of JSON for one byte of a record or a result.
const TEXT_PER_BYTE: usize = 8;
/// Most characters of JSON for one transaction besides its content and its result: its id, and why it failed.
const TEXT_PER_TRANSACTION: usize = 2 << 10;

#[cfg(test)]
mod tests {
    use minidlt_protocol::codec;
    use serde_json::json;

    use super::*;

    #[test]
    fn limit_of_json_characters_for_each_byte_holds() {
        let longest =
            [json!("\u{1}"), json!(false), json!(-5.960464477539063e-8), json!(1.401298464324817e-45), json!({})];
        for value in longest {
            let many = vec![value; 1_000];
            let (text, bytes) = (json!(many).to_string().len(), codec::encode(&many).len());
            assert!(text <= TEXT_PER_BYTE * bytes, "{}: {text} characters of {bytes} bytes", many[0]);
        }
    }

    #[test]
    fn more_streams_have_more_connections() {
        let connections = |limits: Limits| limits.workers * limits.connections_per_worker;
        assert_eq!(connections(Limits::chosen(1_024, 256)), connections(Limits::default()));
        assert!(connections(Limits::chosen(1_024, 2_000)) >= 2_000);
    }
}
