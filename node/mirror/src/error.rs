//! Why a mirror cannot go on, or a query has no answer.

use minidlt_client_base::{ClientError, follower::FollowError};
use minidlt_protocol::types::{Height, Name};
use thiserror::Error;

#[derive(Debug, Error)]
pub enum MirrorError {
    #[error(transparent)]
    Follow(FollowError),
    #[error("{database}: {fault}")]
    Database { database: String, fault: Fault },
    #[error(
        "block {0} of the copy is not on this network's chain, which was replaced or has lost \
         blocks; back up the copy if you need it, and rebuild it with minidlt mirror --redo-from 0"
    )]
    OtherChain(Height),
    #[error(
        "the copy has block {copy}, and the nodes have only {nodes}, up to which all rows are \
         correct; try other nodes or, if the later blocks are not on the ledger, run minidlt \
         mirror --redo-from {}", .nodes.next()
    )]
    Ahead { copy: Height, nodes: Height },
    #[error("the views of record type {0} are not up to date, while its rows are: {1}")]
    View(Name, Box<MirrorError>),
    /// It never repeats the address, which may have a password.
    #[error("--to: {0}")]
    Address(String),
    #[error("the query: {0}")]
    Query(String),
}

/// What is wrong with a database. The texts are its own.
#[derive(Debug, Error)]
pub enum Fault {
    #[error("{0}; is the server running, and is this its address?")]
    Away(String),
    #[error("{0}; give the role and its password by PGUSER and PGPASSWORD, or in ~/.pgpass")]
    Login(String),
    #[error("{0}; make room there")]
    Full(String),
    #[error("{0}; name a database that can be written to")]
    ReadOnly(String),
    #[error(
        "{0}; the role must own the database, or a schema that PGOPTIONS=-csearch_path=SCHEMA \
         names, and the mirror's tables"
    )]
    Rights(String),
    #[error("{0}; end the other program's long-running transaction")]
    Locked(String),
    #[error("another mirror writes to it; stop that one, or name another database")]
    Occupied,
    #[error("it was changed by hand ({0}); minidlt mirror --verify shows where, and how to fix it")]
    Edited(String),
    #[error("it has a copy of another network, {0}; name another database, schema or file")]
    OtherNetwork(String),
    #[error(
        "its tables have layout {0}, which a newer version of this program has made; use that \
         version"
    )]
    Newer(usize),
    #[error("there is no copy of a ledger; create one with minidlt mirror")]
    Empty,
    /// It stays so, however long one waits.
    #[error("{0}")]
    Unfit(String),
    #[error("{0}")]
    Other(String),
}

impl MirrorError {
    /// Whether waiting may help. If not, somebody has to change the flags, or the user's files.
    pub fn may_pass(&self) -> bool {
        match self {
            Self::Follow(error) => error.may_pass(),
            Self::Database { fault, .. } => {
                !matches!(fault, Fault::OtherNetwork(_) | Fault::Newer(_) | Fault::Unfit(_))
            }
            Self::Ahead { .. } | Self::View(..) => true,
            Self::OtherChain(_) | Self::Address(_) | Self::Query(_) => false,
        }
    }
}

impl From<FollowError> for MirrorError {
    fn from(error: FollowError) -> Self {
        match error {
            FollowError::OtherChain(height) => Self::OtherChain(height),
            error => Self::Follow(error),
        }
    }
}

impl From<ClientError> for MirrorError {
    fn from(error: ClientError) -> Self {
        Self::Follow(error.into())
    }
}

impl Fault {
    /// One of our tables or columns is not there.
    pub(crate) fn lost(said: &str) -> Self {
        Self::Other(format!(
            "{said}; undo what was changed by hand, or name an empty database, schema or file"
        ))
    }
}
