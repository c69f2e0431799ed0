//! Makes columns of dates, times and numbers compare with quoted values by what these mean.
//! Temporary views hide the stored ones, so the file needs nothing that other programs lack.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, LazyLock, OnceLock},
};

use minidlt_protocol::calendar::numbers;
use rusqlite::{Connection, Error};

use super::bounds::bounds;
use crate::{
    database::identifier,
    views::{self, is_long_text},
};

/// Each table and view that can be hidden, with its definition if it is temporary.
const SOURCES: &str = "
    select name, sql from temp.sqlite_schema where type = 'view' union all
    select name, null from main.sqlite_schema
    where type in ('table', 'view') and name not in (select name from temp.sqlite_schema)";
/// The columns of one, each with its type in PostgreSQL where that is known.
const COLUMNS: &str = "
    select p.name, case
        when p.name in ('_created', '_replaced', '_until')
            or ?1 glob 'ledger_*' and p.name in ('created', 'replaced', 'until') then 'timestamptz'
        when ?1 glob 'ledger_*' and p.name in ('value_date', 'closed_through') then 'date'
        else (select c.kind from main.ledger_columns c join main.ledger_views v using (type) where c.name = p.name
            and ?1 in (v.name, v.name || '_history', v.name || '_private', v.name || '_private_history'))
    end from pragma_table_info(?1) p order by p.cid";
/// Its columns that read decimal text, each with the JSON path of its field as a literal.
const DECIMALS: &str = "
    select c.name, quote('$.' || json_quote(c.field)) from main.ledger_columns c join main.ledger_views v using (type)
    where c.format = 'decimal' and c.name in (select name from pragma_table_info(?1))
        and ?1 in (v.name, v.name || '_history', v.name || '_private', v.name || '_private_history')";
/// The views of books, each with a definition that keeps its amounts as text.
const BOOK_VIEWS: &str = "
    select name, replace(substr(sql, instr(sql, 'select ')), ' as numeric)', ' as text) collate decimal')
    from (select name, sql from temp.sqlite_schema union all
          select name, sql from main.sqlite_schema where name not in (select name from temp.sqlite_schema))
    where name in ('ledger_movements', 'ledger_balances', 'ledger_controls')";
/// The amounts that a table of postings has in its layout.
const AMOUNTS: &str = "
    select name, null from pragma_table_info(?) where name in ('amount', 'reserved', 'control_change') or name glob '*_after'";
/// A time in the stored form. An offset may lack its minutes, or its colon.
static STORED_TIME: LazyLock<String> = LazyLock::new(|| {
    let as_written = views::stored_time("?1");
    let with_minutes = views::stored_time("(?1 || ':00')");
    let with_colon = views::stored_time("(substr(?1, 1, length(?1) - 2) || ':' || substr(?1, -2))");
    format!(
        "select coalesce({as_written}, {with_minutes},
            case when ?1 glob '*[+-][0-9][0-9][0-9][0-9]' then {with_colon} end)
         where date(substr(?1, 1, 10), '+0 days') = substr(?1, 1, 10)"
    )
});

const NO_TIME: &str = "a time was compared with a text in another form; write it as \
                       '2026-01-31T08:00:00+01:00'";
const NO_DATE: &str =
    "a date was compared with a text in another form; write it as '2026-01-31', without a time";

/// Why the rows of a query are wrong. A collation cannot fail, so it notes the reason here.
pub type Mismatch = OnceLock<&'static str>;

