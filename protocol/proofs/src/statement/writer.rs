//! Makes a statement, piece by piece. Its first parts fix what is in it; all that they cover never
//! changes.

use std::{collections::BTreeSet, mem, ops::Range, vec};

use super::{
    Anchor, BalanceSpan, CertifiedHead, History, MAGIC, Part, Period, RecordName,
    balance_writer::{BalanceDraft, BalanceProver, PostingWriter},
    certified_by, may_disclose, neighbours,
    period::Definition,
    source::{Source, WriteError, disclose, present},
};
use crate::{disclosure::DisclosedField, proven::ProvenEntry};
use minidlt_core::{
    codec,
    limits::MAX_FRAME_BYTES,
    types::{Hash, Height, Name, Timestamp},
};
use minidlt_rules::{
    books::BalanceOpening,
    day::Day,
    keyed::{Moment, RecordId, RecordTable, Revision},
    private::PrivateRecord,
    private_keyed::{Scope, TagTable},
    registry::EntryKey,
    tally::{Account, Excerpt, Place, Tally, purge_key},
    transaction::{Operation, id_of, open},
};
use minidlt_state::{self as state, RECORDS_ROOT, RecordPath, StateError};

enum Work {
    /// The numbers of the postings that are left, and the places of the one that is begun.
    Period(Account, Range<u64>, (Height, vec::IntoIter<Place>)),
    /// The numbers of the replaced revisions that are left, and the last revision.
    Public(RecordId, Range<u64>, Option<Box<Revision>>),
    Private(Scope, Hash, Range<u64>),
    /// The second part of a balance is not written yet.
    Opening(Box<BalanceDraft>),
    Balance(Box<PostingWriter>),
    Done,
}

pub struct Writer {
    /// What is not taken yet.
    written: Vec<u8>,
    /// The state version of the last anchor.
    version: u64,
    disclosed: Vec<String>,
    work: Work,
    /// The private records of the last batch that are left, with their ids.
    rows: vec::IntoIter<(Hash, PrivateRecord)>,
}

impl Writer {
    fn new(source: &impl Source, disclose: &[String]) -> Result<(Self, Moment), WriteError> {
        let disclosed = in_order(disclose)?;
        let mut writer = Self {
            written: MAGIC.to_vec(),
            version: 0,
            disclosed,
            work: Work::Done,
            rows: Default::default(),
        };
        let moment = writer.anchor(source)?;
        Ok((writer, moment))
    }

    /// The period begins with the tally at the earliest, and ends with the last block unless
    /// `until` is given.
    pub fn period(
        source: &impl Source,
        account: Account,
        (since, until): (Option<Timestamp>, Option<Timestamp>),
        disclose: &[String],
    ) -> Result<Self, WriteError> {
        let (mut writer, Moment { created: latest, height }) = Self::new(source, disclose)?;
        let reader = source.state();
        let Account { record_type, organisation } = account.clone();
        let (definition, value) =
            present(reader, writer.version, EntryKey::RecordType(record_type.clone()))?;
        let (member, _) =
            present(reader, writer.version, EntryKey::Organisation(organisation.clone()))?;
        let begun = codec::decode::<Definition>(&value, MAX_FRAME_BYTES)
            .ok()
            .and_then(|found| found.tally_since);
        let begun = begun.ok_or_else(|| WriteError::NoTally(record_type.clone()))?;
        let (since, until) = match (since.map_or(begun, |since| since.max(begun)), until) {
            (_, Some(until)) if since.is_some_and(|since| until <= since) => {
                return Err(WriteError::Empty);
            }
            (_, Some(until)) if until <= begun => {
                return Err(WriteError::BeforeTally(record_type, begun));
            }
            (since, until) if since >= latest || until > Some(latest) => {
                return Err(WriteError::AfterHead(latest));
            }
            (since, until) => (since, until.unwrap_or(latest)),
        };
        let tally = Tally::of(&account.frontier(reader, height)?);
        let count = tally.count;
        let path = RecordPath::of(reader, writer.version, &account.key())?;
        let before = |time| account.count_while(reader, count, |posting| posting.created < time);
        let postings = before(since)?..before(until)?;
        let [previous, next] = neighbours::around(&account, reader, &postings, count)?;
        let disclosed = writer.disclosed.clone();
        let period = Period {
            record_type,
            organisation,
            since,
            until,
            disclosed,
            definition,
            member,
            tally,
            path,
            previous,
            next,
        };
        writer.write(&Part::Period(period.into()));
        Ok(Self { work: Work::Period(account, postings, Default::default()), ..writer })
    }

