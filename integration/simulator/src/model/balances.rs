//! A balance is the sum of what all current revisions move.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    definitions::{Definitions, Move},
    fields::{Amount, Fields},
    members::Org,
    record::{Record, Revision},
};

/// The way of an amount. Without `from` it is issued, and without `to` consumed.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Route {
    pub book: String,
    pub asset: String,
    pub from: Option<String>,
    pub to: Option<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Balance {
    pub posted: Amount,
    pub reserved: Amount,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Account {
    pub book: String,
    /// Empty for the amount outstanding.
    pub name: String,
    pub asset: String,
}

pub type Flows = BTreeMap<Route, Balance>;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Balances(pub BTreeMap<Account, Balance>);

impl Route {
    /// Whose accounts a change on it moves. The amount outstanding is the keeper's.
    pub fn owners(&self, change: Balance, keeper: Org) -> Vec<Org> {
        let sides = [(change != Balance::default()).then_some(&self.from), (change.posted != 0).then_some(&self.to)];
        sides.into_iter().flatten().map(|account| account.as_deref().and_then(Org::of).unwrap_or(keeper)).collect()
    }

    fn overdraws(&self, change: Balance, account: &Account, after: Balance) -> bool {
        let is_payer = self.from.as_ref() == Some(&account.name);
        let is_receiver = self.to.as_ref() == Some(&account.name);
        let takes = (is_payer && (change.posted > 0 || change.reserved > 0)) || (is_receiver && change.posted < 0);
        let releases = is_payer && change.reserved < 0;
        self.book == account.book
            && self.asset == account.asset
            && ((takes && after.available() < 0) || (releases && after.reserved < 0))
    }
}

impl Balance {
    pub fn available(self) -> Amount {
        self.posted - self.reserved
    }

    pub fn add(&mut self, other: Self) {
        self.posted += other.posted;
        self.reserved += other.reserved;
    }
}

impl Balances {
    pub fn apply(&mut self, flows: &Flows) {
        for (route, &Balance { posted, reserved }) in flows {
            let mut add = |name: &Option<String>, gain: Amount, reserved: Amount| {
                let posted = if name.is_some() { gain } else { -gain };
                let name = name.clone().unwrap_or_default();
                let account = Account { book: route.book.clone(), name, asset: route.asset.clone() };
                self.0.entry(account).or_default().add(Balance { posted, reserved });
            };
            add(&route.from, -posted, reserved);
            add(&route.to, posted, 0);
        }
        self.0.retain(|_, balance| *balance != Balance::default());
    }

    /// An account from which these flows have taken more than was available, or released more than was reserved.
    pub fn overdraft(&self, flows: &Flows) -> Option<(&Account, &Balance)> {
        self.0
            .iter()
            .find(|(account, after)| flows.iter().any(|(route, change)| route.overdraws(*change, account, **after)))
    }

    /// An account that has paid itself more than it had, in a transaction with these changes. Its other credits count,
    /// and its other debits come later. Rules 4 allow this.
    pub fn uncovered_self_transfer<'a>(&self, changes: impl IntoIterator<Item = &'a Flows>) -> Option<Account> {
        let changes = Vec::from_iter(changes.into_iter().flatten());
        let needs_cover =
            |route: &Route, change: &Balance| route.from == route.to && change.posted > 0.max(-change.reserved);
        changes.iter().enumerate().filter(|(_, (route, change))| needs_cover(route, change)).find_map(
            |(position, (own, paid))| {
                let account = Account { book: own.book.clone(), name: own.from.clone()?, asset: own.asset.clone() };
                let mut available = self.0.get(&account).copied().unwrap_or_default().available();
                // Undoes all that came after it.
                for (other, (route, change)) in changes.iter().enumerate() {
                    available += match (route.from == own.from, route.to == own.from) {
                        _ if route.book != own.book || route.asset != own.asset => 0,
                        (true, true) if !needs_cover(route, change) => change.reserved.max(0),
                        (true, true) if other > position => change.reserved,
                        (true, false) => (change.posted + change.reserved).max(0),
                        (false, true) => (-change.posted).max(0),
                        _ => 0,
                    };
                }
                (available < paid.posted).then_some(account)
            },
        )
    }
}

