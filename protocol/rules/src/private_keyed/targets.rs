//! Which records a private record may name, and which its checks read.
//!
//! A *target* is the record that a reference names. *Terms* are the number of a type's version.

use std::{
    cell::OnceCell,
    collections::{BTreeMap, BTreeSet},
};

use super::{
    holdings::{HeldRecord, Holdings, HoldingsError, back_from},
    table::{Standing, TagEntry},
};
use crate::{
    books::BalanceId,
    edits::{REVISION_BYTES, Target, Targets, pay_for_reading},
    keyed::{
        EarlierLinks, Edit, EditRefusal, EditVersions, Lookup, Moment, RecordId, RecordTable,
        Reference, keyed_type, references, resolve, split_name, terms_of,
    },
};
use minidlt_core::{private::PrivateContent, types::Name};
use minidlt_state::StateReader;

/// Most bytes of earlier revisions that are read to find since when a record has had a reference.
const HISTORY_BYTES: usize = 128 << 10;

/// The balances from which a record pays before or after an edit, by their assets.
pub(super) type Sources = BTreeMap<String, Vec<BalanceId>>;

/// A private edit whose references are checked.
pub(crate) struct Referrer<'a> {
    pub edit: &'a Edit,
    /// The record that it amends.
    pub held: Option<&'a HeldRecord>,
    pub author: &'a Name,
    /// Unless the edit's type is private, the only private records that it may name are those with
    /// these holders.
    pub holders: &'a [Name],
    /// The edits of its transaction. Up to version 4 of the rules, cancellations are left out.
    pub batch: &'a BTreeMap<RecordId, &'a Edit>,
    pub moment: Moment,
    pub sources: OnceCell<Sources>,
}

/// The revision since which a record has had a reference.
pub(super) struct LinkOrigin {
    pub revision: u64,
    pub moment: Moment,
    /// False if earlier revisions could not be read, so that the reference may be older.
    pub is_exact: bool,
}

