//! Transactions with private records, and the contents that come with them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Effect, Refusal, Transaction, TransactionBytes, open, without_key};
use crate::{
    keyed::{EditRefusal, EditRefused, Edits},
    private::{
        ContentId, CustodyChange, PrivateRecord, PrivateRefused, Share, check_root, private_id,
    },
    private_keyed::{Holdings, HoldingsError},
    record_type::TypeRefused,
    registry::{Registry, Tenants},
};
use minidlt_core::{
    codec::{self, CodecError},
    limits::MAX_BULK_TRANSACTION_BYTES,
    private::{PrivateContent, PrivateContents},
    types::{Hash, Name},
};
use minidlt_state::{StateError, StateReader};

/// A transaction with private records, and their contents. Only holders get it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WithContent {
    pub transaction: TransactionBytes,
    pub content: PrivateContents,
}

impl WithContent {
    /// How its encoding can begin: some programs sort keys. A transaction begins with another key.
    const BEGINNINGS: [&[u8]; 2] = [b"\xa2\x6btransaction", b"\xa2\x67content"];

    /// Decodes it. `None` if the bytes are something else, such as a transaction alone.
    pub fn read(bytes: &[u8]) -> Option<Result<Self, CodecError>> {
        let is_one = Self::BEGINNINGS.iter().any(|beginning| bytes.starts_with(beginning));
        is_one.then(|| codec::decode(bytes, MAX_BULK_TRANSACTION_BYTES))
    }

    /// The size of both, in bytes.
    pub fn size(&self) -> usize {
        self.transaction.as_slice().len() + self.content.size()
    }
}

/// The private record `id` in a committed transaction, which is given with its own id. This decodes
/// a whole batch.
pub fn private_record(
    (transaction, bytes): (Hash, &TransactionBytes),
    id: &Hash,
) -> Option<PrivateRecord> {
    let operation = open(bytes.as_slice()).ok()?.1.operation;
    operation
        .private_ids(transaction)
        .find(|(found, _)| found == id)
        .map(|(_, private)| private.clone())
}

pub(crate) fn check_count(records: usize, contents: &[PrivateContent]) -> Result<(), Refusal> {
    match (records, contents.len()) {
        (records, given) if records == given => Ok(()),
        (0, _) => {
            Err(Refusal::Malformed("it holds no private record, and came with a content".into()))
        }
        (_, given) => Err(Refusal::Malformed(format!(
            "it needs {records} private contents, and came with {given}"
        ))),
    }
}

impl Transaction {
    pub fn private_records(&self) -> &[PrivateRecord] {
        if let Effect::Revise { private, .. } = &self.effect { private } else { &[] }
    }

    /// The holders of all its private records. `None` if it has none.
    pub fn holders(&self) -> Option<&[Name]> {
        Some(&self.private_records().first()?.holders)
    }

    pub fn is_batch(&self) -> bool {
        !self.private_records().is_empty() && self.records() > 1
    }

    /// The row of the private record at this position. `None` outside a batch.
    pub fn row(&self, at: usize) -> Option<usize> {
        self.is_batch().then(|| self.effect.edits().map_or(0, Edits::count) + at)
    }

    pub(super) fn index(&self, at: usize) -> Option<u16> {
        u16::try_from(at).ok().filter(|_| self.is_batch())
    }

    /// Its private records with their ids.
    pub fn private_ids(&self) -> impl Iterator<Item = (Hash, &PrivateRecord)> {
        self.private_records()
            .iter()
            .enumerate()
            .map(|(at, private)| (private_id(&self.id, self.index(at)), private))
    }

    /// Of the private records that the rules of blocks cannot tell apart, the first, with its
    /// position.
    pub(super) fn distinct_private(&self) -> impl Iterator<Item = (usize, &PrivateRecord)> {
        let mut seen = BTreeSet::new();
        self.private_records().iter().enumerate().filter(move |&(_, private)| {
            let PrivateRecord {
                record_type, keyed, needs, readers, joining, leaving, consent, ..
            } = private;
            let is_new = keyed.is_none_or(|keyed| keyed.replaces().is_none());
            seen.insert((
                record_type,
                is_new,
                needs,
                readers,
                (joining, leaving),
                consent,
                private.has_parties(),
            ))
        })
    }

    /// Checks its private records against the registry. This is a rule of blocks.
    pub(super) fn permit_private(&self, registry: &Registry) -> Result<(), Refusal> {
        self.distinct_private().try_for_each(|(at, private)| {
            if !registry.rules.has_private_types()
                && (self.is_batch() || private.has_parties() || private.consent.is_some())
            {
                return Err(EditRefused::PrivateTypes(registry.rules).into());
            }
            if !registry.rules.has_keyed_records()
                && (private.keyed.is_some() || private.needs.is_some())
            {
                return Err(EditRefused::Rules(registry.rules).into());
            }
            private
                .permit(&self.author, registry)
                .map_err(|refused| refused.in_row(self.row(at)))?;
            match &private.record_type {
                Some(name) if private.keyed.is_none() => without_key(name, registry).map(drop),
                Some(name) if private.accepting_type(name, registry)?.keyed.is_none() => {
                    Err(EditRefused::NoKey(name.clone()).into())
                }
                _ => Ok(()),
            }
        })
    }

