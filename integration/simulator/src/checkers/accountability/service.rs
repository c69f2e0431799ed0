//! An honest keeper refuses or delays a transaction only for a cause.

use std::collections::BTreeMap;

use minidlt_protocol::{netting::GroupLabel, transaction::Transaction};
use minidlt_sandbox::{CommittedBlock, Result};

use crate::{
    checkers::upgrades::UpgradedAsset,
    coverage::{give_up, judge},
    model::{Commit, Entry, ItemKind, Model, Movement, Org, Record, is_circular},
    violation::{Promise::Accountability, Violation},
    world::World,
};

const REFUSALS: &str = "a keeper's refusals";

/// What would be if a transaction of an honest keeper took effect.
struct Forecast {
    keeper: Org,
    model: Model,
    entries: Vec<Entry>,
}

impl Forecast {
    fn of(transaction: &Transaction, world: &World, model: &Model) -> Result<Option<Self>> {
        let keeper = transaction
            .keeper(&world.network.chain.registry)
            .and_then(|keeper| Org::of(keeper.as_str()));
        let Some(keeper) = keeper.filter(|keeper| model.has_honest_node(*keeper)) else {
            return Ok(None);
        };
        let commit =
            world.reveal(transaction, world.network.now, &model.definitions, model.commits)?;
        let mut model = model.clone();
        let revised = model.observe(&commit);
        let entries = revised
            .into_iter()
            .filter_map(|position| Entry::of(position, &model.records[position]))
            .collect();
        Ok(Some(Self { keeper, model, entries }))
    }

    fn violation(&self, summary: &'static str) -> Option<Violation> {
        Some(
            Accountability
                .violation(summary, &self.model.records[self.entries.first()?.record].name),
        )
    }

    fn movements(&self) -> Vec<Movement> {
        Movement::all(self.entries.iter().map(|entry| &entry.flows))
    }

    fn breaks_rules(&self) -> bool {
        let model = &self.model;
        let repeats_asset = |entry: &Entry| {
            entry.asset.is_some() && model.is_ambiguous(&model.records[entry.record].name)
        };
        is_circular(self.entries.iter().map(|entry| &entry.flows), &model.definitions)
            || !model.balances.cover(&self.movements(), &model.definitions)
            || self.entries.iter().any(repeats_asset)
            || self.upgrades_sold_asset()
    }

