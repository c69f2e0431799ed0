//! What waits for a user, and mail about it.

use minidlt_protocol::{governance::TypeAcceptance, types::Hash};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Endpoint, ProblemKind, Record, WithGaps, limits::INBOX_RECORDS, tagged};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let endpoints = [
        Endpoint::new("getInbox", "GET /v1/inbox", "What waits for the caller")
            .details(
                "Proposals and breaks that ask for the caller's signature, and records whose next \
                 step names it.",
            )
            .query::<InboxQuery>()
            .answers::<WithGaps<Inbox>>(200, "Of what was found, the oldest comes first."),
        Endpoint::new(
            "getMail",
            "GET /v1/inbox/mail",
            "The caller's subscription to mail about its inbox",
        )
        .answers::<MailStatus>(200, "As this node has it."),
        Endpoint::new(
            "setMail",
            "PUT /v1/inbox/mail",
            "Subscribe to mail about the inbox, or unsubscribe",
        )
        .details("At a node of the user's organisation or host. Only that node stores the address.")
        .takes::<MailRequest>()
        .answers::<MailStatus>(200, "It is on this node's disk.")
        .problems([ProblemKind::NotFound]),
    ];
    tagged("proposals", endpoints)
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InboxQuery {
    /// Most entries of each list. The counts do not depend on it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(max = INBOX_RECORDS))]
    pub limit: Option<usize>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Inbox {
    /// Proposals, breaks and records together.
    pub count: usize,
    /// The records among them.
    pub step_count: usize,
    /// Whether further records may wait, because the search has reached its limit.
    pub more: bool,
    /// The ids of proposals and breaks.
    pub proposals: Vec<Hash>,
    pub steps: Vec<WaitingStep>,
    /// For an admin: the added holders and readers that its organisation has not accepted. `count`
    /// leaves them out, because an organisation may refuse them for ever.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub acceptances: Vec<TypeAcceptance>,
}

/// A record for which the user can take or propose a step that no check forbids at present.
/// Balances are judged only when it is taken.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct WaitingStep {
    /// The same for as long as the record has this revision. It tells nothing of a private record.
    pub id: Hash,
    pub record: Record,
    /// The states that it can get.
    pub next: Vec<String>,
}

impl WaitingStep {
    pub fn new(id: Hash, record: Record, next: Vec<String>) -> Self {
        Self { id, record, next }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MailRequest {
    /// Such as `anna@example.com`. Empty to unsubscribe.
    pub address: String,
    /// One message a day while anything waits, instead of one when something arrives.
    #[serde(default)]
    pub daily: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct MailStatus {
    /// Whether this node can send mail to the caller.
    pub available: bool,
    /// Empty without a subscription.
    pub address: String,
    pub daily: bool,
    /// Whether the last message could not be sent. It is tried again, and the node's log has the
    /// cause.
    pub failing: bool,
}
