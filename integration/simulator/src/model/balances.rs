//! A balance is the sum of what all current revisions move.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    definitions::{Control, Definitions, Move},
    fields::{Amount, Fields},
    members::Org,
    record::{Record, Revision},
};

/// The memo assets, whose balances are freezes and limits. That of a limit continues with the
/// limited asset.
pub(super) const FREEZE: &str = " freeze";
pub const LIMIT: &str = " limit ";

/// The way of an amount. Without `from` it is issued, and without `to` consumed.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Route {
    pub book: String,
    pub asset: String,
    pub from: Option<String>,
    pub to: Option<String>,
    /// As it is written, even if that day is closed.
    pub date: Option<String>,
    pub is_forced: bool,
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
        let sides = [
            (change != Balance::default()).then_some(&self.from),
            (change.posted != 0).then_some(&self.to),
        ];
        sides
            .into_iter()
            .flatten()
            .map(|account| account.as_deref().and_then(Org::of).unwrap_or(keeper))
            .collect()
    }

    /// What a change on it does to the payer, and then to the receiver.
    pub fn sides(
        &self,
        Balance { posted, reserved }: Balance,
    ) -> impl Iterator<Item = (Account, Balance)> {
        let sides = [
            (&self.from, Balance { posted: -posted, reserved }),
            (&self.to, Balance { posted, reserved: 0 }),
        ];
        sides.into_iter().filter(|(_, change)| *change != Balance::default()).map(
            |(name, change)| {
                let posted = if name.is_some() { change.posted } else { -change.posted };
                let name = name.clone().unwrap_or_default();
                (
                    Account { book: self.book.clone(), name, asset: self.asset.clone() },
                    Balance { posted, ..change },
                )
            },
        )
    }

    pub fn is_limit(&self) -> bool {
        self.asset.starts_with(LIMIT)
    }

    pub fn is_control(&self) -> bool {
        self.is_limit() || self.asset == FREEZE
    }

    pub fn is_issue(&self) -> bool {
        self.from.is_none() && !self.is_control()
    }

    pub fn needs_authority(&self) -> bool {
        self.is_forced || self.is_control()
    }

    /// Who must agree if it grows.
    pub fn consenting_payer(&self) -> Option<Org> {
        Org::of(self.from.as_ref()?).filter(|_| !self.is_forced)
    }

    /// Who must agree if it is taken back.
    pub fn receiver(&self) -> Option<Org> {
        Org::of(self.to.as_ref()?).filter(|_| !self.is_control())
    }
}

impl Account {
    pub fn is_control(&self) -> bool {
        self.asset.starts_with(LIMIT) || self.asset == FREEZE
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
    pub fn of(&self, account: &Account) -> Balance {
        self.0.get(account).copied().unwrap_or_default()
    }

    /// Whether an organisation's main account has something to spend.
    pub fn has_funds(&self, organisation: Org) -> bool {
        self.0.iter().any(|(account, balance)| {
            account.name == organisation.as_str()
                && !account.is_control()
                && balance.available() > 0
        })
    }

    pub fn apply(&mut self, flows: &Flows) {
        for (account, change) in flows.iter().flat_map(|(route, flow)| route.sides(*flow)) {
            self.0.entry(account).or_default().add(change);
        }
        self.0.retain(|_, balance| *balance != Balance::default());
    }
}

/// Whether some records of one transaction, with these changes, each spend an asset that is another
/// of them.
pub fn is_circular<'a>(
    changes: impl IntoIterator<Item = &'a Flows>,
    definitions: &Definitions,
) -> bool {
    let is_record = |route: &Route| definitions.books[&route.book].assets.is_some();
    let assets = |flows: &'a Flows, is_issue: bool| {
        let moved = flows
            .iter()
            .filter(move |(route, change)| route.from.is_none() == is_issue && change.posted > 0);
        moved
            .filter(move |(route, _)| is_record(route))
            .map(|(route, _)| (&route.book, &route.asset))
    };
    let feeds = |source, user| {
        assets(source, true).any(|issued| assets(user, false).any(|spent| spent == issued))
    };
    let mut left: Vec<_> = changes.into_iter().enumerate().collect();
    while let Some(sound) = left.iter().position(|&(own, user)| {
        left.iter().all(|&(other, source)| other == own || !feeds(source, user))
    }) {
        left.swap_remove(sound);
    }
    !left.is_empty()
}

