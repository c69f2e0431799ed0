//! Asks the ledger's rules about each part of a plan by itself, because a node names only the first mistake.

use std::collections::BTreeMap;

use minidlt_config::{ConfigError, TypeFile};
use minidlt_protocol::{
    governance::{ChangeRefused, DefinitionRefusal, SetDefinitions},
    record_type::Schema,
    registry::{
        Agreement, Check, ComputedField, DefinitionError, EntryKey, KeyRules, Policy, PolicyError, RecordType, Registry,
    },
    transaction::Content,
    types::{Name, Timestamp},
};

use crate::{
    folder::Application,
    mistake::{Mistake, Mistakes},
    source::Document,
};

type Types = BTreeMap<Name, RecordType>;

pub fn check(application: &Application, plan: &SetDefinitions, registry: &Registry, mistakes: &mut Mistakes) {
    let mut plan = plan.clone();
    let mut types = registry.record_types.clone();
    for set in &mut plan.record_types {
        let is_new = types.get(&set.name).is_none_or(|current| *current.schema.content() != set.schema);
        if is_new && let Err(error) = Schema::compile_by(&set.schema, registry.rules) {
            mistakes.add(application.types[&set.name].source.mistake("schema", format_args!("schema: {error}")));
            // The rest of it, and the types that refer to it, can still be checked.
            set.schema = Content::from_json(&true.into());
        }
        types.extend(set.compile().map(|compiled| (set.name.clone(), compiled)));
    }
    for set in &plan.record_types {
        let file = &application.types[&set.name];
        file.value.mistakes(&file.source.path).iter().for_each(|error| mistakes.add(file.source.mistake_of(error)));
        check_policies(file, registry, mistakes);
        check_checks(&set.name, file, &types, registry, mistakes);
    }
    for set in &plan.policies {
        let mut report = |cause: &dyn ToString| {
            let cause = format!("policy '{}': {}", set.name, cause.to_string());
            mistakes.add(application.network.source.mistake("policies", cause));
        };
        if Agreement::of_policy(&set.name).is_some() {
            report(&"this name adopts rules; use `minidlt rules adopt`");
        } else if let Err(error) = set.policy.check(false).and_then(|()| check_signers(&set.policy, registry)) {
            report(&error);
        }
    }
    for refusal in plan.entries(registry, Timestamp::from_millis(0)).err().unwrap_or_default() {
        if let Some(mistake) = locate(&refusal, application, &types) {
            mistakes.add(mistake);
        }
    }
}

fn check_signers(policy: &Policy, registry: &Registry) -> Result<(), PolicyError> {
    policy.check_roles(registry).and_then(|()| policy.check_meetable(registry))
}

fn check_policies(file: &Document<TypeFile>, registry: &Registry, mistakes: &mut Mistakes) {
    let mut policies = vec![("policy".to_owned(), &file.value.policy)];
    if let Some(rules) = &file.value.keyed {
        policies.extend([("amend".into(), &rules.amend), ("cancel".into(), &rules.cancel)]);
        policies
            .extend(rules.steps().enumerate().map(|(at, step)| (format!("states.steps.{at}.policy"), &step.policy)));
    }
    for (place, policy) in policies {
        if let Some(policy) = policy
            && let Err(error) = policy.check(true).and_then(|()| check_signers(policy, registry))
        {
            mistakes.add(file.source.mistake(&place, format_args!("policy: {error}")));
        }
    }
}

