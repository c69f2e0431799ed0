//! Keeps records without a key from becoming public where their user must say so, and has not.

use std::time::Duration;

use minidlt_client::{ClientError, NodeClient, Session};
use minidlt_client_core::publication::objection_without_key;
use tokio::time::timeout;

use super::flags::Submit;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);

impl Submit {
    /// Refuses the records if this node says that they need `--private-to` or `--public-only`.
    pub async fn check_publication(&self, node: &NodeClient) -> Result<(), ClientError> {
        if self.states_audience() {
            return Ok(());
        }

        let types = node.type_catalog().await?;
        let Some(objection) = objection_without_key(&types, self.record_type.as_ref()) else {
            return Ok(());
        };
        let others =
            if self.record_type.is_some() { "--private-to" } else { "--type or --private-to" };
        Err(ClientError::Usage(format!(
            "{}: {}; add {others}, or --public-only to publish them permanently; nothing was signed",
            self.file.display(),
            objection.detail
        )))
    }

    /// Makes [that check](Self::check_publication) with any node that answers, for records that are
    /// not sent now. Only `--check`, which signs nothing, can do without a node.
    pub async fn check_unsent(&self, session: &Session) -> Result<(), ClientError> {
        if self.states_audience() {
            return Ok(());
        }

        match timeout(LOOKUP_TIMEOUT, session.first_answering()).await {
            Ok(Ok((node, _))) => self.check_publication(&node).await,
            _ if self.check => Ok(()),
            _ => Err(ClientError::Usage(format!(
                "{}: no node answers to tell whether these records may be public; add --public-only \
                 or --private-to",
                self.file.display()
            ))),
        }
    }

    fn states_audience(&self) -> bool {
        self.public_only || !self.private_to.is_empty()
    }
}
