//! The consent that an edit with moves must state, and the signatures that follow from the one that
//! it does state.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    books::{Moves, Transfer},
    edits::demand::Demand,
    keyed::{Edit, EditRefusal, RecordConsent},
    registry::{Policy, Registry, Role, SignerRole, organisation_of},
};
use minidlt_core::types::{Identity, Name};

pub const CONSENT: &str = "consent";

/// What an edit needs because of its moves.
pub struct Approval {
    /// The parties of the new content, each with the roles that consent for it.
    pub parties: BTreeMap<Name, BTreeSet<Role>>,
    /// Those that the new consent must have.
    pub required: BTreeSet<Name>,
    /// The policies that it must meet with any new consent, each with its reason.
    pub policies: BTreeSet<(String, Policy)>,
    /// Those whose consent lasts through the edit.
    pub carried: BTreeSet<Name>,
    terms: u64,
}

impl Approval {
    pub fn new(parties: BTreeMap<Name, BTreeSet<Role>>, terms: u64) -> Self {
        Self {
            parties,
            required: BTreeSet::new(),
            policies: BTreeSet::new(),
            carried: BTreeSet::new(),
            terms,
        }
    }

    pub fn ask(&mut self, reason: impl Into<String>, policy: Policy) {
        self.policies.insert((reason.into(), policy));
    }

    pub fn ask_issuer(&mut self, book: &Name, issuer: Policy) {
        self.ask(format!("issue in book '{book}'"), issuer);
    }

    pub fn require_creator(&mut self, author: &Name) -> Result<(), EditRefusal> {
        self.parties.get(author).ok_or_else(|| EditRefusal::NotAParty(author.clone()))?;
        self.required.insert(author.clone());
        Ok(())
    }

    pub fn require_all(&mut self) {
        self.required.extend(self.parties.keys().cloned());
        // Otherwise any member could take the step.
        if self.required == self.carried {
            let any = self.required.iter().map(|party| member(party, Role::Submitter)).collect();
            self.ask(CONSENT, Policy::Any { any });
        }
    }

    /// The parties that must consent, and those for which it takes no further signature.
    pub fn proposed_consent(
        &self,
        author: &Identity,
        demands: &[Demand],
        registry: &Registry,
    ) -> RecordConsent {
        let policies = demands
            .iter()
            .map(|demand| &demand.policy)
            .chain(self.policies.iter().map(|(_, policy)| policy));
        let signs = |party: &Name, role: SignerRole| {
            (*party == author.organisation && registry.has_role(author, role))
                || policies.clone().any(|policy| requires(policy, party, role))
        };
        let parties = self.parties.iter().filter(|(party, roles)| {
            self.required.contains(*party) || roles.iter().all(|role| signs(party, (*role).into()))
        });
        RecordConsent {
            terms: self.terms,
            parties: parties.map(|(party, _)| party.clone()).collect(),
        }
    }

    /// All policies that the edit must meet if it states this consent.
    pub fn demands(mut self, edit: &Edit, new: &RecordConsent) -> Result<Vec<Demand>, EditRefusal> {
        if new.terms != self.terms {
            return Err(EditRefusal::StaleTerms { named: new.terms, found: self.terms });
        }
        if !new.parties.is_sorted_by(|one, next| one < next) {
            return Err(EditRefusal::ConsentForm);
        }
        for party in &new.parties {
            let roles = self.parties.get(party).ok_or(EditRefusal::ConsentForm)?;
            if !self.carried.contains(party) {
                self.policies
                    .extend(signatures(party, roles).map(|policy| (CONSENT.into(), policy)));
            }
            self.required.remove(party);
        }
        if let Some(party) = self.required.pop_first() {
            return Err(EditRefusal::ConsentMissing(party));
        }
        Ok(self
            .policies
            .into_iter()
            .map(|(reason, policy)| Demand::new(edit, reason, policy))
            .collect())
    }
}

/// What a holder that joins a private record checks of its own consent. It lacks the old content,
/// in which it had no part.
pub fn check_joining(
    own: &Name,
    moves: &Moves,
    (consent, needs): (&RecordConsent, Option<&Policy>),
    registry: &Registry,
) -> Result<(), EditRefusal> {
    let is_own = |account: &str| organisation_of(account).as_ref() == Some(own);
    let pays =
        moves.since(&Moves::default())?.iter().any(|it| it.consenting_payer().is_some_and(is_own));
    // Every joining holder signs as a submitter.
    let signs = |role: &Role| {
        *role == Role::Submitter || needs.is_some_and(|it| requires(it, own, (*role).into()))
    };
    match consent.parties.contains(own) {
        true if roles(moves, registry).get(own).is_some_and(|roles| roles.iter().all(signs)) => {
            Ok(())
        }
        false if !pays => Ok(()),
        _ => Err(EditRefusal::ConsentMissing(own.clone())),
    }
}

/// Whether a policy cannot be met without this signature.
pub fn requires(policy: &Policy, party: &Name, role: SignerRole) -> bool {
    !policy
        .is_met_by_leaves(&|leaf| leaf.role() != Some(role) || leaf.organisation() != Some(party))
}

pub fn member(organisation: &Name, role: Role) -> Policy {
    Policy::Leaf { organisation: organisation.clone(), role: role.into() }
}

pub fn signatures(party: &Name, roles: &BTreeSet<Role>) -> impl Iterator<Item = Policy> {
    roles.iter().map(move |role| member(party, *role))
}

/// For each party the `spend` of the books in which it pays, or `submitter` if it only receives.
/// What an authority does to an account makes its owner no party.
pub fn roles(moves: &Moves, registry: &Registry) -> BTreeMap<Name, BTreeSet<Role>> {
    let mut roles: BTreeMap<Name, BTreeSet<Role>> = BTreeMap::new();
    let payer = |it: &Transfer| {
        Some((organisation_of(it.consenting_payer()?)?, registry.books.get(&it.book)?.spend))
    };
    for (payer, role) in moves.transfers.iter().filter_map(payer) {
        roles.entry(payer).or_default().insert(role);
    }
    let payments = moves.transfers.iter().filter(|transfer| transfer.control().is_none());
    for receiver in payments.filter_map(|payment| organisation_of(payment.to.as_deref()?)) {
        roles.entry(receiver).or_insert_with(|| [Role::Submitter].into());
    }
    roles
}
