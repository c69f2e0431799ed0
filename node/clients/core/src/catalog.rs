//! The rules of keyed types. A record lives under the version that was signed, which need not be
//! the current one.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Deref,
};

use minidlt_core::{content::Content, types::Name};
use minidlt_rules::{
    api::rows::TypeVersions,
    books::Moves,
    keyed::{Edit, EditRefusal, RecordConsent, RecordId, terms_of},
    registry::{KeyRules, Move},
    transaction::Operation,
};
use serde::{Deserialize, de::IgnoredAny};

use crate::{
    authority::BookSigners,
    error::{Error, Result},
    host::{Host, KeyedTypes},
};

/// It dereferences to the current rules. Use those only for what all versions share, such as the
/// key.
#[derive(Debug, Clone, Default)]
pub struct TypeCatalog {
    current: KeyedTypes,
    versions: BTreeMap<Name, TypeVersions>,
    with_computed_fields: BTreeSet<Name>,
    checked_fields: BTreeMap<Name, BTreeSet<String>>,
    with_private_records: BTreeSet<Name>,
    /// The types whose public records need the option `public-only`. `None` stands for no type.
    requiring_public_only: BTreeSet<Option<Name>>,
    /// Empty unless a type can hold an issue or an act of an authority that is not posted yet.
    book_signers: Vec<BookSigners>,
}

/// What an edit moves.
pub(crate) struct EditMoves<'a> {
    pub id: RecordId,
    /// The key rules of the revision that the edit makes.
    pub rules: &'a KeyRules,
    /// Those of the revision that it replaces.
    pub earlier_rules: &'a KeyRules,
    pub before: Moves,
    pub after: Moves,
}

#[derive(Deserialize)]
struct ListedType {
    name: Name,
    keyed: Option<KeyRules>,
    versions: Option<TypeVersions>,
    #[serde(default)]
    computed: Vec<String>,
    #[serde(default)]
    checked: BTreeSet<String>,
    #[serde(default)]
    may_have_private: bool,
    #[serde(default)]
    requires_public_only: bool,
    /// A node of 0.6.0 lists moves with options here, and not in `keyed`.
    moves: Option<IgnoredAny>,
}

impl TypeCatalog {
    pub fn new(current: KeyedTypes, versions: BTreeMap<Name, TypeVersions>) -> Self {
        Self { current, versions, ..Self::default() }
    }

    pub async fn fetch<H: Host>(host: &H) -> Result<Self, H::Error> {
        let answer = host.get("/v1/record-types").await?;
        let listed = Vec::deserialize(&answer["record_types"])
            .map_err(|_| Error::Node("no list of record types"))?;
        // Such a type would seem to pay nothing.
        if listed.iter().any(|listed: &ListedType| listed.moves.is_some()) {
            return Err(Error::Node("record types in the form of 0.6.0; use an upgraded node"));
        }

        let mut catalog = Self::default();
        // An older node cannot tell, and judges no record without a key.
        let is_older_node = answer["requires_public_only"].is_null();
        if is_older_node || answer["requires_public_only"] == true {
            catalog.requiring_public_only.insert(None);
        }
        for listed_type in listed {
            let ListedType { name, keyed, versions, computed, checked, .. } = listed_type;
            if listed_type.may_have_private || listed_type.requires_public_only {
                catalog.with_private_records.insert(name.clone());
            }
            if listed_type.requires_public_only || (is_older_node && keyed.is_none()) {
                catalog.requiring_public_only.insert(Some(name.clone()));
            }
            catalog.checked_fields.insert(name.clone(), checked);
            catalog.with_computed_fields.extend((!computed.is_empty()).then(|| name.clone()));
            catalog.versions.extend(versions.map(|versions| (name.clone(), versions)));
            catalog.current.extend(keyed.map(|rules| (name, rules)));
        }

        let may_wait =
            |rules: &KeyRules| rules.states.is_some() && rules.moves.iter().any(may_need_power);
        if catalog.keys().any(|name| catalog.all_rules(name).any(may_wait)) {
            catalog.book_signers = BookSigners::fetch_all(host).await?;
        }
        Ok(catalog)
    }

    pub(crate) fn book_signers(&self) -> &[BookSigners] {
        &self.book_signers
    }

    /// `None` if a change of the type applies to all its records.
    pub fn versions(&self, name: &Name) -> Option<&TypeVersions> {
        self.versions.get(name)
    }

    /// The rules of all versions of a type, the current ones last.
    pub fn all_rules(&self, name: &Name) -> impl Iterator<Item = &KeyRules> {
        all_earlier(self.versions(name)).chain(self.get(name))
    }

    /// The rules of a revision with this consent. `None` if its type or version is unknown.
    pub fn rules(&self, name: &Name, consent: Option<&RecordConsent>) -> Option<&KeyRules> {
        let version = terms_of(consent);
        match self.versions(name) {
            Some(versions) if version > versions.current => None,
            versions => earlier_rules(versions, version).or(self.get(name)),
        }
    }

    /// The rules of the revision that an edit makes.
    pub fn of_edit(&self, edit: &Edit) -> Option<&KeyRules> {
        match &edit.consent {
            Some(consent) => self.rules(&edit.record_type, Some(&consent.after)),
            None => self.get(&edit.record_type),
        }
    }

    /// The moves before and after an edit, each by its own version.
    pub fn moves(
        &self,
        edit: &Edit,
        author: &Name,
    ) -> std::result::Result<[Moves; 2], EditRefusal> {
        self.edit_moves(edit, author).map(|moves| [moves.before, moves.after])
    }

