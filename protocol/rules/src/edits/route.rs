//! Finds the steps that an upgrade must take again. A *route* is a sequence of steps from a first
//! state to the record's state.
//!
//! One route is enough, because all together would give an arbiter a veto. The ledger does not know
//! which route a record took. So a step is spared only if it is unchanged, and the record has
//! certainly taken it.

use std::collections::VecDeque;

use crate::registry::{States, Step};

/// Limit: most routes to a record's state among which the signers of an upgrade can choose. The
/// shortest ones count.
const MAX_ROUTES: usize = 4;
/// The search for routes ends after it has extended so many partial ones.
const MAX_EXTENSIONS: usize = 256;

/// The steps of a route that are due.
pub(super) type Route<'a> = Vec<&'a Step>;

/// Returns the routes of which an upgrade must meet one. The checks of the first always apply, and
/// the others have no further checks. `None` if no route leads to the state.
///
/// `passed` are the states under which the record got there, unless its steps no longer count.
pub(super) fn due_routes<'a>(
    states: &'a States,
    state: &str,
    passed: Option<&States>,
) -> Option<Vec<Route<'a>>> {
    let passed = passed.filter(|old| old.field == states.field);
    if passed.is_some_and(|old| keeps_all_routes(old, states, state)) {
        return Some(vec![]);
    }

    let taken = passed.map(|old| certain_steps(old, state)).unwrap_or_default();
    let mut routes = shortest_routes(states, state);
    for route in &mut routes {
        route.retain(|step| !taken.iter().any(|old| old.has_conditions_of(step)));
    }

    let checked = routes.first()?.clone();
    routes
        .retain(|route| route.iter().all(|step| step.checks.is_empty() || checked.contains(step)));
    Some(routes)
}

/// Returns whether each old route to a state is also a new one, with the same conditions.
fn keeps_all_routes(old: &States, new: &States, state: &str) -> bool {
    if !old.names().any(|name| name == state) {
        return false;
    }
    if !old.first.iter().all(|first| new.first.contains(first)) {
        return false;
    }

    let is_kept = |step: &Step| new.steps.iter().any(|later| step.has_conditions_of(later));
    old.steps_to(state).into_iter().all(is_kept)
}

/// Returns the last steps to a state, as far back as there is only one way.
fn certain_steps<'a>(states: &'a States, mut state: &'a str) -> Vec<&'a Step> {
    let mut steps = Vec::new();
    while !is_first(states, state) && steps.len() < states.steps.len() {
        let mut incoming = states.steps.iter().filter(|step| step.to == state);
        let Some(step) = incoming.next() else { break };
        if incoming.next().is_some() {
            break;
        }

        steps.push(step);
        state = &step.from;
    }
    steps
}

/// Searches backwards from a state, breadth first. No route visits a state twice.
fn shortest_routes<'a>(states: &'a States, state: &str) -> Vec<Route<'a>> {
    let mut routes = Vec::new();
    let mut partial_routes = VecDeque::from([Route::new()]);

    for _ in 0..MAX_EXTENSIONS {
        let Some(route) = partial_routes.pop_front() else { break };
        let start = route.first().map_or(state, |step| &step.from);
        if is_first(states, start) {
            routes.push(route);
            if routes.len() == MAX_ROUTES {
                break;
            }
            continue;
        }

        for step in states.steps.iter().filter(|step| step.to == start) {
            let is_loop = route.iter().any(|later| later.to == step.from);
            if !is_loop && partial_routes.len() < MAX_EXTENSIONS {
                partial_routes.push_back([&[step], &route[..]].concat());
            }
        }
    }
    routes
}

fn is_first(states: &States, state: &str) -> bool {
    states.first.iter().any(|first| first == state)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Each step is `FROM TO SIGNER`, and has a check if a fourth word follows.
    fn states(steps: &[&str]) -> States {
        let mut all = Vec::new();
        for step in steps {
            let words: Vec<_> = step.split(' ').collect();
            let policy = json!({"organisation": words[2], "role": "submitter"});
            let checks: Vec<_> = words[3..].iter().map(|rule| json!({"rule": rule})).collect();
            all.push(json!({"from": words[0], "to": words[1], "policy": policy, "checks": checks}));
        }
        serde_json::from_value(json!({"field": "status", "first": ["a"], "steps": all})).unwrap()
    }

    fn due(old: Option<&[&str]>, new: &[&str], state: &str) -> Option<Vec<String>> {
        let old = old.map(states);
        let new = states(new);
        let routes = due_routes(&new, state, old.as_ref())?;

        let names = |route: &Route<'_>| route.iter().map(|step| step.name()).collect::<Vec<_>>();
        Some(routes.iter().map(|route| names(route).join(", ")).collect())
    }

    const ESCROW: [&str; 4] = ["a b Buyer", "b d Seller", "b c Buyer", "c d Arbiter"];

    #[test]
    fn unchanged_routes_are_not_due() {
        let with_more = [&ESCROW[..], &["d e Bank", "a d Bank"]].concat();
        assert_eq!(due(Some(&ESCROW), &with_more, "d").unwrap(), [""; 0]);
    }

    #[test]
    fn only_the_changed_steps_of_a_single_route_are_due() {
        let old = ["a b Buyer", "b c Seller"];
        assert_eq!(due(Some(&old), &["a b Bank", "b c Seller"], "c").unwrap(), ["a → b"]);

        let longer = ["a b Buyer", "b x Bank", "x c Seller"];
        assert_eq!(due(Some(&old), &longer, "c").unwrap(), ["b → x, x → c"]);
    }

    #[test]
    fn unchanged_route_of_an_arbiter_does_not_spare_a_new_approval() {
        let new = ["a b Buyer", "b d Bank", "b c Buyer", "c d Arbiter"];
        let routes = due(Some(&ESCROW), &new, "d").unwrap();
        assert_eq!(routes, ["a → b, b → d", "a → b, b → c, c → d"]);
    }

    #[test]
    fn all_steps_are_due_if_none_counts() {
        assert_eq!(due(None, &ESCROW, "b").unwrap(), ["a → b"]);
        assert_eq!(due(None, &ESCROW, "a").unwrap(), [""]);
    }

    #[test]
    fn longer_route_is_no_choice_if_it_has_checks_of_its_own() {
        let new = ["a c Seller", "a b Buyer", "b c Arbiter false"];
        assert_eq!(due(None, &new, "c").unwrap(), ["a → c"]);
    }

    #[test]
    fn state_that_only_a_loop_reaches_has_no_route() {
        let new = ["a b Buyer", "x y Bank", "y x Bank"];
        assert_eq!(due(Some(&["a x Buyer"]), &new, "x"), None);
    }
}
