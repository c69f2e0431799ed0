//! When promise 10 is checked. That takes too long to do it after each action.

use super::Generator;
use crate::{history::Action, model::Model, world::World};

impl Generator {
    pub(super) fn rebuild(&mut self, _: &World, model: &Model) -> Option<Action> {
        (model.commits > 20).then_some(Action::Rebuild)
    }

    pub(super) fn prove(&mut self, _: &World, model: &Model) -> Option<Action> {
        // Records with many revisions are more likely.
        let names =
            model.records.iter().flat_map(|record| record.revisions.iter().map(|_| &record.name));
        self.pick(names).cloned().map(Action::Prove)
    }
}
