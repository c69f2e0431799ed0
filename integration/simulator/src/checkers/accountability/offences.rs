//! The violations in a private book, and which of them an auditor must find.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
};

use minidlt_protocol::bookkeeping::SkippedRoots;

use super::auditor::Auditor;
use crate::model::{Amount, Balance, Balances, Effect, Extract, Model, Movement, Org, Root, Slot};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Offence {
    InvalidMove,
    FalseMovements,
    FalseMark,
    FalseRoot,
    Overdraft,
    FrozenPayer,
    RepeatedAsset,
    FalseReplacement,
    FalseRelease,
    HiddenRelease,
    Imbalance,
}

impl Offence {
    pub fn summary(self) -> &'static str {
        match self {
            Self::InvalidMove => "an audit misses an invalid move",
            Self::FalseMovements => "an audit misses false movements",
            Self::FalseMark => "an audit misses a false mark",
            Self::FalseRoot => "an audit misses a false root",
            Self::Overdraft => "an audit misses an overdraft",
            Self::FrozenPayer => "an audit misses a payment from a frozen account",
            Self::RepeatedAsset => "an audit misses a repeated asset",
            Self::FalseReplacement => "an audit misses a false replacement",
            Self::FalseRelease => "an audit misses a false release",
            Self::HiddenRelease => "an audit misses a release that is hidden from it",
            Self::Imbalance => "an audit misses extracts that do not add up",
        }
    }

    /// Whether no restatement can be at fault, or correct it.
    pub fn is_final(self) -> bool {
        matches!(self, Self::InvalidMove | Self::FalseMovements | Self::FalseMark | Self::FalseRoot)
    }
}

/// What happens if a book's extracts are posted in turn, each as it was restated last.
#[derive(Default)]
pub(super) struct Replay {
    /// By the number of the decision, and the owner of the accounts.
    breaches: BTreeMap<(u64, Org), Offence>,
    /// Whether an account ever pays what it must not, or is left beyond its limit.
    pub has_deficit: bool,
    balances: Balances,
}

impl Replay {
    pub fn of(book: &str, model: &Model) -> Self {
        let mut replay = Self::default();

        let mut assets = BTreeSet::new();
        for extract in model.decisions.of(book) {
            let place = (extract.number, extract.organisation);
            replay.has_deficit |= replay.has_uncovered_self_payment(extract);
            for group in netting_groups(extract) {
                if let Some(offence) = replay.post(&group, model) {
                    replay.breaches.insert(place, offence);
                }
            }
            let mut changes = extract.posted().all();
            if changes.any(|(account, change)| {
                change.reserved < 0 && replay.balances.of(account).reserved < 0
            }) {
                replay.breaches.insert(place, Offence::Overdraft);
            }
            if !extract.posted().assets.iter().all(|asset| assets.insert(asset)) {
                replay.breaches.insert(place, Offence::RepeatedAsset);
            }
        }
        replay
    }

    /// It changes no balance, so only the entries show it. The extract must not be posted yet.
    fn has_uncovered_self_payment(&self, extract: &Extract) -> bool {
        extract.entries.iter().enumerate().any(|(position, entry)| {
            let movements = Movement::all([&entry.flows]);
            let mut own = movements
                .iter()
                .filter(|movement| movement.is_to_itself && extract.has(&movement.account));
            own.any(|Movement { account, change, .. }| {
                let earlier = extract.entries[..position]
                    .iter()
                    .flat_map(|earlier| extract.posted().of(earlier));
                let mut balance = self.balances.of(account);
                earlier
                    .filter(|(slot, _)| slot.account == *account)
                    .for_each(|(_, change)| balance.add(*change));
                change.available() < 0
                    && balance.available() + change.available() < -self.balances.limit(account)
            })
        })
    }

    fn post(&mut self, group: &[Movement], model: &Model) -> Option<Offence> {
        let balances = &mut self.balances;
        for edit in group.chunk_by(|movement, next| movement.edit == next.edit) {
            for Movement { account, change, .. } in edit {
                balances.0.entry(account.clone()).or_default().add(*change);
            }
            for Movement { account, .. } in
                edit.iter().filter(|movement| !movement.account.name.is_empty())
            {
                let after = balances.of(account);
                self.has_deficit |=
                    after.reserved < 0 || after.available() < -balances.limit(account);
            }
        }
        let overdraft = balances.overdraft(group, &model.definitions).map(|_| Offence::Overdraft);
        let offence = overdraft.or(balances.frozen_payer(group).map(|_| Offence::FrozenPayer));
        self.has_deficit |= offence.is_some();
        offence
    }
}

