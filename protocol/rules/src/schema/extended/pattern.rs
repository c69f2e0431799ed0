//! Patterns that may begin with look-aheads. `^(?!a)(?=b)c` is three patterns that all begin at the start of the text:
//! `a` must not match, `b` and `c` must. So nothing backtracks.

use std::{collections::BTreeMap, sync::Arc};

use regex::Regex;

use crate::schema::pattern::{MAX_PATTERNS, translate};

/// Limit: longest pattern, in bytes.
pub const MAX_PATTERN_BYTES: usize = 1 << 10;

const MISPLACED: &str = "a look-ahead is taken only right after a leading ^, as in ^(?!a)(?:b|c)";

pub struct Pattern {
    pub source: String,
    /// Each with whether it must match.
    pieces: Vec<(Arc<Regex>, bool)>,
}

impl Pattern {
    pub fn matches(&self, text: &str) -> bool {
        self.pieces.iter().all(|(regex, must)| regex.is_match(text) == *must)
    }

    /// How often it reads a text.
    pub fn reads(&self) -> u64 {
        self.pieces.len() as u64
    }
}

/// The patterns of one schema. Equal ones are compiled once.
#[derive(Default)]
pub struct Patterns(BTreeMap<String, Result<Arc<Regex>, String>>);

impl Patterns {
    pub fn compile(&mut self, source: &str) -> Result<Pattern, String> {
        if source.len() > MAX_PATTERN_BYTES {
            return Err(format!("the pattern is longer than {MAX_PATTERN_BYTES} bytes"));
        }
        let pieces = split(source)?.into_iter().map(|(piece, must)| Ok((self.regex(piece)?, must)));
        Ok(Pattern { source: source.into(), pieces: pieces.collect::<Result<_, String>>()? })
    }

    fn regex(&mut self, piece: String) -> Result<Arc<Regex>, String> {
        if self.0.len() >= MAX_PATTERNS && !self.0.contains_key(&piece) {
            return Err(format!("more than {MAX_PATTERNS} different patterns"));
        }
        let compile = |piece: &String| match translate(piece) {
            Ok(ascii) => Regex::new(&ascii).map(Arc::new).map_err(|error| error.to_string()),
            Err(_) if piece.contains("(?!") || piece.contains("(?=") => Err(MISPLACED.into()),
            Err(reason) => Err(reason),
        };
        self.0.entry(piece).or_insert_with_key(compile).clone()
    }
}

fn split(source: &str) -> Result<Vec<(String, bool)>, &'static str> {
    let (mut pieces, mut rest) = (Vec::new(), source.strip_prefix('^').unwrap_or_default());
    while let Some(inside) = rest.strip_prefix("(?!").or_else(|| rest.strip_prefix("(?=")) {
        let end = outermost(inside, ')').ok_or("a look-ahead is not closed")?;
        pieces.push((format!("^(?:{})", &inside[..end]), rest.starts_with("(?=")));
        rest = &inside[end + 1..];
    }
    match rest {
        _ if pieces.is_empty() => pieces.push((source.into(), true)),
        // The look-aheads would belong to the first alternative only.
        _ if outermost(rest, '|').or(outermost(rest, ')')).is_some() => return Err(MISPLACED),
        "" => {}
        _ => pieces.push((format!("^(?:{rest})"), true)),
    }
    Ok(pieces)
}

/// Where a character first stands outside all groups and classes.
fn outermost(pattern: &str, wanted: char) -> Option<usize> {
    let (mut groups, mut is_in_class, mut characters) = (0, false, pattern.char_indices());
    while let Some((at, character)) = characters.next() {
        match character {
            '\\' => drop(characters.next()),
            '[' | ']' => is_in_class = character == '[',
            _ if is_in_class => {}
            _ if character == wanted && groups == 0 => return Some(at),
            '(' => groups += 1,
            ')' => groups -= 1,
            _ => {}
        }
    }
    None
}
