//! Payments that take all their steps at once. Random steps seldom reach a credit limit, a fee or a
//! closed day.

use serde_json::json;

use super::Generator;
use crate::{
    history::{Action, Row, RowChange, Transaction},
    model::{Account, Fields, LIMIT, Model, Org, RecordName, RecordType, Role},
    world::World,
};

/// What an account gets so that it can pay.
const DEPOSIT: i64 = 30;

/// The creation of a record, and its steps until it is done.
pub(super) struct Posting {
    pub record: RecordName,
    pub transactions: Vec<Transaction>,
}

impl Posting {
    pub fn into_actions(self) -> impl Iterator<Item = Action> {
        self.transactions.into_iter().map(Action::Submit)
    }
}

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

    /// An account pays beside one that has a limit, a freeze or a reservation: its parent, its
    /// sub-account, or one whose name begins alike.
    pub(super) fn pay_from_neighbour(&mut self, _: &World, model: &Model) -> Option<Action> {
        let record_type = &model.definitions.types["payment"];
        let book = &record_type.keyed.moves.first()?.book;
        let is_bound = |account: &&Account| {
            let has_reservation = model.balances.of(account).reserved > 0;
            account.book == *book && (account.is_control() || has_reservation)
        };
        let bound = self.pick(model.balances.0.keys().filter(is_bound))?;

        let owner = Org::of(&bound.name)?;
        let name = if bound.name == owner.as_str() {
            format!("{owner}/savings")
        } else {
            self.one_of([owner.to_string(), owner.to_string(), format!("{}2", bound.name)])
        };
        let neighbour = Account { book: book.clone(), name, asset: "EUR".into() };

        let mut funds = model.balances.of(&neighbour).available() / 100;
        let mut actions = Vec::new();
        if funds <= 0 {
            actions = self.deposit(&neighbour.name, model)?;
            funds += DEPOSIT;
        }

        let amount = funds + self.one_of([-1, 0, 0, 1, 1]);
        let fields = amount_fields(amount.max(1), record_type)
            .with("from", neighbour.name)
            .with("asset", neighbour.asset);
        actions.extend(self.posting("payment", &fields, model)?.into_actions());
        self.plan(actions)
    }

    /// The receiver of a payment or a trade pays a fee, mostly with funds for it.
    pub(super) fn pay_fee(&mut self, _: &World, model: &Model) -> Option<Action> {
        let name = self.one_of(["payment", "trade"]);
        let fee = model.definitions.types.get(name)?.keyed.moves.get(1)?;
        let fields = self.timely_content(name, model)?.with("fee", self.one_of([1, 2, 20]));
        let payer = fields.text(fee.from.as_ref()?)?;

        let mut actions = Vec::new();
        if self.chance(70) {
            actions = self.deposit(payer, model)?;
        }
        actions.extend(self.posting(name, &fields, model)?.into_actions());
        self.plan(actions)
    }

    fn deposit(&mut self, account: &str, model: &Model) -> Option<Vec<Action>> {
        let fields = Fields::default().with("to", account).with("amount", DEPOSIT);
        let deposit = self.posting("deposit", &fields.with("asset", "EUR"), model)?;
        Some(deposit.into_actions().collect())
    }

    fn pay(&mut self, given: &Fields, model: &Model) -> Option<Action> {
        let payment = self.posting("payment", given, model)?;
        self.plan(payment.into_actions())
    }

    pub(super) fn posting(&mut self, name: &str, given: &Fields, model: &Model) -> Option<Posting> {
        let record_type = &model.definitions.types[name];
        let fields = self.timely_content(name, model)?.merged(&given.0);
        let payer = fields.party("/from")?;
        let record = model.name_of(
            name,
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

        let author = payer.member(Role::Admin);
        let transactions = rows.map(|row| Transaction::new(author, row.into())).collect();
        Some(Posting { record, transactions })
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
