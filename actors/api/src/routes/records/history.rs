//! The history of a record, and the current status of the revisions that a transaction made.

use actix_web::{HttpRequest, HttpResponse, web};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_logic::reads::{
    Reader, Reading,
    cursor::as_of,
    index::{AsOf, View},
};
use minidlt_protocol::{
    advice::ViewedRecord,
    keyed::{Edit, Moment, RecordTable, Revision, changes, keyed_type},
    private::{PrivateRecord, PrivateRefused},
    private_keyed::{HeldRecord, HoldingsError, Scope, Standing, TagTable},
    receipt::Receipt,
    transaction::{Body, open},
    types::{Height, Identity},
};
use minidlt_storage::{ledger::reader::ReadError, vault::IndexedContents};
use minidlt_wire::{
    Gap, HistoricRecord, Record, RecordHistory, RecordQuery, RevisionStatus, RevisionsQuery,
    limits::{PAGE_BYTES, PAGE_REVISIONS},
};

use super::{Target, complete};
use crate::{
    State,
    routes::whole,
    server::{
        auth::By,
        completeness,
        json::encode,
        parameters::{page_limit, query},
        problem::Problem,
        turns::in_turn,
    },
};

/// Reading an earlier private revision counts as at least so many bytes of a page.
const REVISION_BYTES: usize = 256;

pub async fn get(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<(String, String)>,
    request: HttpRequest,
) -> Result<HttpResponse, Problem> {
    let completeness = completeness::of(&request);
    let query: RevisionsQuery = query(request.query_string())?;
    let target =
        Target::new(&state, &caller.identity, path, query.holders.as_deref(), query.private)?;
    let after = query.after.unwrap_or_default();
    let limit = page_limit(query.limit, PAGE_REVISIONS, PAGE_REVISIONS)?;

    let AsOf { moment, height } = as_of(&*state.api.ledger, RecordQuery::default())?;
    let read = move |state: &State| {
        target.read(state, moment, |reader, view, contents| {
            let mut history =
                History { target: &target, state, reader, view, contents, gaps: Vec::new() };
            let subject = history.subject(height)?;
            let page = page(&mut history, &subject, after, limit)?;
            Ok(Reading { gaps: history.gaps, ..Reading::new(page, height, None) })
        })
    };

    let page = whole::answer(&state, &state.pages, &caller.identity, completeness, read).await?;
    in_turn(&state.pages, &caller.identity, move || encode(&page)).await
}

/// Reads the revisions of a record, and notes those that are missing.
struct History<'a> {
    target: &'a Target,
    state: &'a State,
    reader: &'a Reader<'a>,
    view: &'a View<'a>,
    contents: Option<&'a IndexedContents<'a>>,
    gaps: Vec<Gap>,
}

enum Subject {
    Current(Box<ViewedRecord>),
    /// A private record whose latest revision is missing.
    Missing(Box<HeldRecord>),
}

impl History<'_> {
    fn subject(&mut self, height: Height) -> Result<Subject, Problem> {
        if let Some((_, Some(held))) = self.target.identify(self.view, self.contents)?
            && self.available(self.view.latest(&held))?.is_none()
        {
            return Ok(Subject::Missing(held.into()));
        }
        let found = self.target.find(self.reader, self.view, self.contents, (height, false))?;
        Ok(Subject::Current(found.into()))
    }

    fn revision(
        &mut self,
        subject: &Subject,
        revision: u64,
    ) -> Result<Option<ViewedRecord>, Problem> {
        let found = match subject {
            Subject::Current(current) => self.view.revision(current, revision),
            Subject::Missing(held) => self.view.revision_of(held, revision),
        };
        Ok(self.available(found)?.flatten())
    }

    /// Converts a revision for the answer. Its links and documents are left out if an earlier
    /// revision is missing.
    fn show(&mut self, found: ViewedRecord) -> Result<Record, Problem> {
        let other_owners = self.target.other_owners(self.view, &found)?;
        let found = self.available(complete(self.view, found.clone()))?.unwrap_or(found);
        Ok(Record { other_owners, ..self.target.selection.show(self.reader, found) })
    }

    /// Passes on the result of a read. If the read failed because this node lacks a private
    /// content, notes that content in `gaps` and returns `None`.
    fn available<T>(&mut self, read: Result<T, HoldingsError>) -> Result<Option<T>, Problem> {
        if matches!(read, Err(HoldingsError::Refused(PrivateRefused::NotHere)))
            && let Some(id) = self.contents.and_then(IndexedContents::take_missed)
        {
            let written_off =
                self.state.api.vault.is_written_off(&id, self.reader.organisation())?;
            self.gaps.push(Gap::new(id, Some(self.target.record_type.clone()), written_off));
            return Ok(None);
        }
        Ok(Some(read?))
    }
}

