//! Checks that a day has left the right records and balances.

use minidlt_client_base::NodeClient;
use minidlt_protocol::{decimal::Decimal, types::Name};
use minidlt_wire::{
    AccountBalance, BalancesQuery, RecordsQuery,
    limits::{PAGE_BALANCES, PAGE_RECORDS},
};

use super::market::{Holdings, Market, SETTLED, TRADE};
use crate::bench::error::BenchError;

/// The node's organisation must see all trades and accounts.
pub async fn check(market: &Market, node: &NodeClient) -> Result<(), BenchError> {
    let status = node.status().await?;
    let wrong = |what| BenchError::WrongOutcome { node: status.node.to_string(), what };
    let settled = count_settled(node, market.trades).await?;
    if settled != market.trades {
        return Err(wrong(format!("{settled} of {} trades are settled", market.trades)));
    }
    for (book, expected) in market.closing_balances() {
        let query = BalancesQuery { limit: Some(PAGE_BALANCES), ..BalancesQuery::default() };
        let page = node.balances(&name(book), &query).await?;
        compare(&page.balances, page.decimals, expected)
            .map_err(|what| wrong(format!("book {book}: {what}")))?;
    }
    match status.books.iter().find(|book| book.difference.is_some()) {
        Some(book) => Err(wrong(format!("book {} differs from its records", book.name))),
        None => Ok(()),
    }
}

async fn count_settled(node: &NodeClient, max_pages: usize) -> Result<usize, BenchError> {
    let conditions = Some(vec![format!("status:eq:{SETTLED}")]);
    let mut query =
        RecordsQuery { conditions, limit: Some(PAGE_RECORDS), ..RecordsQuery::default() };
    let mut count = 0;
    for _ in 0..max_pages {
        let page = node.records(&name(TRADE), &query).await?;
        count += page.records.len();
        query.after = page.next;
        if query.after.is_none() {
            break;
        }
    }
    Ok(count)
}

fn compare(
    balances: &[AccountBalance],
    decimals: u32,
    mut expected: Holdings,
) -> Result<(), String> {
    for AccountBalance { account, asset, balance, reserved, .. } in balances {
        let units = expected.remove(&(account.clone(), asset.clone())).unwrap_or_default();
        let due = Decimal::from_units(units.into(), decimals).map_err(|error| error.to_string())?;
        if *balance != due {
            return Err(format!("{account} has {balance} {asset} instead of {due}"));
        }
        if *reserved != Decimal::ZERO {
            return Err(format!("{account} still has {reserved} {asset} reserved"));
        }
    }
    match expected.keys().next() {
        Some((account, asset)) => Err(format!("{account} has no {asset}")),
        None => Ok(()),
    }
}

fn name(constant: &'static str) -> Name {
    constant.parse().expect("the market's names are valid")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn day_fails_with_a_wrong_reserved_or_missing_balance() {
        let expected = || Holdings::from([(("Firm1".into(), "USD".into()), 1_200)]);
        let listed = |balance: i64, reserved: i64| AccountBalance {
            account: "Firm1".into(),
            asset: "USD".into(),
            balance: balance.into(),
            reserved: reserved.into(),
            available: (balance - reserved).into(),
            limit: None,
            frozen: false,
        };
        assert_eq!(compare(&[listed(12, 0)], 2, expected()), Ok(()));
        assert_eq!(
            compare(&[listed(13, 0)], 2, expected()).unwrap_err(),
            "Firm1 has 13 USD instead of 12"
        );
        assert_eq!(
            compare(&[listed(12, 1)], 2, expected()).unwrap_err(),
            "Firm1 still has 1 USD reserved"
        );
        assert_eq!(compare(&[], 2, expected()).unwrap_err(), "Firm1 has no USD");
    }
}