    /// Those that a keeper must look at.
    fn upgraded_assets(&self) -> Vec<UpgradedAsset<'_>> {
        let records: Vec<_> = self.records().collect();
        UpgradedAsset::all(&records, &self.model)
    }

    fn upgrades_sold_asset(&self) -> bool {
        let records: Vec<_> = self.records().collect();
        self.upgraded_assets().iter().any(|asset| asset.was_sold(&records, &self.model))
    }

    fn shares_record_with(&self, other: &Self) -> bool {
        self.entries
            .iter()
            .any(|entry| other.entries.iter().any(|theirs| theirs.record == entry.record))
    }

    fn records(&self) -> impl Iterator<Item = &Record> {
        self.entries.iter().map(|entry| &self.model.records[entry.record])
    }

    /// Whether something has happened since the endorsement for which a keeper refuses it.
    fn fails_recheck(&self) -> bool {
        let model = &self.model;
        let fails = |record: &Record| {
            let transition = record.last_transition();
            let origin = &transition.after.origin;
            let author = origin.signers[0].organisation;
            let has_lost = |field: &String| {
                let is_gone = |target: &Record| {
                    !target.is_open()
                        || (field == "lot"
                            && target.current().origin.committed_millis >= origin.signed_millis
                            && !target.current().is_open_to(author))
                };
                transition.writes(field)
                    && transition.targets(field, model).iter().any(|(target, _)| is_gone(target))
            };
            let has_removed_holder = transition
                .after
                .private
                .iter()
                .flat_map(|custody| &custody.holders)
                .any(|holder| !model.is_member(*holder));
            // A keeper refuses a second record with a key, but must go on serving those that exist.
            let repeats_key = record.previous().is_none() && model.is_ambiguous(&record.name);
            // Its `needs` and its holders must be exactly those of today.
            model.definitions_since(origin).next().is_some()
                || has_removed_holder
                || repeats_key
                || transition.check(model).is_err()
                || transition.has_unreadable_link(author, model)
                || transition.terms.keyed.references.keys().any(has_lost)
        };
        self.records().any(fails)
    }

    /// The keeper also needs the targets, the files for a joining holder, and the secrets of purged
    /// keys.
    fn awaits_recheck(&self, world: &World) -> bool {
        let model = &self.model;
        let needs = |record: &Record, kind: &ItemKind| match kind {
            ItemKind::Secret { record_type } => {
                *record_type == record.name.record_type && record.previous().is_none()
            }
            ItemKind::Revision { record: other, .. } => {
                let other = &model.records[*other].name;
                let has_joining =
                    record.current().private.iter().any(|custody| !custody.joining.is_empty());
                let mut targets = record.type_of(record.current()).keyed.references.values();
                (has_joining && *other == record.name)
                    || targets.any(|target| *target == other.record_type)
            }
            _ => false,
        };
        let lacking = world.network.nodes[&self.keeper.name()].vault.lacking();
        let mut positions =
            lacking.iter().filter_map(|id| model.inventory.positions.get(&id.record.to_string()));
        positions
            .any(|at| self.records().any(|record| needs(record, &model.inventory.items[*at].kind)))
    }

    fn needs_blocked_accounts(&self, world: &World) -> Result<bool> {
        for UpgradedAsset { account, .. } in self.upgraded_assets() {
            let blocked = world.blocked(&account.book, self.keeper)?;
            if Org::of(&account.name).is_some_and(|owner| blocked.contains(&owner)) {
                return Ok(true);
            }
        }

        for entry in &self.entries {
            let record = &self.model.records[entry.record];
            for book in record.books() {
                let flows = entry.flows.iter().filter(|(route, _)| route.book == *book);
                let mut needed: Vec<_> =
                    flows.flat_map(|(route, change)| route.owners(*change, self.keeper)).collect();
                needed.extend(entry.asset.as_ref().map(|_| self.keeper));
                if world.blocked(book, self.keeper)?.iter().any(|owner| needed.contains(owner)) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    fn lacks_contents(&self, world: &World) -> bool {
        let mut contents =
            self.entries.iter().flat_map(|entry| entry.previous.iter().chain([&entry.content]));
        contents.any(|content| !world.holds(self.keeper, content)) || self.awaits_recheck(world)
    }
}

/// For a transaction that has failed with `refused-by-keeper`.
pub(super) fn check_refused(
    transaction: &Transaction,
    world: &World,
    model: &Model,
) -> Result<Option<Violation>> {
    let Some(forecast) = Forecast::of(transaction, world, model)? else { return Ok(None) };
    // A keeper waits for the target of another's record, but an author must have what it names.
    let is_own = transaction.author.organisation == forecast.keeper.name();
    if forecast.fails_recheck() || (is_own && forecast.awaits_recheck(world)) {
        give_up(REFUSALS, "it may fail the keeper's second check");
        return Ok(None);
    }
    judge(REFUSALS);
    if !forecast.breaks_rules() {
        return Ok(forecast.violation("an honest keeper refuses a valid transaction"));
    }
    // Otherwise those that still wait may have come after it.
    if world.last_commit != Some(transaction.id) {
        return Ok(None);
    }
    for waiting in world.waiting_for(forecast.keeper) {
        if let Some(earlier) = Forecast::of(&waiting, world, model)?
            && !earlier.lacks_contents(world)
            && !earlier.breaks_rules()
            && !earlier.movements().iter().any(|movement| movement.account.is_control())
            && earlier.needs_blocked_accounts(world)?
            && let Some(later) = Forecast::of(transaction, world, &earlier.model)?
            && !later.shares_record_with(&earlier)
            && !later.breaks_rules()
            && forecast.model.balances.0.values().all(|balance| balance.reserved >= 0)
        {
            return Ok(
                later.violation("an honest keeper refuses a transaction whose funds are only late")
            );
        }
    }
    Ok(None)
}

/// For the last block. If its keeper has refused everything in it, that must not be covered as a
/// whole.
pub fn check_netting(
    block: &CommittedBlock,
    world: &World,
    model: &Model,
) -> Result<Option<Violation>> {
    let mut results = block.results.iter().skip(1);
    let are_refused = results
        .all(|result| result.details().iter().any(|error| error.code == "refused-by-keeper"));
    if block.transactions.len() < 3 || !are_refused {
        return Ok(None);
    }
    let mut ring: Option<Forecast> = None;
    for transaction in &block.transactions[1..] {
        let alone = Forecast::of(transaction, world, model)?;
        let in_turn =
            Forecast::of(transaction, world, ring.as_ref().map_or(model, |ring| &ring.model))?;
        let Some((alone, mut in_turn)) = alone.zip(in_turn) else { return Ok(None) };
        let movements = alone.movements();
        if alone.fails_recheck()
            || in_turn.fails_recheck()
            || movements.iter().any(Movement::prevents_netting)
            || !alone.upgraded_assets().is_empty()
            || alone.model.balances.excessive_release(&movements).is_some()
            || ring.as_ref().is_some_and(|ring| ring.shares_record_with(&in_turn))
        {
            return Ok(None);
        }
        in_turn.entries.extend(ring.into_iter().flat_map(|ring| ring.entries));
        ring = Some(in_turn);
    }
    Ok(ring
        .filter(|ring| !ring.breaks_rules())
        .and_then(|ring| ring.violation("an honest keeper refuses a covered ring")))
}

/// For a decision. `refuted` has, by book, those whose balances its keeper knows to be false.
pub(super) fn check_refuted(
    commit: &Commit,
    refuted: &BTreeMap<String, Vec<Org>>,
) -> Option<Violation> {
    let extract = commit.extracts.iter().find(|extract| {
        let owners = refuted.get(&extract.book);
        extract.has_effect() && owners.is_some_and(|owners| owners.contains(&extract.organisation))
    })?;
    let detail = format!("of {} in {}", extract.organisation, extract.book);
    Some(Accountability.violation("a keeper decides by a balance that it has refuted", detail))
}

/// For the last submission, which its keeper has not endorsed for lack of an extract.
pub(super) fn check_turned_away(world: &World, model: &Model) -> Result<Option<Violation>> {
    let Some(submission) = &world.last_submission else { return Ok(None) };
    match Forecast::of(&*world.network.verify(submission)?, world, model)? {
        Some(forecast) if !forecast.needs_blocked_accounts(world)? => Ok(forecast
            .violation("an honest keeper turns away a transaction whose accounts are not blocked")),
        _ => Ok(None),
    }
}

/// For a running keeper. A transaction without cover may wait for an earlier one, and a group for
/// any of its members.
pub(super) fn check_waiting(
    keeper: Org,
    world: &World,
    model: &Model,
) -> Result<Option<Violation>> {
    let waiting = world.waiting_for(keeper);
    if waiting.is_empty() || world.network.draft_decision(&keeper.name())?.is_some() {
        return Ok(None);
    }
    let is_labelled = |transaction: &Transaction| {
        let content = transaction
            .private_records()
            .first()
            .and_then(|first| world.network.transcript.get(&first.root));
        content.is_some_and(|content| GroupLabel::of(content).is_some())
    };
    let mut stalled_member = None;
    let mut has_cause = false;
    for (position, transaction) in waiting.iter().enumerate() {
        let Some(forecast) = Forecast::of(transaction, world, model)? else { continue };
        let stall = forecast.violation("an honest keeper stalls");
        if forecast.lacks_contents(world) || forecast.needs_blocked_accounts(world)? {
            has_cause = true;
        } else if is_labelled(transaction) {
            stalled_member = stall;
        } else if position == 0 || !forecast.breaks_rules() {
            return Ok(stall);
        }
    }
    Ok(stalled_member.filter(|_| !has_cause))
}
