//! The tree of a parsed rule.

use std::ops::Range;

use crate::{functions::Function, value::Value};

pub trait Pattern: Send + Sync {
    fn matches(&self, text: &str) -> bool;
    /// How often it reads a text.
    fn reads(&self) -> u64;
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Loop {
    All,
    Exists,
    ExistsOne,
    Filter,
    Map,
}

pub enum Op {
    Literal(Value<'static>),
    Record,
    OldRecord,
    /// Only indexed, by a literal.
    Refs,
    Now,
    /// With the level of its loop. The outermost has 1.
    Variable(usize),
    List,
    /// Keys and values alternate.
    Map,
    /// With the value that decides: false for `&&`, true for `||`.
    Logic(bool),
    Conditional,
    /// Its arguments: a list; a condition, which `map` may lack; the result of `map`.
    Loop(Loop),
    Matches(Box<dyn Pattern>),
    Call(Function),
}

pub struct Node {
    pub op: Op,
    pub arguments: Vec<Node>,
    /// Its bytes in the rule, and the one that errors point to.
    pub span: Range<usize>,
    pub at: usize,
    pub height: usize,
    /// A bit for each loop around it whose variable it uses.
    pub variables: u16,
    /// Where its result is kept, if a loop would compute the same again.
    pub slot: Option<usize>,
}

impl Node {
    /// Returns the level of the innermost loop on which this node depends, or 0.
    pub fn level(&self) -> usize {
        (self.variables | 1).ilog2() as usize
    }

    pub fn literal(&self) -> Option<&Value<'static>> {
        if let Op::Literal(value) = &self.op { Some(value) } else { None }
    }

    pub fn text(&self) -> Option<&str> {
        if let Value::Text(text) = self.literal()? { Some(text) } else { None }
    }

    pub fn calls(&self, function: Function) -> bool {
        matches!(self.op, Op::Call(own) if own == function)
            || self.arguments.iter().any(|part| part.calls(function))
    }

    pub fn price(&self) -> u64 {
        match self.op {
            Op::Call(function) => function.price(),
            Op::List | Op::Map | Op::Loop(_) | Op::Matches(_) => 4,
            _ => 1,
        }
    }

    /// 1 for `now`, `now ± x` and `x + now`; -1 for `x - now`; else 0.
    pub fn slope(&self) -> i128 {
        let is_now = |node: &Self| i128::from(matches!(node.op, Op::Now));
        match (&self.op, &self.arguments[..]) {
            (Op::Call(Function::Add), [left, right]) => is_now(left) ^ is_now(right),
            (Op::Call(Function::Subtract), [left, right]) => is_now(left) - is_now(right),
            _ => is_now(self),
        }
    }
}
