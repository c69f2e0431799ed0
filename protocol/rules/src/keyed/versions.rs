//! Decides which versions of its type judge an edit. The edit states them itself, so validation can
//! ask here without the state, and execution compares them with the stored revision.
//!
//! A *type version* is a numbered definition of a record type. A record stays under the version
//! that its parties signed until an edit *upgrades* it. This is unrelated to the version of the
//! ledger's rules. `protocol/docs/type-versions.md` says when a type gets a new version.
//!
//! # Released names
//!
//! Encodings and public items call the number `terms`, and keep it inside a `consent`:
//!
//! | released name | meaning |
//! |---|---|
//! | [`RecordType::terms`] | the type version of a definition |
//! | [`RecordConsent::terms`], [`terms_of`] | the type version of a revision; 0 without a `consent` |
//! | [`Edit::consent`] | the type versions, and the consenting parties, before and after an edit |
//! | [`EditRefusal::StaleTerms`] | the edit names a type version that it may not have |
//!
//! A type without moves has no parties. Its `consent` is *bare*: it holds only the type version.

use super::{
    edit::{Edit, EditConsent, RecordConsent},
    refusal::EditRefusal,
};
use crate::registry::{KeyRules, RecordType, Registry};
use minidlt_core::types::Name;

/// One version of a type with a key.
#[derive(Debug, Clone, Copy)]
pub struct TypeVersion<'a> {
    pub name: &'a Name,
    pub record_type: &'a RecordType,
    pub rules: &'a KeyRules,
}

impl<'a> TypeVersion<'a> {
    /// Looks up a type version by its number. Returns `None` if the type is unknown, has no key, or
    /// has not reached that number.
    pub fn new(name: &Name, number: u64, registry: &'a Registry) -> Option<Self> {
        let (name, _) = registry.record_types.get_key_value(name)?;
        let record_type = registry.type_version(name, number)?;
        let rules = record_type.keyed.as_ref()?;
        Some(Self { name, record_type, rules })
    }

    /// Returns the type version under which a revision was signed, given the revision's `consent`.
    pub fn of(
        name: &Name,
        consent: Option<&RecordConsent>,
        registry: &'a Registry,
    ) -> Option<Self> {
        Self::new(name, terms_of(consent), registry)
    }

    /// Returns the number of this type version.
    pub fn number(&self) -> u64 {
        self.record_type.terms
    }

    pub(crate) fn has_moves(&self) -> bool {
        !self.rules.moves.is_empty()
    }

    /// Returns the `consent` by which a revision without moves records this type version. Version 0
    /// needs none.
    pub(crate) fn bare_consent(&self) -> Option<RecordConsent> {
        if self.number() == 0 {
            return None;
        }
        Some(RecordConsent { terms: self.number(), parties: vec![] })
    }
}

/// Returns the number of the type version under which a revision was signed, given the revision's
/// `consent`.
pub fn terms_of(consent: Option<&RecordConsent>) -> u64 {
    consent.map_or(0, |consent| consent.terms)
}

impl Registry {
    /// Returns the definition that judges a revision, given the revision's `consent`.
    pub fn type_of(&self, name: &Name, consent: Option<&RecordConsent>) -> Option<&RecordType> {
        self.type_version(name, terms_of(consent))
    }
}

/// The numbers of a record's type versions before and after an edit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct VersionChange {
    pub before: u64,
    pub after: u64,
}

impl VersionChange {
    /// Returns the numbers for an edit that stays within one type version.
    pub fn within(number: u64) -> Self {
        Self { before: number, after: number }
    }
}

/// The type versions of a record before and after an edit. They differ only in an upgrade.
#[derive(Debug, Clone, Copy)]
pub struct EditVersions<'a> {
    pub before: TypeVersion<'a>,
    pub after: TypeVersion<'a>,
}

impl<'a> EditVersions<'a> {
    /// Looks up the type versions that an edit states. The current version judges an edit that
    /// states none, and every edit before rules 5.
    pub fn of(edit: &Edit, registry: &'a Registry) -> Result<Self, EditRefusal> {
        let name = &edit.record_type;
        let current_version = registry.record_types.get(name).ok_or(EditRefusal::Missing)?.terms;
        let numbers = match edit.stated_versions() {
            Some(numbers) if registry.rules.has_type_versions() => numbers,
            _ => VersionChange::within(current_version),
        };

        let Some(after) = TypeVersion::new(name, numbers.after, registry) else {
            return Err(EditRefusal::StaleTerms { named: numbers.after, found: current_version });
        };
        if numbers.before == numbers.after {
            return Ok(Self { before: after, after });
        }

        let Some(before) = TypeVersion::new(name, numbers.before, registry) else {
            return Err(EditRefusal::StaleTerms { named: numbers.before, found: current_version });
        };
        Ok(Self { before, after })
    }

    /// Returns whether the edit takes its record to another type version.
    pub fn is_upgrade(&self) -> bool {
        self.before.number() != self.after.number()
    }
}

impl Edit {
    /// Returns the type versions that the edit states, or `None` if it has no `consent`.
    pub(crate) fn stated_versions(&self) -> Option<VersionChange> {
        let EditConsent { before, after } = self.consent.as_deref()?;
        let is_creation = self.before.is_none();
        if is_creation {
            return Some(VersionChange::within(after.terms));
        }
        Some(VersionChange { before: terms_of(before.as_ref()), after: after.terms })
    }

    /// Returns the cancellation that an upgrade implies, or `None` for any other edit. Both end
    /// what was agreed under the old type version, so that version must allow the cancellation.
    pub(crate) fn implied_cancellation(&self, registry: &Registry) -> Option<Self> {
        let versions = EditVersions::of(self, registry).ok()?;
        if !versions.is_upgrade() {
            return None;
        }

        let mut cancellation = Self { content: None, ..self.clone() };
        let consent = cancellation.consent.as_mut()?;
        consent.after.terms = versions.before.number();
        Some(cancellation)
    }

    /// Sets the edit's `consent` from the consent of the old revision and of the new one.
    pub fn state_consent(
        &mut self,
        before: Option<&RecordConsent>,
        mut after: Option<RecordConsent>,
        registry: &Registry,
    ) {
        // A revision omits type version 0, but an edit must name it once there are others.
        if after.is_none()
            && let Some(current_type) = registry.record_types.get(&self.record_type)
            && current_type.terms > 0
        {
            after = Some(RecordConsent { terms: 0, parties: vec![] });
        }

        self.consent = after.map(|after| Box::new(EditConsent { before: before.cloned(), after }));
    }
}
