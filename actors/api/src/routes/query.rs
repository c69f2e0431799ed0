//! Reads the parameters that [`minidlt_wire::TransactionsQuery`] describes. It does so by hand,
//! because `where` may be repeated, and a cursor is bound to the parameters as they were written.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use minidlt_logic::reads::{
    Result,
    cursor::{DIGEST_BYTES, digest},
    parameters::{check_time, part, wrong},
    query_string::{check_count, condition, equal},
};
use minidlt_protocol::{
    governance::operations,
    types::{Height, Identity, Name, Timestamp},
};
use minidlt_storage::index::{
    TransactionPosition,
    query::{Attribute, Order, TransactionQuery},
};
use minidlt_wire::limits::{DEFAULT_PAGE_TRANSACTIONS, PAGE_TRANSACTIONS};

/// A query, with the page that is wanted.
#[derive(Debug)]
pub struct PagedQuery {
    /// Limited to the blocks that earlier pages have not covered.
    pub question: TransactionQuery,
    pub limit: usize,
    pub begin: Option<TransactionPosition>,
    /// Binds a cursor to its query.
    digest: [u8; DIGEST_BYTES],
}

const CURSOR_VERSION: u8 = 1;

impl PagedQuery {
    /// Parses the decoded parameters in the order in which they were written.
    pub fn parse(parameters: &[(String, String)]) -> Result<Self> {
        let mut question = TransactionQuery {
            conditions: Vec::new(),
            traits: Vec::new(),
            from: Height::GENESIS,
            to: None,
            since: None,
            until: None,
            order: Order::OldestFirst,
        };
        let mut limit = DEFAULT_PAGE_TRANSACTIONS;
        let mut after = None;
        let mut field = None;
        let mut value = None;
        for (at, (name, text)) in parameters.iter().enumerate() {
            if name != "where" && parameters[..at].iter().any(|(earlier, _)| earlier == name) {
                return Err(wrong(name, text, "it is given twice"));
            }
            match name.as_str() {
                "where" => question.conditions.push(condition(text)?),
                "field" => field = Some(text),
                "value" => value = Some(text),
                "author" => question
                    .traits
                    .push((Attribute::Author, part::<Identity>(name, text)?.to_string())),
                "organisation" => question
                    .traits
                    .push((Attribute::Organisation, part::<Name>(name, text)?.to_string())),
                "operation" => question.traits.push((Attribute::Operation, operation(text)?)),
                "type" => question
                    .traits
                    .push((Attribute::RecordType, part::<Name>(name, text)?.to_string())),
                "contract" => question
                    .traits
                    .push((Attribute::Contract, part::<Name>(name, text)?.to_string())),
                "from" => question.from = Height::new(number(name, text)?),
                "to" => question.to = Some(Height::new(number(name, text)?)),
                "since" => question.since = Some(Timestamp::from_millis(number(name, text)?)),
                "until" => question.until = Some(Timestamp::from_millis(number(name, text)?)),
                "order" => question.order = order(text)?,
                "limit" => limit = page_of(text)?,
                "after" => after = Some(text),
                // `partial` has been taken out already.
                _ => return Err(wrong(name, text, format_args!("{KNOWN}, partial"))),
            }
        }
        match (field, value) {
            (Some(field), Some(value)) => question.conditions.push(equal(field, value)?),
            (Some(field), None) => return Err(wrong("field", field, "it needs a 'value'")),
            (None, Some(value)) => return Err(wrong("value", value, "it needs a 'field'")),
            (None, None) => {}
        }
        check_time("since", question.since)?;
        check_time("until", question.until)?;
        check_count(&question.conditions)?;
        let digest = digest(parameters);
        let begin = after.map(|text| read_cursor(text, &digest)).transpose()?;
        if let Some(TransactionPosition { height, .. }) = begin {
            match question.order {
                Order::OldestFirst => question.from = question.from.max(height),
                Order::NewestFirst => {
                    question.to = Some(question.to.map_or(height, |to| to.min(height)))
                }
            }
        }
        Ok(Self { question, limit, begin, digest })
    }

    /// The cursor of the page that begins at `place`.
    pub fn cursor(&self, place: TransactionPosition) -> String {
        let bytes = [&[CURSOR_VERSION][..], &place.to_bytes(), &self.digest].concat();
        URL_SAFE_NO_PAD.encode(bytes)
    }
}

