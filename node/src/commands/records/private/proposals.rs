//! The private proposals that only one node has. The ledger does not name them, so they are in no
//! inventory and no archive.

use std::collections::BTreeSet;

use minidlt_client::{ClientError, NodeClient, counted};
use minidlt_protocol::{
    draft::Draft,
    types::{Hash, Name},
};
use serde_json::json;

use crate::{failure::Failure, say};

/// Those that the user sees waiting at this node, and that neither `others` nor the node
/// of another holder would return.
pub async fn single_proposals(
    node: &NodeClient,
    others: &[NodeClient],
) -> Result<Vec<Hash>, Failure> {
    let mut ids = waiting(node).await?;
    for other in others {
        ids = &ids - &waiting(other).await?;
    }

    let status = node.status().await?;
    let host = &status.node.organisation;
    let organisations = node.organisations().await?;
    let hosted = organisations.iter().filter(|organisation| organisation.host() == Some(host));
    let tenants: BTreeSet<_> = hosted.map(|hosted| &hosted.name).chain([host]).collect();

    let mut single = Vec::new();
    for id in ids {
        let whole = node.proposal_or_ended(&id).await?;
        let draft = Draft::from_json(json!(whole.transaction), &status.network.id);
        let draft = draft.map_err(Failure::failed)?;
        let records = draft.body.operation.private_records();
        if records.iter().any(|record| record.holders.iter().all(|name| tenants.contains(name))) {
            single.push(id);
        }
    }
    Ok(single)
}

/// An admin sees only the proposals of its own organisation, not those of hosted members.
pub async fn warn_of_hosted_members(node: &NodeClient, host: &Name) -> Result<(), ClientError> {
    let organisations = node.organisations().await?;
    let hosted = organisations.iter().filter(|organisation| organisation.host() == Some(host));
    let count = hosted.count();
    if count > 0 {
        say::warn(format_args!(
            "the private proposals of {} were not checked, and no archive saves them; before you \
             wipe the node, have each signed or withdrawn",
            counted(count, "hosted member")
        ));
    }
    Ok(())
}

async fn waiting(node: &NodeClient) -> Result<BTreeSet<Hash>, ClientError> {
    Ok(node.proposals(None).await?.proposals.iter().map(|proposal| proposal.id).collect())
}
