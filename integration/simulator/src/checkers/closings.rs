//! The part of promise 1 about value dates: a closed balance never changes, and each movement has
//! its due date.
//!
//! It adds up all stored movements. A node's own answer would hide a change, because it stops
//! reading at the closing.

use std::{collections::BTreeMap, sync::Arc};

use minidlt_protocol::{
    books::{BookTable, OUTSTANDING},
    keyed::Moment,
    state::StateReader,
};
use minidlt_sandbox::Result;

use super::conservation::hundredths;
use crate::{
    model::{Account, Model, Turnover},
    violation::{Promise::Conservation, Violation},
    world::{World, convert},
};

#[derive(Clone, Default)]
pub struct Closings {
    /// By book.
    last_seen: BTreeMap<String, Arc<ClosedBook>>,
    /// The model's count at the last check.
    commits: usize,
}

struct ClosedBook {
    through: String,
    turnover: Turnover,
}

impl Closings {
    pub fn check(&mut self, world: &World, model: &Model) -> Result<Option<Violation>> {
        if std::mem::replace(&mut self.commits, model.commits) == model.commits {
            return Ok(None);
        }
        for book in model.definitions.books.keys().filter(|book| model.definitions.is_dated(book)) {
            let Some(turnover) = read_turnover(book, world, model)? else { continue };
            let change = self.last_seen.get(book).and_then(|closed| closed.check(&turnover));
            if let Some(violation) = change.or_else(|| compare(book, &turnover, &model.turnover)) {
                return Ok(Some(violation));
            }
            if let Some(through) = model.definitions.closed.get(book).cloned() {
                self.last_seen.insert(book.clone(), ClosedBook { through, turnover }.into());
            }
        }
        Ok(None)
    }
}

impl ClosedBook {
    fn check(&self, later: &Turnover) -> Option<Violation> {
        let Self { through, turnover } = self;
        let mut accounts = turnover.0.keys().chain(later.0.keys());
        let changed = accounts.find(|account| {
            turnover.through(account, through).ne(later.through(account, through))
        })?;
        Some(Conservation.violation(
            "a closed balance changes",
            format!("{changed:?}, closed through {through}"),
        ))
    }
}

fn compare(
    book: &str,
    Turnover(found): &Turnover,
    Turnover(expected): &Turnover,
) -> Option<Violation> {
    let mut accounts = found.keys().chain(expected.keys().filter(|account| account.book == book));
    let wrong = accounts.find(|account| found.get(account) != expected.get(account))?;
    let detail =
        format!("{wrong:?} has {:?} instead of {:?}", found.get(wrong), expected.get(wrong));
    Some(Conservation.violation("a movement has the wrong value date", detail))
}

/// `None` while no honest keeper has the whole book, or a false restatement is in force. That is a
/// matter of promise 4.
fn read_turnover(book: &str, world: &World, model: &Model) -> Result<Option<Turnover>> {
    let chain = &world.network.chain;
    let Some(keeper) = model.definitions.books[book].keeper else {
        return add_up(&*chain.state, book).map(Some);
    };
    let Ok(node) = world.network.node_of(&keeper.name()) else { return Ok(None) };
    if !model.has_honest_node(keeper)
        || model.decisions.is_misstated(book)
        || !world.blocked(book, keeper)?.is_empty()
    {
        return Ok(None);
    }
    node.bookkeeping(chain, |books| add_up(books.books, book)).map(Some)
}

fn add_up(reader: &dyn StateReader, book: &str) -> Result<Turnover> {
    let mut turnover = Turnover::default();
    for accounts in [None, Some(OUTSTANDING)] {
        for (id, entry) in
            BookTable::at(reader, Moment::LATEST).list(&convert(book)?, accounts, None, 10_000)?
        {
            let account =
                Account { book: book.into(), name: id.account.clone(), asset: id.asset.clone() };
            for number in 0..entry.map_or(0, |entry| entry.count) {
                let (posting, movements) = id.movements(reader, number)?;
                for movement in movements {
                    let day = movement.value_date(posting.created).to_string();
                    turnover.add(&account, &day, hundredths(movement.amount));
                }
            }
        }
    }
    Ok(turnover)
}
