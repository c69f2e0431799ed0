//! The private records of an organisation and its hosted members, encrypted to a key that neither
//! nodes nor the writer have. An archive is one more replica of the inventory, and remembers its
//! gaps.
//!
//! ```text
//! blocks ─▶ inventory ─┬─ writer: what no index lists ─▶ fetcher ─▶ files, and then their index
//!                      └─ comparison: what the decrypted files lack
//! ```

mod cipher;
mod comparison;
mod fetcher;
mod folder;
mod index;
mod inventory;
mod logins;
mod merger;
mod nodes;
mod omissions;
mod reader;
mod writer;

pub use self::{
    comparison::{Comparison, MissingObject},
    inventory::Inventory,
    logins::LoginList,
    reader::PrivateReader,
};
pub(super) use self::{omissions::Omissions, writer::PrivateWriter};

/// The first item in a file of records.
const VERSION: u32 = 1;
/// Limit: most bytes that are encrypted as one message.
const PIECE_BYTES: usize = 16 << 20;
