//! The balances of a book. They are read from the state, or from the node's copy of a private book.

use minidlt_protocol::{
    book_pages::{BalanceList, BalancePlace, PageLimits},
    bookkeeping::BookView,
    books::{BalanceId, OUTSTANDING, organisation_of},
    calendar::parse_end,
    day::Day,
    keyed::{Lookup, check_key},
    registry::{Book, Registry},
    state::StateReader,
    types::{Name, Timestamp},
    value_dates::{DayEnd, check_question},
};
use minidlt_wire::{
    AccountBalance, Balances, BalancesQuery, PageDates,
    ProblemKind::{BadRequest, NotFound},
    RecordQuery,
    limits::{PAGE_BALANCES, SCANNED_BALANCES, SCANNED_MOVEMENTS},
};

use super::{
    cursor::Pages,
    error::{Error, Result},
    index::AsOf,
    parameters::{page_limit, part, wrong},
    private_books::KnownAccounts,
    reader::Reader,
    records::{ambiguous, check_one_reading},
    selection::Selection,
};
use crate::stores::LedgerStore;

/// A request for one page of a book's balances.
pub struct BalanceRequest {
    pub name: Name,
    pub book: Book,
    pub limits: PageLimits,
    pub when: RecordQuery,
    query: BalancesQuery,
}

impl BalanceRequest {
    pub fn parse(registry: &Registry, book: &str, query: BalancesQuery) -> Result<Self> {
        let limits = page_limits(query.limit)?;
        let time = time("at", query.at.as_deref(), parse_end)?;
        if time.is_some() && query.height.is_some() {
            return Err(Error::new(BadRequest, "at with height: give one of them"));
        }
        if query.outstanding && query.account.is_some() {
            return Err(Error::new(BadRequest, "outstanding with account: give one of them"));
        }

        let (name, book) = find_book(registry, book, query.account.as_deref())?;
        check_question(&book, &BalanceId::new(&name, OUTSTANDING, ""), query.value_date)
            .map_err(|why| Error::new(BadRequest, why))?;
        Ok(Self { name, book, limits, when: RecordQuery { height: query.height, time }, query })
    }

    /// Fixes the moment of the answer.
    pub fn pages(
        &self,
        ledger: &dyn LedgerStore,
        query_string: &str,
    ) -> Result<Pages<BalancePlace>> {
        let path = [("book", self.name.as_str())];
        Pages::of(ledger, &path, query_string, self.when, self.query.after.as_deref())
    }

    /// `private` is `None` for a public book.
    pub fn page(
        &self,
        reader: &Reader<'_>,
        pages: &Pages<BalancePlace>,
        private: Option<&KnownAccounts>,
    ) -> Result<Balances> {
        let Self { name, book, query, .. } = self;
        let open = OpenBook { reader, name, book, as_of: pages.as_of, private };

        let asset = query.asset.clone().map(|asset| open.whole_name(asset)).transpose()?;
        let accounts_of = match private.map(|private| &private.view) {
            Some(BookView::Accounts(own)) => Some(own.clone()),
            _ => None,
        };
        let account = (query.account.as_deref())
            .or(query.outstanding.then_some(OUTSTANDING))
            .or(accounts_of.as_ref().map(Name::as_str));
        let end = query.value_date.map(|day| open.end_of(day)).transpose()?;

        let mut list = BalanceList::new(open.store(account, end)?, pages.as_of.moment, name, book);
        list.account = account;
        list.asset = asset.as_deref();
        list.includes_zero = query.zero;
        list.value_date = end;
        let page = list.page(pages.begin.clone(), self.limits)?;

        let rows = page.rows.into_iter();
        let rows = rows.map(|row| AccountBalance::with_controls(row.id, row.balance, row.controls));
        Ok(Balances {
            height: pages.as_of.height,
            decimals: book.decimals,
            accounts_of,
            dates: PageDates::new(book, end),
            balances: rows.collect(),
            next: page.next.map(|place| pages.cursor(place)),
        })
    }
}

/// A book as one request reads it.
pub struct OpenBook<'a> {
    pub reader: &'a Reader<'a>,
    pub name: &'a Name,
    pub book: &'a Book,
    /// It is fixed before the node waits for its copy of a private book, so the copy includes that
    /// moment and every closing up to it.
    pub as_of: AsOf,
    pub private: Option<&'a KnownAccounts>,
}

impl OpenBook<'_> {
    pub fn end_of(&self, day: Day) -> Result<DayEnd> {
        Ok(DayEnd::read(&self.reader.node.state, self.name, day, self.as_of.moment)?)
    }

    /// Returns the store that has this book. For a private book, it first checks that the caller may
    /// read `account` (`None` means all) and that this node knows the balances.
    pub fn store(&self, account: Option<&str>, end: Option<DayEnd>) -> Result<&dyn StateReader> {
        let node = self.reader.node;
        let Some(private) = self.private else { return Ok(&node.state) };

        // Gaps after the closing of a day leave that day intact.
        let closing = end.and_then(|end| end.closing);
        let height = Some(closing.map_or(self.as_of.height, |closing| closing.height));
        match account {
            Some(account) => private.check(&BalanceId::new(self.name, account, ""), height)?,
            None => private.check_known(None, height)?,
        }
        Ok(node.vault.books())
    }

    /// Returns the full name of an asset. The caller may name an asset that is a record by its key
    /// alone, as in the routes of records.
    pub fn whole_name(&self, asset: String) -> Result<String> {
        asset
            .rsplitn(2, '@')
            .try_for_each(check_key)
            .map_err(|why| wrong("asset", &asset, format_args!("it {why}")))?;
        let Some(of) = &self.book.assets else { return Ok(asset) };

        let own = self.reader.organisation();
        let selection = Selection::new(self.reader, of, vec![], None)?;
        let found = selection.read(self.reader, self.as_of.moment, |view| {
            check_one_reading(view, of, &asset, own)?;
            Ok(view.identify(of, &asset, own)?)
        })?;
        match found {
            Lookup::Found(id, _) => Ok(id.name()),
            Lookup::Missing => Ok(asset),
            Lookup::Ambiguous(ids) => Err(ambiguous(of, &asset, &ids)),
        }
    }
}

pub fn page_limits(rows: Option<usize>) -> Result<PageLimits> {
    Ok(PageLimits::new(
        page_limit(rows, PAGE_BALANCES, PAGE_BALANCES)?,
        SCANNED_BALANCES,
        SCANNED_MOVEMENTS,
    ))
}

type TimeParser = fn(&str) -> Result<Timestamp, String>;

pub fn time(name: &str, text: Option<&str>, parse: TimeParser) -> Result<Option<Timestamp>> {
    text.map(|text| parse(text).map_err(|why| wrong(name, text, why))).transpose()
}

/// The book's name and entry. Also checks the account: a misspelt one must not look empty.
pub fn find_book(registry: &Registry, book: &str, account: Option<&str>) -> Result<(Name, Book)> {
    let name = part::<Name>("book", book)?;
    let book = registry
        .books
        .get(&name)
        .ok_or_else(|| Error::new(NotFound, format!("there is no book '{name}'")))?;

    if let Some(account) = account {
        let owner = check_key(account).ok().and(organisation_of(account));
        let owner = owner.ok_or_else(|| {
            wrong("account", account, "expected ORGANISATION or ORGANISATION/NAME")
        })?;
        if !registry.organisations.contains_key(&owner) {
            return Err(Error::new(
                NotFound,
                format!("there is no organisation '{owner}'; correct the account"),
            ));
        }
    }

    Ok((name, book.clone()))
}
