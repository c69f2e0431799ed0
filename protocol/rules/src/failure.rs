//! The reason in the result of a failed transaction, which is hashed.
//!
//! Up to rules 3 it is English. From rules 4 on it is compact JSON with sorted names: the code and the values. It stays a
//! string, so that stored results, receipts and archives keep one format. Only this module converts between the two.

use std::collections::BTreeMap;

use crate::{
    contract::{ContractRefused, Stop},
    detail::{ErrorDetail, TERMS, coded, term},
    evidence::EvidenceRejected,
    governance::ChangeRefused,
    keyed::EditRefusal,
    private::PrivateRefused,
    result::ExecutionResult,
};
use minidlt_core::types::{Height, RulesVersion};

/// Failures that have no error type of their own.
pub enum Failure {
    Custody(&'static str),
    LateWithdrawal(Height),
}

coded! { Failure:
    Custody(what) => "bad-custody", "{what}";
    LateWithdrawal(height) => "late-withdrawal", "too late: the proposal was committed in block {height}";
}

type Values = BTreeMap<String, String>;
type Templates = &'static [(&'static str, &'static str)];

/// The messages of all failures by their codes, each group with the text around it and the value that marks that.
const GROUPS: [(Templates, &str, Option<&str>); 8] = [
    (Stop::TEMPLATES, "contract '{contract}': * (fuel used: {fuel})", Some("fuel")),
    (EditRefusal::TEMPLATES, "record {index} ({record}): *", Some("index")),
    (EditRefusal::TEMPLATES, "the private record: *", None),
    (&[PrivateRefused::SECRET_TAKEN], "*", None),
    (ContractRefused::TEMPLATES, "*", None),
    (EvidenceRejected::TEMPLATES, "*", None),
    (Failure::TEMPLATES, "*", None),
    (ChangeRefused::TEMPLATES, "*", None),
];

/// Values that are English and so are not stored, and what a message says in their place.
const PROSE: [(&str, &str); 3] = [("reason", "is not valid"), ("missing", "signatures"), ("of", "this operation")];

impl ExecutionResult {
    /// A failure as blocks of these rules hold it.
    pub fn failed(error: &ErrorDetail, rules: RulesVersion) -> Self {
        if rules < RulesVersion::FOURTH {
            return Self::Failed { reason: sentence(error) };
        }
        let mut values = flat(error);
        values.retain(|name, _| lookup(&PROSE, name).is_none());
        Self::Failed { reason: serde_json::to_string(&values).unwrap_or_default() }
    }

    /// Why it failed, under any rules. Empty if it did not.
    pub fn details(&self) -> Vec<ErrorDetail> {
        let Self::Failed { reason } = self else { return Vec::new() };
        vec![decode(reason).or_else(|| parse(reason)).unwrap_or_else(|| ErrorDetail::new("failed", reason))]
    }

