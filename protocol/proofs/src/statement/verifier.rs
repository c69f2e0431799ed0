//! Reads a statement piece by piece, in the memory of one part.

use std::mem;

use super::{
    Counts, Entry, Line, MAGIC, MAX_STATEMENT_PART_BYTES, OUT_OF_PLACE, Part, RecoveryGap,
    StatementError, Subject, Summary, balance::BalanceCheck, ensure, history::HistoryCheck,
    may_disclose, period::PeriodCheck, roots::Roots,
};
use crate::genesis::Genesis;
use minidlt_core::{
    codec::{self, CodecError},
    types::Name,
};

enum Check {
    Period(Box<PeriodCheck>),
    History(Box<HistoryCheck>),
    Balance(Box<BalanceCheck>),
}

struct Body {
    /// The statement is as of the first anchor. Later ones prove only what never changes.
    first: Roots,
    last: Roots,
    record_type: Name,
    disclosed: Vec<String>,
    counts: Counts,
    /// Whether a holder has left in the entries so far.
    has_former_holder: bool,
    check: Check,
}

enum Stage {
    Magic,
    Anchor,
    Subject(Roots),
    Body(Box<Body>),
    Ended(Box<Summary>),
    Refused(StatementError),
}

pub struct Verifier {
    genesis: Genesis,
    /// The beginning of a part.
    rest: Vec<u8>,
    stage: Stage,
}

impl Verifier {
    pub fn new(genesis: Genesis) -> Self {
        Self { genesis, rest: Vec::new(), stage: Stage::Magic }
    }

    /// Reads the next bytes, and gives `take` the entries in them. **These are proven only once
    /// [`Self::finish`] has succeeded.** Who cannot keep them until then reads the statement twice.
    pub fn read(
        &mut self,
        bytes: &[u8],
        mut take: impl FnMut(Entry),
    ) -> Result<(), StatementError> {
        self.read_lines(bytes, |line| line.entry().into_iter().for_each(&mut take))
    }

    /// Reads the next bytes, and gives `take` the entries and the movements of a balance in them.
    /// **These are proven only once [`Self::finish`] has succeeded.**
    pub fn read_lines(
        &mut self,
        bytes: &[u8],
        mut take: impl FnMut(Line),
    ) -> Result<(), StatementError> {
        let mut all = mem::take(&mut self.rest);
        all.extend_from_slice(bytes);
        let mut rest = all.as_slice();
        let read = self
            .parts(&mut rest, &mut take)
            .inspect_err(|error| self.stage = Stage::Refused(error.clone()));
        all.drain(..all.len() - rest.len());
        read.map(|()| self.rest = all)
    }

    pub fn finish(self) -> Result<Summary, StatementError> {
        match self.stage {
            Stage::Ended(summary) => Ok(*summary),
            Stage::Refused(error) => Err(error),
            Stage::Magic => Err(StatementError::Magic),
            _ => Err(StatementError::CutOff),
        }
    }

    /// Takes all whole parts from `rest`.
    fn parts(
        &mut self,
        rest: &mut &[u8],
        take: &mut impl FnMut(Line),
    ) -> Result<(), StatementError> {
        loop {
            match &self.stage {
                Stage::Refused(error) => return Err(error.clone()),
                Stage::Ended(_) => return ensure(rest.is_empty(), "it goes on after its end"),
                Stage::Magic if rest.len() < MAGIC.len() => return Ok(()),
                Stage::Magic => {
                    *rest = rest.strip_prefix(MAGIC).ok_or(StatementError::Magic)?;
                    self.stage = Stage::Anchor;
                }
                _ => {}
            }
            let Some((size, after)) = rest.split_first_chunk() else { return Ok(()) };
            let size = u32::from_be_bytes(*size) as usize;
            let limit = MAX_STATEMENT_PART_BYTES;
            if size > limit {
                return Err(CodecError::Oversized { size, limit }.into());
            }
            let Some((part, after)) = after.split_at_checked(size) else { return Ok(()) };
            *rest = after;
            let stage = mem::replace(&mut self.stage, Stage::Anchor);
            self.stage = self.next(stage, codec::decode_canonical(part, limit)?, take)?;
        }
    }

