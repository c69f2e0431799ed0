//! Fetches a proof from a node, and writes it. This is the same for each kind of proof.

use std::path::PathBuf;

use minidlt_client::{ClientError, NodeClient, block_on};
use minidlt_protocol::genesis::Genesis;

use super::connect::ConnectNode;
use crate::{failure::Failure, output::write_file, say};

#[derive(Debug, clap::Args)]
pub struct ProofFlags {
    #[command(flatten)]
    pub connect: ConnectNode,
    /// Write to this file [default: standard output]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

impl ProofFlags {
    /// Writes what `fetch` gets from the first node that answers, and has checked against the
    /// user's genesis. A file appears complete or not at all.
    pub fn run<F>(&self, fetch: F) -> Result<(), Failure>
    where
        F: AsyncFnOnce(&NodeClient, &Genesis) -> Result<String, ClientError>,
    {
        block_on(async {
            let session = self.connect.session()?;
            let (node, _) = session.first_alive().await?;
            self.write(&fetch(&node, &session.user.genesis).await?)
        })
    }

    pub fn write(&self, text: &str) -> Result<(), Failure> {
        match &self.out {
            Some(path) => write_file(path, text)?,
            None => say::document(text.as_bytes())?,
        }
        Ok(())
    }
}
