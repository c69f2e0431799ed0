//! A restatement: people supply extracts in place of something that is lost for good. It concerns
//! one organisation's accounts in one private book. `protocol/docs/private-books.md` has the rules.
//!
//! It is a [`Decision`] without transactions. So it has a number among its keeper's decisions, and
//! its extracts are stored, fetched and archived like any others.
//!
//! | it | `follows` | `balances` of each extract |
//! |---|---|---|
//! | replaces lost extracts | zeros | the id of the lost extract |
//! | releases what a lost record reserves, and lifts its controls | the id of the record | zeros |

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{
    decision::{Decision, DecisionEntry, ExtractRoots, KeeperEntry, balances_key},
    postings::latest,
    private::{ContentId, PrivateRecord},
    private_keyed::{Scope, Standing, TagTable},
    registry::{NodeRole, Policy, Registry, Role, SignerRole},
};
use minidlt_core::{
    codec,
    types::{Hash, Identity, Name},
};
use minidlt_state::{StateError, StateReader, Writes};

#[derive(Debug, Clone, Copy)]
pub struct Restatement<'a> {
    pub decision: &'a Decision,
    pub book: &'a Name,
    pub organisation: &'a Name,
}

impl Decision {
    /// `None` for a decision on transactions.
    pub fn restatement(&self) -> Option<Restatement<'_>> {
        let ExtractRoots { book, organisation, .. } = self.extracts.first()?;
        self.transactions.is_empty().then_some(Restatement { decision: self, book, organisation })
    }
}

impl Restatement<'_> {
    /// The record whose reservation it releases.
    pub fn released(&self) -> Option<Hash> {
        Some(self.decision.follows).filter(|record| *record != Hash::ZERO)
    }

    /// The ids of the extracts that it replaces, in the order of its own.
    pub fn replaced(&self) -> impl Iterator<Item = Hash> {
        self.decision.extracts.iter().map(|extract| extract.balances).filter(|id| *id != Hash::ZERO)
    }

    pub(crate) fn check_form(&self) -> Result<(), String> {
        let extracts = &self.decision.extracts;
        let replaced: BTreeSet<_> = self.replaced().collect();
        let names_losses = match self.released() {
            Some(_) => extracts.len() == 1 && replaced.is_empty(),
            None => extracts.len() == replaced.len(),
        };
        if extracts
            .iter()
            .any(|extract| extract.book != *self.book || extract.organisation != *self.organisation)
        {
            Err("a restatement concerns one organisation in one book".into())
        } else if !names_losses {
            Err("a restatement either replaces different extracts, or releases one record".into())
        } else {
            Ok(())
        }
    }

    pub(crate) fn permit(&self, author: &Identity, registry: &Registry) -> Result<(), String> {
        let keeper = registry.books.get(self.book).and_then(|book| book.keeper.as_ref());
        if !registry.rules.has_restatements() {
            Err("a restatement requires version 5 of the rules; see minidlt rules adopt".into())
        } else if keeper != Some(&author.organisation)
            || !registry.has_role(author, Role::Admin.into())
        {
            Err(format!("only an admin of the keeper of book '{}' can restate it", self.book))
        } else if !registry.organisations.contains_key(self.organisation) {
            Err(format!("there is no organisation '{}'", self.organisation))
        } else {
            Ok(())
        }
    }

    /// The policies that it must meet, each with a name. The keeper's peer confirms that it has the
    /// extracts. A removed organisation cannot sign, and must not block the accounts for ever.
    pub(crate) fn policies(&self, keeper: &Name, registry: &Registry) -> Vec<(String, Policy)> {
        let member = |organisation: &Name, role: SignerRole| Policy::Leaf {
            organisation: organisation.clone(),
            role,
        };
        let is_gone = |issuer: &Policy| {
            issuer.organisations().any(|name| !registry.is_active(name))
                && issuer.check_meetable(registry).is_err()
        };
        let mut policies = vec![("the keeper".to_owned(), member(keeper, NodeRole::Peer.into()))];
        if registry.is_active(self.organisation) {
            policies.push((
                "the accounts' owner".into(),
                member(self.organisation, Role::Admin.into()),
            ));
        }
        if let Some(issuer) =
            registry.books.get(self.book).and_then(|book| book.issuer(registry.rules))
            && !is_gone(&issuer)
        {
            policies.push((format!("issue in book '{}'", self.book), issuer));
        }
        // It can change limits, freezes and closed days.
        if let Some(authority) =
            registry.books.get(self.book).and_then(|book| book.authority.as_ref())
        {
            policies.push((format!("authority of book '{}'", self.book), authority.clone()));
        }
        policies
    }

    /// Writes it to the state, after `before`.
    pub fn execute(
        &self,
        keeper: &Name,
        before: KeeperEntry,
        entry: DecisionEntry,
        writes: &mut Writes,
    ) {
        self.decision.execute(keeper, before, entry, writes);
        // The last root is out of date, and nothing can be proven against this one.
        writes.insert(
            balances_key(self.book, self.organisation).into_bytes(),
            Some(codec::encode(&entry.transaction)),
        );
        for (lost, (id, private)) in
            self.replaced().zip(self.decision.records(entry.transaction, keeper))
        {
            let replacement =
                Replacement { number: before.decisions + 1, entry, id, root: private.root };
            writes.insert(
                Replacement::key(self.book, self.organisation, &lost),
                Some(codec::encode(&replacement)),
            );
        }
    }
}

