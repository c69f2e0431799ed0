//! Fetches a proof from a node, and writes it. This is the same for each kind of proof.

use std::path::PathBuf;

use minidlt_client::{ClientError, NodeClient, block_on};
use minidlt_protocol::genesis::Genesis;

use super::connect::ReadNode;
use crate::{
    failure::Failure,
    output::{write_file, write_private_proof},
    say,
};

#[derive(Debug, clap::Args)]
pub struct ProofFlags {
    #[command(flatten)]
    pub connect: ReadNode,
    /// Write to this file [default: standard output]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

/// What a proof can show.
#[derive(Debug, Clone, Copy)]
pub enum Shows {
    /// Only what every member has.
    Public,
    Private,
}

impl ProofFlags {
    /// Writes what `fetch` gets from the first node that answers, and has checked against the
    /// user's genesis. A file appears complete or not at all.
    pub fn run<F>(&self, shows: Shows, fetch: F) -> Result<(), Failure>
    where
        F: AsyncFnOnce(&NodeClient, &Genesis) -> Result<String, ClientError>,
    {
        block_on(async {
            let session = self.connect.session()?;
            let (node, _) = session.first_alive().await?;
            self.write(shows, &fetch(&node, &session.user.genesis).await?)
        })
    }

    pub fn write(&self, shows: Shows, text: &str) -> Result<(), Failure> {
        match (&self.out, shows) {
            (Some(path), Shows::Public) => write_file(path, text)?,
            (Some(path), Shows::Private) => write_private_proof(path, text)?,
            (None, _) => say::document(text.as_bytes())?,
        }
        Ok(())
    }
}
