//! Whether the rules in force allow a transaction, and its author may submit it at a node.

use super::{Effect, Refusal, Transaction};
use crate::{
    governance::{Change, ChangeRefused, JoinRefusal},
    keyed::EditRefused,
    registry::{Registry, User},
};
use minidlt_core::{
    crypto::PublicKey,
    limits::{max_endorsements, max_lifetime_millis},
    types::Identity,
};

impl Transaction {
    /// Checks that the rules in force allow the operation, the author's standing and role, and that
    /// the accused in evidence is a validator. `gateway` is the node that the author submitted the
    /// transaction to; other nodes do not know it.
    pub fn authorise(
        &self,
        registry: &Registry,
        gateway: Option<&Identity>,
    ) -> Result<(), Refusal> {
        self.check_kind_of_key(registry)?;
        if self.expires > self.created.plus_millis(max_lifetime_millis(registry.rules)) {
            let what =
                "it lives longer than 24 hours, which is possible from version 3 of the rules on";
            return Err(Refusal::Malformed(what.into()));
        }
        self.check_roles_are_readable(registry)?;
        let most = max_endorsements(registry.rules);
        if self.endorsements.len() > most {
            return Err(Refusal::Malformed(format!("more than {most} endorsements")));
        }

        if self.has_documents() && !registry.rules.has_documents() {
            return Err(Refusal::DocumentsTooEarly(registry.rules));
        }
        let has_deadline =
            || self.private_records().iter().any(|private| private.deadline.is_some());
        if !registry.rules.has_checks() && (self.sets_checks() || has_deadline()) {
            return Err(EditRefused::Checks(registry.rules).into());
        }
        if let Effect::Change(change) = &self.effect {
            change.check_options_known(registry.rules)?;
        }

        match &self.effect {
            Effect::Evidence(accusation) => drop(accusation.voter_key(registry)?),
            Effect::Revise { .. } => {
                self.permit_private(registry)?;
                self.permit_kept(registry)?;
                self.effect.edits().map_or(Ok(()), |edits| self.permit_edits(edits, registry))?;
            }
            Effect::Change(change)
                if !registry.rules.has_join_requests() && change.needs_fourth_rules() =>
            {
                return Err(ChangeRefused::from(JoinRefusal::Rules(registry.rules)).into());
            }
            Effect::Change(change) if !registry.rules.has_books() && change.uses_books() => {
                return Err(EditRefused::Books(registry.rules).into());
            }
            Effect::Change(change)
                if !registry.rules.has_private_types() && change.is_of_private_type() =>
            {
                return Err(EditRefused::PrivateTypes(registry.rules).into());
            }
            Effect::Change(change) if !registry.rules.has_keyed_records() => {
                if matches!(
                    &**change,
                    Change::SetRecordType(set)
                        if set.keyed.is_some() || !set.indexes.is_empty() || set.tally
                ) {
                    return Err(EditRefused::Rules(registry.rules).into());
                }
            }
            Effect::Change(change) => {
                if matches!(
                    &**change,
                    Change::SetRecordType(set)
                        if set.keyed.iter().any(|it| !it.is_allowed_by(registry.rules))
                ) {
                    return Err(EditRefused::StepDocuments(registry.rules).into());
                }
            }
            Effect::Custody(change) => change.permit(registry)?,
            Effect::Decide(_) => self.permit_decision(registry)?,
            Effect::Withdraw(withdrawal) => withdrawal.permit(&self.author, registry)?,
            Effect::Records { .. } | Effect::Contract(_) | Effect::Invoke(_) => {}
        }

        let Some(user) = registry.active_user(&self.author) else {
            // A node needs no gateway.
            return self.author_key(registry).map(|_| ());
        };

        let roles = self.effect.roles(&self.author, registry);
        if let Some(role) =
            roles.first().filter(|_| !roles.iter().any(|role| user.roles.contains(role)))
        {
            return Err(Refusal::NotPermitted { author: self.author.clone(), role: *role });
        }
        gateway.map_or(Ok(()), |gateway| self.check_gateway(user, gateway, registry))
    }