    /// The same with its reason in English. Only for showing: its hash may differ.
    pub fn readable(self) -> Self {
        match self {
            Self::Failed { reason } => Self::Failed { reason: readable(&reason) },
            other => other,
        }
    }
}

/// The reason of a failed result in English.
pub fn readable(reason: &str) -> String {
    decode(reason).map_or_else(|| reason.into(), |error| sentence(&error))
}

fn lookup(table: &[(&str, &'static str)], name: &str) -> Option<&'static str> {
    table.iter().find(|(key, _)| *key == name).map(|(_, text)| *text)
}

fn flat(ErrorDetail { code, index, record, values, .. }: &ErrorDetail) -> Values {
    let own = [("code", Some(code.clone())), ("index", index.map(|at| at.to_string())), ("record", record.clone())];
    own.into_iter().filter_map(|(name, value)| Some((name.into(), value?))).chain(values.clone()).collect()
}

/// The message of a code, and the text around it.
fn templates(code: &str, values: &Values) -> Option<(&'static str, &'static str)> {
    let mut groups = GROUPS.iter().filter(|(.., mark)| mark.is_none_or(|name| values.contains_key(name)));
    groups.find_map(|(templates, frame, _)| Some((lookup(templates, code)?, *frame)))
}

/// The message together with the record or contract that it is about.
fn sentence(error: &ErrorDetail) -> String {
    let values = flat(error);
    let frame = templates(&error.code, &values).and_then(|(_, frame)| frame.split_once('*'));
    let (before, after) = frame.unwrap_or_default();
    fill(before, &values) + &error.message + &fill(after, &values)
}

fn decode(reason: &str) -> Option<ErrorDetail> {
    let mut values: Values = serde_json::from_str(reason).ok()?;
    let code = values.remove("code")?;
    let message = templates(&code, &values).map_or_else(|| reason.into(), |(message, _)| fill(message, &values));
    Some(values.iter().fold(ErrorDetail::new(&code, &message), |error, (name, value)| error.with(name, value)))
}

/// Reads the English of rules 1 to 3. Of the messages that fit, the longest is the most specific.
fn parse(reason: &str) -> Option<ErrorDetail> {
    GROUPS.iter().find_map(|(templates, frame, _)| {
        let fitting = templates.iter().filter(|(_, message)| *message != "{reason}");
        let fitting =
            fitting.filter_map(|(code, message)| Some((code, message, scan(&frame.replace('*', message), reason)?)));
        let (code, message, values) = fitting.max_by_key(|(_, message, _)| message.len())?;
        let error = ErrorDetail::new(code, &fill(message, &values));
        Some(values.iter().fold(error, |error, (name, value)| error.with(name, value)))
    })
}

/// The text before the first placeholder, and each placeholder with the text after it.
fn parts(template: &str) -> (&str, Vec<(&str, &str)>) {
    let mut parts = template.split('{');
    (parts.next().unwrap_or_default(), parts.filter_map(|part| part.split_once('}')).collect())
}

fn fill(template: &str, values: &Values) -> String {
    let value = |name| values.get(name).map(String::as_str).or(lookup(&PROSE, name)).unwrap_or("?");
    let (start, parts) = parts(template);
    parts.into_iter().fold(start.into(), |text, (name, after)| match name.strip_suffix(":?") {
        Some(name) => format!("{text}{:?}{after}", value(name)),
        None if name == "what" => text + lookup(TERMS, value(name)).unwrap_or(value(name)) + after,
        None => text + value(name) + after,
    })
}

/// The inverse of [`fill`].
fn scan(template: &str, text: &str) -> Option<Values> {
    let (start, parts) = parts(template);
    let (mut rest, mut values) = (text.strip_prefix(start)?, Values::new());
    for (at, &(name, after)) in parts.iter().enumerate() {
        let value;
        (value, rest) = if at + 1 == parts.len() { (rest.strip_suffix(after)?, "") } else { rest.split_once(after)? };
        let (name, value) = match name.strip_suffix(":?") {
            Some(name) => (name, value.trim_matches('"')),
            None if name == "what" => (name, term(value)?),
            None => (name, value),
        };
        values.insert(name.into(), value.into());
    }
    rest.is_empty().then_some(values)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_message_is_read_back_as_its_code_and_values() {
        for (templates, frame, _) in GROUPS {
            for (code, message) in templates.iter().filter(|(_, message)| *message != "{reason}") {
                let whole = frame.replace('*', message);
                let value = |name: &str| if name == "what" { "events".into() } else { name.len().to_string() };
                let names = parts(&whole).1.into_iter().map(|(name, _)| name.trim_end_matches(":?"));
                let mut values: Values = names.map(|name| (name.into(), value(name))).collect();
                values.insert("code".into(), (*code).into());
                let text = fill(&whole, &values);
                assert_eq!(readable(&serde_json::to_string(&values).unwrap()), text);
                assert_eq!(parse(&text).as_ref().map(flat), Some(values), "{text}");
            }
        }
    }
}
