//! Why a bench gave no result.

use std::{io, path::PathBuf};

use minidlt_client_base::ClientError;
use minidlt_protocol::{transaction::Refusal, types::Name};
use thiserror::Error;

use super::progress::Position;
use crate::{interrupt::Signal, layout::LayoutError, nodes::StartError};

#[derive(Debug, Error)]
pub enum BenchError {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error("{}: cannot {action}: {reason}", path.display())]
    File { path: PathBuf, action: &'static str, reason: io::Error },
    #[error(transparent)]
    Init(#[from] LayoutError),
    #[error(transparent)]
    Start(#[from] StartError),
    #[error("{node} exited unexpectedly ({status}); the end of its log:\n{log}")]
    Ended { node: String, status: String, log: String },
    #[error("{node} was not ready within {seconds} s ({answer}); the end of its log:\n{log}")]
    NotReady { node: String, seconds: u64, answer: String, log: String },
    #[error("{node} did not {goal} within {seconds} s; the end of its log:\n{log}")]
    Stalled { node: String, goal: &'static str, seconds: u64, log: String },
    #[error("`minidlt {arguments}` failed ({status}); the end of its output:\n{output}")]
    Command { arguments: String, status: String, output: String },
    #[error(
        "all commands succeeded, but the result on {node} is wrong: {what}; report this as a bug"
    )]
    WrongOutcome { node: String, what: String },
    #[error("no range of {wanted} free ports was found starting at {from}")]
    NoPorts { wanted: usize, from: u16 },
    #[error(
        "a transaction of the load would not be accepted: {0}; try fewer --records-per-transaction"
    )]
    Transaction(Refusal),
    #[error("a transaction of the load has no signer, or its signer has no gateway")]
    Unsigned,
    #[error("the load cannot be prepared: {what}: {reason}")]
    Preparing { what: String, reason: String },
    #[error("the network has another contract {0}; give this one's files another name")]
    AnotherContract(Name),
    #[error(
        "{url} does not have the record {key} as it was committed; check its ledger with `minidlt \
         verify`"
    )]
    Unread { url: String, key: String },
    #[error("signals cannot be caught: {0}")]
    Signals(io::Error),
    #[error("interrupted by {signal} while {reached}{}", ending(*throwaway))]
    Interrupted { signal: Signal, reached: Position, throwaway: bool },
}

/// Says in the message what happened to a throwaway cluster.
fn ending(throwaway: bool) -> &'static str {
    if throwaway { "; the cluster was stopped and its files removed" } else { "" }
}
