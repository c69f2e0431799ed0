//! Balances and account statements. They are read from the state, or from the node's copy of a
//! private book.
//!
//! A *posting* holds the movements that one block adds to a balance. A movement may have a *value
//! date*, the day on which it counts. After the *closing* of a day, nothing more is posted with
//! that date.

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_protocol::{
    book_pages::{BalanceList, BalancePlace, DatedPage, DatedPlace, PageLimits},
    bookkeeping::BookView,
    books::{BalanceId, BookTable, Control, Movement, OUTSTANDING, organisation_of},
    calendar::{parse_end, parse_time},
    day::Day,
    keyed::{Lookup, Moment, check_key, keyed_type},
    registry::Book,
    state::StateReader,
    tally::PostingLog,
    types::{Height, Identity, Name, Timestamp},
    value_dates::{DatedPeriod, DayEnd, check_question, unreserved},
};
use minidlt_storage::{index::records::AsOf, vault::Visibility};
use minidlt_wire::{
    AccountBalance, AccountMovement, Balances, BalancesQuery, Movements, MovementsQuery, PageDates,
    RecordQuery,
    limits::{PAGE_BALANCES, SCANNED_BALANCES, SCANNED_MOVEMENTS},
};

use super::{
    contents::key_and_owner,
    private_books::BookAccess,
    records::{ambiguous, check_one_reading, cursor::Pages, selection::Selection},
    wait,
};
use crate::{
    State,
    server::{
        auth::By,
        json::encode,
        parameters::{Query, page_limit, part, wrong},
        problem::Problem,
        turns::in_turn,
    },
};

/// A book as one request reads it.
struct Reading {
    node: web::Data<State>,
    caller: Identity,
    name: Name,
    book: Book,
    as_of: AsOf,
    private: Option<BookAccess>,
}

impl Reading {
    /// Opens the book for a caller. `as_of` is fixed before the node waits for its copy of a
    /// private book, so the copy includes that moment and every closing up to it.
    async fn open(
        state: &web::Data<State>,
        caller: &Identity,
        (name, book): (Name, Book),
        as_of: AsOf,
    ) -> Result<Self, Problem> {
        let private = BookAccess::of(state, caller, &name).await?;
        Ok(Self { node: state.clone(), caller: caller.clone(), name, book, as_of, private })
    }

    fn whole_name(&self, asset: String) -> Result<String, Problem> {
        whole_name(&self.node, &self.name, asset, &self.caller, self.as_of.moment)
    }

    fn end_of(&self, day: Day) -> Result<DayEnd, Problem> {
        Ok(DayEnd::read(&self.node.api.ledger.state(), &self.name, day, self.as_of.moment)?)
    }

    /// Returns the last block that can affect the answer. For a closed day, this is the block of
    /// its closing: later gaps in a private book leave the day intact.
    fn last_block(&self, end: Option<DayEnd>) -> Height {
        end.and_then(|end| end.closing).map_or(self.as_of.height, |closing| closing.height)
    }

    /// Runs `read` on the store that has this book. For a private book, it first checks that the
    /// caller may read `account` (`None` means all) and that this node knows the balances.
    fn read<T>(
        &self,
        account: Option<&str>,
        end: Option<DayEnd>,
        read: impl FnOnce(&dyn StateReader) -> Result<T, Problem>,
    ) -> Result<T, Problem> {
        let Some(private) = &self.private else { return read(&self.node.api.ledger.state()) };

        let height = Some(self.last_block(end));
        match account {
            Some(account) => private.check(&BalanceId::new(&self.name, account, ""), height)?,
            None => private.check_known(None, height)?,
        }

        let found = read(&self.node.api.vault.books)?;
        private.check_unchanged(&self.node)?;
        Ok(found)
    }

    /// The balance whose movements are asked for.
    fn subject(&self, query: &MovementsQuery) -> Result<BalanceId, Problem> {
        let asset = match query.control {
            Some(Control::Freeze) => String::new(),
            _ => self.whole_name(query.asset.clone())?,
        };
        let asset = query.control.map(|control| control.memo_asset(&asset)).unwrap_or(asset);
        let id = BalanceId::new(&self.name, query.account.as_deref().unwrap_or_default(), &asset);
        check_question(&self.book, &id, query.value_date).map_err(Problem::bad_request)?;
        Ok(id)
    }

