//! Makes proposals of the rows of a file: one for each set of parties, so that each is asked only
//! for its own rows.

use std::cell::RefCell;

use minidlt_client_core::{
    error::Error,
    inbox::{Offer, take_offered},
    proposal_round::{ProposalRound, Proposals, RoundOptions},
    proposals::{EarlierProposal, Records},
    sheet::{Change, Options, Sheet},
};
use minidlt_import::Place;
use minidlt_protocol::{draft::Draft, transaction::Content, types::Name};
use serde_json::Value;

use super::{offers::sign_offer, proposer::Proposer, withdrawal::withdraw_corrected};
use crate::{
    api::{attachments::AttachmentFile, patiently, proposals::Proposal},
    error::ClientError,
    keyed::Load,
    session::Session,
    signer::Envelope,
    submission::Openings,
    transport::node::NodeClient,
};

pub struct Batch<'a> {
    pub proposer: Proposer<'a>,
    pub record_type: &'a Name,
    pub is_keyed: bool,
    /// Empty if the records are public, or each change has its holders.
    pub holders: &'a [Name],
    /// Most rows of a proposal. A private one has a single row, unless its changes are batched.
    pub most: usize,
    /// What opens the hidden fields of rows that were proposed before.
    pub openings: Openings,
    /// Whether to propose again what was declined or committed lately.
    pub insist: bool,
}

/// The rows in one proposal.
pub struct Group {
    pub proposal: Proposal,
    pub first: Place,
    pub rows: usize,
    /// If not, it waited already, or has ended.
    pub is_new: bool,
    /// Whether somebody else proposed it, and the user has signed it.
    pub is_signed: bool,
}

async fn signed(
    session: &Session,
    node: &NodeClient,
    offer: &Offer,
    places: &[Place],
) -> Result<Group, Error<ClientError>> {
    let proposal = sign_offer(session, node, offer).await?;
    Ok(Group {
        proposal,
        first: places[offer.rows[0]],
        rows: offer.rows.len(),
        is_new: false,
        is_signed: true,
    })
}

impl Load<'_> {
    /// Signs the waiting proposals whose edits all equal rows. Those rows are then done.
    pub async fn sign_waiting(&mut self, session: &Session) -> Result<Vec<Group>, ClientError> {
        let node = self.sheet.node;
        let groups = self
            .core
            .sign_waiting(async |offer: &Offer| signed(session, node, offer, &self.places).await)
            .await;
        self.counts = self.core.counts();
        groups.map_err(|error| node.error_of(error))
    }
}

impl Batch<'_> {
    /// Proposes the changes that do not wait yet, and reports each proposal. Changes know the rows
    /// that they refer to. `places` has the place of each row of their file.
    pub async fn propose(
        &self,
        (changes, places): (Vec<Change>, &[Place]),
        sign: impl FnMut(&[Change]) -> Result<Envelope, ClientError>,
        mut report: impl FnMut(Group),
    ) -> Result<(), ClientError> {
        let proposals = self.prepare(changes, places, &mut report).await?;
        self.proposer.send_prepared(&proposals, places, sign, report).await
    }

    /// Reports the existing proposals that hold some of these changes, and groups the others.
    pub async fn prepare(
        &self,
        mut changes: Vec<Change>,
        places: &[Place],
        mut report: impl FnMut(Group),
    ) -> Result<Proposals, ClientError> {
        let Proposer { session, node, replaces, .. } = self.proposer;
        let error_of = |error| node.error_of(error);
        let sheet = self.sheet(&changes);
        let round = self.round().await?;

        let withdraw = async |withdrawal| {
            withdraw_corrected(session, node, withdrawal).await?;
            Ok(())
        };
        let review = round.review(node, &sheet, &mut changes, withdraw, |row| self.reveal(row));
        for EarlierProposal { proposal, rows } in review.await.map_err(error_of)? {
            let proposal = serde_json::from_value(proposal)
                .map_err(|error| node.unexpected(&error.to_string()))?;
            let first = places[rows[0]];
            report(Group { proposal, first, rows: rows.len(), is_new: false, is_signed: false });
        }

        // For keyed rows, the survey has found the equal proposals of others.
        if replaces.is_none() && !self.is_keyed {
            let organisation = &session.user.identity.organisation;
            let offers = take_offered((node, &sheet, organisation), &mut changes, true).await;
            for offer in offers.map_err(error_of)? {
                report(signed(session, node, &offer, places).await.map_err(error_of)?);
            }
        }

        let proposals = round.group(changes, sheet.rows_per_transaction(self.most));
        if replaces.is_some() && proposals.parts().len() > 1 {
            let what = "--replaces is limited to one proposal; select fewer --rows";
            return Err(ClientError::Usage(what.into()));
        }
        Ok(proposals)
    }

    fn sheet(&self, changes: &[Change]) -> Sheet {
        let options = Options {
            holders: if self.holders.is_empty() { None } else { Some(self.holders.to_vec()) },
            batch: changes.iter().any(|change| change.is_batched),
            attachments: AttachmentFile::named(self.proposer.attached),
            force: self.insist,
            ..Options::default()
        };
        Sheet { record_type: self.record_type.clone(), options }
    }

    async fn round(&self) -> Result<ProposalRound, ClientError> {
        let Proposer { session, node, replaces, .. } = self.proposer;
        Ok(ProposalRound {
            author: session.user.identity.clone(),
            types: if self.is_keyed { node.type_catalog().await? } else { Default::default() },
            records: if self.is_keyed { Records::Keyed } else { Records::Unkeyed },
            options: match replaces {
                Some(_) => RoundOptions::replacement(),
                None => RoundOptions::default(),
            },
        })
    }

    /// Restores the hidden fields of a record that was proposed before.
    fn reveal(&self, record: &Value) -> Value {
        self.openings.reveal(Content::from_json(record)).to_json().unwrap_or_default()
    }
}

impl Proposer<'_> {
    /// Signs and sends the proposals that [`Batch::prepare`] has returned, and reports each.
    pub async fn send_prepared(
        &self,
        proposals: &Proposals,
        places: &[Place],
        sign: impl FnMut(&[Change]) -> Result<Envelope, ClientError>,
        report: impl FnMut(Group),
    ) -> Result<(), ClientError> {
        // Several proposals are under way at once.
        let sign = RefCell::new(sign);
        let report = RefCell::new(report);

        let send = async |part: &[Change]| {
            let envelope = (*sign.borrow_mut())(part)?;
            let draft = Draft::of(envelope.bytes, &self.session.user.network)
                .map_err(|refusal| ClientError::Usage(refusal.to_string()))?;
            let proposal = patiently(async || self.propose(&draft).await).await?;

            let first = places[part[0].row];
            let group = Group { proposal, first, rows: part.len(), is_new: true, is_signed: false };
            (*report.borrow_mut())(group);
            Ok(())
        };

        let sign_crossed = async |offer: &Offer| {
            let group = signed(self.session, self.node, offer, places).await?;
            // Its rows are counted in the user's own proposals.
            (*report.borrow_mut())(Group { rows: 0, ..group });
            Ok(())
        };

        let outcome = proposals.send(self.node, send, sign_crossed).await;
        outcome.map_err(|error| self.node.error_of(error))
    }
}
