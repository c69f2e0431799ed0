//! Answers that may lack private records, and the write-off of lost ones.

pub use minidlt_protocol::inventory::{Gap, Gaps};
use minidlt_protocol::{inventory::NAMED_GAPS, types::Hash};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Endpoint, ProblemKind, tagged};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let write_off = Endpoint::new(
        "writeOffPrivate",
        "POST /v1/private/write-offs",
        "Accept the loss of private records",
    )
    .details(
        "For admins, at each node that serves their organisation. Answers then count as complete \
         without these records, and nothing waits for them. The node still keeps one that arrives. \
         It takes any id of `GET /v1/private/missing`, but what needs a lost secret, extract or \
         file still fails.",
    )
    .takes::<WriteOff>()
    .answers::<WriteOff>(
        200,
        "Those that are written off. The node has the others, or they are deleted.",
    )
    .problems([ProblemKind::NotFound, ProblemKind::Forbidden, ProblemKind::NotReady]);
    tagged("transactions", [write_off])
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WriteOff {
    /// Private ids.
    #[schemars(length(max = NAMED_GAPS))]
    pub records: Vec<Hash>,
}

impl WriteOff {
    pub fn new(records: Vec<Hash>) -> Self {
        Self { records }
    }
}

// An answer, and what it lacks.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "{T}")]
pub struct WithGaps<T> {
    #[serde(flatten)]
    pub answer: T,
    /// Left out if there are none. Pages may repeat them. Without `partial=true`, all are written
    /// off.
    #[serde(default, skip_serializing_if = "Gaps::is_empty")]
    pub gaps: Gaps,
    /// Records that name your organisation as a reader, and that their holders have not delivered.
    /// Anybody can name a reader, so these never make a request fail.
    #[serde(default, skip_serializing_if = "Gaps::is_empty")]
    pub undelivered: Gaps,
}

impl<T> WithGaps<T> {
    pub fn new(answer: T, gaps: Gaps) -> Self {
        Self { answer, gaps, undelivered: Gaps::default() }
    }

    /// The answer, unless it is incomplete.
    pub fn complete(self) -> Result<T, Gaps> {
        if self.gaps.is_complete() { Ok(self.answer) } else { Err(self.gaps) }
    }
}
