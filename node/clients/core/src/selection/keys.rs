//! Reads the keys and conditions that a user has typed for a run.

use minidlt_core::types::Name;
use minidlt_rules::{api::rows::Record, keyed::split_owner, registry::KeyRules};

use crate::{
    error::{Error, Result},
    merge::OWNER,
};

/// The conditions of a run, by what they are about.
#[derive(Default)]
pub(super) struct Filter {
    /// The conditions that the node applies to every list.
    pub conditions: Vec<String>,
    /// The conditions for the fields of the key, if there is one for each.
    pub key_conditions: Vec<String>,
    /// The values of the conditions `_owner:eq:NAME`.
    pub owners: Vec<Name>,
}

/// A key that the user has typed.
pub(super) struct KeyQuery {
    pub text: String,
    /// Whether it is an argument of the run. Otherwise it was written as conditions.
    pub is_argument: bool,
    /// What the text may mean. A key may itself contain `@`.
    pub readings: Vec<Reading>,
}

pub(super) struct Reading {
    /// The conditions that find its records, and perhaps some more.
    pub conditions: Vec<String>,
    /// The exact key. `None` if the conditions decide.
    key: Option<String>,
    owner: Option<Name>,
}

impl Filter {
    pub fn parse<E>(conditions: &[String], rules: &KeyRules) -> Result<Self, E> {
        let mut filter = Self::default();
        for condition in conditions {
            match value_for(condition, OWNER) {
                Some(owner) => filter.owners.push(owner.parse().map_err(|_| no_owner(owner))?),
                None => filter.conditions.push(condition.clone()),
            }
        }

        let position_of = |field: &String| {
            filter.conditions.iter().position(|condition| value_for(condition, field).is_some())
        };
        let positions: Option<Vec<_>> = rules.key.iter().map(position_of).collect();
        for position in positions.unwrap_or_default() {
            filter.key_conditions.push(filter.conditions[position].clone());
        }

        filter.conditions.retain(|condition| !filter.key_conditions.contains(condition));
        Ok(filter)
    }

    /// Returns a query for each key of a run. Without arguments, the conditions may name one.
    pub fn key_queries(&self, arguments: &[String], rules: &KeyRules) -> Vec<KeyQuery> {
        if arguments.is_empty() {
            return self.query_of_conditions(rules).into_iter().collect();
        }

        let mut queries = Vec::new();
        for text in arguments {
            let mut readings = vec![Reading::of_key(text, None, rules)];
            readings.extend(Reading::with_owner(text, rules));
            for reading in &mut readings {
                reading.conditions.extend_from_slice(&self.key_conditions);
            }
            queries.push(KeyQuery { text: text.clone(), is_argument: true, readings });
        }
        queries
    }

    fn query_of_conditions(&self, rules: &KeyRules) -> Option<KeyQuery> {
        if self.key_conditions.is_empty() {
            return None;
        }

        let pairs = self.key_conditions.iter().zip(&rules.key);
        let values: Vec<_> =
            pairs.filter_map(|(condition, field)| value_for(condition, field)).collect();
        let text = values.join("/");

        let owner = self.owners.first().cloned();
        let readings = vec![Reading { conditions: self.key_conditions.clone(), key: None, owner }];
        Some(KeyQuery { text, is_argument: false, readings })
    }

    /// Applies what a node does not to a record that it has listed.
    pub fn admits(&self, record: &Record) -> bool {
        let mut conditions = self.conditions.iter().chain(&self.key_conditions);
        self.owners.iter().all(|owner| record.owner == *owner)
            && !conditions.any(|condition| has_two_readings(condition, record))
    }
}

impl KeyQuery {
    /// Returns the owner that an argument names, if it has the form `KEY@OWNER`.
    pub fn owner(&self) -> Option<&Name> {
        if !self.is_argument {
            return None;
        }
        self.readings.iter().find_map(|reading| reading.owner.as_ref())
    }

    /// Returns whether the user has said whose records these are.
    pub fn names_owner(&self, records: &[Record]) -> bool {
        let is_named = |record: &Record| {
            self.readings.iter().any(|reading| reading.owner.is_some() && reading.fits(record))
        };
        records.iter().all(is_named)
    }
}

impl Reading {
    fn of_key(key: &str, owner: Option<Name>, rules: &KeyRules) -> Self {
        let mut conditions = Vec::new();
        if let [field] = &rules.key[..] {
            conditions.push(format!("{field}:eq:{key}"));
        } else {
            for (field, part) in rules.key.iter().zip(key.split('/')) {
                let value = part.replace("%2F", "/").replace("%25", "%");
                conditions.push(format!("{field}:eq:{value}"));
            }
        }
        Self { conditions, key: Some(key.into()), owner }
    }

    /// Reads a text as `KEY@OWNER`, if it has that form.
    fn with_owner(text: &str, rules: &KeyRules) -> Option<Self> {
        let (key, owner) = split_owner(text)?;
        Some(Self::of_key(key, Some(owner), rules))
    }

    pub fn fits(&self, record: &Record) -> bool {
        self.key.as_ref().is_none_or(|key| *key == record.key)
            && self.owner.as_ref().is_none_or(|owner| *owner == record.owner)
    }
}

/// Returns whether a record has both a field named `a.b`, which a condition reads, and a field `a`,
/// in which its moves would look.
fn has_two_readings(condition: &str, record: &Record) -> bool {
    let Some((field, _)) = condition.split_once(':') else { return false };
    let Some((outer, _)) = field.split_once('.') else { return false };
    let Ok(content) = record.content.in_place() else { return false };
    content.member(field).is_some() && content.member(outer).is_some()
}

/// Returns the value of a condition `FIELD:eq:VALUE` for this field.
fn value_for<'a>(condition: &'a str, field: &str) -> Option<&'a str> {
    condition.strip_prefix(field)?.strip_prefix(":eq:")
}

fn no_owner<E>(text: &str) -> Error<E> {
    Error::refused("bad-request", format!("{OWNER}: {text:?} is not the name of an organisation"))
}
