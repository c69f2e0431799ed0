//! Who must sign an edit, and why. Validators, holders, the audit and the comparison of rows all
//! ask here. Nothing reads the state: an edit repeats the content and the consent that it replaces,
//! and execution compares those.
//!
//! | module | holds |
//! |---|---|
//! | `admission` | which version of its type an edit may have |
//! | `policies` | whom that version's policies name |
//! | `parties` | who must sign because of the moves, whatever the policies say |
//! | `authority` | what a book's authority signs, also in place of them |
//! | `approval` | how the stated consent completes that |
//! | `rules_4` | policies and parties up to version 4 of the rules, frozen |

mod admission;
mod approval;
mod authority;
mod parties;
mod policies;
mod rules_4;

use self::approval::Approval;
pub(crate) use self::approval::{check_joining, requires};
use super::{demand::Demand, derivation::Derivation};
use crate::{
    keyed::{
        Difference, Edit, EditConsent, EditRefusal, EditVersions, RecordConsent, RecordId,
        TypeVersion,
    },
    registry::{KeyRules, RecordType, Registry, VERSIONS_SINCE},
};
use minidlt_core::types::{Identity, Name, RulesVersion};

/// The policies that an edit by the organisation `author` must meet, each with its reason. It
/// refuses an edit that its type allows with no signatures, but leaves the schema, the checks and
/// the references to others.
pub fn required_signatures(
    edit: &Edit,
    id: &RecordId,
    author: &Name,
    registry: &Registry,
) -> Result<Vec<Demand>, EditRefusal> {
    Derivation::new(edit, id, author, registry)?.signatures()
}

/// The part of [`required_signatures`] that needs no registry: one definition's policies, without
/// its moves.
pub fn demands(
    edit: &Edit,
    of: &RecordType,
    rules: &KeyRules,
    author: &Name,
    version: RulesVersion,
) -> Result<Vec<Demand>, EditRefusal> {
    if version < VERSIONS_SINCE {
        return rules_4::demands(edit, of, rules, author, version);
    }
    let only = TypeVersion { name: &edit.record_type, record_type: of, rules };
    let difference = Difference::between(edit.before.as_ref(), edit.content.as_ref());
    policies::demands(edit, &difference, &EditVersions { before: only, after: only }, author)
}

impl<'a> Derivation<'a> {
    /// See [`required_signatures`].
    pub fn signatures(&self) -> Result<Vec<Demand>, EditRefusal> {
        let mut demands = self.by_policies()?;
        if let Some(consent) = self.stated_consent()? {
            demands.extend(self.by_moves()?.demands(self.edit, consent)?);
            authority::allow_cancellation(self, &mut demands)?;
        }
        Ok(demands)
    }

    /// The same for an edit that does not state its new consent yet, with the one that this author
    /// would state.
    pub fn proposed_signatures(
        &self,
        author: &Identity,
    ) -> Result<(Vec<Demand>, Option<RecordConsent>), EditRefusal> {
        let mut demands = self.by_policies()?;
        let consent =
            self.has_moves().then(|| self.propose_consent(author, &mut demands)).transpose()?;
        Ok((demands, consent))
    }

    pub(crate) fn by_policies(&self) -> Result<Vec<Demand>, EditRefusal> {
        let Self { edit, author, versions, registry, .. } = *self;
        if registry.rules < VERSIONS_SINCE {
            return rules_4::demands(
                edit,
                versions.after.record_type,
                versions.after.rules,
                author,
                registry.rules,
            );
        }
        admission::check(self)?;
        let mut demands = policies::demands(edit, &self.difference, &versions, author)?;
        parties::replace_removed(self, &mut demands)?;
        Ok(demands)
    }

    fn by_moves(&self) -> Result<Approval, EditRefusal> {
        if self.registry.rules < VERSIONS_SINCE {
            rules_4::approval(self)
        } else {
            parties::approval(self)
        }
    }

    /// The consent that an edit with moves should state. What that needs is added to the `demands`
    /// of its policies.
    pub(crate) fn propose_consent(
        &self,
        author: &Identity,
        demands: &mut Vec<Demand>,
    ) -> Result<RecordConsent, EditRefusal> {
        let approval = self.by_moves()?;
        let consent = approval.proposed_consent(author, demands, self.registry);
        demands.extend(approval.demands(self.edit, &consent)?);
        authority::allow_cancellation(self, demands)?;
        Ok(consent)
    }

    /// Checks the form of the edit's `consent`. `None` in a type without moves, where it only names
    /// versions.
    fn stated_consent(&self) -> Result<Option<&'a RecordConsent>, EditRefusal> {
        let has_moves = self.has_moves();
        let Some(EditConsent { before, after }) = self.edit.consent.as_deref() else {
            return if has_moves { Err(EditRefusal::ConsentForm) } else { Ok(None) };
        };
        let is_valid = if has_moves {
            before.is_some() == self.edit.before.is_some()
        } else {
            self.registry.type_versions(&self.edit.record_type).any(|number| number > 0)
                && before.iter().chain([after]).all(|consent| consent.parties.is_empty())
        };
        if is_valid { Ok(has_moves.then_some(after)) } else { Err(EditRefusal::ConsentForm) }
    }
}
