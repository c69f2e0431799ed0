//! `minidlt private write-off`: accepts the loss of private records.

use std::io::Write as _;

use minidlt_client::counted;
use minidlt_protocol::types::Hash;

use crate::{failure::Failure, flags::connect::ConnectNode, say};

/// Accept the loss of private records, so that your organisation's work no longer waits for them
///
/// Needs an admin. It applies to each of your organisation's nodes in user.yaml, or to --node, and is logged there.
/// Answers then count as complete without these records, and new records may repeat their keys. A record that turns
/// up later is still accepted.
#[derive(Debug, clap::Args)]
pub struct WriteOff {
    #[command(flatten)]
    connect: ConnectNode,
    /// Private ids, as listed by `minidlt private missing`
    #[arg(value_name = "ID", required = true)]
    ids: Vec<Hash>,
}

impl WriteOff {
    pub async fn run(self) -> Result<(), Failure> {
        let mut session = self.connect.session()?;
        session.own_node().await?;
        for node in &session.nodes {
            let url = node.url();
            match node.is_own().await {
                Ok(true) => {}
                Ok(false) => continue,
                Err(error) => {
                    say::warn(format_args!("{error}; if that node serves your organisation, repeat this later"));
                    continue;
                }
            }
            let written_off = node.write_off(&self.ids).await?;
            for id in self.ids.iter().filter(|id| !written_off.contains(id)) {
                say::note(format_args!("{url}: {id} is not missing"));
            }
            writeln!(say::out(), "{url}: {} written off", counted(written_off.len(), "private record"))?;
        }
        Ok(())
    }
}
