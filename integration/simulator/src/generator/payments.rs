//! Payments that take all their steps at once. Random steps seldom reach a credit limit or a closed
//! day.

use serde_json::json;

use super::Generator;
use crate::{
    history::{Action, Row, RowChange, Transaction},
    model::{Account, Fields, LIMIT, Model, RecordType, Role},
    world::World,
};

impl Generator {
    /// An account pays a little more than it has, all that its limit allows, or more than that.
    pub(super) fn spend_credit(&mut self, _: &World, model: &Model) -> Option<Action> {
        let record_type = &model.definitions.types["payment"];
        let book = &record_type.keyed.moves.first()?.book;
        let memos =
            model.balances.0.keys().filter(|memo| memo.book == *book && !memo.name.is_empty());
        let account = self.pick(memos.filter_map(|memo| {
            Some(Account { asset: memo.asset.strip_prefix(LIMIT)?.into(), ..memo.clone() })
        }))?;
        let limit = model.balances.limit(&account);
        let amount = model.balances.of(&account).available()
            + self.one_of([100, limit / 2, limit, limit + 100]);
        let fields = amount_fields((amount / 100).max(1), record_type)
            .with("from", account.name)
            .with("asset", account.asset);
        self.pay(&fields, model)
    }

    pub(super) fn pay_on_closed_day(&mut self, _: &World, model: &Model) -> Option<Action> {
        let rules = &model.definitions.types["payment"].keyed;
        let dated =
            rules.moves.iter().find(|rule| rule.date.is_some() && rules.states.is_some())?;
        self.pay(
            &Fields::default().with("day", model.definitions.closed.get(&dated.book)?.as_str()),
            model,
        )
    }

    fn pay(&mut self, given: &Fields, model: &Model) -> Option<Action> {
        let record_type = &model.definitions.types["payment"];
        let fields = self.timely_content("payment", model)?.merged(&given.0);
        let payer = fields.party("/from")?;
        let record = model.name_of(
            "payment",
            &Fields::default().with("id", format!("P{}", self.number())),
            payer,
        )?;
        let states: &[&str] = match fields.state() {
            "" => &[],
            first if record_type.step(first, "done").is_some() => &["done"],
            _ => &["held", "done"],
        };
        let steps =
            states.iter().map(|state| RowChange::Set(Fields::default().with("status", *state)));
        let rows = [RowChange::Create(fields)]
            .into_iter()
            .chain(steps)
            .map(|change| Row { record: record.clone(), change });
        self.plan(
            rows.map(|row| Action::Submit(Transaction::new(payer.member(Role::Admin), row.into()))),
        )
    }

    /// That of a new record which no deadline or closing stops.
    pub(super) fn timely_content(&mut self, name: &str, model: &Model) -> Option<Fields> {
        let (_, Row { change: RowChange::Create(mut fields), .. }) = self.creation(name, model)?
        else {
            return None;
        };
        if model.definitions.types[name].read_type().is_none() {
            fields.0.remove("link");
        }
        Some(fields.with("until", "2100-01-01").with("day", self.day(0)))
    }
}

pub(super) fn amount_fields(amount: i64, record_type: &RecordType) -> Fields {
    if record_type.keyed.moves.iter().any(|rule| rule.each.is_some()) {
        Fields::default().with("lines", json!([{"amount": amount}]))
    } else {
        Fields::default().with("amount", amount)
    }
}
