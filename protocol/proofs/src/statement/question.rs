//! Decides whether a verified statement answers the question that was asked. A dishonest node could
//! send a valid statement about something else.
//!
//! The Rust client calls this directly, and the other clients through `verifier.wasm`. No rule of
//! the ledger depends on it.

use std::collections::BTreeSet;

use serde::Deserialize;

use super::{BalanceSummary, Entry, Subject, Summary};
use minidlt_core::types::{Name, Timestamp};
use minidlt_rules::{
    books::Control,
    day::Day,
    keyed::{key_of, split_owner},
    registry::KeyRules,
};

/// What a client asked a node to prove.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StatementQuestion {
    /// The record type or, for a balance, the book.
    pub record_type: Name,
    pub subject: QuestionSubject,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum QuestionSubject {
    Period(PeriodQuestion),
    Record(RecordQuestion),
    Balance(BalanceQuestion),
}

impl StatementQuestion {
    /// Returns whether a statement answers this question. `keys` must have seen all its entries.
    pub fn is_answered_by(&self, summary: &Summary, keys: &DisclosedKeys) -> bool {
        if summary.record_type != self.record_type {
            return false;
        }

        match &self.subject {
            QuestionSubject::Period(question) => question.is_answered_by(summary),
            QuestionSubject::Record(question) => question.is_answered_by(summary, keys),
            QuestionSubject::Balance(question) => match &summary.subject {
                Subject::Balance(balance) => {
                    question.is_answered_by(balance)
                        && summary.disclosed.iter().eq(&question.disclose)
                }
                _ => false,
            },
        }
    }
}

/// Asks for all records that concern an organisation in a period.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PeriodQuestion {
    pub organisation: Name,
    /// The period begins at this time, or with the tally if that is later.
    pub since: Option<Timestamp>,
    /// Without this time, the node chooses the end of the period.
    pub until: Option<Timestamp>,
    /// The statement must disclose exactly these fields. With more, the user would hand out
    /// secrets.
    pub disclose: BTreeSet<String>,
}

impl PeriodQuestion {
    fn is_answered_by(&self, summary: &Summary) -> bool {
        let Subject::Period { organisation, since, until, tally_since, .. } = &summary.subject
        else {
            return false;
        };

        let start = self.since.unwrap_or(*tally_since).max(*tally_since);
        *organisation == self.organisation
            && *since == start
            && self.until.is_none_or(|end| end == *until)
            && summary.disclosed.iter().eq(&self.disclose)
    }
}

/// Asks for all revisions of one record.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RecordQuestion {
    /// The record is named as `KEY` or `KEY@OWNER`.
    pub name: String,
    pub user_organisation: Name,
    pub may_be_public: bool,
    pub may_be_private: bool,
    /// If given, these must be the current or the first holders of a private record.
    pub holders: Option<BTreeSet<String>>,
    /// The statement of a private record must disclose at least these fields. Nodes add the fields
    /// of its key.
    pub required_fields: BTreeSet<String>,
}

impl RecordQuestion {
    fn is_answered_by(&self, summary: &Summary, keys: &DisclosedKeys) -> bool {
        let Subject::Record { name, holders, first_holders, .. } = &summary.subject else {
            return false;
        };

        let is_public = holders.is_empty();
        if is_public {
            return self.may_be_public && has_key(name, &self.name);
        }

        if !self.may_be_private {
            return false;
        }
        if !self.accepts_holders(holders) && !self.accepts_holders(first_holders) {
            return false;
        }
        if !self.required_fields.iter().all(|field| summary.disclosed.contains(field)) {
            return false;
        }

        // The name of a private record is a hash, which only its holders' nodes can compute. So
        // only the disclosed fields tell which record it is.
        keys.keys.iter().all(|key| has_key(&self.name, key))
    }

    fn accepts_holders(&self, holders: &[Name]) -> bool {
        let Some(expected) = &self.holders else {
            return true;
        };
        if holders.is_empty() {
            return false;
        }

        // The user's organisation does not count: it may be left out, or be only a reader.
        let mut expected: BTreeSet<&str> = expected.iter().map(String::as_str).collect();
        let mut actual: BTreeSet<&str> = holders.iter().map(Name::as_str).collect();
        expected.remove(self.user_organisation.as_str());
        actual.remove(self.user_organisation.as_str());
        expected == actual
    }
}

/// Returns whether `name` is `key`, alone or followed by `@OWNER`.
fn has_key(name: &str, key: &str) -> bool {
    name == key || split_owner(name).is_some_and(|(prefix, _owner)| prefix == key)
}

/// Asks for a balance, a credit limit or the number of freezes.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BalanceQuestion {
    /// An empty account stands for the amount outstanding.
    pub account: String,
    pub asset: String,
    pub since: Option<Timestamp>,
    pub at: Option<Timestamp>,
    pub value_date: Option<Day>,
    pub control: Option<Control>,
    /// The proof must disclose exactly these fields.
    #[serde(default)]
    pub disclose: BTreeSet<String>,
}

impl BalanceQuestion {
    /// Returns whether a proof answers this question, provided that it is from the right book.
    pub fn is_answered_by(&self, balance: &BalanceSummary) -> bool {
        let span = &balance.span;
        let covers_all_assets = self.control == Some(Control::Freeze);

        self.account == span.account
            && (self.asset == span.asset || covers_all_assets)
            && self.since == span.since
            && self.at == span.at
            && self.control == balance.control
            && self.value_date == balance.dated.map(|dated| dated.value_date)
    }
}

/// Collects the keys that the private revisions in a statement disclose.
#[derive(Debug)]
pub struct DisclosedKeys {
    rules: KeyRules,
    keys: BTreeSet<String>,
}

impl DisclosedKeys {
    /// Takes the fields that make the type's key. Without any, no keys are collected.
    pub fn new(key_fields: Vec<String>) -> Self {
        let rules = KeyRules { key: key_fields, ..KeyRules::default() };
        Self { rules, keys: BTreeSet::new() }
    }

    /// Adds the keys in an entry. A revision may disclose none: its content may be destroyed, or
    /// date from a time when the user's organisation was not a holder.
    pub fn add(&mut self, entry: &Entry) {
        if self.rules.key.is_empty() || entry.private.is_none() {
            return;
        }

        for record in &entry.records {
            let Ok(content) = record.content.in_place() else { continue };
            let Ok(key) = key_of(&self.rules, content) else { continue };
            self.keys.insert(key);
        }
    }
}
