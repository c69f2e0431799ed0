//! Whom a record concerns, and what they are shown of its transaction. One transaction may hold a
//! whole sheet, with the business of many parties. So each organisation gets an excerpt with its
//! own records.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::{
    books::Moves,
    keyed::{Edit, EditVersions},
    registry::{Policy, RecordType, Registry, party_at},
    transaction::{Batch, Body, Endorsement, Operation},
};
use minidlt_core::{
    content::Content,
    types::{Hash, Identity, Name},
};

/// A committed transaction, with those of its records that are of one type and concern one
/// organisation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Excerpt {
    pub transaction: Hash,
    pub author: Identity,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub endorsers: Vec<Identity>,
    pub operation: Operation,
}

/// Locates an excerpt: the position of a transaction in its block, and the positions of the chosen
/// records in the transaction. An empty list means all its records of the type. The rows of a batch
/// are always listed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place(pub u32, pub Vec<u32>);

impl Excerpt {
    /// Builds the excerpt of a transaction for the type `of`. `records` are positions, as in a
    /// [`Place`].
    pub fn new(
        id: Hash,
        (body, endorsements): (&Body, &[Endorsement]),
        of: &Name,
        records: &[u32],
    ) -> Self {
        fn chosen<T: Clone>(
            all: &[T],
            records: &[u32],
            is_of_type: impl Fn(&&T) -> bool,
        ) -> Vec<T> {
            match records {
                [] => all.iter().filter(is_of_type).cloned().collect(),
                some => some.iter().filter_map(|at| all.get(*at as usize)).cloned().collect(),
            }
        }

        let operation = match &body.operation {
            Operation::Record { record_type, contents, documents } => Operation::Record {
                record_type: record_type.clone(),
                contents: chosen(contents, records, |_| true),
                documents: documents.clone(),
            },
            Operation::Revise(edits) => {
                Operation::Revise(chosen(edits, records, |edit| edit.record_type == *of))
            }
            Operation::Batch(batch) => {
                let rows = || records.iter().map(|row| *row as usize);
                let edits = rows().filter_map(|row| batch.edits.get(row)).cloned().collect();
                let private =
                    rows().filter_map(|row| batch.private.get(row.checked_sub(batch.edits.len())?));
                Operation::Batch(Batch { private: private.cloned().collect(), edits }.into())
            }
            whole => whole.clone(),
        };

        let endorsers = endorsements.iter().map(|one| one.endorser.clone()).collect();
        Self { transaction: id, author: body.author.clone(), endorsers, operation }
    }
}

/// The organisations that the policies of a type name, and the pointers at which the policies find
/// more in a record.
pub(super) struct Parties<'a> {
    registry: &'a Registry,
    name: &'a Name,
    named: BTreeSet<&'a Name>,
    pointers: BTreeSet<&'a str>,
    has_moves: bool,
}

impl<'a> Parties<'a> {
    pub fn of((name, record_type): (&'a Name, &'a RecordType), registry: &'a Registry) -> Self {
        let named = record_type.policies().flat_map(Policy::organisations);
        let named = named.filter(|one| registry.organisations.contains_key(*one)).collect();
        let pointers = record_type.policies().flat_map(Policy::pointers).collect();
        Self { registry, name, named, pointers, has_moves: !record_type.moves().is_empty() }
    }

    /// The organisations that a transaction's records of this type concern, each with its records
    /// as in a [`Place`].
    pub fn concerned(&self, Body { author, operation, .. }: &Body) -> BTreeMap<Name, Vec<u32>> {
        let mut concerned: BTreeMap<Name, Vec<u32>> = BTreeMap::new();
        let mut add = |at: u32, parties: BTreeSet<Name>| {
            parties.into_iter().for_each(|party| concerned.entry(party).or_default().push(at));
        };
        let of_all = || self.named.iter().copied().chain([&author.organisation]);

        match operation {
            Operation::Private(private) => {
                return private.recipients().map(|one| (one.clone(), vec![])).collect();
            }
            Operation::Record { contents, .. } => {
                contents.iter().zip(0..).for_each(|(content, at)| add(at, self.named_in(content)));
            }
            Operation::Revise(edits) => self
                .of_edits(edits, &author.organisation)
                .for_each(|(at, parties)| add(at, parties)),
            Operation::Batch(batch) => {
                for (at, parties) in self.of_edits(&batch.edits, &author.organisation) {
                    add(at, of_all().cloned().chain(parties).collect());
                }

                let rows = batch.private.iter().zip(batch.edits.len() as u32..);
                for (private, at) in
                    rows.filter(|(private, _)| private.record_type.as_ref() == Some(self.name))
                {
                    add(at, private.recipients().cloned().collect());
                }
                return concerned;
            }
            _ => {}
        }

        concerned.extend(of_all().map(|one| (one.clone(), vec![])));
        concerned
    }

    /// The positions of the edits of this type, each with the organisations that it names.
    fn of_edits(
        &self,
        edits: &[Edit],
        author: &Name,
    ) -> impl Iterator<Item = (u32, BTreeSet<Name>)> {
        let moves_of = move |edit: &Edit| {
            let versions = EditVersions::of(edit, self.registry).ok().filter(|_| self.has_moves)?;
            versions.moves(&edit.id(versions.after.rules, author).ok()?, edit).ok()
        };

        edits.iter().zip(0..).filter(|(edit, _)| edit.record_type == *self.name).map(
            move |(edit, at)| {
                let named = edit
                    .before
                    .iter()
                    .chain(&edit.content)
                    .flat_map(|content| self.named_in(content));
                let moves = moves_of(edit).unwrap_or_default();
                (
                    at,
                    named
                        .chain(edit.owner.clone())
                        .chain(moves.iter().flat_map(Moves::parties))
                        .collect(),
                )
            },
        )
    }

    fn named_in(&self, content: &Content) -> BTreeSet<Name> {
        let Some(content) = self.pointers.first().and_then(|_| content.to_json().ok()) else {
            return BTreeSet::new();
        };
        let named =
            self.pointers.iter().filter_map(|pointer| party_at(&content, pointer, self.has_moves));
        named.filter(|one| self.registry.organisations.contains_key(one)).collect()
    }
}
