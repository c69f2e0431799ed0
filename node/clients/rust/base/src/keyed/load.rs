//! Runs the stages of the client core's load on a file: signs, talks to nodes, and names rows by
//! their places in the file. [`minidlt_client_core::load::delivery`] has the order of the stages.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use minidlt_client_core::{
    audience,
    batches::{CONTENT_BYTES, bytes},
    error::Error,
    load::{self, RowsToPropose, Sending, Unsent},
    sheet::{self, Change},
    survey::Counts,
};
use minidlt_import::{Place, RecordError};
use minidlt_protocol::{
    keyed::{Edit, Matching},
    limits::MAX_RECORDS,
    types::Hash,
};
use thiserror::Error;

use super::{
    commit::{Committer, Conflict, nodes_for},
    holders::{SECRET_LIFETIME_MILLIS, commit_secret},
    sheet::Sheet,
    survey::Survey,
    words::listed,
};
use crate::{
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
    surveyed_at: Option<Instant>,
    /// The place of each row in the file.
    pub places: Vec<Place>,
    /// The rows that are done, or needed nothing.
    pub counts: Counts,
    /// The transactions that took effect.
    pub ids: Vec<Hash>,
}

/// Counts the memory of the rows that are to be proposed.
#[derive(Default)]
pub struct ProposalLimit {
    bytes: usize,
}

impl ProposalLimit {
    /// Counts an edit towards the limit of memory.
    pub fn reserve(&mut self, place: Place, edit: &Edit) -> Result<(), ClientError> {
        self.bytes += bytes(edit);
        if self.bytes > PROPOSED_BYTES {
            return Err(ClientError::Usage(format!(
                "{place}: --propose takes {} MiB of records; select fewer --rows or files",
                PROPOSED_BYTES >> 20
            )));
        }
        Ok(())
    }
}

impl<'a> Load<'a> {
    pub fn new(sheet: &'a Sheet<'a>, survey: Survey) -> Self {
        let Survey { plan, options, places, rows, finished, .. } = survey;
        let core_sheet = sheet::Sheet { record_type: sheet.record_type.clone(), options };
        let core = load::Load::new(sheet.node, core_sheet, move || rows.all(sheet), plan);

        Self { sheet, counts: core.counts(), core, surveyed_at: finished, places, ids: Vec::new() }
    }

    /// Returns how many rows are still to be done.
    pub fn left(&self) -> u64 {
        self.core.left()
    }

    /// Commits the secrets that new private rows need before they can be signed.
    pub async fn agree_on_secrets(&self, session: &Session) -> Result<(), ClientError> {
        let commit = async |part: &[Change]| {
            let nodes = nodes_for(part, &session.nodes);
            let signer = Signer::new(&session.user, SECRET_LIFETIME_MILLIS);
            commit_secret(&nodes, signer, part).await
        };
        self.core.agree_on_secrets(commit).await.map_err(|error| self.sheet.node.error_of(error))
    }

    /// Returns the changes of the open rows, for [`Signer::sign_changes`], or `None` if one
    /// transaction cannot hold them.
    pub async fn changes(&self) -> Result<Option<Vec<Change>>, LoadError> {
        self.check_sent()?;
        self.forget_old_survey();

        let mut changes = Vec::new();
        for page in self.core.pages(usize::MAX) {
            let page = page.map_err(|error| self.error_of(error))?;
            changes.extend(self.core.changes(page).await.map_err(|error| self.error_of(error))?);

            let size: usize = changes.iter().map(|change| bytes(&change.edit)).sum();
            if changes.len() > MAX_RECORDS || size > CONTENT_BYTES {
                return Ok(None);
            }
        }
        Ok(Some(changes))
    }

    /// Takes out the rows that people must sign, or `all` rows, for
    /// [`crate::proposals::Batch::propose`].
    pub async fn take_changes(
        &mut self,
        all: bool,
        progress: &mut dyn Progress,
    ) -> Result<Vec<Change>, LoadError> {
        self.forget_old_survey();
        let rows = if all { RowsToPropose::All } else { RowsToPropose::Waiting };
        let total = self.left();

        let mut done = 0;
        let mut changes = Vec::new();
        let mut limit = ProposalLimit::default();
        for page in self.core.pages(usize::MAX) {
            let page = page.map_err(|error| self.error_of(error))?;
            done += page.len() as u64;

            let waiting = self.core.take_waiting(page, rows).await;
            for change in waiting.map_err(|error| self.error_of(error))? {
                limit.reserve(self.places[change.row], &change.edit)?;
                changes.push(change);
            }
            progress.update(done, total, "compared");
        }

        self.counts = self.core.counts();
        Ok(changes)
    }

