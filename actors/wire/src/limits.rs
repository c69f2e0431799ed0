//! Where a limit is shared, one caller may use a quarter, so that it cannot keep the others out. A
//! caller is the member that the certificate names. Of connections, requests, waits, bodies, large
//! answers and streams, all callers of another organisation than the node's own may together use
//! three quarters of what the others leave free. A number after "Beyond it" is the status of the
//! answer. One check of the whole chain and one backup run at a time; another gets 409.
//!
//! `integration/test.sh long limits` tries each limit from outside.

mod long_reads;

use std::time::Duration;

pub use self::long_reads::*;

use minidlt_protocol::{
    contract::{FUEL_PER_KEPT_BYTE, MAX_FUEL_PER_BLOCK},
    limits::{
        LONGEST_LIFETIME_MILLIS, MAX_BLOCK_BYTES, MAX_BLOCK_TRANSACTIONS,
        MAX_BULK_TRANSACTION_BYTES,
    },
};

/// The limits of one node's API.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// Threads that serve requests. Long work goes to blocking threads.
    pub workers: usize,
    /// Blocking threads of each worker, for work that reads or encodes much. More work waits.
    pub blocking_threads: usize,
    /// Connections of a worker; more with higher `limits.requests` or `limits.subscribers`. Others
    /// wait in the kernel's backlog. One source, one member, and all who show no certificate may
    /// each have a quarter of all; further ones are closed at once. They count only after the TLS
    /// handshake: against a host that opens thousands and says nothing, use a firewall.
    pub connections_per_worker: usize,
    /// TLS handshakes of a worker at the same time. Others wait.
    pub handshakes_per_worker: usize,
    /// Requests under way, until their answers are taken (`limits.requests`). Shared. Beyond
    /// it: 429.
    pub requests: usize,
    /// Memory for large answers, until they are taken. Shared. Beyond it: 429.
    pub answers_bytes: usize,
    /// Largest body of a request. Beyond it: 413, before it is read if its length is told.
    pub body_bytes: usize,
    /// Memory for the received parts of all bodies. Shared. A new body waits for half of
    /// `body_time`, then 429; beyond the caller's share at once.
    pub bodies_bytes: usize,
    /// Most transactions in one request: as many as in a block. Beyond it: 413.
    pub batch: usize,
    /// Requests that wait for a commit or a proposal. Shared. Beyond it: 429, before anything is
    /// submitted.
    pub waiters: usize,
    /// Longest wait for a commit that a caller may ask for. Beyond it: 400.
    pub max_wait: Duration,
    /// Event streams (`limits.subscribers`). Shared. Beyond it: 503.
    pub subscribers: usize,
    /// Time for a subscriber to take a ping, or each MiB of a frame. Then the stream is closed
    /// (1008), with the height to resume from.
    pub frame_time: Duration,
    /// Time for another part of the node to answer. Beyond it: 503.
    pub ask_time: Duration,
    /// Time for a TLS handshake. Then the connection is closed.
    pub handshake_time: Duration,
    /// Time for the head of a request to arrive. Beyond it: 408. A head of more than 128 KiB or 96
    /// headers gets 400 or 431.
    pub head_time: Duration,
    /// Time for a body, or for the next 256 KiB of an attachment. Beyond it: 408.
    pub body_time: Duration,
    /// How long an idle connection stays open.
    pub keep_alive: Duration,
    /// How long sent bytes may stay unacknowledged, or the peer's receive window closed. Then the
    /// connection is closed.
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
    /// The limits that an operator chose. Each request and each stream has a connection of its own,
    /// so more of them need more connections.
    pub fn chosen(requests: usize, subscribers: usize) -> Self {
        let usual = Self::default();
        let more =
            requests.saturating_sub(usual.requests) + subscribers.saturating_sub(usual.subscribers);
        let connections_per_worker = usual.connections_per_worker + more.div_ceil(usual.workers);
        Self { requests, subscribers, connections_per_worker, ..usual }
    }
}

