//! The targets of a record with moves, as its keeper reads them from version 5 of the rules on. A
//! *target* is the record that a reference names. The reference's *origin* is the revision since
//! which the record has had it. *Namesakes* are records with the same type and key.
//!
//! A name keeps the meaning that it had for the organisation that wrote it, at that time: a public
//! record, a private record that the writer held or read, or an asset that the writer had bought.
//! So nobody can redirect a link later, or probe the keeper's other records. An auditor does not
//! have the same records as the keeper, and so reads a target only if the keeper certainly read the
//! same one.

use std::{cell::Cell, collections::BTreeSet};

use super::{
    holdings::{HeldRecord, Holdings, HoldingsError, Occasion, back_from},
    table::{Scope, Standing, TagTable},
    targets::{LinkOrigin, Referrer},
};
use crate::{
    edits::{Target, Targets, cancels_unposted},
    keyed::{
        EditRefusal, EditVersions, Lookup, Moment, RecordId, RecordTable, Reference, keyed_type,
        split_name,
    },
    private::PrivateRefused,
};
use minidlt_core::types::Name;
use minidlt_state::{StateError, StateReader};

/// Most revisions whose authors count for a reference of unknown origin.
const MAX_WRITERS: usize = 16;

/// What a name means.
enum Meaning {
    InBatch(RecordId),
    Public(RecordId),
    /// A private record, at its current revision.
    Private(Box<HeldRecord>),
    /// It may be a private record that this organisation lacks, or that the author may not name.
    Unknown,
    Nothing,
}

/// The targets that were read for the checks of an edit.
pub(super) struct KeptTargets {
    pub targets: Targets,
    /// Whether the author lacks one of the targets.
    pub has_hidden: bool,
}

