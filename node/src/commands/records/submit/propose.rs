//! `minidlt submit --propose`: proposes the records that people must sign. The others are left to
//! be submitted.

use std::{collections::BTreeSet, io::Write as _, slice};

use minidlt_client::{
    ClientError, NodeClient, Progress as _, Session,
    api::attachments::AttachmentFile,
    changes::Summary,
    counted,
    keyed::{Load, WaitingRows, differences},
    proposals::{Batch, Group, Proposer, check_public},
    signer::{Envelope, Private},
    submission::{Openings, input::InputFile},
    time::now,
};
use minidlt_client_core::{load::Sending, sheet::Change};
use minidlt_import::{Faults, Place, Record, Records};
use minidlt_networks::interrupt::Interrupts;
use minidlt_protocol::{
    keyed::Edit,
    record_type::RecordType,
    transaction::{Content, Operation},
    types::{Hash, Name, RulesVersion},
};
use minidlt_wire::{Rows, SheetRow, limits::COMPARED_ROWS};
use serde::Deserialize as _;
use serde_json::Value;
use thiserror::Error;

use super::{
    check::check_holders,
    duplicates::warn_of_duplicates,
    flags::{Per, Submit},
};
use crate::{
    change::commit::{invitation, needs_rules, signed_equal},
    failure::Failure,
    flags::input::list_faults,
    progress::Meter,
    say,
};

/// The input of keyed records, and the files that go with them.
pub struct Files<'a> {
    pub input: &'a InputFile,
    pub attached: Vec<AttachmentFile>,
}

#[derive(Debug, Error)]
#[error(
    "{why}; so far {done} of {total} records wait in proposals; repeat the command to continue"
)]
struct NotProposed {
    why: String,
    done: usize,
    total: usize,
}

impl Submit {
    /// Whether all records are proposed as one transaction, as under the rules before version 3.
    pub async fn proposes_whole(&self, session: &Session) -> Result<bool, ClientError> {
        if !self.propose {
            return Ok(false);
        }
        let later = [
            (!self.private_to.is_empty(), "--propose with --private-to"),
            (!self.attach.is_empty(), "--propose with --attach"),
            (self.per.is_some(), "--per"),
            (self.replaces.is_some(), "--replaces"),
        ];
        match (
            session.rules_up_to(RulesVersion::THIRD).await?,
            later.iter().find(|(is_given, _)| *is_given),
        ) {
            (rules, _) if rules >= RulesVersion::THIRD => Ok(false),
            (rules, Some((_, what))) => Err(needs_rules(what, RulesVersion::THIRD, rules)),
            (_, None) => Ok(true),
        }
    }

    /// Checks `--replaces`, before any row is shown to a node that may not see private ones.
    pub async fn check_former(&self, session: &Session) -> Result<(), ClientError> {
        let Some(former) = self.replaces.filter(|_| self.private_to.is_empty()) else {
            return Ok(());
        };
        let (node, _) = session.first_alive().await?;
        if let Some(name) = &self.record_type
            && node.keyed_types().await?.get(name).is_some_and(|rules| rules.private.is_some())
        {
            return Ok(());
        }
        check_public(&former, session, &node).await
    }

    /// Proposes those records without a key that people must sign. Returns the others, if there are
    /// any.
    pub async fn propose_records(
        &self,
        records: Records,
        definition: Option<RecordType>,
        attached: &[AttachmentFile],
        session: &mut Session,
    ) -> Result<Option<Records>, Failure> {
        let Some(name) = &self.record_type else {
            let what = "--replaces: nobody signs records without a --type; withdraw the proposal, \
                        and submit them";
            return if self.replaces.is_some() {
                Err(ClientError::Usage(what.into()).into())
            } else {
                Ok(Some(records))
            };
        };
        let holders = self.holders(&session.user.identity);
        if !holders.is_empty() {
            session.only_of(&holders).await?;
        }
        let (node, _) = session.first_to_sign_for().await?;
        check_holders(&node, &holders).await?;
        let (rows, places) = self.compared(records, name, &holders, &node).await?;
        let (waiting, rest): (Vec<_>, Vec<_>) =
            rows.into_iter().partition(|row| self.replaces.is_some() || !row.waits_for.is_empty());
        if !waiting.is_empty() {
            let mut signer = self.signer(session, true).await?.with_type(definition);
            let mut hider = self.hider().map_err(ClientError::from)?;
            let sign = |rows: &[Change]| {
                let mut records: Vec<Record> =
                    rows.iter().map(|row| record_of(row, &places)).collect();
                if let Some(hider) = &mut hider {
                    records.iter_mut().try_for_each(|record| hider.hide(record))?;
                    hider.keep()?;
                }
                let mut contents: Vec<Content> =
                    records.iter().map(|record| Content::from_json(&record.value)).collect();
                let record_type = Some(name.clone());
                let files = AttachmentFile::named(attached);
                if let Some(record) = contents.pop_if(|_| !holders.is_empty()) {
                    let private = Private {
                        holders: holders.clone(),
                        keep_for: self.keep_for,
                        attachments: files,
                    };
                    return signer.sign_private(record_type, private, record, now());
                }
                let signed = signer.sign_operation(
                    Operation::Record { record_type, contents, documents: files },
                    now(),
                );
                signed.map_err(|refusal| {
                    ClientError::Usage(format!("it would not be accepted: {refusal}"))
                })
            };
            let batch = self.batch(self.proposer(session, &node, attached), name, &holders);
            propose_rows(batch, waiting, &places, &|place| place.to_string(), sign).await?;
        }
        Ok((!rest.is_empty()).then(|| {
            Box::new(rest.into_iter().map(move |row| Ok(record_of(&row, &places)))) as Records
        }))
    }

