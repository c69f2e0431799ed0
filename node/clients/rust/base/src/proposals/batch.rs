//! Makes proposals of the rows of a file: one for each set of parties, so that each is asked only for its own rows.
//!
//! The nodes tell which rows wait already, and which were declined or committed. So this needs no journal, and can be repeated from any machine.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use minidlt_import::Place;
use minidlt_protocol::{
    codec,
    draft::Draft,
    keyed::Edit,
    private::PrivateEdit,
    proposals::Outcome,
    transaction::{Content, Operation},
    types::Name,
};
use minidlt_wire::{Folder, ProblemKind};
use openssl::sha::sha256;
use serde::Deserialize as _;

use super::{Proposer, Review, UNDER_WAY, files};
use crate::{
    api::{attachments::AttachmentFile, patiently, proposals::Proposal},
    error::ClientError,
    keyed::{CONTENT_BYTES, RowEdit, bytes},
    signer::Envelope,
    submission::Openings,
};

pub struct Batch<'a> {
    pub proposer: Proposer<'a>,
    pub record_type: &'a Name,
    pub is_keyed: bool,
    /// Empty if the records are public.
    pub holders: &'a [Name],
    /// Most rows of a proposal. A private one has a single row.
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
}

/// Recognises a row, however it was signed.
type Fingerprint = [u8; 32];

fn fingerprint(content: Option<&Content>, owner: Option<&Name>, keyed: Option<PrivateEdit>) -> Fingerprint {
    // Other clients encode in other ways.
    let content = content.and_then(|content| content.to_json().ok());
    sha256(&codec::encode(&(content, owner, keyed)))
}

