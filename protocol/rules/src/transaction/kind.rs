//! What kind of operation a transaction has, and what it names. The same for a transaction as it is
//! stored and as it was checked.

use std::collections::BTreeSet;

use super::{Effect, Operation};
use crate::{
    contract::ContractChange,
    governance::Change,
    private::{CustodyChange, PrivateRecord},
};
use minidlt_core::types::Name;

/// The kind of an operation, with the part that transactions are found by.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Kind<'a> {
    Record { record_type: Option<&'a Name> },
    Revise { record_types: Vec<&'a Name> },
    Private(&'a PrivateRecord),
    Batch { record_types: Vec<&'a Name>, has_edits: bool },
    Custody(&'a CustodyChange),
    Evidence,
    Change(&'a Change),
    Contract(&'a ContractChange),
    Invoke { contract: &'a Name },
    Withdraw,
    Decide,
}

impl<'a> Kind<'a> {
    fn batch(edited: impl Iterator<Item = &'a Name>, private: &'a [PrivateRecord]) -> Self {
        let mut types: BTreeSet<&Name> = edited.collect();
        let has_edits = !types.is_empty();
        types.extend(private.iter().flat_map(|private| &private.record_type));
        Self::Batch { record_types: types.into_iter().collect(), has_edits }
    }

    /// The operation's name in JSON, followed by the name of the change, or by those of a batch's
    /// parts.
    pub fn names(&self) -> impl Iterator<Item = &'static str> + use<> {
        let (kind, change) = match self {
            Self::Record { .. } => ("record", None),
            Self::Revise { .. } => ("revise", None),
            Self::Private(_) => ("private", None),
            Self::Batch { .. } => ("batch", Some("private")),
            Self::Custody(change) => ("custody", Some(change.kind())),
            Self::Evidence => ("evidence", None),
            Self::Change(change) => ("change", Some(change.name())),
            Self::Contract(change) => ("contract", Some(change.kind())),
            Self::Invoke { .. } => ("invoke", None),
            Self::Withdraw => ("withdraw", None),
            Self::Decide => ("decide", None),
        };
        let edits = matches!(self, Self::Batch { has_edits: true, .. }).then_some("revise");
        [Some(kind), change, edits].into_iter().flatten()
    }

    /// The types of its records, each once.
    pub fn record_types(&self) -> Vec<&'a Name> {
        match *self {
            Self::Record { record_type } => record_type.into_iter().collect(),
            Self::Revise { ref record_types } | Self::Batch { ref record_types, .. } => {
                record_types.clone()
            }
            Self::Private(private) => private.record_type.iter().collect(),
            Self::Custody(_)
            | Self::Evidence
            | Self::Change(_)
            | Self::Contract(_)
            | Self::Invoke { .. }
            | Self::Withdraw
            | Self::Decide => vec![],
        }
    }

    /// The contract that it changes or calls.
    pub fn contract(&self) -> Option<&'a Name> {
        match *self {
            Self::Contract(change) => Some(change.name()),
            Self::Invoke { contract } => Some(contract),
            Self::Record { .. } | Self::Revise { .. } | Self::Private(_) | Self::Custody(_) => None,
            Self::Batch { .. }
            | Self::Evidence
            | Self::Change(_)
            | Self::Withdraw
            | Self::Decide => None,
        }
    }
}

impl Operation {
    pub fn kind(&self) -> Kind<'_> {
        match self {
            Self::Record { record_type, .. } => Kind::Record { record_type: record_type.as_ref() },
            Self::Custody(change) => Kind::Custody(change),
            Self::Evidence(_) => Kind::Evidence,
            Self::Change(change) => Kind::Change(change),
            Self::Contract(change) => Kind::Contract(change),
            Self::Private(private) => Kind::Private(private),
            Self::Batch(batch) => {
                Kind::batch(batch.edits.iter().map(|edit| &edit.record_type), &batch.private)
            }
            Self::Revise(edits) => {
                let types: BTreeSet<&Name> = edits.iter().map(|edit| &edit.record_type).collect();
                Kind::Revise { record_types: types.into_iter().collect() }
            }
            Self::Invoke(invoke) => Kind::Invoke { contract: &invoke.contract },
            Self::Withdraw(_) => Kind::Withdraw,
            Self::Decide(_) => Kind::Decide,
        }
    }
}

impl Effect {
    pub fn kind(&self) -> Kind<'_> {
        match self {
            Self::Records { record_type, .. } => Kind::Record { record_type: record_type.as_ref() },
            Self::Custody(change) => Kind::Custody(change),
            Self::Evidence(_) => Kind::Evidence,
            Self::Change(change) => Kind::Change(change),
            Self::Contract(change) => Kind::Contract(change),
            Self::Revise { edits, private } => match &private[..] {
                [] => Kind::Revise { record_types: edits.types().collect() },
                [only] if edits.0.is_empty() => Kind::Private(only),
                _ => Kind::batch(edits.types(), private),
            },
            Self::Invoke(invocation) => Kind::Invoke { contract: &invocation.contract },
            Self::Withdraw(_) => Kind::Withdraw,
            Self::Decide(_) => Kind::Decide,
        }
    }
}
