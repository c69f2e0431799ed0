//! Which endorsements a transaction needs, and which it has.
//!
//! A *peer* is a node that endorses for its organisation. A *share* gives a private record to a
//! further organisation. A *rule of blocks* is a check that a block must pass to be valid.

use std::collections::BTreeSet;

use super::{Content, Effect, Refusal, Transaction};
use crate::{
    contract, governance,
    private::PrivateRefused,
    record_type::{self, TypeRefused},
    registry::{Explanation, NodeRole, Policy, PolicyContext, Registry, SignerRole, wording},
};
use minidlt_core::types::{Identity, Name};

impl Transaction {
    /// Checks that it has all endorsements that it needs. This is a rule of blocks: otherwise,
    /// anybody could remove the endorsements of a transaction and have it committed as failed. Its
    /// author could not submit it again, because each id is committed only once.
    pub fn check_endorsements(&self, registry: &Registry) -> Result<(), Refusal> {
        self.check_collected(registry)?;
        self.check_countersigned(registry)
    }

    /// Checks that a share is signed by a node of the author's organisation, or of its host.
    /// Holders honour a share only if its gateway has signed it. This is not a policy, so no other
    /// node can ask for the signature.
    fn check_countersigned(&self, registry: &Registry) -> Result<(), Refusal> {
        if !self.is_share() || !registry.rules.has_countersigned_shares() {
            return Ok(());
        }

        let host = registry.host_of(&self.author.organisation);
        if self
            .signed_by()
            .any(|signer| signer.organisation == *host && registry.active_node(signer).is_some())
        {
            return Ok(());
        }
        Err(PrivateRefused::NotHeld { missing: format!("a node of {host}") }.into())
    }

    /// Checks the endorsements that a gateway collects: all except the gateway's own signature on a
    /// share.
    pub fn check_collected(&self, registry: &Registry) -> Result<(), Refusal> {
        self.check_policies(registry)?;
        let lacking = self.explain_documents(registry).filter(|explained| !explained.met);
        lacking.map_or(Ok(()), |lacking| Err(Refusal::DocumentsNotHeld(lacking.missing())))
    }

    /// Checks that the signers meet the policies of the operation.
    fn check_policies(&self, registry: &Registry) -> Result<(), Refusal> {
        match &self.effect {
            Effect::Records { record_type: Some(name), .. } => {
                let Some(policy) = &record_type::active(name, registry)?.policy else {
                    return Ok(());
                };

                let explanation = self.explain_records(policy, registry)?;
                if explanation.met {
                    return Ok(());
                }
                Err(TypeRefused::Policy { name: name.clone(), missing: explanation.missing() }
                    .into())
            }
            Effect::Revise { .. } | Effect::Custody(_) | Effect::Decide(_) => {
                self.check_consent(registry)?;

                let mut missing = Vec::new();
                for (_, explanation) in self.explain_private(registry) {
                    if !explanation.met {
                        missing.push(explanation.missing());
                    }
                }
                if missing.is_empty() {
                    return Ok(());
                }
                Err(PrivateRefused::NotHeld { missing: missing.join(", ") }.into())
            }
            Effect::Records { record_type: None, .. }
            | Effect::Evidence(_)
            | Effect::Withdraw(_) => Ok(()),
            Effect::Change(change) => {
                Ok(governance::permit(change, &self.signers(registry), registry)?)
            }
            Effect::Contract(change) => {
                Ok(contract::permit(change, &self.signers(registry), registry)?)
            }
            Effect::Invoke(invoke) => {
                Ok(contract::permit_call(invoke, &self.signers(registry), registry).map(drop)?)
            }
        }
    }

