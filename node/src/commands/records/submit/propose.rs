//! `minidlt submit --propose`: checks its flags, and proposes those records without a key that
//! people must sign. Keyed rows are proposed as a stage of their load.

use minidlt_client::{
    ClientError, NodeClient, Progress as _, Session,
    api::attachments::AttachmentFile,
    keyed::ProposalLimit,
    proposals::{Batch, Proposer, check_public},
    signer::{Envelope, Private, Signer},
    submission::{Hider, Openings, Survey},
    time::now,
};
use minidlt_client_core::{proposals, sheet::Change};
use minidlt_import::{Faults, Place, Record, Records};
use minidlt_networks::interrupt::Interrupts;
use minidlt_protocol::{
    keyed::Edit,
    record_type::RecordType,
    transaction::{Content, Operation},
    types::{Hash, Name},
};
use minidlt_wire::{Rows, SheetRow, limits::COMPARED_ROWS};
use serde_json::Value;

use super::{
    check::check_holders,
    flags::{Per, Purpose, Submit},
    proposal_report::{ProposalReport, check_declined},
};
use crate::{failure::Failure, flags::input::list_faults, progress::Meter};

/// All records of a file, after a node has told who must sign each.
struct Comparison {
    changes: Vec<Change>,
    /// The place of each record in the file.
    places: Vec<Place>,
}

impl Submit {
    /// Refuses to replace a private proposal with a public one. This comes before any row is shown
    /// to a node that may not see private ones.
    pub async fn check_former(&self, session: &Session) -> Result<(), ClientError> {
        let Some(former) = &self.replaces else { return Ok(()) };
        if !self.private_to.is_empty() {
            return Ok(());
        }

        let (node, _) = session.first_alive().await?;
        if let Some(name) = &self.record_type
            && node.keyed_types().await?.get(name).is_some_and(|rules| rules.private.is_some())
        {
            return Ok(());
        }
        check_public(former, session, &node).await
    }

    /// Proposes those records without a key that people must sign. Returns the others, if there are
    /// any. Only these keep their prints in the survey, because a proposal may never be committed.
    pub async fn propose_records(
        &self,
        records: Records,
        survey: Option<&mut Survey>,
        definition: Option<RecordType>,
        attached: &[AttachmentFile],
        session: &mut Session,
    ) -> Result<Option<Records>, Failure> {
        if self.record_type.is_none() && self.replaces.is_some() {
            let what = "--replaces: nobody signs records without a --type; withdraw the proposal, \
                        and submit them";
            return Err(ClientError::Usage(what.into()).into());
        }
        let Some(name) = &self.record_type else { return Ok(Some(records)) };

        let holders = self.holders(&session.user.identity);
        if !holders.is_empty() {
            session.only_of(&holders).await?;
        }
        let (node, _) = session.first_to_sign_for().await?;
        check_holders(&node, &holders).await?;

        let Comparison { changes, places } = self.compare(records, name, &holders, &node).await?;
        let (waiting, rest): (Vec<_>, Vec<_>) = changes
            .into_iter()
            .partition(|change| self.replaces.is_some() || !change.waits_for.is_empty());

        if !waiting.is_empty() {
            let signer = self.signer(session, Purpose::Propose).await?.with_type(definition);
            let hider = self.hider().map_err(ClientError::from)?;
            let proposer = self.proposer(session, &node, attached);
            let batch = self.batch(proposer, name, proposals::Records::Unkeyed, &holders);
            let unkeyed =
                UnkeyedProposer { flags: self, batch: &batch, places: &places, signer, hider };
            unkeyed.propose(waiting).await?;
        }

        if rest.is_empty() {
            return Ok(None);
        }

        if let Some(Survey { prints, .. }) = survey {
            *prints = rest.iter().filter_map(|change| prints.get(change.row).copied()).collect();
        }
        Ok(Some(Box::new(rest.into_iter().map(move |change| Ok(record_of(&change, &places))))))
    }

