//! Promise 8, for lists. A list has all public and private records of its type that the member may
//! read, or it is refused. With `partial=true` it is never refused, and names what it lacks.
//!
//! Only a record that the member's own node has accepted justifies a refusal. Otherwise a stranger
//! could cause one, by naming the member as a reader and withholding the content.

use std::collections::BTreeSet;

use minidlt_protocol::inventory::{Gaps, NAMED_GAPS};
use minidlt_sandbox::{Error, Result};
use serde_json::Value;

use super::super::census::Census;
use crate::{
    model::{Org, Record},
    violation::{Promise::Completeness, Violation},
    world::convert,
};

/// Lists each type that has private records, as each member.
pub fn check_all(census: &Census<'_>) -> Result<Option<Violation>> {
    let private = census.model.records.iter().filter(|record| record.tag.is_some());
    let types: BTreeSet<_> = private.map(|record| &record.name.record_type).collect();

    for record_type in types {
        for (member, _) in census.members() {
            if let Some(violation) = check(record_type, member, census)? {
                return Ok(Some(violation));
            }
        }
    }
    Ok(None)
}

/// Lists one type as one member.
pub fn check(record_type: &str, member: Org, census: &Census<'_>) -> Result<Option<Violation>> {
    if census.world.network.reader_of(&member.name()).is_none() {
        return Ok(None);
    }

    let list = |query| census.world.read(member, &format!("/v1/records/{record_type}?{query}"));
    let (page, is_refused) = match list("cancelled=true") {
        Ok(page) => (page, false),
        Err(Error::Refusal(_)) => (list("cancelled=true&partial=true")?, true),
        Err(fault) => return Err(fault),
    };

    let all = census.model.records.iter();
    let records: Vec<_> = all.filter(|record| record.name.record_type == record_type).collect();
    let listing = Listing { page, is_refused, member, census };
    if is_refused && !records.iter().any(|record| listing.justifies_refusal(record)) {
        let detail = format!("{record_type} at {member}, for {}", listing.page["gaps"]);
        return Ok(Some(Completeness.violation("a list is refused without a loss", detail)));
    }

    for record in records {
        if let Some(summary) = listing.fault_in(record)? {
            let detail = format!("{} at {member}", record.name);
            return Ok(Some(Completeness.violation(summary, detail)));
        }
    }
    Ok(None)
}

struct Listing<'a> {
    /// The partial answer, if the whole one was refused.
    page: Value,
    is_refused: bool,
    member: Org,
    census: &'a Census<'a>,
}

impl Listing<'_> {
    fn justifies_refusal(&self, record: &Record) -> bool {
        let revisions = self.census.model.inventory.revisions(record);
        revisions.into_iter().any(|position| self.census.is_loss(position, self.member))
    }

    /// Returns what is wrong with the way in which the answer treats one record.
    fn fault_in(&self, record: &Record) -> Result<Option<&'static str>> {
        let Self { member, census, .. } = *self;
        if record.tag.is_none() {
            let is_same =
                |row: &Value| row["private_id"].is_null() && row["key"] == record.name.key.as_str();
            return Ok((!self.rows().any(is_same)).then_some("a list omits a public record"));
        }

        // Dishonest holders can change a key.
        let keeps_key = record
            .revisions
            .iter()
            .all(|revision| revision.content.text("/id") == Some(&record.name.key));
        if record.is_purged() || !keeps_key {
            return Ok(None);
        }

        let revisions = census.model.inventory.revisions(record);
        let Some(last) = revisions.into_iter().rfind(|position| census.is_for(*position, member))
        else {
            return Ok(None);
        };

        let id = &census.item(last).id;
        if !census.lacks(last, member) {
            let is_listed = self.rows().any(|row| row["private_id"] == id.as_str());
            return Ok((!is_listed).then_some("a list omits a private record"));
        }
        if census.is_loss(last, member) && !self.is_refused {
            return Ok(Some("an incomplete list is not refused"));
        }
        Ok((!self.names(last)?).then_some("a list does not say what it lacks"))
    }

    fn rows(&self) -> impl Iterator<Item = &Value> {
        self.page["records"].as_array().into_iter().flatten()
    }

    /// Whether the answer names a missing item, or has too many to name them all.
    fn names(&self, position: usize) -> Result<bool> {
        let id = self.census.ids[position].record;
        for member in ["gaps", "undelivered"] {
            let Some(gaps) = self.page.get(member) else { continue };
            let Gaps { records, .. } = convert(gaps)?;
            if records.len() == NAMED_GAPS || records.iter().any(|gap| gap.private_id == id) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
