//! A run leaves posted amounts as they are, unless its user has named the record or consented.

use std::collections::BTreeMap;

use super::command::{Command, SignedRevision};
use crate::{
    history::Action,
    model::{Amount, Org, Route},
    violation::Violation,
};

pub fn check(command: &Command, revision: &SignedRevision<'_>) -> Option<Violation> {
    if command.flags.consent || command.choice.as_ref()?.names_records() {
        return None;
    }

    let own = Some(command.own);
    let changes = posted_changes(revision);

    // Nobody pays for what is issued to the user's own organisation.
    let is_free = |route: &Route, change| change > 0 && route.is_issue() && route.receiver() == own;
    let reprices = changes.iter().any(|(route, change)| !is_free(route, *change));
    if reprices && matches!(command.action, Action::UpgradeRun(_)) {
        return revision.violation("a run of upgrades changes a posted amount");
    }

    // An organisation loses nothing by what returns from one of its accounts to another.
    let payer = |route: &Route| route.from.as_deref().and_then(Org::of);
    let is_returned = |route: &Route| route.receiver() == own && payer(route) != own;
    if changes.iter().any(|(route, change)| *change < 0 && is_returned(route)) {
        return revision.violation("a run over a filter returns a posted amount");
    }
    None
}

/// Returns what a revision adds to the posted amounts, whatever their value dates.
fn posted_changes(revision: &SignedRevision<'_>) -> BTreeMap<Route, Amount> {
    let mut changes = BTreeMap::new();
    for (route, change) in revision.transition().change() {
        *changes.entry(Route { date: None, ..route }).or_default() += change.posted;
    }

    changes.retain(|_, change| *change != 0);
    changes
}
