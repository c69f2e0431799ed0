//! Hints for values of `--where` that are written as in a spreadsheet.

use serde_json::Number;

/// Why a condition may have found nothing, if its value is written as in a spreadsheet.
pub fn hint(condition: &str) -> Option<String> {
    let (field, value) = condition.split_once(":eq:").or_else(|| condition.split_once(":le:"))?;
    match value.to_lowercase().as_str() {
        "yes" | "no" => {
            Some(format!("if {field} is a boolean, write true or false instead of {value}"))
        }
        day if day.len() == 10
            && day.contains('-')
            && minidlt_client::time::parse_time(day).is_ok() =>
        {
            Some(format!(
                "if {field} is a time, {day} means midnight UTC; for the whole day, use ge:{day} \
                 and lt with the next day"
            ))
        }
        _ => None,
    }
}

/// What to write instead of a condition that has a number with a comma. Nodes compare this as text,
/// and so find no number.
pub fn comma(condition: &str) -> Option<String> {
    let (before, value) = condition.rsplit_once(':').unwrap_or_default();
    let is_whole = matches!(before.rsplit_once(':'), Some((_, "eq" | "ge" | "gt" | "le" | "lt")));
    let number = with_point(value).filter(|_| is_whole)?;
    let or =
        without_group(value).map(|number| format!(", or {before}:{number}")).unwrap_or_default();
    Some(format!(
        "{condition} finds {value} only as text. Numbers have a decimal point: write \
         {before}:{number}{or}; if you mean the text, write '{before}:\"{value}\"', with both \
         kinds of quotation marks"
    ))
}

/// The whole number that `1,000` is to some. To others it is 1.
fn without_group(text: &str) -> Option<String> {
    let (whole, group) = text.strip_prefix('-').unwrap_or(text).split_once(',')?;
    let is_group = (1..=3).contains(&whole.len()) && !whole.starts_with('0') && group.len() == 3;
    is_group.then(|| text.replace(',', ""))
}

/// The number in a text such as `27,18`, `1.234,50` or `1,234.50`.
fn with_point(text: &str) -> Option<String> {
    let (whole, decimals) = text.split_at(text.rfind([',', '.']).filter(|_| text.contains(','))?);
    let number = format!("{}.{}", whole.replace([',', '.'], ""), &decimals[1..]);
    (!whole.contains(&decimals[..1]) && number.parse::<Number>().is_ok()).then_some(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn number_with_a_comma_in_a_condition_is_warned_of() {
        for (value, number) in
            [("27,18", "27.18"), ("-0,5", "-0.5"), ("1.234,50", "1234.50"), ("1,234.50", "1234.50")]
        {
            let said = comma(&format!("price:gt:{value}")).unwrap();
            assert!(said.contains(&format!("write price:gt:{number}; ")), "{said}");
            assert!(said.contains(&format!("write 'price:gt:\"{value}\"'")), "{said}");
        }
        assert!(
            comma("price:gt:-1,000")
                .unwrap()
                .contains("write price:gt:-1.000, or price:gt:-1000; ")
        );
        for value in [
            "27.18",
            "\"27,18\"",
            "1,2,3",
            "a,5",
            "7,",
            ",7",
            "22.12.2026",
            "10.0.0.1",
            "Smith, J.",
            "7:1,5",
        ] {
            assert_eq!(comma(&format!("price:gt:{value}")), None);
        }
    }
}
