//! The classes of messages between nodes.

/// The classes of messages. On a busy connection, they are sent in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Class {
    Vote,
    Proposal,
    Transactions,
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
