//! Why a follower cannot go on.

use minidlt_protocol::{
    transaction::Refusal,
    types::{Hash, Height},
    validator_history::ValidatorHistoryError,
    vote::CertificateError,
};
use thiserror::Error;

use crate::error::ClientError;

#[derive(Debug, Error)]
pub enum FollowError {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error("{url} returned an invalid block {height}: {flaw}; tell its operator")]
    BadBlock { url: String, height: Height, flaw: Flaw },
    #[error("{url} reports that it has block {height}, but does not return it")]
    Withheld { url: String, height: Height },
    #[error("{url} does not have block {height} as it was read earlier; its last block is {last}")]
    Behind { url: String, height: Height, last: Height },
    #[error("none of {tried} nodes can be followed; one of them: {one}")]
    NoNode { tried: usize, one: Box<FollowError> },
    /// All blocks of the nodes that answer were handed out, but the network may have more.
    #[error("{0}; try other nodes, or try again later")]
    Incomplete(String),
    #[error(
        "the results of block {0} need the next block, which has not arrived; see minidlt status"
    )]
    Uncertified(Height),
    #[error(
        "{url} says that the network was recovered after block {after}, and its id is now \
         {network}; if your own administrators confirm that, replace the user's genesis file with \
         the one that they give you, and start again"
    )]
    Outdated { url: String, after: Height, network: Hash },
    #[error(
        "block {0} as it was read earlier is not on this network's chain: this is another network, \
         or it has lost blocks. Keep the existing data, and start a new copy"
    )]
    OtherChain(Height),
    #[error("the user's genesis: {0}")]
    Genesis(#[from] ValidatorHistoryError),
}

/// What is wrong with a block.
#[derive(Debug, Error)]
pub enum Flaw {
    #[error("its certificate is for another block")]
    OtherCertificate,
    #[error("its certificate: {0}")]
    Certificate(#[from] CertificateError),
    #[error("it does not follow the block before")]
    Link,
    #[error("its transactions are not those that its header certifies")]
    Transactions,
    #[error("a transaction: {0}")]
    Transaction(Box<Refusal>),
    #[error("its results do not match its transactions")]
    Results,
    #[error("its results are not those that the next header certifies")]
    EarlierResults,
}

impl FollowError {
    /// Whether waiting may help. If not, somebody has to change the user's files, or where it
    /// resumes. A node's word of a recovery may pass: it may be a lie while the others are away.
    pub fn may_pass(&self) -> bool {
        match self {
            Self::NoNode { one, .. } => one.may_pass(),
            Self::Client(ClientError::RefusesUs { .. } | ClientError::Usage(_))
            | Self::OtherChain(_)
            | Self::Genesis(_) => false,
            _ => true,
        }
    }
}