/// The movements of an extract, divided where its keeper cannot have netted them.
fn netting_groups(extract: &Extract) -> Vec<Vec<Movement>> {
    let mut movements = Vec::new();
    for (edit, entry) in extract.entries.iter().enumerate() {
        let mut sums = BTreeMap::<_, Balance>::new();
        for (slot, change) in extract.posted().of(entry) {
            sums.entry((&slot.account, slot.is_forced)).or_default().add(*change);
        }
        for ((account, is_forced), change) in sums {
            movements.push(Movement {
                account: account.clone(),
                change,
                edit,
                is_forced,
                is_to_itself: false,
            });
        }
    }
    let transaction_of = |movement: &Movement| &extract.entries[movement.edit].transaction;
    let mut groups = Vec::new();
    let mut netted = Vec::new();
    for transaction in
        movements.chunk_by(|movement, next| transaction_of(movement) == transaction_of(next))
    {
        if transaction.iter().any(Movement::prevents_netting) {
            groups.extend([mem::take(&mut netted), transaction.to_vec()]);
        } else {
            netted.extend_from_slice(transaction);
        }
    }
    groups.push(netted);
    groups
}

impl<'a> Auditor<'a> {
    /// The offences that its contents show. `skipped` are the roots that it lists as not checkable.
    pub fn evidence(
        &self,
        replay: &Replay,
        skipped: &[SkippedRoots],
    ) -> Vec<(Offence, &'a Extract)> {
        let mut evidence = Vec::new();
        // Those whose true balances it cannot know any more.
        let mut obscured = BTreeSet::new();
        let mut last_replacement = BTreeMap::new();
        for extract in self.extracts() {
            let owner = extract.organisation;
            let is_undefined = extract.entries.iter().any(|entry| entry.is_undefined);
            if is_undefined || extract.is_false() || self.sees(extract).is_none() {
                obscured.insert(owner);
            }
            let restated_by = last_replacement.entry(owner).or_insert(0);
            *restated_by = extract
                .replacement
                .as_ref()
                .map_or(0, |replacement| replacement.number)
                .max(*restated_by);
            let is_skipped = *restated_by > extract.number
                && skipped.iter().any(|roots| roots.organisation == owner.name());
            let mut found: Vec<_> =
                self.offence_in_contents(extract).filter(|_| !is_undefined).into_iter().collect();
            if !obscured.contains(&owner) {
                found.extend(replay.breaches.get(&(extract.number, owner)));
                found.extend(
                    extract
                        .misstatement()
                        .filter(|_| extract.is_release)
                        .map(|_| Offence::FalseRelease),
                );
            }
            if extract.root == Root::Invented
                && !is_skipped
                && !is_undefined
                && self.can_post_up_to(extract)
            {
                found.push(Offence::FalseRoot);
            }
            evidence.extend(found.into_iter().map(|offence| (offence, extract)));
        }
        evidence.extend(self.imbalance().map(|extract| (Offence::Imbalance, extract)));
        evidence
    }

    fn offence_in_contents(&self, extract: &Extract) -> Option<Offence> {
        let original = &extract.original;
        let is_refuted =
            || self.holds(&original.content) && self.refutes(extract, &original.effect);
        if extract.is_release {
            None
        } else if extract.entries.iter().any(|entry| entry.is_invalid && self.knows(entry)) {
            Some(Offence::InvalidMove)
        } else if original.effect != extract.truth && (self.can_recompute(extract) || is_refuted())
        {
            Some(Offence::FalseMovements)
        } else if extract.root == Root::Mark
            && self.sees(extract).is_some_and(|seen| *seen != Effect::default())
        {
            Some(Offence::FalseMark)
        } else {
            self.refutes_replacement(extract).then_some(Offence::FalseReplacement)
        }
    }

    pub fn can_post_up_to(&self, last: &Extract) -> bool {
        let mut earlier = self.extracts().filter(|extract| {
            extract.organisation == last.organisation && extract.number <= last.number
        });
        earlier.all(|extract| self.sees(extract).is_some())
    }

    /// An extract of the first decision whose accounts gain more or less than it issues.
    fn imbalance(&self) -> Option<&'a Extract> {
        let extracts: Vec<_> = self.extracts().filter(|_| self.is_whole).collect();
        let mut decisions = extracts.chunk_by(|extract, next| extract.number == next.number);
        decisions.find(|sides| self.is_unbalanced(sides)).map(|sides| sides[0])
    }

    pub fn is_unbalanced(&self, sides: &[&Extract]) -> bool {
        let is_undefined =
            sides.iter().flat_map(|side| &side.entries).any(|entry| entry.is_undefined);
        if is_undefined
            || !sides.iter().any(|side| side.is_false() || side.misstatement().is_some())
        {
            return false;
        }
        let Some(effects) = sides.iter().map(|side| self.sees(side)).collect::<Option<Vec<_>>>()
        else {
            return false;
        };
        let mut sums = BTreeMap::<_, Amount>::new();
        let changes = effects.into_iter().flat_map(|effect| effect.changes.values().flatten());
        // A control that a release lifts has no other side.
        let is_lifted = |slot: &Slot| sides[0].is_release && slot.account.is_control();
        for (Slot { account, date, is_forced }, change) in
            changes.filter(|(slot, _)| !is_lifted(slot))
        {
            *sums.entry((&account.asset, date, is_forced)).or_default() +=
                if account.name.is_empty() { -change.posted } else { change.posted };
        }
        sums.values().any(|sum| *sum != 0)
    }
}