/// Connections at the address for signing in. Further ones wait. With TLS, one source may have a
/// quarter.
pub const SIGN_IN_CONNECTIONS: usize = 1_024;
/// Largest body of somebody who is signing in. Beyond it: 413. It must come within `head_time`.
pub const SIGN_IN_BYTES: usize = 8 << 10;
/// Answers above this size count as large.
pub const SMALL_ANSWER_BYTES: u64 = 64 << 10;
/// Frames in memory that streams do not share: of old or large blocks, with private records, of a
/// contract's events. Shared. Other streams wait for their turn.
pub const REPLAYS: usize = 16;
/// Pages of blocks or of a contract's keys, histories and receipts that are made at the same time.
/// Shared. Others wait for their turn.
pub const PAGES: usize = 8;
/// Most blocks in a page; by default [`DEFAULT_PAGE_BLOCKS`]. A larger `limit` gets 400.
pub const PAGE_BLOCKS: u64 = 100;
pub const DEFAULT_PAGE_BLOCKS: u64 = 20;
/// A page of blocks, transactions or keys ends when it reaches this size.
pub const PAGE_BYTES: usize = 8 << 20;
/// Most changes in a page of an entry's history. A larger `limit` gets 400.
pub const PAGE_CHANGES: usize = 20;
/// Transactions and private records that are shown at the same time, each by itself. Shared. Others
/// wait for their turn.
pub const SHOWN: usize = 8;
/// Queries for transactions, records and links that are answered at the same time. Shared. Others
/// wait for their turn.
pub const QUESTIONS: usize = 8;
/// Most transactions in a page; by default [`DEFAULT_PAGE_TRANSACTIONS`]. A larger `limit`
/// gets 400.
pub const PAGE_TRANSACTIONS: usize = 100;
pub const DEFAULT_PAGE_TRANSACTIONS: usize = 20;
/// Most conditions of a query. Beyond it: 400.
pub const CONDITIONS: usize = 8;
/// Longest value in a condition. Its field may be as long as one in the setting `indexes`. Beyond
/// it: 400.
pub const VALUE_BYTES: usize = 1_024;
/// How long a query waits until the index has reached the last block. Then a list of records does
/// without it, and a search and links get 503.
pub const INDEX_WAIT: Duration = Duration::from_secs(1);
/// How long a question for a private record waits for its block. A holder that was just told of the
/// commit may ask a node that gets the block a moment later. Beyond it: 404.
pub const COMMITTED_WAIT: Duration = Duration::from_secs(1);
/// Most revisions in a page of a record's history. A larger `limit` gets 400.
pub const PAGE_REVISIONS: usize = 100;
/// Most balances or movements in a page. A larger `limit` gets 400.
pub const PAGE_BALANCES: usize = 1_000;
/// Most balances that are read for one page. Then it ends early, with `next`.
pub const SCANNED_BALANCES: usize = 5_000;
/// Most keyed records in a page; by default [`DEFAULT_PAGE_RECORDS`]. A larger `limit` gets 400.
pub const PAGE_RECORDS: usize = 1_000;
pub const DEFAULT_PAGE_RECORDS: usize = 100;
/// Most proposals in a page. A larger `limit` gets 400.
pub const LISTED_PROPOSALS: usize = 1_024;
/// Most links in a page; by default [`DEFAULT_PAGE_LINKS`]. A larger `limit` gets 400.
pub const PAGE_LINKS: usize = 10_000;
pub const DEFAULT_PAGE_LINKS: usize = 1_000;
/// Most records that a walk along links reads in one direction, unless it has `depth=1`. Each 4 KiB
/// count as one more. Beyond it: 422.
pub const WALKED_RECORDS: usize = 100_000;
/// Most rows that one request compares with the ledger. Beyond it: 413.
pub const COMPARED_ROWS: usize = 1_000;
const _: () = assert!(COMPARED_ROWS == minidlt_protocol::rows::COMPARED_ROWS);
/// Most keys in a page of a contract's state. A larger `limit` gets 400.
pub const PAGE_KEYS: usize = 100;
/// Queries and simulations of contracts that run at the same time. Shared. Others wait for
/// [`QUERY_WAIT`], then 429.
pub const QUERIES: usize = 4;
/// Attachments and statements that are received or sent at the same time. Shared. Others wait for
/// their turn.
pub const TRANSFERS: usize = 8;
/// The fuel of a contract's query. Beyond it: 422. A simulation has what it asks for, as a call.
pub const QUERY_FUEL: u64 = 20_000_000;
pub const QUERY_WAIT: Duration = Duration::from_secs(5);
/// Calls with events that a stream looks at in one turn.
pub const SCANNED_CALLS: usize = 100;
/// Longest text of an administrator to all nodes. Beyond it: 413.
pub const MESSAGE_BYTES: usize = 1_024;
/// Most transactions in a request that waits for a commit. They are looked up after each block.
/// Beyond it: 413.
pub const WAITED_TRANSACTIONS: usize = 1_000;
/// Largest body for `prepare`, `proposals` and the comparison of rows: twice the largest
/// transaction. Beyond it: 413.
pub const PREPARATION_BYTES: usize = 2 * MAX_BULK_TRANSACTION_BYTES;
/// The same for `explain`.
pub const EXPLANATION_BYTES: usize = PREPARATION_BYTES;
/// The lifetime of a prepared transaction if the caller gives none, in seconds. One above
/// [`MAX_LIFETIME_S`] gets 400.
pub const DEFAULT_LIFETIME_S: u64 = 3_600;
pub const MAX_LIFETIME_S: u64 = LONGEST_LIFETIME_MILLIS / 1_000;
/// Transactions that are prepared at the same time. Parsed JSON can need 100 times its size. Others
/// wait for [`PREPARATION_WAIT`], then 429.
pub const PREPARATIONS: usize = 2;
/// Those of one caller, with those that wait for a turn. Beyond it: 429.
pub const PREPARATIONS_PER_CALLER: usize = 4;
pub const PREPARATION_WAIT: Duration = Duration::from_secs(1);
/// Largest body of an administrator's request, or of a note. Beyond it: 413.
pub const SMALL_BODY_BYTES: usize = 64 << 10;
/// Largest control frame that a subscriber may send. A larger one closes the stream.
pub const EVENT_MESSAGE_BYTES: usize = 4 << 10;

