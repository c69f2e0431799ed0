//! How far a node has come in getting its data back. It cannot tell a restart from a restored
//! snapshot, so it goes through these stages at each start. Usually that takes milliseconds.

use std::{fmt, time::Duration};

use minidlt_protocol::types::Height;

/// Limit: how long a node that has started waits for others to connect. Then it goes on with the
/// data that it has.
pub const CONTACT_TIME: Duration = Duration::from_secs(4);

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum RecoveryStage {
    /// Other nodes may have later blocks, and those may purge records or revoke certificates.
    Blocks,
    Search {
        reached: Height,
        head: Height,
    },
    Contents {
        fetched: usize,
        lacking: usize,
    },
    /// Contents are lacking, and there is no room for them. What is here can be read.
    DiskSpace,
    Index,
    /// It has what it could get, but too few validators have confirmed its last block. It begins
    /// again when they connect.
    Isolated,
    /// Contents that go missing later do not end this, or one member could switch off another's
    /// node.
    #[default]
    Done,
}

impl RecoveryStage {
    /// Whether the vault may still have contents that the network has purged.
    pub fn is_outdated(self) -> bool {
        matches!(self, Self::Blocks | Self::Search { .. })
    }

    /// Whether data is on its way. What is lacking afterwards, no connected node offers.
    pub fn is_fetching(self) -> bool {
        self.is_outdated() || matches!(self, Self::Contents { .. })
    }
}

impl fmt::Display for RecoveryStage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Blocks => write!(f, "catching up with the blocks of other nodes"),
            Self::Search { reached, head } => {
                write!(f, "searching for private records: block {reached} of {head}")
            }
            Self::Contents { fetched, lacking } => {
                write!(f, "fetching private records: {fetched} of {lacking}")
            }
            Self::DiskSpace => write!(f, "waiting for free disk space to fetch private records"),
            Self::Index => write!(f, "indexing private records"),
            Self::Isolated => write!(f, "waiting for enough validators to confirm its last block"),
            Self::Done => write!(f, "up to date"),
        }
    }
}
