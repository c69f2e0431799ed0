//! A transaction waits because its payer's accounts are blocked, and its receiver already spends
//! the amount.

use serde_json::json;

use super::Generator;
use crate::{
    history::{Action, BookLoss, Row, RowChange, Transaction},
    model::{Account, Amount, Fields, Model, Org, Record, Route},
    world::World,
};

impl Generator {
    /// It begins a copy of the history, since almost any other action would have it decided or
    /// block its receiver, too.
    pub(super) fn late_funds(&mut self, _: &World, model: &Model) -> Option<Action> {
        let transaction = self.kept_edits(1, model).pop()?;
        self.wants_branch = true;
        Some(Action::Submit(transaction))
    }

    pub(super) fn overtake(&mut self, world: &World, model: &Model) -> Option<Action> {
        let keeper = model.definitions.keeper_of("payment")?;
        let waiting = world.waiting_for(keeper).pop()?;
        let commit =
            world.reveal(&waiting, world.network.now, &model.definitions, model.commits).ok()?;
        let mut later = model.clone();
        let revised = *later.observe(&commit).first()?;
        let (route, _) = later.records[revised]
            .last_change()
            .into_iter()
            .find(|(_, change)| change.posted > 0)?;
        let payer = route.from.as_deref().and_then(Org::of).unwrap_or(keeper);
        let account = Account { book: route.book, name: route.to?, asset: route.asset };
        let blocked = world.blocked(&account.book, keeper).ok()?;
        let receiver =
            Org::of(&account.name).filter(|owner| *owner != payer && !blocked.contains(owner))?;
        let row = (0..4).find_map(|_| self.overspending(&account, model))?;
        if blocked.contains(&payer) {
            return Some(Action::Submit(Transaction::new(self.person(receiver), row.into())));
        }
        let extract = model
            .decisions
            .of(&account.book)
            .filter(|extract| extract.organisation == payer)
            .last()?;
        let record = model.records[extract.entries.last()?.record].name.clone();
        Some(Action::LoseBooks(BookLoss { record, extracts: [payer].into(), spared: [].into() }))
    }

    /// An edit that takes a little more from an account than is available.
    fn overspending(&mut self, account: &Account, model: &Model) -> Option<Row> {
        let available = model.balances.0.get(account).map_or(0, |balance| balance.available());
        let exceeding = |fields: Fields, spent: Amount| {
            let amount = (available + spent) / 100 + 1;
            if fields.0.contains_key("lines") {
                fields.with("lines", json!([{"amount": amount}]))
            } else {
                fields.with("amount", amount)
            }
        };
        let is_debit = |route: &Route| {
            route.from.as_ref() == Some(&account.name) && route.asset == account.asset
        };
        let spent = |record: &Record| -> Amount {
            let debits =
                record.flows(record.current()).into_iter().filter(|(route, _)| is_debit(route));
            debits.map(|(_, flow)| flow.posted + flow.reserved).sum()
        };
        if let Some(record) =
            self.record(model, |record| spent(record) > 0).filter(|_| self.chance(60))
        {
            let change = RowChange::Set(exceeding(record.current().content.clone(), spent(record)));
            return Some(Row { record: record.name.clone(), change });
        }
        let (_, Row { mut record, change: RowChange::Create(mut fields) }) =
            self.creation("payment", model)?
        else {
            return None;
        };
        if let Some(states) = &model.definitions.types["payment"].keyed.states {
            fields = fields.with(
                "status",
                states.first.iter().find(|state| states.pending.contains(state))?.as_str(),
            );
        }
        record.owner = record.owner.and(Org::of(&account.name));
        Some(Row {
            record,
            change: RowChange::Create(exceeding(fields.with("from", account.name.as_str()), 0)),
        })
    }
}
