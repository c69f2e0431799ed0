//! What a node has and lacks of the private contents that the ledger gives to the organisations
//! that it serves.

use minidlt_protocol::{
    inventory::ContentKind,
    types::{Hash, Height, Name},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Endpoint, ProblemKind, endpoint::tagged};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let list = |id, route, summary| {
        Endpoint::new(id, route, summary)
            .query::<InventoryQuery>()
            .answers::<InventoryPage>(
                200,
                "A page, in the order of `id` and `leaf`. It may be empty and still have `next`.",
            )
            .problems([ProblemKind::Forbidden])
    };
    let endpoints = [
        list(
            "listMissingContents",
            "GET /v1/private/missing",
            "The private contents and documents that this node lacks",
        )
        .details(
            "Those of your organisation. A host's admin also gets those of the members that it \
             hosts.",
        ),
        list(
            "listStoredContents",
            "GET /v1/private/stored",
            "The private contents on this node's disk",
        )
        .details(
            "For admins of the node's organisation. Each is decrypted first, so a damaged one is \
             not listed.",
        ),
    ];
    tagged("node", endpoints)
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InventoryQuery {
    /// `next` of the previous page.
    pub after: Option<String>,
}

/// A page of a node's private contents.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct InventoryPage {
    /// The last block that the node has searched for private records.
    pub height: Height,
    /// What the node is doing, if it is still getting its data back after its start.
    pub recovering: Option<String>,
    pub items: Vec<InventoryItem>,
    /// On the first page of stored contents: the waiting proposals with a private record that no
    /// other organisation's node should have, including those of hosted members.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub proposals: Vec<Hash>,
    /// Null on the last page.
    pub next: Option<String>,
}

/// A private content, or one of its attachments.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct InventoryItem {
    /// Its private id.
    pub id: Hash,
    /// Its root or, for an attachment, its leaf in the tree of its record.
    pub leaf: Hash,
    /// Null for the documents of a public transaction.
    pub kind: Option<ContentKind>,
    pub attachment: bool,
    #[serde(rename = "type")]
    pub record_type: Option<Name>,
    /// The block that committed it.
    pub height: Height,
    /// Those for which the node keeps it. Empty for documents, and if they have moved to another
    /// host.
    pub organisations: Vec<Name>,
    /// The other organisations whose nodes have had it. Empty for documents, which all nodes have.
    pub sources: Vec<Name>,
    /// Whether it is missing, and your organisation or all of `organisations` have accepted its
    /// loss.
    pub written_off: bool,
}

impl InventoryItem {
    /// Creates the item for public documents. A private content needs the other fields, too.
    pub fn new(id: Hash, leaf: Hash, height: Height) -> Self {
        Self {
            id,
            leaf,
            kind: None,
            attachment: false,
            record_type: None,
            height,
            organisations: vec![],
            sources: vec![],
            written_off: false,
        }
    }
}
