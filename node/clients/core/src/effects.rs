//! Lists what an edit does to balances, now and in later steps. The sums that a signer is shown
//! come from this list, and the [guard](crate::consent) judges the same list.

use minidlt_core::{decimal::Decimal, types::Name};
use minidlt_rules::{
    books::Transfer,
    keyed::{Edit, EditRefusal},
    registry::{Control, Phase},
};

use crate::{catalog::EditMoves, currency, states::later_states};

/// Sums are listed in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum EffectKind {
    Freeze,
    Unfreeze,
    RaiseLimit,
    LowerLimit,
    ForcedPay,
    ForcedRefund,
    ForcedRelease,
    ForcedReserve,
    Issue,
    Pay,
    Receive,
    Release,
    Reserve,
}

/// What happens to one account.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Entry {
    /// The state in which it happens, unless that is now.
    pub upon: Option<String>,
    pub kind: EffectKind,
    pub book: Name,
    pub account: String,
    /// Never a memo asset. Empty for a freeze.
    pub asset: String,
}

pub(crate) struct Effect {
    pub entry: Entry,
    /// Above zero.
    pub amount: Decimal,
    /// The other account of the move, if it has one.
    pub counterparty: Option<String>,
    /// Whether it takes back what was posted.
    pub is_reversal: bool,
}

impl EffectKind {
    pub fn name(self) -> &'static str {
        match self {
            Self::Freeze => "freeze",
            Self::Unfreeze => "unfreeze",
            Self::RaiseLimit => "raise-limit",
            Self::LowerLimit => "lower-limit",
            Self::ForcedPay => "forced-pay",
            Self::ForcedRefund => "forced-refund",
            Self::ForcedRelease => "forced-release",
            Self::ForcedReserve => "forced-reserve",
            Self::Issue => "issue",
            Self::Pay => "pay",
            Self::Receive => "receive",
            Self::Release => "release",
            Self::Reserve => "reserve",
        }
    }
}

/// Returns the effects of an edit on the accounts of the organisations that `is_wanted` accepts. All
/// issues and acts of an authority are included, because any signer may be needed for those.
pub(crate) fn effects(
    edit: &Edit,
    moves: &EditMoves<'_>,
    is_wanted: &dyn Fn(&str) -> bool,
) -> Result<Vec<Effect>, EditRefusal> {
    let mut effects = Vec::new();

    // Whoever settles the records of others usually has no part in their moves.
    let mut transfers = moves.before.transfers.iter().chain(&moves.after.transfers);
    if !transfers.any(|transfer| may_have_effect(transfer, is_wanted)) {
        return Ok(effects);
    }

    for transfer in &moves.after.since(&moves.before)? {
        effects.extend(of_transfer(transfer, None, is_wanted));
    }

    let Some(state) = binding_state(edit, moves) else { return Ok(effects) };
    let is_posting = moves.rules.states.iter().any(|states| states.phase(state) == Phase::Posted);
    for transfer in &moves.after.transfers {
        for mut effect in of_transfer(transfer, Some(state), is_wanted) {
            let is_payment = effect.entry.kind == EffectKind::Pay;

            // A payer that has not consented is asked again before it pays.
            if is_payment && !lists_owner(edit, &effect.entry.account) {
                continue;
            }
            if is_payment && !is_posting {
                effect.entry.kind = EffectKind::Reserve;
            }
            if is_payment || is_posting {
                effects.push(effect);
            }
        }
    }
    Ok(effects)
}

/// Returns `false` for an ordinary payment between accounts that are not wanted.
fn may_have_effect(transfer: &Transfer, is_wanted: &dyn Fn(&str) -> bool) -> bool {
    let Some(payer) = transfer.consenting_payer() else { return true };
    let Some(receiver) = &transfer.to else { return true };
    transfer.control().is_some() || is_wanted(owner_of(payer)) || is_wanted(owner_of(receiver))
}

/// Returns the organisation of a valid account, such as `Farm` of `Farm/client`.
fn owner_of(account: &str) -> &str {
    account.split_once('/').map_or(account, |(owner, _)| owner)
}

/// Returns the later state in which a record's moves would be posted, or else reserved.
fn binding_state<'a>(edit: &Edit, moves: &EditMoves<'a>) -> Option<&'a String> {
    let phase = moves.after.phase;
    if phase == Phase::Posted {
        return None;
    }

    let states = moves.rules.states.as_ref()?;
    let later = later_states(moves.rules, edit);
    let first_in = |phase| later.iter().copied().find(|state| states.phase(state) == phase);

    match first_in(Phase::Posted) {
        None if phase == Phase::Idle => first_in(Phase::Pending),
        posting => posting,
    }
}

/// Returns whether an edit's consent lists the owner of an account. One that states none yet may.
fn lists_owner(edit: &Edit, account: &str) -> bool {
    let Some(consent) = &edit.consent else { return true };
    consent.after.parties.iter().any(|party| party.as_str() == owner_of(account))
}