impl<R: StateReader + ?Sized> Holdings<'_, R> {
    /// Checks that each new reference names an active record. No links are stored for private
    /// records, so references that the replaced content already had are not looked up again.
    pub(crate) fn check_targets(
        &self,
        named: &[Reference<'_>],
        from: &Referrer<'_>,
    ) -> Result<Result<(), EditRefusal>, HoldingsError> {
        let kept = self.kept_references(from.edit);
        let public = RecordTable::at(self.reader, from.moment);
        let owner = from.edit.owner(from.author);
        let none = EarlierLinks::default();
        for reference in named.iter().filter(|reference| !kept.contains(reference)) {
            let refusal =
                match resolve(&public, [reference.clone()], owner, &none, None, self.registry)? {
                    Ok(_) => continue,
                    Err(refusal @ EditRefusal::ReferenceKey { .. }) => refusal,
                    Err(refusal) => match (self.status_of(reference, from)?, refusal) {
                        (Some(Standing::Active), _) => continue,
                        (Some(Standing::Cancelled), EditRefusal::NoTarget { field, target }) => {
                            EditRefusal::CancelledTarget { field, target }
                        }
                        (_, refusal) => refusal,
                    },
                };
            return Ok(Err(refusal));
        }
        Ok(Ok(()))
    }

    /// Finds a new reference that means another's public record, although the author has a private
    /// one of that name. Anybody can publish a namesake, so the author's node asks which is meant.
    pub(crate) fn ambiguous_target(
        &self,
        named: &[Reference<'_>],
        from: &Referrer<'_>,
    ) -> Result<Option<EditRefusal>, HoldingsError> {
        let kept = self.kept_references(from.edit);
        let public = RecordTable::at(self.reader, from.moment);
        let owner = from.edit.owner(from.author);

        for (field, target, name) in named.iter().filter(|reference| !kept.contains(reference)) {
            let Ok((_, rules)) = keyed_type(target, self.registry) else { continue };
            let Lookup::Found(of_all, _) =
                public.find((target, rules), name, owner, self.registry)?
            else {
                continue;
            };
            if of_all.owner.as_ref() == Some(owner) {
                continue;
            }

            let among = (self.target_holders(from), from.moment);
            let private =
                self.lookup((target, name, owner), among, |held| self.is_shared(held, from))?;
            let mut ids = match private {
                Lookup::Found(id, _) if id != of_all => vec![id],
                Lookup::Ambiguous(ids) => ids,
                Lookup::Found(..) | Lookup::Missing => continue,
            };
            ids.push(of_all);

            return Ok(Some(EditRefusal::AmbiguousTarget {
                field: (*field).clone(),
                target: format!("{target} {name}"),
                names: ids.iter().map(RecordId::name).collect::<Vec<_>>().join(", "),
            }));
        }
        Ok(None)
    }

    /// Returns the references of the content that an edit replaces.
    fn kept_references(&self, edit: &Edit) -> BTreeSet<Reference<'_>> {
        let Ok(versions) = EditVersions::of(edit, self.registry) else { return BTreeSet::new() };
        let Some(before) = &edit.before else { return BTreeSet::new() };
        references(versions.before.rules, before).unwrap_or_default()
    }

    /// Returns the status of a private target. A target that this holder need not have counts as
    /// active.
    fn status_of(
        &self,
        reference @ (_, target, name): &Reference<'_>,
        from: &Referrer<'_>,
    ) -> Result<Option<Standing>, HoldingsError> {
        let owner = from.edit.owner(from.author);
        if let Some(id) =
            [owner, from.author].into_iter().find_map(|owner| self.in_batch(reference, owner, from))
        {
            return Ok(Some(if from.batch[&id].content.is_some() {
                Standing::Active
            } else {
                Standing::Cancelled
            }));
        }

        if self.reads_as_keeper(&from.edit.record_type) {
            return self.kept_status(reference, from);
        }

        let among = (self.target_holders(from), from.moment);
        Ok(match self.lookup((target, name, owner), among, |held| self.is_shared(held, from))? {
            Lookup::Found(_, all) => {
                all.iter().map(|held| held.last.standing).min_by_key(|it| *it != Standing::Active)
            }
            Lookup::Missing | Lookup::Ambiguous(_) => {
                let are_private = [&from.edit.record_type, *target]
                    .iter()
                    .all(|it| self.registry.privacy(it).is_some());
                let is_trusted =
                    self.own != from.author || self.has_bought(from.author, reference, from)?;
                (is_trusted && are_private).then_some(Standing::Active)
            }
        })
    }

    pub(super) fn in_batch(
        &self,
        (_, target, name): &Reference<'_>,
        owner: &Name,
        from: &Referrer<'_>,
    ) -> Option<RecordId> {
        let (_, rules) = keyed_type(target, self.registry).ok()?;
        let (key, named) = split_name(name, rules, self.registry);
        Some(RecordId::new(target, rules, key.into(), named.as_ref().unwrap_or(owner)))
            .filter(|id| from.batch.contains_key(id))
    }

    fn target_holders<'h>(&self, from: &Referrer<'h>) -> &'h [Name] {
        if self.registry.privacy(&from.edit.record_type).is_some() { &[] } else { from.holders }
    }

    /// Whether a record can be a target of this edit. Only records that the author holds count.
    /// Otherwise the author could probe the records that this organisation shares with others.
    fn is_shared(&self, held: &HeldRecord, from: &Referrer<'_>) -> bool {
        // What a former holder keeps of a purged record is no target.
        let is_remnant =
            held.last.standing == Standing::Purged && self.target_holders(from).is_empty();
        !is_remnant && (self.own == from.author || held.holders().contains(from.author))
    }

    /// The record that a reference meant at a moment. `None` if this organisation does not have it.
    pub(crate) fn link(
        &self,
        (_, target, name): &Reference<'_>,
        owner: &Name,
        among @ (_, moment): (&[Name], Moment),
        counts: impl Fn(&HeldRecord) -> bool,
    ) -> Result<Option<RecordId>, HoldingsError> {
        let Ok((_, rules)) = keyed_type(target, self.registry) else { return Ok(None) };
        let cancelled = match RecordTable::at(self.reader, moment).find(
            (target, rules),
            name,
            owner,
            self.registry,
        )? {
            Lookup::Found(id, found) if !found.cancelled => return Ok(Some(id)),
            Lookup::Found(id, _) => Some(id),
            Lookup::Missing | Lookup::Ambiguous(_) => None,
        };

        let private = self.lookup((target, name, owner), among, counts)?;
        Ok(if let Lookup::Found(id, _) = private { Some(id) } else { cancelled })
    }

    /// Reads the targets that both this organisation and the author's have. If the author lacks the
    /// target of an existing link, or an asset that it has bought, it leaves that target to the
    /// keeper.
    pub(crate) fn targets(
        &self,
        named: &[Reference<'_>],
        from: &Referrer<'_>,
        fuel: &mut u64,
    ) -> Result<Targets, HoldingsError> {
        if self.reads_as_keeper(&from.edit.record_type) {
            return Ok(self.kept_targets(named, from, fuel)?.targets);
        }

        let owner = from.edit.owner(from.author);
        let holders = self.target_holders(from);
        let origins = self.origins(named, from, fuel)?;
        let mut targets = Targets::read(from.edit, named, self.registry, fuel, |at| {
            let link = |moment| {
                self.link(&named[at], owner, (holders, moment), |held| self.is_shared(held, from))
            };
            // A record that took the same key later must not redirect a reference.
            let kept = origins.get(&at).map(|origin| link(origin.moment)).transpose()?.flatten();
            let id = match kept.or_else(|| self.in_batch(&named[at], owner, from)) {
                None => link(from.moment)?.or_else(|| self.in_batch(&named[at], from.author, from)),
                found => found,
            };
            id.map_or(Ok(None), |id| self.target(id, from))
        })?;

        if self.own == from.author && self.checking_keeper(&from.edit.record_type).is_some() {
            for (at, reference) in named.iter().enumerate() {
                if !targets.has(reference)
                    && (origins.contains_key(&at)
                        || self.has_bought(from.author, reference, from)?)
                {
                    targets.skip(reference);
                }
            }
        }
        Ok(targets)
    }

    /// Finds since when the amended record has had each reference. The keys of the result are
    /// positions in `named`. New references have no entry.
    pub(super) fn origins(
        &self,
        named: &[Reference<'_>],
        from: &Referrer<'_>,
        fuel: &mut u64,
    ) -> Result<BTreeMap<usize, LinkOrigin>, HoldingsError> {
        let mut kept: BTreeSet<_> = (0..named.len()).collect();
        let mut since = BTreeMap::new();
        let mut bytes = 0;
        let (Some(held), Ok(versions)) = (from.held, EditVersions::of(from.edit, self.registry))
        else {
            return Ok(since);
        };

        let mut revisions = back_from(held.last.revision);
        while let Some(revision) =
            revisions.next().filter(|_| !kept.is_empty() && bytes < HISTORY_BYTES)
        {
            let Some((entry, content)) = self.readable_revision(held, revision)? else { break };
            let then = references(versions.before.rules, &content.record).unwrap_or_default();
            kept.retain(|at| then.contains(&named[*at]));
            since.extend(
                kept.iter().map(|at| {
                    (*at, LinkOrigin { revision, moment: entry.moment(), is_exact: true })
                }),
            );
            bytes += REVISION_BYTES + content.size();
        }

        for (at, origin) in &mut since {
            origin.is_exact = origin.revision == 1 || !kept.contains(at);
        }

        // Most references are from the first revision, which no number of amendments can hide.
        if bytes >= HISTORY_BYTES
            && !kept.is_empty()
            && self.registry.rules.finds_references_in_first_revision()
            && let Some((first, content)) = self.readable_revision(held, 1)?
        {
            let then = references(versions.before.rules, &content.record).unwrap_or_default();
            kept.retain(|at| then.contains(&named[*at]));
            since.extend(kept.iter().map(|at| {
                (*at, LinkOrigin { revision: 1, moment: first.moment(), is_exact: true })
            }));
        }

        pay_for_reading(bytes, fuel);
        Ok(since)
    }

    /// Reads a revision, and treats a refusal as `None`: a lost revision must not block the record.
    fn readable_revision(
        &self,
        held: &HeldRecord,
        revision: u64,
    ) -> Result<Option<(TagEntry, PrivateContent)>, HoldingsError> {
        match self.revision(held, revision) {
            Err(HoldingsError::Refused(_)) => Ok(None),
            found => found,
        }
    }

    /// Reads a target as it will be after the referrer's transaction.
    pub(super) fn target(
        &self,
        id: RecordId,
        from: &Referrer<'_>,
    ) -> Result<Option<Target>, HoldingsError> {
        let Some(edit) = from.batch.get(&id) else { return self.committed_target(&id, from) };
        let content =
            edit.content.as_ref().or(edit.before.as_ref()).ok_or(EditRefusal::Nothing)?.clone();

        let terms = EditVersions::of(edit, self.registry)?.after.number();
        let committed = if terms > 0 && edit.before.is_some() {
            self.committed_target(&id, from)?
        } else {
            None
        };
        let first_terms = committed.map_or(terms, |committed| committed.first_terms);

        let bytes = REVISION_BYTES + content.as_bytes().len();
        Ok(Some(Target {
            id,
            content,
            bytes,
            is_cancelled: edit.content.is_none(),
            terms,
            first_terms,
        }))
    }

    fn committed_target(
        &self,
        id: &RecordId,
        from: &Referrer<'_>,
    ) -> Result<Option<Target>, HoldingsError> {
        let public = Target::public(&RecordTable::at(self.reader, from.moment), id, self.registry)?;
        if public.as_ref().is_some_and(|found| !found.is_cancelled) {
            return Ok(public);
        }

        let mut all =
            self.namesakes((&id.record_type, &id.key), self.target_holders(from), from.moment)?;
        all.retain(|held| {
            held.id == *id && held.last.standing != Standing::Purged && self.is_shared(held, from)
        });

        match self.choose(all, None) {
            Ok(Some(held)) => self.private_target(held),
            Ok(None) => Ok(public),
            // The keeper knows which namesake is meant. Otherwise creating one would be a veto.
            Err(_) if self.checking_keeper(&from.edit.record_type).is_some() => Ok(None),
            Err(ambiguity) => Err(ambiguity.into()),
        }
    }

    pub(super) fn private_target(&self, held: HeldRecord) -> Result<Option<Target>, HoldingsError> {
        let Some((entry, content)) = self.revision(&held, held.last.revision)? else {
            return Ok(None);
        };
        let terms = terms_of(entry.consent.as_ref());
        let first =
            if terms > 0 { self.table().get(&held.scope, Some(&held.tag), 1)? } else { None };
        Ok(Some(Target {
            id: held.id,
            bytes: REVISION_BYTES + content.record.as_bytes().len(),
            content: content.record,
            is_cancelled: entry.standing == Standing::Cancelled,
            terms,
            first_terms: first.map_or(terms, |first| terms_of(first.consent.as_ref())),
        }))
    }
}
