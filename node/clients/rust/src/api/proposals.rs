//! Transactions that wait at nodes for the endorsements of people.

use awc::http::header::CONTENT_TYPE;
use minidlt_protocol::types::{Hash, Identity, Timestamp};
use serde::Deserialize;
use serde_json::Value;

use crate::{
    answers::{ExplainedRefusal, NeededPolicy, Part},
    error::ClientError,
    transport::node::NodeClient,
};

/// `GET /v1/proposals`
#[derive(Debug, Clone, Deserialize)]
pub struct Proposals {
    /// The number of changes of the list.
    pub changes: u64,
    pub proposals: Vec<Proposal>,
}

#[derive(Debug, Clone, Deserialize)]
pub struct Proposal {
    pub id: Hash,
    pub author: Identity,
    pub expires: Timestamp,
    /// `None` in a list, if it is large.
    pub operation: Option<Value>,
    pub endorsers: Vec<Identity>,
    pub policies: Vec<NeededPolicy>,
    pub complete: bool,
    /// Why it is not committed although nobody's signature is missing.
    pub refusal: Option<ExplainedRefusal>,
    pub asks_you: bool,
}

/// `GET /v1/proposals/{id}`
#[derive(Debug, Clone, Deserialize)]
pub struct WholeProposal {
    #[serde(flatten)]
    pub proposal: Proposal,
    /// What is signed, for [`minidlt_protocol::draft::Draft::from_json`].
    pub transaction: Value,
}

impl Proposal {
    /// The signatures that are missing, as the policies say it.
    pub fn missing(&self) -> String {
        let mut missing: Vec<String> = Vec::new();
        for needed in self.policies.iter().filter(|needed| !needed.part.met) {
            let lacks = lacking(&needed.part);
            if !missing.contains(&lacks) {
                missing.push(lacks);
            }
        }
        missing.join(", ")
    }
}

/// What a part that is not met still needs.
fn lacking(part: &Part) -> String {
    let open: Vec<&Part> = part.parts.iter().filter(|part| !part.met).collect();
    let met = part.parts.len() - open.len();
    let needed = part.at_least.map_or(open.len(), |least| least.saturating_sub(met));
    let each = |between| {
        let is_several = |part: &Part| part.parts.iter().filter(|part| !part.met).count() > 1;
        let text = |part: &&Part| if is_several(part) { format!("({})", lacking(part)) } else { lacking(part) };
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
    pub async fn proposals(&self, known: Option<u64>) -> Result<Proposals, ClientError> {
        let known = known.map(|changes| format!("?changes={changes}")).unwrap_or_default();
        self.get(&format!("/v1/proposals{known}")).await
    }

    pub async fn proposal(&self, id: &Hash) -> Result<WholeProposal, ClientError> {
        self.get(&format!("/v1/proposals/{id}")).await
    }

    /// Proposes a signed transaction, given in its JSON form, or adds its endorsements to the one that is there.
    pub async fn propose(&self, transaction: &Value) -> Result<Proposal, ClientError> {
        let request = self.http()?.post(self.address("/v1/proposals"));
        let request = request.insert_header((CONTENT_TYPE, "application/json"));
        self.json(&self.answer(request, transaction.to_string().into_bytes()).await?)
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
