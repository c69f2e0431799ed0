//! Decides who must sign an edit, and why. Validators, holders, the audit and the comparison of
//! rows all ask here. Nothing reads the state: an edit repeats the content and the consent that it
//! replaces, and execution compares those with the stored revision.
//!
//! The answer is a list of [`Demand`]s, **all** of which the signers of the transaction must meet.
//! They have two sources:
//!
//! 1. **The type's policies** for this kind of edit: creation, step, amendment or cancellation.
//!    They are those of the record's [type version](TypeVersion), which may not be the current one.
//! 2. **The record's moves.** Whoever loses an amount must sign, whatever the policies say.
//!    Otherwise the majority that sets types could spend anyone's holdings.
//!
//! # Consent
//!
//! A *party* is an organisation that pays or receives in a record's moves. It consents by signing
//! with the `spend` role of each book in which it pays, or as a submitter if it only receives. Each
//! revision lists the parties that have consented.
//!
//! They must sign every later edit, except an *agreed step*: a step that keeps the type version,
//! and changes only the state and those of the step's `fields` that no move reads. So a payer can
//! consent today to a payment that somebody else posts tomorrow.
//!
//! # Example: who signs the settlement of a trade
//!
//! ```yaml
//! moves:
//!   - {book: shares, asset: /isin, from: /seller, to: /buyer, amount: /quantity}
//!   - {book: cash, asset: USD, from: /buyer, to: /seller, amount: /total}
//! states:
//!   field: status
//!   first: [reported]
//!   posted: [settled]
//!   steps:
//!     - {from: reported, to: matched, match: true}
//!     - {from: matched, to: settled, policy: {organisation: Depository, role: submitter}}
//! ```
//!
//! | edit | the policies demand | the moves demand | consent afterwards |
//! |---|---|---|---|
//! | the seller reports | nobody | the seller, with `spend` of `shares` | seller |
//! | `reported → matched` | nobody | the buyer, with `spend` of `cash` | buyer, seller |
//! | `matched → settled` | a submitter of the depository | nobody | buyer, seller |
//!
//! So **the depository alone signs the settlement**. Buyer and seller both pay, but they have
//! consented, and the step is an agreed one. It would need more signatures in these cases:
//!
//! - It also changes another field, such as the price, or upgrades the type version. Then both
//!   parties sign again, and the policy for amendments applies, too.
//! - It adds documents, and the step lacks `documents: true`. Then the policy for amendments
//!   applies, too. That policy also stands in if the step has none of its own.
//! - A payer has not consented yet, as in a type without `match`. Then that payer signs now.
//! - The consent dates from rules 4, and its definition is gone. Then both parties sign again.
//! - A move issues an amount, or is forced. Then the book's issuer, or its authority, signs.
//!
//! A [private trade](crate::private_keyed) needs the same users. Besides, nodes of its holders
//! endorse it, and the keeper of its books decides whether it is covered.
//!
//! # Modules
//!
//! [`Derivation::signatures`] is the place to start reading.
//!
//! | module | decides |
//! |---|---|
//! | `admission` | which type version an edit may have |
//! | `policies` | whom the policies of that version demand |
//! | `parties` | whom the moves demand |
//! | `authority` | what a book's authority must sign, and may sign in place of others |
//! | `approval` | whether the consent that an edit states is complete, and who signs for it |
//! | `rules_4` | the same as `policies` and `parties`, up to rules 4; frozen |

mod admission;
mod approval;
mod authority;
mod parties;
mod policies;
mod rules_4;

use std::collections::BTreeSet;

use self::approval::Approval;
pub(crate) use self::approval::{check_joining, requires};
use super::{demand::Demand, derivation::Derivation};
use crate::{
    books::Transfer,
    keyed::{
        Difference, Edit, EditConsent, EditRefusal, EditVersions, RecordConsent, RecordId,
        TypeVersion,
    },
    registry::{KeyRules, RecordType, Registry, organisation_of},
};
use minidlt_core::types::{Identity, Name, RulesVersion};

/// Returns the policies that an edit by the organisation `author` must meet, each with its reason.
///
/// Refuses an edit that its type forbids, whoever signs it. The schema, the type's checks and the
/// references are not judged here.
pub fn required_signatures(
    edit: &Edit,
    id: &RecordId,
    author: &Name,
    registry: &Registry,
) -> Result<Vec<Demand>, EditRefusal> {
    Derivation::new(edit, id, author, registry)?.signatures()
}

/// Returns what the policies of one definition demand of an edit, ignoring its moves. This is the
/// part of [`required_signatures`] that needs no registry.
pub fn demands(
    edit: &Edit,
    record_type: &RecordType,
    rules: &KeyRules,
    author: &Name,
    rules_version: RulesVersion,
) -> Result<Vec<Demand>, EditRefusal> {
    if !rules_version.has_signers_by_terms() {
        return rules_4::demands(edit, record_type, rules, author, rules_version);
    }

    let version = TypeVersion { name: &edit.record_type, record_type, rules };
    let versions = EditVersions { before: version, after: version };
    let difference = Difference::between(edit.before.as_ref(), edit.content.as_ref());
    policies::demands(edit, &difference, &versions, author)
}