fn of_transfer<'a>(
    transfer: &'a Transfer,
    upon: Option<&'a String>,
    is_wanted: &dyn Fn(&str) -> bool,
) -> impl Iterator<Item = Effect> + use<'a> {
    use EffectKind as Kind;

    let Transfer { ref book, ref from, ref to, amount, reserved, .. } = *transfer;
    let is_own = |account: &&str| is_wanted(owner_of(account));
    let payer = transfer.consenting_payer().filter(is_own);
    let forced = if transfer.forced { from.as_deref() } else { None };
    let target_of = |control| if transfer.control() == control { to.as_deref() } else { None };
    let receiver = target_of(None).filter(is_own);
    let issued_to = if transfer.is_issue() { to.as_deref() } else { None };
    let consumer = if to.is_none() { transfer.consenting_payer() } else { None };
    let released = if amount > Decimal::ZERO { Decimal::ZERO } else { -reserved };

    let candidates = [
        (target_of(Some(Control::Freeze)), Kind::Freeze, amount),
        (target_of(Some(Control::Freeze)), Kind::Unfreeze, -amount),
        (target_of(Some(Control::Limit)), Kind::RaiseLimit, amount),
        (target_of(Some(Control::Limit)), Kind::LowerLimit, -amount),
        (forced, Kind::ForcedPay, amount),
        (forced, Kind::ForcedRefund, -amount),
        (forced, Kind::ForcedReserve, reserved),
        (forced, Kind::ForcedRelease, released),
        (payer, Kind::Pay, amount),
        (payer, Kind::Receive, -amount),
        (payer, Kind::Reserve, reserved),
        (payer, Kind::Release, released),
        (receiver, Kind::Receive, amount),
        (receiver, Kind::Pay, -amount),
        (issued_to, Kind::Issue, amount),
        // Taking back a consumption creates the amount again. A forced one is listed as a refund.
        (consumer, Kind::Issue, -amount),
    ];
    let asset = Control::of_asset(&transfer.asset)
        .map_or(transfer.asset.as_str(), |(_, real)| real.unwrap_or_default());
    let is_reversal = amount < Decimal::ZERO;

    candidates.into_iter().filter_map(move |(account, kind, amount)| {
        let account = account?;
        if amount <= Decimal::ZERO {
            return None;
        }

        let counterparty = if from.as_deref() == Some(account) { to } else { from };
        let entry = Entry {
            upon: upon.cloned(),
            kind,
            book: book.clone(),
            account: account.into(),
            asset: asset.into(),
        };
        Some(Effect { entry, amount, counterparty: counterparty.clone(), is_reversal })
    })
}

impl Effect {
    /// Describes it with its counterparty, as a clause: `Bank pays 5 of EUR (book cash) to Farm`.
    pub fn clause(&self) -> String {
        let Entry { kind, book, account, asset, .. } = &self.entry;
        let amount = format!("{} of {asset} (book {book})", currency::shown(self.amount, asset));
        let receiver = self.counterparty.as_ref().map(|to| format!(" to {to}")).unwrap_or_default();

        match kind {
            EffectKind::Pay if self.is_reversal => format!("{account} returns {amount}{receiver}"),
            EffectKind::Pay | EffectKind::Reserve => format!("{account} pays {amount}{receiver}"),
            EffectKind::ForcedPay | EffectKind::ForcedReserve => {
                format!("{account} is forced to pay {amount}{receiver}")
            }
            EffectKind::Issue => format!("{amount} is issued to {account}"),
            _ => self.entry.text(self.amount),
        }
    }
}

impl Entry {
    pub fn text(&self, amount: Decimal) -> String {
        let Self { kind, book, account, asset, .. } = self;
        let amount = format!("{} of {asset}", currency::shown(amount, asset));
        let what = match kind {
            EffectKind::Freeze => format!("{account} is frozen"),
            EffectKind::Unfreeze => format!("a freeze of {account} is lifted"),
            EffectKind::RaiseLimit => format!("the credit limit of {account} rises by {amount}"),
            EffectKind::LowerLimit => format!("the credit limit of {account} falls by {amount}"),
            EffectKind::ForcedPay => format!("{account} is forced to pay {amount}"),
            EffectKind::ForcedRefund => {
                format!("{account} gets back {amount} that it was forced to pay")
            }
            EffectKind::ForcedRelease => {
                format!("{account} gets back {amount} that it was forced to reserve")
            }
            EffectKind::ForcedReserve => format!("{account} is forced to reserve {amount}"),
            EffectKind::Issue => format!("{account} is issued {amount}"),
            EffectKind::Pay | EffectKind::Receive | EffectKind::Release | EffectKind::Reserve => {
                format!("{account} {}s {amount}", kind.name())
            }
        };
        format!("{what} (book {book})")
    }
}
