//! Runs one seed after another.

use minidlt_sandbox::Result;

use crate::{coverage::Coverage, feature::Feature, generator::Generator, simulation::Simulation};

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
}

impl Search {
    pub fn run(&mut self, seed: u64) -> Result<Simulation> {
        let mut generator = Generator::new(seed, self.rules);
        generator.features.extend(&self.with);
        generator.features.retain(|feature| !self.without.contains(feature));
        let mut simulation = Simulation::generate(generator, ACTIONS)?;
        self.operations += simulation.outcomes.len();
        self.coverage.merge(std::mem::take(&mut simulation.coverage));
        Ok(simulation)
    }
}
