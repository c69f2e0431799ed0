//! Why an export fails.

use std::path::PathBuf;

use minidlt_client_base::ClientError;
use minidlt_import::workbook::TooLarge;
use minidlt_protocol::types::{Height, Name};
use thiserror::Error;

use super::paths::{part, state_path};

/// Why an export cannot write its file.
#[derive(Debug, Error)]
pub enum FileError {
    #[error("{}: the file already exists; remove it, or use another --out", .0.display())]
    Exists(PathBuf),
    #[error("{}: another program created this file during the export; move it away, and run the \
             same command again", .0.display())]
    Came(PathBuf),
    #[error("{}: another export is writing to this file", .0.display())]
    Busy(PathBuf),
    #[error("{}: an unfinished export has different blocks, fields, format or privacy; repeat its options, \
             or remove {} and {}", .0.display(), part(.0).display(), state_path(.0).display())]
    Other(PathBuf),
    #[error("{}: {what}; remove it and {} to start again", path.display(), part(out).display())]
    Damaged { out: PathBuf, path: PathBuf, what: String },
    #[error("{}: holds {found} of {expected} {unit}: another program is writing to it; remove it, \
             and export again", path.display())]
    NotWhole { path: PathBuf, found: u64, expected: u64, unit: &'static str },
}

/// Why a chain is not exported.
#[derive(Debug, Error)]
pub enum ExportError {
    #[error(
        "block {0} does not follow the last exported block: this node has a different chain; use \
         the original node, or start again"
    )]
    NotLinked(Height),
    #[error("received block {0} instead of block {1}")]
    NotNext(Height, Height),
    #[error("block {0} has a transaction without its result")]
    NoResult(Height),
    #[error("the node returned something that is not a transaction; try another node")]
    NoTransaction,
    #[error(
        "{url} has no block {next} yet, and this export ends at block {to}: that node is behind; \
         use another --node, or try again later"
    )]
    Behind { url: String, next: Height, to: Height },
    #[error(
        "block {height} has a private record of {own}, which {url} does not show: it is a node of \
         {other}; resume with a --node of {own}, or export with --public-only"
    )]
    Hidden { height: Height, own: Name, url: String, other: String },
    #[error(
        "{url} is catching up or indexing, and has only reached block {indexed}: it cannot resolve \
         the period yet. Try again later, use another --node, or specify heights with --from and \
         --to"
    )]
    NotIndexed { url: String, indexed: Height },
    #[error(
        "some of these records are private; add --private to export them too, or --public-only to \
         leave them out; nothing was written"
    )]
    Private,
    #[error(
        "--columns: the type has no field {0:?}; names are case-sensitive, and a comma in a name is \
         written as \\,"
    )]
    UnknownColumn(String),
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
