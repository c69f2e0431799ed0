//! Replaces values in edits and definitions by others of their kind, whether or not that makes
//! sense.

use serde_json::{Value, json};

use super::Generator;
use crate::{
    history::{Action, Forgery, Garbling, Patch, Request, Row, RowChange},
    model::{Condition, Model, Org, Role, compact},
    world::World,
};

const VARIANTS: usize = 16;

/// Makes a path and a value.
type Replacement = fn(&mut Generator, &Model) -> (&'static str, Value);

impl Generator {
    pub(super) fn garble_edit(&mut self, _: &World, model: &Model) -> Option<Action> {
        let (author, row) = self.row(model)?;
        let is_private = model.definitions.types[&row.record.record_type].keyed.private.is_some();
        let mut rows = vec![row.clone()];
        let mut variants;
        if !is_private {
            variants = self.variants("revise/0", Self::in_edit, model);
            variants.extend(self.mix_ups(&row, model));
            variants.push(patches("revise/0/content", [("rate", json!("1,250.00"))]));
        } else if matches!(row.change, RowChange::Create(_)) && self.chance(30) {
            rows[0].record.key.push('b');
            rows.push(row);
            variants = self.variants("batch/private/1", Self::in_private_record, model);
            let document = json!({"name": "a.pdf", "bytes": 1, "sha256": "1".repeat(64)});
            let edits = json!([{"type": "order", "content": {"id": "O"}, "documents": [document]}]);
            variants.push(vec![Patch { pointer: "/operation/batch/edits".into(), value: edits }]);
        } else {
            variants = self.variants("private", Self::in_private_record, model);
            variants.extend(as_public(&row, author, model));
            let other = self.organisation(model);
            variants
                .push(vec![Patch { pointer: "/author".into(), value: json!(self.person(other)) }]);
        }
        variants.push(vec![]);
        let request = Request::Edit { rows, forgeries: self.some_of([Forgery::Repetition], 8) };
        Some(Action::Garble(Garbling { author: self.person(author), request, variants }))
    }

    pub(super) fn garble_definition(&mut self, _: &World, model: &Model) -> Option<Action> {
        let (request, place, replacement): (_, _, Replacement) = if self.chance(30) {
            let book = self.pick(model.definitions.books.keys())?.clone();
            (Request::SetIssuer { book, issue: self.issuer() }, "change/set_book", Self::in_book)
        } else {
            let name = self.pick(model.definitions.types.keys())?.clone();
            (Request::ChangeType { name, changes: vec![] }, "change/set_record_type", Self::in_type)
        };
        let mut variants = self.variants(place, replacement, model);
        let moves = model
            .definitions
            .types
            .values()
            .filter_map(|record_type| record_type.keyed.moves.first());
        let keyed = json!({
            "key": ["id"],
            "references": {"lot": "lot"},
            "private": {"holders": Org::FOUNDERS},
            "moves": compact(&moves.filter(|rule| rule.from.is_some()).collect::<Vec<_>>()),
        });
        variants.push(patches(place, [("keyed", keyed)]));
        variants.push(patches(
            place,
            ["policy", "keyed/amend", "keyed/fixed"].map(|option| (option, Value::Null)),
        ));
        // Much can be given only to a new definition.
        for variant in variants.iter_mut().step_by(2) {
            variant
                .push(Patch { pointer: format!("/operation/{place}/name"), value: json!("copy") });
            variant.push(Patch {
                pointer: format!("/operation/{place}/revision"),
                value: Value::Null,
            });
        }
        Some(Action::Garble(Garbling {
            author: self.founder(model)?.member(Role::Admin),
            request,
            variants,
        }))
    }

    fn variants(
        &mut self,
        place: &str,
        replacement: Replacement,
        model: &Model,
    ) -> Vec<Vec<Patch>> {
        let mut variants = vec![Vec::new(); VARIANTS];
        for variant in &mut variants {
            for _ in 0..self.one_of([1, 1, 2]) {
                let (path, value) = replacement(self, model);
                let value = if self.chance(15) { Value::Null } else { value };
                variant.push(Patch { pointer: format!("/operation/{place}/{path}"), value });
            }
        }
        variants
    }

    /// Gives a public edit values of its own record, or of another.
    fn mix_ups(&mut self, row: &Row, model: &Model) -> Vec<Vec<Patch>> {
        let mut variants = Vec::new();
        let lots = model.records.iter().filter(|record| record.name.record_type == "lot");
        let bare_keys = lots.rev().take(4).map(|lot| lot.name.key.clone());
        for lot in bare_keys.chain([row.record.reference(), row.record.key.clone()]) {
            variants.push(patches(
                "revise/0/content",
                [("lot", json!(lot)), ("lines", json!([{"amount": 0}]))],
            ));
        }
        if let Some(current) = model.record(&row.record).map(|record| record.current()) {
            let twice: Vec<_> = current.consent.iter().flat_map(|party| [party, party]).collect();
            variants.push(patches("revise/0", [("content", json!(current.content))]));
            variants.push(patches("revise/0", [("consent/after/parties", json!(twice))]));
        }
        if let Some(ended) = self
            .pick(model.records.iter().filter(|record| record.tag.is_none() && !record.is_open()))
        {
            let content = &ended.current().content;
            let mut edit = json!({
                "type": ended.name.record_type,
                "owner": ended.owner,
                "replaces": ended.revisions.len(),
                "before": content, "content": content.clone().with("note", "again"),
            });
            if !ended.type_in(&model.definitions).keyed.moves.is_empty() {
                let consent = json!({"terms": 0, "parties": []});
                edit["consent"] = json!({"before": consent, "after": consent});
            }
            variants
                .push(vec![Patch { pointer: "/operation/revise".into(), value: json!([edit]) }]);
        }
        variants
    }

    fn names(&mut self) -> Value {
        let mut names: Vec<_> = self.some_of(Org::FOUNDERS, 40);
        if names.is_empty() || self.chance(10) {
            names.push(self.one_of(Org::FOUNDERS));
        }
        json!(names)
    }

    fn consent(&mut self) -> Value {
        json!({"terms": self.one_of([0, 0, 99]), "parties": self.names()})
    }

    fn in_edit(&mut self, model: &Model) -> (&'static str, Value) {
        match self.random.u32(..10) {
            7 => ("content/amount", json!(0.001)),
            0 => ("consent", json!({"after": self.consent()})),
            1 => ("consent/after/terms", json!(99)),
            2 => ("consent/after/parties", self.names()),
            3 => ("type", json!(self.pick(model.definitions.types.keys()))),
            4 => ("owner", json!(self.organisation(model))),
            5 => ("content/lines", json!([1])),
            6 => ("content/id", json!("other")),
            _ => (
                self.one_of(["content/amount", "content/to", "content/from"]),
                self.one_of([json!(""), Value::Null]),
            ),
        }
    }

    fn in_private_record(&mut self, model: &Model) -> (&'static str, Value) {
        match self.random.u32(..18) {
            0 => ("type", json!(self.pick(model.definitions.types.keys()))),
            1 => ("until", json!(4_000_000_000_000_u64)),
            2 => ("keyed", json!("secret")),
            3 => ("keyed/amend/replaces", json!(0)),
            4 => ("consent", self.consent()),
            5 => ("needs", json!({"organisation_in": "/to", "role": "admin"})),
            6 => ("root", json!("1".repeat(64))),
            7..12 => (self.one_of(["joining", "leaving"]), self.names()),
            _ => (self.one_of(["holders", "readers", "first_holders"]), self.names()),
        }
    }

    fn in_book(&mut self, model: &Model) -> (&'static str, Value) {
        match self.random.u32(..7) {
            0 => ("decimals", json!(self.one_of([1, 19]))),
            1 => ("spend", json!(self.one_of(["admin", "submitter"]))),
            2 => ("keeper", json!(self.one_of(["Bank", "Nobody"]))),
            3 => ("assets", json!(self.pick(model.definitions.types.keys()))),
            4 => ("authority", json!(self.issuer())),
            5 => ("dated", json!(true)),
            _ => ("issue", Value::Null),
        }
    }

    fn in_type(&mut self, model: &Model) -> (&'static str, Value) {
        let moves =
            model.definitions.types.values().flat_map(|record_type| &record_type.keyed.moves);
        match self.random.u32(..11) {
            0 | 1 => ("keyed/moves", compact(&self.some_of::<_, Vec<_>>(moves, 35))),
            2 => (
                self.one_of(["keyed/moves/0/from", "keyed/moves/0/to", "keyed/moves/0/asset"]),
                json!("/status"),
            ),
            3 => ("keyed/states/posted", json!(["void"])),
            4 => (
                "keyed/private",
                json!({"holders": self.one_of([json!(["/to"]), json!(Org::FOUNDERS)])}),
            ),
            5 => (self.one_of(["keyed/moves/0/signed", "keyed/moves/0/forced"]), json!(true)),
            6 => ("keyed/moves/0/control", json!(self.one_of(["limit", "freeze"]))),
            7 => self.one_of([
                ("keyed/moves/0/date", json!("/day")),
                ("keyed/moves/0/when", json!(Condition::HasAmount)),
            ]),
            _ => {
                let options = [
                    "keyed/common",
                    "keyed/fixed",
                    "keyed/states/posted",
                    "keyed/moves/0/to",
                    "keyed/references",
                ];
                (self.one_of(options), Value::Null)
            }
        }
    }
}

fn patches<const N: usize>(place: &str, values: [(&str, Value); N]) -> Vec<Patch> {
    values
        .map(|(path, value)| Patch { pointer: format!("/operation/{place}/{path}"), value })
        .into()
}

/// Makes a private row public, a secret, or one of a type that is not private.
fn as_public(row: &Row, author: Org, model: &Model) -> Vec<Vec<Patch>> {
    let [no_consent, no_readers, no_needs] =
        ["consent", "readers", "needs"].map(|field| (field, Value::Null));
    let mut variants = vec![
        patches(
            "private",
            [("keyed", json!("secret")), ("readers", json!([Org::Shop])), no_consent.clone()],
        ),
        patches(
            "private",
            [
                ("type", json!("order")),
                ("leaving", json!([author])),
                no_consent,
                no_readers,
                no_needs,
            ],
        ),
    ];
    if let RowChange::Create(fields) = &row.change {
        let mut edit = json!({
            "type": row.record.record_type,
            "content": fields.clone().with("id", &*row.record.key),
        });
        if model.definitions.keeper_of(&row.record.record_type).is_some() {
            edit["consent"] = json!({"after": {"terms": 0, "parties": []}});
        }
        variants
            .push(vec![Patch { pointer: "/operation".into(), value: json!({"revise": [edit]}) }]);
    }
    variants
}