fn check_checks(name: &Name, file: &Document<TypeFile>, types: &Types, registry: &Registry, mistakes: &mut Mistakes) {
    let Some(whole) = types.get(name) else { return };
    let current =
        registry.record_types.get(name).and_then(|current| current.compiled_checks().ok()).unwrap_or_default();
    let mut check_list = |list: &str, checks: &[Check]| {
        for (at, check) in checks.iter().enumerate() {
            let keyed = whole.keyed.clone().map(|rules| KeyRules { states: None, ..rules });
            let alone = RecordType { keyed, checks: vec![check.clone()], ..RecordType::new(whole.schema.clone()) };
            let result = if current.iter().any(|kept| kept.check.rule == check.rule) {
                alone.validate_checks(name, types)
            } else {
                alone.validate_new_checks(name, types, registry.rules)
            };
            if let (Err(error), Some(computed)) = (&result, ComputedField::of(check)) {
                let place = format!("computed.{}", computed.name);
                let is_there = |known: &ConfigError| matches!(known, ConfigError::Key { key, .. } if *key == place);
                if !file.value.mistakes(&file.source.path).iter().any(is_there) {
                    mistakes.add(file.source.mistake(&place, &error.reason));
                }
            } else if let Err(error) = result {
                // Without its wrong items, a list has other positions.
                let place = if file.is_whole { format!("{list}.{at}") } else { list.into() };
                let rule = Vec::from_iter(check.expression().split_whitespace()).join(" ");
                mistakes.add(file.source.mistake(&place, format_args!("check `{rule}`: {}", error.reason)));
            }
        }
    };
    check_list("checks", &whole.checks);
    for (at, step) in whole.keyed.iter().flat_map(KeyRules::steps).enumerate() {
        check_list(&format!("states.steps.{at}.checks"), &step.checks);
    }
}

/// `None` if it may only follow from a part that could not be read.
fn locate(refusal: &DefinitionRefusal, application: &Application, types: &Types) -> Option<Mistake> {
    match &refusal.key {
        EntryKey::RecordType(name) => {
            let file = &application.types[name];
            let ChangeRefused::BadType { reason, .. } = &refusal.reason else {
                return file.is_whole.then(|| file.source.mistake("", &refusal.reason));
            };
            let cause = match reason {
                DefinitionError::UnknownBook(book) if !application.network.value.books.contains_key(book) => {
                    format!("there is no book '{book}'; correct the name, or add it to `books` in network.yaml")
                }
                DefinitionError::Target(target) if !application.network.value.record_types.contains_key(target) => {
                    format!(
                        "there is no type '{target}' with a key; correct the name, or add it to `record_types` in network.yaml"
                    )
                }
                _ if !has_whole_context(file, application) => return None,
                _ => types[name].explain(reason),
            };
            Some(file.source.mistake(key_of(reason), cause))
        }
        EntryKey::Book(name) => {
            let file = &application.books[name];
            let place = match &refusal.reason {
                ChangeRefused::BadBook { reason, .. } => key_of(reason),
                ChangeRefused::BadIssuer { .. } => "issue",
                _ => "",
            };
            file.is_whole.then(|| file.source.mistake(place, &refusal.reason))
        }
        _ => Some(application.network.source.mistake("policies", &refusal.reason)),
    }
}

/// Whether a type was read whole, and so were the folder's books and types that it uses.
fn has_whole_context(file: &Document<TypeFile>, application: &Application) -> bool {
    let listed = &application.network.value;
    let has_book = |name| application.books.get(name).map_or(!listed.books.contains_key(name), |book| book.is_whole);
    let has_type = |name| application.types.contains_key(name) || !listed.record_types.contains_key(name);
    file.is_whole
        && file.value.keyed.iter().all(|rules| {
            rules.moves.iter().all(|stated| has_book(&stated.book)) && rules.references.values().all(has_type)
        })
}

/// The part of a file that an error is about. Empty if only its text tells.
fn key_of(error: &DefinitionError) -> &'static str {
    use DefinitionError as E;
    match error {
        E::Count { list, .. } | E::Repeated { list, .. } | E::Name { list, .. } | E::Pointer { list, .. } => list,
        E::Target(_) => "references",
        E::OtherKey | E::MatchKey => "key",
        E::FixedState | E::NoMoves | E::NothingPosted | E::UnknownState(_) => "states",
        E::StaysPrivate | E::PointerRemoved(_) | E::Stranger(_) | E::NotAdded(_) | E::KeeperNoHolder(_) => "private",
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
