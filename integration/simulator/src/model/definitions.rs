//! Types and books, in the ledger's JSON.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::{
    fields::Fields,
    members::{Org, Role},
    policy::Policy,
};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Definitions {
    pub books: BTreeMap<String, Book>,
    pub types: BTreeMap<String, RecordType>,
    /// The last closed day of each book that has one.
    #[serde(skip)]
    pub closed: BTreeMap<String, String>,
    /// The replaced versions of each type, the oldest first.
    #[serde(skip)]
    pub(super) earlier: BTreeMap<String, Vec<RecordType>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Book {
    pub decimals: u32,
    pub issue: Option<Policy>,
    pub spend: Role,
    pub assets: Option<String>,
    pub keeper: Option<Org>,
    pub authority: Option<Policy>,
    #[serde(default)]
    pub dated: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RecordType {
    /// The one that it replaces.
    pub revision: Option<u64>,
    #[serde(skip)]
    pub version: u64,
    /// In a replaced version: the version that its [pinned type](Self::pinned_type) had then.
    #[serde(skip)]
    pub pinned: Option<u64>,
    pub schema: Schema,
    pub policy: Option<Policy>,
    pub standing: Option<String>,
    pub keyed: KeyRules,
    pub indexes: Vec<String>,
    pub tally: bool,
    pub checks: Vec<Check>,
}

/// All types have the same fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Schema {
    pub title: Option<String>,
    pub required: Vec<String>,
    /// The order in which forms show the fields.
    #[serde(rename = "x-order", skip_serializing_if = "Vec::is_empty")]
    pub order: Vec<String>,
}

/// The key is always `id`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct KeyRules {
    pub common: bool,
    pub amend: Option<Policy>,
    pub cancel: Option<Policy>,
    pub fixed: Vec<String>,
    pub references: BTreeMap<String, String>,
    pub states: Option<States>,
    pub private: Option<Privacy>,
    pub moves: Vec<Move>,
}

/// Their field is always `status`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct States {
    pub first: Vec<String>,
    pub steps: Vec<Step>,
    pub pending: Vec<String>,
    pub posted: Vec<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Step {
    pub from: String,
    pub to: String,
    pub policy: Option<Policy>,
    pub fields: Vec<String>,
    pub checks: Vec<Check>,
    pub documents: bool,
    #[serde(rename = "match")]
    pub is_match: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Privacy {
    pub holders: Vec<String>,
    pub readers: Vec<Org>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Move {
    pub book: String,
    pub asset: Option<String>,
    pub from: Option<String>,
    pub to: Option<String>,
    pub amount: String,
    pub each: Option<String>,
    pub when: Option<Condition>,
    #[serde(default)]
    pub signed: bool,
    pub date: Option<String>,
    #[serde(default)]
    pub forced: bool,
    pub control: Option<Control>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Control {
    Limit,
    Freeze,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Condition {
    #[serde(rename = "has(self.amount)")]
    HasAmount,
    #[serde(rename = "has(self.note)")]
    HasNote,
    #[serde(rename = "self.kind == 'limit'")]
    IsLimit,
    #[serde(rename = "self.kind == 'freeze'")]
    IsFreeze,
    #[serde(rename = "self.kind == 'levy'")]
    IsLevy,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "rule")]
pub enum Check {
    #[serde(rename = "self.amount <= 90")]
    SmallAmount,
    #[serde(rename = "self.amount >= oldSelf.amount")]
    NoReduction,
    #[serde(rename = "now > self.until")]
    AfterDeadline,
    #[serde(rename = "now <= self.until")]
    BeforeDeadline,
    #[serde(rename = "now <= addMonths(self.until, 12)")]
    WithinYear,
    /// It reads no target. The reference alone makes sure that there is one.
    #[serde(rename = "self.link != ''")]
    HasLink,
    #[serde(rename = "refs.link.status == 'done'")]
    LinkIsDone,
    #[serde(rename = "refs.link.status != 'void'")]
    LinkIsNotVoid {
        #[serde(default)]
        always: bool,
    },
    #[serde(rename = "self.until >= now")]
    Unexpired {
        #[serde(default)]
        always: bool,
    },
}

impl Check {
    /// The one that it reads.
    pub fn field(self) -> &'static str {
        match self {
            Self::SmallAmount | Self::NoReduction => "amount",
            Self::AfterDeadline
            | Self::BeforeDeadline
            | Self::WithinYear
            | Self::Unexpired { .. } => "until",
            Self::HasLink | Self::LinkIsDone | Self::LinkIsNotVoid { .. } => "link",
        }
    }

    pub fn reads_link(self) -> bool {
        self.field() == "link" && self != Self::HasLink
    }

    pub fn is_always(self) -> bool {
        matches!(self, Self::LinkIsNotVoid { always: true } | Self::Unexpired { always: true })
    }
}

impl Condition {
    /// The one that it reads.
    pub fn field(self) -> &'static str {
        match self {
            Self::HasAmount => "amount",
            Self::HasNote => "note",
            Self::IsLimit | Self::IsFreeze | Self::IsLevy => "kind",
        }
    }

    fn accepts(self, value: &Value) -> bool {
        match self {
            Self::HasAmount | Self::HasNote => true,
            Self::IsLimit => value == "limit",
            Self::IsFreeze => value == "freeze",
            Self::IsLevy => value == "levy",
        }
    }
}

impl Move {
    pub fn needs_authority(&self) -> bool {
        self.forced || self.control.is_some()
    }

    /// Its constants and pointers.
    pub fn sources(&self) -> impl Iterator<Item = &String> {
        [&self.asset, &self.from, &self.to, &self.date].into_iter().flatten().chain([&self.amount])
    }

    /// The fields of a record that it may read.
    pub fn fields(&self) -> impl Iterator<Item = &str> {
        let pointed =
            self.sources().chain(&self.each).filter_map(|source| source.strip_prefix('/'));
        pointed.chain(self.when.filter(|_| self.each.is_none()).map(Condition::field))
    }

    /// The record, or with `each` its lines.
    pub fn subjects<'a>(
        &self,
        content: &'a Fields,
    ) -> impl Iterator<Item = &'a Map<String, Value>> + use<'a> {
        let lines = self.each.as_ref().and_then(|list| content.0.get(&list[1..])?.as_array());
        lines
            .into_iter()
            .flatten()
            .filter_map(Value::as_object)
            .chain(self.each.is_none().then_some(&content.0))
    }

    pub fn applies_to(&self, subject: &Map<String, Value>) -> bool {
        self.when
            .is_none_or(|when| subject.get(when.field()).is_some_and(|value| when.accepts(value)))
    }
}

