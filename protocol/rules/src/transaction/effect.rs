//! What a transaction does, after its form was checked.

use super::{Content, Operation, Refusal};
use crate::{
    contract::{ContractChange, Invocation},
    decision::Decision,
    evidence::UnverifiedEvidence,
    governance::{self, Change},
    keyed::{Edit, Edits},
    private::{CustodyChange, PrivateRecord},
    record_type::{self, Records},
    registry::{Registry, Role},
    withdrawal::Withdrawal,
};
use minidlt_core::{
    codec::{self, Profile},
    limits::{
        MAX_BULK_TRANSACTION_BYTES, MAX_RECORDS, MAX_TRANSACTION_BYTES, contracts::MAX_MODULE_BYTES,
    },
    types::{Hash, Identity, Name},
};

/// What a transaction does, in the form that checks and execution need.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// Stores records, of a type or of none. Their content is kept only as bytes.
    Records {
        record_type: Option<Name>,
        records: Records,
    },
    /// The operations `revise`, `private` and `batch`.
    Revise {
        edits: Edits,
        private: Vec<PrivateRecord>,
    },
    Custody(Box<CustodyChange>),
    Evidence(Box<UnverifiedEvidence>),
    Change(Box<Change>),
    Contract(Box<ContractChange>),
    Invoke(Box<Invocation>),
    Withdraw(Box<Withdrawal>),
    Decide(Box<Decision>),
}

impl Effect {
    /// Checks the form of an operation. `size` is that of the whole transaction. An effect has only
    /// the sizes of public edits. The edits themselves are moved to `edits`.
    pub(super) fn of(
        operation: Operation,
        size: usize,
        network: &Hash,
        edits: &mut Vec<Edit>,
    ) -> Result<Self, Refusal> {
        match operation {
            Operation::Record { record_type, contents, .. } => {
                let records = check_contents(&contents, size)?;
                Ok(Self::Records { record_type, records })
            }
            Operation::Revise(public) => {
                let sizes = Edits::of(&public).map_err(Refusal::Malformed)?;
                *edits = public;
                Ok(Self::Revise { edits: sizes, private: vec![] })
            }
            Operation::Batch(batch) => {
                batch.check_form().map_err(Refusal::Malformed)?;
                let sizes = if batch.edits.is_empty() {
                    Edits::default()
                } else {
                    Edits::of(&batch.edits).map_err(Refusal::Malformed)?
                };
                *edits = batch.edits;
                Ok(Self::Revise { edits: sizes, private: batch.private })
            }
            Operation::Private(private) => {
                private.check_form().map_err(Refusal::Malformed)?;
                Ok(Self::Revise { edits: Edits::default(), private: vec![*private] })
            }
            Operation::Custody(change) => {
                change.check_form().map_err(Refusal::Malformed)?;
                Ok(Self::Custody(change))
            }
            Operation::Decide(decision) => {
                decision.check_form().map_err(Refusal::Malformed)?;
                Ok(Self::Decide(decision))
            }
            Operation::Evidence(evidence) => {
                Ok(Self::Evidence(Box::new(evidence.accuse(network)?)))
            }
            Operation::Change(_) | Operation::Withdraw(_) if size > MAX_TRANSACTION_BYTES => {
                Err(Refusal::Oversized { size, limit: MAX_TRANSACTION_BYTES })
            }
            Operation::Withdraw(withdrawal) => Ok(Self::Withdraw(withdrawal)),
            Operation::Change(change) => {
                let theirs = match &*change {
                    Change::Join(join) => join.request.network,
                    Change::ReplaceAdmin(replace) => replace.request.network,
                    _ => *network,
                };
                if theirs != *network {
                    return Err(Refusal::WrongNetwork { theirs, ours: *network });
                }
                if let Some(set) = change.definitions() {
                    set.check_form().map_err(Refusal::Malformed)?;
                }
                for set in change.types_set() {
                    let malformed = |error| Refusal::Malformed(format!("its schema: {error}"));
                    record_type::check_form(&set.schema).map_err(malformed)?;
                }
                Ok(Self::Change(change))
            }
            Operation::Contract(change) => {
                let limit = MAX_TRANSACTION_BYTES + change.module().map_or(0, |_| MAX_MODULE_BYTES);
                if size > limit {
                    Err(Refusal::Oversized { size, limit })
                } else {
                    Ok(Self::Contract(change))
                }
            }
            Operation::Invoke(_) if size > MAX_TRANSACTION_BYTES => {
                Err(Refusal::Oversized { size, limit: MAX_TRANSACTION_BYTES })
            }
            Operation::Invoke(invoke) => {
                let invocation = Invocation::try_from(*invoke).map_err(Refusal::Malformed)?;
                Ok(Self::Invoke(invocation.into()))
            }
        }
    }

    /// The sizes of its public edits. `None` if it has none.
    pub fn edits(&self) -> Option<&Edits> {
        match self {
            Self::Revise { edits, .. } if !edits.0.is_empty() => Some(edits),
            _ => None,
        }
    }

    /// The roles of which this author needs at least one. Empty if none is needed; a contract's own
    /// policy says who may call it.
    pub(super) fn roles(&self, author: &Identity, registry: &Registry) -> &'static [Role] {
        match self {
            Self::Records { .. } | Self::Revise { .. } => &[Role::Submitter],
            Self::Custody(change) => governance::roles_for(change.kind()),
            Self::Evidence(_) | Self::Invoke(_) | Self::Decide(_) => &[],
            Self::Withdraw(_) => Withdrawal::roles(author, registry),
            Self::Change(change) => change.roles(author, registry),
            Self::Contract(change) => governance::roles_for(change.kind()),
        }
    }

    /// Whether the change may be what an organisation needs before its nodes can work again, or its
    /// users can submit: another CA, another node, another key or address of one, or other gateways
    /// or roles of a user. Such a change may be submitted through any node.
    pub(super) fn may_mend_a_gateway(&self) -> bool {
        let Self::Change(change) = self else { return false };
        matches!(
            **change,
            Change::ChangeOrganisation(_)
                | Change::EnrolNode(_)
                | Change::ChangeNode(_)
                | Change::ChangeUser(_)
                | Change::RevokeCertificates(_)
        )
    }

    /// Whether a node may be the author.
    pub(super) fn is_for_nodes(&self) -> bool {
        matches!(self, Self::Evidence(_) | Self::Decide(_))
    }
}

fn check_contents(contents: &[Content], size: usize) -> Result<Records, Refusal> {
    let limit = match contents.len() {
        0 => return Err(Refusal::Malformed("it holds no record".into())),
        1 => MAX_TRANSACTION_BYTES,
        2..=MAX_RECORDS => MAX_BULK_TRANSACTION_BYTES,
        _ => return Err(Refusal::Malformed(format!("it holds more than {MAX_RECORDS} records"))),
    };
    if size > limit {
        return Err(Refusal::Oversized { size, limit });
    }
    let mut records = Records { count: contents.len(), values: 0, bytes: 0 };
    for (at, content) in contents.iter().enumerate() {
        let malformed =
            |error| Refusal::Malformed(format!("record {at} is not JSON in CBOR: {error}"));
        records.values += codec::scan(content.as_bytes(), Profile::Json).map_err(malformed)?;
        records.bytes += content.as_bytes().len();
    }
    Ok(records)
}
