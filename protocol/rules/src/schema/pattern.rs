//! Patterns are those of the crate `regex`, which does not backtrack. Whatever depends on the
//! version of Unicode is refused: `\p{…}`, `\b`, `\<`, `\>` and flags. `\d` and `\w` are ASCII, as
//! in ECMA-262.
//!
//! The crate builds the deterministic automaton of a pattern while it reads text. If the automaton
//! does not fit its cache, matching becomes a hundred times slower. So a pattern is accepted only
//! if its complete automaton is small.

use std::collections::BTreeMap;

use regex::Regex;
use regex_automata::{
    dfa::{self, dense},
    nfa::thompson,
};

use super::{
    automaton::{Automaton, MAX_AUTOMATON_BYTES, TOO_LARGE},
    budget::Budget,
    syntax::{self, LOOKS_PER_BYTE, LookAheads},
};
use minidlt_core::types::RulesVersion;

/// Limit: most patterns in a schema. From version 3 of the rules on, equal ones count once, and
/// each leading look-ahead counts.
pub const MAX_PATTERNS: usize = 64;

/// How much is checked while a schema is compiled. A schema that passes has the same engine,
/// meaning and cost in each mode.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// It is on a ledger, so no automaton is built only to see its size.
    Accepted,
    /// Versions 1 to 3 of the rules: the size of each automaton.
    Sized,
    /// From version 4 on: also the work.
    Metered,
}

impl From<RulesVersion> for Mode {
    fn from(rules: RulesVersion) -> Self {
        if rules.meters_schema_compiling() { Self::Metered } else { Self::Sized }
    }
}

pub enum Matcher {
    Plain(Regex),
    WithLookAheads(Box<Automaton>),
}

impl Matcher {
    pub fn is_match(&self, text: &str) -> bool {
        match self {
            Self::Plain(regex) => regex.is_match(text),
            Self::WithLookAheads(automaton) => automaton.is_match(text),
        }
    }
}

/// Checks and compiles the patterns of one schema, for both engines.
pub struct PatternCompiler {
    pub mode: Mode,
    pub budget: Budget,
    /// The results of [`Self::check`].
    checked: BTreeMap<String, Result<u64, String>>,
}

impl PatternCompiler {
    pub fn new(mode: Mode) -> Self {
        Self { mode, budget: Budget::default(), checked: BTreeMap::new() }
    }

    /// Checks a pattern of a basic schema. Returns the looks that `boon` will take to compile it.
    pub fn check_basic(&mut self, pattern: &str) -> Result<u64, String> {
        let ascii = in_ascii(pattern, false)?;
        // It parses the pattern again after each class that it replaces.
        let parsed = if self.mode == Mode::Metered {
            pattern.matches('\\').count() * ascii.len()
        } else {
            0
        };
        Ok(self.check(&ascii)? + LOOKS_PER_BYTE * parsed as u64 / 2)
    }

    pub fn compile(&mut self, pattern: &str) -> Result<Matcher, String> {
        if let Ok(ascii) = in_ascii(pattern, false) {
            let looks = self.check(&ascii)?;
            self.budget.spend(looks)?;
            return Regex::new(&ascii).map(Matcher::Plain).map_err(|error| error.to_string());
        }
        let ascii = in_ascii(pattern, self.mode != Mode::Sized)?;
        let budget = &mut self.budget;
        let LookAheads { patterns, must_match } = LookAheads::of(&syntax::parse(&ascii, budget)?);
        let nfa = syntax::nfa(&patterns, false, budget)?;
        Ok(Matcher::WithLookAheads(Automaton::build(&nfa, &must_match, budget)?.into()))
    }

    /// Checks that its automata are small. Returns the looks that `regex` will take to compile it.
    fn check(&mut self, ascii: &str) -> Result<u64, String> {
        let check = || match self.mode {
            Mode::Accepted => Ok(0),
            Mode::Sized => check_size(ascii).map(|()| 0),
            Mode::Metered => measure(ascii, &mut self.budget),
        };
        self.checked.entry(ascii.into()).or_insert_with(check).clone()
    }
}

fn measure(ascii: &str, budget: &mut Budget) -> Result<u64, String> {
    let before = budget.spent;
    let parsed = [syntax::parse(ascii, budget)?];
    let both = [syntax::nfa(&parsed, false, budget)?, syntax::nfa(&parsed, true, budget)?];
    // `regex` does the same, and takes as long again to prepare its shortcuts.
    let looks = 2 * (budget.spent - before);
    both.iter().try_for_each(|nfa| Automaton::measure(nfa, budget)).map(|()| looks)
}

fn check_size(ascii: &str) -> Result<(), String> {
    let limit = Some(MAX_AUTOMATON_BYTES);
    let steps = Some(2 * MAX_AUTOMATON_BYTES);
    let bounded = dense::Config::new().dfa_size_limit(limit).determinize_size_limit(steps);
    // This limit applies first: without it, a large repetition would be expanded in memory.
    let written_out = thompson::Config::new().nfa_size_limit(limit);
    match dfa::regex::Builder::new().dense(bounded).thompson(written_out).build(ascii) {
        Ok(_) => Ok(()),
        Err(error) if error.is_size_limit_exceeded() => Err(TOO_LARGE.into()),
        Err(error) => Err(whole(&error)),
    }
}

/// The innermost cause of an error, which says the most.
fn whole(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), whole)
}

/// Replaces the classes of ECMA-262 by explicit ones. Refuses what depends on the version of
/// Unicode.
fn in_ascii(pattern: &str, takes_look_aheads: bool) -> Result<String, &'static str> {
    let mut ascii = String::with_capacity(pattern.len());
    let mut rest = pattern.chars();
    while let Some(character) = rest.next() {
        match character {
            '(' if takes_look_aheads && matches!(rest.as_str().get(..2), Some("?=" | "?!")) => {
                ascii.push('(')
            }
            '(' if rest.as_str().starts_with('?') && !rest.as_str().starts_with("?:") => {
                return Err("of the groups that begin with '(?' only '(?:' is taken");
            }
            '\\' => match rest.next() {
                Some('p' | 'P' | 'b' | 'B' | '<' | '>') => {
                    return Err(r"\p, \P, \b, \B, \< and \> depend on the version of Unicode");
                }
                Some('d') => ascii.push_str("[0-9]"),
                Some('D') => ascii.push_str("[^0-9]"),
                Some('w') => ascii.push_str("[A-Za-z0-9_]"),
                Some('W') => ascii.push_str("[^A-Za-z0-9_]"),
                Some('s') => ascii.push_str(r"[ \t\n\r\x0b\x0c\u00a0\ufeff\u2003\u2029]"),
                Some('S') => ascii.push_str(r"[^ \t\n\r\x0b\x0c\u00a0\ufeff\u2003\u2029]"),
                Some(other) => ascii.extend(['\\', other]),
                None => ascii.push('\\'),
            },
            _ => ascii.push(character),
        }
    }
    Ok(ascii)
}
