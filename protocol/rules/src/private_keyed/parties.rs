//! Who holds a revision, and what a new holder gets. The author's node derives this, and each
//! holder again.

use std::{borrow::Cow, collections::BTreeSet};

use serde_json::Value;

use super::{
    holdings::{HeldRecord, Holdings, HoldingsError, MAX_LOOKBACK, Occasion, back_from},
    table::{Scope, Standing},
};
use crate::{
    decision::Basis,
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

/// What names the holders under a version of a type. One from before the type was private has no
/// say in that.
pub(crate) fn privacy_of<'a>(
    name: &Name,
    version: &'a KeyRules,
    registry: &'a Registry,
) -> Option<Cow<'a, Privacy>> {
    let current = registry.privacy(name)?;
    let own = version.private.as_ref().unwrap_or(current);
    let mut privacy = Cow::Borrowed(own);
    // An organisation may have accepted a holder only after this version was replaced.
    for (entry, earlier) in &own.accepted {
        if let Some(later) = current.accepted.get(entry).filter(|later| !later.is_subset(earlier)) {
            privacy.to_mut().accepted.insert(entry.clone(), earlier | later);
        }
    }
    Some(privacy)
}

/// The holders after an edit, in order. `holders` are those of the revision that it replaces. Only
/// what changes in the content moves a record, and never a change of its type.
pub(crate) fn holders_after(
    privacy: &Privacy,
    derivation: &Derivation<'_>,
    holders: &[Name],
) -> Result<Vec<Name>, EditRefusal> {
    let Derivation { edit, author, registry, .. } = *derivation;
    let mut fields = privacy.pointers().filter_map(|pointer| pointer_steps(pointer).next());
    if edit.before.is_some() && fields.all(|field| derivation.difference.keeps(&field)) {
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
    // Otherwise a majority could keep a holder from leaving, with another entry that names it.
    let [agreed_old, agreed_new] =
        [old, content].map(|content| privacy.agreed(content, holders, registry));
    let [old, new] = [old, content].map(|content| privacy.named(content, holders, registry));
    let leaving: BTreeSet<&Name> =
        old.difference(&new).chain(agreed_old.difference(&agreed_new)).collect();
    let staying = holders.iter().filter(|holder| !leaving.contains(*holder));
    Ok(staying
        .chain(new.difference(&old))
        .cloned()
        .collect::<BTreeSet<_>>()
        .into_iter()
        .collect::<Vec<_>>())
}

impl<R: StateReader + ?Sized> Holdings<'_, R> {
    /// Refuses a new record whose name a missing one may have.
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

    /// Only its tag is left of a purged record, so the key is tried with each secret under which
    /// one was purged. A keeper has the secrets of all its records, and an owner those of its own.
    pub(crate) fn check_not_purged(
        &self,
        id: &RecordId,
        author: &Name,
    ) -> Result<(), HoldingsError> {
        if self.registry.rules < Basis::SINCE || self.occasion == Occasion::Audit {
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

    /// Whether a missing secret stops the author. The gaps of others do not, if it has that secret
    /// itself.
    fn awaits_secret(&self, scope: &Scope, author: &Name) -> Result<bool, StateError> {
        let is_needed = self.own == author
            || (self.reads_as_keeper(&scope.record_type) && !scope.holders.contains(author));
        let Some(secret) = self.table().get(scope, None, 1)?.filter(|_| is_needed) else {
            return Ok(false);
        };
        Ok(!self.contents.is_written_off(&secret.content())?)
    }

    /// Others must not learn that its key was used.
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
        // Another holder's gaps must not stop the author, whose own node knows all its keys.
        if self.own == author && self.occasion == Occasion::Endorsement {
            self.check_keys_known(id)?;
        }
        let is_other =
            |held: &HeldRecord| held.id == *id && (held.scope != *scope || Some(&held.tag) != tag);
        // Otherwise an author could ask which keys this organisation shares with others.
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

    /// What the next revision, with this content, repeats for a joining holder: the latest file of
    /// each name.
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
            // The last join repeated all before it. So each holder has all that is read here.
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
