//! How much of the limits of blocks and of the mempool a transaction uses.

use super::{Content, Effect, Refusal, Transaction};
use crate::{
    contract,
    edits::Demand,
    governance::{Change, ChangeRefused},
    record_type::{MAX_BLOCK_CHECK_COST, Records, SCHEMA_CHECK_COST, Schema},
    registry::{MAX_CHECK_FUEL, MAX_CHECKS_COMPILE_COST, Policy, RecordType, Registry},
};
use minidlt_core::{
    private::PrivateContent,
    types::{Name, RulesVersion},
};

/// The cost of a change of custody or a withdrawal, in looks: a transaction of up to 1 MiB is read
/// from the ledger.
const CUSTODY_COST: u64 = 1 << 16;
/// The cost of a change of members or policies, in looks: all policies are checked against all
/// members.
const CHANGE_COST: u64 = 1 << 16;
/// The cost of a private record with a key or with `needs`, in looks: its entries are read, and a
/// policy is evaluated.
const TAGGED_COST: u64 = 1 << 11;

/// Limit: most objects in a record with a type; checked on arrival only. Decoded, even the smallest
/// takes 600 bytes.
pub const MAX_OBJECTS: usize = 1 << 15;

/// Records of so many looks take about as long as a few signatures.
const LIGHT_COST: u64 = 1 << 13;
/// Ordinary records stay well below these: looks for a byte, further looks for an edit, and values
/// in a KiB.
const BULK_COST_PER_BYTE: u64 = 8;
const BULK_COST_PER_EDIT: u64 = 512;
const BULK_VALUES_PER_KIB: usize = 256;
/// Ordinary moves take fewer looks for a byte, and add no weight.
const BULK_MOVES_PER_BYTE: u64 = 32;
/// About what the signed part of a private record has.
const VALUES_PER_PRIVATE_RECORD: usize = 16;

/// How long checking a transaction may take. It is no rule of blocks: nodes use it to share their
/// time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Weight {
    Light,
    /// Long, but in proportion to its size.
    Bulk,
    Heavy,
}

impl Weight {
    /// Of records that take so many looks, and have so many values and bytes.
    pub fn of(looks: u64, values: usize, bytes: usize) -> Self {
        let is_ordinary = looks <= BULK_COST_PER_BYTE * bytes as u64
            && values <= BULK_VALUES_PER_KIB * bytes / 1024;
        match looks.max(values as u64) {
            ..=LIGHT_COST => Self::Light,
            _ if is_ordinary => Self::Bulk,
            _ => Self::Heavy,
        }
    }
}

impl Transaction {
    pub fn weight(&self, registry: &Registry) -> Weight {
        let has_ca = matches!(
            &self.effect,
            Effect::Change(change)
                if matches!(
                    **change,
                    Change::AddOrganisation(_) | Change::Join(_) | Change::ReplaceAdmin(_) | Change::ChangeOrganisation(_)
                )
        );
        if has_ca
            || self.module_bytes() > 0
            || !self.new_schemas(registry).is_empty()
            || self.sets_checks()
        {
            return Weight::Heavy;
        }
        let edits = self.edit_count() as u64;
        let values = self.typed_records().map(|(_, records)| records.values).sum::<usize>();
        let values = values + VALUES_PER_PRIVATE_RECORD * self.private_records().len();
        Weight::of(
            self.usual_cost(registry).saturating_sub(BULK_COST_PER_EDIT * edits),
            values,
            self.size(),
        )
    }

    /// The weight of checking the contents of its private records.
    pub fn content_weight(&self, contents: &[PrivateContent], registry: &Registry) -> Weight {
        // A join reads earlier revisions for their attachments, however small it is itself.
        if self.private_records().iter().any(|private| !private.joining.is_empty()) {
            return Weight::Heavy;
        }
        let mut looks = 0_u64;
        let mut values = 0;
        let mut bytes = 0;
        for (private, content) in self.private_records().iter().zip(contents) {
            let Some(found) = private.definition(registry) else {
                continue;
            };
            let size = Records::one([&content.record]);
            looks += found.usual_check_cost(&size);
            looks += found.validation_cost(&size).max(found.revision_cost(&size))
                + found.rereading_cost(&size);
            values += size.values;
            bytes += size.bytes;
        }
        Weight::of(
            looks.saturating_sub(BULK_COST_PER_EDIT * contents.len().saturating_sub(1) as u64),
            values,
            bytes,
        )
    }