    /// Asks the node who must sign each record. Fails if it refuses any, so that none is signed.
    async fn compare(
        &self,
        records: Records,
        name: &Name,
        holders: &[Name],
        node: &NodeClient,
    ) -> Result<Comparison, ClientError> {
        let mut progress = Meter::new("records");

        let mut limit = ProposalLimit::default();
        let mut edits = Vec::new();
        let mut rows = Vec::new();
        let mut places = Vec::new();
        for record in records {
            let Record { place, value } = record?;
            let edit = Edit::create(name.clone(), Content::from_json(&value));
            limit.reserve(place, &edit)?;
            edits.push(edit);
            rows.push(SheetRow { content: self.blank_hashed(value), revision: None, owner: None });
            places.push(place);
        }

        let mut faults = Faults::default();
        let mut changes = Vec::new();
        for page in rows.chunks(COMPARED_ROWS) {
            let request =
                Rows { rows: page.to_vec(), holders: holders.to_vec(), ..Rows::default() };
            for verdict in node.compare_all(name, request).await? {
                let row = changes.len();
                if let Some(refusal) = &verdict.refusal {
                    faults.add(places[row], refusal.detail.clone());
                }
                changes.push(Change::new(row, edits[row].clone(), verdict));
            }
            progress.update(changes.len() as u64, places.len() as u64, "compared");
        }
        progress.finish();

        faults.into_result(&self.file.display().to_string()).map_err(list_faults)?;
        Ok(Comparison { changes, places })
    }

    /// Returns a record without the values of `--hash`, which no node may see.
    fn blank_hashed(&self, mut record: Value) -> Content {
        for field in self.hash.concat() {
            if let Some(value) = record.get_mut(&field) {
                *value = Hash::ZERO.to_string().into();
            }
        }
        Content::from_json(&record)
    }

    pub fn proposer<'a>(
        &self,
        session: &'a Session,
        node: &'a NodeClient,
        attached: &'a [AttachmentFile],
    ) -> Proposer<'a> {
        Proposer { session, node, attached, replaces: self.replaces }
    }

    /// Returns how the flags want records to be grouped into proposals.
    pub fn batch<'a>(
        &self,
        proposer: Proposer<'a>,
        record_type: &'a Name,
        records: proposals::Records,
        holders: &'a [Name],
    ) -> Batch<'a> {
        let rows_per_proposal = match self.per {
            Some(Per::Row) => 1,
            Some(Per::Parties) | None => self.records_per_transaction.unwrap_or(COMPARED_ROWS),
        };

        Batch {
            proposer,
            record_type,
            is_keyed: records == proposals::Records::Keyed,
            holders,
            most: rows_per_proposal,
            openings: Openings::read(&self.openings()).unwrap_or_default(),
            insist: self.force,
        }
    }
}

/// Signs and proposes records without a key.
struct UnkeyedProposer<'a> {
    flags: &'a Submit,
    batch: &'a Batch<'a>,
    places: &'a [Place],
    signer: Signer,
    hider: Option<Hider>,
}

impl UnkeyedProposer<'_> {
    /// Proposes records until a signal comes. The next run skips those that were proposed.
    async fn propose(mut self, changes: Vec<Change>) -> Result<(), Failure> {
        let mut report = ProposalReport::new(changes.len(), self.batch.most);
        let work = self.batch.propose(
            (changes, self.places),
            |part| self.sign(part),
            |group| report.add(&group, &group.first.to_string()),
        );
        let outcome = Interrupts::listen()?.until_interrupted(work).await;

        report.check(outcome)?;
        check_declined(report.finish())
    }

    /// Signs the transaction of one proposal. A private record must come alone.
    fn sign(&mut self, part: &[Change]) -> Result<Envelope, ClientError> {
        let mut records: Vec<_> =
            part.iter().map(|change| record_of(change, self.places)).collect();
        if let Some(hider) = &mut self.hider {
            for record in &mut records {
                hider.hide(record)?;
            }
            hider.keep()?;
        }

        let mut contents: Vec<_> =
            records.iter().map(|record| Content::from_json(&record.value)).collect();
        let record_type = Some(self.batch.record_type.clone());
        let files = AttachmentFile::named(self.batch.proposer.attached);

        if !self.batch.holders.is_empty()
            && let Some(content) = contents.pop()
        {
            let holders = self.batch.holders.to_vec();
            let private = Private { holders, keep_for: self.flags.keep_for, attachments: files };
            return self.signer.sign_private(record_type, private, content, now());
        }

        let operation = Operation::Record { record_type, contents, documents: files };
        self.signer
            .sign_operation(operation, now())
            .map_err(|refusal| ClientError::Usage(format!("it would not be accepted: {refusal}")))
    }
}

fn record_of(change: &Change, places: &[Place]) -> Record {
    let value = change.edit.content.as_ref().and_then(|content| content.to_json().ok());
    Record { place: places[change.row], value: value.unwrap_or(Value::Null) }
}
