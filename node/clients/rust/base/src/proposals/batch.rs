//! Makes proposals of the rows of a file: one for each set of parties, so that each is asked only
//! for its own rows.

use std::cell::RefCell;

use minidlt_client_core::{
    batches::{by_parties, cut},
    error::Error,
    inbox::{Offer, explain_withdrawal, outdated_breaks, sign_crossed, take_offered},
    proposals::{propose, skip_proposed},
    sheet::{Change, Options, Sheet},
};
use minidlt_import::Place;
use minidlt_protocol::{draft::Draft, transaction::Content, types::Name};
use minidlt_wire::ComparedRow;
use serde_json::Value;

use super::{offers::sign_offer, proposer::Proposer, withdrawal::withdraw};
use crate::{
    api::{attachments::AttachmentFile, patiently, proposals::Proposal},
    error::ClientError,
    keyed::{Load, RowEdit},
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
    /// Proposes the rows that do not wait yet, and reports each proposal. A row without a key is
    /// given as a creation.
    pub async fn propose(
        &self,
        rows: Vec<RowEdit>,
        mut sign: impl FnMut(&[RowEdit]) -> Result<Envelope, ClientError>,
        report: impl FnMut(Group),
    ) -> Result<(), ClientError> {
        let change = |(at, RowEdit { place, edit, needs, waits_for, private })| {
            (
                Change::new(
                    at,
                    edit,
                    ComparedRow { needs, waits_for, private: Some(private), ..Default::default() },
                ),
                place,
            )
        };
        let (changes, places): (_, Vec<_>) = rows.iter().cloned().enumerate().map(change).unzip();
        let sign = |part: &[Change]| {
            sign(&part.iter().map(|change| rows[change.row].clone()).collect::<Vec<_>>())
        };
        self.propose_changes((changes, &places), sign, report).await
    }

    /// The same for changes, which know the rows that they refer to. `places` has the place of each
    /// row of their file.
    pub async fn propose_changes(
        &self,
        (mut changes, places): (Vec<Change>, &[Place]),
        sign: impl FnMut(&[Change]) -> Result<Envelope, ClientError>,
        mut report: impl FnMut(Group),
    ) -> Result<(), ClientError> {
        let Proposer { session, node, attached, replaces } = self.proposer;
        let holders = Some(self.holders.to_vec()).filter(|holders| !holders.is_empty());
        let attachments = AttachmentFile::named(attached);
        let force = self.insist;
        let batch = changes.iter().any(|change| change.is_batched);
        let options = Options { holders, batch, attachments, force, ..Options::default() };
        let sheet = Sheet { record_type: self.record_type.clone(), options };
        let types = if self.is_keyed { node.type_catalog().await? } else { Default::default() };
        if replaces.is_none() {
            let outdated = outdated_breaks((node, &types, &session.user.identity), &changes).await;
            for withdrawal in outdated.map_err(|error| node.error_of(error))? {
                let withdrawn = withdraw(session, withdrawal.clone()).await;
                withdrawn.map_err(|error| {
                    node.error_of(explain_withdrawal(&withdrawal, error.into()))
                })?;
            }
            let reveal = |record: &Value| {
                self.openings.reveal(Content::from_json(record)).to_json().unwrap_or_default()
            };
            let earlier = skip_proposed(
                (node, &sheet),
                (&session.user.identity, self.is_keyed),
                &mut changes,
                reveal,
            );
            for (proposal, rows) in earlier.await.map_err(|error| node.error_of(error))? {
                let proposal = serde_json::from_value(proposal)
                    .map_err(|error| node.unexpected(&error.to_string()))?;
                report(Group {
                    proposal,
                    first: places[rows[0]],
                    rows: rows.len(),
                    is_new: false,
                    is_signed: false,
                });
            }
        }
        let own = &session.user.identity.organisation;
        let error_of = |error| node.error_of(error);
        if replaces.is_none() && !self.is_keyed {
            for offer in
                take_offered((node, &sheet, own), &mut changes, true).await.map_err(error_of)?
            {
                report(signed(session, node, &offer, places).await.map_err(error_of)?);
            }
        }
        let batches = if replaces.is_some() { vec![changes] } else { by_parties(changes) };
        let parts = cut(&batches, sheet.rows_per_transaction(self.most));
        if replaces.is_some() && parts.len() > 1 {
            return Err(ClientError::Usage(
                "--replaces is limited to one proposal; select fewer --rows".into(),
            ));
        }
        let sign = RefCell::new(sign);
        let report = RefCell::new(report);
        let send = async |part: &[Change]| {
            let draft = Draft::of((*sign.borrow_mut())(part)?.bytes, &session.user.network);
            let draft = draft.map_err(|refusal| ClientError::Usage(refusal.to_string()))?;
            let proposal = patiently(async || self.proposer.propose(&draft).await).await?;
            (*report.borrow_mut())(Group {
                proposal,
                first: places[part[0].row],
                rows: part.len(),
                is_new: true,
                is_signed: false,
            });
            Ok(())
        };
        propose(parts, replaces.is_some(), send).await.map_err(error_of)?;
        if replaces.is_some() || !self.is_keyed {
            return Ok(());
        }
        // Their rows are counted in the user's own proposals.
        let sign = async |offer: &Offer| {
            signed(session, node, offer, places)
                .await
                .map(|group| (*report.borrow_mut())(Group { rows: 0, ..group }))
        };
        sign_crossed((node, &types, own), &batches, sign).await.map_err(error_of)
    }
}
