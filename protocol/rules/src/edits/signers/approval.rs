//! Decides whether the consent that an edit with moves states is complete, and who signs for it.
//!
//! `parties`, `authority` and `rules_4` fill an [`Approval`] in two ways. They *require* a party's
//! consent, which the party may have given earlier. Or they *demand* a policy, which the signers of
//! this edit must meet. [`Approval::into_demands`] then compares that with the stated consent.
//!
//! Rules 4 and 5 share this file, so a change here affects the blocks of both.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    books::{Moves, Transfer},
    edits::demand::Demand,
    keyed::{Edit, EditRefusal, RecordConsent},
    registry::{Policy, Registry, Role, SignerRole, organisation_of},
};
use minidlt_core::types::{Identity, Name};

const CONSENT: &str = "consent";

/// The parties of a content, each with the roles that must all sign for its consent.
pub(super) type ConsentRoles = BTreeMap<Name, BTreeSet<Role>>;

/// The consent and the signatures that an edit needs because of its moves.
pub(super) struct Approval {
    /// The parties of the new content. The new consent may list no others.
    parties: ConsentRoles,
    /// The parties that the new consent must list.
    required_parties: BTreeSet<Name>,
    /// The parties whose former consent still holds, so that they need not sign.
    carried_parties: BTreeSet<Name>,
    /// The policies that the edit must meet whatever consent it states, each after its reason.
    policies: BTreeSet<(String, Policy)>,
    /// The type version that the new consent must name.
    type_version: u64,
}

impl Approval {
    pub fn new(parties: ConsentRoles, type_version: u64) -> Self {
        Self {
            parties,
            required_parties: BTreeSet::new(),
            carried_parties: BTreeSet::new(),
            policies: BTreeSet::new(),
            type_version,
        }
    }

    /// Adds a policy that the signers of this edit must meet.
    pub fn demand(&mut self, reason: impl Into<String>, policy: Policy) {
        self.policies.insert((reason.into(), policy));
    }

    pub fn demand_issuer(&mut self, book: &Name, issuer: Policy) {
        self.demand(format!("issue in book '{book}'"), issuer);
    }

    /// Requires the new consent to list a party. The party signs unless its consent is carried.
    pub fn require_consent(&mut self, party: Name) {
        self.required_parties.insert(party);
    }

    /// Requires the creator of a record to be one of its parties, and to consent.
    pub fn require_creator(&mut self, author: &Name) -> Result<(), EditRefusal> {
        if !self.parties.contains_key(author) {
            return Err(EditRefusal::NotAParty(author.clone()));
        }
        self.require_consent(author.clone());
        Ok(())
    }

    /// Requires the consent of every party, for a step with `match`.
    pub fn require_all_parties(&mut self) {
        self.required_parties.extend(self.parties.keys().cloned());

        // If all have consented already, one must still sign, or any member could take the step.
        if self.required_parties == self.carried_parties {
            let submitters =
                self.required_parties.iter().map(|party| member_of(party, Role::Submitter));
            self.demand(CONSENT, Policy::Any { any: submitters.collect() });
        }
    }

    /// Carries the former consent through an agreed step: its parties stay listed without signing.
    pub fn carry_consent(&mut self, former: &RecordConsent, registry: &Registry) {
        for party in active_parties(former, registry) {
            self.require_if_still_party(party);
            self.carried_parties.insert(party.clone());
        }
    }

    /// Demands that the parties of the former consent sign again, with their roles in the old
    /// content. This includes a party that the new content no longer names.
    pub fn renew_consent(
        &mut self,
        former: &RecordConsent,
        former_roles: &ConsentRoles,
        registry: &Registry,
    ) -> Result<(), EditRefusal> {
        for party in active_parties(former, registry) {
            self.require_if_still_party(party);

            let roles = former_roles.get(party).ok_or(EditRefusal::ConsentForm)?;
            for role in roles {
                self.demand(CONSENT, member_of(party, *role));
            }
        }
        Ok(())
    }

    fn require_if_still_party(&mut self, party: &Name) {
        if self.parties.contains_key(party) {
            self.require_consent(party.clone());
        }
    }

