//! Why a demo failed.

use std::{io, net::SocketAddr, path::PathBuf};

use minidlt_config::ConfigError;
use minidlt_networks::nodes::{READY_WITHIN, StartError};
use thiserror::Error;

use super::site::Site;
use crate::failure::Failure;

#[derive(Debug, Error)]
pub enum DemoError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error("{site} holds a network of {there} nodes, not {asked}; use another --dir or remove it; \
             see {} --help", site.command)]
    OtherSize { site: Site, there: usize, asked: usize },
    #[error(
        "{site} has {there} of the {all} nodes of its network; if the others run elsewhere, use \
         another --dir; if they are lost, specify how many nodes to run; see {} --help",
        site.command
    )]
    Partial { site: Site, there: usize, all: usize },
    #[error(
        "{} holds a network with another consensus; use another --dir or remove it; see {} --help",
        .0,
        .0.command
    )]
    OtherConsensus(Site),
    #[error("{0} holds a network with other keys; use another --dir or remove it")]
    OtherKeys(Site),
    #[error("{0} holds a different network from the example's; use another --dir or remove it")]
    OtherExample(Site),
    #[error(
        "{node} cannot listen at {address}: {reason}; free that port, or create a network with \
         another --base-port"
    )]
    Port { node: String, address: SocketAddr, reason: io::Error },
    #[error(
        "{0} has no user with the role submitter, so nothing is submitted; enrol one, and use \
         minidlt submit"
    )]
    NoSubmitter(Site),

    #[error("{}: {reason}", path.display())]
    File { path: PathBuf, reason: io::Error },
    #[error("the network in {} is already being started by another {}", .0, .0.command)]
    BeingStarted(Site),
    #[error(
        "the network in {site} is already running ({}); stop it with: {}",
        nodes.join(" "),
        site.stop_command()
    )]
    Runs { site: Site, nodes: Vec<String> },
    #[error(transparent)]
    Start(#[from] StartError),
    #[error("{node} exited: {last_words}; its full log is in {}", log.display())]
    Ended { node: String, last_words: String, log: PathBuf },
    #[error(
        "not ready after {}s: {}; see their logs, such as {}",
        READY_WITHIN.as_secs(),
        nodes.join(" "),
        log.display()
    )]
    NotReady { nodes: Vec<String>, log: PathBuf },
    #[error(
        "`minidlt {arguments}` failed as {user} in {}; fix the cause and run the demo again",
        directory.display()
    )]
    Command { arguments: String, user: String, directory: PathBuf },
    #[error("no node is left")]
    NoneLeft,
    #[error("signals cannot be caught: {0}")]
    Signals(io::Error),
}

impl From<DemoError> for Failure {
    fn from(error: DemoError) -> Self {
        match error {
            DemoError::Config(_)
            | DemoError::OtherSize { .. }
            | DemoError::Partial { .. }
            | DemoError::OtherExample(_)
            | DemoError::OtherKeys(_)
            | DemoError::OtherConsensus(_) => Self::usage(error),
            DemoError::Port { .. }
            | DemoError::NoSubmitter(_)
            | DemoError::File { .. }
            | DemoError::BeingStarted(_)
            | DemoError::Runs { .. }
            | DemoError::Start(_)
            | DemoError::Ended { .. }
            | DemoError::NotReady { .. }
            | DemoError::Command { .. }
            | DemoError::NoneLeft
            | DemoError::Signals(_) => Self::failed(error),
        }
    }
}