    fn next(
        &self,
        stage: Stage,
        part: Part,
        take: &mut impl FnMut(Line),
    ) -> Result<Stage, StatementError> {
        Ok(match (stage, part) {
            (Stage::Anchor, Part::Anchor(anchor)) => {
                Stage::Subject(Roots::of(*anchor, &self.genesis)?)
            }
            (Stage::Subject(roots), part) => Stage::Body(Body::new(roots, part)?.into()),
            (Stage::Body(body), Part::End) => Stage::Ended(body.end(&self.genesis)?.into()),
            (Stage::Body(mut body), part) => {
                match part {
                    Part::Anchor(anchor) => body.last = Roots::of(*anchor, &self.genesis)?,
                    part => body.add(part, take)?,
                }
                Stage::Body(body)
            }
            _ => return Err(OUT_OF_PLACE),
        })
    }
}

impl Body {
    fn new(roots: Roots, part: Part) -> Result<Self, StatementError> {
        let (record_type, disclosed, check) = match part {
            Part::Period(mut period) => {
                let record_type = period.record_type.clone();
                let disclosed = mem::take(&mut period.disclosed);
                (record_type, disclosed, Check::Period(PeriodCheck::new(*period, &roots)?.into()))
            }
            Part::Balance(proof) => (
                proof.span.book.clone(),
                proof.disclosed().to_vec(),
                Check::Balance(BalanceCheck::new(*proof, &roots)?.into()),
            ),
            Part::History(mut history) => {
                let disclosed = mem::take(&mut history.disclosed);
                let check = HistoryCheck::new(*history, roots)?;
                (check.record_type().clone(), disclosed, Check::History(check.into()))
            }
            _ => return Err(OUT_OF_PLACE),
        };
        let is_listed = may_disclose(&disclosed) && disclosed.is_sorted_by(|one, next| one < next);
        ensure(is_listed, "disclosed: too many names, or not in order")?;
        Ok(Self {
            first: roots,
            last: roots,
            record_type,
            disclosed,
            counts: Counts::default(),
            has_former_holder: false,
            check,
        })
    }

    fn add(&mut self, part: Part, take: &mut impl FnMut(Line)) -> Result<(), StatementError> {
        self.counts.transactions +=
            u64::from(matches!(part, Part::Excerpt { .. } | Part::Revision { .. }));
        let entry = match &mut self.check {
            Check::Period(check) => check.add(part, &self.disclosed, &self.last)?,
            Check::History(check) => Some(check.add(part, &self.disclosed, &self.last)?),
            Check::Balance(check) => {
                return check.add(part, &self.disclosed, |movement| take(Line::Movement(movement)));
            }
        };
        self.has_former_holder |= entry
            .iter()
            .flat_map(|entry| &entry.private)
            .any(|private| !private.leaving.is_empty());
        entry
            .iter()
            .for_each(|entry| self.counts.add(entry, self.disclosed.len(), self.has_former_holder));
        entry.map(Line::Entry).into_iter().for_each(take);
        Ok(())
    }

    fn end(self, genesis: &Genesis) -> Result<Summary, StatementError> {
        let Self {
            first: Roots { network, moment, .. },
            record_type,
            disclosed,
            counts,
            check,
            ..
        } = self;
        let subject: Subject = match check {
            Check::Period(check) => check.end()?,
            Check::History(check) => check.end()?,
            Check::Balance(check) => check.end()?,
        };
        let recoveries = RecoveryGap::all(genesis, &subject, moment.created);
        Ok(Summary {
            network,
            height: moment.height,
            created: moment.created,
            record_type,
            subject,
            disclosed,
            counts,
            recoveries,
        })
    }
}