    pub(crate) fn edit_moves(
        &self,
        edit: &Edit,
        author: &Name,
    ) -> std::result::Result<EditMoves<'_>, EditRefusal> {
        let rules = self.of_edit(edit).ok_or_else(|| EditRefusal::StaleTerms {
            named: terms_of(edit.consent.as_ref().map(|consent| &consent.after)),
            found: self.versions(&edit.record_type).map_or(0, |versions| versions.current),
        })?;
        let earlier = edit
            .consent
            .as_ref()
            .and_then(|consent| self.rules(&edit.record_type, consent.before.as_ref()));
        let id = edit.id(rules, author)?;
        let moves = |rules, content: Option<&Content>| {
            content.map_or(Ok(Moves::default()), |content| Moves::of(rules, &id, content))
        };
        let earlier_rules = earlier.unwrap_or(rules);
        let before = moves(earlier_rules, edit.before.as_ref())?;
        let after = moves(rules, edit.content.as_ref())?;
        Ok(EditMoves { id, rules, earlier_rules, before, after })
    }

    /// The other types that have records of earlier versions which may refer to this one.
    pub fn earlier_referrers(&self, target: &Name) -> impl Iterator<Item = &Name> {
        let changed =
            self.versions.iter().filter(|(_, versions)| versions.first < versions.current);
        let refers = move |rules: &KeyRules| rules.references.values().any(|named| named == target);
        changed
            .map(|(name, _)| name)
            .filter(move |name| *name != target && self.all_rules(name).any(refers))
    }

    /// The books that any version of a type moves, with repetitions.
    pub fn books(&self, name: &Name) -> impl Iterator<Item = Name> {
        self.all_rules(name).flat_map(|rules| &rules.moves).map(|stated| stated.book.clone())
    }

    /// Returns the books that any version of the operation's record types moves.
    pub fn books_of(&self, operation: &Operation) -> BTreeSet<Name> {
        let public = operation.edits().iter().map(|edit| &edit.record_type);
        let private = operation.private_records().iter().flat_map(|record| &record.record_type);
        public.chain(private).flat_map(|name| self.books(name)).collect()
    }

    /// Whether any version of a type, with or without a key, has computed fields.
    pub fn computes(&self, name: &Name) -> bool {
        self.with_computed_fields.contains(name)
    }

    /// The fields that the checks of a type with a match step read. `*` stands for all.
    pub(crate) fn checked_fields(&self, name: &Name) -> BTreeSet<String> {
        self.checked_fields.get(name).cloned().unwrap_or_default()
    }

    /// Whether a type is not private, but the user's organisation may have private records of it.
    /// Only its own nodes can then tell what a key means, and whether a row may be published.
    pub fn is_mixed(&self, name: &Name) -> bool {
        self.with_private_records.contains(name)
            && self.get(name).is_some_and(|rules| rules.private.is_none())
    }

    /// Whether the user must say that a record of this type, or without one, is meant to be public.
    pub fn requires_public_only(&self, name: Option<&Name>) -> bool {
        self.requiring_public_only.contains(&name.cloned())
    }

    pub fn has_moves(&self, name: &Name) -> bool {
        self.get(name).is_some_and(|rules| !rules.moves.is_empty())
    }

    /// Whether edits of a type state a consent: to its moves, or only to name their version.
    pub fn needs_consent(&self, name: &Name) -> bool {
        self.has_moves(name) || self.versions(name).is_some_and(|versions| versions.current > 0)
    }

    pub fn with_only(&self, is_wanted: impl Fn(&Name) -> bool) -> Self {
        let mut catalog = self.clone();
        catalog.current.retain(|name, _| is_wanted(name));
        catalog.versions.retain(|name, _| is_wanted(name));
        catalog.checked_fields.retain(|name, _| is_wanted(name));
        catalog.with_private_records.retain(&is_wanted);
        catalog.with_computed_fields.retain(is_wanted);
        catalog
    }
}

impl Deref for TypeCatalog {
    type Target = KeyedTypes;

    fn deref(&self) -> &KeyedTypes {
        &self.current
    }
}

impl From<KeyedTypes> for TypeCatalog {
    fn from(current: KeyedTypes) -> Self {
        Self::new(current, BTreeMap::new())
    }
}

impl<const N: usize> From<[(Name, KeyRules); N]> for TypeCatalog {
    fn from(types: [(Name, KeyRules); N]) -> Self {
        KeyedTypes::from(types).into()
    }
}

/// The versions before and after an amendment, if they differ.
pub fn upgrade_of(edit: &Edit) -> Option<[u64; 2]> {
    let consent =
        edit.consent.as_ref().filter(|_| edit.replaces.is_some() && edit.content.is_some())?;
    Some([terms_of(consent.before.as_ref()), consent.after.terms])
        .filter(|[before, after]| before != after)
}

/// `None` if a version has the current rules.
pub(crate) fn earlier_rules(versions: Option<&TypeVersions>, version: u64) -> Option<&KeyRules> {
    versions?.earlier.iter().find(|earlier| version <= earlier.until).map(|earlier| &earlier.keyed)
}

pub(crate) fn all_earlier(versions: Option<&TypeVersions>) -> impl Iterator<Item = &KeyRules> {
    versions.into_iter().flat_map(|versions| &versions.earlier).map(|earlier| &earlier.keyed)
}

/// Returns whether a book's issuer or authority may have to sign a move.
fn may_need_power(stated: &Move) -> bool {
    // A negative amount goes the other way, so it comes from nobody if the move has no receiver.
    let may_issue = stated.from.is_none() || (stated.signed && stated.to.is_none());
    may_issue || stated.forced
}
