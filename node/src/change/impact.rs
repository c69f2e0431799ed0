//! The part of a change's description that its definitions do not show, such as the open records
//! that would no longer fit, and the balances that a removal freezes.

use std::io::{self, Write as _};

use minidlt_client::{ClientError, Session};
use minidlt_client_core::currency;
use minidlt_protocol::{
    governance::Change,
    registry::{Book, Role},
    transaction::Operation,
    types::Name,
};
use minidlt_wire::{AccountBalance, BalancesQuery, NamedEntry};

use super::{months, readers, type_impact};
use crate::say;

/// Most balances that are shown for each book.
const SHOWN_BALANCES: usize = 10;

/// Prints the consequences of a change with the rest of its description.
pub async fn show(
    operation: &Operation,
    connect: impl Fn() -> Result<Session, ClientError>,
) -> io::Result<()> {
    let lines = describe(operation, connect).await;
    lines.iter().try_for_each(|line| writeln!(say::out(), "{line}"))
}

/// Prints them on standard error, for a command whose output has only its results.
pub async fn note(operation: &Operation, session: &Session) {
    describe(operation, || Ok(session.clone())).await.iter().for_each(say::note);
}

/// `connect` is called only if a node is needed. Without one, the lines say what is unknown.
async fn describe(
    operation: &Operation,
    connect: impl Fn() -> Result<Session, ClientError>,
) -> Vec<String> {
    let Operation::Change(change) = operation else { return Vec::new() };

    let mut lines = spending_roles(change);
    if let Change::RemoveOrganisation(remove) = &**change {
        let added = async { add_balances(&remove.organisation, connect()?, &mut lines).await };
        if let Err(error) = added.await {
            lines.push(format!("balances, if any, will be frozen; they are unknown: {error}"));
        }
    }
    lines.extend(months::describe(change, &connect).await);
    lines.extend(readers::describe(change, &connect).await);
    lines.extend(type_impact::describe(change, &connect).await);

    if lines.is_empty() {
        return lines;
    }
    let indented = lines.iter().map(|line| format!("  {line}"));
    ["consequences:".into()].into_iter().chain(indented).collect()
}

/// Names the custom role that a new book requires of its payers.
fn spending_roles(change: &Change) -> Vec<String> {
    let mut lines = Vec::new();
    for set in change.books_set() {
        if set.revision.is_none() && matches!(set.spend, Role::Own(_)) {
            lines.push(format!(
                "book {}: only users with the custom role '{}' can pay, and that cannot be changed",
                set.name, set.spend
            ));
        }
    }
    lines
}

/// Adds what the removal of an organisation freezes.
async fn add_balances(
    organisation: &Name,
    session: Session,
    lines: &mut Vec<String>,
) -> Result<(), ClientError> {
    let (node, _) = session.first_alive().await?;
    let books = node.books().await?.books;

    for NamedEntry { name: book, entry: Book { keeper, authority, .. } } in &books {
        if keeper.as_ref() == Some(organisation) {
            lines.push(format!(
                "{organisation} keeps book {book}: all its balances will be frozen permanently"
            ));
        }

        let mut authorities = authority.iter().flat_map(|policy| policy.organisations());
        if authorities.any(|named| named == organisation) {
            lines.push(format!(
                "{organisation} signs as the authority of book {book}. Unless others can do that \
                 without it, freezes and credit limits will stay for ever, and no more days can be \
                 closed; have it hand over first: minidlt book set {book}"
            ));
        }

        let query =
            BalancesQuery { account: Some(organisation.to_string()), ..BalancesQuery::default() };
        let mut page = match (node.balances(book, &query).await, keeper) {
            (Err(ClientError::Refused { .. }), Some(keeper)) => {
                lines.push(format!(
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
            lines.push(format!(
                "what {organisation} holds in book {book} will be frozen permanently, so transfer \
                 that first; for the full list: minidlt balance list {book} --account \
                 {organisation}"
            ));
        }
        let assets = page.balances.iter().filter(|row| !row.asset.is_empty());
        for AccountBalance { account, asset, balance, .. } in assets.take(SHOWN_BALANCES) {
            lines.push(format!("  {account}: {} of {asset}", currency::shown(*balance, asset)));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn custom_role_of_a_new_book_is_named() {
        let lines = |spend: &str, revision: Option<u64>| {
            let mut set = json!({"name": "cash", "decimals": 2, "spend": spend});
            if let Some(revision) = revision {
                set["revision"] = revision.into();
            }
            spending_roles(&serde_json::from_value(json!({"set_book": set})).unwrap())
        };

        assert!(
            lines("treasurer", None)[0].contains("only users with the custom role 'treasurer'")
        );
        assert_eq!(lines("treasurer", Some(1)), [""; 0]);
        assert_eq!(lines("submitter", None), [""; 0]);
    }
}
