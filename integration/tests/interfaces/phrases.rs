//! English that is part of the released rules. `protocol/rules/src/failure.rs` pins the messages of
//! failures. This test pins the phrases that other code puts into their values, or into stored
//! definitions, wherever that code lives.

use std::{collections::BTreeMap, fs, path::Path};

use minidlt_integration::root;
use proc_macro2::{TokenStream, TokenTree};
use syn::Lit;

/// Each line has the number of places that use a phrase, a tab, and the phrase as a JSON string.
const PINNED: &str = "protocol/rules/tests/frozen/phrases.txt";

/// How often each text stands in the source.
type Counts = BTreeMap<String, usize>;

#[test]
fn phrases_of_released_rules_are_unchanged() {
    let mut today = Counts::new();
    for folder in ["src", "rules/src", "engine/src", "cel/src"] {
        count_in_folder(&root().join("protocol").join(folder), &mut today);
    }

    let pinned = fs::read_to_string(root().join(PINNED)).expect("the phrases");
    let mut changed = Vec::new();
    for line in pinned.lines() {
        let (places, phrase) = line.split_once('\t').expect("a number and a phrase");
        let places: usize = places.parse().expect("a number");
        let phrase: String = serde_json::from_str(phrase).expect("a JSON string");
        if today.get(&phrase).is_none_or(|found| *found < places) {
            changed.push(phrase);
        }
    }
    assert!(
        changed.is_empty(),
        "old blocks would get other results, so restore these phrases. If places only share one \
         now, lower its number in {PINNED}: {changed:#?}"
    );
}

fn count_in_folder(folder: &Path, counts: &mut Counts) {
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.file_stem().is_some_and(|name| name == "tests") {
            continue;
        }
        if path.is_dir() {
            count_in_folder(&path, counts);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let source = fs::read_to_string(&path).expect("a source file");
            let without_tests =
                source.split("\n#[cfg(test)]\nmod tests {").next().unwrap_or_default();
            count_in_tokens(without_tests.parse().expect("Rust"), counts);
        }
    }
}

fn count_in_tokens(tokens: TokenStream, counts: &mut Counts) {
    for token in tokens {
        match token {
            TokenTree::Group(group) => count_in_tokens(group.stream(), counts),
            TokenTree::Literal(literal) => {
                if let Lit::Str(text) = Lit::new(literal) {
                    *counts.entry(without_names(&text.value())).or_default() += 1;
                }
            }
            TokenTree::Ident(_) | TokenTree::Punct(_) => {}
        }
    }
}

/// Turns `{name:?}` into `{:?}`, so that variables can be renamed.
fn without_names(text: &str) -> String {
    let mut parts = text.split('{');
    let mut result = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        result.push('{');
        result.push_str(
            part.trim_start_matches(|letter: char| letter.is_ascii_alphanumeric() || letter == '_'),
        );
    }
    result
}