    /// Checks the signatures that its public edits need.
    fn check_consent(&self, registry: &Registry) -> Result<(), Refusal> {
        let Some(consent) = self.consent(registry)?.filter(|consent| !consent.demands.is_empty())
        else {
            return Ok(());
        };

        let signers = self.signers(registry);
        let Some(unmet) = consent.demands.iter().find(|demand| !demand.is_met(&signers, registry))
        else {
            return Ok(());
        };

        // A demand that can never be met is reported first, so that nobody is asked to sign in
        // vain.
        consent.demands.iter().try_for_each(|demand| demand.check_meetable(registry))?;
        let missing = unmet.explain(&signers, registry).missing();
        Err(TypeRefused::Policy { name: unmet.record_type.clone(), missing }.into())
    }

    /// Explains, for each policy that applies, which parts its signers meet.
    pub fn explain(&self, registry: &Registry) -> Vec<(String, Explanation)> {
        let documents =
            self.explain_documents(registry).map(|explained| ("documents".to_owned(), explained));
        self.explain_policies(registry).into_iter().chain(documents).collect()
    }

    fn explain_policies(&self, registry: &Registry) -> Vec<(String, Explanation)> {
        match &self.effect {
            Effect::Records { record_type, .. } => {
                let name = record_type.as_ref();
                let policy = name.and_then(|name| registry.record_types.get(name)?.policy.as_ref());
                let explained =
                    policy.and_then(|policy| self.explain_records(policy, registry).ok());
                let of_type = name.map(|name| format!("record type '{name}'"));
                of_type.zip(explained).into_iter().collect()
            }
            Effect::Revise { .. } | Effect::Custody(_) | Effect::Decide(_) => {
                let consent = self.consent(registry).ok().flatten();
                let signers = self.signers(registry);
                let demands = consent.iter().flat_map(|consent| &consent.demands);
                let public =
                    demands.map(|demand| (demand.name(), demand.explain(&signers, registry)));
                public.chain(self.explain_private(registry)).collect()
            }
            Effect::Evidence(_) | Effect::Withdraw(_) => vec![],
            Effect::Change(change) => {
                let explained = governance::explain(change, &self.signers(registry), registry);
                explained
                    .into_iter()
                    .map(|(name, explanation)| (name.to_owned(), explanation))
                    .collect()
            }
            Effect::Contract(change) => {
                contract::explain(change, &self.signers(registry), registry).into_iter().collect()
            }
            Effect::Invoke(invoke) => {
                contract::explain_call(invoke, &self.signers(registry), registry)
            }
        }
    }

    /// Whether a policy still needs the endorsement of a peer of this organisation.
    pub fn lacks_a_peer_of(&self, organisation: &Name, registry: &Registry) -> bool {
        self.missing_signers(registry).contains(&(organisation.clone(), NodeRole::Peer.into()))
    }

    /// Whether only the call itself asks for a peer of this organisation, and not the contract's
    /// policy. The author of the call decides what the call asks for.
    pub fn alone_asks_for_a_peer_of(&self, organisation: &Name, registry: &Registry) -> bool {
        match &self.effect {
            Effect::Invoke(invoke) if invoke.needs.is_some() => {
                let explained = contract::explain_call(invoke, &self.signers(registry), registry);
                let of_contract = explained
                    .first()
                    .map(|(_, policy)| policy.missing_signers())
                    .unwrap_or_default();
                !of_contract.contains(&(organisation.clone(), NodeRole::Peer.into()))
            }
            _ => false,
        }
    }

    /// The signatures that the policies still need: of which organisation, and in which role.
    pub fn missing_signers(&self, registry: &Registry) -> BTreeSet<(Name, SignerRole)> {
        self.explain(registry)
            .iter()
            .flat_map(|(_, explanation)| explanation.missing_signers())
            .collect()
    }

    /// Says in [plain words](wording::waits_for) who must still sign, given the result of
    /// [`Self::explain`]. No peer signs the change of a contract.
    pub fn waits_for(&self, explained: &[(String, Explanation)]) -> String {
        let peers_sign = !matches!(self.effect, Effect::Contract(_));
        wording::words(explained.iter().map(|(_, policy)| policy), peers_sign)
    }

