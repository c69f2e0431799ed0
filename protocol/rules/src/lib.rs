//! The rules by which a transaction or a block is valid: members and their permissions, policies,
//! record types, contracts, evidence. All nodes must judge alike, so everything here is a pure
//! function of bytes, of the registry and of the state.
//!
//! ```text
//! schema ◀─ registry ◀─ governance, contract, record_type, keyed, evidence ◀─ private ◀─ tagged ◀─ transaction
//! registry ◀─ withdrawal ◀─ transaction ◀─ draft, inventory, load, rows, tally      load ◀─ block      registry ◀─ values ◀─ keyed
//! detail ◀─ schema      private, result ◀─ failure      postings ◀─ keyed, tally
//! ```

#![forbid(unsafe_code)]

pub mod block;
pub mod contract;
pub mod day;
pub mod decision;
pub mod detail;
pub mod draft;
pub mod evidence;
pub mod failure;
pub mod governance;
pub mod inventory;
pub mod keyed;
pub mod load;
pub mod lookalikes;
pub mod netting;
pub mod optional;
mod postings;
pub mod private;
pub mod record_type;
pub mod registry;
pub mod restatement;
pub mod result;
pub mod rows;
pub mod schema;
pub mod tagged;
pub mod tally;
pub mod transaction;
mod unstable;
pub mod values;
pub mod withdrawal;

pub use self::keyed::books;
