//! Lists of names of columns or fields, as people type them: separated by commas, with `\,` for a
//! comma in a name.

/// The names in a list.
pub fn split(list: &str) -> Vec<String> {
    let mut names: Vec<String> = Vec::new();
    for part in list.split(',') {
        match names.last_mut().filter(|name| name.ends_with('\\')) {
            Some(name) => {
                name.pop();
                name.push(',');
                name.push_str(part);
            }
            None => names.push(part.into()),
        }
    }
    names
}

/// The names in a parameter that may be left out, without empty ones.
pub fn of_parameter(list: Option<&str>) -> Vec<String> {
    list.into_iter().flat_map(split).filter(|name| !name.is_empty()).collect()
}

/// A list as it is typed in a shell.
pub fn typed(names: &[impl AsRef<str>]) -> String {
    let list =
        names.iter().map(|name| name.as_ref().replace(',', r"\,")).collect::<Vec<_>>().join(",");
    let is_plain = list.chars().all(|letter| letter.is_alphanumeric() || "_-.,".contains(letter));
    // An error is one line, and must not steer a terminal.
    let list = list.replace(char::is_control, " ");
    if is_plain { list } else { format!("'{}'", list.replace('\'', r"'\''")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comma_in_a_name_has_a_backslash() {
        assert_eq!(split(r"Price\, EUR,a\b,,qty\"), ["Price, EUR", r"a\b", "", r"qty\"]);
        assert_eq!(typed(&["Price, EUR", "it's"]), r"'Price\, EUR,it'\''s'");
        assert_eq!(typed(&["a", "b"]), "a,b");
    }
}
