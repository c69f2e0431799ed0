//! Which steps of a type are for a user, and how their records are found.

use std::collections::BTreeSet;

use minidlt_protocol::{
    books::{Moves, Transfer, organisation_of},
    governance::TypeAcceptance,
    keyed::{RecordId, terms_of},
    registry::{KeyRules, Policy, RecordType, Registry, Role, SignerRole, Step},
    types::{Identity, Name},
};
use minidlt_wire::Record;
use serde_json::{Value, json};

use super::step_checks::StepChecks;

pub struct Duties<'a> {
    pub user: &'a Identity,
    pub registry: &'a Registry,
}

/// It finds all records that wait for some step, and perhaps others.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct Query {
    pub record_type: Name,
    /// Each is `FIELD:OP:VALUE`.
    pub conditions: Vec<String>,
    pub owner: Option<Name>,
}

/// The records for which a step asks the user.
enum Scope<'a> {
    All,
    Owned,
    /// Those that name the user's organisation at this JSON pointer.
    Naming(&'a str),
    /// Those whose moves the organisation has still to agree to.
    Unmatched,
}

impl<'a> Duties<'a> {
    /// Returns what an admin has still to accept, in the types that its organisation may hold.
    pub fn acceptances(&self) -> Vec<TypeAcceptance> {
        let user = self.registry.active_user(self.user);
        if !user.is_some_and(|user| user.roles.contains(&Role::Admin)) {
            return Vec::new();
        }

        let own = &self.user.organisation;
        let mut acceptances = Vec::new();
        for (name, record_type) in &self.registry.record_types {
            let Some(privacy) = record_type.privacy() else { continue };
            let may_hold = privacy.pointers().next().is_some()
                || privacy.holders.iter().any(|holder| holder == own.as_str());
            if may_hold && record_type.standing.is_active() {
                acceptances.extend(TypeAcceptance::pending(name, own, privacy));
            }
        }
        acceptances
    }

    pub fn queries(&self) -> BTreeSet<Query> {
        let mut queries = BTreeSet::new();
        // Others cannot begin a step. They are asked by a proposal.
        if !self.registry.has_role(self.user, SignerRole::User(Role::Submitter)) {
            return queries;
        }
        for (name, current) in &self.registry.record_types {
            if !current.standing.is_active() && !self.registry.is_versioned(name) {
                continue;
            }
            let versions = self
                .registry
                .type_versions(name)
                .filter_map(|number| self.registry.type_version(name, number));
            for version in versions.chain([current]) {
                self.add_queries(name, version, &mut queries);
            }
        }
        queries
    }

    fn add_queries(&self, name: &Name, version: &'a RecordType, queries: &mut BTreeSet<Query>) {
        let Some(rules @ KeyRules { states: Some(states), .. }) = &version.keyed else { return };
        let own = &self.user.organisation;
        for step in &states.steps {
            for scope in self.scopes(version, rules, step) {
                let mut conditions = vec![format!("{}:eq:{}", states.field, json!(step.from))];
                if let Scope::Naming(pointer) = scope
                    && let Some(field) =
                        pointer.strip_prefix('/').filter(|field| !field.contains(['/', '~', ':']))
                {
                    // This range includes sub-accounts: `0` follows `/`.
                    conditions.extend([
                        format!("{field}:ge:\"{own}\""),
                        format!("{field}:lt:\"{own}0\""),
                    ]);
                }
                let owner = matches!(scope, Scope::Owned).then(|| own.clone());
                queries.insert(Query { record_type: name.clone(), conditions, owner });
            }
        }
    }

    /// The states to which the user can now take a record, by the version of its type under which
    /// it lives.
    pub fn next_states(&self, record: &Record, checks: &StepChecks<'_>) -> Vec<String> {
        let own = &self.user.organisation;
        // Readers and former holders take no steps.
        let is_held = record.superseded_by.is_none()
            && (record.holders.is_empty() || record.holders.contains(own));
        let version =
            self.registry.type_version(&record.record_type, terms_of(record.consent.as_deref()));
        let version =
            version.or(self.registry.record_types.get(&record.record_type)).filter(|_| is_held);
        let Some(
            version @ RecordType {
                keyed: Some(rules @ KeyRules { states: Some(states), .. }), ..
            },
        ) = version
        else {
            return Vec::new();
        };
        let content = record.content.to_json().unwrap_or_default();
        let includes_record = |scope: &Scope<'_>| match scope {
            Scope::All => true,
            Scope::Owned => record.owner == *own,
            Scope::Naming(pointer) => content
                .pointer(pointer)
                .and_then(Value::as_str)
                .is_some_and(|named| self.owns(named)),
            Scope::Unmatched => self.is_unmatched(rules, record),
        };
        let steps = states.steps.iter().filter(|step| content[&states.field] == step.from);
        steps
            .filter(|step| self.scopes(version, rules, step).iter().any(includes_record))
            .filter(|step| !checks.forbid(record, version, step))
            .map(|step| step.to.clone())
            .collect()
    }

    fn scopes(
        &self,
        version: &'a RecordType,
        rules: &'a KeyRules,
        step: &'a Step,
    ) -> Vec<Scope<'a>> {
        // Such a step would wait for ever.
        if step.from == step.to {
            return Vec::new();
        }
        if step.is_match() {
            return vec![Scope::Unmatched];
        }
        match step.policy.as_ref().or(rules.amend.as_ref()) {
            Some(policy) => self.scopes_of(policy),
            None => version
                .policy
                .iter()
                .flat_map(|policy| self.scopes_of(policy))
                .chain([Scope::Owned])
                .collect(),
        }
    }

    fn scopes_of(&self, policy: &'a Policy) -> Vec<Scope<'a>> {
        let own = &self.user.organisation;
        let (role, scope) = match policy {
            Policy::Majority { majority } if self.registry.voters().any(|voter| voter == own) => {
                (majority, Scope::All)
            }
            Policy::Leaf { organisation, role } | Policy::Several { organisation, role, .. }
                if organisation == own =>
            {
                (role, Scope::All)
            }
            Policy::Named { organisation_in, role }
            | Policy::SeveralNamed { organisation_in, role, .. } => {
                (role, Scope::Naming(organisation_in))
            }
            _ => return policy.parts().iter().flat_map(|part| self.scopes_of(part)).collect(),
        };
        self.registry.has_role(self.user, *role).then_some(scope).into_iter().collect()
    }

    fn is_unmatched(&self, rules: &KeyRules, record: &Record) -> bool {
        if record
            .consent
            .as_ref()
            .is_some_and(|consent| consent.parties.contains(&self.user.organisation))
        {
            return false;
        }
        let id = RecordId::new(&record.record_type, rules, record.key.clone(), &record.owner);
        // Nobody is asked to agree to their own limit, freeze or forced payment.
        let takes_part = |transfer: &Transfer| {
            let mut accounts =
                transfer.consenting_payer().into_iter().chain(transfer.to.as_deref());
            transfer.control().is_none() && accounts.any(|account| self.owns(account))
        };
        Moves::of(rules, &id, &record.content)
            .is_ok_and(|moves| moves.transfers.iter().any(takes_part))
    }

    fn owns(&self, account: &str) -> bool {
        organisation_of(account).as_ref() == Some(&self.user.organisation)
    }
}
