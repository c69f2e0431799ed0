//! The violations in a private book, and which of them an auditor must find.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::bookkeeping::SkippedRoots;

use super::auditor::Auditor;
use crate::model::{Account, Amount, Balance, Effect, Extract, Model, Org, Root};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Offence {
    InvalidMove,
    FalseMovements,
    FalseMark,
    FalseRoot,
    Overdraft,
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
    /// Whether an available or a reserved amount is ever negative.
    pub has_deficit: bool,
}

impl Replay {
    pub fn of(book: &str, model: &Model) -> Self {
        let mut replay = Self::default();
        let mut balances = BTreeMap::<&Account, Balance>::new();
        let mut assets = BTreeSet::new();
        for extract in model.decisions.of(book) {
            let place = (extract.number, extract.organisation);
            for entries in extract.entries.chunk_by(|entry, next| entry.transaction == next.transaction) {
                let changes = || entries.iter().flat_map(|entry| extract.posted().of(entry));
                changes().for_each(|(account, change)| balances.entry(account).or_default().add(*change));
                for (account, change) in changes().filter(|(account, _)| !account.name.is_empty()) {
                    let after = balances[account];
                    replay.has_deficit |= after.available() < 0 || after.reserved < 0;
                    if after.available() < 0 && change.available() < 0 {
                        replay.breaches.insert(place, Offence::Overdraft);
                    }
                }
            }
            let mut changes = extract.posted().all();
            if changes.any(|(account, change)| {
                change.reserved < 0 && balances.get(account).is_some_and(|after| after.reserved < 0)
            }) {
                replay.breaches.insert(place, Offence::Overdraft);
            }
            if !extract.posted().assets.iter().all(|asset| assets.insert(asset)) {
                replay.breaches.insert(place, Offence::RepeatedAsset);
            }
        }
        replay
    }
}

impl<'a> Auditor<'a> {
    /// The offences that its contents show. `skipped` are the roots that it lists as not checkable.
    pub fn evidence(&self, replay: &Replay, skipped: &[SkippedRoots]) -> Vec<(Offence, &'a Extract)> {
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
            *restated_by = extract.replacement.as_ref().map_or(0, |replacement| replacement.number).max(*restated_by);
            let is_skipped =
                *restated_by > extract.number && skipped.iter().any(|roots| roots.organisation == owner.name());
            let mut found = Vec::from_iter(self.offence_in_contents(extract).filter(|_| !is_undefined));
            if !obscured.contains(&owner) {
                found.extend(replay.breaches.get(&(extract.number, owner)));
                found.extend(extract.misstatement().filter(|_| extract.is_release).map(|_| Offence::FalseRelease));
            }
            if extract.root == Root::Invented && !is_skipped && !is_undefined && self.can_post_up_to(extract) {
                found.push(Offence::FalseRoot);
            }
            evidence.extend(found.into_iter().map(|offence| (offence, extract)));
        }
        evidence.extend(self.imbalance().map(|extract| (Offence::Imbalance, extract)));
        evidence
    }

    fn offence_in_contents(&self, extract: &Extract) -> Option<Offence> {
        let original = &extract.original;
        let is_refuted = || self.holds(&original.content) && self.refutes(extract, &original.effect);
        if extract.is_release {
            None
        } else if extract.entries.iter().any(|entry| entry.is_invalid && self.knows(entry)) {
            Some(Offence::InvalidMove)
        } else if original.effect != extract.truth && (self.can_recompute(extract) || is_refuted()) {
            Some(Offence::FalseMovements)
        } else if extract.root == Root::Mark && self.sees(extract).is_some_and(|seen| *seen != Effect::default()) {
            Some(Offence::FalseMark)
        } else {
            self.refutes_replacement(extract).then_some(Offence::FalseReplacement)
        }
    }

    pub fn can_post_up_to(&self, last: &Extract) -> bool {
        let mut earlier = self
            .extracts()
            .filter(|extract| extract.organisation == last.organisation && extract.number <= last.number);
        earlier.all(|extract| self.sees(extract).is_some())
    }

    /// An extract of the first decision whose accounts gain more or less than it issues.
    fn imbalance(&self) -> Option<&'a Extract> {
        let extracts = Vec::from_iter(self.extracts().filter(|_| self.is_whole));
        let mut decisions = extracts.chunk_by(|extract, next| extract.number == next.number);
        decisions.find(|sides| self.is_unbalanced(sides)).map(|sides| sides[0])
    }

    pub fn is_unbalanced(&self, sides: &[&Extract]) -> bool {
        let is_undefined = sides.iter().flat_map(|side| &side.entries).any(|entry| entry.is_undefined);
        if is_undefined || !sides.iter().any(|side| side.is_false() || side.misstatement().is_some()) {
            return false;
        }
        let Some(effects) = Option::<Vec<_>>::from_iter(sides.iter().map(|side| self.sees(side))) else { return false };
        let mut sums = BTreeMap::<&str, Amount>::new();
        for (account, change) in effects.into_iter().flat_map(Effect::all) {
            *sums.entry(&account.asset).or_default() +=
                if account.name.is_empty() { -change.posted } else { change.posted };
        }
        sums.values().any(|sum| *sum != 0)
    }
}
