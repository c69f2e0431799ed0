//! Submits the rows of a sheet that are new or changed, and waits until they are committed.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    slice,
    time::{Duration, Instant},
};

use minidlt_client_core::{
    audience,
    batches::{CONTENT_BYTES, bytes},
    error::{Error, FAILED, REFUSED_BY_KEEPER},
    load::{self, Sending, Unsent},
    sheet::{self, Change},
    survey::Counts,
};
use minidlt_import::{Place, RecordError};
use minidlt_protocol::{
    detail::ErrorDetail,
    keyed::{Edit, Matching},
    limits::MAX_RECORDS,
    state::ExecutionResult,
    types::Hash,
};
use thiserror::Error;

use super::{
    holders::{SECRET_LIFETIME_MILLIS, commit_secret},
    sheet::{RowEdit, Sheet},
    survey::Survey,
    words::listed,
};
use crate::{
    api::transactions::TransactionOutcome,
    changes::{decide_with, result_of},
    error::ClientError,
    notices::{Progress, counted},
    session::Session,
    signer::Signer,
    transport::node::NodeClient,
};

/// Limit: most bytes of the records that one command proposes. They are in memory, to be sorted by
/// their parties.
const PROPOSED_BYTES: usize = 64 << 20;
/// Limit: time from the comparison of a file to the start of its load, as at a prompt. After it,
/// rows are compared again.
const SURVEY_LIFETIME: Duration = Duration::from_secs(60);
/// Most unsent rows that are named for one set of holders.
const NAMED_ROWS: usize = 10;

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
    pub(crate) sheet: &'a Sheet<'a>,
    pub(crate) core: load::Load<'a, NodeClient>,
    surveyed: Option<Instant>,
    /// The place of each row in the file.
    pub places: Vec<Place>,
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
        self.reserve(row.place, &row.edit).map(|()| self.rows.push(row))
    }

    /// Counts an edit towards the limit.
    pub fn reserve(&mut self, place: Place, edit: &Edit) -> Result<(), ClientError> {
        self.bytes += bytes(edit);
        let what = || {
            format!(
                "{place}: --propose takes {} MiB of records; select fewer --rows or files",
                PROPOSED_BYTES >> 20
            )
        };
        if self.bytes > PROPOSED_BYTES { Err(ClientError::Usage(what())) } else { Ok(()) }
    }
}

impl<'a> Load<'a> {
    pub fn new(
        sheet: &'a Sheet<'a>,
        Survey { plan, options, places, rows, finished, .. }: Survey,
    ) -> Self {
        let terms = sheet::Sheet { record_type: sheet.record_type.clone(), options };
        let core = load::Load::new(sheet.node, terms, move || rows.all(sheet), plan);
        Self { sheet, counts: core.counts(), core, surveyed: finished, places, ids: Vec::new() }
    }

    /// Only a comparison finds that a public row has got a private namesake, or a key a look-alike.
    fn forget_old_survey(&self) {
        if self.surveyed.is_some_and(|surveyed| surveyed.elapsed() > SURVEY_LIFETIME) {
            self.core.forget_changes();
        }
    }

    /// How many rows are still to be done.
    pub fn left(&self) -> u64 {
        self.core.left()
    }

    /// Commits the secrets that new private rows need before they can be signed.
    pub async fn agree_on_secrets(&self, session: &Session) -> Result<(), ClientError> {
        let commit = async |part: &[Change]| {
            commit_secret(
                &nodes_for(part, &session.nodes),
                Signer::new(&session.user, SECRET_LIFETIME_MILLIS),
                part,
            )
            .await
        };
        self.core.agree_on_secrets(commit).await.map_err(|error| self.sheet.node.error_of(error))
    }

    /// The breaks, and the matches that need more people, which a run has set aside to be proposed.
    pub fn take_breaks(&self) -> Vec<Change> {
        self.core.take_breaks()
    }

