//! New records, steps, amendments and cancellations.

use serde_json::{Value, json};

use super::{
    Generator,
    definitions::{DEAL, STATES},
};
use crate::{
    feature::Feature,
    history::{Action, Request, Row, RowChange},
    model::{Check, Fields, LIMIT, Model, Move, Org, Record, RecordType, Step},
    world::World,
};

impl Generator {
    pub(super) fn edit(&mut self, _: &World, model: &Model) -> Option<Action> {
        let (author, first) = self.row(model)?;
        let rows = self.batch(author, first, model);

        let author = self.person(author);
        Some(self.submit(author, Request::Edit { rows, forgeries: vec![] }))
    }

    /// Returns this row, and sometimes further ones that fit into the same transaction.
    pub(super) fn batch(&mut self, author: Org, first: Row, model: &Model) -> Vec<Row> {
        let mut rows = vec![first];
        // Few rows have the same author and holders.
        for _ in 0..if self.sometimes(Feature::Batches, 30) { 12 } else { 0 } {
            if let Some((other, row)) = self.row(model)
                && other == author
                && holders(&row, model) == holders(&rows[0], model)
                && rows.iter().all(|earlier| earlier.record != row.record)
            {
                rows.push(row);
            }
        }
        rows.truncate(3);
        rows
    }

    /// An edit, and who might make it.
    pub(super) fn row(&mut self, model: &Model) -> Option<(Org, Row)> {
        if self.chance(if model.records.len() < 6 { 80 } else { 35 }) {
            let name = self.type_to_create(model)?;
            return self.creation(name, model);
        }
        let (record, change) = match self.random.u32(..100) {
            ..62 => self.stepping(model)?,
            62..70 if self.has(Feature::Cancellations) => {
                (self.record(model, |_| true)?, RowChange::Cancel)
            }
            _ => {
                let may_be_deposit = self.chance(40);
                let record = self.record(model, |record| {
                    may_be_deposit || record.name.record_type != "deposit"
                })?;
                (record, RowChange::Set(self.amendment(record.type_in(&model.definitions), model)))
            }
        };
        let author = self
            .pick(record.holders())
            .filter(|_| self.chance(97))
            .unwrap_or_else(|| self.organisation(model));
        Some((author, Row { record: record.name.clone(), change }))
    }

