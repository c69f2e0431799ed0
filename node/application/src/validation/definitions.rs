//! Whether each book and type is valid beside the others, and may replace the network's.

use minidlt_protocol::{
    governance::{ChangeRefused, DefinitionRefusal, SetDefinitions},
    registry::{DefinitionError, EntryKey, KeyRules, RecordType, Registry},
    types::{Name, Timestamp},
};

use super::{Types, each_move};
use crate::{
    folder::Application,
    mistake::{Mistake, Mistakes},
};

pub fn check(
    application: &Application,
    plan: &SetDefinitions,
    types: Types,
    registry: &Registry,
    mistakes: &mut Mistakes,
) {
    let mut after = registry.clone();
    after.record_types = types;
    after.books.extend(plan.books.iter().map(|set| (set.name.clone(), set.to_book())));
    for DefinitionRefusal { key, reason, .. } in
        plan.entries(registry, Timestamp::default()).err().unwrap_or_default()
    {
        match (&key, &reason) {
            (EntryKey::RecordType(name), ChangeRefused::BadType { reason, .. }) => {
                of_type(name, reason, application, &after)
                    .into_iter()
                    .for_each(|mistake| mistakes.add(mistake));
            }
            (EntryKey::RecordType(name), _) if application.types[name].is_whole => {
                mistakes.add(application.types[name].source.mistake("", reason));
            }
            (EntryKey::Book(name), _) if application.books[name].is_whole => {
                let place = match &reason {
                    ChangeRefused::BadBook { reason, .. } => key_of(reason),
                    ChangeRefused::BadIssuer { .. } => "issue",
                    _ => "",
                };
                mistakes.add(application.books[name].source.mistake(place, reason));
            }
            _ => {}
        }
    }
}

/// The rules have refused the type for the `first` reason. Its parts, each as a new type, show the
/// further ones.
fn of_type(
    name: &Name,
    first: &DefinitionError,
    application: &Application,
    after: &Registry,
) -> Vec<Mistake> {
    let file = &application.types[name];
    let mut others = after.clone();
    let Some(whole) = others.record_types.remove(name) else { return vec![] };
    let mut found = Vec::new();
    let mut is_first_found = false;
    for (place, rules) in whole.keyed.iter().flat_map(parts) {
        let part = RecordType { keyed: Some(rules), indexes: vec![], ..whole.clone() };
        let Err(reason) = part.check_definition(name, &others) else { continue };
        is_first_found |= reason == *first;
        let place =
            Some(key_of(&reason)).filter(|key| !["", "moves"].contains(key)).unwrap_or(&place);
        found.extend(
            cause(&reason, &part, name, application)
                .map(|cause| file.mistake_in_item(place, cause)),
        );
    }
    if !is_first_found {
        found.extend(
            cause(first, &whole, name, application)
                .map(|cause| file.source.mistake(key_of(first), cause)),
        );
    }
    found
}

fn parts(rules: &KeyRules) -> Vec<(String, KeyRules)> {
    let bare = KeyRules { key: rules.key.clone(), ..KeyRules::default() };
    let mut parts =
        vec![("private".into(), KeyRules { private: rules.private.clone(), ..bare.clone() })];
    for reference in rules.references.clone() {
        parts.push((
            "references".into(),
            KeyRules { references: [reference].into(), ..bare.clone() },
        ));
    }
    parts
        .extend(each_move(rules).map(|(place, rules)| (place, KeyRules { states: None, ..rules })));
    parts
}

/// `None` if it may only follow from something that could not be read.
fn cause(
    reason: &DefinitionError,
    part: &RecordType,
    name: &Name,
    application: &Application,
) -> Option<String> {
    let listed = &application.network.value;
    let has_book = |name| {
        application.books.get(name).map_or(!listed.books.contains_key(name), |book| book.is_whole)
    };
    match reason {
        DefinitionError::UnknownBook(book) if !listed.books.contains_key(book) => Some(format!(
            "there is no book '{book}'; correct the name, or add it to `books` in network.yaml"
        )),
        DefinitionError::Target(target) if !listed.record_types.contains_key(target) => {
            Some(format!(
                "there is no type '{target}' with a key; correct the name, or add it to \
                 `record_types` in network.yaml"
            ))
        }
        DefinitionError::Target(target) => {
            let target_file = application.types.get(target).filter(|file| file.is_whole);
            target_file.map(|_| format!("type '{target}' has no key, so nothing can refer to it"))
        }
        _ if !application.types[name].is_whole
            || !part.moves().iter().all(|stated| has_book(&stated.book)) =>
        {
            None
        }
        DefinitionError::Option(_) | DefinitionError::OpenAmount | DefinitionError::MoveForm => {
            Some(part.explain(reason))
        }
        _ => Some(reason.to_string()),
    }
}

/// The part of a file that an error is about. Empty if only its text tells.
fn key_of(error: &DefinitionError) -> &'static str {
    use DefinitionError as E;
    match error {
        E::Count { list, .. }
        | E::Repeated { list, .. }
        | E::Name { list, .. }
        | E::Pointer { list, .. } => list,
        E::Target(_) => "references",
        E::OtherKey | E::MatchKey => "key",
        E::FixedState | E::NoMoves | E::NothingPosted | E::UnknownState(_) => "states",
        E::StaysPrivate
        | E::PointerRemoved(_)
        | E::Stranger(_)
        | E::NotAdded(_)
        | E::KeeperNoHolder(_) => "private",
        E::OtherMoves
        | E::PrivateMoves(_)
        | E::PublicMoves(_)
        | E::OtherKeeper(_)
        | E::MoveValue { .. }
        | E::MoveForm
        | E::NoAsset(_)
        | E::RecordAsset(_)
        | E::OpenAmount => "moves",
        E::UnknownKeeper(_) => "keeper",
        E::Decimals(_) => "decimals",
        E::NoIssuer => "issue",
        E::AssetType(_) => "assets",
        E::UnknownBook(_) | E::OtherBook | E::Option(_) => "",
    }
}
