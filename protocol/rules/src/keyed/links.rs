//! References: the names in a content, and the records that they mean.

use std::collections::BTreeSet;

use super::{
    edit::{Edit, in_place, keyed_type},
    entry::Entry,
    id::{KeyError, RecordId, check_key, text_of},
    refusal::EditRefusal,
    table::{Lookup, RecordTable, split_name},
    versions::EditVersions,
};
use crate::registry::{KeyRules, Registry};
use minidlt_core::{
    codec::Json,
    content::Content,
    types::{Name, Timestamp},
};
use minidlt_state::{StateError, StateReader};

/// Limit: most records that one record names in its references.
pub const MAX_LINKS: usize = 5_000;

/// A name in a content: its field, the type that it is of, and the name.
pub type Reference<'a> = (&'a String, &'a Name, String);

/// The names in a content's references. An empty field names nothing.
pub fn references<'a>(
    rules: &'a KeyRules,
    content: &Content,
) -> Result<BTreeSet<Reference<'a>>, EditRefusal> {
    let content = in_place(content)?;
    let mut named = BTreeSet::new();
    for (field, target) in &rules.references {
        for value in content.at(field).into_iter().flat_map(Json::flattened) {
            match text_of(value) {
                Ok(name) => drop(named.insert((field, target, name))),
                Err(KeyError::Missing) => {}
                Err(reason) => {
                    return Err(EditRefusal::ReferenceKey { field: field.clone(), reason });
                }
            }
            if named.len() > MAX_LINKS {
                return Err(EditRefusal::Links(MAX_LINKS));
            }
        }
    }
    Ok(named)
}

/// Whether a record, whose current revision has this time, may have appeared after somebody signed.
pub(crate) type IsRecent<'a> = dyn Fn(&RecordId, Timestamp) -> bool + 'a;

/// Finds the records that `owner`'s record names.
pub(crate) fn resolve<'a, R: StateReader + ?Sized>(
    table: &RecordTable<'_, R>,
    named: impl IntoIterator<Item = Reference<'a>>,
    owner: &Name,
    kept: &EarlierLinks<'_>,
    is_recent: Option<&IsRecent<'_>>,
    registry: &Registry,
) -> Result<Result<Vec<RecordId>, EditRefusal>, StateError> {
    let mut links = BTreeSet::new();
    for (field, record_type, name) in named {
        let field = || field.clone();
        let target = || format!("{record_type} {name}");
        let Ok((_, rules)) = keyed_type(record_type, registry) else {
            return Ok(Err(EditRefusal::NoTarget {
                field: field(),
                target: record_type.to_string(),
            }));
        };
        let (key, named_owner) = split_name(&name, rules, registry);
        if let Err(reason) = check_key(key) {
            return Ok(Err(EditRefusal::ReferenceKey { field: field(), reason }));
        }
        let is_recent = is_recent.filter(|_| named_owner.is_none() && !rules.common);
        if let Some(link) = kept.link(record_type, &name, (key, named_owner)) {
            links.insert(link.clone());
            continue;
        }
        match table.find_entry((record_type, rules), &name, owner, registry)? {
            Lookup::Found(id, found) if !found.is_cancelled() => {
                if is_recent.is_some_and(|is_recent| is_recent(&id, found.moment().created))
                    && has_rival(table, &id, &found)?
                {
                    return Ok(Err(EditRefusal::RecentTarget {
                        field: field(),
                        target: target(),
                        name: id.name(),
                    }));
                }
                links.insert(id)
            }
            Lookup::Found(..) => {
                return Ok(Err(EditRefusal::CancelledTarget { field: field(), target: target() }));
            }
            Lookup::Missing => {
                return Ok(Err(EditRefusal::NoTarget { field: field(), target: target() }));
            }
            Lookup::Ambiguous(ids) => {
                let names = ids.iter().map(RecordId::name).collect::<Vec<_>>().join(", ");
                return Ok(Err(EditRefusal::AmbiguousTarget {
                    field: field(),
                    target: target(),
                    names,
                }));
            }
        };
    }
    Ok(Ok(links.into_iter().collect()))
}

/// Whether another organisation may have had the key before this record did.
fn has_rival<R: StateReader + ?Sized>(
    table: &RecordTable<'_, R>,
    id: &RecordId,
    entry: &Entry,
) -> Result<bool, StateError> {
    let all = table.entries_of(&RecordId { owner: None, ..id.clone() })?;
    Ok(all.iter().any(|(other, rival)| {
        other != id && (rival.revision() > 1 || rival.moment() <= entry.moment())
    }))
}

/// What an amended record named before. These links stay what they were, even if their records have
/// been cancelled since, or their keys have become ambiguous.
#[derive(Default)]
pub struct EarlierLinks<'a> {
    /// Sorted.
    links: &'a [RecordId],
    names: BTreeSet<(&'a Name, String)>,
}

impl<'a> EarlierLinks<'a> {
    /// `links` are those of the revision that the edit replaces.
    pub fn of(rules: &'a KeyRules, edit: &Edit, links: &'a [RecordId]) -> Self {
        let named =
            edit.before.iter().flat_map(|before| references(rules, before).unwrap_or_default());
        Self { links, names: named.map(|(_, target, name)| (target, name)).collect() }
    }

    /// Takes the `links` of the replaced revision, under the type version that the record had
    /// before the edit.
    pub fn before(edit: &Edit, links: &'a [RecordId], registry: &'a Registry) -> Self {
        EditVersions::of(edit, registry)
            .map(|versions| Self::of(versions.before.rules, edit, links))
            .unwrap_or_default()
    }

    /// The record that a name goes on to mean. The last argument is what [`split_name`] makes of
    /// it.
    pub fn link(
        &self,
        record_type: &Name,
        name: &str,
        (key, owner): (&str, Option<Name>),
    ) -> Option<&'a RecordId> {
        let place =
            |link: &RecordId| (&link.record_type, link.key.as_str()).cmp(&(record_type, key));
        let from = self.links.partition_point(|link| place(link).is_lt());
        let same = &self.links[from..self.links.partition_point(|link| place(link).is_le())];
        let was_named = |name: String| self.names.contains(&(record_type, name));
        match (owner, same) {
            (owner @ Some(_), _) => same.iter().find(|link| link.owner == owner),
            (None, _) if !was_named(name.into()) => None,
            (None, [only]) => Some(only),
            // The key alone meant the one that no whole name did.
            (None, _) => same.iter().find(|link| !was_named(link.name())),
        }
    }
}
