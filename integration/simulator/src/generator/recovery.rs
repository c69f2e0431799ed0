//! Recoveries, mostly with enough signatures.

use super::Generator;
use crate::{
    history::{Action, Recovery},
    model::{Model, Org, Role},
    world::World,
};

impl Generator {
    pub(super) fn recover(&mut self, _: &World, model: &Model) -> Option<Action> {
        let founders: Vec<_> =
            Org::FOUNDERS.into_iter().filter(|founder| model.is_member(*founder)).collect();
        let role = if self.chance(5) { Role::Submitter } else { Role::Admin };
        let signers = self.some_of(founders.iter().map(|founder| founder.member(role)), 85);
        let without = self.some_of(founders, 15);
        (model.commits > 0).then_some(Action::Recover(Recovery { signers, without }))
    }
}