    /// Refuses what the rules in force allow, but would take too much time or memory to verify, or
    /// could not work. This is a check on arrival only, and never refuses a light transaction.
    pub fn check_cost(&self, registry: &Registry) -> Result<(), Refusal> {
        if let [set] = self.new_schemas(registry)
            && !registry.rules.meters_schema_compiling()
        {
            Schema::compile_by(&set.schema, RulesVersion::LATEST).map_err(ChangeRefused::from)?;
        }
        self.check_refs(registry)?;
        self.check_pointers(registry)?;
        let has_too_many =
            |content: &Content| content.in_place().is_ok_and(|json| json.objects() > MAX_OBJECTS);
        if let Effect::Records { record_type: Some(_), records } = &self.effect
            && records.values > MAX_OBJECTS
            && let Some(at) = self.contents()?.iter().position(has_too_many)
        {
            return Err(Refusal::Malformed(format!(
                "record {at} has more than {MAX_OBJECTS} objects; divide it"
            )));
        }
        Ok(())
    }

    fn typed_records(&self) -> impl Iterator<Item = (&Name, &Records)> {
        let (plain, keyed) = match &self.effect {
            Effect::Records { record_type: Some(name), records } => {
                (Some((name, records)), &[][..])
            }
            Effect::Revise { edits, .. } => (None, &edits.0[..]),
            _ => (None, &[][..]),
        };
        plain.into_iter().chain(keyed.iter().map(|(name, records)| (name, records)))
    }

    pub(super) fn sum_by_type(
        &self,
        registry: &Registry,
        looks: impl Fn(&RecordType, &Records) -> u64,
    ) -> u64 {
        let each = self
            .typed_records()
            .map(|(name, size)| self.versions.cost(name, registry, |of| looks(of, size)));
        each.fold(0, u64::saturating_add)
    }

    /// The fuel for the checks of its public records.
    pub(super) fn check_fuel(&self, registry: &Registry) -> u64 {
        let fuel = self.sum_by_type(registry, |record_type, records| {
            record_type.check_fuel(records, record_type.has_agreed_links(registry.rules))
        });
        fuel.min(MAX_CHECK_FUEL)
    }

    fn usual_cost(&self, registry: &Registry) -> u64 {
        let moves = self
            .sum_by_type(registry, RecordType::moves_cost)
            .min(BULK_MOVES_PER_BYTE * self.size() as u64);
        let checks = self.sum_by_type(registry, RecordType::usual_check_cost);
        self.records_cost(registry).saturating_sub(moves).saturating_add(checks)
    }

    /// The looks for its public records from version 4 of the rules on. What fitted a block before
    /// still does.
    fn records_cost(&self, registry: &Registry) -> u64 {
        let base = self.typed_records().next().map_or(0, |_| self.base_cost(registry));
        let added = self.sum_by_type(registry, RecordType::rereading_cost);
        base + added.min(MAX_BLOCK_CHECK_COST.saturating_sub(base))
    }

    /// The size of the module that it contains.
    pub fn module_bytes(&self) -> u64 {
        match &self.effect {
            Effect::Contract(change) => {
                change.module().map_or(0, |module| module.as_slice().len() as u64)
            }
            _ => 0,
        }
    }

    /// The estimated cost of compiling the module that it contains or approves. Nodes keep all
    /// modules compiled that are more than proposed.
    pub fn work(&self, registry: &Registry) -> u64 {
        let Effect::Contract(change) = &self.effect else { return 0 };
        // A module that is not acceptable cannot be in a block.
        self.module()
            .ok()
            .flatten()
            .map_or_else(|| contract::work_of_approval(change, registry), |module| module.work)
    }

