//! Makes a history from a seed. It looks at the model, so that most actions make sense, but follows
//! no scenario.

mod acceptances;
mod additions;
mod applications;
mod authority;
mod collusion;
mod commands;
mod custody;
mod dates;
mod definitions;
mod edits;
mod forgeries;
mod garbling;
mod governance;
mod intent;
mod late_funds;
mod lies;
mod nodes;
mod parties;
mod payments;
mod proofs;
mod proposals;
mod races;
mod recovery;
mod restatements;
mod rings;
mod second_year;
mod sheets;
mod versions;

use std::collections::{BTreeSet, VecDeque};

use minidlt_protocol::types::RulesVersion;

use crate::{
    feature::Feature,
    history::{Action, Request, Setup, Timing, Transaction},
    model::{Definitions, Member, Model, Org, Record, Role},
    world::World,
};

/// The oldest version of the rules that a node runs.
pub const OLDEST_RULES: u32 = RulesVersion::PREVIOUS.get();

/// Makes one kind of action, if it is possible now.
type Source = fn(&mut Generator, &World, &Model) -> Option<Action>;

/// Each with its weight, and the features that it needs.
const SOURCES: &[(Source, u32, &[Feature])] = &[
    (Generator::edit, 120, &[]),
    (Generator::begin_collusion, 60, &[Feature::Collusion]),
    (Generator::probe, 12, &[]),
    (Generator::garble_edit, 8, &[]),
    (Generator::garble_definition, 4, &[]),
    (Generator::forgery, 30, &[Feature::Dishonesty]),
    //
    (Generator::take_measure, 30, &[Feature::Authority]),
    (Generator::overrule, 14, &[Feature::Authority]),
    (Generator::freeze_payer, 10, &[Feature::Authority]),
    (Generator::set_authority, 3, &[Feature::Authority, Feature::BookChanges]),
    (Generator::introduce_credit, 120, &[Feature::Authority]),
    (Generator::close, 10, &[Feature::ValueDates]),
    (Generator::close_before_payment, 14, &[Feature::Authority, Feature::ValueDates]),
    (Generator::pass_day, 6, &[Feature::ValueDates]),
    (Generator::spend_credit, 20, &[Feature::Authority]),
    (Generator::pay_on_closed_day, 12, &[Feature::ValueDates]),
    (Generator::pay_from_neighbour, 10, &[]),
    (Generator::pay_fee, 8, &[]),
    (Generator::race_with_act, 30, &[Feature::Races]),
    (Generator::race_for_record, 5, &[Feature::Races]),
    (Generator::race_with_target, 14, &[Feature::References]),
    (Generator::create_ring, 18, &[Feature::Races]),
    (Generator::settle_ring, 600, &[Feature::Races]),
    //
    (Generator::excess, 5, &[Feature::Privacy]),
    (Generator::inside_forgery, 20, &[Feature::Dishonesty, Feature::Privacy]),
    (Generator::lie, 60, &[Feature::Dishonesty, Feature::Privacy]),
    (Generator::false_restatement, 70, &[Feature::Dishonesty, Feature::Privacy]),
    (Generator::false_release, 25, &[Feature::Dishonesty, Feature::Privacy]),
    (Generator::garble_restatement, 2, &[Feature::Dishonesty, Feature::Privacy]),
    (Generator::circle, 6, &[Feature::RecordAssets]),
    (Generator::understate, 250, &[Feature::Losses, Feature::Outages, Feature::Privacy]),
    (Generator::late_funds, 25, &[Feature::Losses, Feature::Privacy]),
    (Generator::flawed_block, 20, &[Feature::Dishonesty, Feature::Privacy]),
    (Generator::book_loss, 240, &[Feature::Losses, Feature::Privacy]),
    (Generator::restate_missing, 150, &[Feature::Losses, Feature::Privacy]),
    (Generator::restate_again, 25, &[Feature::Losses, Feature::Privacy]),
    (Generator::use_misstated, 80, &[Feature::Losses, Feature::Privacy]),
    (Generator::release, 40, &[Feature::Losses, Feature::Privacy]),
    //
    (Generator::send, 20, &[Feature::Proposals]),
    (Generator::propose, 6, &[Feature::Proposals]),
    (Generator::withdraw, 6, &[Feature::Proposals]),
    (Generator::own_block, 20, &[Feature::Proposals, Feature::Dishonesty]),
    (Generator::replace_party, 25, &[Feature::PartyChanges, Feature::Privacy]),
    (Generator::pass_on, 20, &[Feature::RecordAssets, Feature::Privacy]),
    (Generator::void_transaction, 50, &[Feature::Proposals, Feature::Dishonesty]),
    (Generator::approve, 6, &[]),
    (Generator::load, 20, &[Feature::Sheets]),
    (Generator::report, 30, &[Feature::Sheets, Feature::Matching]),
    (Generator::run, 7, &[Feature::Sheets]),
    (Generator::repeat, 10, &[Feature::Sheets]),
    //
    (Generator::send_bill, 16, &[Feature::Intent]),
    (Generator::remark_on_issue, 3, &[Feature::Intent]),
    (Generator::step_by_key, 10, &[Feature::Intent]),
    (Generator::step_by_filter, 7, &[Feature::Intent]),
    (Generator::upgrade_records, 4, &[Feature::Intent, Feature::TypeChanges]),
    (Generator::answer_bill, 8, &[Feature::Intent]),
    (Generator::edit_with_library, 4, &[Feature::Intent]),
    (Generator::load_some_columns, 7, &[Feature::Intent]),
    (Generator::reload_after_correction, 3, &[Feature::Intent]),
    (Generator::correct_break, 5, &[Feature::Intent, Feature::Matching]),
    (Generator::name_new_holder, 2, &[Feature::Intent, Feature::Privacy]),
    (Generator::repeat_deal, 7, &[Feature::Intent]),
    //
    (Generator::change_type, 16, &[Feature::TypeChanges]),
    (Generator::apply_application, 12, &[Feature::TypeChanges]),
    (Generator::change_moves, 5, &[Feature::TypeChanges]),
    (Generator::upgrade, 25, &[Feature::TypeChanges]),
    (Generator::upgrade_past_approval, 10, &[Feature::TypeChanges]),
    (Generator::step_without_version, 10, &[Feature::TypeChanges, Feature::References]),
    (Generator::upgrade_sold_asset, 14, &[Feature::TypeChanges, Feature::RecordAssets]),
    (Generator::open_later_link, 14, &[Feature::TypeChanges, Feature::References]),
    (Generator::add_party, 8, &[Feature::TypeChanges, Feature::Privacy]),
    (Generator::add_party_again, 3, &[Feature::TypeChanges, Feature::Privacy]),
    (Generator::pad, 3, &[]),
    (Generator::name_unit, 1, &[Feature::BookChanges]),
    (Generator::create_under_old_version, 8, &[Feature::TypeChanges]),
    (Generator::forge_version, 12, &[Feature::TypeChanges]),
    (Generator::use_target, 20, &[Feature::References]),
    (Generator::end_target, 12, &[Feature::References]),
    (Generator::cancel_stranded, 20, &[Feature::Removals]),
    (Generator::accept_type, 20, &[Feature::TypeChanges, Feature::Privacy]),
    (Generator::set_issuer, 2, &[Feature::BookChanges]),
    (Generator::host, 20, &[Feature::Hosting]),
    (Generator::remove, 3, &[Feature::Removals]),
    (Generator::adopt_rules, 40, &[Feature::Adoption]),
    (Generator::recover, 4, &[Feature::Recovery]),
    (Generator::administer, 30, &[Feature::Administration]),
    (Generator::resume_clerk, 60, &[Feature::Administration]),
    (Generator::use_contract, 13, &[Feature::Administration]),
    (Generator::publish_notice, 8, &[Feature::Documents]),
    (Generator::attach, 12, &[Feature::Documents]),
    (Generator::define, 80, &[Feature::LateDefinitions]),
    (Generator::mixed_batch, 40, &[Feature::Batches, Feature::Privacy]),
    (Generator::widen_privacy, 1, &[Feature::TypeChanges, Feature::Privacy]),
    (Generator::withdraw_for_correction, 2, &[Feature::Proposals]),
    (Generator::prove, 3, &[]),
    (Generator::rebuild, 1, &[]),
    //
    (Generator::wait, 5, &[Feature::Deadlines]),
    (Generator::outage, 30, &[Feature::Outages]),
    (Generator::wipe, 3, &[Feature::Losses, Feature::Privacy]),
    (Generator::archive, 7, &[Feature::Losses, Feature::Privacy]),
    (Generator::lose, 5, &[Feature::Losses, Feature::Privacy]),
    (Generator::react_to_loss, 10, &[Feature::Losses, Feature::Privacy]),
    (Generator::purge, 6, &[Feature::Purges, Feature::Privacy]),
    (Generator::purge_item, 9, &[Feature::Purges, Feature::Privacy]),
    (Generator::purge_policy, 18, &[Feature::Purges, Feature::PurgePolicy, Feature::Privacy]),
    (Generator::purge_by_later_policy, 3, &[Feature::PurgePolicy, Feature::Privacy]),
    (Generator::change_holder, 12, &[Feature::PartyChanges, Feature::Privacy]),
    (Generator::memo, 4, &[Feature::Shares, Feature::Privacy]),
    (Generator::share, 10, &[Feature::Shares, Feature::Privacy]),
    (Generator::forge_private_edit, 12, &[Feature::Privacy]),
    (Generator::forge_custody, 3, &[Feature::Privacy]),
    (Generator::abuse_exchange, 5, &[Feature::Dishonesty, Feature::Privacy]),
];

