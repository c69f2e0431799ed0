//! Requests that go through all private contents or movements of a node, or wait until it has them
//! back.

use std::time::Duration;

/// Most private contents that an archive asks for at once. Beyond it: 400.
pub const ARCHIVED_CONTENTS: usize = 500;
/// The part of an attachment that a node encrypts for an archive at once.
pub const ARCHIVED_PART_BYTES: u64 = 4 << 20;
/// Most entries in a page of the private contents that a node has or lacks.
pub const PAGE_CONTENTS: usize = 2_000;
/// Most movements that are read for one page by value date. Then it ends early, with `next`.
pub const SCANNED_MOVEMENTS: usize = 100_000;
/// A page of a node's private contents ends after this time, because large attachments take long to
/// check.
pub const PAGE_TIME: Duration = Duration::from_secs(2);
/// How long a read waits for blocks that the node is known to lack. Then: 503.
pub const CURRENT_WAIT: Duration = Duration::from_secs(2);
/// How long a request waits for a node that is getting its data back, or hears too few validators,
/// beyond the time in which other nodes connect. Then: 503.
pub const RECOVERY_WAIT: Duration = Duration::from_secs(1);
/// Most records that an inbox counts. Beyond it, the answer has `more`.
pub const INBOX_RECORDS: usize = 1_000;
/// The same for the bytes of their contents.
pub const INBOX_BYTES: usize = 8 << 20;
/// Most pages of records that are searched for an inbox, besides the first one of each state.
pub const INBOX_PAGES: usize = 16;