    /// The fuel that it may use.
    pub fn fuel(&self) -> u64 {
        match &self.effect {
            Effect::Contract(change) => change.fuel(),
            Effect::Invoke(invoke) => invoke.fuel,
            Effect::Records { .. }
            | Effect::Revise { .. }
            | Effect::Custody(_)
            | Effect::Evidence(_)
            | Effect::Decide(_)
            | Effect::Withdraw(_)
            | Effect::Change(_) => 0,
        }
    }

    /// The number of its public edits.
    pub fn edit_count(&self) -> usize {
        self.effect.edits().map_or(0, |edits| edits.count())
    }

    /// The number of records.
    pub fn records(&self) -> usize {
        match &self.effect {
            Effect::Records { records, .. } => records.count,
            Effect::Revise { edits, private } => edits.count() + private.len(),
            Effect::Withdraw(_)
            | Effect::Custody(_)
            | Effect::Evidence(_)
            | Effect::Decide(_)
            | Effect::Change(_)
            | Effect::Contract(_)
            | Effect::Invoke(_) => 0,
        }
    }

    /// The cost of checking its records or its schema again by this registry, in the unit of
    /// [`crate::record_type`].
    pub fn validation_cost(&self, registry: &Registry) -> u64 {
        let public = match &self.effect {
            Effect::Records { .. } | Effect::Revise { .. } if registry.rules.charges_for_text() => {
                self.records_cost(registry)
            }
            _ => self.base_cost(registry),
        };
        let tagged = self
            .private_records()
            .iter()
            .filter(|it| it.keyed.is_some() || it.needs.is_some())
            .count() as u64;
        // Any batch fits a block by itself.
        public
            + (tagged * TAGGED_COST + self.check_fuel(registry))
                .min(MAX_BLOCK_CHECK_COST.saturating_sub(public))
    }

    fn base_cost(&self, registry: &Registry) -> u64 {
        match &self.effect {
            Effect::Records { record_type: Some(name), records } => registry
                .record_types
                .get(name)
                .map_or(0, |record_type| record_type.validation_cost(records)),
            Effect::Revise { .. } => self.sum_by_type(registry, RecordType::revision_cost),
            Effect::Change(_) if self.sets_checks() => SCHEMA_CHECK_COST + MAX_CHECKS_COMPILE_COST,
            Effect::Change(change)
                if change.definitions().is_some() || !change.types_set().is_empty() =>
            {
                SCHEMA_CHECK_COST
            }
            // The first version of the rules does not count them.
            Effect::Change(_) if !registry.rules.charges_for_changes() => 0,
            Effect::Change(_) => CHANGE_COST,
            Effect::Custody(_) | Effect::Withdraw(_) => CUSTODY_COST,
            Effect::Records { record_type: None, .. } | Effect::Evidence(_) | Effect::Decide(_) => {
                0
            }
            Effect::Contract(_) | Effect::Invoke(_) => 0,
        }
    }

    /// The encoded size, in bytes.
    pub fn size(&self) -> usize {
        self.bytes.as_slice().len()
    }

    /// The memory that it takes while it waits, in bytes: its encoding, and what is kept beside
    /// that.
    pub fn waiting_size(&self) -> usize {
        let decoded = match &self.effect {
            Effect::Invoke(invoke) => invoke.input.len(),
            Effect::Revise { private, .. } if self.is_batch() => {
                self.size() + size_of_val(&private[..])
            }
            Effect::Change(_) | Effect::Contract(_) | Effect::Decide(_) => self.size(),
            _ => 0,
        };
        let of_demand = |Demand { policy, .. }: &Demand| {
            policy.size() * size_of::<Policy>() + policy.pointers().map(str::len).sum::<usize>()
        };
        self.size()
            + decoded
            + self.consent.iter().flat_map(|consent| &consent.demands).map(of_demand).sum::<usize>()
    }

    /// The room that it takes as a proposal, in bytes. Its records are checked again at each start,
    /// so costly ones count as the ordinary ones that take as long.
    pub fn proposal_size(&self, registry: &Registry) -> usize {
        self.waiting_size().max(
            (self.usual_cost(registry).min(MAX_BLOCK_CHECK_COST) / BULK_COST_PER_BYTE) as usize,
        )
    }
}
