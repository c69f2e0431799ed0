//! Promise 10: rebuilt state equals live state, and what a node proves verifies and is true.

mod inquiry;
mod proof;
mod rebuilding;

use minidlt_sandbox::{Error, Result};

pub use self::rebuilding::check_registry;
use self::{inquiry::Inquiry, proof::Proof};
use crate::{
    history::Action,
    model::{Model, RecordName},
    violation::Violation,
    world::World,
};

#[derive(Clone, Default)]
pub struct Reproducibility {
    /// The latest ones. They must still verify with the next recovery genesis.
    proofs: Vec<Proof>,
}

impl Reproducibility {
    pub fn check(
        &mut self,
        action: &Action,
        world: &World,
        model: &Model,
    ) -> Result<Option<Violation>> {
        match action {
            Action::Rebuild => {
                Ok(rebuilding::check_chain(world)?.or(rebuilding::check_books(world, model)?))
            }
            Action::Prove(record) => self.prove(record, world, model),
            Action::Recover(_) => {
                let genesis = &world.network.chain.genesis;
                let violation = self.proofs.drain(..).find_map(|proof| proof.verify(genesis).err());
                Ok(violation.or(check_registry(world)?))
            }
            _ => Ok(None),
        }
    }

    fn prove(
        &mut self,
        name: &RecordName,
        world: &World,
        model: &Model,
    ) -> Result<Option<Violation>> {
        if model.namesakes(name).next().is_none() {
            return Err(Error::refusal("not-found", "there is no such record"));
        }

        for record in model.namesakes(name) {
            let mut inquiry = Inquiry::new(record, world, model);
            let result = inquiry.run();
            self.proofs = inquiry.proofs;
            if result.is_err() {
                return Ok(result.err());
            }
        }
        Ok(None)
    }
}
