//! Lists and statements of a book with an authority, however their pages are divided.

use minidlt_protocol::{
    book_pages::{BalanceList, DatedPage, ListedBalance, PageLimits},
    books::BalanceId,
    codec,
    keyed::Moment,
    types::RulesVersion,
    value_dates::{DatedPeriod, DayEnd},
};

use super::{
    books::Books,
    november::{day, december, freeze, hold, revise, with_credit},
};
use crate::{
    clearing::{charge, limit},
    common::name,
};

fn all_limits() -> [PageLimits; 4] {
    [
        PageLimits::new(100, 100, 100),
        PageLimits::new(1, 100, 100),
        PageLimits::new(100, 100, 1),
        PageLimits::new(1, 1, 1),
    ]
}

fn text(ListedBalance { id, balance, controls, .. }: &ListedBalance) -> String {
    let frozen = if controls.is_frozen { " frozen" } else { "" };
    format!(
        "{} {} {}/{}{frozen}",
        id.account,
        id.asset,
        balance.balance,
        controls.available(*balance)
    )
}

/// Each row with its balance and what is available.
pub fn listed(books: &Books, moment: Moment, select: impl Fn(&mut BalanceList<'_>)) -> Vec<String> {
    let book = name("clearing");
    let mut list = BalanceList::new(books, moment, &book, &books.food.ledger.registry.books[&book]);
    select(&mut list);
    let [whole, divided @ ..] = all_limits().map(|limits| {
        let page = |begin| list.page(begin, limits).unwrap();
        let pages = std::iter::successors(Some(page(None)), |last| {
            last.next.clone().map(|next| page(Some(next)))
        });
        pages.flat_map(|page| page.rows).map(|row| text(&row)).collect::<Vec<_>>()
    });
    divided.iter().for_each(|rows| assert_eq!(*rows, whole));
    whole
}

pub fn end_of(books: &Books, value_date: &str) -> DayEnd {
    DayEnd::read(books, &name("clearing"), day(value_date), Moment::LATEST).unwrap()
}

fn statement_pages(
    books: &Books,
    account: &str,
    since: &str,
    through: &str,
    limits: PageLimits,
) -> Vec<DatedPage> {
    let id = BalanceId::new(&name("clearing"), account, "EUR");
    let period = DatedPeriod::new(Some(day(since).start()), end_of(books, through)).unwrap();
    let page = |begin| DatedPage::read(books, Moment::LATEST, &id, period, begin, limits).unwrap();
    std::iter::successors(Some(page(None)), |last| last.next.map(|next| page(Some(next)))).collect()
}

/// The opening balance, that after each line, and the closing balance.
pub fn statement(books: &Books, account: &str, since: &str, through: &str) -> Vec<String> {
    let [whole, divided @ ..] = all_limits().map(|limits| {
        let pages = statement_pages(books, account, since, through, limits);
        let first = pages.iter().find(|page| !page.is_summing).unwrap();
        let lines = pages.iter().flat_map(|page| &page.movements).map(|line| line.after.balance);
        [first.opening]
            .into_iter()
            .chain(lines)
            .chain([first.closing])
            .map(|sum| sum.to_string())
            .collect::<Vec<_>>()
    });
    divided.iter().for_each(|balances| assert_eq!(*balances, whole));
    whole
}

#[test]
fn limits_and_freezes_are_listed_once_and_without_memo_assets() {
    let mut books = with_credit(RulesVersion::LATEST);
    let at_first = books.food.now();
    let controls = vec![
        limit("Org03/desk", "CHF", 7),
        limit("Org03/desk", "USD", 9),
        freeze("Org03"),
        freeze("Org02"),
    ];
    revise(&mut books, "2023-11-16", [controls, vec![hold(500)]].concat());
    let before_charge = books.food.now();
    revise(&mut books, "2023-11-17", vec![charge(30, "2023-11-17")]);

    let all = [
        "Org01 EUR -30/4470",
        "Org02 EUR 30/30 frozen",
        "Org03  0/0 frozen",
        "Org03/desk CHF 0/7 frozen",
        "Org03/desk USD 0/9 frozen",
    ];
    assert_eq!(listed(&books, at_first, |_| ()), ["Org01 EUR 0/5000"]);
    assert_eq!(
        listed(&books, before_charge, |_| ())[..2],
        ["Org01 EUR 0/4500", "Org02  0/0 frozen"]
    );
    let now = |account, asset, includes_zero| {
        listed(&books, Moment::LATEST, move |list| {
            list.account = account;
            list.asset = asset;
            list.includes_zero = includes_zero;
        })
    };
    assert_eq!(now(None, None, true), all);
    assert_eq!(now(None, Some("EUR"), false), all[..2]);
    assert_eq!(now(None, Some("USD"), false), all[4..]);
    assert_eq!(now(Some("Org02"), Some("EUR"), false), all[1..2]);
    assert_eq!(now(Some("Org03"), Some("CHF"), false), ["Org03 CHF 0/0 frozen", all[3]]);
    assert_eq!(now(Some(""), None, false), [""; 0], "a limit is no issue");
    assert_eq!(now(Some(""), None, true), [" CHF 0/0", " EUR 0/0", " USD 0/0"]);
}

#[test]
fn page_ends_when_it_has_read_enough_movements() {
    let books = december();
    let limits = PageLimits::new(100, 100, 2);
    let pages = statement_pages(&books, "Org02", "2023-11-30", "2023-11-30", limits);
    assert!(pages[0].is_summing && pages[0].movements.is_empty());

    let book = name("clearing");
    let mut list =
        BalanceList::new(&books, Moment::LATEST, &book, &books.food.ledger.registry.books[&book]);
    let released_cursor = codec::encode(&BalanceId::new(&book, "Org01", "EUR"));
    assert_eq!(
        codec::encode(&list.page(None, PageLimits::new(1, 2, 1)).unwrap().next.unwrap()),
        released_cursor
    );
    list.value_date = Some(end_of(&books, "2023-11-30"));
    let page = list.page(None, limits).unwrap();
    assert!(page.rows.is_empty() && page.next.is_some());
}