    /// Deposits come first, so that payments are covered.
    pub(super) fn type_to_create<'a>(&mut self, model: &'a Model) -> Option<&'a str> {
        let funded = model
            .balances
            .0
            .keys()
            .filter(|account| account.book == "cash" && !account.is_control())
            .count();
        if funded < 4 && self.chance(50) {
            return Some("deposit");
        }
        let is_due = |order: &Record| order.name.record_type == "order" && is_under_way(order);
        if !model.records.iter().any(is_due) && self.sometimes(Feature::References, 50) {
            return Some("order");
        }
        self.pick(
            model
                .definitions
                .types
                .keys()
                .map(String::as_str)
                .filter(|name| *name != DEAL)
                .chain(["payment", "payment", "payment", "trade"]),
        )
    }

    pub(super) fn creation(&mut self, name: &str, model: &Model) -> Option<(Org, Row)> {
        let record_type = model.definitions.types.get(name)?;
        let mut fields = Fields::default();
        for field in fields_of(record_type) {
            fields = fields.with(field, self.value(field, model));
        }
        if let Some(states) = &record_type.keyed.states {
            let state =
                if self.chance(3) { self.one_of(STATES) } else { self.pick(&states.first)? };
            fields = fields.with("status", state);
        }
        if self.chance(92) {
            fields = self.plausible(fields, record_type, model)?;
        }
        for rule in &record_type.keyed.moves {
            self.use_move_options(rule, &mut fields);
        }
        fields.0.retain(|_, value| !value.is_null());
        let party = fields.party(self.one_of(["/from", "/from", "/to"]))?;
        let author = if self.chance(92) { party } else { self.organisation(model) };
        let taken =
            self.pick(model.records.iter().filter(|record| record.name.record_type == name));
        let key = match taken.filter(|_| self.chance(if name == "lot" { 20 } else { 6 })) {
            Some(record) => record.name.key.clone(),
            None => format!("{}{}", name[..1].to_uppercase(), self.number()),
        };
        let record = model.name_of(name, &Fields::default().with("id", key), author)?;
        Some((author, Row { record, change: RowChange::Create(fields) }))
    }

    /// Adds a service line, or a line with its own date, or states a move as a negative amount.
    fn use_move_options(&mut self, rule: &Move, Fields(fields): &mut Fields) {
        if let Some(Value::Array(lines)) = fields.get_mut("lines").filter(|_| rule.each.is_some()) {
            lines.extend(
                (rule.when.is_some() && self.chance(40)).then(|| json!({"note": "service"})),
            );
            lines.extend((rule.signed && self.chance(30)).then(|| json!({"amount": -2})));
            lines.extend(
                (rule.date.is_some() && self.chance(20))
                    .then(|| json!({"amount": 1, "day": self.day(-1)})),
            );
        } else if let Some(field) =
            rule.amount.strip_prefix('/').filter(|_| rule.signed && self.chance(20))
        {
            fields.insert(field.into(), self.random.i32(-9..0).into());
        }
    }

    /// Gives a payment a payer with funds, and makes holders of those who must sign or be paid.
    fn plausible(
        &mut self,
        mut fields: Fields,
        record_type: &RecordType,
        model: &Model,
    ) -> Option<Fields> {
        let Some(main) = record_type.keyed.moves.first() else { return Some(fields) };
        if main.control.is_some() {
            return self.plausible_measure(fields, &main.book, model);
        }
        let is_private = record_type.keyed.private.is_some();
        if main.from.is_none() {
            let issuer = model.definitions.books[&main.book].issue.as_ref().filter(|_| is_private);
            if let Some(issuer) = issuer.and_then(|issue| issue.members(&fields).pop_first()) {
                fields = fields.with("from", issuer.organisation.as_str());
            }
            if record_type.keyed.references.contains_key("lot") {
                let accounts = model.balances.0.keys().filter(|account| account.book == main.book);
                let input = self
                    .pick(accounts.filter(|account| fields.text("/from") == Some(&account.name)));
                fields = fields.with("lot", json!(input.map(|account| &account.asset)));
                fields.0.retain(|field, _| field != "lines" || input.is_some());
            }
            return Some(fields.with("amount", self.random.u32(40..=90)));
        }
        let accounts = model.balances.0.iter().filter(|(account, balance)| {
            account.book == main.book && !account.name.is_empty() && balance.available() >= 1_000
        });
        let (account, _) = self.pick(accounts)?;
        fields = fields.with("from", account.name.as_str());
        if fields.party("/to") == fields.party("/from") {
            fields = fields.with("to", self.value("to", model));
        }
        // Many accounts have less than this.
        if self.chance(4) {
            fields =
                fields.with("to", account.name.as_str()).with("amount", self.random.u32(40..=90));
        }
        if let Some(field) = main.asset.as_ref().and_then(|asset| asset.strip_prefix('/')) {
            fields = fields.with(field, account.asset.trim_start_matches(LIMIT));
        }
        if let Some(target) = record_type.keyed.references.get("link") {
            let payer = Org::of(&account.name)?;
            let is_known = |order: &Record| order.tag.is_none() || order.holders().contains(&payer);
            let may_be_over = self.chance(25);
            let is_due = |order: &Record| may_be_over || is_under_way(order);
            let order = self.record(model, |order| {
                order.name.record_type == *target && is_known(order) && is_due(order)
            })?;
            fields = fields.with("link", order.name.reference());
            if let Some(other) =
                self.pick(order.holders().into_iter().filter(|holder| *holder != payer))
            {
                fields = fields.with("to", other.as_str());
            }
        }
        if is_private && let Some(Value::Array(lines)) = fields.0.get_mut("lines") {
            lines
                .iter_mut()
                .filter_map(Value::as_object_mut)
                .for_each(|line| drop(line.remove("to")));
        }
        Some(fields)
    }

    fn stepping<'a>(&mut self, model: &'a Model) -> Option<(&'a Record, RowChange)> {
        let mut record = self.record(model, |record| !next_steps(record, model).is_empty())?;
        let mut step = self.pick(next_steps(record, model))?;
        // Whoever waits for another record works on that.
        if step.checks.contains(&Check::LinkIsDone)
            && let Some(target) = awaited(record, model)
            && self.chance(80)
        {
            record = target;
            step =
                self.pick(next_steps(target, model).into_iter().filter(|step| step.to != "void"))?;
        }
        Some((record, RowChange::Set(self.step_fields(step, record, model))))
    }

    pub(super) fn step_fields(&mut self, step: &Step, record: &Record, model: &Model) -> Fields {
        let state = if self.chance(4) { self.one_of(STATES) } else { &step.to };
        let mut fields = Fields::default();
        if self.chance(8) {
            fields = self.amendment(record.type_in(&model.definitions), model);
        }
        for field in self.some_of::<_, Vec<_>>(&step.fields, 50) {
            fields = fields.with(field, self.value(field, model));
        }
        fields.with("status", state)
    }

    pub(super) fn amendment(&mut self, record_type: &RecordType, model: &Model) -> Fields {
        let mut fields = fields_of(record_type);
        fields.retain(|field| {
            self.has(Feature::PartyChanges) || !["from", "to", "agent"].contains(field)
        });
        let issues = record_type.keyed.moves.iter().any(|rule| rule.from.is_none());
        let field = self
            .pick(fields)
            .filter(|_| self.chance(if issues { 50 } else { 80 }))
            .unwrap_or("amount");
        let value = if field == "amount" && issues {
            self.random.u32(30..150).into()
        } else {
            self.value(field, model)
        };
        Fields::default().with(field, value)
    }

    pub(super) fn value(&mut self, field: &str, model: &Model) -> Value {
        let mut reference = |target| {
            self.record(model, |record| record.name.record_type == target)
                .map(|record| record.name.reference())
        };
        match field {
            "link" => json!(reference("order")),
            "lot" => json!(reference("lot")),
            "from" | "to" if self.chance(if self.has(Feature::Authority) { 14 } else { 8 }) => {
                json!(format!("{}/savings", self.organisation(model)))
            }
            "from" | "to" => json!(self.organisation(model)),
            "agent" => json!(self.chance(50).then(|| self.organisation(model))),
            "amount" | "fee" if self.chance(10) => {
                self.one_of([json!(0), json!(0), json!(2.5), json!(-3), json!(60), json!(95)])
            }
            "amount" => json!(self.random.u32(1..=15)),
            "fee" => json!(self.random.u32(..3)),
            "asset" => json!(self.one_of(["EUR", "EUR", "EUR", "USD"])),
            "kind" => json!(self.one_of(["limit", "limit", "freeze", "levy", "levy"])),
            "day" => json!(self.value_date(model)),
            "status" => json!(self.one_of(STATES)),
            "until" if self.chance(50) => json!("2100-01-01"),
            "until" => json!(self.one_of(["2020-01-01", "2030-01-01", "2030-01-02", "2030-01-04"])),
            "lines" => {
                let count = self.random.u32(1..=3);
                (0..count).map(|_| self.line(model)).collect()
            }
            _ => json!(self.chance(85).then(|| format!("text {}", self.number()))),
        }
    }

    fn line(&mut self, model: &Model) -> Value {
        let mut line = json!({"to": self.value("to", model)});
        if self.chance(95) {
            line["amount"] = self.random.u32(..8).into();
        }
        if self.chance(3) {
            line["from"] = self.value("from", model);
        }
        line
    }

    pub(super) fn probe(&mut self, _: &World, model: &Model) -> Option<Action> {
        let cancels = self.chance(20);
        let has_way = |record: &Record| cancels || !next_steps(record, model).is_empty();
        let record =
            self.record(model, |record| !record.current().consent.is_empty() && has_way(record))?;
        let steps = record.last_transition().terms.steps().iter();
        let step = self.pick(
            steps.filter(|step| step.from == record.current().content.state() && !step.is_match),
        );
        Some(Action::Probe {
            record: record.name.clone(),
            state: step.filter(|_| !cancels).map(|step| step.to.clone()),
        })
    }
}

