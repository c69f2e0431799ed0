//! What one decision does to one organisation's accounts in a private book, and what was stated
//! about that.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use serde_json::Value;

use super::{
    balances::{Account, Balance, Flows},
    fields::Amount,
    members::Org,
    record::Origin,
};

#[derive(Debug, Clone)]
pub struct Extract {
    pub book: String,
    pub organisation: Org,
    pub keeper: Org,
    pub readers: Vec<Org>,
    /// Of its decision, among those of the keeper.
    pub number: u64,
    /// The accepted revisions that the organisation holds. A release has the last one of its
    /// record.
    pub entries: Vec<Arc<Entry>>,
    pub is_release: bool,
    pub root: Root,
    /// What the records say.
    pub truth: Effect,
    pub original: Statement,
    /// The latest.
    pub replacement: Option<Statement>,
}

/// A revision that a keeper has accepted.
#[derive(Debug)]
pub struct Entry {
    pub content: ContentName,
    pub previous: Option<ContentName>,
    pub transaction: String,
    /// Its position in the model.
    pub record: usize,
    /// Those who held the previous revision, too.
    pub earlier_holders: Vec<Org>,
    pub flows: Flows,
    pub origin: Arc<Origin>,
    /// The book in which it becomes an asset, and its name there.
    pub asset: Option<(String, String)>,
    /// It moves a negative amount, or names an account of somebody who does not hold it.
    pub is_invalid: bool,
    /// The key has changed, or an earlier revision is invalid. So no rule says what this one moves.
    pub is_undefined: bool,
}

#[derive(Debug, Clone)]
pub struct ContentName {
    pub id: String,
    pub root: String,
}

/// The keeper's root of the balances.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Root {
    /// The model computes no hashes.
    Plausible,
    /// It repeats the last one.
    Mark,
    /// It is the root of the extract, and so of no tree of balances.
    Invented,
}

#[derive(Debug, Clone)]
pub struct Statement {
    /// The decision or the restatement.
    pub transaction: String,
    pub number: u64,
    pub content: ContentName,
    pub effect: Effect,
    pub receipts: Receipts,
}

/// What an organisation gets, less what it pays, by counterparty and asset. Nothing in it is zero.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Receipts(BTreeMap<(Org, String), Amount>);

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Effect {
    /// By the private id of a revision. Nothing in it is zero or empty.
    pub changes: BTreeMap<String, BTreeMap<Slot, Balance>>,
    pub assets: BTreeSet<String>,
}

/// Movements offset each other only within one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Slot {
    pub account: Account,
    pub date: Option<String>,
    pub is_forced: bool,
}

impl From<Account> for Slot {
    fn from(account: Account) -> Self {
        Self { account, date: None, is_forced: false }
    }
}

impl Entry {
    /// Whether its movements show a breach even without the record: they lack the authority, or
    /// have a future date.
    pub fn has_evident_breach(&self) -> bool {
        let Origin { definitions, signers, .. } = &*self.origin;
        self.flows.iter().any(|(route, change)| {
            (route.needs_authority() && !definitions.is_authorised(&route.book, signers))
                || (change.posted != 0 && self.origin.is_too_early_for(route))
        })
    }
}

impl Extract {
    /// The amounts outstanding are the keeper's.
    pub fn has(&self, account: &Account) -> bool {
        account.book == self.book
            && Org::of(&account.name).unwrap_or(self.keeper) == self.organisation
    }

    /// Whether its replacement is wrong about who pays whom. That need not show in any balance.
    pub fn misstates_counterparties(&self) -> bool {
        let mut truth = Receipts::default();
        let flows = self.entries.iter().flat_map(|entry| &entry.flows);
        for (route, change) in
            flows.filter(|(route, _)| route.book == self.book && !self.is_release)
        {
            let [payer, receiver] = [&route.from, &route.to]
                .map(|account| account.as_deref().and_then(Org::of).unwrap_or(self.keeper));
            if payer == self.organisation {
                truth.add(receiver, &route.asset, -change.posted);
            }
            if receiver == self.organisation {
                truth.add(payer, &route.asset, change.posted);
            }
        }
        self.restated().is_some_and(|stated| stated.receipts != truth)
    }

