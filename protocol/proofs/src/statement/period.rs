//! Checks the statement of a period.
//!
//! A *tally* commits to all records of one type that concern one organisation. It has a *posting*
//! for each block with such records. A posting commits to *excerpts*: the block's transactions,
//! reduced to those records.
//!
//! Times never decrease in a tally. So a statement is complete if the posting before its first one
//! is earlier than the period, and the posting after its last one is later.

use std::{collections::BTreeSet, vec};

use serde::Deserialize;

use super::{
    Action, Entry, Neighbour, OUT_OF_PLACE, Part, Period, Privacy, Record, StatementError, Subject,
    ensure, entry::Selection, neighbours, roots::Roots,
};
use crate::{disclosure::DisclosedField, proven::ProvenEntry};
use minidlt_core::{
    codec,
    content::Content,
    frontier::Frontier,
    limits::{MAX_BULK_TRANSACTION_BYTES, MAX_ENDORSEMENTS, MAX_FRAME_BYTES},
    merkle,
    types::{Hash, Height, Name, Timestamp},
};
use minidlt_rules::{
    keyed::Edit,
    private::{PrivateEdit, PrivateRecord},
    private_keyed::Scope,
    registry::{EntryKey, KeyRules, Policy},
    tally::{Account, Excerpt, Posting, PostingDigest, Tally, purge_key},
    transaction::Operation,
};

/// An author may leave out the names of fields, which an excerpt has.
const EXCERPT_BYTES: usize = 3 * MAX_BULK_TRANSACTION_BYTES;

/// The fields of a record type that a statement needs. Decoding a whole `RecordType` would require
/// the schema engine.
#[derive(Deserialize)]
pub(super) struct Definition {
    policy: Option<Policy>,
    keyed: Option<KeyRules>,
    pub tally_since: Option<Timestamp>,
}

pub(super) struct PeriodCheck {
    organisation: Name,
    since: Timestamp,
    until: Timestamp,
    tally_since: Timestamp,
    parties: Vec<String>,
    keyed: Option<KeyRules>,
    tally: Tally,
    next: Option<Neighbour>,
    opening: Hash,
    frontier: Frontier,
    /// The posting whose excerpts are being read.
    block: Option<(Height, Timestamp, PostingDigest)>,
    /// The fields that all entries of the last batch share, and the batch's private records that
    /// still await their `Part::Row`.
    batch: Option<(Entry, vec::IntoIter<PrivateRecord>)>,
}

impl PeriodCheck {
    /// Checks the proofs of the type, the organisation and the tally, and the bounds of the period.
    pub fn new(period: Period, roots: &Roots) -> Result<Self, StatementError> {
        let Period {
            record_type,
            organisation,
            since,
            until,
            definition,
            member,
            tally,
            path,
            previous,
            next,
            ..
        } = period;

        let definition =
            roots.value(&EntryKey::RecordType(record_type.clone()).to_string(), &definition)?;
        let Definition { policy, keyed, tally_since } = codec::decode(
            definition.ok_or(StatementError::Part("there is no such type"))?,
            MAX_FRAME_BYTES,
        )?;

        let member =
            roots.value(&EntryKey::Organisation(organisation.clone()).to_string(), &member)?;
        ensure(member.is_some(), "there is no such organisation")?;

        let key = Account { record_type, organisation: organisation.clone() }.key();
        let is_proven = path.leads(&key, tally.value().as_deref(), &roots.records);
        ensure(is_proven, "its tally is not that of this type and organisation")?;

        let tally_since = tally_since.filter(|begun| *begun <= since);
        let tally_since = tally_since
            .ok_or(StatementError::Part("the type had no tally when the period began"))?;
        ensure(since < until, "the period ends before it begins")?;
        ensure(until <= roots.moment.created, "the period ends after the header that proves it")?;

        let is_left_out = previous.as_ref().is_some_and(|one| one.posting.created >= since)
            || next.as_ref().is_some_and(|one| one.posting.created < until);
        ensure(!is_left_out, "records of the period are left out")?;

        let frontier = neighbours::open(previous)?;
        let opening = frontier.root();

        let pointers = policy
            .iter()
            .chain(keyed.iter().flat_map(KeyRules::policies))
            .flat_map(Policy::pointers);
        let parties =
            pointers.into_iter().collect::<BTreeSet<_>>().into_iter().map(String::from).collect();

        Ok(Self {
            organisation,
            since,
            until,
            tally_since,
            parties,
            keyed,
            tally,
            next,
            opening,
            frontier,
            block: None,
            batch: None,
        })
    }

