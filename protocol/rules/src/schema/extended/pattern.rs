//! Patterns that may begin with look-aheads. `^(?!a)(?=b)c` is three patterns that all begin at the
//! start of the text: `a` must not match, `b` and `c` must. So nothing backtracks. From version 4
//! of the rules on, a piece may have further look-aheads anywhere.

use std::{collections::BTreeMap, sync::Arc};

use crate::schema::{
    budget::MAX_COMPILE_COST,
    pattern::{MAX_PATTERNS, Matcher, Mode, PatternCompiler},
};

/// Limit: longest pattern, in bytes.
pub const MAX_PATTERN_BYTES: usize = 1 << 10;

const MISPLACED: &str = "before version 4 of the rules, a look-ahead is taken only right after a \
                         leading ^, as in ^(?!a)(?:b|c)";

pub struct Pattern {
    pub source: String,
    /// Each with whether it must match.
    pieces: Vec<(Arc<Matcher>, bool)>,
}

impl Pattern {
    pub fn matches(&self, text: &str) -> bool {
        self.pieces.iter().all(|(piece, must)| piece.is_match(text) == *must)
    }

    /// How often it reads a text.
    pub fn reads(&self) -> u64 {
        self.pieces.len() as u64
    }
}

impl minidlt_cel::Pattern for Pattern {
    fn matches(&self, text: &str) -> bool {
        Self::matches(self, text)
    }

    fn reads(&self) -> u64 {
        Self::reads(self)
    }
}

/// Compiles the patterns in the checks of one type. New ones spend from `looks`; those on a ledger
/// have no limit.
pub fn with_patterns<T>(
    looks: Option<&mut u64>,
    compile: impl FnOnce(&mut minidlt_cel::PatternCompiler<'_>) -> T,
) -> T {
    let mut compiler =
        PatternCompiler::new(if looks.is_some() { Mode::Metered } else { Mode::Accepted });
    compiler.budget.spent =
        looks.as_deref().map_or(0, |looks| MAX_COMPILE_COST.saturating_sub(*looks));
    let mut patterns = Patterns::new(&mut compiler);
    let compiled = compile(&mut |source: &str| {
        patterns.compile(source).map(|it| Box::new(it) as Box<dyn minidlt_cel::Pattern>)
    });
    if let Some(looks) = looks {
        *looks = MAX_COMPILE_COST.saturating_sub(compiler.budget.spent);
    }
    compiled
}

/// The patterns of one schema. Equal ones are compiled once.
pub struct Patterns<'a> {
    compiler: &'a mut PatternCompiler,
    known: BTreeMap<String, Result<Arc<Matcher>, String>>,
}

impl<'a> Patterns<'a> {
    pub fn new(compiler: &'a mut PatternCompiler) -> Self {
        Self { compiler, known: BTreeMap::new() }
    }

    pub fn compile(&mut self, source: &str) -> Result<Pattern, String> {
        if source.len() > MAX_PATTERN_BYTES {
            return Err(format!("the pattern is longer than {MAX_PATTERN_BYTES} bytes"));
        }
        let pieces = match split(source) {
            Err(_) if self.compiler.mode != Mode::Sized => vec![(source.into(), true)],
            pieces => pieces?,
        };
        let pieces = pieces.into_iter().map(|(piece, must)| Ok((self.matcher(piece)?, must)));
        Ok(Pattern { source: source.into(), pieces: pieces.collect::<Result<_, String>>()? })
    }

    fn matcher(&mut self, piece: String) -> Result<Arc<Matcher>, String> {
        if self.known.len() >= MAX_PATTERNS && !self.known.contains_key(&piece) {
            return Err(format!("more than {MAX_PATTERNS} different patterns"));
        }
        let only_leading = self.compiler.mode == Mode::Sized;
        let compile = |piece: &String| match self.compiler.compile(piece) {
            Err(_) if only_leading && (piece.contains("(?!") || piece.contains("(?=")) => {
                Err(MISPLACED.into())
            }
            compiled => compiled.map(Arc::new),
        };
        self.known.entry(piece).or_insert_with_key(compile).clone()
    }
}

fn split(source: &str) -> Result<Vec<(String, bool)>, &'static str> {
    let mut pieces = Vec::new();
    let mut rest = source.strip_prefix('^').unwrap_or_default();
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
    let mut groups = 0;
    let mut is_in_class = false;
    let mut characters = pattern.char_indices();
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
