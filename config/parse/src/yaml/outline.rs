//! Finds the lines of the parts of a YAML text, in one pass.

use std::collections::BTreeMap;

use super::{
    events::{Event, EventKind, Events},
    limits,
};

/// A value, with its members by their keys, or its items by their positions.
#[derive(Debug, Clone, Default)]
pub struct Outline {
    line: usize,
    parts: BTreeMap<String, Outline>,
}

impl Outline {
    /// A text that exceeds a limit has no parts. One with a mistake has those before it.
    pub fn of(text: &str) -> Self {
        if limits::check(text).is_err() {
            return Self::default();
        }

        let mut events = Events::of(text);
        let first = events.find(|event| !matches!(event.kind, EventKind::DocumentStart));
        first.map(|first| Self::read(&first, &mut events)).unwrap_or_default()
    }

    fn read(first: &Event, events: &mut Events<'_>) -> Self {
        let mut outline = Self { line: first.line, parts: BTreeMap::new() };
        let is_mapping = matches!(first.kind, EventKind::MappingStart(_));
        if !is_mapping && !matches!(first.kind, EventKind::ListStart(_)) {
            return outline;
        }

        while let Some(event) = events.next() {
            if matches!(event.kind, EventKind::End) {
                break;
            }

            let item = Self::read(&event, events);
            if !is_mapping {
                outline.parts.insert(outline.parts.len().to_string(), item);
                continue;
            }

            // A member begins with its key.
            let value = events.next().map(|first| Self::read(&first, events)).unwrap_or_default();
            if let EventKind::Scalar(_, key) = event.kind {
                outline.parts.entry(key).or_insert(Self { line: item.line, ..value });
            }
        }
        outline
    }

    /// The line of a part such as `states.steps.0`, or else of the part that would contain it.
    pub fn line_of(&self, place: &str) -> Option<usize> {
        let mut part = self;
        let mut line = None;
        for step in place.split('.') {
            let Some(inner) = part.parts.get(step) else { break };
            part = inner;
            line = Some(inner.line);
        }
        line
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn part_or_its_container_has_a_line() {
        let outline = Outline::of("# A comment.\nkey: [a]\nsteps:\n  - {to: b}\n  -\n    to: c\n");
        let places = ["key", "steps", "steps.0.to", "steps.1", "steps.7", "other"];
        let expected = [Some(2), Some(3), Some(4), Some(6), Some(3), None];
        assert_eq!(places.map(|place| outline.line_of(place)), expected);
    }
}