/// Returns one page of the revisions that follow number `after`. It skips revisions that are
/// missing, or were not for this organisation. The revision after a skipped one shows no changes.
fn page(
    history: &mut History<'_>,
    subject: &Subject,
    after: u64,
    limit: usize,
) -> Result<RecordHistory, Problem> {
    let json = |found: &ViewedRecord| found.revision.content.to_json().unwrap_or_default();
    let before = history.revision(subject, after)?;
    let mut before = before
        .as_ref()
        .inspect(|found| history.target.selection.log(history.reader, found))
        .map(json);
    let last = match subject {
        Subject::Current(current) => current.revision.revision,
        Subject::Missing(held) => held.last.revision,
    };

    let mut revisions = Vec::new();
    let mut bytes = 0;
    for done in after..last {
        if revisions.len() >= limit || bytes >= PAGE_BYTES {
            return Ok(RecordHistory { revisions, next: Some(done) });
        }

        let Some(found) = history.revision(subject, done + 1)? else {
            before = None;
            bytes += REVISION_BYTES;
            continue;
        };

        let content = json(&found);
        let size = found.revision.content.as_bytes().len();
        let changes = before.map(|before| changes(&before, &content)).unwrap_or_default();
        let (endorsers, read) = endorsers(history.state, &found.revision)?.unzip();

        // `bytes` bounds both the work and the size of the answer. A private revision costs more,
        // because completing it reads all earlier revisions.
        bytes += read.unwrap_or_default().max(size);
        bytes += found.private.as_ref().map_or(0, |_| done as usize * size.max(REVISION_BYTES));

        revisions.push(HistoricRecord { record: history.show(found)?, endorsers, changes });
        before = Some(content);
    }

    Ok(RecordHistory { revisions, next: None })
}

/// Returns the endorsers of a revision and the size of its transaction, or `None` if the
/// transaction is not on this chain.
fn endorsers(
    state: &State,
    revision: &Revision,
) -> Result<Option<(Vec<Identity>, usize)>, ReadError> {
    let Some((_, bytes)) = state.api.ledger.transaction(&revision.transaction)? else {
        return Ok(None);
    };
    let (signed, _) = open(bytes.as_slice()).map_err(|error| ReadError(error.to_string()))?;
    Ok(Some((
        signed.endorsements.into_iter().map(|one| one.endorser).collect(),
        bytes.as_slice().len(),
    )))
}

/// The revisions that a successful transaction made: its edits, then its private records.
pub fn made_by(state: &State, body: &Body) -> Result<Vec<RevisionStatus>, ReadError> {
    let mut all = made_by_edits(state, body, body.operation.edits().iter())?;
    for private in body.operation.private_records() {
        all.extend(private_status(state, private)?);
    }
    Ok(all)
}

/// How many of the revisions that a receipt's transaction made have been replaced.
pub fn superseded(state: &State, receipt: &Receipt) -> Result<usize, ReadError> {
    if !receipt.result.is_ok() {
        return Ok(0);
    }
    let bytes =
        STANDARD.decode(&receipt.transaction).map_err(|error| ReadError(error.to_string()))?;
    let (_, body) = open(&bytes).map_err(|error| ReadError(error.to_string()))?;
    Ok(made_by(state, &body)?.iter().filter(|one| one.current > one.revision).count())
}

/// Returns the status of the revisions made by `edits`, which belong to the transaction `body`.
pub fn made_by_edits<'a>(
    state: &State,
    body: &Body,
    edits: impl Iterator<Item = &'a Edit>,
) -> Result<Vec<RevisionStatus>, ReadError> {
    let registry = state.api.members.registry();
    let reader = state.api.ledger.state();

    let status = |edit: &Edit| {
        // A type is never removed, and its key never changes.
        let rules = keyed_type(&edit.record_type, &registry).ok();
        let id = rules.and_then(|(_, rules)| edit.id(rules, &body.author.organisation).ok());
        let found = id
            .as_ref()
            .map(|id| RecordTable::at(&*reader, Moment::LATEST).standing(id))
            .transpose()?
            .flatten();
        let (id, (current, cancelled)) = id
            .zip(found)
            .ok_or_else(|| ReadError("a record that was committed is missing".into()))?;

        let name = id.name();
        let revision = edit.replaces.unwrap_or_default() + 1;
        Ok(RevisionStatus { record_type: id.record_type, name, revision, current, cancelled })
    };

    edits.map(status).collect()
}

/// Returns the status of a private revision, as far as all members see it: the record is named by
/// its tag, a keyed hash of its key. Returns `None` if the private record is not a revision.
fn private_status(
    state: &State,
    private: &PrivateRecord,
) -> Result<Option<RevisionStatus>, ReadError> {
    let Some((scope, keyed)) = Scope::of(private).zip(private.keyed) else { return Ok(None) };
    let last = TagTable::at(&state.api.ledger.state(), Moment::LATEST).last(&scope, keyed.tag())?;
    Ok(keyed.tag().zip(last).map(|(tag, last)| RevisionStatus {
        record_type: scope.record_type,
        name: tag.to_string(),
        revision: keyed.revision(),
        current: last.revision,
        cancelled: last.standing != Standing::Active,
    }))
}
