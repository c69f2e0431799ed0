//! A YAML file that can tell the lines of its parts, and be read in spite of some wrong ones.

use std::{
    path::{Path, PathBuf},
    sync::OnceLock,
};

use minidlt_config::{
    ConfigError, Problem, read_file,
    yaml::{self, Outline},
};
use yaml_serde::{Mapping, Value};

use crate::mistake::{Mistake, Mistakes};

#[derive(Debug, Clone)]
pub struct Source {
    pub path: PathBuf,
    pub text: String,
    /// Made at the first mistake.
    outline: OnceLock<Outline>,
}

/// What was read of a file.
#[derive(Debug, Clone)]
pub struct Document<T> {
    pub source: Source,
    pub value: T,
    /// Otherwise wrong parts were left out.
    pub is_whole: bool,
}

impl<T> Document<T> {
    /// A mistake at a place such as `checks.2`. Without its wrong items, a list has other
    /// positions.
    pub fn mistake_in_item(&self, place: &str, cause: impl ToString) -> Mistake {
        let whole_part = place.split('.').next().filter(|_| !self.is_whole);
        self.source.mistake(whole_part.unwrap_or(place), cause)
    }
}

type Parser<T> = fn(&Path, &str) -> Result<T, ConfigError>;

impl Source {
    pub fn read(path: PathBuf) -> Result<Self, ConfigError> {
        let text = read_file(&path)?;
        Ok(Self::new(path, text))
    }

    pub fn new(path: PathBuf, text: String) -> Self {
        Self { path, text, outline: OnceLock::new() }
    }

    /// The line of a part such as `states.steps.0`, or else of what would contain it.
    pub fn line_of(&self, place: &str) -> Option<usize> {
        self.outline.get_or_init(|| Outline::of(&self.text)).line_of(place)
    }

    /// A mistake in a part. Its line is the first there that has a name which the cause quotes.
    pub fn mistake(&self, place: &str, cause: impl ToString) -> Mistake {
        let cause = cause.to_string();
        let first = self.line_of(place);
        let lines = self.lines_from(first);
        let mut names = cause.split(['`', '"', '\'']).skip(1).step_by(2);
        let named = names.find_map(|name| lines.iter().find(|(_, line)| has_word(line, name)));
        let line = named.map(|(number, _)| *number).or(first).unwrap_or(1);
        Mistake { file: self.path.clone(), line, cause }
    }

    /// The numbered lines of the part that begins in this one, or else of the whole file.
    fn lines_from(&self, first: Option<usize>) -> Vec<(usize, &str)> {
        let has_content = |(_, line): &(usize, &str)| {
            !line.trim().is_empty() && !line.trim_start().starts_with('#')
        };
        let mut lines = (1..)
            .zip(self.text.lines())
            .skip(first.map_or(0, |first| first - 1))
            .filter(has_content);
        let Some(head) = lines.next() else { return vec![] };
        let depth = |line: &str| line.len() - line.trim_start().trim_start_matches('-').len();
        let within = lines.take_while(|(_, line)| first.is_none() || depth(line) > depth(head.1));
        [head].into_iter().chain(within).collect()
    }

    /// An error from parsing or checking all of its text.
    pub fn mistake_of(&self, error: &ConfigError) -> Mistake {
        let ParserMessage { cause, line } = ParserMessage::of(error);
        let mistake = match error {
            ConfigError::Key { key, .. } => self.mistake(key, format_args!("{key}: {cause}")),
            ConfigError::File { path, .. } if *path == self.path => self.mistake("", cause),
            ConfigError::File { path, .. } if line.is_some() => {
                Mistake { file: path.clone(), line: 1, cause }
            }
            ConfigError::File { .. } => self.mistake("schema", error),
        };
        Mistake { line: line.unwrap_or(mistake.line), ..mistake }
    }

