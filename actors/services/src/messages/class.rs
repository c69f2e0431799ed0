//! The classes of messages between nodes.

/// The classes of messages. On a busy connection, they are sent in this order. Counted in
/// `frames_dropped`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Class {
    /// The queue of votes is full, or one has waited there too long: the other node takes less than
    /// it is sent. Look at that node, and at the network between.
    Vote,
    /// The same for proposals.
    Proposal,
    /// The same for transactions.
    Transactions,
    /// The same for what a node needs to catch up.
    Sync,
}

impl Class {
    pub const ALL: [Self; 4] = [Self::Vote, Self::Proposal, Self::Transactions, Self::Sync];

    /// The name in metrics. It must not change.
    pub fn name(self) -> &'static str {
        match self {
            Self::Vote => "vote",
            Self::Proposal => "proposal",
            Self::Transactions => "transactions",
            Self::Sync => "sync",
        }
    }
}