    /// Checks that the rules allow the kind of the key that a member gets. Programs that know only
    /// the first version of the rules cannot read the later kinds.
    fn check_kind_of_key(&self, registry: &Registry) -> Result<(), Refusal> {
        let key = if let Effect::Change(change) = &self.effect { change.new_key() } else { None };
        match key.map(PublicKey::kind).filter(|kind| !kind.is_allowed_by(registry.rules)) {
            Some(kind) => Err(ChangeRefused::KeyKind { kind, in_force: registry.rules }.into()),
            None => Ok(()),
        }
    }

    /// Checks that there is a node through which its author may submit it.
    pub fn check_has_gateway(&self, registry: &Registry) -> Result<(), Refusal> {
        let Some(user) = registry.active_user(&self.author) else { return Ok(()) };
        let mut nodes = user.gateways.iter().chain(registry.nodes.keys());
        let usable = nodes.find(|node| registry.active_node(node).is_some());
        usable.map_or(Ok(()), |node| self.check_gateway(user, node, registry))
    }

    /// Checks that the user may submit through this node.
    ///
    /// A user submits through its gateways. If none of them is active, any active node will do.
    /// Otherwise, its organisation could not enrol another node, or resume the one that it
    /// suspended. The same holds for a user without gateways as long as its organisation has never
    /// had a node, for changes that may repair a gateway, and for withdrawals, which cannot wait
    /// for one.
    ///
    /// From version 4 of the rules on, a gateway of the user's own organisation stands for all its
    /// nodes, and a hosted member may use all nodes of its host.
    fn check_gateway(
        &self,
        user: &User,
        gateway: &Identity,
        registry: &Registry,
    ) -> Result<(), Refusal> {
        let usable: Vec<_> =
            user.gateways.iter().filter(|one| registry.active_node(one).is_some()).collect();
        let is_first = || !registry.nodes.keys().any(|node| node.organisation == user.organisation);
        let has_none_left = usable.is_empty() && (!user.gateways.is_empty() || is_first());
        let any_will_do = has_none_left
            || self.effect.may_mend_a_gateway()
            || matches!(self.effect, Effect::Withdraw(_));

        let host = registry.host_of(&user.organisation);
        let is_at_home = registry.rules.opens_own_nodes_to_users()
            && gateway.organisation == *host
            && (*host != user.organisation
                || user.gateways.iter().any(|named| named.organisation == *host));

        if registry.active_node(gateway).is_some()
            && (any_will_do || is_at_home || usable.contains(&gateway))
        {
            return Ok(());
        }

        let allowed = usable.into_iter().map(Identity::to_string).collect::<Vec<_>>().join(", ");
        let allowed = match (any_will_do, allowed.is_empty()) {
            (true, _) => "any node in good standing".to_owned(),
            (false, true) => "none is named; have it given one".to_owned(),
            (false, false) => allowed,
        };
        Err(Refusal::GatewayNotPermitted {
            author: self.author.clone(),
            gateway: gateway.clone(),
            allowed,
        })
    }

    /// The key of the author: a user or, if nodes may author this operation, a node.
    pub(super) fn author_key(&self, registry: &Registry) -> Result<PublicKey, Refusal> {
        if let Some(user) = registry.active_user(&self.author) {
            return Ok(user.public_key);
        }
        match registry.active_node(&self.author) {
            None => Err(Refusal::UnknownAuthor(self.author.clone())),
            Some(node)
                if matches!(
                    &self.effect,
                    Effect::Change(change) if change.promotes(node)
                ) =>
            {
                Ok(node.public_key)
            }
            Some(_) if !self.effect.is_for_nodes() => Err(Refusal::NodeAuthor(self.author.clone())),
            Some(node) => Ok(node.public_key),
        }
    }
}
