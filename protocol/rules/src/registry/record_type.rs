//! The entry of a record type, and the cost of checking records, computed before they are checked.
//!
//! A node checks most transactions one by one, as they arrive. A node that catches up, restores a
//! backup or verifies a chain checks all transactions of a block at once. So the cost of a block is
//! limited by a rule of blocks.
//!
//! The unit is a *look*: one schema applied to one value, about 30 ns. Other work is converted into
//! looks by the time that it takes.

use super::{
    Check, CheckCache, DefinitionError, KeyRules, MAX_INDEXED_FIELDS, MAX_RECORD_MOVES,
    MemberStatus, Move, Policy, PolicyError, Privacy, Registry, States, condition::CONDITION_FUEL,
    key_rules::check_fields,
};
use crate::schema::{
    MAX_BASIC_SUBSCHEMAS, MAX_CHECKS, MAX_COMPILE_COST, MAX_PATTERN_READS, Schema, ValidationCost,
};
use minidlt_core::{
    codec::{self, MAX_DEPTH, Profile},
    content::Content,
    limits::{MAX_BULK_TRANSACTION_BYTES, MAX_NAMED_PARTS, MAX_RECORDS},
    types::{Name, Timestamp},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A record type with the number of its changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RecordType {
    /// A JSON Schema (draft 2020-12).
    pub schema: Schema,
    /// Who must endorse a record of this type. If `None`, nobody.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<Policy>,
    /// Left out if its records have no key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keyed: Option<KeyRules>,
    /// Fields that every node indexes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub indexes: Vec<String>,
    /// Since when it has a tally, so that statements can be made; 0 if it always had. Left out if
    /// it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tally_since: Option<Timestamp>,
    /// Records are accepted only while it is active.
    #[serde(default, skip_serializing_if = "MemberStatus::is_active")]
    pub standing: MemberStatus,
    pub revision: u64,
    /// Conditions that its records must meet.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled_if_signed"
    )]
    pub checks: Vec<Check>,
    /// Its version: how often the rules that parties consent to have changed. It rises only if the
    /// type has moves, or if the checks of such a type depend on it.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub terms: u64,
    /// A type with another schema or other checks needs a new one.
    #[serde(skip)]
    pub compiled: CheckCache,
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// Limit: most looks of all transactions in a block. A look compares one value with one part of a
/// schema.
pub const MAX_BLOCK_CHECK_COST: u64 = 8 * MAX_CHECKS;
/// Limit: the looks of a transaction that sets a record type, because its schema must be compiled.
pub const SCHEMA_CHECK_COST: u64 = MAX_BLOCK_CHECK_COST / 2;

/// The number of bytes that a pattern reads in the time of one look.
const PATTERN_BYTES_PER_LOOK: u64 = 8;
/// The number of bytes that are copied and hashed in that time.
const HASHED_BYTES_PER_LOOK: u64 = 32;
/// The looks of a policy's part that finds an organisation in a record, without one more for each
/// step of its pointer.
const LOOKS_PER_NAME: u64 = 3;

/// The looks for reading and writing one record in the state.
const LOOKS_PER_REVISION: u64 = 256;
/// The looks for changing the two balances of a move.
const LOOKS_PER_MOVE: u64 = 256;
/// The looks for each value and each move with `each`: any few values might be an item.
const LOOKS_PER_ITEM_VALUE: u64 = 64;
/// The looks for each value of records whose type has references: any value might name a record
/// that must be read.
const LOOKS_PER_LINK: u64 = 32;
/// The looks for filling in and evaluating one part of a policy, for an old and a new content.
const LOOKS_PER_PART: u64 = 8;
/// The number of bytes whose characters are counted, or that are looked up as a name, in the time
/// of one look.
const COUNTED_BYTES_PER_LOOK: u64 = 256;
/// The looks for decoding and comparing a value once more.
const LOOKS_PER_COMPARISON: u64 = 16;

const _: () = {
    assert!(MAX_COMPILE_COST <= SCHEMA_CHECK_COST);
    let a_record = MAX_NAMED_PARTS as u64 * (LOOKS_PER_NAME + MAX_DEPTH as u64);
    let named = MAX_RECORDS as u64 * a_record + MAX_BULK_TRANSACTION_BYTES as u64;
    let most = MAX_CHECKS + MAX_PATTERN_READS / PATTERN_BYTES_PER_LOOK + named;
    assert!(most <= MAX_BLOCK_CHECK_COST, "any transaction fits a block");
};

