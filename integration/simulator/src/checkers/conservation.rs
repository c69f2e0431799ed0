//! Promise 1: each balance is the sum of what the records move. The model posts both sides of each
//! move, so its assets add up by construction.

use std::collections::BTreeMap;

use minidlt_protocol::{
    bookkeeping::{BookView, Bookkeeping},
    books::{BookTable, OUTSTANDING},
    decimal::Decimal,
    keyed::Moment,
    state::StateReader,
    types::Name,
};
use minidlt_sandbox::Result;

use crate::{
    model::{Account, Amount, Balance, Model, Org, Record, is_circular},
    violation::{Promise::Conservation, Violation},
    world::{World, convert},
};

pub const MISFIT: &str = "an amount does not fit its book";

pub fn check_revision(record: &Record, model: &Model) -> Option<Violation> {
    let name = &record.name;
    for (route, amount) in record.moves(record.current()) {
        let book = &model.definitions.books[&route.book];
        if amount < 0 || (book.decimals == 0 && amount % 100 != 0) {
            return Some(Conservation.violation(MISFIT, name));
        }
        let is_asset = book.assets.as_ref() == Some(&name.record_type);
        if is_asset && route.from.is_some() && route.asset == name.reference() {
            return Some(Conservation.violation("an asset is made of itself", name));
        }
        if is_asset && record.previous().is_none() && model.is_ambiguous(name) {
            return Some(Conservation.violation("two records are the same asset", name));
        }
    }
    None
}

/// For the records that one transaction has revised.
pub fn check_inputs(revised: &[usize], model: &Model) -> Option<Violation> {
    let second = &model.records[*revised.get(1)?];
    let changes: Vec<_> =
        revised.iter().map(|position| model.records[*position].last_change()).collect();
    (is_circular(&changes, &model.definitions) && !model.has_dishonest_keeper(second))
        .then(|| Conservation.violation("assets are made of each other", &second.name))
}

/// Compares the public books, and each member's view of the private ones.
pub fn check_books(world: &World, model: &Model) -> Result<Vec<Violation>> {
    let chain = &world.network.chain;
    let mut violations = Vec::new();
    for (name, book) in &model.definitions.books {
        let name = convert(name)?;
        let Some(keeper) = book.keeper else {
            violations.extend(compare(&*chain.state, &name, model, |_| true)?);
            continue;
        };
        for &member in model.hosts.keys().filter(|_| !model.dishonest.contains(&keeper)) {
            if let Ok(node) = world.network.node_of(&member.name())
                && model.has_honest_node(member)
            {
                let found = node.bookkeeping(chain, |books| {
                    compare_private(books, &name, keeper, member, model)
                })?;
                violations.extend(found.map(|found| Violation {
                    detail: format!("at {member}, {}", found.detail),
                    ..found
                }));
            }
        }
    }
    Ok(violations)
}

fn compare_private(
    books: &Bookkeeping<'_>,
    book: &Name,
    keeper: Org,
    member: Org,
    model: &Model,
) -> Result<Option<Violation>> {
    let view = books.view_for(&member.name(), book)?;
    let blocked = books.blocked(book, &view)?;
    compare(books.books, book, model, |account| {
        let owner = Org::of(account).unwrap_or(keeper);
        (view == BookView::Whole || owner == member)
            && blocked.iter().all(|gap| gap.organisation != owner.name())
    })
}

fn compare(
    reader: &dyn StateReader,
    book: &Name,
    model: &Model,
    is_shown: impl Fn(&str) -> bool,
) -> Result<Option<Violation>> {
    let found = read_book(reader, book)?;
    let expected = &model.balances.0;
    let mut accounts =
        found.keys().chain(expected.keys().filter(|account| account.book == book.as_str()));
    let wrong = accounts
        .find(|account| found.get(account) != expected.get(account) && is_shown(&account.name));
    Ok(wrong.map(|account| {
        let [found, expected] =
            [&found, expected].map(|balances| balances.get(account).copied().unwrap_or_default());
        let detail = format!("{account:?} has {found:?} instead of {expected:?}");
        Conservation.violation("a balance is not the sum of its records", detail)
    }))
}

/// The balances that are not zero.
pub fn read_book(reader: &dyn StateReader, book: &Name) -> Result<BTreeMap<Account, Balance>> {
    let table = BookTable::at(reader, Moment::LATEST);

    let mut balances = BTreeMap::new();
    for accounts in [None, Some(OUTSTANDING)] {
        for (id, entry) in table.list(book, accounts, None, 10_000)? {
            let stored = entry.map(|entry| entry.balance()).unwrap_or_default();
            let account = Account { book: book.to_string(), name: id.account, asset: id.asset };
            balances.insert(
                account,
                Balance {
                    posted: hundredths(stored.balance),
                    reserved: hundredths(stored.reserved),
                },
            );
        }
    }
    balances.retain(|_, balance| *balance != Balance::default());
    Ok(balances)
}

pub fn hundredths(amount: Decimal) -> Amount {
    amount.to_units(2).map_or(Amount::MIN, |units| units as Amount)
}
