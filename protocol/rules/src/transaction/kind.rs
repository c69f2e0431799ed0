//! What kind of operation a transaction has, and what it names. The same for a transaction as it is stored and as it was
//! checked.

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
    Custody(&'a CustodyChange),
    Evidence,
    Change(&'a Change),
    Contract(&'a ContractChange),
    Invoke { contract: &'a Name },
    Withdraw,
}

impl<'a> Kind<'a> {
    /// The operation's name in JSON, followed by the name of the change, if it is one.
    pub fn names(&self) -> impl Iterator<Item = &'static str> + use<> {
        let (kind, change) = match self {
            Self::Record { .. } => ("record", None),
            Self::Revise { .. } => ("revise", None),
            Self::Private(_) => ("private", None),
            Self::Custody(change) => ("custody", Some(change.kind())),
            Self::Evidence => ("evidence", None),
            Self::Change(change) => ("change", Some(change.name())),
            Self::Contract(change) => ("contract", Some(change.kind())),
            Self::Invoke { .. } => ("invoke", None),
            Self::Withdraw => ("withdraw", None),
        };
        [Some(kind), change].into_iter().flatten()
    }

    /// The types of its records, each once.
    pub fn record_types(&self) -> Vec<&'a Name> {
        match *self {
            Self::Record { record_type } => record_type.into_iter().collect(),
            Self::Revise { ref record_types } => record_types.clone(),
            Self::Private(private) => private.record_type.iter().collect(),
            Self::Custody(_)
            | Self::Evidence
            | Self::Change(_)
            | Self::Contract(_)
            | Self::Invoke { .. }
            | Self::Withdraw => vec![],
        }
    }

    /// The contract that it changes or calls.
    pub fn contract(&self) -> Option<&'a Name> {
        match *self {
            Self::Contract(change) => Some(change.name()),
            Self::Invoke { contract } => Some(contract),
            Self::Record { .. } | Self::Revise { .. } | Self::Private(_) | Self::Custody(_) => None,
            Self::Evidence | Self::Change(_) | Self::Withdraw => None,
        }
    }
}

impl Operation {
    pub fn kind(&self) -> Kind<'_> {
        match self {
            Self::Record { record_type, .. } => Kind::Record { record_type: record_type.as_ref() },
            Self::Private(private) => Kind::Private(private),
            Self::Custody(change) => Kind::Custody(change),
            Self::Evidence(_) => Kind::Evidence,
            Self::Change(change) => Kind::Change(change),
            Self::Contract(change) => Kind::Contract(change),
            Self::Revise(edits) => {
                let types: BTreeSet<&Name> = edits.iter().map(|edit| &edit.record_type).collect();
                Kind::Revise { record_types: types.into_iter().collect() }
            }
            Self::Invoke(invoke) => Kind::Invoke { contract: &invoke.contract },
            Self::Withdraw(_) => Kind::Withdraw,
        }
    }
}

impl Effect {
    pub fn kind(&self) -> Kind<'_> {
        match self {
            Self::Records { record_type, .. } => Kind::Record { record_type: record_type.as_ref() },
            Self::Private(private) => Kind::Private(private),
            Self::Custody(change) => Kind::Custody(change),
            Self::Evidence(_) => Kind::Evidence,
            Self::Change(change) => Kind::Change(change),
            Self::Contract(change) => Kind::Contract(change),
            Self::Revise(edits) => Kind::Revise { record_types: edits.types().collect() },
            Self::Invoke(invocation) => Kind::Invoke { contract: &invocation.contract },
            Self::Withdraw(_) => Kind::Withdraw,
        }
    }
}
