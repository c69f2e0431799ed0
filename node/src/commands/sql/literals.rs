//! Finds literals that SQLite compares as text, although people mean a time or a number. Such a query silently misses rows.

use minidlt_client::time::{parse_time, rfc3339};

/// Returns a warning for each. The query is left as it is, because the other side may really be text.
pub fn warnings(query: &str) -> Vec<String> {
    let parts: Vec<&str> = query.split('\'').collect();
    parts.chunks_exact(2).filter_map(|pair| warning(&pair[0].trim_end().to_lowercase(), pair[1])).collect()
}

fn warning(before: &str, literal: &str) -> Option<String> {
    let is_range = ["<", ">", "<=", ">=", "between", "and"].iter().any(|operator| before.ends_with(operator))
        && !["<>", "->", "->>"].iter().any(|operator| before.ends_with(operator));
    if is_range && literal.parse().is_ok_and(f64::is_finite) {
        return Some(format!("'{literal}' is text; to compare it with numbers, write {literal} without quotes"));
    }
    let is_compared = is_range || before.ends_with('=') || before.ends_with("<>");
    if !is_compared || !literal.contains(':') {
        return None;
    }
    let written = literal.replacen(' ', "T", 1);
    let time = parse_time(&written).or_else(|_| parse_time(&format!("{written}Z"))).ok()?;
    let stored = rfc3339(time).replace('T', " ").replace('Z', "");
    (stored != literal)
        .then(|| format!("SQLite compares '{literal}' as text; for a time column, write '{stored}' (UTC)"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quoted_times_and_numbers_get_the_form_that_compares_rightly() {
        for (condition, advice) in [
            ("placed >= '2026-01-31T09:00:00+01:00'", "write '2026-01-31 08:00:00.000'"),
            ("name = 'it''s' and placed='2026-01-31 08:30:00'", "write '2026-01-31 08:30:00.000'"),
            ("amount > '100'", "write 100 without"),
        ] {
            assert!(matches!(&warnings(condition)[..], [one] if one.contains(advice)), "{condition}");
        }
        let right =
            "a < '2026-01-31' and b = '2026-01-31 08:30:00.000' and c = '007' and d > datetime('2026-01-31T08:00:00Z')";
        assert_eq!(warnings(right), Vec::<String>::new());
    }
}
