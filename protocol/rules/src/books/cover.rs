//! Decides whether a balance covers its movements. This is where an overdraft is refused, in public
//! and in private books: the journal calls [`Cover::check`] for each balance that it changes.
//! Clients predict the result in their `funding.rs`, to avoid sending what would fail.
//!
//! The movements of one transaction are judged together, and so are those of several transactions
//! that a keeper nets. *Free* means the balance less what is reserved.
//!
//! | if the account | then | checked by |
//! |---|---|---|
//! | is frozen | no record lowers its balance or reserves more, except by forced moves | `check_freeze` |
//! | loses by forced moves | what is free ends at zero or above | `check_forced` |
//! | pays or reserves | what is free ends no further below zero than its credit limit | `check_overdraft` |
//! | is already beyond its limit, in a book with an authority | what is free ends no lower than it began | `check_overdraft` |
//! | pays itself | the previous two rules also hold right after that debit | `check_overdraft` |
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

/// The movements of one balance that are judged together.
pub(super) struct Cover<'a> {
    pub id: &'a BalanceId,
    /// The definition of the book, or `None` if the registry is older than the book.
    pub book: Option<&'a Book>,
    pub controls: Controls,
    /// The balance before the first of the movements.
    pub opening: Balance,
    pub movements: &'a [AppliedMovement],
}

/// A movement, with the balance that it leaves.
#[derive(Debug, Clone)]
pub(super) struct AppliedMovement {
    pub movement: Movement,
    pub after: Balance,
}

/// A movement that must not be made.
pub(super) struct Violation {
    /// The index of the movement in [`Cover::movements`].
    pub index: usize,
    pub reason: EditRefusal,
}

impl Cover<'_> {
    /// Checks that the balance allows all the movements, and returns the first violation.
    pub fn check(&self, rules: RulesVersion) -> Result<(), Violation> {
        if !rules.has_cover_with_controls() {
            return self.check_under_rules_4();
        }

        if self.id.account != OUTSTANDING {
            self.check_freeze()?;
            self.check_forced()?;
            self.check_overdraft()?;
        }
        self.check_overflow()
    }

    /// Judges each movement alone. Rules 4 have no credit limits, freezes or forced moves.
    fn check_under_rules_4(&self) -> Result<(), Violation> {
        let is_outstanding = self.id.account == OUTSTANDING;

        for (index, AppliedMovement { movement, .. }) in self.movements.iter().enumerate() {
            let before = self.balance_before(index);
            let change = movement.change();
            let Some(after) = before.plus(change) else {
                return Err(self.overflow_at(index));
            };

            if !is_outstanding && after.balance < after.reserved {
                let reason = self.id.shortfall(before.available(), -change.available());
                return Err(Violation { index, reason });
            }
            // The amount outstanding is the sum of all other balances, so only it can overflow.
            if is_outstanding && !self.book_holds(after.balance) {
                return Err(self.overflow_at(index));
            }
        }
        Ok(())
    }

    /// Refuses a revision whose unforced movements add up to a loss for a frozen account.
    fn check_freeze(&self) -> Result<(), Violation> {
        struct NetChange {
            first_index: usize,
            sum: Balance,
        }

        if !self.controls.is_frozen {
            return Ok(());
        }

        let mut by_revision = BTreeMap::new();
        for (index, AppliedMovement { movement, .. }) in self.movements.iter().enumerate() {
            if movement.forced {
                continue;
            }
            let revision =
                (&movement.key, &movement.record_type, &movement.owner, movement.revision);
            let net = by_revision
                .entry(revision)
                .or_insert(NetChange { first_index: index, sum: Balance::default() });
            net.sum = net.sum.plus(movement.change()).unwrap_or(net.sum);
        }

        let losses = by_revision.into_values().filter(|net| net.sum.is_loss());
        match losses.map(|loss| loss.first_index).min() {
            Some(index) => Err(Violation { index, reason: self.id.frozen() }),
            None => Ok(()),
        }
    }

    /// Refuses forced moves that take more than is free. They cannot use credit.
    fn check_forced(&self) -> Result<(), Violation> {
        let mut needed = Decimal::ZERO;
        let mut last_index = 0;
        for (index, AppliedMovement { movement, .. }) in self.movements.iter().enumerate() {
            if movement.forced {
                needed = needed.checked_sub(movement.change().available()).unwrap_or(needed);
                last_index = index;
            }
        }

        let remainder = self.closing_balance().available();
        if needed <= Decimal::ZERO || remainder >= Decimal::ZERO {
            return Ok(());
        }

        let available = remainder.checked_add(needed).unwrap_or(remainder);
        Err(Violation { index: last_index, reason: self.id.forced_shortfall(available, needed) })
    }

    /// Refuses the first payment or reservation that takes the account below its floor.
    fn check_overdraft(&self) -> Result<(), Violation> {
        let floor = self.floor();
        let ends_covered = self.closing_balance().available() >= floor;

        for (index, AppliedMovement { movement, after }) in self.movements.iter().enumerate() {
            // A later credit may cover a payment, but a self-transfer must not fund itself.
            if ends_covered && !self.id.is_self_transfer(movement) {
                continue;
            }

            let change = movement.change();
            if change.is_loss() && after.available() < floor {
                let available = self.controls.available(self.balance_before(index));
                let needed = -change.available();
                let reason = self.id.over_limit(available, needed, self.controls.limit);
                return Err(Violation { index, reason });
            }
        }
        Ok(())
    }

    /// Returns the lowest free amount that a payment may leave.
    fn floor(&self) -> Decimal {
        // Without an authority, only a restatement leaves an account overdrawn. The account can
        // then pay only if it ends at zero or above.
        if self.book.and_then(|it| it.authority.as_ref()).is_none() {
            return Decimal::ZERO;
        }
        (-self.controls.limit).min(self.opening.available())
    }

    /// Refuses a balance that ends with too many digits. Every account needs this check: with
    /// credit, the amount outstanding bounds no other balance.
    fn check_overflow(&self) -> Result<(), Violation> {
        let ends_too_large = self.book.is_some() && self.is_too_large(self.closing_balance());

        for (index, AppliedMovement { movement, .. }) in self.movements.iter().enumerate() {
            let Some(after) = self.balance_before(index).plus(movement.change()) else {
                return Err(self.overflow_at(index));
            };
            if ends_too_large && self.is_too_large(after) {
                return Err(self.overflow_at(index));
            }
        }
        Ok(())
    }

    fn overflow_at(&self, index: usize) -> Violation {
        Violation { index, reason: EditRefusal::Overflow(self.id.book.clone()) }
    }

    fn is_too_large(&self, Balance { balance, reserved }: Balance) -> bool {
        !self.book_holds(balance.abs().max(reserved))
    }

    fn book_holds(&self, amount: Decimal) -> bool {
        self.book.is_some_and(|book| book.holds(amount))
    }

    fn balance_before(&self, index: usize) -> Balance {
        self.movements[..index].last().map_or(self.opening, |previous| previous.after)
    }

    fn closing_balance(&self) -> Balance {
        self.balance_before(self.movements.len())
    }
}

