//! Random histories with the types of an application, such as a shipped example.
//!
//! ```text
//! a scenario's network ─▶ its edits ─▶ variations ─▶ a new network ─▶ records ─▶ checks
//! ```
//!
//! Random fields would never pass a real type's checks. So a history repeats the edits of a
//! scenario, and tries variations in between. The types are read as JSON, and their checks are left
//! to the ledger.

mod actions;
mod checks;
mod records;
mod terms;
mod variations;

use std::fmt;

use minidlt_sandbox::{Error, Network, Result};

use self::{actions::Action, records::Records, variations::Script};
use crate::violation::{Promise, Violation};

/// How many variations follow the scenario's last edit.
const LAST_VARIATIONS: usize = 40;

/// A scenario that has run.
pub struct Example {
    /// Its network before the first block.
    beginning: Network,
    records: Records,
}

/// One history of an example.
pub struct Trial {
    network: Network,
    records: Records,
    outcomes: Vec<Outcome>,
    pub violation: Option<Violation>,
}

struct Outcome {
    action: Action,
    result: Result<()>,
}

impl Example {
    /// `played` is the network on which the scenario has run.
    pub fn new(played: &Network) -> Result<Self> {
        let genesis = played.chain.genesis.as_ref().clone();
        let beginning = Network::new(genesis, played.keyring.clone())?;

        let mut records = Records::default();
        records.observe(played)?;
        Ok(Self { beginning, records })
    }

    /// Returns the history of a seed. If it breaks a promise, it has only the actions that this needs.
    pub fn run(&self, seed: u64) -> Trial {
        let mut script = Script::new(&self.records, seed);
        let mut trial = Trial::new(&self.beginning);

        let mut variations_left = LAST_VARIATIONS;
        while variations_left > 0 && trial.violation.is_none() {
            if script.has_ended() {
                variations_left -= 1;
            }
            if let Some(action) = script.action(&trial.network, &trial.records) {
                trial.perform(action);
            }
        }

        match trial.violation.clone() {
            Some(violation) => self.shrink(trial, &violation),
            None => trial,
        }
    }

    fn shrink(&self, mut best: Trial, violation: &Violation) -> Trial {
        for left_out in (0..best.outcomes.len()).rev() {
            let mut trial = Trial::new(&self.beginning);
            for (position, outcome) in best.outcomes.iter().enumerate() {
                if position != left_out && trial.violation.is_none() {
                    trial.perform(outcome.action.clone());
                }
            }

            if trial.violation.as_ref().is_some_and(|found| found.is_like(violation)) {
                best = trial;
            }
        }
        best
    }
}

impl Trial {
    fn new(beginning: &Network) -> Self {
        Self {
            network: beginning.clone(),
            records: Records::default(),
            outcomes: vec![],
            violation: None,
        }
    }

    /// Returns how many actions took effect that the scenario does not have.
    pub fn accepted_variations(&self) -> usize {
        let accepted = self.outcomes.iter().filter(|outcome| outcome.result.is_ok());
        accepted.filter(|outcome| outcome.action.is_variation).count()
    }

    fn perform(&mut self, action: Action) {
        let result = action.perform(&mut self.network);

        let verdict = match &result {
            Err(fault @ Error::Fault(_)) => Err(fault.clone()),
            _ => self.check(),
        };
        self.violation = match verdict {
            Ok(violation) => violation,
            Err(cause) => Some(Promise::NoVeto.violation("a node stops", cause)),
        };
        self.outcomes.push(Outcome { action, result });
    }

    fn check(&mut self) -> Result<Option<Violation>> {
        let revised = self.records.observe(&self.network)?;
        if revised.is_empty() {
            return Ok(None);
        }

        for position in revised {
            let record = &self.records.all[position];
            if let Some(violation) = checks::check_revision(record, &self.network)? {
                return Ok(Some(violation));
            }
        }
        checks::check_nodes(&self.records, &self.network)
    }
}

/// The story.
impl fmt::Display for Trial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (outcome, number) in self.outcomes.iter().zip(1..) {
            writeln!(f, "{number:>3}. {}.", outcome.action)?;
            if let Err(error) = &outcome.result {
                writeln!(f, "     Refused: {error}.")?;
            }
        }

        match &self.violation {
            Some(violation) => writeln!(f, "Broken promise: {violation}."),
            None => Ok(()),
        }
    }
}
