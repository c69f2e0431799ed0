//! The flags that name the user and the nodes, shared by all commands that talk to a network.

use std::path::PathBuf;

use minidlt_client::{ClientError, NodeClient, Session};

use super::{completeness::Completeness, user::UserFlag};
use crate::say;

#[derive(Debug, Clone, clap::Args)]
pub struct Connect {
    #[command(flatten)]
    pub user: UserFlag,
    /// Trust the CAs in this PEM file for all nodes [default: the CAs in the genesis and user.yaml]
    ///
    /// By default, a node's certificate must be issued by its own organisation's CA and match the
    /// host in the URL. With this flag, any certificate from these CAs is accepted. Private records
    /// are still sent only to nodes certified by a holder's own CA.
    #[arg(long, value_name = "FILE", help_heading = "Connection")]
    pub ca: Option<PathBuf>,
}

#[derive(Debug, Clone, clap::Args)]
pub struct ConnectNode {
    #[command(flatten)]
    pub connect: Connect,
    /// Connect to this node, https://HOST:PORT [default: the first reachable node in user.yaml]
    ///
    /// By default, unreachable and untrusted nodes are skipped. An untrusted node causes a warning,
    /// and nothing is sent to it. If a node refuses the user's certificate, the command fails.
    #[arg(long, value_name = "URL", help_heading = "Connection")]
    pub node: Option<String>,
}

// The connection of a command that only reads, and so may accept an old answer.
#[derive(Debug, Clone, clap::Args)]
pub struct ReadNode {
    #[command(flatten)]
    connect: ConnectNode,
    #[command(flatten)]
    completeness: Completeness,
}

impl Connect {
    /// A session with just these nodes, or with the user's own if none are given.
    pub fn session(&self, urls: &[String]) -> Result<Session, ClientError> {
        Session::open(&self.user.directory()?, self.ca.as_deref(), urls, say::notices())
    }
}

impl ConnectNode {
    pub fn session(&self) -> Result<Session, ClientError> {
        self.connect.session(self.node.as_slice())
    }

    /// The given node, or the first of the user's own that answers. If it fails later, another one
    /// is asked.
    pub async fn node(&self) -> Result<NodeClient, ClientError> {
        self.session()?.into_node().await
    }
}

impl ReadNode {
    pub fn session(&self) -> Result<Session, ClientError> {
        Ok(self.completeness.apply(self.connect.session()?))
    }

    pub async fn node(&self) -> Result<NodeClient, ClientError> {
        self.session()?.into_node().await
    }
}