const KNOWN: &str = "not known; known are where, field, value, author, organisation, operation, \
                     type, contract, from, to, since, until, order, limit, after";

fn number(name: &str, text: &str) -> Result<u64> {
    text.parse().map_err(|_| wrong(name, text, "a whole number from 0 on is expected"))
}

fn page_of(text: &str) -> Result<usize> {
    let limit = text.parse().ok().filter(|limit| (1..=PAGE_TRANSACTIONS).contains(limit));
    limit.ok_or_else(|| wrong("limit", text, format_args!("from 1 to {PAGE_TRANSACTIONS}")))
}

fn order(text: &str) -> Result<Order> {
    match text {
        "asc" => Ok(Order::OldestFirst),
        "desc" => Ok(Order::NewestFirst),
        _ => Err(wrong("order", text, "asc or desc is expected")),
    }
}

/// A name that nothing has would give an empty answer, as if there were no such transactions.
fn operation(text: &str) -> Result<String> {
    if operations().any(|known| known == text) {
        return Ok(text.to_owned());
    }
    Err(wrong(
        "operation",
        text,
        format_args!("one of {}", operations().collect::<Vec<_>>().join(", ")),
    ))
}

fn read_cursor(text: &str, digest: &[u8; DIGEST_BYTES]) -> Result<TransactionPosition> {
    let bytes = URL_SAFE_NO_PAD.decode(text).unwrap_or_default();
    let parts = bytes.split_first().and_then(|(version, rest)| {
        let (place, of) = rest.split_at_checked(rest.len().checked_sub(DIGEST_BYTES)?)?;
        Some((*version, TransactionPosition::from_bytes(place)?, of))
    });
    match parts {
        Some((CURSOR_VERSION, place, of)) if of == digest => Ok(place),
        Some((CURSOR_VERSION, ..)) => {
            Err(wrong("after", text, "it belongs to another question: give the same again"))
        }
        _ => Err(wrong("after", text, "give the 'next' of the page before")),
    }
}

#[cfg(test)]
mod tests {
    use minidlt_wire::{
        conditions::{Scalar, Test},
        limits::{CONDITIONS, VALUE_BYTES},
    };
    use serde_json::{Value, json};

    use super::*;

    fn parse(query: &str) -> Result<PagedQuery> {
        let pairs = query
            .split('&')
            .filter(|pair| !pair.is_empty())
            .map(|pair| pair.split_once('=').unwrap());
        PagedQuery::parse(
            &pairs.map(|(name, text)| (name.to_owned(), text.to_owned())).collect::<Vec<_>>(),
        )
    }