impl Batch<'_> {
    /// Proposes the rows that do not wait yet, and tells of each proposal. A row without a key is given as a creation.
    /// After an error, what is under way is waited for, so that all is told.
    pub async fn propose(
        &self,
        rows: Vec<RowEdit>,
        sign: impl FnMut(&[RowEdit]) -> Result<Envelope, ClientError>,
        mut tell: impl FnMut(Group),
    ) -> Result<(), ClientError> {
        let groups = match self.proposer.replaces {
            Some(_) => vec![rows],
            None => Self::by_parties(self.pass_over_waiting(rows, &mut tell).await?),
        };
        let groups: Vec<&[RowEdit]> = groups.iter().flat_map(|rows| self.split(rows)).collect();
        if self.proposer.replaces.is_some() && groups.len() > 1 {
            return Err(ClientError::Usage("--replaces takes what one proposal holds; take fewer --rows".into()));
        }
        let (sign, tell, has_failed) = (RefCell::new(sign), RefCell::new(tell), Cell::new(false));
        let propose = async |rows: &[RowEdit]| {
            let mut parts = vec![rows];
            while let Some(part) = parts.pop() {
                let signed = (*sign.borrow_mut())(part)?;
                let draft = Draft::of(signed.bytes, &self.proposer.session.user.network);
                let draft = draft.map_err(|refusal| ClientError::Usage(refusal.to_string()))?;
                match patiently(async || self.proposer.propose(&draft).await).await {
                    // Only a node knows what its records cost to check.
                    Err(error) if error.is(ProblemKind::OversizedTransaction) && self.can_halve(part) => {
                        let (first, second) = part.split_at(part.len() / 2);
                        parts.extend([second, first]);
                    }
                    proposed => {
                        let group = Group { proposal: proposed?, first: part[0].place, rows: part.len(), is_new: true };
                        (*tell.borrow_mut())(group);
                    }
                }
            }
            Ok::<_, ClientError>(())
        };
        let open = groups.into_iter().take_while(|_| !has_failed.get());
        let (mut proposed, mut ended) = (stream::iter(open).map(propose).buffered(UNDER_WAY), Ok(()));
        while let Some(outcome) = proposed.next().await {
            ended = ended.and(outcome);
            has_failed.set(ended.is_err());
        }
        ended
    }

    fn can_halve(&self, rows: &[RowEdit]) -> bool {
        rows.len() > 1 && self.proposer.replaces.is_none()
    }

    /// In the order of their first rows.
    fn by_parties(rows: Vec<RowEdit>) -> Vec<Vec<RowEdit>> {
        let (mut places, mut groups) = (BTreeMap::new(), Vec::<Vec<RowEdit>>::new());
        for row in rows {
            let at = *places.entry((row.needs.clone(), row.waits_for.clone())).or_insert(groups.len());
            groups.resize_with(groups.len().max(at + 1), Vec::new);
            groups[at].push(row);
        }
        groups
    }

    /// Parts that each fit into a transaction.
    fn split<'a>(&self, mut rows: &'a [RowEdit]) -> Vec<&'a [RowEdit]> {
        let (most, mut parts) = (if self.holders.is_empty() { self.most } else { 1 }, Vec::new());
        while !rows.is_empty() {
            let mut size = 0;
            let fits = |row: &&RowEdit| {
                size += bytes([&row.edit]);
                size <= CONTENT_BYTES
            };
            let (part, rest) = rows.split_at(rows.iter().take(most).take_while(fits).count().max(1));
            parts.push(part);
            rows = rest;
        }
        parts
    }

    /// Tells of the user's proposals that hold some of the rows, and returns the other rows. Equal rows are separate
    /// ones: each that waits stands for one in the file.
    async fn pass_over_waiting(
        &self,
        mut rows: Vec<RowEdit>,
        tell: &mut impl FnMut(Group),
    ) -> Result<Vec<RowEdit>, ClientError> {
        let Proposer { session, node, .. } = self.proposer;
        let mut own = node.proposals_in(Some(Folder::Yours), None).await?.proposals;
        if !self.insist {
            let mut ended = node.proposals_in(Some(Folder::Ended), None).await?.proposals;
            // The ledger itself tells of records with a key. A file with a single record is never half done.
            let may_be_half_done = rows.len() > 1 && !self.is_keyed;
            ended.retain(|proposal| match proposal.ended.as_ref().map(|ending| ending.outcome) {
                Some(Outcome::Committed) => may_be_half_done,
                outcome => outcome == Some(Outcome::Declined),
            });
            // The last ones are matched first.
            own.splice(..0, ended);
        }
        own.retain(|proposal| proposal.author == session.user.identity);
        let held = stream::iter(&own).map(|proposal| self.held_by(proposal)).buffered(UNDER_WAY);
        let held: Vec<Vec<Fingerprint>> = held.try_collect().await?;
        let mut waiting: BTreeMap<Fingerprint, Vec<usize>> = BTreeMap::new();
        for (at, fingerprints) in held.into_iter().enumerate() {
            fingerprints.into_iter().for_each(|one| waiting.entry(one).or_default().push(at));
        }
        let mut found: BTreeMap<usize, (Place, usize)> = BTreeMap::new();
        rows.retain(|RowEdit { place, edit, private, .. }| {
            let owner = edit.owner.as_ref().filter(|_| self.holders.is_empty());
            let at = waiting.get_mut(&fingerprint(edit.content.as_ref(), owner, private.keyed)).and_then(Vec::pop);
            at.inspect(|at| found.entry(*at).or_insert((*place, 0)).1 += 1).is_none()
        });
        for (at, (first, rows)) in found {
            tell(Group { proposal: own[at].clone(), first, rows, is_new: false });
        }
        Ok(rows)
    }

    /// The rows of a proposal, if it has the type, the holders and the files of this batch.
    async fn held_by(&self, listed: &Proposal) -> Result<Vec<Fingerprint>, ClientError> {
        let Proposer { session, node, attached, .. } = self.proposer;
        let (operation, content) = match listed.operation.as_ref().map(Operation::deserialize) {
            Some(Err(_)) => return Ok(Vec::new()),
            Some(Ok(operation)) if listed.content.is_some() || !matches!(operation, Operation::Private(_)) => {
                (operation, listed.content.clone())
            }
            // A list leaves out what is large.
            _ => {
                let Review { draft, .. } = Review::fetch(node, &listed.id, &session.user.network).await?;
                (draft.body.operation, draft.content)
            }
        };
        if files(&operation, content.as_ref()) != AttachmentFile::named(attached) {
            return Ok(Vec::new());
        }
        let is_of_it = |name: &Option<Name>| name.as_ref() == Some(self.record_type);
        let of_record = |record, keyed| fingerprint(Some(&self.openings.reveal(record)), None, keyed);
        Ok(match operation {
            Operation::Record { record_type, contents, .. } if is_of_it(&record_type) && self.holders.is_empty() => {
                contents.into_iter().map(|record| of_record(record, None)).collect()
            }
            Operation::Revise(edits) => {
                let of_edit = |edit: &Edit| fingerprint(edit.content.as_ref(), edit.owner.as_ref(), None);
                edits.iter().filter(|edit| edit.record_type == *self.record_type).map(of_edit).collect()
            }
            Operation::Private(private) if is_of_it(&private.record_type) && private.holders == self.holders => {
                content.map(|content| of_record(content.record, private.keyed)).into_iter().collect()
            }
            _ => Vec::new(),
        })
    }
}
