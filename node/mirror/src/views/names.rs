//! Names that need no quotes, and are the same in both databases.

use minidlt_protocol::types::Name;

use super::column::Column;

/// PostgreSQL cuts longer names without a word.
const MOST_BYTES: usize = 63;
/// Our tables, and those of the databases.
const OWN_BEGINNINGS: [&str; 6] = ["ledger_", "pg_", "sqlite_", "pragma_", "json_", "jsonb_"];
/// What one of the databases does not take as a plain name, or takes for something else.
const KEYWORDS: &str = "add all alter analyse analyze and any array as asc asymmetric \
                        authorization autoincrement between binary both case cast check collate \
                        collation column commit concurrently constraint create cross \
                        current_catalog current_date current_role current_schema current_time \
                        current_timestamp current_user default deferrable delete desc distinct do \
                        drop else end escape except exists false fetch for foreign freeze from \
                        full grant group having if ilike in index initially inner insert intersect \
                        into is isnull join lateral leading left like limit localtime \
                        localtimestamp natural not nothing notnull null offset on only or order \
                        outer overlaps placing primary raise references returning right select \
                        session_user set similar some symmetric system_user table tablesample then \
                        to trailing transaction true union unique update user using values \
                        variadic verbose when where window with";

/// A name, and why it is not what it stands for.
type Choice = (String, Option<&'static str>);

pub fn of_column(field: &str, columns: &[Column]) -> Choice {
    let mut number = 1;
    loop {
        let (name, note) = plain(field, number, MOST_BYTES);
        if columns.iter().all(|column| column.name != name) {
            let is_again = columns.iter().any(|column| column.field == field);
            return (name, if is_again { Some("the field has changed its kind") } else { note });
        }
        number += 1;
    }
}

/// The choice with this number, from 1 on. It leaves `room` for an ending.
pub fn of_view(record_type: &Name, number: usize, room: usize) -> Choice {
    let choice = plain(record_type.as_str(), number, MOST_BYTES - room);
    // With an ending, `ledger` would be one of ours, too.
    if OWN_BEGINNINGS.iter().any(|own| format!("{}_", choice.0).starts_with(own)) {
        (
            plain(&format!("type_{record_type}"), number, MOST_BYTES - room).0,
            Some("such names are reserved"),
        )
    } else {
        choice
    }
}

pub fn is_keyword(word: &str) -> bool {
    KEYWORDS.split(' ').any(|keyword| keyword.eq_ignore_ascii_case(word))
}

fn plain(text: &str, number: usize, most: usize) -> Choice {
    // Both databases ignore the case of ASCII alone.
    let lower = text.to_ascii_lowercase();
    let words =
        lower.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
    let mut name = words.collect::<Vec<_>>().join("_");
    if name.is_empty() || name.starts_with(|first: char| first.is_ascii_digit()) {
        name.insert(0, '_');
    }
    let (ending, note) = match number {
        1 if is_keyword(&name) => ("_".into(), Some("it is a keyword of SQL")),
        1 if name.len() > most => (String::new(), Some("it is too long")),
        1 => (String::new(), (name != lower).then_some("it would need quotes")),
        _ => (format!("_{number}"), Some("the name is taken")),
    };
    name.truncate(name.floor_char_boundary(most - ending.len()));
    (name + &ending, note)
}

#[cfg(test)]
mod tests {
    use super::{super::column::Kind, *};

    #[test]
    fn names_are_plain_short_and_distinct() {
        let long = "ä".repeat(40);
        let mut columns = Vec::new();
        for (field, expected) in [
            ("ISIN", "isin"),
            ("isin", "isin_2"),
            ("from", "from_"),
            ("_key", "key"),
            ("Größe (m²)", "größe_m²"),
            ("a\"; drop table x; --", "a_drop_table_x"),
            ("2026", "_2026"),
            ("%", "_"),
            (&long, &long[..62]),
            (&format!("{long}x"), &format!("{}_2", &long[..60])),
        ] {
            let (name, note) = of_column(field, &columns);
            assert_eq!((name.as_str(), note.is_some()), (expected, field != "ISIN"));
            columns.push(Column { field: field.into(), name, kind: Kind::Text, is_decimal: false });
        }
        let view = |name: &str| of_view(&name.parse().unwrap(), 1, 16).0;
        assert_eq!(
            ["bench-trade", "ledger", "json.each", "Order"].map(view),
            ["bench_trade", "type_ledger", "type_json_each", "order_"]
        );
    }
}