/// The size of a transaction's records.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Records {
    pub count: usize,
    /// The number of values in all records, nested ones included.
    pub values: usize,
    /// The encoded size of all records.
    pub bytes: usize,
}

impl Records {
    /// The size of one record with these contents.
    pub(crate) fn one<'a>(contents: impl IntoIterator<Item = &'a Content>) -> Self {
        contents.into_iter().map(Content::as_bytes).fold(Self::default(), |sum, bytes| Self {
            count: 1,
            values: sum.values + codec::scan(bytes, Profile::Json).unwrap_or(0),
            bytes: sum.bytes + bytes.len(),
        })
    }
}

impl RecordType {
    /// The first revision of a type that has only a schema.
    pub fn new(schema: Schema) -> Self {
        let (policy, keyed, indexes, standing, checks, compiled) = Default::default();
        Self {
            schema,
            policy,
            keyed,
            indexes,
            tally_since: None,
            standing,
            revision: 0,
            checks,
            terms: 0,
            compiled,
        }
    }

    pub fn states(&self) -> Option<&States> {
        self.keyed.as_ref()?.states.as_ref()
    }

    pub fn moves(&self) -> &[Move] {
        self.keyed.as_ref().map(|rules| rules.moves.as_slice()).unwrap_or_default()
    }

    pub fn privacy(&self) -> Option<&Privacy> {
        self.keyed.as_ref()?.private.as_ref()
    }

    /// All its policies.
    pub fn policies(&self) -> impl Iterator<Item = &Policy> {
        self.policy.iter().chain(self.keyed.iter().flat_map(KeyRules::policies))
    }

    /// Returns the policy of a type without a key, filled in for a private content. `None` unless
    /// the policy depends on the content, which only the holders can read.
    pub fn policy_for_private(&self, content: &Content) -> Option<Policy> {
        let policy = self.policy.as_ref().filter(|policy| policy.looks_into_records())?;
        Some(policy.for_content(&content.to_json().unwrap_or_default()))
    }

    /// Checks its policies. A type that is not active may have one that cannot be met. Otherwise,
    /// an unused type could prevent members from leaving.
    pub fn check_policies(&self, registry: &Registry) -> Result<(), PolicyError> {
        self.policies().try_for_each(|policy| {
            policy.check(true)?;
            if self.standing.is_active() { policy.check_meetable(registry) } else { Ok(()) }
        })
    }

    /// The part of [`Self::check_definition`] that needs no registry.
    pub fn check_lists(&self) -> Result<(), DefinitionError> {
        check_fields("indexes", &self.indexes, (0, MAX_INDEXED_FIELDS))?;
        self.keyed.as_ref().map_or(Ok(()), KeyRules::check)
    }

    /// Checks its key, references, states, indexes and holders, as the type `name`.
    pub fn check_definition(
        &self,
        name: &Name,
        registry: &Registry,
    ) -> Result<(), DefinitionError> {
        let types = &registry.record_types;
        check_fields("indexes", &self.indexes, (0, MAX_INDEXED_FIELDS))?;

        fn key(of: &RecordType) -> Option<(&[String], bool)> {
            of.keyed.as_ref().map(|rules| (rules.key.as_slice(), rules.common))
        }
        if types.get(name).is_some_and(|before| key(before) != key(self)) {
            return Err(DefinitionError::OtherKey);
        }

        let Some(rules) = &self.keyed else { return Ok(()) };
        rules.check()?;
        self.check_moves(name, rules, registry)?;

        if rules.private.is_none() && registry.privacy(name).is_some() {
            return Err(DefinitionError::StaysPrivate);
        }
        let is_kept = |pointer: &str| {
            rules.private.iter().flat_map(Privacy::pointers).any(|it| it == pointer)
        };
        if let Some(lost) =
            registry.privacy(name).and_then(|before| before.pointers().find(|it| !is_kept(it)))
        {
            return Err(DefinitionError::PointerRemoved(lost.into()));
        }

        let is_member = |entry: &str| {
            entry.parse().is_ok_and(|name: Name| registry.organisations.contains_key(&name))
        };
        if let Some(stranger) =
            rules.private.iter().flat_map(Privacy::names).find(|entry| !is_member(entry))
        {
            return Err(DefinitionError::Stranger(stranger.into()));
        }

        let is_unfit =
            |target: &&Name| *target != name && types.get(target).and_then(key).is_none();
        rules
            .references
            .values()
            .find(is_unfit)
            .map_or(Ok(()), |target| Err(DefinitionError::Target(target.clone())))
    }

