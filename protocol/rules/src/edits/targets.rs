//! The records that checks read through `refs`.

use std::{
    collections::{BTreeMap, BTreeSet},
    iter::successors,
};

use minidlt_cel::{Record, Referenced};

use crate::{
    books::Moves,
    detail::ErrorDetail,
    keyed::{
        EarlierLinks, Edit, EditRefusal, EditVersions, RecordId, RecordTable, Reference, Revision,
        TypeVersion, VersionRefusal, resolve, terms_of, text_of,
    },
    registry::{KeyRules, Phase, Registry},
    schema::{Schema, SchemaMismatch},
};
use minidlt_core::{codec::Json, content::Content, types::Name};
use minidlt_state::{StateError, StateReader};

/// About what a revision has besides its content, and what a link or a document has.
pub(crate) const REVISION_BYTES: usize = 256;
const LINK_BYTES: usize = 64;
/// The number of stored bytes that are read in the time of one look.
const READ_BYTES_PER_LOOK: usize = 8;

/// About how many bytes are read for a revision.
pub(crate) fn stored_size(revision: &Revision) -> usize {
    REVISION_BYTES
        + revision.content.as_bytes().len()
        + (revision.links.len() + revision.documents.len()) * LINK_BYTES
}

pub(crate) fn pay_for_reading(bytes: usize, fuel: &mut u64) {
    *fuel = fuel.saturating_sub((bytes / READ_BYTES_PER_LOOK) as u64);
}

/// A record that a check reads.
pub(crate) struct Target {
    pub id: RecordId,
    pub content: Content,
    /// The bytes that were read for it.
    pub bytes: usize,
    pub is_cancelled: bool,
    pub terms: u64,
    /// The `terms` of its first revision.
    pub first_terms: u64,
}

impl Target {
    pub fn public<R: StateReader + ?Sized>(
        table: &RecordTable<'_, R>,
        id: &RecordId,
        registry: &Registry,
    ) -> Result<Option<Self>, StateError> {
        let Some(current) = table.get(id)? else { return Ok(None) };
        let terms = terms_of(current.consent.as_deref());
        let may_be_upgraded = current.revision > 1
            && registry.type_versions(&id.record_type).any(|first| first < terms);
        let first = may_be_upgraded.then(|| table.replaced(id, 1)).transpose()?;
        Ok(Some(Self {
            id: id.clone(),
            bytes: stored_size(&current) + first.as_ref().map_or(0, stored_size),
            is_cancelled: current.cancelled,
            content: current.content,
            terms,
            first_terms: first.map_or(terms, |first| terms_of(first.consent.as_deref())),
        }))
    }

    /// Why it satisfies no check of `reader`, whatever its content is.
    fn objection(
        &self,
        field: &str,
        reader: TypeVersion<'_>,
        registry: &Registry,
        fuel: &mut u64,
    ) -> Option<ErrorDetail> {
        let name = &self.id.record_type;
        let is_unchecked =
            reader.record_type.checked_references().all(|(checked, _)| checked != field);
        let mut pinned = registry.pinned_version(reader.name, reader.number(), name)?;
        if let Some(adopted) = registry.adopted_pin(reader.name, reader.number(), name)
            && is_unchecked
        {
            pinned = adopted;
        }

        let first = registry.type_versions(name).find(|number| *number >= self.first_terms)?;
        let target = || self.id.to_string();
        if self.is_cancelled {
            Some(EditRefusal::CancelledTarget { field: field.into(), target: target() }.detail())
        } else if is_unchecked && self.has_had_only_terms_of(pinned, first, registry, fuel) {
            None
        } else if self.terms > pinned {
            Some(
                VersionRefusal::NewerTarget { field: field.into(), target: target(), pinned }
                    .detail(),
            )
        } else if first < pinned
            && reader.record_type.is_set_by_step(field)
            && registry.is_versioned(reader.name)
        {
            // The parties have not seen this link, and an older version may have been more lenient.
            Some(
                VersionRefusal::OtherTarget { field: field.into(), target: target(), pinned }
                    .detail(),
            )
        } else {
            None
        }
    }

    /// Whether the versions from its `first` to its current one differ from the `pinned` one only in
    /// optional fields. A link that no check reads needs no more: the same people sign such a record.
    fn has_had_only_terms_of(
        &self,
        pinned: u64,
        first: u64,
        registry: &Registry,
        fuel: &mut u64,
    ) -> bool {
        let name = &self.id.record_type;
        for number in first.min(pinned)..self.terms.max(pinned) {
            let Some(earlier) = registry.type_version(name, number) else { return false };
            let Some(later) = registry.type_version(name, number + 1) else { return false };

            pay_for_reading(later.schema.content().as_bytes().len(), fuel);
            if *fuel == 0 || !later.only_adds_fields_to(earlier) {
                return false;
            }

            // A type also gets a new version when one that it reads has changed.
            let pins_another = |(_, target): (&String, &Name)| {
                registry.pinned_version(name, number, target)
                    != registry.pinned_version(name, number + 1, target)
            };
            if later.pinned_references(registry.rules).any(pins_another) {
                return false;
            }
        }
        true
    }
}

