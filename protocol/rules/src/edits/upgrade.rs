//! From version 6 of the rules on, an upgrade gains nothing that its signers could not get by
//! cancelling the record and beginning again.
//!
//! | an upgrade must | or else its signers could |
//! |---|---|
//! | keep the new version's `fixed` fields | change what a new approval is meant to settle |
//! | meet the policies and checks of one [route](super::route) to its state | skip a new approval |
//! | find an asset whole in the account that it was issued to | rewrite what another has bought |
//!
//! Besides, it is signed as an amendment under both versions, and as a cancellation.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{
    demand::Demand,
    derivation::Derivation,
    route::{Route, due_routes},
};
use crate::{
    books::{BalanceId, Moves},
    keyed::{
        EditRefusal, EditVersions, VersionRefusal, check_newly_fixed, in_place, json, state_of,
    },
    postings::Balance,
    registry::{Phase, Policy, Role, Step},
};
use minidlt_core::{content::Content, decimal::Decimal};

/// The amount of itself that a record has issued to one account.
#[derive(Debug, Clone)]
pub struct IssuedAsset {
    pub balance: BalanceId,
    amount: Decimal,
}

impl IssuedAsset {
    /// Refuses the upgrade unless the account still has all of the amount, unreserved.
    pub fn check(&self, found: Balance) -> Result<(), EditRefusal> {
        if found.available() >= self.amount {
            return Ok(());
        }

        let BalanceId { book, account, .. } = self.balance.clone();
        Err(VersionRefusal::AssetInUse { book, account }.into())
    }
}

/// The contents of an upgrade to which this module applies.
struct Upgrade<'a> {
    before: &'a Content,
    after: &'a Content,
}

impl<'a> Derivation<'a> {
    fn strict_upgrade(&self) -> Option<Upgrade<'a>> {
        if !self.versions.is_upgrade() || !self.registry.rules.has_strict_upgrades() {
            return None;
        }
        Some(Upgrade { before: self.edit.before.as_ref()?, after: self.edit.content.as_ref()? })
    }

    /// Checks the fixed fields of an upgrade. Returns what the new version demands for creating the
    /// record, and for taking it to its state.
    pub(super) fn upgrade_demands(&self) -> Result<Vec<Demand>, EditRefusal> {
        let Some(upgrade) = self.strict_upgrade() else { return Ok(vec![]) };
        let EditVersions { before: old, after: new } = self.versions;
        check_newly_fixed(new.rules, upgrade.before, upgrade.after)?;

        let content = json(upgrade.after);
        let mut demands = Vec::new();
        if let Some(policy) = &new.record_type.policy
            && (old.record_type.policy != new.record_type.policy || self.moves_more(&upgrade)?)
        {
            let policy = policy.with_parties(&content, self.has_moves());
            demands.push(Demand::new(self.edit, "creation under the new version", policy));
        }

        let routes = self.routes(&upgrade)?;
        demands.extend(self.route_demands(&routes, &content)?);
        Ok(demands)
    }

    /// Returns the earlier steps whose checks an upgrade must pass.
    pub(super) fn repeated_steps(&self) -> Vec<&'a Step> {
        let Some(upgrade) = self.strict_upgrade() else { return vec![] };

        // `upgrade_demands` reports a refusal.
        let routes = self.routes(&upgrade).unwrap_or_default();
        routes.into_iter().next().unwrap_or_default()
    }

    /// Returns the balances that must be whole for this edit. Only the upgrade of an asset has any.
    pub fn issued_assets(&self) -> Result<Vec<IssuedAsset>, EditRefusal> {
        if self.strict_upgrade().is_none() {
            return Ok(vec![]);
        }
        let [before, _] = self.moves()?;
        if before.phase != Phase::Posted {
            return Ok(vec![]);
        }

        let mut amounts = BTreeMap::new();
        for issue in before.transfers.iter().filter(|transfer| transfer.is_issue()) {
            let assets = self.registry.books.get(&issue.book).and_then(|book| book.assets.as_ref());
            if assets != Some(&self.id.record_type) {
                continue;
            }
            let Some(account) = issue.to.clone() else { continue };

            let id = BalanceId { book: issue.book.clone(), account, asset: issue.asset.clone() };
            let sum = amounts.entry(id).or_insert(Decimal::ZERO);
            let total = sum.checked_add(issue.amount);
            *sum = total.map_err(|_| EditRefusal::Overflow(issue.book.clone()))?;
        }
        Ok(amounts.into_iter().map(|(balance, amount)| IssuedAsset { balance, amount }).collect())
    }

    fn routes(&self, upgrade: &Upgrade<'_>) -> Result<Vec<Route<'a>>, EditRefusal> {
        let EditVersions { before: old, after: new } = self.versions;
        let Some(states) = &new.rules.states else { return Ok(vec![]) };

        // A step that the upgrade itself takes is judged as always. A record without a state gets
        // a first one.
        let state = state_of(in_place(upgrade.before)?, &states.field);
        if state.is_empty() {
            return Ok(vec![]);
        }

        // What was approved for one amount was not approved for a higher one.
        let passed = if self.moves_more(upgrade)? { None } else { old.rules.states.as_ref() };
        due_routes(states, &state, passed).ok_or(VersionRefusal::NoRoute(state.into()).into())
    }

    /// Returns whether an upgrade raises or redirects a move, or makes the record's state reserve
    /// or post it.
    fn moves_more(&self, upgrade: &Upgrade<'_>) -> Result<bool, EditRefusal> {
        if !self.has_moves() {
            return Ok(false);
        }

        let [before, after] = self.moves()?;
        let binds_more = match Moves::phase_of(self.versions.after.rules, upgrade.before)? {
            Phase::Idle => false,
            Phase::Pending => before.phase == Phase::Idle,
            Phase::Posted => before.phase != Phase::Posted,
        };
        if binds_more || after.exceed(before) {
            return Ok(true);
        }

        // What an incomplete move will pay is not known yet.
        let has_other_moves = self.versions.before.rules.moves != self.versions.after.rules.moves;
        Ok(!after.missing.is_empty() && (has_other_moves || self.changes_move_field()))
    }

    /// Returns the demands that the signers of any one of these routes meet.
    fn route_demands(
        &self,
        routes: &[Route<'_>],
        content: &Value,
    ) -> Result<Vec<Demand>, EditRefusal> {
        let mut choices = Vec::new();
        for route in routes {
            let mut demands = Vec::new();
            for step in route {
                let rule = format!("{} under the new version", step.name());
                for policy in self.step_policies(step, content)? {
                    demands.push(Demand::new(self.edit, &rule, policy));
                }
            }

            if demands.is_empty() || routes.len() == 1 {
                return Ok(demands);
            }
            let all = demands.into_iter().map(|demand| demand.policy).collect();
            choices.push(Policy::All { all });
        }

        if choices.is_empty() {
            return Ok(vec![]);
        }
        let rule = "the steps of one route to its state under the new version";
        Ok(vec![Demand::new(self.edit, rule, Policy::Any { any: choices })])
    }

    /// Returns who signs a step, besides those who sign any amendment.
    fn step_policies(&self, step: &Step, content: &Value) -> Result<Vec<Policy>, EditRefusal> {
        let mut policies = Vec::new();
        if let Some(policy) = &step.policy {
            policies.push(policy.with_parties(content, self.has_moves()));
        }

        if step.is_match() {
            let [_, after] = self.moves()?;
            for organisation in after.parties() {
                policies.push(Policy::Leaf { organisation, role: Role::Submitter.into() });
            }
        }
        Ok(policies)
    }
}
