//! What an archive needs besides the chain: `/v1/archive`. The node encrypts whatever the caller
//! may not read.

use minidlt_protocol::{private::PrivateContent, types::Hash};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use crate::{CBOR, Endpoint, OCTETS, ProblemKind, tagged};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let endpoints = [
        Endpoint::new(
            "getArchivedContents",
            "GET /v1/archive/contents",
            "Private contents, for an archive",
        )
        .details(
            "Secrets, and the contents of hosted members for their host, are encrypted to the \
             certificate. That must be the node's `private.archive_to`, unless the caller is an \
             admin of a hosted member.",
        )
        .query::<ArchivedContentsQuery>()
        .answers_bytes(CBOR, "`{contents, encrypted}`, for as many of the ids as fit into a page.")
        .problems([ProblemKind::Forbidden]),
        Endpoint::new(
            "getArchivedAttachment",
            "GET /v1/archive/attachments/{id}",
            "An attachment, for an archive",
        )
        .variable::<Hash>("The id of its private record.")
        .query::<ArchivedAttachmentQuery>()
        .answers_bytes(OCTETS, "One part of the file, in a CMS message.")
        .problems([ProblemKind::Forbidden, ProblemKind::NotFound]),
        Endpoint::new(
            "getArchivedLogins",
            "GET /v1/archive/logins",
            "The node's logins, for an archive",
        )
        .query::<ArchivedLoginsQuery>()
        .answers_bytes(CBOR, "`{buckets, list}`, encrypted to the node's `private.archive_to`.")
        .problems([ProblemKind::Forbidden]),
    ];
    tagged("transactions", endpoints)
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ArchivedContentsQuery {
    /// The archive's certificate, in PEM.
    pub certificate: String,
    /// The ids of private records, separated by commas.
    pub ids: String,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ArchivedAttachmentQuery {
    /// The archive's certificate, in PEM.
    pub certificate: String,
    /// The attachment's position in its record, from 0.
    pub index: usize,
    /// Which 4 MiB of the file, from 0.
    pub part: u32,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ArchivedLoginsQuery {
    /// The archive's certificate, in PEM.
    pub certificate: String,
    /// The name of the last list that the caller got. If it is current, the answer is empty.
    pub known: Option<Hash>,
}

#[derive(Default, Serialize, Deserialize)]
pub struct ArchivedContents {
    /// In the order of the ids.
    pub contents: Vec<ArchivedContent>,
    /// A CMS message with the id and content of each [`ArchivedContent::Encrypted`], as a CBOR
    /// sequence.
    pub encrypted: ByteBuf,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ArchivedContent {
    /// The caller may read it, and so can check its root.
    Plain(Box<PrivateContent>),
    /// A hosted member's, with the sizes of its attachments.
    Encrypted(Vec<u64>),
    /// A CMS message.
    Secret(ByteBuf),
    /// A hosted member's, which the node does not encrypt to this certificate.
    Refused,
    /// The node should have it.
    Missing,
    /// It was purged, has expired, or belongs to others.
    NotHeld,
}

/// CMS messages, each with a name that changes with its content. Empty at a node without sign-in.
#[derive(Default, Serialize, Deserialize)]
pub struct ArchivedLogins {
    pub buckets: Vec<(Hash, ByteBuf)>,
    /// The hashes of the buckets, signed by the node.
    pub list: Option<(Hash, ByteBuf)>,
}
