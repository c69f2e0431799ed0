//! Promises 7 and 8, as users meet them: requests go through a node's routes, and each answer is
//! the model's or a refusal with a cause. Reads are slow, so members, records and books take turns.

mod access;
mod balances;
mod conditions;
pub(super) mod lists;
mod moments;
mod parameters;
mod record;

use minidlt_sandbox::Result;

use self::moments::OpenList;
use super::census::Census;
use crate::{model::Record, violation::Violation};

#[derive(Clone, Default)]
pub struct Answers {
    turn: usize,
    open_list: Option<OpenList>,
}

impl Answers {
    pub fn check(&mut self, census: &Census<'_>) -> Result<Vec<Violation>> {
        let Census { world, model, .. } = census;
        self.turn += 1;

        let mut members: Vec<_> = census.members().map(|(member, _)| member).collect();
        members.retain(|member| world.network.reader_of(&member.name()).is_some());
        let Some(&member) = self.choose(&members) else { return Ok(vec![]) };
        let other = members[self.turn / 2 % members.len()];

        let mut violations = Vec::new();
        if let Some(list) = self.open_list.take() {
            violations.extend(list.check(member, world)?);
        }

        let mut public_list = None;
        for (name, book) in &model.definitions.books {
            violations.extend(balances::check(name, member, other, census)?);
            if book.keeper.is_none() {
                public_list = Some(format!("/v1/books/{name}/balances?zero=false"));
            } else {
                violations.extend(access::check_book(name, member, census)?);
            }
        }

        let records: Vec<_> = model.records.iter().filter(|record| has_plain_key(record)).collect();
        if let Some(record) = self.choose(&records) {
            let record_type = &record.name.record_type;
            for &member in &members {
                violations.extend(record::check(record, member, census)?);
            }
            violations.extend(access::check_record(record, census)?);

            if record.tag.is_none() && (public_list.is_none() || self.turn.is_multiple_of(2)) {
                public_list = Some(format!("/v1/records/{record_type}?private=false"));
            }
        }
        if let Some(record) = records.iter().rfind(|record| conditions::link_of(record).is_some()) {
            violations.extend(conditions::check(record, member, census)?);
        }

        if let Some(target) = public_list {
            let turn = self.turn + model.records.len();
            violations.extend(parameters::check(&target, turn, member, world)?);
            self.open_list = Some(OpenList::begin(target, member, world)?);
        }
        Ok(violations)
    }

    /// Has each owner read its records. This does not depend on turns, so a history that fails here
    /// can be shortened.
    pub fn check_all(census: &Census<'_>) -> Result<Vec<Violation>> {
        let mut violations = Vec::new();
        for record in census.model.records.iter().filter(|record| has_plain_key(record)) {
            if census.site_of(record.owner).is_some()
                && census.world.network.reader_of(&record.owner.name()).is_some()
            {
                violations.extend(record::check(record, record.owner, census)?);
            }
        }
        Ok(violations)
    }

    fn choose<'a, T>(&self, all: &'a [T]) -> Option<&'a T> {
        all.get((self.turn * 31).checked_rem(all.len())?)
    }
}

/// Whether a path can name it. Dishonest holders can also change a key.
fn has_plain_key(record: &Record) -> bool {
    let key = &record.name.key;
    key.chars().all(|letter| letter.is_ascii_alphanumeric())
        && record.revisions.iter().all(|revision| revision.content.text("/id") == Some(key))
}

fn path_of(record: &Record) -> String {
    format!("/v1/records/{}/{}", record.name.record_type, record.name.reference())
}