    pub fn history(
        source: &impl Source,
        record: RecordName,
        disclose: &[String],
    ) -> Result<Self, WriteError> {
        let (mut writer, moment) = Self::new(source, disclose)?;
        let reader = source.state();
        let unknown = || WriteError::Unknown("such record in a block that is certified yet".into());
        let (key, work) = match record.clone() {
            RecordName::Public(id) => {
                let last = RecordTable::at(reader, moment).get(&id)?.ok_or_else(unknown)?;
                (id.state_key(), Work::Public(id, 1..last.revision, Some(last.into())))
            }
            RecordName::Private { record_type, holders, tag } => {
                let scope = Scope { record_type, holders };
                let next = TagTable::at(reader, moment)
                    .last(&scope, Some(&tag))?
                    .ok_or_else(unknown)?
                    .revision
                    + 1;
                (scope.state_key(Some(&tag), next), Work::Private(scope, tag, 1..next))
            }
        };
        let history = History {
            record,
            disclosed: writer.disclosed.clone(),
            path: RecordPath::of(reader, writer.version, &key)?,
        };
        writer.write(&Part::History(history.into()));
        Ok(Self { work, ..writer })
    }

    pub fn balance(source: &impl Source, span: BalanceSpan) -> Result<Self, WriteError> {
        Self::balance_on(source, span, None)
    }

    /// With a value date, the span has no `at`, and its `since` is the start of a day.
    pub fn balance_on(
        source: &impl Source,
        span: BalanceSpan,
        value_date: Option<Day>,
    ) -> Result<Self, WriteError> {
        span.check().map_err(WriteError::Span)?;
        let (writer, head) = Self::new(source, &[])?;
        let prover =
            BalanceProver { ledger: source.state(), version: writer.version, head, value_date };
        Ok(Self { work: Work::Opening(prover.public(span)?.into()), ..writer })
    }

    /// `opening` must lead to the root that the source's head certifies.
    pub fn private_balance(
        source: &impl Source,
        span: BalanceSpan,
        keeper: &Name,
        opening: BalanceOpening,
    ) -> Result<Self, WriteError> {
        Self::private_balance_on(source, span, None, keeper, opening)
    }

    pub fn private_balance_on(
        source: &impl Source,
        span: BalanceSpan,
        value_date: Option<Day>,
        keeper: &Name,
        opening: BalanceOpening,
    ) -> Result<Self, WriteError> {
        span.check().map_err(WriteError::Span)?;
        let (writer, head) = Self::new(source, &[])?;
        let prover =
            BalanceProver { ledger: source.state(), version: writer.version, head, value_date };
        Ok(Self {
            work: Work::Opening(prover.private(source.books(), span, keeper, opening)?.into()),
            ..writer
        })
    }

    /// Makes the lines of a private balance show these fields of their records.
    pub fn disclosing(self, names: &[String]) -> Result<Self, WriteError> {
        Ok(Self { disclosed: in_order(names)?, ..self })
    }

    /// Sums about so many movements for a balance by value date, and returns whether that is all.
    /// Otherwise the first piece does the rest at once.
    pub fn prepare(&mut self, source: &impl Source, movements: usize) -> Result<bool, WriteError> {
        match &mut self.work {
            Work::Opening(draft) => Ok(draft.advance(source.books(), movements)?),
            _ => Ok(true),
        }
    }

    /// The next piece: whole parts, until they have so many bytes. Empty after the last one.
    pub fn next(&mut self, source: &impl Source, bytes: usize) -> Result<Vec<u8>, WriteError> {
        let mut work = mem::replace(&mut self.work, Work::Done);
        while self.written.len() < bytes && !matches!(work, Work::Done) {
            let part = self.part(source, &mut work)?.unwrap_or_else(|| {
                work = Work::Done;
                Part::End
            });
            self.write(&part);
        }
        self.work = work;
        Ok(mem::take(&mut self.written))
    }

