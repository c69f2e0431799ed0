//! Tests the contract on the SDK's test ledger, without a network or WebAssembly.
//! `integration/tests/contracts.rs` runs `scenario.json` in the real engine, too.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_contract::{
    json::read,
    prelude::{Amount, Ledger, Signers},
};
use settlement::FUNCTIONS;

const TRADES: &str = include_str!("../../../../node/samples/trades.csv");

#[test]
fn scenario_has_the_expected_results() {
    Ledger::new(FUNCTIONS).play(include_str!("scenario.json"));
}

fn custodian() -> Signers {
    Signers::of("agent@Org03").endorsed_by("trader@Org01").endorsed_by("trader@Org02")
}

/// Opens accounts. Org01 acts for the sellers, Org02 for the buyers.
fn opened(sellers: &BTreeSet<&str>, buyers: &BTreeSet<&str>) -> Ledger {
    let mut ledger = Ledger::new(FUNCTIONS);
    ledger.invoke(&custodian(), "open", r#""Org03""#).unwrap();
    for (parties, organisation) in [(sellers, "Org01"), (buyers, "Org02")] {
        for party in parties {
            let account = format!(r#"{{"party":"{party}","organisation":"{organisation}"}}"#);
            ledger.invoke(&custodian(), "enrol", &account).unwrap();
        }
    }
    ledger
}

fn field(line: &str, at: usize) -> &str {
    line.split(',').nth(at).unwrap()
}

fn trade(line: &str) -> String {
    let names = ["date", "ISIN", "price", "volume", "seller", "buyer"];
    let quoted = |name: &str| !matches!(name, "price" | "volume");
    let fields = names.iter().zip(line.split(',')).map(|(name, value)| {
        if quoted(name) {
            format!(r#""{name}":"{value}""#)
        } else {
            format!(r#""{name}":{value}"#)
        }
    });
    format!("{{{}}}", fields.collect::<Vec<_>>().join(","))
}

#[test]
fn settlement_of_all_sample_trades_keeps_the_totals() {
    let lines: Vec<&str> = TRADES.lines().skip(1).collect();
    let sellers: BTreeSet<&str> = lines.iter().map(|line| field(line, 4)).collect();
    let buyers: BTreeSet<&str> = lines.iter().map(|line| field(line, 5)).collect();
    let only_buyers = buyers.difference(&sellers).copied().collect();
    let mut ledger = opened(&sellers, &only_buyers);

    // Every party starts with enough for all trades together.
    let volume = |line: &&str| field(line, 3).parse::<u64>().unwrap();
    let needed: i128 = lines
        .iter()
        .map(|line| Amount::<2>::read(field(line, 2)).unwrap().times(volume(line)).unwrap().units())
        .sum();
    let parties: BTreeSet<&str> = sellers.union(&buyers).copied().collect();
    let needed = Amount::<2>::from_units(needed);
    for party in &parties {
        ledger
            .invoke(&custodian(), "deposit", &format!(r#"{{"party":"{party}","cash":"{needed}"}}"#))
            .unwrap();
    }
    let mut by_isin: BTreeMap<&str, u64> = BTreeMap::new();
    for line in &lines {
        *by_isin.entry(field(line, 1)).or_default() += volume(line);
    }
    for party in &sellers {
        for (isin, volume) in &by_isin {
            let deposit = format!(r#"{{"party":"{party}","ISIN":"{isin}","volume":{volume}}}"#);
            ledger.invoke(&custodian(), "deposit", &deposit).unwrap();
        }
    }
    let before = totals(&ledger);

    let both = Signers::of("trader@Org01").endorsed_by("trader@Org02");
    for (at, line) in lines.iter().enumerate() {
        let settle = format!(r#"{{"reference":"trade-{at}","trade":{}}}"#, trade(line));
        let settled = ledger.invoke(&both, "settle", &settle);
        let events = settled.unwrap_or_else(|reason| panic!("{line}: {reason}")).events;
        assert_eq!(events.len(), 1, "{line}");
    }
    assert_eq!(totals(&ledger), before);
    assert_eq!(
        ledger.state().keys().filter(|key| key.starts_with("settled/")).count(),
        lines.len()
    );
}

/// Returns the total cash and the total of each security.
fn totals(ledger: &Ledger) -> (i128, BTreeMap<String, u64>) {
    let mut cash = 0;
    let mut held = BTreeMap::new();
    for (key, value) in ledger.state() {
        match key.split('/').collect::<Vec<_>>()[..] {
            ["cash", _] => cash += read::<Amount<2>>(&value).unwrap().units(),
            ["held", _, isin] => {
                *held.entry(isin.to_owned()).or_default() += read::<u64>(&value).unwrap()
            }
            _ => {}
        }
    }
    (cash, held)
}
