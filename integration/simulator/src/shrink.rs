//! Removes from a history all that a violation does not need: actions, types, options and fields.
//!
//! Libraries such as proptest shrink the random choices. Here each choice depends on the ledger's
//! state, so dropping one would change the meaning of all later ones. This works on the history's
//! JSON instead, and so needs no code for new actions.

use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::{history::History, simulation::Simulation, violation::Violation};

/// After so many replays, the shortest history so far is the result.
const MAX_REPLAYS: usize = 5_000;

/// These stay, or a victim would seem to agree to what is done to it.
const REFUSALS: &str = "refusing";

struct Shrinker<'a> {
    violation: &'a Violation,
    json: Value,
    best: Simulation,
    replays: usize,
}

pub fn shrink(simulation: Simulation, violation: &Violation) -> Simulation {
    let mut shrinker =
        Shrinker { violation, json: json!(simulation.history), best: simulation, replays: 0 };
    shrinker.attempt("/setup", |setup| setup.as_object_mut()?.remove("faults").map(drop));

    loop {
        let before = shrinker.best.history.clone();
        shrinker.shorten("/actions");
        shrinker.simplify("");
        if shrinker.best.history == before {
            return shrinker.best;
        }
    }
}

impl Shrinker<'_> {
    fn length(&self, list: &str) -> usize {
        self.json.pointer(list).and_then(Value::as_array).map_or(0, Vec::len)
    }

    /// Removes ever smaller runs of items, from the end.
    fn shorten(&mut self, list: &str) {
        let mut run = self.length(list).div_ceil(2);
        while run > 0 {
            let mut end = self.length(list);
            while end > 0 {
                let start = end.saturating_sub(run);
                self.attempt(list, |items| {
                    items.as_array_mut().map(|items| drop(items.drain(start..end)))
                });
                end = start;
            }
            run /= 2;
        }
    }

    fn simplify(&mut self, pointer: &str) {
        if let Some(members) = self.json.pointer(pointer).and_then(Value::as_object) {
            for name in members.keys().filter(|name| *name != REFUSALS).cloned().collect::<Vec<_>>()
            {
                self.attempt(pointer, |object| object.as_object_mut()?.remove(&name).map(drop));
                self.simplify(&format!("{pointer}/{name}"));
            }
        } else {
            self.shorten(pointer);
            (0..self.length(pointer))
                .for_each(|index| self.simplify(&format!("{pointer}/{index}")));
        }
    }

    /// Keeps a removal if the violation stays.
    fn attempt(
        &mut self,
        pointer: &str,
        remove: impl FnOnce(&mut Value) -> Option<()>,
    ) -> Option<()> {
        let mut json = self.json.clone();
        remove(json.pointer_mut(pointer)?)?;
        let history = History::deserialize(&json).ok()?;
        if history != self.best.history {
            self.replays += 1;
            let simulation =
                (self.replays <= MAX_REPLAYS).then(|| Simulation::replay(&history))?.ok()?;
            simulation.violations().iter().find(|violation| violation.is_like(self.violation))?;
            self.best = simulation;
        }
        self.json = json;
        Some(())
    }
}
