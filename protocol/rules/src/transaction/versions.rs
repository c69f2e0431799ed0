//! The versions of types that the edits of a transaction name. Its cost is theirs, so no later
//! version can raise it.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    keyed::{Edit, EditRefused},
    registry::{RecordType, Registry},
};
use minidlt_core::types::Name;

/// Limit: most earlier versions of types that the public edits of one transaction name. Each may
/// have to be compiled.
const MAX_NAMED_VERSIONS: usize = 16;

/// Each type with its `terms`. `None` stands for the current ones.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct NamedVersions(Box<[(Name, Option<u64>)]>);

impl NamedVersions {
    pub fn of(edits: &[Edit]) -> Self {
        let mut named = BTreeSet::new();
        for edit in edits {
            let versions = edit.stated_versions();
            named.insert((&edit.record_type, versions.map(|versions| versions.before)));
            named.insert((&edit.record_type, versions.map(|versions| versions.after)));
        }
        Self(named.into_iter().map(|(name, terms)| (name.clone(), terms)).collect())
    }

    pub fn check_count(&self, registry: &Registry) -> Result<(), EditRefused> {
        let is_earlier = |(name, terms): &&(Name, Option<u64>)| {
            terms.is_some_and(|terms| {
                registry.type_versions(name).filter(|number| *number >= terms).nth(1).is_some()
            })
        };
        match self.0.iter().filter(is_earlier).nth(MAX_NAMED_VERSIONS) {
            Some(_) => Err(EditRefused::TooMany(
                "its records have too many different versions of their types",
            )),
            None => Ok(()),
        }
    }

    /// The cost under the two dearest named versions of a type, since an upgrade has two. If it
    /// names none, that under the current one.
    pub fn cost(
        &self,
        name: &Name,
        registry: &Registry,
        looks: impl Fn(&RecordType) -> u64,
    ) -> u64 {
        let Some(current) = registry.record_types.get(name) else { return 0 };
        if current.terms == 0 {
            return looks(current);
        }
        let named = self.0.iter().filter(|(named, _)| named == name).take(MAX_NAMED_VERSIONS + 2);
        let versions = named.map(|(_, terms)| {
            terms.and_then(|terms| registry.type_version(name, terms)).unwrap_or(current)
        });
        let costs: BTreeMap<_, _> =
            versions.map(|version| (version.terms, looks(version))).collect();
        let mut costs: Vec<_> = costs.into_values().collect();
        costs.sort_unstable();
        costs
            .into_iter()
            .rev()
            .take(2)
            .reduce(u64::saturating_add)
            .unwrap_or_else(|| looks(current))
    }
}