    /// Fails if rows were set aside because of their holders, their keeper, or a content that the
    /// node lacks.
    pub fn check_sent(&self) -> Result<(), LoadError> {
        let unsent = self.core.take_unsent();
        let deferred = self.core.deferred_by_cause();
        let rows = unsent.iter().flat_map(|group| &group.rows).chain(deferred.values().flatten());
        let Some(first) = rows.min() else { return Ok(()) };
        let describe_deferred = |(cause, rows): (&String, &Vec<usize>)| {
            let places = listed(
                rows.iter().map(|row| self.sheet.file.describe(self.places[*row])),
                NAMED_ROWS,
            )
            .join(", ");
            format!("{} not sent ({places}): {cause}", counted(rows.len(), "record"))
        };
        let describe = |Unsent { holders, rows, cause, is_refused }: &Unsent<ClientError>| {
            let places = listed(
                rows.iter().map(|row| self.sheet.file.describe(self.places[*row])),
                NAMED_ROWS,
            )
            .join(", ");
            let count = counted(rows.len(), "record");
            let what = if *is_refused { "refused" } else { "not sent" };
            format!("{count} for {} {what} ({places}): {cause}", audience::listed(holders))
        };
        let reason = unsent
            .iter()
            .map(describe)
            .chain(listed(deferred.iter().map(describe_deferred), NAMED_ROWS))
            .collect::<Vec<_>>()
            .join("; ");
        Err(LoadError::Conflict { place: self.places[*first], reason })
    }

    /// The edits, for others to sign. `None` if they are more than one transaction holds.
    pub async fn edits(&self) -> Result<Option<Vec<RowEdit>>, LoadError> {
        Ok(self.changes().await?.map(|all| self.row_edits(all)))
    }

    /// The same, for [`Signer::sign_changes`].
    pub async fn changes(&self) -> Result<Option<Vec<Change>>, LoadError> {
        self.check_sent()?;
        self.forget_old_survey();
        let mut all = Vec::new();
        for page in self.core.pages(usize::MAX) {
            all.extend(
                async { self.core.changes(page?).await }
                    .await
                    .map_err(|error| self.error_of(error))?,
            );
            if all.len() > MAX_RECORDS
                || all.iter().map(|change| bytes(&change.edit)).sum::<usize>() > CONTENT_BYTES
            {
                return Ok(None);
            }
        }
        Ok(Some(all))
    }

    /// Takes out the rows that people must sign, or `all` rows, so that they can be proposed.
    pub async fn take_waiting(
        &mut self,
        all: bool,
        progress: &mut dyn Progress,
    ) -> Result<Vec<RowEdit>, LoadError> {
        self.take_changes(all, progress).await.map(|changes| self.row_edits(changes))
    }

    /// The same, for [`crate::proposals::Batch::propose_changes`].
    pub async fn take_changes(
        &mut self,
        all: bool,
        progress: &mut dyn Progress,
    ) -> Result<Vec<Change>, LoadError> {
        self.forget_old_survey();
        let total = self.left();
        let mut done = 0;
        let mut taken = Vec::new();
        let mut limit = WaitingRows::default();
        for page in self.core.pages(usize::MAX) {
            let page = page.map_err(|error| self.error_of(error))?;
            done += page.len() as u64;
            for change in
                self.core.take_waiting(page, all).await.map_err(|error| self.error_of(error))?
            {
                limit.reserve(self.places[change.row], &change.edit)?;
                taken.push(change);
            }
            progress.update(done, total, "compared");
        }
        self.counts = self.core.counts();
        Ok(taken)
    }

    /// Submits the rows, at most `most` in a transaction. `progress` gets a note of each amendment
    /// that took effect. With `in_order`, a transaction is sent only after those before it.
    pub async fn run(
        &mut self,
        nodes: &[NodeClient],
        signer: Signer,
        (most, in_order): (usize, bool),
        progress: &mut dyn Progress,
    ) -> Result<(), LoadError> {
        self.send(nodes, signer, Sending { most, in_order, before_proposals: false }, progress)
            .await
    }

    /// The same, with all options of the core.
    pub async fn send(
        &mut self,
        nodes: &[NodeClient],
        signer: Signer,
        sending: Sending,
        progress: &mut dyn Progress,
    ) -> Result<(), LoadError> {
        self.send_possible(nodes, signer, sending, progress).await?;
        if sending.before_proposals { Ok(()) } else { self.check_sent() }
    }

