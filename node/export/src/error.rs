//! Why an export fails.

use std::path::PathBuf;

use minidlt_client_base::ClientError;
use minidlt_protocol::types::{Height, Name};
use thiserror::Error;

use super::{
    paths::{part, state_path},
    workbook::TooLarge,
};

/// Why an export cannot write its file.
#[derive(Debug, Error)]
pub enum FileError {
    #[error("{}: there is a file already; remove it, or give another --out", .0.display())]
    Exists(PathBuf),
    #[error("{}: a file came there meanwhile, and is left as it is; move it away, and give the same command again", .0.display())]
    Came(PathBuf),
    #[error("{}: another export writes there", .0.display())]
    Busy(PathBuf),
    #[error("{}: the export that was begun there is of other blocks, fields or format; give the same again, or remove {} and {}", .0.display(), part(.0).display(), state_path(.0).display())]
    Other(PathBuf),
    #[error("{}: {what}; remove it, and {}, to begin anew", path.display(), part(out).display())]
    Damaged { out: PathBuf, path: PathBuf, what: String },
    #[error("{}: holds {found} of {expected} {unit}: something else writes there; remove it, and export again", path.display())]
    NotWhole { path: PathBuf, found: u64, expected: u64, unit: &'static str },
}

/// Why a chain is not exported.
#[derive(Debug, Error)]
pub enum ExportError {
    #[error(
        "block {0} does not name the block before it that was written: this node has another chain than the one before; \
         ask the same node again, or begin anew"
    )]
    NotLinked(Height),
    #[error("block {0} came where block {1} was asked for")]
    NotNext(Height, Height),
    #[error("block {0} has a transaction without its result")]
    NoResult(Height),
    #[error("the node has found something that is no transaction; ask another node")]
    NoTransaction,
    #[error(
        "{url} has no block {next} yet, and this export goes on to block {to}: that node is behind; give another --node, or \
         the same command later"
    )]
    Behind { url: String, next: Height, to: Height },
    #[error(
        "block {height} has a private record of {own}, which {url} does not show: it is a node of {other}; give a --node of \
         {own}, and the same command goes on"
    )]
    Hidden { height: Height, own: Name, url: String, other: String },
    #[error(
        "{url} is catching up or making its index, and knows the blocks only up to {indexed}: it cannot tell yet what --since and \
         --until mean. Give the same command later, another --node, or heights with --from and --to"
    )]
    NotIndexed { url: String, indexed: Height },
    #[error("--to {to}: the chain ends with block {head}")]
    NotYet { to: Height, head: Height },
    #[error("--from {from} --to {to}: there is no block in between")]
    Nothing { from: Height, to: Height },
    #[error(transparent)]
    Workbook(#[from] TooLarge),
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Client(#[from] ClientError),
}
