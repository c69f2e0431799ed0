//! The ledger: one writer, with any number of readers beside it.
//!
//! ```text
//! Writer ──one synced WriteBatch──▶ RocksDB ◀──point reads── Reader, cloned freely
//!    └──watch: the new head, the registry──────────────────────▲
//! ```
//!
//! | module | does |
//! |---|---|
//! | [`schema`], [`blocks`], [`history`] | the column families; how blocks and the history of the state lie in them |
//! | [`database`], [`state`], [`state_cache`], [`tag_cache`] | the open database; the state in it, as contracts and proofs read it |
//! | [`open`](mod@open), with [`mark`] and [`wal`] | opens a ledger, or refuses a damaged one |
//! | [`writer`], [`reader`] | commit blocks; read them, their receipts and all proofs |
//! | [`pruner`], [`replaced_pages`], [`pruned`] | drop the pages of old versions of the state; read these versions without them |
//! | [`recent`] | the latest blocks in memory |
//! | [`copy`], [`verify`] | make a copy the ledger of another node; verify everything from the genesis |

mod blocks;
mod copy;
mod database;
mod history;
mod mark;
pub(crate) mod open;
mod pruned;
mod pruner;
pub mod reader;
mod recent;
mod replaced_pages;
mod schema;
mod state;
mod state_cache;
mod tag_cache;
pub mod verify;
mod wal;
mod writer;

pub use self::{
    blocks::{Outline, Piece, Pieces},
    copy::{CopyError, copy_as, describe_copy, renew_filters},
    history::{ChangePosition, events_of},
    open::{OpenError, Settings, is_in_use, mend, network_of, open, open_copy, peek},
    pruner::{PruneError, Pruner, PrunerHandle},
    schema::{MAX_OPEN_FILES, NEW_TABLES_PER_COMPACTION, table_options},
    writer::{CommitError, Writer, thread_time},
};
