//! Submits the rows of a sheet that are new or changed, and waits until they are committed.

use std::{
    cell::{Cell, RefCell},
    time::Duration,
};

use futures_util::{StreamExt as _, stream};
use minidlt_import::{Place, RecordError};
use minidlt_protocol::{
    keyed::Edit,
    limits::{MAX_BULK_TRANSACTION_BYTES, MAX_RECORDS},
    state::ExecutionResult,
    types::Hash,
};
use minidlt_wire::{ComparedRow, ProblemKind, RowStatus};
use thiserror::Error;
use tokio::time::sleep;

use super::{
    holders::Holders,
    order::batches,
    sheet::{Row, RowEdit, Sheet, Slot, pages},
    survey::{Counts, Survey, revision},
};
use crate::{
    api::transactions::TransactionOutcome,
    changes::{decide_with, result_of},
    error::ClientError,
    notices::Progress,
    signer::Signer,
    transport::node::NodeClient,
};

/// Limit: most pages of rows that are being compared or wait for their commit at one time.
const PAGES_UNDER_WAY: usize = 4;
/// Limit: most private records of a page that wait for their commit at one time. Each has a request of its own.
const PRIVATE_UNDER_WAY: usize = 16;
/// Limit: rounds in which conflicts let no row be done. Then loading ends.
const IDLE_ROUNDS: u32 = 3;
/// Time for the node to get the block that another one has judged by.
const PAUSE: Duration = Duration::from_millis(300);
/// The contents in one transaction. The rest is room for the envelope and endorsements.
pub const CONTENT_BYTES: usize = MAX_BULK_TRANSACTION_BYTES / 4 * 3;
/// Limit: most bytes of the records that one command proposes. They are in memory, to be sorted by their parties.
const PROPOSED_BYTES: usize = 64 << 20;
/// Room for what an edit has beside its contents.
const EDIT_BYTES: usize = 64;
/// The refusals after which rows are compared again.
const CONFLICTS: [ProblemKind; 5] = [
    ProblemKind::RecordExists,
    ProblemKind::StaleRevision,
    ProblemKind::RecordCancelled,
    ProblemKind::NotThere,
    ProblemKind::BadReference,
];

/// Why not all rows were loaded.
#[derive(Debug, Error)]
pub enum LoadError {
    #[error(transparent)]
    Client(#[from] ClientError),
    /// Somebody changed the ledger after the survey.
    #[error("the ledger has changed meanwhile: {place}: {what}")]
    Overtaken { place: Place, what: String },
    #[error("{place}: {reason}")]
    Conflict { place: Place, reason: String },
}

impl From<RecordError> for LoadError {
    fn from(error: RecordError) -> Self {
        Self::Client(error.into())
    }
}

/// The loading of a sheet. If it ends early, its fields say what was done.
pub struct Load<'a> {
    sheet: &'a Sheet<'a>,
    /// For each row that is still to be done, the revision of its record in the survey.
    open: Vec<Option<u64>>,
    order: Option<Vec<Slot>>,
    /// The rows that are done, or needed nothing.
    pub counts: Counts,
    /// The transactions that took effect.
    pub ids: Vec<Hash>,
}

/// The rows of a file that are to be proposed.
#[derive(Default)]
pub struct WaitingRows {
    pub rows: Vec<RowEdit>,
    bytes: usize,
}

impl WaitingRows {
    pub fn push(&mut self, row: RowEdit) -> Result<(), ClientError> {
        self.bytes += bytes([&row.edit]);
        if self.bytes > PROPOSED_BYTES {
            let what =
                format!("{}: --propose takes {} MiB of records; take fewer --rows", row.place, PROPOSED_BYTES >> 20);
            return Err(ClientError::Usage(what));
        }
        self.rows.push(row);
        Ok(())
    }
}

/// What became of a page.
#[derive(Default)]
struct PageOutcome {
    /// The numbers of the rows that are done.
    done: Vec<(usize, RowStatus)>,
    amendments: Vec<String>,
    ids: Vec<Hash>,
    conflict: Option<LoadError>,
    error: Option<LoadError>,
}

