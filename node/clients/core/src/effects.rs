//! What a transfer means to a signer, and the words for that.

use minidlt_core::{decimal::Decimal, types::Name};
use minidlt_rules::{
    books::Transfer,
    registry::{Control, organisation_of},
};

use crate::currency;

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

pub(crate) struct Effect<'a> {
    pub kind: EffectKind,
    pub book: &'a Name,
    pub account: &'a str,
    /// Never a memo asset. Empty for a freeze.
    pub asset: &'a str,
    /// Above zero.
    pub amount: Decimal,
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

/// The effects on the accounts of `own`, and all issues and acts of an authority: any signer may be
/// needed for those.
pub(crate) fn effects<'a>(
    transfer: &'a Transfer,
    own: &Name,
) -> impl Iterator<Item = Effect<'a>> + use<'a> {
    use EffectKind as Kind;

    let Transfer { ref book, ref from, ref to, amount, reserved, .. } = *transfer;
    let is_own = |account: &&str| organisation_of(account).as_ref() == Some(own);
    let payer = transfer.consenting_payer().filter(is_own);
    let forced = from.as_deref().filter(|_| transfer.is_forced());
    let target_of = |control| to.as_deref().filter(|_| transfer.control() == control);
    let receiver = target_of(None).filter(is_own);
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
        (to.as_deref().filter(|_| transfer.is_issue()), Kind::Issue, amount),
    ];
    let asset = Control::of_asset(&transfer.asset)
        .map_or(transfer.asset.as_str(), |(_, real)| real.unwrap_or_default());
    candidates.into_iter().filter_map(move |(account, kind, amount)| {
        account.filter(|_| amount > Decimal::ZERO).map(|account| Effect {
            kind,
            book,
            account,
            asset,
            amount,
        })
    })
}

impl Effect<'_> {
    pub fn text(&self) -> String {
        let Self { kind, book, account, asset, amount } = *self;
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