impl<R: StateReader + ?Sized> Holdings<'_, R> {
    /// The keeper that runs all checks of a type, whatever the other holders have.
    pub(super) fn checking_keeper(&self, record_type: &Name) -> Option<&Name> {
        self.registry.keeper_of(record_type).filter(|_| self.registry.rules.keeper_rechecks())
    }

    /// Whether this organisation is the keeper that runs all checks of a type, or is auditing that
    /// keeper.
    pub(super) fn reads_as_keeper(&self, record_type: &Name) -> bool {
        self.checking_keeper(record_type)
            .is_some_and(|keeper| keeper == self.own || self.occasion == Occasion::Audit)
    }

    /// Returns the status of the private target of a new reference. A target that the keeper need
    /// not have counts as active.
    pub(super) fn kept_status(
        &self,
        reference: &Reference<'_>,
        from: &Referrer<'_>,
    ) -> Result<Option<Standing>, HoldingsError> {
        let (field, target, name) = reference;
        // The target is needed now if any check of the type reads it. Otherwise a record could
        // reserve an amount, and never take the step that reads its target.
        let record_type = EditVersions::of(from.edit, self.registry)?.after.record_type;
        let is_read =
            record_type.pinned_references(self.registry.rules).any(|(read, _)| read == *field);
        let is_needed = is_read || self.is_asset(reference, from);

        match self.meaning(reference, None, from)? {
            // The keeper may have lacked the target, and so have trusted the author.
            Meaning::Private(_) if self.occasion == Occasion::Audit && !is_needed => {
                Ok(Some(Standing::Active))
            }
            Meaning::Private(held) => Ok(Some(held.last.standing)),
            Meaning::Unknown
                if self.occasion == Occasion::Audit
                    || self.has_bought(from.author, reference, from)? =>
            {
                Ok(Some(Standing::Active))
            }
            Meaning::Unknown if self.own != from.author && is_needed => {
                self.await_target(reference, from)?;
                Err(EditRefusal::UnreadableTarget {
                    field: (*field).clone(),
                    target: format!("{target} {name}"),
                }
                .into())
            }
            Meaning::Unknown if self.own != from.author => {
                Ok(self.registry.privacy(target).map(|_| Standing::Active))
            }
            _ => Ok(None),
        }
    }

    /// Reads the targets of the references `named`, as the keeper does.
    pub(super) fn kept_targets(
        &self,
        named: &[Reference<'_>],
        from: &Referrer<'_>,
        fuel: &mut u64,
    ) -> Result<KeptTargets, HoldingsError> {
        let origins = self.origins(named, from, fuel)?;
        let has_hidden = Cell::new(false);
        let is_release =
            cancels_unposted(from.edit, EditVersions::of(from.edit, self.registry)?.after.rules);

        let mut targets = Targets::read(from.edit, named, self.registry, fuel, |at| {
            match self.meaning(&named[at], origins.get(&at), from)? {
                Meaning::InBatch(id) => self.target(id, from),
                Meaning::Public(id) => Ok(Target::public(
                    &RecordTable::at(self.reader, from.moment),
                    &id,
                    self.registry,
                )?),
                // The keeper may have erased the target already, although the purge came after the
                // block that the keeper names.
                Meaning::Private(held) if is_release && self.is_purged(&held)? => Ok(None),
                Meaning::Private(held) => {
                    has_hidden.set(has_hidden.get() || !self.may_name(from.author, &held));
                    match self.private_target(*held) {
                        Err(HoldingsError::Refused(PrivateRefused::Edit(edit)))
                            if *edit == EditRefusal::Purged =>
                        {
                            Ok(None)
                        }
                        found => found,
                    }
                }
                Meaning::Unknown => self.await_target(&named[at], from).map(|()| None),
                Meaning::Nothing => Ok(None),
            }
        })?;

        // Cancelling an unposted record skips purged targets. Otherwise whoever purges a target
        // would keep the amount reserved. An auditor cannot infer a purge: it may never have had
        // the target.
        if is_release && self.occasion != Occasion::Audit {
            for (at, origin) in &origins {
                if !targets.has(&named[*at]) && self.has_purged_target(&named[*at], origin, from)? {
                    targets.skip(&named[*at]);
                }
            }
        }

        Ok(KeptTargets { targets, has_hidden: has_hidden.get() })
    }

    /// Whether the target of an existing reference was purged.
    ///
    /// A purge erases the key, so it must be inferred: the keeper has read the target for each
    /// earlier revision, has lost nothing, and has no record left that the name could have meant.
    /// An unreadable target is not proof enough, because a payer could make it unreadable with a
    /// namesake, or by changing its holders.
    fn has_purged_target(
        &self,
        (_, target, name): &Reference<'_>,
        origin: &LinkOrigin,
        from: &Referrer<'_>,
    ) -> Result<bool, HoldingsError> {
        let Ok((_, rules)) = keyed_type(target, self.registry) else { return Ok(false) };
        let owner = from.edit.owner(from.author);
        let public = RecordTable::at(self.reader, origin.moment).find(
            (target, rules),
            name,
            owner,
            self.registry,
        )?;
        if public != Lookup::Missing || !self.contents.late_revisions(target, 1)?.is_empty() {
            return Ok(false);
        }

        let (key, named_owner) = split_name(name, rules, self.registry);
        for held in self.namesakes((target, key), &[], origin.moment)? {
            let is_of_other = named_owner
                .as_ref()
                .zip(held.id.owner.as_ref())
                .is_some_and(|(named, own)| named != own);
            if !is_of_other && !self.is_purged(&held)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether a record has been purged by now, regardless of the moment at which `held` was read.
    fn is_purged(&self, held: &HeldRecord) -> Result<bool, StateError> {
        Ok(self
            .table()
            .last(&held.scope, Some(&held.tag))?
            .is_some_and(|last| last.standing == Standing::Purged))
    }

    /// Resolves a reference to the record that its writer meant. `origin` is `None` for a new
    /// reference.
    fn meaning(
        &self,
        reference @ (_, target, name): &Reference<'_>,
        origin: Option<&LinkOrigin>,
        from: &Referrer<'_>,
    ) -> Result<Meaning, HoldingsError> {
        let Ok((_, rules)) = keyed_type(target, self.registry) else { return Ok(Meaning::Nothing) };
        let owner = from.edit.owner(from.author);
        let in_batch = |owner| self.in_batch(reference, owner, from).filter(|_| origin.is_none());
        if let Some(id) = in_batch(owner) {
            return Ok(Meaning::InBatch(id));
        }

        let is_audit = self.occasion == Occasion::Audit;
        let (key, named_owner) = split_name(name, rules, self.registry);
        let has_one_meaning = rules.common || named_owner.is_some();
        let knows_origin = origin.is_none_or(|origin| origin.is_exact);
        let moment = origin.map_or(from.moment, |origin| origin.moment);
        if !knows_origin && !has_one_meaning {
            if is_audit {
                return Ok(Meaning::Unknown);
            }
            // An ambiguous name is refused. Otherwise a party could create a namesake, and amend
            // the record until the link's origin is out of reach.
            let bare = RecordId { record_type: (*target).clone(), key: key.into(), owner: None };
            let public = RecordTable::at(self.reader, moment).namesakes(&bare)?;
            if public.len() + self.namesakes((target, key), &[], moment)?.len() > 1 {
                return Err(PrivateRefused::Claim(
                    "an old reference fits several records; write it as KEY@OWNER",
                )
                .into());
            }
        }

        let cancelled = match RecordTable::at(self.reader, moment).find(
            (target, rules),
            name,
            owner,
            self.registry,
        )? {
            Lookup::Found(id, found) if !found.cancelled => return Ok(Meaning::Public(id)),
            Lookup::Found(id, _) => Some(Meaning::Public(id)),
            Lookup::Missing | Lookup::Ambiguous(_) => None,
        };

        if self.registry.privacy(target).is_none() && !Scope::exists_for(self.reader, target)? {
            return Ok(cancelled.unwrap_or(Meaning::Nothing));
        }
        let held = self.named_by(&self.writers(origin, from)?, reference, moment, from)?;

        // No other record that the keeper has can take precedence over this one.
        let preferred =
            RecordId::new(target, rules, key.into(), named_owner.as_ref().unwrap_or(owner));
        let is_certain = |held: &HeldRecord| {
            let is_kept =
                |keeper| held.holders().contains(keeper) || held.last.readers.contains(keeper);
            knows_origin
                && held.id == preferred
                && self.checking_keeper(&from.edit.record_type).is_some_and(is_kept)
        };
        if is_audit && !held.as_ref().is_some_and(is_certain) {
            return Ok(Meaning::Unknown);
        }

        let Some(held) = held else {
            return Ok(cancelled
                .or(in_batch(from.author).map(Meaning::InBatch))
                .unwrap_or(Meaning::Unknown));
        };
        if held.id != preferred {
            self.check_keys_known(&preferred)?;
        }

        // Only a holder can revise the target. Another record of that name in the batch must not
        // take its place.
        let is_revised = from.batch.get(&held.id).is_some_and(|edit| edit.before.is_some());
        Ok(if is_revised && held.holders().contains(from.author) {
            Meaning::InBatch(held.id)
        } else {
            Meaning::Private(held.into())
        })
    }

    /// The organisations that may have written a reference: one, unless the record's early contents
    /// cannot be read.
    fn writers(
        &self,
        origin: Option<&LinkOrigin>,
        from: &Referrer<'_>,
    ) -> Result<BTreeSet<Name>, StateError> {
        let Some((origin, held)) = origin.zip(from.held) else {
            return Ok([from.author.clone()].into());
        };

        let mut writers = BTreeSet::new();
        for revision in
            back_from(origin.revision).take(if origin.is_exact { 1 } else { MAX_WRITERS })
        {
            let entry = self.table().get(&held.scope, Some(&held.tag), revision)?;
            writers.extend(entry.map(|entry| entry.author.organisation));
        }
        writers.extend((!origin.is_exact).then(|| held.last.owner.clone()));
        Ok(writers)
    }

    /// Returns the private record that a name meant to `writers` at `moment`, at its current
    /// revision. `None` unless exactly one record fits, or if it has been purged since.
    fn named_by(
        &self,
        writers: &BTreeSet<Name>,
        reference @ (_, target, name): &Reference<'_>,
        moment: Moment,
        from: &Referrer<'_>,
    ) -> Result<Option<HeldRecord>, HoldingsError> {
        let mut is_bought = false;
        for writer in writers {
            is_bought |= self.has_bought(writer, reference, from)?;
        }

        let counts = |held: &HeldRecord| {
            held.last.standing != Standing::Purged
                && (is_bought || writers.iter().any(|writer| self.may_name(writer, held)))
        };
        let found =
            self.lookup((target, name, from.edit.owner(from.author)), (&[], moment), counts)?;
        let Lookup::Found(_, namesakes) = found else { return Ok(None) };
        let Ok([held]) = <[_; 1]>::try_from(*namesakes) else { return Ok(None) };

        if moment == from.moment {
            return Ok(Some(held));
        }
        let last = TagTable::at(self.reader, from.moment).last(&held.scope, Some(&held.tag))?;
        Ok(last
            .filter(|last| last.standing != Standing::Purged)
            .map(|last| HeldRecord { last, ..held }))
    }

    /// Whether an organisation may refer to a record. The ledger's state does not show with whom a
    /// record was shared, so only shares to the keeper itself count.
    fn may_name(&self, organisation: &Name, held: &HeldRecord) -> bool {
        let is_keeper = organisation == self.own && self.occasion != Occasion::Audit;
        is_keeper
            || held.holders().contains(organisation)
            || held.last.readers.contains(organisation)
    }

    /// Fails temporarily if the keeper is still fetching a record that may be the target, or the
    /// target's purchase.
    fn await_target(
        &self,
        reference @ (_, target, _): &Reference<'_>,
        from: &Referrer<'_>,
    ) -> Result<(), HoldingsError> {
        let lacks_purchases = self.are_books_behind && self.is_asset(reference, from);
        if self.occasion != Occasion::Audit
            && (lacks_purchases || self.contents.awaits_any(target)?)
        {
            return Err(PrivateRefused::NotHere.into());
        }
        Ok(())
    }
}