/// Signs and submits the edits of pages.
struct Sender<'a> {
    sheet: &'a Sheet<'a>,
    nodes: &'a [NodeClient],
    signer: RefCell<Signer>,
    in_order: bool,
}

impl<'a> Load<'a> {
    pub fn new(sheet: &'a Sheet<'a>, survey: Survey) -> Self {
        Self {
            sheet,
            open: survey.open,
            order: survey.order,
            counts: Counts { new: 0, amended: 0, ..survey.counts },
            ids: Vec::new(),
        }
    }

    /// How many rows are still to be done.
    pub fn left(&self) -> u64 {
        self.open.iter().flatten().count() as u64
    }

    fn pages(&self, most: usize) -> Result<impl Iterator<Item = Result<Vec<Row>, RecordError>> + use<'a>, RecordError> {
        let open = self.open.clone();
        let if_open = move |mut row: Row| {
            row.surveyed = (*open.get(row.number)?)?;
            Some(row)
        };
        let rows: Box<dyn Iterator<Item = _>> = match self.order.clone() {
            Some(order) => Box::new(self.sheet.reordered(order)),
            None => Box::new(self.sheet.rows()?),
        };
        Ok(pages(rows.filter_map(move |row| row.map(&if_open).transpose()), most))
    }

    /// The edits, for others to sign. `None` if they are more than one transaction holds.
    pub async fn edits(&self) -> Result<Option<Vec<RowEdit>>, LoadError> {
        let mut edits = Vec::new();
        for page in self.pages(usize::MAX)? {
            let mut rows = page?;
            let verdicts = self.sheet.compare(&mut rows).await?;
            for (row, verdict) in rows.iter().zip(&verdicts) {
                edits.extend(edit_of(self.sheet, row, verdict)?);
            }
            if edits.len() > MAX_RECORDS || bytes(edits.iter().map(|one| &one.edit)) > CONTENT_BYTES {
                return Ok(None);
            }
        }
        Ok(Some(edits))
    }

    /// Takes out the rows that people must sign, or `all` rows, so that they can be proposed.
    pub async fn take_waiting(&mut self, all: bool, progress: &mut dyn Progress) -> Result<Vec<RowEdit>, LoadError> {
        let (total, mut done, mut waiting) = (self.left(), 0, WaitingRows::default());
        for page in self.pages(usize::MAX)? {
            let mut rows = page?;
            let verdicts = self.sheet.compare(&mut rows).await?;
            for (row, verdict) in rows.iter().zip(&verdicts) {
                if let Some(edit) = edit_of(self.sheet, row, verdict)?.filter(|edit| all || !edit.waits_for.is_empty())
                {
                    self.open[row.number] = None;
                    waiting.push(edit)?;
                }
            }
            done += rows.len() as u64;
            progress.update(done, total, "compared");
        }
        Ok(waiting.rows)
    }

    /// Submits the rows, at most `most` in a transaction. `progress` gets a note of each amendment that took effect.
    /// With `in_order`, a transaction is sent only after those before it: for rows that may name each other.
    pub async fn run(
        &mut self,
        nodes: &[NodeClient],
        signer: Signer,
        (most, in_order): (usize, bool),
        progress: &mut dyn Progress,
    ) -> Result<(), LoadError> {
        let sender = Sender { sheet: self.sheet, nodes, signer: RefCell::new(signer), in_order };
        let (total, mut done, mut idle) = (self.left(), 0, 0);
        while done < total {
            let (before, mut conflict, error) = (done, None, RefCell::new(None));
            // What is under way is waited for also after an error, so that the counts are right.
            let pages = self.pages(most)?.take_while(|_| error.borrow().is_none());
            let sent = stream::iter(pages).map(|page| sender.page(page));
            let mut outcomes = sent.buffered(if in_order { 1 } else { PAGES_UNDER_WAY });
            while let Some(outcome) = outcomes.next().await {
                for (number, status) in outcome.done {
                    self.open[number] = None;
                    self.counts.add(status);
                    done += 1;
                }
                outcome.amendments.iter().for_each(|line| progress.note(line));
                self.ids.extend(outcome.ids);
                conflict = conflict.or(outcome.conflict);
                error.replace_with(|first| first.take().or(outcome.error));
                progress.update(done, total, "loaded");
                // Without the rows that failed, a key in a later row could mean another organisation's record.
                if in_order && conflict.is_some() {
                    break;
                }
            }
            idle = if done == before { idle + 1 } else { 0 };
            match (error.take(), conflict) {
                (Some(error), _) => return Err(error),
                (None, Some(conflict)) if idle == IDLE_ROUNDS => return Err(conflict),
                (None, Some(_)) => sleep(PAUSE).await,
                (None, None) => break,
            }
        }
        Ok(())
    }
}

