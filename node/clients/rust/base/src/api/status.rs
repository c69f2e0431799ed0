//! Where a node stands.

use minidlt_wire::{PeerState, Status};
use serde_json::Value;

use crate::{error::ClientError, transport::node::NodeClient};

/// So many blocks a node may lack for a moment, as `/readyz` has it.
const FEW: u64 = 200;

impl NodeClient {
    pub async fn status(&self) -> Result<Status, ClientError> {
        self.get("/v1/status").await
    }

    pub async fn raw_status(&self) -> Result<Value, ClientError> {
        self.get("/v1/status").await
    }
}

/// Whether there are other nodes, and none of them is connected.
pub fn is_apart(status: &Status) -> bool {
    !status.peers.is_empty() && status.peers.iter().all(|peer| peer.state != PeerState::Connected)
}

/// Says how far a node is, if it is still fetching blocks.
pub fn lag(node: &NodeClient, status: &Status) -> Option<String> {
    let own = status.height;
    let others = status.peers.iter().filter_map(|peer| peer.height).max()?;
    (others.get() > own.get() + FEW).then(|| {
        format!("{} has the blocks up to {own} so far, and others have {others}", node.url())
    })
}
