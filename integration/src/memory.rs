//! The answers that clients received about their transactions. All answers are kept: a later one
//! does not replace an earlier one.

use std::collections::BTreeMap;

use serde_json::Value;

/// Position of a transaction: the height of its block, and its place in the block.
pub type Place = (u64, u64);

/// All answers about one transaction.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Fate {
    /// A node accepted it (status 202).
    pub accepted: bool,
    /// Each position at which a node reported it as committed. More than one means that nodes
    /// contradict each other.
    pub committed: Vec<Place>,
    /// A node reported that it expired before it was committed: the answer.
    pub dumped: Option<String>,
    /// A node refused it permanently: the answer.
    pub refused: Option<String>,
    /// How many times it was submitted.
    pub tries: u32,
}

impl Fate {
    /// Tells whether the result is final.
    pub fn is_known(&self) -> bool {
        !self.committed.is_empty() || self.dumped.is_some() || self.refused.is_some()
    }

    /// Records the answer to a submission. An answer that only says "try again" changes nothing.
    pub fn hear(&mut self, status: u16, body: &str) {
        let answer: Value = serde_json::from_str(body).unwrap_or_default();
        match (status, answer["status"].as_str()) {
            (200, Some("committed")) => {
                let place = (answer["height"].as_u64(), answer["position"].as_u64());
                let (Some(height), Some(position)) = place else {
                    panic!("committed, but where? {body}")
                };
                if !self.committed.contains(&(height, position)) {
                    self.committed.push((height, position));
                }
            }
            (200, Some("dumped")) => self.dumped = Some(body.to_owned()),
            (202, _) => self.accepted = true,
            // Rate limit, timeout, or a node that is not ready.
            (408 | 429 | 500.., _) => {}
            _ => self.refused = Some(format!("{status}: {body}")),
        }
    }
}

/// The answers of all clients, by transaction id.
#[derive(Debug, Clone, Default)]
pub struct Memory(pub BTreeMap<String, Fate>);

impl Memory {
    /// Counts the transactions whose fate meets a condition.
    pub fn count(&self, is_so: impl Fn(&Fate) -> bool) -> usize {
        self.0.values().filter(|fate| is_so(fate)).count()
    }

    /// Adds the answers of another client, about the same or other transactions.
    pub fn add(&mut self, other: Self) {
        for (id, heard) in other.0 {
            let fate = self.0.entry(id).or_default();
            fate.accepted |= heard.accepted;
            fate.tries += heard.tries;
            fate.dumped = fate.dumped.take().or(heard.dumped);
            fate.refused = fate.refused.take().or(heard.refused);
            let news = heard.committed.into_iter().filter(|place| !fate.committed.contains(place));
            let news: Vec<Place> = news.collect();
            fate.committed.extend(news);
        }
    }
}
