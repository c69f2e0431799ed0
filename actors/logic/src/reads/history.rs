//! The revisions of one record.

use minidlt_protocol::{
    advice::ViewedRecord,
    keyed::changes,
    private::PrivateRefused,
    private_keyed::{HeldRecord, HoldingsError},
};
use minidlt_wire::{
    Gap, HistoricRecord, Record, RecordHistory, RecordQuery, RevisionsQuery,
    limits::{PAGE_BYTES, PAGE_REVISIONS},
};

use super::{
    cursor::as_of,
    error::Result,
    gaps::Reading,
    index::{AsOf, View},
    parameters::{page_limit, query},
    reader::Reader,
    record::{Target, complete},
};
use crate::stores::open_stored;

/// Reading an earlier private revision counts as at least so many bytes of a page.
const REVISION_BYTES: usize = 256;

/// A request for the revisions that follow number `after`.
pub struct HistoryRequest {
    target: Target,
    after: u64,
    limit: usize,
    as_of: AsOf,
}

impl HistoryRequest {
    pub fn parse(reader: &Reader<'_>, path: (String, String), query_string: &str) -> Result<Self> {
        let asked: RevisionsQuery = query(query_string)?;
        Ok(Self {
            target: Target::parse(reader, path, asked.holders.as_deref(), asked.private)?,
            after: asked.after.unwrap_or_default(),
            limit: page_limit(asked.limit, PAGE_REVISIONS, PAGE_REVISIONS)?,
            as_of: as_of(reader.node.ledger, RecordQuery::default())?,
        })
    }

    pub fn page(&self, reader: &Reader<'_>) -> Result<Reading<RecordHistory>> {
        self.target.selection.read(reader, self.as_of.moment, |view| {
            let mut history = History { request: self, reader, view, gaps: Vec::new() };
            let page = history.page()?;
            Ok(Reading { gaps: history.gaps, ..Reading::new(page, self.as_of.height, None) })
        })
    }
}

/// Reads the revisions of a record, and notes those that are missing.
struct History<'a> {
    request: &'a HistoryRequest,
    reader: &'a Reader<'a>,
    view: &'a View<'a>,
    gaps: Vec<Gap>,
}

enum Subject {
    Current(Box<ViewedRecord>),
    /// A private record whose latest revision is missing.
    Missing(Box<HeldRecord>),
}

impl History<'_> {
    /// Skips revisions that are missing, or were not for this organisation. The revision after a
    /// skipped one shows no changes.
    fn page(&mut self) -> Result<RecordHistory> {
        let HistoryRequest { target, after, limit, .. } = self.request;
        let subject = self.subject()?;
        let last = match &subject {
            Subject::Current(current) => current.revision.revision,
            Subject::Missing(held) => held.last.revision,
        };

        let json = |found: &ViewedRecord| found.revision.content.to_json().unwrap_or_default();
        let before = self.revision(&subject, *after)?;
        let mut before =
            before.as_ref().inspect(|found| target.selection.log(self.reader, found)).map(json);

        let mut revisions = Vec::new();
        let mut bytes = 0;
        for done in *after..last {
            if revisions.len() >= *limit || bytes >= PAGE_BYTES {
                return Ok(RecordHistory { revisions, next: Some(done) });
            }

            let Some(found) = self.revision(&subject, done + 1)? else {
                before = None;
                bytes += REVISION_BYTES;
                continue;
            };

            let content = json(&found);
            let changes = before.map(|before| changes(&before, &content)).unwrap_or_default();
            before = Some(content);

            // After a restart of the network, its transaction is not on this chain.
            let id = &found.revision.transaction;
            let mut endorsers = None;
            let mut transaction_size = 0;
            if let Some((_, transaction)) = self.reader.node.ledger.transaction(id)? {
                let (signed, _) = open_stored(id, &transaction)?;
                endorsers = Some(signed.endorsements.into_iter().map(|one| one.endorser).collect());
                transaction_size = transaction.as_slice().len();
            }

            // `bytes` bounds both the work and the size of the answer. A private revision costs
            // more, because completing it reads all earlier revisions.
            let size = found.revision.content.as_bytes().len();
            bytes += transaction_size.max(size);
            bytes += found.private.as_ref().map_or(0, |_| done as usize * size.max(REVISION_BYTES));

            revisions.push(HistoricRecord { record: self.show(found)?, endorsers, changes });
        }

        Ok(RecordHistory { revisions, next: None })
    }

    fn subject(&mut self) -> Result<Subject> {
        let HistoryRequest { target, as_of, .. } = self.request;
        if let Some((_, Some(held))) = target.identify(self.reader, self.view)?
            && self.available(self.view.latest(&held))?.is_none()
        {
            return Ok(Subject::Missing(held.into()));
        }
        Ok(Subject::Current(target.find(self.reader, self.view, (as_of.height, false))?.into()))
    }

    fn revision(&mut self, subject: &Subject, revision: u64) -> Result<Option<ViewedRecord>> {
        let found = match subject {
            Subject::Current(current) => self.view.revision(current, revision),
            Subject::Missing(held) => self.view.revision_of(held, revision),
        };
        Ok(self.available(found)?.flatten())
    }

    /// Converts a revision for the answer. Its links and documents are left out if an earlier
    /// revision is missing.
    fn show(&mut self, found: ViewedRecord) -> Result<Record> {
        let target = &self.request.target;
        let other_owners = target.other_owners(self.view, &found)?;
        let found = self.available(complete(self.view, found.clone()))?.unwrap_or(found);
        Ok(Record { other_owners, ..target.selection.show(self.reader, found) })
    }

    /// Passes on the result of a read. If the read failed because this node lacks a private
    /// content, notes that content in `gaps` and returns `None`.
    fn available<T>(&mut self, read: Result<T, HoldingsError>) -> Result<Option<T>> {
        let reader = self.reader;
        if matches!(read, Err(HoldingsError::Refused(PrivateRefused::NotHere)))
            && let Some(id) = reader.index.take_missed()
        {
            let written_off = reader.node.vault.is_written_off(&id, reader.organisation())?;
            self.gaps.push(Gap::new(
                id,
                Some(self.request.target.record_type.clone()),
                written_off,
            ));
            return Ok(None);
        }
        Ok(Some(read?))
    }
}