/// The credit limit and the freeze that a book's authority has put on one balance.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Controls {
    pub limit: Decimal,
    pub is_frozen: bool,
}

impl Controls {
    /// Reads the controls on a balance. They are stored as balances of memo assets.
    ///
    /// A freeze of an organisation includes its sub-accounts, and a limit does not.
    pub fn read<E>(
        id: &BalanceId,
        mut balance_of: impl FnMut(&BalanceId) -> Result<Balance, E>,
    ) -> Result<Self, E> {
        if id.account == OUTSTANDING || id.control().is_some() {
            return Ok(Self::default());
        }

        let freezes = balance_of(&id.memo_id(Control::Freeze, &id.account))?;
        let mut is_frozen = freezes.balance > Decimal::ZERO;
        if let Some((organisation, _)) = id.account.split_once('/') {
            let freezes = balance_of(&id.memo_id(Control::Freeze, organisation))?;
            is_frozen |= freezes.balance > Decimal::ZERO;
        }

        let limit = balance_of(&id.memo_id(Control::Limit, &id.account))?.balance;
        Ok(Self { limit, is_frozen })
    }

    /// Returns what the account can pay unless it is frozen. Beyond its limit, that is negative.
    pub fn available(&self, balance: Balance) -> Decimal {
        balance.available().checked_add(self.limit).unwrap_or_default()
    }
}

impl Balance {
    /// Returns whether this change lowers a balance, or what is free of it.
    pub(crate) fn is_loss(&self) -> bool {
        self.balance < Decimal::ZERO || self.balance < self.reserved
    }
}

impl BalanceId {
    /// Returns whether a transaction with this movement is never netted with others, because its
    /// order among them matters.
    pub fn prevents_netting(&self, movement: &Movement) -> bool {
        self.control().is_some() || movement.forced || self.is_self_transfer(movement)
    }

    fn is_self_transfer(&self, movement: &Movement) -> bool {
        movement.counterparty.as_ref() == Some(&self.account)
    }

    /// Returns the id of the balance that stores a control on `account`, for this book and asset.
    fn memo_id(&self, control: Control, account: &str) -> Self {
        Self {
            book: self.book.clone(),
            account: account.into(),
            asset: control.memo_asset(&self.asset),
        }
    }

    /// Returns the refusal of a payment from a frozen account.
    pub(crate) fn frozen(&self) -> EditRefusal {
        BookRefusal::Frozen { book: self.book.clone(), account: self.account.clone() }.into()
    }

    /// Returns the refusal of an overdraft. `available` includes the credit limit. Without a limit,
    /// the refusal is a plain [shortfall](Self::shortfall).
    pub fn over_limit(&self, available: Decimal, needed: Decimal, limit: Decimal) -> EditRefusal {
        if limit == Decimal::ZERO {
            return self.shortfall(available, needed);
        }
        let Self { book, account, asset } = self.clone();
        BookRefusal::OverLimit { book, account, asset, available, needed, limit }.into()
    }

    /// Returns the refusal of a forced move that takes more than is free.
    pub fn forced_shortfall(&self, available: Decimal, needed: Decimal) -> EditRefusal {
        let Self { book, account, asset } = self.clone();
        BookRefusal::ForcedShortfall { book, account, asset, available, needed }.into()
    }
}