impl Record {
    /// The amounts that a revision states, whatever its state.
    pub fn moves(&self, revision: &Revision) -> Vec<(Route, Amount)> {
        self.applicable_moves(revision).into_iter().flatten().collect()
    }

    pub fn has_incomplete_move(&self, revision: &Revision) -> bool {
        self.applicable_moves(revision).contains(&None)
    }

    /// Whether a revision is in a state that posts or reserves, but does not say what.
    pub fn lacks_field_to_move(&self, revision: &Revision) -> bool {
        let state = revision.content.state().to_owned();
        let states = self.type_of(revision).keyed.states.as_ref();
        let moves_now = states
            .is_none_or(|states| states.posted.contains(&state) || states.pending.contains(&state));
        moves_now && !revision.is_cancelled && self.has_incomplete_move(revision)
    }

    /// `None` for one that lacks a field.
    fn applicable_moves(&self, revision: &Revision) -> Vec<Option<(Route, Amount)>> {
        let content = &revision.content;
        let mut moves = Vec::new();
        for rule in &self.type_of(revision).keyed.moves {
            for subject in rule.subjects(content).filter(|subject| rule.applies_to(subject)) {
                let line = rule.each.as_ref().map(|_| content.merged(subject));
                moves.push(self.stated(rule, line.as_ref().unwrap_or(content)));
            }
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

    /// Those that its current revision may change. An upgrade also takes back the moves of an
    /// earlier version.
    pub fn books(&self) -> BTreeSet<&String> {
        let current = self.current();
        let versions = current.origin.definitions.versions(&self.name.record_type);
        let so_far = versions.filter(|kept| kept.version <= self.type_of(current).version);
        so_far.flat_map(|kept| &kept.keyed.moves).map(|rule| &rule.book).collect()
    }

    /// The organisations whose accounts a revision names.
    pub fn parties(&self, revision: &Revision) -> BTreeSet<Org> {
        let accounts =
            self.moves(revision).into_iter().flat_map(|(route, _)| [route.from, route.to]);
        accounts.filter_map(|account| Org::of(&account?)).collect()
    }

    fn stated(&self, rule: &Move, content: &Fields) -> Option<(Route, Amount)> {
        let read = |source: &Option<String>| match source {
            Some(source) => Some(Some(content.text(source)?.to_owned())),
            None => Some(None),
        };
        let asset = match rule.control {
            None => read(&rule.asset)?.unwrap_or_else(|| self.name.reference()),
            Some(Control::Limit) => format!("{LIMIT}{}", read(&rule.asset)??),
            Some(Control::Freeze) => FREEZE.into(),
        };
        let route = Route {
            book: rule.book.clone(),
            asset,
            from: read(&rule.from)?,
            to: read(&rule.to)?,
            date: read(&rule.date)?,
            is_forced: rule.forced,
        };
        Some(match content.amount(&rule.amount)? {
            amount @ ..0 if rule.signed => {
                (Route { from: route.to, to: route.from, ..route }, -amount)
            }
            amount => (route, amount),
        })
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

    /// Whether it has something that only its own edit, or a release, can end: a reservation or a
    /// control.
    pub fn is_binding(&self) -> bool {
        self.flows(self.current())
            .iter()
            .any(|(route, flow)| flow.reserved > 0 || (route.is_control() && flow.posted > 0))
    }

    /// What its current revision has changed.
    pub fn last_change(&self) -> Flows {
        self.change(self.previous(), self.current())
    }

    pub(super) fn change(&self, before: Option<&Revision>, after: &Revision) -> Flows {
        let mut flows = self.flows(after);
        for (route, old) in before.map(|before| self.flows(before)).unwrap_or_default() {
            flows
                .entry(route)
                .or_default()
                .add(Balance { posted: -old.posted, reserved: -old.reserved });
        }
        flows.retain(|_, change| *change != Balance::default());
        flows
    }
}
