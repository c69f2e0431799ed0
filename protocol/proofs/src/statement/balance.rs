//! Checks the proof of a balance. Each posting has the balance after it, so a balance alone is an
//! empty period.

use super::line_fields::LineFieldsCheck;
use super::{
    AccountMovement, BalanceProof, BalanceSpan, BalanceSummary, Neighbour, OUT_OF_PLACE, Part,
    PrivateBalance, StatementError, Subject, dated::DatedCheck, ensure, neighbours, roots::Roots,
};
use crate::value_dates::check_question;
use minidlt_core::{
    codec,
    frontier::Frontier,
    limits::MAX_FRAME_BYTES,
    types::{Height, Timestamp},
};
use minidlt_rules::{
    books::{BalanceEntry, MAX_POSTING_MOVEMENTS, organisation_of},
    decision::{DecisionEntry, balances_key},
    keyed::digest,
    registry::{Book, EntryKey},
    tally::{Posting, Tally},
};

pub(super) struct BalanceCheck {
    /// Up to the last posting that was read. Until the end, its balances are by commit.
    summary: BalanceSummary,
    frontier: Frontier,
    next: Option<Neighbour>,
    tally: Tally,
    dated: Option<DatedCheck>,
    fields: LineFieldsCheck,
}

impl BalanceCheck {
    pub fn new(proof: BalanceProof, roots: &Roots) -> Result<Self, StatementError> {
        let dated = proof.dated.as_ref().cloned();
        let may_show_fields = proof.private.is_some() || proof.disclosed().is_empty();
        ensure(may_show_fields, "a public book has no fields to disclose")?;

        let BalanceProof { span, definition, member, entry, path, previous, next, private, .. } =
            proof;
        span.check().map_err(StatementError::Part)?;
        ensure(
            dated.is_some() || span.is_covered(roots.moment.created),
            "its time is after the header that proves it",
        )?;
        let BalanceSpan { book, account, .. } = &span;
        let definition = roots.value(&EntryKey::Book(book.clone()).to_string(), &definition)?;
        let definition: Book = codec::decode(
            definition.ok_or(StatementError::Part("there is no such book"))?,
            MAX_FRAME_BYTES,
        )?;
        let value_date = dated.as_ref().map(|dated| dated.value_date);
        check_question(&definition, &span.id(), value_date).map_err(StatementError::Part)?;
        let is_known = match (organisation_of(account).filter(|_| entry.is_none()), member) {
            (Some(name), Some(member)) => {
                roots.value(&EntryKey::Organisation(name).to_string(), &member)?.is_some()
            }
            (name, member) => name.is_none() && member.is_none(),
        };
        ensure(is_known, "there is no such organisation")?;
        let is_proven = match (&definition.keeper, private) {
            (None, None) => path.leads(
                &span.id().key(),
                entry.as_ref().map(codec::encode).as_deref(),
                &roots.records,
            ),
            (Some(keeper), Some(PrivateBalance { root, opening, decision })) => {
                let id = span.id();
                let key = DecisionEntry::key(keeper, opening.leaf.decision);
                let root = roots.value(&balances_key(book, &id.organisation(keeper)), &root)?;
                opening.root(&id).is_some_and(|own| root == Some(&codec::encode(&own)))
                    && path.leads(&key, Some(&codec::encode(&decision)), &roots.records)
                    && opening.leaf.entry(decision.moment()).is_some_and(|own| Some(own) == entry)
            }
            _ => false,
        };
        let all = entry
            .as_ref()
            .map_or(Some(Frontier::default()), BalanceEntry::frontier)
            .filter(|_| is_proven);
        let tally = Tally::of(
            &all.ok_or(StatementError::Part("its balance is not that of this account and asset"))?,
        );

        let before = previous.as_ref().map(|neighbour| neighbour.posting);
        let opening = before.and_then(|posting| posting.balance).unwrap_or_default();
        let dated = dated
            .map(|dated| DatedCheck::new(&dated, &span, &definition, opening.balance, roots))
            .transpose()?;
        let end = dated.as_ref().map(|dated| dated.period.end);
        let summary = BalanceSummary::new(span, definition, end, opening, entry.as_ref());
        let check = Self {
            summary,
            frontier: Frontier::default(),
            next,
            tally,
            dated,
            fields: LineFieldsCheck::default(),
        };
        let is_whole = before.is_none_or(|posting| check.is_early(posting.created))
            && check
                .next
                .iter()
                .all(|next| check.is_late(next.posting.height, next.posting.created));
        ensure(is_whole, "its postings are those of another time")?;
        Ok(Self { frontier: neighbours::open(previous)?, ..check })
    }

    fn is_early(&self, created: Timestamp) -> bool {
        self.dated
            .as_ref()
            .map_or(self.summary.span.is_early(created), |dated| dated.period.is_early(created))
    }

    fn is_late(&self, height: Height, created: Timestamp) -> bool {
        self.dated
            .as_ref()
            .map_or(self.summary.span.is_late(created), |dated| dated.period.end.is_late(height))
    }

    pub fn add(
        &mut self,
        part: Part,
        disclosed: &[String],
        mut take: impl FnMut(AccountMovement),
    ) -> Result<(), StatementError> {
        if let Part::LineFields(fields) = part {
            return self.fields.add(*fields, disclosed);
        }

        let Part::Movements { height, created, movements } = part else { return Err(OUT_OF_PLACE) };
        ensure(
            !self.is_early(created) && !self.is_late(height, created),
            "a block is outside of the period",
        )?;
        ensure(movements.len() <= MAX_POSTING_MOVEMENTS, "a posting has too many movements")?;
        let BalanceSummary { closing, movements: count, .. } = &mut self.summary;
        let digest = digest(&codec::encode(&movements));
        for movement in movements {
            *closing = closing.plus(movement.change()).ok_or(StatementError::Records)?;
            let listed = match &mut self.dated {
                Some(dated) => dated.add(&movement, created)?,
                None => Some(*closing),
            };
            if let Some(after) = listed {
                *count += 1;
                take(AccountMovement {
                    fields: self.fields.fields_of(&movement),
                    movement,
                    height,
                    created,
                    after,
                });
            }
        }

        self.fields.finish()?;
        self.frontier.push(Posting { height, created, digest, balance: Some(*closing) }.leaf());
        Ok(())
    }

    pub fn end(mut self) -> Result<Subject, StatementError> {
        self.fields.finish()?;
        neighbours::close(self.frontier, self.next, self.tally)?;
        if let Some(dated) = self.dated {
            [self.summary.opening, self.summary.closing] = dated.end()?;
        }
        Ok(Subject::Balance(self.summary.into()))
    }
}
