//! What became of a proposal.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    keyed::{EditRefusal, EditRefused},
    private::PrivateRefused,
    record_type::TypeRefused,
    registry::MemberStatus,
    transaction::Refusal,
    types::Timestamp,
};

/// Limit: days for which a proposal can be read after it has ended. If its author's room is needed,
/// it goes sooner.
pub const ENDED_DAYS: u64 = 30;
/// Limit: days for which the content of a private proposal that was declined waits for a
/// correction, so that both can be compared. Then it is destroyed.
pub const CORRECTION_DAYS: u64 = 7;
const DAY_MILLIS: u64 = 24 * 3_600_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "ProposalOutcome")]
pub enum Outcome {
    /// It is on the ledger, and took effect.
    Committed,
    /// It is on the ledger as failed, or can no longer succeed.
    Failed,
    /// Its policy cannot be met without those who declined.
    Declined,
    /// Its author has made a corrected one.
    Replaced,
    Withdrawn,
    Expired,
}

/// How a proposal ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Ending {
    pub outcome: Outcome,
    /// When this node learned of it.
    pub time: Timestamp,
    /// For people: `declined by anna@Retailer`.
    pub reason: String,
}

impl Ending {
    pub fn new(outcome: Outcome, time: Timestamp, reason: impl Into<String>) -> Self {
        Self { outcome, time, reason: reason.into() }
    }

    pub(super) fn is_older(&self, days: u64, now: Timestamp) -> bool {
        self.time.plus_millis(days * DAY_MILLIS) < now
    }
}

/// Whether no later block can mend what the ledger says against a transaction. A record that it
/// names may still come, and so may a revision that this node lacks yet.
pub fn is_final(refusal: &Refusal) -> bool {
    match refusal {
        Refusal::Private(PrivateRefused::Row { reason, .. }) => {
            is_final(&Refusal::Private((**reason).clone()))
        }
        Refusal::Edit(EditRefused::Edit { reason, .. })
        | Refusal::Private(PrivateRefused::Edit(reason)) => match **reason {
            EditRefusal::Stale { named, found } => found > named,
            EditRefusal::CancelledTarget { .. } | EditRefusal::RecentTarget { .. } => true,
            _ => matches!(reason.kind(), "record-cancelled" | "record-exists" | "stale-revision"),
        },
        _ => matches!(
            refusal.kind(),
            "already-there" | "not-proposed" | "revoked" | "stale-revision"
        ),
    }
}

/// Whether a transaction cannot be verified only because of what members can undo, such as a
/// suspension.
pub(super) fn is_passing(refusal: &Refusal) -> bool {
    match refusal {
        Refusal::Record(TypeRefused::Inactive { standing, .. }) => {
            *standing != MemberStatus::Revoked
        }
        Refusal::Private(refusal) => {
            matches!(
                refusal.cause(),
                PrivateRefused::Holder(..) | PrivateRefused::TypeHolders { .. }
            )
        }
        _ => matches!(refusal, Refusal::UnknownAuthor(_) | Refusal::NotPermitted { .. }),
    }
}