    /// All records, each with the people whom the node says it needs. Nothing is signed if one
    /// cannot be.
    async fn compared(
        &self,
        records: Records,
        name: &Name,
        holders: &[Name],
        node: &NodeClient,
    ) -> Result<(Vec<Change>, Vec<Place>), ClientError> {
        let mut limit = WaitingRows::default();
        let mut faults = Faults::default();
        let mut progress = Meter::new("records");
        let mut edits = Vec::new();
        let mut places = Vec::new();
        let mut all = Vec::new();
        for record in records {
            let Record { place, value } = record?;
            let edit = Edit::create(name.clone(), Content::from_json(&value));
            limit.reserve(place, &edit)?;
            edits.push((
                edit,
                SheetRow { content: self.blanked(value), revision: None, owner: None },
            ));
            places.push(place);
        }
        for page in edits.chunks(COMPARED_ROWS) {
            let (edits, rows): (Vec<_>, _) = page.iter().cloned().unzip();
            let asked = Rows { rows, holders: holders.to_vec(), ..Rows::default() };
            for (edit, verdict) in edits.into_iter().zip(node.compare_all(name, asked).await?) {
                verdict
                    .refusal
                    .iter()
                    .for_each(|refusal| faults.add(places[all.len()], refusal.detail.clone()));
                all.push(Change::new(all.len(), edit, verdict));
            }
            progress.update(all.len() as u64, places.len() as u64, "compared");
        }
        progress.finish();
        faults.into_result(&self.file.display().to_string()).map_err(list_faults)?;
        Ok((all, places))
    }

    /// A record without the values of `--hash`, which no node may see.
    fn blanked(&self, mut value: Value) -> Content {
        let hidden: BTreeSet<_> = self.hash.concat().into_iter().collect();
        let fields = value
            .as_object_mut()
            .into_iter()
            .flatten()
            .filter(|(field, _)| hidden.contains(*field));
        fields.for_each(|(_, value)| *value = Hash::ZERO.to_string().into());
        Content::from_json(&value)
    }

    /// Proposes those keyed records that people must sign, and leaves the others in the load.
    pub async fn propose_edits(
        &self,
        load: &mut Load<'_>,
        record_type: &Name,
        definition: &RecordType,
        files: &Files<'_>,
        session: &Session,
    ) -> Result<(), Failure> {
        let (node, _) = session.first_to_sign_for().await?;
        let mut progress = Meter::new("records");
        let rows = load.take_changes(self.replaces.is_some(), &mut progress).await;
        progress.finish();
        let rows = rows.map_err(Failure::failed)?;
        let most = self.records_per_transaction.unwrap_or(COMPARED_ROWS);
        if self.replaces.is_none() {
            warn_of_duplicates(&node, record_type, definition, &rows, &load.places).await;
        }
        let first = Sending { most, in_order: true, before_proposals: true };
        let signer = self.signer(session, false).await?;
        load.send(slice::from_ref(&node), signer, first, &mut ()).await.map_err(Failure::failed)?;
        let rows = rows.into_iter().chain(load.take_breaks()).collect();
        self.propose_changes(rows, &load.places, record_type, files, session).await
    }

    pub async fn propose_changes(
        &self,
        rows: Vec<Change>,
        places: &[Place],
        record_type: &Name,
        files: &Files<'_>,
        session: &Session,
    ) -> Result<(), Failure> {
        for Change { row, name, fields, .. } in rows.iter().filter(|row| row.is_break()) {
            let name = name.as_deref().unwrap_or_default();
            let fields = differences(fields);
            writeln!(
                say::out(),
                "{}: break in {record_type} {name}: {fields}",
                files.input.describe(places[*row])
            )
            .map_err(Failure::failed)?;
        }
        let (node, _) = session.first_to_sign_for().await?;
        let mut signer = self.signer(session, true).await?;
        let sign = |rows: &[Change]| signer.sign_changes(rows);
        let holders = self.holders(&session.user.identity);
        let batch =
            self.batch(self.proposer(session, &node, &files.attached), record_type, &holders);
        propose_rows(
            Batch { is_keyed: true, ..batch },
            rows,
            places,
            &|place| files.input.describe(place),
            sign,
        )
        .await
    }

