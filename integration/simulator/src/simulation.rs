//! One history: performs each action, shows the model what was committed, and runs the checkers.

use std::{
    fmt,
    panic::{AssertUnwindSafe, catch_unwind},
};

use minidlt_protocol::types::Height;
use minidlt_sandbox::{CommittedBlock, Error, Result};

use crate::{
    checkers::Checkers,
    coverage::{Coverage, Marks, Occasion},
    generator::Generator,
    history::{Action, History, Setup, listed},
    model::{Member, Model, Role},
    violation::{Promise, Violation},
    world::World,
};

#[derive(Clone)]
pub struct Simulation {
    pub history: History,
    /// One for each action.
    pub outcomes: Vec<Outcome>,
    pub world: World,
    pub model: Model,
    pub coverage: Coverage,
    marks: Marks,
    checkers: Checkers,
    observed: Height,
}

#[derive(Clone)]
pub struct Outcome {
    pub result: Result<()>,
    /// The people who signed the action's transaction, if it was committed at once.
    pub signers: Vec<Member>,
}

impl Simulation {
    pub fn new(setup: &Setup) -> Result<Self> {
        let world = World::new(setup)?;
        let distrusted = &setup.dishonest - &setup.trusted;
        let model = Model::new(setup.rules, setup.definitions.clone(), distrusted);
        Ok(Self {
            history: History { setup: setup.clone(), actions: vec![] },
            outcomes: vec![],
            checkers: Checkers::new(&world, &model)?,
            world,
            model,
            coverage: Coverage::default(),
            marks: Marks::default(),
            observed: Height::GENESIS,
        })
    }

    pub fn generate(mut generator: Generator, actions: usize) -> Result<Self> {
        let mut simulation = Self::new(&generator.setup())?;
        while simulation.outcomes.len() < actions && simulation.failure().is_none() {
            let action = generator.action(&simulation.world, &simulation.model);
            match generator.branch_length(&action, &simulation.model) {
                Some(length) => simulation.explore(action, length, &mut generator),
                None => _ = simulation.perform(action),
            }
        }
        Ok(simulation.finish())
    }

    /// Performs a lie and what follows it in a copy, which takes this one's place only if it fails.
    fn explore(&mut self, lie: Action, length: u32, generator: &mut Generator) {
        let mut branch = self.clone();
        let is_told = branch.perform(lie).result.is_ok();
        for _ in 0..length {
            if is_told
                && branch.failure().is_none()
                && let Some(action) = generator.sequel(&branch.world, &branch.model)
            {
                branch.perform(action);
            }
        }
        if branch.failure().is_some() {
            *self = branch;
        } else {
            self.coverage = branch.coverage;
        }
    }

    pub fn replay(history: &History) -> Result<Self> {
        let mut simulation = Self::new(&history.setup)?;
        for action in &history.actions {
            if simulation.failure().is_none() {
                simulation.perform(action.clone());
            }
        }
        Ok(simulation.finish())
    }

    pub fn violations(&self) -> &[Violation] {
        &self.checkers.violations
    }

    /// The first violation. It ends a history.
    pub fn failure(&self) -> Option<&Violation> {
        self.violations().first()
    }

    pub fn perform(&mut self, action: Action) -> &Outcome {
        self.world.last_commit = None;
        self.world.last_submission = None;
        let result = self.contain(|simulation| simulation.perform_and_check(&action));
        let committed =
            self.world.last_commit.and_then(|id| self.world.network.chain.transaction(&id));
        let signers = committed
            .into_iter()
            .flat_map(|(transaction, _)| transaction.signed_by().filter_map(Member::of));
        let signers = signers.filter(|signer| signer.role != Role::Peer).collect();
        self.coverage.count_action(&action, &result);
        if result.is_ok() {
            self.marks.note(&action, &self.model);
        }
        self.history.actions.push(action);
        self.outcomes.push(Outcome { result, signers });
        &self.outcomes[self.outcomes.len() - 1]
    }

