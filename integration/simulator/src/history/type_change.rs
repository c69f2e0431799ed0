//! What the members change in a type.

use serde::{Deserialize, Serialize};

use crate::model::{Check, Move, Policy, Privacy, RecordType, Step};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TypeChange {
    Title(String),
    Indexes(Vec<String>),
    Order(Vec<String>),
    Required(Vec<String>),
    Policy(Option<Policy>),
    Amend(Option<Policy>),
    Cancel(Option<Policy>),
    Fixed(Vec<String>),
    Checks(Vec<Check>),
    /// Adds it, or replaces the one between the same states.
    Step(Step),
    NoStep {
        from: String,
        to: String,
    },
    Standing(String),
    Private(Option<Privacy>),
    Moves(Vec<Move>),
    Posted(Vec<String>),
    Pending(Vec<String>),
    Common(bool),
}

impl TypeChange {
    pub fn apply(self, record_type: &mut RecordType) {
        let rules = &mut record_type.keyed;
        match (self, &mut rules.states) {
            (Self::Title(title), _) => record_type.schema.title = Some(title),
            (Self::Indexes(fields), _) => record_type.indexes = fields,
            (Self::Order(fields), _) => record_type.schema.order = fields,
            (Self::Required(fields), _) => record_type.schema.required = fields,
            (Self::Policy(policy), _) => record_type.policy = policy,
            (Self::Amend(policy), _) => rules.amend = policy,
            (Self::Cancel(policy), _) => rules.cancel = policy,
            (Self::Fixed(fields), _) => rules.fixed = fields,
            (Self::Checks(checks), _) => record_type.checks = checks,
            (Self::Standing(standing), _) => record_type.standing = Some(standing),
            (Self::Private(privacy), _) => rules.private = privacy,
            (Self::Moves(moves), _) => rules.moves = moves,
            (Self::Common(is_common), _) => rules.common = is_common,
            (Self::Step(new), Some(states)) => {
                states.steps.retain(|step| step.from != new.from || step.to != new.to);
                states.steps.push(new);
            }
            (Self::NoStep { from, to }, Some(states)) => {
                states.steps.retain(|step| step.from != from || step.to != to)
            }
            (Self::Posted(posted), Some(states)) => states.posted = posted,
            (Self::Pending(pending), Some(states)) => states.pending = pending,
            (Self::Step(_) | Self::Pending(_) | Self::NoStep { .. } | Self::Posted(_), None) => {}
        }
    }
}
