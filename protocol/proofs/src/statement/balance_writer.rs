//! Makes the part that says which balance a proof is about, and finds the postings that follow it.

use std::ops::Range;

use super::line_fields::LineFieldsWriter;
use super::{
    BalanceProof, BalanceSpan, DatedProof, Part, PrivateBalance, neighbours,
    source::{Source, WriteError, present},
};
use crate::{
    proven::ProvenEntry,
    value_dates::{DatedPeriod, DayEnd, DaySum, check_question},
};
use minidlt_core::{
    codec,
    decimal::Decimal,
    limits::MAX_FRAME_BYTES,
    types::{Hash, Name},
};
use minidlt_rules::{
    books::{BalanceId, BalanceOpening, BookTable, Closing, Control, OUTSTANDING, organisation_of},
    day::Day,
    decision::{DecisionEntry, balances_key},
    keyed::Moment,
    registry::EntryKey,
    tally::{Posting, PostingLog as _},
};
use minidlt_state::{RecordPath, StateError, StateReader};

pub(super) struct BalanceProver<'a> {
    pub ledger: &'a dyn StateReader,
    /// This and `head` are those of the anchor.
    pub version: u64,
    pub head: Moment,
    pub value_date: Option<Day>,
}

/// A proof that may still lack its opening balance by value date.
pub(super) struct BalanceDraft {
    proof: BalanceProof,
    postings: Range<u64>,
    dated: Option<DatedDraft>,
}

struct DatedDraft {
    proof: DatedProof,
    period: DatedPeriod,
    opening: DaySum,
}

impl BalanceProver<'_> {
    pub fn public(&self, span: BalanceSpan) -> Result<BalanceDraft, WriteError> {
        let id = span.id();
        let definition = self.definition(&id)?;
        let entry = BookTable::at(self.ledger, self.head).entry(&id)?;
        let path = RecordPath::of(self.ledger, self.version, &id.key())?;
        let mut proof = BalanceProof::new(span, definition, entry, path);
        if proof.entry.is_none() {
            self.check_asset(&id)?;
            if let Some(name) = organisation_of(&id.account) {
                proof.member =
                    Some(present(self.ledger, self.version, EntryKey::Organisation(name))?.0);
            }
        }
        self.with_postings(self.ledger, proof)
    }

    pub fn private(
        &self,
        books: &dyn StateReader,
        span: BalanceSpan,
        keeper: &Name,
        opening: BalanceOpening,
    ) -> Result<BalanceDraft, WriteError> {
        let id = span.id();
        let definition = self.definition(&id)?;
        let root = ProvenEntry::of(
            self.ledger,
            self.version,
            &balances_key(&id.book, &id.organisation(keeper)),
        )?;
        let is_root =
            |own: Hash| root.value.as_ref().is_some_and(|value| value.0 == codec::encode(&own));
        let decision = DecisionEntry::read(self.ledger, keeper, opening.leaf.decision)?;
        let decision = decision
            .filter(|_| opening.root(&id).is_some_and(is_root))
            .ok_or(WriteError::OtherRoot)?;
        let path = RecordPath::of(
            self.ledger,
            self.version,
            &DecisionEntry::key(keeper, opening.leaf.decision),
        )?;
        let mut proof =
            BalanceProof::new(span, definition, opening.leaf.entry(decision.moment()), path);
        proof.private = Some(PrivateBalance { root, opening, decision });
        self.with_postings(books, proof)
    }

    fn definition(&self, id: &BalanceId) -> Result<ProvenEntry, WriteError> {
        let (proven, value) = present(self.ledger, self.version, EntryKey::Book(id.book.clone()))?;
        let book = codec::decode(&value, MAX_FRAME_BYTES)
            .map_err(|error| StateError(format!("a book: {error}")))?;
        check_question(&book, id, self.value_date).map_err(WriteError::Span)?;
        Ok(proven)
    }

    /// A misspelt asset would prove a balance of zero. One that exists only on credit was never
    /// issued, but has limits.
    fn check_asset(&self, id: &BalanceId) -> Result<(), WriteError> {
        let named =
            Control::of_asset(&id.asset).map_or(Some(id.asset.as_str()), |(_, asset)| asset);
        let Some(asset) = named else { return Ok(()) };
        let table = BookTable::at(self.ledger, self.head);
        let total = |asset: &str| table.entry(&BalanceId::new(&id.book, OUTSTANDING, asset));
        if total(asset)?.is_some() || total(&Control::Limit.memo_asset(asset))?.is_some() {
            return Ok(());
        }
        let book = &id.book;
        Err(WriteError::Unknown(format!(
            "asset {asset:?} in book '{book}'; write it as `minidlt balance list` does"
        )))
    }

    fn with_postings(
        &self,
        books: &dyn StateReader,
        mut proof: BalanceProof,
    ) -> Result<BalanceDraft, WriteError> {
        let span = &proof.span;
        let id = span.id();
        let count = proof.entry.as_ref().map_or(0, |entry| entry.count);
        let mut dated = self.value_date.map(|day| self.dated(span, day)).transpose()?;
        let postings = match (&mut dated, &proof.entry) {
            (None, _) if !span.is_covered(self.head.created) => {
                return Err(WriteError::AfterHead(self.head.created));
            }
            (_, None) => 0..0,
            (None, Some(_)) => {
                let first =
                    id.count_while(books, count, |posting| span.is_early(posting.created))?;
                first..id.count_while(books, count, |posting| !span.is_late(posting.created))?
            }
            (Some(dated), Some(entry)) => {
                dated.opening = dated.period.begin_opening(books, &id, entry)?;
                dated.period.postings(books, &id, entry)?
            }
        };
        [proof.previous, proof.next] = neighbours::around(&id, books, &postings, count)?;
        Ok(BalanceDraft { proof, postings, dated })
    }

    fn dated(&self, span: &BalanceSpan, value_date: Day) -> Result<DatedDraft, WriteError> {
        let end = DayEnd::read(self.ledger, &span.book, value_date, self.head)?;
        let key = end.closing.map(|closing| Closing::key(&span.book, closing.through));
        let closing =
            key.map(|key| ProvenEntry::of(self.ledger, self.version, &key)).transpose()?;
        Ok(DatedDraft {
            proof: DatedProof { value_date, opening: Decimal::ZERO, closing },
            period: span.period(end).map_err(WriteError::Span)?,
            opening: DaySum::default(),
        })
    }
}

