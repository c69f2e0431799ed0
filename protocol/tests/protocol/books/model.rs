//! Random edits, compared with a model that adds up all records each time.

use std::collections::BTreeMap;

use minidlt_protocol::{books::Balance, decimal::Decimal, transaction::Content};

use super::*;

const ACCOUNTS: [(&str, Signer); 4] =
    [("Org01", SELLER), ("Org01/own", SELLER), ("Org02", BUYER), ("Org03", OTHER)];

/// Payer, receiver, quantity and state, by key.
type Model = BTreeMap<String, (usize, usize, i64, &'static str)>;

fn sums(model: &Model) -> [(i64, i64); 4] {
    let mut sums = [(600, 0), (0, 0), (0, 0), (0, 0)];
    for &(from, to, quantity, state) in model.values() {
        sums[from].1 += quantity * i64::from(state == "held");
        sums[from].0 -= quantity * i64::from(state == "done");
        sums[to].0 += quantity * i64::from(state == "done");
    }
    sums
}

#[test]
fn balances_agree_with_a_model_at_every_height() {
    compare_with_model(RulesVersion::LATEST, false);
}

/// Later rules need cover for a move from an account to itself, which sums do not show.
#[test]
fn self_transfers_agree_with_the_model_under_rules_4() {
    compare_with_model(RulesVersion::FOURTH, true);
}

fn compare_with_model(rules: RulesVersion, has_self_transfers: bool) {
    let mut seed = 1_u64;
    let mut below = |end: usize| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (seed >> 33) as usize % end
    };
    let mut market = Market::under_rules(rules);
    let mut model = Model::new();
    let mut past = Vec::new();
    let mut all = Vec::new();
    for block in 0..30 {
        let mut untouched: Vec<_> = model.keys().cloned().collect();
        let mut transactions = vec![];
        let mut expected = vec![];
        for number in 0..4 {
            let mut next = model.clone();
            let mut edits = Vec::new();
            for row in 0..=below(3) {
                let fresh = format!("{block}-{number}-{row}");
                let old = (!untouched.is_empty() && below(2) == 0)
                    .then(|| untouched.remove(below(untouched.len())));
                let from = below(4);
                let to = if has_self_transfers { below(4) } else { (from + 1 + below(3)) % 4 };
                let quantity = below(150);
                let id = old.clone().unwrap_or(fresh.clone());
                let state = ["idle", "held", "done", "done"][below(4)];
                let content = with(
                    deal(&id, (ACCOUNTS[from].0, ACCOUNTS[to].0), quantity as u64, state),
                    json!({"note": fresh}),
                );
                let mut parties = vec![ACCOUNTS[from.min(to)].1, ACCOUNTS[from.max(to)].1];
                parties.dedup();
                next.insert(id.clone(), (from, to, quantity as i64, state));
                let edit = match old {
                    None => create("transfer", content),
                    Some(_) if below(3) > 0 => market
                        .0
                        .get("transfer", &id)
                        .edit(name("transfer"), Some(Content::from_json(&content))),
                    Some(_) => {
                        next.remove(&id);
                        parties.clear();
                        market.0.cancel("transfer", &id)
                    }
                };
                edits.push(market.consented(edit, &parties));
            }
            let is_covered = sums(&next).iter().all(|(balance, reserved)| balance >= reserved);
            if is_covered {
                model = next;
            }
            expected.push(if is_covered { "ok" } else { "available in book" });
            transactions.push((ADMINS.as_slice(), edits));
        }
        let outcomes = market.0.block(transactions);
        let kinds = outcomes.iter().map(|it| {
            if it.contains("available in book") { "available in book" } else { it.as_str() }
        });
        assert_eq!(kinds.into_iter().collect::<Vec<_>>(), expected, "block {block}");
        all.extend(expected);
        past.push((market.0.now(), sums(&model)));
    }
    assert!(
        (10..110).contains(&all.iter().filter(|it| **it == "ok").count()),
        "both outcomes are tried"
    );
    let state = &*market.0.ledger.state;
    for (moment, sums) in past {
        for ((account, _), (balance, reserved)) in ACCOUNTS.into_iter().zip(sums) {
            let id = BalanceId::new(&name("bonds"), account, "X");
            let table = BookTable::at(state, moment);
            let mut running = Balance::default();
            let count = table.entry(&id).unwrap().map_or(0, |entry| entry.count);
            for movement in (0..count).flat_map(|number| id.movements(state, number).unwrap().1) {
                running = running.plus(movement.change()).unwrap();
                assert!(running.available() >= Decimal::ZERO);
            }
            let expected = Balance { balance: balance.into(), reserved: reserved.into() };
            assert_eq!(
                [table.balance(&id).unwrap(), running],
                [expected; 2],
                "{account} at {moment:?}"
            );
        }
    }
    assert_eq!(market.has("bonds", "", "X"), "600/0");
}