    /// Checks the next part of the statement. Returns the entry that it yields, if any.
    pub fn add(
        &mut self,
        part: Part,
        disclosed: &[String],
        roots: &Roots,
    ) -> Result<Option<Entry>, StatementError> {
        if let Some((shared, rest)) = &mut self.batch
            && let Some(private) = rest.next()
        {
            let Part::Row { fields, purge } = part else { return Err(StatementError::Records) };
            let mut entry = shared.clone();
            add_private(&mut entry, private, (fields, purge), disclosed, roots)?;
            return Ok(Some(entry));
        }

        match (part, &mut self.block) {
            (Part::Block { height, created }, _) => {
                ensure(
                    (self.since..self.until).contains(&created),
                    "a block is outside of the period",
                )?;
                self.end_block();
                self.block = Some((height, created, PostingDigest::default()));
                Ok(None)
            }
            (Part::Excerpt { bytes, fields, purge }, Some((height, created, digest))) => {
                digest.add(&merkle::leaf_hash(&bytes));
                let Excerpt { transaction, author, endorsers, operation } =
                    codec::decode(&bytes, EXCERPT_BYTES)?;
                let mut entry = Entry {
                    transaction,
                    height: *height,
                    created: *created,
                    author,
                    endorsers: Some(endorsers),
                    records: vec![],
                    documents: operation.documents(),
                    private: None,
                    links: vec![],
                };

                match operation {
                    Operation::Private(private) => {
                        add_private(&mut entry, *private, (fields, purge), disclosed, roots)?
                    }
                    _ if !fields.is_empty() || purge.is_some() => return Err(OUT_OF_PLACE),
                    Operation::Record { contents, .. } => {
                        entry.records = contents.into_iter().map(unkeyed).collect()
                    }
                    Operation::Revise(edits) => {
                        entry.records = self.records(edits, &entry.author.organisation)?
                    }
                    // Each row copies the endorsers before the excerpt is proven, so their number
                    // must be bounded.
                    Operation::Batch(batch)
                        if entry.endorsers.iter().all(|all| all.len() <= MAX_ENDORSEMENTS) =>
                    {
                        self.batch = Some((
                            Entry { documents: vec![], ..entry.clone() },
                            batch.private.into_iter(),
                        ));
                        if batch.edits.is_empty() {
                            return Ok(None);
                        }
                        entry.records = self.records(batch.edits, &entry.author.organisation)?;
                    }
                    _ => return Err(StatementError::Records),
                }

                // The caller may show an entry before the whole statement is verified, so its
                // contents must be well-formed.
                let contents = entry
                    .records
                    .iter()
                    .flat_map(|record| record.before.iter().chain([&record.content]));
                contents.into_iter().try_for_each(|content| content.in_place().map(drop))?;
                Ok(Some(entry))
            }
            _ => Err(OUT_OF_PLACE),
        }
    }

    fn records(&self, edits: Vec<Edit>, author: &Name) -> Result<Vec<Record>, StatementError> {
        edits
            .into_iter()
            .map(|edit| self.record(edit, author).ok_or(StatementError::Records))
            .collect()
    }

    fn record(&self, edit: Edit, author: &Name) -> Option<Record> {
        let name = Some(edit.id(self.keyed.as_ref()?, author).ok()?.name());
        let revision = edit.replaces.unwrap_or_default().checked_add(1)?;
        let action = Action::of(revision, edit.content.is_none());
        let (content, before) = match edit.content {
            Some(content) => (content, edit.before),
            None => (edit.before?, None),
        };
        Some(Record { action, name, revision: Some(revision), content, before })
    }

    fn end_block(&mut self) {
        if let Some((height, created, digest)) = self.block.take() {
            self.frontier
                .push(Posting { height, created, digest: digest.finish(), balance: None }.leaf());
        }
    }

    /// Checks that the postings read fit the tally, and returns the statement's subject.
    pub fn end(mut self) -> Result<Subject, StatementError> {
        if self.batch.as_ref().is_some_and(|(_, rest)| !rest.as_slice().is_empty()) {
            return Err(StatementError::Records);
        }

        let privacy = self.keyed.as_ref().and_then(|keyed| keyed.private.as_ref());
        let reader = privacy.is_some_and(|privacy| privacy.readers.contains(&self.organisation));

        self.end_block();
        let Self {
            organisation,
            since,
            until,
            tally_since,
            parties,
            tally,
            next,
            opening,
            frontier,
            ..
        } = self;
        let closing = frontier.root();
        neighbours::close(frontier, next, tally)?;

        Ok(Subject::Period {
            organisation,
            since,
            until,
            tally_since,
            parties,
            reader,
            opening,
            closing,
        })
    }
}

fn unkeyed(content: Content) -> Record {
    Record { action: Action::Create, name: None, revision: None, content, before: None }
}

/// Verifies the disclosed fields and any purge of a private record, and puts the record into
/// `entry`.
fn add_private(
    entry: &mut Entry,
    private: PrivateRecord,
    (fields, purge): (Vec<DisclosedField>, Option<ProvenEntry>),
    disclosed: &[String],
    roots: &Roots,
) -> Result<(), StatementError> {
    if let Some(purge) = &purge {
        let purged = roots.value(&purge_key(&entry.transaction, &private), purge)?;
        ensure(purged.is_some(), "a record is called purged, and is not")?;
    }
    let destroyed = purge.is_some() || private.has_expired(roots.moment.created);

    let Selection { content, documents, lacks } =
        Selection::of(fields, disclosed, (&entry.author, &private.root))?;

    let revision = private.keyed.map(|keyed| keyed.revision());
    let action = Action::of(
        revision.unwrap_or(1),
        matches!(private.keyed, Some(PrivateEdit::Cancel { .. })),
    );
    let name = Scope::record_of(&private).map(|record| record.to_string());

    entry.records = vec![Record { action, name, revision, content, before: None }];
    entry.documents = documents;
    let PrivateRecord { holders, readers, joining, leaving, .. } = private;
    entry.private = Some(Privacy { holders, readers, joining, leaving, destroyed, lacks });
    Ok(())
}