    fn perform_and_check(&mut self, action: &Action) -> Result<()> {
        self.checkers.before_attempt(action, &self.world, &self.model);
        let result = self.world.perform(action, &self.model);
        if matches!(result, Err(Error::Fault(_))) {
            return result;
        }
        let blocks = self.world.network.chain.blocks_after(self.observed).to_vec();
        blocks.iter().try_for_each(|block| self.observe(block, action)).map_err(Error::fault)?;
        self.checkers
            .after_attempt(action, &result, &blocks, &self.world, &self.model)
            .map_err(Error::fault)?;
        if result.is_ok() || !blocks.is_empty() {
            let checked = self.checkers.after_action(action, &self.world, &self.model);
            // These are carried out by their checkers, and may not apply.
            let may_refuse =
                matches!(action, Action::Probe { .. } | Action::Garble(_) | Action::Prove { .. });
            checked.map_err(|error| if may_refuse { error } else { Error::fault(error) })?;
        } else if let Err(Error::Refusal(objection)) = &result {
            self.checkers
                .after_refusal(action, objection, &self.world, &self.model)
                .map_err(Error::fault)?;
        }
        result
    }

    fn finish(mut self) -> Self {
        self.coverage.count_rest(&self.world.network);
        self.check_end();
        self
    }

    /// Runs the checks that are too slow for every action.
    pub fn check_end(&mut self) {
        if self.failure().is_none() {
            let _reported = self.contain(|Self { checkers, world, model, .. }| {
                checkers.at_end(world, model).map_err(Error::fault)
            });
        }
    }

    /// Makes a violation of a panic, and of an error that would stop a node.
    fn contain(&mut self, work: impl FnOnce(&mut Self) -> Result<()>) -> Result<()> {
        let result = catch_unwind(AssertUnwindSafe(|| work(self)))
            .unwrap_or_else(|_| Err(Error::fault("a panic")));
        if let Err(Error::Fault(cause)) = &result {
            self.checkers.violations.push(Promise::NoVeto.violation("a node stops", cause));
        }
        result
    }

    fn observe(&mut self, block: &CommittedBlock, action: &Action) -> Result<()> {
        self.observed = block.header.height;
        self.model.rules = block.header.rules.get();
        self.model.inventory.begin_block(&self.model.hosts);
        let definitions = self.model.definitions.clone();
        for (transaction, result) in block.transactions.iter().zip(&block.results) {
            if !result.is_ok() {
                self.checkers.after_failure(transaction, result, &self.world, &self.model)?;
                continue;
            }
            let commit = self.world.reveal(
                transaction,
                block.header.created,
                &definitions,
                self.model.commits,
            )?;
            let revised = self.model.observe(&commit);
            let occasion = Occasion {
                action,
                block,
                commit: &commit,
                revised: &revised,
                world: &self.world,
                model: &self.model,
            };
            self.coverage.count_commit(&commit.operation, self.marks.meet(&occasion));
            self.coverage.count_cases(&revised, &self.model);
            self.checkers.after_commit(&commit, &revised, &self.model);
        }
        Ok(())
    }
}

/// The story.
impl fmt::Display for Simulation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.history.setup.fmt(f)?;
        for ((action, outcome), number) in self.history.actions.iter().zip(&self.outcomes).zip(1..)
        {
            writeln!(f, "{number:>3}. {action}.")?;
            match (&outcome.result, &outcome.signers[..]) {
                (Err(error), _) => writeln!(f, "     Refused: {error}.")?,
                (Ok(()), [] | [_]) => {}
                (Ok(()), [_, others @ ..]) => {
                    writeln!(f, "     Also signed by {}.", listed(others))?
                }
            }
        }
        for violation in self.violations() {
            writeln!(f, "Broken promise: {violation}.")?;
        }
        Ok(())
    }
}
