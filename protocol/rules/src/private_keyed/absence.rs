//! What execution checks of a revision that some holders [need not
//! endorse](PrivateRecord::absentees).
//!
//! The holders of a record from before version 5 of the rules could rely on their nodes to stop a
//! false revision. They give that up only by upgrading the record. Until then it is a *legacy*
//! record.

use super::table::{Scope, TagEntry, TagTable};
use crate::{
    edits::Origin,
    keyed::{Moment, RecordConsent, terms_of},
    private::{PrivateEdit, PrivateRecord},
    registry::Registry,
};
use minidlt_core::{
    codec,
    types::{Hash, Name, RulesVersion},
};
use minidlt_state::{StateError, StateReader, StateRow};

/// Has the time and the height of the first block by version 5 or later, unless the network began
/// with that.
const LEGACY_UNTIL: &[u8] = b"legacy-until";

/// What a block that changes the rules writes, so that earlier records can be told from later ones.
pub fn adoption_row(before: RulesVersion, after: RulesVersion, block: Moment) -> Option<StateRow> {
    let adopts = !before.has_absent_holders() && after.has_absent_holders();
    adopts.then(|| (LEGACY_UNTIL.to_vec(), Some(codec::encode(&(block.created, block.height)))))
}

/// Has the number of the revision that upgraded a legacy record.
fn upgrade_key(scope: &Scope, tag: &Hash) -> Vec<u8> {
    format!("upgraded/{}", scope.record(tag)).into_bytes()
}

fn consenting<'a>(holders: &[&'a Name], consent: Option<&RecordConsent>) -> Vec<&'a Name> {
    holders
        .iter()
        .copied()
        .filter(|holder| consent.is_some_and(|consent| consent.parties.contains(holder)))
        .collect()
}

impl<R: StateReader + ?Sized> TagTable<'_, R> {
    fn adoption(&self) -> Result<Option<Moment>, StateError> {
        if let Some(known) = self.adoption.get() {
            return Ok(*known);
        }
        let adoption =
            self.permanent(LEGACY_UNTIL)?.map(|(created, height)| Moment { created, height });
        Ok(*self.adoption.get_or_init(|| adoption))
    }

    /// The rules under which books were posted at this moment. The registry may be older or newer
    /// than that.
    pub fn rules_of_books(
        &self,
        moment: Moment,
        registry: &Registry,
    ) -> Result<RulesVersion, StateError> {
        let Some(adoption) = self.adoption()? else { return Ok(registry.rules) };

        // The state records only this adoption. No later version has changed how books are posted.
        if moment < adoption {
            return Ok(RulesVersion::last_without(RulesVersion::has_absent_holders));
        }
        Ok(RulesVersion::first_with(RulesVersion::has_absent_holders))
    }

    /// Whether a record was a legacy record at this revision.
    pub(crate) fn is_legacy(
        &self,
        scope: &Scope,
        tag: &Hash,
        revision: u64,
        registry: &Registry,
    ) -> Result<bool, StateError> {
        if !registry.rules.has_absent_holders() || registry.keeper_of(&scope.record_type).is_none()
        {
            return Ok(false);
        }
        let Some(adoption) = self.adoption()? else { return Ok(false) };
        if self.get(scope, Some(tag), 1)?.is_some_and(|first| first.moment() > adoption) {
            return Ok(false);
        }
        // When a ledger is checked, the state also has later upgrades.
        Ok(self
            .permanent::<u64>(&upgrade_key(scope, tag))?
            .is_none_or(|upgrade| upgrade > revision))
    }

    /// Whether a revision or a secret can do without its absentees. `last` is the revision that it
    /// replaces.
    pub(super) fn allows_absence(
        &self,
        private: &PrivateRecord,
        scope: &Scope,
        last: Option<&TagEntry>,
        &Origin { author, registry, .. }: &Origin<'_>,
    ) -> Result<bool, StateError> {
        let absentees = private.absentees(registry);
        if absentees.is_empty() {
            return Ok(true);
        }
        let author = &author.organisation;
        let cancels = matches!(private.keyed, Some(PrivateEdit::Cancel { .. }));
        let before = consenting(&absentees, last.and_then(|last| last.consent.as_ref()));
        let after = consenting(&absentees, private.consent.as_ref().filter(|_| !cancels));
        let same_version = last.filter(|last| private.terms() == terms_of(last.consent.as_ref()));
        let Some((last, tag)) = same_version.zip(private.keyed.as_ref().and_then(PrivateEdit::tag))
        else {
            // A secret, a new record or an upgrade.
            return Ok(before.is_empty()
                && after.is_empty()
                && private.may_be_act_of_authority(author, registry));
        };
        let may_end_consent = cancels && private.may_be_cancelled_by_authority(author, registry);
        Ok((before == after || may_end_consent)
            && !self.is_legacy(scope, tag, last.revision, registry)?)
    }

    /// What a successful revision also writes if it upgrades a legacy record. It does so by
    /// changing the version, or by naming all holders as its endorsers.
    pub(crate) fn upgrade_row(
        &self,
        private: &PrivateRecord,
        registry: &Registry,
    ) -> Result<Option<StateRow>, StateError> {
        let Some(PrivateEdit::Amend { tag, replaces }) = private.keyed else { return Ok(None) };
        let Some(scope) = Scope::of(private) else { return Ok(None) };
        if !self.is_legacy(&scope, &tag, replaces, registry)? {
            return Ok(None);
        }
        let before = self.get(&scope, Some(&tag), replaces)?.and_then(|replaced| replaced.consent);
        let version =
            registry.type_of(&scope.record_type, before.as_ref()).map(|version| version.terms);
        let upgrades = private.names_endorsers(registry) || version != Some(private.terms());
        Ok(upgrades.then(|| (upgrade_key(&scope, &tag), Some(codec::encode(&(replaces + 1))))))
    }
}
