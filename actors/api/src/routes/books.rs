//! Balances and account statements. They are read from the state, or from the node's copy of a private book.

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_protocol::{
    bookkeeping::BookView,
    books::{BalanceEntry, BalanceId, BookTable, Movement, OUTSTANDING, organisation_of},
    calendar::{parse_end, parse_time},
    decimal::Decimal,
    keyed::{Lookup, Moment, check_key, keyed_type},
    state::StateReader,
    tally::PostingLog,
    types::{Identity, Name, Timestamp},
};
use minidlt_storage::{index::records::AsOf, vault::Visibility};
use minidlt_wire::{
    AccountBalance, AccountMovement, Balances, BalancesQuery, Movements, MovementsQuery, RecordQuery,
    limits::{PAGE_BALANCES, SCANNED_BALANCES},
};

use super::{
    contents::key_and_owner,
    private_books::BookAccess,
    records::{ambiguous, cursor::Pages, selection::Selection},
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

const ROWS_AT_ONCE: usize = 100;

pub async fn balances(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    book: web::Path<String>,
    Query(query): Query<BalancesQuery>,
) -> Result<HttpResponse, Problem> {
    let BalancesQuery { account, asset, at, height, outstanding, zero, after, limit } = query;
    let (limit, time) = (page_limit(limit, PAGE_BALANCES, PAGE_BALANCES)?, time("at", at, parse_end)?);
    if time.is_some() && height.is_some() {
        return Err(Problem::bad_request("at with height: give one of them"));
    }
    if outstanding && account.is_some() {
        return Err(Problem::bad_request("outstanding with account: give one of them"));
    }
    let (book, decimals) = find_book(&state, &book, account.as_deref())?;
    if let Some(height) = height {
        wait::block(&state, height).await;
    }
    let pages = Pages::<BalanceId>::of(&state, &request, RecordQuery { height, time }, after.as_deref())?;
    let (node, who, AsOf { moment, height }) = (state.clone(), caller.identity.clone(), pages.as_of);
    let private = BookAccess::of(&state, &who, &book).await?;
    in_turn(&state.pages, &caller.identity, move || {
        let asset = asset.map(|asset| whole_name(&node, &book, asset, &who, moment)).transpose()?;
        let accounts_of = match private.as_ref().map(|private| &private.view) {
            Some(BookView::Accounts(own)) => Some(own.clone()),
            _ => None,
        };
        let account =
            account.as_deref().or(outstanding.then_some(OUTSTANDING)).or(accounts_of.as_ref().map(Name::as_str));
        private.iter().try_for_each(|private| match account {
            Some(account) => private.check(&BalanceId::new(&book, account, ""), Some(height)),
            None => private.check_known(None, Some(height)),
        })?;
        let ledger = node.api.ledger.state();
        let reader: &dyn StateReader = if private.is_some() { &node.api.vault.books } else { &ledger };
        let (mut balances, mut after) = (Vec::new(), pages.begin.clone());
        'page: for _ in 0..SCANNED_BALANCES / ROWS_AT_ONCE {
            let rows = BookTable::at(reader, moment).list(&book, account, after.as_ref(), ROWS_AT_ONCE)?;
            for (id, entry) in &rows {
                let found = entry.as_ref().map(BalanceEntry::balance).filter(|it| zero || it.balance != Decimal::ZERO);
                if let Some(found) = found.filter(|_| asset.as_ref().is_none_or(|asset| *asset == id.asset)) {
                    if balances.len() == limit {
                        break 'page;
                    }
                    balances.push(AccountBalance::new(id.clone(), found));
                }
                after = Some(id.clone());
            }
            after = after.filter(|_| rows.len() == ROWS_AT_ONCE).map(|last| skip_to(asset.as_deref(), last));
            if after.is_none() {
                break;
            }
        }
        private.iter().try_for_each(|private| private.check_unchanged(&node))?;
        encode(&Balances { height, decimals, accounts_of, balances, next: after.map(|last| pages.cursor(last)) })
    })
    .await
}

/// Skips an account's other assets, of which it may have millions: to just before this one, or to the account's end.
fn skip_to(asset: Option<&str>, last: BalanceId) -> BalanceId {
    let target = match asset {
        Some(asset) if *last.asset < *asset => asset.strip_suffix(|_: char| true).unwrap_or_default().to_owned(),
        Some(_) => char::MAX.to_string(),
        None => return last,
    };
    BalanceId { asset: target.max(last.asset), ..last }
}

