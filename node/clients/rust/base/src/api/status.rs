//! Where a node stands.

use minidlt_protocol::types::Height;
use minidlt_wire::Status;
use serde::Deserialize;
use serde_json::Value;

use crate::{error::ClientError, transport::node::NodeClient};

impl NodeClient {
    pub async fn status(&self) -> Result<Status, ClientError> {
        self.get("/v1/status").await
    }

    /// The status after the node has fetched the latest blocks. If it could not, `stale` says why.
    pub async fn current_status(&self) -> Result<Status, ClientError> {
        self.get("/v1/status?catch_up=true").await
    }

    /// The height of the last block. Unlike the status, a node that is not current refuses it.
    pub async fn current_height(&self) -> Result<Height, ClientError> {
        #[derive(Deserialize)]
        struct Latest {
            height: Height,
        }

        let latest: Latest = self.get("/v1/blocks/latest").await?;
        Ok(latest.height)
    }

    pub async fn raw_status(&self) -> Result<Value, ClientError> {
        self.get("/v1/status").await
    }
}