/// Creates the temporary views for a query. They change only the columns that `query` names,
/// because there may be thousands.
pub fn add_to(connection: &Connection, query: &str, mismatch: Arc<Mismatch>) -> Result<(), Error> {
    let parser = Connection::open_in_memory()?;
    let of_times = mismatch.clone();
    connection.create_collation("instant", move |a, b| {
        stored_time(&parser, a, &of_times).cmp(&stored_time(&parser, b, &of_times))
    })?;
    let of_dates = mismatch.clone();
    connection.create_collation("calendar", move |a, b| {
        stored_date(a, &of_dates).cmp(stored_date(b, &of_dates))
    })?;

    let query = query.to_ascii_lowercase();
    let words: BTreeSet<&str> =
        query.split(|letter: char| !letter.is_alphanumeric() && letter != '_').collect();
    // Integers from 2^63 on are text, which a numeric affinity may round. So that affinity is added
    // only if the query has a quoted number.
    let quotes_number = query
        .split('\'')
        .any(|part| part.trim().parse::<f64>().is_ok_and(|n| n.abs() < i64::MAX as f64));
    let wrap = |(name, kind): &(String, Option<String>)| {
        let column = identifier(name);
        match kind.as_deref().filter(|_| words.contains(name.as_str()))? {
            "timestamptz" => Some(format!("{column} collate instant as {column}")),
            "date" => Some(format!("{column} collate calendar as {column}")),
            // The first term gives the value, and the last one the affinity. A cast would round
            // integers from 2^63 on.
            "numeric" if quotes_number => Some(format!(
                "(select {column} union all select cast(null as numeric)) as {column}"
            )),
            _ => None,
        }
    };

    let selects_all = query.split('*').any(|part| {
        ["select", "distinct", ",", "."].iter().any(|end| part.trim_end().ends_with(end))
    });
    long_balances(connection, &words)?;
    let mut all_columns = Vec::new();
    for (name, sql) in
        pairs(connection, SOURCES, [])?.iter().filter(|(name, _)| words.contains(name.as_str()))
    {
        let view = identifier(name);
        let columns = pairs(connection, COLUMNS, [name])?;
        let long = long_decimals(connection, name, |column| selects_all || words.contains(column))?;
        let wrap = |column: &(String, Option<String>)| {
            long.get(&column.0).cloned().or_else(|| wrap(column))
        };

        if columns.iter().any(|column| wrap(column).is_some()) {
            let list = columns
                .iter()
                .map(|one| wrap(one).unwrap_or_else(|| identifier(&one.0)))
                .collect::<Vec<_>>()
                .join(", ");
            let select = sql.as_ref().and_then(|sql| sql.get(sql.find("select ")?..));
            let source =
                select.map_or_else(|| format!("main.{view}"), |select| format!("({select})"));
            connection.execute_batch(&format!(
                "drop view if exists temp.{view}; create temp view {view} as select {list} from \
                 {source}"
            ))?;
        }
        all_columns.extend(columns);
    }

    if let Some(reason) = find_mismatch(&query, &all_columns) {
        _ = mismatch.set(reason);
    }
    Ok(())
}

/// Returns why a constant does not fit the column that it is compared with. If several views
/// have a column of that name, it must fit none of them.
fn find_mismatch(query: &str, columns: &[(String, Option<String>)]) -> Option<&'static str> {
    bounds(query).iter().find_map(|bound| {
        let named = columns.iter().filter(|(name, _)| name == bound.column);
        let reasons: Option<Vec<_>> =
            named.map(|(_, kind)| bound.mismatch(kind.as_deref()?)).collect();
        reasons?.first().copied()
    })
}

/// Finds the columns in which the stored view rounds a value. Returns for each an SQL expression
/// that gives text, which sorts and compares by its exact value. Other columns stay numbers,
/// because SQLite compares an expression such as `max(text)` with a number only by its type.
fn long_decimals(
    connection: &Connection,
    view: &str,
    is_read: impl Fn(&str) -> bool,
) -> Result<BTreeMap<String, String>, Error> {
    let finds = |rows: &str| connection.prepare(&format!("select 1 from {rows}"))?.exists([]);
    // An offline copy may still have layout 1, in which decimals are text anyway.
    let decimals = if finds("ledger_mirror where layout > 1")? {
        pairs(connection, DECIMALS, [view])?
    } else {
        vec![]
    };

    let mut long = BTreeMap::new();
    for (name, path) in decimals.into_iter().filter(|(name, _)| is_read(name)) {
        let view = identifier(view);
        let column = identifier(&name);
        let path = path.unwrap_or_default();
        let is_long = is_long_text(&format!("_content ->> {path}"));
        if finds(&format!("{view} where {is_long} and typeof({column}) = 'real'"))? {
            let digits =
                format!("case when {column} is not null then trim(_content -> {path}, '\"') end");
            long.insert(name, format!("cast({digits} as text) collate decimal as {column}"));
        }
    }
    Ok(long)
}