pub async fn movements(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    book: web::Path<String>,
    Query(MovementsQuery { account, asset, since, until, after, limit }): Query<MovementsQuery>,
) -> Result<HttpResponse, Problem> {
    let limit = page_limit(limit, PAGE_BALANCES, PAGE_BALANCES)?;
    let (since, until) = (time("since", since, parse_time)?, time("until", until, parse_end)?);
    if until.is_some() && since > until {
        return Err(Problem::bad_request("since is after until; swap them"));
    }
    let (book, decimals) = find_book(&state, &book, account.as_deref())?;
    // A page begins with a posting, and a position in it.
    let pages =
        Pages::<(u64, usize)>::of(&state, &request, RecordQuery { height: None, time: until }, after.as_deref())?;
    let (node, who, AsOf { moment, height }) = (state.clone(), caller.identity.clone(), pages.as_of);
    let private = BookAccess::of(&state, &who, &book).await?;
    in_turn(&state.pages, &caller.identity, move || {
        let id = BalanceId::new(&book, &account.unwrap_or_default(), &whole_name(&node, &book, asset, &who, moment)?);
        private.iter().try_for_each(|private| private.check(&id, Some(height)))?;
        let ledger = node.api.ledger.state();
        let reader: &dyn StateReader = if private.is_some() { &node.api.vault.books } else { &ledger };
        let last = BookTable::at(reader, moment).entry(&id)?;
        let (end, closing) = last.map(|last| (last.count, last.balance())).unwrap_or_default();
        let first = id.count_while(reader, end, |posting| Some(posting.created) < since)?;
        let before = |number: u64| {
            let previous = number.min(end).checked_sub(1).map(|previous| id.posting(reader, previous)).transpose();
            previous.map(|posting| posting.and_then(|it| it.balance).unwrap_or_default())
        };
        let mut page = Movements { height, decimals, opening: before(first)?, closing, movements: vec![], next: None };
        let begin = pages.begin.unwrap_or((first, 0));
        let mut after = before(begin.0)?;
        'page: for number in begin.0..end {
            let (posting, movements) = id.movements(reader, number)?;
            for (at, mut movement) in movements.into_iter().enumerate() {
                if page.movements.len() == limit {
                    page.next = Some(pages.cursor((number, at)));
                    break 'page;
                }
                after = after.plus(movement.change()).ok_or_else(|| Problem::internal(format!("{id} overflows")))?;
                if let Some(private) = private.as_ref().filter(|_| (number, at) >= begin) {
                    name_record(&node, private, &mut movement)?;
                }
                let line = AccountMovement { movement, height: posting.height, created: posting.created, after };
                page.movements.extend(((number, at) >= begin).then_some(line));
            }
        }
        private.iter().try_for_each(|private| private.check_unchanged(&node))?;
        encode(&page)
    })
    .await
}

/// A private book has the private id of a revision in place of its key. A purged record keeps that.
fn name_record(state: &State, private: &BookAccess, movement: &mut Movement) -> Result<(), Problem> {
    let Ok(id) = movement.key.parse() else { return Ok(()) };
    let Some(found) = state.api.ledger.private_record(&id)? else { return Ok(()) };
    if let Visibility::Content(content) = private.records.view().content(&id, &found.record)?
        && let Some((key, owner)) = key_and_owner(state, &found.record, &content.record, &found.by)?
    {
        private.records.log(&id);
        let is_common = keyed_type(&movement.record_type, &state.api.members.registry()).is_ok_and(|(_, it)| it.common);
        (movement.key, movement.owner) = (key, Some(owner).filter(|_| !is_common));
    }
    Ok(())
}

type TimeParser = fn(&str) -> Result<Timestamp, String>;

fn time(name: &str, text: Option<String>, parse: TimeParser) -> Result<Option<Timestamp>, Problem> {
    text.map(|text| parse(&text).map_err(|why| wrong(name, &text, why))).transpose()
}

/// The book's name and decimals. Also checks the account: a misspelt one must not look empty.
fn find_book(state: &State, book: &str, account: Option<&str>) -> Result<(Name, u32), Problem> {
    let (name, registry) = (part::<Name>("book", book)?, state.api.members.registry());
    let book = registry.books.get(&name).ok_or_else(|| Problem::not_found(format!("there is no book '{name}'")))?;
    if let Some(account) = account {
        let owner = check_key(account).ok().and(organisation_of(account));
        let owner = owner.ok_or_else(|| wrong("account", account, "expected ORGANISATION or ORGANISATION/NAME"))?;
        if !registry.organisations.contains_key(&owner) {
            return Err(Problem::not_found(format!("there is no organisation '{owner}'; correct the account")));
        }
    }
    Ok((name, book.decimals))
}

/// An asset that is a record may be named by its key alone, as in the routes of records.
fn whole_name(state: &State, book: &Name, asset: String, caller: &Identity, moment: Moment) -> Result<String, Problem> {
    asset.rsplitn(2, '@').try_for_each(check_key).map_err(|why| wrong("asset", &asset, format_args!("it {why}")))?;
    let Some(of) = state.api.members.registry().books.get(book).and_then(|book| book.assets.clone()) else {
        return Ok(asset);
    };
    let selection = Selection::new(state, caller, &of, vec![], None)?;
    match selection.read(state, moment, |view, _| Ok(view.identify(&of, &asset, &caller.organisation)?))? {
        Lookup::Found(id, _) => Ok(id.name()),
        Lookup::Missing => Ok(asset),
        Lookup::Ambiguous(ids) => Err(ambiguous(&of, &asset, &ids)),
    }
}
