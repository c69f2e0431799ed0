//! Fetches a proof from a node, and writes it. This is the same for each kind of proof.

use std::path::PathBuf;

use minidlt_protocol::genesis::Genesis;

use super::Failure;
use crate::{
    client::{ClientError, NodeClient, connect::ConnectNode, files::write_atomic, run::block_on},
    say,
};

#[derive(Debug, clap::Args)]
pub struct Fetching {
    #[command(flatten)]
    connect: ConnectNode,
    /// Write to this file [default: standard output]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

impl Fetching {
    /// Writes what `fetch` gets from the first node that answers, and has checked against the user's genesis. A file
    /// appears complete or not at all.
    pub fn run<F>(&self, fetch: F) -> Result<(), Failure>
    where
        F: AsyncFnOnce(&NodeClient, &Genesis) -> Result<String, ClientError>,
    {
        block_on(async {
            let session = self.connect.session()?;
            let (node, _) = session.first_alive().await?;
            let text = fetch(&node, &session.user.genesis).await?;
            match &self.out {
                Some(path) => write_atomic(path, &text)?,
                None => say::document(text.as_bytes())?,
            }
            Ok(())
        })
    }
}
