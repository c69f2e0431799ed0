//! A node shows nothing private to users of other nodes, or to those whom its operator excludes.
//! A list that leaves out a user's private records for that reason is refused.

use minidlt_sandbox::Result;

use super::{super::census::Census, path_of};
use crate::{
    coverage::{give_up, judge},
    model::{Member, Org, Record, Role},
    violation::{
        Promise::{Completeness, Confidentiality},
        Violation,
    },
    world::{World, rows_of, unless_refused},
};

const CHECKER: &str = "who may read";

/// Asks a node that has a private record.
pub fn check_record(record: &Record, census: &Census<'_>) -> Result<Option<Violation>> {
    let Some(&last) = census.model.inventory.revisions(record).last() else { return Ok(None) };
    let mut owners = census.sites.iter().filter(|site| census.is_for(last, site.owner));
    let Some(site) = owners.find(|site| census.has(last, site)) else { return Ok(None) };
    let list = format!("/v1/records/{}?cancelled=true", record.name.record_type);

    let strangers = census.members().filter(|(_, other)| other.owner != site.owner);
    for (stranger, _) in strangers.filter(|(stranger, _)| census.is_for(last, *stranger)) {
        let user = stranger.member(Role::Admin).identity();
        let answer = unless_refused(census.world.read_at(site.owner, &user, &list))?;
        if answer.is_some() && !record.is_purged() {
            let detail = format!("{list} for {user} at {}", site.owner);
            return Ok(Some(Completeness.violation("a list hides private records", detail)));
        }
    }

    let path = path_of(record);
    let targets = [
        format!("{list}&partial=true"),
        format!("{path}?private=true"),
        format!("{path}/history?private=true&partial=true"),
    ];
    check_excluded(&targets, site.owner, census.world, |row| !row["private_id"].is_null())
}

/// Asks the node that serves `member` for a private book.
pub fn check_book(book: &str, member: Org, census: &Census<'_>) -> Result<Option<Violation>> {
    let Some(site) = census.site_of(member) else { return Ok(None) };
    let target = format!("/v1/books/{book}/balances?zero=true");
    check_excluded(&[target], site.owner, census.world, |_| true)
}

fn check_excluded(
    targets: &[String],
    owner: Org,
    world: &World,
    is_private: fn(&serde_json::Value) -> bool,
) -> Result<Option<Violation>> {
    let mut world = world.clone();
    world.exclude_clerks()?;

    let stranger = if owner == Org::Bank { Org::Mill } else { Org::Bank };
    for target in targets {
        let shows_private = |user: Member| -> Result<bool> {
            let answer = unless_refused(world.read_at(owner, &user.identity(), target))?;
            Ok(answer.iter().flat_map(rows_of).any(is_private))
        };
        if shows_private(owner.member(Role::Admin))? {
            judge(CHECKER);
        } else {
            give_up(CHECKER, "an admin is shown nothing private either");
        }

        for user in [owner.member(Role::Submitter), stranger.member(Role::Admin)] {
            if shows_private(user)? {
                let detail = format!("{target} for {user} at {owner}");
                return Ok(Some(Confidentiality.violation("a node ignores who may read", detail)));
            }
        }
    }
    Ok(None)
}
