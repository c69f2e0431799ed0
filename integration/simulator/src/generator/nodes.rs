//! What happens to nodes.

use super::Generator;
use crate::{
    history::Action,
    model::{Model, Org},
    world::World,
};

impl Generator {
    pub(super) fn wait(&mut self, _: &World, _: &Model) -> Option<Action> {
        Some(Action::Wait { hours: self.one_of([2, 12, 24, 48]) })
    }

    /// One node at a time, which leaves a quorum.
    pub(super) fn outage(&mut self, world: &World, model: &Model) -> Option<Action> {
        match world.network.nodes.iter().find(|(_, node)| !node.is_running) {
            Some((name, _)) => Org::of(name.as_str()).map(Action::Start),
            None => self.founder(model).filter(|_| self.chance(10)).map(Action::Stop),
        }
    }

    pub(super) fn wipe(&mut self, _: &World, model: &Model) -> Option<Action> {
        self.founder(model).map(Action::Wipe)
    }
}
