//! Promise 11: a command pays, agrees to pay or publishes only what its user's input states.
//!
//! Before a command, this notes what its user can know. It then judges each revision that the
//! command has signed, even if that is committed much later.

mod agreements;
mod breaks;
mod choice;
mod command;
mod payments;
mod private_keys;
mod publication;
mod removals;
mod reports;
mod rows;
mod selection;

use std::{collections::BTreeMap, sync::Arc};

use minidlt_sandbox::Result;

use self::{
    breaks::Breaks,
    choice::Reviews,
    command::{Command, SignedRevision},
};
use crate::{
    coverage::{give_up, judge},
    history::Action,
    model::Model,
    violation::Violation,
    world::World,
};

const REVISIONS: &str = "intent: revisions";

#[derive(Clone, Default)]
pub struct Intent {
    /// The command that the current action gives.
    current: Option<Arc<Command>>,
    /// By the ids of the transactions that they have signed.
    commands: BTreeMap<String, Vec<Arc<Command>>>,
    /// The model's count of commits before the current action.
    commits: usize,
    reviews: Reviews,
    breaks: Breaks,
}

impl Intent {
    pub fn before_attempt(&mut self, action: &Action, world: &World, model: &Model) {
        self.commits = model.commits;
        self.current = Command::of(action, &mut self.reviews, world, model).map(Arc::new);
    }

    /// Runs when the model has read the blocks of the action.
    pub fn after_attempt(
        &mut self,
        result: &Result<()>,
        world: &World,
        model: &Model,
    ) -> Result<Vec<Violation>> {
        let command = self.current.take();
        if let Some(command) = &command {
            let log = &world.last_client;
            for id in log.sent.iter().chain(&log.signed) {
                self.commands.entry(id.to_string()).or_default().push(command.clone());
            }
        }

        let mut violations = self.check_new_revisions(model);
        let Some(command) = command else { return Ok(violations) };

        violations.extend(selection::check_outcome(&command, result, world, model));
        violations.extend(publication::check(&command, world, model)?);
        violations.extend(publication::check_refusal(&command, result, world, model));
        violations.extend(self.breaks.check(&command, world, model)?);
        violations.extend(reports::check(&command, world, model));
        Ok(violations)
    }

    fn check_new_revisions(&self, model: &Model) -> Vec<Violation> {
        let mut violations = Vec::new();
        for revision in SignedRevision::since(self.commits, model) {
            for command in self.commands.get(&revision.after.origin.id).into_iter().flatten() {
                violations.extend(check_revision(command, &revision, model));
            }
        }
        violations
    }
}

fn check_revision(
    command: &Command,
    revision: &SignedRevision<'_>,
    model: &Model,
) -> Option<Violation> {
    if revision.after.replaces != revision.index {
        give_up(REVISIONS, "a dishonest keeper has accepted a stale edit");
        return None;
    }

    judge(REVISIONS);
    selection::check_revision(command, revision, model)
        .or_else(|| agreements::check(command, revision))
        .or_else(|| payments::check(command, revision))
        .or_else(|| removals::check(command, revision))
        .or_else(|| rows::check(command, revision))
}
