//! Promise 2 under a changed type: an upgrade gains nothing that its signers could not get by
//! cancelling the record and beginning again.

use crate::{
    coverage::{give_up, judge},
    model::{
        Account, Amount, Check, Fields, Model, Policy, Record, RecordType, Revision, Step,
        Transition,
    },
    violation::{Promise::Consent, Violation},
};

const ASSETS: &str = "upgrades: assets";

/// Checks the current revision of a record, if it is an upgrade that an honest node has seen.
pub fn check(record: &Record, model: &Model) -> Option<Violation> {
    let transition = record.last_transition();
    if !transition.is_upgrade() {
        return None;
    }

    let before = transition.before?;
    let upgrade = Upgrade { transition: &transition, before, model };

    let summary = if upgrade.changes_fixed_field() {
        "an upgrade changes a newly fixed field"
    } else if !upgrade.is_approved() {
        "an upgrade skips what a new record needs"
    } else {
        return None;
    };

    Some(Consent.violation(summary, &record.name))
}

/// Checks that each asset that a transaction upgrades was whole before it.
pub fn check_assets(records: &[&Record], model: &Model) -> Option<Violation> {
    for asset in UpgradedAsset::all(records, model) {
        if model.decisions.is_misstated(&asset.account.book) {
            give_up(ASSETS, "a false restatement may have changed the balance");
            continue;
        }

        judge(ASSETS);
        if asset.was_sold(records, model) {
            return Some(Consent.violation("a sold asset is upgraded", &asset.record.name));
        }
    }
    None
}

/// What a record had issued of itself before its upgrade.
pub struct UpgradedAsset<'a> {
    record: &'a Record,
    pub account: Account,
    amount: Amount,
}

impl<'a> UpgradedAsset<'a> {
    /// `records` are those of one transaction.
    pub fn all(records: &[&'a Record], model: &Model) -> Vec<Self> {
        let mut assets = Vec::new();
        for record in records.iter().filter(|record| record.last_transition().is_upgrade()) {
            let Some(before) = record.previous() else { continue };
            for (route, flow) in record.flows(before) {
                let has_records = model.definitions.books[&route.book].assets.is_some();
                let issues_record = route.is_issue() && has_records;
                if issues_record && let Some(name) = route.to {
                    let account = Account { book: route.book, name, asset: route.asset };
                    assets.push(Self { record, account, amount: flow.posted });
                }
            }
        }
        assets
    }

    pub fn was_sold(&self, records: &[&Record], model: &Model) -> bool {
        available_before(&self.account, records, model) < self.amount
    }
}

fn available_before(account: &Account, records: &[&Record], model: &Model) -> Amount {
    let mut available = model.balances.of(account).available();
    for (route, flow) in records.iter().flat_map(|record| record.last_change()) {
        for (side, change) in route.sides(flow) {
            if side == *account {
                available -= change.available();
            }
        }
    }
    available
}

struct Upgrade<'a> {
    transition: &'a Transition<'a>,
    before: &'a Revision,
    model: &'a Model,
}

impl Upgrade<'_> {
    fn changes_fixed_field(&self) -> bool {
        let changes = self.transition.changes();
        let mut fixed = self.transition.terms.keyed.fixed.iter();
        fixed.any(|field| {
            changes.contains(field.as_str()) && self.before.content.0.contains_key(field)
        })
    }

    /// Whether its signers could create the record, and take it to its state. They need not repeat
    /// what the old version has asked for, too, unless the record now moves more.
    fn is_approved(&self) -> bool {
        let Transition { terms, former_terms, .. } = self.transition;
        let earlier = if self.moves_more() { None } else { Some(*former_terms) };

        let is_created = earlier.is_some_and(|old| old.policy == terms.policy)
            || terms.policy.iter().all(|policy| self.is_met(policy));
        let Some(states) = &terms.keyed.states else { return is_created };

        // A state that the old version had no route to is no gain.
        let state = self.before.content.state();
        if earlier.is_some_and(|old| !reachable_states(old, |_| true).contains(&state)) {
            return is_created;
        }

        let can_take =
            |step: &Step| earlier.is_some_and(|old| has_step(old, step)) || self.can_repeat(step);
        let has_no_state = state.is_empty() && !states.first.is_empty();
        is_created && (has_no_state || reachable_states(terms, can_take).contains(&state))
    }

    fn moves_more(&self) -> bool {
        let record = self.transition.record;
        let old = record.totals(self.before);
        let new = record.totals(self.transition.after);
        new.iter().any(|(route, amount)| amount > old.get(route).unwrap_or(&0))
    }

    fn can_repeat(&self, step: &Step) -> bool {
        // Whether a keeper or a holder can read a link is a matter of other checkers.
        let is_private = self.transition.record.tag.is_some();
        let passes = |check: &Check| {
            (check.reads_link() && is_private) || self.transition.passes(*check, self.model)
        };
        step.policy.iter().all(|policy| self.is_met(policy)) && step.checks.iter().all(passes)
    }

    fn is_met(&self, policy: &Policy) -> bool {
        let after = self.transition.after;
        let mut content: Fields = after.content.clone();

        // Without moves, a sub-account names no organisation.
        if self.transition.terms.keyed.moves.is_empty() {
            content.0.retain(|_, value| value.as_str().is_none_or(|text| !text.contains('/')));
        }
        policy.is_met(&after.origin.signers, &content)
    }
}

fn has_step(record_type: &RecordType, step: &Step) -> bool {
    record_type
        .step(&step.from, &step.to)
        .is_some_and(|own| own.policy == step.policy && own.checks == step.checks)
}

fn reachable_states(record_type: &RecordType, can_take: impl Fn(&Step) -> bool) -> Vec<&str> {
    let first = record_type.keyed.states.iter().flat_map(|states| &states.first);
    let mut reached: Vec<_> = first.map(String::as_str).collect();
    for _ in record_type.steps() {
        for step in record_type.steps() {
            let is_next = reached.contains(&&*step.from) && !reached.contains(&&*step.to);
            if is_next && can_take(step) {
                reached.push(&step.to);
            }
        }
    }
    reached
}
