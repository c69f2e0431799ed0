//! Plans with credit limits, forced moves, and rings.

use minidlt_core::content::Content;
use minidlt_rules::{api::rows::ComparedRow, keyed::Edit};
use serde_json::json;

use super::*;
use crate::{batches::by_parties, sheet::Change};

fn empty(account: &str, change: i64) -> Funds {
    let change = change.to_string();
    let funds = json!({
        "book": "cash",
        "account": account,
        "asset": "EUR",
        "available": "0",
        "change": change,
    });
    serde_json::from_value(funds).unwrap()
}

/// The account has 100, and a limit of 50.
fn ordinary(change: i64) -> Funds {
    Funds { available: 150_u64.into(), limit: Some(50_u64.into()), ..empty("A", change) }
}

fn forced(change: i64) -> Funds {
    Funds { available: 100_u64.into(), forced: true, ..empty("A", change) }
}

/// The wave of each row, or the code of its refusal.
fn plan(rows: &[Funds]) -> Vec<String> {
    let mut funding = Funding::default();
    rows.chunks(1).enumerate().for_each(|(row, funds)| funding.add(row, &None, funds, &[]));
    let coverage = funding.cover();
    let mut outcomes = vec![String::new(); rows.len()];
    for (group, wave) in coverage.groups {
        group.into_iter().for_each(|row| outcomes[row] = wave.to_string());
    }
    for error in coverage.shortfalls {
        outcomes[error.row] = error.reason.into_objection().errors.remove(0).code;
    }
    outcomes
}

#[test]
fn only_ordinary_rows_use_credit_and_only_after_forced_ones() {
    assert_eq!(
        plan(&[forced(-60), ordinary(-40), ordinary(-50), ordinary(-1)]),
        ["0", "0", "1", "limit-exceeded"]
    );
    assert_eq!(plan(&[ordinary(-40), forced(-61)]), ["0", "forced-shortfall"]);
    assert_eq!(plan(&[ordinary(-40), forced(-61), ordinary(1)]), ["0", "1", "0"]);
}

#[test]
fn account_beyond_its_limit_receives_and_pays_only_once_it_is_within() {
    let beyond = |change| Funds { available: -Decimal::from(40_u64), ..ordinary(change) };
    assert_eq!(plan(&[beyond(30), beyond(-30)]), ["0", "limit-exceeded"]);
    assert_eq!(plan(&[beyond(70), beyond(-30)]), ["0", "1"]);
}

#[test]
fn forced_rows_share_no_transaction_with_rows_that_may_use_credit() {
    let edit = Edit::create("levy".parse().unwrap(), Content::from_json(&json!({})));
    let change = |(row, funds)| {
        Change::new(row, edit.clone(), ComparedRow { funds: vec![funds], ..Default::default() })
    };
    let batches = by_parties(
        [forced(-60), forced(-40), ordinary(-50)].into_iter().enumerate().map(change).collect(),
    );
    assert_eq!(batches.iter().map(Vec::len).collect::<Vec<_>>(), [2, 1]);
}

#[test]
fn ring_is_planned_only_if_a_keeper_nets_it() {
    let shortfalls = |size: usize, forced: bool| {
        let mut funding = Funding::default();
        for row in 0..size {
            let [from, to] = [row, (row + 1) % size].map(|party| format!("Org{party}"));
            let holders = [from.parse().unwrap(), to.parse().unwrap()];
            funding.add(row, &None, &[empty(&from, -7), empty(&to, 7)], &holders);
            let plain = Transfer::new("cash".parse().unwrap(), "EUR".to_owned(), 7_u64.into());
            funding.allow_in_rings(
                row,
                &[Transfer { from: Some(from), to: Some(to), forced, ..plain }],
                &holders,
            );
        }
        funding.cover().shortfalls.len()
    };
    assert_eq!(shortfalls(MAX_GROUP_TRANSACTIONS, false), 0);
    assert_eq!(shortfalls(MAX_GROUP_TRANSACTIONS + 1, false), MAX_GROUP_TRANSACTIONS + 1);
    assert_eq!(shortfalls(3, true), 3);
}
