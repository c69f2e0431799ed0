//! The API routes that list and show proposals.

use minidlt_protocol::types::{Hash, Identity};
use serde_json::{Value, json};

use crate::{
    error::{Error, Result},
    network::{Gateway, Network},
};

/// Lists the proposals of a folder. Without one, it lists all that wait.
pub(super) fn list(
    network: &Network,
    gateway: &Gateway,
    user: &Identity,
    folder: Option<&str>,
) -> Result<Value> {
    let folder = serde_json::from_value(json!(folder)).map_err(Error::fault)?;
    network.view_proposals(gateway, user, |viewer| {
        let all = viewer.inbox.store.now().all();
        let mut listed = Vec::new();
        for (_, proposal) in viewer.sort(all, folder).1 {
            listed.extend(viewer.listed(&proposal, folder)?);
        }
        Ok(json!({"proposals": listed}))
    })
}

pub(super) fn find(
    network: &Network,
    gateway: &Gateway,
    user: &Identity,
    id: &Hash,
    may_have_ended: bool,
) -> Result<Value> {
    network.view_proposals(gateway, user, |viewer| Ok(json!(viewer.show(id, may_have_ended)?)))
}
