//! Two transactions that were both signed before either took effect.

use super::{Generator, Source, edits::next_steps};
use crate::{
    feature::Feature,
    history::{Action, Request, Row, RowChange, Timing, Transaction},
    model::{Fields, Model, Role},
    world::World,
};

/// What changes the conditions under which others have signed. None of these makes a plan.
const ACTS: [(Source, Feature); 8] = [
    (Generator::change_type, Feature::TypeChanges),
    (Generator::change_moves, Feature::TypeChanges),
    (Generator::upgrade, Feature::TypeChanges),
    (Generator::accept_type, Feature::Privacy),
    (Generator::set_issuer, Feature::BookChanges),
    (Generator::set_authority, Feature::BookChanges),
    (Generator::take_measure, Feature::Authority),
    (Generator::close, Feature::ValueDates),
];

impl Generator {
    /// An edit, or one of those acts, meets another of them.
    pub(super) fn race_with_act(&mut self, world: &World, model: &Model) -> Option<Action> {
        let act = self.act(world, model)?;
        let signed = match self.random.u32(..10) {
            0..2 => self.act(world, model)?,
            2..6 => self.next_payment(model)?.0,
            _ => immediate(self.edit(world, model)?)?,
        };
        self.race(signed, act)
    }

    /// A step meets another edit of its record.
    pub(super) fn race_for_record(&mut self, _: &World, model: &Model) -> Option<Action> {
        let record = self.record(model, |record| !next_steps(record, model).is_empty())?;
        let step = self.pick(next_steps(record, model))?;
        let step = RowChange::Set(self.step_fields(step, record, model));

        let mut rival = RowChange::Set(self.amendment(record.type_in(&model.definitions), model));
        if self.sometimes(Feature::Cancellations, 30) {
            rival = RowChange::Cancel;
        }

        let [step, rival] = [step, rival].map(|change| {
            let author = self.pick(record.holders()).unwrap_or(record.owner);
            let row = Row { record: record.name.clone(), change };
            Transaction::new(author.member(Role::Admin), Request::from(row))
        });
        self.race(step, rival)
    }

    /// A payment waits for an order. Its last step meets the cancellation of that.
    pub(super) fn race_with_target(&mut self, _: &World, model: &Model) -> Option<Action> {
        let types = &model.definitions.types;
        if types["payment"].read_type()? != "order" || types["order"].keyed.private.is_some() {
            return None;
        }

        let order = self.posting("order", &Fields::default(), model)?;
        let link = Fields::default().with("link", order.record.reference());
        let mut payment = self.posting("payment", &link, model)?;
        let step = payment.transactions.pop()?;

        let author = order.transactions[0].author;
        let row = Row { record: order.record.clone(), change: RowChange::Cancel };
        let cancellation = Transaction::new(author, row.into());

        self.planned.extend(order.into_actions().chain(payment.into_actions()));
        let Some(keeper) = model.definitions.keeper_of("payment") else {
            return self.race(step, cancellation);
        };

        // The keeper endorses the step before the cancellation, and decides it afterwards.
        self.plan([
            waiting(step),
            Action::Stop(keeper),
            Action::Submit(cancellation),
            Action::Start(keeper),
        ])
    }

    /// `signed` is prepared before `act` takes effect. It comes before or after it in the same
    /// block, or in the next one.
    pub(super) fn race(&mut self, signed: Transaction, act: Transaction) -> Option<Action> {
        match self.random.u32(..10) {
            0..3 => self.plan([waiting(act), Action::Submit(signed)]),
            3..6 => self.plan([waiting(signed), Action::Submit(act)]),
            _ => {
                let number = self.number();
                let proposal = Transaction { timing: Timing::Proposal(number), ..signed };
                self.plan([Action::Submit(proposal), Action::Submit(act), Action::Send(number)])
            }
        }
    }

    fn act(&mut self, world: &World, model: &Model) -> Option<Transaction> {
        let (source, feature) = self.one_of(ACTS);
        if !self.has(feature) {
            return None;
        }
        immediate(source(self, world, model)?)
    }
}

fn immediate(action: Action) -> Option<Transaction> {
    let Action::Submit(transaction) = action else { return None };
    Some(Transaction { timing: Timing::Now, ..transaction })
}

fn waiting(transaction: Transaction) -> Action {
    Action::Submit(Transaction { timing: Timing::NextBlock, ..transaction })
}
