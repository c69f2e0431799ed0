//! Balances and account statements. They are read from the state, or from the node's copy of a
//! private book.
//!
//! A *posting* holds the movements that one block adds to a balance. A movement may have a *value
//! date*, the day on which it counts. After the *closing* of a day, nothing more is posted with
//! that date.

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_logic::reads::{
    balances::{BalanceRequest, OpenBook, find_book, page_limits, time},
    cursor::Pages,
    index::AsOf,
};
use minidlt_protocol::{
    book_pages::{DatedPage, DatedPlace, PageLimits},
    books::{BalanceId, BookTable, Control, Movement},
    calendar::{parse_end, parse_time},
    day::Day,
    keyed::keyed_type,
    registry::Book,
    tally::PostingLog,
    types::{Identity, Name, Timestamp},
    value_dates::{DatedPeriod, DayEnd, check_question, unreserved},
};
use minidlt_storage::vault::Visibility;
use minidlt_wire::{
    AccountMovement, BalancesQuery, Movements, MovementsQuery, PageDates, RecordQuery,
};

use super::{contents::key_and_owner, private_books::BookAccess, reader::with_reader, wait};
use crate::{
    State,
    server::{auth::By, json::encode, parameters::Query, problem::Problem, turns::in_turn},
};

/// Returns one page of a book's balances.
pub async fn balances(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    book: web::Path<String>,
    Query(query): Query<BalancesQuery>,
) -> Result<HttpResponse, Problem> {
    let asked = BalanceRequest::parse(&state.api.members.registry(), &book, query)?;
    if let Some(height) = asked.when.height {
        wait::block(&state, height).await;
    }
    let pages = asked.pages(&*state.api.ledger, request.query_string())?;
    let private = BookAccess::of(&state, &caller.identity, &asked.name).await?;

    let node = state.clone();
    let user = caller.identity.clone();
    in_turn(&state.pages, &caller.identity, move || {
        let page =
            with_reader(&node, &user, |reader| asked.page(reader, &pages, private.as_deref()))?;
        if let Some(private) = &private {
            private.check_unchanged(&node)?;
        }
        encode(&page)
    })
    .await
}

/// Returns one page of the movements of a balance, by value date or by time of commit.
pub async fn movements(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    book: web::Path<String>,
    Query(query): Query<MovementsQuery>,
) -> Result<HttpResponse, Problem> {
    let limits = page_limits(query.limit)?;
    let since = time("since", query.since.as_deref(), parse_time)?;
    let until = time("until", query.until.as_deref(), parse_end)?;
    if query.value_date.is_none() && until.is_some() && since > until {
        return Err(Problem::bad_request("since is after until; swap them"));
    }
    require_asset(&query.asset, query.control)?;

    let ledger = &*state.api.ledger;
    let path = [("book", book.as_str())];
    let book = find_book(&state.api.members.registry(), &book, query.account.as_deref())?;
    let when = RecordQuery { height: None, time: until };
    let after = query.after.as_deref();

    if let Some(day) = query.value_date {
        let pages = Pages::of(ledger, &path, request.query_string(), when, after)?;
        return statement(&state, &caller.identity, book, pages.as_of, move |book| {
            by_value_date(book, &subject(book, &query)?, since, day, &pages, limits)
        })
        .await;
    }

    let pages = Pages::of(ledger, &path, request.query_string(), when, after)?;
    statement(&state, &caller.identity, book, pages.as_of, move |book| {
        by_commit(book, &subject(book, &query)?, since, &pages, limits)
    })
    .await
}

