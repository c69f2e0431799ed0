//! For a while, one party of a record signs nothing. A rival works on that record and on the one
//! that it waits for, and the majority gives the rival whatever power it can.

use super::{Generator, edits::awaited, versions::is_outdated};
use crate::{
    feature::Feature,
    history::{Action, Request, Row, RowChange, Transaction, TypeChange},
    model::{Member, Model, Org, Policy, Record, Role, Step},
    world::World,
};

/// The number of actions against one record.
const ATTEMPTS: u32 = 7;

#[derive(Clone, Copy)]
pub(super) struct Collusion {
    /// Its position in the model.
    record: usize,
    victim: Org,
    rival: Member,
    attempts_left: u32,
    /// The number of commits before the last attempt.
    commits: Option<usize>,
}

impl Generator {
    /// Each record is attacked at most once.
    pub(super) fn begin_collusion(&mut self, _: &World, model: &Model) -> Option<Action> {
        let first = self.collusion.map_or(0, |last| last.record + 1);
        let mut later = model.records.iter().enumerate().skip(first);
        let (position, record) = later.find(|(_, record)| !risk_bearers(record).is_empty())?;
        let victim = self.pick(risk_bearers(record))?;
        let can_edit =
            |record: &Record, rival: &Org| record.tag.is_none() || record.holders().contains(rival);
        let is_fit = |rival: &Org| {
            *rival != victim
                && awaited(record, model)
                    .into_iter()
                    .chain([record])
                    .all(|record| can_edit(record, rival))
        };
        let rival = self.pick(model.hosts.keys().copied().filter(is_fit));
        self.collusion = Some(Collusion {
            record: position,
            victim,
            rival: rival.unwrap_or(victim).member(Role::Admin),
            attempts_left: if rival.is_some() { ATTEMPTS } else { 0 },
            commits: None,
        });
        self.collude(model)
    }

    /// `None` unless a collusion is under way.
    pub(super) fn collude(&mut self, model: &Model) -> Option<Action> {
        let mut collusion = self.collusion.filter(|collusion| collusion.attempts_left > 0)?;
        let record = model
            .records
            .get(collusion.record)
            .filter(|record| !risk_bearers(record).is_empty())?;
        let record = awaited(record, model).filter(|_| self.chance(90)).unwrap_or(record);
        let was_refused = collusion.commits == Some(model.commits);
        let wants_power = self.sometimes(
            Feature::TypeChanges,
            if was_refused || collusion.commits.is_none() { 70 } else { 5 },
        );
        let takeover = self.takeover(record, collusion.rival, model).filter(|_| wants_power);
        let request = takeover.unwrap_or_else(|| self.attempt(record, model));
        collusion.attempts_left =
            collusion.attempts_left.saturating_sub(if was_refused && !wants_power { 3 } else { 1 });
        collusion.commits = Some(model.commits);
        self.collusion = Some(collusion);
        let refusing = [collusion.victim].into();
        Some(Action::Submit(Transaction { refusing, ..Transaction::new(collusion.rival, request) }))
    }

    /// Puts the rival into each policy of a record's book or type, and drops the type's
    /// restrictions.
    fn takeover(&mut self, record: &Record, rival: Member, model: &Model) -> Option<Request> {
        let record_type = &model.definitions.types[&record.name.record_type];
        let policy = Some(Policy::Member(rival));
        if let Some(rule) = record_type.keyed.moves.iter().find(|rule| rule.from.is_none())
            && model.definitions.books[&rule.book].issue != policy
            && self.sometimes(Feature::BookChanges, 70)
        {
            return Some(Request::SetIssuer { book: rule.book.clone(), issue: policy? });
        }
        if record_type.keyed.amend == policy {
            return None;
        }
        let mut changes = vec![
            TypeChange::Amend(policy.clone()),
            TypeChange::Cancel(None),
            TypeChange::Fixed(vec![]),
        ];
        let is_linked = !record_type.keyed.references.is_empty();
        for step in record_type.steps() {
            // Later records should still wait for their links.
            let checks = self.some_of(step.checks.clone(), if is_linked { 85 } else { 0 });
            changes.push(TypeChange::Step(Step { policy: policy.clone(), checks, ..step.clone() }));
        }
        Some(Request::ChangeType { name: record.name.record_type.clone(), changes })
    }

    fn attempt(&mut self, record: &Record, model: &Model) -> Request {
        let record_type = record.type_in(&model.definitions);
        let state = record.current().content.state();
        let onward = record_type
            .step(state, "done")
            .or(record_type.step(state, "held").filter(|_| state == "open"));
        let change = match onward {
            Some(step) if self.chance(85) => RowChange::Set(self.step_fields(step, record, model)),
            _ if self.sometimes(Feature::Cancellations, 10) => RowChange::Cancel,
            _ => RowChange::Set(self.amendment(record_type, model)),
        };
        let row = Row { record: record.name.clone(), change };
        if is_outdated(record, model) && self.chance(50) {
            Request::Upgrade(vec![row])
        } else {
            row.into()
        }
    }
}

/// The payers who have consented and not paid yet, and the owner of an asset without an issuer.
fn risk_bearers(record: &Record) -> Vec<Org> {
    let current = record.current();
    let is_unpaid = matches!(current.content.state(), "open" | "held");
    let bearers = record.moves(current).into_iter().filter_map(|(route, _)| match &route.from {
        Some(account) => {
            Org::of(account).filter(|payer| is_unpaid && current.consent.contains(payer))
        }
        None => (route.is_issue()
            && record.revisions[0].origin.definitions.issuer(&route.book).is_none())
        .then_some(record.owner),
    });
    bearers.filter(|_| record.is_open()).collect()
}
