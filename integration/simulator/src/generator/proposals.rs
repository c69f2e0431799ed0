//! What happens to transactions that were signed earlier.

use super::Generator;
use crate::{
    history::{Action, Request},
    model::Model,
    world::World,
};

impl Generator {
    pub(super) fn send(&mut self, world: &World, _: &Model) -> Option<Action> {
        self.proposal(world).map(Action::Send)
    }

    pub(super) fn withdraw(&mut self, world: &World, model: &Model) -> Option<Action> {
        let proposal = self.proposal(world)?;
        let organisation = self.organisation(model);
        let author = self.person(organisation);
        Some(self.submit(author, Request::Withdraw { proposal }))
    }

    /// A recent one, rarely one that is committed.
    fn proposal(&mut self, world: &World) -> Option<u32> {
        let (number, submission) = self.pick(world.proposals.iter().rev().take(2))?;
        (!world.is_committed(&submission.id) || self.chance(5)).then_some(*number)
    }
}