impl Sender<'_> {
    async fn page(&self, page: Result<Vec<Row>, RecordError>) -> PageOutcome {
        let mut outcome = PageOutcome::default();
        outcome.error = self.send(page, &mut outcome).await.err();
        outcome
    }

    async fn send(&self, page: Result<Vec<Row>, RecordError>, outcome: &mut PageOutcome) -> Result<(), LoadError> {
        let mut rows = page?;
        let verdicts = self.sheet.compare(&mut rows).await?;
        let mut edits = Vec::new();
        for (at, (row, verdict)) in rows.iter().zip(&verdicts).enumerate() {
            match edit_of(self.sheet, row, verdict)? {
                Some(edit) => edits.push((at, edit)),
                None => outcome.done.push((row.number, verdict.status)),
            }
        }
        let mut batches = batches(&edits.iter().map(|(at, _)| &verdicts[*at]).collect::<Vec<_>>());
        if let Some(holders) = self.sheet.holders {
            let edits = batches.into_iter().flatten().flatten().map(|nth| edits[nth].clone());
            return self.send_private(holders, edits, (&rows, &verdicts), outcome).await;
        }
        batches.reverse();
        while let Some(mut batch) = batches.pop().filter(|_| !self.in_order || outcome.conflict.is_none()) {
            let members = || batch.iter().flatten().map(|nth| &edits[*nth]);
            match self.commit(members().map(|(_, one)| one.edit.clone()).collect(), batch.len() > 1).await? {
                Some(fate) => {
                    let of_batch: Vec<_> = members().map(|(at, _)| (&rows[*at], &verdicts[*at])).collect();
                    self.note(fate, &of_batch, outcome);
                }
                None => {
                    let second = batch.split_off(batch.len() / 2);
                    batches.extend([second, batch]);
                }
            }
        }
        Ok(())
    }

    /// Each private record has a transaction of its own. After an error, those under way are waited for.
    async fn send_private(
        &self,
        holders: &Holders<'_>,
        edits: impl Iterator<Item = (usize, RowEdit)>,
        (rows, verdicts): (&[Row], &[ComparedRow]),
        outcome: &mut PageOutcome,
    ) -> Result<(), LoadError> {
        let commit = async |(at, RowEdit { edit, private, .. }): (usize, RowEdit)| {
            let signed = holders.sign(&mut self.signer.borrow_mut(), &edit, private)?;
            Ok::<_, ClientError>((
                at,
                fate(signed.id, decide_with(self.nodes, &signed.id, &signed.bytes, holders.attached).await)?,
            ))
        };
        let (has_failed, mut ended) = (Cell::new(false), Ok(()));
        let sent = stream::iter(edits.take_while(|_| !has_failed.get())).map(commit);
        let mut fates = sent.buffered(if self.in_order { 1 } else { PRIVATE_UNDER_WAY });
        while let Some(fate) = fates.next().await {
            ended = ended.and(fate.map(|(at, fate)| self.note(fate, &[(&rows[at], &verdicts[at])], outcome)));
            has_failed.set(ended.is_err());
        }
        Ok(ended?)
    }

    /// Notes what became of the rows of one transaction.
    fn note(&self, fate: Fate, rows: &[(&Row, &ComparedRow)], outcome: &mut PageOutcome) {
        match fate {
            Fate::Committed(id) => {
                outcome.ids.push(id);
                for (row, verdict) in rows {
                    outcome.done.push((row.number, verdict.status));
                    let line = || format!("{}: amends {}", row.place, self.sheet.described(verdict));
                    outcome.amendments.extend((verdict.status == RowStatus::Changed).then(line));
                }
            }
            Fate::Conflict(reason) => {
                let (nth, reason) = culprit(&reason);
                let place = rows.get(nth).unwrap_or(&rows[0]).0.place;
                outcome.conflict.get_or_insert(LoadError::Conflict { place, reason });
            }
        }
    }

    /// `None` if they are too many for one transaction.
    async fn commit(&self, edits: Vec<Edit>, can_be_halved: bool) -> Result<Option<Fate>, ClientError> {
        if can_be_halved && bytes(&edits) > CONTENT_BYTES {
            return Ok(None);
        }
        let signed = self.signer.borrow_mut().sign_edits(edits)?;
        match decide_with(self.nodes, &signed.id, &signed.bytes, self.sheet.documents).await {
            Err(error) if can_be_halved && error.is(ProblemKind::OversizedTransaction) => Ok(None),
            decided => fate(signed.id, decided).map(Some),
        }
    }
}

