//! Whether a balance covers the movements that are judged together: those of a transaction, or of
//! several that a keeper nets.
//!
//! | if the account | then |
//! |---|---|
//! | pays or reserves | what is not reserved ends at zero or above, less its credit limit |
//! | is beyond its limit | it ends no lower than it began |
//! | pays itself | the same holds right after that debit |
//! | loses by forced moves | what is not reserved ends at zero or above |
//! | is frozen | no record lowers its balance or reserves more, except by forced moves |
//!
//! Limits and freezes count as they are after these movements, so the order of edits does not
//! matter.

use std::collections::BTreeMap;

use super::table::{BalanceId, Movement, OUTSTANDING};
use crate::{
    keyed::{BookRefusal, EditRefusal},
    postings::Balance,
    registry::{Book, Control},
};
use minidlt_core::{decimal::Decimal, types::RulesVersion};

/// What an authority has put on one balance.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Controls {
    pub limit: Decimal,
    pub is_frozen: bool,
}

impl Controls {
    /// A freeze of an organisation includes its sub-accounts, and a limit does not.
    pub fn read<E>(
        id: &BalanceId,
        mut balance_of: impl FnMut(&BalanceId) -> Result<Balance, E>,
    ) -> Result<Self, E> {
        if id.account == OUTSTANDING || id.control().is_some() {
            return Ok(Self::default());
        }
        let mut sum = |control: Control, account: &str| {
            let memo = BalanceId {
                book: id.book.clone(),
                account: account.into(),
                asset: control.memo_asset(&id.asset),
            };
            balance_of(&memo).map(|memo| memo.balance)
        };
        let mut is_frozen = sum(Control::Freeze, &id.account)? > Decimal::ZERO;
        if let Some((organisation, _)) = id.account.split_once('/') {
            is_frozen |= sum(Control::Freeze, organisation)? > Decimal::ZERO;
        }
        Ok(Self { limit: sum(Control::Limit, &id.account)?, is_frozen })
    }

    /// What the account can pay unless it is frozen. Negative beyond its limit.
    pub fn available(&self, balance: Balance) -> Decimal {
        balance.available().checked_add(self.limit).unwrap_or_default()
    }
}

impl Balance {
    /// Whether this change lowers a balance, or what is available of it.
    pub(crate) fn is_loss(&self) -> bool {
        self.balance < Decimal::ZERO || self.balance < self.reserved
    }
}

impl BalanceId {
    /// Whether a transaction with this movement is never netted with others, because its order
    /// among them matters.
    pub fn prevents_netting(&self, movement: &Movement) -> bool {
        self.control().is_some() || movement.is_forced() || self.pays_itself(movement)
    }

    fn pays_itself(&self, movement: &Movement) -> bool {
        movement.counterparty.as_ref() == Some(&self.account)
    }

    pub(crate) fn frozen(&self) -> EditRefusal {
        BookRefusal::Frozen { book: self.book.clone(), account: self.account.clone() }.into()
    }

    /// A [shortfall](Self::shortfall) where `available` includes a credit limit.
    pub fn over_limit(&self, available: Decimal, needed: Decimal, limit: Decimal) -> EditRefusal {
        if limit == Decimal::ZERO {
            return self.shortfall(available, needed);
        }
        let Self { book, account, asset } = self.clone();
        BookRefusal::OverLimit { book, account, asset, available, needed, limit }.into()
    }

    pub fn forced_shortfall(&self, available: Decimal, needed: Decimal) -> EditRefusal {
        let Self { book, account, asset } = self.clone();
        BookRefusal::ForcedShortfall { book, account, asset, available, needed }.into()
    }
}

/// The movements of one balance that are judged together.
pub(super) struct Cover<'a> {
    pub id: &'a BalanceId,
    /// `None` if the registry is older than the book.
    pub book: Option<&'a Book>,
    pub controls: Controls,
    pub opening: Balance,
    /// Each with the balance after it.
    pub movements: &'a [(Movement, Balance)],
}

/// The position of a movement, and why it must not be made.
pub(super) type Violation = (usize, EditRefusal);

