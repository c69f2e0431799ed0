//! What parties try once their type changes, and records that are as large as they may be.

use minidlt_protocol::{keyed::MAX_KEYED_RECORD_BYTES, transaction::Content};
use serde_json::Value;

use super::{Generator, definitions::strings, edits::next_steps};
use crate::{
    history::{Action, Forgery, Request, Row, RowChange, Transaction, TypeChange},
    model::{Check, Fields, Model, PADDING, Policy, Record, Role, Step},
    world::World,
};

impl Generator {
    /// A type gains an approval or fixes a field, and a record that is past that point is upgraded.
    pub(super) fn upgrade_past_approval(&mut self, _: &World, model: &Model) -> Option<Action> {
        let record = self.record(model, |record| {
            model.definitions.is_versioned(&record.name.record_type)
                && record.revisions[0].content.state() != record.current().content.state()
        })?;
        let record_type = &model.definitions.types[&record.name.record_type];
        let state = record.current().content.state();
        let step = self.pick(record_type.steps().iter().filter(|step| step.to == state))?;

        let change = match self.random.u32(..10) {
            0..4 => {
                TypeChange::Step(Step { policy: Some(self.policy(record_type)), ..step.clone() })
            }
            4 => TypeChange::Step(Step { checks: vec![Check::AfterDeadline], ..step.clone() }),
            5 => TypeChange::Policy(Some(self.policy(record_type))),
            6 | 7 => TypeChange::Fixed(strings(["amount"])),
            _ => TypeChange::Required(strings([self.one_of(["from", "to", "amount"])])),
        };

        let mut fields = Fields::default();
        if self.chance(60) {
            fields = fields.with("amount", self.random.u32(10..25));
        }
        self.change_and_upgrade(record, change, fields, model)
    }

    /// A step gets other signers. Then an old program, which names no version, takes it.
    pub(super) fn step_without_version(&mut self, _: &World, model: &Model) -> Option<Action> {
        let record = self.record(model, |record| {
            record.tag.is_none()
                && model.definitions.is_versioned(&record.name.record_type)
                && record.type_in(&model.definitions).keyed.moves.is_empty()
        })?;
        let name = record.name.record_type.clone();
        let step = self.pick(next_steps(record, model))?;

        let policy = Some(self.policy(&model.definitions.types[&name]));
        let changes = vec![TypeChange::Step(Step { policy, ..step.clone() })];
        let change = self.govern(Request::ChangeType { name, changes }, model)?;

        let fields = Fields::default().with("status", step.to.as_str());
        let rows = vec![Row { record: record.name.clone(), change: RowChange::Set(fields) }];
        let edit = Request::Edit { rows, forgeries: vec![Forgery::NoVersion] };
        let edit = Transaction::new(record.owner.member(Role::Admin), edit);
        self.plan([change, Action::Submit(edit)])
    }

    /// An asset is upgraded, mostly after some of it has been passed on or reserved.
    pub(super) fn upgrade_sold_asset(&mut self, _: &World, model: &Model) -> Option<Action> {
        let is_used = |lot: &Record| {
            let name = lot.name.reference();
            let mut trades = model.records.iter().filter(|trade| trade.is_open());
            trades.any(|trade| {
                trade.name != lot.name
                    && trade.flows(trade.current()).keys().any(|route| route.asset == name)
            })
        };
        let may_be_whole = self.chance(20);
        let lot = self
            .record(model, |lot| lot.name.record_type == "lot" && (may_be_whole || is_used(lot)))?;

        let change = TypeChange::Required(strings([self.one_of(["from", "to", "amount"])]));
        self.change_and_upgrade(lot, change, Fields::default().with("until", "2099-01-01"), model)
    }

    /// A type gains a holder or a reader, perhaps with the acceptance of its signers, and a record
    /// is upgraded.
    pub(super) fn add_party(&mut self, _: &World, model: &Model) -> Option<Action> {
        let record = self.record(model, |record| record.tag.is_some())?;
        let name = record.name.record_type.clone();
        let privacy = model.definitions.types[&name].keyed.private.as_ref()?;
        let newcomer = self.newcomer(privacy, model)?;

        let changes = vec![TypeChange::Private(Some(self.widened(privacy, newcomer)))];
        let mut request = Request::ChangeType { name: name.clone(), changes };
        if self.chance(80) {
            request = Request::Accepting(request.into());
        }

        let mut actions = vec![self.govern(request, model)?];
        for holder in self.some_of::<_, Vec<_>>(record.holders(), 60) {
            let acceptance = Request::AcceptType { name: name.clone() };
            actions.push(Action::Submit(Transaction::new(holder.member(Role::Admin), acceptance)));
        }
        actions.push(self.upgrade_of(record, Fields::default()));
        self.plan(actions)
    }

