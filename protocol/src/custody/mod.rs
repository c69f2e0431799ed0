//! What a node decides about private contents, apart from how it stores them. Real nodes and the sandbox share it.

mod holder;

pub use self::holder::{ContentCheck, HolderStore, checked_for};