/// Whether some records of one transaction, with these changes, each spend an asset that is another of them.
pub fn is_circular<'a>(changes: impl IntoIterator<Item = &'a Flows>, definitions: &Definitions) -> bool {
    let is_record = |route: &Route| definitions.books[&route.book].assets.is_some();
    let assets = |flows: &'a Flows, is_issue: bool| {
        let moved = flows.iter().filter(move |(route, change)| route.from.is_none() == is_issue && change.posted > 0);
        moved.filter(move |(route, _)| is_record(route)).map(|(route, _)| (&route.book, &route.asset))
    };
    let feeds = |source, user| assets(source, true).any(|issued| assets(user, false).any(|spent| spent == issued));
    let mut left = Vec::from_iter(changes.into_iter().enumerate());
    while let Some(sound) =
        left.iter().position(|&(own, user)| left.iter().all(|&(other, source)| other == own || !feeds(source, user)))
    {
        left.swap_remove(sound);
    }
    !left.is_empty()
}

impl Record {
    /// The amounts that a revision states, whatever its state.
    pub fn moves(&self, revision: &Revision) -> Vec<(Route, Amount)> {
        let content = &revision.content;
        let mut moves = Vec::new();
        for rule in &self.type_of(revision).keyed.moves {
            let Some(list) = &rule.each else {
                moves.extend(self.stated(rule, content));
                continue;
            };
            let lines = content.0.get(&list[1..]).and_then(|lines| lines.as_array()).into_iter().flatten();
            moves.extend(lines.filter_map(|line| self.stated(rule, &content.merged(line.as_object()?))));
        }
        moves
    }

    /// The sum of those amounts on each route.
    pub fn totals(&self, revision: &Revision) -> BTreeMap<Route, Amount> {
        let mut totals = BTreeMap::new();
        for (route, amount) in self.moves(revision) {
            *totals.entry(route).or_default() += amount;
        }
        totals
    }

    /// Those that its current revision may change. An upgrade also takes back the moves of an earlier version.
    pub fn books(&self) -> BTreeSet<&String> {
        let current = self.current();
        let versions = current.origin.definitions.versions(&self.name.record_type);
        let so_far = versions.filter(|kept| kept.version <= self.type_of(current).version);
        so_far.flat_map(|kept| &kept.keyed.moves).map(|rule| &rule.book).collect()
    }

    /// The organisations whose accounts a revision names.
    pub fn parties(&self, revision: &Revision) -> BTreeSet<Org> {
        let accounts = self.moves(revision).into_iter().flat_map(|(route, _)| [route.from, route.to]);
        accounts.filter_map(|account| Org::of(&account?)).collect()
    }

    fn stated(&self, rule: &Move, content: &Fields) -> Option<(Route, Amount)> {
        let read = |source: &Option<String>| match source {
            Some(source) => Some(Some(content.text(source)?.to_owned())),
            None => Some(None),
        };
        let asset = read(&rule.asset)?.unwrap_or_else(|| self.name.reference());
        let route = Route { book: rule.book.clone(), asset, from: read(&rule.from)?, to: read(&rule.to)? };
        Some((route, content.amount(&rule.amount)?))
    }

    /// What a revision posts and reserves while it is current.
    pub fn flows(&self, revision: &Revision) -> Flows {
        let states = self.type_of(revision).keyed.states.as_ref();
        let state = revision.content.state().to_owned();
        let is_posted = states.is_none_or(|states| states.posted.contains(&state));
        let is_pending = states.is_some_and(|states| states.pending.contains(&state));
        let mut flows = Flows::new();
        for (route, amount) in self.moves(revision).into_iter().filter(|_| !revision.is_cancelled) {
            if is_posted {
                flows.entry(route).or_default().posted += amount;
            } else if is_pending && route.from.is_some() {
                flows.entry(route).or_default().reserved += amount;
            }
        }
        flows
    }

    /// What its current revision has changed.
    pub fn last_change(&self) -> Flows {
        let mut flows = self.flows(self.current());
        for (route, old) in self.previous().map(|previous| self.flows(previous)).unwrap_or_default() {
            flows.entry(route).or_default().add(Balance { posted: -old.posted, reserved: -old.reserved });
        }
        flows.retain(|_, change| *change != Balance::default());
        flows
    }
}