    /// Whether the rules of blocks may judge this transaction differently after the registry
    /// changed from `before` to `now`.
    ///
    /// For records and calls, this depends on their signers, their type or contract and, through
    /// the policy, on the set of organisations, which the caller compares. So most waiting
    /// transactions need not be decoded again when a member changes.
    pub fn is_affected(&self, before: &Registry, now: &Registry) -> bool {
        let signer = |who| {
            before.users.get(who) != now.users.get(who)
                || before.nodes.get(who) != now.nodes.get(who)
        };
        let of_type = |name| before.record_types.get(name) != now.record_types.get(name);
        // A mere proposal of an update changes neither revision nor standing.
        let in_force =
            |at: &Registry, name| at.contracts.get(name).map(|one| (one.revision, one.standing));
        let of_contract = |name| in_force(before, name) != in_force(now, name);

        let other = match &self.effect {
            Effect::Records { record_type, .. } => record_type.as_ref().is_some_and(of_type),
            Effect::Revise { edits, private } if private.is_empty() => {
                edits.types().any(of_type) || before.books != now.books
            }
            Effect::Invoke(invoke) => of_contract(&invoke.contract),
            Effect::Withdraw(_) => false,
            Effect::Decide(decision) => decision.restatement().is_some(),
            // The holders are organisations, whose standing and nodes count.
            Effect::Revise { .. }
            | Effect::Custody(_)
            | Effect::Evidence(_)
            | Effect::Change(_)
            | Effect::Contract(_) => true,
        };

        // Who must hold documents depends on which organisations have a peer.
        other || self.has_documents() || self.signed_by().any(signer)
    }

    /// Explains the policies of a change of custody, of a restatement, or of the transaction's
    /// private records, each once. For private records, only signatures of holders and of their
    /// hosts' nodes count: others cannot see the content.
    fn explain_private(&self, registry: &Registry) -> Vec<(String, Explanation)> {
        if let Effect::Custody(change) = &self.effect {
            return explain_each(change.policies(registry), &self.signers(registry), registry);
        }
        if let Some(restatement) = self.restatement() {
            let policies = restatement.policies(&self.author.organisation, registry);
            return explain_each(policies, &self.signers(registry), registry);
        }

        let Some(holders) = self.holders() else { return vec![] };
        let mut signers = self.signers(registry);
        let mut seen = BTreeSet::new();
        let is_host = |signer: &Identity| {
            registry.nodes.contains_key(signer)
                && registry.tenants(&signer.organisation).contains_any(holders)
        };
        signers.retain(|signer| holders.contains(&signer.organisation) || is_host(signer));

        let policies = self.distinct_private().flat_map(|(_, private)| private.policies(registry));
        explain_each(
            policies.filter(|policy| !self.is_batch() || seen.insert(policy.clone())),
            &signers,
            registry,
        )
    }

    /// Explains which parts of the record type's policy its signers meet.
    fn explain_records(
        &self,
        policy: &Policy,
        registry: &Registry,
    ) -> Result<Explanation, Refusal> {
        let contents = if policy.looks_into_records() { self.contents()? } else { vec![] };
        let excerpt = |content: &Content| content.to_json().map(|whole| policy.excerpt(&whole));
        let contents = contents.iter().map(excerpt).collect::<Result<Vec<_>, _>>();
        let contents = contents.map_err(|error| Refusal::Malformed(error.to_string()))?;
        Ok(policy.explain(&PolicyContext {
            registry,
            signers: &self.signers(registry),
            contents: &contents,
        }))
    }

    /// The author and the endorsers, without those that are not active.
    pub fn signers(&self, registry: &Registry) -> Vec<Identity> {
        self.signed_by().filter(|signer| registry.key_of(signer).is_some()).cloned().collect()
    }
}

fn explain_each(
    policies: impl IntoIterator<Item = (String, Policy)>,
    signers: &[Identity],
    registry: &Registry,
) -> Vec<(String, Explanation)> {
    let case = PolicyContext { registry, signers, contents: &[] };
    policies.into_iter().map(|(name, policy)| (name, policy.explain(&case))).collect()
}