    fn part(&mut self, source: &impl Source, work: &mut Work) -> Result<Option<Part>, WriteError> {
        if let Some((id, private)) = self.rows.next() {
            let (fields, purge) = self.private(source, &id, &private)?;
            return Ok(Some(Part::Row { fields, purge }));
        }
        let reader = source.state();
        Ok(match work {
            Work::Period(account, postings, (height, places)) => match places.next() {
                Some(place) => Some(self.excerpt(source, &account.record_type, *height, place)?),
                None => {
                    let Some(number) = postings.next() else { return Ok(None) };
                    let (posting, all) = account.places(reader, number)?;
                    *height = posting.height;
                    *places = all.into_iter();
                    Some(Part::Block { height: posting.height, created: posting.created })
                }
            },
            Work::Public(id, replaced, last) => {
                let replaced = replaced
                    .next()
                    .map(|number| RecordTable::at(reader, Moment::LATEST).replaced(id, number));
                let revision = replaced.transpose()?.or_else(|| last.take().map(|last| *last));
                revision.map(|one| Part::Revision {
                    bytes: codec::encode(&one).into(),
                    fields: vec![],
                    path: None,
                })
            }
            Work::Private(scope, tag, numbers) => {
                let Some(number) = numbers.next() else { return Ok(None) };
                let entry = TagTable::at(reader, Moment::LATEST).get(scope, Some(tag), number)?;
                let entry = entry.ok_or_else(|| {
                    StateError(format!("revision {number} of a record is missing"))
                })?;
                let key = scope.state_key(Some(tag), number);
                let path =
                    Some(self.prove(source, |version| RecordPath::of(reader, version, &key))?);
                let private = PrivateRecord::new(entry.root, entry.holders_in(scope).to_vec());
                let fields = disclose(source, &entry.content().record, &private, &self.disclosed)?;
                Some(Part::Revision { bytes: codec::encode(&entry).into(), fields, path })
            }
            Work::Opening(draft) => {
                draft.advance(source.books(), usize::MAX)?;
                let proof = draft.proof(&self.disclosed);
                *work = Work::Balance(draft.postings().into());
                Some(Part::Balance(proof.into()))
            }
            Work::Balance(postings) => postings.next(source, &self.disclosed)?,
            Work::Done => None,
        })
    }

    fn excerpt(
        &mut self,
        source: &impl Source,
        record_type: &Name,
        height: Height,
        Place(position, records): Place,
    ) -> Result<Part, WriteError> {
        let found =
            source.transaction(height, position)?.and_then(|bytes| open(bytes.as_slice()).ok());
        let (signed, body) = found
            .ok_or_else(|| StateError(format!("block {height} lacks transaction {position}")))?;
        let id = id_of(&body.network, &signed.body);
        let mut fields = vec![];
        let mut purge = None;
        if let Operation::Private(private) = &body.operation {
            (fields, purge) = self.private(source, &id, private)?;
        } else {
            let rows = body.operation.private_ids(id).zip(body.operation.edits().len() as u32..);
            let rows = rows.filter(|(_, row)| records.binary_search(row).is_ok());
            self.rows = rows
                .map(|((id, private), _)| (id, private.clone()))
                .collect::<Vec<_>>()
                .into_iter();
        }
        let bytes =
            codec::encode(&Excerpt::new(id, (&body, &signed.endorsements), record_type, &records))
                .into();
        Ok(Part::Excerpt { bytes, fields, purge })
    }

    /// The disclosed fields of a private record, or the proof of its purge.
    fn private(
        &mut self,
        source: &impl Source,
        id: &Hash,
        private: &PrivateRecord,
    ) -> Result<(Vec<DisclosedField>, Option<ProvenEntry>), WriteError> {
        let reader = source.state();
        let key = purge_key(id, private);
        // A former holder can still show its revisions of a purged record.
        let fields = disclose(source, id, private, &self.disclosed)?;
        let is_purged = state::value(reader, u64::MAX, key.as_bytes())?.is_some();
        let table = TagTable::at(reader, Moment::LATEST);
        if !is_purged || (!fields.is_empty() && table.partial_purges_of(private)?.is_some()) {
            return Ok((fields, None));
        }
        // A purge after the anchor cannot be proven by it.
        let proven = self.prove(source, |version| ProvenEntry::of(reader, version, &key))?;
        Ok((vec![], Some(proven).filter(|proven| proven.value.is_some())))
    }

    /// A slow reader outlasts the version of the anchor, which is then pruned.
    fn prove<T>(
        &mut self,
        source: &impl Source,
        by: impl Fn(u64) -> Result<T, StateError>,
    ) -> Result<T, WriteError> {
        by(self.version).or_else(|_| {
            self.anchor(source)?;
            Ok(by(self.version)?)
        })
    }

    fn anchor(&mut self, source: &impl Source) -> Result<Moment, WriteError> {
        let CertifiedHead { network, voter_changes, header, version } =
            source.head()?.ok_or(WriteError::NoBlock)?;
        let moment = certified_by(&header);
        let records = ProvenEntry::of(source.state(), version, RECORDS_ROOT)?;
        self.version = version;
        self.write(&Part::Anchor(Anchor { network, voter_changes, header, records }.into()));
        Ok(moment)
    }

    fn write(&mut self, part: &Part) {
        self.written.extend(part.to_bytes());
    }
}

fn in_order(names: &[String]) -> Result<Vec<String>, WriteError> {
    let names: BTreeSet<_> = names.iter().cloned().collect();
    let names: Vec<_> = names.into_iter().collect();
    if !may_disclose(&names) {
        return Err(WriteError::Fields);
    }
    Ok(names)
}