    fn proposer<'a>(
        &self,
        session: &'a Session,
        node: &'a NodeClient,
        attached: &'a [AttachmentFile],
    ) -> Proposer<'a> {
        Proposer { session, node, attached, replaces: self.replaces }
    }

    fn batch<'a>(
        &self,
        proposer: Proposer<'a>,
        record_type: &'a Name,
        holders: &'a [Name],
    ) -> Batch<'a> {
        let most = if self.per == Some(Per::Row) {
            1
        } else {
            self.records_per_transaction.unwrap_or(COMPARED_ROWS)
        };
        let openings = Openings::read(&self.openings()).unwrap_or_default();
        Batch {
            proposer,
            record_type,
            is_keyed: false,
            holders,
            most,
            openings,
            insist: self.is_forced(),
        }
    }
}

/// Prints a line for each proposal, and nothing else on standard output.
async fn propose_rows(
    batch: Batch<'_>,
    rows: Vec<Change>,
    places: &[Place],
    describe: &dyn Fn(Place) -> String,
    sign: impl FnMut(&[Change]) -> Result<Envelope, ClientError>,
) -> Result<(), Failure> {
    let mut tally =
        ProposalTally { total: rows.len(), most: batch.most, ..ProposalTally::default() };
    let mut progress = Meter::new("records");
    let proposing = batch.propose_changes((rows, places), sign, |group| {
        tally.add(&group, &describe(group.first), &mut progress)
    });
    let ended = Interrupts::listen()?.until_interrupted(proposing).await;
    progress.finish();
    let left = |why: String| NotProposed { why, done: tally.done, total: tally.total };
    match ended {
        Err(signal) => Err(Failure::interrupted(signal, left(format!("interrupted by {signal}")))),
        Ok(Err(error)) if tally.done == 0 => Err(error.into()),
        Ok(Err(error)) => Err(Failure::failed(left(error.to_string()))),
        Ok(Ok(())) => {
            tally.print_summary();
            Ok(())
        }
    }
}

/// Counts the records that a command proposes.
#[derive(Default)]
struct ProposalTally {
    total: usize,
    /// Most records of a new proposal.
    most: usize,
    done: usize,
    waiting: usize,
    /// The proposals in which they wait.
    proposals: usize,
    has_signed: bool,
}

impl ProposalTally {
    fn add(&mut self, group: &Group, first: &str, progress: &mut Meter) {
        progress.print(&line_of(group, first, self.total));
        if let Some(refusal) = &group.proposal.refusal {
            progress
                .note(&format!("minidlt: warning: it would be refused now: {}", refusal.detail));
        }
        if group.proposal.ended.is_none() {
            if !group.is_new && !group.is_signed && group.rows > self.most {
                progress.note("to group its rows otherwise, withdraw it first");
            }
            self.waiting += group.rows;
            self.proposals += 1;
        }
        self.has_signed |= group.is_signed;
        self.done += group.rows;
        progress.update(self.done as u64, self.total as u64, "proposed");
    }

    fn print_summary(&self) {
        if self.has_signed {
            return;
        }
        let Self { total, waiting, .. } = *self;
        let proposals = counted(self.proposals, "proposal");
        if waiting < total {
            say::note(format_args!(
                "{waiting} of {total} records wait in {proposals}; the others were declined or \
                 committed, and --force proposes them again"
            ));
        } else if total > 1 {
            say::note(format_args!("{total} records wait in {proposals}"));
        }
    }
}

fn record_of(row: &Change, places: &[Place]) -> Record {
    let value = row.edit.content.as_ref().and_then(|content| content.to_json().ok());
    Record { place: places[row.row], value: value.unwrap_or(Value::Null) }
}

/// `first` is the place of its first row.
pub fn line_of(
    Group { proposal, rows, is_new, is_signed, .. }: &Group,
    first: &str,
    total: usize,
) -> String {
    let place =
        if *rows > 1 { format!("{first} and {} more", rows - 1) } else { first.to_string() };
    if *is_signed {
        return format!("{place}: {}", signed_equal(proposal));
    }
    let operation = proposal
        .operation
        .as_ref()
        .filter(|_| total == 1)
        .and_then(|does| Operation::deserialize(does).ok());
    let before = if *is_new { "" } else { " before" };
    let done = match operation.as_ref().map(Summary::from) {
        Some(Summary { whom, what }) => format!("{whom}: proposed{before} to be {what}"),
        None => format!("{place}: proposed{before}"),
    };
    match &proposal.ended {
        Some(ending) => format!("{done}, and {}: {}", ending.reason, proposal.id),
        None => format!("{done}; {}", invitation(proposal)),
    }
}
