//! `minidlt send`: submits a transaction from a file.

use std::path::PathBuf;

use minidlt_client::{
    block_on,
    changes::{check_ca, check_signed, normalise, read_draft},
    proposals::Proposer,
};
use minidlt_protocol::{transaction::Operation, types::Hash};

use crate::{
    change::commit::{propose, submit},
    failure::Failure,
    flags::connect::ConnectNode,
};

/// Submit a transaction file and wait until it is committed
#[derive(Debug, clap::Args)]
pub struct Send {
    #[command(flatten)]
    connect: ConnectNode,
    /// Create a proposal, which is submitted once everyone required has signed; see
    /// `minidlt proposals`
    #[arg(long, help_heading = "Signing")]
    propose: bool,
    /// Replace this earlier proposal of yours; signers are shown what changed
    #[arg(long, value_name = "ID", requires = "propose", help_heading = "Signing")]
    replaces: Option<Hash>,
    /// A transaction file written with --out and signed with `minidlt endorse`
    #[arg(value_name = "FILE")]
    file: PathBuf,
}

impl Send {
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            let mut session = self.connect.session()?;
            let mut draft = read_draft(&self.file, &session.user.network)?;
            check_signed(&draft, &self.file)?;
            if let ([private, ..], [_, ..]) =
                (draft.body.operation.private_records(), draft.contents())
            {
                session.only_of(&private.holders).await?;
            }
            let (node, status) = session.first_alive().await?;
            // A change of the registry may be what repairs the network.
            let is_change = matches!(draft.body.operation, Operation::Change(_));
            let mut node = node.with_partial(is_change && status.stale.is_some());

            // A draft that was written offline may be public although its type is private.
            let types = match &draft.body.operation {
                Operation::Record { record_type, .. } => record_type.iter().collect::<Vec<_>>(),
                other => other.edits().iter().map(|edit| &edit.record_type).collect(),
            };
            if !types.is_empty() {
                node = session.node_for(node, &types).await?;
            }
            normalise(&mut draft, &node).await?;
            check_ca(&draft.body.operation, &node).await?;
            if self.propose {
                propose(
                    &Proposer {
                        session: &session,
                        node: &node,
                        attached: &[],
                        replaces: self.replaces,
                    },
                    &draft,
                )
                .await
            } else {
                submit(&session.nodes, &draft, &[]).await
            }
        })
    }
}