impl Cover<'_> {
    pub fn check(&self, rules: RulesVersion) -> Result<(), Violation> {
        if rules < RulesVersion::FIFTH {
            return (0..self.movements.len())
                .try_for_each(|at| self.check_under_rules_4(at).map_err(|reason| (at, reason)));
        }
        if self.id.account != OUTSTANDING {
            self.check_freeze()?;
            self.check_forced()?;
            self.check_limit()?;
        }
        self.check_size()
    }

    /// Each movement is judged alone. The amount outstanding is the sum of all other balances, so
    /// only it can overflow.
    fn check_under_rules_4(&self, position: usize) -> Result<(), EditRefusal> {
        let before = self.before(position);
        let change = self.movements[position].0.change();
        match before.plus(change) {
            Some(after) if self.id.account != OUTSTANDING && after.balance < after.reserved => {
                Err(self.id.shortfall(before.available(), -change.available()))
            }
            Some(after) if self.id.account != OUTSTANDING || self.fits(after.balance) => Ok(()),
            _ => Err(EditRefusal::Overflow(self.id.book.clone())),
        }
    }

    fn fits(&self, amount: Decimal) -> bool {
        self.book.is_some_and(|book| book.holds(amount))
    }

    fn before(&self, position: usize) -> Balance {
        self.movements[..position].last().map_or(self.opening, |(_, after)| *after)
    }

    fn closing(&self) -> Balance {
        self.before(self.movements.len())
    }

    fn check_freeze(&self) -> Result<(), Violation> {
        if !self.controls.is_frozen {
            return Ok(());
        }
        let mut revisions = BTreeMap::new();
        for (position, (movement, _)) in
            self.movements.iter().enumerate().filter(|(_, (movement, _))| !movement.is_forced())
        {
            let revision =
                (&movement.key, &movement.record_type, &movement.owner, movement.revision);
            let (_, sum) = revisions.entry(revision).or_insert((position, Balance::default()));
            *sum = sum.plus(movement.change()).unwrap_or(*sum);
        }
        let losses = revisions.into_values().filter(|(_, sum)| sum.is_loss());
        losses
            .map(|(position, _)| position)
            .min()
            .map_or(Ok(()), |position| Err((position, self.id.frozen())))
    }

    fn check_forced(&self) -> Result<(), Violation> {
        let mut taken = Decimal::ZERO;
        let mut last = 0;
        for (position, (movement, _)) in
            self.movements.iter().enumerate().filter(|(_, (movement, _))| movement.is_forced())
        {
            taken = taken.checked_sub(movement.change().available()).unwrap_or(taken);
            last = position;
        }
        let left = self.closing().available();
        if taken <= Decimal::ZERO || left >= Decimal::ZERO {
            return Ok(());
        }
        Err((last, self.id.forced_shortfall(left.checked_add(taken).unwrap_or(left), taken)))
    }

    fn check_limit(&self) -> Result<(), Violation> {
        // Without an authority, only a restatement leaves an account overdrawn. That can then only
        // receive.
        let floor = self
            .book
            .and_then(Book::authority)
            .map_or(Decimal::ZERO, |_| (-self.controls.limit).min(self.opening.available()));
        let ends_below = self.closing().available() < floor;
        let is_uncovered = |(movement, after): &(Movement, Balance)| {
            (ends_below || self.id.pays_itself(movement))
                && movement.change().is_loss()
                && after.available() < floor
        };
        let Some(position) = self.movements.iter().position(is_uncovered) else { return Ok(()) };
        let available = self.controls.available(self.before(position));
        let needed = -self.movements[position].0.change().available();
        Err((position, self.id.over_limit(available, needed, self.controls.limit)))
    }

    /// With credit, the amount outstanding bounds no other balance.
    fn check_size(&self) -> Result<(), Violation> {
        let Balance { balance, reserved } = self.closing();
        let ends_beyond = self.book.is_some() && !self.fits(balance.abs().max(reserved));
        let overflows = |position: &usize| match self
            .before(*position)
            .plus(self.movements[*position].0.change())
        {
            Some(after) => ends_beyond && !self.fits(after.balance.abs().max(after.reserved)),
            None => true,
        };
        let first = (0..self.movements.len()).find(overflows);
        first
            .map_or(Ok(()), |position| Err((position, EditRefusal::Overflow(self.id.book.clone()))))
    }
}
