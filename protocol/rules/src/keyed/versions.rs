//! Which versions of its type judge an edit. It states them in its `consent`, so this needs no
//! state.

use super::{
    edit::{Edit, EditConsent, RecordConsent},
    refusal::EditRefusal,
};
use crate::registry::{KeyRules, RecordType, Registry, VERSIONS_SINCE};
use minidlt_core::types::Name;

/// One version of a type with a key.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct TypeVersion<'a> {
    pub name: &'a Name,
    pub record_type: &'a RecordType,
    pub rules: &'a KeyRules,
}

impl<'a> TypeVersion<'a> {
    pub fn new(name: &Name, terms: u64, registry: &'a Registry) -> Option<Self> {
        let (name, _) = registry.record_types.get_key_value(name)?;
        let record_type = registry.type_version(name, terms)?;
        Some(Self { name, record_type, rules: record_type.keyed.as_ref()? })
    }

    /// That of a revision with this consent.
    pub fn of(
        name: &Name,
        consent: Option<&RecordConsent>,
        registry: &'a Registry,
    ) -> Option<Self> {
        Self::new(name, terms_of(consent), registry)
    }

    pub fn number(&self) -> u64 {
        self.record_type.terms
    }

    /// What a revision without moves has as its consent.
    pub(crate) fn bare_consent(&self) -> Option<RecordConsent> {
        (self.number() > 0).then(|| RecordConsent { terms: self.number(), parties: vec![] })
    }
}

/// The `terms` of a revision with this consent.
pub fn terms_of(consent: Option<&RecordConsent>) -> u64 {
    consent.map_or(0, |consent| consent.terms)
}

impl Registry {
    /// The definition that judges a revision with this consent.
    pub fn type_of(&self, name: &Name, consent: Option<&RecordConsent>) -> Option<&RecordType> {
        self.type_version(name, terms_of(consent))
    }
}

/// The versions of a record before and after an edit. They differ only in an upgrade.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct EditVersions<'a> {
    pub before: TypeVersion<'a>,
    pub after: TypeVersion<'a>,
}

impl<'a> EditVersions<'a> {
    /// An edit without `consent` is for the current version.
    pub fn of(edit: &Edit, registry: &'a Registry) -> Result<Self, EditRefusal> {
        let name = &edit.record_type;
        let found = registry.record_types.get(name).ok_or(EditRefusal::Missing)?.terms;
        let version = |named| {
            TypeVersion::new(name, named, registry).ok_or(EditRefusal::StaleTerms { named, found })
        };
        let [before, after] =
            edit.stated_terms().filter(|_| registry.rules >= VERSIONS_SINCE).unwrap_or([found; 2]);
        let new = version(after)?;
        Ok(Self { before: if before == after { new } else { version(before)? }, after: new })
    }

    pub fn is_upgrade(&self) -> bool {
        self.before.number() != self.after.number()
    }
}

impl Edit {
    /// The `terms` before and after it.
    pub(crate) fn stated_terms(&self) -> Option<[u64; 2]> {
        let EditConsent { before, after } = self.consent.as_deref()?;
        Some([
            if self.before.is_some() { terms_of(before.as_ref()) } else { after.terms },
            after.terms,
        ])
    }

    /// If it is an upgrade: the cancellation that its old version must allow, because both end the
    /// old terms.
    pub(crate) fn implied_cancellation(&self, registry: &Registry) -> Option<Self> {
        let versions = EditVersions::of(self, registry).ok().filter(EditVersions::is_upgrade)?;
        let mut cancellation = Self { content: None, ..self.clone() };
        cancellation.consent.as_mut()?.after.terms = versions.before.number();
        Some(cancellation)
    }

    /// Sets its `consent` from those of two revisions. They omit version 0, which an edit must name
    /// once there are others.
    pub fn state_consent(
        &mut self,
        before: Option<&RecordConsent>,
        after: Option<RecordConsent>,
        registry: &Registry,
    ) {
        let has_others = || {
            registry.record_types.get(&self.record_type).is_some_and(|current| current.terms > 0)
        };
        let after =
            after.or_else(|| has_others().then(|| RecordConsent { terms: 0, parties: vec![] }));
        self.consent = after.map(|after| EditConsent { before: before.cloned(), after }.into());
    }
}
