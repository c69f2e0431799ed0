//! Edits that no honest client would make.

use super::Generator;
use crate::{
    history::{Action, Forgery, Request, Row},
    model::{Fields, Model, Org},
    world::World,
};

impl Generator {
    pub(super) fn forgery(&mut self, _: &World, model: &Model) -> Option<Action> {
        let (author, row) = self.row(model)?;
        let is_private = model.definitions.types[&row.record.record_type].keyed.private.is_some();
        let mut forgeries = Vec::new();
        for _ in 0..self.one_of([1, 1, 1, 2]) {
            if self.chance(45) {
                forgeries.push(self.any_forgery(&row, model));
            } else if is_private {
                forgeries.push(self.private_forgery());
            } else {
                forgeries.extend(self.public_forgeries(&row, model));
            }
        }
        if let Some(keeper) =
            model.definitions.keeper_of(&row.record.record_type).filter(|_| self.chance(40))
        {
            forgeries.truncate(self.random.usize(..2));
            forgeries.push(Forgery::Endorsers([keeper, author].into()));
        }

        let rows = self.batch(author, row, model);
        if rows.len() > 1 {
            forgeries.push(Forgery::Reversal);
        }

        let author = self.person(author);
        Some(self.submit(author, Request::Edit { rows, forgeries }))
    }

    fn any_forgery(&mut self, row: &Row, model: &Model) -> Forgery {
        match self.random.u32(..10) {
            0 => Forgery::Repetition,
            1 => Forgery::Replaces(self.random.u64(1..4)),
            2..5 => Forgery::Consent(self.some_of(Org::ALL, 20)),
            _ => Forgery::Content(self.false_fields(row, model)),
        }
    }

    fn public_forgeries(&mut self, row: &Row, model: &Model) -> Vec<Forgery> {
        let fields = self.false_fields(row, model);
        let content = model.record(&row.record).map(|record| &record.current().content);
        let named = ["/from", "/to"].into_iter().filter_map(|party| content?.party(party));
        let parties: std::collections::BTreeSet<_> = self.some_of(named, 60);
        match self.random.u32(..6) {
            0 => vec![Forgery::Owner(self.organisation(model))],
            1 => vec![Forgery::EarlierTerms],
            2 => vec![Forgery::Before(fields)],
            3 => vec![Forgery::Before(fields.clone()), Forgery::Content(fields)],
            _ => vec![Forgery::EarlierConsent(parties.clone()), Forgery::Consent(parties)],
        }
    }

    fn private_forgery(&mut self) -> Forgery {
        match self.random.u32(..8) {
            0 => Forgery::Tag,
            1 => Forgery::Readers(self.some_of(Org::ALL, 15)),
            2 | 3 => Forgery::Without(self.one_of(Org::FOUNDERS)),
            4 => Forgery::Expulsion(self.one_of(Org::FOUNDERS)),
            _ => Forgery::NoNeeds,
        }
    }

    pub(super) fn false_fields(&mut self, row: &Row, model: &Model) -> Fields {
        let record_type = &row.record.record_type;
        match self
            .pick(model.records.iter().filter(|record| record.name.record_type == *record_type))
        {
            _ if model.definitions.types[record_type].keyed.references.get("lot")
                == Some(record_type)
                && self.chance(40) =>
            {
                Fields::default()
                    .with("lot", row.record.reference())
                    .with("lines", serde_json::json!([{"amount": 0}]))
            }
            Some(other) if self.chance(15) => Fields::default().with("id", other.name.key.as_str()),
            _ if self.chance(40) => {
                let field = self.one_of(["status", "from", "to"]);
                Fields::default().with(field, self.value(field, model))
            }
            _ => self.amendment(&model.definitions.types[record_type], model),
        }
    }
}