pub struct Generator {
    pub features: BTreeSet<Feature>,
    /// The version under which the network begins.
    rules: u32,
    postponed: Definitions,
    random: fastrand::Rng,
    fault_seed: u32,
    /// Numbers keys and proposals.
    counter: u32,
    /// Whether the last action belongs in a copy of the history, although it is no lie.
    wants_branch: bool,
    /// The loads and runs so far.
    commands: Vec<Action>,
    collusion: Option<collusion::Collusion>,
    /// The ring that is not settled yet.
    debts: Vec<rings::Debt>,
    /// These come before any other action.
    planned: VecDeque<Action>,
    now_millis: u64,
}

impl Generator {
    /// With `rules`, the history stays under that version.
    pub fn new(seed: u64, rules: Option<u32>) -> Self {
        let mut random = fastrand::Rng::with_seed(seed);
        // These meet most other features.
        let percent = |feature| match feature {
            Feature::Privacy
            | Feature::TypeChanges
            | Feature::BookChanges
            | Feature::Authority
            | Feature::ValueDates => 67,
            // Its plans take many actions from the others.
            Feature::Intent => 35,
            // Most histories should run the newest rules from the start.
            Feature::Adoption => 25,
            _ => 50,
        };
        let mut features: BTreeSet<_> = Feature::ALL.iter().copied().collect();
        // Faults have their own generator, so that a seed chooses its actions as without them.
        let mut faults = fastrand::Rng::with_seed(!seed);
        features.retain(|feature| match feature {
            Feature::Unreliable => faults.bool(),
            _ => random.u32(..100) < percent(*feature),
        });
        features.retain(|feature| *feature != Feature::Adoption || rules.is_none());
        Self {
            features,
            rules: rules.unwrap_or(RulesVersion::LATEST.get()),
            random,
            fault_seed: faults.u32(..),
            counter: 0,
            wants_branch: false,
            commands: vec![],
            postponed: Definitions::default(),
            collusion: None,
            debts: vec![],
            planned: VecDeque::new(),
            now_millis: 0,
        }
    }

