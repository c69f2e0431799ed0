//! Transactions that a keeper must decide, and where they stand in a block: first, each after its
//! [decision](crate::decision). Nothing before them can then change what the keeper has judged.

use std::{
    collections::{BTreeMap, BTreeSet},
    slice,
};

use super::{Effect, Refusal, Transaction};
use crate::{
    decision::{Basis, Decision},
    keyed::EditRefusal,
    private::{PrivateRefused, without},
    registry::{NodeRole, Registry},
    restatement::Restatement,
};
use minidlt_core::types::Name;
use minidlt_state::{StateError, StateReader};

/// The extracts of a decision by book and organisation, each with those that read all its records.
pub type ExtractReaders<'a> = BTreeMap<(&'a Name, &'a Name), Vec<&'a Name>>;

impl Transaction {
    /// `None` for a restatement, which stands in a block like any other transaction.
    pub fn decision(&self) -> Option<&Decision> {
        if let Effect::Decide(decision) = &self.effect {
            decision.restatement().is_none().then_some(decision)
        } else {
            None
        }
    }

    pub fn restatement(&self) -> Option<Restatement<'_>> {
        if let Effect::Decide(decision) = &self.effect { decision.restatement() } else { None }
    }

    /// Whether it is valid only with a keeper's decision.
    pub fn needs_decision(&self) -> bool {
        !self.moves_nothing
            && self.private_records().iter().any(|private| private.consent.is_some())
    }

    /// In such a type, `consent` only names the record's version.
    pub(super) fn has_only_types_without_moves(&self, registry: &Registry) -> bool {
        let mut names =
            self.private_records().iter().filter_map(|private| private.record_type.as_ref());
        names.all(|name| {
            registry.record_types.get(name).is_some_and(|found| found.moves().is_empty())
        })
    }

    /// Who decides it.
    pub fn keeper<'a>(&self, registry: &'a Registry) -> Option<&'a Name> {
        self.private_records().iter().find_map(|private| private.keeper(registry))
    }

    /// Adds the extracts that a decision has if it accepts this transaction: each book that its
    /// types move, with each of its holders. They do not tell whose balances change.
    pub fn add_extracts<'a>(&'a self, extracts: &mut ExtractReaders<'a>, registry: &'a Registry) {
        for (_, private) in self.distinct_private() {
            let Some(name) = &private.record_type else {
                continue;
            };
            // A reader does not lose the whole book by being a party.
            let would_read = |holder: &&Name| {
                let others = without(&private.holders, slice::from_ref(holder));
                let privacy =
                    registry.privacy(name).filter(|privacy| privacy.readers.contains(holder));
                privacy
                    .is_some_and(|privacy| privacy.readers_for(&others, registry).contains(holder))
            };
            let readers: BTreeSet<_> =
                private.readers.iter().chain(private.holders.iter().filter(would_read)).collect();
            for (book, holder) in private
                .books(registry)
                .into_iter()
                .flat_map(|book| private.holders.iter().map(move |holder| (book, holder)))
            {
                let known = extracts
                    .entry((book, holder))
                    .or_insert_with(|| readers.iter().copied().collect());
                known.retain(|reader| readers.contains(reader) && *reader != holder);
            }
        }
    }

    /// A keeper must be able to tell whether it succeeds, so it has nothing that others can change
    /// meanwhile.
    pub(super) fn permit_kept(&self, registry: &Registry) -> Result<(), Refusal> {
        let Some(keeper) = self.keeper(registry) else { return Ok(()) };
        let mut types = self.effect.kind().record_types().into_iter();
        if types.all(|name| registry.keeper_of(name) == Some(keeper))
            && self.effect.edits().is_none()
        {
            Ok(())
        } else {
            Err(PrivateRefused::from(EditRefusal::MixedKeepers(keeper.clone())).into())
        }
    }

    pub(super) fn permit_decision(&self, registry: &Registry) -> Result<(), Refusal> {
        if let Some(restatement) = self.restatement() {
            return restatement.permit(&self.author, registry).map_err(Refusal::Malformed);
        }
        let is_peer = registry
            .active_node(&self.author)
            .is_some_and(|node| node.roles.contains(&NodeRole::Peer));
        let keeps = registry
            .books
            .values()
            .any(|book| book.keeper.as_ref() == Some(&self.author.organisation));
        if registry.rules.has_books() && is_peer && keeps {
            Ok(())
        } else {
            Err(malformed("only a peer of a book's keeper can decide"))
        }
    }

    /// Checks a decision against the transactions that it names. So a keeper changes the root of an
    /// organisation's balances only with a transaction that names it as a holder.
    pub fn check_decided(&self, decided: &[&Self], registry: &Registry) -> Result<(), Refusal> {
        let Some(Decision { transactions, refused, extracts, .. }) = self.decision() else {
            return Ok(());
        };
        let refused: BTreeSet<_> = refused.iter().collect();
        let mut expected = ExtractReaders::new();
        decided
            .iter()
            .filter(|one| !refused.contains(&one.id))
            .for_each(|one| one.add_extracts(&mut expected, registry));
        if !decided.iter().map(|one| &one.id).eq(transactions) {
            Err(malformed("the transactions that a decision names must follow it, in its order"))
        } else if decided.iter().any(|one| one.keeper(registry) != Some(&self.author.organisation))
        {
            Err(malformed("it decides a transaction of which its author is not the keeper"))
        } else if !extracts
            .iter()
            .map(|one| ((&one.book, &one.organisation), one.readers.iter().collect::<Vec<_>>()))
            .eq(expected)
        {
            Err(malformed("its extracts are not those of the transactions that it accepts"))
        } else {
            Ok(())
        }
    }

    /// The refusal of a decision that does not follow the latest state. A rule of blocks.
    pub fn stale(
        &self,
        reader: &(impl StateReader + ?Sized),
    ) -> Result<Option<Refusal>, StateError> {
        let Some(decision) = self.decision() else { return Ok(None) };
        Ok(Basis::read(reader, &self.author.organisation)?
            .check(decision, self.expires)
            .err()
            .map(malformed))
    }
}

/// Checks the order of a block's transactions. The error has a position.
pub fn check_decisions(all: &[&Transaction], registry: &Registry) -> Result<(), (usize, Refusal)> {
    let mut at = 0;
    let mut keepers = BTreeSet::new();
    while let Some((first, decision)) =
        all.get(at).and_then(|first| Some((first, first.decision()?)))
    {
        let end = all.len().min(at + 1 + decision.transactions.len());
        first.check_decided(&all[at + 1..end], registry).map_err(|refusal| (at, refusal))?;
        if !keepers.insert(&first.author.organisation) {
            return Err((at, malformed("a block has one decision of each keeper")));
        }
        at = end;
    }
    let stray =
        all[at..].iter().position(|one| one.decision().is_some() || one.keeper(registry).is_some());
    stray.map_or(Ok(()), |stray| {
        Err((at + stray, malformed("decisions and their transactions must come first")))
    })
}

fn malformed(what: &str) -> Refusal {
    Refusal::Malformed(what.into())
}
