//! Promise 9: loading a sheet again, or repeating a run, moves nothing twice.
//!
//! A balance is the sum of the current revisions (promise 1). So an amount can move twice only if a
//! row gets a second record, or if a record returns to where it was. Every load and run is checked
//! for both, and for doing only what it was told. A proposal of a load is checked when it is
//! committed.

use std::{collections::BTreeMap, sync::Arc};

use crate::{
    coverage::{give_up, judge},
    history::{Action, Load, Run},
    model::{Fields, Model, Org, Record, RecordName, Revision},
    violation::{Promise, Violation},
    world::World,
};

const CHECKER: &str = "repetition";

#[derive(Clone, Default)]
pub struct Repetition {
    /// By the ids of the transactions that they have sent.
    commands: BTreeMap<String, Arc<Command>>,
    /// The model's count of commits before the current action.
    commits: usize,
}

struct Command {
    action: Action,
    /// The model's count of commits when it began.
    began: usize,
    /// The private ids whose loss its organisation had accepted. The manual warns that their rows
    /// count as new.
    written_off: Vec<String>,
}

impl Repetition {
    pub fn check(&mut self, action: &Action, world: &World, model: &Model) -> Vec<Violation> {
        let began = std::mem::replace(&mut self.commits, model.commits);
        if let Action::Load(Load { author, .. }) | Action::Run(Run { author, .. }) = action {
            let written_off = world.written_off(author.organisation);
            let command = Arc::new(Command { action: action.clone(), began, written_off });
            self.commands
                .extend(world.last_client.sent.iter().map(|id| (id.to_string(), command.clone())));
        }
        let mut violations = Vec::new();
        for record in &model.records {
            let first_new =
                record.revisions.partition_point(|revision| revision.origin.sequence < began);
            violations.extend(
                (first_new..record.revisions.len())
                    .filter_map(|index| self.check_revision(record, index, model)),
            );
        }
        if let Action::Load(load) = action {
            violations.extend(check_finished(load, world, model));
        }
        violations
    }

    fn check_revision(&self, record: &Record, index: usize, model: &Model) -> Option<Violation> {
        let command_of = |revision: &Revision| self.commands.get(&revision.origin.id);
        let command = command_of(&record.revisions[index])?;
        if model.has_dishonest_keeper(record) {
            give_up(CHECKER, "the keeper is dishonest");
            return None;
        }
        judge(CHECKER);

        let is_own = |revision: &Revision| {
            command_of(revision).is_some_and(|other| Arc::ptr_eq(other, command))
        };
        let summary = match &command.action {
            _ if index > 0 && is_own(&record.revisions[index - 1]) => {
                "one command revises a record twice"
            }
            Action::Load(load) if index == 0 => {
                return check_creation(load, command, record, model);
            }
            Action::Load(load) => check_amendment(load, record, index)?,
            Action::Run(run) if !is_step_of(run, record, index) => "a run does more than its step",
            _ => return None,
        };
        Some(Promise::Repetition.violation(summary, &record.name))
    }
}

fn is_known_to(revision: &Revision, member: Org) -> bool {
    revision.private.as_ref().is_none_or(|custody| custody.holders.contains(&member))
}

/// A row must not become a record if it has been one.
fn check_creation(
    load: &Load,
    command: &Command,
    record: &Record,
    model: &Model,
) -> Option<Violation> {
    // The user has asked for a record with this audience, whatever other ones have its key.
    if load.flags.public_only || !load.flags.holders.is_empty() {
        return None;
    }

    let created = &record.revisions[0];
    let moves = record.moves(created);
    let had_row = |other: &Record, revision: &Revision| {
        revision.origin.sequence < command.began
            && is_known_to(revision, load.author.organisation)
            && revision
                .private
                .as_ref()
                .is_none_or(|custody| !command.written_off.contains(&custody.id))
            && (revision.content == created.content
                || (!moves.is_empty() && other.moves(revision) == moves))
    };
    let mut namesakes = model.records.iter().filter(|other| other.name == record.name);
    let earlier =
        namesakes.find(|other| other.revisions.iter().any(|revision| had_row(other, revision)))?;
    // Only the tag is left of a purged record, and it depends on the first holders.
    let [first, second] = [earlier, record]
        .map(|record| record.revisions[0].private.as_ref().map(|custody| &custody.holders));
    // Without a keeper, a later holder of a common key can create it among members who never had
    // its secret.
    let remembers = |holder: &Org| {
        model.has_honest_node(*holder) && first.is_some_and(|first| first.contains(holder))
    };
    if earlier.is_purged()
        && moves.is_empty()
        && second.is_some_and(|holders| !holders.iter().any(remembers))
    {
        return None;
    }
    Some(Promise::Repetition.violation("a row gets a second record", &record.name))
}

fn check_amendment(load: &Load, record: &Record, index: usize) -> Option<&'static str> {
    let revision = &record.revisions[index];
    let row = load.rows.iter().find(|row| names(row, &record.name, load));
    let Some(row) = row.filter(|_| !revision.is_cancelled) else {
        return Some("a load does what no row says");
    };
    let step = record.transition_in(index, &revision.origin.definitions).step();
    let mut known = record.revisions[..index]
        .iter()
        .filter(|earlier| is_known_to(earlier, load.author.organisation));
    if !load.flags.force && known.any(|earlier| earlier.content == revision.content) {
        Some("a load brings back an earlier revision")
    } else if row.0.get("_revision").is_some_and(|exported| *exported != index) {
        Some("an export overwrites a later revision")
    } else {
        (!load.amend && !step.is_some_and(|step| step.is_match))
            .then_some("a load amends a record unasked")
    }
}

fn names(row: &Fields, name: &RecordName, load: &Load) -> bool {
    let owner = row.party("/_owner").unwrap_or(load.author.organisation);
    name.record_type == load.record_type
        && row.text("/id") == Some(&name.key)
        && name.owner.is_none_or(|named| named == owner)
}

fn is_step_of(run: &Run, record: &Record, index: usize) -> bool {
    let [.., before, after] = &record.revisions[..=index] else { return false };
    let is_selected = run
        .only
        .iter()
        .all(|(field, text)| before.content.0.get(field).is_some_and(|value| value == text));
    is_selected
        && after.content.state() == run.state
        && before.content.differences(&after.content) == ["status"].into()
}

/// A repeated load must not skip too much, either: when it succeeds and nothing waits, each row has
/// a record.
fn check_finished(load: &Load, world: &World, model: &Model) -> Option<Violation> {
    world.last_client.report.as_ref()?["proposals"]
        .as_array()
        .filter(|proposals| proposals.is_empty())?;
    // Dishonest holders can have given a record another key.
    let has = |record: &Record, row: &Fields| {
        let key = record.current().content.text("/id").unwrap_or_default().into();
        names(row, &record.name, load)
            || names(row, &RecordName { key, ..record.name.clone() }, load)
    };
    let lost = load.rows.iter().find(|row| !model.records.iter().any(|record| has(record, row)))?;
    Some(
        Promise::Repetition.violation("a load succeeds without one of its rows", lost.text("/id")?),
    )
}
