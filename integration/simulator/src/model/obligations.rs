//! What a party agrees to with its consent: the states that can follow, and the fields that decide
//! about them.

use std::collections::BTreeSet;

use super::{
    definitions::{Move, RecordType, States, Step},
    policy::Policy,
};

impl States {
    /// Whether `start` reserves or posts, or steps lead from it to such a state without entering
    /// `avoided`.
    fn leads_to_payment(&self, start: &str, avoided: Option<&str>) -> bool {
        let mut reached = BTreeSet::from([start]);
        while let Some(step) = self.steps.iter().find(|step| {
            reached.contains(&*step.from)
                && !reached.contains(&*step.to)
                && avoided != Some(&*step.to)
        }) {
            reached.insert(&step.to);
        }

        self.posted.iter().chain(&self.pending).any(|state| reached.contains(state.as_str()))
    }
}

impl RecordType {
    /// Whether a record in this state reserves or posts, or can come to do so.
    pub fn can_move(&self, state: &str) -> bool {
        self.keyed.states.as_ref().is_none_or(|states| states.leads_to_payment(state, None))
    }

    /// Whether every way to a payment after this step leads back through the state that it left.
    pub fn is_dispute(&self, step: &Step) -> bool {
        let Some(states) = &self.keyed.states else { return false };
        !step.is_match && !states.leads_to_payment(&step.to, Some(&step.from))
    }

    /// The fields that name a holder or a signer.
    pub fn party_fields(&self) -> BTreeSet<&str> {
        let of_type = [&self.policy, &self.keyed.amend, &self.keyed.cancel];
        let of_steps = self.steps().iter().map(|step| &step.policy);
        let signers = of_type.into_iter().chain(of_steps).flatten().flat_map(pointers);
        let holders = self.keyed.private.iter().flat_map(|privacy| &privacy.holders);

        signers.chain(holders).filter_map(|source| source.strip_prefix('/')).collect()
    }

    /// The fields that a move, a policy, a check or the list of holders reads.
    pub fn term_fields(&self) -> BTreeSet<&str> {
        let mut fields = self.party_fields();
        fields.extend(self.keyed.moves.iter().flat_map(Move::fields));
        for check in self.all_checks() {
            fields.insert(check.field());
        }
        fields
    }
}

fn pointers(policy: &Policy) -> Vec<&String> {
    match policy {
        Policy::Any { any: parts }
        | Policy::All { all: parts }
        | Policy::AtLeast { of: parts, .. } => parts.iter().flat_map(pointers).collect(),
        Policy::Party { organisation_in, .. } => vec![organisation_in],
        Policy::Several { .. } | Policy::Member(_) => vec![],
    }
}