    pub fn setup(&mut self) -> Setup {
        if self.has(Feature::Adoption) {
            self.rules = OLDEST_RULES;
        }
        let mut definitions = self.definitions();
        let dishonest = if self.has(Feature::Dishonesty) {
            self.dishonest(&mut definitions)
        } else {
            BTreeSet::new()
        };
        let definitions = self.postpone(definitions);
        let faults = self.has(Feature::Unreliable).then_some(self.fault_seed);
        Setup { rules: self.rules, definitions, dishonest, trusted: BTreeSet::new(), faults }
    }

    pub fn action(&mut self, world: &World, model: &Model) -> Action {
        self.now_millis = world.network.now.millis();
        if let Some(action) = self.planned.pop_front() {
            return action;
        }
        if self.chance(85)
            && let Some(action) = self.collude(model)
        {
            return action;
        }
        let sources: Vec<_> = SOURCES
            .iter()
            .filter(|(.., needs)| needs.iter().all(|feature| self.has(*feature)))
            .collect();
        let total: u32 = sources.iter().map(|(_, weight, _)| weight).sum();
        loop {
            let drawn = self.random.u32(..total);
            let mut sum = 0;
            let chosen = sources.iter().find(|(_, weight, _)| {
                sum += weight;
                drawn < sum
            });
            if let Some(action) = chosen.and_then(|(source, ..)| source(self, world, model)) {
                return action;
            }
        }
    }

