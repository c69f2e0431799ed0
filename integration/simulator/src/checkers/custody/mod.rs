//! Promises 6, 7 and 8. They compare the model's inventory with the same census of the nodes'
//! disks.

mod answers;
mod census;
mod completeness;
mod confidentiality;
mod durability;
mod entitlement;
mod forgeries;
mod isolation;
mod proposals;
mod purges;

use minidlt_protocol::private::ContentId;
use minidlt_sandbox::{Error, Result};

use self::{
    answers::{Answers, lists},
    census::Census,
    confidentiality::Confidentiality,
    durability::Durability,
    purges::PurgeConsent,
};
use crate::{
    history::{Action, CustodyAction, Request, Transaction},
    model::{Commit, Model, Org},
    violation::Violation,
    world::World,
};

/// A census follows each action that concerns custody, and at least one in so many.
const CENSUS_EVERY: usize = 16;

#[derive(Clone, Default)]
pub struct CustodyCheckers {
    /// One for each item of the model.
    ids: Vec<ContentId>,
    actions: usize,
    answers: Answers,
    durability: Durability,
    purges: PurgeConsent,
    confidentiality: Confidentiality,
}

impl CustodyCheckers {
    /// A share names the latest revision or extract, and its own block may bring a later one.
    pub fn before_attempt(&mut self, action: &Action, model: &Model) {
        if let Action::Submit(transaction) = action {
            self.confidentiality.note_share(transaction, model);
        }
    }

    pub fn after_commit(
        &mut self,
        commit: &Commit,
        revised: &[usize],
        model: &Model,
    ) -> Vec<Violation> {
        let revisions = revised
            .iter()
            .filter_map(|position| entitlement::check_revision(&model.records[*position], model));
        let mut violations: Vec<_> = revisions.into_iter().collect();
        violations.extend(entitlement::check_share(commit, model));
        violations.extend(confidentiality::check_chain(commit));
        violations.extend(self.purges.check(commit, model));
        violations
    }

    /// Also runs after a refusal.
    pub fn after_attempt(
        &mut self,
        action: &Action,
        result: &Result<()>,
        world: &World,
        model: &Model,
    ) -> Result<Vec<Violation>> {
        let mut violations = Vec::new();
        self.purges.note_faults(world);
        if let Action::Custody(
            forgery @ (CustodyAction::ForgeEdit { .. } | CustodyAction::ForgeChanges(_)),
        ) = action
        {
            return forgeries::check(forgery, world, model).map(Vec::from_iter);
        }
        violations.extend(proposals::check(world, model)?);
        for item in &model.inventory.items[self.ids.len()..] {
            self.ids.push(item.content_id()?);
            violations.extend(entitlement::check_extract(item, model));
        }
        self.actions += 1;
        let census = Census::new(world, model, &self.ids);
        let is_loss =
            matches!(action, Action::Custody(CustodyAction::Lose { .. }) | Action::LoseBooks(_));
        if (is_loss && result.is_ok()) || self.actions.is_multiple_of(CENSUS_EVERY) {
            violations.extend(self.answers.check(&census)?);
        }
        if model.inventory.items.is_empty() {
            return Ok(violations);
        }

        if let Action::Submit(transaction) = action
            && let Err(Error::Refusal(objection)) = result
        {
            violations.extend(confidentiality::check_refusal(
                transaction,
                &objection.detail,
                model,
            ));
            violations.extend(isolation::check_refusal(transaction, &objection.detail, &census));
        }
        if result.is_ok() {
            violations.extend(self.durability.check_action(action, &census));
        }
        if let Action::Custody(CustodyAction::AskForAll(asker)) = action {
            violations.extend(confidentiality::check_answers(*asker, &census)?);
        }
        if (result.is_ok() && concerns_custody(action)) || self.actions.is_multiple_of(CENSUS_EVERY)
        {
            violations.extend(self.durability.check(&census));
            violations.extend(self.confidentiality.check_disks(&census));
            let sample = model.inventory.items[self.actions * 31 % self.ids.len()].record();
            violations
                .extend(completeness::check(sample.map(|record| &model.records[record]), &census)?);

            // A list reads the whole chain, so the members take turns.
            let members: Vec<_> = census.members().collect();
            if let Some(position) = sample
                && let Some((member, _)) = members.get(self.actions % members.len().max(1))
            {
                let record_type = &model.records[position].name.record_type;
                violations.extend(lists::check(record_type, *member, &census)?);
            }
        }
        Ok(violations)
    }

    pub fn at_end(&mut self, world: &World, model: &Model) -> Result<Vec<Violation>> {
        let census = Census::new(world, model, &self.ids);
        let mut violations: Vec<_> = self.durability.check(&census).into_iter().collect();
        violations.extend(durability::check_bytes(&census));
        violations.extend(self.confidentiality.check_disks(&census));
        violations.extend(confidentiality::check_views(&census)?);
        violations.extend(confidentiality::check_failed(&census));
        for asker in Org::FOUNDERS {
            violations.extend(confidentiality::check_answers(asker, &census)?);
        }
        violations.extend(completeness::check(
            model.records.iter().filter(|record| record.tag.is_some()),
            &census,
        )?);
        violations.extend(Answers::check_all(&census)?);
        violations.extend(lists::check_all(&census)?);
        violations.extend(completeness::check_books(&census)?);
        Ok(violations)
    }
}

fn concerns_custody(action: &Action) -> bool {
    match action {
        Action::Submit(Transaction { request, .. }) => {
            matches!(request, Request::Custody(_) | Request::Purge(_) | Request::Host(_))
        }
        other => matches!(
            other,
            Action::Custody(_)
                | Action::LoseBooks(_)
                | Action::Wipe(_)
                | Action::Restore(_)
                | Action::Start(_)
        ),
    }
}