/// The records that the checks of one edit read.
#[derive(Default)]
pub struct Targets {
    /// By field and name.
    found: BTreeMap<(String, String), (RecordId, Content, Schema)>,
    objection: Option<ErrorDetail>,
    /// Those that are left to a keeper, or that no longer count.
    skipped: BTreeSet<(String, String)>,
    /// Whether the fuel ran out before all were read.
    is_cut_short: bool,
}

impl Targets {
    /// Reads records until the fuel runs out, which fails the first check.
    pub(crate) fn read<E>(
        edit: &Edit,
        named: &[Reference<'_>],
        registry: &Registry,
        fuel: &mut u64,
        find: impl Fn(usize) -> Result<Option<Target>, E>,
    ) -> Result<Self, E> {
        let versions =
            EditVersions::of(edit, registry).ok().filter(|_| registry.rules.has_type_versions());
        let mut all = Self::default();
        for (at, (field, record_type, name)) in named.iter().enumerate() {
            all.is_cut_short |= *fuel == 0;
            if *fuel > 0
                && let Some(target) = find(at)?
                && let Some(of) = registry.type_version(record_type, target.terms)
            {
                pay_for_reading(target.bytes, fuel);
                let key = ((*field).clone(), name.clone());
                let objection = versions
                    .and_then(|versions| target.objection(field, versions.after, registry, fuel));
                // Otherwise whoever cancels or upgrades the target would keep the amount reserved.
                if objection.is_some()
                    && versions.is_some_and(|versions| cancels_unposted(edit, versions.after.rules))
                {
                    all.skipped.insert(key);
                    continue;
                }
                all.objection = all.objection.or(objection);
                all.found.insert(key, (target.id, target.content, of.schema.clone()));
            }
        }
        Ok(all)
    }

    /// Reads the targets for an edit of a public record of `owner`, which has had these links.
    pub(crate) fn public<R: StateReader + ?Sized>(
        table: &RecordTable<'_, R>,
        named: &[Reference<'_>],
        edit: &Edit,
        (owner, links): (&Name, &[RecordId]),
        registry: &Registry,
        fuel: &mut u64,
    ) -> Result<Self, StateError> {
        let kept = EarlierLinks::before(edit, links, registry);
        Self::read(edit, named, registry, fuel, |at| {
            let links = resolve(table, [named[at].clone()], owner, &kept, None, registry)?;
            links
                .unwrap_or_default()
                .pop()
                .map_or(Ok(None), |id| Target::public(table, &id, registry))
        })
    }

    /// Refuses a cancelled record, and one whose version was not agreed.
    pub(crate) fn check_standing(&self) -> Result<(), SchemaMismatch> {
        self.objection.clone().map_or(Ok(()), |error| Err(SchemaMismatch::Check(error.into())))
    }

    /// The records that were found.
    pub(crate) fn ids(&self) -> impl Iterator<Item = &RecordId> {
        self.found.values().map(|(id, ..)| id)
    }

    pub(crate) fn is_cut_short(&self) -> bool {
        self.is_cut_short
    }

    pub(crate) fn has(&self, (field, _, name): &Reference<'_>) -> bool {
        let key = ((*field).clone(), name.clone());
        self.found.contains_key(&key) || self.skipped.contains(&key)
    }

    pub(crate) fn skip(&mut self, (field, _, name): &Reference<'_>) {
        self.skipped.insert(((*field).clone(), name.clone()));
    }

    /// Checks that each of these was found, or is skipped.
    pub(crate) fn require(&self, named: &[Reference<'_>]) -> Result<(), EditRefusal> {
        let missing = named.iter().find(|reference| !self.has(reference));
        let Some((field, record_type, name)) = missing else { return Ok(()) };
        Err(EditRefusal::UnreadableTarget {
            field: (*field).clone(),
            target: format!("{record_type} {name}"),
        })
    }

    /// The records that a field names, each once so that none is summed twice. `None` if one was
    /// not found.
    pub(crate) fn of_field(&self, content: Json<'_>, field: &str) -> Option<Vec<Record<'_>>> {
        let mut seen = BTreeSet::new();
        let mut records = Vec::new();
        for name in content
            .at(field)
            .into_iter()
            .flat_map(Json::flattened)
            .filter_map(|value| text_of(value).ok())
        {
            let (id, content, schema) = self.found.get(&(field.to_owned(), name))?;
            if seen.insert(id) {
                records.push(Record { content: content.in_place().ok()?, shape: schema.shape() });
            }
        }
        Some(records)
    }
}

pub(crate) fn cancels_unposted(edit: &Edit, rules: &KeyRules) -> bool {
    let last = edit.before.as_ref().filter(|_| edit.content.is_none() && !rules.moves.is_empty());
    last.is_some_and(|last| Moves::phase_of(rules, last).is_ok_and(|phase| phase != Phase::Posted))
}

/// The value of `refs.FIELD`: a list if the field is one, or lies in one. `None` if it is empty
/// otherwise.
pub(crate) fn referenced<'a>(
    content: Json<'_>,
    field: &str,
    mut records: Vec<Record<'a>>,
) -> Option<Referenced<'a>> {
    let mut steps = field.split('.');
    let last = content
        .member(field)
        .or_else(|| successors(Some(content), |value| value.member(steps.next()?)).last())?;
    let is_list = last.scalar().is_none() && matches!(last.members(), Ok(None));
    if is_list { Some(Referenced::Many(records)) } else { records.pop().map(Referenced::One) }
}