    /// The same, but rows that were set aside are no error. Propose the breaks, then call
    /// [`Self::check_sent`].
    pub async fn send_possible(
        &mut self,
        nodes: &[NodeClient],
        signer: Signer,
        sending: Sending,
        progress: &mut dyn Progress,
    ) -> Result<(), LoadError> {
        self.forget_old_survey();
        let Self { sheet, core, places, counts, ids, .. } = self;
        let total = core.left();
        let before = core.counts().total();
        let mut by_row = BTreeMap::new();
        let signer = RefCell::new(signer);
        let conflict = RefCell::new(None);
        let commit = async |part: &[Change]| {
            let signed = signer.borrow_mut().sign_changes(part)?;
            let original =
                sheet.file.original(part[0].row).filter(|_| !part[0].edit.documents.is_empty());
            let files = original.map_or(sheet.files(), slice::from_ref);
            let decided =
                decide_with(&nodes_for(part, nodes), &signed.id, &signed.bytes, files).await;
            let Some((error, detail)) = failure(signed.id, decided) else { return Ok(signed.id) };
            if error.is_conflict() {
                let place =
                    places[detail.index.and_then(|at| part.get(at)).unwrap_or(&part[0]).row];
                let reason = detail
                    .record
                    .into_iter()
                    .chain([detail.message])
                    .collect::<Vec<_>>()
                    .join(": ");
                conflict.replace(Some(LoadError::Conflict { place, reason }));
            }
            Err(error)
        };
        let report = |part: &[Change], id| {
            let amends = |change: &&Change| {
                change.edit.replaces.is_some() && change.matching != Some(Matching::Match)
            };
            for Change { row, name, fields, .. } in part.iter().filter(amends) {
                progress.note(&format!(
                    "{}: amends {}",
                    sheet.file.describe(places[*row]),
                    sheet.described(name, fields)
                ));
            }
            *counts = core.counts();
            ids.push(id);
            by_row.insert(part[0].row, id);
            progress.update(counts.total() - before, total, "loaded");
        };
        core.agree_on_secrets(&commit).await.map_err(|error| sheet.node.error_of(error))?;
        let ended = core.run(sending, commit, report).await;
        *counts = core.counts();
        // In the order of the file, whichever was committed first.
        ids.splice(ids.len() - by_row.len().., by_row.into_values());
        ended.map_err(|error| {
            conflict.take().filter(|_| error.is_conflict()).unwrap_or_else(|| self.error_of(error))
        })
    }

    fn row_edits(&self, changes: Vec<Change>) -> Vec<RowEdit> {
        let places = changes.into_iter().map(|change| (self.places[change.row], change));
        places
            .map(|(place, Change { edit, needs, waits_for, private, .. })| RowEdit {
                place,
                edit,
                needs,
                waits_for,
                private,
            })
            .collect()
    }

    fn error_of(&self, error: Error<ClientError>) -> LoadError {
        let Error::Row(error) = error else { return self.sheet.node.error_of(error).into() };
        LoadError::Overtaken {
            place: self.places[error.row],
            what: self.sheet.explained(&error, &self.places),
        }
    }
}

/// Private changes go only to nodes of the user's organisation.
pub(super) fn nodes_for(part: &[Change], nodes: &[NodeClient]) -> Vec<NodeClient> {
    let may_see = |node: &&NodeClient| {
        let user = node.asker.as_ref().filter(|_| part.iter().any(Change::is_private));
        user.is_none_or(|user| node.accept_only(slice::from_ref(&user.organisation)) != Some(false))
    };
    nodes.iter().filter(may_see).cloned().collect()
}

/// Why a transaction took no effect, and which of its edits caused that. Nodes of release 0.3 give
/// only a text.
pub(super) fn failure(
    id: Hash,
    decided: Result<TransactionOutcome, ClientError>,
) -> Option<(Error<ClientError>, ErrorDetail)> {
    let (kind, details) = match &decided {
        Ok(TransactionOutcome::Rejected(rejected)) => {
            (rejected.kind.clone(), rejected.errors.clone())
        }
        Ok(TransactionOutcome::Committed(committed)) => (FAILED.into(), committed.errors.clone()),
        Err(ClientError::Refused { problem, .. }) => {
            (problem.kind().into(), problem.errors.clone())
        }
        _ => Default::default(),
    };
    let cause = match decided.map(result_of) {
        Ok(Ok((_, ExecutionResult::Failed { reason })) | Err(reason)) => {
            ClientError::NotCommitted { id, reason }
        }
        Ok(Ok(_)) => return None,
        Err(error) => error,
    };
    let detail = details.into_iter().next().unwrap_or_else(|| ErrorDetail::new(&kind, &cause));
    let kind = if detail.code == REFUSED_BY_KEEPER { REFUSED_BY_KEEPER.into() } else { kind };
    Some((Error::Host { kind, cause }, detail))
}
