//! Transactions that wait at nodes for the endorsements of people.

use minidlt_protocol::{draft::Draft, types::Hash};
use minidlt_wire::{Explanation, NeededPolicy, ProposalsQuery, WaitingProposal, WaitingProposals, WholeProposal};
use serde_json::Value;

use super::transactions::body_of;
use crate::{
    error::ClientError,
    transport::{
        node::{JSON, NodeClient},
        url::with_query,
    },
};

/// A proposal whose operation is left as JSON: it may be one of a later version.
pub type Proposal = WaitingProposal<Value>;

/// The signatures that a proposal lacks, as the policies say it.
pub fn missing(proposal: &Proposal) -> String {
    lacking_of(&proposal.policies)
}

/// The signatures that these policies still need.
pub fn lacking_of(policies: &[NeededPolicy]) -> String {
    let mut missing: Vec<String> = Vec::new();
    for needed in policies.iter().filter(|needed| !needed.explanation.met) {
        let lacks = lacking(&needed.explanation);
        if !missing.contains(&lacks) {
            missing.push(lacks);
        }
    }
    missing.join(", ")
}

/// What a part that is not met still needs.
fn lacking(part: &Explanation) -> String {
    let open: Vec<&Explanation> = part.parts.iter().filter(|part| !part.met).collect();
    let met = part.parts.len() - open.len();
    let needed = part.at_least.map_or(open.len(), |least| least.saturating_sub(met));
    let each = |between| {
        let is_several = |part: &Explanation| part.parts.iter().filter(|part| !part.met).count() > 1;
        let text = |part: &&Explanation| if is_several(part) { format!("({})", lacking(part)) } else { lacking(part) };
        open.iter().map(text).collect::<Vec<_>>().join(between)
    };
    match (needed, open.len()) {
        (_, 0) => part.rule.clone(),
        (_, 1) => lacking(open[0]),
        (needed, open) if needed >= open => each(", "),
        (1, _) => each(" or "),
        (needed, _) => format!("{needed} of {}", each(", ")),
    }
}

impl NodeClient {
    /// All proposals. With the number of changes that the caller knows, the node waits some time for another one.
    pub async fn proposals(&self, changes: Option<u64>) -> Result<WaitingProposals<Proposal>, ClientError> {
        self.get(&with_query("/v1/proposals", &ProposalsQuery { changes, ..ProposalsQuery::default() })).await
    }

    pub async fn proposal(&self, id: &Hash) -> Result<WholeProposal<Value>, ClientError> {
        self.get(&format!("/v1/proposals/{id}")).await
    }

    /// Proposes a signed transaction, or adds its endorsements to the one that is there.
    pub async fn propose(&self, draft: &Draft) -> Result<Proposal, ClientError> {
        self.post("/v1/proposals", JSON, body_of(draft)).await
    }

    pub async fn withdraw_proposal(&self, id: &Hash) -> Result<(), ClientError> {
        let request = self.http()?.post(self.address(&format!("/v1/proposals/{id}/withdraw")));
        self.answer(request, Vec::new()).await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn missing_signatures_tell_alternatives_from_what_all_must_sign() {
        let admin = |organisation: u8, met: bool| json!({ "met": met, "rule": format!("admin of Org0{organisation}") });
        let parts = |at_least: usize, parts: [Value; 2]| json!({ "met": false, "rule": "", "at_least": at_least, "parts": parts });
        let either = parts(1, [admin(2, false), admin(3, false)]);
        let cases = [
            (either.clone(), "admin of Org02 or admin of Org03"),
            (parts(2, [admin(1, false), admin(2, false)]), "admin of Org01, admin of Org02"),
            (parts(2, [admin(1, true), either.clone()]), "admin of Org02 or admin of Org03"),
            (parts(2, [admin(1, false), either]), "admin of Org01, (admin of Org02 or admin of Org03)"),
        ];
        for (part, expected) in cases {
            assert_eq!(lacking(&serde_json::from_value(part).unwrap()), expected);
        }
    }
}
