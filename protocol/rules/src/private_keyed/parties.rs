//! Who holds a revision, and what a new holder gets. The author's node derives this, and each
//! holder derives it again.
//!
//! This module also checks that a new record's key is free. The ledger knows a record only by its
//! *tag*: a hash of its key, keyed with a *secret*. Each *scope*, a type with a set of first
//! holders, has one secret. A content is *written off* once the organisation has accepted its loss.

use std::{borrow::Cow, collections::BTreeSet};

use serde_json::Value;

use super::{
    holdings::{HeldRecord, Holdings, HoldingsError, MAX_LOOKBACK, Occasion, back_from},
    table::{Scope, Standing},
};
use crate::{
    edits::Derivation,
    keyed::{EditRefusal, Moment, RecordId, RecordTable, json},
    private::{PrivateEdit, PrivateRecord, PrivateRefused, without},
    registry::{KeyRules, Privacy, Registry, pointer_steps},
};
use minidlt_core::{
    codec::clip,
    limits::MAX_ATTACHMENTS,
    private::Attachment,
    types::{Hash, Name},
};
use minidlt_state::{StateError, StateReader};

/// Returns the rules that name the holders under a version of a type. A version from before the
/// type became private uses the current rules.
pub(crate) fn privacy_of<'a>(
    name: &Name,
    version: &'a KeyRules,
    registry: &'a Registry,
) -> Option<Cow<'a, Privacy>> {
    let current = registry.privacy(name)?;
    let own = version.private.as_ref().unwrap_or(current);
    let mut privacy = Cow::Borrowed(own);

    // Otherwise a majority could stop an agreed step, by making one of its fields a holder's.
    if version.private.is_none() && registry.rules.keeps_holders_out_of_steps() {
        let is_set_by_step = |entry: &String| {
            let Some(field) = pointer_steps(entry).next() else { return false };
            let mut step_fields = version.steps().flat_map(|step| &step.fields);
            step_fields.any(|set| set.split('.').next() == Some(&field))
        };
        privacy.to_mut().holders.retain(|entry| !is_set_by_step(entry));
    }

    // An organisation may have accepted a holder only after this version was replaced.
    for (entry, earlier) in &own.accepted {
        if let Some(later) = current.accepted.get(entry).filter(|later| !later.is_subset(earlier)) {
            privacy.to_mut().accepted.insert(entry.clone(), earlier | later);
        }
    }
    Some(privacy)
}

/// Returns the sorted holders after an edit. `holders` are those of the revision that it replaces.
/// A change of its type alone never changes a record's holders. An edit does if it changes their
/// fields; and from rules 6 on, an upgrade adds all whom a new record would have.
pub(crate) fn holders_after(
    privacy: &Privacy,
    derivation: &Derivation<'_>,
    holders: &[Name],
) -> Result<Vec<Name>, EditRefusal> {
    let Derivation { edit, author, registry, .. } = *derivation;
    let adds_all = derivation.versions.is_upgrade() && registry.rules.has_strict_upgrades();
    let mut fields = privacy.pointers().filter_map(|pointer| pointer_steps(pointer).next());
    if edit.before.is_some() && !adds_all && fields.all(|field| derivation.difference.keeps(&field))
    {
        return Ok(holders.to_vec());
    }

    let [old, content] =
        &[&edit.before, &edit.content].map(|content| content.as_ref().map_or(Value::Null, json));
    if let Some((pointer, value)) = privacy.stranger(old, content, registry) {
        let name = value.as_str().map_or_else(|| clip(&value.to_string()), clip);
        return Err(EditRefusal::Stranger { pointer: pointer.into(), name });
    }

    if edit.before.is_none() {
        return Ok(privacy
            .named(content, std::slice::from_ref(author), registry)
            .into_iter()
            .collect::<Vec<_>>());
    }

    // The agreed entries are also compared on their own. Otherwise a majority could keep a holder
    // from leaving, by adding another entry that names it.
    let [agreed_old, agreed_new] =
        [old, content].map(|content| privacy.agreed(content, holders, registry));
    let [old, new] = [old, content].map(|content| privacy.named(content, holders, registry));
    let leaving: BTreeSet<&Name> =
        old.difference(&new).chain(agreed_old.difference(&agreed_new)).collect();
    let staying = holders.iter().filter(|holder| !leaving.contains(*holder));

    let mut after: BTreeSet<_> = staying.chain(new.difference(&old)).collect();
    if adds_all {
        after.extend(new.iter().filter(|named| !leaving.contains(*named)));
    }
    Ok(after.into_iter().cloned().collect())
}

