//! What must be set so that a network has the definitions of a folder. What the folder does not
//! mention stays.

use minidlt_config::TypeFile;
use minidlt_protocol::{
    governance::{SetBook, SetDefinitions, SetPolicy, SetRecordType},
    registry::{Book, Registry},
    transaction::Content,
    types::Name,
};

use crate::{folder::Application, mistake::Mistakes, validation};

impl Application {
    /// The definitions that differ. Only these are validated: a ledger keeps what earlier rules
    /// have accepted.
    pub fn plan(&self, registry: &Registry, mistakes: &mut Mistakes) -> SetDefinitions {
        let mut plan = SetDefinitions::default();
        plan.books.extend(
            self.books
                .iter()
                .filter_map(|(name, book)| change_of_book(name, &book.value, registry)),
        );
        plan.record_types.extend(
            self.types
                .iter()
                .filter_map(|(name, file)| change_of_type(name, &file.value, registry)),
        );
        for (name, policy) in &self.network.value.policies {
            if registry.policy(name.as_str()).as_ref() != Some(policy) {
                let revision = registry.policies.get(name).map(|current| current.revision);
                plan.policies.push(SetPolicy {
                    name: name.clone(),
                    revision,
                    policy: policy.clone(),
                });
            }
        }
        validation::check(self, &plan, registry, mistakes);
        plan
    }
}

fn change_of_book(name: &Name, book: &Book, registry: &Registry) -> Option<SetBook> {
    let current = registry.books.get(name);
    let setting = |book: &Book| {
        SetBook::new(name.clone(), current.map(|current| current.revision), book.clone())
    };

    // A unit stays, even if the file omits it.
    let mut wanted = setting(book);
    wanted.unit = wanted.unit.or_else(|| current?.unit.clone());
    if current.is_some_and(|current| setting(current) == wanted) {
        return None;
    }
    Some(wanted)
}

fn change_of_type(name: &Name, file: &TypeFile, registry: &Registry) -> Option<SetRecordType> {
    let mut wanted = file.under(registry.rules).into_change(name.clone());
    let Some(current) = as_written(name, registry) else { return Some(wanted) };
    wanted.revision = current.revision;
    wanted.standing = current.standing;
    wanted.tally |= current.tally;
    // Earlier rules, and other clients, did not note the order of fields.
    let is_current = |schema: &Content| schema.to_json().ok() == current.schema.to_json().ok();
    if is_current(&file.schema.ordered) || is_current(&file.schema.plain) {
        wanted.schema = current.schema.clone();
    }
    (wanted != current).then_some(wanted)
}

/// A type without what the ledger has added.
pub(crate) fn as_written(name: &Name, registry: &Registry) -> Option<SetRecordType> {
    let mut set = SetRecordType::of(name.clone(), registry.record_types.get(name)?.clone());
    if let Some(privacy) = set.keyed.as_mut().and_then(|rules| rules.private.as_mut()) {
        *privacy = privacy.as_written();
    }
    Some(set)
}
