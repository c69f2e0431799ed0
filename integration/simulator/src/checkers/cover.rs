//! The part of promise 1 that limits payments. A keeper may net transactions, and does not say
//! which. So those that follow each other in a decision are judged together, unless one of them is
//! never netted.

use crate::{
    model::{Model, Movement, Org, Record},
    violation::{Promise::Conservation, Violation},
};

#[derive(Clone, Default)]
pub struct Cover {
    /// `None` if no further transaction can be netted with these movements.
    decision: Option<Decision>,
    movements: Vec<Movement>,
    /// What they violate unless a further transaction makes up for it.
    deficit: Option<Violation>,
}

#[derive(Clone, Copy, PartialEq)]
struct Decision {
    keeper: Org,
    committed_millis: u64,
}

impl Cover {
    /// Adds a transaction, which has revised `record`. Returns what earlier ones have left
    /// uncovered for good.
    pub fn add(
        &mut self,
        record: &Record,
        movements: Vec<Movement>,
        model: &Model,
    ) -> Option<Violation> {
        let may_be_netted = !movements.iter().any(Movement::prevents_netting);
        let keeper =
            model.definitions.keeper_of(&record.name.record_type).filter(|_| may_be_netted);
        let committed_millis = record.current().origin.committed_millis;
        let decision = keeper.map(|keeper| Decision { keeper, committed_millis });
        let earlier =
            if decision.is_some() && decision == self.decision { None } else { self.finish() };

        self.decision = decision;
        self.movements.extend(movements);
        let overdrawn = model.balances.overdraft(&self.movements, &model.definitions);
        self.deficit =
            overdrawn.or(model.balances.excessive_release(&self.movements)).map(|account| {
                let detail = format!(
                    "{} leaves {account:?} at {:?}",
                    record.name,
                    model.balances.of(account)
                );
                Conservation.violation("an account is overdrawn", detail)
            });
        earlier
    }

    pub fn finish(&mut self) -> Option<Violation> {
        std::mem::take(self).deficit
    }
}
