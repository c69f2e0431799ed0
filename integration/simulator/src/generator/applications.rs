//! Several definitions in one transaction.

use super::{Generator, Source};
use crate::{
    feature::Feature,
    history::{Action, CustodyRequest, Request},
    model::Model,
    world::World,
};

const SPARE_BOOK: &str = "bonds";

impl Generator {
    /// The book that was kept back with all its types, and some changes of the others.
    pub(super) fn apply_application(&mut self, world: &World, model: &Model) -> Option<Action> {
        let mut parts = self.missing_definitions(model);
        if !parts.is_empty() && self.chance(15) {
            parts.remove(self.random.usize(..parts.len()));
        }
        let sources: [(Source, Feature, u32); 8] = [
            (Self::change_type, Feature::TypeChanges, 80),
            (Self::change_type, Feature::TypeChanges, 80),
            (Self::change_moves, Feature::TypeChanges, 30),
            (Self::add_spare_book, Feature::BookChanges, 30),
            (Self::set_issuer, Feature::BookChanges, 30),
            (Self::set_issuer, Feature::BookChanges, 30),
            (Self::set_authority, Feature::BookChanges, 20),
            (Self::purge_policy, Feature::PurgePolicy, 80),
        ];
        for (source, feature, percent) in sources {
            if self.sometimes(feature, percent)
                && let Some(Action::Submit(single)) = source(self, world, model)
                && subject(&single.request).is_some()
                && (self.chance(5)
                    || parts.iter().all(|part| subject(part) != subject(&single.request)))
            {
                parts.push(single.request);
            }
        }
        self.random.shuffle(&mut parts);
        let parts = Some(parts).filter(|parts| parts.len() > 1)?;
        self.govern(Request::Together(parts), model)
    }

    /// No type uses it. It lets the change of another book be the second of its set.
    fn add_spare_book(&mut self, _: &World, model: &Model) -> Option<Action> {
        if model.definitions.books.contains_key(SPARE_BOOK) {
            return None;
        }

        let book = self.book(None);
        self.govern(Request::AddBook { name: SPARE_BOOK.into(), book }, model)
    }
}

/// `None` if it changes no definition.
fn subject(request: &Request) -> Option<&str> {
    match request {
        Request::ChangeType { name, .. } | Request::AddBook { name, .. } => Some(name),
        Request::SetIssuer { book, .. } | Request::SetAuthority { book, .. } => Some(book),
        Request::Custody(CustodyRequest::SetPurgePolicy(_)) => Some("private.purge"),
        _ => None,
    }
}
