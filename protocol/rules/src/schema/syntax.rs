//! Parses a pattern and writes it out as an NFA, within a budget.

use regex_automata::nfa::thompson::{Compiler, Config, NFA, WhichCaptures};
use regex_syntax::{
    Error,
    ast::ErrorKind,
    hir::{Capture, Class, Dot, Hir, HirKind, Look, Repetition},
    utf8::Utf8Sequences,
};

use super::{automaton::TOO_LARGE, budget::Budget};

/// For parsing a byte of a pattern.
pub const LOOKS_PER_BYTE: u64 = 8;
/// For an NFA, and for each unit of its [`size`].
const LOOKS_PER_NFA: u64 = 4_096;
const LOOKS_PER_UNIT: u64 = 4;
/// Far below the limits of `regex`, which depend on the size of a pointer and so must never decide.
const MAX_UNITS: u64 = 1 << 15;

/// The parser knows no look-aheads, but tells where they are. Each becomes a group named `y…` or
/// `n…`; patterns themselves may not name groups.
pub fn parse(pattern: &str, budget: &mut Budget) -> Result<Hir, String> {
    let mut pattern = pattern.to_owned();
    loop {
        budget.spend(LOOKS_PER_BYTE * pattern.len() as u64)?;
        match regex_syntax::parse(&pattern) {
            Err(Error::Parse(error)) if *error.kind() == ErrorKind::UnsupportedLookAround => {
                let start = error.span().start.offset;
                let end = error.span().end.offset;
                let kind = if pattern[..end].ends_with('=') { 'y' } else { 'n' };
                pattern.replace_range(start..end, &format!("(?<{kind}{start}>"));
            }
            parsed => return parsed.map_err(|error| error.to_string()),
        }
    }
}

pub fn nfa(patterns: &[Hir], is_reverse: bool, budget: &mut Budget) -> Result<NFA, String> {
    let units = patterns.iter().map(size).fold(0, u64::saturating_add);
    if units > MAX_UNITS {
        return Err(TOO_LARGE.into());
    }
    budget.spend(LOOKS_PER_NFA + LOOKS_PER_UNIT * units)?;
    let groups = if is_reverse { WhichCaptures::None } else { WhichCaptures::All };
    let config = Config::new().reverse(is_reverse).which_captures(groups).nfa_size_limit(None);
    Compiler::new()
        .configure(config)
        .build_many_from_hir(patterns)
        .map_err(|error| error.to_string())
}

/// The parts of a pattern and its ranges of bytes, with repetitions written out.
fn size(hir: &Hir) -> u64 {
    let own = match hir.kind() {
        HirKind::Literal(literal) => literal.0.len() as u64,
        HirKind::Class(Class::Unicode(class)) => {
            let sequences =
                class.iter().flat_map(|range| Utf8Sequences::new(range.start(), range.end()));
            sequences.map(|sequence| sequence.len() as u64).sum()
        }
        HirKind::Repetition(Repetition { min, max, sub, .. }) => {
            size(sub).saturating_mul(max.unwrap_or(*min).max(1).into())
        }
        other => other.subs().iter().map(size).fold(0, u64::saturating_add),
    };
    own.saturating_add(1)
}

/// A pattern with its look-aheads taken out, as [`super::automaton::Automaton::build`] wants it.
#[derive(Default)]
pub struct LookAheads {
    pub patterns: Vec<Hir>,
    pub must_match: Vec<bool>,
}

impl LookAheads {
    pub fn of(hir: &Hir) -> Self {
        let mut found = Self::default();
        let whole = found.take_out(hir);
        // A match may begin at any character, but not within one.
        let max = whole.properties().look_set_prefix().contains(Look::Start).then_some(0);
        let skipped = Repetition { min: 0, max, greedy: false, sub: Hir::dot(Dot::AnyChar).into() };
        found.patterns.push(Hir::concat(vec![Hir::repetition(skipped), whole]));
        found
    }

    /// Recursion is safe: the parser limits nesting.
    fn take_out(&mut self, hir: &Hir) -> Hir {
        let within = hir.kind().subs().iter().map(|sub| self.take_out(sub)).collect();
        match hir.kind() {
            HirKind::Capture(Capture { name: Some(name), .. }) => {
                self.patterns.push(Hir::concat(within));
                self.must_match.push(name.starts_with('y'));
                Hir::capture(Capture {
                    index: self.patterns.len() as u32,
                    name: None,
                    sub: Hir::empty().into(),
                })
            }
            HirKind::Capture(_) | HirKind::Concat(_) => Hir::concat(within),
            HirKind::Alternation(_) => Hir::alternation(within),
            HirKind::Repetition(repetition) => {
                Hir::repetition(repetition.with(Hir::concat(within)))
            }
            _ => hir.clone(),
        }
    }
}