/// Opens a book, and responds with the page that `read` makes of it.
async fn statement(
    state: &web::Data<State>,
    caller: &Identity,
    (name, book): (Name, Book),
    as_of: AsOf,
    read: impl FnOnce(&OpenBook<'_>) -> Result<Movements, Problem> + Send + 'static,
) -> Result<HttpResponse, Problem> {
    let access = BookAccess::of(state, caller, &name).await?;
    let node = state.clone();
    let user = caller.clone();
    in_turn(&state.pages, caller, move || {
        let private = access.as_deref();
        let mut page = with_reader(&node, &user, |reader| {
            Ok(read(&OpenBook { reader, name: &name, book: &book, as_of, private })?)
        })?;

        if let Some(access) = &access {
            access.check_unchanged(&node)?;
            for line in &mut page.movements {
                name_record(&node, access, &mut line.movement)?;
            }
        }
        encode(&page)
    })
    .await
}

/// The balance whose movements are asked for.
fn subject(open: &OpenBook<'_>, query: &MovementsQuery) -> Result<BalanceId, Problem> {
    let asset = match query.control {
        Some(Control::Freeze) => String::new(),
        _ => open.whole_name(query.asset.clone())?,
    };
    let asset = query.control.map(|control| control.memo_asset(&asset)).unwrap_or(asset);
    let id = BalanceId::new(open.name, query.account.as_deref().unwrap_or_default(), &asset);
    check_question(open.book, &id, query.value_date).map_err(Problem::bad_request)?;
    Ok(id)
}

fn empty_statement(open: &OpenBook<'_>, end: Option<DayEnd>) -> Movements {
    Movements {
        height: open.as_of.height,
        decimals: open.book.decimals,
        dates: PageDates::new(open.book, end),
        summing: false,
        opening: Default::default(),
        closing: Default::default(),
        movements: Vec::new(),
        next: None,
    }
}

pub(super) fn require_asset(asset: &str, control: Option<Control>) -> Result<(), Problem> {
    if asset.is_empty() && control != Some(Control::Freeze) {
        return Err(Problem::bad_request(
            "missing field `asset`; name one, as the list of balances does",
        ));
    }
    Ok(())
}

/// Reads one page of movements in the order of their commit. The cursor is the number of a
/// posting and the position of a movement in that posting.
fn by_commit(
    open: &OpenBook<'_>,
    id: &BalanceId,
    since: Option<Timestamp>,
    pages: &Pages<(u64, usize)>,
    limits: PageLimits,
) -> Result<Movements, Problem> {
    let books = open.store(Some(&id.account), None)?;
    let last = BookTable::at(books, open.as_of.moment).entry(id)?;
    let (end, closing) = last.map(|last| (last.count, last.balance())).unwrap_or_default();
    let first = id.count_while(books, end, |posting| Some(posting.created) < since)?;
    let before = |number: u64| {
        let previous =
            number.min(end).checked_sub(1).map(|previous| id.posting(books, previous)).transpose();
        previous.map(|posting| posting.and_then(|posting| posting.balance).unwrap_or_default())
    };

    let mut page = Movements { opening: before(first)?, closing, ..empty_statement(open, None) };
    let begin = pages.begin.unwrap_or((first, 0));
    let mut after = before(begin.0)?;

    for number in begin.0..end {
        let (posting, movements) = id.movements(books, number)?;
        for (at, movement) in movements.into_iter().enumerate() {
            if page.movements.len() == limits.rows {
                return Ok(Movements { next: Some(pages.cursor((number, at))), ..page });
            }

            after = after
                .plus(movement.change())
                .ok_or_else(|| Problem::internal(format!("{id} overflows")))?;
            let line = AccountMovement::new(movement, posting.height, posting.created, after);
            // Movements before the cursor only count towards the running balance.
            page.movements.extend(((number, at) >= begin).then_some(line));
        }
    }

    Ok(page)
}

fn by_value_date(
    open: &OpenBook<'_>,
    id: &BalanceId,
    since: Option<Timestamp>,
    day: Day,
    pages: &Pages<DatedPlace>,
    limits: PageLimits,
) -> Result<Movements, Problem> {
    let end = open.end_of(day)?;
    let since = since.unwrap_or(Timestamp::from_millis(0));
    let period = DatedPeriod::new(Some(since), end).map_err(Problem::bad_request)?;

    let books = open.store(Some(&id.account), Some(end))?;
    let page = DatedPage::read(books, open.as_of.moment, id, period, pages.begin, limits)?;

    Ok(Movements {
        summing: page.is_summing,
        opening: unreserved(page.opening),
        closing: unreserved(page.closing),
        movements: page.movements,
        next: page.next.map(|place| pages.cursor(place)),
        ..empty_statement(open, Some(end))
    })
}

/// Fills in the key and owner of the record behind a movement. In place of the key, a private book
/// stores the revision's private id. That id stays if the record cannot be read, for example after
/// a purge.
fn name_record(
    state: &State,
    private: &BookAccess,
    movement: &mut Movement,
) -> Result<(), Problem> {
    let Ok(id) = movement.key.parse() else { return Ok(()) };
    let Some(found) = state.api.ledger.private_record(&id)? else { return Ok(()) };

    if let Visibility::Content(content) = private.records.view().content(&id, &found.record)?
        && let Some((key, owner)) = key_and_owner(state, &found.record, &content.record, &found.by)?
    {
        private.records.log(&id);
        let is_common = keyed_type(&movement.record_type, &state.api.members.registry())
            .is_ok_and(|(_, it)| it.common);
        movement.key = key;
        movement.owner = (!is_common).then_some(owner);
    }
    Ok(())
}