impl<R: StateReader + ?Sized> Holdings<'_, R> {
    /// Refuses a new record if a record whose contents are missing here may have the same key.
    pub(crate) fn check_keys_known(&self, id: &RecordId) -> Result<(), HoldingsError> {
        if self.contents.has_unknown_key(&id.record_type, id.owner.as_ref())? {
            return Err(PrivateRefused::NotHere.into());
        }
        Ok(())
    }

    /// Refuses a new record whose name another one has, or had until it was purged.
    pub fn check_new_key(
        &self,
        id: &RecordId,
        private: &PrivateRecord,
        author: &Name,
    ) -> Result<(), HoldingsError> {
        let Some(scope) = Scope::of(private) else { return Ok(()) };
        self.check_unique(id, &scope, private.keyed.as_ref().and_then(PrivateEdit::tag), author)?;
        self.check_not_purged(id, author)
    }

    /// Whether an auditor sees an earlier record with the name of a new one. That proves nothing
    /// against the keeper.
    pub(super) fn sees_duplicate(
        &self,
        id: &RecordId,
        author: &Name,
    ) -> Result<bool, HoldingsError> {
        match self.namesakes((&id.record_type, &id.key), &[], self.moment) {
            Err(HoldingsError::Refused(_)) => Ok(false),
            namesakes => {
                Ok(namesakes?.iter().any(|held| held.id == *id && held.holders().contains(author)))
            }
        }
    }

    /// Refuses a new record with the key of a purged record that the author held.
    ///
    /// Only the tag of a purged record remains, so the key is tried with each secret under which a
    /// record was purged. A keeper has the secrets of all its records, and an owner those of its
    /// own.
    pub(crate) fn check_not_purged(
        &self,
        id: &RecordId,
        author: &Name,
    ) -> Result<(), HoldingsError> {
        if self.occasion == Occasion::Audit {
            return Ok(());
        }

        let scopes = self.contents.purged_scopes(&id.record_type)?;
        for scope in
            scopes.iter().filter(|scope| id.owner.iter().all(|owner| scope.holders.contains(owner)))
        {
            let tag = match self.tag(scope, id) {
                Err(HoldingsError::Refused(PrivateRefused::NotHere))
                    if !self.awaits_secret(scope, author)? =>
                {
                    None
                }
                tag => tag?,
            };

            if let Some(tag) = tag
                && self
                    .table()
                    .last(scope, Some(&tag))?
                    .is_some_and(|last| last.standing == Standing::Purged)
                && self.has_held(author, scope, &tag)?
            {
                return Err(EditRefusal::Purged.into());
            }
        }
        Ok(())
    }

    /// Whether the author must wait for a secret that this node lacks. Another organisation's
    /// missing secret does not stop an author that has the secret itself.
    fn awaits_secret(&self, scope: &Scope, author: &Name) -> Result<bool, StateError> {
        let is_needed = self.own == author
            || (self.reads_as_keeper(&scope.record_type) && !scope.holders.contains(author));
        let Some(secret) = self.table().get(scope, None, 1)?.filter(|_| is_needed) else {
            return Ok(false);
        };
        Ok(!self.contents.is_written_off(&secret.content())?)
    }

    /// Whether an organisation held one of a record's first [`MAX_LOOKBACK`] revisions. Other
    /// organisations must not learn that the record's key was used.
    fn has_held(&self, organisation: &Name, scope: &Scope, tag: &Hash) -> Result<bool, StateError> {
        for revision in self.table().revisions_from(scope, tag, 1).take(MAX_LOOKBACK as usize) {
            let (_, holders) = revision?;
            if holders.contains(organisation) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Refuses a record whose name another one has.
    pub(crate) fn check_unique(
        &self,
        id: &RecordId,
        scope: &Scope,
        tag: Option<&Hash>,
        author: &Name,
    ) -> Result<(), HoldingsError> {
        // An honest keeper may have lost the other record.
        if self.occasion == Occasion::Audit {
            return Ok(());
        }

        // Another holder's missing contents must not stop the author, whose own node knows all its
        // keys.
        if self.own == author && self.occasion == Occasion::Endorsement {
            self.check_keys_known(id)?;
        }

        let is_other =
            |held: &HeldRecord| held.id == *id && (held.scope != *scope || Some(&held.tag) != tag);
        // Only records that the author knows count. Otherwise it could probe which keys this
        // organisation shares with others.
        let is_known = |held: &&HeldRecord| {
            held.last.standing != Standing::Purged
                && (self.own == author
                    || held.scope.holders.contains(author)
                    || held.holders().contains(author))
        };

        let is_taken = RecordTable::at(self.reader, Moment::LATEST).standing(id)?.is_some()
            || self
                .namesakes((&id.record_type, &id.key), &[], Moment::LATEST)?
                .iter()
                .filter(is_known)
                .any(is_other);
        if is_taken { Err(PrivateRefused::Duplicate.into()) } else { Ok(()) }
    }

    /// Returns the files that the next revision, with this content, repeats for a joining holder:
    /// the latest file of each name.
    pub(crate) fn attachments(
        &self,
        held: &HeldRecord,
        content: &Value,
    ) -> Result<Vec<Attachment>, HoldingsError> {
        let mut all = Vec::<Attachment>::new();
        let mut later = Vec::new();
        for revision in back_from(held.last.revision) {
            let entry = self
                .table()
                .get(&held.scope, Some(&held.tag), revision)?
                .ok_or(PrivateRefused::NotHere)?;

            // The last revision that added a holder repeated all earlier files. Stopping there
            // means that each holder has every revision that is read here.
            if !without(&later, entry.holders_in(&held.scope)).is_empty() {
                break;
            }
            later = entry.holders_in(&held.scope).to_vec();

            let (_, found) = self.revision(held, revision)?.ok_or(PrivateRefused::NotHere)?;
            for file in
                found.attachments.into_iter().rev().filter(|file| content.get(&file.name).is_none())
            {
                if all.len() < MAX_ATTACHMENTS && all.iter().all(|known| known.name != file.name) {
                    all.push(file);
                }
            }
        }

        all.reverse();
        Ok(all)
    }
}
