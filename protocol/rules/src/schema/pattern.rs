//! Patterns are those of the crate `regex`, which does not backtrack. Whatever depends on the version of Unicode is
//! refused: `\p{…}`, `\b`, `\<`, `\>` and flags. `\d` and `\w` are ASCII, as in ECMA-262.
//!
//! The crate builds the deterministic automaton of a pattern while it reads text. If the automaton does not fit its
//! cache, matching becomes a hundred times slower. So a pattern is accepted only if its complete automaton is small.

use regex_automata::{
    dfa::{dense, regex},
    nfa::thompson,
};

/// Limit: largest automaton of a pattern, in bytes, for each direction of matching.
pub const MAX_AUTOMATON_BYTES: usize = 256 << 10;
/// Limit: most patterns in a schema. From version 3 of the rules on, equal ones count once, and each look-ahead counts.
pub const MAX_PATTERNS: usize = 64;

/// The pattern as the crate `regex` writes it, or why it is refused.
pub fn translate(pattern: &str) -> Result<String, String> {
    let ascii = in_ascii(pattern)?;
    let (limit, steps) = (Some(MAX_AUTOMATON_BYTES), Some(2 * MAX_AUTOMATON_BYTES));
    let bounded = dense::Config::new().dfa_size_limit(limit).determinize_size_limit(steps);
    // This limit applies first: without it, a large repetition would be expanded in memory.
    let written_out = thompson::Config::new().nfa_size_limit(limit);
    match regex::Builder::new().dense(bounded).thompson(written_out).build(&ascii) {
        Ok(_) => Ok(ascii),
        Err(error) if error.is_size_limit_exceeded() => {
            Err("its automaton is too large: repeat less, begin it with ^, or use maxLength".into())
        }
        Err(error) => Err(whole(&error)),
    }
}

/// The innermost cause of an error, which says the most.
fn whole(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), whole)
}

/// Replaces the classes of ECMA-262 by explicit ones. Refuses what depends on the version of Unicode.
fn in_ascii(pattern: &str) -> Result<String, &'static str> {
    let mut ascii = String::with_capacity(pattern.len());
    let mut rest = pattern.chars();
    while let Some(character) = rest.next() {
        match character {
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