    /// No restatement changes a mark.
    pub fn restated(&self) -> Option<&Statement> {
        self.replacement.as_ref().filter(|_| self.root != Root::Mark)
    }

    /// What a node with all contents posts. That is even a false replacement, but never a false
    /// release.
    pub fn posted(&self) -> &Effect {
        self.restated()
            .filter(|_| !self.is_release)
            .map_or(&self.truth, |replacement| &replacement.effect)
    }

    /// The restatement in force, if it is false.
    pub fn misstatement(&self) -> Option<&Statement> {
        self.restated()
            .or(self.is_release.then_some(&self.original))
            .filter(|stated| stated.effect != self.truth)
    }

    /// Whether its keeper has stated other movements than the records have, or has marked accounts
    /// that move.
    pub fn is_false(&self) -> bool {
        let hides_moves = self.root == Root::Mark && self.truth != Effect::default();
        !self.is_release && (self.original.effect != self.truth || hides_moves)
    }

    pub fn is_for(&self, organisation: Org) -> bool {
        [self.keeper, self.organisation].contains(&organisation)
            || self.readers.contains(&organisation)
    }
}

impl Effect {
    pub(super) fn read(book: &str, content: &Value) -> Self {
        let items = |field: &str| content[field].as_array().into_iter().flatten();
        let mut effect = Self { assets: items("assets").map(text).collect(), ..Self::default() };
        for line in items("lines") {
            let movement = &line["movement"];
            let account = Account {
                book: book.into(),
                name: text(&line["account"]),
                asset: text(&line["asset"]),
            };
            let change = Balance {
                posted: amount(&movement["amount"]),
                reserved: amount(&movement["reserved"]),
            };
            let slot = Slot {
                account,
                date: movement["date"].as_str().map(String::from),
                is_forced: movement["forced"] == true,
            };
            effect.add(&text(&movement["key"]), slot, change);
        }
        effect
    }

    pub(super) fn add(&mut self, revision: &str, slot: Slot, change: Balance) {
        let changes = self.changes.entry(revision.into()).or_default();
        changes.entry(slot.clone()).or_default().posted += change.posted;
        // A reservation has no date.
        changes.entry(Slot { date: None, ..slot }).or_default().reserved += change.reserved;
        changes.retain(|_, sum| *sum != Balance::default());
        self.changes.retain(|_, changes| !changes.is_empty());
    }

    pub fn of(&self, entry: &Entry) -> impl Iterator<Item = (&Slot, &Balance)> + use<'_> {
        self.changes.get(&entry.content.id).into_iter().flatten()
    }

    pub fn all(&self) -> impl Iterator<Item = (&Account, &Balance)> {
        self.changes.values().flatten().map(|(slot, change)| (&slot.account, change))
    }
}

impl Receipts {
    pub(super) fn read(content: &Value, keeper: Org) -> Self {
        let mut receipts = Self::default();
        for line in content["lines"].as_array().into_iter().flatten() {
            let movement = &line["movement"];
            let counterparty = Org::of(&text(&movement["counterparty"])).unwrap_or(keeper);
            let sign = if text(&line["account"]).is_empty() { -1 } else { 1 };
            receipts.add(counterparty, &text(&line["asset"]), sign * amount(&movement["amount"]));
        }
        receipts
    }

    pub fn counterparties(&self) -> impl Iterator<Item = Org> {
        self.0.keys().map(|(counterparty, _)| *counterparty)
    }

    fn add(&mut self, counterparty: Org, asset: &str, amount: Amount) {
        *self.0.entry((counterparty, asset.into())).or_default() += amount;
        self.0.retain(|_, sum| *sum != 0);
    }
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn amount(value: &Value) -> Amount {
    (text(value).parse::<f64>().unwrap_or_default() * 100.0).round() as Amount
}