    /// The looks for checking and executing edits. `records` counts their old contents, too.
    pub fn revision_cost(&self, records: &Records) -> u64 {
        let Some(KeyRules { key, fixed, references, .. }) = &self.keyed else { return 0 };
        let links = if references.is_empty() { 0 } else { LOOKS_PER_LINK };
        let of_value = (key.len() + fixed.len() + references.len()) as u64 + links;

        // An edit meets at most two of the policies.
        let parts = 2 * self.policies().map(Policy::size).max().unwrap_or(1) as u64;
        let of_record = LOOKS_PER_REVISION + parts * LOOKS_PER_PART;

        // For a tally, each pointer is followed in the old and the new content. It may name another
        // party, whose excerpt of the transaction is then hashed.
        let pointers =
            self.tally_since.map_or(0, |_| self.policies().flat_map(Policy::pointers).count())
                as u64;
        let of_pointer = 2 * LOOKS_PER_NAME * records.count as u64
            + records.bytes as u64 / HASHED_BYTES_PER_LOOK;

        self.validation_cost(records)
            .saturating_add(
                of_value * records.values as u64
                    + of_record * records.count as u64
                    + pointers * of_pointer,
            )
            .saturating_add(self.moves_cost(records))
    }

    /// The part of [`Self::revision_cost`] that is due to moves. Each move reads the contents
    /// again, and may name two more parties for a tally.
    pub(crate) fn moves_cost(&self, records: &Records) -> u64 {
        let [count, values, bytes] =
            [records.count, records.values, records.bytes].map(|number| number as u64);
        let of_items =
            (LOOKS_PER_ITEM_VALUE * values).min(LOOKS_PER_MOVE * MAX_RECORD_MOVES as u64 * count);
        let of_balances =
            |one: &Move| if one.each.is_some() { of_items } else { LOOKS_PER_MOVE * count };

        let of_condition = |stated: &Move| {
            let evaluations = if stated.each.is_some() {
                values.min(MAX_RECORD_MOVES as u64 * count)
            } else {
                count
            };
            stated.when.as_ref().map_or(0, |_| CONDITION_FUEL * evaluations + bytes)
        };

        let of_reading = 4 * values + bytes / PATTERN_BYTES_PER_LOOK;
        self.moves()
            .iter()
            .map(|stated| of_balances(stated) + of_condition(stated) + of_reading)
            .sum()
    }

    /// The looks that version 4 of the rules adds. Long text is read again by each part of the
    /// schema and on the way to each field, a fixed field within another is compared again, and the
    /// policies of earlier steps are filled in.
    pub fn rereading_cost(&self, records: &Records) -> u64 {
        let [values, bytes] = [records.values, records.bytes].map(|number| number as u64);
        let of_schema = self.schema.load().checks.min(MAX_BASIC_SUBSCHEMAS as u64) * bytes
            / COUNTED_BYTES_PER_LOOK;
        let Some(KeyRules { key, fixed, references, states, .. }) = &self.keyed else {
            return of_schema;
        };

        let steps = states.iter().flat_map(|states| &states.steps);
        let parts: usize = steps.map(|step| 1 + step.policy.as_ref().map_or(0, Policy::size)).sum();
        let of_steps = parts as u64 * LOOKS_PER_PART * records.count as u64;

        let fields = (key.len() + fixed.len() + references.len()) as u64;
        let nested = fixed
            .iter()
            .map(|field| field.matches('.').count().min(fixed.len() - 1))
            .max()
            .unwrap_or(0);

        of_schema
            + of_steps
            + fields * bytes / PATTERN_BYTES_PER_LOOK
            + nested as u64 * LOOKS_PER_COMPARISON * values
    }

    /// The looks for checking these records, whether they fit or not.
    pub fn validation_cost(&self, records: &Records) -> u64 {
        let [count, values, bytes] =
            [records.count, records.values, records.bytes].map(|number| number as u64);
        let ValidationCost { checks, patterns } = self.schema.load();
        let read = patterns.saturating_mul(bytes) / PATTERN_BYTES_PER_LOOK;

        // Longer pointers find nothing, because no record is nested deeper.
        let steps = |pointer: &str| pointer.split('/').skip(1).take(MAX_DEPTH).count() as u64;
        let pointers = self.policy.iter().flat_map(Policy::pointers);
        let names: u64 = pointers.map(|pointer| LOOKS_PER_NAME + steps(pointer)).sum();
        // To find names, the records are decoded a second time.
        let named = if names > 0 { values.saturating_add(names.saturating_mul(count)) } else { 0 };

        [checks.saturating_mul(values), read, named].into_iter().fold(0, u64::saturating_add)
    }
}
