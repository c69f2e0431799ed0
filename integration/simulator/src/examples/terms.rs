//! What a version of any type says about a content. Like the model, it reads the type's JSON.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_sandbox::{Error, Result};
use serde::Deserialize;
use serde_json::Value;

/// In millionths.
pub(super) type Amount = i128;

#[derive(Deserialize)]
pub(super) struct Terms {
    pub policy: Option<Policy>,
    #[serde(default)]
    pub checks: Vec<Check>,
    pub keyed: KeyRules,
}

#[derive(Deserialize)]
pub(super) struct Check {
    rule: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct KeyRules {
    key: Vec<String>,
    pub common: bool,
    pub amend: Option<Policy>,
    pub cancel: Option<Policy>,
    pub fixed: Vec<String>,
    pub states: Option<States>,
    pub private: Option<Privacy>,
    moves: Vec<Move>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Privacy {
    holders: Vec<String>,
    readers: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct States {
    pub field: String,
    pub first: Vec<String>,
    pub steps: Vec<Step>,
    pending: Vec<String>,
    posted: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Step {
    pub from: String,
    pub to: String,
    pub policy: Option<Policy>,
    pub fields: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Move {
    book: String,
    asset: Option<String>,
    from: Option<String>,
    to: Option<String>,
    amount: String,
    each: Option<String>,
    when: Option<String>,
    signed: bool,
    forced: bool,
    control: Option<String>,
}

/// Each user of an example has all roles, so only organisations count.
#[derive(Deserialize)]
#[serde(untagged)]
pub(super) enum Policy {
    Any { any: Vec<Policy> },
    All { all: Vec<Policy> },
    Party { organisation_in: String },
    Member { organisation: String },
}

/// The accounts between which an amount goes.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Route {
    pub book: String,
    /// As the record writes it. `None` for the record itself.
    asset: Option<String>,
    pub from: Option<String>,
    pub to: Option<String>,
    pub is_forced: bool,
}

pub(super) type Amounts = BTreeMap<Route, Amount>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    Idle,
    Pending,
    Posted,
}

impl Terms {
    pub fn key_of<'a>(&self, content: &'a Value) -> Vec<&'a Value> {
        self.keyed.key.iter().map(|path| field(content, path)).collect()
    }

    pub fn state_of<'a>(&self, content: &'a Value) -> &'a str {
        let Some(states) = &self.keyed.states else { return "" };
        content[&states.field].as_str().unwrap_or_default()
    }

    pub fn phase_of(&self, content: &Value) -> Phase {
        let Some(states) = &self.keyed.states else { return Phase::Posted };

        let state = self.state_of(content).to_owned();
        if states.posted.contains(&state) {
            return Phase::Posted;
        }
        if states.pending.contains(&state) { Phase::Pending } else { Phase::Idle }
    }

    /// Returns the fields that a node can work out from the others.
    pub fn computed_fields(&self) -> impl Iterator<Item = &str> {
        self.checks.iter().filter_map(|check| {
            let (name, _) = check.rule.strip_prefix("self.")?.split_once(" == ")?;
            Some(name)
        })
    }

    /// Returns the organisations that may get a private content.
    pub fn recipients<'a>(&'a self, content: &'a Value) -> BTreeSet<&'a str> {
        let Some(privacy) = &self.keyed.private else { return BTreeSet::new() };

        let entries = privacy.holders.iter().chain(&privacy.readers);
        entries.filter_map(|entry| text(entry, content)).map(organisation_of).collect()
    }

    /// Returns the amounts that a content states, whatever its state. Controls move nothing.
    pub fn amounts(&self, content: &Value) -> Result<Amounts> {
        let mut amounts = Amounts::new();
        for rule in self.keyed.moves.iter().filter(|rule| rule.control.is_none()) {
            for subject in rule.subjects(content) {
                if rule.applies_to(subject)? {
                    rule.add_to(&mut amounts, subject, content);
                }
            }
        }
        Ok(amounts)
    }
}

impl Move {
    /// Returns the record, or with `each` its lines.
    fn subjects<'a>(&self, content: &'a Value) -> Vec<&'a Value> {
        let Some(list) = &self.each else { return vec![content] };
        content.pointer(list).and_then(Value::as_array).into_iter().flatten().collect()
    }

    fn applies_to(&self, subject: &Value) -> Result<bool> {
        let Some(condition) = &self.when else { return Ok(true) };

        let comparison = condition.strip_prefix("self.").and_then(|rest| rest.split_once(" == "));
        let Some((name, literal)) = comparison else {
            return Err(Error::fault(format!("teach the simulator the condition {condition}")));
        };
        Ok(subject[name] == literal.trim_matches('\''))
    }

    /// A line lacks the fields that it shares with its record.
    fn add_to(&self, amounts: &mut Amounts, subject: &Value, content: &Value) {
        let name = |source: &Option<String>| {
            let source = source.as_ref()?;
            text(source, subject).or_else(|| text(source, content)).map(String::from)
        };
        let mut route = Route {
            book: self.book.clone(),
            asset: name(&self.asset),
            from: name(&self.from),
            to: name(&self.to),
            is_forced: self.forced,
        };

        let written = text(&self.amount, subject).and_then(|digits| digits.parse().ok());
        let number: f64 =
            written.or(subject.pointer(&self.amount).and_then(Value::as_f64)).unwrap_or_default();
        let mut amount = (number * 1e6).round() as Amount;
        if self.signed && amount < 0 {
            std::mem::swap(&mut route.from, &mut route.to);
            amount = -amount;
        }
        *amounts.entry(route).or_default() += amount;
    }
}

impl Policy {
    /// A field that names nobody asks for nobody.
    pub fn is_met(&self, signers: &BTreeSet<String>, content: &Value) -> bool {
        match self {
            Self::Any { any } => any.iter().any(|part| part.is_met(signers, content)),
            Self::All { all } => all.iter().all(|part| part.is_met(signers, content)),
            Self::Member { organisation } => signers.contains(organisation),
            Self::Party { organisation_in } => text(organisation_in, content)
                .is_none_or(|party| signers.contains(organisation_of(party))),
        }
    }
}

/// Returns the value at a path such as `buyer.name`.
pub(super) fn field<'a>(content: &'a Value, path: &str) -> &'a Value {
    path.split('.').fold(content, |value, name| &value[name])
}

pub(super) fn organisation_of(account: &str) -> &str {
    account.split('/').next().unwrap_or_default()
}

/// Returns the text at a pointer. Anything else is a constant.
fn text<'a>(source: &'a str, content: &'a Value) -> Option<&'a str> {
    if !source.starts_with('/') {
        return Some(source);
    }
    content.pointer(source)?.as_str()
}