    fn empty_statement(&self, end: Option<DayEnd>) -> Movements {
        Movements {
            height: self.as_of.height,
            decimals: self.book.decimals,
            dates: PageDates::new(&self.book, end),
            summing: false,
            opening: Default::default(),
            closing: Default::default(),
            movements: Vec::new(),
            next: None,
        }
    }

    fn encode_statement(&self, mut page: Movements) -> Result<String, Problem> {
        if let Some(private) = &self.private {
            page.movements
                .iter_mut()
                .try_for_each(|line| name_record(&self.node, private, &mut line.movement))?;
        }
        encode(&page)
    }
}

fn page_limits(rows: Option<usize>) -> Result<PageLimits, Problem> {
    Ok(PageLimits::new(
        page_limit(rows, PAGE_BALANCES, PAGE_BALANCES)?,
        SCANNED_BALANCES,
        SCANNED_MOVEMENTS,
    ))
}

/// Returns one page of a book's balances.
pub async fn balances(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    book: web::Path<String>,
    Query(query): Query<BalancesQuery>,
) -> Result<HttpResponse, Problem> {
    let BalancesQuery { account, asset, at, height, value_date, outstanding, zero, after, limit } =
        query;
    let limits = page_limits(limit)?;
    let time = time("at", at, parse_end)?;
    if time.is_some() && height.is_some() {
        return Err(Problem::bad_request("at with height: give one of them"));
    }
    if outstanding && account.is_some() {
        return Err(Problem::bad_request("outstanding with account: give one of them"));
    }

    let (name, book) = find_book(&state, &book, account.as_deref())?;
    check_question(&book, &BalanceId::new(&name, OUTSTANDING, ""), value_date)
        .map_err(Problem::bad_request)?;

    if let Some(height) = height {
        wait::block(&state, height).await;
    }
    let pages = Pages::<BalancePlace>::of(
        &state,
        &request,
        RecordQuery { height, time },
        after.as_deref(),
    )?;
    let reading = Reading::open(&state, &caller.identity, (name, book), pages.as_of).await?;

    in_turn(&state.pages, &caller.identity, move || {
        let asset = asset.map(|asset| reading.whole_name(asset)).transpose()?;
        let accounts_of = match reading.private.as_ref().map(|private| &private.view) {
            Some(BookView::Accounts(own)) => Some(own.clone()),
            _ => None,
        };
        let account = account
            .as_deref()
            .or(outstanding.then_some(OUTSTANDING))
            .or(accounts_of.as_ref().map(Name::as_str));
        let end = value_date.map(|day| reading.end_of(day)).transpose()?;

        let page = reading.read(account, end, |books| {
            let mut list =
                BalanceList::new(books, reading.as_of.moment, &reading.name, &reading.book);
            list.account = account;
            list.asset = asset.as_deref();
            list.includes_zero = zero;
            list.value_date = end;
            Ok(list.page(pages.begin.clone(), limits)?)
        })?;

        let rows = page
            .rows
            .into_iter()
            .map(|row| AccountBalance::with_controls(row.id, row.balance, row.controls));
        encode(&Balances {
            height: reading.as_of.height,
            decimals: reading.book.decimals,
            accounts_of,
            dates: PageDates::new(&reading.book, end),
            balances: rows.collect(),
            next: page.next.map(|place| pages.cursor(place)),
        })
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
    let since = time("since", query.since.clone(), parse_time)?;
    let until = time("until", query.until.clone(), parse_end)?;
    if query.value_date.is_none() && until.is_some() && since > until {
        return Err(Problem::bad_request("since is after until; swap them"));
    }
    require_asset(&query.asset, query.control)?;

    let book = find_book(&state, &book, query.account.as_deref())?;
    let moment = RecordQuery { height: None, time: until };
    let caller = &caller.identity;

    if let Some(day) = query.value_date {
        let pages = Pages::of(&state, &request, moment, query.after.as_deref())?;
        let reading = Reading::open(&state, caller, book, pages.as_of).await?;
        let make =
            move || by_value_date(&reading, &reading.subject(&query)?, since, day, &pages, limits);
        return in_turn(&state.pages, caller, make).await;
    }

    let pages = Pages::of(&state, &request, moment, query.after.as_deref())?;
    let reading = Reading::open(&state, caller, book, pages.as_of).await?;
    in_turn(&state.pages, caller, move || {
        by_commit(&reading, &reading.subject(&query)?, since, &pages, limits)
    })
    .await
}

pub(super) fn require_asset(asset: &str, control: Option<Control>) -> Result<(), Problem> {
    if asset.is_empty() && control != Some(Control::Freeze) {
        return Err(Problem::bad_request(
            "missing field `asset`; name one, as the list of balances does",
        ));
    }
    Ok(())
}

/// Encodes one page of movements in the order of their commit. The cursor is the number of a
/// posting and the position of a movement in that posting.
fn by_commit(
    reading: &Reading,
    id: &BalanceId,
    since: Option<Timestamp>,
    pages: &Pages<(u64, usize)>,
    limits: PageLimits,
) -> Result<String, Problem> {
    let page = reading.read(Some(&id.account), None, |books| {
        let last = BookTable::at(books, reading.as_of.moment).entry(id)?;
        let (end, closing) = last.map(|last| (last.count, last.balance())).unwrap_or_default();
        let first = id.count_while(books, end, |posting| Some(posting.created) < since)?;
        let before = |number: u64| {
            let previous = number
                .min(end)
                .checked_sub(1)
                .map(|previous| id.posting(books, previous))
                .transpose();
            previous.map(|posting| posting.and_then(|posting| posting.balance).unwrap_or_default())
        };

        let mut page =
            Movements { opening: before(first)?, closing, ..reading.empty_statement(None) };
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
    })?;

    reading.encode_statement(page)
}

fn by_value_date(
    reading: &Reading,
    id: &BalanceId,
    since: Option<Timestamp>,
    day: Day,
    pages: &Pages<DatedPlace>,
    limits: PageLimits,
) -> Result<String, Problem> {
    let end = reading.end_of(day)?;
    let since = since.unwrap_or(Timestamp::from_millis(0));
    let period = DatedPeriod::new(Some(since), end).map_err(Problem::bad_request)?;

    let page = reading.read(Some(&id.account), Some(end), |books| {
        Ok(DatedPage::read(books, reading.as_of.moment, id, period, pages.begin, limits)?)
    })?;

    reading.encode_statement(Movements {
        summing: page.is_summing,
        opening: unreserved(page.opening),
        closing: unreserved(page.closing),
        movements: page.movements,
        next: page.next.map(|place| pages.cursor(place)),
        ..reading.empty_statement(Some(end))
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

type TimeParser = fn(&str) -> Result<Timestamp, String>;

fn time(name: &str, text: Option<String>, parse: TimeParser) -> Result<Option<Timestamp>, Problem> {
    text.map(|text| parse(&text).map_err(|why| wrong(name, &text, why))).transpose()
}

/// The book's name and entry. Also checks the account: a misspelt one must not look empty.
fn find_book(state: &State, book: &str, account: Option<&str>) -> Result<(Name, Book), Problem> {
    let name = part::<Name>("book", book)?;
    let registry = state.api.members.registry();
    let book = registry
        .books
        .get(&name)
        .ok_or_else(|| Problem::not_found(format!("there is no book '{name}'")))?;

    if let Some(account) = account {
        let owner = check_key(account).ok().and(organisation_of(account));
        let owner = owner.ok_or_else(|| {
            wrong("account", account, "expected ORGANISATION or ORGANISATION/NAME")
        })?;
        if !registry.organisations.contains_key(&owner) {
            return Err(Problem::not_found(format!(
                "there is no organisation '{owner}'; correct the account"
            )));
        }
    }

    Ok((name, book.clone()))
}

/// Returns the full name of an asset. The caller may name an asset that is a record by its key
/// alone, as in the routes of records.
fn whole_name(
    state: &State,
    book: &Name,
    asset: String,
    caller: &Identity,
    moment: Moment,
) -> Result<String, Problem> {
    asset
        .rsplitn(2, '@')
        .try_for_each(check_key)
        .map_err(|why| wrong("asset", &asset, format_args!("it {why}")))?;

    let Some(of) =
        state.api.members.registry().books.get(book).and_then(|book| book.assets.clone())
    else {
        return Ok(asset);
    };

    let selection = Selection::new(state, caller, &of, vec![], None)?;
    let found = selection.read(state, moment, |view, _| {
        check_one_reading(view, &of, &asset, &caller.organisation)?;
        Ok(view.identify(&of, &asset, &caller.organisation)?)
    })?;
    match found {
        Lookup::Found(id, _) => Ok(id.name()),
        Lookup::Missing => Ok(asset),
        Lookup::Ambiguous(ids) => Err(ambiguous(&of, &asset, &ids)),
    }
}