    /// Returns the consent that `author` should state. It lists the required parties, and those
    /// whose consent takes no further signature, unless they are `unwilling`. `demands` are those of
    /// the type's policies.
    pub fn proposed_consent(
        &self,
        author: &Identity,
        demands: &[Demand],
        unwilling: &BTreeSet<Name>,
        registry: &Registry,
    ) -> RecordConsent {
        let signs_anyway = |party: &Name, role: SignerRole| {
            (*party == author.organisation && registry.has_role(author, role))
                || demands.iter().any(|demand| requires(&demand.policy, party, role))
                || self.policies.iter().any(|(_, policy)| requires(policy, party, role))
        };

        let mut parties = Vec::new();
        for (party, roles) in &self.parties {
            let is_willing = !unwilling.contains(party);
            if self.required_parties.contains(party)
                || (is_willing && roles.iter().all(|&role| signs_anyway(party, role.into())))
            {
                parties.push(party.clone());
            }
        }
        RecordConsent { terms: self.type_version, parties }
    }

    /// Checks the new consent that an edit states, and returns all that the edit's moves demand.
    pub fn into_demands(
        mut self,
        edit: &Edit,
        consent: &RecordConsent,
    ) -> Result<Vec<Demand>, EditRefusal> {
        if consent.terms != self.type_version {
            return Err(EditRefusal::StaleTerms { named: consent.terms, found: self.type_version });
        }
        if !consent.parties.is_sorted_by(|party, next| party < next) {
            return Err(EditRefusal::ConsentForm);
        }

        for party in &consent.parties {
            let roles = self.parties.get(party).ok_or(EditRefusal::ConsentForm)?;
            if !self.carried_parties.contains(party) {
                for role in roles {
                    self.policies.insert((CONSENT.into(), member_of(party, *role)));
                }
            }
            self.required_parties.remove(party);
        }
        if let Some(party) = self.required_parties.pop_first() {
            return Err(EditRefusal::ConsentMissing(party));
        }

        let policies = self.policies.into_iter();
        Ok(policies.map(|(reason, policy)| Demand::new(edit, reason, policy)).collect())
    }
}

/// Returns the parties of a consent that are still members. A removed organisation cannot sign, and
/// must not keep the others' amounts reserved.
fn active_parties<'a>(
    consent: &'a RecordConsent,
    registry: &Registry,
) -> impl Iterator<Item = &'a Name> {
    consent.parties.iter().filter(|party| registry.is_active(party))
}

/// Returns for each party the `spend` roles of the books in which it pays, or `submitter` if it
/// only receives. What an authority does to an account does not make the account's owner a party.
pub(super) fn consent_roles(moves: &Moves, registry: &Registry) -> ConsentRoles {
    let mut roles = ConsentRoles::new();
    for transfer in &moves.transfers {
        if let Some(payer) = transfer.consenting_payer().and_then(organisation_of)
            && let Some(book) = registry.books.get(&transfer.book)
        {
            roles.entry(payer).or_default().insert(book.spend);
        }
    }

    for transfer in &moves.transfers {
        if transfer.control().is_none()
            && let Some(receiver) = transfer.to.as_deref().and_then(organisation_of)
        {
            roles.entry(receiver).or_insert_with(|| [Role::Submitter].into());
        }
    }
    roles
}

/// Checks the consent of a holder that joins a private record: it is listed if it pays, and signs
/// if it is listed. The holder lacks the old content, in which it had no part. `needs` is the
/// policy that the revision declares for its signers.
pub(crate) fn check_joining(
    holder: &Name,
    moves: &Moves,
    consent: &RecordConsent,
    needs: Option<&Policy>,
    registry: &Registry,
) -> Result<(), EditRefusal> {
    let transfers = moves.since(&Moves::default())?;
    if !consent.parties.contains(holder) {
        let mut payers = transfers.iter().filter_map(Transfer::consenting_payer);
        if payers.any(|account| organisation_of(account).as_ref() == Some(holder)) {
            return Err(EditRefusal::ConsentMissing(holder.clone()));
        }
        return Ok(());
    }

    let parties = consent_roles(moves, registry);
    let Some(roles) = parties.get(holder) else {
        return Err(EditRefusal::ConsentMissing(holder.clone()));
    };
    for &role in roles {
        // Every joining holder signs as a submitter.
        let signs = role == Role::Submitter
            || needs.is_some_and(|policy| requires(policy, holder, role.into()));
        if !signs {
            return Err(EditRefusal::ConsentMissing(holder.clone()));
        }
    }
    Ok(())
}

/// Returns whether a policy cannot be met without a signer of `party` with this role.
pub(crate) fn requires(policy: &Policy, party: &Name, role: SignerRole) -> bool {
    let is_met_by_others = policy
        .is_met_by_leaves(&|leaf| leaf.role() != Some(role) || leaf.organisation() != Some(party));
    !is_met_by_others
}

/// Returns the policy that one user of an organisation with this role meets.
pub(super) fn member_of(organisation: &Name, role: Role) -> Policy {
    Policy::Leaf { organisation: organisation.clone(), role: role.into() }
}