    fn text(text: &str) -> Scalar<'static> {
        Scalar::Text(text.to_owned().into())
    }

    fn key(value: Value) -> Scalar<'static> {
        Scalar::Number(value.as_number().unwrap().into())
    }

    #[test]
    fn query_value_is_number_text_or_literal() {
        let test = |query: &str| parse(query).unwrap().question.conditions.remove(0).test;
        let equals = |these: &[Scalar<'static>]| Test::Equals(these.to_vec());
        assert_eq!(test("where=a:eq:X1"), equals(&[text("X1")]));
        assert_eq!(test("where=a:eq:1e2"), equals(&[key(json!(100)), text("1e2")]));
        assert_eq!(test("where=a:eq:007"), equals(&[text("007")]), "no number in JSON");
        assert_eq!(test("where=a:eq:\"1\""), equals(&[text("1")]));
        assert_eq!(test("where=a:eq:true"), equals(&[Scalar::Bool(true), text("true")]));
        assert_eq!(test("where=a:eq:[1]"), equals(&[text("[1]")]));
        assert_eq!(test("where=a:eq:"), equals(&[text("")]));
        assert_eq!(test("field=a&value=x:eq:y"), equals(&[text("x:eq:y")]));
        for long in ["12345678901234567890123", "0.12345678901234567890"] {
            assert_eq!(
                test(&format!("where=a:eq:{long}")),
                equals(&[text(long)]),
                "no number on the ledger is it"
            );
        }
        assert_eq!(test("where=a:ge:7"), Test::AtLeast { least: key(json!(7)), inclusive: true });
        assert_eq!(
            test("where=a:lt:2026-11"),
            Test::AtMost { most: text("2026-11"), inclusive: false }
        );
        assert_eq!(
            test("where=a:gt:true"),
            Test::AtLeast { least: text("true"), inclusive: false }
        );
        assert_eq!(test("where=a:le:\"7\""), Test::AtMost { most: text("7"), inclusive: true });
    }

    /// So a page does not count the blocks of earlier pages or later blocks, and does not wait
    /// until they are indexed.
    #[test]
    fn query_page_covers_only_remaining_blocks() {
        let next = |question: &str, height| {
            let place = TransactionPosition { height: Height::new(height), position: 3 };
            let cursor = parse(question).unwrap().cursor(place);
            let PagedQuery { question, begin, .. } =
                parse(&format!("{question}&after={cursor}")).unwrap();
            assert_eq!(begin, Some(place));
            (question.from.get(), question.to.map(Height::get))
        };
        assert_eq!(next("from=2", 7), (7, None));
        assert_eq!(next("from=2&to=9", 7), (7, Some(9)));
        assert_eq!(next("from=2&order=desc", 7), (2, Some(7)));
        assert_eq!(next("from=2&to=9&order=desc", 7), (2, Some(7)));
    }

    #[test]
    fn query_takes_all_parameters_that_are_described() {
        let described = json!(minidlt_wire::TransactionsQuery::default());
        let mut known: Vec<&str> =
            KNOWN.trim_start_matches("not known; known are ").split(", ").collect();
        known.sort_unstable();
        assert_eq!(described.as_object().unwrap().keys().collect::<Vec<_>>(), known);
        for name in known {
            assert!(
                parse(&format!("{name}=1"))
                    .err()
                    .is_none_or(|problem| !problem.to_string().contains(KNOWN))
            );
        }
    }

    #[test]
    fn query_field_ends_at_the_first_operator() {
        let field = |query: &str| parse(query).unwrap().question.conditions.remove(0).field;
        assert_eq!(field("where=urn:x:eq:eq:eq"), "urn:x");
        assert_eq!(field("where=a.b:le:c:ge:d"), "a.b");
    }

    #[test]
    fn query_error_names_the_wrong_parameter() {
        let long = format!("where=a:eq:{}", "x".repeat(VALUE_BYTES + 1));
        let many = ["where=a:eq:1"; CONDITIONS + 1].join("&");
        for (query, said) in [
            ("where=a", "where=a: write FIELD:OP:VALUE"),
            ("where=a:ne:b", "where=a:ne:b: write FIELD:OP:VALUE"),
            ("where=:eq:b", "where=: a field has 1 to 128 bytes"),
            ("where=a:gt:0.12345678901234567890e3", "more digits than a 64-bit float keeps"),
            ("where=a:eq:\"b", "what begins with a quotation mark is a JSON string"),
            ("field=a", "field=a: it needs a 'value'"),
            ("value=a", "value=a: it needs a 'field'"),
            ("from=x", "from=x: a whole number from 0 on is expected"),
            ("to=-1", "to=-1: a whole number"),
            ("since=yesterday", "since=yesterday: a whole number"),
            ("order=up", "order=up: asc or desc"),
            ("limit=0", "limit=0: from 1 to 100"),
            ("limit=101", "limit=101: from 1 to 100"),
            ("limit=1&limit=2", "limit=2: it is given twice"),
            ("author=trader", "author=trader: "),
            ("organisation=a b", "organisation=a b: "),
            ("operation=A", "operation=A: one of record, "),
            ("type=", "type=: "),
            ("after=x", "after=x: give the 'next' of the page before"),
            ("colour=red", "colour=red: not known; known are where"),
            (&long, "a value has at most 1024 bytes"),
            (&many, "where: at most 8 conditions"),
        ] {
            let problem = parse(query).expect_err(query);
            assert!(problem.to_string().contains(said), "{query}: {problem}");
        }
    }

    #[test]
    fn query_cursor_is_bound_to_its_query_but_not_to_page_size() {
        let place = TransactionPosition { height: Height::new(7), position: 3 };
        let cursor = parse("where=a:eq:1&author=x@O&limit=5").unwrap().cursor(place);
        let again = parse(&format!("author=x@O&where=a:eq:1&limit=9&after={cursor}")).unwrap();
        assert_eq!(again.begin, Some(place));
        for other in
            ["where=a:eq:2&author=x@O", "where=a:eq:1", "where=a:eq:1&author=x@O&order=desc"]
        {
            let problem = parse(&format!("{other}&after={cursor}")).unwrap_err();
            assert!(problem.to_string().contains("belongs to another question"), "{problem}");
        }
    }
}
