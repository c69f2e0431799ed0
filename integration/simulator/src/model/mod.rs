//! What has happened, as an observer sees it who can read every committed transaction and every
//! private content. It predicts nothing, and shares no code with the ledger: it reads JSON, and
//! knows the rules from the manual.

mod address;
mod agreements;
mod authority;
mod balances;
pub mod changes;
mod cover;
mod dates;
mod decisions;
mod definitions;
mod endorsers;
mod extract;
mod fields;
mod inventory;
mod links;
mod members;
mod obligations;
mod observer;
mod policy;
mod record;
mod terms;
mod validity;
mod versions;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

pub use self::{
    address::RecordAddress,
    balances::{Account, Balance, Balances, Flows, LIMIT, Route, is_circular},
    cover::Movement,
    dates::Turnover,
    decisions::{Decisions, ListedExtract},
    definitions::{
        Book, Check, Condition, Control, Definitions, KeyRules, Move, Privacy, RecordType, Schema,
        States, Step, compact,
    },
    extract::{ContentName, Effect, Entry, Extract, Root, Slot, Statement},
    fields::{Amount, Fields, PADDING},
    inventory::{Inventory, Item, ItemKind, organisations},
    members::{Member, Org, Role},
    observer::Commit,
    policy::Policy,
    record::{Custody, Origin, Record, RecordName, Revision},
    terms::{Breach, Transition},
    validity::{Flaw, flaw_of_form},
};

#[derive(Debug, Clone, Default)]
pub struct Model {
    /// The version of the rules of the last block.
    pub rules: u32,
    pub definitions: Arc<Definitions>,
    /// The earlier definitions, each with when it was replaced.
    replaced: Vec<(Arc<Definitions>, u64)>,
    /// The current members, each with the organisation whose node serves it.
    pub hosts: BTreeMap<Org, Org>,
    pub dishonest: BTreeSet<Org>,
    pub records: Vec<Record>,
    pub balances: Balances,
    /// What the records say, whatever was restated.
    pub turnover: Turnover,
    pub decisions: Decisions,
    pub inventory: Inventory,
    /// The number of transactions that took effect.
    pub commits: usize,
}

impl Model {
    pub fn new(rules: u32, mut definitions: Definitions, dishonest: BTreeSet<Org>) -> Self {
        // Shrinking can empty a type's `private`, which the ledger then does not get.
        for record_type in definitions.types.values_mut() {
            record_type.keyed.private.take_if(|privacy| privacy.holders.is_empty());
        }
        Self {
            rules,
            definitions: definitions.into(),
            hosts: Org::FOUNDERS.map(|founder| (founder, founder)).into(),
            dishonest,
            ..Self::default()
        }
    }

    /// The replaced definitions under which holders may have endorsed a transaction.
    pub fn definitions_since(&self, origin: &Origin) -> impl Iterator<Item = &Definitions> {
        let since = self.replaced.iter().filter(|(_, time)| *time >= origin.signed_millis);
        since.map(|(definitions, _)| &**definitions)
    }

    /// Those before the last change.
    pub fn former_definitions(&self) -> &Definitions {
        self.replaced.last().map_or(&self.definitions, |(definitions, _)| definitions)
    }

    pub fn is_member(&self, organisation: Org) -> bool {
        self.hosts.contains_key(&organisation)
    }

    /// All who can still sign.
    pub fn everybody(&self) -> Vec<Member> {
        self.hosts.keys().flat_map(|member| Role::ALL.map(|role| member.member(role))).collect()
    }

    pub fn has_honest_node(&self, organisation: Org) -> bool {
        self.hosts
            .get(&organisation)
            .is_some_and(|host| self.is_member(*host) && !self.dishonest.contains(host))
    }

    /// Whether it moves books whose keeper is dishonest. Of promises 1 to 4, only the last then
    /// holds.
    pub fn has_dishonest_keeper(&self, record: &Record) -> bool {
        self.definitions
            .keeper_of(&record.name.record_type)
            .is_some_and(|keeper| self.dishonest.contains(&keeper))
    }

    /// `None` unless exactly one record has this name. Checkers use [`Self::namesakes`] instead.
    pub fn record(&self, name: &RecordName) -> Option<&Record> {
        let mut namesakes = self.records.iter().filter(|record| record.name == *name);
        namesakes.next().filter(|_| namesakes.next().is_none())
    }
}