impl<'a> Derivation<'a> {
    /// Returns the policies that the edit must meet. See [`required_signatures`].
    pub fn signatures(&self) -> Result<Vec<Demand>, EditRefusal> {
        let mut demands = self.by_policies()?;
        if !self.has_moves() {
            self.check_bare_consent()?;
            return Ok(demands);
        }

        let consent = self.stated_consent()?;
        let approval = self.by_moves()?;
        demands.extend(approval.into_demands(self.edit, consent)?);

        authority::allow_cancellation(self, &mut demands)?;
        Ok(demands)
    }

    /// Returns the policies for an edit that does not state its new consent yet. In a type with
    /// moves, it also returns the consent that `author` should state.
    pub fn proposed_signatures(
        &self,
        author: &Identity,
    ) -> Result<(Vec<Demand>, Option<RecordConsent>), EditRefusal> {
        let mut demands = self.by_policies()?;
        if !self.has_moves() {
            return Ok((demands, None));
        }

        let consent = self.propose_consent(author, None, &mut demands)?;
        Ok((demands, Some(consent)))
    }

    /// Returns the consent that an edit with moves should state. `demands` holds what the type's
    /// policies demand, and gets what the moves demand with that consent. `choice` says
    /// whether the author wants to consent, if it has decided that.
    pub(crate) fn propose_consent(
        &self,
        author: &Identity,
        choice: Option<bool>,
        demands: &mut Vec<Demand>,
    ) -> Result<RecordConsent, EditRefusal> {
        let approval = self.by_moves()?;
        let unwilling = self.unwilling_parties(choice)?;
        let consent = approval.proposed_consent(author, demands, &unwilling, self.registry);
        demands.extend(approval.into_demands(self.edit, &consent)?);

        authority::allow_cancellation(self, demands)?;
        Ok(consent)
    }

    /// Returns the parties whose signature is not to be taken for their consent.
    fn unwilling_parties(&self, choice: Option<bool>) -> Result<BTreeSet<Name>, EditRefusal> {
        let mut parties = BTreeSet::new();
        match choice {
            Some(true) => return Ok(parties),
            Some(false) => _ = parties.insert(self.author.clone()),
            None => {}
        }

        if let Some(step) = self.step
            && let Some(states) = &self.versions.after.rules.states
            && states.is_dispute(step)
        {
            let [_, after] = self.moves()?;
            let payers = after.transfers.iter().filter_map(Transfer::consenting_payer);
            parties.extend(payers.filter_map(organisation_of));
        }
        Ok(parties)
    }

    /// Returns what the type's policies demand of the edit.
    pub(crate) fn by_policies(&self) -> Result<Vec<Demand>, EditRefusal> {
        let Self { edit, author, versions, registry, .. } = *self;
        if !registry.rules.has_signers_by_terms() {
            let TypeVersion { record_type, rules, .. } = versions.after;
            return rules_4::demands(edit, record_type, rules, author, registry.rules);
        }

        admission::check_type_version(self)?;

        let mut demands = policies::demands(edit, &self.difference, &versions, author)?;
        parties::replace_removed_signers(self, &mut demands)?;
        demands.extend(self.upgrade_demands()?);
        Ok(demands)
    }

    /// Returns what the record's moves demand of the edit.
    fn by_moves(&self) -> Result<Approval, EditRefusal> {
        if !self.registry.rules.has_signers_by_terms() {
            rules_4::approval(self)
        } else {
            parties::approval(self)
        }
    }

    /// Returns the new consent that an edit with moves states. The edit must state a former consent
    /// exactly if it replaces a revision.
    fn stated_consent(&self) -> Result<&'a RecordConsent, EditRefusal> {
        let Some(consent) = self.edit.consent.as_deref() else {
            return Err(EditRefusal::ConsentForm);
        };
        if consent.before.is_some() != self.edit.before.is_some() {
            return Err(EditRefusal::ConsentForm);
        }
        Ok(&consent.after)
    }

    /// Checks the `consent` of an edit without moves. It is optional, and names only type versions.
    fn check_bare_consent(&self) -> Result<(), EditRefusal> {
        let Some(EditConsent { before, after }) = self.edit.consent.as_deref() else {
            return Ok(());
        };

        let has_later_versions =
            self.registry.type_versions(&self.edit.record_type).any(|number| number > 0);
        let names_parties = before.as_ref().is_some_and(|before| !before.parties.is_empty())
            || !after.parties.is_empty();
        if !has_later_versions || names_parties {
            return Err(EditRefusal::ConsentForm);
        }
        Ok(())
    }
}
