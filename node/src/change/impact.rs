//! Tells signers which open records would no longer fit a changed type, and which balances a
//! removal freezes.

use minidlt_client::{ClientError, Session};
use minidlt_client_core::currency;
use minidlt_protocol::{
    governance::Change,
    registry::{Book, RecordType},
    transaction::Operation,
    types::Name,
};
use minidlt_wire::{AccountBalance, BalancesQuery, NamedEntry};

use super::{months, readers, type_impact};
use crate::say;

/// Most balances that are shown for each book.
const SHOWN_BALANCES: usize = 10;

/// `connect` is called only for such operations. Signing continues without a node.
pub async fn show(operation: &Operation, connect: impl Fn() -> Result<Session, ClientError>) {
    let Operation::Change(change) = operation else { return };
    if let Change::RemoveOrganisation(remove) = &**change {
        let shown = async { warn_of_balances(&remove.organisation, connect()?).await }.await;
        return shown.unwrap_or_else(|error| {
            say::note(format_args!("balances, if any, will be frozen; they are unknown: {error}"))
        });
    }
    months::warn(change, &connect).await;
    readers::warn(change, &connect).await;
    type_impact::show(change, connect).await;
}

/// Version 4 of the rules takes such checks, and later versions let a type keep them.
pub fn warn_of_ambiguous_checks(name: &Name, record_type: &RecordType) {
    record_type
        .ambiguous_checks()
        .for_each(|error| say::warn(format_args!("record type {name}: {error}")));
}

async fn warn_of_balances(organisation: &Name, session: Session) -> Result<(), ClientError> {
    let (node, _) = session.first_alive().await?;
    let books = node.books().await?.books;
    for NamedEntry { name: book, entry: Book { keeper, authority, .. } } in &books {
        if keeper.as_ref() == Some(organisation) {
            say::warn(format_args!(
                "{organisation} keeps book {book}: all its balances will be frozen permanently"
            ));
        }
        if authority
            .iter()
            .any(|authority| authority.organisations().any(|named| named == organisation))
        {
            say::warn(format_args!(
                "{organisation} signs as the authority of book {book}. Unless others can do that \
                 without it, freezes and credit limits will stay for ever, and no more days can be \
                 closed; have it hand over first: minidlt book set {book}"
            ));
        }
        let query =
            BalancesQuery { account: Some(organisation.to_string()), ..BalancesQuery::default() };
        let mut page = match (node.balances(book, &query).await, keeper) {
            (Err(ClientError::Refused { .. }), Some(keeper)) => {
                say::note(format_args!(
                    "what {organisation} holds in the private book {book}, if anything, will be \
                     frozen; {keeper} knows"
                ));
                continue;
            }
            (page, _) => page?,
        };
        while page.balances.is_empty() && page.next.is_some() {
            page =
                node.balances(book, &BalancesQuery { after: page.next, ..query.clone() }).await?;
        }
        if !page.balances.is_empty() {
            say::warn(format_args!(
                "what {organisation} holds in book {book} will be frozen permanently, so transfer \
                 that first; for the full list: minidlt balance list {book} --account \
                 {organisation}"
            ));
        }
        let assets = page.balances.iter().filter(|row| !row.asset.is_empty());
        for AccountBalance { account, asset, balance, .. } in assets.take(SHOWN_BALANCES) {
            say::note(format_args!("  {account}: {} of {asset}", currency::shown(*balance, asset)));
        }
    }
    Ok(())
}