    /// Submits the rows. `progress` gets a note of each amendment that took effect.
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

    /// Submits the rows like [`Self::send`], but succeeds even if some were set aside. Propose the
    /// breaks afterwards, then call [`Self::check_sent`].
    pub async fn send_possible(
        &mut self,
        nodes: &[NodeClient],
        signer: Signer,
        sending: Sending,
        progress: &mut dyn Progress,
    ) -> Result<(), LoadError> {
        self.forget_old_survey();
        let total = self.left();
        let done_before = self.core.counts().total();
        let ids_before = self.ids.len();

        let committer = Committer::new(self.sheet, nodes, signer);
        let commit = async |part: &[Change]| committer.commit(part).await;
        self.core
            .agree_on_secrets(&commit)
            .await
            .map_err(|error| self.sheet.node.error_of(error))?;

        // The fields follow each commit, because a signal may make the caller drop this future.
        let mut ids_by_row = BTreeMap::new();
        let report = |part: &[Change], id| {
            note_amendments(self.sheet, &self.places, part, progress);
            self.counts = self.core.counts();
            self.ids.push(id);
            ids_by_row.insert(part[0].row, id);
            progress.update(self.counts.total() - done_before, total, "loaded");
        };
        let outcome = self.core.run(sending, commit, report).await;
        self.counts = self.core.counts();

        // The ids end up in the order of the file, whichever was committed first.
        self.ids.truncate(ids_before);
        self.ids.extend(ids_by_row.into_values());

        let Err(error) = outcome else { return Ok(()) };
        if error.is_conflict()
            && let Some(Conflict { row, reason }) = committer.take_last_conflict()
        {
            return Err(LoadError::Conflict { place: self.places[row], reason });
        }
        Err(self.error_of(error))
    }

    /// Takes the breaks, and the matches that need more people, which a run has left to be
    /// proposed.
    pub fn take_breaks(&self) -> Vec<Change> {
        self.core.take_breaks()
    }

    /// Fails if rows were set aside because of their holders, their keeper, or a content that the
    /// node lacks.
    pub fn check_sent(&self) -> Result<(), LoadError> {
        let unsent = self.core.take_unsent();
        let deferred = self.core.deferred_by_cause();
        let rows = unsent.iter().flat_map(|group| &group.rows).chain(deferred.values().flatten());
        let Some(&first_row) = rows.min() else { return Ok(()) };

        let mut reasons: Vec<_> = unsent.iter().map(|group| self.describe_unsent(group)).collect();
        let deferrals = deferred.iter().map(|(cause, rows)| self.describe_deferred(rows, cause));
        reasons.extend(listed(deferrals, NAMED_ROWS));

        Err(LoadError::Conflict { place: self.places[first_row], reason: reasons.join("; ") })
    }

    fn describe_unsent(&self, unsent: &Unsent<ClientError>) -> String {
        let count = counted(unsent.rows.len(), "record");
        let holders = audience::listed(&unsent.holders);
        let what = if unsent.is_refused { "refused" } else { "not sent" };
        let places = self.describe_places(unsent.rows.iter().copied());
        format!("{count} for {holders} {what} ({places}): {}", unsent.cause)
    }

    fn describe_deferred(&self, rows: &[usize], cause: &str) -> String {
        let places = self.describe_places(rows.iter().copied());
        format!("{} not sent ({places}): {cause}", counted(rows.len(), "record"))
    }

    fn describe_places(&self, rows: impl ExactSizeIterator<Item = usize>) -> String {
        let places = rows.map(|row| self.sheet.file.describe(self.places[row]));
        listed(places, NAMED_ROWS).join(", ")
    }

    /// Drops the changes of an old survey. Only a new comparison finds that a public row has got a
    /// private namesake, or a key a look-alike.
    fn forget_old_survey(&self) {
        if self.surveyed_at.is_some_and(|time| time.elapsed() > SURVEY_LIFETIME) {
            self.core.forget_changes();
        }
    }

    fn error_of(&self, error: Error<ClientError>) -> LoadError {
        match error {
            Error::Row(error) => LoadError::Overtaken {
                place: self.places[error.row],
                what: self.sheet.explained(&error, &self.places),
            },
            error => self.sheet.node.error_of(error).into(),
        }
    }
}

/// Reports each amendment of a committed transaction. A match does not count as one.
fn note_amendments(sheet: &Sheet<'_>, places: &[Place], part: &[Change], progress: &dyn Progress) {
    for change in part {
        if change.edit.replaces.is_some() && change.matching != Some(Matching::Match) {
            let place = sheet.file.describe(places[change.row]);
            let record = sheet.described(&change.name, &change.fields);
            progress.note(&format!("{place}: amends {record}"));
        }
    }
}
