//! Writes YAML as people do: a short list or mapping takes one line. The library would give each
//! item a line.

use yaml_serde::{Mapping, Value};

const WIDTH: usize = 120;

pub fn write(document: &Mapping) -> String {
    members(document, WIDTH).into_iter().map(|line| line + "\n").collect()
}

fn members(mapping: &Mapping, width: usize) -> Vec<String> {
    let mut lines = Vec::new();
    for (key, value) in mapping {
        let key = flow(key);
        match block(value, width.saturating_sub(key.len() + 2), width.saturating_sub(2)) {
            Some(block) => {
                lines.push(format!("{key}:"));
                lines.extend(block.iter().map(|line| format!("  {line}")));
            }
            None => lines.push(format!("{key}: {}", flow(value))),
        }
    }
    lines
}

/// `None` if it fits the `room` in the current line, or cannot be split.
fn block(value: &Value, room: usize, width: usize) -> Option<Vec<String>> {
    let lines = match value {
        _ if flow(value).len() <= room => return None,
        Value::Mapping(mapping) => members(mapping, width),
        Value::Sequence(items) => {
            items.iter().flat_map(|value| item(value, width.saturating_sub(2))).collect()
        }
        _ => return None,
    };
    (!lines.is_empty()).then_some(lines)
}

fn item(value: &Value, width: usize) -> Vec<String> {
    let lines = block(value, width, width).unwrap_or_else(|| vec![flow(value)]);
    lines
        .iter()
        .enumerate()
        .map(|(at, line)| format!("{} {line}", if at == 0 { '-' } else { ' ' }))
        .collect()
}

fn flow(value: &Value) -> String {
    match value {
        Value::Mapping(mapping) => {
            let members =
                mapping.iter().map(|(key, value)| format!("{}: {}", flow(key), flow(value)));
            format!("{{{}}}", members.into_iter().collect::<Vec<_>>().join(", "))
        }
        Value::Sequence(items) => {
            format!("[{}]", items.iter().map(flow).collect::<Vec<_>>().join(", "))
        }
        Value::String(text) if is_plain(text) => text.clone(),
        Value::String(text) => quoted(text),
        other => yaml_serde::to_string(other).unwrap_or_default().trim_end().into(),
    }
}

fn is_plain(text: &str) -> bool {
    text.starts_with(|first: char| first.is_alphabetic() || "/$".contains(first))
        && text.chars().all(|next| next.is_alphanumeric() || " /$._-".contains(next))
        && yaml_serde::from_str::<Value>(text).is_ok_and(|read| read == text)
}

fn quoted(text: &str) -> String {
    let escape = |next: char| match next {
        '"' | '\\' => format!("\\{next}"),
        '\n' => "\\n".into(),
        _ if next == '\'' || next.escape_debug().len() == 1 => next.into(),
        _ => format!("\\U{:08X}", u32::from(next)),
    };
    // The reader of type files would take that for a rule without quotes.
    let escaped = text.chars().map(escape).collect::<String>().replace("rule: !", "rule\\x3A !");
    format!("\"{escaped}\"")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_text_is_read_back_as_it_was() {
        let texts = [
            "",
            "true",
            "null",
            "1",
            "1e3",
            "a: b",
            "a, b",
            "a #b",
            "!a",
            "a ",
            "\"\\'",
            "\n\t\u{85}\u{2028}\u{7f}\u{feff}",
            "é€",
        ];
        for copies in [1, 60] {
            let lists = texts.map(|text| (text.into(), vec![vec![text; copies]; 2].into()));
            let document =
                Mapping::from_iter([("nested".into(), vec![Mapping::from_iter(lists)].into())]);
            assert_eq!(yaml_serde::from_str::<Mapping>(&write(&document)).unwrap(), document);
        }
    }
}