/// Makes the views of books that `words` names return amounts as exact text, if a number might
/// round any amount.
fn long_balances(connection: &Connection, words: &BTreeSet<&str>) -> Result<(), Error> {
    let mut views = pairs(connection, BOOK_VIEWS, [])?;
    views.retain(|(name, _)| words.contains(name.as_str()));

    // Avoid the view `ledger_postings`, which fails if any book has a gap.
    let mut is_needed = false;
    for table in ["ledger_public_postings", "ledger_private_postings"]
        .into_iter()
        .filter(|_| !views.is_empty())
    {
        let is_long: Vec<_> = pairs(connection, AMOUNTS, [table])?
            .iter()
            .map(|(name, _)| is_long_text(name))
            .collect();
        if !is_long.is_empty() {
            is_needed |= connection
                .prepare(&format!("select 1 from {table} where {}", is_long.join(" or ")))?
                .exists([])?;
        }
    }

    for (name, select) in views.into_iter().filter(|_| is_needed) {
        let select = select.unwrap_or_default();
        connection.execute_batch(&format!(
            "drop view if exists temp.{name}; create temp view {name} as {select}"
        ))?;
    }
    Ok(())
}

fn pairs(
    connection: &Connection,
    select: &str,
    values: impl rusqlite::Params,
) -> Result<Vec<(String, Option<String>)>, Error> {
    connection.prepare(select)?.query_map(values, |row| Ok((row.get(0)?, row.get(1)?)))?.collect()
}

/// Converts a time to its stored form. SQLite parses it, as it does in the views. Other text is
/// returned unchanged.
fn stored_time<'a>(parser: &Connection, text: &'a str, mismatch: &Mismatch) -> Cow<'a, str> {
    if matches!(
        text.as_bytes().get(10..),
        Some([b' ', _, _, b':', _, _, b':', _, _, b'.', _, _, b'0'..=b'9'])
    ) {
        return text.into();
    }
    let time = parser
        .prepare_cached(&STORED_TIME)
        .and_then(|mut select| select.query_row([text], |row| row.get::<_, String>(0)));

    if time.is_err() && is_misspelt_date(text) {
        _ = mismatch.set(NO_TIME);
    }
    time.map_or(Cow::Borrowed(text), Cow::Owned)
}

/// Returns the text by which a value compares with stored dates. A time as SQLite writes it, such
/// as `datetime('now')`, is in UTC, and follows its date unless it is midnight. Any other time has a
/// zone, which decides its day.
fn stored_date<'a>(text: &'a str, mismatch: &Mismatch) -> &'a str {
    let (date, time) = match text.split_once(' ') {
        Some((date, time)) if !time.contains(['+', '-', 'Z']) => (date, time),
        _ => (text, ""),
    };
    if is_misspelt_date(date) {
        _ = mismatch.set(NO_DATE);
    }

    let is_midnight = time.bytes().all(|byte| matches!(byte, b'0' | b':' | b'.'));
    if is_midnight { date } else { text }
}

/// Returns whether a text begins with a digit, but is not the beginning of a stored date. Such a
/// beginning, as `2026-03`, compares correctly as text, and a word is meant as no date.
fn is_misspelt_date(text: &str) -> bool {
    let is_beginning =
        ["0000", "0000-00", "0000-00-00"].iter().any(|form| numbers(text, form).is_some());
    !is_beginning && text.starts_with(|first: char| first.is_ascii_digit())
}