/// What the state has of the latest restatement of an extract.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Replacement {
    /// Of the restatement, among its keeper's decisions.
    pub number: u64,
    pub entry: DecisionEntry,
    id: Hash,
    root: Hash,
}

impl Replacement {
    fn key(book: &Name, organisation: &Name, lost: &Hash) -> Vec<u8> {
        format!("restated/{book}/{organisation}/{lost}").into_bytes()
    }

    pub fn read(
        reader: &(impl StateReader + ?Sized),
        book: &Name,
        organisation: &Name,
        lost: &Hash,
    ) -> Result<Option<Self>, StateError> {
        latest(reader, &Self::key(book, organisation, lost))
    }

    pub fn content(&self) -> ContentId {
        ContentId { record: self.id, root: self.root }
    }
}

/// What the state has of a record whose reservation is released.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Release {
    record_type: Name,
    holders: Vec<Name>,
    pub tag: Hash,
}

impl Release {
    pub const NOT_PURGED: &str =
        "a reservation is released by naming the last revision of a purged record";
    pub const REPEATED: &str = "its reservation was released already";

    pub fn key(book: &Name, organisation: &Name, record: &Hash) -> Vec<u8> {
        format!("released/{book}/{organisation}/{record}").into_bytes()
    }

    /// `None` unless `id` is the last revision of a purged record with moves. Any other could still
    /// be settled.
    pub fn of(
        id: &Hash,
        private: &PrivateRecord,
        table: &TagTable<'_, impl StateReader + ?Sized>,
    ) -> Result<Option<Self>, StateError> {
        let kept = Scope::of(private).zip(private.keyed).filter(|_| private.consent.is_some());
        let Some((scope, keyed)) = kept else { return Ok(None) };
        let named = table.get(&scope, keyed.tag(), keyed.revision())?;
        let next = table.get(&scope, keyed.tag(), keyed.revision().saturating_add(1))?;
        let is_last = named.is_some_and(|entry| entry.content().record == *id)
            && next.is_some_and(|entry| entry.standing == Standing::Purged);
        let Scope { record_type, holders } = scope;
        Ok(keyed.tag().filter(|_| is_last).map(|tag| Self { record_type, holders, tag: *tag }))
    }

    pub fn scope(&self) -> Scope {
        Scope { record_type: self.record_type.clone(), holders: self.holders.clone() }
    }
}
