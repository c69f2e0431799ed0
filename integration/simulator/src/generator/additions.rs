//! What is added to the usual definitions and edits: late books and types, holders, documents, and
//! public rows.

use super::Generator;
use crate::{
    feature::Feature,
    history::{Action, Request, Row, TypeChange},
    model::{Definitions, Model, Org},
    world::World,
};

impl Generator {
    /// Sometimes keeps the goods back, for [`Self::define`].
    pub(super) fn postpone(&mut self, mut definitions: Definitions) -> Definitions {
        if self.sometimes(Feature::LateDefinitions, 70) {
            self.postponed.books.extend(definitions.books.remove_entry("goods"));
            self.postponed.types.extend(
                ["lot", "recall", "trade"]
                    .into_iter()
                    .filter_map(|name| definitions.types.remove_entry(name)),
            );
        }
        definitions
    }

    pub(super) fn define(&mut self, world: &World, model: &Model) -> Option<Action> {
        let next = self.missing_definitions(model).into_iter().next()?;
        if self.chance(50) {
            self.apply_application(world, model)
        } else {
            self.govern(next, model)
        }
    }

    /// In an order in which they can be set one by one.
    pub(super) fn missing_definitions(&self, model: &Model) -> Vec<Request> {
        let Definitions { books, types, .. } = self.postponed.clone();
        let books =
            books.into_iter().filter(|(name, _)| !model.definitions.books.contains_key(name));
        let types =
            types.into_iter().filter(|(name, _)| !model.definitions.types.contains_key(name));
        let books = books.map(|(name, book)| Request::AddBook { name, book });
        books
            .chain(
                types.map(|(name, definition)| Request::AddType {
                    name,
                    definition: definition.into(),
                }),
            )
            .collect()
    }

    pub(super) fn attach(&mut self, _: &World, model: &Model) -> Option<Action> {
        let (author, row) = self.row(model)?;
        let author = self.person(author);
        Some(self.submit(author, Request::Attach(row)))
    }

    /// A private and a public edit in one transaction.
    pub(super) fn mixed_batch(&mut self, _: &World, model: &Model) -> Option<Action> {
        let is_private =
            |row: &Row| model.definitions.types[&row.record.record_type].keyed.private.is_some();
        let (author, private) = self.row(model).filter(|(_, row)| is_private(row))?;
        let mut candidates = (0..30).filter_map(|_| self.row(model));
        let (_, public) = candidates.find(|(other, row)| *other == author && !is_private(row))?;
        let author = self.person(author);
        Some(self.submit(author, Request::Edit { rows: vec![private, public], forgeries: vec![] }))
    }

    /// A further holder and a further reader, which the members must then accept.
    pub(super) fn widen_privacy(&mut self, _: &World, model: &Model) -> Option<Action> {
        let (name, record_type) = self.pick(&model.definitions.types)?;
        let mut privacy = record_type
            .keyed
            .private
            .clone()
            .filter(|privacy| !privacy.holders.contains(&"/agent".into()))?;
        privacy.holders.push("/agent".into());
        let is_new = |reader: &Org| {
            !privacy.readers.contains(reader) && !privacy.holders.contains(&reader.to_string())
        };
        let reader = self.founder(model).filter(is_new);
        privacy.readers.extend(reader);
        self.govern(
            Request::ChangeType {
                name: name.clone(),
                changes: vec![TypeChange::Private(Some(privacy))],
            },
            model,
        )
    }
}