fn is_under_way(record: &Record) -> bool {
    record.is_open() && matches!(record.current().content.state(), "open" | "held")
}

/// The record to which this one is linked, if that can still be done.
pub(super) fn awaited<'a>(record: &Record, model: &'a Model) -> Option<&'a Record> {
    let (target, _) = record.last_transition().targets("link", model).pop()?;
    is_under_way(target).then_some(target)
}

/// The fields that its records have, besides the key and the state.
pub(super) fn fields_of(record_type: &RecordType) -> Vec<&str> {
    let rules = &record_type.keyed;
    let pointers = rules.private.iter().flat_map(|privacy| &privacy.holders);
    let mut fields = vec!["from", "to", "amount", "note", "until"];
    fields.extend(pointers.filter_map(|pointer| pointer.strip_prefix('/')));
    fields.extend(rules.moves.iter().flat_map(Move::fields));
    fields.extend(rules.references.keys().map(String::as_str));
    fields.sort_unstable();
    fields.dedup();
    fields
}

pub(super) fn next_steps<'a>(record: &Record, model: &'a Model) -> Vec<&'a Step> {
    let steps = record.type_in(&model.definitions).steps().iter();
    steps.filter(|step| step.from == record.current().content.state()).collect()
}

/// Those of a row's record. Empty if it is public.
pub(super) fn holders(row: &Row, model: &Model) -> std::collections::BTreeSet<Org> {
    let privacy = &model.definitions.types[&row.record.record_type].keyed.private;
    match &row.change {
        RowChange::Create(fields) => privacy
            .iter()
            .flat_map(|privacy| &privacy.holders)
            .filter_map(|holder| fields.party(holder))
            .collect(),
        _ => model.record(&row.record).into_iter().flat_map(Record::holders).collect(),
    }
}
