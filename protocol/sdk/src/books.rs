//! Balances in books, which a contract can read. Only records move them.

use alloc::{format, string::String};

use crate::{
    amount::Amount,
    failure::Result,
    fields, host,
    json::{read, taken, FromJson, Reader},
    ledger::ask_text,
};

/// What an account has of an asset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Balance<const DECIMALS: u32> {
    /// All of it.
    pub balance: Amount<DECIMALS>,
    /// The part that pending records hold.
    pub reserved: Amount<DECIMALS>,
    /// The rest.
    pub available: Amount<DECIMALS>,
}

/// Reads a balance as the transactions before this one have left it, without sub-accounts. It is
/// zero if nothing was moved. An empty `account` means the amount outstanding. Give the book's
/// decimals. Needs version 4 of the rules.
pub fn balance<const DECIMALS: u32>(
    book: &str,
    account: &str,
    asset: &str,
) -> Result<Balance<DECIMALS>> {
    match ask_text(|room| {
        host::balance(book.as_bytes(), account.as_bytes(), asset.as_bytes(), room)
    }) {
        Some(text) => read(&text),
        None => Err(format!("there is no book '{book}', or '{account}' is not an account").into()),
    }
}

impl<const DECIMALS: u32> FromJson for Balance<DECIMALS> {
    fn read_json(reader: &mut Reader<'_>) -> Result<Self> {
        fields!(reader, read, _other, balance: String, reserved: String);
        let balance = Amount::read(&taken::<String>("balance", read.balance)?)?;
        let reserved = Amount::read(&taken::<String>("reserved", read.reserved)?)?;
        Ok(Self { balance, reserved, available: balance.minus(reserved)? })
    }
}
