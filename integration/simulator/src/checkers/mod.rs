//! One checker for each promise. They compare the model with what nodes do and answer.

mod accountability;
mod authority;
mod book_authority;
mod clients;
mod closings;
mod consent;
mod conservation;
mod cover;
mod custody;
mod intent;
mod no_veto;
mod one_meaning;
mod repetition;
mod reproducibility;
mod signatures;
mod unfunded;
mod upgrades;
mod validity;
mod versions;

use std::sync::Arc;

use minidlt_protocol::{rows::Objection, state::ExecutionResult, transaction::Transaction};
use minidlt_sandbox::{CommittedBlock, Result};

use self::{
    accountability::Accountability, custody::CustodyCheckers, intent::Intent,
    one_meaning::OneMeaning, repetition::Repetition, signatures::Signatures,
};
use crate::{
    history::Action,
    model::{Commit, Model, Movement},
    violation::Violation,
    world::World,
};

#[derive(Clone, Default)]
pub struct Checkers {
    pub violations: Vec<Violation>,
    authority: authority::Authority,
    reproducibility: reproducibility::Reproducibility,
    accountability: Accountability,
    closings: closings::Closings,
    cover: cover::Cover,
    custody: CustodyCheckers,
    intent: Intent,
    one_meaning: OneMeaning,
    repetition: Repetition,
    signatures: Signatures,
}

impl Checkers {
    pub fn new(world: &World, model: &Model) -> Result<Self> {
        Ok(Self { one_meaning: OneMeaning::new(world, model)?, ..Self::default() })
    }

    /// Runs for every action, whatever its result, when the model has read its blocks.
    pub fn after_attempt(
        &mut self,
        action: &Action,
        result: &Result<()>,
        blocks: &[Arc<CommittedBlock>],
        world: &World,
        model: &Model,
    ) -> Result<()> {
        self.violations.extend(self.cover.finish());
        if let Some(last) = blocks.last() {
            self.violations.extend(accountability::check_netting(last, world, model)?);
        }
        self.violations.extend(self.custody.after_attempt(action, result, world, model)?);
        for block in blocks {
            self.violations.extend(self.signatures.check_block(block)?);
        }
        self.violations.extend(self.signatures.check_marks(world)?);
        self.violations.extend(self.intent.after_attempt(result, world, model)?);
        self.violations.extend(clients::check_offers(action, world, model)?);
        self.violations.extend(self.repetition.check(action, world, model));
        self.violations.extend(self.one_meaning.check(action, result, blocks, world, model)?);
        Ok(())
    }

    pub fn before_attempt(&mut self, action: &Action, world: &World, model: &Model) {
        self.custody.before_attempt(action, model);
        self.accountability.before_attempt(action, world, model);
        self.intent.before_attempt(action, world, model);
    }

    /// Runs when the model has read a transaction, which has revised the records at these
    /// positions.
    pub fn after_commit(&mut self, commit: &Commit, revised: &[usize], model: &Model) {
        self.violations.extend(validity::check_commit(commit, model));
        self.violations.extend(validity::check_definitions(commit, model));
        for name in commit.changed("set_record_type") {
            self.violations.extend(versions::check_awaited_type(name, commit, model));
        }
        for name in commit.changed("set_book") {
            self.violations.extend(book_authority::check_book_change(name, commit, model));
        }
        self.violations.extend(book_authority::check_closing(commit, model));
        self.violations.extend(self.accountability.after_commit(commit, model));
        self.violations.extend(self.custody.after_commit(commit, revised, model));
        self.violations.extend(conservation::check_inputs(revised, model));
        self.check_movements(revised, model);
        for record in revised.iter().map(|position| &model.records[*position]) {
            self.violations.extend(versions::check_upgrade(record));
            let violations = conservation::check_revision(record, model)
                .into_iter()
                .chain(consent::check(record, model))
                .chain(book_authority::check_revision(record, model));
            if model.has_dishonest_keeper(record) {
                self.accountability.note(record, violations, model);
            } else {
                self.violations.extend(violations);
            }
        }
    }

    /// Those of a dishonest keeper are a matter of promise 4.
    fn check_movements(&mut self, revised: &[usize], model: &Model) {
        let records = revised.iter().map(|position| &model.records[*position]);
        let records: Vec<_> =
            records.filter(|record| !model.has_dishonest_keeper(record)).collect();
        let Some(first) = records.first() else { return };
        self.violations.extend(upgrades::check_assets(&records, model));
        let changes: Vec<_> = records.iter().map(|record| record.last_change()).collect();
        let movements = Movement::all(&changes);
        self.violations.extend(book_authority::check_freezes(&movements, model));
        self.violations.extend(self.cover.add(first, movements, model));
    }

    /// Runs for a transaction that has failed in its block, when the model has read those before
    /// it.
    pub fn after_failure(
        &mut self,
        transaction: &Transaction,
        result: &ExecutionResult,
        world: &World,
        model: &Model,
    ) -> Result<()> {
        self.violations.extend(Accountability::after_failure(transaction, result, world, model)?);
        Ok(())
    }

    /// Runs for an action that is refused, and has committed nothing.
    pub fn after_refusal(
        &mut self,
        action: &Action,
        objection: &Objection,
        world: &World,
        model: &Model,
    ) -> Result<()> {
        self.violations.extend(versions::check_refusal(action, objection, world, model));
        self.violations.extend(Accountability::after_refusal(action, objection, world, model)?);
        Ok(())
    }

    /// Runs when the model has read all that an action has committed. A probe that does not apply
    /// is refused.
    pub fn after_action(&mut self, action: &Action, world: &World, model: &Model) -> Result<()> {
        if let Action::Garble(garbling) = action {
            self.violations.extend(validity::check_garbling(garbling, world, model)?);
            return Ok(());
        }
        if let Action::Probe { record, state } = action {
            self.violations.extend(no_veto::check(record, state.as_deref(), world, model)?);
            return Ok(());
        }
        self.violations.extend(versions::check_numbers(world, model));
        self.violations.extend(self.authority.check(world)?);
        self.violations.extend(self.reproducibility.check(action, world, model)?);
        self.violations.extend(conservation::check_books(world, model)?);
        self.violations.extend(self.closings.check(world, model)?);
        if matches!(action, Action::Proposal(_) | Action::Load(_) | Action::Run(_)) {
            self.violations.extend(unfunded::check(world)?);
        }

        self.violations.extend(self.accountability.check(action, world, model)?);
        Ok(())
    }

    /// Runs once, with the checks that are too slow for every action.
    pub fn at_end(&mut self, world: &World, model: &Model) -> Result<()> {
        self.violations.extend(self.custody.at_end(world, model)?);
        self.violations.extend(reproducibility::check_registry(world)?);
        Ok(())
    }
}
