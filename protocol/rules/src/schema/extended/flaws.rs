//! All that is wrong with a schema, so that its author can mend it at once.

use std::{collections::BTreeMap, fmt};

use minidlt_core::codec::clip;

/// Most reasons that are named, and most places of each. The others are counted.
const MAX_REASONS: usize = 50;
const MAX_PLACES: usize = 30;

/// Each reason with the places where it applies.
#[derive(Default)]
pub struct Flaws(BTreeMap<String, Vec<String>>);

impl Flaws {
    /// `at` is a JSON pointer into the schema.
    pub fn add(&mut self, at: &str, reason: &str) {
        self.0.entry(clip(reason)).or_default().push(if at.is_empty() {
            "its top".into()
        } else {
            clip(at)
        });
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl fmt::Display for Flaws {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut flaws: Vec<_> = self.0.iter().map(|(reason, places)| (places, reason)).collect();
        flaws.sort();
        for (index, (places, reason)) in flaws.iter().take(MAX_REASONS).enumerate() {
            let separator = if index == 0 { "" } else { "; " };
            write!(f, "{separator}at {}", places[..places.len().min(MAX_PLACES)].join(", "))?;
            if places.len() > MAX_PLACES {
                write!(f, " and {} more", places.len() - MAX_PLACES)?;
            }
            write!(f, ": {reason}")?;
        }
        if flaws.len() > MAX_REASONS {
            write!(f, "; and {} more", flaws.len() - MAX_REASONS)?;
        }
        Ok(())
    }
}
