//! What accepted edits have done in books. No option shows it, because it depends on contents and
//! balances.

use crate::model::{Flows, Model, Movement, Record};

type Test = fn(&Edit<'_>) -> bool;

pub const CASES: &[(&str, Test)] = &[
    ("a limit changes", |edit| edit.flows.keys().any(|route| route.is_limit())),
    ("a freeze changes", |edit| {
        edit.flows.keys().any(|route| route.is_control() && !route.is_limit())
    }),
    ("a move is forced", |edit| edit.flows.keys().any(|route| route.is_forced)),
    ("a frozen account loses", |edit| {
        edit.debits().any(|debit| edit.model.balances.is_frozen(&debit.account))
    }),
    ("credit is used", uses_credit),
    ("an authority cancels", |edit| edit.record.last_transition().is_cancelled_by_authority()),
    ("a step is deferred", is_deferred),
    ("an amount is negative", is_negative),
    ("a condition is false", skips_move),
    ("a payment is netted", is_netted),
];

/// The codes of the refusals that are counted with them.
pub const REFUSALS: [&str; 5] =
    ["account-frozen", "limit-exceeded", "forced-shortfall", "date-closed", "date-in-future"];

pub struct Edit<'a> {
    record: &'a Record,
    flows: &'a Flows,
    /// Those of its whole transaction.
    movements: &'a [Movement],
    model: &'a Model,
}

impl Edit<'_> {
    fn debits(&self) -> impl Iterator<Item = &Movement> {
        self.movements
            .iter()
            .filter(|movement| movement.change.available() < 0 && !movement.account.name.is_empty())
    }
}

/// The cases in a transaction that has revised the records at these positions.
pub fn find(revised: &[usize], model: &Model) -> Vec<(&'static str, &'static str)> {
    let records = || revised.iter().map(|position| &model.records[*position]);
    let changes: Vec<_> = records().map(Record::last_change).collect();
    let movements = &Movement::all(&changes);
    let mut found = Vec::new();
    for (record, flows) in records().zip(&changes) {
        let place = match record.tag {
            None => "public",
            Some(_) if model.has_dishonest_keeper(record) => "dishonest keeper",
            Some(_) => "private",
        };
        let edit = Edit { record, flows, movements, model };
        found.extend(
            CASES.iter().filter(|(_, applies)| applies(&edit)).map(|(case, _)| (*case, place)),
        );
    }
    found
}

fn uses_credit(edit: &Edit<'_>) -> bool {
    let balances = &edit.model.balances;
    edit.debits().any(|debit| {
        balances.of(&debit.account).available() < 0 && balances.limit(&debit.account) > 0
    })
}

fn is_deferred(Edit { record, flows, .. }: &Edit<'_>) -> bool {
    flows.iter().any(|(route, change)| {
        change.posted != 0 && record.current().origin.value_date(route) != route.date
    })
}

fn is_negative(Edit { record, flows, .. }: &Edit<'_>) -> bool {
    let current = record.current();
    let mut signed = record.type_of(current).keyed.moves.iter().filter(|rule| rule.signed);
    !flows.is_empty()
        && signed.any(|rule| current.content.amount(&rule.amount).is_some_and(|amount| amount < 0))
}

fn skips_move(Edit { record, .. }: &Edit<'_>) -> bool {
    let current = record.current();
    let mut payments =
        record.type_of(current).keyed.moves.iter().filter(|rule| !rule.needs_authority());
    payments.any(|rule| rule.subjects(&current.content).any(|subject| !rule.applies_to(subject)))
}

fn is_netted(Edit { record, movements, model, .. }: &Edit<'_>) -> bool {
    !model.has_dishonest_keeper(record)
        && model.balances.overdraft(movements, &model.definitions).is_some()
}
