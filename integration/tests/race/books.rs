//! A model of one book, in whole cents. It shares no code with the ledger.

use std::collections::BTreeMap;

use serde_json::Value;

use super::model::{items, text};

/// The lists of a record, whose items are its moves.
pub const LISTS: [&str; 3] = ["issues", "consumptions", "transfers"];

/// Balance and reserved, by account and asset. The empty account has what was issued less what was
/// consumed.
pub type Balances = BTreeMap<(String, String), [i64; 2]>;

#[derive(Default)]
pub struct Model {
    pub height: u64,
    /// The successful edits of each record, with their heights.
    pub records: BTreeMap<String, Vec<(u64, Value)>>,
    pub results: BTreeMap<String, Value>,
    /// How many moves the successful edits have stated.
    pub moves: usize,
    /// The balances after each block that changed them.
    history: BTreeMap<u64, Balances>,
}

impl Model {
    pub fn balances(&self, height: u64) -> Balances {
        self.history
            .range(..=height)
            .next_back()
            .map(|(_, balances)| balances.clone())
            .unwrap_or_default()
    }

    /// The balances if a transaction followed this height, or why it would fail.
    pub fn judge(&self, transaction: &Value, height: u64) -> Result<Balances, &'static str> {
        let mut balances = self.balances(height);
        for edit in items(&transaction["operation"]["revise"]) {
            let revisions = self
                .records
                .get(key(edit))
                .into_iter()
                .flatten()
                .filter(|(made, _)| *made <= height);
            if revisions.count() as u64 != edit["replaces"].as_u64().unwrap_or(0) {
                return Err("conflict");
            }
            add(&mut balances, &edit["before"], -1);
            add(&mut balances, &edit["content"], 1);
        }
        let is_covered = balances.values().all(|[balance, reserved]| balance >= reserved)
            && covers_self_transfers(&self.balances(height), transaction);
        if is_covered { Ok(balances) } else { Err("shortfall") }
    }

    /// Each transaction must have the result that the model expects.
    pub fn replay(&mut self, block: &Value) {
        self.height += 1;
        assert_eq!(block["height"], self.height);
        for transaction in items(&block["content"]) {
            let expected = self.judge(transaction, self.height);
            let result = &transaction["result"];
            assert_eq!(
                outcome(result),
                expected.as_ref().err().copied().unwrap_or("won"),
                "{transaction}"
            );
            self.results.insert(text(&transaction["id"]).into(), result.clone());
            let Ok(balances) = expected else { continue };
            self.history.insert(self.height, balances);
            for edit in items(&transaction["operation"]["revise"]) {
                self.moves += lines(&edit["content"]).count();
                self.records.entry(key(edit).into()).or_default().push((self.height, edit.clone()));
            }
        }
    }

    /// The sum over all current revisions.
    pub fn recomputed(&self) -> Balances {
        let mut balances = Balances::new();
        for (_, edit) in self.records.values().filter_map(|revisions| revisions.last()) {
            add(&mut balances, &edit["content"], 1);
        }
        balances
    }
}

pub fn outcome(result: &Value) -> &'static str {
    if result["status"] == "ok" {
        "won"
    } else if ["available in book", "the keeper of its books"]
        .iter()
        .any(|part| text(&result["reason"]).contains(part))
    {
        "shortfall"
    } else {
        "conflict"
    }
}

pub fn lines(content: &Value) -> impl Iterator<Item = &Value> {
    LISTS.into_iter().flat_map(move |list| items(&content[list]))
}

pub fn cents(amount: &Value) -> i64 {
    let (whole, fraction) = text(amount).split_once('.').unwrap_or((text(amount), ""));
    assert!(fraction.len() <= 2, "{amount}");
    format!("{whole}{fraction:0<2}").parse().expect("an amount")
}

/// The asset, the payer and the receiver.
type Route<'a> = (&'a str, Option<&'a str>, Option<&'a str>);

/// What an edit posts and reserves in addition, on each route.
fn flows(edit: &Value) -> BTreeMap<Route<'_>, [i64; 2]> {
    let mut flows = BTreeMap::<_, [i64; 2]>::new();
    for (content, sign) in [(&edit["before"], -1), (&edit["content"], 1)] {
        let Some(column) = ["paid", "held"].iter().position(|status| content["status"] == *status)
        else {
            continue;
        };
        for line in lines(content) {
            let route = (text(&line["asset"]), line["from"].as_str(), line["to"].as_str());
            flows.entry(route).or_default()[column] += sign * cents(&line["amount"]);
        }
    }
    flows
}

/// A payment to the same account needs cover after the credits of its transaction, and before the
/// debits.
fn covers_self_transfers(before: &Balances, transaction: &Value) -> bool {
    let mut available = BTreeMap::new();
    for ((account, asset), [balance, reserved]) in before {
        available.insert((Some(account.as_str()), asset.as_str()), balance - reserved);
    }
    let mut self_transfers = Vec::new();
    for edit in items(&transaction["operation"]["revise"]) {
        for ((asset, from, to), [posted, reserved]) in flows(edit) {
            let mut credit = |account, amount: i64| {
                *available.entry((account, asset)).or_default() += amount.max(0)
            };
            if from != to {
                credit(from, -posted - reserved);
                credit(to, posted);
            } else if posted > 0.max(-reserved) {
                self_transfers.push(((from, asset), posted, reserved));
            } else {
                credit(from, -reserved);
            }
        }
    }
    self_transfers.into_iter().all(|(account, posted, reserved)| {
        let left = available.entry(account).or_default();
        *left -= reserved;
        *left >= posted
    })
}

fn key(edit: &Value) -> &str {
    text(&edit.get("before").unwrap_or(&edit["content"])["number"])
}

fn add(balances: &mut Balances, content: &Value, sign: i64) {
    for line in lines(content) {
        let amount = sign * cents(&line["amount"]);
        let changes = match (text(&content["status"]), line["from"].as_str(), line["to"].as_str()) {
            ("held", Some(from), _) => vec![(from, 1, amount)],
            ("paid", Some(from), to) => {
                vec![(from, 0, -amount), to.map_or(("", 0, -amount), |to| (to, 0, amount))]
            }
            ("paid", None, Some(to)) => vec![("", 0, amount), (to, 0, amount)],
            _ => vec![],
        };
        for (account, column, change) in changes {
            balances.entry((account.into(), text(&line["asset"]).into())).or_default()[column] +=
                change;
        }
    }
    balances.retain(|_, amounts| *amounts != [0, 0]);
}
