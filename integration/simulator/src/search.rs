//! Runs one seed after another.

use std::collections::BTreeMap;

use minidlt_sandbox::Result;

use crate::{
    coverage::Coverage, feature::Feature, generator::Generator, simulation::Simulation,
    violation::KnownFault,
};

/// The length of a history. Longer ones have more records, but the same combinations.
pub const ACTIONS: usize = 100;

#[derive(Default)]
pub struct Search {
    /// Keeps all histories under this version of the rules.
    pub rules: Option<u32>,
    /// Each history has these features, whatever its seed chooses.
    pub with: Vec<Feature>,
    /// No history has these.
    pub without: Vec<Feature>,
    pub operations: usize,
    pub coverage: Coverage,
    pub known_faults: BTreeMap<KnownFault, Occurrences>,
}

pub struct Occurrences {
    pub first_seed: u64,
    pub count: usize,
}

impl Search {
    pub fn run(&mut self, seed: u64) -> Result<Simulation> {
        let mut generator = Generator::new(seed, self.rules);
        generator.features.extend(&self.with);
        generator.features.retain(|feature| !self.without.contains(feature));
        let mut simulation = Simulation::generate(generator, ACTIONS)?;
        self.operations += simulation.outcomes.len();
        self.coverage.merge(std::mem::take(&mut simulation.coverage));
        for fault in simulation.violations().iter().filter_map(|violation| violation.fault) {
            self.known_faults
                .entry(fault)
                .or_insert(Occurrences { first_seed: seed, count: 0 })
                .count += 1;
        }
        Ok(simulation)
    }
}