    /// A parser stops at its first error. So each part of a wrong file is tried alone, in the
    /// `smallest` valid one.
    pub fn parse<T>(
        self,
        parser: Parser<T>,
        smallest: &str,
        mistakes: &mut Mistakes,
    ) -> Option<Document<T>> {
        let first = match parser(&self.path, &self.text) {
            Ok(value) => return Some(Document { source: self, value, is_whole: true }),
            Err(error) => error,
        };
        mistakes.add(self.mistake_of(&first));
        let parts: Mapping = yaml::from_str(&self.text).ok()?;
        let smallest: Mapping = yaml::from_str(smallest).ok()?;
        let parse =
            |parts: &Mapping| parser(&self.path, &yaml_serde::to_string(parts).unwrap_or_default());
        let mut unmatched = Some(ParserMessage::of(&first).cause);
        let mut valid = Mapping::new();
        for (key, part) in parts {
            let mut is_valid = |place: &str, part: Value| {
                let mut alone = smallest.clone();
                alone.insert(key.clone(), part);
                let Err(error) = parse(&alone) else { return true };
                let cause = ParserMessage::of(&error).cause;
                if unmatched.take_if(|first| *first == cause).is_none() {
                    mistakes.add(self.mistake(place, cause));
                }
                false
            };
            let kept = valid_part(key.as_str().unwrap_or_default(), part, &mut is_valid)
                .or(smallest.get(&key).cloned());
            valid.extend(kept.map(|part| (key, part)));
        }
        let value = parse(&valid).ok()?;
        Some(Document { source: self, value, is_whole: false })
    }
}

/// A part without its wrong items, if it is a list or has one of steps.
fn valid_part(
    place: &str,
    part: Value,
    is_valid: &mut dyn FnMut(&str, Value) -> bool,
) -> Option<Value> {
    let (list, items) = match (&part, &part["steps"]) {
        (Value::Sequence(items), _) => (place.to_owned(), items),
        (_, Value::Sequence(steps)) => (format!("{place}.steps"), steps),
        _ => return is_valid(place, part.clone()).then_some(part),
    };
    let with = |items: Vec<Value>| {
        let mut copy = part.clone();
        let slot = if part.is_sequence() { &mut copy } else { &mut copy["steps"] };
        *slot = items.into();
        copy
    };
    if !is_valid(place, with(vec![])) {
        return None;
    }
    let kept = items
        .iter()
        .cloned()
        .enumerate()
        .filter(|(at, item)| is_valid(&format!("{list}.{at}"), with(vec![item.clone()])));
    Some(with(kept.map(|(_, item)| item).collect()))
}

fn has_word(line: &str, word: &str) -> bool {
    let is_letter = |next: char| next.is_alphanumeric() || next == '_';
    let stands_alone = |at: usize| {
        !line[..at].ends_with(is_letter) && !line[at + word.len()..].starts_with(is_letter)
    };
    !word.is_empty() && line.match_indices(word).any(|(at, _)| stands_alone(at))
}

/// The message of a parser, with its place taken out.
struct ParserMessage {
    cause: String,
    line: Option<usize>,
}

impl ParserMessage {
    fn of(error: &ConfigError) -> Self {
        let text = match error.problem() {
            Problem::Syntax(text) => text
                .split_once(": ")
                .filter(|(path, _)| !path.contains(' '))
                .map_or(&**text, |(_, rest)| rest)
                .into(),
            Problem::Wrong(text) => text.clone(),
            other => other.to_string(),
        };
        if let Some((line, cause)) =
            text.strip_prefix("line ").and_then(|rest| rest.split_once(": "))
        {
            return Self { cause: cause.into(), line: line.parse().ok() };
        }
        match text.split_once(" at line ") {
            Some((cause, place)) => Self {
                cause: cause.into(),
                line: place.split(' ').next().and_then(|line| line.parse().ok()),
            },
            None => Self { cause: text, line: None },
        }
    }
}
