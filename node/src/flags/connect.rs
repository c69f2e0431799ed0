//! The flags that name the user and the nodes, shared by all commands that talk to a network.

use std::path::PathBuf;

use minidlt_client::{ClientError, NodeClient, Session};

use crate::say;

#[derive(Debug, Clone, clap::Args)]
pub struct Connect {
    /// Act as the user of this directory
    #[arg(long = "as", value_name = "DIR/users/NAME")]
    pub user: PathBuf,
    /// Trust the CAs in this PEM file, each of them for all nodes [default: those of the user's genesis and `ca`, each
    /// for its own organisation's nodes]
    ///
    /// By default, a node's certificate must come from the CA of its own organisation, and name the host in the URL.
    /// With this flag, any certificate from these CAs is accepted, but private records still go only to a node whose
    /// certificate is from a holder's own CA.
    #[arg(long, value_name = "FILE")]
    pub ca: Option<PathBuf>,
}

#[derive(Debug, Clone, clap::Args)]
pub struct ConnectNode {
    #[command(flatten)]
    pub connect: Connect,
    /// Ask this node, https://HOST:PORT [default: the first of the user's own that answers]
    ///
    /// Without this flag, the next node in user.yaml is asked if one does not answer or is not trusted. One that is not
    /// trusted gets nothing, and a warning names it. If a node refuses the user's certificate, the command ends.
    #[arg(long, value_name = "URL")]
    pub node: Option<String>,
}

impl Connect {
    /// A session with just these nodes, or with the user's own if none are given.
    pub fn session(&self, urls: &[String]) -> Result<Session, ClientError> {
        Session::open(&self.user, self.ca.as_deref(), urls, say::notices())
    }
}

impl ConnectNode {
    pub fn session(&self) -> Result<Session, ClientError> {
        self.connect.session(self.node.as_slice())
    }

    /// The given node, or the first of the user's own that answers. If it fails later, another one is asked.
    pub async fn node(&self) -> Result<NodeClient, ClientError> {
        self.session()?.into_node().await
    }
}
