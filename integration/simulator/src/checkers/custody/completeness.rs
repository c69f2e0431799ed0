//! Promise 8: a node gives the model's answer, or an error. This reads a node's stores, and
//! `answers` its routes. Promise 1 compares the balances that are not blocked.

use minidlt_protocol::{
    advice::{RecordView, ViewedRecord},
    bookkeeping::BookView,
    keyed::Moment,
    private::PrivateRefused,
    private_keyed::{Contents as _, HeldRecord, Holdings, HoldingsError},
    types::Name,
};
use minidlt_sandbox::Result;

use super::census::{Census, Site};
use crate::{
    model::{Fields, Org, Record},
    violation::{
        Promise::{Completeness, Confidentiality},
        Violation,
    },
    world::convert,
};

/// Reads each node's list of missing contents, and these records as each member.
pub fn check<'a>(
    records: impl IntoIterator<Item = &'a Record>,
    census: &Census<'_>,
) -> Result<Option<Violation>> {
    for site in &census.sites {
        for (position, id) in census.ids.iter().enumerate() {
            if site.node.vault.is_lacking(id)
                != (!census.has(position, site) && census.is_owed(position, site))
            {
                return Ok(Some(Completeness.violation(
                    "the list of missing contents is wrong",
                    census.describe(position, site.owner),
                )));
            }
        }
    }
    for record in records {
        // Dishonest holders can change a key.
        if record
            .revisions
            .iter()
            .any(|revision| revision.content.text("/id") != Some(&record.name.key))
        {
            continue;
        }
        let revisions = &census.model.inventory.revisions(record);
        for (member, site) in census.members() {
            if let Some(violation) =
                (Reading { record, revisions, member, site, census }).check()?
            {
                return Ok(Some(violation));
            }
        }
    }
    Ok(None)
}

#[derive(Debug, PartialEq)]
enum Answer {
    Revision { number: usize, content: Fields },
    Missing,
    Nothing,
}

/// One member reads one record by its key.
struct Reading<'a> {
    record: &'a Record,
    /// The positions of their items.
    revisions: &'a [usize],
    member: Org,
    site: &'a Site<'a>,
    census: &'a Census<'a>,
}

impl Reading<'_> {
    fn check(&self) -> Result<Option<Violation>> {
        let Self { record, revisions, member, site, census } = *self;
        let chain = &census.world.network.chain;
        let own = member.name();
        let record_type: Name = convert(&record.name.record_type)?;
        let contents = site.node.vault.view(&own);
        let holdings = Holdings::new(&*chain.state, &contents, &own, &chain.registry);
        let namesakes =
            holdings.namesakes((&record_type, &record.name.key), &[], Moment::LATEST)?;
        let tag = record.tag.as_deref().unwrap_or_default();

        // A dishonest author can use the tag of a record with other holders.
        let holders: Vec<_> = record.first_holders().iter().map(|holder| holder.name()).collect();
        let is_same = |held: &&HeldRecord| {
            tag.contains(&held.tag.to_string()) && held.scope.holders == holders
        };
        let Some(held) = namesakes.iter().find(is_same) else {
            let owner = record.name.owner.map(Org::name);
            if self.must_await_key() && !contents.has_unknown_key(&record_type, owner.as_ref())? {
                return Ok(Some(Completeness.violation(
                    "the key of a missing record counts as free",
                    format!("{} at {member}", record.name),
                )));
            }
            let awaited = contents.awaited(&record_type);
            let is_named = |position: usize| awaited.contains(&census.ids[position].record);
            let omitted = revisions
                .iter()
                .find(|position| census.is_for(**position, member) && !is_named(**position));
            return Ok(omitted.map(|position| {
                Completeness.violation(
                    "an answer silently omits a record",
                    census.describe(*position, member),
                )
            }));
        };
        let Some(last) = revisions.iter().rposition(|position| census.is_for(*position, member))
        else {
            return Ok(Some(Confidentiality.violation(
                "a member finds a key of others",
                format!("{} at {member}", record.name),
            )));
        };
        let view = RecordView {
            reader: &*chain.state,
            registry: &chain.registry,
            moment: Moment::LATEST,
            private: Some(&holdings),
            holders: &[],
        };
        let history =
            (0..revisions.len()).map(|index| (index, view.revision_of(held, index as u64 + 1)));
        for (index, read) in history.chain([(last, view.latest(held))]) {
            let found = answer(read)?;
            let expected = self.expected(index);
            if found != expected {
                let promise =
                    if expected == Answer::Nothing { Confidentiality } else { Completeness };
                let detail = format!(
                    "{} is {found:?} instead of {expected:?}",
                    census.describe(revisions[index], member)
                );
                return Ok(Some(promise.violation("a record is read wrongly", detail)));
            }
        }
        Ok(None)
    }

    fn must_await_key(&self) -> bool {
        !self.record.is_purged()
            && self.record.holders().contains(&self.member)
            && !self
                .revisions
                .iter()
                .any(|position| self.census.is_written_off(*position, self.member))
    }

    fn expected(&self, index: usize) -> Answer {
        let position = self.revisions[index];
        if !self.census.is_for(position, self.member) {
            Answer::Nothing
        } else if self.census.has(position, self.site) {
            Answer::Revision {
                number: index + 1,
                content: self.record.revisions[index].content.clone(),
            }
        } else {
            Answer::Missing
        }
    }
}

fn answer(read: std::result::Result<Option<ViewedRecord>, HoldingsError>) -> Result<Answer> {
    Ok(match read {
        Ok(Some(ViewedRecord { revision, .. })) => Answer::Revision {
            number: revision.revision as usize,
            content: convert(&revision.content)?,
        },
        Err(HoldingsError::Refused(PrivateRefused::NotHere)) => Answer::Missing,
        Ok(None) | Err(HoldingsError::Refused(_)) => Answer::Nothing,
        Err(HoldingsError::State(error)) => return Err(error.into()),
    })
}

/// Accounts are blocked only by an extract that is missing, and only who gets all moves sees a
/// whole book.
pub fn check_books(census: &Census<'_>) -> Result<Option<Violation>> {
    let model = census.model;
    for (name, book) in &model.definitions.books {
        let Some(keeper) = book.keeper.filter(|keeper| !model.dishonest.contains(keeper)) else {
            continue;
        };
        let book: Name = convert(name)?;
        for (member, site) in census.members() {
            let chain = &census.world.network.chain;
            let view =
                site.node.bookkeeping(chain, |books| books.view_for(&member.name(), &book))?;
            for gap in site.node.bookkeeping(chain, |books| books.blocked(&book, &view))? {
                let position = model.inventory.positions.get(&gap.extract.to_string());
                if position.is_none_or(|position| !census.lacks(*position, member)) {
                    return Ok(Some(Completeness.violation(
                        "a balance waits for nothing that is missing",
                        format!("at {member}, {gap}"),
                    )));
                }
            }
            let is_hidden = |record: &&Record| {
                record.revisions.iter().zip(model.inventory.revisions(record)).any(
                    |(revision, position)| {
                        !census.item(position).recipients.contains(&member)
                            && record.flows(revision).keys().any(|route| route.book == *name)
                    },
                )
            };
            if view == BookView::Whole
                && member != keeper
                && let Some(record) = model.records.iter().find(is_hidden)
            {
                return Ok(Some(Confidentiality.violation(
                    "a member sees the accounts of others",
                    format!("{member}, without {}", record.name),
                )));
            }
        }
    }
    Ok(None)
}