    /// Returns the first of these, and keeps the others for the next calls.
    fn plan(&mut self, actions: impl IntoIterator<Item = Action>) -> Option<Action> {
        self.planned.extend(actions);
        self.planned.pop_front()
    }

    /// Has it signed by all who are needed, or not, and sent now or later.
    fn submit(&mut self, author: Member, request: Request) -> Action {
        let mut transaction = Transaction::new(author, request);
        if self.chance(10) {
            transaction.refusing = self.some_of(Org::ALL, 40);
        }
        if self.sometimes(Feature::Races, 20) {
            transaction.timing = Timing::NextBlock;
        } else if self.sometimes(Feature::Proposals, 10) {
            transaction.timing = Timing::Proposal(self.number());
        }
        Action::Submit(transaction)
    }

    fn has(&self, feature: Feature) -> bool {
        self.features.contains(&feature)
    }

    fn chance(&mut self, percent: u32) -> bool {
        self.random.u32(..100) < percent
    }

    fn sometimes(&mut self, feature: Feature, percent: u32) -> bool {
        self.has(feature) && self.chance(percent)
    }

    fn number(&mut self) -> u32 {
        self.counter += 1;
        self.counter
    }

    fn pick<T>(&mut self, items: impl IntoIterator<Item = T>) -> Option<T> {
        let mut items: Vec<_> = items.into_iter().collect();
        (!items.is_empty())
            .then(|| items.swap_remove(self.random.u32(..items.len() as u32) as usize))
    }

    fn one_of<T: Clone, const N: usize>(&mut self, items: [T; N]) -> T {
        items[self.random.u32(..N as u32) as usize].clone()
    }

    fn some_of<T, C: FromIterator<T>>(
        &mut self,
        items: impl IntoIterator<Item = T>,
        percent: u32,
    ) -> C {
        items.into_iter().filter(|_| self.chance(percent)).collect()
    }

    /// Rarely one that is no member.
    fn organisation(&mut self, model: &Model) -> Org {
        let anybody = self.one_of(Org::ALL);
        if self.chance(2) {
            anybody
        } else {
            self.pick(model.hosts.keys().copied()).unwrap_or(anybody)
        }
    }

    fn person(&mut self, organisation: Org) -> Member {
        organisation.member(if organisation == Org::Shop || self.chance(30) {
            Role::Admin
        } else {
            Role::Submitter
        })
    }

    /// Prefers open and recent ones, so that much happens to the same record. Deals are left
    /// to their own plans.
    fn record<'a>(
        &mut self,
        model: &'a Model,
        is_wanted: impl Fn(&Record) -> bool,
    ) -> Option<&'a Record> {
        let may_have_ended = self.chance(3);
        let recent = self.one_of([3, 8, usize::MAX]);
        let records = model
            .records
            .iter()
            .rev()
            .filter(|record| record.name.record_type != definitions::DEAL)
            .filter(|record| (may_have_ended || record.is_open()) && is_wanted(record));
        self.pick(records.take(recent))
    }
}