/// Largest page of blocks. It ends with the block with which it reaches [`PAGE_BYTES`]. `minidlt`
/// reads no more of any answer.
pub const BLOCKS_ANSWER_BYTES: usize = PAGE_BYTES + EVENT_FRAME_BYTES;
/// Largest block as JSON, and so the largest frame of an event stream. It has all bytes that a
/// block may hold, and all that its contracts can return and emit with the fuel of a block. With
/// `view=ids`, a frame has at most 700 kB.
pub const EVENT_FRAME_BYTES: usize = TEXT_PER_BYTE
    * (MAX_BLOCK_BYTES + (MAX_FUEL_PER_BLOCK / FUEL_PER_KEPT_BYTE) as usize)
    + TEXT_PER_TRANSACTION * MAX_BLOCK_TRANSACTIONS;
/// Most characters of JSON for one byte of a record or a result.
const TEXT_PER_BYTE: usize = 8;
/// Most characters of JSON for one transaction besides its content and its result: its id, and why
/// it failed.
const TEXT_PER_TRANSACTION: usize = 2 << 10;

#[cfg(test)]
mod tests {
    use minidlt_protocol::codec;
    use serde_json::json;

    use super::*;

    #[test]
    fn limit_of_json_characters_for_each_byte_holds() {
        let longest = [
            json!("\u{1}"),
            json!(false),
            json!(-5.960464477539063e-8),
            json!(1.401298464324817e-45),
            json!({}),
        ];
        for value in longest {
            let many = vec![value; 1_000];
            let text = json!(many).to_string().len();
            let bytes = codec::encode(&many).len();
            assert!(
                text <= TEXT_PER_BYTE * bytes,
                "{}: {text} characters of {bytes} bytes",
                many[0]
            );
        }
    }

    #[test]
    fn more_streams_have_more_connections() {
        let connections = |limits: Limits| limits.workers * limits.connections_per_worker;
        assert_eq!(connections(Limits::chosen(1_024, 256)), connections(Limits::default()));
        assert!(connections(Limits::chosen(1_024, 2_000)) >= 2_000);
    }
}