impl Definitions {
    pub fn issuer(&self, book: &str) -> Option<Policy> {
        let book = self.books.get(book)?;
        let substitute = book.authority.as_ref().filter(|_| book.assets.is_none());
        book.issue.as_ref().or(substitute).cloned()
    }

    pub fn keeper_of(&self, record_type: &str) -> Option<Org> {
        self.books.get(&self.types.get(record_type)?.keyed.moves.first()?.book)?.keeper
    }
}

impl RecordType {
    pub fn is_suspended(&self) -> bool {
        self.standing.as_deref() == Some("suspended")
    }

    pub fn needs_authority(&self) -> bool {
        self.keyed.moves.iter().any(Move::needs_authority)
    }

    pub fn steps(&self) -> &[Step] {
        self.keyed.states.as_ref().map_or(&[], |states| &states.steps)
    }

    pub fn step(&self, from: &str, to: &str) -> Option<&Step> {
        self.steps().iter().find(|step| step.from == from && step.to == to)
    }

    /// With those of its steps.
    pub fn all_checks(&self) -> impl Iterator<Item = Check> {
        self.checks.iter().chain(self.steps().iter().flat_map(|step| &step.checks)).copied()
    }

    /// With what all types have in common.
    pub fn to_json(&self) -> Value {
        let mut whole = compact(self);
        let text = json!({"type": "string"});
        // A type's file may test only for a text that cannot be empty.
        let note = json!({"type": "string", "minLength": 1});
        let number = json!({"type": "number"});
        whole["schema"]["type"] = "object".into();
        whole["schema"]["properties"] = json!({
            "id": text, "status": text, "from": text, "to": text, "agent": text, "note": note,
            "asset": text, "lot": text, "link": text, "amount": number, "fee": number,
            "until": {
                "type": "string",
                "format": "date",
            }, "day": {"type": "string", "format": "date"}, "kind": text,
            "rate": {"type": "string", "format": "decimal"},
            "lines": {"type": "array", "items": {"properties": {"to": text, "amount": number}}},
        });
        // A title stands for all texts that only people read.
        if let Some(title) = &self.schema.title {
            whole["schema"]["properties"]["amount"]["description"] = json!(title);
            if self.checks.first().is_some_and(|check| !check.reads_link()) {
                whole["checks"][0]["message"] = json!(title);
            }
        }
        whole["keyed"]["key"] = json!(["id"]);
        if self.keyed.states.is_some() {
            whole["keyed"]["states"]["field"] = "status".into();
        }
        whole
    }
}

/// Its JSON without the members that are null, false or empty.
pub fn compact(value: &impl Serialize) -> Value {
    let mut value = json!(value);
    prune(&mut value);
    value
}

/// Returns whether anything is left.
fn prune(value: &mut Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => false,
        Value::Array(items) => {
            items.retain_mut(prune);
            !items.is_empty()
        }
        Value::Object(members) => {
            members.retain(|_, member| prune(member));
            !members.is_empty()
        }
        _ => true,
    }
}
