//! How much of the limits of blocks and of the mempool a transaction uses.

use super::{Effect, Transaction};
use crate::{contract, governance::Change, record_type::SCHEMA_CHECK_COST, registry::Registry};

/// The cost of a change of custody, in looks: when it is executed, a transaction of up to 1 MiB is read from the ledger.
const CUSTODY_COST: u64 = 1 << 16;
/// The cost of a change of members or policies, in looks: all policies are checked against all members.
const CHANGE_COST: u64 = 1 << 16;
/// The cost of a private record with a key or with `needs`, in looks: its entries are read, and a policy is evaluated.
const TAGGED_COST: u64 = 1 << 11;

impl Transaction {
    /// The size of the module that it contains.
    pub fn module_bytes(&self) -> u64 {
        match &self.effect {
            Effect::Contract(change) => change.module().map_or(0, |module| module.as_slice().len() as u64),
            _ => 0,
        }
    }

    /// The estimated cost of compiling the module that it contains or approves. Nodes keep all modules compiled that
    /// are more than proposed.
    pub fn work(&self, registry: &Registry) -> u64 {
        let Effect::Contract(change) = &self.effect else { return 0 };
        // A module that is not acceptable cannot be in a block.
        self.module().ok().flatten().map_or_else(|| contract::work_of_approval(change, registry), |module| module.work)
    }

    /// The fuel that it may use.
    pub fn fuel(&self) -> u64 {
        match &self.effect {
            Effect::Contract(change) => change.fuel(),
            Effect::Invoke(invoke) => invoke.fuel,
            Effect::Records { .. }
            | Effect::Revise(_)
            | Effect::Private(_)
            | Effect::Custody(_)
            | Effect::Evidence(_)
            | Effect::Change(_) => 0,
        }
    }

    /// The number of records.
    pub fn records(&self) -> usize {
        match &self.effect {
            Effect::Records { records, .. } => records.count,
            Effect::Revise(edits) => edits.count(),
            Effect::Private(_) => 1,
            Effect::Custody(_) | Effect::Evidence(_) | Effect::Change(_) | Effect::Contract(_) | Effect::Invoke(_) => 0,
        }
    }

    /// The cost of checking its records or its schema again by this registry, in the unit of [`crate::record_type`].
    pub fn validation_cost(&self, registry: &Registry) -> u64 {
        match &self.effect {
            Effect::Records { record_type: Some(name), records } => {
                registry.record_types.get(name).map_or(0, |record_type| record_type.validation_cost(records))
            }
            Effect::Revise(edits) => edits.cost(registry),
            Effect::Change(change) if matches!(**change, Change::SetRecordType(_)) => SCHEMA_CHECK_COST,
            // The first version of the rules does not count them.
            Effect::Change(_) if registry.rules.is_first() => 0,
            Effect::Change(_) => CHANGE_COST,
            Effect::Custody(_) => CUSTODY_COST,
            Effect::Private(private) if private.keyed.is_some() || private.needs.is_some() => TAGGED_COST,
            Effect::Records { record_type: None, .. } | Effect::Private(_) | Effect::Evidence(_) => 0,
            Effect::Contract(_) | Effect::Invoke(_) => 0,
        }
    }

    /// The encoded size, in bytes.
    pub fn size(&self) -> usize {
        self.bytes.as_slice().len()
    }

    /// The memory that it takes in the mempool, in bytes. The arguments of a call are kept as text as well.
    pub fn waiting_size(&self) -> usize {
        let text = if let Effect::Invoke(invoke) = &self.effect { invoke.input.len() } else { 0 };
        self.size() + text
    }
}
