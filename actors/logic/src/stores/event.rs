//! What a block means for a vault.

use minidlt_protocol::{
    private::ContentId,
    types::{Hash, Name, Timestamp},
};

/// What the ledger says about a private record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// This node's organisation holds it, to the end of its term if it has one.
    Held { id: ContentId, until: Option<Timestamp> },
    /// The node has it for this hosted member, or for this organisation by a share or despite a
    /// purge.
    Granted { record: Hash, to: Name },
    /// Another organisation holds it, too.
    Shared { record: Hash, with: Name },
    /// Another organisation claims to hold the record, by a share that no node of its author's
    /// organisation has signed, as in release 0.2.0. The organisation is asked for the content, and
    /// is not given it.
    Claimed { record: Hash, by: Name },
    /// Nobody may hold it any more.
    Purged(Hash),
    /// These may not hold it any more. It stays only if it is granted to another.
    PurgedBy { record: Hash, signers: Vec<Name> },
}
