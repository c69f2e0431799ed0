//! Checks the proof of a balance. Each posting has the balance after it, so a balance alone is an empty period.

use super::{
    AccountMovement, BalanceProof, BalanceSpan, BalanceSummary, Neighbour, OUT_OF_PLACE, Part, PrivateBalance,
    StatementError, Subject, ensure, neighbours, roots::Roots,
};
use minidlt_core::{codec, frontier::Frontier, limits::MAX_FRAME_BYTES};
use minidlt_rules::{
    books::{BalanceEntry, MAX_POSTING_MOVEMENTS, organisation_of},
    decision::{DecisionEntry, balances_key},
    keyed::digest,
    registry::{Book, EntryKey},
    tally::{Posting, Tally},
};

pub(super) struct BalanceCheck {
    /// Up to the last posting that was read.
    summary: BalanceSummary,
    frontier: Frontier,
    next: Option<Neighbour>,
    tally: Tally,
}

impl BalanceCheck {
    pub fn new(proof: BalanceProof, roots: &Roots) -> Result<Self, StatementError> {
        let BalanceProof { span, definition, member, entry, path, previous, next, private } = proof;
        span.check().map_err(StatementError::Part)?;
        ensure(span.is_covered(roots.moment.created), "its time is after the header that proves it")?;
        let BalanceSpan { book, account, .. } = &span;
        let definition = roots.value(&EntryKey::Book(book.clone()).to_string(), &definition)?;
        let Book { decimals, keeper, .. } =
            codec::decode(definition.ok_or(StatementError::Part("there is no such book"))?, MAX_FRAME_BYTES)?;
        let is_known = match (organisation_of(account).filter(|_| entry.is_none()), member) {
            (Some(name), Some(member)) => roots.value(&EntryKey::Organisation(name).to_string(), &member)?.is_some(),
            (name, member) => name.is_none() && member.is_none(),
        };
        ensure(is_known, "there is no such organisation")?;
        let is_proven = match (&keeper, private) {
            (None, None) => path.leads(&span.id().key(), entry.as_ref().map(codec::encode).as_deref(), &roots.records),
            (Some(keeper), Some(PrivateBalance { root, opening, decision })) => {
                let (id, key) = (span.id(), DecisionEntry::key(keeper, opening.leaf.decision));
                let root = roots.value(&balances_key(book, &id.organisation(keeper)), &root)?;
                opening.root(&id).is_some_and(|own| root == Some(&codec::encode(&own)))
                    && path.leads(&key, Some(&codec::encode(&decision)), &roots.records)
                    && opening.leaf.entry(decision.moment()).is_some_and(|own| Some(own) == entry)
            }
            _ => false,
        };
        let all = entry.as_ref().map_or(Some(Frontier::default()), BalanceEntry::frontier).filter(|_| is_proven);
        let tally = Tally::of(&all.ok_or(StatementError::Part("its balance is not that of this account and asset"))?);
        let is_whole = previous.iter().all(|one| span.is_early(one.posting.created))
            && next.iter().all(|one| span.is_late(one.posting.created));
        ensure(is_whole, "its postings are those of another time")?;
        let opening = previous.as_ref().and_then(|one| one.posting.balance).unwrap_or_default();
        let used = entry.is_some();
        let summary = BalanceSummary { span, decimals, keeper, opening, closing: opening, movements: 0, used };
        Ok(Self { summary, frontier: neighbours::open(previous)?, next, tally })
    }

    pub fn add(&mut self, part: Part, mut take: impl FnMut(AccountMovement)) -> Result<(), StatementError> {
        let Part::Movements { height, created, movements } = part else { return Err(OUT_OF_PLACE) };
        let BalanceSummary { span, closing, movements: count, .. } = &mut self.summary;
        ensure(!span.is_early(created) && !span.is_late(created), "a block is outside of the period")?;
        ensure(movements.len() <= MAX_POSTING_MOVEMENTS, "a posting has too many movements")?;
        let digest = digest(&codec::encode(&movements));
        for movement in movements {
            *closing = closing.plus(movement.change()).ok_or(StatementError::Records)?;
            *count += 1;
            take(AccountMovement { movement, height, created, after: *closing });
        }
        self.frontier.push(Posting { height, created, digest, balance: Some(*closing) }.leaf());
        Ok(())
    }

    pub fn end(self) -> Result<Subject, StatementError> {
        neighbours::close(self.frontier, self.next, self.tally)?;
        Ok(Subject::Balance(self.summary.into()))
    }
}
