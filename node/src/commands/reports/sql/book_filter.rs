//! Recognises the queries that certainly read only one book.

/// The views and tables that have the accounts of books.
const SOURCES: [&str; 6] = [
    "ledger_balances",
    "ledger_movements",
    "ledger_controls",
    "ledger_postings",
    "ledger_journal",
    "ledger_private_postings",
];
/// The words that end a `where` clause.
const CLAUSES: [&str; 5] = ["group", "order", "limit", "window", ";"];

/// The book that a simple query selects with `where … book = 'NAME'`. `None` in any doubt.
pub fn only_book(query: &str) -> Option<&str> {
    if query.contains("--") || query.contains("/*") {
        return None;
    }

    let tokens = tokens(query);
    let count = |words: &[&str]| tokens.iter().filter(|token| is_among(token, words)).count();
    if count(&["select"]) != 1 || count(&SOURCES) != 1 {
        return None;
    }

    let outer = outside_parentheses(&tokens);
    let start = outer.iter().position(|token| is_among(token, &["where"]))?;
    let condition = outer[start + 1..].split(|token| is_among(token, &CLAUSES)).next()?;
    if condition.iter().any(|token| is_among(token, &["or", "case"])) {
        return None;
    }

    condition.split(|token| is_among(token, &["and"])).find_map(book_in)
}

/// The name in a term that is exactly `book = 'NAME'`.
fn book_in<'a>(term: &[&'a str]) -> Option<&'a str> {
    let [column, "=", value] = term else { return None };
    if !is_among(column, &["book"]) {
        return None;
    }
    value.strip_prefix('\'')?.strip_suffix('\'')
}

fn is_among(token: &str, words: &[&str]) -> bool {
    words.iter().any(|word| token.eq_ignore_ascii_case(word))
}

/// Splits a query into words, quoted texts and single signs.
fn tokens(query: &str) -> Vec<&str> {
    let is_letter = |letter: char| letter.is_alphanumeric() || letter == '_';

    let mut tokens = Vec::new();
    let mut rest = query.trim_start();
    while let Some(first) = rest.chars().next() {
        let end = match first {
            '\'' => rest[1..].find('\'').map(|at| at + 2),
            _ if is_letter(first) => rest.find(|letter| !is_letter(letter)),
            _ => Some(first.len_utf8()),
        };
        let (token, after) = rest.split_at(end.unwrap_or(rest.len()));
        tokens.push(token);
        rest = after.trim_start();
    }
    tokens
}

/// Leaves only the closing parenthesis of each group.
fn outside_parentheses<'a>(tokens: &[&'a str]) -> Vec<&'a str> {
    let mut outer = Vec::new();
    let mut depth = 0;
    for &token in tokens {
        match token {
            "(" => depth += 1,
            ")" => depth -= 1,
            _ => {}
        }
        if depth == 0 {
            outer.push(token);
        }
    }
    outer
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sql_query_has_one_book_only_if_that_is_certain() {
        for condition in [
            "book = 'cash'",
            "BOOK='cash' order by account;",
            "(asset = 'EUR' or asset = 'or') and book = 'cash' group by account",
        ] {
            let query = format!("select * from ledger_balances where {condition}");
            assert_eq!(only_book(&query), Some("cash"), "{query}");
        }

        for rest in [
            "",
            "where book = 'cash' or balance > 0",
            "where not book = 'cash'",
            "where not (true and book = 'cash' and true)",
            "where book = 'cash' is false",
            "where order_book = 'cash'",
            "-- where book = 'cash'",
            "where book = 'cash' union select * from ledger_balances",
            "where account in (select account from ledger_controls where book = 'cash')",
            "b, trade t where t.book = 'cash'",
        ] {
            let query = format!("select * from ledger_balances {rest}");
            assert_eq!(only_book(&query), None, "{query}");
        }
    }
}