    /// The organisations whose nodes serve the [absentees](PrivateRecord::absentees) of any of its
    /// records.
    pub fn absent_hosts(&self, registry: &Registry) -> BTreeSet<Name> {
        let absentees =
            self.distinct_private().flat_map(|(_, private)| private.absentees(registry));
        absentees.map(|holder| registry.host_of(holder).clone()).collect()
    }

    /// Whether it gives a private record to a further organisation.
    pub fn is_share(&self) -> bool {
        matches!(
            &self.effect,
            Effect::Custody(change) if matches!(**change, CustodyChange::Share(_))
        )
    }

    /// The contents that a peer of these organisations must hold to endorse this: those of its
    /// private records in their order, the one that is shared, the extracts of a restatement, or
    /// that of its documents.
    pub fn contents_for<'a>(&self, tenants: impl Into<Tenants<'a>>) -> Vec<ContentId> {
        let tenants = tenants.into();
        match &self.effect {
            _ if self.holders().is_some_and(|holders| tenants.contains_any(holders)) => self
                .private_ids()
                .map(|(record, private)| ContentId { record, root: private.root })
                .collect(),
            Effect::Custody(change) => match &**change {
                CustodyChange::Share(Share { record, root, with }) if tenants.contains(with) => {
                    vec![ContentId { record: *record, root: *root }]
                }
                CustodyChange::Share(_) | CustodyChange::Purge(_) => vec![],
            },
            Effect::Decide(decision)
                if decision.restatement().is_some()
                    && tenants.contains(&self.author.organisation) =>
            {
                let extracts = decision.records(self.id, &self.author.organisation);
                extracts.map(|(record, private)| ContentId { record, root: private.root }).collect()
            }
            _ => self
                .documents()
                .and_then(|it| Some(ContentId { record: self.id, root: it.root().ok()? }))
                .into_iter()
                .collect::<Vec<_>>(),
        }
    }

    /// The first of [`Self::contents_for`]. Only a batch has more.
    pub fn content_for(&self, organisation: &Name) -> Option<ContentId> {
        self.contents_for(organisation).into_iter().next()
    }

    /// [`Self::check_contents`] for a transaction with a single content.
    pub fn check_content(
        &self,
        id: &ContentId,
        content: &PrivateContent,
        registry: &Registry,
    ) -> Result<(), Refusal> {
        let contents = std::slice::from_ref(content);
        check_count(self.private_records().len().max(1), contents)?;
        self.check_contents(std::slice::from_ref(id), contents, registry)
    }

    /// Checks that these are the contents that the author signed, and that they fit their types.
    /// `ids` are from [`Self::contents_for`].
    pub fn check_contents(
        &self,
        ids: &[ContentId],
        contents: &[PrivateContent],
        registry: &Registry,
    ) -> Result<(), Refusal> {
        check_count(ids.len(), contents)?;
        ids.iter().zip(contents).enumerate().try_for_each(|(at, (id, content))| {
            let Some(private) = self.private_records().get(at) else {
                return Ok(check_root(&id.root, content)?);
            };
            private
                .check_content(&self.author, content)
                .map_err(|refused| refused.in_row(self.row(at)))?;
            private.check_type(content, registry).map_err(|refused| match refused {
                // In this form it is redacted for other nodes.
                TypeRefused::SchemaMismatch { name, reason, .. }
                    if self.is_batch() || registry.privacy(&name).is_some() =>
                {
                    PrivateRefused::from(EditRefusal::Schema(reason)).in_row(self.row(at)).into()
                }
                refused => refused.into(),
            })
        })
    }

    /// Makes a holder's checks against the state, after [`Self::check_contents`].
    pub fn check_held(
        &self,
        contents: &[PrivateContent],
        holdings: &Holdings<'_, impl StateReader + ?Sized>,
    ) -> Result<Result<(), Refusal>, StateError> {
        let rows: Vec<_> = self.private_records().iter().zip(contents).collect();
        let edits = if rows.is_empty() { Ok(vec![]) } else { self.edits() };
        match edits.map(|edits| {
            holdings.check(&edits, &rows, &self.author.organisation, &(self.created..=self.expires))
        }) {
            Ok(Ok(())) => Ok(Ok(())),
            Ok(Err(HoldingsError::State(error))) => Err(error),
            Ok(Err(HoldingsError::Refused(refused))) => Ok(Err(refused.into())),
            Err(refusal) => Ok(Err(refusal)),
        }
    }
}