fn fate(id: Hash, decided: Result<TransactionOutcome, ClientError>) -> Result<Fate, ClientError> {
    let is_conflict = |kind: &str| CONFLICTS.iter().any(|conflict| conflict.name() == kind);
    match decided {
        Ok(TransactionOutcome::Rejected(rejected)) if is_conflict(&rejected.kind) => {
            Ok(Fate::Conflict(rejected.reason))
        }
        Ok(outcome) => match result_of(outcome) {
            Ok((_, ExecutionResult::Failed { reason })) => Ok(Fate::Conflict(reason)),
            Ok(_) => Ok(Fate::Committed(id)),
            Err(reason) => Err(ClientError::NotCommitted { id, reason }),
        },
        Err(ClientError::Refused { problem, .. }) if is_conflict(problem.kind()) => Ok(Fate::Conflict(problem.detail)),
        Err(error) => Err(error),
    }
}

/// What became of the edits of one transaction.
enum Fate {
    Committed(Hash),
    Conflict(String),
}

/// The edit of a row. `None` if it needs none any more.
fn edit_of(sheet: &Sheet, row: &Row, verdict: &ComparedRow) -> Result<Option<RowEdit>, LoadError> {
    if let Some(what) = sheet.objection(verdict) {
        return Err(LoadError::Overtaken { place: row.place, what });
    }
    let is_open = matches!(verdict.status, RowStatus::New | RowStatus::Changed);
    // Whoever loads has not seen this revision, and would undo it.
    if is_open && revision(verdict) != row.surveyed {
        let what = format!("{}: somebody has made revision {}", sheet.described(verdict), revision(verdict));
        return Err(LoadError::Overtaken { place: row.place, what });
    }
    Ok(is_open.then(|| sheet.edit(row, verdict)).transpose()?)
}

pub fn bytes<'a>(edits: impl IntoIterator<Item = &'a Edit>) -> usize {
    let of_contents = |edit: &Edit| edit.before.iter().chain(&edit.content).map(|one| one.as_bytes().len()).sum();
    edits.into_iter().map(|edit| EDIT_BYTES.saturating_add(of_contents(edit))).sum()
}

/// The place of the edit that a conflict names, as in `record 3 (lot L-1): …`, and the rest of it.
fn culprit(reason: &str) -> (usize, String) {
    let named = reason.strip_prefix("record ").and_then(|rest| rest.split_once(" ("));
    let found = named.and_then(|(nth, rest)| Some((nth.parse().ok()?, rest.replacen("): ", ": ", 1))));
    found.unwrap_or_else(|| (0, reason.into()))
}
