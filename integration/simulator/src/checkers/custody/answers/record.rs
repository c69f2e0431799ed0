//! A record and its history have the revisions that the member may read, and no others.

use minidlt_sandbox::Result;
use serde_json::Value;

use super::{super::census::Census, path_of};
use crate::{
    coverage::{give_up, judge},
    model::{Fields, Org, Record},
    violation::{Promise::Completeness, Violation},
    world::{convert, rows_of, unless_refused},
};

const CHECKER: &str = "one record";

pub fn check(record: &Record, member: Org, census: &Census<'_>) -> Result<Option<Violation>> {
    let Census { world, model, .. } = census;
    if model.records.iter().filter(|other| may_be_taken_for(other, record)).count() > 1 {
        give_up(CHECKER, "several records have the name");
        return Ok(None);
    }
    judge(CHECKER);

    // A public record has no items.
    let items = model.inventory.revisions(record);
    let mut readable = Vec::new();
    let mut missing = Vec::new();
    for (index, revision) in record.revisions.iter().enumerate() {
        match items.get(index) {
            Some(item) if !census.is_for(*item, member) => {}
            Some(item) if census.lacks(*item, member) => missing.push((index + 1, *item)),
            _ => readable.push((index + 1, revision.content.clone())),
        }
    }

    // What others withhold from a reader must stop no read of another record.
    let has_loss = (0..census.ids.len()).any(|item| census.is_loss(item, member));
    let may_refuse = readable.is_empty() || !missing.is_empty() || record.is_purged() || has_loss;
    let last_missing = missing.last().map(|(number, _)| number);
    let current = readable.last().filter(|(number, _)| Some(number) > last_missing);
    let is_whole = missing.iter().all(|(_, item)| !census.is_loss(*item, member));

    // Each with its right answer. `None` if it must be refused.
    let questions = [
        ("?private=true", current.map(std::slice::from_ref)),
        ("/history?private=true&limit=2", is_whole.then_some(&readable[..])),
        ("/history?private=true&partial=true", Some(&readable[..])),
    ];
    for (question, expected) in questions {
        let target = path_of(record) + question;
        let answer = unless_refused(world.read(member, &target))?;
        let found = answer.as_ref().map(revisions_in).transpose()?;

        if found.as_deref() != expected && (found.is_some() || !may_refuse) {
            let detail = format!("{target} gives {member} {found:?} instead of {expected:?}");
            return Ok(Some(Completeness.violation("a record is answered wrongly", detail)));
        }
    }
    Ok(None)
}

/// A key can look like `KEY@OWNER`, and dishonest holders can change one.
fn may_be_taken_for(other: &Record, record: &Record) -> bool {
    let name = &record.name;
    let mut keys = other.revisions.iter().filter_map(|revision| revision.content.text("/id"));
    let is_alike =
        |key: &str| key == name.reference() || (key == name.key && other.owner == record.owner);
    other.name == *name || (other.name.record_type == name.record_type && keys.any(is_alike))
}

fn revisions_in(answer: &Value) -> Result<Vec<(usize, Fields)>> {
    let revision = |row: &Value| Ok((convert(&row["revision"])?, convert(&row["content"])?));
    rows_of(answer).iter().map(revision).collect()
}
