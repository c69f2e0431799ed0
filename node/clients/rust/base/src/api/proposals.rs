//! Transactions that wait at nodes for the endorsements of people.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_client_core::host::MAX_PAGES;
use minidlt_protocol::{crypto::Signature, draft::Draft, proposals::Note, types::Hash};
use minidlt_wire::{
    CBOR, Folder, GivenNote, ProblemKind, ProposalQuery, ProposalsQuery, WaitingProposal,
    WaitingProposals, WholeProposal, WithGaps,
};
use serde_json::{Value, json};

use super::transactions::body_of;
use crate::{
    error::ClientError,
    transport::{
        node::{JSON, NodeClient},
        url::with_query,
    },
};

const PROPOSE_PATH: &str = "/v1/proposals";

/// A proposal whose operation is left as JSON: it may be one of a later version.
pub type Proposal = WaitingProposal<Value>;

/// Whom a proposal waits for, in words.
pub fn missing(proposal: &Proposal) -> String {
    match proposal.waits_for.as_str() {
        _ if proposal.complete => "nobody any more".into(),
        // The words name only people.
        "" => "the signatures of nodes".into(),
        words => words.into(),
    }
}

/// Whether endorsements can mend a refusal of this kind.
pub fn is_lack_of_signatures(kind: &str) -> bool {
    [ProblemKind::PolicyNotMet, ProblemKind::PrivateNotHeld].iter().any(|lack| lack.name() == kind)
}

impl NodeClient {
    /// All proposals that wait. With the number of changes that the caller knows, the node waits
    /// some time for another.
    pub async fn proposals(
        &self,
        changes: Option<u64>,
    ) -> Result<WaitingProposals<Proposal>, ClientError> {
        self.proposals_in(None, changes).await
    }

    /// Returns the [proposals](Self::proposals) in one folder. A list that may lack private
    /// proposals is an error, unless the client [accepts gaps](Self::accepting_gaps).
    pub async fn proposals_in(
        &self,
        folder: Option<Folder>,
        changes: Option<u64>,
    ) -> Result<WaitingProposals<Proposal>, ClientError> {
        Ok(self.proposals_with_gaps(folder, changes).await?.answer)
    }

    /// Returns the proposals in one folder, and names the missing private records. Proposals that
    /// need a missing record are not listed.
    pub async fn proposals_with_gaps(
        &self,
        folder: Option<Folder>,
        changes: Option<u64>,
    ) -> Result<WithGaps<WaitingProposals<Proposal>>, ClientError> {
        // The number is that of the first page, so a change meanwhile is heard of.
        let mut all = self
            .proposal_page(ProposalsQuery { changes, folder, ..ProposalsQuery::default() })
            .await?;
        for _ in 0..MAX_PAGES {
            let after @ Some(_) = all.answer.next.take() else { return Ok(all) };
            let page = self
                .proposal_page(ProposalsQuery { folder, after, ..ProposalsQuery::default() })
                .await?;
            all.answer.proposals.extend(page.answer.proposals);
            all.answer.next = page.answer.next;
        }
        Err(self.unexpected("a list of proposals that does not end"))
    }

    /// How often the proposals have changed. With the number that the caller knows, the node waits
    /// some time for another.
    pub async fn proposal_changes(&self, changes: Option<u64>) -> Result<u64, ClientError> {
        Ok(self
            .accepting_gaps()
            .proposal_page(ProposalsQuery { changes, limit: Some(1), ..ProposalsQuery::default() })
            .await?
            .answer
            .changes)
    }

    async fn proposal_page(
        &self,
        query: ProposalsQuery,
    ) -> Result<WithGaps<WaitingProposals<Proposal>>, ClientError> {
        self.get_with_gaps(&with_query("/v1/proposals", &query)).await
    }

    /// A proposal that waits.
    pub async fn proposal(&self, id: &Hash) -> Result<WholeProposal<Value>, ClientError> {
        self.get(&format!("/v1/proposals/{id}")).await
    }

    /// A proposal that waits, or has ended lately.
    pub async fn proposal_or_ended(&self, id: &Hash) -> Result<WholeProposal<Value>, ClientError> {
        let query = ProposalQuery { ended: Some(true) };
        self.get(&with_query(&format!("/v1/proposals/{id}"), &query)).await
    }

    /// Proposes a signed transaction, or adds its endorsements to the one that is there. A private
    /// content is sent, too.
    pub async fn propose(&self, draft: &Draft) -> Result<Proposal, ClientError> {
        match draft.contents().first() {
            Some(_) => self.post(PROPOSE_PATH, CBOR, draft.to_bytes().as_slice().to_vec()).await,
            None => self.post(PROPOSE_PATH, JSON, body_of(draft)).await,
        }
    }

    pub async fn add_note(
        &self,
        id: &Hash,
        note: Note,
        signature: &Signature,
    ) -> Result<Proposal, ClientError> {
        let given = json!(GivenNote { note, signature: STANDARD.encode(signature.as_bytes()) });
        self.post(&format!("/v1/proposals/{id}/notes"), JSON, given.to_string().into_bytes()).await
    }
}
