//! Whose transactions a keeper decides together. One that expires, is withdrawn or reaches no
//! validator voids the whole decision. So after such a loss, its authors' organisations are tried
//! one by one, and one that fails alone comes last.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use minidlt_protocol::types::Name;

/// Limit: how long an organisation whose transactions have voided a keeper's decision is served
/// only when no other waits.
const DEFERRED_FOR: Duration = Duration::from_secs(60);

#[derive(Clone, Default)]
pub struct Turns {
    /// Those that are decided alone, each from this uptime on, or earlier if no other waits.
    suspects: BTreeMap<Name, Duration>,
    /// Whether the last turn was a suspect's.
    was_suspect: bool,
}

impl Turns {
    /// Chooses the waiting organisations that the next decision serves.
    pub fn next(&mut self, waiting: &BTreeSet<Name>, now: Duration) -> BTreeSet<Name> {
        let others: BTreeSet<_> =
            waiting.iter().filter(|one| !self.suspects.contains_key(*one)).cloned().collect();
        let suspect = self
            .suspects
            .iter()
            .filter(|(one, _)| waiting.contains(*one))
            .min_by_key(|(_, due)| **due);
        let suspect =
            suspect.filter(|(_, due)| others.is_empty() || (**due <= now && !self.was_suspect));
        self.was_suspect = suspect.is_some();
        suspect.map_or(others, |(one, _)| [one.clone()].into())
    }

    /// Whether a decision for these must give way to one for others that wait.
    pub fn gives_way(
        &self,
        served: &BTreeSet<Name>,
        waiting: &BTreeSet<Name>,
        now: Duration,
    ) -> bool {
        let is_deferred = |one: &Name| self.suspects.get(one).is_some_and(|due| *due > now);
        served.iter().all(is_deferred) && !waiting.iter().all(is_deferred)
    }

    pub fn committed(&mut self, served: &BTreeSet<Name>, now: Duration) {
        self.suspects.retain(|one, due| !served.contains(one) || *due > now);
    }

    pub fn voided(&mut self, served: BTreeSet<Name>, now: Duration) {
        let due = if served.len() == 1 { now + DEFERRED_FOR } else { now };
        self.suspects.extend(served.into_iter().map(|one| (one, due)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn organisation_that_voids_decisions_comes_last() {
        let names = |text: &str| {
            text.split(' ').map(|name| name.parse::<Name>().unwrap()).collect::<BTreeSet<_>>()
        };
        let mut turns = Turns::default();
        let all = names("Bad Good Other");
        let now = Duration::ZERO;
        let mut served = Vec::new();
        for _ in 0..6 {
            let next = turns.next(&all, now);
            served.push(next.iter().map(Name::as_str).collect::<Vec<_>>().join(" "));
            if next.is_superset(&names("Bad")) {
                turns.voided(next, now)
            } else {
                turns.committed(&next, now)
            }
        }
        assert_eq!(served, ["Bad Good Other", "Bad", "Good", "Good", "Other", "Good Other"]);
        assert_eq!(turns.next(&names("Bad"), now), names("Bad"));
        assert!(
            turns.gives_way(&names("Bad"), &all, now)
                && !turns.gives_way(&names("Bad"), &names("Bad"), now)
        );
        turns.next(&all, now);
        assert_eq!(turns.next(&all, now + DEFERRED_FOR), names("Bad"));
    }
}
