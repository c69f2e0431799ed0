//! Changes of credit limits and freezes, as events show them.

use minidlt_protocol::{
    books::{Control, Transfer},
    decimal::Decimal,
    types::Name,
};
use serde::Serialize;

#[derive(Serialize)]
pub struct ControlChange<'a> {
    control: Control,
    pub book: &'a Name,
    account: &'a str,
    /// A freeze has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub asset: Option<&'a str>,
    /// Of the limit, or of the number of freezes.
    change: Decimal,
}

impl<'a> ControlChange<'a> {
    /// `None` for a transfer of a real asset.
    pub fn of(transfer: &'a Transfer) -> Option<Self> {
        let (control, asset) = Control::of_asset(&transfer.asset)?;
        Some(Self {
            control,
            book: &transfer.book,
            account: transfer.to.as_deref()?,
            asset,
            change: transfer.amount,
        })
    }

    /// Whether it affects an account or its sub-accounts.
    pub fn affects(&self, account: &str) -> bool {
        includes(account, self.account)
            || (self.control == Control::Freeze && includes(self.account, account))
    }
}

/// An organisation includes its sub-accounts.
pub fn includes(outer: &str, account: &str) -> bool {
    account == outer || account.split('/').next() == Some(outer)
}
