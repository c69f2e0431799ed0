//! Counters and gauges from `/metrics`. A test can check which of them changed, and that no other
//! did.

use std::collections::{BTreeMap, BTreeSet};

/// Samples of some metric families, by their name and labels as `/metrics` shows them.
#[derive(Debug, Clone, PartialEq)]
pub struct Samples(BTreeMap<String, f64>);

impl Samples {
    /// Reads the samples of `families`, given by their full names, from the text of `/metrics`.
    pub fn parse(text: &str, families: &[&str]) -> Self {
        let wanted = |line: &&str| {
            let is_of = |family: &&str| {
                line.strip_prefix(*family).is_some_and(|rest| rest.starts_with([' ', '{']))
            };
            families.iter().any(is_of)
        };
        let sample = |line: &str| {
            let (name, value) = line.rsplit_once(' ')?;
            Some((name.to_owned(), value.parse::<f64>().ok()?))
        };
        Self(text.lines().filter(wanted).filter_map(sample).collect())
    }

    pub fn sum(&self) -> f64 {
        self.0.values().sum()
    }

    /// Returns the sample of this name. A counter that was never increased is not shown, and is 0.
    pub fn value(&self, name: &str) -> f64 {
        self.0.get(name).copied().unwrap_or_default()
    }

    /// Returns the samples that changed, and by how much.
    pub fn since(&self, before: &Self) -> BTreeMap<String, f64> {
        let names: BTreeSet<&String> = self.0.keys().chain(before.0.keys()).collect();
        let changes =
            names.into_iter().map(|name| (name.clone(), self.value(name) - before.value(name)));
        changes.filter(|(_, change)| *change != 0.0).collect()
    }
}

/// Returns the name of the sample that counts `reason`.
pub fn counted(family: &str, reason: &str) -> String {
    format!("{family}{{reason=\"{reason}\"}}")
}
