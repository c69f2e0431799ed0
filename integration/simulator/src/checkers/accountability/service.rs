//! An honest keeper refuses or delays a transaction only for a cause.

use minidlt_protocol::transaction::Transaction;
use minidlt_sandbox::Result;

use crate::{
    model::{Entry, ItemKind, Model, Org, Record, is_circular},
    violation::{Promise::Accountability, Violation},
    world::World,
};

/// What would be if a transaction of an honest keeper took effect.
struct Forecast {
    keeper: Org,
    model: Model,
    entries: Vec<Entry>,
}

impl Forecast {
    fn of(transaction: &Transaction, world: &World, model: &Model) -> Result<Option<Self>> {
        let keeper = transaction.keeper(&world.network.chain.registry).and_then(|keeper| Org::of(keeper.as_str()));
        let Some(keeper) = keeper.filter(|keeper| model.has_honest_node(*keeper)) else { return Ok(None) };
        let commit = world.reveal(transaction, world.network.now, &model.definitions, model.commits)?;
        let mut model = model.clone();
        let revised = model.observe(&commit);
        let entries =
            revised.into_iter().filter_map(|position| Entry::of(position, &model.records[position])).collect();
        Ok(Some(Self { keeper, model, entries }))
    }

    fn violation(&self, summary: &'static str) -> Option<Violation> {
        Some(Accountability.violation(summary, &self.model.records[self.entries.first()?.record].name))
    }

    fn breaks_rules(&self) -> bool {
        let changes = || self.entries.iter().map(|entry| &entry.flows);
        is_circular(changes(), &self.model.definitions)
            || (self.model.rules >= 5 && self.model.balances.uncovered_self_transfer(changes()).is_some())
            || self.entries.iter().any(|entry| {
                let is_repeated =
                    entry.asset.is_some() && self.model.record(&self.model.records[entry.record].name).is_none();
                is_repeated || self.model.balances.overdraft(&entry.flows).is_some()
            })
    }

    fn records(&self) -> impl Iterator<Item = &Record> {
        self.entries.iter().map(|entry| &self.model.records[entry.record])
    }

    /// Whether something has happened since the endorsement for which a keeper refuses it from rules 5 on.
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
                transition.writes(field) && transition.targets(field, model).iter().any(|(target, _)| is_gone(target))
            };
            let has_removed_holder = transition
                .after
                .private
                .iter()
                .flat_map(|custody| &custody.holders)
                .any(|holder| !model.is_member(*holder));
            // Its `needs` and its holders must be exactly those of today.
            model.definitions_since(origin).next().is_some()
                || has_removed_holder
                || model.record(&record.name).is_none()
                || transition.check(model).is_err()
                || transition.has_unreadable_link(author, model)
                || transition.terms.keyed.references.keys().any(has_lost)
        };
        model.rules >= 5 && self.records().any(fails)
    }

    /// From rules 5 on, the keeper also needs the targets, the files for a joining holder, and the secrets of purged keys.
    fn awaits_recheck(&self, world: &World) -> bool {
        let model = &self.model;
        let needs = |record: &Record, kind: &ItemKind| match kind {
            ItemKind::Secret { record_type } => *record_type == record.name.record_type && record.previous().is_none(),
            ItemKind::Revision { record: other, .. } => {
                let other = &model.records[*other].name;
                let has_joining = record.current().private.iter().any(|custody| !custody.joining.is_empty());
                let mut targets = record.type_of(record.current()).keyed.references.values();
                (has_joining && *other == record.name) || targets.any(|target| *target == other.record_type)
            }
            _ => false,
        };
        let lacking = world.network.nodes[&self.keeper.name()].vault.lacking();
        let mut positions = lacking.iter().filter_map(|id| model.inventory.positions.get(&id.record.to_string()));
        model.rules >= 5
            && positions.any(|at| self.records().any(|record| needs(record, &model.inventory.items[*at].kind)))
    }

    /// Before rules 5, it is enough that their owner holds a record.
    fn needs_blocked_accounts(&self, world: &World) -> Result<bool> {
        for entry in &self.entries {
            let record = &self.model.records[entry.record];
            for book in record.books() {
                let flows = entry.flows.iter().filter(|(route, _)| route.book == *book);
                let mut needed = Vec::from_iter(flows.flat_map(|(route, change)| route.owners(*change, self.keeper)));
                needed.extend(entry.asset.as_ref().map(|_| self.keeper));
                if self.model.rules < 5 {
                    needed.extend(record.holders().iter().chain(&entry.earlier_holders));
                }
                if world.blocked(book, self.keeper)?.iter().any(|owner| needed.contains(owner)) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    fn lacks_contents(&self, world: &World) -> bool {
        let mut contents = self.entries.iter().flat_map(|entry| entry.previous.iter().chain([&entry.content]));
        contents.any(|content| !world.holds(self.keeper, content)) || self.awaits_recheck(world)
    }
}

/// For a transaction that has failed with `refused-by-keeper`.
pub(super) fn check_refused(transaction: &Transaction, world: &World, model: &Model) -> Result<Option<Violation>> {
    let Some(forecast) = Forecast::of(transaction, world, model)? else { return Ok(None) };
    if forecast.fails_recheck() {
        return Ok(None);
    }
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
            && earlier.needs_blocked_accounts(world)?
            && let Some(later) = Forecast::of(transaction, world, &earlier.model)?
            && later.entries.iter().all(|entry| earlier.entries.iter().all(|other| other.record != entry.record))
            && !later.breaks_rules()
            && forecast.model.balances.0.values().all(|balance| balance.reserved >= 0)
        {
            return Ok(later.violation("an honest keeper refuses a transaction whose funds are only late"));
        }
    }
    Ok(None)
}

/// For the last submission, which its keeper has not endorsed for lack of an extract.
pub(super) fn check_turned_away(world: &World, model: &Model) -> Result<Option<Violation>> {
    let Some(submission) = &world.last_submission else { return Ok(None) };
    match Forecast::of(&*world.network.verify(submission)?, world, model)? {
        Some(forecast) if !forecast.needs_blocked_accounts(world)? => {
            Ok(forecast.violation("an honest keeper turns away a transaction whose accounts are not blocked"))
        }
        _ => Ok(None),
    }
}

/// For a running keeper. A transaction without cover may wait for an earlier one.
pub(super) fn check_waiting(keeper: Org, world: &World, model: &Model) -> Result<Option<Violation>> {
    let waiting = world.waiting_for(keeper);
    if waiting.is_empty() || world.network.draft_decision(&keeper.name())?.is_some() {
        return Ok(None);
    }
    for (position, transaction) in waiting.iter().enumerate() {
        let Some(forecast) = Forecast::of(transaction, world, model)? else { continue };
        let awaits_cover = position > 0 && forecast.breaks_rules();
        if !awaits_cover && !forecast.lacks_contents(world) && !forecast.needs_blocked_accounts(world)? {
            return Ok(forecast.violation("an honest keeper stalls"));
        }
    }
    Ok(None)
}
