//! Whether balances cover what was taken from them, as `protocol/docs/authority.md` says it.

use super::{
    balances::{Account, Balance, Balances, FREEZE, Flows, LIMIT},
    definitions::Definitions,
    fields::Amount,
};

/// What an edit does to one account.
#[derive(Debug, Clone)]
pub struct Movement {
    pub account: Account,
    pub change: Balance,
    /// Its position among the edits that are judged together.
    pub edit: usize,
    pub is_forced: bool,
    pub is_to_itself: bool,
}

impl Movement {
    /// Those of some edits: first the credits, then the payments to oneself, then the debits.
    pub fn all<'a>(changes: impl IntoIterator<Item = &'a Flows>) -> Vec<Self> {
        let mut credits = Vec::new();
        let mut own = Vec::new();
        let mut debits = Vec::new();
        for (edit, flows) in changes.into_iter().enumerate() {
            for (route, flow) in flows {
                let is_to_itself = route.from == route.to;
                let posted = if is_to_itself { flow.posted.max(0) } else { flow.posted };
                for (account, change) in route.sides(Balance { posted, ..*flow }) {
                    let turn = match change.available() {
                        _ if is_to_itself && posted > 0.max(-flow.reserved) => &mut own,
                        ..0 => &mut debits,
                        _ => &mut credits,
                    };
                    turn.push(Self {
                        account,
                        change,
                        edit,
                        is_forced: route.is_forced,
                        is_to_itself,
                    });
                }
            }
        }
        credits.into_iter().chain(own).chain(debits).collect()
    }

    /// Whether a keeper must judge its transaction alone.
    pub fn prevents_netting(&self) -> bool {
        self.is_forced || self.is_to_itself || self.account.is_control()
    }

    fn takes(&self) -> bool {
        !self.account.name.is_empty() && is_loss(self.change)
    }
}

fn is_loss(change: Balance) -> bool {
    change.posted < 0 || change.available() < 0
}

fn total(movements: &[Movement], account: &Account, counts: impl Fn(&Movement) -> bool) -> Balance {
    let mut sum = Balance::default();
    for movement in
        movements.iter().filter(|movement| movement.account == *account && counts(movement))
    {
        sum.add(movement.change);
    }
    sum
}

/// These are the balances after the movements.
impl Balances {
    pub fn limit(&self, account: &Account) -> Amount {
        self.of(&Account { asset: format!("{LIMIT}{}", account.asset), ..account.clone() }).posted
    }

    pub fn is_frozen(&self, account: &Account) -> bool {
        let has_freeze = |name: &str| {
            self.of(&Account {
                book: account.book.clone(),
                name: name.into(),
                asset: FREEZE.into(),
            })
            .posted
                > 0
        };
        let owner = account.name.split_once('/').map(|(owner, _)| owner);
        !account.is_control() && (has_freeze(&account.name) || owner.is_some_and(has_freeze))
    }

    pub fn cover(&self, movements: &[Movement], definitions: &Definitions) -> bool {
        self.overdraft(movements, definitions).is_none()
            && self.excessive_release(movements).is_none()
            && self.frozen_payer(movements).is_none()
    }

    /// An account that has paid more than it may.
    pub fn overdraft<'a>(
        &self,
        movements: &'a [Movement],
        definitions: &Definitions,
    ) -> Option<&'a Account> {
        let mut debits = movements.iter().enumerate().filter(|(_, movement)| movement.takes());
        debits.find_map(|(position, Movement { account, is_to_itself, .. })| {
            let closing = self.of(account).available();
            let before = |later: &[Movement]| closing - total(later, account, |_| true).available();
            let lowest = if *is_to_itself {
                closing.min(before(&movements[position + 1..]))
            } else {
                closing
            };
            let floor = match definitions.authority(&account.book) {
                Some(_) => before(movements).min(-self.limit(account)),
                None => 0,
            };
            let loses_by_force =
                total(movements, account, |movement| movement.is_forced).available() < 0;
            (lowest < floor || (loses_by_force && closing < 0)).then_some(account)
        })
    }

    /// An account that has released more than it had reserved.
    pub fn excessive_release<'a>(&self, movements: &'a [Movement]) -> Option<&'a Account> {
        let releases = movements.iter().filter(|movement| movement.change.reserved < 0);
        releases.map(|release| &release.account).find(|account| self.of(account).reserved < 0)
    }

    /// A frozen account that has lost by an edit, apart from forced moves.
    pub fn frozen_payer<'a>(&self, movements: &'a [Movement]) -> Option<&'a Account> {
        let mut debits = movements
            .iter()
            .filter(|movement| movement.takes() && self.is_frozen(&movement.account));
        debits.find_map(|Movement { account, edit, .. }| {
            is_loss(total(movements, account, |other| other.edit == *edit && !other.is_forced))
                .then_some(account)
        })
    }
}