    /// A payer has agreed to pay once a step links a record. The majority lets the receiver write
    /// that record.
    pub(super) fn open_later_link(&mut self, _: &World, model: &Model) -> Option<Action> {
        let sets_link = |step: &&Step| step.fields.contains(&"link".into());
        let record = self.record(model, |record| {
            !record.current().consent.is_empty() && next_steps(record, model).iter().any(sets_link)
        })?;
        let step = self.pick(next_steps(record, model).into_iter().filter(sets_link))?;
        let target_type = record.type_in(&model.definitions).keyed.references.get("link")?;

        let content = &record.current().content;
        let rival = content.party("/to")?.member(Role::Admin);
        let changes = if self.chance(20) {
            vec![TypeChange::Standing("suspended".into())]
        } else {
            vec![TypeChange::Policy(Some(Policy::Member(rival))), TypeChange::Checks(vec![])]
        };
        let change =
            self.govern(Request::ChangeType { name: target_type.clone(), changes }, model)?;

        let (_, Row { record: mut target, change: creation }) =
            self.creation(target_type, model)?;
        let RowChange::Create(fields) = creation else { return None };
        let fields = fields
            .with("from", content.0.get("from")?.clone())
            .with("to", rival.organisation.as_str());
        target.owner = target.owner.and(Some(rival.organisation));

        let link =
            Fields::default().with("status", step.to.as_str()).with("link", target.reference());
        let rows = [
            Row { record: target, change: RowChange::Create(fields) },
            Row { record: record.name.clone(), change: RowChange::Set(link) },
        ];
        let attempts = rows.map(|row| {
            let refusing = content.party("/from").into_iter().collect();
            Action::Submit(Transaction { refusing, ..Transaction::new(rival, row.into()) })
        });
        self.plan([change].into_iter().chain(attempts))
    }

    /// The parties fill a record up to its limit. Its next step must still be able to add a note.
    pub(super) fn pad(&mut self, _: &World, model: &Model) -> Option<Action> {
        let adds_note = |step: &&Step| !step.is_match && step.fields.contains(&"note".into());
        let record = self.record(model, |record| {
            !record.current().consent.is_empty() && next_steps(record, model).iter().any(adds_note)
        })?;
        let step = self.pick(next_steps(record, model).into_iter().filter(adds_note))?;

        // From this length on, each further letter takes one byte.
        let least = 256;
        let change = Fields::default().with("note", Value::Null).with(PADDING, "x".repeat(least));
        let padded = record.current().content.merged(&change.0);
        let size = Content::from_json(&Value::Object(padded.0)).as_bytes().len();
        let length = least + MAX_KEYED_RECORD_BYTES.checked_sub(size)?;

        let change = RowChange::Set(change.with(PADDING, "x".repeat(length)));
        let row = Row { record: record.name.clone(), change };
        self.plan([
            Action::Submit(Transaction::new(record.owner.member(Role::Admin), row.into())),
            Action::Probe { record: record.name.clone(), state: Some(step.to.clone()) },
        ])
    }

    pub(super) fn name_unit(&mut self, _: &World, model: &Model) -> Option<Action> {
        let book = self.pick(model.definitions.books.keys())?.clone();
        let unit = self.one_of(["t", "kg"]).into();
        self.govern(Request::SetUnit { book, unit }, model)
    }

    fn change_and_upgrade(
        &mut self,
        record: &Record,
        change: TypeChange,
        fields: Fields,
        model: &Model,
    ) -> Option<Action> {
        let name = record.name.record_type.clone();
        let change = self.govern(Request::ChangeType { name, changes: vec![change] }, model)?;
        let upgrade = self.upgrade_of(record, fields);
        self.plan([change, upgrade])
    }

    pub(super) fn upgrade_of(&mut self, record: &Record, fields: Fields) -> Action {
        let row = Row { record: record.name.clone(), change: RowChange::Set(fields) };
        self.submit(record.owner.member(Role::Admin), Request::Upgrade(vec![row]))
    }
}