impl BalanceDraft {
    /// Reads about `budget` movements, and returns whether the proof is complete.
    pub fn advance(
        &mut self,
        books: &dyn StateReader,
        mut budget: usize,
    ) -> Result<bool, StateError> {
        let Some(dated) = &mut self.dated else { return Ok(true) };
        let opening = dated.period.advance_opening(
            books,
            &self.proof.span.id(),
            &mut dated.opening,
            &mut budget,
        )?;
        dated.proof.opening = opening.unwrap_or_default();
        Ok(opening.is_some())
    }

    pub fn proof(&self, disclosed: &[String]) -> BalanceProof {
        BalanceProof {
            dated: self.dated.as_ref().map(|dated| dated.proof.clone()),
            disclosed: disclosed.to_vec(),
            ..self.proof.clone()
        }
    }

    pub fn postings(&self) -> PostingWriter {
        PostingWriter {
            id: self.proof.span.id(),
            numbers: self.postings.clone(),
            begun: None,
            period: self.dated.as_ref().map(|dated| dated.period),
            fields: LineFieldsWriter::default(),
        }
    }
}

/// Makes the parts that follow a [`BalanceProof`].
pub(super) struct PostingWriter {
    id: BalanceId,
    numbers: Range<u64>,
    /// The posting that comes after its `fields`.
    begun: Option<Part>,
    period: Option<DatedPeriod>,
    fields: LineFieldsWriter,
}

impl PostingWriter {
    pub fn next(
        &mut self,
        source: &impl Source,
        disclosed: &[String],
    ) -> Result<Option<Part>, StateError> {
        if self.begun.is_none() {
            let Some(number) = self.numbers.next() else { return Ok(None) };
            let (Posting { height, created, .. }, movements) =
                self.id.movements(source.books(), number)?;

            if !disclosed.is_empty() {
                // By value date, a posting can also have movements of other days.
                let lines = movements.iter().filter(|movement| {
                    self.period.is_none_or(|period| period.lists(movement, created))
                });
                self.fields = LineFieldsWriter::new(lines);
            }
            self.begun = Some(Part::Movements { height, created, movements });
        }

        if let Some(fields) = self.fields.next(source, disclosed)? {
            return Ok(Some(Part::LineFields(fields.into())));
        }
        Ok(self.begun.take())
    }
}
