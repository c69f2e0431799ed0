//! The flag `--accept`, by which the admins who sign a change of types also accept the holders and
//! readers that it adds.

use minidlt_client::{ClientError, NodeClient};
use minidlt_protocol::governance::{Change, SetDefinitions, SetRecordType};

use crate::say;

#[derive(Debug, clap::Args)]
pub struct AcceptFlag {
    /// Each admin who signs also accepts the holders and readers that this adds to private types
    ///
    /// The other organisations find them in their inbox, and run `minidlt record-type accept`.
    #[arg(long)]
    accept: bool,
}

impl AcceptFlag {
    /// Returns the change that sets these definitions, or `None` if there are none.
    pub async fn change(
        &self,
        mut set: SetDefinitions,
        node: &NodeClient,
    ) -> Result<Option<Change>, ClientError> {
        if set.record_types.iter().any(is_private_successor) {
            let types = node.type_catalog().await?;
            set.accept_additions(|name| types.get(name)?.private.as_ref());
        }

        if !self.accept && !set.accepts.is_empty() {
            say::note("with --accept, each admin who signs this would accept its new parties");
            set.accepts.clear();
        }

        // A single change is valid under every version of the rules.
        if set.keys().count() > 1 || !set.accepts.is_empty() {
            return Ok(Some(Change::SetDefinitions(set)));
        }
        Ok(set.parts().next())
    }
}

fn is_private_successor(set: &SetRecordType) -> bool {
    set.revision.is_some() && set.keyed.as_ref().is_some_and(|rules| rules.private.is_some())
}
